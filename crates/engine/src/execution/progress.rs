//! The progress oracle: once all nodes run and all links work, a client's write must succeed.

use super::healing::Repair;
use crate::oracle::{Class, Failure};
use modelfuzz_adapter::observation::Observation;
use modelfuzz_adapter::oracle::Kind;
use modelfuzz_adapter::schedule::{Choice, NodeRef};

/// The number of rounds in which all timers fire before the system counts as stuck.
///
/// In round `n`, the timer of each node fires `n` times in a row. With one timeout per round, nodes
/// could stay in step for ever: for example, two candidates could always start elections of the
/// same term.
const TIMEOUT_ROUNDS: usize = 4;

/// The number of rounds after these. Each has only ticks and no timeouts, because timeouts can
/// start elections again and again.
const TICK_ROUNDS: usize = 60;

/// Records whether a write succeeded that a client requested after the repair.
#[derive(Debug, Default)]
pub(super) struct Progress {
    repaired: bool,
    /// The values of the writes and the numbers of the calls since the repair.
    requested: Vec<u64>,
    succeeded: bool,
}

impl Progress {
    /// Starts an execution.
    pub(super) fn begin(&mut self) {
        *self = Progress::default();
    }

    /// Records the writes of clients.
    pub(super) fn observe(&mut self, observation: &Observation) {
        match observation {
            Observation::WriteAsked { value } if self.repaired => self.requested.push(*value),
            Observation::WriteDone { value } => self.succeeded |= self.requested.contains(value),
            Observation::Called {
                call, operation, ..
            } if self.repaired && operation != "get" => {
                self.requested.push(*call);
            }
            Observation::Returned { call, .. } => self.succeeded |= self.requested.contains(call),
            _ => {}
        }
    }

    fn failure(&self) -> Failure {
        let detail = if self.requested.is_empty() {
            "no write is accepted"
        } else {
            "no write succeeds"
        };
        let reason = format!(
            "all nodes ran and all messages were delivered after the schedule, but none of the {} \
             requested writes was acknowledged",
            self.requested.len()
        );

        let class = Class {
            oracle: Kind::Progress.name(),
            detail: detail.to_owned(),
        };
        Failure::new(class, "none: the end of the execution".to_owned(), reason)
    }
}

impl Repair<'_> {
    /// Heals the cluster, and then fires timers, delivers messages and requests writes until a
    /// write succeeds.
    ///
    /// # Errors
    ///
    /// Returns a failure if no write succeeds or if another check fails before that.
    pub fn check_progress(&mut self) -> Result<(), Failure> {
        self.execution.progress.repaired = true;
        self.heal()?;

        if self.write_after_timeouts()? || self.write_after_ticks()? {
            self.read_everywhere()
        } else {
            Err(self.execution.progress.failure())
        }
    }

    /// Fires the timers of all nodes in turn. Returns whether a write succeeds.
    fn write_after_timeouts(&mut self) -> Result<bool, Failure> {
        for round in 1..=TIMEOUT_ROUNDS {
            for node in self.nodes() {
                for _ in 0..round {
                    self.apply(Choice::Timeout { node })?;
                    self.deliver_all()?;
                }

                if self.write_succeeds(node)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Advances the clocks of all nodes in turn. Returns whether a write succeeds.
    fn write_after_ticks(&mut self) -> Result<bool, Failure> {
        for node in self.nodes().into_iter().cycle().take(TICK_ROUNDS) {
            let tick = Choice::Tick {
                node,
                count: Choice::MAX_COUNT,
            };
            // A tick is skipped only if no node accepts ticks, so more rounds would not help.
            if !self.apply(tick)? {
                break;
            }

            self.deliver_all()?;
            if self.write_succeeds(node)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Requests a write from a node. Returns whether any write succeeded since the repair.
    fn write_succeeds(&mut self, node: NodeRef) -> Result<bool, Failure> {
        self.apply(Choice::Write { node, count: 1 })?;
        self.deliver_all()?;
        Ok(self.execution.progress.succeeded)
    }

    /// Requests reads from all nodes, so that the other checks notice lost writes.
    fn read_everywhere(&mut self) -> Result<(), Failure> {
        for node in self.nodes() {
            self.apply(Choice::Read { node })?;
            self.deliver_all()?;
        }
        Ok(())
    }
}
