//! Reports each node's state after it has run, along with the messages that it handled.

use std::sync::Arc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{Message, NodeState, StateReport, Trigger, Waiting};
use modelfuzz_core::trace::{Event, OBSERVATION, Trace, Value};

use super::calls::is_success;
use super::cluster::{Cluster, Host};
use super::hooks::Hooks;
use super::network::Route;
use super::node::{Node, SendWhen};

/// What one node has reported so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reported {
    last: Option<Arc<StateReport>>,
    /// Whether any report had a field.
    has_fields: bool,
    waiting: Waiting,
    /// The reports at the end that a power failure would undo without a trace, each as the number of writes
    /// that must be durable to prevent that.
    unsynced: Vec<u64>,
    /// The entry of `unsynced` that was the last when a call last succeeded, outside [`Node::synced`].
    answered: Option<u64>,
    /// The number of writes before the last message that did not wait for them, until they are durable.
    sent_early: Option<u64>,
}

/// What a report must know about the step that a node has just taken.
#[derive(Clone, Copy)]
struct Step {
    id: NodeId,
    is_restart: bool,
    /// Whether the node had no input, sent nothing, and emitted no event for the spec.
    is_quiet: bool,
    is_disk_dirty: bool,
    /// Whether any node has reported its state so far.
    has_reports: bool,
}

// This code is not generic, so cargo-fuzz does not instrument it as part of the user's crate.
impl Reported {
    /// Notes that this many writes are durable.
    pub fn sync(&mut self, durable: u64) {
        self.unsynced.retain(|writes| *writes > durable);
        self.answered.take_if(|writes| *writes <= durable);
        self.sent_early.take_if(|writes| *writes <= durable);
    }

    /// Notes whether a call has succeeded in the step with these events.
    pub fn note_answers(&mut self, events: &[Event]) {
        if let Some(writes) = self.unsynced.last()
            && events.iter().any(is_success)
        {
            self.answered = Some(*writes);
        }
    }

    /// Returns whether the restart will undo a step that a client has seen.
    pub fn undoes_an_answer(&self) -> bool {
        self.answered.is_some() && !self.unsynced.is_empty()
    }

    /// Describes what the last crash has lost.
    pub fn restart(&mut self) -> Trigger {
        Trigger::Restart {
            unsynced: self.unsynced.len(),
            has_sent_early: self.sent_early.take().is_some(),
        }
    }

    /// Returns the state to report after a step, or `None` if the model has nothing to learn. An
    /// invalid state becomes the `mistake`, unless there is an earlier one.
    fn accept(
        &mut self,
        state: Option<Value>,
        step: Step,
        mistake: &mut Option<String>,
    ) -> Option<NodeState> {
        let is_observable = state.is_some();
        let state = state.unwrap_or(Value::NIL);
        let is_stateless = matches!(&state, Value::Record(fields) if fields.is_empty());

        let fields = match state {
            Value::Record(fields) => fields,
            // If any node reports its state, the model must also see the messages of the others.
            none if is_unit(&none) && step.has_reports => Vec::new(),
            none if is_unit(&none) => return None,
            other => {
                mistake.get_or_insert(format!(
                    "the state of {} is {other}: expected a struct or map whose fields are named \
                     after spec variables",
                    step.id
                ));
                return None;
            }
        };

        let may_be_silent = step.is_restart || !is_observable;
        if !fields.is_empty() {
            self.has_fields = true;
        } else if let Err(error) = self.check_empty(step.id, is_stateless, may_be_silent) {
            mistake.get_or_insert(error);
            return None;
        }

        self.waiting = match self.waiting {
            _ if is_observable && !step.is_disk_dirty => Waiting::No,
            Waiting::No => Waiting::SinceThisReport,
            _ => Waiting::SinceEarlierReport,
        };

        // Urgent actions are checked only once the node has stopped waiting, so that is news too.
        let last = (self.last.as_ref())
            .filter(|last| last.waiting == Waiting::No || self.waiting != Waiting::No);
        if step.is_quiet && last.is_some_and(|last| last.nodes[0].fields == fields) {
            return None;
        }

        Some(NodeState {
            node: Value::Node(step.id),
            fields,
            is_stateless,
        })
    }

    /// Adds a report to the trace. A power failure can undo it without a trace until its `awaited_writes` are
    /// durable.
    fn push(
        &mut self,
        state: NodeState,
        trigger: Trigger,
        sent: Vec<Message>,
        awaited_writes: Option<u64>,
        trace: &mut Trace,
    ) {
        // The model has already undone whatever the last crash lost.
        if matches!(trigger, Trigger::Restart { .. }) || awaited_writes.is_none() {
            self.unsynced.clear();
            self.answered = None;
        }
        self.unsynced.extend(awaited_writes);

        let node = state.node.to_node();
        let report = StateReport {
            nodes: vec![state],
            trigger,
            sent,
            waiting: self.waiting,
        };
        let mut event = report.into_event();
        event.node = node;
        self.last = event.report.clone();
        trace.push(event);
    }

