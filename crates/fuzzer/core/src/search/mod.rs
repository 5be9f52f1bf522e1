//! What a target can tell the search: its schedulers, their shares, and further features.
//!
//! Most targets use the engine's default policy. Servers need other schedules, because a tick runs
//! their whole cluster and a restart is slow, so their target
//! [supplies a policy](crate::Target::search_policy).

mod scheduler;

use std::fmt;

pub use scheduler::{Effect, Scheduler};

use crate::schedule::{Choice, Rng};
use crate::trace::Event;

/// Creates the schedulers and features for one kind of system.
///
/// The engine filters disabled choices out of what the schedulers draw. A search uses a single policy,
/// through which its schedulers may share what they learn.
pub trait SearchPolicy: fmt::Debug {
    /// Creates the search's schedulers and settings for a cluster of `nodes` nodes.
    fn mix(&self, nodes: u8) -> Mix;

    /// Creates the scheduler for random schedules, which are drawn without a running system.
    /// `check-target` and `coverage` use them.
    fn random_scheduler(&self) -> Box<dyn Scheduler>;

    /// Changes the last choices of a random schedule, for example to repair its faults.
    fn end_random_schedule(&self, choices: &mut [Choice], rng: &mut Rng) {
        let _ = (choices, rng);
    }

    /// Creates a source of features in addition to the engine's.
    fn features(&self) -> Option<Box<dyn FeatureSource>> {
        None
    }
}

/// The distributions from which the search draws a plan's length and scheduler.
pub struct Mix {
    /// The number of consecutive tails that extend one prefix and share its cost.
    pub tails_per_prefix: usize,
    /// The lengths of tails, in choices. Short tails try more prefixes, and long tails reach bugs
    /// whose last steps have no rare features.
    pub tail_lengths: [usize; 4],
    /// The lengths of new schedules, as percentages of the maximum. Short schedules repeat the first steps more
    /// often, and long ones reach bugs that need a history.
    pub length_percents: &'static [usize],
    /// The percentages with which new schedules [draw](crate::schedule::Configuration::draw) their options.
    pub option_percents: &'static [u8],
    /// The percentage of new schedules and tails in which the search also releases messages and faults itself.
    pub release_percent: u8,
    /// The schedulers. At least one needs a positive weight for tails, and one for new schedules.
    pub schedulers: Vec<WeightedScheduler>,
}

/// A scheduler with its share of a [`Mix`].
pub struct WeightedScheduler {
    /// The scheduler.
    pub scheduler: Box<dyn Scheduler>,
    /// How often it extends a prefix, relative to the other schedulers.
    pub tail_weight: u32,
    /// How often it makes a new schedule, relative to the other schedulers.
    pub new_weight: u32,
    /// The cost of one of its choices, relative to an ordinary choice. The search shortens its
    /// schedules by this factor.
    pub cost: usize,
    /// Whether it injects no faults. Most of its executions then skip the restart check, which would take
    /// far longer than their choices.
    pub is_fault_free: bool,
}

/// Derives features from events and output. A feature is a hash that is the same in every process.
///
/// Both methods receive the number of the current execution, which starts at 1.
pub trait FeatureSource: fmt::Debug {
    /// Appends an event's features.
    fn event(&mut self, event: &Event, execution: u64, features: &mut Vec<u64>);

    /// Returns the feature of a line, if any. It belongs to the node that printed the line.
    fn line(&mut self, line: &str, execution: u64) -> Option<u64>;
}
