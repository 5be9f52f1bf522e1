//! Converts the local output of the SDKs of Antithesis to events.
//!
//! An SDK writes one JSON object for each assertion that it declares, and for the first time that
//! the assertion is true or false in a process. It writes to the file that an environment variable
//! names. This file is a device of the loader, so faults of the disk do not affect it.

use std::collections::BTreeMap;

use modelfuzz_core::assertion::{Assertion, Claim};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, Trace, Value};
use serde::Deserialize;
use serde_json::Value as Json;

/// The assertion with which the SDK for Go says that it cannot load the native library of
/// Antithesis. It is false in each static program, and says nothing about the server.
const NEEDS_CGO: &str = "Go application under test compiled with CGO enabled";

/// An object of the output. Other objects than assertions describe the SDK or guide Antithesis.
#[derive(Debug, Deserialize)]
struct Record {
    antithesis_assert: Option<SdkAssertion>,
}

#[derive(Debug, Deserialize)]
struct SdkAssertion {
    assert_type: AssertType,
    message: String,
    /// Whether the program has reached the assertion. Otherwise it only declares the assertion.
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

/// The output of the SDKs of all nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct SdkOutput {
    /// The start of the object that a node has not finished yet.
    unfinished: BTreeMap<NodeId, Vec<u8>>,
}

impl SdkOutput {
    /// Adds bytes that a node has written, and appends the events of the complete objects. `node`
    /// is the name of the node in events.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the bytes do not have the format of the SDKs.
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
                    trace.extend(record.antithesis_assert.and_then(|own| own.event(node)));
                }
                Some(Err(error)) if error.is_eof() => {
                    self.unfinished.insert(id, rest.to_vec());
                    return Ok(());
                }
                Some(Err(error)) => {
                    let text = String::from_utf8_lossy(rest.trim_ascii_start());
                    return Err(format!(
                        "could not read the output of the SDK of Antithesis on {node}: {error}\n  \
                         {}\n\
                         help: only an SDK may write to the file ANTITHESIS_SDK_LOCAL_OUTPUT",
                        modelfuzz_tla::shorten(text.lines().next().unwrap_or_default())
                    ));
                }
            }
        }
    }

    /// Forgets the object that a crash has cut.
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
