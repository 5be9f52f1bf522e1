//! Connects an async node's runtime to the simulated cluster.

use std::any::Any;
use std::cell::{Cell, OnceCell, RefCell, RefMut};
use std::collections::BTreeMap;
use std::fmt;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use modelfuzz_core::environment;
use modelfuzz_simulator::{Hooks, callback};

use super::channel::Envelope;
use super::disk::{Cache, Contents};
use super::error::ErrorKind;
use super::neighbours::Neighbours;
use super::runtime::Stop;
use super::sockets::{self, HostNames, Machine, Packet, Sockets};
use super::switches::{self, Switch};
use super::{Error, Host, Runtime, decisions};
use crate::{
    AdapterError, CheckError, Context, Node, NodeId, Options, Persistent, Request, TargetError,
    TargetOption, Timer, Unsynced, Value,
};

/// The number of polls after which time advances anyway, so that a task can busy-wait with
/// `yield_now`.
const MAX_POLLS: usize = 1000;

/// The time that passes after [`MAX_POLLS`].
const BUSY_TIME: Duration = Duration::from_millis(1);

/// The longest wait for a timer. If the clock jumped by days, every `interval` on the other nodes
/// would have millions of ticks to catch up on.
const MAX_WAIT: Duration = Duration::from_secs(16);

/// How many times a condition may fail to complete before it is reported as stuck.
const MAX_STUCK_CONDITIONS: usize = 1000;

pub(super) const STUCK_CONDITION: &str = "an `after_healing` condition does not return\n\
    help: a condition cannot wait for timers, for the network, or for a lock whose owner waits for \
    them; use an operation instead";

/// The varying option that seeds the nodes' random numbers.
pub(super) const RANDOM: TargetOption = TargetOption::varying(
    "random",
    &[
        "0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12", "13", "14", "15",
    ],
    "seed for `HashMap`, `rand` and `select!` in the nodes",
)
.seed();

type Task<T> = Pin<Box<dyn Future<Output = Result<T, Error>>>>;

/// The value returned by a node's start function.
pub(super) type Handle = Rc<dyn Any>;

pub(super) type Handler = Box<dyn Fn(Handle, Request) -> Task<Value>>;

/// A call number and its handler's result.
type Outcome = (u64, Result<Value, Error>);

/// The user's async functions.
pub(super) struct Functions {
    pub start: Box<dyn Fn(Host) -> Task<Handle>>,
    pub operations: RefCell<BTreeMap<String, Handler>>,
    pub host_names: Rc<RefCell<HostNames>>,
}

/// The data that all nodes of a cluster share.
pub(super) struct Settings {
    functions: Rc<Functions>,
    options: Arc<Options>,
    seed: u8,
    restarts: Vec<Cell<u64>>,
    machines: Rc<[Cell<Machine>]>,
    neighbours: Rc<Neighbours>,
}

impl Settings {
    pub fn new(functions: &Rc<Functions>, options: &Options) -> Result<Settings, TargetError> {
        let seed = options.extra_or(RANDOM.name, "0");
        let invalid = |_| TargetError::invalid_value(RANDOM.name, seed, "a number from 0 to 15");

        functions.host_names.borrow().check(options.nodes)?;

        Ok(Settings {
            seed: seed.parse().map_err(invalid)?,
            functions: Rc::clone(functions),
            options: Arc::new(options.clone()),
            restarts: vec![Cell::new(0); options.nodes.into()],
            machines: vec![Cell::new(Machine::Running); options.nodes.into()].into(),
            neighbours: Rc::default(),
        })
    }
}

#[derive(Clone)]
pub(super) enum Message {
    Typed(Envelope),
    Packet(Packet),
}

