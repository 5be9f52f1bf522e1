//! The names of obligations, and the obligations that can arise during a run.

use modelfuzz_conformance::{Property, PropertyKind, failures};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Need::{Always, Eventually, Optional, Soon};
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::oracle::OracleKind;

use crate::failure::{ASSERTION, CHECK, CRASH, LIVENESS, SPEC, Signature};

pub(crate) const EXECUTIONS: &str = "executions";
pub(crate) const ACTIVITY: &str = "activity";
pub(crate) const CALLS: &str = "calls";
pub(crate) const CONFORMANCE: &str = OracleKind::Conformance.name();
pub(crate) const STEP: &str = "conformance/step";
pub(crate) const STATE_PREFIX: &str = "conformance/state/";
pub(crate) const API: &str = "api";
pub(crate) const READ_AFTER_WRITE: &str = "api/read-after-write";
pub(crate) const MINORITY: &str = "minority";
const LEAKS: &str = "leaks";
pub(crate) const LIVELOCK: &str = "liveness/livelock";
pub(crate) const REQUIREMENT_PREFIX: &str = "require/";
pub(crate) const GOAL_PREFIX: &str = "goal/";
pub(crate) const ASSERTION_PREFIX: &str = "assertion/";
pub(crate) const EXPECTED_ERROR_PREFIX: &str = "expected-error/";

pub(crate) fn fault(word: &str) -> String {
    format!("fault/{word}")
}

pub(crate) fn crash(node: NodeId) -> String {
    format!("fault/crash/{node}")
}

pub(crate) fn stable_call(operation: &str) -> String {
    format!("stable-call/{operation}")
}

pub(crate) fn expected_error(operation: &str) -> String {
    format!("{EXPECTED_ERROR_PREFIX}{operation}")
}

pub(crate) fn setting(name: &str, value: &str) -> String {
    format!("setting/{name}/{value}")
}

pub(crate) fn size(nodes: u8) -> String {
    setting("nodes", &nodes.to_string())
}

/// Returns the name of an obligation's counterpart for a value, which is given as `NAME=VALUE`.
pub(crate) fn with_value(obligation: &str, value: &str) -> String {
    format!("{obligation}/{value}")
}

pub(crate) fn requirement(name: &str) -> String {
    format!("{REQUIREMENT_PREFIX}{name}")
}

/// A signature does not say which part of a safety property is false, so they share a name.
pub(crate) fn property(property: &Property) -> String {
    match property.kind {
        PropertyKind::Liveness => format!("{LIVENESS}/{}", property.name),
        _ => format!("property/{}", property.name),
    }
}

/// Returns the name of the obligation that a failure violates.
pub(super) fn violated_by(signature: &Signature) -> String {
    if let Some(name) = failures::unfulfilled_property(signature) {
        return format!("{LIVENESS}/{name}");
    }

    match signature.oracle {
        _ if *signature == Signature::memory_leak() => LEAKS.to_owned(),
        _ if signature.is_violation() => format!("property/{}", signature.detail),
        _ if signature.is_about_history() => API.to_owned(),
        ASSERTION => format!("{ASSERTION_PREFIX}{}", signature.detail),
        CHECK | CRASH => EXECUTIONS.to_owned(),
        SPEC => CONFORMANCE.to_owned(),
        oracle => oracle.to_owned(),
    }
}

/// Returns the name of the obligation that must hold before a failure counts as fixed.
pub(super) fn check_of(signature: &Signature) -> String {
    // Assertions cannot be turned off, and a fix often makes one unreachable.
    if signature.oracle == ASSERTION {
        return EXECUTIONS.to_owned();
    }

    match signature.stable_operation() {
        Some(operation) => stable_call(operation),
        None => violated_by(signature),
    }
}

/// Returns the obligation of a system that has operations, or reports calls.
pub(crate) fn of_calls() -> Obligation {
    let help = "check the errors in the operations table, and that successes are reported";
    Obligation::new(CALLS, Soon, "a call succeeds", help)
}

/// Returns the mistake of an operation that returns results, in a simulation without any spec.
pub(crate) fn of_results(operation: &str) -> Obligation {
    let help = "add an API spec with `.api(...)`, or return `()`";
    let problem = format!("nothing checks the results of `{operation}`");
    Obligation::mistake(format!("results/{operation}"), &problem, help)
}

/// Returns the mistake of nodes that report their state, in a simulation without a spec.
pub(crate) fn of_unread_state() -> Obligation {
    let help = "add the spec with `.spec(...)`, or report no state";
    Obligation::mistake(
        "state",
        "the nodes report their state, but there is no spec",
        help,
    )
}

/// Returns the obligation that arises when a livelock takes too long to confirm.
pub(crate) fn of_livelock() -> Obligation {
    let help = "if these messages make progress, show that in `Node::describe`; otherwise, lower `.stable_rounds` \
                or the number of nodes to get the failure";
    Obligation::new(
        LIVELOCK,
        Always,
        "an exchange of messages is no livelock",
        help,
    )
}

/// Returns a node's obligation in a system whose nodes report their state.
pub(crate) fn of_state(name: &str) -> Obligation {
    let help = "report the state of every node, or an empty record if it owns no variables";
    Obligation::new(name, Eventually, "the node reports its state", help)
}

/// Returns the obligation that arises when an expected error of a stable call may be an outage.
pub(crate) fn of_expected_error(name: &str) -> Obligation {
    let help = "if the error reports an outage, move it from `expected_errors` to `definite_errors` \
                or `indefinite_errors`; if it describes the data, waive this obligation";
    Obligation::new(name, Always, "an expected error is not an outage", help)
}

/// Returns the obligation of an assertion. Only a declared `always` must be reached.
pub(crate) fn of_assertion(name: &str, must_be_reached: bool) -> Obligation {
    let need = if must_be_reached {
        Eventually
    } else {
        Optional
    };
    let help = "add a workload that reaches the assertion";
    Obligation::new(
        format!("{ASSERTION_PREFIX}{name}"),
        need,
        "the assertion holds",
        help,
    )
}

/// Returns the obligation of a search that has a goal, or else a trace.
pub(crate) fn of_goal(goal: Option<&str>, has_trace: bool) -> Option<Obligation> {
    let name = goal.or(has_trace.then_some("trace"))?;
    let help = match (goal, has_trace) {
        (None, _) => {
            "search longer; if the scenario does not need all values of the trace, leave them out, or also name it as a goal"
        }
        (_, true) => "try another trace or seed",
        _ => "search longer, or follow a counterexample to the goal's negation",
    };

    let obligation = Obligation::new(
        format!("{GOAL_PREFIX}{name}"),
        Eventually,
        "the code gets there",
        help,
    );
    let obstacle = if has_trace {
        "the run ended before the code had finished one try at the trace"
    } else {
        "simulating the spec found no witness"
    };
    Some(obligation.blocked_if(true, obstacle))
}
