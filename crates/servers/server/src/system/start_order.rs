//! Starts each machine once the roles in its `after` key are ready.

use modelfuzz_core::trace::Trace;
use modelfuzz_loader::disk::Disk;
use modelfuzz_loader::protocol::{Launch, SECOND, START};

use crate::cluster::Cluster;
use crate::cluster::setup_errors::{SetupErrors, describe_lost_control};
use crate::config::RoleKind;
use crate::config::roles::Machine;
use crate::process::Loader;

/// How long a machine waits for a server to listen. Some servers never do, or only with a quorum.
const LISTENER_TIMEOUT: i64 = 60 * SECOND;

/// The time limit for a job.
const JOB_TIMEOUT: i64 = 300 * SECOND;

/// A program that the bootstrap has yet to start.
#[derive(Debug)]
pub(super) struct Program {
    pub machine: Machine,
    pub launch: Launch,
    /// The machine's first disk, or `None` if it already runs a shell, which starts the program.
    pub disk: Option<Disk>,
}

/// The progress of [`start_in_order`].
struct Starts {
    /// The remaining programs. Once its dependencies are ready, a program has a start time.
    waiting: Vec<(Program, Option<i64>)>,
    /// The machines that have started but are not ready, each with its deadline.
    starting: Vec<(Machine, i64)>,
}

/// Runs the cluster until all programs have started and all jobs have exited.
///
/// # Errors
///
/// Fails if a server exits, or if a job fails or exceeds its time limit.
pub(super) fn start_in_order(
    cluster: &mut Cluster,
    programs: Vec<Program>,
    loader: &Loader,
    setup_errors: &SetupErrors,
    trace: &mut Trace,
) -> Result<(), String> {
    let mut starts = Starts {
        waiting: programs.into_iter().map(|it| (it, None)).collect(),
        starting: Vec::new(),
    };

    loop {
        // Programs that are due together start at almost the same time, however long each one runs.
        let now = cluster.now();
        for program in starts.take_due(now) {
            let timeout = match program.machine.role.kind {
                RoleKind::Job => JOB_TIMEOUT,
                RoleKind::Server | RoleKind::Client => LISTENER_TIMEOUT,
            };
            starts
                .starting
                .push((program.machine.clone(), now + timeout));
            program.start(cluster, now, loader, trace)?;
        }

        let Some(time) = starts.next_time() else {
            return Ok(());
        };
        let has_changed = |cluster: &Cluster| {
            let mut machines = starts.starting.iter();
            machines.any(|(machine, _)| is_ready(cluster, machine)) || setup_errors.has_error()
        };
        cluster.operate_until(time - cluster.now(), has_changed, trace);
        cluster.check_running()?;
        setup_errors.check_fatal()?;

        starts.forget_ready(cluster)?;
    }
}

/// Starts the clients' own programs after the longest of their start delays. If one had a head start,
/// it might finish before the first fault.
pub(super) fn start_together(
    cluster: &mut Cluster,
    programs: Vec<Program>,
    loader: &Loader,
    trace: &mut Trace,
) -> Result<(), String> {
    let delays = programs
        .iter()
        .map(|it| it.machine.role.start_delay.nanoseconds());
    if let Some(delay @ 1..) = delays.max() {
        cluster.operate(delay, trace);
        cluster.check_running()?;
    }

    let now = cluster.now();
    for program in programs {
        program.start(cluster, now, loader, trace)?;
    }
    Ok(())
}

impl Starts {
    /// Schedules the programs whose dependencies are ready, and removes those that are due.
    fn take_due(&mut self, now: i64) -> Vec<Program> {
        let waiting = self.waiting.iter().map(|(program, _)| &program.machine);
        let unready = waiting.chain(self.starting.iter().map(|(machine, _)| machine));
        let unready = Vec::from_iter(unready.map(|machine| machine.role.name.clone()));

        let mut due = Vec::new();
        for (program, mut time) in std::mem::take(&mut self.waiting) {
            let role = &program.machine.role;
            if !role.after.iter().any(|name| unready.contains(name)) {
                let delay = match role.kind {
                    // This is the shell for requests. The delay is that of the client's own program.
                    RoleKind::Client => 0,
                    RoleKind::Server | RoleKind::Job => role.start_delay.nanoseconds(),
                };
                time.get_or_insert(now + delay);
            }

            if time.is_some_and(|time| time <= now) {
                due.push(program);
            } else {
                self.waiting.push((program, time));
            }
        }
        due
    }

    /// Returns the next start time or deadline, or `None` if there is nothing left to wait for.
    fn next_time(&self) -> Option<i64> {
        let mut machines = self.starting.iter();
        if self.waiting.is_empty() && !machines.any(|(it, _)| it.role.kind == RoleKind::Job) {
            return None;
        }

        let start_times = self.waiting.iter().filter_map(|(_, time)| *time);
        let deadlines = self.starting.iter().map(|(_, deadline)| *deadline);
        let next = start_times.chain(deadlines).min();
        Some(next.expect("the start order has no cycle"))
    }

    /// Stops waiting for the machines that are ready or have passed their deadlines.
    fn forget_ready(&mut self, cluster: &Cluster) -> Result<(), String> {
        self.starting
            .retain(|(machine, _)| !is_ready(cluster, machine));

        for (machine, deadline) in &self.starting {
            if *deadline <= cluster.now() && machine.role.kind == RoleKind::Job {
                return Err(format!(
                    "the job {machine} did not exit within {} seconds\n\
                     help: if it is meant to keep running, set its `kind` to \"server\" or \"client\"{}",
                    JOB_TIMEOUT / SECOND,
                    cluster.output.last_lines(machine.id)
                ));
            }
        }

        self.starting
            .retain(|(_, deadline)| *deadline > cluster.now());
        Ok(())
    }
}

impl Program {
    fn start(
        mut self,
        cluster: &mut Cluster,
        now: i64,
        loader: &Loader,
        trace: &mut Trace,
    ) -> Result<(), String> {
        let Some(disk) = self.disk else {
            let name = self.machine.to_string();
            cluster
                .clients
                .start_own_program(name, &self.launch.arguments);
            cluster.serve_clients(trace);
            return Ok(());
        };

        self.launch.now += now - START;
        cluster
            .start(loader, self.launch, disk, trace)
            .map_err(describe_lost_control)
    }
}

fn is_ready(cluster: &Cluster, machine: &Machine) -> bool {
    let id = machine.id;
    match machine.role.kind {
        RoleKind::Job => !cluster.is_up(id),
        RoleKind::Client => true,
        RoleKind::Server if cluster.is_absent(id) => true,
        RoleKind::Server if machine.role.server.port.is_some() => cluster.accepts_clients(id),
        RoleKind::Server => !cluster.listeners(id).is_empty(),
    }
}
