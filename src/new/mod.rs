//! `modelfuzz new`: creates a target, or updates the files that a target derives from its spec.

mod actions;
mod archive;
mod c_files;
mod changes;
mod ci;
mod cluster_files;
mod command;
mod constants;
mod crate_files;
mod dependencies;
mod destination;
mod example;
mod generated;
mod go_files;
#[cfg(all(
    feature = "built-in-targets",
    target_os = "linux",
    target_arch = "x86_64",
    target_env = "gnu"
))]
mod import;
mod lock_file;
mod mapping;
mod names;
mod outline;
mod package;
mod paths;
mod remote;
#[cfg(all(
    feature = "built-in-targets",
    target_os = "linux",
    target_arch = "x86_64",
    target_env = "gnu"
))]
mod server;
mod source;
mod spec_files;
mod state;
mod summary;
mod target_files;
mod template;
#[cfg(test)]
mod tests;
mod tokio;
mod write;

use std::path::{Path, PathBuf};

use clap::Args;
use modelfuzz_runner::{Activity, CommandError, Console, Exit};

use crate::Ended;
use crate::project::current_directory;
use changes::Changes;
pub use command::NewCommand;
use destination::Destination;
use outline::{Outline, Reporting, Request};
use source::Source;
use summary::Summary;
use target_files::{System, TargetFiles, provide_library};

/// Arguments of `new`.
#[derive(Args, Clone, Debug)]
pub struct NewArgs {
    /// Target name, such as `lock_service`
    #[arg(value_parser = parse_name)]
    name: String,
    /// TLA+ or Quint spec; for an existing target, adds or updates its spec
    #[arg(long, value_name = "FILE.tla")]
    spec: Option<PathBuf>,
    /// TLC configuration [default: FILE.cfg, if it exists]
    #[arg(long, value_name = "FILE.cfg", requires = "spec")]
    config: Option<PathBuf>,
    /// Additional directory to search for TLA+ modules (repeatable)
    #[arg(long, value_name = "DIR", requires = "spec")]
    module_path: Vec<PathBuf>,
    /// The spec's set of nodes, such as `Server` or `1..N` [default: the set that indexes its variables]
    #[arg(long, value_name = "SET", requires = "spec", value_parser = parse_node_set)]
    node_set: Option<String>,
    /// Language the system is written in; new targets use Rust unless this is given
    #[arg(long, value_enum)]
    system: Option<System>,
    /// Generate one event per action instead of a `State` struct, as for C and Go
    #[arg(long, requires = "spec")]
    events: bool,
    /// Where to get the `modelfuzz` crate: URL#REVISION, a version, a directory or `archive`
    ///
    /// Defaults to the git remote that this CLI was built from, or `archive` if there is none.
    #[arg(long, value_name = "SOURCE")]
    modelfuzz: Option<String>,
}

fn parse_name(name: &str) -> Result<String, String> {
    names::check_name(name).map(|()| name.to_owned())
}

/// Puts the expression on one line, because a comment records it.
fn parse_node_set(text: &str) -> Result<String, String> {
    Ok(Vec::from_iter(text.split_whitespace()).join(" "))
}

/// Runs the command.
pub fn run(args: &NewArgs, console: &mut Console<'_>) -> Ended {
    let _activity = Activity::start("creating the target");
    run_in(&current_directory()?, args, console)
}

fn run_in(directory: &Path, args: &NewArgs, console: &mut Console<'_>) -> Ended {
    let destination = Destination::around(directory);
    let _lock = write::lock(destination.top());

    let given = match &args.modelfuzz {
        Some(text) => Some(Source::parse(text, &destination)?),
        None => None,
    };
    let mut changes = Changes::default();
    let source = provide_library(&destination, given, &mut changes)?;

    let existing = TargetFiles::find(&destination, &args.name);
    let is_new = existing.is_none();
    let target = existing.unwrap_or(TargetFiles {
        destination: &destination,
        name: &args.name,
        system: args.system.unwrap_or(System::Rust),
    });
    if args.system.is_some_and(|system| system != target.system) {
        return Err(changes::already_exists(&target.directory()));
    }

    let reporting = if args.events {
        Reporting::Events
    } else {
        target.reporting()
    };
    let node_set = args.node_set.clone().or_else(|| target.node_set());
    let request = Request {
        reporting,
        node_set: node_set.as_deref(),
    };
    let outline = match &args.spec {
        Some(spec) => Some(Outline::from_files(
            spec,
            args.config.as_deref(),
            &args.module_path,
            request,
        )?),
        None => None,
    };

    if is_new {
        target.create(outline.as_ref(), &source, &mut changes)?;
    }
    if let Some(outline) = &outline {
        target.generate(outline, &mut changes)?;
    }
    if target.system == System::Rust {
        dependencies::update(&destination, &mut changes)?;
    }
    let mut tokio_advice = None;
    if target.system == System::Rust && is_new {
        tokio_advice = tokio::configure(&destination, &mut changes)?;
    }

    let written = changes.apply()?;
    if written.is_empty() && outline.is_none() {
        return Err(CommandError::usage(format!(
            "the `{}` target already exists\n\
             help: add or update its spec with `--spec=FILE.tla`, or choose another name",
            args.name
        )));
    }

    let summary = Summary {
        target: &target,
        is_new,
        source: &source,
        outline: outline.as_ref(),
        tokio_advice,
        written: &written,
        conflicts: &changes.conflicts,
        current_directory: &paths::real(directory),
    };
    summary.print(console.out)?;

    // The target would still use the outdated files.
    if !changes.conflicts.is_empty() {
        return Err(CommandError::usage(
            "the target is not up to date until you merge your edits into the new files",
        ));
    }
    Ok(Exit::Success.into())
}
