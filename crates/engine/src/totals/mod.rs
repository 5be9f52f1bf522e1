//! Totals across a run's executions, which show whether a passing run is meaningful.
//!
//! For example, no check can fail if the system refuses every call, or if a known failure ends
//! every execution early.

mod calls;
mod reached;

use std::ops::Range;

use modelfuzz_core::assertion::Assertion;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::{Applied, CHECKED};
use modelfuzz_core::trace::{Event, OBSERVATION};
use modelfuzz_core::{Disabled, Options};
use modelfuzz_tla::hash::Set;

use crate::execution::Execution;
use crate::failure::{Failure, KnownFailures};
use crate::model::{AFTER_HEALING, Model};
use crate::observer::{Observer, Visit};
use calls::CallCounts;

pub use calls::OperationTotals;
pub use reached::Reached;
pub(crate) use reached::check_required;

/// The minimum number of executions before a high rate or an absence triggers a warning.
const MIN_EXECUTIONS: u64 = 10;

/// An observer that counts calls, undecided histories, known failures and choices that did not
/// run. It also records which actions and assertions have happened.
#[derive(Debug)]
pub struct Totals {
    reached: Reached,
    /// The same names as in [`Reached::taken`]. Each step looks for its name, and a hash set is faster.
    taken: Set<String>,
    uncompared: Option<Vec<String>>,
    has_model: bool,
    calls: CallCounts,
    /// The execution's own count of undecided histories at the last [`Totals::begin`].
    undecided_before: u64,
    /// The execution's own count of unfinished stable phases at the last [`Totals::begin`].
    unfinished_before: u64,
    has_api: bool,
    /// The argument by which some histories were partitioned.
    separating_argument: Option<String>,
    known: KnownFailures,
    /// The number of executions that matched each entry of `known`.
    matches: Vec<u64>,
    disabled: Disabled,
    disabled_choices: u64,
    /// Whether the spec has a condition after healing that the options turn off.
    skips_after_healing: bool,
    /// The indices of the choices that count in the current execution.
    new_choices: Range<usize>,
    /// Whether the current choice counts.
    is_new: bool,
    /// Whether the current execution has applied a choice.
    has_choice: bool,
    /// The warnings that the search has added.
    search_warnings: Vec<String>,
}

impl Totals {
    /// Starts a run.
    pub fn new(options: &Options, execution: &Execution) -> Totals {
        let profile = execution.profile();
        let known = KnownFailures::of(profile);
        let has_after_healing = execution.model().is_some_and(Model::has_after_healing);

        Totals {
            reached: Reached::new(options, execution),
            uncompared: None,
            taken: Set::default(),
            has_model: execution.model().is_some(),
            calls: CallCounts::new(execution, options),
            undecided_before: 0,
            unfinished_before: 0,
            has_api: profile.api.is_some(),
            separating_argument: None,
            matches: vec![0; known.entries().len()],
            known,
            disabled: profile.disabled.clone(),
            disabled_choices: 0,
            skips_after_healing: has_after_healing
                && !(options.oracles.has(OracleKind::Conformance)
                    && options.oracles.has(OracleKind::Liveness)),
            new_choices: 0..0,
            is_new: false,
            has_choice: false,
            search_warnings: Vec::new(),
        }
    }

    pub(crate) fn add_warning(&mut self, warning: String) {
        self.search_warnings.push(warning);
    }

    /// Starts an execution. Only the calls of `new_choices` count.
    ///
    /// The earlier choices are a prefix that another execution has counted. The later choices
    /// belong to the stable phase, whose calls succeed more often than a schedule's calls.
    pub fn begin(&mut self, execution: &Execution, new_choices: Range<usize>) {
        self.reached.executions += 1;
        self.reached.explored += u64::from(new_choices.end > 0);
        self.undecided_before = execution.undecided_histories();
        self.unfinished_before = execution.unfinished_stable_phases();
        self.calls.begin();
        self.is_new = new_choices.start == 0;
        self.new_choices = new_choices;
        self.has_choice = false;
    }

    /// Ends an execution.
    pub fn end(&mut self, execution: &mut Execution) {
        if let Some(processes) = execution.system_mut().processes() {
            for index in processes.tolerated_failures() {
                self.matches[index] += 1;
            }
        }

        if execution.undecided_histories() > self.undecided_before {
            self.reached.undecided += 1;
        } else if self.new_choices.end > 0 {
            self.reached.has_decided_history = true;
        }
        self.reached.unfinished +=
            u64::from(execution.unfinished_stable_phases() > self.unfinished_before);

        // A panic replaces the execution, which then forgets its earlier results.
        self.reached.lacks_results &= execution.lacks_results();
        let missing = execution.missing_calls();
        self.reached
            .missing_calls
            .retain(|name| missing.contains(name));
        if self.separating_argument.is_none() {
            self.separating_argument = execution.separating_argument().map(str::to_owned);
        }
        if let Some(model) = execution.model() {
            self.add_state_matching(model);
        }
    }

    fn add_state_matching(&mut self, model: &Model) {
        let Some(actions) = model.inferable_actions() else {
            return;
        };

        let uncompared = model.uncompared_variables();
        if let Some(names) = &mut self.uncompared {
            names.retain(|name| uncompared.contains(&name.as_str()));
        } else {
            self.uncompared = Some(uncompared.into_iter().map(str::to_owned).collect());
            self.reached.inferable = actions.map(str::to_owned).collect();
        }
    }