pub(super) struct AsyncNode {
    pub host: Host,
    functions: Rc<Functions>,
    /// The runtime, or `None` after a setup error.
    pub runtime: Option<Runtime>,
    neighbours: Rc<Neighbours>,
    sockets: Rc<RefCell<Sockets>>,
    /// The result of the node's start function.
    started: Rc<OnceCell<Result<Handle, Error>>>,
    outcomes: Rc<RefCell<Vec<Outcome>>>,
    timer: Option<Timer>,
    /// The timer for TCP timeouts and keepalive probes.
    tcp_timer: Option<Timer>,
    until_yield: Cell<usize>,
    switch: Switch,
    /// Whether the schedule paused the node while tasks were still runnable.
    pub is_interrupted: bool,
    /// How many times a condition has failed to complete.
    pub stuck_conditions: Cell<usize>,
}

impl AsyncNode {
    pub(crate) fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> AsyncNode {
        let id = cx.id();
        let restarts = if cx.is_restarting() {
            settings.restarts[id.index()].get() + 1
        } else {
            0
        };
        settings.restarts[id.index()].set(restarts);

        environment::set_seed(settings.seed);
        let runtime = Runtime::starting_at(cx.now());
        match &runtime {
            Ok(runtime) => settings.neighbours.add(id, runtime.metrics()),
            Err(error) => {
                cx.report_setup_error(format!("could not create the runtime for {id}: {error}"))
            }
        }

        let options = Arc::clone(&settings.options);
        let mut sockets = Sockets::new(id, cx.nodes(), restarts, Rc::clone(&settings.machines));
        sockets.host_names = Rc::clone(&settings.functions.host_names);
        let mut node = AsyncNode {
            host: Host::new(id, restarts, options, Cache::new(cx.disk())),
            functions: Rc::clone(&settings.functions),
            neighbours: Rc::clone(&settings.neighbours),
            runtime: runtime.ok(),
            sockets: Rc::new(RefCell::new(sockets)),
            started: Rc::default(),
            outcomes: Rc::default(),
            timer: None,
            tcp_timer: None,
            until_yield: Cell::new(0),
            switch: Switch::None,
            is_interrupted: false,
            stuck_conditions: Cell::new(0),
        };

        let start = (node.functions.start)(node.host.clone());
        let started = Rc::clone(&node.started);
        node.spawn(async move { drop(started.set(start.await)) }, cx);
        node
    }

    /// Returns the start function's value, once it has returned.
    pub fn handle(&self) -> Option<&Handle> {
        self.started.get()?.as_ref().ok()
    }

    /// Returns whether a thread is waiting for a slow sync. It may hold a lock that a condition needs.
    pub fn is_stalled(&self) -> bool {
        self.runtime
            .as_ref()
            .is_some_and(|runtime| runtime.pool.is_stalled())
    }

    /// Runs the tasks at the time of the node's last input, so that no timer fires.
    pub fn answer_queries(&self) {
        self.run_tasks(MAX_POLLS);
    }

    fn run_tasks(&self, polls: usize) -> Stop {
        let Some(runtime) = self.runtime.as_ref().filter(|_| polls > 0) else {
            return Stop::Busy;
        };
        let _sockets = sockets::enter(&self.sockets);

        loop {
            let run = || runtime.run_until_stop(polls, pin!(async {}));
            let stop = self.neighbours.watch(self.host.id(), run);

            let has_yielded = self.host.end_yield() | self.sockets.borrow_mut().end_yield();
            if !has_yielded || stop == Stop::Busy {
                return stop;
            }
        }
    }

