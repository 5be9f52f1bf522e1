//! Tracks what happened at least once in a run, and derives a verdict from it.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::assertion::{Assertion, Claim};
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::Call;
use modelfuzz_core::{Options, Profile};
use modelfuzz_tla::Spec;
use modelfuzz_tla::level::Level;

use super::{MIN_EXECUTIONS, percent};
use crate::execution::Execution;
use crate::model::FaultAction;

/// What a run was expected to reach, and what it did reach. The fields are plain data so that a job
/// can send them to its parent process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reached {
    /// The number of executions.
    pub executions: u64,
    /// The number of executions that a known failure ended.
    pub suppressed: u64,
    /// The number of other executions, excluding those with an empty schedule.
    pub explored: u64,
    /// The number of executions in which the history checker reached its limit.
    pub undecided: u64,
    /// Whether an execution with a non-empty schedule stayed within that limit.
    pub has_decided_history: bool,
    /// The number of executions whose stable phase ran out of call numbers.
    pub unfinished: u64,
    /// Whether the target declares operations, or a call was made.
    pub has_calls: bool,
    /// Whether a call has succeeded, during a schedule or after it.
    pub has_success: bool,
    /// Whether the API spec has yet to see a result that it constrains.
    pub lacks_results: bool,
    /// The API spec's `RequiredActions` that have had no successful call.
    pub missing_calls: Vec<String>,
    /// The spec's actions in definition order, each with the definitions it uses. Excludes the
    /// next-state relation.
    pub actions: Vec<(String, Vec<String>)>,
    /// The names that inferred steps can have. Empty unless the system reports its state.
    pub inferable: BTreeSet<String>,
    /// Whether the run checks conformance to the user's spec, which must then take a step.
    pub needs_steps: bool,
    /// Whether to hide the actions because the user did not write the spec.
    pub hides_actions: bool,
    /// The actions taken so far, or the event names if there is no spec.
    pub taken: BTreeSet<String>,
    /// The known `sometimes` assertions, and whether each has held.
    pub sometimes: BTreeMap<String, bool>,
    /// The actions and assertions that must happen.
    pub required: Vec<String>,
}

impl Reached {
    /// Starts a run.
    pub(super) fn new(options: &Options, execution: &Execution) -> Reached {
        let profile = execution.profile();
        let declared = profile.sometimes.iter().flatten();

        Reached {
            has_calls: !profile.operations.is_empty(),
            lacks_results: execution.lacks_results(),
            missing_calls: execution.missing_calls().to_vec(),
            actions: execution
                .model()
                .map_or_else(Vec::new, |model| actions(model.spec())),
            needs_steps: options.model
                && options.oracles.has(OracleKind::Conformance)
                && !profile.has_generic_spec,
            hides_actions: profile.has_generic_spec,
            sometimes: declared.map(|name| ((*name).to_owned(), false)).collect(),
            required: profile.required.clone(),
            ..Reached::default()
        }
    }

    pub(super) fn add_assertion(&mut self, assertion: &Assertion) {
        if assertion.claim != Claim::Sometimes {
            return;
        }

        let holds = assertion.holds == Some(true);
        match self.sometimes.get_mut(&*assertion.name) {
            Some(has_held) => *has_held |= holds,
            None => _ = self.sometimes.insert(assertion.name.to_string(), holds),
        }
    }

    /// Adds the executions from another job in the same run.
    pub fn merge(&mut self, other: Reached) {
        self.executions += other.executions;
        self.suppressed += other.suppressed;
        self.explored += other.explored;
        self.undecided += other.undecided;
        self.has_decided_history |= other.has_decided_history;
        self.unfinished += other.unfinished;
        self.has_calls |= other.has_calls;
        self.has_success |= other.has_success;
        self.lacks_results &= other.lacks_results;
        self.missing_calls
            .retain(|name| other.missing_calls.contains(name));
        self.taken.extend(other.taken);
        self.inferable.extend(other.inferable);

        for (name, has_held) in other.sometimes {
            *self.sometimes.entry(name).or_default() |= has_held;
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

    /// Returns the `sometimes` assertions that never held.
    pub fn missing_assertions(&self) -> Vec<&str> {
        let missing = self.sometimes.iter().filter(|(_, has_held)| !**has_held);
        missing.map(|(name, _)| name.as_str()).collect()
    }

    /// Returns one line for actions never taken and one for assertions that never held, omitting
    /// either if it would be empty.
    pub fn missing_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();

        let actions = self.missing_actions();
        if !actions.is_empty() && !self.hides_actions {
            lines.push(format!(
                "actions that never occurred: {}",
                actions.join(", ")
            ));
        }

        lines.extend(self.missing_assertions_line());
        lines
    }

    /// Returns a line with the assertions that never held, if any.
    pub fn missing_assertions_line(&self) -> Option<String> {
        let names = self.missing_assertions();
        (!names.is_empty()).then(|| format!("assertions that never held: {}", quoted(&names)))
    }

    /// Returns whether a step other than a fault was taken. Faults happen even if the nodes report
    /// nothing.
    pub fn has_step(&self) -> bool {
        let mut names = self.taken.iter();
        names.any(|name| FaultAction::from_name(name).is_none())
    }

    /// Returns whether the history checker reached its limit for every non-empty schedule.
    pub fn is_always_undecided(&self) -> bool {
        self.undecided > 0 && !self.has_decided_history
    }

    /// Returns warnings about executions that were only partly checked.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.undecided > 0 {
            warnings.push(format!(
                "{} of {} histories got the verdict \"unknown\", because the history checker \
                 reached its limit; lower --max-choices for shorter histories",
                self.undecided, self.executions
            ));
        }

