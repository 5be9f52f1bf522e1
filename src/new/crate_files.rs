//! The files of a target's crate.

use std::path::PathBuf;

use clap::ValueEnum;

use super::actions::{Action, Domain, Parameter};
use super::c_files;
use super::go_files;
use super::mapping;
use super::names::type_name;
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
    /// For each file of the spec, its path relative to the folder `src` of the crate. `None` if the
    /// file must be copied, because it is not part of the project.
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
                let path = folder.join("crates").join(name);
                format!("path = {}", toml_edit::value(&*path.to_string_lossy()))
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

    for (file, path) in outline.files.iter().zip(&place.spec) {
        if path.is_none() {
            files.push((format!("spec/{}", file.name), file.text.clone()));
        }
    }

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
        System::C => "\n[build-dependencies]\ncc = \"1\"\n",
        System::Rust | System::Go => "",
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

    let mut guesses = String::new();
    if !outline.guessed.is_empty() {
        let names = outline.guessed.join(", ");
        guesses = format!("   modelfuzz guessed the values of these constants: {names}.\n");
    }

    let mut crashes = String::new();
    if !mapping::has_crash(outline) {
        crashes = format!(
            "\n   The spec has no action `Crash`, so nodes never crash.\n   \
             The end of `spec/{}.tla` explains how to enable crashes.\n",
            mapping::module_name(outline)
        );
    }

    let guide = Guide::new(name, system);

    let values = [
        ("rules", guide.rules.to_owned()),
        ("name", name.to_owned()),
        ("crate", crate_name(name)),
        ("spec", outline.module.clone()),
        ("module", mapping::module_name(outline)),
        ("node_set", node_set),
        ("guesses", guesses),
        ("crashes", crashes),
        ("actions", actions),
        ("files", guide.files),
        ("system_file", guide.system_file),
        ("dependency", guide.dependency.to_owned()),
        ("report", guide.report.to_owned()),
    ];
    fill(include_str!("templates/readme.md.txt"), &values)
}

/// The parts of the README that depend on the language.
struct Guide {
    files: String,
    system_file: String,
    dependency: &'static str,
    rules: &'static str,
    report: &'static str,
}

impl Guide {
    fn new(name: &str, system: System) -> Guide {
        let deterministic =
            "Your code must be deterministic: it must not use clocks, threads or random numbers.";

        match system {
            System::Rust => Guide {
                files: String::from(
                    "\
                    | `src/node.rs` | the adapter, where you call your code |\n\
                    | `src/events.rs` | the events, with one function for each action |\n",
                ),
                system_file: "src/node.rs".to_owned(),
                dependency: "To use the crate of your project, add\n   \
                             `my_crate = { path = \"../..\" }` to `Cargo.toml`.",
                rules: deterministic,
                report: "call `cx.emit` with a function of `src/events.rs`",
            },
            System::C => Guide {
                files: format!(
                    "\
                    | `{name}.c` | the adapter, where you call your code |\n\
                    | `modelfuzz.h` | the C interface between modelfuzz and your code |\n\
                    | `build.rs` | the commands that compile the C code |\n"
                ),
                system_file: format!("{name}.c"),
                dependency: "To compile a file of your project, add\n   \
                             `.file(\"../../my_code.c\")` to `build.rs`.",
                rules: deterministic,
                report: "call the `report_` function of the action",
            },
            System::Go => Guide {
                files: String::from(
                    "\
                    | `go/main.go` | the node program, where you call your code |\n\
                    | `go/report.go` | the events, with one function for each action |\n\
                    | `go/modelfuzz/` | the package that connects the program to modelfuzz |\n\
                    | `build.rs` | the command that builds the program |\n",
                ),
                system_file: "go/main.go".to_owned(),
                dependency: "To use the module of your project, import it there\n   \
                             and run `go mod edit -replace=my/module=../../.. && go mod tidy` \
                             in the folder `go`.",
                rules: "Your code may use goroutines, timers, the clock and random numbers.",
                report: "call the function of the action in `go/report.go`",
            },
        }
    }
}

/// The longest line that rustfmt accepts.
const MAX_LINE_WIDTH: usize = 100;

/// The longest tuple or chain of calls that rustfmt keeps in one line.
const MAX_INLINE_WIDTH: usize = 60;

/// The method that sets the default number of nodes.
const DEFAULTS: &str = "    fn defaults(&self) -> Options {
        Options {
            nodes: {{nodes}},
            ..Options::default()
        }
    }

";

/// The method that disables crashes.
const LEFT_OUT_CHOICES: &str = "
    /// The spec does not describe crashes. TODO: remove this method when it does.
    fn left_out_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Crash, Kind::Restart]
    }
";

/// The parts of `src/lib.rs` that depend on the language.
#[derive(Default)]
pub struct SystemCode<'a> {
    /// The declarations of modules, and the imports.
    pub imports: &'a str,
    /// The method `observe`, if the target has one.
    pub observe: &'a str,
    /// The body of the method `system`.
    pub system: &'a str,
    /// Whether the nodes have clocks, and connections that keep messages in order.
    pub has_runtime: bool,
}

/// Returns an element of the array `MODULES`.
fn module_entry(file: &str, path: &str) -> String {
    let fields = [format!("\"{file}\""), format!("include_str!(\"{path}\")")];
    let inline = fields.join(", ");
    if inline.len() <= MAX_INLINE_WIDTH {
        format!("    ({inline}),\n")
    } else {
        format!("    (\n        {},\n    ),\n", fields.join(",\n        "))
    }
}

