//! A TLA+ spec whose behaviours have the events of an execution, so that TLC can check the result of modelfuzz.
//!
//! The module extends the root module of the target with a variable that counts events. The n-th step of every
//! behaviour is the n-th event. The results correspond as follows:
//!
//! | TLC | modelfuzz |
//! | --- | --- |
//! | The invariant `TraceIsNotFollowed` is violated. TLC prints the states. | no failure |
//! | There is no error: no behaviour has all events. | The spec does not allow the last event. |
//! | Another invariant is violated. | The same invariant is violated. |
//!
//! It may surprise that a violated invariant means success. But this is the only way to ask any version of TLC whether
//! a behaviour of this length exists.

use std::collections::BTreeSet;
use std::fmt::Write;

use super::explanation::Explanation;
use super::recording::RecordedEvent;
use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::trace::Event;
use modelfuzz_engine::model::INTERNAL_ACTION;
use modelfuzz_tla::Spec;
use modelfuzz_tla::cfg::{Config, Constant, ConstantKind};
use modelfuzz_tla::level::Level;

/// The name of the generated module.
pub const MODULE: &str = "ExplainedTrace";

/// Returns the names and texts of the files: the generated module, its configuration, and the modules of the spec.
///
/// # Errors
///
/// Returns a message for the user if an event has no action, or if the initial predicate cannot be written as text.
pub fn trace_spec(
    explanation: &Explanation,
    files: &SpecFiles,
    spec: &Spec,
) -> Result<Vec<(String, String)>, String> {
    let config = spec.config();
    let init = spec.initial_predicate().ok_or_else(|| {
        format!(
            "the initial predicate of the SPECIFICATION in {} is not defined in {}; use INIT and NEXT instead",
            files.config, files.root
        )
    })?;
    let root = files.root.strip_suffix(".tla").unwrap_or(&files.root);
    let steps = steps(explanation, spec)?;
    let fresh = fresh_names(spec, config);
    let mut written: Vec<(String, String)> = files
        .files
        .iter()
        .filter(|(name, _)| name.ends_with(".tla"))
        .cloned()
        .collect();
    written.push((
        format!("{MODULE}.tla"),
        module(root, &init, &steps, &fresh, spec, explanation),
    ));
    written.push((format!("{MODULE}.cfg"), configuration(config, &fresh)));
    Ok(written)
}

/// Returns the events that the model does not ignore, as calls of their actions.
fn steps(explanation: &Explanation, spec: &Spec) -> Result<Vec<String>, String> {
    let mut steps = Vec::new();
    for RecordedEvent { event, .. } in explanation.steps.iter().flat_map(|step| &step.events) {
        let definition = spec
            .definition(&event.name)
            .filter(|found| found.level == Level::Action);
        let unmapped = explanation
            .failure
            .as_ref()
            .is_some_and(|failure| failure.class.detail == format!("{} has no action", event.name));
        match definition {
            Some(definition) => steps.push(call(event, &definition.params)?),
            None if unmapped => {
                return Err(format!("the spec has no action {}", event.name));
            }
            None => {}
        }
    }
    Ok(steps)
}

fn call(event: &Event, params: &[std::rc::Rc<str>]) -> Result<String, String> {
    let argument = |name: &std::rc::Rc<str>| {
        let value = event.field(name).map(ToString::to_string);
        value.ok_or_else(|| {
            format!("the event {event} has no field {name}, but its action has this parameter")
        })
    };
    let arguments = params
        .iter()
        .map(argument)
        .collect::<Result<Vec<String>, String>>()?;
    Ok(if arguments.is_empty() {
        event.name.to_string()
    } else {
        format!("{}({})", event.name, arguments.join(", "))
    })
}

/// Returns the model values of the configuration that the spec does not declare.
fn fresh_names(spec: &Spec, config: &Config) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    config
        .assignments
        .iter()
        .for_each(|assignment| model_values(&assignment.value, &mut names));
    let named = |name: &String| {
        config
            .assignments
            .iter()
            .any(|assignment| *assignment.name.name == **name)
    };
    names.retain(|name| !named(name) && spec.definition(name).is_none());
    names
}

fn model_values(Constant { kind, .. }: &Constant, names: &mut BTreeSet<String>) {
    match kind {
        ConstantKind::ModelValue(name) => {
            names.insert(name.to_string());
        }
        ConstantKind::Set(elements) => elements
            .iter()
            .for_each(|element| model_values(element, names)),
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
        Some(failure) => format!("with the failure {}", failure.class),
        None => "without a failure".to_owned(),
    };
    let _ = writeln!(
        text,
        "\\* An execution of {} {verdict}",
        explanation.subject.target
    );
    let _ = writeln!(text, "EXTENDS {root}");
    if !fresh.is_empty() {
        let names: Vec<&str> = fresh.iter().map(String::as_str).collect();
        let _ = writeln!(text, "CONSTANTS {}", names.join(", "));
    }
    let _ = writeln!(
        text,
        "\n\\* The number of events so far.\nVARIABLE traceStep\n"
    );
    let _ = writeln!(
        text,
        "TraceInit == {init} /\\ traceStep = 0\n\nTraceNext =="
    );
    for (number, step) in steps.iter().enumerate() {
        let _ = writeln!(
            text,
            "    \\/ traceStep = {number} /\\ traceStep' = {} /\\ {step}",
            number + 1
        );
    }
    if spec
        .definition(INTERNAL_ACTION)
        .is_some_and(|definition| definition.params.is_empty())
    {
        let _ = writeln!(text, "    \\/ {INTERNAL_ACTION} /\\ UNCHANGED traceStep");
    }
    // Stuttering steps, because TLC would otherwise report the end of the execution as a deadlock.
    let variables = explanation
        .subject
        .variables
        .iter()
        .map(|name| format!(", {name}"))
        .collect::<String>();
    let _ = writeln!(text, "    \\/ UNCHANGED <<traceStep{variables}>>");
    let _ = writeln!(
        text,
        "\n\\* Violated if a behaviour has all events, that is, if the spec allows them."
    );
    let _ = writeln!(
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
        let _ = writeln!(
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
        let _ = writeln!(
            text,
            "CONSTANT {} <- {module}{}",
            substitution.name.name, substitution.replacement.name
        );
    }
    fresh.iter().for_each(|name| {
        let _ = writeln!(text, "CONSTANT {name} = {name}");
    });
    let _ = writeln!(text, "INIT TraceInit\nNEXT TraceNext");
    // If a state violates two invariants, TLC reports the first. The invariants of the spec are more important.
    for invariant in config
        .invariants
        .iter()
        .map(|invariant| &*invariant.name)
        .chain(["TraceIsNotFollowed"])
    {
        let _ = writeln!(text, "INVARIANT {invariant}");
    }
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
