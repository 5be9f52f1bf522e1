//! Derives the obligations from a setup. Servers add those of their own checks in their profile.

use modelfuzz_conformance::PropertyStatus;
use modelfuzz_core::Options;
use modelfuzz_core::assertion::Claim;
use modelfuzz_core::obligation::Need::{Eventually, Optional, Soon};
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::oracle::{OracleKind, Selection};

use super::Cause;
use crate::execution::Execution;
use crate::failure::LIVENESS;
use crate::verdict::obligations::{
    API, CONFORMANCE, EXECUTIONS, READ_AFTER_WRITE, STEP, of_assertion, of_calls, property,
    requirement, setting, size, stable_call,
};

/// Lists everything that is known to need checking before the first execution.
pub(super) fn obligations(options: &Options, execution: &Execution) -> Vec<Obligation> {
    [
        of_system(options, execution),
        of_spec(options, execution),
        of_api(execution),
        of_oracles(options, execution),
        execution.profile().obligations.clone(),
        Vec::from_iter(
            Cause::all(execution)
                .iter()
                .map(|it| it.obligation(execution)),
        ),
    ]
    .concat()
}

fn of_system(options: &Options, execution: &Execution) -> Vec<Obligation> {
    let profile = execution.profile();

    let claim = "a schedule runs to its end without a crash or a failed check";
    let help = "narrow the known failures, or disable the fault or operation that causes them";
    let mut all = vec![Obligation::new(EXECUTIONS, Soon, claim, help)];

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

    for nodes in options.sizes().iter().filter(|_| options.sizes().len() > 1) {
        let claim = "a schedule with this many nodes is checked and passes";
        let help =
            "check that the system works with this many nodes, or remove the size from `sizes`";
        all.push(Obligation::new(size(*nodes), Eventually, claim, help));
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
