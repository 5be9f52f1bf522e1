//! Client calls: the cluster passes them to nodes, which report their outcomes.

use std::fmt::Display;

use super::cluster::Cluster;
use super::node::{Context, Node};
use modelfuzz_core::environment;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Operations, Request, Workload};
use modelfuzz_core::schedule::{Call, Choice, NodeRef};
use modelfuzz_core::state::Trigger;
use modelfuzz_core::trace::{Event, Trace, Value, call_number};

const RETURNED: &str = "observe Returned";
const FAILED: &str = "observe Failed";
const UNKNOWN: &str = "observe Unknown";
const STREAMED: &str = "observe Streamed";

/// Methods for responding to clients. `call` is the value of
/// [`Request::number`](modelfuzz_core::operation::Request::number).
///
/// Any node may report a call's outcome at any later time, for example when a message arrives. The
/// client accepts the first success or failure and ignores the rest. An unanswered call has an
/// unknown outcome, so a crashing node need not report anything.
impl<N: Node> Context<'_, N> {
    /// Reports that a call succeeded. A result of `()` or `None` becomes `Nil`.
    ///
    /// The client sees the result immediately, so if it implies durability, call this from
    /// [`Node::synced`].
    pub fn succeed(&mut self, call: u64, result: impl Into<Value>) {
        self.emit(outcome(RETURNED, call).with("result", result));
    }

    /// Reports a definite failure: the call had no effect and never will.
    pub fn fail(&mut self, call: u64, error: impl Display) {
        self.emit(outcome(FAILED, call).with("error", error.to_string()));
    }

    /// Reports that the outcome of a call is unknown, as after a timeout. The call may take effect
    /// at any time, or never.
    pub fn give_up(&mut self, call: u64, error: impl Display) {
        self.emit(outcome(UNKNOWN, call).with("error", error.to_string()));
    }

    /// Sends the next item on a stream opened by a call, such as a change to a watched key.
    pub fn stream(&mut self, call: u64, item: impl Into<Value>) {
        self.emit(outcome(STREAMED, call).with("item", item));
    }
}

/// Returns whether an event shows a client the effect of a step.
pub(crate) fn is_success(event: &Event) -> bool {
    [RETURNED, STREAMED].contains(&&*event.name)
}

fn outcome(name: &'static str, call: u64) -> Event {
    Event::new(name).with("call", call)
}

impl<N: Node> Cluster<N> {
    /// Sets the operations that clients can call, which must match
    /// [`Profile::operations`](modelfuzz_core::Profile::operations).
    #[must_use]
    #[doc(hidden)]
    pub fn with_operations(mut self, operations: Operations) -> Cluster<N> {
        self.workload = Workload::with_separate_reads(operations);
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

        // Resolve the arguments before syncing, because a skipped choice must have no effect.
        let wanted = call.count;
        let request = self.workload.begin(&mut call, self.size())?;
        self.send_request(id, request, trace);

        // A node may stop accepting calls after any of them.
        call.count = 1;
        let mut repeated = call;
        while call.count < wanted
            && self.fulfils(id, accepts)
            && let Some(request) = self.workload.begin(&mut repeated, self.size())
        {
            self.send_request(id, request, trace);
            call.count += 1;
        }

        Some(Choice::Call {
            node: NodeRef::to(id),
            call,
        })
    }

    fn send_request(&mut self, id: NodeId, request: Request, trace: &mut Trace) {
        // The sync may complete earlier calls. They return before this call begins.
        self.sync_before_input(id, trace);
        trace.push(request.event(id));

        let trigger = if self.reports_state() {
            Trigger::Called(Box::new(request.clone()))
        } else {
            Trigger::Local
        };

        environment::begin_call();
        let mut handled = Ok(());
        self.call_for(trigger, id, trace, |node, cx| {
            handled = node.call(request, cx)
        });
        if let Err(error) = handled {
            self.mistake.get_or_insert(error.0);
        }
    }
}

/// Records the results found in a choice's events, so that later calls can use them. An outcome of an
/// unknown call becomes the `mistake`, unless there is an earlier one.
pub(crate) fn record_outcomes(
    workload: &mut Workload,
    events: &[Event],
    mistake: &mut Option<String>,
) {
    for event in events {
        if ![RETURNED, FAILED, UNKNOWN, STREAMED].contains(&&*event.name) {
            continue;
        }

        // The checks would ignore this outcome, and the real call would stay unchecked.
        let number = call_number(event);
        if !workload.has_begun(number) {
            mistake.get_or_insert(format!(
                "the adapter reports {event}, but no client has made call {number}\n\
                     help: keep each call's number until you report its outcome"
            ));
        }
        workload.observe(event);
    }
}
