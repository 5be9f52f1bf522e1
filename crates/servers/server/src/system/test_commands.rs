//! Runs the commands of a test directory that come before and after the schedule, and waits for the
//! clients' own programs.

use modelfuzz_core::obligation::Checked;
use modelfuzz_core::system::{Patience, Progress, StableCheck};
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::SECOND;

use super::{Servers, obligations};
use crate::cluster::Cluster;
use crate::cluster::setup_errors::SetupErrors;
use crate::workload::test_directory::Role;

/// The time limit for a `first_` command.
const TIMEOUT: i64 = 300 * SECOND;

/// How long the tests wait for `setup_complete`.
const SETUP_TIMEOUT: i64 = 60 * SECOND;

/// Runs the selected `first_` command as the last step of the bootstrap.
pub(super) fn run_first(
    cluster: &mut Cluster,
    setup_errors: &SetupErrors,
    trace: &mut Trace,
) -> Result<(), String> {
    let mut calls = cluster.clients.plans.calls.iter();
    if calls.any(|plan| plan.test.is_some()) {
        await_setup(cluster, trace)?;
    }

    for plan in cluster.clients.test_commands(Role::First) {
        cluster.clients.start_test(&plan, trace);
        let is_done = |cluster: &Cluster| cluster.clients.running_tests().is_empty();
        cluster.operate_until(
            TIMEOUT,
            |now| is_done(now) || setup_errors.has_error(),
            trace,
        );

        cluster.check_running()?;
        if !is_done(cluster) {
            return Err(format!(
                "{} did not exit within {} seconds",
                plan.place,
                TIMEOUT / SECOND
            ));
        }
    }
    Ok(())
}

/// Waits for the client's own program to call `setup_complete`, as Antithesis does, or to exit.
fn await_setup(cluster: &mut Cluster, trace: &mut Trace) -> Result<(), String> {
    // In one long step, a sleeping program would run far past its signal.
    for _ in 0..SETUP_TIMEOUT / SECOND {
        if cluster.is_setup_complete() || !cluster.clients.runs_own_program() {
            break;
        }
        cluster.operate(SECOND, trace);
    }
    cluster.check_running()
}

impl Servers {
    /// Lists the obligations of the clients whose programs may still have checks to make.
    fn unfinished_clients(&self) -> Vec<String> {
        // In an Antithesis setup, this program only keeps the container of the test commands alive.
        let has_set_up_tests = self.file.tests.is_some() && self.cluster.is_setup_complete();

        let mut names = Vec::new();
        for (client, is_running) in self.cluster.workloads() {
            if is_running && !(client.runs_requests && has_set_up_tests) {
                names.push(obligations::client_program(&client.role));
            }
        }
        names
    }

    /// Says which of the selected commands and of the clients' programs have run. The whole check holds
    /// if no final command was left out.
    fn test_evidence(&self) -> Vec<(String, Checked)> {
        let progress = &self.cluster.clients.tests;
        let mut results = Vec::new();
        let mut whole = Checked::Held;

        let commands = self.file.tests.iter().flat_map(|tests| &tests.commands);
        for command in commands.filter(|it| it.is_selected(&self.file.values)) {
            let is_final = command.role.is_final();
            let reason = if !is_final {
                "the command was not called, or did not exit"
            } else if progress.has_run_driver() {
                "a driver did not finish, so the `finally_` commands did not run"
            } else {
                "no driver ran, so the final commands did not run"
            };

            let checked = Checked::held_if(progress.passed.contains(&command.name), reason);
            if is_final && checked != Checked::Held {
                whole = checked.clone();
            }
            results.push((obligations::test_command(command), checked));
        }

        results.push((StableCheck::Test.name().to_owned(), whole));

        let unfinished = self.unfinished_clients();
        for role in self.file.clients_with_programs() {
            let name = obligations::client_program(role);
            let checked = Checked::held_if(!unfinished.contains(&name), "the program did not exit");
            results.push((name, checked));
        }
        results
    }

    /// Waits for the clients and drivers, and then runs the `finally_` and `eventually_` commands one by one.
    /// Drivers that take longer than a recovery should are killed, and `finally_` is skipped.
    pub(super) fn continue_tests(&mut self, patience: Patience, trace: &mut Trace) -> Progress {
        let is_waived = |name: &String| self.file.waives(name);
        if patience.round < patience.expected && !self.unfinished_clients().iter().all(is_waived) {
            return Progress::Waiting(Vec::new());
        }

        let clients = &mut self.cluster.clients;
        let finally = clients.test_commands(Role::Finally);
        let commands = [finally.clone(), clients.test_commands(Role::Eventually)].concat();

        let running = clients.running_tests();
        if clients.tests.final_commands == 0 && !running.is_empty() {
            if patience.round < patience.expected {
                return Progress::Waiting(Vec::new());
            }
            clients.kill_commands(trace);
            clients.tests.final_commands = finally.len();
        }

        // A final command may rely on the data of a driver.
        if !clients.tests.has_run_driver() {
            return Progress::Done(self.test_evidence());
        }

        while self.cluster.clients.running_tests().is_empty()
            && self.cluster.check_running().is_ok()
        {
            let clients = &mut self.cluster.clients;
            let Some(plan) = commands.get(clients.tests.final_commands) else {
                let covered = clients.called_tests();
                self.report_check(StableCheck::Test, covered, trace);
                return Progress::Done(self.test_evidence());
            };

            clients.tests.final_commands += 1;
            clients.start_test(plan, trace);
            self.cluster.serve_clients(trace);
        }

        if patience.round < patience.limit || self.cluster.check_running().is_err() {
            return Progress::Waiting(Vec::new());
        }
        let plan = &commands[self.cluster.clients.tests.final_commands - 1];
        self.cluster.clients.violated = plan.test.as_ref().map(obligations::test_command);
        Progress::Failed(format!(
            "{} does not exit\nhelp: if it needs more time, increase `check.stable_rounds`",
            plan.place
        ))
    }
}
