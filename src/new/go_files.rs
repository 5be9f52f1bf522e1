//! The source files of a target whose system is written in Go.

use super::actions::{Action, Domain, Parameter};
use super::crate_files::{Language, build_script};
use super::names::camel;
use super::outline::Outline;
use super::template::fill;

/// The Go version that Go targets require.
pub const GO_VERSION: &str = "1.27";

/// The files of the Go package `modelfuzz`.
const PACKAGE: [(&str, &str); 9] = [
    ("call.go", include_str!("../../sdk/go/call.go")),
    ("node.go", include_str!("../../sdk/go/node.go")),
    ("value.go", include_str!("../../sdk/go/value.go")),
    ("host.go", include_str!("../../sdk/go/host.go")),
    ("disk.go", include_str!("../../sdk/go/disk.go")),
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

/// Go keywords that could be spec parameters, and other names used in the generated file.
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

/// The function in `src/lib.rs` that loads the node implementation.
const LOAD: &str = r#"fn load(_: &Options) -> Result<Program, TargetError> {
    // The program is compiled into this directory on first use.
    let directory = Path::new(env!("OUT_DIR"));
    let wasm = include_bytes!(concat!(env!("OUT_DIR"), "/node.wasm"));
    // SAFETY: only this target writes to its `OUT_DIR`.
    unsafe { Program::load(wasm, directory) }
}"#;

/// The events file, which is generated from the spec.
pub const EVENTS_FILE: &str = "go/report.go";

pub fn language() -> Language {
    Language {
        imports: "use std::path::Path;\n\n\
                  use modelfuzz::go::Program;\n\
                  use modelfuzz::{Options, Simulation, TargetError};\n",
        code_type: "Program",
        load: LOAD,
        has_runtime: true,
        file_rows: "| `go/main.go` | the node program, where you call your code |\n\
                    | `go/report.go` | the events, with one function for each action |\n\
                    | `go/modelfuzz/` | the package that connects the program to modelfuzz |\n\
                    | `build.rs` | the command that builds the program |\n"
            .to_owned(),
        connect: "`go/main.go`. To use your project's module, import it there\n   and run `go \
         mod edit -replace=my/module=../../.. && go mod tidy` in the `go` directory.\n\n   Your \
         code may use goroutines, timers, the clock and random numbers."
            .to_owned(),
        report: "call its function in `go/report.go`",
        ..Language::default()
    }
}

/// Returns the files that do not depend on the spec, as `(path, contents)` pairs.
pub fn files(name: &str) -> Vec<(String, String)> {
    let build = include_str!("templates/go_build.rs.txt");

    let manifest = format!("module {name}\n\ngo {GO_VERSION}\n");
    let values = [("name", name.to_owned())];
    let main = fill(include_str!("templates/main.go.txt"), &values);

    let mut files = vec![
        ("build.rs".to_owned(), build_script(build)),
        ("go/go.mod".to_owned(), manifest),
        ("go/main.go".to_owned(), main),
    ];
    files.extend(PACKAGE.map(|(file, text)| (format!("go/modelfuzz/{file}"), text.to_owned())));
    files
}

/// Returns the text of [`EVENTS_FILE`], which has a function for each action except `Crash`. The
/// simulated cluster reports crashes.
pub fn events(outline: &Outline, name: &str) -> String {
    let mut text = format!("package main\n\nimport \"{name}/modelfuzz\"\n");
    for (name, action) in outline.named_actions() {
        if action.name != "Crash" {
            text += &report(&name, action);
        }
    }
    text
}

/// Returns the function that reports an action's event.
fn report(action_name: &str, action: &Action) -> String {
    let mut parameters = Vec::new();
    let mut fields = String::new();
    for (mut name, parameter) in action.named_parameters() {
        if RESERVED.contains(&name.as_str()) {
            name.push('_');
        }
        parameters.push(format!("{name} {}", go_type(parameter)));
        fields += &format!(", \"{}\", {name}", parameter.name);
    }

    format!(
        "\n// report{name} reports the action {action}{conditions}.\n\
         func report{name}({parameters}) {{\n\
         \tmodelfuzz.Event(\"{event}\"{fields})\n\
         }}\n",
        name = camel(action_name),
        conditions = action.where_clause(""),
        parameters = parameters.join(", "),
        event = action.event,
    )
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
