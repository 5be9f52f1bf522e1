//! The fair scheduler of the stable phase. In each round, some time passes and messages arrive.

use std::time::Duration;

use modelfuzz_conformance::Model;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, NodeRef};
use modelfuzz_core::system::Time;

use super::StablePhase;
use super::livelock::Cut;
use crate::failure::Failure;

/// The maximum number of deliveries for the messages that the schedule has left in the network.
const MAX_BACKLOG: usize = 1000;

/// The maximum number of consecutive deliveries per link after the backlog. This lets time advance
/// even if nodes exchange messages forever.
const DELIVERIES_PER_LINK: usize = 16;

/// The number of further deliveries in a stage for transfers through full buffers. A timer that fired in the middle of
/// one would make a fast network look slow.
const TRANSFER_DELIVERIES: usize = 4096;

/// The number of tick rounds between changes in clock speed.
const EPOCH: usize = 32;

/// The number of ticks in a round for the node whose clock is fast.
const FAST_TICKS: u8 = 3;

/// The number of rounds in which a clock that only drifts gains a tick.
const DRIFT_ROUNDS: usize = 4;

/// The progress of the scheduler in one stage.
#[derive(Debug, Default)]
pub(super) struct Rounds {
    count: usize,
    /// The nodes whose turns have done nothing since the last effective choice.
    idle_nodes: Vec<NodeId>,
    is_idle: bool,
    /// The number of rounds up to the last one with a pending timer, a delivery or a step of the spec.
    busy: usize,
    /// The number of rounds up to the last one with a delivery.
    heard: usize,
    /// The number of deliveries during transfers, which do not count towards the limits.
    transferred: usize,
    /// The hash of the spec's state, and the number of rounds after which it last changed.
    state: (u64, usize),
}

impl Rounds {
    /// Returns whether further rounds would change nothing.
    pub fn is_idle(&self) -> bool {
        self.is_idle
    }

    /// Returns whether the system has been idle for so long that more time would not help.
    pub fn has_stalled(&self) -> bool {
        self.is_idle || 2 * self.busy < self.count
    }

    /// Records that a choice had an effect.
    pub fn wake(&mut self) {
        self.idle_nodes.clear();
        self.is_idle = false;
    }
}

/// A point in a stage.
#[derive(Clone, Copy, Debug)]
pub(super) struct Instant {
    round: usize,
    /// The time of the simulated clock, if the system uses timers.
    clock: Duration,
}

