//! Graceful shutdown: SIGTERM, a grace period, and then SIGKILL.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::{Command, Ending, SECOND};

use super::Cluster;
use super::faults::Crash;
use crate::debug::exit_signature;

/// The default grace period of Kubernetes.
const GRACE_PERIOD: i64 = 30 * SECOND;

/// The signals that may end a process in a shutdown. Redis ends its children with SIGUSR1, and in `server | logger`,
/// the logger may exit first.
const ORDERLY_SIGNALS: [i32; 7] = [
    libc::SIGTERM,
    libc::SIGKILL,
    libc::SIGINT,
    libc::SIGHUP,
    libc::SIGUSR1,
    libc::SIGUSR2,
    libc::SIGPIPE,
];

impl Cluster {
    /// Asks a running node to shut down, and runs the cluster until the node is down.
    pub(crate) fn shut_down(&mut self, id: NodeId, trace: &mut Trace) {
        self.nodes[id.index()].faults.is_terminating = true;
        self.run(id, [Command::Terminate], trace);
        self.operate_until(GRACE_PERIOD, |cluster| !cluster.is_up(id), trace);

        if self.is_up(id) && self.failure.is_none() {
            self.notes.push(format!(
                "{id} was still running {} s after SIGTERM, so it was sent SIGKILL",
                GRACE_PERIOD / SECOND
            ));
            self.crash(id, Crash::Keep, trace);
        }
    }

    /// Returns whether an exit is a response to SIGTERM, rather than a crash.
    pub(super) fn completes_shutdown(&self, id: NodeId, ending: Ending) -> bool {
        if !self.nodes[id.index()].faults.is_terminating {
            return false;
        }

        match ending {
            // Many servers exit with 1 on purpose, so only the output tells this from a crash.
            Ending::Exit { code: 1 | 2 } => {
                let printed = self.output.text_of_process(id);
                !exit_signature::is_uncaught_error(&Vec::from_iter(printed.lines()))
            }
            Ending::Exit { .. } => true,
            Ending::Signal { signal } => ORDERLY_SIGNALS.contains(&signal.cast_signed()),
            Ending::Hang | Ending::Crash => false,
        }
    }
}
