//! Diagnoses a server that exited unexpectedly or reported a crash, and writes core dumps.

use std::cell::RefCell;
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::{Command, Ending, GRACE, MILLISECOND, Report};

use super::Cluster;
use crate::cluster::faults::Crash;
use crate::debug::{self, Stack};
use crate::process::Process;
use crate::workload::Transport;

/// How many times a server is resumed to finish its crash report. Go sleeps several times between
/// the message and the stack trace.
const REPORT_RUNS: i64 = 20;

/// The time between these runs.
const REPORT_INTERVAL: i64 = 5 * MILLISECOND;

/// The first server in an execution to exit unexpectedly or report a crash.
#[derive(Clone, Debug)]
pub(super) struct Failed {
    id: NodeId,
    /// How the process terminated, or `None` if it kept running after its report.
    ending: Option<Ending>,
    process: Rc<RefCell<Process>>,
}

impl Cluster {
    /// Stops a node whose program terminated with no fault to explain it.
    pub(super) fn fail(&mut self, id: NodeId, ending: Ending) {
        // A server is not to blame if the user has replaced its program.
        self.setup_errors.used_files.look_for_changes();

        if Some(id) == self.client_program() {
            let message = self.describe_ending("the client program", id, ending);
            self.setup_errors.add_error(format!(
                "{message}\n\
                 help: this is not a bug in the servers. The client program must handle every \
                 error from its library, and keep reading its standard input"
            ));
        } else if self.failure.is_none() {
            if matches!(ending, Ending::Exit { code: 0 }) {
                self.setup_errors.note_clean_exit(id);
            }

            let advice = self.nodes[id.index()].faults.advise_on_late_exit(ending);
            self.failure = Some(self.describe_ending("a server", id, ending) + &advice);
            return self.keep_failed(id, Some(ending));
        }
        self.stop(id, Crash::Keep);
    }

    /// Keeps the cluster running while a thread is overdue. The thread counts as hung only if no
    /// message from another node breaks its loop.
    pub(crate) fn await_overdue_thread(&mut self, trace: &mut Trace) {
        if self.has_overdue_thread {
            self.network.heal();
            self.operate(2 * GRACE, trace);
            self.has_overdue_thread = false;
        }
    }

    /// Runs a crashing server alone for a moment, so that the signature does not depend on the
    /// schedule. Returns how the process terminated, if it did.
    pub(super) fn await_end_of_report(&mut self, id: NodeId) -> Option<Ending> {
        let start = self.now;

        for run in 1..=REPORT_RUNS {
            let now = start + run * REPORT_INTERVAL;
            let commands = [
                Command::EndPauses,
                Command::RepairDisk,
                Command::Time { now },
            ];

            // Any error will resurface with the next command.
            let process = self.processes.0[id.index()].as_mut()?;
            for report in process.run(&commands).ok()? {
                match report {
                    Report::Prints { bytes } => self.output.print(id, &bytes, &mut Trace::new()),
                    Report::Redirects { bytes } => self.output.watch_redirected(id, &bytes),
                    Report::Ended { ending, .. } => return Some(ending),
                    _ => {}
                }
            }
        }
        None
    }

    /// Stops a server that has reported a crash. Its process may still be running.
    pub(super) fn fail_with_report(&mut self, id: NodeId, ending: Option<Ending>) {
        self.setup_errors.used_files.look_for_changes();
        self.output.finish_line(id);
        if self.failure.is_some() {
            self.stop(id, Crash::Keep);
            return;
        }

        let stack = ending.map(|ending| self.stack(id, ending));
        let stack = stack.unwrap_or_default();
        self.failure = Some(self.output.describe_crash_report(id, &stack));
        self.keep_failed(id, ending);
    }

    /// Returns the help text for an unanswered request.
    pub(crate) fn advise_on_silence(&self, server: NodeId) -> String {
        match self
            .client_program()
            .filter(|_| self.clients.plans.uses(Transport::Program))
        {
            Some(program) => format!(
                "help: the client program must answer each line of its standard input with a \
                 line such as {{\"id\": 1, \"result\": null}}, and then flush its standard output{}",
                self.output.last_lines(program)
            ),
            None => format!(
                "help: check the request and `client.protocol`{}",
                self.output.last_lines(server)
            ),
        }
    }

    /// Returns the server that has failed by terminating, if any.
    pub(super) fn unexpected_exit(&self) -> Option<(NodeId, Ending)> {
        let failed = self.failed.as_ref()?;
        Some((failed.id, failed.ending?))
    }

    pub(super) fn describe_ending(&mut self, subject: &str, id: NodeId, ending: Ending) -> String {
        let stack = self.stack(id, ending);
        self.output.describe_ending(subject, id, ending, &stack)
    }

    fn stack(&mut self, id: NodeId, ending: Ending) -> Stack {
        let process = self.processes.0[id.index()].as_mut();
        Stack::of(
            process.expect("the process has just reported its end"),
            ending,
        )
    }

    /// Stops the failed server, keeping its process for a core dump.
    fn keep_failed(&mut self, id: NodeId, ending: Option<Ending>) {
        let Some(mut process) = self.stop(id, Crash::Keep) else {
            return;
        };

        // Go and JVM stack traces differ between executions, so they are shown to the user but are
        // not part of the events or the failure.
        if let (Some(Ending::Hang), Some(recorded)) = (ending, &mut self.output.recorded) {
            for report in process.run(&[Command::Quit]).unwrap_or_default() {
                if let Report::Prints { bytes } = report {
                    recorded.push((id, bytes));
                }
            }
        }

        let process = Rc::new(RefCell::new(process));
        self.failed = Some(Failed {
            id,
            ending,
            process,
        });
    }

    /// Creates a directory with every node's files and a core dump of every process. Returns the
    /// gdb commands that open them.
    pub(crate) fn dump(&mut self, directory: &Path) -> Result<Vec<Vec<String>>, String> {
        DirBuilder::new()
            .mode(0o700)
            .create(directory)
            .map_err(|error| {
                format!(
                    "could not create the directory {}: {error}",
                    directory.display()
                )
            })?;

        let mut commands = Vec::new();
        for id in self.ids().chain(self.client_program()) {
            let path = if id.0 < self.size {
                directory.join(id.to_string())
            } else {
                directory.join("client")
            };

            let command = self.dump_node(id, &path);
            commands.extend(
                command.map_err(|error| format!("could not write {}: {error}", path.display()))?,
            );
        }
        Ok(commands)
    }

    fn dump_node(&mut self, id: NodeId, path: &Path) -> io::Result<Vec<Vec<String>>> {
        let disk = self.disk(id)?;
        debug::write_directories(&disk, path)?;

        match (&mut self.processes.0[id.index()], &self.failed) {
            (Some(process), _) => debug::write_cores(process, None, path),
            (None, Some(failed)) if failed.id == id => {
                debug::write_cores(&mut failed.process.borrow_mut(), failed.ending, path)
            }
            (None, _) => Ok(Vec::new()),
        }
    }
}
