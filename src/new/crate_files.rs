//! The files of a target's crate.

use std::path::PathBuf;

use clap::ValueEnum;

use super::actions::{Action, Domain, Parameter};
use super::c_files;
use super::go_files;
use super::mapping;
use super::names::{distinct_names, type_name};
use super::outline::Outline;

/// The language of the system under test.
#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
pub enum System {
    /// Rust
    Rust,
    /// C, or another language with a C interface
    C,
    /// Go, with goroutines
    Go,
}

/// The locations of files outside the target's crate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// For each file of the spec, its path relative to the folder `src` of the crate. `None` if the file must be copied,
    /// because it is not part of the project.
    pub spec: Vec<Option<String>>,
    /// The source of the crates of modelfuzz.
    pub source: Source,
}

/// The source of the crates of modelfuzz.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// A version of the published crates.
    Version(String),
    /// The folder of the repository.
    Folder(PathBuf),
}

impl Source {
    /// Returns the entry of a crate in a manifest, such as `version = "0.1"`.
    pub fn entry(&self, name: &str) -> String {
        match self {
            Source::Version(version) => format!("version = \"{version}\""),
            Source::Folder(folder) => {
                format!(
                    "path = {}",
                    toml_edit::value(folder.join("crates").join(name).to_string_lossy().as_ref())
                )
            }
        }
    }
}

/// Returns the files of a target's crate, as pairs of path and text.
pub fn crate_files(
    outline: &Outline,
    name: &str,
    system: System,
    place: &Place,
) -> Vec<(String, String)> {
    let mut files = vec![
        ("Cargo.toml".to_owned(), manifest(name, system, place)),
        ("README.md".to_owned(), readme(outline, name, system)),
        (
            format!("spec/{}.tla", mapping::module_name(outline)),
            mapping::module(outline),
        ),
        ("spec/Fuzz.cfg".to_owned(), outline.config.clone()),
        ("tests/random_schedules.rs".to_owned(), test(name)),
    ];
    let copied = outline
        .files
        .iter()
        .zip(&place.spec)
        .filter(|(_, path)| path.is_none());
    files.extend(copied.map(|(file, _)| (format!("spec/{}", file.name), file.text.clone())));
    files.extend(match system {
        System::Rust => rust_files(outline, name, place),
        System::C => c_files::files(outline, name, place),
        System::Go => go_files::files(outline, name, place),
    });
    files
}

/// Returns the name of a target's crate.
pub fn crate_name(name: &str) -> String {
    format!("{name}_target")
}

fn manifest(name: &str, system: System, place: &Place) -> String {
    let build = match system {
        System::Rust => "",
        System::C => "\n[build-dependencies]\ncc = \"1\"\n",
        System::Go => "",
    };
    let go = match system {
        System::Go => format!("modelfuzz-go = {{ {} }}\n", place.source.entry("go")),
        _ => String::new(),
    };
    let values = [
        ("crate", crate_name(name)),
        ("target", place.source.entry("adapter")),
        ("engine", place.source.entry("engine")),
        ("build", build.to_owned()),
        ("go", go),
    ];
    fill(include_str!("templates/manifest.toml.txt"), &values)
}

fn test(name: &str) -> String {
    fill(
        include_str!("templates/test.rs.txt"),
        &[("crate", crate_name(name)), ("type", type_name(name))],
    )
}

