//! Starts the servers and forms the cluster.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::Trace;

use crate::client::Reply;
use crate::cluster::{Cluster, MILLISECOND, Request};
use crate::cluster_file::{ClusterFile, split_request};
use crate::folder::{self, TemporaryFolder};
use crate::frame::Report;
use crate::process::{ControlSocket, Ending, HANG_TIMEOUT, Process};
use crate::sandbox::Sandbox;
use crate::{output, program};

/// The library that is preloaded into each server.
const SHIM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/shim.so"));

/// The maximum time until the cluster answers a request that forms it.
const FORM_TIMEOUT: i64 = 60_000 * MILLISECOND;

/// The maximum size of the memory that a server reserves, in megabytes.
const MAX_MEMORY: u32 = 16_384;

/// The folder of the servers that have not read their data yet.
const FRESH: &str = "fresh";

/// The folder of the cluster from which each execution starts.
pub(crate) const FORMED: &str = "formed";

/// The folder of the current execution.
pub(crate) const RUN: &str = "run";

/// The owner of the first processes and their folders. It removes both when it is dropped.
#[derive(Debug)]
pub(crate) struct Launcher {
    pub control: ControlSocket,
    sandbox: Sandbox,
    children: Vec<Child>,
    root: TemporaryFolder,
    /// The preloaded library has its own folder, because `root` may not allow executable files.
    library: TemporaryFolder,
}

impl Launcher {
    pub(crate) fn new(sandbox: Sandbox) -> io::Result<Launcher> {
        let root = TemporaryFolder::in_memory()?;
        Ok(Launcher {
            control: ControlSocket::bind(root.path().join("control"))?,
            sandbox,
            children: Vec::new(),
            root,
            library: TemporaryFolder::on_disk()?,
        })
    }

    /// Returns the folder with the output of the servers and the folders of all clusters.
    pub(crate) fn root(&self) -> &Path {
        self.root.path()
    }

    /// Returns a message for the user if any process so far was not under control.
    pub(crate) fn check_control(&self, file: &ClusterFile) -> Result<(), String> {
        self.control
            .check(&file.allow, self.sandbox.allows_incomplete)
    }

    /// Starts the program of each node. Returns the processes before they read their data.
    pub(crate) fn launch(&mut self, file: &ClusterFile, nodes: u8) -> Result<Cluster, String> {
        let preload = self.prepare_libraries(file)?;

        let mut processes = Vec::new();
        let mut first_reports = Vec::new();
        for id in (0..nodes).map(NodeId) {
            let program = file.fill_names(&file.command_template(id)[0], id);
            let (process, reports) = self
                .start_node(file, id, &preload)
                .map_err(|error| format!("could not start `{program}`: {error}"))?;
            processes.push(process);
            first_reports.push((id, reports));
        }

        let mut cluster = Cluster::new(processes, self.root().join(FRESH), file.protocol);
        for (id, reports) in first_reports {
            let mut answers = Vec::new();
            for report in reports {
                cluster.handle(id, report, &mut answers, &mut Trace::new());
            }
            // Nobody listens yet. A server that connects learns this before it reads its data.
            if !answers.is_empty() {
                cluster.run(id, &answers, &mut Trace::new());
            }
        }

        cluster.check_running(self.root())?;
        Ok(cluster)
    }

    /// Writes the preloaded library to a file. Returns the value of `LD_PRELOAD`.
    fn prepare_libraries(&self, file: &ClusterFile) -> Result<String, String> {
        let shim = self.library.path().join("shim.so");
        let mut preload = shim.display().to_string();
        if let Err(error) = fs::write(&shim, SHIM).and_then(|()| program::check_library(&shim)) {
            return Err(format!(
                "could not preload {preload}: {error}\nhelp: set TMPDIR to another folder"
            ));
        }

        for probe in &file.probes {
            let probe = file.folder.join(probe);
            program::check_library(&probe)
                .map_err(|error| format!("could not preload {}: {error}", probe.display()))?;
            preload.push_str(&format!(" {}", probe.display()));
        }
        Ok(preload)
    }

