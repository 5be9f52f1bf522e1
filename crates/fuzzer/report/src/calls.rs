//! Presents call events as requests and replies.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::{Observation, declared};
use modelfuzz_core::trace::Event;
use modelfuzz_history::History;

use crate::printable;
use crate::recording::ReplayStep;

/// Each call's request and node, by call number.
#[derive(Debug)]
pub(crate) struct Calls(BTreeMap<u64, (String, Option<NodeId>)>);

/// The meaning of an event for a call.
pub(crate) struct CallEvent {
    /// The call number.
    pub number: u64,
    /// A string such as `get(key = "a")`.
    pub request: String,
    /// A string such as `returns 5`, or `None` if the call begins.
    pub outcome: Option<String>,
    /// A string such as `call 7: get(key = "a") on n1 returns 5`.
    pub text: String,
    /// The node that replied to the client.
    pub replier: Option<NodeId>,
}

impl Calls {
    pub fn new(steps: &[ReplayStep]) -> Calls {
        let events = steps.iter().flat_map(|step| &step.events);
        let history = History::from_events(events.map(|recorded| &recorded.event));

        let mut calls = BTreeMap::new();
        for call in history.calls {
            calls.insert(call.number, (call.request(), call.node));
        }
        Calls(calls)
    }

    /// Returns `None` unless the event begins a call or concerns a known call.
    pub fn describe(&self, event: &Event) -> Option<CallEvent> {
        let mut observations = Vec::new();
        declared(event, &mut observations).ok()?;

        let (number, outcome, is_reply) = match observations.pop()? {
            Observation::Called { call, .. } => (call, None, false),
            Observation::Returned { call, result, .. } => {
                (call, Some(format!("returns {result}")), true)
            }
            Observation::Streamed { call, item } => (call, Some(format!("streams {item}")), true),
            Observation::Failed { call, error } => (call, Some(format!("fails: {error}")), true),
            Observation::Unknown { call, error } => {
                let outcome = format!("has an unknown outcome: {error}");
                (call, Some(outcome), false)
            }
            _ => return None,
        };

        let (request, node) = self.0.get(&number)?;
        let place = node.map_or(String::new(), |node| format!(" on {node}"));
        let news = outcome.as_deref().unwrap_or("begins");

        // A newline in a server's error could be used to forge a report line.
        let text = format!("call {number}: {request}{place} {news}");
        Some(CallEvent {
            number,
            request: request.clone(),
            outcome,
            text: printable(&text).replace('\n', " "),
            replier: node.filter(|_| is_reply),
        })
    }
}