        if self.unfinished > 0 {
            warnings.push(format!(
                "{} of {} executions did not finish their stable phase, because an execution is \
                 limited to {} calls; lower --max-choices",
                self.unfinished,
                self.executions,
                Call::MAX_NUMBER
            ));
        }

        let ended = self.suppressed;
        if self.executions >= MIN_EXECUTIONS && 2 * ended > self.executions {
            warnings.push(format!(
                "known failures ended {} of the executions, so they may hide other failures; \
                 disable the fault or operation that causes them",
                percent(ended, self.executions)
            ));
        }
        warnings
    }

    /// Explains why a run without failures has the verdict "unknown". Returns `None` if the run
    /// passes.
    pub fn unknown(&self) -> Option<String> {
        let executions = match self.executions {
            1 => "1 execution".to_owned(),
            count => format!("{count} executions"),
        };

        let mut text = String::new();
        if self.suppressed > 0 && self.explored == 0 {
            text += "unknown: known failures ended every execution with a non-empty schedule\n\
                     help: narrow their signatures, or disable the fault or operation that causes them\n";
        }

        if self.has_calls && !self.has_success {
            text += &format!(
                "unknown: no call succeeded in {executions}, so no result was checked\n\
                 help: the operations table shows the most frequent errors; check that the system \
                 can answer a call, and that its successes are reported\n"
            );
        } else if self.lacks_results && self.missing_calls.is_empty() {
            text += &format!(
                "unknown: the API spec checked no result in {executions}\n\
                 help: enable a read operation and make sure that it succeeds, or remove the API spec\n"
            );
        }

        if self.is_always_undecided() {
            text += "unknown: the history checker reached its limit for every non-empty schedule\n\
                     help: lower --max-choices for shorter histories\n";
        }

        if self.needs_steps && self.explored > 0 && !self.has_step() {
            text += &format!(
                "unknown: the spec took no step in {executions}, apart from any faults\n\
                 help: check that the nodes report their state or emit events, or pass --no-model\n"
            );
        }

        for name in &self.missing_calls {
            text += &format!(
                "unknown: no call to the `{name}` action succeeded in {executions}, so the run \
                 cannot reveal the bugs the API spec checks for\n\
                 help: declare an operation for this action, and list it in `stable_calls`\n"
            );
        }

        let missing = self.missing_requirements();
        if !missing.is_empty() {
            text += &format!(
                "unknown: these requirements were never met in {executions}: {}\n\
                 help: run longer, or check that the system reports an event or a `sometimes` \
                 assertion with exactly this name\n",
                quoted(&missing)
            );
            if !self.inferable.is_empty() {
                let names = Vec::from_iter(self.inferable.iter().map(String::as_str));
                text += &format!("note: inferred steps are named {}\n", quoted(&names));
            }
        }
        (!text.is_empty()).then_some(text)
    }

    /// Returns the required names that never occurred.
    ///
    /// A step of an enclosing action does not count here, since it may belong to a different
    /// sub-action.
    fn missing_requirements(&self) -> Vec<&str> {
        let has_happened =
            |name: &str| self.taken.contains(name) || self.sometimes.get(name) == Some(&true);

        let names = self.required.iter().map(String::as_str);
        names
            .filter(|name| !has_happened(name) && !self.has_inferred_part(name))
            .collect()
    }

    /// Returns whether `name` groups actions, as in `Vote == Grant \/ Refuse`, and one of them was
    /// inferred.
    fn has_inferred_part(&self, name: &str) -> bool {
        let Some((_, parts)) = self.actions.iter().find(|(action, _)| action == name) else {
            return false;
        };

        let was_inferred = |part| self.inferable.contains(part) && self.taken.contains(part);
        !self.inferable.contains(name) && parts.iter().any(was_inferred)
    }

    /// Returns a warning for each required name that may be misspelled.
    pub(super) fn doubtful_requirements(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for name in self.missing_requirements() {
            let is_action = self.inferable.contains(name)
                || self.actions.iter().any(|(action, _)| action == name);
            if !is_action && !self.sometimes.contains_key(name) {
                warnings.push(format!(
                    "the required name {name:?} is not a spec action, and the system reported no \
                     event or `sometimes` assertion with that name"
                ));
            }
        }
        warnings
    }
}

