//! Translates events into observations for the oracles.

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{AdapterError, Event, Fields};

/// Translates the events that only this target has, and leaves the others to the shared spec.
pub fn observe(event: &Event, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let fields = Fields(&event.fields);

    match event.name.as_ref() {
        "AppendNoOp" => seen.push(Observation::Stored {
            node: fields.read("i")?,
            index: fields.read("index")?,
            entry: Entry {
                term: fields.read("term")?,
                value: 0,
            },
        }),
        "Installed" => seen.push(Observation::Installed {
            node: fields.read("i")?,
            index: fields.read("index")?,
        }),
        _ => raft_spec::observe(event, seen)?,
    }
    Ok(())
}
