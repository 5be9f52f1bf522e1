//! The guided search: decides which schedule runs next.
//!
//! The search does not depend on libFuzzer:
//!
//! ```
//! use modelfuzz_core::Target;
//! use modelfuzz_core::schedule::Schedule;
//! use modelfuzz_engine::execution::{Execution, SetUpError};
//! use modelfuzz_engine::features::CoverageSource;
//! use modelfuzz_engine::search::Search;
//!
//! fn find_failure(target: &dyn Target) -> Result<Option<Schedule>, SetUpError> {
//!     let options = target.defaults();
//!     let mut execution = Execution::new(target, &options)?;
//!     let mut search = Search::new(target, &options, CoverageSource::Model, &mut execution);
//!
//!     for seed in 0..10_000 {
//!         let mut plan = search.plan(&[], options.max_choices, seed);
//!         if search.run(&mut execution, &mut plan, &mut |_, _| {}).is_err() {
//!             return Ok(Some(plan.schedule().clone()));
//!         }
//!     }
//!     Ok(None)
//! }
//! ```
//!
//! Each plan has a strategy, which selects the first choices, and a scheduler, which makes the
//! other choices while the system runs. Some plans continue the cheapest known prefix of a rare
//! [feature](crate::features). Others continue or mutate the input that libFuzzer has selected.

mod abstractions;
mod archive;
mod budget;
mod corpus;
mod direction;
mod feedback;
mod releases;
mod stable_share;
#[cfg(test)]
mod tests;
mod undecided;
mod views;

use std::ops::Range;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::schedule::{Choice, Configuration, Rng, Schedule};
use modelfuzz_core::search::Mix;
use modelfuzz_core::{Options, Target, TargetOption};

use crate::directed::Director;
use crate::edits::Editor;
use crate::execution::{Execution, Observer, ShortPhase};
use crate::failure::Failure;
use crate::features::{CoverageSource, Extractor, Feature};
use crate::scheduler::{Effect, Factory, one_of};
use crate::totals::Totals;
use budget::{Budget, Strategy};
use feedback::{Feedback, Run, Tail};
use releases::Releases;
use undecided::Shortener;
pub use undecided::Undecided;
use views::Views;

/// The number of choices that a long prefix leaves for its tail, unless schedules are very short.
const MIN_TAIL_LENGTH: usize = 20;

/// The shortest new schedule, unless the limit is lower.
const MIN_LENGTH: usize = 60;

/// The percentage of new schedules and tails that start with a dictionary entry, if any. Half of them cut it short.
const DICTIONARY_PERCENT: u8 = 25;

/// The percentage of plans that are short once an execution has been undecided.
const SHORT_PERCENT: u8 = 75;

/// The percentage of a fault-free scheduler's executions that have the restart check.
const RESTART_CHECK_PERCENT: u8 = 5;

/// A callback that receives each choice and its index before it is applied, so that the schedule is
/// known even if the system terminates the process.
pub type Recorder<'a> = dyn FnMut(usize, Choice) + 'a;

/// The progress of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Statistics {
    /// The number of schedules that ran.
    pub executions: u64,
    /// The number of schedules that the user's spec checked.
    pub checked: u64,
    /// The number of schedules that the search has planned. The other schedules came from files.
    pub planned: u64,
    /// The number of planned schedules that began with an input that libFuzzer had selected.
    pub selected: u64,
    /// The number of distinct features.
    pub features: usize,
    /// The number of distinct values of the view, or 0 if the search uses none.
    pub views: usize,
    /// The number of libFuzzer counters in use, out of [`crate::features::SIZE`].
    pub counters: usize,
}

/// The next schedule. Its length is known, but the execution makes most of its choices.
#[derive(Debug)]
pub struct Plan {
    schedule: Schedule,
    /// The number of choices that come from the current prefix.
    repeated: usize,
    /// The number of choices that are known before the execution.
    decided: usize,
    strategy: Strategy,
    /// The index of the scheduler that makes the other choices.
    scheduler: usize,
    /// Whether the stable phase must run, even if the search would skip it to save time.
    needs_stable_phase: bool,
    skips_restart_check: bool,
    has_releases: bool,
    rng: Rng,
}

