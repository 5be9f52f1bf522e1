//! Runs the schedules of the search, and records their features.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Configuration, Rng};
use modelfuzz_core::system::Applied;
use modelfuzz_core::trace::Event;

use super::Recorder;
use super::abstractions::{Abstractions, Origin, State};
use super::archive::Archive;
use super::releases::Releases;
use super::seen::Seen;
use super::stable_share::{Actions, Due, Phase, StableShare};
use super::views::Views;
use crate::execution::Execution;
use crate::failure::Failure;
use crate::features::{Extractor, Family, Feature};
use crate::observer::Observer;
use crate::scheduler::{Effect, Scheduler, choose_effective};
use crate::totals::Totals;

/// Everything that the search learns from executions.
#[derive(Debug)]
pub struct Feedback {
    pub archive: Archive,
    pub seen: Seen,
    /// Whether views and magnitudes count as features in addition to the extractor's.
    pub counts_states: bool,
    pub stable_share: StableShare,
    /// What has followed the current schedule.
    pub phase: Phase,
    pub views: Views,
    pub abstractions: Abstractions,
    /// The number of the current execution.
    execution: u64,
    /// The number of choices and events in the prefix of the checkpoint.
    prefix_cost: u32,
    /// The [work](Execution::work) of the system in the current execution, without its stable phase.
    pub work: u64,
    /// The [work of the specs](Execution::work_of_specs) in that part.
    pub work_of_specs: u64,
}

