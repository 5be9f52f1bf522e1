//! A node that runs a Go program.

use std::rc::Rc;

use modelfuzz_core::CheckError;
use modelfuzz_core::Owner;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Request};
use modelfuzz_core::schedule::Unsynced;
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::trace::{Event, OBSERVATION, Value};
use modelfuzz_simulator::{Context, Durable, Hooks, Links, Node, Persistent, Restorable};

use crate::machine::Call;
use crate::machines::{Machines, Running, SavedMachine};
use crate::values;
use crate::world::Record;

/// The records that a node wrote, in order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disk(pub Vec<Rc<[u8]>>);

impl Durable for Disk {
    type Write = Rc<[u8]>;

    fn apply(&mut self, record: &Rc<[u8]>) {
        self.0.push(Rc::clone(record));
    }
}

/// A message between nodes.
#[derive(Clone, Debug)]
pub(crate) struct Message {
    body: Rc<[u8]>,
    /// The encoded value that events contain.
    content: Rc<[u8]>,
}

impl Message {
    fn new(body: Vec<u8>, content: Vec<u8>) -> Message {
        Message {
            body: body.into(),
            content: content.into(),
        }
    }
}

/// What `modelfuzz.Write` does during a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Writes {
    /// It returns at once, and the node's later effects wait for the disk.
    Return,
    /// It blocks its goroutine, and the effects of other goroutines do not wait.
    Block,
}

/// A node that runs a Go program.
pub(crate) struct GoNode {
    id: NodeId,
    machines: Rc<Machines>,
    running: Running,
    /// The result of the last call: one bit for each operation that the node accepts.
    accepts: u32,
    /// The number of calls.
    calls: usize,
    /// The events to report after the next sync.
    unsynced_events: Vec<Event>,
    /// The number of writes that goroutines are blocked on. If there are any, they are the only
    /// pending writes.
    blocked_writes: u64,
    /// The last value passed to `modelfuzz.SetState`.
    state: Option<Value>,
    /// Why the program terminated.
    ended: Option<String>,
}

/// Extracts the message from a panic that the `modelfuzz` Go package raised to report an adapter
/// error.
pub(crate) fn find_mistake(ended: &str) -> Option<String> {
    let message = ended.lines().next()?.strip_prefix("panic: modelfuzz: ")?;
    message
        .starts_with("the adapter ")
        .then(|| message.to_owned())
}

impl GoNode {
    pub(crate) fn hooks() -> Hooks<Self> {
        Hooks {
            owner: Owner::Modelfuzz,
            has_own_handlers: false,
            waits_for_disk: |node| node.blocked_writes > 0,
            state: |node| node.state.clone(),
            ..Hooks::default()
        }
    }

    pub(crate) fn start(machines: &Rc<Machines>, cx: &mut Context<'_, Self>) -> GoNode {
        let mut node = GoNode {
            id: cx.id(),
            machines: Rc::clone(machines),
            running: Running::Nothing,
            accepts: 0,
            calls: 0,
            unsynced_events: Vec::new(),
            blocked_writes: 0,
            state: None,
            ended: None,
        };

        if let Err(error) = node.boot(cx.nodes(), cx) {
            node.ended = Some(error);
        }
        node
    }

    /// Returns the adapter error that terminated the program, if any.
    pub(crate) fn mistake(&self) -> Option<String> {
        find_mistake(self.ended.as_deref()?)
    }

    /// Takes a machine and starts the program on it.
    fn boot(&mut self, nodes: u8, cx: &mut Context<'_, GoNode>) -> Result<(), String> {
        if cx.is_restarting() {
            let disk = cx.disk().contents();
            let (mut machine, result) = self.machines.restart(self.id, nodes, disk)?;

            self.process(result, machine.take_records(), Writes::Return, cx);
            self.running = Running::Restarted(machine);
        } else {
            let started = self.machines.first(self.id);
            let records = started.records.clone();
            self.process(Ok(started.accepts), records, Writes::Return, cx);
            self.running = Running::First(started);
        }
        Ok(())
    }

