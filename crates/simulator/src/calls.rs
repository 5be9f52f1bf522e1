//! Calls of named operations: the cluster passes them to nodes, and nodes report their outcomes.

use std::fmt::Display;

use super::cluster::Cluster;
use super::node::{Context, Node};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Operations, Request, Workload};
use modelfuzz_core::schedule::{Call, Choice, NodeRef};
use modelfuzz_core::trace::{Event, Fields, Trace, Value};

const RETURNED: &str = "observe Returned";
const FAILED: &str = "observe Failed";
const UNKNOWN: &str = "observe Unknown";
const STREAMED: &str = "observe Streamed";

/// The outcomes of calls. `call` is the result of
/// [`Request::number`](modelfuzz_core::operation::Request::number).
///
/// Any node may report an outcome at any later time, for example when a message arrives. A client
/// takes the first success or failure, and ignores later outcomes. A call without an outcome is
/// unknown, so a node that crashes need not report anything.
impl<N: Node> Context<'_, N> {
    /// Reports that a call has succeeded. The results `()` and `None` become `Nil`.
    ///
    /// The client gets the result at once. If the result promises something about the disk, call
    /// this method in [`Node::synced`].
    pub fn succeed(&mut self, call: u64, result: impl Into<Value>) {
        self.emit(outcome(RETURNED, call).with("result", result));
    }

    /// Reports a definite failure: the call has had no effect, and will never have one.
    pub fn fail(&mut self, call: u64, error: impl Display) {
        self.emit(outcome(FAILED, call).with("error", error.to_string()));
    }

    /// Reports that the outcome of a call is unknown, as after a timeout. The call may take effect
    /// at any time, or never.
    pub fn give_up(&mut self, call: u64, error: impl Display) {
        self.emit(outcome(UNKNOWN, call).with("error", error.to_string()));
    }

    /// Reports the next item of a stream that a call has opened, such as a change of a watched key.
    pub fn stream(&mut self, call: u64, item: impl Into<Value>) {
        self.emit(outcome(STREAMED, call).with("item", item));
    }
}

fn outcome(name: &'static str, call: u64) -> Event {
    Event::new(name).with("call", call)
}

impl<N: Node> Cluster<N> {
    /// Lets clients call operations. They must be the result of
    /// [`Profile::operations`](modelfuzz_core::Profile::operations).
    #[must_use]
    #[doc(hidden)]
    pub fn with_operations(mut self, operations: Operations) -> Cluster<N> {
        self.workload = Workload::new(operations);
        self
    }

    pub(crate) fn call_operation(
        &mut self,
        node: NodeRef,
        mut call: Call,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let operations = self.workload.operations().clone();
        let position = operations.position_of(call)?;
        let accepts = |node: &N| node.accepts_call(&operations[position].name);
        let id = self.pick_node(node, accepts)?;

        // The arguments come before the sync, because a skipped choice must have no effect.
        let wanted = call.count;
        let request = self.begin_call(&mut call, position)?;
        self.send_request(id, request, trace);

        // A node may stop accepting calls after any of them.
        call.count = 1;
        let mut repeated = call;
        while call.count < wanted
            && self.fulfils(id, accepts)
            && let Some(request) = self.begin_call(&mut repeated, position)
        {
            self.send_request(id, request, trace);
            call.count += 1;
        }

        Some(Choice::Call {
            node: NodeRef::to(id),
            call,
        })
    }

    fn begin_call(&mut self, call: &mut Call, position: usize) -> Option<Request> {
        if !self.workload.operations().are_predefined() {
            return self.workload.begin(call, self.size());
        }

        *call = Call {
            operation: position as u8,
            ..Call::default()
        };
        Some(self.workload.begin_predefined(position))
    }

    fn send_request(&mut self, id: NodeId, request: Request, trace: &mut Trace) {
        // The sync may complete earlier calls. They return before this call begins.
        self.sync_before_input(id, trace);
        trace.push(request.event(id));

        let mut handled = Ok(());
        self.call(id, trace, |node, cx| handled = node.call(request, cx));
        if let Err(error) = handled {
            self.mistake.get_or_insert(error.0);
        }
    }

    /// Records the results in the events of a choice, so that later calls can use them.
    pub(crate) fn record_outcomes(&mut self, events: &[Event]) {
        for event in events {
            if ![RETURNED, FAILED, UNKNOWN, STREAMED].contains(&&*event.name) {
                continue;
            }

            // The checks would ignore this outcome, and the real call would stay unchecked.
            let number = Fields(&event.fields).number("call");
            if !self.workload.has_begun(number) {
                self.mistake.get_or_insert(format!(
                    "the adapter reports {event}, but no client has made call {number}\n\
                     help: keep the number of each call until you report its outcome"
                ));
            }
            self.workload.observe(event);
        }
    }
}