impl Plan {
    /// Creates a plan that needs no scheduler.
    fn fixed(repeated: usize, choices: Vec<Choice>, strategy: Strategy, rng: Rng) -> Plan {
        Plan {
            repeated,
            decided: choices.len(),
            schedule: Schedule(choices),
            strategy,
            scheduler: 0,
            needs_stable_phase: false,
            skips_restart_check: false,
            has_releases: false,
            rng,
        }
    }

    /// Creates a plan that checks a schedule without features. Unless it needs a stable phase, it gets one only as
    /// often as other plans.
    pub fn replay(schedule: Schedule, needs_stable_phase: bool) -> Plan {
        Plan {
            needs_stable_phase,
            ..Plan::fixed(0, schedule.0, Strategy::CheckOnly, Rng::new(0))
        }
    }

    /// Returns whether the plan is one of the many short ones with which the search follows a route.
    pub fn is_directed(&self) -> bool {
        matches!(self.strategy, Strategy::Attempt | Strategy::Arrival)
    }

    /// Returns the schedule. Choices that the execution has not made are `heal`.
    pub fn schedule(&self) -> &Schedule {
        &self.schedule
    }
}

/// A coverage-guided search for failures.
///
/// The search can continue after a failure. After a panic in the system, it needs a new
/// [`Execution`].
pub struct Search {
    feedback: Feedback,
    mix: Mix,
    releases: Releases,
    options: Options,
    /// The options that a schedule can choose.
    varying: Vec<TargetOption>,
    factory: Factory,
    nodes: u8,
    faults: FaultTable,
    dictionary: Vec<Schedule>,
    /// The prefix that the next `tails_left` plans continue.
    prefix: Vec<Choice>,
    /// The strategy that has selected the prefix.
    strategy: Strategy,
    /// Whether the prefix is the last one that the archive has picked.
    is_archived: bool,
    /// The node with the prefix's rarest feature.
    focus: Option<NodeId>,
    tails_left: usize,
    prefix_check: PrefixCheck,
    /// The number of choices that the last execution took from `prefix`.
    used_prefix: usize,
    shortener: Shortener,
    director: Option<Director>,
    /// The first schedule that has reached what the user asked for, until it is reported.
    arrival: Option<Schedule>,
    totals: Totals,
    executions: u64,
    checked: u64,
}

/// Progress in determining whether the current prefix itself triggers a known failure.
///
/// Some checks happen only at the end of an execution, such as those of the stable phase, so the
/// archive can have a prefix whose tails all fail.
#[derive(Debug, PartialEq, Eq)]
enum PrefixCheck {
    /// No tail has ended with a known failure.
    Unneeded,
    /// The next plan runs the first `length` choices alone. The failed tail has added the prefixes
    /// with the indices `longer` to the archive.
    Due { length: usize, longer: Range<usize> },
    /// The most recent plan runs the prefix alone.
    Running { longer: Range<usize> },
    /// The prefix alone has no known failure.
    Passed,
}

impl Search {
    /// Creates a search for the executions of a target.
    pub fn new(
        target: &dyn Target,
        options: &Options,
        coverage: CoverageSource,
        execution: &mut Execution,
    ) -> Search {
        if coverage != CoverageSource::View
            && let Some(model) = execution.model_mut()
        {
            model.skip_views();
        }

        let nodes = execution.system().nodes();
        let description = target.description();
        let (runtime, faults) = (description.runtime, description.faults);
        let factory = Factory::new(target, execution.profile());

        let extractor = Extractor::new(coverage, execution.model(), nodes, faults)
            .with_extra(factory.features());
        let budget = Budget::new(coverage != CoverageSource::None, runtime.is_slow());

        let views = Views::new(coverage);
        let mut feedback = Feedback::new(extractor, views, budget);

        // A generic spec only follows the faults.
        feedback.counts_states =
            coverage == CoverageSource::Model && !execution.profile().has_generic_spec;

        let is_guided = feedback.counts_states && execution.model().is_some();
        let releases = Releases::new(factory.kinds(), is_guided);

        Search {
            feedback,
            mix: factory.mix(nodes),
            releases,
            options: options.clone(),
            varying: execution.text_format().varying.clone(),
            factory,
            nodes,
            faults,
            dictionary: Vec::new(),
            prefix: Vec::new(),
            strategy: Strategy::New,
            is_archived: false,
            focus: None,
            tails_left: 0,
            prefix_check: PrefixCheck::Unneeded,
            used_prefix: 0,
            shortener: Shortener::default(),
            director: None,
            arrival: None,
            totals: Totals::new(options, execution),
            executions: 0,
            checked: 0,
        }
    }