impl StablePhase<'_> {
    pub(super) fn pass_round(&mut self) -> Result<(), Failure> {
        if self.rounds.is_idle {
            return Ok(());
        }

        // Only a system with timers shows whether it has anything left to do.
        let time = self.execution.system.status().time;
        let is_waiting = !matches!(&time, Time::Timers { waiting, .. } if waiting.is_empty());
        let position = self.execution.model().map(Model::position);

        match time {
            Time::Ticks => self.tick_each_node()?,
            Time::Timers { waiting, .. } => self.fire_timer(waiting.first().copied())?,
            Time::ClusterTicks(_) => {
                // A server may exit long after a disk error, so restart nodes in every round.
                self.restart_nodes()?;
                self.apply(Choice::Tick {
                    node: NodeRef(0),
                    count: Choice::MAX_COUNT,
                })?;
            }
        }

        self.rounds.count += 1;
        if is_waiting || position != self.execution.model().map(Model::position) {
            self.rounds.busy = self.rounds.count;
        }
        Ok(())
    }

    /// Ticks every reachable node.
    ///
    /// Real systems break ties with random timeouts, but adapters often use fixed ones. In every other epoch, one node's
    /// clock therefore gains on the others.
    fn tick_each_node(&mut self) -> Result<(), Failure> {
        let nodes = self.reachable_nodes();
        let epoch = self.rounds.count / EPOCH;
        let may_drift = epoch % 2 == 1 && !self.disabled.kinds.contains(&ChoiceKind::Tick);

        let ticks = if self.is_contested() {
            FAST_TICKS
        } else {
            // If every round has a heartbeat, one tick may be a whole timeout, and a second would cause an election.
            let rounds = &self.rounds;
            1 + u8::from(rounds.heard < rounds.count && rounds.count.is_multiple_of(DRIFT_ROUNDS))
        };
        for (position, node) in nodes.iter().enumerate() {
            let is_fast = may_drift && position == epoch / 2 % nodes.len();
            self.apply(Choice::Tick {
                node: NodeRef::to(*node),
                count: if is_fast { ticks } else { 1 },
            })?;
            self.deliver_messages()?;
        }
        Ok(())
    }

    /// Returns whether the nodes may be in each other's way, as when one that cannot win always starts the election
    /// first. Only that needs a much faster clock. In a quiet cluster, such a clock would cause an election, which can
    /// cure a stall. Without a spec, the two cannot be told apart.
    fn is_contested(&mut self) -> bool {
        let state = self
            .execution
            .checked_model()
            .and_then(Model::current_state);
        let Some(state) = state.map(|state| state.fingerprint()) else {
            return true;
        };

        let rounds = &mut self.rounds;
        if state != rounds.state.0 {
            rounds.state = (state, rounds.count);
        }
        rounds.count >= 2 * EPOCH && rounds.count < rounds.state.1 + EPOCH
    }

    /// Fires the earliest timer, which belongs to `first`. If the node whose turn it is has not set
    /// a timer, it receives a timeout, since `Node::timeout` is its only timer.
    fn fire_timer(&mut self, first: Option<NodeId>) -> Result<(), Failure> {
        let nodes = self.reachable_nodes();
        let (series, turn) = turn(self.rounds.count, nodes.len());
        let node = nodes[turn];
        let before = self.index;

        if let Some(first) = first {
            let node = NodeRef::to(first);
            self.apply(Choice::Timeout { node })?;
        } else {
            // Advance time slowly at first, because a long tick would trigger failure detectors.
            self.apply(Choice::Tick {
                node: NodeRef::to(node),
                count: series.min(usize::from(Choice::MAX_COUNT)) as u8,
            })?;
        }
        self.deliver_messages()?;

        // A node that has just fired its last timer may have set a new timer.
        if !self.has_timer(node) {
            let node = NodeRef::to(node);
            self.apply(Choice::Timeout { node })?;
            self.deliver_messages()?;
        }

        if self.index == before {
            let idle_nodes = &mut self.rounds.idle_nodes;
            idle_nodes.push(node);
            self.rounds.is_idle = nodes.iter().all(|node| idle_nodes.contains(node));
        }
        Ok(())
    }

    fn has_timer(&self, node: NodeId) -> bool {
        let time = self.execution.system.status().time;
        matches!(time, Time::Timers { waiting, .. } if waiting.contains(&node))
    }

    pub(super) fn deliver_backlog(&mut self) -> Result<(), Failure> {
        self.deliver(MAX_BACKLOG)
    }

    /// Delivers the messages that were just sent, and their answers. No timer fires.
    pub(super) fn deliver_messages(&mut self) -> Result<(), Failure> {
        if self.execution.runtime.ticks_deliver_messages() {
            return self.apply(Choice::INSTANT).map(drop);
        }

        let nodes = usize::from(self.execution.nodes());
        self.deliver(DELIVERIES_PER_LINK * nodes * nodes)
    }

    /// Delivers messages until no link has any, with at most `limit` choices.
    fn deliver(&mut self, limit: usize) -> Result<(), Failure> {
        self.exchange.begin();
        let is_endless = self.deliver_until_quiet(limit)?;
        self.exchange.end(is_endless);

        // Describing messages takes time, so the system starts only when they are needed.
        if is_endless && !matches!(self.cut, Cut::Lifted(_)) {
            self.execution.system.watch_messages(true);
        }
        Ok(())
    }

    /// Returns whether messages remain that could be delivered.
    fn deliver_until_quiet(&mut self, mut limit: usize) -> Result<bool, Failure> {
        let nodes = usize::from(self.execution.nodes());
        for count in 0.. {
            // The link with the oldest message comes first, so each link gets its turn.
            self.links.read(&*self.execution.system);
            let links = &self.links;
            let Some(oldest) = links.iter().min_by_key(|link| link.messages.first()) else {
                break;
            };

            if links.has_transfer && self.rounds.transferred < TRANSFER_DELIVERIES {
                self.rounds.transferred += 1;
                limit += 1;
            }

            if count == limit {
                return Ok(true);
            }

            // Even in a livelock, a message gets once around the cluster and back.
            let may_cut = count >= 2 * nodes && !matches!(self.cut, Cut::Lifted(_));
            if may_cut && self.exchange.is_all_that_remains(links) {
                self.cut = Cut::Used;
                return Ok(true);
            }

            let delivery = Choice::Deliver {
                link: LinkRef::between(oldest.from, oldest.to),
                count: Choice::MAX_COUNT,
            };
            if !self.apply(delivery)? {
                break;
            }
            self.rounds.heard = self.rounds.count + 1;
            self.rounds.busy = self.rounds.heard;
        }
        Ok(false)
    }

    pub(super) fn now(&self) -> Instant {
        let clock = match self.execution.system.status().time {
            Time::Timers { now, .. } => now,
            Time::Ticks | Time::ClusterTicks(_) => Duration::ZERO,
        };
        Instant {
            round: self.rounds.count,
            clock,
        }
    }

    /// Returns the start of a sentence that says how the cluster has run since `start`.
    pub(super) fn describe_wait(&self, start: Instant) -> String {
        let rounds = self.rounds.count - start.round;
        let seconds = |time: Duration| format!("for {:.1} simulated seconds", time.as_secs_f64());

        let mut how_long = match self.execution.system.status().time {
            _ if self.rounds.is_idle => "until they were idle".to_owned(),
            Time::Ticks => format!("for {rounds} ticks"),
            Time::Timers { now, .. } if now > start.clock => seconds(now - start.clock),
            Time::Timers { .. } => format!("for {rounds} timeouts"),
            Time::ClusterTicks(tick) => {
                seconds(tick.mul_f64(f64::from(Choice::MAX_COUNT) * rounds as f64))
            }
        };

        if self.rounds.has_stalled() && !self.rounds.is_idle {
            how_long += ", for most of which they were idle, with no message or timer pending";
        }

        if self.outage.is_empty() {
            format!("after the schedule, all nodes ran without faults {how_long}")
        } else {
            let outage = &self.outage;
            format!("after the schedule, {outage}, and the other nodes ran {how_long}")
        }
    }
}

/// Returns a round's series and the position of the node whose turn it is.
///
/// In series `n`, each node takes `n` consecutive turns. With one turn each, two candidates could
/// keep starting elections in the same term.
fn turn(round: usize, nodes: usize) -> (usize, usize) {
    let (mut series, mut rest) = (1, round);
    while rest >= series * nodes {
        rest -= series * nodes;
        series += 1;
    }
    (series, rest / series)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_get_more_and_more_turns_in_a_row() {
        let positions = Vec::from_iter((0..12).map(|round| turn(round, 2).1));
        assert_eq!(positions, [0, 1, 0, 0, 1, 1, 0, 0, 0, 1, 1, 1]);
    }
}
