//! A target's `spec` directory, which is generated entirely from the spec.

use std::path::Path;

use modelfuzz_tla::hash::stable64;

use super::actions::{Action, Domain, Parameter};
use super::mapping;
use super::outline::Outline;
use super::paths::{real, relative};
use super::template::fill;

/// The longest line that rustfmt accepts.
pub const MAX_LINE_WIDTH: usize = 100;

/// The longest method chain that rustfmt keeps on one line.
const MAX_INLINE_WIDTH: usize = 60;

/// The file `mod.rs` of a Rust target without a spec.
pub const NO_SPEC: &str = include_str!("templates/no_spec.rs.txt");

/// The files of a spec as a target sees them.
pub struct SpecDirectory<'a> {
    outline: &'a Outline,
    /// Each module's path relative to the directory, or `None` if the module is outside the project
    /// and must be copied.
    paths: Vec<Option<String>>,
    /// The relative path and the text of the user's configuration, if it is part of the project.
    config: Option<(String, &'a str)>,
    /// The relative paths of the Quint files.
    quint_files: Vec<String>,
}

impl<'a> SpecDirectory<'a> {
    /// Finds the paths from the directory to the modules in the project. Both paths are absolute.
    pub fn new(outline: &'a Outline, directory: &Path, project: &Path) -> SpecDirectory<'a> {
        // `include_str!` follows symlinks before it resolves `..`.
        let directory = real(directory);

        let include_path = |file: &Path| {
            let path = relative(&directory, file);
            let needs_escapes = path.contains(['"', '\\']);
            (file.starts_with(project) && !needs_escapes).then_some(path)
        };

        let mut paths = Vec::new();
        for file in &outline.files {
            // The file name must match the module name, which may not hold after resolving a
            // symlink. A translated module has no real path, so it is copied.
            let module = real(&file.path);
            paths.push(include_path(&module).filter(|_| module.ends_with(&file.name)));
        }

        // Include files outside the project, because an outdated translation must never run.
        let mut quint_files = Vec::new();
        for path in &outline.quint_files {
            quint_files.push(relative(&directory, &real(path)));
        }

        let config = outline.source_config.as_ref();
        SpecDirectory {
            outline,
            paths,
            quint_files,
            config: config.and_then(|(path, text)| Some((include_path(&real(path))?, &**text))),
        }
    }

    /// Returns the files for a Rust target, as `(name, contents)` pairs.
    pub fn rust_files(&self) -> Vec<(String, String)> {
        let mut files = self.tla_files();
        let modules = if let Some(state) = &self.outline.state {
            files.push(("state.rs".to_owned(), state.module(&self.outline.module)));
            "mod state;\n\npub use state::*;\n\n"
        } else {
            files.push(("events.rs".to_owned(), events(self.outline)));
            "pub mod events;\n\n"
        };

        files.push(("mod.rs".to_owned(), self.module(modules)));
        files
    }

    /// Returns the files for a C or Go target, as `(name, contents)` pairs.
    pub fn foreign_files(&self) -> Vec<(String, String)> {
        let mut files = self.tla_files();
        files.push(("mod.rs".to_owned(), self.module("")));
        files
    }

    /// Returns `mod.rs`. `modules` declares its submodules.
    fn module(&self, modules: &str) -> String {
        let nodes = match self.outline.node_count {
            // Three nodes are the default.
            3 => String::new(),
            nodes => format!("\n        .default_nodes({nodes})\n        "),
        };

        let values = [
            ("modules", modules.to_owned()),
            ("nodes", nodes),
            ("files", self.function()),
        ];
        fill(include_str!("templates/spec.rs.txt"), &values)
    }

    fn tla_files(&self) -> Vec<(String, String)> {
        let outline = self.outline;
        let mut files = vec![
            (mapping_file(outline), mapping::module(outline)),
            ("Fuzz.cfg".to_owned(), outline.config.clone()),
        ];

        for (file, path) in outline.files.iter().zip(&self.paths) {
            if path.is_none() {
                files.push((file.name.clone(), file.text.clone()));
            }
        }
        files
    }

    /// Returns the `files` function, which includes the spec in the binary.
    fn function(&self) -> String {
        let outline = self.outline;
        let mut paths = format!("        \"{}\",\n", mapping_file(outline));
        for (file, path) in outline.files.iter().zip(&self.paths) {
            paths += &format!("        \"{}\",\n", path.as_ref().unwrap_or(&file.name));
        }

        let count = outline.node_count;
        let result = match &outline.resizable_nodes {
            Some(constant) => format!("files.with_nodes(\"{constant}\", nodes)"),
            None => format!(
                "// The configuration is valid only for this number of nodes.\n    \
                 modelfuzz::generated::check_nodes(nodes, {count}..={count})?;\n    \
                 Ok(files)"
            ),
        };

        let values = [
            ("checks", self.checks()),
            ("module", outline.module.clone()),
            ("paths", paths),
            ("result", result),
        ];
        fill(include_str!("templates/spec_files.rs.txt"), &values)
    }

    /// Returns the statements that detect outdated files.
    fn checks(&self) -> String {
        let mut checks = String::new();

        // Only event operators repeat the next-state relation.
        if self.outline.state.is_none() {
            let hash = self.outline.next_hash;
            checks += &format!("\n    modelfuzz::generated::check_next(&files, {hash:#018x})?;");
        }
        if let Some((path, text)) = &self.config {
            checks += &format!(
                "\n    let config = include_str!(\"{path}\");\n    \
                 modelfuzz::generated::check_config(config, {:#018x})?;",
                stable64(text.replace('\r', "").as_bytes())
            );
        }
        for path in &self.quint_files {
            checks += &format!(
                "\n    let quint = include_str!({path:?});\n    \
                 modelfuzz::generated::check_quint(&files, quint)?;"
            );
        }

        if checks.is_empty() {
            return checks;
        }
        format!("    // Outdated files could allow steps that the spec forbids.{checks}\n\n")
    }
}

/// Returns the `use` declaration for these names, if there are any.
pub fn import(module: &str, names: &[&str]) -> String {
    match names {
        [] => String::new(),
        [only] => format!("use {module}::{only};\n"),
        _ => format!("use {module}::{{{}}};\n", names.join(", ")),
    }
}

fn mapping_file(outline: &Outline) -> String {
    format!("{}.tla", outline.mapping_module)
}

/// Returns `events.rs`, which has a function for each action except `Crash`. The simulated
/// cluster reports crashes.
fn events(outline: &Outline) -> String {
    let mut text = format!(
        "//! The events that nodes report. There is one function for each action of `{}.tla`.\n",
        outline.module
    );
    if outline.has_crash {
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
    let mut imports = vec!["Event"];
    if domains.contains(&Domain::Node) || domains.contains(&Domain::Nodes) {
        imports.push("NodeId");
    }
    if domains
        .iter()
        .any(|domain| ![Domain::Node, Domain::Boolean].contains(domain))
    {
        imports.push("Value");
    }

    text + &import("modelfuzz", &imports) + &functions
}

/// Returns the function that creates an action's event.
fn event(function: &str, action: &Action) -> String {
    let mut parameters = Vec::new();
    let mut body = String::new();
    let mut calls = vec![format!("Event::new(\"{}\")", action.event)];
    for (name, parameter) in action.named_parameters() {
        parameters.push(format!("{name}: {}", rust_type(parameter)));
        if parameter.domain == Domain::Nodes {
            let items = format!("{name}.iter().copied().map(Value::Node)");
            body += &format!("let {name} = Value::Set({items}.collect());\n    ");
        }
        calls.push(format!(".with(\"{}\", {name})", parameter.name));
    }

    // Wrap long signatures and chains the way rustfmt would.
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
/// Creates the event for the action `{action}`{conditions}.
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
        Domain::Boolean => "bool",
        Domain::Integer | Domain::Other => "impl Into<Value>",
    }
}
