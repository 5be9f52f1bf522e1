//! Nodes whose state is inside a library.

use std::cell::RefCell;
use std::rc::Rc;
use std::{fmt, ptr};

use super::abi::{NodeStep, StepKind};
use super::call::with_c_call;
use super::instance::Instance;
use super::records::Record;
use crate::{Context, Hooks, Node, Persistent};
use modelfuzz_core::Owner;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Request};
use modelfuzz_core::schedule::Unsynced;
use modelfuzz_core::trace::Value;

/// The cluster to which a node belongs.
pub(super) type SharedInstance = Rc<RefCell<Instance>>;

/// A message between nodes of the library.
#[derive(Clone)]
pub(super) struct Packet {
    /// The bytes of the message, padded to whole words.
    words: Rc<[u64]>,
    /// The length of the message in bytes.
    length: u32,
    /// The cluster, which can describe the message.
    instance: SharedInstance,
}

impl fmt::Debug for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", LibraryNode::describe(self))
    }
}

/// A node whose state is inside a library.
pub(super) struct LibraryNode {
    id: NodeId,
    instance: SharedInstance,
    /// The value of the last `MF_STATE` record.
    state: Value,
}

impl LibraryNode {
    pub(crate) fn hooks() -> Hooks<Self> {
        Hooks {
            owner: Owner::Modelfuzz,
            has_own_handlers: false,
            uses_our_disks: false,
            state: |node| Some(node.state.clone()),
            ..Hooks::default()
        }
    }

    pub(crate) fn start(instance: &SharedInstance, cx: &mut Context<'_, Self>) -> LibraryNode {
        let mut node = LibraryNode {
            id: cx.id(),
            instance: Rc::clone(instance),
            state: Value::NIL,
        };

        let kind = if cx.is_restarting() {
            StepKind::Restart
        } else {
            StepKind::Start
        };
        node.step(kind, 0, cx);
        node
    }

    fn step(&mut self, kind: StepKind, value: u64, cx: &mut Context<'_, LibraryNode>) {
        self.apply(&step(kind, self.id, value), cx);
    }

    fn apply(&mut self, step: &NodeStep, cx: &mut Context<'_, LibraryNode>) {
        let mut instance = self.instance.borrow_mut();
        instance.step(step, |record| match record {
            Record::Event(event) => cx.emit(event),
            Record::State(state) => self.state = state,
            Record::Wrote => cx.disk().write(()),
            Record::Succeeded(call, result) => cx.succeed(call, result),
            Record::Failed(call, error) => cx.fail(call, error),
            Record::GaveUp(call, error) => cx.give_up(call, error),
            Record::Streamed(call, item) => cx.stream(call, item),
            Record::Send {
                to,
                words,
                length,
                synced,
            } => {
                let packet = Packet {
                    words: words.into(),
                    length,
                    instance: Rc::clone(&self.instance),
                };
                if synced {
                    cx.send_after_sync(to, packet)
                } else {
                    cx.send(to, packet)
                }
            }
        });
    }
}

impl Persistent for LibraryNode {
    /// The contents are inside the library. The simulation knows only whether the node has written.
    type Durable = ();
}

impl Node for LibraryNode {
    type Message = Packet;

    const HAS_TICKS: bool = true;

    fn receive(&mut self, from: NodeId, message: Packet, cx: &mut Context<'_, LibraryNode>) {
        let bytes = message.words.as_ptr().cast();
        let step = NodeStep {
            from: from.0,
            length: message.length,
            bytes,
            ..step(StepKind::Receive, self.id, 0)
        };
        self.apply(&step, cx);
    }

    fn timeout(&mut self, cx: &mut Context<'_, LibraryNode>) {
        self.step(StepKind::Timeout, 0, cx);
    }

    fn tick(&mut self, cx: &mut Context<'_, LibraryNode>) {
        self.step(StepKind::Tick, 0, cx);
    }

    fn accepts_tick(&self) -> bool {
        self.instance.borrow().accepts_tick(self.id)
    }

    fn accepts_call(&self, operation: &str) -> bool {
        self.instance.borrow().accepts_call(self.id, operation)
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        with_c_call(&request, |bytes| {
            let step = NodeStep {
                bytes,
                ..step(StepKind::Call, self.id, request.number())
            };
            self.apply(&step, cx);
        })
    }

    fn synced(&mut self, cx: &mut Context<'_, LibraryNode>) {
        let pending = cx.disk().writes() - cx.disk().durable_writes();
        self.step(StepKind::Sync, pending, cx);
    }

    fn crash(self, unsynced: Unsynced, _: &mut Context<'_, LibraryNode>) {
        let keeps_writes = unsynced == Unsynced::Kept;
        let step = step(StepKind::Crash, self.id, u64::from(keeps_writes));

        // The records of this step are ignored, because the node is down.
        self.instance.borrow_mut().step(&step, |_| {});
    }

    fn describe(message: &Packet) -> Value {
        message
            .instance
            .borrow()
            .describe(&message.words, message.length)
    }
}

/// Creates a step without a message.
fn step(kind: StepKind, node: NodeId, value: u64) -> NodeStep {
    NodeStep {
        kind,
        node: node.0,
        from: 0,
        reserved: 0,
        length: 0,
        value,
        bytes: ptr::null(),
    }
}
