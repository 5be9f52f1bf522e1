//! Generates a TLA+ spec that replays an execution's events, so that TLC can confirm modelfuzz's
//! verdict.
//!
//! The module extends the root module of the target with a variable that counts events. The n-th
//! step of every behaviour is the n-th event. The results correspond as follows:
//!
//! | TLC | modelfuzz |
//! | --- | --- |
//! | The invariant `TraceIsNotFollowed` is violated. TLC prints the states. | no failure |
//! | There is no error: no behaviour has all events. | The spec does not allow the last event. |
//! | Another invariant is violated. | The same invariant is violated. |
//!
//! Counterintuitively, a violated invariant means success. This is the only way to ask whether a
//! behaviour of this length exists that works in every version of TLC.

use std::collections::BTreeSet;
use std::fmt;

use modelfuzz_conformance::{INTERNAL_ACTION, ModelValues};
use modelfuzz_core::SpecFiles;
use modelfuzz_core::trace::Event;
use modelfuzz_spec::Spec;
use modelfuzz_tla::cfg::{Config, Constant, ConstantKind};
use modelfuzz_tla::level::Level;

use super::explanation::Explanation;
use super::recording::RecordedEvent;

/// The name of the generated module.
pub const MODULE: &str = "ExplainedTrace";

/// Why an execution cannot be exported as a spec.
#[derive(Debug, PartialEq, Eq)]
pub enum TraceSpecError {
    /// The root module does not define the initial predicate.
    NoInit {
        /// The configuration file.
        config: String,
        /// The root module's file.
        root: String,
    },
    /// The steps were inferred from state reports, so their arguments are unknown.
    StateReports,
    /// An event lacks a parameter of its action.
    NoField {
        /// The event as text.
        event: String,
        /// The parameter name.
        field: String,
    },
}

impl fmt::Display for TraceSpecError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoInit { config, root } => write!(
                f,
                "the initial predicate of the SPECIFICATION in {config} is not defined in {root}; \
                 use INIT and NEXT instead"
            ),
            Self::StateReports => f.write_str(
                "a trace spec replays events, but this target reports its state; use --format=itf \
                 to export the inferred states",
            ),
            Self::NoField { event, field } => write!(
                f,
                "the event {event} has no field {field}, but its action has this parameter"
            ),
        }
    }
}

impl std::error::Error for TraceSpecError {}

/// Returns the name and contents of each file: the generated module, its configuration and the
/// spec's modules.
///
/// # Errors
///
/// Returns an error if the system reports its state, or if the initial predicate cannot be written
/// as text.
pub fn trace_spec(
    explanation: &Explanation,
    files: &SpecFiles,
    spec: &Spec,
) -> Result<Vec<(String, String)>, TraceSpecError> {
    if explanation.has_state_reports() {
        return Err(TraceSpecError::StateReports);
    }

    let config = spec.config();
    let Some(init) = spec.initial_predicate() else {
        return Err(TraceSpecError::NoInit {
            config: files.config.clone(),
            root: files.root.clone(),
        });
    };
    let root = files.root.strip_suffix(".tla").unwrap_or(&files.root);
    let steps = steps(explanation, spec)?;
    let fresh = fresh_names(spec, config);

    let mut written = files.files.clone();
    written.retain(|(name, _)| name.ends_with(".tla"));
    written.push((
        format!("{MODULE}.tla"),
        module(root, &init, &steps, &fresh, spec, explanation),
    ));
    written.push((format!("{MODULE}.cfg"), configuration(config, &fresh)));
    Ok(written)
}

/// Returns the events that the model does not ignore, as calls of their actions.
fn steps(explanation: &Explanation, spec: &Spec) -> Result<Vec<String>, TraceSpecError> {
    let model_values = ModelValues::new(spec);

    let mut steps = Vec::new();
    for RecordedEvent { event, .. } in explanation.steps.iter().flat_map(|step| &step.events) {
        if let Some(definition) = spec.definition(&event.name)
            && definition.level == Level::Action
        {
            steps.push(call(event, &definition.params, &model_values)?);
        }
    }
    Ok(steps)
}

fn call(
    event: &Event,
    params: &[std::rc::Rc<str>],
    model_values: &ModelValues,
) -> Result<String, TraceSpecError> {
    if params.is_empty() {
        return Ok(event.name.to_string());
    }

    let mut arguments = Vec::new();
    for name in params {
        let Some(value) = event.field(name) else {
            return Err(TraceSpecError::NoField {
                event: event.to_string(),
                field: name.to_string(),
            });
        };
        arguments.push(model_values.resolve(value).to_string());
    }
    Ok(format!("{}({})", event.name, arguments.join(", ")))
}

