//! Totals across a run's executions, which show whether a passing run is meaningful.
//!
//! For example, no check can fail if the system refuses every call, or if a known failure ends
//! every execution early.

mod calls;
mod evidence;
mod faults;
mod matching;
mod reached;
mod sample;
mod settings;
mod setup;
mod subtotals;

use std::ops::Range;

use modelfuzz_conformance::{AFTER_HEALING, Model, action_of};
use modelfuzz_core::assertion::Assertion;
use modelfuzz_core::obligation::{Checked, Obligation};
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::state::Matching;
use modelfuzz_core::system::{Applied, CHECKED};
use modelfuzz_core::trace::{Event, OBSERVATION};
use modelfuzz_core::{Disabled, Options};
use modelfuzz_tla::State;
use modelfuzz_tla::hash::Map;

use crate::execution::{Execution, is_informative};
use crate::failure::{Failure, KnownFailures, LIVENESS};
use crate::observer::{Observer, Visit};
use crate::verdict::obligations::{self, ASSERTION_PREFIX, EXECUTIONS};
use crate::verdict::{Ledger, MIN_EXECUTIONS};
use calls::CallCounts;
use evidence::Current;
use sample::Sample;
use settings::Settings;

pub use calls::OperationTotals;
pub(crate) use faults::{Cause, crashes};
pub use reached::Reached;
pub use subtotals::Subtotals;

/// An observer that collects the evidence for the verdict. It also counts calls, known failures and
/// choices that did not run.
#[derive(Debug)]
pub struct Totals {
    ledger: Ledger,
    pub(crate) settings: Settings,
    current: Current,
    reached: Reached,
    /// The last execution that took each action in [`Reached::taken`].
    last_taken: Map<String, u64>,
    required: Vec<String>,
    /// Spec states that can show why an action never occurs, if anything will ask that.
    sample: Option<Sample>,
    /// Whether the current execution's cluster is not the usual size, so that its states do not fit the sample.
    pub(crate) has_other_size: bool,
    faults: FaultTable,
    /// Whether the model's objections count as failures.
    checks_spec: bool,
    matching: Matching,
    has_model: bool,
    /// Whether results must survive a crash of all nodes, even if these never use their disks.
    needs_disks: bool,
    /// Whether any execution has delivered a message.
    pub(crate) has_delivered: bool,
    calls: CallCounts,
    /// The argument by which some histories were partitioned.
    separating_argument: Option<String>,
    known: KnownFailures,
    /// The number of executions that matched each entry of `known`.
    matches: Vec<u64>,
    /// The number of executions in which each entry accepted an omitted message.
    omissions: Vec<u64>,
    disabled: Disabled,
    disabled_choices: u64,
    /// Whether the spec has a condition after healing that the options turn off.
    skips_after_healing: bool,
    /// The indices of the choices that count in the current execution.
    new_choices: Range<usize>,
    /// Whether the current choice counts.
    is_new: bool,
    /// The warnings that the search has added.
    search_warnings: Vec<String>,
}

impl Totals {
    /// Starts a run.
    pub fn new(options: &Options, execution: &Execution) -> Totals {
        let profile = execution.profile();
        let known = KnownFailures::of(profile);
        let has_after_healing = execution.model().is_some_and(Model::has_after_healing);

        let mut totals = Totals {
            ledger: Ledger::new(Vec::new(), &profile.waivers),
            settings: Settings::new(options, execution),
            current: Current::default(),
            reached: Reached::new(execution),
            last_taken: Map::default(),
            required: profile.required.clone(),
            sample: (!profile.required.is_empty()).then(Sample::default),
            has_other_size: false,
            faults: execution.text_format().faults,
            checks_spec: options.oracles.has(OracleKind::Conformance),
            matching: profile.matching.clone(),
            has_model: execution.model().is_some(),
            needs_disks: faults::needs_disks(execution),
            has_delivered: false,
            calls: CallCounts::new(execution, options),
            separating_argument: None,
            matches: vec![0; known.entries().len()],
            omissions: vec![0; known.entries().len()],
            known,
            disabled: profile.disabled.clone(),
            disabled_choices: 0,
            skips_after_healing: has_after_healing
                && !(options.oracles.has(OracleKind::Conformance)
                    && options.oracles.has(OracleKind::Liveness)),
            new_choices: 0..0,
            is_new: false,
            search_warnings: Vec::new(),
        };

        for obligation in setup::obligations(options, execution) {
            totals.declare(obligation);
        }
        totals
    }

    /// Adds an obligation, and its counterparts for the values of the settings.
    pub(crate) fn declare(&mut self, obligation: Obligation) {
        for counterpart in self.settings.counterparts(&obligation) {
            self.ledger.declare(counterpart);
        }
        self.ledger.declare(obligation);
    }

