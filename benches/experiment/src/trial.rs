//! The competing strategies. Each generates schedules and decides what libFuzzer keeps.

use std::time::Duration;

use modelfuzz_core::schedule::{Choice, Configuration, Rng, Schedule};
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::execution::{Execution, SetUpError};
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::features::{CoverageSource, Feature};
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::scheduler::Factory;
use modelfuzz_engine::search::{Mutation, Mutator, Search};
use modelfuzz_tla::hash::stable64;

use crate::measure::{Measure, Reached};
use crate::{code, pct};

/// The percentage of random schedules in a guided baseline. ModelFuzz has 20 in 200.
const RANDOM_PERCENT: u8 = 10;

/// The number of times that a baseline applies a mutation, if it has only one kind of mutation.
const MAX_REPETITIONS: usize = 4;

/// The number of swaps with which ModelFuzz changes a schedule.
const SWAPS_OF_PAPER: usize = 40;

/// The mutations of a baseline.
#[derive(Clone, Copy, Debug)]
pub enum Mutations {
    /// The mutations of `modelfuzz run`.
    All,
    Only(Mutation),
    /// Many swaps, as in ModelFuzz.
    OfPaper,
}

/// A way to search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contender {
    /// Random schedules without feedback.
    Random,
    /// Random schedules whose deliveries follow PCT priorities.
    Pct,
    /// Mutations of the inputs that have reached new code.
    Code,
    /// Mutations of the inputs in which the nodes had a new sequence of events.
    Traces,
    /// Mutates inputs that reached new spec states. This is ModelFuzz.
    States,
    /// The search of `modelfuzz run`.
    Default,
}

/// One run of a contender.
pub struct Trial {
    contender: Contender,
    mutations: Mutations,
    runner: Runner<'static>,
    factory: Factory,
    search: Search,
    pub measure: Measure,
    /// The features of the last schedule.
    pub features: Vec<Feature>,
}

impl Trial {
    /// Starts the system and the clock.
    pub fn new(
        target: &'static dyn Target,
        options: &Options,
        contender: Contender,
        mutations: Mutations,
        limit: Duration,
    ) -> Result<Trial, SetUpError> {
        let mut runner = Runner::new(target, options)?;
        let mut search = runner.new_search(CoverageSource::Model);
        search.mutator_mut().mutate_bytes =
            Some(|buffer, size| libfuzzer_sys::fuzzer_mutate(buffer, size, buffer.len()));

        Ok(Trial {
            contender,
            mutations,
            factory: Factory::new(&target.description(), runner.execution().profile()),
            runner,
            search,
            measure: Measure::start(limit),
            features: Vec::new(),
        })
    }

    pub fn mutator(&mut self) -> &mut Mutator {
        self.search.mutator_mut()
    }

    /// Generates and runs a schedule. `input` is libFuzzer's selection.
    pub fn step(
        &mut self,
        input: Schedule,
        seed: u64,
    ) -> Result<(Schedule, Option<Failure>), SetUpError> {
        let mut reached = Reached {
            traces: (self.contender == Contender::Traces).then_some([0; 16]),
            ..Reached::default()
        };

        let (schedule, failure) = if self.contender == Contender::Default {
            self.run_search(&input, seed, &mut reached)?
        } else {
            let schedule = self.baseline_schedule(input, &mut Rng::new(seed))?;
            let failure = self.runner.run(&schedule, &mut reached)?;
            (schedule, failure)
        };

        let edges = code::take_edges();
        self.measure.add(&reached.states, &edges);

        let features = |hashes: &[u64]| hashes.iter().copied().map(Feature::from_hash).collect();
        self.features = match (self.contender, reached.traces) {
            _ if failure.is_some() => Vec::new(),
            (Contender::Default, _) => self.search.features().to_vec(),
            (Contender::Code, _) => features(&edges),
            (Contender::States, _) => features(&reached.states),
            (_, Some(traces)) => features(&[stable64(traces.map(u64::to_le_bytes).as_flattened())]),
            _ => Vec::new(),
        };
        Ok((schedule, failure))
    }

    fn run_search(
        &mut self,
        input: &Schedule,
        seed: u64,
        reached: &mut Reached,
    ) -> Result<(Schedule, Option<Failure>), SetUpError> {
        let search = &mut self.search;
        let mut plan = search.plan(&input.0, self.runner.options().max_choices, seed);

        let failure = self.runner.run_with(|execution| {
            compute_views(execution);
            search.run_observed(execution, &mut plan, &mut |_, _| {}, reached)
        })?;
        Ok((plan.schedule().clone(), failure))
    }

    fn baseline_schedule(
        &mut self,
        input: Schedule,
        rng: &mut Rng,
    ) -> Result<Schedule, SetUpError> {
        let length = self.runner.options().max_choices;

        if !input.0.is_empty() && !rng.percent(RANDOM_PERCENT) {
            let mut choices = input.0;
            self.mutate(&mut choices, rng);
            choices.truncate(length);
            return Ok(Schedule(choices));
        }

        let mut schedule = self.factory.random_schedule(rng, length);
        let varying = self.runner.target().description().varying_options();
        if let Some(configuration) = Configuration::draw(&varying, self.runner.options(), rng) {
            schedule.0[0] = Choice::Configure(configuration);
        }

        if self.contender == Contender::Pct {
            // If this panics, the checked execution will panic in the same way.
            self.runner.run_with(|execution| {
                pct::choose_links(execution.system_mut(), &mut schedule.0, rng);
                Ok(())
            })?;
        }
        Ok(schedule)
    }

    fn mutate(&mut self, choices: &mut Vec<Choice>, rng: &mut Rng) {
        let (mutation, count) = match self.mutations {
            Mutations::All => return self.mutator().mutate(choices, rng),
            Mutations::Only(mutation) => (mutation, rng.within(1, MAX_REPETITIONS)),
            Mutations::OfPaper => (Mutation::Swap, SWAPS_OF_PAPER),
        };

        for _ in 0..count {
            self.mutator().apply(mutation, choices, rng);
        }
    }
}

/// Makes the model hash the view of each state, as it does for the baselines.
fn compute_views(execution: &mut Execution) {
    let model = execution.model_mut().expect("each target has a spec");
    model.compute_views();
}
