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

        let round = self.file.round();
        let errors = match self.find_serving_node(&mut cluster, call) {
            Some(node) => HealthyErrors {
                fails_at_first: false,
                on_repetition: call_and_wait(&mut cluster, node, call, round)
                    .err()
                    .flatten(),
                is_served_by_all: self.called_nodes.iter().all(|&node| {
                    cluster.is_absent(node)
                        || call_and_wait(&mut cluster, node, call, round).is_ok()
                }),
            },
            None => HealthyErrors {
                fails_at_first: true,
                ..HealthyErrors::default()
            },
        };

        self.start.healthy_errors.push((call, errors.clone()));
        Ok(errors)
    }

    /// An operation that the API spec does not check may be a failover or a membership change.
    pub(super) fn may_roles_have_changed(&self) -> bool {
        let plans = &self.file.plans.calls;
        let mut called = self.cluster.clients.called_operations();
        let is_administered =
            called.any(|name| plans.iter().any(|it| it.name == name && it.check.is_off));

        let mut nodes = self.cluster.ids();
        is_administered
            || !self.cluster.damaged_nodes().is_empty()
            || nodes.any(|id| self.file.allows_silence(&obligations::availability(id)))
    }

    /// Makes the call on one node after the other, until it succeeds.
    fn find_serving_node(&self, cluster: &mut Cluster, call: Call) -> Option<NodeId> {
        let round = self.file.round();
        for _ in 0..HEALTHY_ATTEMPTS {
            for &node in &self.called_nodes {
                if cluster.accepts_clients(node)
                    && call_and_wait(cluster, node, call, round).is_ok()
                {
                    return Some(node);
                }
            }
            cluster.operate(round, &mut Trace::new());
        }
        None
    }
}

/// Makes a call, and waits up to `timeout` nanoseconds. The error is `None` if there was no reply.
pub(super) fn call_and_wait(
    cluster: &mut Cluster,
    node: NodeId,
    call: Call,
    timeout: i64,
) -> Result<(), Option<String>> {
    let trace = &mut Trace::new();
    let task = cluster.clients.next_task();
    let number = cluster.clients.call(node, call, trace).ok_or(None)?.number;

    cluster.serve_clients(trace);
    cluster.operate_until(timeout, |now| !now.clients.is_waiting(task), trace);

    for event in trace.iter() {
        if event.field("call") != Some(&Value::Int(number.into())) {
            continue;
        }
        if event.name == "observe Returned" {
            return Ok(());
        }
        if let Some(Value::Str(error)) = event.field("error") {
            return Err(Some(error.to_string()));
        }
    }
    Err(None)
}
