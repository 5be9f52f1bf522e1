//! Translates events into observations for the oracles. Each node has a log of its committed
//! transactions. A resource manager's in-doubt transaction is its next log entry. If the
//! transaction is aborted, the entry is removed.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{AdapterError, Event, Fields, NodeId};

use crate::node::MANAGER;

pub fn observe(event: &Event, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let fields = Fields(&event.fields);

    match event.name.as_ref() {
        "Commit" => decided(&fields, seen)?,
        "HandlePrepare" | "HandleAbort" => {
            waits(fields.record("m")?.read("mdest")?, &fields, seen)?
        }
        "HandleCommit" => {
            let node = fields.record("m")?.read("mdest")?;
            // The count already includes a transaction that this event commits.
            let last = fields.read("commits")?;
            if let Some(txn) = fields.read::<Vec<u64>>("applied")?.first() {
                let entry = entry(*txn);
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
            let node = fields.read("i")?;
            seen.push(Observation::Restarted { node });
            waits(node, &fields, seen)?;
        }
        "ManagerRestarted" => {
            seen.push(Observation::Restarted { node: MANAGER });
            seen.push(Observation::Ends {
                node: MANAGER,
                last: fields.read("count")?,
            });
        }
        _ => {}
    }
    Ok(())
}

const fn entry(txn: u64) -> Entry {
    Entry {
        term: 0,
        value: txn,
    }
}

/// The manager committed a transaction.
fn decided(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let txn = fields.read("t")?;
    let index = fields.read("index")?;
    let voters = fields.read("voters")?;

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
    Ok(())
}

/// Observes the end of a resource manager's log: the transaction in doubt, if there is one, follows
/// the committed transactions.
fn waits(
    node: NodeId,
    fields: &Fields<'_>,
    seen: &mut Vec<Observation>,
) -> Result<(), AdapterError> {
    let doubt = fields.read("doubt")?;
    let last = fields.read("commits")?;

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
    Ok(())
}
