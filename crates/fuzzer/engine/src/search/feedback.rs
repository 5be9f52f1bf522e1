//! Runs the schedules of the search, and records their features and their cost.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Configuration, Rng};
use modelfuzz_core::system::Applied;
use modelfuzz_core::trace::Event;

use super::Recorder;
use super::abstractions::{Abstractions, Half, VIEW};
use super::archive::Archive;
use super::budget::{Budget, Work};
use super::corpus::Corpus;
use super::releases::Releases;
use super::stable_share::{Due, StableShare};
use super::views::Views;
use crate::execution::Execution;
use crate::failure::Failure;
use crate::features::{Extractor, Family, Feature, Reader};
use crate::observer::Observer;
use crate::scheduler::{Effect, Scheduler, choose_effective};
use crate::totals::Totals;

/// The cost of starting a system, in choices and events.
const START_COST: u32 = 10;

/// Everything that the search learns from executions.
#[derive(Debug)]
pub struct Feedback {
    pub archive: Archive,
    pub corpus: Corpus,
    pub budget: Budget,
    /// Whether views and magnitudes count as features in addition to the extractor's.
    pub counts_states: bool,
    /// Whether the current execution has passed the checks of its last choice.
    pub has_run_all_choices: bool,
    /// Whether the current execution must run its stable phase.
    pub needs_stable_phase: bool,
    stable_share: StableShare,
    extractor: Extractor,
    pub views: Views,
    abstractions: Abstractions,
    /// The number of the current execution.
    execution: u64,
    /// The number of choices and events in the prefix of the checkpoint.
    prefix_cost: u32,
    /// Whether the current schedule comes from a corpus.
    is_from_corpus: bool,
    /// The [work](Execution::work) of the current execution, without its stable phase.
    pub work: u64,
}

/// A schedule with the execution that runs it.
pub struct Run<'a> {
    pub execution: &'a mut Execution,
    pub choices: &'a mut [Choice],
    /// The number of choices repeated from an earlier execution.
    pub repeated: usize,
    pub tail: Option<Tail<'a>>,
    pub releases: &'a mut Releases,
    pub totals: &'a mut Totals,
    pub observer: &'a mut dyn Observer,
    pub record: &'a mut Recorder<'a>,
}

/// The choices that a scheduler makes during the execution.
pub struct Tail<'a> {
    /// The index at which these choices start.
    pub start: usize,
    pub scheduler: &'a mut dyn Scheduler,
    pub rng: &'a mut Rng,
}

impl Feedback {
    pub fn new(extractor: Extractor, views: Views, budget: Budget) -> Feedback {
        Feedback {
            archive: Archive::default(),
            corpus: Corpus::new(),
            budget,
            counts_states: false,
            has_run_all_choices: false,
            needs_stable_phase: false,
            stable_share: StableShare::default(),
            extractor,
            views,
            abstractions: Abstractions::default(),
            execution: 0,
            prefix_cost: 0,
            is_from_corpus: false,
            work: 0,
        }
    }

    /// Prepares the execution with this number.
    pub fn begin(&mut self, number: u64, is_from_corpus: bool) {
        self.archive.begin();
        self.corpus.begin();
        self.extractor.begin();
        self.views.begin(is_from_corpus);
        self.abstractions
            .set_penalties(self.views.count(), &mut self.archive);

        self.execution = number;
        self.is_from_corpus = is_from_corpus;
        self.has_run_all_choices = false;
        self.spend(Work::Model, START_COST);
    }

    /// Runs a schedule and records its features.
    pub fn run(&mut self, run: &mut Run<'_>) -> Result<(), Failure> {
        run.begin(&mut self.extractor)?;
        self.run_with_features(run, 0, 0)
    }

    /// Runs a schedule whose first `length` choices have no new features.
    pub fn run_after_prefix(&mut self, run: &mut Run<'_>, length: usize) -> Result<(), Failure> {
        let watches_messages = self.extractor.watches_messages();
        if run
            .execution
            .resume(&run.choices[..length], watches_messages)?
        {
            self.extractor.restore(run.execution.model_state());
            if !run.execution.has_snapshot() {
                self.spend(Work::System, self.prefix_cost);
            }
        } else {
            self.run_prefix(run, length)?;
        }

        // The features at the end of the prefix become less rare with each tail.
        self.add_features(run, length, self.prefix_cost)?;
        self.run_with_features(run, length, self.prefix_cost)
    }