    /// Runs the tasks at the current cluster time, and sets a timer for their next wake-up.
    fn step(&mut self, cx: &mut Context<'_, Self>) {
        let Some(runtime) = &self.runtime else { return };
        cx.wait_until(runtime.now.get());
        runtime.now.set(cx.now());

        for event in self.host.state().late_events.drain(..) {
            cx.emit(event);
        }

        // This is more often a mistake in the test than a bug.
        if self.stuck_conditions.get() > MAX_STUCK_CONDITIONS {
            cx.report_setup_error(STUCK_CONDITION);
        }

        self.sockets_at(cx.now())
            .begin_input(decisions::take_splits(cx));
        let interrupt = decisions::take_interrupt(cx);
        let polls = interrupt.unwrap_or(MAX_POLLS);
        if let Some(number) = decisions::take_slow_sync(cx) {
            runtime.pool.stall_sync(number);
        }

        let mut switch = decisions::take_switch(cx).unwrap_or(self.switch);
        let (stop, has_switched) = decisions::with_yield(cx, &self.until_yield, || {
            switch.run(|| self.run_tasks(polls))
        });
        cx.wait_until(runtime.now.get());

        self.switch = switch;
        self.is_interrupted = stop == Stop::Busy && (interrupt.is_some() || has_switched);
        self.pass_on_effects(cx);

        let delay = match stop {
            Stop::Idle(delay) => delay,
            Stop::Busy if self.is_interrupted => Some(Duration::ZERO),
            Stop::Busy => Some(BUSY_TIME),
        };
        if let Some(timer) = self.timer.take() {
            cx.cancel_timer(timer);
        }
        self.timer = delay.map(|delay| cx.set_timer(delay.min(MAX_WAIT), AsyncNode::step));
    }

    fn pass_on_effects(&mut self, cx: &mut Context<'_, Self>) {
        self.host.state().disk.flush(cx.disk());

        for (to, envelope) in self.host.state().mailboxes.outbox.drain(..) {
            cx.send(to, Message::Typed(envelope));
        }
        self.flush_sockets(cx);

        for (call, outcome) in self.outcomes.take() {
            match outcome {
                Ok(result) => cx.succeed(call, result),
                Err(Error { kind, message }) => match kind {
                    ErrorKind::Adapter => cx.report_setup_error(message),
                    ErrorKind::Refused => cx.fail(call, message),
                    ErrorKind::Other => cx.give_up(call, message),
                },
            }
        }
    }

    /// Returns the sockets, after their timers have caught up with the clock.
    fn sockets_at(&self, now: Duration) -> RefMut<'_, Sockets> {
        let mut sockets = self.sockets.borrow_mut();
        sockets.advance_to(now);
        sockets
    }

    /// Tells the sockets about a fault. The tasks run only if a connection has broken.
    fn notify_sockets(&mut self, cx: &mut Context<'_, Self>, notify: impl FnOnce(&mut Sockets)) {
        notify(&mut self.sockets_at(cx.now()));

        if self.sockets.borrow().has_new_error {
            self.step(cx);
        } else {
            self.flush_sockets(cx);
        }
    }

    /// Sends the queued packets and sets the TCP timer.
    fn flush_sockets(&mut self, cx: &mut Context<'_, Self>) {
        let mut sockets = self.sockets.borrow_mut();
        for (to, packet) in sockets.outbox.drain(..) {
            cx.send(to, Message::Packet(packet));
        }

        if let Some(timer) = self.tcp_timer.take() {
            cx.cancel_timer(timer);
        }
        let delay = sockets.start_timers();
        self.tcp_timer = delay.map(|delay| cx.set_timer(delay.min(MAX_WAIT), AsyncNode::step));
    }

    fn spawn(&mut self, task: impl Future<Output = ()> + 'static, cx: &mut Context<'_, Self>) {
        if let Some(runtime) = &self.runtime {
            runtime.spawn(task);
        }
        self.step(cx);
    }

    pub(super) fn hooks() -> Hooks<Self> {
        Hooks {
            has_own_handlers: false,
            // tokio has many internal timers.
            skips_silent_timers: true,
            has_kernel: true,
            state: Self::observable_state,
            can_duplicate: Self::can_duplicate,
            is_tcp: |message| matches!(message, Message::Packet(Packet::Tcp(_))),
            is_transfer: |message| matches!(message, Message::Packet(Packet::Tcp(it)) if it.is_transfer()),
            ignore: Self::ignore,
            lost: Self::lost,
            peer_restarts: Self::peer_restarts,
            network_changed: Self::network_changed,
            ..Hooks::default()
        }
    }

    /// The kernel still takes each packet, so that its own replies make no difference. The tasks run as after any input.
    fn ignore(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if let Message::Packet(packet) = message {
            let mut sockets = self.sockets_at(cx.now());
            sockets.withholds_data = true;
            sockets.receive(from, packet);
            sockets.withholds_data = false;
        }
        self.step(cx);
    }

    fn lost(&mut self, message: &Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Typed(envelope) => {
                let had_request = self.host.state().mailboxes.lose(envelope);
                if had_request {
                    self.step(cx);
                }
            }
            Message::Packet(packet) => self.notify_sockets(cx, |sockets| sockets.lose(packet)),
        }
    }

    fn peer_restarts(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        let had_requests = self.host.state().mailboxes.disconnect(peer);
        if had_requests {
            self.step(cx);
        }
    }

    fn network_changed(&mut self, cut_off: &[NodeId], cx: &mut Context<'_, Self>) {
        self.notify_sockets(cx, |sockets| sockets.update_network(cut_off));
    }

    fn can_duplicate(message: &Message) -> bool {
        match message {
            Message::Typed(envelope) => envelope.can_duplicate(),
            Message::Packet(packet) => matches!(packet, Packet::Udp(_)),
        }
    }

    fn observable_state(&self) -> Option<Value> {
        // An interrupted task may have sent a message without having set its new state yet.
        if self.is_interrupted || self.is_stalled() {
            return None;
        }
        Some(self.host.state().reported.clone())
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", AsyncNode::describe(self))
    }
}