/// Rejects a required name that can never happen.
///
/// Without a spec, any name may be an event. If the assertions of the system are not known in
/// advance, any name may be an assertion.
pub(crate) fn check_required(profile: &Profile, spec: Option<&Spec>) -> Result<(), String> {
    let (Some(spec), Some(sometimes)) = (spec, &profile.sometimes) else {
        return Ok(());
    };
    if profile.required.is_empty() {
        return Ok(());
    }

    let actions = actions(spec);
    let mut known = Vec::from_iter(actions.iter().map(|(name, _)| name.as_str()));
    known.extend(sometimes);

    // An inferred step may belong to an instance, whose actions the root module does not define.
    let steps = spec.action_names();

    for name in &profile.required {
        if !known.contains(&name.as_str()) && !steps.contains(name) {
            return Err(format!(
                "the required name {name:?} is neither a spec action nor a `sometimes` assertion: \
                 expected one of {}",
                quoted(&known)
            ));
        }
    }
    Ok(())
}

/// Returns the value of [`Reached::actions`].
fn actions(spec: &Spec) -> Vec<(String, Vec<String>)> {
    let next = spec.next().map(|next| spec.action_place(next).1);

    let mut actions = Vec::new();
    for definition in spec.definitions() {
        if definition.level == Level::Action && Some(&definition.name) != next.as_ref() {
            let mut parts = spec.uses(&definition.name);

            // After `Restart <- MyRestart`, the steps of `MyRestart` have the name `Restart`.
            for substitution in &spec.config().substitutions {
                if substitution.name.name == definition.name {
                    parts.insert(substitution.replacement.name.clone());
                    parts.extend(spec.uses(&substitution.replacement.name));
                }
            }

            let parts = parts.iter().map(ToString::to_string).collect();
            actions.push((definition.name.to_string(), parts));
        }
    }
    actions
}

/// Joins names that may contain commas and control characters.
fn quoted(names: &[&str]) -> String {
    let names = Vec::from_iter(names.iter().map(|name| format!("{name:?}")));
    names.join(", ")
}

#[cfg(test)]
mod tests {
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
            executions: 1,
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
        let verdict = |taken| {
            let required = vec!["Grant".to_owned()];
            Reached {
                required,
                ..reached(&[taken])
            }
            .unknown()
        };

        assert!(verdict("Vote").unwrap().contains(": \"Grant\"\n"));
        assert_eq!(verdict("Grant"), None);
    }

    #[test]
    fn a_spec_that_only_saw_faults_has_checked_nothing() {
        let verdict = |taken| {
            Reached {
                needs_steps: true,
                explored: 1,
                ..reached(&[taken])
            }
            .unknown()
        };

        assert!(
            verdict("Crash")
                .unwrap()
                .starts_with("unknown: the spec took no step")
        );
        assert_eq!(verdict("Grant"), None);
    }

    #[test]
    fn totals_are_merged_across_jobs() {
        let job = |taken, has_success, has_held| Reached {
            has_calls: true,
            has_success,
            lacks_results: !has_success,
            suppressed: u64::from(!has_success),
            explored: u64::from(has_success),
            sometimes: [("rare".to_owned(), has_held)].into(),
            required: ["Crash", "Grant", "rare"].map(String::from).into(),
            ..reached(&[taken])
        };

        let mut all = job("Crash", false, true);
        let other = job("Grant", true, false);
        assert!(all.unknown().is_some() && other.unknown().is_some());

        all.merge(other);
        assert_eq!((all.unknown(), all.executions), (None, 2));
        assert_eq!(all.missing_lines(), ["actions that never occurred: Refuse"]);
    }
}
