//! The events of the spec.

use modelfuzz::{Event, NodeId, Value as Term};
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::util::LogEntry;

use crate::storage::{Contents, Value};

pub fn node_event(name: &'static str, node: NodeId) -> Event {
    Event::new(name).with("i", Term::Node(node))
}

fn index(index: usize) -> Term {
    Term::uint(index as u64)
}

/// Encodes a ballot as a number: its round times 16, plus the id of its server, or 0 for none.
fn ballot(ballot: Option<Ballot>) -> Term {
    Term::uint(ballot.map_or(0, |ballot| u64::from(ballot.n) * 16 + ballot.pid))
}

fn values(entries: &[Value]) -> Term {
    Term::Seq(entries.iter().map(|entry| Term::uint(entry.0)).collect())
}

pub fn restarted(node: NodeId, contents: &Contents) -> Event {
    node_event("Restart", node)
        .with("promise", ballot(contents.promise))
        .with("length", index(contents.log.len()))
        .with("index", index(contents.decided))
}

/// Reports any changes to the disk.
pub fn step(node: NodeId, before: &Contents, now: &Contents) -> Option<Event> {
    if before.log == now.log && before.promise == now.promise && before.decided == now.decided {
        return None;
    }

    let same = std::iter::zip(&before.log, &now.log)
        .take_while(|(before, now)| before == now)
        .count();
    Some(
        node_event("Step", node)
            .with("promise", ballot(now.promise))
            .with("after", index(same))
            .with("entries", values(&now.log[same..]))
            .with("index", index(now.decided)),
    )
}

/// Returns the values among the entries. The log has no snapshots or reconfigurations.
pub fn decided(entries: &[LogEntry<Value>]) -> Vec<Value> {
    let mut values = Vec::new();
    for entry in entries {
        if let LogEntry::Decided(value) = entry {
            values.push(*value);
        }
    }
    values
}

pub fn applied(node: NodeId, first: u64, entries: &[Value]) -> Event {
    node_event("Apply", node)
        .with("first", Term::uint(first))
        .with("entries", values(entries))
}