    /// Sets the sequences of choices with which some new schedules and tails start.
    pub fn set_dictionary(&mut self, entries: Vec<Schedule>) {
        self.dictionary = entries;
    }

    /// Returns the first choice that is a disabled fault, or calls an operation with weight 0.
    ///
    /// The system need not survive such a choice, so callers skip corpus inputs that have one.
    /// Skipping only the choice would store failures that `replay` runs differently.
    pub fn disabled_choice(&self, schedule: &Schedule) -> Option<Choice> {
        let mut choices = schedule.0.iter().copied();
        choices.find(|choice| self.factory.is_only_for_replay(*choice))
    }

    /// Plans a schedule of 1 to `limit` choices. `input` is the schedule that libFuzzer has selected
    /// from its corpus, and may be empty.
    pub fn plan(&mut self, input: &[Choice], limit: usize, seed: u64) -> Plan {
        let mut rng = Rng::new(seed);
        let limit = limit.min(self.options.max_choices).max(1);

        let plan = if let Some((mut choices, needs_stable_phase)) = self.shortener.next() {
            choices.truncate(limit);
            Plan {
                needs_stable_phase,
                ..Plan::fixed(0, choices, Strategy::CheckOnly, rng)
            }
        } else if let Some(choices) = self.prefix_to_check(limit) {
            Plan::fixed(choices.len(), choices, Strategy::Archive, rng)
        } else if let Some(plan) = self.plan_directed(limit, &mut rng) {
            return plan;
        } else {
            if self.tails_left == 0 {
                self.select_prefix(input, &mut rng);
            }
            self.tails_left -= 1;

            // A short schedule is cheaper than an undecided one, and may show the same bug.
            let short = self
                .shortener
                .decidable_length()
                .filter(|_| rng.percent(SHORT_PERCENT));
            let limit = short.map_or(limit, |short| short.min(limit));
            match self.strategy {
                Strategy::Mutation => self.mutate(&input[..input.len().min(limit)], rng),
                _ => self.continue_prefix(limit, rng),
            }
        };

        self.feedback.budget.count(plan.strategy);
        plan
    }

    /// Selects the strategy and the prefix of the next plans.
    fn select_prefix(&mut self, input: &[Choice], rng: &mut Rng) {
        let (archive, budget) = (&mut self.feedback.archive, &mut self.feedback.budget);
        budget.adapt(archive.prefixes());
        self.strategy = budget.select(!input.is_empty());

        let is_input = self.strategy == Strategy::Input;
        let discovery = is_input.then(|| self.feedback.corpus.discovery(input));
        let archived = match &discovery {
            Some(Some(discovery)) => archive.pick_within(discovery.prefixes.clone()),
            None if self.strategy == Strategy::Archive => archive.pick(),
            _ => None,
        };

        self.is_archived = archived.is_some();
        self.prefix = match (archived, discovery) {
            (Some(prefix), _) => prefix.to_vec(),
            (None, Some(Some(discovery))) => input[..discovery.length].to_vec(),
            // The input only had new code coverage. Its first choice may configure the nodes.
            (None, Some(None)) => input[..rng.within(1, input.len())].to_vec(),
            (None, None) => Vec::new(),
        };

        self.focus = self.is_archived.then(|| archive.picked_node()).flatten();
        self.prefix_check = PrefixCheck::Unneeded;
        self.tails_left = if self.prefix.is_empty() {
            1
        } else {
            self.mix.tails_per_prefix
        };
    }

    fn mutate(&self, input: &[Choice], mut rng: Rng) -> Plan {
        let mut editor = Editor {
            nodes: self.nodes,
            faults: self.faults,
            rng: &mut rng,
        };
        Plan::fixed(0, editor.mutate(input), Strategy::Mutation, rng)
    }

