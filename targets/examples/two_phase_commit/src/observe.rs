//! Translates events into observations for the oracles. Each node has a log of its committed
//! transactions. A resource manager's in-doubt transaction is its next log entry. If the
//! transaction is aborted, the entry is removed.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{Event, Fields, NodeId, Value};

use crate::node::MANAGER;

pub fn observe(event: &Event, seen: &mut Vec<Observation>) {
    let fields = Fields(&event.fields);

    match event.name.as_ref() {
        "Commit" => decided(&fields, seen),
        "HandlePrepare" | "HandleAbort" => waits(fields.record("m").node("mdest"), &fields, seen),
        "HandleCommit" => {
            let node = fields.record("m").node("mdest");
            // The count already includes a transaction that this event commits.
            let last = fields.number("commits");
            if let Some(txn) = fields.items("applied").first() {
                let entry = entry(txn.to_uint());
                seen.push(Observation::Applied {
                    node,
                    index: last,
                    entry,
                });
                seen.push(Observation::Stored {
                    node,
                    index: last,
                    entry,
                });
            }
            seen.push(Observation::Committed { node, index: last });
        }
        "ResourceRestarted" => {
            let node = fields.node("i");
            seen.push(Observation::Restarted { node });
            waits(node, &fields, seen);
        }
        "ManagerRestarted" => {
            seen.push(Observation::Restarted { node: MANAGER });
            seen.push(Observation::Ends {
                node: MANAGER,
                last: fields.number("count"),
            });
        }
        _ => {}
    }
}

const fn entry(txn: u64) -> Entry {
    Entry {
        term: 0,
        value: txn,
    }
}

/// The manager committed a transaction.
fn decided(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let txn = fields.number("t");
    let index = fields.number("index");
    let voters = fields
        .items("voters")
        .iter()
        .filter_map(Value::to_node)
        .collect();

    seen.push(Observation::Stored {
        node: MANAGER,
        index,
        entry: entry(txn),
    });
    seen.push(Observation::Decided {
        node: MANAGER,
        index,
        voters,
    });
}

/// Observes the end of a resource manager's log: the transaction in doubt, if there is one, follows
/// the committed transactions.
fn waits(node: NodeId, fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let doubt = fields.number("doubt");
    let last = fields.number("commits");

    // Transactions start at 1, so 0 means that none is in doubt.
    if doubt == 0 {
        seen.push(Observation::Ends { node, last });
    } else {
        seen.push(Observation::Stored {
            node,
            index: last + 1,
            entry: entry(doubt),
        });
    }
    seen.push(Observation::Committed { node, index: last });
}
