//! Enforces the rules of Antithesis's Test Composer for which commands may run together.

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::system::Control;
use modelfuzz_core::trace::Trace;

use super::Clients;
use crate::workload::Plan;
use crate::workload::test_directory::Role;

/// The number of a failed command's last lines that a report quotes.
const SHOWN_LINES: usize = 20;

/// What the test commands of an execution have done.
#[derive(Clone, Debug, Default)]
pub(crate) struct TestsInProgress {
    /// The role of the first driver.
    first_driver: Option<Role>,
    /// The names of the commands that have succeeded.
    pub passed: BTreeSet<String>,
    /// The description of the first command that has failed.
    pub failure: Option<String>,
    /// Whether the client role's own program has failed. Its output is that of its machine.
    pub has_failed_program: bool,
    /// The number of `finally_` and `eventually_` commands that have been started or skipped.
    pub final_commands: usize,
}

impl TestsInProgress {
    pub(super) fn begin(&mut self, plan: &Plan) {
        if let Some(test) = plan.test.as_ref().filter(|test| test.role.is_driver()) {
            self.first_driver.get_or_insert(test.role);
        }
    }

    pub(super) fn end(&mut self, plan: &Plan, code: u64, output: &str) {
        let Some(test) = &plan.test else {
            return;
        };
        if code == 0 {
            self.passed.insert(test.name.clone());
            return;
        }

        let lines = Vec::from_iter(output.lines());
        let last = lines[lines.len().saturating_sub(SHOWN_LINES)..].join("\n");
        let message = format!(
            "the test command {} exited with code {code}\n{last}",
            test.path()
        );
        self.failure.get_or_insert(message);
    }

    pub(crate) fn has_run_driver(&self) -> bool {
        self.first_driver.is_some()
    }
}

impl Clients {
    /// Returns whether a schedule can start a call now.
    pub(super) fn may_start(&self, plan: &Plan) -> bool {
        if self.shell.is_full() && plan.has_command() {
            return false;
        }
        let Some(test) = &plan.test else {
            return true;
        };

        let running = self.running_tests();
        let is_possible = match test.role {
            Role::Anytime => true,
            Role::First | Role::Finally | Role::Eventually => false,
            _ if self.tests.first_driver == Some(Role::Singleton) => false,
            Role::Singleton => self.tests.first_driver.is_none(),
            Role::Serial => !running.iter().any(|role| role.is_driver()),
            Role::Parallel => !running.contains(&Role::Serial),
        };
        is_possible && test.is_selected(&self.saved)
    }

    /// Returns whether a negative control makes this command fail.
    pub(super) fn must_fail(&self, plan: &Plan) -> bool {
        let (Some(Control::FailTest), Some(test)) = (self.control, &plan.test) else {
            return false;
        };

        let mut all = self
            .plans
            .calls
            .iter()
            .filter_map(|plan| plan.test.as_ref());
        test.role.is_final() || !all.any(|other| other.role.is_final())
    }

    /// Lists the roles of the test commands that have not exited.
    pub(crate) fn running_tests(&self) -> Vec<Role> {
        let tests = self
            .tasks
            .values()
            .filter_map(|task| task.plan.test.as_ref());
        tests.map(|test| test.role).collect()
    }

    /// Lists the commands with this role that the configuration uses.
    pub(crate) fn test_commands(&self, role: Role) -> Vec<Rc<Plan>> {
        let mut plans = self.plans.calls.clone();
        plans.retain(|plan| {
            let test = plan.test.as_ref();
            test.is_some_and(|test| test.role == role && test.is_selected(&self.saved))
        });
        plans
    }

    /// Lists the positions of the test commands that the schedule has called.
    pub(crate) fn called_tests(&self) -> BTreeSet<usize> {
        let positions = self.called.iter().map(|call| usize::from(call.operation));
        positions
            .filter(|position| self.plans.calls[*position].test.is_some())
            .collect()
    }

    /// Starts a command that no schedule calls.
    pub(crate) fn start_test(&mut self, plan: &Rc<Plan>, trace: &mut Trace) {
        self.begin_bootstrap_step(plan, NodeId(0), trace);
    }
}
