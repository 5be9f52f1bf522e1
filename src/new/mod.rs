//! `modelfuzz new`: creates a target from a TLA+ spec.

mod actions;
mod c_files;
mod ci;
mod command;
mod constants;
mod crate_files;
mod destination;
mod example;
mod go_files;
mod mapping;
mod names;
mod outline;
mod package;
#[cfg(test)]
mod tests;
mod write;

use std::path::{Path, PathBuf};

use clap::Args;
use modelfuzz_cli::{CommandError, Console, Exit};

use crate::Ended;
use crate::project::current_folder;
pub use command::NewCommand;
use crate_files::{System, crate_files};
use destination::Destination;
use outline::Outline;
use write::{ManifestUpdate, Written};

/// Arguments of `new`.
#[derive(Args, Clone, Debug)]
pub struct NewArgs {
    /// Name of the new target, such as `lock_service`
    #[arg(value_parser = parse_name)]
    name: String,
    /// TLA+ spec of the system
    #[arg(long, value_name = "FILE.tla")]
    spec: PathBuf,
    /// Configuration for TLC [default: FILE.cfg, if it exists]
    #[arg(long, value_name = "FILE.cfg")]
    config: Option<PathBuf>,
    /// Language of the system
    #[arg(long, value_enum, default_value = "rust")]
    system: System,
    /// Version or source folder of modelfuzz that the target depends on
    #[arg(long, value_name = "VERSION|FOLDER")]
    modelfuzz: Option<String>,
}

fn parse_name(name: &str) -> Result<String, String> {
    names::check_name(name).map(|()| name.to_owned())
}

/// Runs the command.
pub fn run(args: &NewArgs, console: &mut Console<'_>) -> Ended {
    let destination = Destination::around(&current_folder()?);
    let outline = read_spec(args)?;
    let written = create(args, &destination, &outline)?;

    print_result(args, &outline, &written, console)?;
    Ok(Exit::Success.into())
}

/// Reads the spec and its configuration from the same places as `check`. The configuration is
/// optional.
fn read_spec(args: &NewArgs) -> Result<Outline, CommandError> {
    Outline::from_files(&args.spec, args.config.as_deref())
}

fn read_error(path: &Path, error: &std::io::Error) -> CommandError {
    CommandError::usage(format!("could not read {}: {error}", path.display()))
}

/// Writes the crate of the target and adds the target to the cargo-fuzz package. Changes no
/// existing file except the manifest of the package.
fn create(
    args: &NewArgs,
    destination: &Destination,
    outline: &Outline,
) -> Result<Written, CommandError> {
    let name = &args.name;
    let place = destination.place(name, outline, args.modelfuzz.as_deref())?;
    let _lock = write::lock(&destination.root);

    // Everything is generated and checked first, so that most errors leave no files behind.
    let manifest_path = destination.manifest_path();
    write::check_writable(&manifest_path)?;
    let manifest =
        package::add_target(&destination.manifest()?, name, &place).map_err(|error| {
            let path = manifest_path.display();
            CommandError::usage(format!("could not change {path}: {error}"))
        })?;

    let fuzz = destination.fuzz();
    let folder = fuzz.join(name);
    let mut files = Vec::new();
    for (path, text) in crate_files(outline, name, args.system, &place) {
        files.push((folder.join(path), text));
    }
    let binary = fuzz.join(format!("fuzz_targets/{name}.rs"));
    files.push((binary, package::binary_source(name)));
    write::check_new(&files, &folder)?;

    let update = ManifestUpdate::begin(&manifest_path, &manifest)?;
    let mut written = Written::new();
    for (path, text) in &files {
        write::create(path, text, &mut written)?;
    }
    let ignored = "artifacts\ncorpus\ncoverage\ntarget\n";
    write::create_if_missing(&fuzz.join(".gitignore"), ignored, &mut written)?;
    write::create_if_missing(&fuzz.join("Cargo.lock"), package::LOCK, &mut written)?;

    // The manifest changes last, so it never names a crate that does not exist.
    update.finish(&mut written)?;
    Ok(written)
}

/// Prints the written files, the actions of the spec, everything that the user must check, and the
/// next step.
fn print_result(
    args: &NewArgs,
    outline: &Outline,
    written: &Written,
    console: &mut Console<'_>,
) -> std::io::Result<()> {
    let out = &mut *console.out;
    for path in written {
        writeln!(out, "wrote {}", path.display())?;
    }

    let actions: Vec<String> = outline.actions.iter().map(ToString::to_string).collect();
    let plural = if actions.len() == 1 { "" } else { "s" };
    writeln!(
        out,
        "{} has {} action{plural}: {}",
        outline.module,
        actions.len(),
        actions.join(", ")
    )?;

    let mapping = mapping::module_name(outline);
    if !outline.unnamed.is_empty() {
        writeln!(
            out,
            "note: some steps of the spec have no name; {mapping}.tla lists them"
        )?;
    }
    if !outline.guessed.is_empty() {
        let guessed = outline.guessed.join(", ");
        writeln!(
            out,
            "note: modelfuzz guessed the values of these constants; check Fuzz.cfg: {guessed}"
        )?;
    }
    for note in &outline.notes {
        writeln!(out, "note: {note}")?;
    }
    if let Some(note) = mapping::crash_note(outline) {
        writeln!(out, "note: {note}")?;
    }

    let name = &args.name;
    writeln!(
        out,
        "\nThe target compiles, but its system does nothing yet. \
         fuzz/{name}/README.md describes the next steps.\n\
         To try the target, run `modelfuzz run {name} -runs=1000`. \
         The first build takes several minutes."
    )
}
