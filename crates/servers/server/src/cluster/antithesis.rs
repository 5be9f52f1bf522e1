//! Converts the local output of the Antithesis SDKs to events.
//!
//! An SDK writes one JSON object when it declares an assertion, and one the first time the
//! assertion is true or false in a process. An environment variable points it at a device that the
//! loader emulates, so disk faults do not affect the output.

use std::collections::BTreeMap;

use modelfuzz_core::assertion::{Assertion, Claim};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, Trace, Value};
use serde::Deserialize;
use serde_json::Value as Json;

/// The assertion that the Go SDK fails when it cannot load the native Antithesis library. It is
/// false in every statically linked program, and says nothing about the server.
const NEEDS_CGO: &str = "Go application under test compiled with CGO enabled";

/// One JSON object. Objects other than assertions describe the SDK or guide Antithesis.
#[derive(Debug, Deserialize)]
struct Record {
    antithesis_assert: Option<SdkAssertion>,
    #[serde(default)]
    antithesis_setup: Json,
}

#[derive(Debug, Deserialize)]
struct SdkAssertion {
    assert_type: AssertType,
    message: String,
    /// Whether the assertion was reached, rather than just declared.
    hit: bool,
    must_hit: bool,
    condition: bool,
    #[serde(default)]
    location: Json,
    #[serde(default)]
    details: Json,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

/// The SDK output from all nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct SdkOutput {
    /// Each node's partially written object.
    unfinished: BTreeMap<NodeId, Vec<u8>>,
    /// Whether a program has called `setup_complete`.
    pub is_setup_complete: bool,
}

impl SdkOutput {
    /// Adds bytes that a node has written, and appends the events of the complete objects. `node`
    /// is the name of the node in events.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not in the SDK's format.
    pub(crate) fn add(
        &mut self,
        id: NodeId,
        node: &Value,
        new_bytes: &[u8],
        trace: &mut Trace,
    ) -> Result<(), String> {
        let mut bytes = self.unfinished.remove(&id).unwrap_or_default();
        bytes.extend(new_bytes);

        let mut records = serde_json::Deserializer::from_slice(&bytes).into_iter::<Record>();
        loop {
            let rest = &bytes[records.byte_offset()..];
            match records.next() {
                None => return Ok(()),
                Some(Ok(record)) => {
                    self.is_setup_complete |= record.antithesis_setup["status"] == "complete";
                    trace.extend(record.antithesis_assert.and_then(|own| own.event(node)));
                }
                Some(Err(error)) if error.is_eof() => {
                    self.unfinished.insert(id, rest.to_vec());
                    return Ok(());
                }
                Some(Err(error)) => {
                    let text = String::from_utf8_lossy(rest.trim_ascii_start());
                    return Err(format!(
                        "could not read the Antithesis SDK's output on {node}: {error}\n  {}\n\
                         help: only an SDK may write to ANTITHESIS_SDK_LOCAL_OUTPUT",
                        modelfuzz_tla::shorten(text.lines().next().unwrap_or_default())
                    ));
                }
            }
        }
    }

    /// Discards an object truncated by a crash.
    pub(crate) fn end_process(&mut self, id: NodeId) {
        self.unfinished.remove(&id);
    }
}

impl SdkAssertion {
    fn event(self, node: &Value) -> Option<Event> {
        if self.message == NEEDS_CGO {
            return None;
        }

        let (claim, holds) = match self.assert_type {
            // `AlwaysOrUnreachable` claims nothing until it is reached.
            AssertType::Always if !self.hit && !self.must_hit => return None,
            AssertType::Always => (Claim::Always, self.condition),
            AssertType::Sometimes => (Claim::Sometimes, self.condition),
            AssertType::Reachability if self.must_hit => (Claim::Sometimes, true),
            AssertType::Reachability => (Claim::Unreachable, false),
        };
        let assertion = Assertion {
            claim,
            name: self.message.into(),
            holds: self.hit.then_some(holds),
        };

        let mut event = assertion.to_event().with("i", node.clone());
        if let Some(file) = self.location["file"].as_str() {
            let line = &self.location["begin_line"];
            event = event.with("location", format!("{file}:{line}"));
        }

        let is_empty = self.details.as_object().is_some_and(|own| own.is_empty());
        if !self.details.is_null() && !is_empty {
            event = event.with("details", self.details.to_string());
        }
        Some(event)
    }
}
