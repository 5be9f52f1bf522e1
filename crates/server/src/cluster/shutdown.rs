//! Graceful shutdown: SIGTERM, a grace period, and then SIGKILL.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::Trace;
use modelfuzz_loader::protocol::{Command, SECOND};

use super::Cluster;
use super::faults::Crash;

/// The default grace period of Kubernetes.
const GRACE_PERIOD: i64 = 30 * SECOND;

impl Cluster {
    /// Asks a running node to shut down, and lets the cluster work until the node is down.
    pub(crate) fn shut_down(&mut self, id: NodeId, trace: &mut Trace) {
        self.nodes[id.index()].faults.is_terminating = true;
        self.run(id, [Command::Terminate], trace);
        self.operate_until(GRACE_PERIOD, |cluster| !cluster.is_up(id), trace);

        if self.is_up(id) && self.failure.is_none() {
            self.notes.push(format!(
                "{id} was still running {} s after SIGTERM, so it got SIGKILL",
                GRACE_PERIOD / SECOND
            ));
            self.crash(id, Crash::Keep, trace);
        }
    }
}
