//! Records what each execution has shown about the engine's obligations.

use modelfuzz_conformance::{Model, PropertyKind, PropertyStatus, action_of};
use modelfuzz_core::Runtime;
use modelfuzz_core::assertion::{Assertion, Claim};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Checked;
use modelfuzz_core::schedule::{Choice, ChoiceKind, Configuration};
use modelfuzz_core::state::{StateReport, Trigger};
use modelfuzz_core::system::Control;
use modelfuzz_core::trace::Value;
use modelfuzz_history::Outcome;

use super::Totals;
use super::faults::Happened;
use crate::execution::{CallCheck, Execution};
use crate::observer::Observer;
use crate::verdict::obligations::{
    self, API, ASSERTION_PREFIX, CALLS, CONFORMANCE, EXECUTIONS, READ_AFTER_WRITE, STATE_PREFIX,
    STEP, with_value,
};

/// What the current execution has done.
#[derive(Debug, Default)]
pub(super) struct Current {
    pub has_choice: bool,
    pub has_delivered: bool,
    /// Whether a library's node has written to its disk, or has a directory.
    pub has_stored: bool,
    /// Whether a step other than a fault was taken. Faults happen even if the nodes report nothing.
    pub has_step: bool,
    /// A bit for each node that has reported its state.
    reporting_nodes: u64,
    /// A bit for each node that has declared that it owns no variables.
    stateless_nodes: u64,
    /// A bit for each reporting node that has restarted without a state, and for each of those that
    /// has reported one later.
    recovering_nodes: u64,
    recovered_nodes: u64,
    pub faults: Happened,
    pub has_call: bool,
    pub has_success: bool,
    /// Whether a call has returned more than an acknowledgement, and a bit for the operation of each such call in the schedule.
    pub has_result: bool,
    pub results: u64,
    pub has_finished_stable_phase: bool,
    /// What became of each obligation, if it must also count for the values of the settings.
    pub outcomes: Vec<(String, Checked)>,
}

impl Current {
    pub fn add_report(&mut self, report: &StateReport) {
        for state in &report.nodes {
            let Value::Node(node) = state.node else {
                continue;
            };
            let bit = 1 << node.0;

            if state.is_stateless {
                self.stateless_nodes |= bit;
            } else if !state.fields.is_empty() {
                self.reporting_nodes |= bit;
                self.recovered_nodes |= bit & self.recovering_nodes;
            } else if let Trigger::Restart { .. } = report.trigger {
                self.recovering_nodes |= bit & self.reporting_nodes;
            }
        }
    }
}

impl Totals {
    /// Records that the run has stopped because no call succeeds even without faults. No waiver can
    /// make such a run pass.
    pub fn rule_out_calls(&mut self) {
        let tally = self.ledger.declare(obligations::of_calls());
        tally.obligation.obstacle = Some("no call succeeded, even without faults".to_owned());
        tally.waiver = None;
    }

    /// Records an execution that has ended without a panic.
    pub(super) fn record_execution(&mut self, execution: &Execution) {
        if self.current.has_call && !self.ledger.tallies.contains_key(CALLS) {
            self.ledger.declare(obligations::of_calls());
        }
        self.record_if(CALLS, self.current.has_success);
        self.record_if(STEP, self.checks_spec && self.current.has_step);

        if let Some(model) = execution.model().filter(|_| self.checks_spec) {
            self.record_state_reports(model, execution);
        }

        for kind in self.current.faults.kinds.clone() {
            let name = obligations::fault(self.faults.word(kind));
            let is_controlled = matches!(kind, ChoiceKind::Fault(_)) && Control::is_name(&name);
            self.record_if(&name, !is_controlled);
        }
        for (obligation, has_held) in execution.system().obligations(execution.profile()) {
            let name = self.ledger.declare(obligation).obligation.name.clone();
            self.record_if(&name, has_held);
        }
        self.record_unread_reports(execution);

        for name in &execution.profile().required {
            let is_taken = |name: &str| self.last_taken.get(name) == Some(&self.ledger.executions);
            let has_occurred = self.reached.has_occurred(name, is_taken);
            self.record_if(&obligations::requirement(name), has_occurred);
        }
    }

