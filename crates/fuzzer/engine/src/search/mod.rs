//! The search: decides which schedule runs next.
//!
//! The search does not depend on libFuzzer:
//!
//! ```
//! use modelfuzz_core::Target;
//! use modelfuzz_core::schedule::Schedule;
//! use modelfuzz_engine::execution::SetUpError;
//! use modelfuzz_engine::features::CoverageSource;
//! use modelfuzz_engine::runner::Runner;
//! use modelfuzz_engine::search::Search;
//!
//! fn find_failure(target: &dyn Target) -> Result<Option<Schedule>, SetUpError> {
//!     let runner = &mut Runner::new(target, &target.defaults())?;
//!     let totals = &mut runner.new_totals();
//!     let mut search = Search::new(runner, CoverageSource::Model);
//!
//!     for seed in 0..10_000 {
//!         if let (schedule, Some(_)) = search.run_next(runner, totals, usize::MAX, seed)? {
//!             return Ok(Some(schedule));
//!         }
//!     }
//!     Ok(None)
//! }
//! ```
//!
//! A search is a list of *stages*. A stage plans the first choices of a schedule, and a scheduler makes the others
//! while the system runs. Most schedules are blind. All guided stages draw on one `share` of the work.

mod abstractions;
mod archive;
mod direction;
mod drawer;
mod feedback;
mod lengths;
mod plan;
mod releases;
mod running;
mod seen;
mod share;
mod stable_share;
mod stages;
#[cfg(test)]
mod tests;
mod tickets;
mod views;

use modelfuzz_core::schedule::{Choice, Rng, Schedule};

use crate::directed::Director;
use crate::features::{CoverageSource, Feature};
use crate::runner::Runner;
use crate::totals::Totals;
use drawer::Drawer;
use feedback::Feedback;
use plan::Mode;
pub use plan::Plan;
use running::Cluster;
pub use running::Input;
use share::Share;
pub use stages::Undecided;
use stages::{Archived, Context, Controls, MissingFaults, New, Payer, Selected, Shortener, Stage};
pub use tickets::{Receipt, Ticket};
use views::Views;

/// The archive's part of the guided share. New schedules have 2, and libFuzzer's inputs 1 until the search is mature.
const ARCHIVED_WEIGHT: u64 = 6;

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

/// What the caller of a search asks for.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The schedule that libFuzzer has selected from its corpus, or no choices.
    pub input: &'a [Choice],
    /// Whether libFuzzer also sees the edges of the system's code.
    pub has_edges: bool,
    /// The greatest number of choices.
    pub limit: usize,
    /// The seed of the plan.
    pub seed: u64,
    /// Whether the search has reached its limit, so that only the verdict may ask for more schedules.
    pub has_ended: bool,
}

impl Request<'_> {
    /// Asks for any schedule.
    pub fn new(seed: u64) -> Request<'static> {
        Request {
            input: &[],
            has_edges: false,
            limit: usize::MAX,
            seed,
            has_ended: false,
        }
    }
}

/// A stage in the list.
struct Entry {
    stage: Box<dyn Stage>,
    payer: Payer,
    /// Its work, divided by its weight.
    spent: u64,
}

/// The stage whose turn it is.
#[derive(Clone, Copy)]
struct Turn {
    stage: usize,
    /// An urgent turn is free. Otherwise libFuzzer's half of the schedules could use up the whole share.
    is_urgent: bool,
}

/// A search for failures. It can continue after one.
pub struct Search {
    stages: Vec<Entry>,
    turn: Option<Turn>,
    share: Share,
    drawer: Drawer,
    coverage: CoverageSource,
    /// The schedulers and the extractor for each cluster size so far, starting with the usual one.
    clusters: Vec<Cluster>,
    feedback: Feedback,
    director: Option<Director>,
    /// The first schedule that has reached what the user asked for, and the last undecided one, until they are taken.
    arrival: Option<Schedule>,
    undecided: Option<Undecided>,
    /// What the last execution has cost.
    receipt: Receipt,
    statistics: Statistics,
}