    /// Plans the choices after the current prefix.
    fn continue_prefix(&mut self, limit: usize, mut rng: Rng) -> Plan {
        let tail = match self.strategy {
            Strategy::Archive | Strategy::Input => one_of(self.mix.tail_lengths, &mut rng),
            _ if limit <= MIN_LENGTH => limit,
            _ => {
                let percent = rng
                    .pick(self.mix.length_percents)
                    .expect("a mix has lengths");
                MIN_LENGTH.max(limit * percent / 100)
            }
        };

        // Truncate a long prefix to leave room for a tail.
        let room = limit - limit.div_ceil(10).min(MIN_TAIL_LENGTH);
        let mut choices = self.prefix[..self.prefix.len().min(room)].to_vec();
        let repeated = choices.len();

        let scheduler = self.draw_scheduler(repeated > 0, &mut rng);
        let tail = tail.div_ceil(self.mix.schedulers[scheduler].cost);

        choices.extend(self.draw_dictionary_entry(&mut rng));
        choices.truncate(room.max(1));

        // Only the first choice can configure the nodes, so each tail keeps the configuration of its
        // prefix.
        if repeated == 0
            && !matches!(choices.first(), Some(Choice::Configure(_)))
            && let Some(configuration) = self.draw_configuration(&mut rng)
        {
            choices.insert(0, Choice::Configure(configuration));
            choices.truncate(limit);
        }

        let decided = choices.len();
        choices.resize(limit.min(decided + tail), Choice::Heal);

        let percent = self.mix.release_percent;
        let has_releases = percent > 0 && rng.percent(percent);

        let skips_restart_check =
            self.mix.schedulers[scheduler].is_fault_free && !rng.percent(RESTART_CHECK_PERCENT);

        Plan {
            schedule: Schedule(choices),
            repeated,
            decided,
            strategy: self.strategy,
            scheduler,
            needs_stable_phase: false,
            skips_restart_check,
            has_releases,
            rng,
        }
    }

    /// Plans `length` random choices after a prefix, and a stable phase. Consecutive branches from
    /// one prefix share its checkpoint.
    pub fn branch(&mut self, prefix: &[Choice], length: usize, seed: u64) -> Plan {
        let mut rng = Rng::new(seed);

        // Fault-free schedules have a high weight only because they are cheap.
        let entries = self.mix.schedulers.iter();
        let weights = entries.map(|it| if it.is_fault_free { 0 } else { it.tail_weight });
        let scheduler = rng.weighted(weights).expect("the weights are positive");

        let mut choices = prefix.to_vec();
        let length = length.div_ceil(self.mix.schedulers[scheduler].cost);
        choices.resize(prefix.len() + length, Choice::Heal);

        Plan {
            schedule: Schedule(choices),
            repeated: prefix.len(),
            decided: prefix.len(),
            strategy: Strategy::Input,
            scheduler,
            needs_stable_phase: true,
            skips_restart_check: false,
            has_releases: false,
            rng,
        }
    }

    /// Draws the index of the scheduler for a tail or for a new schedule.
    fn draw_scheduler(&self, is_tail: bool, rng: &mut Rng) -> usize {
        let weights = self.mix.schedulers.iter().map(|entry| {
            if is_tail {
                entry.tail_weight
            } else {
                entry.new_weight
            }
        });
        rng.weighted(weights).expect("the weights are positive")
    }

    /// Sometimes returns a dictionary entry or its start, and otherwise no choices.
    fn draw_dictionary_entry(&self, rng: &mut Rng) -> &[Choice] {
        if self.dictionary.is_empty() || !rng.percent(DICTIONARY_PERCENT) {
            return &[];
        }

        let entry = &self.dictionary[rng.below(self.dictionary.len())].0;
        let lengths = [entry.len(), rng.within(0, entry.len())];
        &entry[..one_of(lengths, rng)]
    }

    fn draw_configuration(&self, rng: &mut Rng) -> Option<Configuration> {
        Configuration::draw(&self.varying, &self.options, self.mix.option_percents, rng)
    }

    /// Advances the check of the current prefix. Returns the prefix if it must run alone now.
    fn prefix_to_check(&mut self, limit: usize) -> Option<Vec<Choice>> {
        match std::mem::replace(&mut self.prefix_check, PrefixCheck::Passed) {
            PrefixCheck::Due { length, longer } if length <= limit => {
                self.prefix_check = PrefixCheck::Running { longer };
                return Some(self.prefix[..length].to_vec());
            }
            PrefixCheck::Unneeded => self.prefix_check = PrefixCheck::Unneeded,
            _ => {}
        }
        None
    }

