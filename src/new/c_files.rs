//! The source files of a target whose system has the C interface.

use super::actions::{Action, Domain, Parameter};
use super::crate_files::{Place, fill, library};
use super::names::distinct_names;
use super::outline::Outline;

/// The code in `src/lib.rs` that creates the system.
const LINKED_SYSTEM: &str = r#"let library = linked_library!()?;
        let settings = Settings {
            library,
            seed: 0,
            options: Vec::new(),
        };
        Ok(Box::new(Foreign::new(options.nodes, settings)?))"#;

/// The method that passes observations to the oracles. The C code declares them in its schema.
const OBSERVE: &str = "
    /// Passes the events that the schema declares with `observe` to the checks of `--oracles`.
    fn observe(&self) -> Option<Observe> {
        Some(declared)
    }
";

/// Returns the files, as pairs of path and text.
pub fn files(outline: &Outline, name: &str, place: &Place) -> Vec<(String, String)> {
    let imports = "use modelfuzz_adapter::cluster::System;\n\
                   use modelfuzz_adapter::cluster::foreign::{Foreign, Settings};\n\
                   use modelfuzz_adapter::linked_library;\n\
                   use modelfuzz_adapter::observation::{Observe, declared};\n";
    let system = [
        ("imports", imports.to_owned()),
        ("observe", OBSERVE.to_owned()),
        ("system", LINKED_SYSTEM.to_owned()),
    ];
    vec![
        (
            "src/lib.rs".to_owned(),
            library(outline, name, place, &system),
        ),
        (
            "build.rs".to_owned(),
            fill(
                include_str!("templates/build.rs.txt"),
                &[("name", name.to_owned())],
            ),
        ),
        (
            "modelfuzz.h".to_owned(),
            include_str!("../../sdk/c/modelfuzz.h").to_owned(),
        ),
        (format!("{name}.c"), source(outline)),
    ]
}

fn source(outline: &Outline) -> String {
    let names = distinct_names(outline.actions.iter().map(|action| action.name.as_str()));
    let numbers: Vec<String> = names
        .iter()
        .map(|name| format!("{}, ", event_number(name)))
        .collect();
    let schema: String = outline.actions.iter().map(schema_line).collect();
    let reports: String = names
        .iter()
        .zip(&outline.actions)
        .map(|(name, action)| report(name, action))
        .collect();
    let values = [
        ("module", outline.module.clone()),
        ("numbers", numbers.concat()),
        ("schema", schema.trim_end().to_owned()),
        ("reports", reports),
    ];
    fill(include_str!("templates/system.c.txt"), &values)
}

/// Returns the C constant with the number of an event.
fn event_number(name: &str) -> String {
    format!("EVENT_{}", name.to_uppercase())
}

fn schema_line(action: &Action) -> String {
    let fields: String = action
        .parameters
        .iter()
        .map(|one| format!(" {}", one.name))
        .collect();
    format!("    \"event {}{fields}\\n\"\n", action.event)
}

/// Returns the function that reports the event of an action, or a comment if C has no type for a parameter.
fn report(action_name: &str, action: &Action) -> String {
    let (number, parameters) = (event_number(action_name), &action.parameters);
    let names = distinct_names(parameters.iter().map(|one| one.name.as_str()));
    // The underscore avoids keywords of C and the other names in the function.
    let names: Vec<String> = names
        .iter()
        .map(|name| format!("{}_", name.trim_end_matches('_')))
        .collect();
    let named = names.iter().zip(parameters);
    let Some(types) = named
        .clone()
        .map(|(name, one)| declaration(name, one))
        .collect::<Option<Vec<String>>>()
    else {
        let ranges: Vec<String> = parameters.iter().map(|one| one.condition()).collect();
        return format!(
            "\n/* TODO: report {action}, where {}:\n   call mf_event(&s->out, node, {number}), write one value for each \
             parameter, and call mf_end. */\n",
            ranges.join(", "),
        );
    };
    let declared: String = types.iter().map(|one| format!(", {one}")).collect();
    let values: String = named
        .map(|(name, one)| format!("  {};\n", write_value(name, one)))
        .collect();
    format!(
        "\nstatic void report_{action_name}(mf_system *s, uint8_t node{declared}) {{\n  size_t event = mf_event(&s->out, node, {number});\n{values}  \
         mf_end(&s->out, event);\n}}\n",
    )
}

/// Returns the declaration of a parameter, such as `int64_t term_`.
fn declaration(name: &str, parameter: &Parameter) -> Option<String> {
    match parameter.domain {
        Domain::Node => Some(format!("uint8_t {name}")),
        Domain::Integer => Some(format!("int64_t {name}")),
        Domain::Boolean => Some(format!("int {name}")),
        Domain::Nodes | Domain::Other => None,
    }
}

fn write_value(name: &str, parameter: &Parameter) -> String {
    match parameter.domain {
        Domain::Node => format!("mf_node(&s->out, {name})"),
        Domain::Boolean => format!("mf_bool(&s->out, {name})"),
        _ => format!("mf_int(&s->out, {name})"),
    }
}
