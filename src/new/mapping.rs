//! The mapping module of a new target. It defines the events that do not match an action of the spec by name.

use super::actions::{Action, Domain, Parameter, parameter_list};
use super::outline::Outline;

/// Returns the name of the mapping module, such as `LockEvents`.
pub fn module_name(outline: &Outline) -> String {
    format!("{}Events", outline.module)
}

/// Returns whether the spec has the action `Crash`. The simulated cluster reports a crash as an event with this name.
pub fn has_crash(outline: &Outline) -> bool {
    outline.actions.iter().any(|action| action.name == "Crash")
}

/// Returns a note for the user if the spec has no action `Crash`.
pub fn crash_note(outline: &Outline) -> Option<String> {
    let similar = outline
        .actions
        .iter()
        .find(|action| action.name.to_lowercase().contains("crash"));
    let similar = similar
        .map(|action| format!(", unless `{action}` describes a crash"))
        .unwrap_or_default();
    (!has_crash(outline)).then(|| {
        format!(
            "the spec has no action `Crash`, so nodes never crash{similar}\n\
             help: the end of {}.tla explains how to enable crashes",
            module_name(outline)
        )
    })
}

/// Returns the text of the mapping module.
pub fn module(outline: &Outline) -> String {
    let name = module_name(outline);
    let spec = &outline.module;
    let dashes = "-".repeat(28);
    let mut text = format!(
        "{dashes} MODULE {name} {dashes}\n\
         \\* modelfuzz checks each event of the system against the operator with the same name. By default, this is the\n\
         \\* action in {spec}.tla. Define an operator here if an event does not match an action.\n\
         EXTENDS {spec}\n"
    );
    for action in &outline.actions {
        text += &match &action.definition {
            Some(definition) => guarded(action, definition, spec),
            None if has_unknown_parameter(action) => suggestion(action),
            None => String::new(),
        };
    }
    text += &unnamed_steps(outline);
    if outline.integer_nodes {
        text += &node_numbers(outline);
    }
    text += &outline
        .view
        .map_or(String::new(), |name| view(name, outline));
    if !has_crash(outline) {
        text += CRASH;
    }
    text += "\n=============================================================================\n";
    text
}

fn has_unknown_parameter(action: &Action) -> bool {
    action
        .parameters
        .iter()
        .any(|parameter| parameter.domain == Domain::Other)
}

/// Returns the operator that repeats the conditions around an action in the next-state relation.
fn guarded(action: &Action, definition: &str, spec: &str) -> String {
    let Action {
        name,
        event,
        parameters,
        ..
    } = action;
    let fields = parameter_list(parameters);
    let mut text = format!(
        "\n\\* The next-state relation of {spec}.tla has conditions that {name} does not check. modelfuzz does not evaluate this\n\
         \\* relation, so the operator for the events repeats the conditions.\n"
    );
    let unknown: Vec<&Parameter> = parameters
        .iter()
        .filter(|one| one.domain == Domain::Other)
        .collect();
    if !unknown.is_empty() {
        let names: Vec<&str> = unknown.iter().map(|one| one.name.as_str()).collect();
        let ranges: Vec<String> = unknown.iter().map(|one| one.condition()).collect();
        text += &format!(
            "\\* If your code does not know {names}, remove the parameter and write \\E {} : before the definition.\n",
            ranges.join(", "),
            names = names.join(", "),
        );
    }
    text + &format!("{event}{fields} == {definition}\n")
}

/// Returns the names of the nodes for a spec that numbers its nodes.
fn node_numbers(outline: &Outline) -> String {
    let names: String = (1..=outline.node_count)
        .map(|number| format!("n{number} == {number}\n"))
        .collect();
    format!(
        "\n\\* The nodes in events are called n1, n2 and so on. The spec uses numbers instead.\n{names}"
    )
}

/// Returns a comment with an operator for an action with parameters that the code may not know.
fn suggestion(action: &Action) -> String {
    let (known, unknown): (Vec<_>, Vec<_>) = action
        .parameters
        .iter()
        .partition(|parameter| parameter.domain != Domain::Other);
    let conditions: Vec<String> = unknown.iter().map(|one| one.condition()).collect();
    let names: Vec<&str> = unknown.iter().map(|one| one.name.as_str()).collect();
    let (conditions, names) = (conditions.join(", "), names.join(", "));
    let fields = parameter_list(known);
    let sets: Vec<String> = unknown
        .iter()
        .filter(|one| !one.is_determined)
        .map(|one| one.condition())
        .collect();
    let sets = if sets.is_empty() {
        String::new()
    } else {
        format!("\\E {} : ", sets.join(", "))
    };
    let argument = |one: &Parameter| {
        if one.is_determined {
            one.range.clone()
        } else {
            one.name.clone()
        }
    };
    let arguments: Vec<String> = action.parameters.iter().map(argument).collect();
    format!(
        "\n\\* TODO: report the event {action} with {conditions}.\n\
         \\* If your code does not know {names}, report another event and let the spec find the value:\n\
         \\* {name}Event{fields} == {sets}{name}({})\n",
        arguments.join(", "),
        name = action.name,
    )
}

fn unnamed_steps(outline: &Outline) -> String {
    let steps = outline.unnamed.iter();
    steps
        .map(|step| {
            format!(
                "\n\\* TODO: this step has no name in {}.tla. Define an operator for it, so that an event can refer to it:\n\
                 \\* {step}\n",
                outline.module
            )
        })
        .collect()
}

const CRASH: &str = r#"
\* Nodes do not crash, because the spec has no action `Crash`. To enable crashes, remove `left_out_choices` from
\* src/lib.rs. Then the simulated cluster reports the event Crash(i, kept). There are two solutions:
\* - If an action for the restart already removes the state that a node loses, the crash itself needs no action. Add
\*   "Crash" to `ignored_events` in src/lib.rs.
\* - Otherwise, define Crash(i, kept) here. It removes the state that node i loses. If kept is TRUE, the disk keeps all
\*   writes, otherwise only the synced writes. Define an action for the restart, too.
\* In both cases, report the event of the restart when a node starts again.
"#;

/// Returns the definition of a view that contains all variables.
fn view(name: &str, outline: &Outline) -> String {
    format!(
        "\n\\* The fuzzer keeps a schedule if it reaches a new value of {name}. TODO: omit or limit the parts that grow without end,\n\
         \\* such as terms and the set of all messages.\n\
         {name} == <<{}>>\n",
        outline.variables.join(", ")
    )
}
