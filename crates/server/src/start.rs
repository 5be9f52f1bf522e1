//! Starts the servers and forms the cluster.

use std::collections::BTreeMap;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::Trace;
use modelfuzz_loader::disk::Disk;
use modelfuzz_loader::protocol::{Command, Ending, Launch, MILLISECOND, Report, SECOND, START};
use modelfuzz_validate::EventReader;

use crate::client::Reply;
use crate::cluster::{Cluster, Request};
use crate::cluster_file::{ClusterFile, port, split_request};
use crate::debug::Stack;
use crate::output::Output;
use crate::problems::{Problems, describe_lost_control};
use crate::process::Loader;
use crate::restart::Restarts;
use crate::{files, launch};

/// The maximum time that a step of the formation, or the command `setup`, may take.
const TIMEOUT: i64 = 60 * SECOND;

/// The time before a request that has failed is sent to the client program again.
const RETRY_DELAY: i64 = 500 * MILLISECOND;

/// The state from which executions and restarted nodes are copied.
#[derive(Debug)]
pub(crate) struct Start {
    /// The cluster in which each execution starts.
    pub formed: Cluster,
    /// The events that led to `formed`.
    pub events: Trace,
    pub restarts: Restarts,
}

/// Starts the servers and forms the cluster. Returns a message for the user if this fails.
pub(crate) fn start(
    file: &ClusterFile,
    nodes: u8,
    reader: Option<EventReader>,
    problems: &Problems,
) -> Result<Start, String> {
    let loader = Loader::new(problems.used_files.clone())
        .map_err(|error| format!("could not prepare the loader: {error}"))?;

    // All programs are checked before the first one starts.
    let mut launches = BTreeMap::new();
    for id in (0..nodes).map(NodeId) {
        launches.insert(
            (id, false),
            launch::describe(file, nodes, id, file.command(id))?,
        );
        if !file.upgrade.is_empty() {
            launches.insert(
                (id, true),
                launch::describe(file, nodes, id, &file.upgrade)?,
            );
        }
    }

    let mut first = Vec::new();
    for id in (0..nodes).map(NodeId) {
        let mut disk = files::first_disk(file, id)?;
        if !file.setup.is_empty() {
            let setup = Launch {
                disk,
                probes: Vec::new(),
                ..launch::describe(file, nodes, id, &file.setup)?
            };
            disk = run_setup(&loader, setup, problems)?;
        }
        first.push(Launch {
            disk,
            ..launches[&(id, false)].clone()
        });
    }
    if !file.client.is_empty() {
        let id = NodeId(nodes);
        first.push(Launch {
            disk: files::first_disk(file, id)?,
            ..launch::describe(file, nodes, id, &file.client)?
        });
    }

    let output = Output::new(nodes, reader, file.messages);
    let mut formed = Cluster::new(nodes, file.protocol, output, problems.clone());
    let mut events = Trace::new();
    formed
        .start(&loader, first, &mut events)
        .map_err(describe_lost_control)?;
    form(&mut formed, file, &mut events)?;

    // The formation is not a part of an execution. Without a spec, its events only measure
    // coverage, and they are the same in each execution.
    formed.runs = 0;
    formed.output.forget();
    if !formed.output.has_events() {
        events.clear();
    }

    for ((id, _), launch) in &mut launches {
        launch.disk = formed.disk(*id).map_err(describe_lost_control)?;
        launch.now = formed.nodes[id.index()].clock();
    }

    // The files of the upgrade must be known from the start, so that a change of them is noticed.
    let mut restarts = Restarts::new(loader, launches, file.restart_from_start);
    if !file.upgrade.is_empty() {
        let disk = formed.disk(NodeId(0)).map_err(describe_lost_control)?;
        restarts
            .copy(NodeId(0), true, 0, &disk)
            .map_err(describe_lost_control)?;
    }
    Ok(Start {
        formed,
        events,
        restarts,
    })
}

