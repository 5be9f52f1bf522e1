//! Failures that the model reports: events that the spec forbids, false invariants and errors in
//! the spec.

use super::describe::{abridge, describe};
use super::error::MappingError;
use super::properties::PropertyKind;
use super::summary;
use crate::definitions::{AFTER_HEALING, STABLE_ROUNDS};
use crate::failure::{
    ComparedField, Doubt, Facts, Failure, FailureKind, Guard, INVARIANT, LIVENESS, PROPERTY, SPEC,
    Signature, one_line, place,
};
use modelfuzz_core::trace::Event;
use modelfuzz_spec::Requirement;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::SourceMap;
use modelfuzz_tla::{EvalError, FailedCondition, shorten};

pub use super::describe::{Violation, describe_culprit, describe_invariant, describe_step};

const ORACLE: &str = "conformance";

/// The start of [`Failure::obligation`] for a mismatch that is undecided.
pub const UNDECIDED_PREFIX: &str = "conformance/undecided/";

/// Reports an event that the spec does not allow. `conditions` has one false condition for each
/// possible model state.
pub fn forbidden(event: &Event, conditions: &[FailedCondition], sources: &SourceMap) -> Failure {
    let name = &event.name;
    let mut facts = Facts {
        action: Some(name.to_string()),
        ..Facts::default()
    };

    // The state in which the action got furthest is most likely the system's state.
    let Some(closest) = conditions.iter().max_by_key(|failed| failed.progress) else {
        let signature = signature(format!("{name} is not allowed"));
        let reason = "the spec does not allow this step, but the failing condition is unknown";
        return Failure::new(signature, event.to_string(), reason.to_owned()).with_facts(facts);
    };

    let mut reason = format!("the spec does not allow this step of {name}: this is false\n");
    reason += &describe(closest, sources);
    if conditions.len() > 1 {
        let count = conditions.len();
        reason += &format!("in the closest of {count} possible model states\n");
    }

    facts.guard = Some(Guard::new(closest, sources));
    if let Some(compared) = closest.compared.as_ref().filter(|it| it.is_with_event()) {
        facts.fields.push(ComparedField {
            name: one_line(&compared.place),
            code: compared.second.1.to_string(),
            spec: compared.first.1.to_string(),
            differs: true,
        });
    }

    let signature = signature(format!("{name} needs {}", closest.cause()));
    Failure::new(signature, event.to_string(), reason)
        .with_facts(facts)
        .with_summary(&summary::of_condition(closest, sources))
}

/// Reports an event that does not fit the spec in any state.
pub(super) fn unmapped(event: &Event, error: &MappingError) -> Failure {
    let event = event.to_string();
    Failure::from_setup_error(format!("{error}\nnote: the event is {}", shorten(&event)))
}

/// Adds the Rust code that emitted an event, if it is known.
pub fn with_location(mut failure: Failure, event: &Event) -> Failure {
    if let Some(location) = event.location {
        let reason = failure.reason.trim_end();
        failure.reason = format!("{reason}\nnote: the event was emitted at {location}");
    }
    failure
}

/// Reports an event whose new states all differ from the state that the system reported.
pub(crate) fn unmatched(event: &Event, differences: &[String]) -> Failure {
    let reason = format!(
        "the spec allows this step of {}, but it leads to a different state\n    {}",
        event.name,
        differences.join("\n    ")
    );
    let signature = signature(format!("{} leads to another state", event.name));
    Failure {
        kind: FailureKind::WrongState,
        ..Failure::new(signature, event.to_string(), reason)
    }
}

/// Reports that too many spec states match the events so far. They differ in `variables`.
pub(super) fn ambiguous(event: &Event, states: usize, limit: usize, variables: &[&str]) -> Failure {
    let mut failure = Failure::from_setup_error(format!(
        "{states} spec states match after {}, but at most {limit} can be tracked\n\
         note: they differ in {}\n\
         help: report these variables as state, or add parameters and event fields that determine \
         them; the CLI can also raise the limit with --max-matching-states",
        event.name,
        variables.join(", ")
    ));
    failure.kind = FailureKind::Ambiguous;
    failure.event = event.to_string();
    failure
}

/// Reports a failure that may be due to a limit of modelfuzz. `doubt` names the limit and a remedy.
pub fn undecided(failure: &Failure, doubt: &str) -> Failure {
    let details = failure.details().trim_end().replace('\n', "\n  ");
    Failure {
        event: failure.event.clone(),
        facts: failure.facts.clone(),
        ..Failure::from_setup_error(format!(
            "cannot decide whether the system follows its spec: {doubt}\n\
             note: this may or may not be a bug\n  {details}"
        ))
    }
}

/// Like [`undecided`], for a limit that only ends the current execution. `cause` names its obligation.
pub fn undecided_execution(failure: &Failure, cause: &str, doubt: Doubt) -> Failure {
    let mut undecided = undecided(failure, &doubt.to_string());
    undecided.kind = FailureKind::Undecided(Box::new(doubt));
    undecided
        .signature
        .detail
        .clone_from(&failure.signature.detail);
    undecided.obligation = Some(format!("{UNDECIDED_PREFIX}{cause}").into());
    undecided
}

/// Reports a definition that the model needs but cannot compile.
pub(super) fn uncompilable(error: &Diagnostic, sources: &SourceMap) -> Failure {
    Failure::from_setup_error(error.describe_styled(sources, false))
}