    /// Lists the spec variables that no state report was compared with. Returns `None` if the spec
    /// has seen no report.
    pub fn uncompared_variables(&self) -> Option<&[String]> {
        self.uncompared.as_deref()
    }

    /// Returns whether the failure that ended the current execution is known, and counts
    /// the execution if so.
    pub fn count_if_known(&mut self, failure: &Failure) -> bool {
        // Every execution starts the same way, so the run would check nothing.
        if failure.choice.is_none() && !self.has_choice {
            return false;
        }

        let Some(position) = self.known.position(&failure.signature) else {
            return false;
        };
        self.matches[position] += 1;
        self.reached.suppressed += 1;
        self.reached.explored -= u64::from(self.new_choices.end > 0);
        true
    }

    /// Returns the target's known failures.
    pub fn known_failures(&self) -> &KnownFailures {
        &self.known
    }

    /// Returns everything that happened at least once, including in stable phases.
    pub fn reached(&self) -> &Reached {
        &self.reached
    }

    /// Returns the calls of each operation that schedulers draw or that was called.
    pub fn operations(&self) -> Vec<OperationTotals> {
        self.calls.operations()
    }

    /// Lists the checks of the stable phase, each with the number of times that it was complete.
    pub fn complete_checks(&self) -> impl Iterator<Item = (&str, u64)> {
        self.calls.complete_checks()
    }

    #[inline]
    fn add_step(&mut self, action: &str) {
        if !self.taken.contains(action) {
            self.taken.insert(action.to_owned());
            self.reached.taken.insert(action.to_owned());
        }
    }

    /// Formats the totals. The result is empty for targets with neither calls nor known failures.
    pub fn text(&self) -> String {
        let mut text = self.calls.text();
        if let Some(name) = &self.separating_argument {
            text += &format!("calls with different values of `{name}` were checked separately\n");
        }

        for (entry, count) in self.known.entries().iter().zip(&self.matches) {
            let verb = if entry.is_tolerated {
                "was tolerated in"
            } else {
                "ended"
            };
            text += &format!(
                "the known failure {:?} {verb} {count} of {} executions: {}\n",
                entry.pattern, self.reached.executions, entry.reason
            );
        }
        text
    }

    /// Lists ways in which the run checked less than the user might assume.
    pub fn warnings(&self) -> Vec<String> {
        let has_enough = self.reached.executions >= MIN_EXECUTIONS;
        let mut warnings = self.calls.rare_successes();
        warnings.extend_from_slice(&self.search_warnings);
        if has_enough {
            warnings.extend(self.calls.never_called());
            warnings.extend(self.reached.doubtful_requirements());
        }
        if has_enough && self.has_api && self.calls.is_empty() {
            warnings.push(
                "the API spec checked nothing, because clients made no calls; declare the \
                 system's operations"
                    .to_owned(),
            );
        }
        if self.reached.lacks_results && self.reached.has_success {
            warnings.push(
                "the API spec checked no result, so lost writes would go unnoticed; make sure that \
                 a read operation is enabled, has a weight above 0, and succeeds"
                    .to_owned(),
            );
        }

        warnings.extend(self.reached.warnings());

        let entries = self.known.entries();
        if entries.iter().any(|entry| entry.pattern.trim().is_empty()) {
            warnings
                .push("a known failure has an empty signature, which matches nothing".to_owned());
        }

        if self.disabled_choices > 0 {
            warnings.push(format!(
                "stored schedules contain choices that did not run ({} in all), because the \
                 target disables {}",
                self.disabled_choices, self.disabled
            ));
        }
        if self.skips_after_healing {
            warnings.push(format!(
                "{AFTER_HEALING} was not checked; it needs `conformance` and `liveness` in --oracles"
            ));
        }
        warnings
    }
}

impl Observer for Totals {
    #[inline]
    fn choice(&mut self, index: usize, choice: Choice, applied: &Applied) {
        self.has_choice = true;
        self.is_new = self.new_choices.contains(&index);
        if self.is_new && *applied == Applied::Skipped && self.disabled.contains(choice) {
            self.disabled_choices += 1;
        }
    }

    #[inline]
    fn event(&mut self, event: &Event) {
        match event.name.strip_prefix(OBSERVATION) {
            Some("Called") => {
                self.reached.has_calls = true;
                if self.is_new {
                    self.calls.add_call(event);
                }
            }
            _ if event.name == CHECKED => self.calls.add_check(event),
            Some(name) => {
                self.reached.has_success |= name == "Returned";
                self.calls.add_outcome(name, event);
                if let Some(assertion) = Assertion::from_event(event) {
                    self.reached.add_assertion(&assertion);
                }
            }
            // With a spec, an event counts only if the spec accepts the event.
            None if self.has_model => {}
            None => self.add_step(&event.name),
        }
    }

    #[inline]
    fn visit(&mut self, visit: Visit<'_>) {
        // An initial state is not produced by an action.
        if visit.before.is_some() {
            self.add_step(visit.action);
        }
    }
}

/// Formats a percentage such as `66 %`, rounding down so that `100 %` means all of `whole`.
fn percent(part: u64, whole: u64) -> String {
    match (100 * part).checked_div(whole) {
        Some(percent) => format!("{percent} %"),
        None => "-".to_owned(),
    }
}