/// A schedule with the execution that runs it.
pub struct Run<'a> {
    pub execution: &'a mut Execution,
    pub choices: &'a mut [Choice],
    /// The number of choices repeated from an earlier execution.
    pub repeated: usize,
    pub tail: Option<Tail<'a>>,
    pub needs_stable_phase: bool,
    /// What follows the schedule otherwise, if that is known.
    pub due: Option<Due>,
    /// Whether the schedule comes from a corpus.
    pub is_stored: bool,
    pub extractor: &'a mut Extractor,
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
    pub fn new(views: Views, counts_states: bool) -> Feedback {
        Feedback {
            archive: Archive::default(),
            seen: Seen::default(),
            counts_states,
            stable_share: StableShare::default(),
            phase: Phase::default(),
            views,
            abstractions: Abstractions::default(),
            execution: 0,
            prefix_cost: 0,
            work: 0,
            work_of_specs: 0,
        }
    }

    /// Runs a schedule and records its features.
    pub fn run(&mut self, run: &mut Run<'_>) -> Result<(), Failure> {
        self.execution += 1;
        self.archive.begin();
        self.views.begin(run.is_stored);
        (self.abstractions).begin(run.origin(0), self.views.count(), &mut self.archive);
        run.extractor.begin();

        let mut cost = 0;
        if run.repeated == 0 {
            run.begin()?;
        } else {
            self.run_prefix(run)?;
            cost = self.prefix_cost;

            // The features at the end of the prefix become less rare with each tail.
            self.add_features(run, run.repeated, Some(cost))?;
        }

        for index in run.repeated..run.choices.len() {
            cost += run.step(index)?;
            self.add_features(run, index + 1, Some(cost))?;
        }
        self.finish(run)
    }

    /// Runs and checks a schedule, but computes no features.
    pub fn run_without_features(&mut self, run: &mut Run<'_>) -> Result<(), Failure> {
        run.extractor.begin();
        run.extractor.is_paused = true;
        run.begin()?;
        for index in 0..run.choices.len() {
            run.step(index)?;
        }
        self.finish(run)
    }

    /// Runs the stable phase, unless the earlier phases have used up their share of the choices.
    fn finish(&mut self, run: &mut Run<'_>) -> Result<(), Failure> {
        (self.work, self.work_of_specs) = (run.execution.work(), run.execution.work_of_specs());

        let count = run.choices.len();
        if run.needs_stable_phase || !run.execution.may_skip_stable_phase() {
            let observer: &mut dyn Observer = if run.is_stored {
                &mut (&mut *run.totals, &mut *run.observer)
            } else {
                run.totals
            };
            return run.execution.finish(count, observer).map(drop);
        }

        let share = &mut self.stable_share;
        self.phase = match (run.due).unwrap_or_else(|| share.after_schedule(count - run.repeated)) {
            Due::Phase => {
                let mut actions = Actions::default();
                let choices =
                    (run.execution).finish(count, &mut (&mut *run.totals, &mut actions))?;
                Phase::Whole(choices, actions.hash())
            }
            Due::FirstWait => Phase::FirstWait(run.execution.run_first_wait(count, run.totals)?),
            Due::Nothing => Phase::Nothing,
        };

        if run.due.is_none() {
            share.learn(self.phase);
        }
        Ok(())
    }

    /// Goes to the end of the repeated choices, and sets a checkpoint there unless there is one.
    fn run_prefix(&mut self, run: &mut Run<'_>) -> Result<(), Failure> {
        let (length, watches_messages) = (run.repeated, run.extractor.watches_messages());
        if (run.execution).resume(&run.choices[..length], watches_messages)? {
            self.seen.restore();
        } else {
            let configuration = Configuration::of(run.choices);
            run.execution.begin_prefix(configuration, run.extractor)?;
            run.extractor.end_choice(run.execution.model_state());

            self.prefix_cost = 0;
            for index in 0..length {
                self.prefix_cost += run.step(index)?;
                if index + 1 < length {
                    self.add_features(run, index + 1, None)?;
                }
            }

            run.execution.end_prefix(&run.choices[..length]);
            self.seen.save();
            run.extractor.save();
        }
        run.extractor.restore(run.execution.model_state());
        Ok(())
    }

    /// Adds the features of the last of `length` choices, and of the state after it. The archive gets them too if
    /// these choices have a `cost`, and are not just repeated.
    fn add_features(
        &mut self,
        run: &mut Run<'_>,
        length: usize,
        cost: Option<u32>,
    ) -> Result<(), Failure> {
        let view = self
            .current_view(run.execution)
            .map_err(|failure| Failure {
                choice: Some(length - 1),
                ..failure
            })?;

        let (origin, extractor) = (run.origin(length), &mut *run.extractor);
        let (choices, is_archived) = (&run.choices[..length], cost.is_some());
        self.archive
            .add_prefix(choices, cost.unwrap_or(0), |archive| {
                extractor.report(|feature, node| {
                    self.seen.add(feature);
                    if is_archived {
                        archive.add(feature, node, None);
                    }
                });

                let mut add_state = |state: State| {
                    self.seen.add(state.feature);
                    if is_archived {
                        self.abstractions.add(state, origin, archive);
                    }
                };
                let visited = extractor.views.drain(..).map(view_feature);
                for view in visited
                    .filter(|it| self.views.admits(*it, self.execution))
                    .chain(view)
                {
                    add_state(State::of_view(view));
                }
                if self.counts_states {
                    extractor.reader.take_magnitudes(|it| add_state(it.into()));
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
}

fn view_feature(hash: u64) -> Feature {
    Feature::new(Family::View, hash)
}

impl Run<'_> {
    fn begin(&mut self) -> Result<(), Failure> {
        let configuration = Configuration::of(self.choices);
        self.observed(|execution, observer| execution.begin(configuration, observer))
    }

    /// Returns where choice number `length` comes from.
    fn origin(&self, length: usize) -> Origin {
        match (self.repeated, &self.tail) {
            (1.., _) => Origin::Tail,
            (0, None) => Origin::Stored,
            _ if 2 * length <= self.choices.len() => Origin::FirstHalf,
            _ => Origin::SecondHalf,
        }
    }

    /// Applies and checks one choice. Returns its cost, which is 1 plus the number of its events.
    fn step(&mut self, index: usize) -> Result<u32, Failure> {
        let (choice, applied) = self.choose_and_apply(index);

        let cost = 1 + self.execution.unchecked_events() as u32;
        self.observed(|execution, observer| execution.check(index, choice, &applied, observer))?;
        Ok(cost)
    }

    /// Applies the choice with this index. In a tail, it comes from a release or from the scheduler.
    fn choose_and_apply(&mut self, index: usize) -> (Choice, Applied) {
        let planned = self.choices[index];
        let mut apply = |execution: &mut Execution, choice| {
            self.choices[index] = choice;
            (self.record)(index, choice);
            (choice, execution.apply_unchecked(choice))
        };

        let Some(tail) = self.tail.as_mut().filter(|tail| index >= tail.start) else {
            return apply(self.execution, planned);
        };

        let reader = &mut self.extractor.reader;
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

    /// Calls the execution with an observer that informs the extractor, the scheduler, the releases, the totals and
    /// the caller of the search.
    fn observed(
        &mut self,
        call: impl FnOnce(&mut Execution, &mut dyn Observer) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let observer = &mut (&mut *self.releases, &mut *self.extractor);
        let mut others = (&mut *self.observer, observer);
        let observer = &mut (&mut *self.totals, &mut others);
        match &mut self.tail {
            Some(tail) => call(
                self.execution,
                &mut (&mut SchedulerObserver(tail.scheduler), observer),
            ),
            None => call(self.execution, observer),
        }?;
        self.extractor.end_choice(self.execution.model_state());
        Ok(())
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