    /// Passes an input to the program.
    fn run(&mut self, call: Call<'_>, cx: &mut Context<'_, GoNode>) {
        // Even a slow disk must complete the writes that the program believes to be durable.
        if self.blocked_writes == 0 && cx.disk().is_dirty() {
            cx.disk().sync();
            self.synced(cx);
        }

        let writes = self.next_writes(cx);
        self.run_with(call, writes, cx);
    }

    fn next_writes(&self, cx: &Context<'_, GoNode>) -> Writes {
        // Writes complete in order, so none can return before an earlier one.
        if cx.is_disk_slow() || self.blocked_writes > 0 {
            Writes::Block
        } else {
            Writes::Return
        }
    }

    fn run_with(&mut self, call: Call<'_>, writes: Writes, cx: &mut Context<'_, GoNode>) {
        let Some(machine) = self.running.machine() else {
            return;
        };
        if self.ended.is_some() {
            return;
        }

        let result = match writes {
            Writes::Return => machine.call(call),
            Writes::Block => machine.call_with_slow_disk(call),
        };
        let records = machine.take_records();
        self.process(result, records, writes, cx);
    }

    /// Lets the program go on after writes have become durable. With `only_block`, its further
    /// writes block even if the disk is no longer slow.
    fn resume(&mut self, only_block: bool, cx: &mut Context<'_, GoNode>) {
        for event in self.unsynced_events.drain(..) {
            cx.emit(event);
        }

        // One goroutine wakes at a time, so that they see their writes complete in order.
        let pending = cx.disk().writes() - cx.disk().durable_writes();
        for _ in pending..self.blocked_writes {
            self.blocked_writes -= 1;

            let writes = if only_block {
                Writes::Block
            } else {
                self.next_writes(cx)
            };
            self.run_with(Call::Written, writes, cx);
        }
    }

    fn emit(&mut self, event: Event, cx: &mut Context<'_, GoNode>) {
        // A hint must accompany its state. If a crash loses the write, the model undoes both.
        let is_hint = self.state.is_some() && !event.name.starts_with(OBSERVATION);
        if cx.disk().is_dirty() && !is_hint {
            self.unsynced_events.push(event);
        } else {
            cx.emit(event);
        }
    }

    /// Processes the result of a call.
    fn process(
        &mut self,
        result: Result<u32, String>,
        records: Vec<Record>,
        writes: Writes,
        cx: &mut Context<'_, GoNode>,
    ) {
        self.calls += 1;
        match result {
            Ok(accepts) => self.accepts = accepts,
            Err(error) => {
                self.accepts = 0;
                self.ended = Some(error);
            }
        }

        for record in &records {
            if let Record::Event(event) = record
                && event.name == STATE_EVENT
            {
                self.state = Some(Value::Record(event.fields.clone()));
            }
        }

        match writes {
            Writes::Return => self.hold_back_effects(records, cx),
            Writes::Block => self.pass_on_effects(records, cx),
        }
    }

    /// Applies the effects of a call whose writes have blocked. None of them depends on a pending
    /// write.
    fn pass_on_effects(&mut self, records: Vec<Record>, cx: &mut Context<'_, GoNode>) {
        // A crash can keep a write that no reported state has shown.
        if self.state.is_some() {
            cx.report_setup_error(
                "the adapter declares `disks slow` and calls modelfuzz.SetState\n\
                 help: report events instead, or remove the declaration",
            );
        }

        for record in records {
            match record {
                Record::Event(event) if event.name == STATE_EVENT => {}
                Record::Event(event) => cx.emit(event),
                Record::Send { to, body, content } => cx.send(to, Message::new(body, content)),
                Record::Write(record) => {
                    cx.disk().write(record.into());
                    self.blocked_writes += 1;
                }
            }
        }
    }

