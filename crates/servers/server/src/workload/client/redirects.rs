//! Follows redirects from one server to another.

use std::net::IpAddr;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::node_of;

use super::{Clients, Purpose, TaskId};
use crate::workload::protocol::{self, Redirect};

/// The maximum number of redirects per call. Two servers can redirect to each other for a while.
const MAX_REDIRECTS: usize = 5;

impl Clients {
    /// Sends the request of a task to another server, or ends the task.
    pub(super) fn redirect(
        &mut self,
        id: TaskId,
        redirect: &Redirect,
        error: &str,
        trace: &mut Trace,
    ) {
        let node = self.destination(self.tasks[&id].node, redirect);

        // A later step belongs to the same server as the first step. Bootstrap and status requests are
        // meant for one server.
        let task = self.task_mut(id);
        let may_move = matches!(task.purpose, Purpose::Call(_))
            && task.step == 0
            && task.plan.steps[0].receiver.is_none()
            && task.redirects < MAX_REDIRECTS;
        let Some(node) = node.filter(|_| may_move) else {
            return self.fail(id, error.to_owned(), true, trace);
        };

        task.node = node;
        task.redirects += 1;
        task.request = protocol::redirected(&task.request, redirect);
        self.connections.close_owned(id);
        self.send_to_server(id, node, redirect.preface, trace);
    }

    /// Returns the server to which a redirect from `sender` points, if it accepts clients there.
    fn destination(&self, sender: NodeId, redirect: &Redirect) -> Option<NodeId> {
        let mut nodes = Vec::from_iter((0..self.servers()).map(NodeId));
        nodes.retain(|node| self.saved.port(*node) == redirect.port);

        let host = redirect.host.as_str();
        let address = host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
        if let Some(node) = address
            .and_then(node_of)
            .map(NodeId)
            .or(self.node_named(host))
        {
            return nodes.contains(&node).then_some(node);
        }

        // Redis omits the host if it stays the same.
        let is_shared = matches!(host, "" | "localhost")
            || address.is_some_and(|address| address.is_loopback() || address.is_unspecified());
        match nodes[..] {
            _ if !is_shared => None,
            [only] => Some(only),
            _ => nodes.contains(&sender).then_some(sender),
        }
    }

    fn node_named(&self, host: &str) -> Option<NodeId> {
        (0..self.servers()).map(NodeId).find(|node| {
            let mut names = self.hosts[node.index()].iter();
            names.any(|name| name.eq_ignore_ascii_case(host))
        })
    }
}
