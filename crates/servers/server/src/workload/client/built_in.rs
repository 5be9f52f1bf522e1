//! The built-in clients, which exchange requests and replies directly with the servers.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::payload::excerpt;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::{Connection, MAX_REPLY_BYTES};

use super::connections::Incoming;
use super::replies::shorten;
use super::{Clients, Purpose, TaskId};
use crate::config::template::Scope;
use crate::workload::Plan;
use crate::workload::protocol::{Envelope, Protocol, Reply};

impl Clients {
    /// Sends a task's current request, preceded by the redirect's preface if there is one.
    pub(super) fn send_to_server(
        &mut self,
        id: TaskId,
        node: NodeId,
        preface: Option<&str>,
        trace: &mut Trace,
    ) {
        let protocol = self.plans.protocol;
        let connection = match (
            self.connections.find(node, id),
            self.addresses[node.index()],
        ) {
            (Some(connection), _) => connection,
            (None, Some(address)) => self.connections.connect(node, address, protocol),
            (None, None) => {
                return self.fail(id, format!("{node} refuses the connection"), true, trace);
            }
        };

        let task = self.tasks.get_mut(&id).expect("the task is running");
        task.awaits_preface = preface.is_some();
        // A request such as `MULTI` or `SUBSCRIBE` changes the meaning of later requests.
        if task.plan.steps.len() > 1 || task.plan.stream.is_some() {
            let open = self.connections.open.get_mut(&connection);
            open.expect("the connection is open").owner = Some(id);
        }

        if matches!(protocol, Protocol::Http | Protocol::Grpc)
            && let (Some(messages), Purpose::Call(call)) = (&mut self.messages, task.purpose)
        {
            let request = excerpt(task.request.as_bytes());
            messages.push(format!("call {call} sends to {node}: {request}"));
        }

        // A token from an earlier reply may be valid on only one node, and only until it restarts.
        let task = &self.tasks[&id];
        let has_values = matches!(task.purpose, Purpose::Call(_))
            || task.purpose == Purpose::Read && self.read_has_token;
        let envelope = Envelope {
            port: self.saved.port(node),
            headers: self.headers(&task.plan, node, has_values),
            services: &self.plans.services,
            is_stream: task.plan.stream.is_some(),
        };
        for request in preface.into_iter().chain([task.request.as_str()]) {
            if let Err(error) = self.connections.send(connection, id, request, &envelope) {
                self.setup_errors
                    .add_error(format!("{}: {error}", task.plan.place));
            }
        }
    }

    /// Returns the headers for a request to a node, with or without the values from earlier calls.
    pub(super) fn headers(
        &self,
        plan: &Plan,
        node: NodeId,
        has_values: bool,
    ) -> BTreeMap<String, String> {
        let mut variables = Vec::new();
        if has_values && !plan.headers.is_empty() {
            variables = self.recent_values.variables(&self.plans);
        }

        plan.headers.fill(&Scope {
            node,
            variables: &variables,
            saved: &self.saved,
        })
    }

    /// Handles the replies and disconnects that are not delayed.
    pub(super) fn handle_incoming(&mut self, trace: &mut Trace) {
        while let Some((connection, incoming)) = self.connections.next_incoming() {
            let Some(open) = self.connections.open.get_mut(&connection) else {
                continue;
            };

            match &incoming {
                Incoming::Bytes(bytes) => open.reader.add(bytes),
                Incoming::Finished => open.reader.finish(),
                Incoming::Broken => {}
            }
            self.read_replies(connection, trace);
            self.connections.acknowledge(connection);

            if let Some(open) = self.connections.open.get(&connection)
                && open.reader.unread_bytes() > MAX_REPLY_BYTES
            {
                self.setup_errors.add_error(format!(
                    "a reply from {} is still incomplete after {MAX_REPLY_BYTES} bytes\n\
                     help: check `client.protocol`, or ask for a smaller reply",
                    open.node
                ));
                self.connections.close(connection);
            }

            let open = self.connections.open.get(&connection);
            let is_useless =
                open.is_some_and(|open| open.waiting.is_empty() && !open.reader.is_reusable());
            if is_useless || !matches!(incoming, Incoming::Bytes(_)) {
                for id in self.connections.close(connection) {
                    self.fail(id, "the connection was closed".to_owned(), false, trace);
                }
            }
        }
    }

    fn read_replies(&mut self, connection: Connection, trace: &mut Trace) {
        while let Some(open) = self.connections.open.get_mut(&connection) {
            let id = open.waiting.front().copied();
            let task = id.and_then(|id| self.tasks.get(&id));
            let is_stream = task.is_some_and(|task| {
                task.plan.stream.is_some()
                    && task.step + 1 == task.plan.steps.len()
                    && !task.awaits_preface
            });

            let Some(reply) = open.reader.next(is_stream) else {
                return;
            };
            let Some(id) = id else {
                return self.handle_extra_reply(connection, &reply);
            };

            if let (Some(messages), Some(status)) = (&mut self.messages, reply.status)
                && let Some(Purpose::Call(call)) = task.map(|task| task.purpose)
            {
                let mut line = format!("call {call} receives from {}: HTTP {status}", open.node);
                if let Some((_, body)) = reply.text.split_once(' ') {
                    line += &format!(" {}", excerpt(body.as_bytes()));
                }
                messages.push(line);
            }

            // A stream keeps its place until the task ends and closes the connection.
            if !is_stream {
                open.waiting.pop_front();
            }
            if self.tasks.contains_key(&id) {
                self.handle_reply(id, reply, None, trace);
            }
        }
    }

    /// Handles an unsolicited reply, such as a greeting or the second line of a long reply.
    fn handle_extra_reply(&mut self, connection: Connection, reply: &Reply) {
        // HTTP and Redis servers may send an error before they close an idle connection.
        if reply.is_error || self.plans.calls.is_empty() {
            return;
        }

        // Other unsolicited replies have probably been attributed to the wrong calls.
        let node = self.connections.open[&connection].node;
        self.setup_errors.add_error(format!(
            "{node} sent more replies than it received requests: `{}`\n\
             help: the built-in clients need exactly one reply for each request, and no greeting. \
             Add `stream` to an operation with several replies, or use a client program",
            shorten(&reply.text)
        ));
    }
}
