//! `modelfuzz new`: creates a target, or updates the files that a target derives from its spec.

mod actions;
mod c_files;
mod changes;
mod ci;
mod command;
mod constants;
mod crate_files;
mod destination;
mod example;
mod generated;
mod go_files;
mod library_copy;
mod mapping;
mod names;
mod outline;
mod package;
mod paths;
mod source;
mod spec_files;
mod summary;
mod target_files;
mod template;
#[cfg(test)]
mod tests;
mod write;

use std::path::{Path, PathBuf};

use clap::Args;
use modelfuzz_cli::{CommandError, Console, Exit};

use crate::Ended;
use crate::project::current_folder;
use changes::Changes;
pub use command::NewCommand;
use destination::Destination;
use outline::Outline;
use source::SourceArgs;
use summary::Summary;
use target_files::{System, TargetFiles, provide_library};

/// Arguments of `new`.
#[derive(Args, Clone, Debug)]
// clap leaves the group of a struct empty if the struct has a flattened field.
#[group(args = ["name"])]
pub struct NewArgs {
    /// Name of the target, such as `lock_service`
    #[arg(value_parser = parse_name)]
    name: String,
    /// TLA+ spec of the system. For an existing target, adds or updates its spec
    #[arg(long, value_name = "FILE.tla")]
    spec: Option<PathBuf>,
    /// Configuration for TLC [default: FILE.cfg, if it exists]
    #[arg(long, value_name = "FILE.cfg", requires = "spec")]
    config: Option<PathBuf>,
    /// Language of the system [default: rust]
    #[arg(long, value_enum)]
    system: Option<System>,
    #[command(flatten)]
    source: SourceArgs,
}

fn parse_name(name: &str) -> Result<String, String> {
    names::check_name(name).map(|()| name.to_owned())
}

/// Runs the command.
pub fn run(args: &NewArgs, console: &mut Console<'_>) -> Ended {
    run_in(&current_folder()?, args, console)
}

fn run_in(folder: &Path, args: &NewArgs, console: &mut Console<'_>) -> Ended {
    let outline = match &args.spec {
        Some(spec) => Some(Outline::from_files(spec, args.config.as_deref())?),
        None => None,
    };
    let destination = Destination::around(folder);
    let _lock = write::lock(destination.top());

    let mut changes = Changes::default();
    let source = provide_library(&destination, args.source.source()?, &mut changes)?;

    let existing = TargetFiles::find(&destination, &args.name);
    let is_new = existing.is_none();
    let target = existing.unwrap_or(TargetFiles {
        destination: &destination,
        name: &args.name,
        system: args.system.unwrap_or(System::Rust),
    });
    if args.system.is_some_and(|system| system != target.system) {
        return Err(changes::already_exists(&target.folder()));
    }

    if let Some(outline) = &outline {
        target.generate(outline, &mut changes)?;
    }
    if is_new {
        target.create(outline.as_ref(), &source, &mut changes)?;
    }

    let written = changes.apply()?;
    if written.is_empty() && outline.is_none() {
        return Err(CommandError::usage(format!(
            "the target `{}` already exists\n\
             help: add or update its spec with `--spec=FILE.tla`, or choose another name",
            args.name
        )));
    }

    let summary = Summary {
        target: &target,
        is_new,
        outline: outline.as_ref(),
        written: &written,
        conflicts: &changes.conflicts,
        current_folder: &paths::real(folder),
    };
    summary.print(console.out)?;

    // The target would still use the outdated files.
    if !changes.conflicts.is_empty() {
        return Err(CommandError::usage(
            "the target is not up to date until you have merged the files with your edits",
        ));
    }
    Ok(Exit::Success.into())
}