impl Persistent for AsyncNode {
    type Durable = Contents;
}

impl Node for AsyncNode {
    type Message = Message;

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Typed(envelope) => self.host.state().mailboxes.receive(from, envelope),
            Message::Packet(packet) => self.sockets_at(cx.now()).receive(from, packet),
        }
        self.step(cx);
    }

    fn is_recovering(&self) -> bool {
        self.host.state().is_recovering
    }

    fn accepts_call(&self, _: &str) -> bool {
        self.handle().is_some()
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let handle = Rc::clone(self.handle().expect("the node has accepted the call"));
        let number = request.number();
        let call = self.functions.operations.borrow()[request.name()](handle, request);

        let outcomes = Rc::clone(&self.outcomes);
        let task = async move {
            let outcome = switches::in_call(call).await;
            outcomes.borrow_mut().push((number, outcome));
        };
        self.spawn(task, cx);
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        let has_waiting_task = self.host.state().disk.end_sync();
        if has_waiting_task {
            self.step(cx);
        }
    }

    fn check(&mut self) -> Result<(), CheckError> {
        let Some(Err(Error { message, .. })) = self.started.get() else {
            return Ok(());
        };

        let id = self.host.id();
        Err(format!("a node's start function returns an error\n{id}: {message}").into())
    }

    fn crash(mut self, unsynced: Unsynced, cx: &mut Context<'_, Self>) {
        match unsynced {
            Unsynced::Kept => self.sockets_at(cx.now()).kill(),
            Unsynced::Lost => self.sockets_at(cx.now()).power_off(),
        }
        self.flush_sockets(cx);

        // A real crash runs no destructors, so their events do not count.
        drop(self);
        callback::discard();
    }

    fn describe(message: &Message) -> Value {
        match message {
            Message::Typed(envelope) => envelope.describe(),
            Message::Packet(packet) => packet.describe(),
        }
    }

    fn spec_messages(_: NodeId, _: NodeId, message: &Message) -> Vec<Value> {
        match message {
            Message::Typed(envelope) if envelope.is_from_system() => vec![envelope.describe()],
            _ => Vec::new(),
        }
    }
}

impl Drop for AsyncNode {
    fn drop(&mut self) {
        let _sockets = sockets::enter(&self.sockets);

        self.neighbours.remove(self.host.id());

        // The system's destructors may use the runtime and the sockets.
        if let Some(runtime) = &mut self.runtime {
            runtime.shut_down(std::mem::take(&mut self.started));
        }
    }
}
