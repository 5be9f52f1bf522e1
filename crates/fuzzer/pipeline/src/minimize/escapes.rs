//! Ways out of a local minimum, where no pass can remove anything.
//!
//! They take many executions, so they are only for libraries that run in this process.

use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::{Choice, Rng, Schedule};
use modelfuzz_engine::edits::Editor;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::regression::{Recorder, Script};
use modelfuzz_tla::hash::stable128;

use super::candidates::Stop;
use super::shrinker::{MAX_CHOICES_FOR_PAIRS, Shrinker, size};
use crate::{Spent, default_work};

/// A schedule with this many choices is quicker to read than to improve.
const SHORT_ENOUGH: usize = 8;

/// The same limit over TCP, where an execution starts servers and protocol stacks, and takes far longer than its
/// work suggests.
const SHORT_ENOUGH_OVER_TCP: usize = 16;

/// The search for another route gets the usual work divided by this.
const SEARCHES_IN_LIMIT: u64 = 12;

/// The patience of the last walk.
const PATIENCE: usize = 400;

impl Shrinker<'_, '_, '_, '_> {
    /// Returns whether executions are cheap enough for [`Shrinker::escape`].
    pub fn can_escape(&self) -> bool {
        let minimizer = &self.candidates.minimizer;
        minimizer.runner.target().description().runtime != Runtime::Processes
            && minimizer.executor.is_none()
            && !minimizer.runner.has_leaked()
            && !self.omits_stable_choices
    }

    /// Returns whether the candidates have used this fraction of the budget.
    fn has_spent(&self, numerator: u64, denominator: u64) -> bool {
        let Spent { executions, work } = self.candidates.spent;
        self.candidates.minimizer.budget.is_used_up(Spent {
            executions: executions * denominator / numerator,
            work: work * denominator / numerator,
        })
    }

    /// Returns whether an escape should continue. A fifth of the budget is for the final passes.
    fn goes_on(&self) -> bool {
        let short_enough = if self.uses_tcp {
            SHORT_ENOUGH_OVER_TCP
        } else {
            SHORT_ENOUGH
        };
        self.best.len() > short_enough && !self.has_spent(4, 5)
    }

    /// Looks for shorter ways to the failure, once the passes have found a local minimum.
    pub fn escape(&mut self) -> Result<(), Stop> {
        if self.goes_on() {
            self.delete_by_identity()?;
        }

        // Only a few schedules of a search have a stable phase.
        if !self.signature.needs_stable_phase() {
            self.search_again()?;
        }
        self.walk(PATIENCE, Self::goes_on)
    }

    /// Edits a long schedule at random, since the passes can use up the budget on it without gaining much.
    pub fn walk_early(&mut self) -> Result<(), Stop> {
        // Without a limit, the walk's own small gains could leave nothing for the escapes.
        self.walk(1, |shrinker| {
            shrinker.best.len() > MAX_CHOICES_FOR_PAIRS && !shrinker.has_spent(1, 3)
        })
    }

    /// Applies the passes to another failing schedule, and keeps the smaller result.
    fn take_route(&mut self, start: Vec<Choice>) -> Result<(), Stop> {
        let previous = std::mem::replace(&mut self.best, start);
        let result = self.thin_out_traffic().and_then(|()| self.repeat_passes());

        if size(&previous, &self.format) < size(&self.best, &self.format) {
            self.best = previous;
        }
        result
    }

    /// Deletes runs of steps, while all later steps keep their messages. A delivery in a schedule would
    /// take whichever message is then first on its link. The idea is from DEMi (Scott et al., NSDI 2016).
    fn delete_by_identity(&mut self) -> Result<(), Stop> {
        let (best, mut recorder) = (Schedule(self.best.clone()), Recorder::default());
        self.candidates
            .run_with(|runner| runner.run(&best, &mut recorder))?;

        let (mut script, mut route) = (recorder.into_script(&best), None);
        let has_stable_phase = self.signature.needs_stable_phase();

        let mut length = script.0.len();
        while length > 1 && self.goes_on() {
            length = length.div_ceil(2);
            let mut end = script.0.len();
            while end > 0 {
                let start = end.saturating_sub(length);
                let candidate = Script([&script.0[..start], &script.0[end..]].concat());

                let failed = (self.candidates)
                    .run_with(|runner| runner.follow_script(&candidate, has_stable_phase))?;
                if let Some((schedule, failure)) = failed
                    && failure.signature == self.signature
                    && let Some(failed) = self.fails(&schedule)?
                {
                    (script, route) = (candidate, Some(failed.done));
                }
                end = start;
            }
        }
        route.map_or(Ok(()), |route| self.take_route(merge_deliveries(route)))
    }

    /// Searches for other schedules with the same failure, since no deletion leads to another route.
    fn search_again(&mut self) -> Result<(), Stop> {
        let runner = &mut *self.candidates.minimizer.runner;
        let work = default_work(runner.target().description().runtime) / SEARCHES_IN_LIMIT;
        let (mut search, mut searched) = (runner.new_search(CoverageSource::default()), 0);

        for seed in 0.. {
            if searched > work || !self.goes_on() {
                break;
            }
            let (mut plan, before) = (search.plan(&[], usize::MAX, seed), self.candidates.spent);
            let failure = self.candidates.run_with(|runner| {
                runner.run_with(|execution| search.run(execution, &mut plan, &mut |_, _| {}))
            })?;
            searched += self.candidates.spent.work - before.work;

            if failure.is_some_and(|it| it.signature == self.signature)
                && let Some(failed) = self.fails(plan.schedule())?
            {
                let length = self.best.len();
                self.take_route(failed.done)?;
                if self.best.len() == length {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Makes random edits, and follows those that keep the failure without a longer schedule. Ends when `goes_on`
    /// says so, or after `patience` edits without a gain for each choice of the best schedule.
    fn walk(&mut self, patience: usize, goes_on: fn(&Self) -> bool) -> Result<(), Stop> {
        let nodes = self.candidates.minimizer.runner.execution().nodes();
        let (faults, rng) = (self.format.faults, &mut Rng::new(0));
        let (mut current, mut futile) = (self.best.clone(), 0);

        while futile < patience * self.best.len() && goes_on(self) {
            futile += 1;
            let candidate = Schedule(Editor { nodes, faults, rng }.edit(&current));
            if !self.tried.insert(stable128(&candidate.to_bytes())) {
                continue;
            }
            let Some(failed) = self.fails(&candidate)? else {
                continue;
            };
            if failed.needs_stable_phase(&candidate.0) {
                continue;
            }

            if failed.done.len() < self.best.len() {
                self.tried.remove(&stable128(&candidate.to_bytes()));
                if self.attempt(failed.done.clone())? {
                    self.candidates.confirm(&Schedule(self.best.clone()))?;
                    futile = 0;
                }
            }
            if failed.done.len() <= current.len() {
                current = failed.done;
            }
        }
        Ok(())
    }
}

/// Joins consecutive deliveries on the same link.
fn merge_deliveries(mut choices: Vec<Choice>) -> Vec<Choice> {
    choices.dedup_by(|later, earlier| match (later, earlier) {
        (Choice::Deliver { link, count: more }, Choice::Deliver { link: same, count })
            if link == same && *count + *more <= Choice::MAX_COUNT =>
        {
            *count += *more;
            true
        }
        _ => false,
    });
    choices
}