    /// Records the states and results that a simulation has no spec for. A cluster file shows this in advance.
    fn record_unread_reports(&mut self, execution: &Execution) {
        if execution.has_spec || execution.runtime == Runtime::Processes {
            return;
        }

        if self.current.reporting_nodes != 0 {
            self.ledger.declare(obligations::of_unread_state());
        }
        if self.current.has_result && execution.profile().api.is_none() {
            for operation in self.calls.with_results() {
                self.ledger.declare(obligations::of_results(operation));
            }
        }
    }

    fn record_state_reports(&mut self, model: &Model, execution: &Execution) {
        let (reporting, stateless) = (self.current.reporting_nodes, self.current.stateless_nodes);
        if reporting | stateless == 0 {
            return;
        }

        let faulty = &execution.profile().matching.faulty;
        for node in (0..execution.nodes())
            .map(NodeId)
            .filter(|node| !faulty.contains(node))
        {
            let name = format!("{STATE_PREFIX}{node}");
            if !self.ledger.tallies.contains_key(&name) {
                self.ledger.declare(obligations::of_state(&name));
            }

            if reporting & 1 << node.0 != 0 {
                self.checked(&name, &Checked::Held);
            } else if stateless & 1 << node.0 != 0 {
                self.checked(&name, &check_stateless(model, node));
            }

            if self.current.recovering_nodes & 1 << node.0 != 0 {
                let name = format!("{name}/after-restart");
                self.ledger.declare(obligations::of_state(&name));
                self.record_if(&name, self.current.recovered_nodes & 1 << node.0 != 0);
            }
        }
    }

    /// Records the checks that watch a whole execution, after it has passed.
    pub(super) fn record_pass(&mut self, execution: &Execution, choices: &[Choice]) {
        self.checked(EXECUTIONS, &Checked::Held);
        for node in self.current.faults.recovered_nodes(execution) {
            self.checked(&obligations::crash(node), &Checked::Held);
        }

        let size = obligations::size(execution.nodes());
        self.checked(&size, &self.evidence_for_size(execution));

        let configuration = Configuration::of(choices);
        for (index, option) in execution.text_format().varying.iter().enumerate() {
            let value = option.values[configuration.get(index) % option.values.len()];
            self.checked(&obligations::setting(option.name, value), &Checked::Held);
        }

        for (oracle, is_active) in execution.oracles.activity() {
            let reason = "the system reported nothing that this oracle checks";
            self.checked(oracle.name(), &Checked::held_if(is_active, reason));
        }
        if let Some(model) = execution.model().filter(|_| self.checks_spec) {
            self.record_spec(model);
        }
        if let Some(calls) = &execution.calls {
            self.record_history(execution, calls);
        }

        for value in self.settings.values_of(choices) {
            for (name, checked) in &self.current.outcomes {
                self.ledger.record(&with_value(name, &value), checked);
            }
        }
    }

    /// Judges whether an execution that has passed has tested its cluster size. The other obligations cannot tell, because
    /// any size may fulfil them.
    fn evidence_for_size(&self, execution: &Execution) -> Checked {
        let is_needed =
            |name: &str| (self.ledger.tallies.get(name)).is_some_and(|it| it.waiver.is_none());

        if is_needed(API) && execution.is_history_undecided() {
            Checked::Undecided("the history checker reached its limit".into())
        } else if is_needed(CALLS) && !self.current.has_success {
            Checked::Skipped("no call succeeded".into())
        } else if self.checks_spec && is_needed(STEP) && !self.current.has_step {
            Checked::Skipped("the spec took no step other than a fault".into())
        } else {
            Checked::Held
        }
    }

    /// Returns whether the last execution has used what a library's control takes away.
    pub(crate) fn suits(&self, control: Control) -> bool {
        let has_fault = |word| {
            let mut kinds = self.current.faults.kinds.iter();
            kinds.any(|kind| self.faults.word(*kind) == word)
        };

        match control {
            Control::NoDeliveries => self.current.has_delivered,
            Control::NoForgeries => has_fault("forge"),
            Control::NoEquivocation => has_fault("twin"),
            Control::WrongResult(at, _) => {
                self.current.results & 1_u64.unbounded_shl(at as u32) != 0
            }
            Control::WithheldStep => self.last_taken.iter().any(|(action, last)| {
                *last == self.ledger.executions && self.matching.urgent.contains(&action_of(action))
            }),
            _ => self.current.has_stored || self.needs_disks && self.current.has_result,
        }
    }

