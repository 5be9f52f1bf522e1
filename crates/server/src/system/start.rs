//! Starts the servers and forms the cluster.

use std::collections::BTreeMap;
use std::rc::Rc;

use modelfuzz_core::assertion;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::disk::Disk;
use modelfuzz_loader::protocol::{Breakpoints, Command, Ending, Launch, Report, SECOND, START};
use modelfuzz_tla::Spec;
use modelfuzz_tla::loader::Memory;
use modelfuzz_validate::EventReader;

use crate::cluster::Cluster;
use crate::cluster::missing_features::MissingFeatures;
use crate::cluster::output::Output;
use crate::cluster::setup_errors::{SetupErrors, describe_lost_control};
use crate::config::ClusterFile;
use crate::config::initial_files;
use crate::debug::Stack;
use crate::process::Loader;
use crate::process::host;
use crate::process::launch::{self, Stage};
use crate::process::restart::Restarts;
use crate::system::bootstrap::form;
use crate::workload::client::{Clients, Statuses};

/// The maximum time that `bootstrap.init_command` may take.
const TIMEOUT: i64 = 60 * SECOND;

/// The state from which executions and restarted nodes are copied.
#[derive(Debug)]
pub(crate) struct Start {
    /// The cluster in which each execution starts.
    pub formed: Cluster,
    /// The events that led to `formed`.
    pub events: Trace,
    /// The lines that the nodes printed until then.
    pub output: Vec<(NodeId, String)>,
    pub restarts: Restarts,
    /// Each node's disk before its first start.
    pub first_disks: Vec<Disk>,
    /// Whether a node of `formed` answers a read, for those that have been tried.
    pub answered_reads: BTreeMap<(NodeId, String), bool>,
}

/// Starts the servers and forms the cluster. Returns a message for the user if this fails.
pub(crate) fn start(
    file: &ClusterFile,
    nodes: u8,
    breakpoints: &[Breakpoints],
    setup_errors: &SetupErrors,
) -> Result<Start, String> {
    let reader = event_reader(file)?;
    host::check_processor()?;
    let loader = Loader::new(setup_errors.used_files.clone())
        .map_err(|error| format!("could not prepare the loader: {error}"))?;

    // All programs are checked before the first one starts.
    let mut launches = BTreeMap::new();
    for id in (0..nodes).map(NodeId) {
        launches.insert(
            (id, false),
            launch::describe(file, nodes, id, Stage::Normal)?,
        );
        if file.has_upgrade() {
            launches.insert(
                (id, true),
                launch::describe(file, nodes, id, Stage::Upgraded)?,
            );
        }
    }

    for launch in launches.values_mut() {
        launch.breakpoints = breakpoints.to_vec();
    }

    let mut first = Vec::new();
    for id in (0..nodes).map(NodeId) {
        let mut disk = initial_files::first_disk(file, id, nodes)?;
        if !file.bootstrap.init_command.is_empty() {
            let setup = launch::describe(file, nodes, id, Stage::Setup)?;
            disk = run_setup(&loader, setup, &disk, setup_errors)?;
        }
        first.push((launches[&(id, false)].clone(), disk));
    }
    if !file.client_command().is_empty() {
        let id = NodeId(nodes);
        first.push((
            launch::describe(file, nodes, id, Stage::Client)?,
            initial_files::first_disk(file, id, nodes)?,
        ));
    }

    let statuses = Statuses::new(&file.plans, reader.as_ref());
    let mut output = Output::new(nodes, reader);
    output.suppressions = file.suppressions.clone();
    output.recorded = Some(Vec::new());
    output.has_calls = file.server.trace_syscalls;
    output.has_log_format = file.check.log_format.is_some();
    let mut clients = Clients::new(file.plans.clone(), nodes, statuses, setup_errors.clone());
    clients.saved = Rc::new(file.values.clone());
    let mut formed = Cluster::new(nodes, clients, output, setup_errors.clone());
    formed.new_nodes = file.spare_nodes(nodes)?;
    let first_disks = Vec::from_iter(first.iter().map(|(_, disk)| disk.clone()));
    let mut events = Trace::new();
    formed
        .start(&loader, first, &mut events)
        .map_err(describe_lost_control)?;
    form(&mut formed, file, setup_errors, &mut events)
        .map_err(|error| error + &formed.missing_features.advice())?;

    // The bootstrap is not part of an execution. Without a spec, its events only provide coverage,
    // which is the same every time. Assertion events are kept, however, because an SDK reports each
    // result only once.
    if !formed.output.has_events() {
        events.retain(|event| event.name == assertion::EVENT);
    }
    formed.ask_status(&mut events);
    formed.runs = 0;
    let output = formed.output.take_lines();
    formed.output.recorded = None;

    // From now on, the processes and their copies send only the differences from these disks.
    let mut disks = Vec::new();
    for id in formed.ids() {
        disks.push(formed.disk(id).map_err(describe_lost_control)?);
    }
    for launch in launches.values_mut() {
        launch.now += formed.now() - START;
    }

    // Record the upgrade's files now, so that later changes to them are detected.
    let mut restarts = Restarts::new(loader, launches, disks);
    if file.has_upgrade() {
        let disk = formed.disk(NodeId(0)).map_err(describe_lost_control)?;
        restarts
            .copy(NodeId(0), true, file.server.cold_restart, 0, &disk)
            .map_err(describe_lost_control)?;
    }

    // The same applies to the files of new nodes.
    for &id in &formed.new_nodes {
        restarts
            .copy(
                id,
                false,
                file.server.cold_restart,
                0,
                &first_disks[id.index()],
            )
            .map_err(describe_lost_control)?;
    }
    Ok(Start {
        answered_reads: BTreeMap::new(),
        formed,
        events,
        output,
        restarts,
        first_disks,
    })
}

