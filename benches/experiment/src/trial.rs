//! The competing strategies.

use modelfuzz_core::schedule::{Configuration, Rng, Schedule};
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::execution::{Execution, SetUpError};
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::features::{CoverageSource, Feature};
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::scheduler::Factory;
use modelfuzz_engine::search::{Input, Request, Search};
use modelfuzz_engine::totals::Totals;

use crate::measure::{Measure, Reached};
use crate::queue::{Guide, Queue};
use crate::steps::Steps;

/// The number of swaps that turn one of our schedules into a child, as in the paper.
const SWAPS: usize = 40;

/// A way to search.
pub enum Contender {
    /// The paper's loop with the paper's inputs, each of which submits this many requests.
    Paper(Queue<Steps>, usize),
    /// The paper's loop with our random schedules.
    Schedules(Queue<Schedule>),
    /// The search of `modelfuzz run`, with libFuzzer's corpus.
    Search(CoverageSource),
}

/// One run of a contender.
pub struct Trial {
    contender: Contender,
    runner: Runner<'static>,
    factory: Factory,
    search: Search,
    totals: Totals,
    pub measure: Measure,
    /// The schedule that libFuzzer may keep, and its new features.
    pub schedule: Schedule,
    pub features: Vec<Feature>,
}

impl Trial {
    /// Starts the system and the clock.
    pub fn new(
        target: &'static dyn Target,
        options: &Options,
        contender: Contender,
        executions: u64,
    ) -> Result<Trial, SetUpError> {
        let coverage = match contender {
            Contender::Search(coverage) => coverage,
            _ => CoverageSource::None,
        };

        let mut runner = Runner::new(target, options)?;
        let search = Search::new(&mut runner, coverage);
        runner.skips_views = false;

        Ok(Trial {
            contender,
            factory: Factory::new(target, runner.execution().profile()),
            totals: runner.new_totals(),
            runner,
            search,
            measure: Measure::start(executions),
            schedule: "heal".parse().expect("this is a choice"),
            features: Vec::new(),
        })
    }

    /// Generates and runs one input. Only our search uses `selected`, which comes from libFuzzer.
    pub fn step(&mut self, selected: &Schedule, seed: u64) -> Result<Option<Failure>, SetUpError> {
        let rng = &mut Rng::new(seed);
        let length = self.runner.options().usual_choices();
        let mut reached = Reached::default();

        match &mut self.contender {
            Contender::Paper(queue, requests) => {
                let steps = match queue.next_parent() {
                    Some(mut steps) => {
                        steps.mutate(rng);
                        steps
                    }
                    None => Steps::draw(self.runner.execution().nodes(), *requests, rng),
                };

                // Hashing events takes time, which the other guides should not pay for.
                reached.trace = (queue.guide == Guide::Traces).then(Default::default);
                let failure = self
                    .runner
                    .run_with(Configuration::default(), |execution| {
                        compute_views(execution);
                        steps.run(execution, &mut reached)
                    })?;

                queue.add(steps, self.measure.add(&reached), rng);
                Ok(failure)
            }

            Contender::Schedules(queue) => {
                let schedule = match queue.next_parent() {
                    Some(mut schedule) => {
                        let count = schedule.0.len();
                        for _ in 0..SWAPS {
                            schedule.0.swap(rng.below(count), rng.below(count));
                        }
                        schedule
                    }
                    None => self.factory.random_schedule(rng, length),
                };

                let failure = self.runner.run(&schedule, &mut reached)?;
                queue.add(schedule, self.measure.add(&reached), rng);
                Ok(failure)
            }

            Contender::Search(_) => {
                let (search, runner, totals) =
                    (&mut self.search, &mut self.runner, &mut self.totals);
                let request = Request {
                    input: &selected.0,
                    ..Request::new(seed)
                };
                let mut plan = search
                    .plan(runner, totals, request)
                    .expect("the search has not ended");

                compute_views(runner.execution_mut());
                let input = &mut Input::Planned(&mut plan);
                let failure = search.run(runner, totals, input, &mut |_, _| {}, &mut reached)?;

                self.measure.add(&reached);
                self.schedule = plan.schedule().clone();
                if failure.is_none() {
                    self.features = search.features().to_vec();
                }
                Ok(failure)
            }
        }
    }
}

/// Makes the model hash the view of every state, so that all contenders are measured alike.
fn compute_views(execution: &mut Execution) {
    let model = execution.model_mut().expect("each target has a spec");
    model.compute_views();
}