    /// Runs and checks a schedule, but computes no features.
    pub fn run_without_features(&mut self, run: &mut Run<'_>) -> Result<(), Failure> {
        self.extractor.is_paused = true;
        run.begin(&mut self.extractor)?;
        for index in 0..run.choices.len() {
            let steps = run.step(index, &mut self.extractor)?;
            self.spend(Work::Model, steps);
        }
        self.finish(run)
    }

    /// Ends an execution after its last choice.
    fn finish(&mut self, run: &mut Run<'_>) -> Result<(), Failure> {
        self.has_run_all_choices = true;
        self.work = run.execution.work();

        self.run_stable_phase(run)?;
        self.corpus.store(run.choices, self.archive.new_prefixes());
        Ok(())
    }

    /// Runs the stable phase, unless the earlier phases have used up their share of the choices.
    fn run_stable_phase(&mut self, run: &mut Run<'_>) -> Result<(), Failure> {
        let count = run.choices.len();
        if self.needs_stable_phase || !run.execution.may_skip_stable_phase() {
            let observer: &mut dyn Observer = if self.is_from_corpus {
                &mut (&mut *run.totals, &mut *run.observer)
            } else {
                run.totals
            };
            return run.execution.finish(count, observer).map(drop);
        }

        let share = &mut self.stable_share;
        match share.after_schedule(count - run.repeated) {
            Due::Phase => {
                let observer = &mut (&mut *run.totals, &mut *share);
                let choices = run.execution.finish(count, observer)?;
                share.end_phase(choices);
            }
            Due::FirstWait => share.end_wait(run.execution.run_first_wait(count, run.totals)?),
            Due::Nothing => {}
        }
        Ok(())
    }

    fn run_prefix(&mut self, run: &mut Run<'_>, length: usize) -> Result<(), Failure> {
        let configuration = Configuration::of(run.choices);
        run.execution
            .begin_prefix(configuration, &mut self.extractor)?;
        self.extractor.end_choice(run.execution.model_state());

        self.prefix_cost = 0;
        for index in 0..length {
            self.extractor.discard();
            self.prefix_cost += run.step(index, &mut self.extractor)?;
        }
        self.spend(Work::Features, self.prefix_cost);

        run.execution.end_prefix(&run.choices[..length]);
        self.extractor.save();
        Ok(())
    }

    /// Runs the choices from `start` on, and ends the execution. The earlier choices had this `cost`.
    fn run_with_features(
        &mut self,
        run: &mut Run<'_>,
        start: usize,
        mut cost: u32,
    ) -> Result<(), Failure> {
        for index in start..run.choices.len() {
            let steps = run.step(index, &mut self.extractor)?;
            self.spend(Work::Features, steps);

            cost += steps;
            self.add_features(run, index + 1, cost)?;
        }
        self.finish(run)
    }

    /// Adds the features of the last of `length` choices, and of the state after it.
    fn add_features(&mut self, run: &mut Run<'_>, length: usize, cost: u32) -> Result<(), Failure> {
        let view = self
            .current_view(run.execution)
            .map_err(|failure| Failure {
                choice: Some(length - 1),
                ..failure
            })?;

        let corpus = &mut self.corpus;
        self.archive
            .add_prefix(&run.choices[..length], cost, |archive| {
                let mut add = |feature: Feature, node, abstraction| {
                    if corpus.add(feature, length) && feature.has_prefix() {
                        archive.add(feature, node, abstraction);
                    }
                };

                self.extractor
                    .report(|feature, node| add(feature, node, None));

                for view in self.extractor.views.drain(..).map(view_feature) {
                    if self.views.admits(view, self.execution) {
                        add(view, None, None);
                    }
                }

                if let Some(view) = view {
                    add(view, None, Some(VIEW));
                }
                if self.counts_states {
                    self.extractor.reader.take_magnitudes(|magnitude| {
                        corpus.add(Feature::from_hash(magnitude.hash()), length);
                        self.abstractions
                            .add_magnitude(magnitude, run.half(length), archive);
                    });
                }
            });

        // Users cannot change the view of a generic spec.
        if !run.execution.profile().has_generic_spec
            && let Some(model) = run.execution.model_mut()
            && let Some(warning) = self.views.diagnose(model)
        {
            run.totals.add_warning(warning);
        }
        Ok(())
    }

