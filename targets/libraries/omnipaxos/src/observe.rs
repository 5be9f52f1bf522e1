//! Translates events into observations for the oracles. Entries in Omni-Paxos have no terms.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{Event, Fields, Value};

pub fn observe(event: &Event, seen: &mut Vec<Observation>) {
    let fields = Fields(&event.fields);

    match event.name.as_ref() {
        "Wrote" => {
            let node = fields.node("i");
            let after = fields.number("after");
            seen.push(Observation::Ends { node, last: after });
            for (index, entry) in (after + 1..).zip(fields.items("entries").iter().map(entry)) {
                seen.push(Observation::Stored { node, index, entry });
            }
        }
        "Apply" => {
            let node = fields.node("i");
            let first = fields.number("first");
            for (index, entry) in (first..).zip(fields.items("entries").iter().map(entry)) {
                seen.push(Observation::Applied { node, index, entry });
            }
        }
        "Restarted" => restarted(&fields, seen),
        "HandlePromise" => {
            leads(&fields, seen);
            observe_decided(&fields, seen);
        }
        "HandleAccepted" => {
            decides(&fields, seen);
            observe_decided(&fields, seen);
        }
        _ => observe_decided(&fields, seen),
    }
}

fn entry(value: &Value) -> Entry {
    Entry {
        term: 0,
        value: value.to_uint(),
    }
}

/// Observes the number of entries that a server knows to be decided after it handled a message.
fn observe_decided(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    if fields.get("decided").is_some() && fields.get("m").is_some() {
        seen.push(Observation::Committed {
            node: fields.record("m").node("mdest"),
            index: fields.number("decided"),
        });
    }
}

fn restarted(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let node = fields.node("i");
    seen.push(Observation::Restarted { node });
    seen.push(Observation::Ends {
        node,
        last: fields.number("length"),
    });
}

/// Returns the messages that an event reports as sent.
fn sent<'a>(fields: &Fields<'a>) -> impl Iterator<Item = Fields<'a>> {
    let items = |value: &'a Value| match value {
        Value::Set(items) => items.iter(),
        _ => unreachable!("the field `sent` contains sets of messages"),
    };
    fields
        .items("sent")
        .iter()
        .flat_map(items)
        .map(Fields::from_record)
}

fn has_type(message: &Fields<'_>, name: &'static str) -> bool {
    message.get("mtype") == Some(&Value::str(name))
}

/// A server that sends AcceptSync messages to followers is the leader of its ballot.
fn leads(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    if sent(fields).any(|message| has_type(&message, "AcceptSync")) {
        seen.push(Observation::Leader {
            node: fields.record("m").node("mdest"),
            term: fields.number("promise"),
        });
    }
}

/// A leader decides the entries that a majority has accepted. If it has no followers left, it sends
/// no message about this.
fn decides(fields: &Fields<'_>, seen: &mut Vec<Observation>) {
    let message = fields.record("m");
    let index = fields.number("decided");

    // The message counts only if it belongs to the current ballot and accepts exactly the decided
    // entries.
    if index > 0
        && index == message.number("mlength")
        && fields.number("promise") == message.number("mballot")
    {
        let voters = fields
            .items("voters")
            .iter()
            .filter_map(Value::to_node)
            .collect();
        seen.push(Observation::Decided {
            node: message.node("mdest"),
            index,
            voters,
        });
    }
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
        );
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