    /// Applies the effects of a call whose writes have returned at once.
    ///
    /// From the program's point of view, writes are synced one at a time. A crash can therefore
    /// fall between two writes, and whatever follows a write becomes visible only once that write
    /// is durable. A call's first few writes are synced immediately; how many varies from call to
    /// call, and the last write is always left pending.
    fn hold_back_effects(&mut self, records: Vec<Record>, cx: &mut Context<'_, GoNode>) {
        let writes = records
            .iter()
            .filter(|record| matches!(record, Record::Write(_)))
            .count();

        // The remainder is less than `writes`, so the last write is never synced here. A state
        // report covers the whole call, and the model cannot undo just a part of it.
        let is_atomic = writes == 0 || self.state.is_some();
        let mut to_sync = if is_atomic { 0 } else { self.calls % writes };

        for record in records {
            match record {
                Record::Event(event) if event.name == STATE_EVENT => {}
                Record::Event(event) => self.emit(event, cx),
                Record::Send { to, body, content } => {
                    cx.send_after_sync(to, Message::new(body, content));
                }
                Record::Write(record) => {
                    cx.disk().write(record.into());
                    if to_sync > 0 {
                        to_sync -= 1;
                        cx.disk().sync();
                    }
                }
            }
        }
    }
}

impl Persistent for GoNode {
    type Durable = Disk;
}

impl Node for GoNode {
    type Message = Message;

    const HAS_TICKS: bool = true;
    const LINKS: Links = Links::Ordered;

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, GoNode>) {
        self.run(
            Call::Receive {
                from: from.0,
                pieces: [&message.body, &message.content],
            },
            cx,
        );
    }

    fn timeout(&mut self, cx: &mut Context<'_, GoNode>) {
        self.run(Call::Timeout, cx);
    }

    fn tick(&mut self, cx: &mut Context<'_, GoNode>) {
        self.run(Call::Tick, cx);
    }

    fn accepts_call(&self, operation: &str) -> bool {
        let position = self.machines.operations.position(operation);
        position.is_some_and(|position| self.accepts & (1 << position) != 0)
    }

    /// A goroutine may read an argument later, so [`GoNode::mistake`] reports the errors.
    fn call(&mut self, request: Request, cx: &mut Context<'_, GoNode>) -> Result<(), AdapterError> {
        self.run(Call::Operation(&request), cx);
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, GoNode>) {
        self.resume(false, cx);
    }

    /// If the writes reached the disk, the effects that followed them also happened. Blocked
    /// goroutines run until their next write, which the crash loses.
    fn crash(mut self, unsynced: Unsynced, cx: &mut Context<'_, GoNode>) {
        if unsynced == Unsynced::Kept {
            self.resume(true, cx);
        }
    }

    fn check(&mut self) -> Result<(), CheckError> {
        match self.ended.clone() {
            Some(message) => Err(message.into()),
            None => Ok(()),
        }
    }

    fn describe(message: &Message) -> Value {
        values::value(&message.content)
            .unwrap_or_else(|| Value::Str(format!("{} bytes", message.body.len()).into()))
    }
}

/// The state of a [`GoNode`] at a snapshot.
pub(crate) struct SavedNode {
    id: NodeId,
    machines: Rc<Machines>,
    machine: SavedMachine,
    accepts: u32,
    calls: usize,
    unsynced_events: Vec<Event>,
    blocked_writes: u64,
    state: Option<Value>,
    ended: Option<String>,
}

impl Restorable for GoNode {
    type Saved = SavedNode;

    fn save(&mut self) -> SavedNode {
        SavedNode {
            id: self.id,
            machines: Rc::clone(&self.machines),
            machine: self.running.save(),
            accepts: self.accepts,
            calls: self.calls,
            unsynced_events: self.unsynced_events.clone(),
            blocked_writes: self.blocked_writes,
            state: self.state.clone(),
            ended: self.ended.clone(),
        }
    }

    fn restore(saved: &SavedNode) -> GoNode {
        let machines = &saved.machines;
        GoNode {
            id: saved.id,
            machines: Rc::clone(machines),
            running: machines.restore(saved.id, &saved.machine),
            accepts: saved.accepts,
            calls: saved.calls,
            unsynced_events: saved.unsynced_events.clone(),
            blocked_writes: saved.blocked_writes,
            state: saved.state.clone(),
            ended: saved.ended.clone(),
        }
    }
}

/// Keeps the machine for the next start.
impl Drop for GoNode {
    fn drop(&mut self) {
        self.machines.keep(
            self.id,
            std::mem::replace(&mut self.running, Running::Nothing),
        );
    }
}