    /// Updates the obligation to reach a goal. Returns whether the current execution is the first to meet it.
    pub(crate) fn record_goal(&mut self, obligation: &Obligation, is_reached: bool) -> bool {
        let tally = self.ledger.declare(obligation.clone());
        tally.held += u64::from(is_reached);
        tally.obligation.obstacle = obligation.obstacle.clone().filter(|_| tally.held == 0);
        is_reached && tally.held == 1
    }

    pub(crate) fn add_warning(&mut self, warning: String) {
        self.search_warnings.push(warning);
    }

    /// Starts an execution. Only the calls of `new_choices` count.
    ///
    /// The earlier choices are a prefix that another execution has counted. The later choices
    /// belong to the stable phase, whose calls succeed more often than a schedule's calls.
    pub fn begin(&mut self, new_choices: Range<usize>) {
        self.ledger.executions += 1;
        self.current = Current::default();
        self.calls.begin();
        self.is_new = new_choices.start == 0;
        self.new_choices = new_choices;
    }

    /// Ends the execution of these choices.
    pub fn end(
        &mut self,
        execution: &mut Execution,
        choices: &[Choice],
        failure: Option<&Failure>,
    ) {
        if let Some(processes) = execution.system_mut().processes() {
            for index in processes.tolerated_failures() {
                self.matches[index] += 1;
            }
        }

        let system = execution.system_mut().controllable();
        self.current.has_stored = system.is_some_and(|it| it.stored() > 0);
        self.reached.has_untested_disks |= self.current.has_stored && !crashes(execution.profile());

        if self.separating_argument.is_none() {
            self.separating_argument = execution.separating_argument().map(str::to_owned);
        }
        self.record_matching(execution);

        self.record_execution(execution);
        match failure {
            None => self.record_pass(execution, choices),
            Some(failure) if failure.is_undecided() => self.record_undecided(failure),
            Some(_) => {}
        }
    }

    /// Lists the spec variables that no state report was compared with. Returns `None` if the spec
    /// has seen no report.
    pub fn uncompared_variables(&self) -> Option<&[String]> {
        self.reached.uncompared.as_deref()
    }

    /// Returns whether the failure that ended the current execution is known, and counts
    /// the execution if so.
    pub fn count_if_known(&mut self, failure: &Failure) -> bool {
        // Every execution starts the same way, so the run would check nothing.
        if failure.choice.is_none() && !self.current.has_choice {
            return false;
        }

        let Some(position) = self.known.position(&failure.signature) else {
            return false;
        };
        self.matches[position] += 1;
        self.checked(
            EXECUTIONS,
            &Checked::Skipped("a known failure ended it".into()),
        );
        true
    }

    /// Returns the target's known failures.
    pub fn known_failures(&self) -> &KnownFailures {
        &self.known
    }

    /// Returns the evidence for the verdict.
    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// Returns whether a call has succeeded in the last execution.
    pub fn has_success(&self) -> bool {
        self.current.has_success
    }

    /// Returns the actions that have occurred, including in stable phases.
    pub fn reached(&self) -> &Reached {
        &self.reached
    }

    /// Starts to sample spec states. A target with required names does so anyway.
    pub fn sample_states(&mut self) {
        self.sample.get_or_insert_default();
    }

    /// Returns the sampled spec states.
    pub fn sampled_states(&self) -> &[State] {
        self.sample.as_ref().map_or(&[], |sample| &sample.states)
    }

    /// Lists the required names that have not occurred, with the help of their obligations.
    pub fn unmet_requirements(&mut self) -> Vec<(&str, &mut String)> {
        let tallies = self.ledger.tallies.iter_mut();
        let unmet = tallies.filter(|(_, tally)| tally.held == 0);
        Vec::from_iter(unmet.filter_map(|(name, tally)| {
            let name = name.strip_prefix(obligations::REQUIREMENT_PREFIX)?;
            Some((name, &mut tally.obligation.help))
        }))
    }

    /// Returns the calls of each operation that schedulers draw or that was called.
    pub fn operations(&self) -> Vec<OperationTotals> {
        self.calls.operations()
    }

    #[inline]
    fn add_step(&mut self, action: &str) {
        self.current.has_step =
            self.current.has_step || self.matching.fault_of(action_of(action)).is_none();

        if let Some(last) = self.last_taken.get_mut(action) {
            *last = self.ledger.executions;
        } else {
            self.last_taken
                .insert(action.to_owned(), self.ledger.executions);
            self.reached.taken.insert(action.to_owned());
        }
    }