    /// Runs a plan and completes its schedule.
    ///
    /// # Errors
    ///
    /// Returns the schedule's failure.
    pub fn run(
        &mut self,
        execution: &mut Execution,
        plan: &mut Plan,
        record: &mut Recorder<'_>,
    ) -> Result<(), Failure> {
        self.run_observed(execution, plan, record, &mut ())
    }

    /// Runs a plan like [`Search::run`]. The observer sees no stable phase, and no prefix that has a
    /// checkpoint.
    ///
    /// # Errors
    ///
    /// Returns the schedule's failure.
    pub fn run_observed(
        &mut self,
        execution: &mut Execution,
        plan: &mut Plan,
        record: &mut Recorder<'_>,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        match plan.strategy {
            Strategy::Attempt => return self.run_attempt(execution, plan, record),
            Strategy::Arrival => {
                self.feedback.needs_stable_phase = true;
                return self.run_stored(execution, &plan.schedule, record, observer);
            }
            _ => {}
        }

        self.begin(execution, false);
        self.releases
            .begin(plan.has_releases.then_some(&mut plan.rng));
        self.feedback.needs_stable_phase =
            plan.needs_stable_phase || matches!(self.prefix_check, PrefixCheck::Running { .. });
        self.totals.begin(plan.repeated..plan.schedule.0.len());
        if self.is_archived {
            self.used_prefix = plan.repeated;
        }

        let scheduler = &mut *self.mix.schedulers[plan.scheduler].scheduler;
        let tail_length = plan.schedule.0.len() - plan.decided;
        if tail_length > 0 {
            scheduler.begin(tail_length, self.focus, &mut plan.rng);
            scheduler.observe(Effect::Prefix(&plan.schedule.0[..plan.decided]));
        }

        let usual_phase = execution.short_phase;
        if plan.skips_restart_check {
            execution.short_phase = Some(ShortPhase::without_restart_check());
        }

        let run = &mut Run {
            execution,
            choices: &mut plan.schedule.0,
            repeated: plan.repeated,
            tail: (tail_length > 0).then_some(Tail {
                start: plan.decided,
                scheduler,
                rng: &mut plan.rng,
            }),
            releases: &mut self.releases,
            totals: &mut self.totals,
            observer,
            record,
        };
        let result = match plan.strategy {
            Strategy::CheckOnly => self.feedback.run_without_features(run),
            _ if plan.repeated == 0 => self.feedback.run(run),
            _ => self.feedback.run_after_prefix(run, plan.repeated),
        };

