//! Turns the results of status requests into state reports and events.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{NodeState, StateReport, Trigger};
use modelfuzz_core::trace::{Event, OBSERVATION, Trace, Value};
use modelfuzz_validate::EventReader;

use crate::workload::{Plan, Plans};

/// What the servers have answered.
#[derive(Clone, Debug, Default)]
pub(crate) struct Statuses {
    /// Whether the cluster has a user-supplied spec.
    has_spec: bool,
    /// The requests for which that spec has no action. Their results hold spec variables.
    state_requests: BTreeSet<String>,
    /// The last result of each request, by node and name.
    results: BTreeMap<(NodeId, String), Value>,
    last_report: Vec<NodeState>,
    has_lost_node: bool,
}

impl Statuses {
    /// `reader` belongs to the cluster's spec, if it has one.
    pub(crate) fn new(plans: &Plans, reader: Option<&EventReader>) -> Statuses {
        let Some(reader) = reader else {
            return Statuses::default();
        };

        let names = plans.status.iter().map(|plan| plan.name.clone());
        Statuses {
            has_spec: true,
            state_requests: names.filter(|name| !reader.has_action(name)).collect(),
            ..Statuses::default()
        }
    }

    pub(crate) fn is_state_request(&self, plan: &Plan) -> bool {
        self.state_requests.contains(&plan.name)
    }

    /// Records a result, and appends the request's event if it has one and the result has changed.
    pub(super) fn add(
        &mut self,
        node: NodeId,
        plan: &Plan,
        result: Value,
        trace: &mut Trace,
    ) -> Result<(), String> {
        let Plan { name, place, .. } = plan;
        let before = self.results.insert((node, name.clone()), result.clone());

        if self.is_state_request(plan) {
            if !matches!(result, Value::Record(_)) && result != Value::NIL {
                return Err(format!(
                    "{place}: the result is {result}, expected an object whose fields are named \
                     after spec variables\n\
                     help: set `result = \"{{VARIABLE: .}}\"`, or define the action \
                     `{name}(i, result)` in the spec"
                ));
            }
        } else if before.as_ref() != Some(&result) {
            let event = if self.has_spec {
                Event::new(name).with("i", node)
            } else {
                Event::new("Status")
                    .with("i", node)
                    .with("name", name.clone())
            };
            trace.push(event.with("result", result));
        }
        Ok(())
    }

    pub(super) fn lose_node(&mut self, node: NodeId) {
        self.results.retain(|(known, _), _| *known != node);
        self.has_lost_node = true;
    }

    /// Forgets the state of a node that has run since it was asked.
    pub(crate) fn forget_state(&mut self, node: NodeId) {
        for name in &self.state_requests {
            self.results.remove(&(node, name.clone()));
        }
    }

    /// Appends one report for all nodes, unless nothing has happened. A node that has not answered
    /// has no fields, so the spec may act for it.
    pub(crate) fn report(&mut self, ids: impl Iterator<Item = NodeId>, trace: &mut Trace) {
        if self.state_requests.is_empty() {
            return;
        }

        let nodes = Vec::from_iter(ids.map(|id| self.state(id)));
        let has_hints = trace
            .iter()
            .any(|event| !event.name.starts_with(OBSERVATION));
        if nodes == self.last_report && !has_hints {
            return;
        }
        self.last_report.clone_from(&nodes);

        // The effects of a crash may surface in any later report. Until there is one, the spec's
        // crash actions must not explain anything.
        let trigger = if self.has_lost_node {
            Trigger::Unknown
        } else {
            Trigger::Local
        };
        trace.push(
            StateReport {
                nodes,
                trigger,
                ..StateReport::default()
            }
            .into_event(),
        );
    }

    fn state(&self, id: NodeId) -> NodeState {
        let mut fields = Vec::new();
        for name in &self.state_requests {
            if let Some(Value::Record(result)) = self.results.get(&(id, name.clone())) {
                fields.extend_from_slice(result);
            }
        }

        NodeState::new(Value::Node(id), fields)
    }
}
