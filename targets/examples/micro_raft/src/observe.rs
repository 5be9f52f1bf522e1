//! Translates events into observations for the oracles.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{Event, Fields, Value};

pub fn observe(event: &Event, seen: &mut Vec<Observation>) {
    let fields = Fields(&event.fields);

    match event.name.as_ref() {
        "BecomeLeader" => {
            let entry = Entry {
                term: fields.number("term"),
                value: 0,
            };
            seen.push(Observation::Stored {
                node: fields.node("i"),
                index: fields.number("last"),
                entry,
            });
            seen.push(Observation::Leader {
                node: fields.node("i"),
                term: fields.number("term"),
            });
        }
        "ClientRequest" | "ChangeMembers" => {
            let entry = Entry {
                term: fields.number("term"),
                value: fields.number("v"),
            };
            seen.push(Observation::Stored {
                node: fields.node("i"),
                index: fields.number("index"),
                entry,
            });
        }
        "HandleAppendRequest" => received_entries(&fields, seen),
        "HandleSnapshotRequest" => received_snapshot(&fields, seen),
        "AdvanceCommit" => {
            let node = fields.node("i");
            let index = fields.number("c");
            let voters = fields
                .items("members")
                .iter()
                .filter_map(Value::to_node)
                .collect();
            seen.push(Observation::Decided {
                node,
                index,
                voters,
            });
            seen.push(Observation::Committed { node, index });
        }
        "Apply" => {
            let node = fields.node("i");
            for (index, entry) in (fields.number("first")..).zip(fields.items("entries")) {
                let entry = as_entry(entry);
                seen.push(Observation::Applied { node, index, entry });
            }
        }
        "Restarted" => {
            seen.push(Observation::Restarted {
                node: fields.node("i"),
            });
            seen.push(Observation::Ends {
                node: fields.node("i"),
                last: fields.number("last"),
            });
        }
        _ => {}
    }
}

fn received_entries(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let message = fields.record("m");
    let reply = fields.record("reply");
    let node = message.node("mdest");

    if reply.get("msuccess") == Some(&Value::Bool(true)) {
        let first = message.number("mprevLogIndex") + 1;
        for (index, entry) in (first..).zip(message.items("mentries")) {
            let entry = as_entry(entry);
            seen.push(Observation::Stored { node, index, entry });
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

fn received_snapshot(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let message = fields.record("m");
    let node = message.node("mdest");
    let index = message.number("mlastIndex");

    // A node that installs a snapshot sets its commit index to the end of the snapshot.
    if fields.number("commit") == index {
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

fn as_entry(value: &Value) -> Entry {
    let fields = Fields::from_record(value);
    Entry {
        term: fields.number("term"),
        value: fields.number("request"),
    }
}