        execution.short_phase = usual_phase;
        if let (Some(director), Ok(())) = (&mut self.director, &result) {
            director.offer(&plan.schedule.0, self.feedback.work);
        }
        self.end(execution, &plan.schedule.0, result)
    }

    /// Runs a schedule of a corpus, so that the search can continue from its states.
    ///
    /// # Errors
    ///
    /// Returns the schedule's failure.
    pub fn add(
        &mut self,
        execution: &mut Execution,
        schedule: &Schedule,
        record: &mut Recorder<'_>,
    ) -> Result<(), Failure> {
        self.add_observed(execution, schedule, record, &mut ())
    }

    /// Runs a schedule like [`Search::add`], but with a stable phase only as often as for a plan. This is for the
    /// inputs that passed in an earlier search.
    ///
    /// # Errors
    ///
    /// Returns the schedule's failure.
    pub fn load(
        &mut self,
        execution: &mut Execution,
        schedule: &Schedule,
        record: &mut Recorder<'_>,
    ) -> Result<(), Failure> {
        self.feedback.needs_stable_phase = false;
        self.feedback.budget.has_loaded |= !schedule.0.is_empty();
        self.run_stored(execution, schedule, record, &mut ())
    }

    /// Runs a schedule like [`Search::add`]. The observer also sees the stable phase.
    ///
    /// # Errors
    ///
    /// Returns the execution's failure.
    pub fn add_observed(
        &mut self,
        execution: &mut Execution,
        schedule: &Schedule,
        record: &mut Recorder<'_>,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.feedback.needs_stable_phase = true;
        self.feedback.budget.has_loaded |= !schedule.0.is_empty();
        self.run_stored(execution, schedule, record, observer)
    }

    fn run_stored(
        &mut self,
        execution: &mut Execution,
        schedule: &Schedule,
        record: &mut Recorder<'_>,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.begin(execution, true);
        self.releases.begin(None);

        let mut choices = schedule.0.clone();
        choices.truncate(self.options.max_choices);
        self.totals.begin(0..choices.len());
        let mut last_states = Director::watch_last_choice(if self.director.is_some() {
            &choices
        } else {
            &[]
        });
        let result = self.feedback.run(&mut Run {
            execution,
            choices: &mut choices,
            repeated: 0,
            tail: None,
            releases: &mut self.releases,
            totals: &mut self.totals,
            observer: &mut (observer, &mut last_states),
            record,
        });

        let result = result.and_then(|()| self.add_goals(execution, &choices, last_states));
        self.end(execution, &choices, result)
    }

    /// Ends an execution, and returns its result.
    fn end(
        &mut self,
        execution: &mut Execution,
        choices: &[Choice],
        result: Result<(), Failure>,
    ) -> Result<(), Failure> {
        self.totals.end(execution, choices, result.as_ref().err());

        if let Err(mismatch) = &result
            && mismatch.is_undecided()
            && !self.totals.ledger().waives(mismatch)
        {
            self.shortener.add(choices, mismatch);
        }
        result
    }

    /// Returns whether the next plans shorten a schedule that was undecided.
    pub fn is_shortening(&self) -> bool {
        self.shortener.is_active()
    }

    /// Removes the last schedule, if it is the first that was undecided in its way, or a shorter version of that.
    pub fn take_undecided(&mut self) -> Option<Undecided> {
        self.shortener.take_shortest()
    }

    /// Returns whether the last schedule's failure is a known one. Call this once after every
    /// failure, including panics in the system.
    ///
    /// The corpus should not keep such a schedule. The search stops extending prefixes that trigger
    /// the failure on their own.
    pub fn count_if_known(&mut self, failure: &Failure) -> bool {
        if !self.totals.count_if_known(failure) {
            return false;
        }

        // After a failure in a choice, the archive has only the prefixes before this choice.
        if self.used_prefix == 0 || !self.feedback.has_run_all_choices {
            return true;
        }

        let archive = &mut self.feedback.archive;
        match &self.prefix_check {
            PrefixCheck::Unneeded => {
                self.prefix_check = PrefixCheck::Due {
                    length: self.used_prefix,
                    longer: archive.new_prefixes(),
                };
            }
            PrefixCheck::Running { longer } => {
                archive.remove_picked(longer.clone());
                self.tails_left = 0;
            }
            PrefixCheck::Due { .. } | PrefixCheck::Passed => {}
        }
        true
    }

    /// Returns the totals of all executions.
    pub fn totals(&self) -> &Totals {
        &self.totals
    }

    /// Returns the totals, for a caller that has further evidence.
    pub fn totals_mut(&mut self) -> &mut Totals {
        &mut self.totals
    }

    fn begin(&mut self, execution: &Execution, is_from_corpus: bool) {
        self.used_prefix = 0;
        self.executions += 1;
        let has_spec = execution.model().is_some() && !execution.profile().has_generic_spec;
        self.checked += u64::from(has_spec);
        self.feedback.begin(self.executions, is_from_corpus);
    }

    /// Returns the last schedule's new features. The corpus should keep any schedule that has some. To save
    /// time, a young search skips the features of some plans.
    pub fn features(&self) -> &[Feature] {
        &self.feedback.corpus.new
    }

    /// Returns all features of the last schedule that may matter for pruning. This leaves out a repeated prefix, and
    /// most features that hundreds of earlier schedules had.
    pub fn all_features(&self) -> &[Feature] {
        &self.feedback.corpus.reached
    }

    /// Returns the [work](crate::runner::Runner::work) of the last schedule that passed, without its stable phase.
    pub fn work(&self) -> u64 {
        self.feedback.work
    }

    /// Returns the progress since the search was created.
    pub fn statistics(&self) -> Statistics {
        Statistics {
            executions: self.executions,
            checked: self.checked,
            planned: self.feedback.budget.plans,
            selected: self.feedback.budget.input_plans,
            features: self.feedback.corpus.features(),
            views: self.feedback.views.count(),
            counters: self.feedback.corpus.used_counters(),
        }
    }
}
