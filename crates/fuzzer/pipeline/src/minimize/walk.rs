//! The pass that makes random edits, for a shorter schedule that needs several changes at once.

use modelfuzz_core::schedule::{Choice, Rng, Schedule};
use modelfuzz_engine::edits::Editor;
use modelfuzz_tla::hash::{Set, stable128};

use super::candidates::Stop;
use super::scheduler::Pass;
use super::shrinker::Shrinker;

/// The walk gives up after the [budget](super::candidates::Candidates::planned_work) divided by this, for each choice of the best schedule.
const CHOICES_IN_LIMIT: u64 = 75;

/// A longer schedule earns no more patience, so that a second attempt at a long one can finish.
const MAX_CHOICES: usize = 20;

/// Follows the edits that keep the failure without a longer schedule.
pub(super) struct Walk {
    rng: Rng,
    current: Vec<Choice>,
    /// Hashes of the candidates so far.
    tried: Set<u128>,
    /// The work since the best schedule last became shorter.
    futile: u64,
}

impl Default for Walk {
    fn default() -> Walk {
        Walk {
            rng: Rng::new(0),
            current: Vec::new(),
            tried: Set::default(),
            futile: 0,
        }
    }
}

impl Pass for Walk {
    /// Copying the hashes would take longer than the candidates that they save.
    fn copy(&self) -> Option<Box<dyn Pass>> {
        Some(Box::new(Walk {
            rng: self.rng.clone(),
            current: self.current.clone(),
            tried: Set::default(),
            futile: self.futile,
        }))
    }

    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        if self.current.is_empty() || shrinker.best.len() < self.current.len() {
            (self.current, self.futile) = (shrinker.best.clone(), 0);
        }
        let choices = shrinker.best.len().min(MAX_CHOICES) as u64;
        if self.futile >= choices * shrinker.candidates.planned_work() / CHOICES_IN_LIMIT {
            return Ok(false);
        }

        let mut editor = Editor {
            nodes: shrinker.nodes(),
            faults: shrinker.format.faults,
            rng: &mut self.rng,
        };
        let candidate = Schedule(editor.edit(&self.current));

        // A small system may run out of new candidates, so an old one is not free.
        if !self.tried.insert(stable128(&candidate.to_bytes())) {
            self.futile += choices;
            return Ok(true);
        }
        let before = shrinker.candidates.spent.work;
        let failed = shrinker.fails(&candidate)?;
        self.futile += shrinker.candidates.spent.work - before;

        let Some(failed) = failed else {
            return Ok(true);
        };
        let made = if shrinker.omits_stable_choices {
            &candidate.0
        } else {
            &failed.done
        };

        if made.len() < shrinker.best.len() {
            shrinker.adopt(candidate, failed)?;
        } else if made.len() == self.current.len() {
            self.current.clone_from(made);
        }
        Ok(true)
    }
}
