//! The obligations of the checks that servers carry out themselves.

use modelfuzz_core::Options;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Need::{Always, Eventually, Optional, Soon};
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::system::StableCheck;

use crate::config::{CHECK_RESULTS, ClusterFile, Role};
use crate::workload::Transport;
use crate::workload::test_directory::TestCommand;

pub(super) const ANSWERS: &str = "answers";

fn answers_to(operation: &str) -> String {
    format!("{ANSWERS}/{operation}")
}

/// Returns whether a waiver allows the client program to leave calls of this operation open. A waiver
/// for the whole check exempts no call, or the check would hold without examining any.
pub(super) fn may_block(file: &ClusterFile, operation: &str) -> bool {
    let name = answers_to(operation);
    file.waivers()
        .any(|waiver| waiver.covers(&name) && !waiver.covers(ANSWERS))
}

pub(super) fn call(operation: &str) -> String {
    format!("calls/{operation}")
}

pub(super) fn read(check: StableCheck, read: &str) -> String {
    format!("{}/{read}", check.name())
}

pub(super) fn with_token(check: StableCheck) -> String {
    format!("{}/with-token", check.name())
}

pub(super) fn read_on_node(check: StableCheck, read: &str, node: NodeId) -> String {
    format!("{}/{read}/{node}", check.name())
}

pub(super) fn read_after_write(check: StableCheck) -> String {
    format!("{}/read-after-write", check.name())
}

pub(super) fn availability(node: NodeId) -> String {
    format!("availability/{node}")
}

pub(super) fn availability_after(operation: &str) -> String {
    format!("availability/after/{operation}")
}

pub(crate) fn test_command(command: &TestCommand) -> String {
    format!("test/{}", command.path())
}

pub(super) fn client_program(role: &Role) -> String {
    format!("client/{}", role.name)
}

/// Lists what a cluster file claims to check, apart from its specs.
pub(crate) fn of(file: &ClusterFile, options: &Options) -> Result<Vec<Obligation>, String> {
    let nodes = file.nodes_with_port(file.node_count(options.nodes)?);

    let mut all = of_tests(file);
    for role in file.clients_with_programs() {
        let claim = "the client's program exits with 0";
        let help =
            "increase `check.stable_rounds`, or waive a program that is meant to run for ever";
        all.push(Obligation::new(client_program(role), Soon, claim, help));
    }
    if file.check.replicas {
        all.extend(of_comparison(file, StableCheck::Replicas, &nodes));
    }
    if file.check.restart.is_some() {
        all.extend(of_comparison(file, StableCheck::Restart, &nodes));
    }
    if file.compares() {
        all.extend(of_availability(file, &nodes));
    }

    if !options.oracles.has(OracleKind::Liveness) {
        for obligation in &mut all {
            obligation.obstacle = Some("the options turn off the stable phase".to_owned());
            obligation.help = "add `liveness` to --oracles".to_owned();
        }
    }

    all.extend(of_operations(file));
    if file.plans.uses(Transport::Program) {
        all.extend(of_answers(file));
    }

    if file.has_upgrade() && !file.faults.disable.iter().any(|word| word == "upgrade") {
        let help = "add \"upgrade\" to `faults.enable`, and leave crashes enabled";
        let upgrade = Obligation::new("fault/upgrade", Eventually, "the second version runs", help);
        let is_enabled = file.faults.enable.iter().any(|word| word == "upgrade");
        all.push(upgrade.blocked_if(!is_enabled, "the `upgrade` fault is not enabled"));
    }
    Ok(all)
}

fn of_operations(file: &ClusterFile) -> Vec<Obligation> {
    let mut all = Vec::new();
    let has_other_check = file.check.spec.is_some() || file.tests.is_some();
    if let Some(plan) = file.unchecked_operation().filter(|_| !has_other_check) {
        let obligation = Obligation::new("results", Soon, "a result is checked", CHECK_RESULTS);
        let obstacle = format!("nothing checks the results of `{}`", plan.name);
        all.push(obligation.blocked_if(true, &obstacle));
    }

    let plans = &*file.plans;
    for (operation, plan) in plans.operations.iter().zip(&plans.calls) {
        // The checks have obligations of their own for these operations.
        let is_compared = !plan.reads.is_empty() && !plans.tolerances.ignores(&plan.name);
        let is_covered =
            plans.is_checked(plan) || is_compared && file.compares() || plan.test.is_some();

        if operation.weight > 0 && !is_covered {
            let help = "correct the request, whose errors are in the operations table, or disable the operation";
            let claim = "the operation succeeds";
            all.push(Obligation::new(call(&plan.name), Eventually, claim, help));
        }
    }
    all
}

