//! A watched key. A watcher that is `--depth` revisions behind at a compaction misses a deletion.
//!
//! This models etcd-io/etcd#18089. A watch could start at the compaction revision, but if that
//! revision was a deletion, etcd had already discarded it and silently went on to the next event.
//! Here the store is one node with one key, and always retains the last `--depth` revisions.
//! Watchers use a lossy network instead of a stream, and resume after a gap or a timeout.

use std::collections::BTreeMap;

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Event, Node, NodeId, Operation, Options, Request,
    Simulation, SpecFiles, TargetError, Value,
};
use serde::Serialize;

use crate::{Settings, family, settings};

const STORE: NodeId = NodeId(0);

/// Maps each revision to whether the key exists after it.
type History = BTreeMap<u64, bool>;

#[derive(Clone, Debug, Serialize)]
pub enum Message {
    Resume {
        after: u64,
    },
    Changes {
        after: u64,
        #[serde(skip)]
        changes: History,
    },
    Snapshot {
        after: u64,
        revision: u64,
        exists: bool,
    },
}

/// The store, or a watcher with its cached copy of the key.
#[derive(Debug, Default, Serialize)]
pub struct Replica {
    revision: u64,
    exists: bool,
    /// The oldest revision at which a watch may start. Only the store has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    compacted: Option<u64>,
    #[serde(skip)]
    history: History,
    #[serde(skip)]
    settings: Settings,
}

impl Replica {
    fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> Self {
        Replica {
            compacted: (cx.id() == STORE).then_some(0),
            settings: *settings,
            ..Replica::default()
        }
    }

    fn compact(&mut self) {
        if self.revision < self.settings.depth {
            return;
        }

        let oldest = self.revision - self.settings.depth + 1;
        self.history = self.history.split_off(&oldest);
        self.compacted = Some(oldest);

        // The bug: no read needs this tombstone, but a watcher still may.
        if self.settings.has_bug && self.history.get(&oldest) == Some(&false) {
            self.history.remove(&oldest);
        }
    }

    fn update_after(&self, after: u64) -> Message {
        let next = after + 1;
        if self.compacted.is_some_and(|oldest| next < oldest) {
            return Message::Snapshot {
                after,
                revision: self.revision,
                exists: self.exists,
            };
        }

        let changes = self
            .history
            .range(next..)
            .map(|(&revision, &exists)| (revision, exists))
            .collect();
        Message::Changes { after, changes }
    }

    fn resume(&self, cx: &mut Context<'_, Self>) {
        let after = self.revision;
        cx.send(STORE, Message::Resume { after });
    }
}

impl Node for Replica {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if cx.id() == STORE {
            self.compact();
        } else {
            self.resume(cx);
        }
    }

    fn accepts_call(&self, operation: &str) -> bool {
        let is_store = self.compacted.is_some();
        is_store && (operation == "put" || self.exists)
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        self.revision += 1;
        self.exists = request.name() == "put";
        self.history.insert(self.revision, self.exists);

        for watcher in cx.peers() {
            cx.send(watcher, self.update_after(self.revision - 1));
        }

        cx.succeed(request.number(), ());
        Ok(())
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Resume { after } => cx.send(from, self.update_after(after)),
            Message::Changes { after, .. } if after > self.revision => self.resume(cx),
            Message::Changes { after, changes } if after == self.revision => {
                for (revision, exists) in changes {
                    // A later change can hide a missed one from the reported state.
                    let event = Event::new("Notify").with("i", cx.id());
                    cx.emit(event.with("last", self.revision).with("r", revision));

                    (self.revision, self.exists) = (revision, exists);
                }
            }
            Message::Snapshot {
                after,
                revision,
                exists,
            } if after == self.revision => {
                (self.revision, self.exists) = (revision, exists);
            }
            _ => {}
        }
    }

    fn state(&self) -> impl Serialize {
        self
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = format!(
        "CONSTANTS Node = {{n1, n2, n3}} Store = n1 Depth = {}\nINIT Init\nNEXT Next",
        settings(options)?.depth,
    );
    let module = ("Watch.tla", include_str!("../specs/Watch.tla"));
    Ok(SpecFiles::new([module], module.0, ("Watch.cfg", &config)))
}

pub fn simulation() -> Simulation<Replica> {
    family(
        "lagging_watch",
        "the number of retained revisions",
        Replica::start,
    )
    .injected_bugs(&[("lost_tombstone", "compaction drops a retained deletion")])
    .operation(Operation::new("put"))
    .operation(Operation::new("delete"))
    .spec_from_options(spec)
    .disable(&[ChoiceKind::Crash])
}