fn readme(outline: &Outline, name: &str, system: System) -> String {
    let actions: String = outline
        .actions
        .iter()
        .map(|action| format!("   - `{action}`\n"))
        .collect();
    let node_set = match &outline.nodes {
        Some(constant) => format!("`{constant}` is the set of nodes."),
        None => {
            "If a constant is the set of nodes, its value\n   must be `{n1, n2, n3}`.".to_owned()
        }
    };
    let guesses = match outline.guessed.is_empty() {
        true => String::new(),
        false => format!(
            "   modelfuzz guessed the values of these constants: {}.\n",
            outline.guessed.join(", ")
        ),
    };
    let crashes = match mapping::has_crash(outline) {
        true => String::new(),
        false => format!(
            "\n   The spec has no action `Crash`, so nodes never crash.\n   \
             The end of `spec/{}.tla` explains how to enable crashes.\n",
            mapping::module_name(outline)
        ),
    };
    let (files, system_file, dependency, report) = match system {
        System::Rust => (
            "| `src/node.rs` | the adapter, where you call your code |\n\
             | `src/events.rs` | the events, with one function for each action of the spec |\n"
                .to_owned(),
            "src/node.rs".to_owned(),
            "To use the crate of your project, add\n   `my_crate = { path = \"../..\" }` to `Cargo.toml`.",
            "call `cx.emit` with a function of `src/events.rs`",
        ),
        System::C => (
            format!(
                "| `{name}.c` | the adapter, where you call your code |\n\
                 | `modelfuzz.h` | the C interface between modelfuzz and your code |\n\
                 | `build.rs` | the commands that compile the C code |\n"
            ),
            format!("{name}.c"),
            "To compile a file of your project, add\n   `.file(\"../../my_code.c\")` to `build.rs`.",
            "call the `report_` function of the action",
        ),
        System::Go => (
            "| `go/main.go` | the node program, where you call your code |\n\
             | `go/report.go` | the events, with one function for each action of the spec |\n\
             | `go/modelfuzz/` | the package that connects the program to modelfuzz |\n\
             | `build.rs` | the command that builds the program |\n"
                .to_owned(),
            "go/main.go".to_owned(),
            "To use the module of your project, import it there\n   \
             and run `go mod edit -replace=my/module=../../.. && go mod tidy` in the folder `go`.",
            "call the function of the action in `go/report.go`",
        ),
    };
    let rules = match system {
        System::Go => "Your code may use goroutines, timers, the clock and random numbers.",
        _ => "Your code must be deterministic: it must not use clocks, threads or random numbers.",
    };
    let values = [
        ("rules", rules.to_owned()),
        ("name", name.to_owned()),
        ("crate", crate_name(name)),
        ("spec", outline.module.clone()),
        ("module", mapping::module_name(outline)),
        ("node_set", node_set),
        ("guesses", guesses),
        ("crashes", crashes),
        ("actions", actions),
        ("files", files),
        ("system_file", system_file),
        ("dependency", dependency.to_owned()),
        ("report", report.to_owned()),
    ];
    fill(include_str!("templates/readme.md.txt"), &values)
}

/// The method that disables crashes.
const LEFT_OUT_CHOICES: &str = "
    /// The spec does not describe crashes. TODO: remove this method when it does.
    fn left_out_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Crash, Kind::Restart]
    }
";

