//! Translates events into observations for the oracles.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{AdapterError, Event, Fields, Value};

pub fn observe(event: &Event, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let fields = Fields(&event.fields);

    match event.name.as_ref() {
        "BecomeLeader" => {
            let entry = Entry {
                term: fields.read("term")?,
                value: 0,
            };
            seen.push(Observation::Stored {
                node: fields.read("i")?,
                index: fields.read("last")?,
                entry,
            });
            seen.push(Observation::Leader {
                node: fields.read("i")?,
                term: fields.read("term")?,
            });
        }
        "ClientRequest" | "ChangeMembers" => {
            let entry = Entry {
                term: fields.read("term")?,
                value: fields.read("v")?,
            };
            seen.push(Observation::Stored {
                node: fields.read("i")?,
                index: fields.read("index")?,
                entry,
            });
        }
        "HandleAppendRequest" => received_entries(&fields, seen)?,
        "HandleSnapshotRequest" => received_snapshot(&fields, seen)?,
        "AdvanceCommit" => {
            let node = fields.read("i")?;
            let index = fields.read("c")?;
            let voters = fields.read("members")?;
            seen.push(Observation::Decided {
                node,
                index,
                voters,
            });
            seen.push(Observation::Committed { node, index });
        }
        "Apply" => {
            let node = fields.read("i")?;
            for (index, entry) in (fields.read::<u64>("first")?..).zip(fields.records("entries")?) {
                let entry = as_entry(entry)?;
                seen.push(Observation::Applied { node, index, entry });
            }
        }
        "Restarted" => {
            seen.push(Observation::Restarted {
                node: fields.read("i")?,
            });
            seen.push(Observation::Ends {
                node: fields.read("i")?,
                last: fields.read("last")?,
            });
        }
        _ => {}
    }
    Ok(())
}

fn received_entries(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let message = fields.record("m")?;
    let node = message.read("mdest")?;

    // A node may not reply at all.
    if let Ok(reply) = fields.record("reply")
        && reply.get("msuccess") == Some(&Value::Bool(true))
    {
        let first = message.read::<u64>("mprevLogIndex")? + 1;
        for (index, entry) in (first..).zip(message.records("mentries")?) {
            let entry = as_entry(entry)?;
            seen.push(Observation::Stored { node, index, entry });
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

fn received_snapshot(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let message = fields.record("m")?;
    let node = message.read("mdest")?;
    let index = message.read("mlastIndex")?;

    // A node that installs a snapshot sets its commit index to the end of the snapshot.
    if fields.read::<u64>("commit")? == index {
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

fn as_entry(fields: Fields<'_>) -> Result<Entry, AdapterError> {
    Ok(Entry {
        term: fields.read("term")?,
        value: fields.read("request")?,
    })
}
