//! Derives the obligations from a setup. Servers add those of their own checks in their profile.

use modelfuzz_core::assertion::Claim;
use modelfuzz_core::obligation::Need::{Always, Eventually, Optional, Soon};
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::oracle::{OracleKind, Selection};
use modelfuzz_core::{Options, Runtime};

use crate::execution::Execution;
use crate::failure::{ASSERTION, CHECK, CRASH, LIVENESS, SPEC, Signature};
use crate::model::{Property, PropertyKind, PropertyStatus, failures};

pub(crate) const EXECUTIONS: &str = "executions";
pub(crate) const ACTIVITY: &str = "activity";
pub(crate) const CALLS: &str = "calls";
pub(crate) const CONFORMANCE: &str = OracleKind::Conformance.name();
pub(crate) const STEP: &str = "conformance/step";
pub(crate) const STATE_PREFIX: &str = "conformance/state/";
pub(crate) const UNDECIDED_PREFIX: &str = "conformance/undecided/";
pub(crate) const API: &str = "api";
pub(crate) const READ_AFTER_WRITE: &str = "api/read-after-write";
const LEAKS: &str = "leaks";
pub(crate) const CONTROL: &str = "control";
pub(crate) const ASSERTION_PREFIX: &str = "assertion/";
pub(crate) const EXPECTED_ERROR_PREFIX: &str = "expected-error/";

pub(crate) fn stable_call(operation: &str) -> String {
    format!("stable-call/{operation}")
}

pub(crate) fn expected_error(operation: &str) -> String {
    format!("{EXPECTED_ERROR_PREFIX}{operation}")
}

pub(crate) fn setting(name: &str, value: &str) -> String {
    format!("setting/{name}/{value}")
}

