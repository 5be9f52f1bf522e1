//! The cluster's clients, which send each plan's requests and turn the replies into events.
//!
//! The clients have no process of their own. The cluster feeds them the servers' bytes and collects
//! their commands with [`Clients::next_command`].
//!
//! Each [`Transport`] has a module that sends requests and decodes replies: `built_in`, `program` and
//! `shell`. `replies` then decides what a reply means.

mod bootstrap;
mod built_in;
mod connections;
mod program;
mod reads;
mod recent_values;
mod redirects;
mod replies;
pub(crate) mod shell;
mod status;
mod tests_in_progress;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{REQUEST, Workload};
use modelfuzz_core::schedule::Call;
use modelfuzz_core::system::Control;
use modelfuzz_core::trace::{Fields, Text, Trace, Value};
use modelfuzz_loader::protocol::{Command, Connection, STANDARD_INPUT, STANDARD_OUTPUT};

use crate::cluster::setup_errors::SetupErrors;
use crate::config::template::{Scope, Template};
use crate::workload::{Plan, Plans, Saved, Transport};
pub(crate) use bootstrap::RETRY_DELAY;
use bootstrap::Repetition;
pub(crate) use connections::ClientFault;
use connections::{Connections, Incoming};
use program::Program;
pub(crate) use reads::{Answer, Read};
use recent_values::RecentValues;
pub(crate) use replies::{Outcome, Record, Recorder, describe_unclassified};
use shell::Shell;
pub(crate) use status::Statuses;
use tests_in_progress::TestsInProgress;

/// The number of a task within an execution.
pub(crate) type TaskId = u64;

/// The reason why a client sends requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    /// The call of an operation, with its number.
    Call(u64),
    /// A step of the bootstrap.
    Bootstrap,
    /// A step of the bootstrap that is repeated after a restart.
    Restart,
    Status,
    /// A read whose answer is compared.
    Read,
}

/// A plan in progress.
#[derive(Clone, Debug)]
struct Task {
    purpose: Purpose,
    plan: Rc<Plan>,
    /// The node being called, which a redirect can change.
    node: NodeId,
    /// The arguments, followed by the values saved by earlier steps.
    variables: Vec<(Text, Value)>,
    /// The requests that a grammar has produced, in place of those of the plan.
    drawn: Vec<Template>,
    /// The index of the current step, and its request.
    step: usize,
    request: String,
    redirects: usize,
    /// Whether the next reply belongs to the preface of a redirect.
    awaits_preface: bool,
    /// Whether the call has its result, and the further replies contain items.
    is_streaming: bool,
}

/// All clients in one copy of the cluster.
#[derive(Clone, Debug)]
pub(crate) struct Clients {
    pub plans: Rc<Plans>,
    pub saved: Rc<Saved>,
    setup_errors: SetupErrors,
    /// The address at which each server listens for clients.
    addresses: Vec<Option<SocketAddr>>,
    /// The host names of each node.
    pub hosts: Rc<[Vec<String>]>,
    workload: Workload,
    tasks: BTreeMap<TaskId, Task>,
    last_task: TaskId,
    connections: Connections,
    program: Program,
    shell: Shell,
    recent_values: RecentValues,
    /// The distinct calls so far, without their numbers.
    called: Vec<Call>,
    /// The operations that have had a successful call.
    pub succeeded: BTreeSet<String>,
    /// The expected errors that could be outages, by the numbers of the calls that have returned them.
    pub expected_errors: BTreeMap<u64, String>,
    /// The answer of each node to the current read.
    pub answers: BTreeMap<NodeId, Answer>,
    /// Whether the current read sends the headers that need values from earlier replies.
    read_has_token: bool,
    /// Whether every node has answered the replica check.
    pub have_nodes_answered: bool,
    pub tests: TestsInProgress,
    /// The obligation of the compared read or test command that has failed.
    pub violated: Option<String>,
    /// Whether an operation other than a compared read has succeeded.
    pub has_write: bool,
    /// Whether a call has had an unknown outcome since the last such success.
    has_doubtful_call: bool,
    pub control: Option<Control>,
    pub statuses: Statuses,
    /// The outcome of the last bootstrap step.
    pub bootstrap_outcome: Option<Outcome>,
    /// The restarted nodes that still need bootstrap steps.
    repetitions: BTreeMap<NodeId, Repetition>,
    pub records: Recorder,
    /// The HTTP requests and replies for reports, while messages are being watched.
    pub messages: Option<Vec<String>>,
}

