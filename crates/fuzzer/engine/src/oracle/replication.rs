//! Oracles for replicated logs: leaders, commit indices, applied entries, quorums and durability.

use super::{Oracle, Violation};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::{Entry, Observation};
use modelfuzz_core::trace::Fields;
use modelfuzz_tla::hash::Map;

/// Far longer than any real log, but keeps a bogus index from exhausting memory.
const MAX_LOG_LENGTH: u64 = 1 << 20;

/// Each term has at most one leader.
#[derive(Debug, Default)]
pub(super) struct Leaders(Map<u64, NodeId>);

impl Oracle for Leaders {
    fn checks(&self, observation: &Observation) -> bool {
        matches!(observation, Observation::Leader { .. })
    }

    fn begin(&mut self, _: u8) {
        self.0.clear();
    }

    fn observe(&mut self, observation: &Observation) -> Result<(), Violation> {
        let Observation::Leader { node, term } = observation else {
            return Ok(());
        };

        let first = *self.0.entry(*term).or_insert(*node);
        if first == *node {
            return Ok(());
        }

        let reason = format!(
            "{node} becomes the leader of term {term}, but {first} was already elected in \
                that term"
        );
        Err(Violation::new("two nodes lead in a term", reason))
    }
}

/// A node's commit index never decreases, except after a restart.
#[derive(Debug, Default)]
pub(super) struct Commit(Map<NodeId, u64>);

impl Oracle for Commit {
    fn checks(&self, observation: &Observation) -> bool {
        matches!(observation, Observation::Committed { .. })
    }

    fn begin(&mut self, _: u8) {
        self.0.clear();
    }

    fn observe(&mut self, observation: &Observation) -> Result<(), Violation> {
        match observation {
            Observation::Committed { node, index } => {
                if let Some(before) = self.0.insert(*node, *index)
                    && before > *index
                {
                    let reason =
                        format!("the commit index of {node} changes from {before} to {index}");
                    return Err(Violation::new("a commit index decreases", reason));
                }
            }
            Observation::Restarted { node } => {
                self.0.remove(node);
            }
            _ => {}
        }
        Ok(())
    }
}

/// All nodes apply the same entries in the same order, and none twice.
#[derive(Debug, Default)]
pub(super) struct Agreement {
    /// The entry that was applied first at each index, and the node that applied it.
    agreed: Map<u64, (Entry, NodeId)>,
    /// The last index that each node applied since its start. Nodes without an index may continue
    /// anywhere.
    applied: Map<NodeId, u64>,
}

impl Oracle for Agreement {
    fn checks(&self, observation: &Observation) -> bool {
        matches!(observation, Observation::Applied { .. })
    }

    fn begin(&mut self, _: u8) {
        self.agreed.clear();
        self.applied.clear();
    }

