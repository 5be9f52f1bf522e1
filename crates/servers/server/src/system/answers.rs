//! Detects calls that the client program has dropped.
//!
//! ```python
//! pool.submit(lambda: answer(call, result=int(reply)))
//! ```
//!
//! If a server replies with something unexpected, the future keeps the exception and the call stays
//! open. That would count as an unknown outcome, so the API spec would never see the wrong reply.
//!
//! A correct program can also leave a call open, for example on a half-open connection after a power
//! failure. It differs in that a connection reset, or the server's restart, ends the call. A call that
//! survives both is undecided, because we cannot tell whether its reply has arrived.

use std::io;

use modelfuzz_core::obligation::Checked;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::SECOND;

use super::{Servers, obligations};
use crate::cluster::Cluster;
use crate::workload::client::{ClientFault, TaskId};

/// The time within which the program must answer a call after a reset, in seconds.
const ANSWER_SECONDS: i64 = 60;

impl Servers {
    /// Checks that the client program has dropped no call in an execution that is over.
    pub(super) fn check_answers(&mut self) -> io::Result<Checked> {
        let clients = &self.cluster.clients;
        let mut calls = clients.open_calls();
        calls.retain(|&call| !obligations::may_block(&self.file, clients.operation_of(call)));
        if calls.is_empty() {
            return Ok(Checked::Held);
        }
        if self.control.is_some() {
            return Ok(Checked::Skipped("a negative control is active".into()));
        }

        // The copy keeps this check out of the execution's output and core dumps.
        let mut copy = self.cluster.copy()?;
        let trace = &mut Trace::new();
        copy.heal(trace);
        calls = reset_until_answered(&mut copy, calls, trace);

        // Some client libraries wait for a connection indefinitely.
        if !calls.is_empty() {
            for id in copy.ids() {
                if copy.is_down(id) {
                    let is_cold = copy.machine(id).role.server.cold_restart;
                    copy.restart(id, &mut self.start.restarts, is_cold, trace)?;
                }
            }
            calls = reset_until_answered(&mut copy, calls, trace);
        }

        let Some(&call) = calls.first() else {
            return Ok(Checked::Held);
        };
        let reason = format!(
            "the client program did not answer a call of `{}`, even {ANSWER_SECONDS} seconds \
             after a connection reset",
            self.cluster.clients.operation_of(call)
        );
        Ok(Checked::Undecided(reason.into()))
    }
}

/// Resets the client program's connections until it has answered these calls. Returns those that stay
/// open.
fn reset_until_answered(
    cluster: &mut Cluster,
    mut calls: Vec<TaskId>,
    trace: &mut Trace,
) -> Vec<TaskId> {
    // Any answer may start a queued call, which can block in turn or take a lock that others need.
    loop {
        let open = cluster.clients.open_calls();
        calls.retain(|call| open.contains(call));
        if calls.is_empty() {
            return calls;
        }

        for id in cluster.ids() {
            cluster.add_client_fault(id, ClientFault::Break, trace);
        }

        let has_answer = |now: &Cluster| open.iter().any(|call| !now.clients.is_open(*call));
        cluster.operate_until(ANSWER_SECONDS * SECOND, has_answer, trace);

        // A server's failure cuts the wait short. It lies beyond the schedule, so it is not reported.
        let was_interrupted = cluster.failure.take().is_some();
        if !was_interrupted && !has_answer(cluster) {
            return calls;
        }
    }
}
