//! Derives the observations for the oracles.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{Event, Fields, Value};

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
        "Apply" => {
            let first = fields.number("first");
            for (index, entry) in (first..).zip(fields.items("entries").iter().map(entry)) {
                seen.push(Observation::Applied { node, index, entry });
            }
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
    Entry {
        term: 0,
        value: value.to_uint(),
    }
}
