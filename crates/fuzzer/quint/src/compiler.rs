//! Runs Quint's compiler.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::{fs, io, thread};

use serde::de::DeserializeOwned;

use crate::ir::Program;
use crate::sources::{self, Sources};
use crate::{Error, Result};

/// The command that installs the tested version. `.ci/setup` names the same version.
const INSTALL: &str = "npm install --global @informalsystems/quint@0.35.0";

/// On Windows, npm installs a batch file.
const PROGRAM: &str = if cfg!(windows) { "quint.cmd" } else { "quint" };

/// A per-process cache. A target reads its spec several times, and each Quint run takes seconds.
static RESULTS: Mutex<Vec<(PathBuf, Arc<Compiled>)>> = Mutex::new(Vec::new());

/// A spec that passed Quint's name, type and effect checks.
pub struct Compiled {
    pub program: Program,
    pub sources: Sources,
}

/// Compiles a file and the files that it imports.
pub fn compile(file: &Path) -> Result<Arc<Compiled>> {
    let mut results = RESULTS.lock().expect("no compilation has panicked");
    for (known, compiled) in results.iter() {
        if known == file && compiled.sources.are_current() {
            return Ok(compiled.clone());
        }
    }

    let compiled = Arc::new(compile_again(file)?);
    results.push((file.to_owned(), compiled.clone()));
    Ok(compiled)
}

fn compile_again(file: &Path) -> Result<Compiled> {
    // This rejects links to private files, before Quint can print their lines.
    sources::read(file)?;

    let directory = tempfile::tempdir().map_err(|error| failed(file, &error))?;
    let locations = directory.path().join("locations.json");
    let program = directory.path().join("program.json");

    // Only `parse` writes the locations. Both commands assign the same IDs to expressions.
    let (parsed, checked) = thread::scope(|scope| {
        let checking = scope.spawn(|| run("typecheck", file, Some(option("--out=", &program))));
        let parsed = run("parse", file, Some(option("--source-map=", &locations)));
        (
            parsed,
            checking.join().expect("running Quint does not panic"),
        )
    });
    parsed?;
    let sources = Sources::new(file, read_json(file, &locations)?)?;

    if let Err(error) = checked {
        // With `--out`, Quint does not print its errors.
        run("typecheck", file, None)?;
        return Err(error);
    }
    if !sources.are_current() {
        return Err(Error(format!(
            "{} changed while Quint was reading it\nhelp: run the command again",
            file.display()
        )));
    }

    let program = read_json(file, &program)?;
    Ok(Compiled { program, sources })
}

fn option(name: &str, path: &Path) -> OsString {
    let mut option = OsString::from(name);
    option.push(path);
    option
}

fn run(command: &str, file: &Path, option: Option<OsString>) -> Result<()> {
    // Quint cannot mistake an absolute path for an option.
    let absolute = std::path::absolute(file).map_err(|error| failed(file, &error))?;
    let output = Command::new(PROGRAM)
        .arg(command)
        .arg(absolute)
        .args(option)
        .output()
        .map_err(|error| {
            Error(format!(
                "could not start `quint` to read {}: {error}\n\
                 help: install Node.js, and run `{INSTALL}`",
                file.display()
            ))
        })?;

    if !output.status.success() {
        return Err(Error(format!(
            "`quint {command}` failed for {} ({})\n{}",
            file.display(),
            output.status,
            String::from_utf8_lossy(&output.stderr)
        )));
    }
    Ok(())
}

fn read_json<T: DeserializeOwned>(file: &Path, output: &Path) -> Result<T> {
    let text = fs::read_to_string(output).map_err(|error| failed(file, &error))?;

    // Each `val` and each `else` adds levels, so ordinary specs exceed the default limit.
    let mut json = serde_json::Deserializer::from_str(&text);
    json.disable_recursion_limit();

    T::deserialize(&mut json).map_err(|error| {
        Error(format!(
            "unexpected output from Quint for {}: {error}\n\
             help: install the tested version with `{INSTALL}`",
            file.display()
        ))
    })
}

fn failed(file: &Path, error: &io::Error) -> Error {
    Error(format!("could not compile {}: {error}", file.display()))
}
