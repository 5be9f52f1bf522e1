//! Translates events into observations for the oracles.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{Event, Fields, NodeId, Value};

/// Translates an event of `RaftEvents.tla`.
pub fn observe(event: &Event, seen: &mut Vec<Observation>) {
    let fields = Fields(&event.fields);
    let node = fields.node("i");

    match event.name.as_ref() {
        "BecomeLeader" => {
            let term = fields.number("term");
            let index = fields.number("last");

            // Some systems append no entry when a leader is elected, in which case the index is 0.
            if index > 0 {
                seen.push(Observation::Stored {
                    node,
                    index,
                    entry: Entry { term, value: 0 },
                });
            }
            seen.push(Observation::Leader { node, term });
        }
        "ClientRequest" => {
            let entry = Entry {
                term: fields.number("term"),
                value: fields.number("v"),
            };
            let index = fields.number("index");
            seen.push(Observation::Stored { node, index, entry });
        }
        "ChangeMembers" | "RefuseChange" | "EnterJoint" | "LeaveJoint" | "LeaveByItself" => {
            let entry = Entry {
                term: fields.number("term"),
                value: fields.number("v"),
            };
            seen.push(Observation::Stored {
                node,
                index: fields.number("index"),
                entry,
            });
        }
        "HandleAppendRequest" => received_entries(&fields, seen),
        "ReceiveAppendRequest" => {
            // The reply waits for the disk.
            if !matches!(fields.get("reply"), Some(Value::Record(_))) {
                stored_entries(&fields, seen);
            }
            received_entries(&fields, seen);
        }
        "HandleSnapshotRequest" => received_snapshot(&fields, seen),
        "HandleHeartbeatRequest" => {
            seen.push(Observation::Committed {
                node: fields.record("m").node("mdest"),
                index: fields.number("commit"),
            });
        }
        "AdvanceCommit" => advanced_commit(&fields, node, seen),
        "Apply" => {
            for (index, entry) in numbered(fields.items("entries"), fields.number("first")) {
                seen.push(Observation::Applied { node, index, entry });
            }
        }
        "Started" => stored_log(&fields, node, seen),
        "Restarted" => {
            seen.push(Observation::Restarted { node });
            // Lost entries may have replaced others, which are back now.
            stored_log(&fields, node, seen);
            seen.push(Observation::Ends {
                node,
                last: fields.number("last"),
            });
        }
        _ => {}
    }
}

/// Observes that a leader has decided and committed the entries up to an index.
fn advanced_commit(fields: &Fields<'_>, node: NodeId, seen: &mut Vec<Observation>) {
    let index = fields.number("c");
    let decided_by = |half| Observation::Decided {
        node,
        index,
        voters: fields
            .items(half)
            .iter()
            .filter_map(Value::to_node)
            .collect(),
    };

    seen.push(decided_by("voters"));
    // In joint consensus, the old members need a majority too.
    if fields.get("outgoing").is_some() {
        seen.push(decided_by("outgoing"));
    }
    seen.push(Observation::Committed { node, index });
}

/// Observes a node's log, starting at the first entry that is not compacted.
fn stored_log(fields: &Fields<'_>, node: NodeId, seen: &mut Vec<Observation>) {
    // The event has no field `first` if nothing is compacted.
    let first = fields.number("first").max(1);
    for (index, entry) in numbered(fields.items("log"), first) {
        seen.push(Observation::Stored { node, index, entry });
    }
}

/// Observes all entries of a message whose reply waits for the disk.
fn stored_entries(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let message = fields.record("m");
    let node = message.node("mdest");
    for (index, entry) in entries_of(&message) {
        seen.push(Observation::Stored { node, index, entry });
    }
}

/// Observes a message's entries up to the match index in the reply.
fn received_entries(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let message = fields.record("m");
    let reply = fields.record("reply");
    let node = message.node("mdest");

    if reply.get("msuccess") == Some(&Value::Bool(true)) {
        let last_matching = reply.number("mindex");
        for (index, entry) in entries_of(&message) {
            if index <= last_matching {
                seen.push(Observation::Stored { node, index, entry });
            }
        }
    }

    seen.push(Observation::Ends {
        node,
        last: fields.number("last"),
    });
    seen.push(Observation::Committed {
        node,
        index: fields.number("commit"),
    });
}

/// Observes a snapshot request. The `restored` field indicates whether the snapshot replaced the
/// log.
fn received_snapshot(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let message = fields.record("m");
    let node = message.node("mdest");
    let index = message.number("mlastIndex");

    if fields.get("restored") == Some(&Value::Bool(true)) {
        seen.push(Observation::Installed { node, index });
    }
    seen.push(Observation::Ends {
        node,
        last: fields.number("last"),
    });
    seen.push(Observation::Committed {
        node,
        index: fields.number("commit"),
    });
}

/// Lists the entries of an append request with their indices.
fn entries_of(message: &Fields<'_>) -> impl Iterator<Item = (u64, Entry)> {
    numbered(
        message.items("mentries"),
        message.number("mprevLogIndex") + 1,
    )
}

/// Lists entries with their indices, which start at `first`.
fn numbered(entries: &[Value], first: u64) -> impl Iterator<Item = (u64, Entry)> {
    (first..).zip(entries.iter().map(entry))
}

fn entry(value: &Value) -> Entry {
    let fields = Fields::from_record(value);
    Entry {
        term: fields.number("term"),
        value: fields.number("value"),
    }
}