/// Returns the model values of the configuration that the spec does not declare.
fn fresh_names(spec: &Spec, config: &Config) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for assignment in &config.assignments {
        model_values(&assignment.value, &mut names);
    }

    for assignment in &config.assignments {
        names.remove(&*assignment.name.name);
    }
    names.retain(|name| spec.definition(name).is_none());
    names
}

fn model_values(Constant { kind, .. }: &Constant, names: &mut BTreeSet<String>) {
    match kind {
        ConstantKind::ModelValue(name) => {
            names.insert(name.to_string());
        }
        ConstantKind::Set(elements) => {
            for element in elements {
                model_values(element, names);
            }
        }
        ConstantKind::Number(_) | ConstantKind::String(_) | ConstantKind::Bool(_) => {}
    }
}

fn module(
    root: &str,
    init: &str,
    steps: &[String],
    fresh: &BTreeSet<String>,
    spec: &Spec,
    explanation: &Explanation,
) -> String {
    let mut text = format!("---- MODULE {MODULE} ----\n");
    let verdict = match &explanation.failure {
        Some(failure) => format!("with the failure {}", failure.signature),
        None => "without a failure".to_owned(),
    };
    push_line!(
        text,
        "\\* An execution of {} {verdict}",
        explanation.subject.target
    );

    push_line!(text, "EXTENDS {root}");
    // Events use model values such as `n1`, which the module must declare as constants.
    if !fresh.is_empty() {
        let names: Vec<&str> = fresh.iter().map(String::as_str).collect();
        push_line!(text, "CONSTANTS {}", names.join(", "));
    }
    push_line!(
        text,
        "\n\\* The number of events so far.\nVARIABLE traceStep\n"
    );

    push_line!(
        text,
        "TraceInit == {init} /\\ traceStep = 0\n\nTraceNext =="
    );
    for (number, step) in steps.iter().enumerate() {
        push_line!(
            text,
            "    \\/ traceStep = {number} /\\ traceStep' = {} /\\ {step}",
            number + 1
        );
    }
    if spec
        .definition(INTERNAL_ACTION)
        .is_some_and(|definition| definition.params.is_empty())
    {
        push_line!(text, "    \\/ {INTERNAL_ACTION} /\\ UNCHANGED traceStep");
    }

    // Stuttering steps, because TLC would otherwise report the end of the execution as a deadlock.
    let variables = explanation
        .subject
        .variables
        .iter()
        .map(|name| format!(", {name}"))
        .collect::<String>();
    push_line!(text, "    \\/ UNCHANGED <<traceStep{variables}>>");

    push_line!(
        text,
        "\n\\* Violated if a behaviour contains every event, that is, if the spec allows them."
    );
    push_line!(
        text,
        "TraceIsNotFollowed == traceStep /= {}\n====",
        steps.len()
    );
    text
}

fn configuration(config: &Config, fresh: &BTreeSet<String>) -> String {
    let mut text = String::new();
    for assignment in &config.assignments {
        let args: Vec<String> = assignment.args.iter().map(constant).collect();
        let args = if args.is_empty() {
            String::new()
        } else {
            format!("({})", args.join(", "))
        };
        let module = assignment
            .module
            .as_ref()
            .map_or_else(String::new, |module| format!("[{}]", module.name));
        push_line!(
            text,
            "CONSTANT {}{args} = {module}{}",
            assignment.name.name,
            constant(&assignment.value)
        );
    }

    for substitution in &config.substitutions {
        let module = substitution
            .module
            .as_ref()
            .map_or_else(String::new, |module| format!("[{}]", module.name));
        push_line!(
            text,
            "CONSTANT {} <- {module}{}",
            substitution.name.name,
            substitution.replacement.name
        );
    }

    for name in fresh {
        push_line!(text, "CONSTANT {name} = {name}");
    }
    push_line!(text, "INIT TraceInit\nNEXT TraceNext");

    // If a state violates two invariants, TLC reports the first. The spec's invariants are more
    // important.
    for invariant in &config.invariants {
        push_line!(text, "INVARIANT {}", invariant.name);
    }
    push_line!(text, "INVARIANT TraceIsNotFollowed");
    text
}

fn constant(Constant { kind, .. }: &Constant) -> String {
    match kind {
        ConstantKind::Number(number) => number.to_string(),
        ConstantKind::String(text) => format!("{text:?}"),
        ConstantKind::Bool(true) => "TRUE".to_owned(),
        ConstantKind::Bool(false) => "FALSE".to_owned(),
        ConstantKind::ModelValue(name) => name.to_string(),
        ConstantKind::Set(elements) => format!(
            "{{{}}}",
            elements.iter().map(constant).collect::<Vec<_>>().join(", ")
        ),
    }
}
