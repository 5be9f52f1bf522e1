//! Spec events, and observations for the oracles.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{Event, Fields, NodeId, Value};

use crate::disk::{Contents, Record};

pub fn node_event(name: &'static str, node: NodeId) -> Event {
    Event::new(name).with("i", Value::Node(node))
}

fn entries(records: &[Record]) -> Value {
    let entry = |record: &Record| {
        Value::record([
            ("term", Value::uint(record.term)),
            ("value", Value::uint(record.value().unwrap_or(0))),
        ])
    };
    Value::Seq(records.iter().map(entry).collect())
}

pub fn restarted(node: NodeId, contents: &Contents) -> Event {
    node_event("Restart", node)
        .with("promise", Value::uint(contents.state.current_term))
        .with("length", Value::uint(contents.log.len() as u64))
        .with("index", Value::uint(contents.applied))
}

/// Reports any changes to the disk.
pub fn step(node: NodeId, before: &Contents, now: &Contents) -> Option<Event> {
    if before == now {
        return None;
    }

    let same = std::iter::zip(&before.log, &now.log)
        .take_while(|(before, now)| before == now)
        .count();
    Some(
        node_event("Step", node)
            .with("promise", Value::uint(now.state.current_term))
            .with("after", Value::uint(same as u64))
            .with("entries", entries(&now.log[same..]))
            .with("index", Value::uint(now.applied)),
    )
}

/// Returns the answer to a read: the values of all applied entries.
pub fn applied_values(contents: &Contents) -> Value {
    // A bug in the crate can make the log shorter than its applied part.
    let applied = contents.log.iter().take(contents.applied as usize);
    let values = applied.filter_map(|record| record.value()).map(Value::uint);
    Value::Seq(values.collect())
}

pub fn observe(event: &Event, seen: &mut Vec<Observation>) {
    let fields = Fields(&event.fields);
    let node = fields.node("i");

    match event.name.as_ref() {
        "Step" => {
            let after = fields.number("after");
            seen.push(Observation::Ends { node, last: after });
            for (index, entry) in (after + 1..).zip(fields.items("entries").iter().map(entry)) {
                seen.push(Observation::Stored { node, index, entry });
            }
            seen.push(Observation::Committed {
                node,
                index: fields.number("index"),
            });
        }
        "Restart" => {
            seen.push(Observation::Restarted { node });
            seen.push(Observation::Ends {
                node,
                last: fields.number("length"),
            });
        }
        _ => {}
    }
}

fn entry(value: &Value) -> Entry {
    let fields = Fields::from_record(value);
    Entry {
        term: fields.number("term"),
        value: fields.number("value"),
    }
}