    /// Rejects a report without fields from a node that has had some. The spec would accept whatever
    /// the node does from now on.
    fn check_empty(
        &self,
        id: NodeId,
        is_stateless: bool,
        may_be_silent: bool,
    ) -> Result<(), String> {
        if is_stateless && self.has_fields {
            return Err(format!(
                "the state of {id} is empty, although it had fields before: only a node that never \
                 owns a spec variable may report an empty record"
            ));
        }

        let last = self.last.as_ref();
        if !may_be_silent && last.is_some_and(|last| !last.nodes[0].fields.is_empty()) {
            return Err(format!(
                "{id} has stopped reporting its state: once it has one, report it after every step"
            ));
        }
        Ok(())
    }
}

impl<N: Node> Cluster<N> {
    /// Reports the state of a node that has just run, before its messages enter the network.
    pub(crate) fn report_state(
        &mut self,
        id: NodeId,
        trigger: Trigger,
        has_hints: bool,
        trace: &mut Trace,
    ) {
        if self.adversary.has(id) {
            return;
        }

        let node = self.hosts[id.index()].visit();
        let node = node.expect("only running nodes report their state");
        let state = self.hooks.owner.run(|| (self.hooks.state)(node));

        let is_request =
            matches!(&trigger, Trigger::Called(call) if self.reported_calls.contains(&call.name()));
        let step = Step {
            id,
            is_restart: matches!(trigger, Trigger::Restart { .. }),
            is_quiet: trigger.is_local() && !is_request && !has_hints && self.sent.is_empty(),
            is_disk_dirty: self.hosts[id.index()].disk.is_dirty(),
            has_reports: self.reports_state(),
        };
        let Host { reported, disk, .. } = &mut self.hosts[id.index()];
        let Some(state) = reported.accept(state, step, &mut self.mistake) else {
            return;
        };

        let mut sent = Vec::new();
        let mut is_visible = !step.is_disk_dirty;
        for (to, message, when) in &self.sent {
            translate(&self.hooks, Route { from: id, to: *to }, message, &mut sent);
            is_visible |= *when == SendWhen::Now;
        }

        if let (Some((_, message, _)), true) = (self.sent.first(), self.hooks.has_own_handlers) {
            self.gaps.probe_translation(|| {
                let plain = self.hooks.owner.run(|| N::describe(message));
                sent.first().is_none_or(|first| first.content != plain)
            });
        }

        if is_visible && step.is_disk_dirty {
            reported.sent_early = Some(disk.writes());
        }
        let awaited_writes = (!is_visible).then(|| disk.writes());
        reported.push(state, trigger, sent, awaited_writes, trace);
    }

    pub(crate) fn reports_state(&self) -> bool {
        self.hosts.iter().any(|host| host.reported.last.is_some())
    }

    /// Translates a message for a [`Trigger`]. Returns nothing if no report will need it.
    pub(crate) fn spec_messages(&self, route: Route, message: &N::Message) -> Vec<Message> {
        let mut messages = Vec::new();
        if self.reports_state() {
            translate(&self.hooks, route, message, &mut messages);
        }
        messages
    }

    /// Tells the model which fault an event stands for, so that it can apply the spec's own action.
    pub(crate) fn with_report(
        &self,
        mut event: Event,
        trigger: Trigger,
        node: Option<NodeId>,
    ) -> Event {
        event.node = node;
        if self.reports_state() {
            let state = node.map(|id| NodeState::new(Value::Node(id), Vec::new()));
            event.report = Some(Arc::new(StateReport {
                nodes: state.into_iter().collect(),
                trigger,
                ..StateReport::default()
            }));
        }
        event
    }
}

/// Returns whether one of these events may name a spec step. The model ignores observations.
pub(crate) fn has_hints(events: &[Event]) -> bool {
    let is_hint = |event: &Event| !event.name.starts_with(OBSERVATION);
    events.iter().any(is_hint)
}

/// Returns whether a value was converted from `()` or `None`.
fn is_unit(value: &Value) -> bool {
    matches!(value, Value::Seq(items) if items.is_empty()) || *value == Value::NIL
}

/// Adds the spec's view of a message to `messages`.
fn translate<N: Node>(
    hooks: &Hooks<N>,
    Route { from, to }: Route,
    message: &N::Message,
    messages: &mut Vec<Message>,
) {
    for content in hooks.owner.run(|| N::spec_messages(from, to, message)) {
        messages.push(Message { from, to, content });
    }
}
