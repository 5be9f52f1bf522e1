//! Tracks which spec actions have occurred in a run.

use std::collections::BTreeSet;

use crate::execution::{Execution, actions};
use modelfuzz_conformance::action_of;
use serde::{Deserialize, Serialize};

/// The actions that a run could reach, and those that it did reach.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reached {
    /// The spec's actions in definition order, each with the definitions it uses. Excludes the
    /// next-state relation.
    pub actions: Vec<(String, Vec<String>)>,
    /// The names that inferred steps can have. Empty unless the system reports its state.
    pub inferable: BTreeSet<String>,
    /// Those of them that are taken only when the simulation injects a fault.
    pub fault_actions: BTreeSet<String>,
    /// The declared exceptions to the rules for messages, as lines such as `buffered messages: Vote`.
    pub exceptions: BTreeSet<String>,
    /// The variables that no state report was compared with, or `None` without state reports.
    pub uncompared: Option<Vec<String>>,
    /// The fields of the spec's messages that the code's messages lack.
    #[serde(default)]
    pub omitted_fields: BTreeSet<String>,
    /// Whether a system that reports its state has returned results that no API spec checks.
    pub has_unchecked_results: bool,
    /// Whether nodes that never crash have stored something.
    pub has_untested_disks: bool,
    /// Whether to hide the actions because the user did not write the spec.
    pub hides_actions: bool,
    /// The actions taken so far, or the event names if there is no spec.
    pub taken: BTreeSet<String>,
}

impl Reached {
    /// Starts a run.
    pub(super) fn new(execution: &Execution) -> Reached {
        Reached {
            actions: execution
                .model()
                .map_or_else(Vec::new, |model| actions(model.spec())),
            hides_actions: execution.profile().has_generic_spec,
            ..Reached::default()
        }
    }

    /// Adds the executions from another job in the same run.
    pub fn merge(&mut self, other: Reached) {
        self.taken.extend(other.taken);
        self.inferable.extend(other.inferable);
        self.fault_actions.extend(other.fault_actions);
        self.exceptions.extend(other.exceptions);
        self.omitted_fields.extend(other.omitted_fields);
        self.has_unchecked_results |= other.has_unchecked_results;
        self.has_untested_disks |= other.has_untested_disks;

        match (&mut self.uncompared, other.uncompared) {
            (Some(names), Some(others)) => names.retain(|name| others.contains(name)),
            (None, others) => self.uncompared = others,
            (Some(_), None) => {}
        }
    }

    /// Returns the spec actions that never occurred.
    ///
    /// An action counts as taken if one of its sub-actions, or an action containing it, was taken.
    /// An untaken composite action is listed without its sub-actions.
    pub fn missing_actions(&self) -> Vec<&str> {
        let is_taken = |name: &String| self.taken.contains(name);
        let is_part_of_taken = |name: &String| {
            // An inferred step has the innermost name, so it is not a step of any sub-action.
            let mut others = self.actions.iter();
            others.any(|(other, parts)| {
                is_taken(other) && !self.inferable.contains(other) && parts.contains(name)
            })
        };

        // No other operator is ever inferred, so listing one would be misleading.
        if !self.inferable.is_empty() {
            let missing = self
                .inferable
                .iter()
                .filter(|name| !is_taken(name) && !is_part_of_taken(name));
            return missing.map(String::as_str).collect();
        }

        let mut never_taken = Vec::new();
        for (name, parts) in &self.actions {
            if !is_taken(name) && !is_part_of_taken(name) && !parts.iter().any(is_taken) {
                never_taken.push((name, parts));
            }
        }

        let mut outermost = Vec::new();
        for &(name, _) in &never_taken {
            let is_part = never_taken
                .iter()
                .any(|&(other, parts)| other != name && parts.contains(name));
            if !is_part {
                outermost.push(name.as_str());
            }
        }
        outermost
    }

    /// Returns lines that say which parts of the spec and the system were never compared.
    pub fn missing_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.has_untested_disks {
            lines.push("crashes are disabled, so nothing tests what the nodes store".to_owned());
        }
        if self.hides_actions {
            return lines;
        }

