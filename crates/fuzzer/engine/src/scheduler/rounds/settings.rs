//! The probabilities of the `rounds` scheduler.
//!
//! As in swarm testing, the probabilities are redrawn for every execution, so some executions have
//! many duplicates or crashes while others have none.

use modelfuzz_core::schedule::{ChoiceKind, Rng};

use crate::scheduler::{Kinds, one_of};

/// The probabilities during one execution.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// Whether the first round lasts until its group is quiet. Such a round usually elects a leader.
    pub has_long_start: bool,
    /// The percentage of rounds in which the same node acts again.
    pub stay_percent: u8,
    /// The percentage of the other rounds in which the previous node acts again. This node may be
    /// a leader that does not know about its successor.
    pub return_percent: u8,
    /// The percentage of groups that include every node, which lets lagging nodes catch up.
    pub complete_percent: u8,

    /// The percentage of rounds that begin with a timeout if another node acts.
    pub timeout_percent: u8,
    /// The percentage of these timeouts that follow a crash and a restart of the node.
    pub restart_percent: u8,
    /// The weight with which each supported kind begins the other rounds.
    pub weights: Vec<u32>,
    pub max_calls: usize,
    /// The percentage of calls that go to any node of the group. This node may forward the call.
    pub forward_percent: u8,
    pub crashes: Crashes,

    pub max_deliveries_per_peer: usize,
    /// The same limit for rounds that begin with the timeout of another node.
    pub max_election_deliveries_per_peer: usize,
    /// The weights of [`OldMessages::ALL`](super::OldMessages::ALL).
    pub old_weights: [u32; 3],
    pub faults: DeliveryFaults,
}

/// The nodes that crash if a round begins with a crash.
#[derive(Clone, Copy, Debug, Default)]
pub enum Crashes {
    /// The node that acts, or any node of the cluster.
    #[default]
    AnyNode,
    OneOfGroup,
    /// Every node in the group, leaving only on-disk state.
    WholeGroup,
}

/// Per-delivery fault probabilities, in per cent.
#[derive(Clone, Copy, Debug, Default)]
pub struct DeliveryFaults {
    /// The delivery may leave messages in its link.
    pub partial: u8,
    /// One message overtakes the other messages of the round in its link.
    pub reorder: u8,
    /// The first message is duplicated, and the copy arrives in the same round.
    pub duplicate: u8,
    /// The first message is duplicated, and the copy is held for a later round.
    pub late_duplicate: u8,
    /// The receiver crashes after the delivery, and restarts.
    pub crash: u8,
}

impl Settings {
    /// Draws the settings for a target that supports these choice kinds.
    pub fn draw(kinds: &Kinds, rng: &mut Rng) -> Settings {
        let only_with = |kind, percent| if kinds.contains(&kind) { percent } else { 0 };

        Settings {
            has_long_start: rng.percent(50),
            stay_percent: one_of([20, 35, 50, 70], rng),
            return_percent: one_of([0, 50], rng),
            complete_percent: one_of([0, 15, 30], rng),

            timeout_percent: one_of([25, 50, 50], rng),
            restart_percent: only_with(ChoiceKind::Crash, one_of([0, 0, 30], rng)),
            weights: kinds
                .iter()
                .map(|kind| draw_weight(*kind, kinds, rng))
                .collect(),
            max_calls: one_of([1, 2, 4, 8], rng),
            forward_percent: one_of([0, 0, 50], rng),
            crashes: one_of(
                [
                    Crashes::AnyNode,
                    Crashes::AnyNode,
                    Crashes::OneOfGroup,
                    Crashes::WholeGroup,
                ],
                rng,
            ),

            max_deliveries_per_peer: one_of([3, 5, 8], rng),
            max_election_deliveries_per_peer: one_of([3, 5, 5, 8, 8], rng),
            old_weights: [
                one_of([1, 2, 2, 8], rng),
                one_of([0, 0, 3, 6], rng),
                one_of([0, 2, 8], rng),
            ],
            faults: DeliveryFaults {
                partial: one_of([0, 0, 30, 70], rng),
                reorder: only_with(ChoiceKind::Reorder, one_of([0, 30], rng)),
                duplicate: only_with(ChoiceKind::Duplicate, one_of([0, 10, 25], rng)),
                late_duplicate: only_with(ChoiceKind::Duplicate, one_of([0, 10], rng)),
                crash: only_with(ChoiceKind::Crash, one_of([0, 0, 0, 4], rng)),
            },
        }
    }
}

/// Draws the weight with which a choice kind begins a round.
fn draw_weight(kind: ChoiceKind, kinds: &Kinds, rng: &mut Rng) -> u32 {
    match kind {
        ChoiceKind::Timeout => one_of([5, 10, 20, 40], rng),
        ChoiceKind::Call => one_of([40, 80, 120, 200], rng),
        ChoiceKind::Deliver => one_of([2, 5, 10, 20], rng),
        ChoiceKind::Tick => one_of([0, 0, 0, 10, 40], rng),
        ChoiceKind::Crash => one_of([0, 0, 5, 10, 20], rng),
        ChoiceKind::Heal => 1,

        // The groups replace partitions and drops, and each crash includes its restart.
        ChoiceKind::Drop | ChoiceKind::Partition | ChoiceKind::Restart => 0,
        // These faults are parts of deliveries.
        ChoiceKind::Duplicate | ChoiceKind::Reorder => 0,
        _ if kinds.is_replacement(kind) => 0,
        _ => one_of([0, 0, 0, 0, 2, 5, 10, 20], rng),
    }
}
