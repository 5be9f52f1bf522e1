//! Runs the commands of a test directory that come before and after the schedule.

use modelfuzz_core::assertion::{Assertion, Claim};
use modelfuzz_core::system::{Patience, Progress, StableCheck};
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::SECOND;

use super::Servers;
use crate::cluster::Cluster;
use crate::cluster::setup_errors::SetupErrors;
use crate::config::ClusterFile;
use crate::workload::test_directory::Role;

/// The time limit for a `first_` command.
const TIMEOUT: i64 = 300 * SECOND;

/// The `sometimes` assertions that a `finally_` and an `eventually_` command have started.
const RAN_FINALLY: &str = "a `finally_` command ran after a driver had finished";
const RAN_EVENTUALLY: &str = "an `eventually_` command ran after a driver had started";

/// Lists the assertions without which a run has skipped the test directory's final commands.
pub(crate) fn requirements(file: &ClusterFile) -> Vec<String> {
    let Some(tests) = &file.tests else {
        return Vec::new();
    };

    let mut names = Vec::new();
    for (role, name) in [
        (Role::Finally, RAN_FINALLY),
        (Role::Eventually, RAN_EVENTUALLY),
    ] {
        if tests.commands.iter().any(|command| command.role == role) {
            names.push(name.to_owned());
        }
    }
    names
}

/// Runs the selected `first_` command as the last step of the bootstrap.
pub(super) fn run_first(
    cluster: &mut Cluster,
    setup_errors: &SetupErrors,
    trace: &mut Trace,
) -> Result<(), String> {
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

impl Servers {
    /// Waits for the drivers, and then runs the `finally_` and `eventually_` commands one by one.
    /// Drivers that take longer than a recovery should are killed, and `finally_` is skipped.
    pub(super) fn continue_tests(&mut self, patience: Patience, trace: &mut Trace) -> Progress {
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
            return Progress::Done;
        }

        while self.cluster.clients.running_tests().is_empty()
            && self.cluster.check_running().is_ok()
        {
            let clients = &mut self.cluster.clients;
            let Some(plan) = commands.get(clients.tests.final_commands) else {
                let covered = clients.called_tests();
                self.report_check(StableCheck::Test, covered, true, trace);
                return Progress::Done;
            };

            let name = if clients.tests.final_commands < finally.len() {
                RAN_FINALLY
            } else {
                RAN_EVENTUALLY
            };
            let assertion = Assertion {
                claim: Claim::Sometimes,
                name: name.into(),
                holds: Some(true),
            };
            trace.push(assertion.to_event());

            clients.tests.final_commands += 1;
            clients.start_test(plan, trace);
            self.cluster.serve_clients(trace);
        }

        if patience.round < patience.limit || self.cluster.check_running().is_err() {
            return Progress::Waiting(Vec::new());
        }
        let plan = &commands[self.cluster.clients.tests.final_commands - 1];
        Progress::Failed(format!(
            "{} does not exit\nhelp: if it needs more time, increase `check.stable_rounds`",
            plan.place
        ))
    }
}
