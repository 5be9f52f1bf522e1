//! The progress oracle: once all nodes run and all links work, a client's write must succeed.

use super::{Execution, Observer};
use crate::oracle::{Class, Failure};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::observation::{Observation, StoreOperation};
use modelfuzz_adapter::oracle::Kind;
use modelfuzz_adapter::schedule::{Choice, LinkRef, NodeRef};

/// The number of rounds in which all timers fire before the system counts as stuck.
///
/// In round `n`, the timer of each node fires `n` times in a row. With one timeout per round, nodes could stay in step
/// for ever: for example, two candidates could always start elections of the same term.
const ROUNDS: usize = 4;

/// The number of rounds after these. Each has only ticks and no timeouts, because timeouts can start elections again and again.
const QUIET_ROUNDS: u8 = 60;

/// The maximum number of deliveries in a row. It stops nodes that answer each other for ever.
const DELIVERIES: usize = 1000;

/// Records whether a write succeeded that a client requested after the repair.
#[derive(Debug, Default)]
pub(super) struct Progress {
    repaired: bool,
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
            } if self.repaired && *operation != StoreOperation::Get => {
                self.requested.push(*call);
            }
            Observation::Returned { call, .. } => self.succeeded |= self.requested.contains(call),
            _ => {}
        }
    }

    fn failure(&self) -> Failure {
        let detail = match self.requested.is_empty() {
            true => "no write is accepted",
            false => "no write succeeds",
        };
        let reason = format!(
            "all nodes ran and all messages were delivered after the schedule, but none of the {} requested writes was acknowledged",
            self.requested.len()
        );
        let class = Class {
            oracle: Kind::Progress.name(),
            detail: detail.to_owned(),
        };
        Failure::new(class, "none: the end of the execution".to_owned(), reason)
    }
}

impl Execution {
    /// Repairs the network, restarts every node, and then fires timers, delivers messages and requests writes until a
    /// write succeeds. `index` is the number of choices so far.
    ///
    /// # Errors
    ///
    /// Returns a failure if no write succeeds or if another check fails before that. The failure names the last choice
    /// of the schedule.
    pub(super) fn check_progress(
        &mut self,
        index: usize,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        let last = index.checked_sub(1);
        let mut repair = Repair {
            execution: self,
            observer,
            index,
        };
        repair.run().map_err(|failure| Failure {
            choice: last,
            ..failure
        })
    }
}

struct Repair<'a> {
    execution: &'a mut Execution,
    observer: &'a mut dyn Observer,
    index: usize,
}

impl Repair<'_> {
    fn run(&mut self) -> Result<(), Failure> {
        self.execution.progress.repaired = true;
        let nodes = self.execution.system.nodes();
        self.apply(Choice::Heal)?;
        for node in (0..nodes).map(NodeId) {
            self.apply(Choice::Restart {
                node: NodeRef::to(node),
            })?;
        }
        self.deliver_all()?;
        for round in 1..=ROUNDS {
            for node in (0..nodes).map(|node| NodeRef::to(NodeId(node))) {
                for _ in 0..round {
                    self.apply(Choice::Timeout { node })?;
                    self.deliver_all()?;
                }
                if self.write_succeeds(node)? {
                    return self.read_everywhere();
                }
            }
        }
        for round in 0..QUIET_ROUNDS {
            let node = NodeRef::to(NodeId(round % nodes.max(1)));
            if !self.apply(Choice::Tick {
                node,
                count: Choice::MAX_COUNT,
            })? {
                break;
            }
            self.deliver_all()?;
            if self.write_succeeds(node)? {
                return self.read_everywhere();
            }
        }
        Err(self.execution.progress.failure())
    }

    /// Requests a write from a node. Returns whether any write succeeded since the repair.
    fn write_succeeds(&mut self, node: NodeRef) -> Result<bool, Failure> {
        self.apply(Choice::Write { node, count: 1 })?;
        self.deliver_all()?;
        Ok(self.execution.progress.succeeded)
    }

    /// Requests reads from all nodes, so that the other checks notice lost writes.
    fn read_everywhere(&mut self) -> Result<(), Failure> {
        for node in (0..self.execution.system.nodes()).map(|node| NodeRef::to(NodeId(node))) {
            self.apply(Choice::Read { node })?;
            self.deliver_all()?;
        }
        Ok(())
    }

    /// Applies a choice and returns whether it had an effect.
    fn apply(&mut self, choice: Choice) -> Result<bool, Failure> {
        let applied = self.execution.apply(self.index, choice, self.observer);
        self.index += 1;
        applied
    }

    fn deliver_all(&mut self) -> Result<(), Failure> {
        for turn in 0..DELIVERIES {
            // If the link has no message, the system uses another one. A different operand each time reaches them all.
            let link = LinkRef(u8::try_from(turn % 256).unwrap_or(0));
            if !self.apply(Choice::Deliver {
                link,
                count: Choice::MAX_COUNT,
            })? {
                break;
            }
        }
        Ok(())
    }
}