impl Search {
    /// Creates a search. The runner then computes views only if the search needs them.
    pub fn new(runner: &mut Runner<'_>, coverage: CoverageSource) -> Search {
        runner.skips_views = coverage != CoverageSource::View;
        let (target, options) = (runner.target(), runner.options().clone());
        let execution = runner.usual_execution();

        // A generic spec only follows the faults.
        let counts_states =
            coverage == CoverageSource::Model && !execution.profile().has_generic_spec;

        let mut search = Search {
            stages: Vec::new(),
            turn: None,
            share: Share::new(execution.runtime),
            drawer: Drawer::new(&options, execution.text_format().varying.clone()),
            coverage,
            clusters: vec![Cluster::new(target, execution, coverage)],
            feedback: Feedback::new(Views::new(coverage), counts_states),
            director: None,
            arrival: None,
            undecided: None,
            receipt: Receipt::default(),
            statistics: Statistics::default(),
        };

        // Features take half of an execution's time, unless the system is slow.
        let is_slow = execution.runtime.is_slow();
        let blind = if is_slow {
            Mode::Features
        } else {
            Mode::Checks
        };
        search.add_stage(New(blind), Payer::Blind);
        search.add_stage(Shortener::default(), Payer::Nobody);
        search.add_stage(Selected::default(), Payer::Guidance(1));

        if coverage == CoverageSource::None {
            // If libFuzzer has edge coverage, it is the only guide.
            search.share.mature();
        } else {
            search.add_stage(New(Mode::Features), Payer::Guidance(2));
            search.add_stage(Archived::default(), Payer::Guidance(ARCHIVED_WEIGHT));
        }
        search
    }

    fn add_stage(&mut self, stage: impl Stage + 'static, payer: Payer) {
        self.stages.push(Entry {
            stage: Box::new(stage),
            payer,
            spent: 0,
        });
    }

    /// Adds the stage that causes the enabled faults that the search has not come across, once it has ended.
    pub fn add_missing_faults(&mut self, runner: &mut Runner<'_>) {
        self.add_stage(MissingFaults::new(runner.usual_execution()), Payer::Nobody);
    }

    /// Makes the verdict depend on the system's negative controls, if it has any, and adds their stage. Those named
    /// in `noticed` need not run.
    pub fn add_controls(
        &mut self,
        runner: &mut Runner<'_>,
        totals: &mut Totals,
        noticed: &[String],
    ) {
        if let Some(controls) = Controls::new(runner.execution_mut(), totals, noticed) {
            self.add_stage(controls, Payer::Nobody);
        }
    }

    /// Sets the sequences of choices with which some new schedules and tails start.
    pub fn set_dictionary(&mut self, entries: Vec<Schedule>) {
        self.drawer.dictionary = entries;
    }

    /// Returns the first choice that is a disabled fault, or calls an operation with weight 0.
    ///
    /// The system need not survive such a choice, so callers skip corpus inputs that have one.
    /// Skipping only the choice would store failures that `replay` runs differently.
    pub fn disabled_choice(&self, schedule: &Schedule) -> Option<Choice> {
        let mut choices = schedule.0.iter().copied();
        choices.find(|choice| self.clusters[0].factory.is_only_for_replay(*choice))
    }

