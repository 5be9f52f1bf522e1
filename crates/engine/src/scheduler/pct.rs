//! PCT: a scheduler that delivers messages by random priorities.

use super::{Chooser, Random, Scheduler};
use modelfuzz_adapter::cluster::{Pending, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, Kind, LinkRef, Rng};

/// Probabilistic concurrency testing, with links instead of threads (Burckhardt, Kothari,
/// Musuvathi, Nagarakatte: "A Randomized Scheduler with Probabilistic Guarantees of Finding Bugs",
/// 2010).
///
/// Each link has a random priority. A delivery always takes the next message of the link with the
/// highest priority. At `depth - 1` random steps, the highest priority becomes the lowest. All
/// other choices are random.
#[derive(Clone, Debug)]
pub struct Pct {
    depth: usize,
    /// The number of choices so far, including those without an effect.
    step: usize,
    /// The known links, highest priority first.
    order: Vec<(NodeId, NodeId)>,
    /// The steps at which priorities change.
    changes: Vec<usize>,
    /// Draws all other choices.
    random: Random,
}

impl Pct {
    /// Creates a scheduler for bugs that need `depth` ordering constraints, at least 1. It also
    /// draws the given [optional kinds](Kind::OPTIONAL) of choice.
    pub fn new(depth: usize, optional: Vec<Kind>) -> Pct {
        let random = Random::choices().with_optional(optional);
        Pct {
            depth: depth.max(1),
            step: 0,
            order: Vec::new(),
            changes: Vec::new(),
            random,
        }
    }

    /// Returns the link that delivers its next message. `pending` must not be empty.
    fn pick(&mut self, pending: &[Pending], step: usize, rng: &mut Rng) -> (NodeId, NodeId) {
        // A link gets its priority when it first has a message.
        for link in pending.iter().map(|link| (link.from, link.to)) {
            if !self.order.contains(&link) {
                self.order.insert(rng.within(0, self.order.len()), link);
            }
        }

        // Not every step is a delivery, so several changes can be due.
        while let Some(due) = self.changes.iter().position(|change| *change <= step) {
            self.changes.swap_remove(due);
            let link = self.order.remove(self.best_rank(pending));
            self.order.push(link);
        }

        self.order[self.best_rank(pending)]
    }

    /// Returns the first position in `self.order` whose link has a message.
    fn best_rank(&self, pending: &[Pending]) -> usize {
        self.order
            .iter()
            .position(|ends| pending.iter().any(|link| (link.from, link.to) == *ends))
            .expect("each pending link has a priority")
    }
}

impl Chooser for Pct {
    fn begin(&mut self, choices: usize, rng: &mut Rng) {
        self.step = 0;
        self.order.clear();
        self.changes = (1..self.depth).map(|_| rng.below(choices)).collect();
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        let step = self.step;
        self.step += 1;

        let drawn = self.random.schedule(rng, 1).0[0];
        if drawn.kind() != Kind::Deliver {
            return drawn;
        }

        let pending = system.pending();
        if pending.is_empty() {
            return drawn;
        }

        let (from, to) = self.pick(&pending, step, rng);
        Choice::Deliver {
            link: LinkRef::between(from, to),
            count: 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::toy::pending;

    #[test]
    fn the_link_with_the_highest_priority_delivers_until_priorities_change() {
        let links = pending(&[(0, 1, &[1]), (1, 2, &[2]), (2, 0, &[3])]);
        let mut all_changes = 0;

        for seed in 0..50 {
            let mut pct = Pct::new(2, Vec::new());
            let mut rng = Rng::new(seed);
            pct.begin(100, &mut rng);

            let picks: Vec<_> = (0..100)
                .map(|step| pct.pick(&links, step, &mut rng))
                .collect();
            let changes = picks.windows(2).filter(|pair| pair[0] != pair[1]).count();
            assert!(changes <= 1, "{picks:?}");
            all_changes += changes;
        }

        // Only a change before the first step is invisible.
        assert!(all_changes > 45, "{all_changes}");
    }
}