        let actions = self.missing_actions();
        if !actions.is_empty() {
            lines.push(format!(
                "actions that never occurred: {}",
                actions.join(", ")
            ));
        }
        if let Some(names @ [_, ..]) = self.uncompared.as_deref() {
            lines.push(format!(
                "variables that no node reports: {}",
                names.join(", ")
            ));
        }
        lines.extend(self.matching_notes());
        lines
    }

    /// Returns lines on the results and the declarations, if the system reports its state.
    pub fn matching_notes(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.omitted_fields.is_empty() {
            let names = Vec::from_iter(self.omitted_fields.iter().map(String::as_str));
            lines.push(format!(
                "message fields that no node reports: {}",
                names.join(", ")
            ));
        }
        if self.has_unchecked_results {
            let help = "report them as state, or add an API spec";
            lines.push(format!(
                "the results of calls are not compared with the spec; {help}"
            ));
        }

        if self.uncompared.is_some() {
            let names = Vec::from_iter(self.fault_actions.iter().map(String::as_str)).join(", ");
            let names = if names.is_empty() { "none" } else { &names };
            lines.push(format!("fault actions: {names}"));
        }
        lines.extend(self.exceptions.iter().cloned());
        lines
    }

    /// Returns whether a required action has occurred, given the steps that were taken. A name that
    /// groups actions, as in `Vote == Grant \/ Refuse`, occurs when one of them is inferred.
    ///
    /// A step of an enclosing action does not count, since it may belong to a different sub-action.
    pub(super) fn has_occurred(&self, name: &str, is_taken: impl Fn(&str) -> bool) -> bool {
        // A PlusCal label occurs with any of its branches.
        let is_taken = |name: &str| {
            is_taken(name)
                || self
                    .inferable
                    .iter()
                    .any(|step| action_of(step) == name && is_taken(step))
        };
        let is_inferable = |name: &str| self.inferable.iter().any(|step| action_of(step) == name);

        if is_taken(name) {
            return true;
        }
        let Some((_, parts)) = self.actions.iter().find(|(action, _)| action == name) else {
            return false;
        };

        let was_inferred = |part: &String| is_inferable(part) && is_taken(part);
        !is_inferable(name) && parts.iter().any(was_inferred)
    }

    /// Returns whether the spec has an action with this name, or an event has had it.
    pub(super) fn is_action(&self, name: &str) -> bool {
        self.taken.contains(name)
            || self.inferable.contains(name)
            || self.actions.iter().any(|(action, _)| action == name)
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_spec::Spec;
    use modelfuzz_tla::loader::Memory;

    use super::*;

    const MODULE: &str = r"---- MODULE M ----
VARIABLE x
Init == x = 0
Grant == x' = 1
Refuse == x' = 2
Vote == Grant \/ Refuse
Crash == x' = 0
Lose == x' = 3
MyCrash == Lose
Next == Vote \/ Crash
====";

    const CONFIG: &str = "INIT Init NEXT Next CONSTANT Crash <- MyCrash";

    fn reached(taken: &[&str]) -> Reached {
        let files = [("M.tla", MODULE), ("M.cfg", CONFIG)];
        let files = files.map(|(name, text)| (name.to_owned(), text.to_owned()));
        let spec = Spec::load(&Memory::new(files.to_vec()), "M.tla", "M.cfg").unwrap();

        Reached {
            actions: actions(&spec),
            taken: taken.iter().map(|name| (*name).to_owned()).collect(),
            ..Reached::default()
        }
    }

    #[test]
    fn only_the_outermost_actions_are_listed_but_not_the_next_state_relation() {
        assert_eq!(reached(&[]).missing_actions(), ["Vote", "Crash"]);
        assert_eq!(reached(&["Grant"]).missing_actions(), ["Refuse", "Crash"]);
        assert_eq!(reached(&["Vote"]).missing_actions(), ["Crash"]);
    }

    #[test]
    fn an_inferred_step_does_not_cover_its_sub_actions() {
        let inferred = Reached {
            inferable: ["Vote", "Grant"].map(String::from).into(),
            ..reached(&["Vote"])
        };
        assert_eq!(inferred.missing_actions(), ["Grant"]);
    }

    #[test]
    fn a_replacement_happens_with_the_action_that_it_replaces() {
        assert_eq!(reached(&["Crash"]).missing_actions(), ["Vote"]);
        assert_eq!(reached(&["MyCrash"]).missing_actions(), ["Vote"]);
    }

    #[test]
    fn a_step_of_a_larger_action_does_not_fulfil_a_requirement() {
        let occurs = |taken| reached(&[]).has_occurred("Grant", |name| name == taken);
        assert!(occurs("Grant") && !occurs("Vote"));
    }

    #[test]
    fn totals_are_merged_across_jobs() {
        let mut all = reached(&["Crash"]);
        all.merge(reached(&["Grant"]));
        assert_eq!(all.missing_actions(), ["Refuse"]);
    }
}
