//! Heals the cluster after a schedule, and checks the conditions that must then become true.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, LinkRef, NodeRef};

use super::{Execution, Observer};
use crate::oracle::{Class, Failure, HEALING};

/// The maximum number of deliveries in a row. It stops nodes that answer each other for ever.
const MAX_DELIVERIES: usize = 1000;

/// Makes the choices that follow the schedule.
pub(super) struct Repair<'a> {
    pub execution: &'a mut Execution,
    pub observer: &'a mut dyn Observer,
    /// The index of the next choice. Only choices with an effect count.
    pub index: usize,
}

impl Repair<'_> {
    /// Repairs the network, restarts every node, and delivers all messages.
    pub fn heal(&mut self) -> Result<(), Failure> {
        // `heal` comes first, because it cancels each `crash-at`. Otherwise, a node could crash
        // again while it restarts.
        self.apply(Choice::Heal)?;
        for node in self.nodes() {
            self.apply(Choice::Restart { node })?;
        }
        self.deliver_all()
    }

    pub fn nodes(&self) -> Vec<NodeRef> {
        let count = self.execution.system.nodes();
        (0..count).map(NodeId).map(NodeRef::to).collect()
    }

    /// Applies a choice and returns whether it had an effect.
    pub fn apply(&mut self, choice: Choice) -> Result<bool, Failure> {
        let applied = self.execution.apply(self.index, choice, self.observer)?;
        self.index += usize::from(applied);
        Ok(applied)
    }

    /// Delivers messages until no link has any, with at most [`MAX_DELIVERIES`] choices.
    pub fn deliver_all(&mut self) -> Result<(), Failure> {
        for turn in 0..MAX_DELIVERIES {
            // If the link has no message, the system uses another one. A different operand each
            // time reaches them all.
            let delivery = Choice::Deliver {
                link: self.resolve(LinkRef((turn % 256) as u8)),
                count: Choice::MAX_COUNT,
            };
            if !self.apply(delivery)? {
                break;
            }
        }
        Ok(())
    }

    /// Returns the link that the system will use. The system cannot report this link if it panics.
    fn resolve(&self, link: LinkRef) -> LinkRef {
        let system = &self.execution.system;
        let pending = system.pending();
        let has_messages = |from, to| {
            pending
                .iter()
                .any(|known| (known.from, known.to) == (from, to))
        };

        match link.resolve(system.nodes(), has_messages) {
            Some((from, to)) => LinkRef::between(from, to),
            None => link,
        }
    }

    /// Lets the cluster run without faults until the conditions of the system hold.
    ///
    /// # Errors
    ///
    /// Returns a failure if a condition is still false after `limit` choices or when the nodes are
    /// idle, or if another check fails before that.
    pub fn check_healing(&mut self, limit: usize) -> Result<(), Failure> {
        // A cluster cannot heal without restarts or timeouts, even if its schedules have none.
        let left_out = std::mem::take(&mut self.execution.left_out);
        let result = self.heal_and_wait(limit);
        self.execution.left_out = left_out;
        result
    }

    fn heal_and_wait(&mut self, limit: usize) -> Result<(), Failure> {
        self.heal()?;

        let end = self.index.saturating_add(limit);
        let nodes = self.nodes();
        let mut turns = turns(&nodes);
        // The nodes whose turn had no effect, since the last choice that had an effect.
        let mut idle = Vec::new();

        while let Err(error) = self.execution.system.check_healed() {
            if self.index >= end {
                let how_long = format!("for {limit} choices");
                return Err(not_healed(error.message(), &how_long));
            }
            if nodes.iter().all(|node| idle.contains(node)) {
                return Err(not_healed(
                    error.message(),
                    "until they had nothing left to do",
                ));
            }

            let (round, node) = turns.next().expect("the turns never end");
            let before = self.index;
            self.wait(round, node)?;
            if self.index == before {
                idle.push(node);
            } else {
                idle.clear();
            }
        }
        Ok(())
    }

    /// Lets time pass until the next timer fires. `node` gets a timeout if it has set no timer.
    fn wait(&mut self, round: usize, node: NodeRef) -> Result<(), Failure> {
        let waiting = self.execution.system.nodes_with_timers();
        if let Some(first) = waiting.first() {
            // Timers fire on time and in order, as in a healthy cluster.
            self.apply(Choice::Timeout {
                node: NodeRef::to(*first),
            })?;
        } else {
            // Time passes slowly at first. After a long tick, nodes would suspect each other.
            let count = round.min(usize::from(Choice::MAX_COUNT)) as u8;
            self.apply(Choice::Tick { node, count })?;
        }
        self.deliver_all()?;

        // A node that has just fired its last timer may have set a new timer.
        let waiting = self.execution.system.nodes_with_timers();
        if !waiting.contains(&NodeId(node.0)) {
            self.apply(Choice::Timeout { node })?;
            self.deliver_all()?;
        }
        Ok(())
    }
}

/// Returns the rounds and nodes of all timeouts. In round `n`, each node has `n` turns in a row.
/// With one turn per round, two candidates could always start elections of the same term.
fn turns(nodes: &[NodeRef]) -> impl Iterator<Item = (usize, NodeRef)> {
    (1..).flat_map(move |round| {
        nodes
            .iter()
            .flat_map(move |node| std::iter::repeat_n((round, *node), round))
    })
}

/// Converts the message of a condition to a failure. The first line is the class.
fn not_healed(message: &str, how_long: &str) -> Failure {
    let (detail, explanation) = message.split_once('\n').unwrap_or((message, ""));
    let class = Class {
        oracle: HEALING,
        detail: detail.to_owned(),
    };
    let reason = format!(
        "after the schedule, all nodes ran without faults {how_long}, but the condition \
         stayed false\n{explanation}"
    );

    Failure::new(class, "none: the end of the execution".to_owned(), reason)
}