/// Returns `src/lib.rs`, which implements the trait `Target`. `system` has the values that depend on the language.
pub fn library(
    outline: &Outline,
    name: &str,
    place: &Place,
    system: &[(&'static str, String)],
) -> String {
    let root = mapping::module_name(outline);
    let files = outline.files.iter().zip(&place.spec).map(|(file, path)| {
        let copied = || format!("../spec/{}", file.name);
        format!(
            "    (\"{}\", include_str!(\"{}\")),\n",
            file.name,
            path.clone().unwrap_or_else(copied)
        )
    });
    let mapping = format!("    (\"{root}.tla\", include_str!(\"../spec/{root}.tla\")),\n");
    let left_out = if mapping::has_crash(outline) {
        ""
    } else {
        LEFT_OUT_CHOICES
    };
    let defaults = match outline.node_count {
        3 => String::new(),
        nodes => format!(
            "    fn defaults(&self) -> Options {{\n        Options {{ nodes: {nodes}, ..Options::default() }}\n    }}\n\n"
        ),
    };
    let mut values = vec![
        ("name", name.to_owned()),
        ("type", type_name(name)),
        ("module", outline.module.clone()),
        ("root", root),
        ("count", (outline.files.len() + 1).to_string()),
        ("files", files.chain([mapping]).collect()),
        ("defaults", defaults),
        ("select_nodes", select_nodes(outline)),
        ("left_out", left_out.to_owned()),
    ];
    values.extend(system.iter().cloned());
    fill(include_str!("templates/target.rs.txt"), &values)
}

/// Returns the end of the method `spec`, which applies the option `--nodes`.
fn select_nodes(outline: &Outline) -> String {
    if let Some(constant) = &outline.resizable_nodes {
        return format!("spec.with_nodes(\"{constant}\", options.nodes)");
    }

    let nodes = outline.node_count;
    [
        "// The configuration fits one number of nodes. `SpecFiles::with_nodes` allows others.",
        &format!("modelfuzz_adapter::cluster::check_nodes(options.nodes, {nodes}..={nodes})?;"),
        "Ok(spec)",
    ]
    .join("\n        ")
}

/// Returns the source files of a target whose system is written in Rust.
fn rust_files(outline: &Outline, name: &str, place: &Place) -> Vec<(String, String)> {
    let node = format!("{}Node", type_name(name));
    let system = [
        ("modules", "pub mod events;\nmod node;\n\n".to_owned()),
        (
            "imports",
            "use modelfuzz_adapter::cluster::{Cluster, System};\n".to_owned(),
        ),
        (
            "system",
            format!("Ok(Box::new(Cluster::<node::{node}>::new(options.nodes, ())?))"),
        ),
    ];
    vec![
        (
            "src/lib.rs".to_owned(),
            library(outline, name, place, &system),
        ),
        (
            "src/node.rs".to_owned(),
            fill(include_str!("templates/node.rs.txt"), &[("node", node)]),
        ),
        ("src/events.rs".to_owned(), events(outline)),
    ]
}

/// Returns `src/events.rs`, which has a function for each action except `Crash`. The simulated cluster reports crashes.
fn events(outline: &Outline) -> String {
    let mut text = format!(
        "//! The events that nodes report. There is one function for each action of `{}.tla`.\n",
        outline.module
    );
    if mapping::has_crash(outline) {
        text +=
            "//!\n//! `Crash` has no function, because the simulated cluster reports crashes.\n";
    }
    text += "\n";
    let has_node = |parameter: &Parameter| matches!(parameter.domain, Domain::Node | Domain::Nodes);
    if outline
        .actions
        .iter()
        .any(|action| action.parameters.iter().any(has_node))
    {
        text += "use modelfuzz_adapter::node::NodeId;\n";
    }
    text += match outline
        .actions
        .iter()
        .any(|action| !action.parameters.is_empty())
    {
        true => "use modelfuzz_adapter::trace::{Event, Value};\n",
        false => "use modelfuzz_adapter::trace::Event;\n",
    };
    let names = distinct_names(outline.actions.iter().map(|action| action.name.as_str()));
    let reported = names
        .iter()
        .zip(&outline.actions)
        .filter(|(_, action)| action.name != "Crash");
    reported.for_each(|(name, action)| text += &event(name, action));
    text
}

/// Returns the function that creates the event of an action.
fn event(function: &str, action: &Action) -> String {
    let names = distinct_names(action.parameters.iter().map(|one| one.name.as_str()));
    let parameters = names.iter().zip(&action.parameters);
    let ranges: Vec<String> = action
        .parameters
        .iter()
        .map(|one| format!("`{}`", one.condition()))
        .collect();
    let ranges = if ranges.is_empty() {
        String::new()
    } else {
        format!(", where {}", ranges.join(", "))
    };
    let declared: Vec<String> = parameters
        .clone()
        .map(|(name, one)| format!("{name}: {}", rust_type(one)))
        .collect();
    let mut calls = vec![format!("Event::new(\"{}\")", action.event)];
    calls.extend(
        parameters.map(|(name, one)| format!(".with(\"{}\", {})", one.name, value(name, one))),
    );
    // rustfmt puts longer chains on several lines.
    let separator = if calls.concat().len() > 60 {
        "\n        "
    } else {
        ""
    };
    format!(
        "\n/// Creates the event of a step `{action}`{ranges}.\npub fn {function}({}) -> Event {{\n    {}\n}}\n",
        declared.join(", "),
        calls.join(separator),
    )
}

fn rust_type(parameter: &Parameter) -> &'static str {
    match parameter.domain {
        Domain::Node => "NodeId",
        Domain::Nodes => "&[NodeId]",
        Domain::Integer => "i64",
        Domain::Boolean => "bool",
        Domain::Other => "Value",
    }
}

/// Returns the expression that converts a function parameter to a value of the event.
fn value(name: &str, parameter: &Parameter) -> String {
    match parameter.domain {
        Domain::Node => format!("Value::Node({name})"),
        Domain::Nodes => {
            format!("Value::Set({name}.iter().map(|node| Value::Node(*node)).collect())")
        }
        Domain::Integer => format!("Value::Int({name})"),
        Domain::Boolean => format!("Value::Bool({name})"),
        Domain::Other => name.to_owned(),
    }
}

/// Replaces each `{{name}}` in a template by the value with this name.
pub fn fill(template: &str, values: &[(&str, String)]) -> String {
    let mut filled = String::new();
    let mut rest = template;
    while let Some((before, after)) = rest.split_once("{{") {
        filled.push_str(before);
        let (name, after) = after.split_once("}}").unwrap_or((after, ""));
        let value = values.iter().find(|(known, _)| *known == name);
        filled.push_str(value.map_or("", |(_, value)| value));
        rest = after;
    }
    filled.push_str(rest);
    filled
}

#[cfg(test)]
mod tests {
    use super::fill;

    #[test]
    fn values_are_not_filled_again() {
        let values = [("x", "{{y}}".to_owned()), ("y", "2".to_owned())];
        assert_eq!(
            fill("a {{x}} { {{y}}{{x}}\n", &values),
            "a {{y}} { 2{{y}}\n"
        );
    }
}
