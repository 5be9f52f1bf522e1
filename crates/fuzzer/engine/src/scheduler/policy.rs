//! The search policy for targets that supply none, which includes all libraries.

use modelfuzz_core::Profile;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::search::{Mix, SearchPolicy, WeightedScheduler};

use super::rounds::Rounds;
use super::{Calls, Kinds, Random, Scheduler, Swarm};

/// Creates schedulers for nodes that exchange messages only when a choice delivers them.
#[derive(Debug)]
pub struct DefaultPolicy {
    kinds: Kinds,
    /// The operations, if schedulers draw calls.
    operations: Option<Operations>,
    faulty: Vec<NodeId>,
}

impl DefaultPolicy {
    /// Prepares schedulers that draw a target's faults and calls.
    pub fn new(faults: FaultTable, profile: &Profile) -> DefaultPolicy {
        DefaultPolicy {
            kinds: Kinds::new(faults, &profile.not_drawn()),
            operations: profile.draws_calls().then(|| profile.operations.clone()),
            faulty: profile.matching.faulty.clone(),
        }
    }

    fn with_calls(&self, scheduler: Box<dyn Scheduler>) -> Box<dyn Scheduler> {
        match &self.operations {
            Some(operations) => Calls::new(operations.clone()).add_to(scheduler),
            None => scheduler,
        }
    }
}

impl SearchPolicy for DefaultPolicy {
    fn mix(&self, nodes: u8) -> Mix {
        let weighted = |scheduler, weight| WeightedScheduler {
            scheduler: self.with_calls(scheduler),
            tail_weight: weight,
            new_weight: weight,
            cost: 1,
            is_fault_free: false,
        };

        // Most plans use rounds, which reach rare states more often than the other schedulers do.
        Mix {
            tails_per_prefix: 3,
            tail_lengths: [160, 240, 400, 400],
            length_percents: &[25, 50, 100, 100],
            // Most rare bugs need two or three options.
            option_percents: &[0, 25, 100, 100, 100, 100, 100, 100],
            release_percent: 67,
            schedulers: vec![
                weighted(Box::new(Swarm::new(nodes, &self.kinds)), 20),
                weighted(
                    Box::new(Rounds::new(nodes, &self.kinds).with_faulty_nodes(&self.faulty)),
                    80,
                ),
            ],
        }
    }

    fn random_scheduler(&self) -> Box<dyn Scheduler> {
        self.with_calls(Box::new(Random::of(&self.kinds)))
    }
}
