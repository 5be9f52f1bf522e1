//! A shared subscription. A broker that restarts with `--depth` holes in its set of acknowledged
//! entries forgets the acknowledgements after the last hole.
//!
//! This models apache/pulsar#742 and #25540. A cursor stores only a limited number of acknowledged
//! ranges, so after a restart consumers receive entries that they have already acknowledged.
//! Pulsar documents this limit, whereas the spec does not know it. Here the broker publishes on a
//! timer and stores its cursor after every change, and consumers acknowledge entries on arrival.

use std::collections::BTreeSet;
use std::ops::Range;

use modelfuzz::{Context, Node, NodeId, Persistent, Simulation, SpecFiles, Value};
use serde::Serialize;

use crate::{Settings, family};

const BROKER: NodeId = NodeId(0);

#[derive(Clone, Debug, Serialize)]
pub enum Message {
    Deliver { entry: u64 },
    Ack { entry: u64 },
    Redeliver,
}

#[derive(Clone, Debug, Default)]
pub struct Checkpoint {
    published: u64,
    mark: u64,
    ranges: Vec<Range<u64>>,
}

#[derive(Debug, Serialize)]
pub struct Broker {
    published: u64,
    /// All entries up to this one are acknowledged.
    mark: u64,
    /// The acknowledged entries beyond the mark.
    acked: BTreeSet<u64>,
    #[serde(skip)]
    consumer: NodeId,
    #[serde(skip)]
    settings: Settings,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum Role {
    Broker(Broker),
    Consumer { latest: u64 },
}

impl Broker {
    /// Appends an entry, and sends it to the consumer whose turn it is.
    fn publish(&mut self, cx: &mut Context<'_, Role>) {
        self.published += 1;
        cx.disk().write(self.checkpoint());

        let entry = self.published;
        cx.send_after_sync(self.consumer, Message::Deliver { entry });
        self.consumer = NodeId(self.consumer.0 % 2 + 1);
    }

    fn acknowledge(&mut self, entry: u64, cx: &mut Context<'_, Role>) {
        if entry <= self.mark || !self.acked.insert(entry) {
            return;
        }

        while self.acked.remove(&(self.mark + 1)) {
            self.mark += 1;
        }
        cx.disk().write(self.checkpoint());
    }

    fn checkpoint(&self) -> Checkpoint {
        let mut ranges: Vec<Range<u64>> = Vec::new();
        for &entry in &self.acked {
            match ranges.last_mut() {
                Some(range) if range.end == entry => range.end += 1,
                _ => ranges.push(entry..entry + 1),
            }
        }

        while self.settings.has_bug && ranges.len() as u64 >= self.settings.depth {
            ranges.pop(); // The bug.
        }

        Checkpoint {
            published: self.published,
            mark: self.mark,
            ranges,
        }
    }
}

impl Role {
    fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> Self {
        if cx.id() != BROKER {
            return Role::Consumer { latest: 0 };
        }

        let checkpoint = cx.disk().contents().clone().unwrap_or_default();
        Role::Broker(Broker {
            published: checkpoint.published,
            mark: checkpoint.mark,
            acked: checkpoint.ranges.into_iter().flatten().collect(),
            consumer: NodeId(1),
            settings: *settings,
        })
    }
}

impl Persistent for Role {
    type Durable = Option<Checkpoint>;
}

impl Node for Role {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        match self {
            Role::Broker(broker) => broker.publish(cx),
            Role::Consumer { .. } => cx.send(BROKER, Message::Redeliver),
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match (self, message) {
            (Role::Consumer { latest }, Message::Deliver { entry }) => {
                *latest = entry;
                cx.send(from, Message::Ack { entry });
            }
            (Role::Broker(broker), Message::Ack { entry }) => broker.acknowledge(entry, cx),
            (Role::Broker(broker), Message::Redeliver) if broker.mark < broker.published => {
                let entry = broker.mark + 1;
                cx.send_after_sync(from, Message::Deliver { entry });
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

pub fn simulation() -> Simulation<Role> {
    let config = "CONSTANTS Node = {n1, n2, n3} Broker = n1\nINIT Init\nNEXT Next";
    let module = ("Cursor.tla", include_str!("../specs/Cursor.tla"));

    family(
        "ack_holes",
        "the number of ranges that overflows",
        Role::start,
    )
    .injected_bugs(&[("dropped_ranges", "a full checkpoint omits its last ranges")])
    .spec(SpecFiles::new([module], module.0, ("Cursor.cfg", config)))
}