/// Reports an evaluation error, which is a problem in the spec rather than the system.
///
/// The signature names the expression, because one mistake can have another message for every value.
pub(crate) fn faulty(event: &str, error: &EvalError, sources: &SourceMap) -> Failure {
    let detail = match sources.locate(error.span) {
        Some(_) => format!(
            "cannot evaluate {} at {}",
            abridge(sources.text(error.span)),
            place(error.span, sources)
        ),
        None => error.message.clone(),
    };
    let signature = Signature {
        oracle: SPEC,
        detail,
    };
    let reason = format!(
        "the spec cannot be evaluated for this event\n{}",
        error.to_diagnostic().render(sources)
    );
    Failure::new(signature, event.to_owned(), reason)
}

/// Like [`faulty`], for a view that the search evaluates between events.
pub(crate) fn faulty_view(error: &EvalError, sources: &SourceMap) -> Failure {
    let diagnostic = error.to_diagnostic().render(sources);
    Failure {
        reason: format!("the view cannot be evaluated in this state\n{diagnostic}"),
        ..faulty("none", error, sources)
    }
}

/// Returns the signature of a conformance failure.
pub fn signature(detail: String) -> Signature {
    Signature {
        oracle: ORACLE,
        detail: one_line(&detail),
    }
}

/// Reports a false invariant or safety property.
pub(crate) fn broken(kind: PropertyKind, name: &str, event: &str, why: &Violation) -> Failure {
    let (oracle, when) = match kind {
        PropertyKind::Invariant => (INVARIANT, "after this step"),
        PropertyKind::Initial => (PROPERTY, "in an initial state"),
        PropertyKind::Always => (PROPERTY, "after this step"),
        PropertyKind::Action => (PROPERTY, "for this step"),
        PropertyKind::Liveness => unreachable!("no single step violates a liveness property"),
    };

    let signature = Signature {
        oracle,
        detail: name.to_owned(),
    };
    let reason = format!("the {oracle} {name} is false {when}\n{}", why.text);
    Failure::new(signature, event.to_owned(), reason).with_summary(&why.summary)
}

/// Reports that a conjunct of [`AFTER_HEALING`] has stayed false. `wait` describes how the cluster
/// ran, and `state` is the last model state, as text.
pub(crate) fn unhealed(
    condition: &FailedCondition,
    wait: &str,
    state: &str,
    sources: &SourceMap,
) -> Failure {
    let reason = format!(
        "{wait}, but this is still false\n{}{state}",
        describe(condition, sources)
    );
    Failure::of_liveness(
        &format!("{AFTER_HEALING} needs {}", condition.cause()),
        reason,
    )
    .with_summary(&summary::of_condition(condition, sources))
}

/// Reports a fair action that was enabled but did not happen. `sees_losses` says whether the spec
/// has an action for lost messages.
pub(crate) fn unfair(
    requirement: &Requirement,
    wait: &str,
    sees_losses: bool,
    sources: &SourceMap,
) -> Failure {
    let action = requirement
        .fair_action
        .expect("the requirement is about fairness");
    let action = one_line(sources.text(action));

    let mut reason = format!(
        "{wait}, but this fair action was enabled and never taken\n{}",
        describe_requirement(requirement, sources)
    );
    if !sees_losses {
        reason += "help: if the action needs a message that the network has lost, define the action \
                   DropMessage, or remove this condition";
    }
    Failure::of_liveness(&format!("{action} stays enabled"), reason)
}

/// Reports a property that is not satisfied. `variables` has the values that the property reads.
pub(crate) fn unfulfilled(
    requirement: &Requirement,
    wait: &str,
    variables: &str,
    sources: &SourceMap,
) -> Failure {
    let reason = format!(
        "{wait}, but this formula is still not satisfied\n{}in this state\n{variables}",
        describe_requirement(requirement, sources)
    );
    Failure::of_liveness(&format!("{}{UNFULFILLED}", requirement.name), reason)
}

const UNFULFILLED: &str = " is not fulfilled";

/// Returns the name of the liveness property that a failure violates, if any.
pub fn unfulfilled_property(signature: &Signature) -> Option<&str> {
    let name = signature.detail.strip_suffix(UNFULFILLED)?;
    (signature.oracle == LIVENESS).then_some(name)
}

/// Returns the text of a requirement, its location and its arguments.
fn describe_requirement(requirement: &Requirement, sources: &SourceMap) -> String {
    let formula = one_line(sources.text(requirement.span));
    let mut text = format!("    {formula}\n  at {}\n", place(requirement.span, sources));

    for (name, value) in &requirement.arguments {
        text += &format!("    {name} = {value}\n");
    }
    text
}

/// Returns the help for a liveness failure that a longer stable phase might avoid.
pub fn more_time() -> String {
    format!("help: if the system needs more time, increase {STABLE_ROUNDS} in the spec")
}

/// Returns the signature of a node that leaves an urgent action enabled.
pub fn omitted_action(name: &str) -> Signature {
    signature(format!("the code omits {name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_is_one_line() {
        assert_eq!(
            signature("a\n   /\\ b".to_owned()).to_string(),
            "conformance: a /\\ b"
        );
    }

    #[test]
    fn setup_errors_and_limits_differ_from_other_failures() {
        let event = Event::new("Step");
        assert_eq!(ambiguous(&event, 2, 1, &["x"]).kind, FailureKind::Ambiguous);
        assert_eq!(unmatched(&event, &[]).kind, FailureKind::WrongState);

        assert!(Failure::from_setup_error("no sandbox".to_owned()).is_setup_error());
        assert!(!unmatched(&event, &[]).is_setup_error());
    }
}
