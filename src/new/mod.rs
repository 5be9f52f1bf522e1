//! `modelfuzz new`: creates a target from a TLA+ spec.

mod actions;
mod c_files;
mod constants;
mod crate_files;
mod go_files;
mod mapping;
mod names;
mod outline;
mod package;
mod project;
#[cfg(test)]
mod tests;
mod write;

use std::fs;
use std::path::PathBuf;

use clap::Args;
use modelfuzz_cli::{CommandError, Console, Exit, folder, name, regular};
use modelfuzz_tla::loader::Directories;

use crate::Ended;
use crate_files::{System, crate_files};
use outline::Outline;
use project::Project;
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
    let folder = std::env::current_dir();
    let folder = folder.map_err(|error| {
        CommandError::usage(format!("could not read the current folder: {error}"))
    })?;
    let outline = read_spec(args)?;
    let written = create(args, &Project::around(&folder), &outline)?;
    print_result(args, &outline, &written, console)?;
    Ok(Exit::Success.into())
}

/// Reads the spec and its configuration. Other modules come from the folder of the spec.
fn read_spec(args: &NewArgs) -> Result<Outline, CommandError> {
    regular(&args.spec)?;
    if args.config.is_none() {
        crate::spec_source::check_default_config(&args.spec)?;
    }

    let default = Some(args.spec.with_extension("cfg")).filter(|config| config.is_file());
    let config = args.config.clone().or(default);
    let config = config.map(|path| {
        regular(&path)?;
        let text = fs::read_to_string(&path);
        let text = text.map_err(|error| {
            CommandError::usage(format!("could not read {}: {error}", path.display()))
        })?;
        Ok::<_, CommandError>((path.display().to_string(), text))
    });
    let config = config.transpose()?;
    let config = config
        .as_ref()
        .map(|(name, text)| (name.as_str(), text.as_str()));
    let loader = Directories::new(vec![folder(&args.spec)]);
    Outline::read(&loader, &name(&args.spec), config).map_err(CommandError::usage)
}

/// Writes the crate of the target and adds the target to the cargo-fuzz package. Changes no existing file except the
/// manifest of the package.
fn create(args: &NewArgs, project: &Project, outline: &Outline) -> Result<Written, CommandError> {
    let place = project.place(&args.name, outline, args.modelfuzz.as_deref())?;
    let _locked = write::lock(&project.root);
    let (fuzz, manifest_path) = (project.fuzz(), project.manifest_path());
    write::check_writable(&manifest_path)?;
    let manifest = package::add_target(&project.manifest()?, &args.name, &place);
    let manifest = manifest.map_err(|error| {
        CommandError::usage(format!(
            "could not change {}: {error}",
            manifest_path.display()
        ))
    })?;
    let folder = fuzz.join(&args.name);
    let files = crate_files(outline, &args.name, args.system, &place).into_iter();
    let mut files: Vec<(PathBuf, String)> = files
        .map(|(path, text)| (folder.join(path), text))
        .collect();
    files.push((
        fuzz.join("fuzz_targets").join(format!("{}.rs", args.name)),
        package::binary_source(&args.name),
    ));
    write::check_new(&files, &folder)?;
    let update = ManifestUpdate::begin(&manifest_path, &manifest)?;
    let mut written = Written::new();
    for (path, text) in &files {
        write::create(path, text, &mut written)?;
    }
    write::create_if_missing(
        &fuzz.join(".gitignore"),
        "artifacts\ncorpus\ncoverage\ntarget\n",
        &mut written,
    )?;
    write::create_if_missing(&fuzz.join("Cargo.lock"), package::LOCK, &mut written)?;
    update.finish(&mut written)?;
    Ok(written)
}

/// Prints the written files, the actions of the spec, everything that the user must check, and the next step.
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
        let (guessed, nodes) = (outline.guessed.join(", "), outline.node_count);
        writeln!(
            out,
            "note: modelfuzz guessed the values of these constants; check Nodes{nodes}.cfg: {guessed}"
        )?;
    }
    if let Some(note) = mapping::crash_note(outline) {
        writeln!(out, "note: {note}")?;
    }
    let name = &args.name;
    writeln!(
        out,
        "\nThe target compiles, but its system does nothing yet. fuzz/{name}/README.md describes the next steps.\n\
         To try the target, run `modelfuzz run {name} -runs=1000`. The first build takes several minutes."
    )
}