/// Runs the command `setup` of a node until it ends. Returns the disk.
fn run_setup(loader: &Loader, mut launch: Launch, problems: &Problems) -> Result<Disk, String> {
    let id = NodeId(launch.node);
    launch.seed += 1 << 32;
    let mut output = Output::new(id.0 + 1, None, None);
    let (mut process, mut reports) = loader.start(launch).map_err(describe_lost_control)?;

    loop {
        let mut commands = Vec::new();
        for report in reports {
            match report {
                Report::Prints { bytes } => output.print(id, &bytes, &mut Trace::new()),
                Report::CannotStart { message } => return Err(message),
                Report::Unsupported { what } => problems.add_unsupported(what),
                Report::Connects { connection, .. } => {
                    commands.push(Command::Refused { connection })
                }
                Report::Waits {
                    until: Some(now), ..
                } if now < START + TIMEOUT => commands.push(Command::Time { now }),
                Report::Ended {
                    ending: Ending::Exit { code: 0 },
                    ..
                } => {
                    let mut disk = process.disk().map_err(describe_lost_control)?;
                    disk.finish_setup();
                    return Ok(disk);
                }
                Report::Ended { ending, .. } => {
                    let stack = Stack::of(&mut process, ending);
                    return Err(output.describe_ending("the command `setup`", id, ending, &stack));
                }
                _ => {}
            }
        }

        if commands.is_empty() {
            return Err(format!(
                "the command `setup` of {id} does not end within {} seconds\n\
                 help: the command runs alone, so it cannot wait for other nodes{}",
                TIMEOUT / SECOND,
                output.last_lines(id)
            ));
        }
        reports = process.run(&commands).map_err(describe_lost_control)?;
    }
}

/// Sends the requests that form the cluster, and lets time pass.
fn form(cluster: &mut Cluster, file: &ClusterFile, trace: &mut Trace) -> Result<(), String> {
    for request in &file.form {
        let (id, text) = split_request(request)?;
        await_listener(cluster, id, trace)?;

        let text = file.fill(text, id);
        let mut reply = ask(cluster, id, &text, trace)?;

        // A client program reports errors while the cluster has no leader yet.
        let attempts = if file.client.is_empty() {
            0
        } else {
            TIMEOUT / RETRY_DELAY
        };
        for _ in 0..attempts {
            if !matches!(reply, Some(Reply::Error(_))) {
                break;
            }
            cluster.operate(RETRY_DELAY, trace);
            reply = ask(cluster, id, &text, trace)?;
        }

        let lines = cluster.output.last_lines(id);
        match reply {
            Some(Reply::Error(error)) => {
                return Err(format!("the request `{request}` failed: {error}{lines}"));
            }
            None => {
                return Err(format!(
                    "there was no reply to the request `{request}`{lines}"
                ));
            }
            Some(_) => {}
        }
    }

    cluster.operate(i64::from(file.settle) * MILLISECOND, trace);
    for request in &file.start {
        await_listener(cluster, split_request(request)?.0, trace)?;
    }
    cluster.check_running()
}

/// Lets the cluster work until a server accepts requests.
fn await_listener(cluster: &mut Cluster, id: NodeId, trace: &mut Trace) -> Result<(), String> {
    cluster.operate_until(TIMEOUT, |cluster| cluster.accepts_clients(id), trace);
    cluster.check_running()?;
    if cluster.accepts_clients(id) {
        return Ok(());
    }

    Err(format!(
        "{id} accepts no requests within {} seconds\n\
         help: the server must listen on `{{port}}`, which is {} for {id}. A client program must \
         listen on its own `{{port}}`{}",
        TIMEOUT / SECOND,
        port(id),
        cluster.output.last_lines(id)
    ))
}

/// Sends a request, and lets the cluster work until the reply comes.
fn ask(
    cluster: &mut Cluster,
    id: NodeId,
    text: &str,
    trace: &mut Trace,
) -> Result<Option<Reply>, String> {
    cluster.form_reply = None;
    cluster.request(id, text, Request::Form, trace);
    cluster.operate_until(TIMEOUT, |cluster| cluster.form_reply.is_some(), trace);

    cluster.check_running()?;
    Ok(cluster.form_reply.take())
}
