//! The obligations of the checks that servers carry out themselves.

use modelfuzz_core::Options;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Need::{Always, Eventually, Optional, Soon};
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::operation::Operation;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::system::StableCheck;
use modelfuzz_loader::protocol::MILLISECOND;

use crate::config::{CHECK_RESULTS, ClusterFile, Role};
use crate::workload::test_directory::TestCommand;
use crate::workload::{Plan, Transport};

pub(super) const ANSWERS: &str = "answers";

/// With shorter ticks, a whole schedule lasts only a few seconds at most.
const MIN_TICK: i64 = 10 * MILLISECOND;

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

pub(super) fn effect(operation: &str) -> String {
    format!("effect/{operation}")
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

    all.extend(of_faults(file));
    all.extend(of_time(file));
    Ok(all)
}

/// Lists the faults that the cluster file has other keys for, which have no effect without them.
fn of_faults(file: &ClusterFile) -> Vec<Obligation> {
    let has_spare_nodes = !file.bootstrap.spare_nodes.is_empty();
    let is_in = |words: &[String], word: &str| words.iter().any(|it| it == word);

    let mut all = Vec::new();
    for (word, is_declared, claim) in [
        ("upgrade", file.has_upgrade(), "the second version runs"),
        ("join", has_spare_nodes, "a spare node starts"),
    ] {
        if !is_declared || is_in(&file.faults.disable, word) {
            continue;
        }

        let help = format!("add \"{word}\" to `faults.enable`, and leave crashes enabled");
        let obligation = Obligation::new(format!("fault/{word}"), Eventually, claim, &help);
        let obstacle = format!("the `{word}` fault is not enabled");
        all.push(obligation.blocked_if(!is_in(&file.faults.enable, word), &obstacle));
    }

    if file.has_upgrade() && !file.has_second_version() {
        let claim = "an upgrade changes the server";
        let help = "name another program, image or argument for the upgrade";
        let obligation = Obligation::new("fault/upgrade/version", Eventually, claim, help);
        all.push(obligation.blocked_if(true, "both versions have the same command and image"));
    }
    all
}

fn of_time(file: &ClusterFile) -> Option<Obligation> {
    let help = "check the unit of `time.per_tick`; short waits need no short ticks, because they use `sleep`";
    let obligation = Obligation::new("time", Eventually, "the servers' timers fire", help);

    let is_short = file.time.per_tick.nanoseconds() < MIN_TICK;
    is_short.then(|| obligation.blocked_if(true, "a tick is shorter than 10 milliseconds"))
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

        if needs_effect(file, operation, plan) {
            let (claim, help) = if plan.reads.is_empty() {
                (
                    "a call changes a compared answer",
                    "make sure that a read shows what the operation writes; if it is a read itself, \
                     add `compare = true`, and if it changes no data, `check = false`",
                )
            } else {
                (
                    "the read's answer changes",
                    "check its request and its `result` filter, or waive a read that is constant",
                )
            };
            all.push(Obligation::new(effect(&plan.name), Eventually, claim, help));
        } else if file.waivers.contains_key(&effect(&plan.name)) {
            // An import waives this for each operation, before the user enables a comparison.
            let claim = "a compared answer depends on the operation";
            all.push(Obligation::new(effect(&plan.name), Optional, claim, ""));
        }

        if is_compared && !plans.is_checked(plan) && !file.mentions_comparisons() {
            let help = "set `check.replicas` or `check.restart`, or remove `compare = true`";
            let name = format!("results/{}", plan.name);
            let obligation = Obligation::new(name, Eventually, "the answers are compared", help);
            if !all.iter().any(|it| it.name == "results") {
                all.push(obligation.blocked_if(true, "no check compares answers"));
            }
        }
    }
    all
}

/// Returns whether only comparisons check an operation, so that they must be shown to depend on it.
pub(super) fn needs_effect(file: &ClusterFile, operation: &Operation, plan: &Plan) -> bool {
    let plans = &*file.plans;
    if !file.compares() || plans.is_checked(plan) {
        return false;
    }

    if plan.reads.is_empty() {
        operation.weight > 0 && !plan.check.is_off && plan.test.is_none()
    } else {
        !plans.tolerances.ignores(&plan.name)
    }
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
