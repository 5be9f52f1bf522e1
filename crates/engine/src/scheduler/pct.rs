//! PCT: a scheduler that delivers messages by random priorities.

use super::{Chooser, Random, Scheduler};
use modelfuzz_adapter::cluster::{Pending, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, Kind, LinkRef, Rng};

/// Probabilistic concurrency testing, with links instead of threads (Burckhardt, Kothari, Musuvathi, Nagarakatte: "A
/// Randomized Scheduler with Probabilistic Guarantees of Finding Bugs", 2010).
///
/// Each link has a random priority. A delivery always takes the next message of the link with the highest priority. At
/// `depth - 1` random steps, the highest priority becomes the lowest. All other choices are random.
#[derive(Clone, Debug)]
pub struct Pct {
    depth: usize,
    /// The number of choices so far.
    step: usize,
    /// The known links, highest priority first.
    order: Vec<(NodeId, NodeId)>,
    /// The steps at which priorities change.
    changes: Vec<usize>,
    /// Draws all other choices.
    random: Random,
}

impl Pct {
    /// Creates a scheduler for bugs that need `depth` ordering constraints, at least 1. It also draws the given
    /// [optional kinds](Kind::OPTIONAL) of choice.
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

    /// Returns the index of the link in `pending` that delivers its next message.
    fn pick(&mut self, pending: &[Pending], step: usize, rng: &mut Rng) -> usize {
        for link in pending.iter().map(|link| (link.from, link.to)) {
            if !self.order.contains(&link) {
                self.order.insert(rng.within(0, self.order.len()), link);
            }
        }
        let rank = |link: &Pending| {
            self.order
                .iter()
                .position(|known| *known == (link.from, link.to))
        };
        let highest = (0..pending.len())
            .min_by_key(|place| pending.get(*place).and_then(rank))
            .unwrap_or(0);
        let due = self.changes.iter().position(|change| *change <= step);
        let (Some(due), Some(link)) = (due, pending.get(highest)) else {
            return highest;
        };
        self.changes.swap_remove(due);
        self.order.retain(|known| *known != (link.from, link.to));
        self.order.push((link.from, link.to));
        self.pick(pending, step, rng)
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
        let drawn = self
            .random
            .schedule(rng, 1)
            .0
            .first()
            .copied()
            .unwrap_or(Choice::Heal);
        let pending = match drawn {
            Choice::Deliver { .. } => system.pending(),
            _ => return drawn,
        };
        if pending.is_empty() {
            return drawn;
        }
        let picked = self.pick(&pending, step, rng);
        pending.get(picked).map_or(drawn, |link| Choice::Deliver {
            link: LinkRef::between(link.from, link.to),
            count: 1,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::toy::pending;

    #[test]
    fn the_link_with_the_highest_priority_delivers_until_priorities_change() {
        let links = pending(&[(0, 1, &[1]), (1, 2, &[2]), (2, 0, &[3])]);
        for seed in 0..50 {
            let (mut pct, mut rng) = (Pct::new(2, Vec::new()), Rng::new(seed));
            pct.begin(100, &mut rng);
            let picks: Vec<usize> = (0..100)
                .map(|step| pct.pick(&links, step, &mut rng))
                .collect();
            assert!(
                picks.windows(2).filter(|pair| pair[0] != pair[1]).count() <= 1,
                "{picks:?}"
            );
        }
    }
}
