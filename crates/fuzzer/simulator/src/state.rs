//! Reports each node's state after it has run, along with the messages that it handled.

use std::sync::Arc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{Message, NodeState, StateReport, Trigger, Waiting};
use modelfuzz_core::trace::{Event, Trace, Value};

use super::cluster::Cluster;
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
    /// The number of reports at the end that a power failure would undo without a trace.
    pub unsynced: usize,
}

impl Reported {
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
        has_events: bool,
        trace: &mut Trace,
    ) {
        let node = self.hosts[id.index()].node.as_ref();
        let node = node.expect("only running nodes report their state");
        let state = self.hooks.owner.run(|| (self.hooks.state)(node));
        let is_observable = state.is_some();
        let state = state.unwrap_or(Value::NIL);
        let is_stateless = matches!(&state, Value::Record(fields) if fields.is_empty());

        let fields = match state {
            Value::Record(fields) => fields,
            // If any node reports its state, the model must also see the messages of the others.
            none if is_unit(&none) && self.reports_state() => Vec::new(),
            none if is_unit(&none) => return,
            other => {
                self.mistake.get_or_insert(format!(
                    "the state of {id} is {other}: expected a struct or map whose fields are named \
                     after spec variables"
                ));
                return;
            }
        };

        let host = &mut self.hosts[id.index()];
        let is_restart = matches!(trigger, Trigger::Restart { .. });
        let may_be_silent = is_restart || !is_observable;
        if !fields.is_empty() {
            host.reported.has_fields = true;
        } else if let Err(mistake) = host.reported.check_empty(id, is_stateless, may_be_silent) {
            self.mistake.get_or_insert(mistake);
            return;
        }

        host.reported.waiting = match host.reported.waiting {
            _ if is_observable && !host.disk.is_dirty() => Waiting::No,
            Waiting::No => Waiting::SinceThisReport,
            _ => Waiting::SinceEarlierReport,
        };

        let last = host.reported.last.as_ref();
        let is_idle = trigger == Trigger::Local && !has_events && self.sent.is_empty();
        if is_idle && last.is_some_and(|last| last.nodes[0].fields == fields) {
            return;
        }

        let mut sent = Vec::new();
        let mut is_visible = !host.disk.is_dirty();
        for (to, message, when) in &self.sent {
            sent.extend(translate(&self.hooks, Route { from: id, to: *to }, message));
            is_visible |= *when == SendWhen::Now;
        }

        // The model has already undone whatever the last crash lost.
        if is_restart {
            host.reported.unsynced = 0;
        }
        if is_visible {
            host.reported.unsynced = 0;
        } else {
            host.reported.unsynced += 1;
        }

        let node = Value::Node(id);
        let nodes = vec![NodeState {
            node,
            fields,
            is_stateless,
        }];
        let event = StateReport {
            nodes,
            trigger,
            sent,
            waiting: host.reported.waiting,
        }
        .into_event();
        host.reported.last = event.report.clone();
        trace.push(event);
    }

    fn reports_state(&self) -> bool {
        self.hosts.iter().any(|host| host.reported.last.is_some())
    }

    /// Translates a message for a [`Trigger`]. Returns nothing if no report will need it.
    pub(crate) fn spec_messages(&self, route: Route, message: &N::Message) -> Vec<Message> {
        if !self.reports_state() {
            return Vec::new();
        }
        translate(&self.hooks, route, message)
    }

    /// Tells the model which fault an event stands for, so that it can apply the spec's own action.
    pub(crate) fn with_report(
        &self,
        mut event: Event,
        trigger: Trigger,
        node: Option<NodeId>,
    ) -> Event {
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

/// Returns whether a value was converted from `()` or `None`.
fn is_unit(value: &Value) -> bool {
    matches!(value, Value::Seq(items) if items.is_empty()) || *value == Value::NIL
}

fn translate<N: Node>(
    hooks: &Hooks<N>,
    Route { from, to }: Route,
    message: &N::Message,
) -> Vec<Message> {
    let contents = hooks.owner.run(|| N::spec_messages(from, to, message));
    contents
        .into_iter()
        .map(|content| Message { from, to, content })
        .collect()
}
