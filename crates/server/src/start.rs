//! Starts the servers and forms the cluster.

use std::fs;
use std::io;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::process::Child;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::Trace;

use crate::client::Reply;
use crate::cluster::{Cluster, Door, MILLISECOND, Request};
use crate::cluster_file::ClusterFile;
use crate::output;
use crate::process::{self, Launch, Process};

/// The library that is preloaded into each server.
const SHIM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/shim.so"));

/// The maximum time until the cluster answers a request that forms it, in milliseconds.
const FORMING: i64 = 60_000;

/// The maximum time until a new process waits for the first time, in milliseconds.
const START_UP: usize = 20_000;

/// Starts the program of each node. Returns the processes before they read their data.
pub fn launch(
    file: &ClusterFile,
    nodes: usize,
    folder: &Path,
    library: &Path,
) -> Result<(Cluster, Door, Vec<Child>), String> {
    let failed = |what: &str, error: io::Error| format!("could not {what}: {error}");
    let library = library.join("shim.so");
    fs::write(&library, SHIM)
        .map_err(|error| failed("write the library for the servers", error))?;
    let probes = file.probes.iter().map(|probe| file.folder.join(probe));
    let preload: Vec<String> = std::iter::once(library)
        .chain(probes)
        .map(|path| path.to_string_lossy().into_owned())
        .collect();
    let path = folder.join("control");
    let listener = UnixListener::bind(&path).map_err(|error| failed("create a socket", error))?;
    let door = Door { listener, path };
    let (mut children, mut processes) = (Vec::new(), Vec::new());
    for node in 0..nodes {
        let home = folder.join("fresh").join(format!("n{}", node + 1));
        write_files(file, node, &home)
            .map_err(|error| failed("write the files of a server", error))?;
        let command = file.command(node, &home);
        let launch = Launch {
            command: &command,
            environment: &file
                .environment
                .iter()
                .map(|(name, value)| (name.clone(), file.fill(value, node, &home)))
                .collect::<Vec<_>>(),
            node: node + 1,
            folder: &home,
            output: &output::path(folder, node),
            preload: &preload.join(" "),
            socket: &door.path,
        };
        let program = command.first().cloned().unwrap_or_default();
        let child = launch
            .spawn()
            .map_err(|error| failed(&format!("start `{program}`"), error))?;
        children.push(child);
        processes.push(first_report(&door, &mut children, folder, node)?);
    }
    let mut cluster = Cluster::new(Vec::new(), folder.join("fresh"), file.protocol);
    let (processes, reports): (Vec<Process>, Vec<_>) = processes.into_iter().unzip();
    cluster.nodes = Cluster::new(processes, PathBuf::new(), file.protocol).nodes;
    for (node, reports) in reports.into_iter().enumerate() {
        let id = NodeId(u8::try_from(node).unwrap_or(u8::MAX));
        let mut answers = Vec::new();
        for report in reports {
            cluster.handle(id, report, &mut answers, &mut Trace::new());
        }
        // Nobody listens yet, so a server that connects at its start learns this before it reads its data.
        if !answers.is_empty() {
            cluster.run(id, &answers, &mut Trace::new());
        }
    }
    Ok((cluster, door, children))
}

/// Writes the files of a node into its folder, and into the folder with the files that survive a power failure.
fn write_files(file: &ClusterFile, node: usize, home: &Path) -> io::Result<()> {
    for folder in [home, &home.with_extension("synced")] {
        fs::create_dir_all(folder)?;
        for (name, template) in &file.files {
            let text = fs::read_to_string(file.folder.join(template))?;
            fs::write(folder.join(name), file.fill(&text, node, home))?;
        }
    }
    Ok(())
}

/// Waits until a new process connects. Returns an error if the process ends before that.
fn first_report(
    door: &Door,
    children: &mut [Child],
    folder: &Path,
    node: usize,
) -> Result<(Process, Vec<crate::frame::Report>), String> {
    let id = NodeId(u8::try_from(node).unwrap_or(u8::MAX));
    let failed = |error: io::Error| format!("could not talk to server {id}: {error}");
    door.listener.set_nonblocking(true).map_err(failed)?;
    for _ in 0..START_UP {
        match Process::accept(&door.listener) {
            Ok((_, process, reports)) => {
                door.listener.set_nonblocking(false).map_err(failed)?;
                return Ok((process, reports));
            }
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::WouldBlock | io::ErrorKind::UnexpectedEof
                ) => {}
            Err(error) => return Err(failed(error)),
        }
        let status = children
            .get_mut(node)
            .map(Child::try_wait)
            .transpose()
            .map_err(failed)?
            .flatten();
        if let Some(status) = status {
            let ending =
                process::describe_status(std::os::unix::process::ExitStatusExt::into_raw(status));
            return Err(output::describe_ending(folder, id, &ending));
        }
        std::thread::sleep(std::time::Duration::from_millis(1));
    }
    let _ = children.get_mut(node).map(Child::kill);
    Err(output::describe_ending(
        folder,
        id,
        &format!(
            "did not wait for anything within {} seconds",
            START_UP / 1000
        ),
    ))
}

/// Sends the requests that form the cluster, and then lets time pass. Returns the events in the output of the servers.
pub fn form(cluster: &mut Cluster, file: &ClusterFile, folder: &Path) -> Result<Trace, String> {
    let mut events = Trace::new();
    let trace = &mut events;
    let is_cut = |_, _| false;
    let nodes = cluster.nodes.len();
    for id in (0..nodes).map(|node| NodeId(u8::try_from(node).unwrap_or(u8::MAX))) {
        cluster.run(id, &[], trace);
    }
    for request in &file.form {
        let (node, text) = file.split_request(request)?;
        if node >= nodes {
            return Err(format!(
                "invalid request `{request}` in `form`: the cluster has {nodes} nodes"
            ));
        }
        cluster.formed = None;
        let id = NodeId(u8::try_from(node).unwrap_or(u8::MAX));
        cluster.request(
            id,
            &file.fill(text, node, &cluster.folder.clone()),
            Request::Form,
            trace,
        );
        let is_done = |cluster: &Cluster| cluster.formed.is_some() || cluster.ended.is_some();
        cluster.operate(FORMING * MILLISECOND, is_cut, is_done, trace);
        match (&cluster.formed, &cluster.ended) {
            (_, Some((id, ending))) => return Err(output::describe_ending(folder, *id, ending)),
            (Some(Reply::Error(error)), _) => {
                return Err(format!("the request `{request}` failed: {error}"));
            }
            (None, _) => return Err(format!("there was no reply to the request `{request}`")),
            _ => {}
        }
    }
    cluster.operate(
        i64::from(file.settle) * MILLISECOND,
        is_cut,
        |cluster| cluster.ended.is_some(),
        trace,
    );
    match &cluster.ended {
        Some((id, ending)) => Err(output::describe_ending(folder, *id, ending)),
        None if cluster.output.is_none() => Ok(Trace::new()),
        None => Ok(events),
    }
}

/// Reports calls of the servers that modelfuzz does not control, because executions may not be reproducible.
pub fn check_control(file: &ClusterFile, cluster: &Cluster) -> Result<(), String> {
    let calls: Vec<&str> = cluster.uncontrolled.iter().map(String::as_str).collect();
    let calls: Vec<&str> = calls
        .into_iter()
        .filter(|call| !file.allow.iter().any(|allowed| allowed == call))
        .collect();
    if calls.is_empty() {
        return Ok(());
    }
    Err(format!(
        "the servers do something that modelfuzz does not control: {}\n\
         help: if it has no influence on the servers, add it to `allow` in the cluster file",
        calls.join(", ")
    ))
}
