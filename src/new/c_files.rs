//! Source files for a target that uses the C interface.

use super::actions::{Action, Domain};
use super::crate_files::{Language, build_script};
use super::outline::Outline;
use super::template::fill;

/// The function in `src/lib.rs` that loads the node implementation.
const LOAD: &str = "\
fn load(_: &Options) -> Result<Library, TargetError> {
    Ok(modelfuzz::linked_library!()?)
}";

/// The events file, which is generated from the spec.
pub const EVENTS_FILE: &str = "events.h";

pub fn language(name: &str) -> Language {
    Language {
        build_dependencies: "\n[build-dependencies]\ncc = \"1\"\n",
        imports: "use modelfuzz::{Library, Options, Simulation, TargetError};\n",
        code_type: "Library",
        load: LOAD,
        has_runtime: false,
        file_rows: format!(
            "| `{name}.c` | the adapter, where you call your code |\n\
             | `events.h` | the events, with one function for each action |\n\
             | `modelfuzz.h` | the C interface between modelfuzz and your code |\n\
             | `build.rs` | the commands that compile the C code |\n"
        ),
        connect: format!(
            "`{name}.c`. To compile a file from your project, add\n   \
             `.file(\"../../my_code.c\")` to `build.rs`.\n\n   \
             Your code must be deterministic: it must not use clocks, threads or random numbers."
        ),
        report: "call its function in `events.h`",
    }
}

/// Returns the files that do not depend on the spec, as `(path, contents)` pairs.
pub fn files(name: &str) -> Vec<(String, String)> {
    let build = fill(
        include_str!("templates/build.rs.txt"),
        &[("name", name.to_owned())],
    );
    let header = include_str!("../../sdk/c/modelfuzz.h");
    let source = include_str!("templates/system.c.txt");

    vec![
        ("build.rs".to_owned(), build_script(&build)),
        ("modelfuzz.h".to_owned(), header.to_owned()),
        (format!("{name}.c"), source.to_owned()),
    ]
}

/// Returns the text of [`EVENTS_FILE`].
pub fn events(outline: &Outline) -> String {
    let mut numbers = String::new();
    let mut schema = String::new();
    let mut reports = String::new();
    for (name, action) in outline.named_actions() {
        numbers += &format!("    {},\n", event_number(&name));
        schema += &schema_line(action);
        reports += &report(&name, action);
    }

    let values = [
        ("module", outline.module.clone()),
        ("numbers", numbers),
        ("schema", schema.trim_end().to_owned()),
        ("reports", reports),
    ];
    fill(include_str!("templates/events.h.txt"), &values)
}

/// Returns the name of the C constant for an event.
fn event_number(name: &str) -> String {
    format!("EVENT_{}", name.to_uppercase())
}

fn schema_line(action: &Action) -> String {
    let fields: String = action
        .parameters
        .iter()
        .map(|parameter| format!(" {}", parameter.name))
        .collect();
    format!("    \"event {}{fields}\\n\"\n", action.event)
}

/// Returns the function that reports an action's event, or a comment if C has no type for a
/// parameter.
fn report(action_name: &str, action: &Action) -> String {
    let number = event_number(action_name);

    let mut parameters = String::new();
    let mut writes = String::new();
    for (name, parameter) in action.named_parameters() {
        let (c_type, write) = match parameter.domain {
            Domain::Node => ("uint8_t", "mf_node"),
            Domain::Integer => ("int64_t", "mf_int"),
            Domain::Boolean => ("int", "mf_bool"),
            Domain::Nodes | Domain::Other => return instructions(&number, action),
        };

        // The underscore avoids clashes with C keywords and other names in the function.
        let name = format!("{}_", name.trim_end_matches('_'));
        parameters += &format!(", {c_type} {name}");
        writes += &format!("\n    {write}(&s->out, {name});");
    }

    format!(
        "
static inline void report_{action_name}(mf_system *s, uint8_t node{parameters}) {{
    size_t event = mf_event(&s->out, node, {number});{writes}
    mf_end(&s->out, event);
}}
"
    )
}

/// Returns a comment that explains how to report an event.
fn instructions(number: &str, action: &Action) -> String {
    let conditions = action.where_clause("");
    format!(
        "
/* TODO: report {action}{conditions}:
 * call mf_event(&s->out, node, {number}),
 * write one value for each parameter, and call mf_end. */
"
    )
}