    /// Records that a check has noticed a negative control in a schedule.
    pub(crate) fn record_control(&mut self, name: &str, choices: &[Choice]) {
        let values = self.settings.values_of(choices);
        let counterparts = values.iter().map(|value| with_value(name, value));

        for name in counterparts.chain([name.to_owned()]) {
            let tally = self.ledger.tallies.get_mut(&name);
            tally.expect("the control was declared").held += 1;
        }
    }

    /// Records why a negative control could not run to its end.
    pub(crate) fn record_broken_control(&mut self, name: &str, reason: String) {
        let tally = self.ledger.tallies.get_mut(name);
        let tally = tally.expect("the control was declared");
        (tally.skipped, tally.reason) = (tally.skipped + 1, reason);
    }

    fn record_spec(&mut self, model: &Model) {
        self.checked(CONFORMANCE, &Checked::Held);

        // The model remembers its results, so an evaluation also counts for later executions. A part
        // that was never evaluated comes first, and thereby decides for its whole property.
        let mut parts = model.properties();
        parts.sort_by_key(|part| part.status != PropertyStatus::Evaluated(0));

        for part in parts {
            if part.kind != PropertyKind::Liveness || self.current.has_finished_stable_phase {
                let is_evaluated = matches!(part.status, PropertyStatus::Evaluated(1..));
                let checked = Checked::held_if(is_evaluated, "it was never evaluated");
                self.checked(&obligations::property(&part), &checked);
            }
        }
    }

    fn record_history(&mut self, execution: &Execution, calls: &CallCheck) {
        // Histories without a result to check are always decided, and must not outvote the others.
        if calls.is_undecided {
            let undecided = Checked::Undecided("the history checker reached its limit".into());
            self.checked(API, &undecided);
            return self.checked(READ_AFTER_WRITE, &undecided);
        }

        self.checked(API, &Checked::Held);
        self.record_if(READ_AFTER_WRITE, calls.monitor.has_read_after_write);

        for operation in execution.operations().iter() {
            let has_result = calls.history.calls.iter().any(|call| {
                call.operation == operation.name && matches!(call.outcome, Outcome::Success(_))
            });
            self.record_if(&format!("{API}/{}", operation.name), has_result);
        }
        for (action, has_succeeded) in &calls.monitor.required_actions {
            self.record_if(&format!("{API}/{action}"), *has_succeeded);
        }
    }

    pub(super) fn record_assertion(&mut self, assertion: &Assertion) {
        if assertion.is_violated() {
            return;
        }

        let name = format!("{ASSERTION_PREFIX}{}", assertion.name);
        if !self.ledger.tallies.contains_key(&name) {
            // A system declares an `always` assertion only if it must be reached.
            let must_be_reached = assertion.claim == Claim::Always && assertion.holds.is_none();
            let obligation = obligations::of_assertion(&assertion.name, must_be_reached);
            self.ledger.declare(obligation);
        }

        let holds = assertion
            .holds
            .unwrap_or(assertion.claim == Claim::Unreachable);
        self.record_if(&name, holds);
        if assertion.holds == Some(true) {
            self.checked(&obligations::requirement(&assertion.name), &Checked::Held);
        }
    }

    fn record_if(&mut self, obligation: &str, has_held: bool) {
        if has_held {
            self.checked(obligation, &Checked::Held);
        }
    }
}

/// Accepts a node's empty state only if the spec has nothing left that the node could own.
fn check_stateless(model: &Model, node: NodeId) -> Checked {
    if let Some(variable) = model.uncompared_variables().first() {
        let reason = format!("its state is empty, and no other node reports `{variable}`");
        return Checked::Skipped(reason.into());
    }

    let reason = "its state is empty, but a spec variable has an entry for it";
    let has_entry = model
        .matcher()
        .is_some_and(|matcher| matcher.has_entry_for(node));
    Checked::held_if(!has_entry, reason)
}
