//! The passes that find another route to the failure. It may be longer at first, so they shrink it on the side.

use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::search::Search;
use modelfuzz_engine::totals::Totals;
use modelfuzz_report::regression::{Recorder, Script};

use super::candidates::Stop;
use super::exchanges::{merge_deliveries, to_deliveries, to_exchanges};
use super::passes;
use super::runs::Runs;
use super::scheduler::{Pass, Scheduler};
use super::shrinker::Shrinker;

/// The search for another route gives up after the [budget](super::candidates::Candidates::planned_work) divided by this.
const SEARCHES_IN_LIMIT: u64 = 12;

/// Another failing schedule, with the progress of its own passes.
struct Route {
    choices: Vec<Choice>,
    scheduler: Scheduler,
}

impl Route {
    fn new(choices: Vec<Choice>, has_exchanges: bool) -> Route {
        Route {
            scheduler: Scheduler::new(passes::systematic(has_exchanges), choices.len()),
            choices,
        }
    }

    /// Takes a turn. Returns false once the passes are exhausted.
    fn turn(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        std::mem::swap(&mut shrinker.best, &mut self.choices);
        let result = self.scheduler.turn(shrinker);
        std::mem::swap(&mut shrinker.best, &mut self.choices);
        result
    }

    /// Takes a turn, whose result becomes the best schedule if it is smaller.
    fn compete(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let result = self.turn(shrinker);
        if shrinker.is_smaller(&self.choices) {
            shrinker.best.clone_from(&self.choices);
        }
        result
    }
}

/// Shrinks the schedule with exchanges in place of its deliveries, and converts each result back. Far more deletions
/// succeed in that form.
#[derive(Default)]
pub(super) struct ShrinkExchanges {
    route: Option<Route>,
    /// The length of the best schedule after the last turn.
    length: usize,
}

impl Pass for ShrinkExchanges {
    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let Some(route) = &mut self.route else {
            let choices = to_exchanges(shrinker)?;
            let is_exchange = |choice: &Choice| matches!(choice, Choice::Exchange { .. });
            self.route = (choices.iter().any(is_exchange)).then(|| Route::new(choices, true));
            self.length = shrinker.best.len();
            return Ok(self.route.is_some());
        };

        // Another pass has shortened the schedule.
        if shrinker.best.len() < self.length {
            route.choices = to_exchanges(shrinker)?;
        }

        let before = route.choices.len();
        if !route.turn(shrinker)? {
            self.route = None;
        } else if route.choices.len() < before {
            let deliveries = to_deliveries(shrinker, &route.choices)?;
            shrinker.attempt(deliveries)?;
        }

        self.length = shrinker.best.len();
        Ok(self.route.is_some())
    }
}

/// Deletes runs of steps, while all later steps keep their messages. A delivery in a schedule would
/// take whichever message is then first on its link. The idea is from DEMi (Scott et al., NSDI 2016).
#[derive(Default)]
pub(super) struct DeleteByIdentity {
    /// The steps that remain in this sweep.
    script: Option<Script>,
    runs: Runs,
    /// The choices that follow the script, once it has lost a step.
    choices: Option<Vec<Choice>>,
    route: Option<Route>,
}

impl Pass for DeleteByIdentity {
    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        if let Some(route) = &mut self.route {
            if !route.compete(shrinker)? {
                self.route = None;
            }
            return Ok(self.route.is_some());
        }

        // Another pass has overtaken this one.
        self.script.take_if(|it| it.0.len() > shrinker.best.len());
        let Some(script) = &mut self.script else {
            (self.script, self.choices) = (Some(record(shrinker)?), None);
            return Ok(true);
        };

        let Some(run) = self.runs.next(script.0.len()) else {
            self.script = None;
            self.route = self
                .choices
                .take()
                .map(|it| Route::new(it, shrinker.uses_tcp));
            return Ok(self.route.is_some());
        };

        let candidate = Script([&script.0[..run.start], &script.0[run.end..]].concat());
        let has_stable_phase = shrinker.has_stable_phase();
        let failed =
            (shrinker.candidates).run_with(|runner| candidate.follow(runner, has_stable_phase))?;

        let Some((schedule, _)) = failed.filter(|(_, it)| it.signature == shrinker.signature)
        else {
            return Ok(true);
        };
        let schedule = Schedule(merge_deliveries(schedule.0));
        if let Some(failed) = shrinker.fails(&schedule)? {
            (*script, self.choices) = (candidate, Some(schedule.0.clone()));
            if shrinker.is_smaller(&schedule.0) {
                shrinker.adopt(schedule, failed)?;
            }
        }
        Ok(true)
    }
}

/// Returns the script of the best schedule.
fn record(shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<Script, Stop> {
    let (best, mut recorder) = (Schedule(shrinker.best.clone()), Recorder::default());
    (shrinker.candidates).run_with(|runner| runner.run(&best, &mut recorder))?;
    Ok(recorder.into_script(&best))
}

/// Searches for other schedules with the same failure, since no deletion leads to another route.
#[derive(Default)]
pub(super) struct SearchAgain {
    search: Option<(Search, Totals)>,
    seed: u64,
    /// The work so far, including that for the routes.
    searched: u64,
    /// Whether the latest route has not shortened the best schedule.
    is_in_vain: bool,
    route: Option<Route>,
}

impl Pass for SearchAgain {
    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let before = shrinker.candidates.spent.work;
        if let Some(route) = &mut self.route {
            let length = shrinker.best.len();
            let goes_on = route.compete(shrinker)?;
            self.is_in_vain &= shrinker.best.len() == length;
            self.searched += shrinker.candidates.spent.work - before;

            if !goes_on {
                self.route = None;
            }
            return Ok(true);
        }

        // If one route leads to nothing shorter, the next ones rarely do.
        if self.is_in_vain || self.searched > shrinker.candidates.planned_work() / SEARCHES_IN_LIMIT
        {
            return Ok(false);
        }

        let runner = &mut *shrinker.candidates.minimizer.runner;
        let (search, totals) = (self.search).get_or_insert_with(|| {
            (
                Search::new(runner, CoverageSource::default()),
                runner.new_totals(),
            )
        });
        let (schedule, failure) = (shrinker.candidates)
            .run_with(|runner| search.run_next(runner, totals, usize::MAX, self.seed))?;
        self.seed += 1;
        self.searched += shrinker.candidates.spent.work - before;

        if failure.is_some_and(|it| it.signature == shrinker.signature)
            && let Some(failed) = shrinker.fails(&schedule)?
            && shrinker.fails(&Schedule(failed.done.clone()))?.is_some()
        {
            self.route = Some(Route::new(failed.done, shrinker.uses_tcp));
            self.is_in_vain = true;
        }
        Ok(true)
    }
}