    /// Formats the totals. The result is empty for targets with neither calls nor known failures.
    pub fn text(&self) -> String {
        let mut text = self.calls.text(&self.ledger);
        if let Some(name) = &self.separating_argument {
            text += &format!("calls with different values of `{name}` were checked separately\n");
        }
        text + &self.known_failures_text()
    }

    /// Returns a line for each known failure, with the number of executions that it has affected.
    pub fn known_failures_text(&self) -> String {
        let mut text = String::new();
        for (position, entry) in self.known.entries().iter().enumerate() {
            let (verb, count) = match (self.matches[position], self.omissions[position]) {
                (0, count @ 1..) => ("was tolerated in", count),
                (count, _) if entry.is_tolerated => ("was tolerated in", count),
                (count, _) => ("ended", count),
            };
            text += &format!(
                "the known failure {:?} {verb} {count} of {} executions: {}\n",
                entry.pattern, self.ledger.executions, entry.reason
            );
        }
        text
    }

    /// Lists ways in which the run checked less than the user might assume.
    pub fn warnings(&self) -> Vec<String> {
        let has_enough = self.ledger.executions >= MIN_EXECUTIONS;
        let mut warnings = self.calls.rare_successes();
        warnings.extend_from_slice(&self.search_warnings);
        if has_enough {
            warnings.extend(self.calls.never_called());
            warnings.extend(self.doubtful_requirements());
        }
        warnings.extend(self.ledger.warnings());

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

    /// Returns a warning for each required name that may be misspelled.
    fn doubtful_requirements(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for name in &self.required {
            let assertion = format!("{ASSERTION_PREFIX}{name}");
            if !self.reached.is_action(name) && !self.ledger.tallies.contains_key(&assertion) {
                warnings.push(format!(
                    "the required name {name:?} is not a spec action, and the system reported no \
                     event or `sometimes` assertion with that name"
                ));
            }
        }
        warnings
    }
}

impl Observer for Totals {
    #[inline]
    fn choice(&mut self, index: usize, choice: Choice, applied: &Applied) {
        self.current.has_choice = true;
        self.is_new = self.new_choices.contains(&index);
        if self.is_new && *applied == Applied::Skipped && self.disabled.contains(choice) {
            self.disabled_choices += 1;
        }

        if let Applied::Done(choice) = applied {
            if let Choice::Deliver { .. } | Choice::Exchange { .. } = choice {
                (self.current.has_delivered, self.has_delivered) = (true, true);
            }
            self.current.faults.add(*choice, self.faults);
        }
    }

    fn checked(&mut self, obligation: &str, checked: &Checked) {
        self.current.has_finished_stable_phase |=
            obligation == LIVENESS && *checked == Checked::Held;

        // libFuzzer always starts with the empty schedule, which must not vouch for the others.
        if self.new_choices.end > 0 {
            if obligation.starts_with(obligations::EXPECTED_ERROR_PREFIX) {
                self.ledger
                    .declare(obligations::of_expected_error(obligation));
            } else if obligation == obligations::LIVELOCK {
                self.ledger.declare(obligations::of_livelock());
            }
            self.ledger.record(obligation, checked);

            if !self.settings.is_empty() && !matches!(checked, Checked::Undecided(_)) {
                let outcome = (obligation.to_owned(), checked.clone());
                self.current.outcomes.push(outcome);
            }
        }
    }

    #[inline]
    fn event(&mut self, event: &Event) {
        if let Some(report) = &event.report {
            self.current.add_report(report);
        }

        match event.name.strip_prefix(OBSERVATION) {
            Some("Called") => {
                self.current.has_call = true;
                if self.is_new {
                    self.calls.add_call(event);
                }
            }
            _ if event.name == CHECKED => self.calls.add_check(event),
            Some(name) => {
                if name == "Returned" {
                    self.current.has_success = true;
                    if event.field("result").is_some_and(is_informative) {
                        self.current.has_result = true;
                        self.current.results |= self.calls.add_result(event);
                    }
                }
                self.calls.add_outcome(name, event);
                if let Some(assertion) = Assertion::from_event(event) {
                    self.record_assertion(&assertion);
                }
            }
            // With a spec, an event counts only if the spec accepts the event.
            None if self.has_model => {}
            None => self.add_step(&event.name),
        }
    }

    #[inline]
    fn visit(&mut self, visit: Visit<'_>) {
        if let Some(sample) = self.sample.as_mut().filter(|_| !self.has_other_size) {
            sample.offer(visit.after);
        }

        // An initial state is not produced by an action.
        if visit.before.is_some() {
            self.add_step(visit.action);
        }
    }
}
