//! Starts the servers and forms the cluster.

use std::collections::BTreeMap;
use std::rc::Rc;

use modelfuzz_core::assertion;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Call;
use modelfuzz_core::system::HealthyErrors;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::disk::Disk;
use modelfuzz_loader::protocol::{Breakpoints, Command, Ending, Launch, Report, SECOND, START};
use modelfuzz_spec::Spec;
use modelfuzz_tla::loader::Memory;
use modelfuzz_validate::EventReader;

use crate::cluster::Cluster;
use crate::cluster::missing_features::MissingFeatures;
use crate::cluster::output::Output;
use crate::cluster::setup_errors::{SetupErrors, describe_lost_control};
use crate::config::initial_files;
use crate::config::roles::Machine;
use crate::config::{ClusterFile, RoleKind};
use crate::debug::Stack;
use crate::process::Loader;
use crate::process::host;
use crate::process::launch::{self, Stage};
use crate::process::restart::Restarts;
use crate::system::bootstrap;
use crate::system::start_order::{Program, start_in_order, start_together};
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
    /// The errors that `formed` gives to the calls that have been tried.
    pub healthy_errors: Vec<(Call, HealthyErrors)>,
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

    let machines: Rc<[Machine]> = file.machines(nodes).into();
    let servers = &machines[..nodes.into()];

    // All programs are checked before the first one starts.
    let mut launches = BTreeMap::new();
    for server in servers {
        let describe = |stage| launch::describe(file, &machines, server, stage);
        launches.insert((server.id, false), describe(Stage::Normal)?);
        if server.role.server.has_upgrade() {
            launches.insert((server.id, true), describe(Stage::Upgraded)?);
        }
    }

    for launch in launches.values_mut() {
        launch.breakpoints = breakpoints.to_vec();
    }
    let (others, workloads) = jobs_and_clients(file, &machines, nodes)?;

    let (mut programs, mut first_disks) = (Vec::new(), Vec::new());
    for server in servers {
        let mut disk = initial_files::first_disk(file, server, nodes)?;
        if !file.bootstrap.init_command.is_empty() {
            let setup = launch::describe(file, &machines, server, Stage::Setup)?;
            disk = run_setup(&loader, &machines, setup, &disk, setup_errors)?;
        }

        first_disks.push(disk.clone());
        programs.push(Program {
            machine: server.clone(),
            launch: launches[&(server.id, false)].clone(),
            disk: Some(disk),
        });
    }
    programs.extend(others);

    let statuses = Statuses::new(&file.plans, reader.as_ref());
    let mut output = Output::new(machines.clone(), reader);
    output.suppressions = file.suppressions.clone();
    output.recorded = Some(Vec::new());
    output.has_log_format = file.check.log_format.is_some();
    let mut clients = Clients::new(file.plans.clone(), nodes, statuses, setup_errors.clone());
    clients.saved = Rc::new(file.values.clone());
    clients.hosts = launch::host_names(&machines).into();

    let wall_offset = file.start_date() - START;
    let mut formed = Cluster::new(
        machines.clone(),
        wall_offset,
        clients,
        output,
        setup_errors.clone(),
    );
    formed.new_nodes = file.spare_nodes(nodes)?;

    let mut events = Trace::new();
    let run_bootstrap = || {
        start_in_order(&mut formed, programs, &loader, setup_errors, &mut events)?;
        bootstrap::form(&mut formed, file, setup_errors, &mut events)?;
        start_together(&mut formed, workloads, &loader, &mut events)?;
        bootstrap::finish(&mut formed, setup_errors, &mut events)
    };
    run_bootstrap().map_err(|error| error + &formed.advise_on_start())?;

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
    for of_role in servers.chunk_by(|one, other| one.role.name == other.role.name) {
        let Machine { id, role, .. } = &of_role[0];
        if role.server.has_upgrade() {
            let disk = formed.disk(*id).map_err(describe_lost_control)?;
            restarts
                .copy(*id, true, role.server.cold_restart, 0, &disk)
                .map_err(describe_lost_control)?;
        }
    }

    // The same applies to the files of new nodes.
    for &id in &formed.new_nodes {
        let is_cold = servers[id.index()].role.server.cold_restart;
        restarts
            .copy(id, false, is_cold, 0, &first_disks[id.index()])
            .map_err(describe_lost_control)?;
    }
    Ok(Start {
        answered_reads: BTreeMap::new(),
        healthy_errors: Vec::new(),
        formed,
        events,
        output,
        restarts,
        first_disks,
    })
}

/// Returns the programs that start with the servers, and the clients' own programs. Those start
/// last, so that most of their work happens during the executions.
fn jobs_and_clients(
    file: &ClusterFile,
    machines: &[Machine],
    nodes: u8,
) -> Result<(Vec<Program>, Vec<Program>), String> {
    let (mut early, mut late) = (Vec::new(), Vec::new());

    for machine in &machines[nodes.into()..] {
        // The program that starts the machine gets its disk.
        let mut disk = Some(initial_files::first_disk(file, machine, nodes)?);
        let mut program = |stage| {
            Ok::<_, String>(Program {
                machine: machine.clone(),
                launch: launch::describe(file, machines, machine, stage)?,
                disk: disk.take(),
            })
        };

        if machine.runs_requests {
            early.push(program(Stage::Client)?);
        }
        if machine.role.kind == RoleKind::Job {
            early.push(program(Stage::Normal)?);
        } else if machine.role.has_program {
            late.push(program(Stage::Normal)?);
        }
    }
    Ok((early, late))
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
    machines: &Rc<[Machine]>,
    mut launch: Launch,
    disk: &Disk,
    setup_errors: &SetupErrors,
) -> Result<Disk, String> {
    let id = NodeId(launch.node);
    launch.seed += 1 << 32;
    let mut output = Output::new(machines.clone(), None);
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
