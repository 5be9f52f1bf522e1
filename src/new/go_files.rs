//! The source files of a target whose system is written in Go.

use super::actions::{Action, Domain, Parameter};
use super::crate_files::{Place, fill, library};
use super::names::{camel, distinct_names};
use super::outline::Outline;

/// The files of the Go package `modelfuzz`.
const PACKAGE: [(&str, &str); 8] = [
    ("node.go", include_str!("../../sdk/go/node.go")),
    ("value.go", include_str!("../../sdk/go/value.go")),
    ("host.go", include_str!("../../sdk/go/host.go")),
    ("tcp.go", include_str!("../../sdk/go/tcp.go")),
    ("memory.go", include_str!("../../sdk/go/memory.go")),
    (
        "order_default.go",
        include_str!("../../sdk/go/order_default.go"),
    ),
    (
        "order_random.go",
        include_str!("../../sdk/go/order_random.go"),
    ),
    ("order/main.go", include_str!("../../sdk/go/order/main.go")),
];

/// The keywords of Go that could be parameters in a spec, and other names in the generated file.
const RESERVED: [&str; 26] = [
    "break",
    "case",
    "chan",
    "const",
    "continue",
    "default",
    "defer",
    "else",
    "fallthrough",
    "for",
    "func",
    "go",
    "goto",
    "if",
    "import",
    "interface",
    "map",
    "modelfuzz",
    "package",
    "range",
    "return",
    "select",
    "struct",
    "switch",
    "type",
    "var",
];

/// The code in `src/lib.rs` that creates the system.
const SYSTEM: &str = r#"// The first start compiles the program and stores the result in this folder.
        let folder = Path::new(env!("OUT_DIR"));
        let wasm = include_bytes!(concat!(env!("OUT_DIR"), "/node.wasm"));
        // SAFETY: only this target writes to its `OUT_DIR`.
        let program = unsafe { Program::load(wasm, folder) }?;
        modelfuzz_go::cluster(&program, options.nodes, &[])"#;

/// Returns the files, as pairs of path and text.
pub fn files(outline: &Outline, name: &str, place: &Place) -> Vec<(String, String)> {
    let imports = "use std::path::Path;\n\n\
                   use modelfuzz_go::Program;\n\
                   use modelfuzz_adapter::cluster::System;\n";
    let system = [
        ("imports", imports.to_owned()),
        ("system", SYSTEM.to_owned()),
    ];
    let values = [
        ("name", name.to_owned()),
        ("module", outline.module.clone()),
    ];
    let library = library(outline, name, place, &system)
        .replace(
            "The system has no clock, and clients never read.",
            "Messages arrive in order, and clients never read.",
        )
        .replace(
            "vec![Kind::Tick, Kind::Read]",
            "vec![Kind::Duplicate, Kind::Reorder, Kind::Read]",
        );
    let mut files = vec![
        ("src/lib.rs".to_owned(), library),
        (
            "build.rs".to_owned(),
            include_str!("templates/go_build.rs.txt").to_owned(),
        ),
        (
            "go/go.mod".to_owned(),
            format!("module {name}\n\ngo 1.26\n"),
        ),
        (
            "go/main.go".to_owned(),
            fill(include_str!("templates/main.go.txt"), &values),
        ),
        ("go/report.go".to_owned(), reports(outline, name)),
    ];
    files.extend(PACKAGE.map(|(file, text)| (format!("go/modelfuzz/{file}"), text.to_owned())));
    files
}

/// Returns `go/report.go`, which has a function for each action except `Crash`. The simulated cluster reports crashes.
fn reports(outline: &Outline, name: &str) -> String {
    let names = distinct_names(outline.actions.iter().map(|action| action.name.as_str()));
    let reported = names
        .iter()
        .zip(&outline.actions)
        .filter(|(_, action)| action.name != "Crash");
    let functions: String = reported
        .map(|(name, action)| report(name, action))
        .collect();
    format!("package main\n\nimport \"{name}/modelfuzz\"\n{functions}")
}

fn report(function: &str, action: &Action) -> String {
    let names = distinct_names(action.parameters.iter().map(|one| one.name.as_str()));
    let names: Vec<String> = names.iter().map(|name| parameter_name(name)).collect();
    let parameters = names.iter().zip(&action.parameters);
    let ranges: Vec<String> = action.parameters.iter().map(Parameter::condition).collect();
    let ranges = if ranges.is_empty() {
        String::new()
    } else {
        format!(", where {}", ranges.join(", "))
    };
    let declared: Vec<String> = parameters
        .clone()
        .map(|(name, one)| format!("{name} {}", go_type(one)))
        .collect();
    let fields: String = parameters
        .map(|(name, one)| format!(", \"{}\", {name}", one.name))
        .collect();
    let function = camel(function);
    format!(
        "\n// report{function} reports a step {action}{ranges}.\nfunc report{function}({}) {{\n\tmodelfuzz.Event(\"{}\"{fields})\n}}\n",
        declared.join(", "),
        action.event,
    )
}

fn parameter_name(name: &str) -> String {
    if RESERVED.contains(&name) {
        format!("{name}_")
    } else {
        name.to_owned()
    }
}

fn go_type(parameter: &Parameter) -> &'static str {
    match parameter.domain {
        Domain::Node => "modelfuzz.ID",
        Domain::Nodes => "modelfuzz.Set",
        Domain::Integer => "int64",
        Domain::Boolean => "bool",
        Domain::Other => "any",
    }
}
