//! Examines a server that has ended by itself, and dumps the nodes for a debugger.

use std::cell::RefCell;
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::rc::Rc;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_loader::protocol::{Command, Ending, Report};

use super::Cluster;
use crate::cluster::faults::Crash;
use crate::debug::{self, Stack};
use crate::process::Process;

/// The first server of an execution that has ended by itself.
#[derive(Clone, Debug)]
pub(super) struct Failed {
    id: NodeId,
    ending: Ending,
    process: Rc<RefCell<Process>>,
}

impl Cluster {
    /// Stops a node whose program has ended although no fault explains this.
    pub(super) fn fail(&mut self, id: NodeId, ending: Ending) {
        // A server is not to blame if the user has replaced its program.
        self.setup_errors.used_files.look_for_changes();

        if Some(id) == self.client_program() {
            let message = self.describe_ending("the client program", id, ending);
            self.setup_errors.add_error(format!(
                "{message}\n\
                 help: this is no bug of the servers. The program in `client` must handle all errors \
                 of its library, and wait for the next line of its standard input"
            ));
        } else if self.failure.is_none() {
            self.failure = Some(self.describe_ending("a server", id, ending));
            if let Some(process) = self.stop(id, Crash::Keep) {
                self.keep_failed(id, ending, process);
            }
            return;
        }
        self.stop(id, Crash::Keep);
    }

    /// Returns the end of a message about a request to a server that has got no reply.
    pub(crate) fn advise_on_silence(&self, server: NodeId) -> String {
        match self.client_program() {
            Some(program) => format!(
                "help: the program in `client` must answer each line of its standard input with a \
                 line such as {{\"id\": 1, \"result\": null}}, and then flush its standard output{}",
                self.output.last_lines(program)
            ),
            None => format!(
                "help: check the request and `protocol`{}",
                self.output.last_lines(server)
            ),
        }
    }

    fn describe_ending(&mut self, subject: &str, id: NodeId, ending: Ending) -> String {
        let process = self.processes.0[id.index()].as_mut();
        let stack = Stack::of(
            process.expect("the process has just reported its end"),
            ending,
        );
        self.output.describe_ending(subject, id, ending, &stack)
    }

    fn keep_failed(&mut self, id: NodeId, ending: Ending, mut process: Process) {
        // The stacks that Go and the JVM print differ between executions. So they are only output
        // for the user, and neither events nor a part of the failure.
        if let (Ending::Hang, Some(recorded)) = (ending, &mut self.output.recorded) {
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

    /// Creates a folder with the files of each node and a core file for each process. Returns the
    /// commands for gdb, or a message for the user.
    pub(crate) fn dump(&mut self, folder: &Path) -> Result<Vec<Vec<String>>, String> {
        DirBuilder::new()
            .mode(0o700)
            .create(folder)
            .map_err(|error| {
                format!("could not create the folder {}: {error}", folder.display())
            })?;

        let mut commands = Vec::new();
        for id in self.ids().chain(self.client_program()) {
            let path = if id.0 < self.size {
                folder.join(id.to_string())
            } else {
                folder.join("client")
            };

            let command = self.dump_node(id, &path);
            commands.extend(
                command.map_err(|error| format!("could not write {}: {error}", path.display()))?,
            );
        }
        Ok(commands)
    }

    fn dump_node(&mut self, id: NodeId, path: &Path) -> io::Result<Option<Vec<String>>> {
        let disk = self.disk(id)?;
        debug::write_folders(&disk, path)?;

        match (&mut self.processes.0[id.index()], &self.failed) {
            (Some(process), _) => debug::write_core(process, None, path).map(Some),
            (None, Some(failed)) if failed.id == id => {
                debug::write_core(&mut failed.process.borrow_mut(), Some(failed.ending), path)
                    .map(Some)
            }
            (None, _) => Ok(None),
        }
    }
}