impl Clients {
    pub(crate) fn new(
        plans: Rc<Plans>,
        servers: u8,
        statuses: Statuses,
        setup_errors: SetupErrors,
    ) -> Clients {
        Clients {
            workload: Workload::new(plans.operations.clone()),
            plans,
            saved: Rc::default(),
            setup_errors,
            addresses: vec![None; servers.into()],
            hosts: Rc::default(),
            tasks: BTreeMap::new(),
            last_task: 0,
            connections: Connections::default(),
            program: Program::new(),
            shell: Shell::default(),
            recent_values: RecentValues::default(),
            called: Vec::new(),
            succeeded: BTreeSet::new(),
            expected_errors: BTreeMap::new(),
            answers: BTreeMap::new(),
            read_has_token: false,
            have_nodes_answered: false,
            tests: TestsInProgress::default(),
            statuses,
            violated: None,
            has_write: false,
            has_doubtful_call: false,
            control: None,
            bootstrap_outcome: None,
            repetitions: BTreeMap::new(),
            records: Recorder::default(),
            messages: None,
        }
    }

    fn servers(&self) -> u8 {
        self.addresses.len() as u8
    }

    /// Records where a server listens for clients, if it does.
    pub(crate) fn set_address(&mut self, node: NodeId, address: Option<SocketAddr>) {
        if let Some(known) = self.addresses.get_mut(node.index()) {
            *known = address;
        }
    }

    /// Returns whether a request can reach a server.
    pub(crate) fn can_reach(&self, node: NodeId) -> bool {
        // A server may close its listener as soon as it has accepted a connection.
        self.addresses[node.index()].is_some() || self.connections.find(node, 0).is_some()
    }

    /// Starts a call. Returns the resolved call, or `None` if it is not possible.
    pub(crate) fn call(&mut self, node: NodeId, mut call: Call, trace: &mut Trace) -> Option<Call> {
        let plan = self.plans.calls[self.plans.operations.position_of(call)?].clone();
        if !self.may_start(&plan) {
            return None;
        }

        let values = self.recent_values.for_call(&self.plans, call)?;
        let request = self.workload.begin(&mut call, self.servers())?;
        trace.push(request.event(node));

        let unnumbered = Call { number: 0, ..call };
        if !self.called.contains(&unnumbered) {
            self.called.push(unnumbered);
        }
        self.tests.begin(&plan);

        let purpose = Purpose::Call(request.number());
        self.begin(
            purpose,
            plan,
            node,
            [request.arguments, values].concat(),
            trace,
        );
        Some(call)
    }

    /// Starts a bootstrap step. Its outcome will be in [`Clients::bootstrap_outcome`].
    pub(crate) fn begin_bootstrap_step(
        &mut self,
        plan: &Rc<Plan>,
        node: NodeId,
        trace: &mut Trace,
    ) {
        self.bootstrap_outcome = None;
        self.begin(Purpose::Bootstrap, plan.clone(), node, Vec::new(), trace);
    }

    /// Sends a node its status requests, unless the previous ones are still unanswered. Returns
    /// whether all were sent.
    pub(crate) fn ask_status(&mut self, node: NodeId, trace: &mut Trace) -> bool {
        // A delayed reply would describe an old state.
        if !self.can_reach(node) || self.connections.is_delayed(node) {
            return false;
        }

        let mut asks_all = true;
        for plan in &self.plans.clone().status {
            let mut tasks = self.tasks.values();
            if tasks.any(|task| task.node == node && Rc::ptr_eq(&task.plan, plan)) {
                asks_all = false;
            } else {
                self.begin(Purpose::Status, plan.clone(), node, Vec::new(), trace);
            }
        }
        asks_all
    }

    /// Returns how many nodes have yet to answer a request.
    pub(crate) fn unanswered(&self, plan: &Rc<Plan>) -> usize {
        let tasks = self.tasks.values();
        tasks.filter(|task| Rc::ptr_eq(&task.plan, plan)).count()
    }

    /// Returns whether the servers have no unacknowledged work that the clients know of.
    pub(crate) fn is_settled(&self) -> bool {
        self.tasks.is_empty() && !self.has_doubtful_call
    }

    /// Returns the ID that the next task will get.
    pub(crate) fn next_task(&self) -> TaskId {
        self.last_task + 1
    }

    /// Returns whether the task `first`, or a later one, is still waiting for its outcome.
    pub(crate) fn is_waiting(&self, first: TaskId) -> bool {
        if self.plans.uses(Transport::Program) {
            self.program.is_waiting(first)
        } else {
            self.tasks
                .range(first..)
                .any(|(_, task)| !task.is_streaming)
        }
    }

    fn begin(
        &mut self,
        purpose: Purpose,
        plan: Rc<Plan>,
        node: NodeId,
        variables: Vec<(Text, Value)>,
        trace: &mut Trace,
    ) {
        // An empty record shows that the request was sent, but got no reply.
        self.records.of(&plan);

        let mut drawn = Vec::new();
        if let Some(Value::Str(text)) = Fields(&variables).get(REQUEST)
            && plan.has_grammar
        {
            drawn.extend(text.split('\n').map(Template::parse));
        }

        self.last_task += 1;
        let task = Task {
            purpose,
            plan,
            node,
            variables,
            drawn,
            step: 0,
            request: String::new(),
            redirects: 0,
            awaits_preface: false,
            is_streaming: false,
        };
        self.tasks.insert(self.last_task, task);
        self.send_step(self.last_task, trace);
    }