/// Returns the event reader for server output, if the cluster has a spec.
fn event_reader(file: &ClusterFile) -> Result<Option<EventReader>, String> {
    let Some(spec) = file.spec()? else {
        return Ok(None);
    };

    let spec = Spec::load(&Memory::new(spec.files), &spec.root, &spec.config)
        .map_err(|error| error.to_string())?;

    Ok(Some(EventReader::new(&spec, file.log_format()?)))
}

/// Runs a node's `bootstrap.init_command` to completion, and returns the resulting disk.
fn run_setup(
    loader: &Loader,
    mut launch: Launch,
    disk: &Disk,
    setup_errors: &SetupErrors,
) -> Result<Disk, String> {
    let id = NodeId(launch.node);
    launch.seed += 1 << 32;
    let mut output = Output::new(id.0 + 1, None);
    output.has_calls = launch.traces;
    let mut missing_features = MissingFeatures::default();
    let (mut process, mut reports) = loader.start(launch, disk).map_err(describe_lost_control)?;

    loop {
        let mut commands = Vec::new();
        for report in reports {
            match report {
                Report::Prints { bytes } => output.print(id, &bytes, &mut Trace::new()),
                Report::Lacks { feature } => _ = missing_features.add(feature),
                Report::CannotStart { message } => return Err(message),
                Report::Unsupported { what, stack } => {
                    setup_errors.add_limit(output.describe_limit(id, what, &stack));
                }
                Report::Connects { connection, .. } => {
                    commands.push(Command::Refused { connection })
                }
                Report::Waits {
                    until: Some(now), ..
                } if now < START + TIMEOUT => commands.push(Command::Time { now }),
                Report::MovesToBackground
                | Report::Ended {
                    ending: Ending::Exit { code: 0 },
                    ..
                } => {
                    let mut disk = process.disk().map_err(describe_lost_control)?;
                    disk.finish_setup();
                    return Ok(disk);
                }
                Report::Ended { ending, .. } => {
                    let stack = Stack::of(&mut process, ending);
                    let error =
                        output.describe_ending("`bootstrap.init_command`", id, ending, &stack);
                    return Err(error + &missing_features.advice());
                }
                _ => {}
            }
        }

        if commands.is_empty() {
            return Err(format!(
                "`bootstrap.init_command` on {id} did not exit within {} seconds\n\
                 help: the command runs alone, so it cannot wait for other nodes{}",
                TIMEOUT / SECOND,
                output.last_lines(id)
            ));
        }
        reports = process.run(&commands).map_err(describe_lost_control)?;
    }
}
