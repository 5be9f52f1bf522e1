//! Finds out which errors a call gets without any fault, so that the stable phase does not blame them.

use std::io;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Call;
use modelfuzz_core::system::HealthyErrors;
use modelfuzz_core::trace::{Trace, Value};

use super::{Servers, obligations};
use crate::cluster::Cluster;

/// How often a healthy node is asked, since it may still be electing a leader.
pub(super) const HEALTHY_ATTEMPTS: usize = 3;

impl Servers {
    /// Makes a call repeatedly in a cluster that has just been formed.
    pub(super) fn errors_when_healthy(&mut self, call: Call) -> io::Result<HealthyErrors> {
        let mut tried = self.start.healthy_errors.iter();
        if let Some((_, errors)) = tried.find(|(known, _)| *known == call) {
            return Ok(errors.clone());
        }

        let mut cluster = self.start.formed.copy()?;
        cluster.send_start_requests(&mut Trace::new());

        let mut errors = HealthyErrors::default();
        match self.find_serving_node(&mut cluster, call, &mut errors.expected) {
            Some(node) => self.repeat_call(&mut cluster, node, call, &mut errors),
            None => errors.fails_at_first = true,
        }

        self.start.healthy_errors.push((call, errors.clone()));
        Ok(errors)
    }

    /// Returns whether a node is damaged, or may stay silent.
    pub(super) fn has_exempt_node(&self) -> bool {
        let mut nodes = self.cluster.ids();
        !self.cluster.damaged_nodes().is_empty()
            || nodes.any(|id| self.file.allows_silence(&obligations::availability(id)))
    }

    /// Makes the call on one node after the other, until it succeeds. If an expected error remains the best reply,
    /// this returns a node that gives one, and adds all such errors to `expected`.
    fn find_serving_node(
        &self,
        cluster: &mut Cluster,
        call: Call,
        expected: &mut Vec<String>,
    ) -> Option<NodeId> {
        let round = self.file.round();
        let mut best = Vec::new();

        for _ in 0..HEALTHY_ATTEMPTS {
            best.clear();
            for &node in &self.called_nodes {
                if !cluster.accepts_clients(node) {
                    continue;
                }

                match call_and_wait(cluster, node, call, round) {
                    Response::Success => return Some(node),
                    Response::ExpectedError(error) => best.push((node, error)),
                    Response::Error(_) | Response::None => {}
                }
            }
            cluster.operate(round, &mut Trace::new());
        }

        expected.extend(best.iter().map(|(_, error)| error.clone()));
        best.first().map(|(node, _)| *node)
    }

    /// Repeats a call on the node that has just served it, and then on every node.
    fn repeat_call(
        &self,
        cluster: &mut Cluster,
        node: NodeId,
        call: Call,
        errors: &mut HealthyErrors,
    ) {
        let round = self.file.round();
        match call_and_wait(cluster, node, call, round) {
            Response::ExpectedError(error) => errors.expected.push(error),
            Response::Error(error) => errors.on_repetition = Some(error),
            Response::Success | Response::None => {}
        }

        errors.is_served_by_all = self.called_nodes.iter().all(|&node| {
            cluster.is_absent(node)
                || match call_and_wait(cluster, node, call, round) {
                    Response::Success => true,
                    Response::ExpectedError(error) => errors.expects(&error),
                    Response::Error(_) | Response::None => false,
                }
        });
    }
}

/// How a call has ended.
#[derive(Debug)]
pub(super) enum Response {
    Success,
    /// An error that `expected_errors` turns into a result.
    ExpectedError(String),
    Error(String),
    None,
}

/// Makes a call, and waits up to `timeout` nanoseconds.
pub(super) fn call_and_wait(
    cluster: &mut Cluster,
    node: NodeId,
    call: Call,
    timeout: i64,
) -> Response {
    let trace = &mut Trace::new();
    let task = cluster.clients.next_task();
    let Some(Call { number, .. }) = cluster.clients.call(node, call, trace) else {
        return Response::None;
    };

    cluster.serve_clients(trace);
    cluster.operate_until(timeout, |now| !now.clients.is_waiting(task), trace);

    for event in trace.iter() {
        if event.field("call") != Some(&Value::Int(number.into())) {
            continue;
        }
        if event.name == "observe Returned" {
            let error = cluster.clients.expected_errors.get(&number.into());
            return error
                .cloned()
                .map_or(Response::Success, Response::ExpectedError);
        }
        if let Some(Value::Str(error)) = event.field("error") {
            return Response::Error(error.to_string());
        }
    }
    Response::None
}
