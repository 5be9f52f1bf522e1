//! Records what state matching has left unchecked.

use modelfuzz_conformance::Matcher;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::{Checked, Need, Obligation};

use super::Totals;
use crate::execution::Execution;
use crate::failure::{Failure, FailureKind};
use crate::observer::Observer;
use crate::verdict::obligations::CONFORMANCE;

impl Totals {
    pub(super) fn record_matching(&mut self, execution: &Execution) {
        let Some(model) = execution.model() else {
            return;
        };
        let (Some(matcher), Some(history)) = (model.matcher(), model.history()) else {
            return;
        };

        let uncompared = model.uncompared_variables();
        if let Some(names) = &mut self.reached.uncompared {
            names.retain(|name| uncompared.contains(&name.as_str()));
        } else {
            self.reached.uncompared = Some(uncompared.into_iter().map(str::to_owned).collect());
            self.learn_actions(matcher);
        }
        for field in matcher.omitted_fields.borrow().iter() {
            if !self.reached.omitted_fields.contains(field) {
                self.reached.omitted_fields.insert(field.clone());
            }
        }
        self.reached.has_unchecked_results |= self.current.has_result && execution.calls.is_none();

        self.record_messages(
            "unsent",
            history
                .unsent
                .iter()
                .map(|(kind, was_sent)| (kind.clone(), *was_sent)),
            "the code sends such a message, which the spec sends or is about to send",
            "check whether the code omits this message",
        );

        let mut handled = Vec::new();
        for (kind, fate) in &history.handled {
            handled.push((kind.clone(), fate.has_effect));
            for node in (0..execution.nodes()).map(NodeId) {
                if (fate.by | fate.ignored_by) & 1 << node.0 != 0 {
                    handled.push((format!("{kind}/{node}"), fate.by & 1 << node.0 != 0));
                }
            }
        }
        self.record_messages(
            "handled",
            handled,
            "such a message has an effect in the spec, and is not always lost",
            "check whether the code ignores this message; waive this if no action of the spec reads it",
        );

        for position in &history.tolerated {
            self.omissions[*position] += 1;
        }
        for action in history
            .undeclared_faults
            .iter()
            .filter(|_| self.checks_spec)
        {
            self.ledger.declare(undeclared_fault(action));
        }
        for field in history.vanished.iter().filter(|_| self.checks_spec) {
            self.ledger.declare(vanished_field(field));
        }
    }

    /// Declares an obligation in `group` for each kind of message, and records those that have held.
    fn record_messages(
        &mut self,
        group: &str,
        kinds: impl IntoIterator<Item = (String, bool)>,
        claim: &str,
        help: &str,
    ) {
        if !self.checks_spec {
            return;
        }

        for (kind, has_held) in kinds {
            let name = format!("{CONFORMANCE}/{group}/{kind}");
            self.ledger
                .declare(Obligation::new(&name, Need::Eventually, claim, help));
            if has_held {
                self.ledger.record(&name, &Checked::Held);
            }
        }
    }

    fn learn_actions(&mut self, matcher: &Matcher) {
        self.reached
            .exceptions
            .extend(matcher.describe_exceptions());

        for (name, fault) in matcher.step_names() {
            self.reached.inferable.insert(name.to_owned());
            if fault.is_some() {
                self.reached.fault_actions.insert(name.to_owned());
            }
        }
    }

    /// Records a mismatch that may or may not be a bug. Other executions cannot outvote it.
    pub(super) fn record_undecided(&mut self, failure: &Failure) {
        let (FailureKind::Undecided(doubt), Some(name)) =
            (&failure.kind, failure.obligation.as_deref())
        else {
            unreachable!("the failure is undecided");
        };

        let claim = "every mismatch is decided";
        self.ledger
            .declare(Obligation::new(name, Need::Always, claim, &doubt.help));

        let undecided = Checked::Undecided(doubt.limit.clone().into());
        self.ledger.record(name, &undecided);
        self.checked(CONFORMANCE, &undecided);
    }
}

fn undeclared_fault(action: &str) -> Obligation {
    let help = format!(
        "if it models a restart, call `.fault_action(FaultAction::Restart, \"{action}\")`, or pass \
         --fault-actions=restart={action} to `shared_library`; if only a part of it does, make \
         that part a disjunct of the next-state relation; if it does not, check why a node reports \
         another state after a restart than before"
    );
    let obstacle = format!(
        "{action} seems to contain a crash or a restart, but the spec may take it at any time, which can hide a bug"
    );

    let name = format!("{CONFORMANCE}/fault-action/{action}");
    Obligation::mistake(name, &obstacle, &help)
}

fn vanished_field(field: &str) -> Obligation {
    let help = "report `None` or the empty value instead, without `skip_serializing_if`; if a map has lost \
                this key, check whether that is a bug";
    let obstacle = format!("a node stopped reporting `{field}`, which may then have any value");

    let name = format!("{CONFORMANCE}/field/{field}");
    Obligation::new(
        name,
        Need::Eventually,
        "the field stays in the reports",
        help,
    )
    .blocked_if(true, &obstacle)
}