    /// Starts the program of a node in the sandbox, and lets it run until it waits.
    fn start_node(
        &mut self,
        file: &ClusterFile,
        id: NodeId,
        preload: &str,
    ) -> io::Result<(Process, Vec<Report>)> {
        let home = folder::home(&self.root().join(FRESH), id);
        let mut writable = self.create_folders(file, id)?;
        writable.push("/dev/null".into());

        let mut environment = BTreeMap::new();
        for (name, value) in &file.environment {
            environment.insert(name.as_str(), file.fill(value, id, &home));
        }

        // The preloaded library writes its own log to this file. Landlock can only allow a file
        // that exists.
        if let Some(log) = environment.get("MF_TRACE") {
            open_to_append(&home.join(log))?;
            writable.push(home.join(log));
        }

        let words = file.command(id, &home);
        let cluster_path = environment.get("PATH").map(String::as_str);
        let program = program::find(&words[0], cluster_path, &home)?;
        program::check(&program, &home)?;

        let output = open_to_append(&output::path(self.root(), id))?;
        let allows_incomplete = u8::from(self.sandbox.allows_incomplete);
        let mut command = Command::new(program);
        command
            .args(&words[1..])
            .current_dir(&home)
            .env_clear()
            .env("PATH", program::PATH)
            .env("TZ", "UTC")
            .env("HOME", &home)
            .envs(environment)
            .env("LD_PRELOAD", preload)
            .env("MF_CONTROL", &self.control.path)
            .env("MF_NODE", (id.index() + 1).to_string())
            .env("MF_MEMORY", MAX_MEMORY.to_string())
            .env("MF_SECONDS", HANG_TIMEOUT.as_secs().to_string())
            .env("MF_ALLOW_INCOMPLETE", allows_incomplete.to_string())
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output)
            // Ctrl-C must not reach the server, because its exit would look like a bug.
            .process_group(0);
        self.sandbox.confine(&mut command, &writable)?;

        self.children.push(command.spawn()?);
        self.await_connection(id)
    }

    /// Creates the folders for all copies of a node, and writes its first files. Returns the
    /// folders.
    fn create_folders(&self, file: &ClusterFile, id: NodeId) -> io::Result<Vec<PathBuf>> {
        // Copies inherit the sandbox of the first process, so their folders must exist before it
        // starts.
        let mut folders = Vec::new();
        for name in [FRESH, FORMED, RUN] {
            let cluster = self.root().join(name);
            folders.extend([folder::home(&cluster, id), folder::synced(&cluster, id)]);
        }
        for folder in &folders {
            fs::create_dir_all(folder)?;
        }

        let fresh = self.root().join(FRESH);
        let home = folder::home(&fresh, id);
        for (name, template) in &file.files {
            let text = file.read_text(template).map_err(io::Error::other)?;
            fs::write(home.join(name), file.fill(&text, id, &home))?;
        }

        // The first files survive a loss of power.
        folder::copy_contents(&home, &folder::synced(&fresh, id))?;

        Ok(folders)
    }

    /// Waits for the first reports of a new process. Fails if the process ends before that.
    fn await_connection(&mut self, id: NodeId) -> io::Result<(Process, Vec<Report>)> {
        let mut ending = Ending::Hang;
        for _ in 0..HANG_TIMEOUT.as_millis() {
            // The status comes first, so that the reports of a process that has ended are still
            // read.
            let status = self.children[id.index()].try_wait()?;

            if self.control.poll(Duration::from_millis(1))? {
                match self.control.accept() {
                    // The process is ending. The loop continues until its status is known.
                    Err(error) if error.kind() == ErrorKind::UnexpectedEof => {}
                    // The process has connected, but it did not wait within the timeout.
                    Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                    result => return result,
                }
            }

            if let Some(status) = status {
                ending = Ending::from_status(status.into_raw());
                break;
            }
        }

        let message = output::describe_ending(self.root(), id, ending);
        Err(io::Error::other(message))
    }
}

impl Drop for Launcher {
    fn drop(&mut self) {
        // A process ends when its connection is closed, unless it is stuck.
        for child in &mut self.children {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

fn open_to_append(path: &Path) -> io::Result<File> {
    File::options().create(true).append(true).open(path)
}

/// Sends the requests that form the cluster, and lets time pass. Returns the events in the output.
pub(crate) fn form(
    cluster: &mut Cluster,
    file: &ClusterFile,
    root: &Path,
) -> Result<Trace, String> {
    let mut trace = Trace::new();
    // The processes have stopped before they read their data. Now they continue.
    for id in cluster.ids() {
        cluster.run(id, &[], &mut trace);
    }

    for request in &file.form {
        let (id, text) = split_request(request)?;
        let text = file.fill(text, id, &cluster.folder);
        cluster.form_reply = None;
        cluster.request(id, &text, Request::Form, &mut trace);

        let has_reply = |cluster: &Cluster| cluster.form_reply.is_some();
        cluster.operate_until(FORM_TIMEOUT, has_reply, &mut trace);
        cluster.check_running(root)?;

        match &cluster.form_reply {
            Some(Reply::Error(error)) => {
                return Err(format!("the request `{request}` failed: {error}"));
            }
            None => return Err(format!("there was no reply to the request `{request}`")),
            Some(_) => {}
        }
    }

    cluster.operate(i64::from(file.settle) * MILLISECOND, &mut trace);
    cluster.check_running(root)?;

    // Without a spec, events only measure coverage, and these events are the same in each
    // execution.
    if cluster.output.is_none() {
        trace.clear();
    }
    Ok(trace)
}