/// Returns `src/lib.rs`, which implements the trait `Target`.
pub fn library(outline: &Outline, name: &str, place: &Place, code: &SystemCode<'_>) -> String {
    let root = mapping::module_name(outline);
    let mut files = String::new();
    for (file, path) in outline.files.iter().zip(&place.spec) {
        let copy = format!("../spec/{}", file.name);
        files += &module_entry(&file.name, path.as_ref().unwrap_or(&copy));
    }
    files += &module_entry(&format!("{root}.tla"), &format!("../spec/{root}.tla"));

    let left_out = if mapping::has_crash(outline) {
        ""
    } else {
        LEFT_OUT_CHOICES
    };
    let defaults = match outline.node_count {
        // Three nodes are the default of `Options`, so the target needs no method.
        3 => String::new(),
        nodes => fill(DEFAULTS, &[("nodes", nodes.to_string())]),
    };
    let is_slow = if code.has_runtime { IS_SLOW } else { "" };
    let (unused_reason, unused) = if code.has_runtime {
        ("Messages arrive in order", "Kind::Duplicate, Kind::Reorder")
    } else {
        ("The system has no clock", "Kind::Tick")
    };

    let values = [
        ("name", name.to_owned()),
        ("type", type_name(name)),
        ("module", outline.module.clone()),
        ("root", root),
        // The mapping module is one more file.
        ("count", (outline.files.len() + 1).to_string()),
        ("files", files),
        ("defaults", defaults),
        ("select_nodes", select_nodes(outline)),
        ("left_out", left_out.to_owned()),
        ("unused", unused.to_owned()),
        ("unused_reason", unused_reason.to_owned()),
        ("imports", code.imports.to_owned()),
        ("is_slow", is_slow.to_owned()),
        ("observe", code.observe.to_owned()),
        ("system", code.system.to_owned()),
    ];
    fill(include_str!("templates/target.rs.txt"), &values)
}

/// The method `is_slow` of a system that runs as WebAssembly.
const IS_SLOW: &str = "
    /// The program takes longer than the spec, so the spec checks every execution.
    fn is_slow(&self) -> bool {
        true
    }
";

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
    let code = SystemCode {
        imports: "pub mod events;\nmod node;\n\n\
                  use modelfuzz_adapter::cluster::{Cluster, System};\n",
        system: &format!(
            "let cluster = Cluster::<node::{node}>::new(options.nodes, ())?;
        Ok(Box::new(cluster))"
        ),
        ..SystemCode::default()
    };
    let library = library(outline, name, place, &code);
    let adapter = fill(include_str!("templates/node.rs.txt"), &[("node", node)]);

    vec![
        ("src/lib.rs".to_owned(), library),
        ("src/node.rs".to_owned(), adapter),
        ("src/events.rs".to_owned(), events(outline)),
    ]
}

/// Returns `src/events.rs`, which has a function for each action except `Crash`. The simulated
/// cluster reports crashes.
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

    let mut functions = String::new();
    let mut domains = Vec::new();
    for (name, action) in outline.named_actions() {
        if action.name != "Crash" {
            functions += &event(&name, action);
            domains.extend(action.parameters.iter().map(|parameter| parameter.domain));
        }
    }

    // An unused import would cause a warning.
    if domains.contains(&Domain::Node) || domains.contains(&Domain::Nodes) {
        text += "use modelfuzz_adapter::node::NodeId;\n";
    }
    if domains.is_empty() {
        text += "use modelfuzz_adapter::trace::Event;\n";
    } else {
        text += "use modelfuzz_adapter::trace::{Event, Value};\n";
    }

    text + &functions
}

/// Returns the function that creates the event of an action.
fn event(function: &str, action: &Action) -> String {
    let mut parameters = Vec::new();
    let mut body = String::new();
    let mut calls = vec![format!("Event::new(\"{}\")", action.event)];
    for (name, parameter) in action.named_parameters() {
        parameters.push(format!("{name}: {}", rust_type(parameter)));
        if parameter.domain == Domain::Nodes {
            body += &format!("let {name} = {name}.iter().copied().map(Value::Node);\n    ");
        }
        calls.push(format!(
            ".with(\"{}\", {})",
            parameter.name,
            value(&name, parameter)
        ));
    }

    // Long signatures and chains take several lines, as with rustfmt.
    let mut signature = format!("pub fn {function}({}) -> Event {{", parameters.join(", "));
    if signature.len() > MAX_LINE_WIDTH && !parameters.is_empty() {
        let parameters = parameters.join(",\n    ");
        signature = format!("pub fn {function}(\n    {parameters},\n) -> Event {{");
    }
    if calls.len() > 2 && calls.concat().len() > MAX_INLINE_WIDTH {
        body += &calls.join("\n        ");
    } else {
        body += &calls.concat();
    }

    let conditions = action.where_clause("`");
    format!(
        "
/// Creates the event of a step `{action}`{conditions}.
{signature}
    {body}
}}
"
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
        Domain::Nodes => format!("Value::Set({name}.collect())"),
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
        let (name, after) = after.split_once("}}").expect("a placeholder is closed");
        let Some((_, value)) = values.iter().find(|(known, _)| *known == name) else {
            panic!("the placeholder `{name}` has no value");
        };

        filled.push_str(before);
        filled.push_str(value);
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
