//! Runs the plans of a search and its stored schedules, and accounts for them.

use modelfuzz_core::Target;
use modelfuzz_core::schedule::{Configuration, Schedule};
use modelfuzz_core::search::Mix;

use super::feedback::{Run, Tail};
use super::plan::{Mode, Plan};
use super::releases::Releases;
use super::stages::{Payer, Ran};
use super::{Receipt, Recorder, Request, Search};
use crate::controls::{self, Attempt, Trial};
use crate::directed::Director;
use crate::execution::{Execution, Observer, SetUpError, ShortPhase};
use crate::failure::Failure;
use crate::features::{CoverageSource, Extractor};
use crate::runner::Runner;
use crate::scheduler::{Effect, Factory};
use crate::totals::Totals;
use crate::verdict::obligations::LIVELOCK;

/// What a search runs.
#[derive(Debug)]
pub enum Input<'a> {
    /// A result of [`Search::plan`], whose schedule the execution completes.
    Planned(&'a mut Plan),
    /// A schedule from elsewhere. The search can then continue from its states.
    Stored(&'a Schedule),
}

impl Input<'_> {
    /// Returns the schedule, as far as it is known.
    pub fn schedule(&self) -> &Schedule {
        match self {
            Input::Planned(plan) => plan.schedule(),
            Input::Stored(schedule) => schedule,
        }
    }
}

/// The parts of a search that depend on the size of the cluster.
pub(super) struct Cluster {
    nodes: u8,
    pub factory: Factory,
    pub mix: Mix,
    releases: Releases,
    extractor: Extractor,
}

impl Cluster {
    pub fn new(target: &dyn Target, execution: &Execution, coverage: CoverageSource) -> Cluster {
        let (nodes, faults) = (execution.nodes(), execution.text_format().faults);
        let factory = Factory::new(target, execution.profile());
        let extractor = Extractor::new(coverage, execution.model(), nodes, faults);
        let is_guided = coverage == CoverageSource::Model
            && !execution.profile().has_generic_spec
            && execution.model().is_some();

        Cluster {
            nodes,
            mix: factory.mix(nodes),
            releases: Releases::new(factory.kinds(), is_guided),
            extractor: extractor.with_extra(factory.features()),
            factory,
        }
    }
}

/// Those who watch an execution for the caller.
struct Watchers<'a, 'r> {
    totals: &'a mut Totals,
    record: &'a mut Recorder<'r>,
    observer: &'a mut dyn Observer,
}