pub(crate) fn requirement(name: &str) -> String {
    format!("require/{name}")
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

/// Lists everything that is known to need checking before the first execution.
pub(crate) fn of(options: &Options, execution: &Execution) -> Vec<Obligation> {
    [
        of_system(options, execution),
        of_spec(options, execution),
        of_api(execution),
        of_oracles(options, execution),
        execution.profile().obligations.clone(),
    ]
    .concat()
}

/// Returns the obligation of a system that has operations, or reports calls.
pub(crate) fn of_calls() -> Obligation {
    let help = "check the errors in the operations table, and that successes are reported";
    Obligation::new(CALLS, Soon, "a call succeeds", help)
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

fn of_system(options: &Options, execution: &Execution) -> Vec<Obligation> {
    let profile = execution.profile();

    let claim = "a schedule runs to its end without a crash or a failed check";
    let help = "narrow the known failures, or disable the fault or operation that causes them";
    let mut all = vec![Obligation::new(EXECUTIONS, Soon, claim, help)];

    if execution.nodes() > 1 && execution.runtime != Runtime::Processes {
        let claim = "a node receives a message or reports an event";
        let help = "call your code from the adapter, and pass its messages to modelfuzz";
        all.push(Obligation::new(ACTIVITY, Soon, claim, help));
    }
    if !profile.operations.is_empty() {
        all.push(of_calls());
    }

    let varying = execution.text_format().varying.iter();
    for option in varying.filter(|option| option.is_free(options) && !option.is_seed) {
        for value in option.values {
            let claim = "a schedule with this value passes";
            let help = "pin the setting to one value";
            all.push(Obligation::new(
                setting(option.name, value),
                Eventually,
                claim,
                help,
            ));
        }
    }

    for name in &profile.required {
        let claim = "the action occurs or the assertion holds";
        let help = "check that an event, an inferred step or an assertion has exactly this name";
        all.push(Obligation::new(requirement(name), Eventually, claim, help));
    }
    for assertion in profile.assertions.iter().flatten() {
        all.push(of_assertion(
            assertion.name,
            assertion.claim == Claim::Always,
        ));
    }
    all
}

fn of_spec(options: &Options, execution: &Execution) -> Vec<Obligation> {
    let model = execution.model();
    let Some(model) = model.filter(|_| !execution.profile().has_generic_spec) else {
        return Vec::new();
    };

    let help = "check that the nodes report their state or emit events";
    let mut all = vec![
        Obligation::new(CONFORMANCE, Soon, "the spec allows every step", help),
        Obligation::new(STEP, Soon, "the spec takes a step other than a fault", help),
    ];

    for part in model.properties() {
        let help = "check that the system takes the steps that the property is about";
        let obligation = Obligation::new(property(&part), Eventually, "the property holds", help);
        all.push(match part.status {
            PropertyStatus::Evaluated(_) => obligation,
            PropertyStatus::Unchecked(reason) => deselected(obligation, reason),
        });
    }

    if !options.oracles.has(OracleKind::Conformance) {
        let reason = "the `conformance` oracle is not enabled";
        all = all.into_iter().map(|it| deselected(it, reason)).collect();
    }
    all
}

/// Keeps an obligation in the reports although the user has turned its oracle off.
fn deselected(mut obligation: Obligation, reason: &str) -> Obligation {
    obligation.need = Optional;
    obligation.blocked_if(true, reason)
}

fn of_api(execution: &Execution) -> Vec<Obligation> {
    let Some(monitor) = execution.calls.as_ref().map(|calls| &calls.monitor) else {
        return Vec::new();
    };

    let help = "make sure that a write and a read are enabled and succeed";
    let mut all = vec![Obligation::new(
        API,
        Soon,
        "the API spec allows every result",
        help,
    )];
    if monitor.restricts_results() {
        let claim = "a result is checked after a write";
        all.push(Obligation::new(READ_AFTER_WRITE, Soon, claim, help));
    }

    for operation in execution.operations().iter() {
        let mut apis = execution.profile().api.iter();
        if operation.weight > 0 && !apis.any(|api| api.unchecked.contains(&*operation.name)) {
            let name = format!("{API}/{}", operation.name);
            let help = "check the operation's errors in the operations table";
            all.push(Obligation::new(
                name,
                Eventually,
                "the operation succeeds",
                help,
            ));
        }
    }

    for (action, _) in &monitor.required_actions {
        let claim = "a call to this required action succeeds";
        let help = "declare an operation for this action, and list it in `stable_calls`";
        all.push(Obligation::new(
            format!("{API}/{action}"),
            Eventually,
            claim,
            help,
        ));
    }
    all
}

fn of_oracles(options: &Options, execution: &Execution) -> Vec<Obligation> {
    let mut all = Vec::new();

    // `--oracles=all` asks for whatever applies.
    let need = if options.oracles == Selection::ALL {
        Optional
    } else {
        Eventually
    };
    for (kind, _) in execution.oracles.activity() {
        let help = "report the observations that the oracle needs, or remove it from `.observe` \
                    or --oracles";
        all.push(Obligation::new(
            kind.name(),
            need,
            "the oracle accepts its observations",
            help,
        ));
    }

    if execution.has_liveness_goal() && !execution.has_stable_phase() {
        let obligation = Obligation::new(
            LIVENESS,
            Soon,
            "the system makes progress after healing",
            "",
        );
        all.push(deselected(
            obligation,
            "the `liveness` oracle is not enabled",
        ));
    }

    if execution.has_stable_phase() {
        let help =
            "check that the spec tolerates a healthy cluster, and lets some node serve calls";
        all.push(Obligation::new(
            LIVENESS,
            Soon,
            "the system makes progress after healing",
            help,
        ));

        for &position in &execution.stable_operations {
            let name = stable_call(&execution.operations()[position].name);
            all.push(Obligation::new(
                name,
                Soon,
                "the operation succeeds after healing",
                help,
            ));
        }

        for operation in execution.omitted_stable_calls() {
            let claim = "the operation succeeds after healing";
            let help = "list a write and a read in `check.stable_calls`";
            let obligation = Obligation::new(stable_call(&operation.name), Eventually, claim, help);
            all.push(obligation.blocked_if(true, "the stable phase does not call it"));
        }
    }
    all
}