    fn observe(&mut self, observation: &Observation) -> Result<(), Violation> {
        match observation {
            Observation::Applied { node, index, entry } => {
                self.check_applied(*node, *index, *entry)
            }
            Observation::Installed { node, index } => {
                self.applied.insert(*node, *index);
                Ok(())
            }
            Observation::Restarted { node } => {
                self.applied.remove(node);
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

impl Agreement {
    fn check_applied(&mut self, node: NodeId, index: u64, entry: Entry) -> Result<(), Violation> {
        if let Some(before) = self.applied.insert(node, index)
            && before.checked_add(1) != Some(index)
        {
            let reason = format!("{node} applies entry {index} after entry {before}");
            return Err(Violation::new(
                "a node applies entries out of order",
                reason,
            ));
        }

        let (agreed, by) = *self.agreed.entry(index).or_insert((entry, node));
        if agreed == entry {
            return Ok(());
        }

        let reason = format!(
            "{node} applies the value {} of term {} as entry {index}, but {by} applied the value \
             {} of term {}",
            entry.value, entry.term, agreed.value, agreed.term
        );
        Err(Violation::new(
            "two nodes apply different entries at an index",
            reason,
        ))
    }
}

/// A majority of the voters has every committed entry, and only committed entries are applied.
#[derive(Debug, Default)]
pub(super) struct Quorum {
    logs: Logs,
    /// The highest index that any node committed.
    decided: u64,
}

impl Oracle for Quorum {
    fn checks(&self, observation: &Observation) -> bool {
        matches!(observation, Observation::Decided { .. })
    }

    fn begin(&mut self, _: u8) {
        self.logs.clear();
        self.decided = 0;
    }

    fn observe(&mut self, observation: &Observation) -> Result<(), Violation> {
        self.logs.observe(observation);

        match observation {
            Observation::Decided {
                node,
                index,
                voters,
            } => self.check_commit(*node, *index, voters),
            Observation::Applied { node, index, .. } if *index > self.decided => {
                let reason = format!(
                    "{node} applies entry {index}, but only {} entries are committed",
                    self.decided
                );
                Err(Violation::new(
                    "a node applies an entry that is not committed",
                    reason,
                ))
            }
            _ => Ok(()),
        }
    }
}

impl Quorum {
    /// Checks that a majority stores each newly committed entry, up to the index `last`.
    fn check_commit(
        &mut self,
        node: NodeId,
        last: u64,
        voters: &[NodeId],
    ) -> Result<(), Violation> {
        // Earlier commits have checked the entries up to `decided`.
        for index in self.decided + 1..=last {
            let holders = self.logs.holders(node, index, voters);
            if holders.len() * 2 > voters.len() {
                continue;
            }

            let names: Vec<String> = holders.iter().map(NodeId::to_string).collect();
            let names = if names.is_empty() {
                "nobody".to_owned()
            } else {
                names.join(", ")
            };
            let reason = format!(
                "{node} commits entry {index}, but a majority of {} voters does not have it \
                 (only {names})",
                voters.len()
            );
            return Err(Violation::new(
                "a node commits an entry that no quorum stores",
                reason,
            ));
        }

        self.decided = self.decided.max(last);
        Ok(())
    }
}

/// An acknowledged write is never lost: some node has it, and so does every new leader.
#[derive(Debug, Default)]
pub(super) struct Durability {
    logs: Logs,
    nodes: u8,
    /// The values of unacknowledged `write` calls, by call number.
    open: Map<u64, u64>,
    acknowledged: Vec<u64>,
    newest_term: u64,
}

impl Oracle for Durability {
    fn checks(&self, _: &Observation) -> bool {
        !self.acknowledged.is_empty()
    }

    fn begin(&mut self, nodes: u8) {
        self.logs.clear();
        self.nodes = nodes;
        self.open.clear();
        self.acknowledged.clear();
        self.newest_term = 0;
    }

    fn observe(&mut self, observation: &Observation) -> Result<(), Violation> {
        self.logs.observe(observation);

        match observation {
            Observation::Called {
                call,
                operation,
                arguments,
                ..
            } if operation == "write" => {
                // A log entry holds only numbers. Without such writes, the oracle has no verdict.
                if let Ok(value) = Fields(arguments).read("value") {
                    self.open.insert(*call, value);
                }
                Ok(())
            }
            Observation::Returned { call, .. } => {
                self.acknowledged.extend(self.open.remove(call));
                self.check_nodes()
            }
            // Storing an entry can lose a write, too, because it may replace another entry.
            Observation::Ends { .. } | Observation::Stored { .. } => self.check_nodes(),
            // A leader from an older term may lack writes that a newer leader acknowledged.
            Observation::Leader { node, term } if *term > self.newest_term => {
                self.newest_term = *term;
                self.check_leader(*node, *term)
            }
            _ => Ok(()),
        }
    }
}

impl Durability {
    /// Checks that each acknowledged write is in the log of some node.
    fn check_nodes(&self) -> Result<(), Violation> {
        for &value in &self.acknowledged {
            let is_stored = (0..self.nodes).any(|node| self.logs.has_value(NodeId(node), value));
            if !is_stored {
                let reason = format!("no node has the acknowledged write of {value} any more");
                return Err(Violation::new("no node has an acknowledged write", reason));
            }
        }
        Ok(())
    }

    /// Checks that a new leader has all acknowledged writes.
    fn check_leader(&self, node: NodeId, term: u64) -> Result<(), Violation> {
        for &value in &self.acknowledged {
            if !self.logs.has_value(node, value) {
                let reason = format!(
                    "{node} becomes the leader of term {term} without the acknowledged write of \
                     {value}"
                );
                return Err(Violation::new(
                    "a new leader lacks an acknowledged write",
                    reason,
                ));
            }
        }
        Ok(())
    }
}

/// The logs of all nodes, as far as the observations describe them. Entries in a snapshot count as
/// stored.
#[derive(Debug, Default)]
struct Logs {
    nodes: Map<NodeId, Vec<Option<Entry>>>,
    /// The entry that was applied first at each index.
    applied: Vec<Option<Entry>>,
}

impl Logs {
    fn clear(&mut self) {
        self.nodes.clear();
        self.applied.clear();
    }

    fn observe(&mut self, observation: &Observation) {
        match observation {
            Observation::Stored { node, index, entry } => {
                set(self.nodes.entry(*node).or_default(), *index, *entry)
            }
            Observation::Ends { node, last } => {
                let length = usize::try_from(*last).unwrap_or(usize::MAX);
                self.nodes.entry(*node).or_default().truncate(length);
            }
            Observation::Applied { index, entry, .. } if get(&self.applied, *index).is_none() => {
                set(&mut self.applied, *index, *entry);
            }
            Observation::Installed { node, index } => self.install(*node, *index),
            _ => {}
        }
    }

    /// Adds the entries of a snapshot. The node that made the snapshot has applied all of them.
    fn install(&mut self, node: NodeId, last: u64) {
        let log = self.nodes.entry(node).or_default();
        for (index, applied) in (1..=last).zip(&self.applied) {
            if let Some(entry) = applied {
                set(log, index, *entry);
            }
        }
    }

    /// Returns the voters that have the same entry at an index as `node`.
    fn holders(&self, node: NodeId, index: u64, voters: &[NodeId]) -> Vec<NodeId> {
        let Some(entry) = self.entry(node, index) else {
            return Vec::new();
        };

        let mut holders = voters.to_vec();
        holders.retain(|voter| self.entry(*voter, index) == Some(entry));
        holders
    }

    /// Returns the entry of a node at an index.
    fn entry(&self, node: NodeId, index: u64) -> Option<Entry> {
        get(self.nodes.get(&node)?, index)
    }

    /// Returns whether the log of a node contains a client's value.
    fn has_value(&self, node: NodeId, value: u64) -> bool {
        self.nodes
            .get(&node)
            .is_some_and(|log| log.iter().flatten().any(|entry| entry.value == value))
    }
}

/// Converts an index, which starts at 1. The system reports the index, so it can be any number.
fn position(index: u64) -> Option<usize> {
    match index {
        1..=MAX_LOG_LENGTH => Some(index as usize - 1),
        _ => None,
    }
}

fn get(log: &[Option<Entry>], index: u64) -> Option<Entry> {
    *log.get(position(index)?)?
}

fn set(log: &mut Vec<Option<Entry>>, index: u64, entry: Entry) {
    let Some(position) = position(index) else {
        return;
    };

    if log.len() <= position {
        log.resize(position + 1, None);
    }
    log[position] = Some(entry);
}