fn of_comparison(file: &ClusterFile, check: StableCheck, nodes: &[NodeId]) -> Vec<Obligation> {
    let claim = match check {
        StableCheck::Replicas => "replicas give the same answers",
        _ => "a restart changes no answer",
    };
    let help = "make sure that the nodes answer the reads with `compare = true`";
    let mut all = vec![Obligation::new(check.name(), Soon, claim, help)];

    let claim = "a write changes a compared answer";
    let help =
        "make sure that a write succeeds, and that a read with `compare = true` shows its effect";
    all.push(Obligation::new(read_after_write(check), Soon, claim, help));

    if file.plans.have_reads_with_token() {
        let claim = "the answers to a client with a token are compared";
        let help = "make sure that a login succeeds, and that its token is valid on every \
                    node and after a restart";
        all.push(Obligation::new(with_token(check), Eventually, claim, help));
    }

    for plan in &file.plans.calls {
        if plan.reads.is_empty() || file.plans.tolerances.ignores(&plan.name) {
            continue;
        }

        // Unlike a search, the replay of a stored failure may well compare nothing but errors.
        all.push(Obligation::new(
            read(check, &plan.name),
            Optional,
            "the answers are compared",
            "",
        ));

        for &node in nodes {
            let name = read_on_node(check, &plan.name, node);
            let help = format!(
                "make the read succeed on this node, or add \".{}\" to `check.ignore`",
                plan.name
            );
            all.push(Obligation::new(
                name,
                Eventually,
                "the node's result is compared",
                &help,
            ));
        }
    }
    all
}

fn of_availability(file: &ClusterFile, nodes: &[NodeId]) -> Vec<Obligation> {
    let claim = "the nodes answer after healing";
    let help = "make sure that some executions end with a healthy cluster";
    let mut all = vec![Obligation::new(
        StableCheck::Availability.name(),
        Soon,
        claim,
        help,
    )];

    // These parts exist to be waived.
    let operations = file
        .plans
        .calls
        .iter()
        .map(|plan| availability_after(&plan.name));
    for name in nodes.iter().copied().map(availability).chain(operations) {
        if file.allows_silence(&name) {
            all.push(Obligation::new(name, Optional, claim, help));
        }
    }
    all
}

fn of_answers(file: &ClusterFile) -> Vec<Obligation> {
    let claim = "the client program answers every call";
    let help = "report every reply and every error, and check that no thread pool hides an \
                exception; if an operation may block for ever, add a timeout or waive \
                `answers/OPERATION`";
    let mut all = vec![Obligation::new(ANSWERS, Always, claim, help)];

    // These parts exist to be waived.
    for plan in &file.plans.calls {
        if may_block(file, &plan.name) {
            let name = answers_to(&plan.name);
            all.push(Obligation::new(name, Optional, claim, help));
        }
    }
    all
}

fn of_tests(file: &ClusterFile) -> Vec<Obligation> {
    let Some(tests) = &file.tests else {
        return Vec::new();
    };

    let help = "check that a driver can start, and finishes within `check.stable_rounds`; waive one \
                that is meant to run for ever";
    let claim = "the test commands succeed";
    let mut all = vec![Obligation::new(StableCheck::Test.name(), Soon, claim, help)];

    for path in &tests.misnamed_commands {
        let help = "give the file a prefix such as `finally_`, or `helper_` if it is not a command";
        let obligation =
            Obligation::new(format!("test/{path}"), Eventually, "the command runs", help);
        all.push(obligation.blocked_if(true, "the executable's name has no known prefix"));
    }

    for command in &tests.commands {
        if !file.disables(&command.operation().0) {
            let name = test_command(command);
            all.push(Obligation::new(
                name,
                Eventually,
                "the command exits with 0",
                help,
            ));
        }
    }
    all
}