    /// Sends the request for a task's current step.
    fn send_step(&mut self, id: TaskId, trace: &mut Trace) {
        let task = &self.tasks[&id];
        let plan = task.plan.clone();
        let Some(step) = plan.steps.get(task.step) else {
            let (arguments, node) = (task.variables.clone(), task.node);
            return self.send_to_program(id, &plan.name, &arguments, node);
        };

        let mut scope = Scope {
            node: task.node,
            variables: &task.variables,
            saved: &self.saved,
        };
        // For example, a server may not know the leader.
        if let Some(name) = step
            .node_names()
            .find(|name| scope.find_node(name).is_none())
        {
            return self.fail(id, format!("`{name}` is no node"), true, trace);
        }
        if let Some(receiver) = step
            .receiver
            .as_ref()
            .and_then(|name| scope.find_node(name))
        {
            scope.node = receiver;
        }
        let node = scope.node;

        let template = task.drawn.get(task.step).unwrap_or(&step.request);
        let request = template.fill(&scope);
        let sent = request.and_then(|request| self.send(id, step.transport, request, node, trace));
        if let Err(error) = sent {
            self.setup_errors
                .add_error(format!("{}: {error}", plan.place));
        }
    }

    fn send(
        &mut self,
        id: TaskId,
        transport: Transport,
        request: String,
        node: NodeId,
        trace: &mut Trace,
    ) -> Result<(), String> {
        match transport {
            Transport::BuiltIn => {
                self.task_mut(id).request = request;
                self.send_to_server(id, node, None, trace);
            }
            Transport::Program => {
                let (operation, arguments) = program::split_request(&request)?;
                self.send_to_program(id, operation, &arguments, node);
            }
            Transport::Shell if self.must_fail(&self.tasks[&id].plan) => {
                self.run_command(id, &format!("{request}; exit 1"));
            }
            Transport::Shell => self.run_command(id, &request),
        }
        Ok(())
    }

    /// Writes to the standard input of the client program or the shell.
    fn write_input(&mut self, text: String) {
        let deliver = Command::Deliver {
            connection: STANDARD_INPUT,
            bytes: text.into_bytes(),
        };
        self.connections
            .push_command(NodeId(self.servers()), deliver);
    }

    fn task_mut(&mut self, id: TaskId) -> &mut Task {
        self.tasks.get_mut(&id).expect("the task is running")
    }

    /// Returns whether a node's connection leads to a client.
    pub(crate) fn has_connection(&self, connection: Connection) -> bool {
        self.connections.has_opened(connection)
            || [STANDARD_INPUT, STANDARD_OUTPUT].contains(&connection)
    }

    /// Handles bytes that a node has sent on a client connection.
    pub(crate) fn receive(
        &mut self,
        node: NodeId,
        connection: Connection,
        bytes: Vec<u8>,
        trace: &mut Trace,
    ) {
        if self.connections.has_opened(connection) {
            self.connections
                .push_incoming(node, connection, Incoming::Bytes(bytes));
            self.handle_incoming(trace);
        } else if self.plans.uses(Transport::Shell) {
            self.handle_output_of_shell(&bytes, trace);
        } else {
            self.handle_output_of_program(&bytes, trace);
        }
    }

    /// Handles end-of-stream from a node.
    pub(crate) fn receive_end(&mut self, node: NodeId, connection: Connection, trace: &mut Trace) {
        if self.connections.has_opened(connection) {
            self.connections
                .push_incoming(node, connection, Incoming::Finished);
            self.handle_incoming(trace);
        } else {
            self.program.has_closed = true;
        }
    }

    /// Returns whether the client program has closed its standard input or output.
    pub(crate) fn has_lost_program(&self) -> bool {
        self.program.has_closed
    }

    /// Breaks the connections to a server that has stopped.
    pub(crate) fn lose_node(&mut self, node: NodeId) {
        self.set_address(node, None);
        self.statuses.lose_node(node);
        self.cancel_repetition(node);
        self.connections.break_all(node);
    }

    /// Delays or breaks the connections of the built-in clients. Returns whether this has an effect.
    pub(crate) fn add_fault(&mut self, node: NodeId, fault: ClientFault) -> bool {
        self.connections.add_fault(node, fault)
    }

    /// Removes all delays, and returns whether there were any.
    pub(crate) fn heal(&mut self) -> bool {
        self.connections.heal()
    }

    /// Handles everything that has arrived, and returns the next command for a node.
    pub(crate) fn next_command(&mut self, trace: &mut Trace) -> Option<(NodeId, Command)> {
        self.handle_incoming(trace);
        self.connections.next_command()
    }
}
