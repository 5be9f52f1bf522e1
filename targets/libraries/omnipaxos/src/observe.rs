//! Translates events into observations for the oracles. Entries in Omni-Paxos have no terms.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{AdapterError, Event, Fields, Value};

pub fn observe(event: &Event, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let fields = Fields(&event.fields);

    match event.name.as_ref() {
        "Wrote" => {
            let node = fields.read("i")?;
            let after = fields.read("after")?;
            seen.push(Observation::Ends { node, last: after });
            for (index, entry) in (after + 1..).zip(entries(&fields)?) {
                seen.push(Observation::Stored { node, index, entry });
            }
        }
        "Apply" => {
            let node = fields.read("i")?;
            let first = fields.read("first")?;
            for (index, entry) in (first..).zip(entries(&fields)?) {
                seen.push(Observation::Applied { node, index, entry });
            }
        }
        "Restarted" => restarted(&fields, seen)?,
        "HandlePromise" => {
            leads(&fields, seen)?;
            observe_decided(&fields, seen)?;
        }
        "HandleAccepted" => {
            decides(&fields, seen)?;
            observe_decided(&fields, seen)?;
        }
        _ => observe_decided(&fields, seen)?,
    }
    Ok(())
}

fn entries(fields: &Fields<'_>) -> Result<impl Iterator<Item = Entry>, AdapterError> {
    let values: Vec<u64> = fields.read("entries")?;
    Ok(values.into_iter().map(|value| Entry { term: 0, value }))
}

/// Observes the number of entries that a server knows to be decided after it handled a message.
fn observe_decided(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    if fields.get("decided").is_some() && fields.get("m").is_some() {
        seen.push(Observation::Committed {
            node: fields.record("m")?.read("mdest")?,
            index: fields.read("decided")?,
        });
    }
    Ok(())
}

fn restarted(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let node = fields.read("i")?;
    seen.push(Observation::Restarted { node });
    seen.push(Observation::Ends {
        node,
        last: fields.read("length")?,
    });
    Ok(())
}

fn is_accept_sync(message: &Value) -> bool {
    let kind = Value::str("AcceptSync");
    matches!(message, Value::Record(fields) if Fields(fields).get("mtype") == Some(&kind))
}

/// A server that sends AcceptSync messages to followers is the leader of its ballot.
fn leads(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let sent: Vec<Vec<Value>> = fields.read("sent")?;
    if sent.iter().flatten().any(is_accept_sync) {
        seen.push(Observation::Leader {
            node: fields.record("m")?.read("mdest")?,
            term: fields.read("promise")?,
        });
    }
    Ok(())
}

/// A leader decides the entries that a majority has accepted. If it has no followers left, it sends
/// no message about this.
fn decides(fields: &Fields<'_>, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let message = fields.record("m")?;
    let index = fields.read("decided")?;

    // The message counts only if it belongs to the current ballot and accepts exactly the decided
    // entries.
    if index > 0
        && index == message.read::<u64>("mlength")?
        && fields.read::<u64>("promise")? == message.read::<u64>("mballot")?
    {
        let voters = fields.read("voters")?;
        seen.push(Observation::Decided {
            node: message.read("mdest")?,
            index,
            voters,
        });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use modelfuzz::NodeId;

    use super::*;

    fn accepted(decided: u64) -> Vec<Observation> {
        let number = |name: &'static str, value| (name.into(), Value::uint(value));
        let dest = ("mdest".into(), Value::Node(NodeId(0)));
        let message = Value::Record(vec![number("mballot", 17), number("mlength", 2), dest]);
        let event = Event::new("HandleAccepted")
            .with("m", message)
            .with("voters", Value::Set(Vec::new()));
        let event = event.with("sent", Value::Seq(Vec::new()));

        let mut seen = Vec::new();
        observe(
            &event
                .with("promise", Value::uint(17))
                .with("decided", Value::uint(decided)),
            &mut seen,
        )
        .unwrap();
        seen
    }

    #[test]
    fn a_leader_decides_entries_that_a_majority_accepts() {
        let decided = Observation::Decided {
            node: NodeId(0),
            index: 2,
            voters: Vec::new(),
        };
        assert!(accepted(2).contains(&decided));
        assert!(
            !accepted(1)
                .iter()
                .any(|seen| matches!(seen, Observation::Decided { .. }))
        );
    }
}
