//! Scripts that repeat an execution with real processes.
//!
//! A script is one file of Python. It starts with the steps of the execution and with two tables:
//! [`cluster`] describes the servers and their requests, and [`failure`] says how the script
//! recognises the failure. The rest is the same in all scripts, and comes from the folder `python`.

mod cluster;
mod failure;
mod literal;
mod pattern;
mod steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use modelfuzz_adapter::Replay;

use crate::cluster_file::ClusterFile;

/// The text at the start of each script, which is also its help.
const INTRODUCTION: &str = r#"#!/usr/bin/env python3
"""Repeats an execution of modelfuzz with real processes, and looks for the same failure.

The function `steps` lists what happens. The script cannot decide when the messages between servers
arrive. So some failures need several attempts, and some do not occur.

exit codes:
    0   the failure did not occur
    1   the failure occurred
    125 the script could not tell, and its last lines say why
"""
"#;

/// The modules that each script contains. A module imports only earlier modules.
const MODULES: [&str; 8] = [
    include_str!("python/values.py"),
    include_str!("python/protocols.py"),
    include_str!("python/output.py"),
    include_str!("python/servers.py"),
    include_str!("python/clients.py"),
    include_str!("python/choices.py"),
    include_str!("python/verdict.py"),
    include_str!("python/main.py"),
];

/// Returns the script for an execution, or a message for the user if a file cannot be read.
pub(crate) fn write(file: &ClusterFile, nodes: u8, replay: &Replay) -> Result<String, String> {
    let (imports, code) = join_modules();
    let steps = steps::write(file, replay);
    let failure = literal::block(&failure::describe(file, replay)?);
    let cluster = literal::block(&cluster::describe(file, nodes)?);

    Ok(format!(
        "{INTRODUCTION}\n{imports}\n\n{steps}\n\n\
         # The failure in the simulation.\nFAILURE = {failure}\n\n\
         # The servers and their requests.\nCLUSTER = {cluster}\n{code}"
    ))
}

/// Returns the imports of the standard library, and the rest of the modules. In one file, the
/// modules need not import each other.
fn join_modules() -> (String, String) {
    let mut imports = BTreeSet::new();
    let mut code = String::new();

    for module in MODULES {
        let mut rest = String::new();
        let mut lines = module.split_inclusive('\n');
        while let Some(line) = lines.next() {
            if line.starts_with("import ") {
                imports.insert(line);
            } else if !line.starts_with("from .") {
                rest += line;
            } else if line.ends_with("(\n") {
                lines.find(|line| *line == ")\n");
            }
        }

        let parts = rest
            .strip_prefix("\"\"\"")
            .and_then(|rest| rest.split_once("\"\"\""));
        let (title, rest) = parts.expect("a module starts with a line that describes it");
        code += &format!("\n\n# ---- {title}\n\n{}", rest.trim_start());
    }
    (imports.into_iter().collect(), code)
}
