//! Detects threads that are still busy-waiting at the end of the stable phase.
//!
//! ```c
//! for (;;)
//!     if (read(client, line, size) > 0) answer(line);
//! ```
//!
//! Such a thread uses a whole core once its client has gone. The other threads keep serving, so no
//! check fails. A correct server may also poll, so the result is a warning and not a failure.

use std::io;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::{Command, Report, SECOND};

use super::Cluster;
use crate::debug::Stack;

/// The time allowed for a thread to leave its loop, in seconds. A stable phase can be very short.
const GRACE_SECONDS: i64 = 5;

/// The state of the busy-wait check across a run.
#[derive(Debug, Default)]
pub(crate) struct SpinCheck {
    /// Whether a thread spins even without faults. Computed on first use.
    polls_by_design: Option<bool>,
    /// Whether the user has been warned. One warning is enough, and the check is slow.
    pub has_warned: bool,
}

impl SpinCheck {
    /// Describes a spinning thread of a cluster whose execution is over. `formed` is the cluster
    /// before the execution.
    pub(crate) fn describe(
        &mut self,
        cluster: &mut Cluster,
        formed: &mut Cluster,
    ) -> io::Result<Option<String>> {
        let suspects = cluster.select_spinning_threads()?;
        if suspects.is_empty() || self.polls_by_design(formed)? {
            return Ok(None);
        }

        let mut later = cluster.copy_after_grace()?;
        let mut remaining = later.select_spinning_threads()?.into_iter();
        let Some((id, _)) = remaining.find(|thread| suspects.contains(thread)) else {
            return Ok(None);
        };

        let process = later.processes.0[id.index()].as_mut();
        let stack = Stack::of_call(process.expect("the node has a thread"));
        Ok(Some(format!(
            "a thread on {id} is still busy-waiting {GRACE_SECONDS} seconds after the stable \
             phase, although none does in an idle cluster. Stack trace: {}",
            stack.lines.join(" <- ")
        )))
    }

    fn polls_by_design(&mut self, formed: &mut Cluster) -> io::Result<bool> {
        if self.polls_by_design.is_none() {
            let threads = formed.copy_after_grace()?.select_spinning_threads()?;
            self.polls_by_design = Some(!threads.is_empty());
        }
        Ok(self.polls_by_design == Some(true))
    }
}

impl Cluster {
    /// Advances time in a copy, so that the check cannot change the result of the execution.
    fn copy_after_grace(&mut self) -> io::Result<Cluster> {
        let mut copy = self.copy()?;
        copy.operate(GRACE_SECONDS * SECOND, &mut Trace::new());
        Ok(copy)
    }

    /// Selects a spinning thread on each server that has one. Returns the nodes and the thread IDs.
    fn select_spinning_threads(&mut self) -> io::Result<Vec<(NodeId, u32)>> {
        let mut threads = Vec::new();
        for id in self.ids() {
            let Some(process) = &mut self.processes.0[id.index()] else {
                continue;
            };
            match process.run(&[Command::SelectSpinning])?.pop() {
                Some(Report::Selected { pid }) => threads.extend(pid.map(|thread| (id, thread))),
                _ => return Err(io::Error::other("its process did not select a thread")),
            }
        }
        Ok(threads)
    }
}