    /// Plans a schedule with at least one choice. Returns `None` only if the search has ended.
    pub fn plan(
        &mut self,
        runner: &Runner<'_>,
        totals: &mut Totals,
        request: Request<'_>,
    ) -> Option<Plan> {
        let limit = request.limit.min(runner.options().max_choices).max(1);
        let cx = &mut Context {
            request: Request { limit, ..request },
            rng: Rng::new(request.seed),
            runner,
            totals,
            statistics: self.statistics,
            drawer: &mut self.drawer,
            mix: &self.clusters[0].mix,
            archive: &mut self.feedback.archive,
            share: &mut self.share,
            director: self.director.as_mut(),
        };

        let turn = self.turn.filter(|_| !request.has_ended);
        let continued =
            turn.and_then(|it| Some((it, self.stages[it.stage].stage.continue_turn(cx)?)));
        let (turn, mut plan) = continued.or_else(|| begin_turn(&mut self.stages, cx))?;

        // Features do not change a schedule, and the first ones show what guidance has to beat.
        if plan.is_new()
            && self.coverage != CoverageSource::None
            && self.feedback.abstractions.needs_samples()
        {
            plan.mode = Mode::Features;
        }

        (self.turn, plan.stage) = (Some(turn), Some(turn.stage));
        self.statistics.planned += u64::from(plan.is_a_run());
        self.statistics.selected += u64::from(plan.is_selected);
        Some(plan)
    }

    /// Plans `length` random choices after a prefix, and a stable phase. Consecutive branches from
    /// one prefix share its checkpoint.
    pub fn branch(&self, prefix: &[Choice], length: usize, seed: u64) -> Plan {
        drawer::branch(prefix, &self.clusters[0].mix, length, &mut Rng::new(seed))
    }

    /// Charges a plan's work to its stage.
    fn charge(&mut self, stage: usize, work: u64) {
        let entry = &mut self.stages[stage];
        match entry.payer {
            _ if self.turn.is_some_and(|it| it.is_urgent) => {}
            Payer::Blind => self.share.count_blind(work),
            Payer::Guidance(weight) => {
                self.share.count_guided(work);
                entry.spent += (work << 10) / weight;
            }
            Payer::Nobody => {}
        }
        (self.share).reward(std::mem::take(&mut self.feedback.abstractions.reward));
    }

    /// Removes the last schedule, if it is the first that was undecided in its way, or a shorter version of that.
    pub fn take_undecided(&mut self) -> Option<Undecided> {
        self.undecided.take()
    }

    /// Returns all features of the last schedule. A blind one has none, unless the system is slow.
    pub fn features(&self) -> &[Feature] {
        &self.feedback.seen.current
    }

    /// Returns whether the last schedule has passed with a feature that no earlier one had.
    pub fn has_new_feature(&self) -> bool {
        self.feedback.seen.is_new
    }

    /// Returns the [work](crate::runner::Runner::work) of the last schedule that passed, without its stable phase.
    pub fn work(&self) -> u64 {
        self.feedback.work
    }

    /// Returns the progress since the search was created.
    pub fn statistics(&self) -> Statistics {
        Statistics {
            features: self.feedback.seen.all.len(),
            views: self.feedback.views.count(),
            counters: self.feedback.seen.counters.len(),
            ..self.statistics
        }
    }
}

/// Gives a turn to the first stage that has a plan: an urgent one, a guided one if their share is due, or the blind one.
fn begin_turn(stages: &mut [Entry], cx: &mut Context<'_>) -> Option<(Turn, Plan)> {
    let rank = |entry: &Entry| match entry.payer {
        _ if entry.stage.is_urgent(cx) => Some((0, 0)),
        _ if cx.request.has_ended => None,
        Payer::Guidance(_) if cx.share.is_due() => Some((1, entry.spent)),
        Payer::Blind => Some((2, 0)),
        _ => None,
    };
    let ranked = stages.iter().enumerate();
    let mut order = Vec::from_iter(ranked.filter_map(|(index, it)| Some((rank(it)?, index))));
    order.sort_unstable();

    let (turn, plan) = order.into_iter().find_map(|((rank, _), stage)| {
        let is_urgent = rank == 0;
        Some((
            Turn { stage, is_urgent },
            stages[stage].stage.begin_turn(cx)?,
        ))
    })?;

    // A stage that had nothing to do does not catch up later.
    if !turn.is_urgent {
        let spent = stages[turn.stage].spent;
        for entry in stages {
            entry.spent = entry.spent.max(spent);
        }
    }
    Some((turn, plan))
}
