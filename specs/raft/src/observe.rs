//! Translates events into observations for the oracles.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{AdapterError, Event, Fields, NodeId, Value};

/// Translates an event of `RaftEvents.tla`.
pub fn observe(event: &Event, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let fields = Fields(&event.fields);
    let node = || fields.read("i");

    match event.name.as_ref() {
        "BecomeLeader" => {
            let term = fields.read("term")?;
            let index = fields.read("last")?;

            // Some systems append no entry when a leader is elected, in which case the index is 0.
            if index > 0 {
                seen.push(Observation::Stored {
                    node: node()?,
                    index,
                    entry: Entry { term, value: 0 },
                });
            }

            // A single voter wins before its term is durable. If it crashes then, nobody has seen it lead, and
            // another node may win the same term. It counts as a leader once it commits.
            if fields.get("alone") != Some(&Value::Bool(true)) {
                seen.push(Observation::Leader {
                    node: node()?,
                    term,
                });
            }
        }
        "ClientRequest"
        | "ChangeMembers"
        | "RefuseChange"
        | "EnterJoint"
        | "LeaveJoint"
        | "LeaveByItself"
        | "AddLearner"
        | "RemoveLearner"
        | "EnterJointAndDemote" => {
            let entry = Entry {
                term: fields.read("term")?,
                // Not every membership change has a value.
                value: fields.read_or("v", 0)?,
            };
            seen.push(Observation::Stored {
                node: node()?,
                index: fields.read("index")?,
                entry,
            });
        }
        "HandleAppendRequest" => received_entries(&fields, seen)?,
        "ReceiveAppendRequest" => {
            // The reply waits for the disk.
            if !matches!(fields.get("reply"), Some(Value::Record(_))) {
                stored_entries(&fields, seen)?;
            }
            received_entries(&fields, seen)?;
        }
        "HandleSnapshotRequest" => received_snapshot(&fields, seen)?,
        "HandleHeartbeatRequest" => {
            seen.push(Observation::Committed {
                node: fields.record("m")?.read("mdest")?,
                index: fields.read("commit")?,
            });
        }
        "AdvanceCommit" => advanced_commit(&fields, node()?, seen)?,
        "Apply" => {
            for (index, entry) in numbered(fields.records("entries")?, fields.read("first")?)? {
                seen.push(Observation::Applied {
                    node: node()?,
                    index,
                    entry,
                });
            }
        }
        "Started" => stored_log(&fields, node()?, seen)?,
        "Restarted" => {
            seen.push(Observation::Restarted { node: node()? });
            // Lost entries may have replaced others, which are back now.
            stored_log(&fields, node()?, seen)?;
            seen.push(Observation::Ends {
                node: node()?,
                last: fields.read("last")?,
            });
        }
        _ => {}
    }
    Ok(())
}

/// Observes that a leader has decided and committed the entries up to an index.
fn advanced_commit(
    fields: &Fields<'_>,
    node: NodeId,
    seen: &mut Vec<Observation>,
) -> Result<(), AdapterError> {
    let index = fields.read("c")?;
    let decided_by = |voters| Observation::Decided {
        node,
        index,
        voters,
    };

    // A single voter's term is durable by now.
    if fields.get("aloneIn").is_some() {
        let term = fields.read("aloneIn")?;
        seen.push(Observation::Leader { node, term });
    }

    seen.push(decided_by(fields.read("voters")?));
    // In joint consensus, the old members need a majority too.
    if fields.get("outgoing").is_some() {
        seen.push(decided_by(fields.read("outgoing")?));
    }
    seen.push(Observation::Committed { node, index });
    Ok(())
}

/// Observes a node's log, starting at the first entry that is not compacted.
fn stored_log(
    fields: &Fields<'_>,
    node: NodeId,
    seen: &mut Vec<Observation>,
) -> Result<(), AdapterError> {
    // The event has no field `first` if nothing is compacted.
    let first = fields.read_or("first", 1)?.max(1);
    for (index, entry) in numbered(fields.records("log")?, first)? {
        seen.push(Observation::Stored { node, index, entry });
    }
    Ok(())
}

/// Observes all entries of a message whose reply waits for the disk.
fn stored_entries(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let message = fields.record("m")?;
    let node = message.read("mdest")?;
    for (index, entry) in entries_of(&message)? {
        seen.push(Observation::Stored { node, index, entry });
    }
    Ok(())
}

/// Observes a message's entries up to the match index in the reply.
fn received_entries(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let message = fields.record("m")?;
    let node = message.read("mdest")?;

    // A node may not reply at all.
    if let Ok(reply) = fields.record("reply")
        && reply.get("msuccess") == Some(&Value::Bool(true))
    {
        let last_matching = reply.read("mindex")?;
        for (index, entry) in entries_of(&message)? {
            if index <= last_matching {
                seen.push(Observation::Stored { node, index, entry });
            }
        }
    }

    seen.push(Observation::Ends {
        node,
        last: fields.read("last")?,
    });
    seen.push(Observation::Committed {
        node,
        index: fields.read("commit")?,
    });
    Ok(())
}

/// Observes a snapshot request. The `restored` field indicates whether the snapshot replaced the
/// log.
fn received_snapshot(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let message = fields.record("m")?;
    let node = message.read("mdest")?;
    let index = message.read("mlastIndex")?;

    if fields.get("restored") == Some(&Value::Bool(true)) {
        seen.push(Observation::Installed { node, index });
    }
    seen.push(Observation::Ends {
        node,
        last: fields.read("last")?,
    });
    seen.push(Observation::Committed {
        node,
        index: fields.read("commit")?,
    });
    Ok(())
}

/// Lists the entries of an append request with their indices.
fn entries_of(message: &Fields<'_>) -> Result<Vec<(u64, Entry)>, AdapterError> {
    let previous: u64 = message.read("mprevLogIndex")?;
    numbered(message.records("mentries")?, previous + 1)
}

/// Lists entries with their indices, which start at `first`.
fn numbered(records: Vec<Fields<'_>>, first: u64) -> Result<Vec<(u64, Entry)>, AdapterError> {
    let mut entries = Vec::new();
    for (index, record) in (first..).zip(records) {
        let (term, value) = (record.read("term")?, record.read("value")?);
        entries.push((index, Entry { term, value }));
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_single_voter_leads_from_its_first_commit() {
        let node = NodeId(0);
        let leads = |event: Event| {
            let mut seen = Vec::new();
            observe(&event.with("i", node), &mut seen).expect("the event is complete");
            seen.contains(&Observation::Leader { node, term: 2 })
        };

        let elected = Event::new("BecomeLeader")
            .with("term", 2_u64)
            .with("last", 1_u64);
        assert!(leads(elected.clone()));
        assert!(!leads(elected.with("alone", true)));

        let voters = Value::Set(vec![node.into()]);
        let committed = Event::new("AdvanceCommit")
            .with("c", 1_u64)
            .with("voters", voters);
        assert!(!leads(committed.clone()));
        assert!(leads(committed.with("aloneIn", 2_u64)));
    }
}
