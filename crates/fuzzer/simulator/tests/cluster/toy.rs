//! A small system. A node becomes a primary when its timeout expires, and copies all writes to the
//! other nodes.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Request};
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_simulator::{Context, Durable, Node, Persistent};

/// The contents of a disk: all written values, in order.
#[derive(Debug, Default)]
pub struct Values(Vec<u64>);

impl Durable for Values {
    type Write = u64;

    fn apply(&mut self, write: &u64) {
        self.0.push(*write);
    }
}

#[derive(Clone, Debug)]
pub enum Message {
    /// Announces the primary. It does not wait for the disk.
    Hello,
    /// Carries a value that is on the primary's disk.
    Copy(u64),
    /// Acknowledges that a value is on the sender's disk.
    Safe(u64),
    /// Announces that the primary has synced its disk.
    Synced,
}

/// A node. `TICKS` is whether the node has a clock.
pub struct Toy<const TICKS: bool> {
    id: NodeId,
    nodes: u8,
    primary: bool,
    follows: bool,
}

impl<const TICKS: bool> Toy<TICKS> {
    pub(crate) fn start(cx: &mut Context<'_, Self>) -> Self {
        let node = Toy {
            id: cx.id(),
            nodes: cx.nodes(),
            primary: false,
            follows: false,
        };

        let Values(values) = cx.disk().contents();
        let disk = Value::Seq(values.iter().copied().map(Value::uint).collect());
        let name = if !cx.is_restarting() {
            "Start"
        } else {
            "Restart"
        };
        cx.emit(node.event(name).with("disk", disk));

        node
    }

    fn others(&self) -> impl Iterator<Item = NodeId> + use<TICKS> {
        let id = self.id;
        (0..self.nodes)
            .map(NodeId)
            .filter(move |other| *other != id)
    }

    fn write(&mut self, value: u64, cx: &mut Context<'_, Self>) {
        assert!(
            !cx.disk().is_dirty(),
            "a node waits until its disk is synced"
        );
        cx.emit(self.event("Write").with("value", Value::uint(value)));

        cx.disk().write(value);
        for other in self.others() {
            cx.send_after_sync(other, Message::Copy(value));
        }
    }

    fn read(&mut self, read: u64, cx: &mut Context<'_, Self>) {
        let Values(values) = cx.disk().contents();
        let last = match values.last() {
            Some(value) => Value::uint(*value),
            None => Value::constant("Nil"),
        };

        cx.emit(
            self.event("Read")
                .with("read", Value::uint(read))
                .with("value", last),
        );
    }

    fn event(&self, name: &'static str) -> Event {
        Event::new(name).with("i", Value::Node(self.id))
    }
}

impl<const TICKS: bool> Persistent for Toy<TICKS> {
    type Durable = Values;
}

impl<const TICKS: bool> Node for Toy<TICKS> {
    type Message = Message;

    const HAS_TICKS: bool = TICKS;

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        assert!(
            !cx.disk().is_dirty(),
            "a node waits until its disk is synced"
        );
        cx.emit(
            self.event("Receive")
                .with("j", Value::Node(from))
                .with("m", Self::describe(&message)),
        );

        match message {
            Message::Hello => self.follows = true,
            Message::Copy(value) => {
                cx.disk().write(value);
                cx.send_after_sync(from, Message::Safe(value));
            }
            Message::Safe(_) | Message::Synced => {}
        }
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        cx.emit(self.event("Timeout"));
        self.primary = true;
        for other in self.others() {
            cx.send(other, Message::Hello);
        }
    }

    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        cx.emit(self.event("Tick"));
    }

    fn accepts_call(&self, operation: &str) -> bool {
        self.primary || (operation == "read" && self.follows)
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        match request.name() {
            "write" => self.write(request.argument("value")?, cx),
            _ => self.read(request.number(), cx),
        }
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        assert!(!cx.disk().is_dirty());
        cx.emit(self.event("Synced"));

        if self.primary
            && let Some(other) = self.others().next()
        {
            cx.send(other, Message::Synced);
        }
    }

    fn describe(message: &Message) -> Value {
        match message {
            Message::Hello => Value::str("hello"),
            Message::Synced => Value::str("synced"),
            Message::Copy(value) => Value::Record(vec![("copy".into(), Value::uint(*value))]),
            Message::Safe(value) => Value::Record(vec![("safe".into(), Value::uint(*value))]),
        }
    }
}