    /// Returns the hash of the spec's `VIEW`, if it has one and this value counts.
    fn current_view(&mut self, execution: &mut Execution) -> Result<Option<Feature>, Failure> {
        if !self.counts_states || self.views.is_given_up() {
            return Ok(None);
        }

        let view = execution.current_view()?.map(view_feature);
        Ok(view.filter(|view| self.views.admits(*view, self.execution)))
    }

    fn spend(&mut self, work: Work, count: u32) {
        if !self.is_from_corpus {
            self.budget.spend(work, count);
        }
    }
}

fn view_feature(hash: u64) -> Feature {
    Feature::new(Family::View, hash)
}

impl Run<'_> {
    fn begin(&mut self, extractor: &mut Extractor) -> Result<(), Failure> {
        let configuration = Configuration::of(self.choices);
        self.observed(extractor, |execution, observer| {
            execution.begin(configuration, observer)
        })?;
        extractor.end_choice(self.execution.model_state());
        Ok(())
    }

    /// Returns the half that contains choice number `length`, if the whole schedule is random.
    fn half(&self, length: usize) -> Option<Half> {
        if self.repeated > 0 || self.tail.is_none() {
            None
        } else if 2 * length <= self.choices.len() {
            Some(Half::First)
        } else {
            Some(Half::Second)
        }
    }

    /// Applies and checks one choice. Returns its cost, which is 1 plus the number of its events.
    fn step(&mut self, index: usize, extractor: &mut Extractor) -> Result<u32, Failure> {
        let (choice, applied) = self.choose_and_apply(index, &mut extractor.reader);

        let cost = 1 + self.execution.unchecked_events() as u32;
        self.observed(extractor, |execution, observer| {
            execution.check(index, choice, &applied, observer)
        })?;
        extractor.end_choice(self.execution.model_state());
        Ok(cost)
    }

    /// Applies the choice with this index. In a tail, it comes from a release or from the scheduler.
    fn choose_and_apply(&mut self, index: usize, reader: &mut Reader) -> (Choice, Applied) {
        let planned = self.choices[index];
        let mut apply = |execution: &mut Execution, choice| {
            self.choices[index] = choice;
            (self.record)(index, choice);
            (choice, execution.apply_unchecked(choice))
        };

        let Some(tail) = self.tail.as_mut().filter(|tail| index >= tail.start) else {
            return apply(self.execution, planned);
        };

        if let Some(choice) = self.releases.next(self.execution, reader, tail.rng) {
            let released = apply(self.execution, choice);
            if released.1 != Applied::Skipped {
                return released;
            }
        }

        choose_effective(tail.scheduler, |scheduler| {
            let choice = scheduler.next(self.execution.system(), tail.rng);
            apply(self.execution, choice)
        })
    }

    /// Calls the execution with an observer that also informs the scheduler, the releases, the totals and
    /// the caller of the search.
    fn observed(
        &mut self,
        observer: &mut dyn Observer,
        call: impl FnOnce(&mut Execution, &mut dyn Observer) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let observer = &mut (&mut *self.releases, observer);
        let mut others = (&mut *self.observer, observer);
        let observer = &mut (&mut *self.totals, &mut others);
        match &mut self.tail {
            Some(tail) => call(
                self.execution,
                &mut (&mut SchedulerObserver(tail.scheduler), observer),
            ),
            None => call(self.execution, observer),
        }
    }
}

/// An observer that passes events and lines on to a scheduler.
struct SchedulerObserver<'a>(&'a mut dyn Scheduler);

impl Observer for SchedulerObserver<'_> {
    fn watches_messages(&self) -> bool {
        self.0.watches_lines()
    }

    fn output(&mut self, node: NodeId, line: &str) {
        self.0.observe(Effect::Line(node, line));
    }

    fn event(&mut self, event: &Event) {
        self.0.observe(Effect::Event(event));
    }

    fn inferred(&mut self, action: &str, node: Option<NodeId>) {
        self.event(&Event::new(action).with("i", node));
    }
}