impl Search {
    /// Plans and runs a schedule of at most `limit` choices. Returns it with its failure.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run_next(
        &mut self,
        runner: &mut Runner<'_>,
        totals: &mut Totals,
        limit: usize,
        seed: u64,
    ) -> Result<(Schedule, Option<Failure>), SetUpError> {
        let request = Request {
            limit,
            ..Request::new(seed)
        };
        let mut plan = (self.plan(runner, totals, request)).expect("the search has not ended");
        let failure = self.run(
            runner,
            totals,
            &mut Input::Planned(&mut plan),
            &mut |_, _| {},
            &mut (),
        )?;
        Ok((plan.schedule, failure))
    }

    /// Runs an input, and returns its failure. The observer sees no prefix that has a checkpoint, and a stable phase
    /// only for a stored schedule.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run(
        &mut self,
        runner: &mut Runner<'_>,
        totals: &mut Totals,
        input: &mut Input<'_>,
        record: &mut Recorder<'_>,
        observer: &mut dyn Observer,
    ) -> Result<Option<Failure>, SetUpError> {
        let mut stored = None;
        let plan = match input {
            Input::Planned(plan) => &mut **plan,
            Input::Stored(schedule) => {
                let length = schedule.0.len().min(runner.options().max_choices);
                if length > 0 {
                    self.share.mature();
                    self.drawer.lengths_of(&schedule.0).admit(length);
                }
                stored.insert(Plan {
                    needs_stable_phase: true,
                    ..Plan::fixed(schedule.0[..length].to_vec(), Mode::Stored)
                })
            }
        };

        self.feedback.seen.begin();
        if let Mode::Control(trial) = plan.mode {
            return run_control(runner, totals, trial, plan);
        }

        let configuration = Configuration::of(&plan.schedule.0);
        runner.resize(configuration)?;
        let cluster = self.cluster_of(runner);
        totals.has_other_size = runner.has_other_size(&plan.schedule.0);

        // Once a livelock has been too long to confirm, the verdict is unknown, and each further one would take as long.
        let livelocks = totals.ledger().tallies.get(LIVELOCK);
        runner.execution_mut().leaves_livelocks_open =
            livelocks.is_some_and(|it| it.waiver.is_none());

        let before = runner.work();
        let mut watchers = Watchers {
            totals,
            record,
            observer,
        };
        let failure = runner.run_with(configuration, |execution| {
            self.execute(execution, cluster, plan, &mut watchers)
        });
        runner.execution_mut().leaves_livelocks_open = false;
        let failure = failure?;

        let ending = failure.as_ref().or(runner.undecided());
        self.receipt = Receipt {
            work: runner.work() - before,
            work_of_schedule: (plan.is_new() && ending.is_none())
                .then(|| self.feedback.work + self.feedback.work_of_specs),
            phase: std::mem::take(&mut self.feedback.phase),
        };

        // The search learns from a ticket's execution only when it is redeemed, unless something has gone wrong.
        let is_ticket = plan.due.is_some();
        if let Some(work) = self.receipt.work_of_schedule.filter(|_| !is_ticket) {
            let choices = &plan.schedule.0;
            self.drawer.lengths_of(choices).weigh(choices.len(), work);
        }
        if plan.mode != Mode::Attempt && !is_ticket || ending.is_some() {
            self.learn(plan, ending, totals);
        }
        self.account(plan, runner, self.receipt.work);
        Ok(failure)
    }

    /// Returns the position of the parts for the runner's current cluster size.
    fn cluster_of(&mut self, runner: &Runner<'_>) -> usize {
        let execution = runner.execution();
        let known = self
            .clusters
            .iter()
            .position(|it| it.nodes == execution.nodes());
        known.unwrap_or_else(|| {
            (self.clusters).push(Cluster::new(runner.target(), execution, self.coverage));
            self.clusters.len() - 1
        })
    }

    /// Charges an execution to its stage and its cluster size.
    fn account(&mut self, plan: &Plan, runner: &Runner<'_>, mut work: u64) {
        let Some(stage) = plan.stage else {
            return;
        };

        // The runner counts neither features nor a prefix that is repeated without checks.
        if plan.mode == Mode::Features && !runner.execution().runtime.is_slow() {
            work = 2 * work + plan.repeated as u64 / 2;
        }
        self.charge(stage, work);
        if plan.is_a_run() {
            self.drawer.lengths_of(&plan.schedule.0).count(work);
        }
    }

    /// Tells the stages, and all that they draw on, how an execution has ended.
    fn learn(&mut self, plan: &Plan, failure: Option<&Failure>, totals: &Totals) {
        let choices = &plan.schedule.0[..];
        match failure {
            None => {
                self.feedback.seen.pass();
                if let Some(director) = self.director.as_mut().filter(|_| !totals.has_other_size) {
                    director.offer(choices);
                }
            }
            Some(mismatch) if mismatch.is_undecided() && !totals.ledger().waives(mismatch) => {
                (self.drawer.lengths_of(choices)).back_off(mismatch.choice.unwrap_or(0));
            }
            // The tails of its prefixes would mostly fail in the same way.
            Some(failure) if failure.is_in_stable_phase && plan.mode != Mode::Checks => {
                self.feedback.archive.remove_new();
                self.feedback.abstractions.reward = 0;
            }
            Some(_) => {}
        }

        let ran = &mut Ran {
            choices,
            failure,
            totals,
            undecided: &mut self.undecided,
        };
        self.stages.iter_mut().for_each(|it| it.stage.note(ran));
    }

    /// Runs a plan, and adds its evidence to the totals.
    fn execute(
        &mut self,
        execution: &mut Execution,
        cluster: usize,
        plan: &mut Plan,
        watchers: &mut Watchers<'_, '_>,
    ) -> Result<(), Failure> {
        // An attempt is too short to be evidence of anything, so it counts as an execution only if it fails.
        let attempted = (plan.mode == Mode::Attempt)
            .then(|| self.run_attempt(execution, plan, watchers.record));
        if let Some(Ok(())) = attempted {
            return Ok(());
        }

        let has_spec = execution.model().is_some() && !execution.profile().has_generic_spec;
        self.statistics.executions += u64::from(plan.due.is_none());
        self.statistics.checked += u64::from(has_spec);
        watchers.totals.begin(plan.repeated..plan.schedule.0.len());

        let result =
            attempted.unwrap_or_else(|| self.run_choices(execution, cluster, plan, watchers));
        (watchers.totals).end(execution, &plan.schedule.0, result.as_ref().err());
        result
    }

    fn run_choices(
        &mut self,
        execution: &mut Execution,
        cluster: usize,
        plan: &mut Plan,
        watchers: &mut Watchers<'_, '_>,
    ) -> Result<(), Failure> {
        let is_guided = plan
            .stage
            .is_some_and(|it| self.stages[it].payer != Payer::Blind);
        let Cluster {
            mix,
            releases,
            extractor,
            ..
        } = &mut self.clusters[cluster];
        releases.begin(plan.has_releases.then_some(&mut plan.rng), is_guided);

        let scheduler = &mut *mix.schedulers[plan.scheduler].scheduler;
        let tail_length = plan.schedule.0.len() - plan.decided;
        if tail_length > 0 {
            scheduler.begin(tail_length, plan.focus, &mut plan.rng);
            scheduler.observe(Effect::Prefix(&plan.schedule.0[..plan.decided]));
        }

        let usual_phase = execution.short_phase;
        if plan.skips_restart_check {
            execution.short_phase = Some(ShortPhase::without_restart_check());
        }

        let is_stored = matches!(plan.mode, Mode::Stored | Mode::Arrival);
        let has_goals = is_stored && self.director.is_some();
        let mut last_states =
            Director::watch_last_choice(if has_goals { &plan.schedule.0 } else { &[] });
        let mut both = (&mut *watchers.observer, &mut last_states);

        let run = &mut Run {
            execution,
            choices: &mut plan.schedule.0,
            repeated: plan.repeated,
            tail: (tail_length > 0).then_some(Tail {
                start: plan.decided,
                scheduler,
                rng: &mut plan.rng,
            }),
            needs_stable_phase: plan.needs_stable_phase || plan.mode == Mode::Arrival,
            due: plan.due,
            is_stored,
            extractor,
            releases,
            totals: watchers.totals,
            observer: &mut both,
            record: watchers.record,
        };
        let result = match plan.mode {
            Mode::Checks => self.feedback.run_without_features(run),
            _ => self.feedback.run(run),
        };

        execution.short_phase = usual_phase;
        if result.is_ok() && has_goals {
            return self.add_goals(execution, watchers.totals, &plan.schedule.0, last_states);
        }
        result
    }
}

/// Repeats a schedule with a control. If it fails even without, the plan gets the schedule that does.
fn run_control(
    runner: &mut Runner<'_>,
    totals: &mut Totals,
    trial: Trial,
    plan: &mut Plan,
) -> Result<Option<Failure>, SetUpError> {
    let name = trial.control.name(runner.execution().operations());
    match controls::attempt(runner, trial, &plan.schedule)? {
        Attempt::Noticed(_) => totals.record_control(&name, &plan.schedule.0),
        Attempt::Missed => {}
        Attempt::Broken(error) => totals.record_broken_control(&name, error),
        Attempt::Failed(schedule, failure) => {
            plan.schedule = schedule;
            return Ok(Some(*failure));
        }
    }
    Ok(None)
}
