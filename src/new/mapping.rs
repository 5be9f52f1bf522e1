//! Generates a target's mapping module, which defines the nodes and any events that do not match a
//! spec action by name.

use super::actions::{Action, Domain, Parameter, parameter_list};
use super::outline::Outline;

/// Returns a note for the user if the spec has no `Crash` action.
pub fn crash_note(outline: &Outline) -> Option<String> {
    if outline.has_crash {
        return None;
    }

    let mut note = "the spec has no `Crash` action, so nodes never crash".to_owned();
    let mut actions = outline.actions.iter();
    if let Some(similar) = actions.find(|action| action.name.to_lowercase().contains("crash")) {
        note += &format!(", unless `{similar}` describes a crash");
    }

    let module = &outline.mapping_module;
    note += &format!("\nhelp: the end of {module}.tla explains how to enable crashes");
    Some(note)
}

/// Returns the mapping module's text.
pub fn module(outline: &Outline) -> String {
    let dashes = "-".repeat(28);
    let header = format!("{dashes} MODULE {} {dashes}", outline.mapping_module);

    let body = if let Some(state) = &outline.state {
        format!(
            "\\* Definitions that only fuzzing needs go here, so that the spec stays unmodified.\n\
             EXTENDS {}\n{}{}",
            outline.module,
            outline.node_definitions,
            state.state_functions()
        )
    } else {
        event_definitions(outline)
    };
    format!("{header}\n{body}\n{}\n", "=".repeat(77))
}

fn event_definitions(outline: &Outline) -> String {
    let spec = &outline.module;
    let mut text = format!(
        r"\* modelfuzz checks every event against the operator of the same name.
\* By default, this is the action in {spec}.tla.
\* Define an operator here if an event does not match an action.
\* modelfuzz does not evaluate the next-state relation, so each operator must repeat its conditions.
EXTENDS {spec}
"
    );

    for action in &outline.actions {
        if let Some(definition) = &action.definition {
            text += &operator(action, definition, spec);
        } else if let Some(suggestion) = &action.suggestion {
            text += &suggested_operator(action, suggestion);
        }
    }
    for step in &outline.unnamed {
        text += &unnamed_step(step, spec);
    }

    text += &outline.node_definitions;
    if !outline.has_crash {
        text += CRASH;
    }
    text
}

/// Returns the parameters whose values the implementation may not know.
fn unknown_parameters(action: &Action) -> Vec<&Parameter> {
    action
        .parameters
        .iter()
        .filter(|parameter| parameter.domain == Domain::Other)
        .collect()
}

fn names(parameters: &[&Parameter]) -> String {
    let names = parameters.iter().map(|parameter| parameter.name.as_str());
    names.collect::<Vec<_>>().join(", ")
}

fn conditions(parameters: &[&Parameter]) -> String {
    let conditions = parameters.iter().map(|parameter| parameter.condition());
    conditions.collect::<Vec<_>>().join(", ")
}

/// Returns the operator that repeats the conditions around an action in the next-state relation.
fn operator(action: &Action, definition: &str, spec: &str) -> String {
    let name = &action.name;
    let mut text =
        format!("\n\\* The steps of {name} that the next-state relation of {spec} allows.\n");

    if let Some(suggestion) = &action.suggestion {
        let unknown = names(&unknown_parameters(action));
        text += &format!(
            "\\* If your code does not know {unknown}, let the spec find the value:\n\
             \\* {suggestion}\n"
        );
    }

    let fields = parameter_list(&action.parameters);
    text + &format!("{}{fields} =={definition}\n", action.event)
}

/// Returns a comment suggesting an operator that omits parameters the code may not know.
fn suggested_operator(action: &Action, suggestion: &str) -> String {
    let unknown = unknown_parameters(action);
    format!(
        r"
\* TODO: report the event {action} with {conditions}.
\* If your code does not know {names}, report another event and let the spec find the value:
\* {suggestion}
",
        conditions = conditions(&unknown),
        names = names(&unknown),
    )
}

fn unnamed_step(step: &str, spec: &str) -> String {
    format!(
        r"
\* TODO: modelfuzz could not define an event for this step of {spec}.
\* Define an operator with the step and with the conditions around it in the next-state relation:
\* {step}
"
    )
}

const CRASH: &str = r#"
\* The simulated cluster reports a crash as the event Crash(i, kept), but the spec has no such action.
\* There are three options:
\* - Define Crash(i, kept) here. It clears the state that node i loses. If kept is TRUE, the disk
\*   keeps all writes, otherwise only the synced writes.
\* - If a restart action already clears this state, the crash itself needs no action.
\*   Call `.ignore_events(&["Crash"])` on the simulation.
\* - Turn crashes off. Call `.disable(&[modelfuzz::ChoiceKind::Crash])` on the simulation.
\* Targets generated from this spec initially use the third option.
"#;
