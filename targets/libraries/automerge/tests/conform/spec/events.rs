//! The events that nodes report. There is one function for each action of `Sync.tla`.
//!
//! `Crash` has no function, because the simulated cluster reports crashes.

use modelfuzz::{Event, NodeId, Value};

/// Creates the event for a step `Edit(i, change, doc)`, where `i \in Peer`, `change \in Nat`, `doc \in SUBSET Nat`.
pub fn edit(i: NodeId, change: impl Into<Value>, doc: impl Into<Value>) -> Event {
    Event::new("EditEvent")
        .with("i", i)
        .with("change", change)
        .with("doc", doc)
}

/// Creates the event for a step `Receive(i, j, doc)`, where `i \in Peer`, `j \in Peer`, `doc \in SUBSET Nat`.
pub fn receive(i: NodeId, j: NodeId, doc: impl Into<Value>) -> Event {
    Event::new("ReceiveEvent")
        .with("i", i)
        .with("j", j)
        .with("doc", doc)
}

/// Creates the event for a step `Save(i)`, where `i \in Peer`.
pub fn save(i: NodeId) -> Event {
    Event::new("Save").with("i", i)
}

/// Creates the event for a step `Start(i, doc)`, where `i \in Peer`, `doc \in SUBSET Nat`.
pub fn start(i: NodeId, doc: impl Into<Value>) -> Event {
    Event::new("StartEvent").with("i", i).with("doc", doc)
}

// `modelfuzz new` replaces this file unless you edit it. Checksum: 3dc22a2befc6eb56
