//! The command `suggest-mapping`. Each target needs a feature:
//! `cargo run --release -p modelfuzz-experiments --features raft_rs -- suggest-mapping raft_rs`

use std::fmt::Display;
use std::fs;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Parser;
use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_adapter::{Options, SpecFiles, Target};
use modelfuzz_cli::{CommandError, Console, Exit, Outcome, print_message};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::scheduler::{Random, Scheduler, corpus};
use modelfuzz_experiments::proposal::{MAX_STEPS, Proposal};
use modelfuzz_experiments::recording::{Recorder, Recording};
use modelfuzz_tla::ast::Unit;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::{LoadError, load_modules, nearest};

/// Experiments with modelfuzz
#[derive(Parser)]
enum Command {
    /// Suggest TLA+ operators that map the events of a system to actions of its spec
    ///
    /// Exits with status 1 if an event has no action, or if its action does not allow all events.
    SuggestMapping(SuggestMapping),
}

#[derive(clap::Args)]
struct SuggestMapping {
    /// Name of the target
    target: String,
    /// Folders or files with schedules [default: random schedules]
    corpus: Vec<PathBuf>,
    /// Number of random schedules
    #[arg(long, value_name = "N", default_value_t = 250)]
    runs: u64,
    /// Number of choices in a schedule. Many short schedules show more than a few long ones
    #[arg(long, value_name = "N", default_value_t = 60)]
    choices: usize,
    /// Seed of the random schedules
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Number of nodes
    #[arg(long, value_name = "N")]
    nodes: Option<u8>,
    /// Option of the target, such as `ignore-bug=late_entries`
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = key_and_value)]
    extra: Vec<(String, String)>,
    /// Modules and operators of the spec that the search must not use, separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    hide: Vec<String>,
    /// Stop the search after this number of spec steps
    #[arg(long, value_name = "N", default_value_t = MAX_STEPS)]
    max_steps: u64,
    /// Write the module to this new file instead of standard output
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// The targets of this build.
const TARGETS: &[&dyn Target] = &[
    #[cfg(feature = "c_raft")]
    &c_raft_target::CRaft,
    #[cfg(feature = "c_register")]
    &c_register_target::CRegister,
    #[cfg(feature = "canary")]
    &canary_target::Canary,
    #[cfg(feature = "etcd_raft")]
    &etcd_raft_target::EtcdRaft,
    #[cfg(feature = "micro_raft")]
    &micro_raft_target::MicroRaft,
    #[cfg(feature = "omnipaxos")]
    &omnipaxos_target::OmniPaxos,
    #[cfg(feature = "openraft")]
    &openraft_target::OpenRaft,
    #[cfg(feature = "raft_rs")]
    &raft_rs_target::RaftRs,
    #[cfg(feature = "redis_raft")]
    &redis_raft_target::RedisRaft,
    #[cfg(feature = "two_phase_commit")]
    &two_phase_commit_target::TwoPhaseCommit,
];

fn main() -> ExitCode {
    let Command::SuggestMapping(args) = Command::parse();
    let mut console = Console {
        out: &mut io::stdout(),
        err: &mut io::stderr(),
    };

    let outcome = suggest_mapping(&args, console.out);
    console.conclude(outcome).into()
}

/// Searches for the operators and writes them.
fn suggest_mapping(args: &SuggestMapping, stdout: &mut dyn Write) -> Outcome {
    let target = find_target(&args.target)?;
    let options = options(target, args)?;
    let files = target.spec(&options).map_err(usage)?;

    // The search may take minutes, so wrong arguments are reported first.
    check_names(&args.hide, &files)?;
    if let Some(path) = &args.out {
        modelfuzz_cli::creatable(path).map_err(|error| file_error("create", path, &error))?;
    }

    let recording = record(target, &options, &schedules(args)?)?;
    if recording.events.is_empty() {
        return Err(usage(
            "the executions have no events: use more or longer schedules",
        ));
    }

    // The system under test does not run after this point.
    modelfuzz_cli::exit_on_panic();
    let proposal = Proposal::new(&files, &args.hide, &recording, args.max_steps).map_err(usage)?;

    let text = proposal.text(files.root.trim_end_matches(".tla"));
    match &args.out {
        Some(path) => modelfuzz_cli::create(path, text.as_bytes())
            .map_err(|error| file_error("write", path, &error))?,
        None => stdout.write_all(text.as_bytes())?,
    }

    if proposal.is_complete() {
        Ok(Exit::Success)
    } else {
        Ok(Exit::Failure)
    }
}

fn find_target(name: &str) -> Result<&'static dyn Target, CommandError> {
    match TARGETS.iter().find(|target| target.name() == name) {
        Some(target) => Ok(*target),
        None => Err(usage(format!(
            "this build has no target `{name}`: add it with `--features {name}` after `cargo run`"
        ))),
    }
}

fn options(target: &dyn Target, args: &SuggestMapping) -> Result<Options, CommandError> {
    let mut options = Options {
        // The model would need the mapping that we search for.
        model: false,
        choices: args.choices,
        ..target.defaults()
    };
    if let Some(nodes) = args.nodes {
        options.nodes = nodes;
    }

    for (key, value) in &args.extra {
        let Some(option) = options.extra.get_mut(key) else {
            return Err(usage(format!("{} has no option `{key}`", args.target)));
        };
        option.clone_from(value);
    }

    Ok(options)
}

/// Runs the schedules and records their events. An execution that fails keeps its earlier events.
fn record(
    target: &dyn Target,
    options: &Options,
    schedules: &[Schedule],
) -> Result<Recording, CommandError> {
    let mut execution = Execution::new(target, options).map_err(usage)?;
    let mut recorder = Recorder::new(target.ignored_events());
    let mut failures = 0;

    for schedule in schedules {
        recorder.begin();
        match catch_unwind(AssertUnwindSafe(|| execution.run(schedule, &mut recorder))) {
            Ok(Ok(())) => {}
            Ok(Err(_failure)) => failures += 1,
            Err(_panic) => {
                failures += 1;
                // The panic may have left the system in an inconsistent state.
                execution = Execution::new(target, options).map_err(usage)?;
            }
        }
    }

    if failures > 0 {
        print_message(format_args!(
            "note: {failures} of {} executions ended with a failure\n",
            schedules.len()
        ));
    }
    Ok(recorder.finish())
}

/// Returns the schedules of the corpus, or random schedules if there is no corpus.
fn schedules(args: &SuggestMapping) -> Result<Vec<Schedule>, CommandError> {
    let mut schedules = Vec::new();

    if args.corpus.is_empty() {
        let mut rng = Rng::new(args.seed);
        for _ in 0..args.runs {
            schedules.push(Random::with_macros(10).schedule(&mut rng, args.choices));
        }
    }

    for path in &args.corpus {
        let files = list_files(path).map_err(|error| file_error("read", path, &error))?;
        if files.is_empty() {
            return Err(usage(format!("{} has no schedules", path.display())));
        }
        for file in files {
            schedules.push(corpus::read(&file).map_err(usage)?);
        }
    }

    Ok(schedules)
}

/// Returns the files of a folder in order, or the path itself if it is not a folder.
fn list_files(path: &Path) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }

    let mut files = Vec::new();
    for entry in fs::read_dir(path)? {
        let file = entry?.path();
        if file.is_file() {
            files.push(file);
        }
    }

    files.sort();
    Ok(files)
}

/// Checks that the spec has all of these modules and operators.
fn check_names(names: &[String], files: &SpecFiles) -> Result<(), CommandError> {
    let loaded = load_modules(&Memory::new(files.files.clone()), &files.root).map_err(
        |(sources, diagnostics)| {
            usage(LoadError {
                sources,
                diagnostics,
            })
        },
    )?;

    let mut known: Vec<&str> = Vec::new();
    for module in &loaded.modules {
        known.push(&module.name.name);
        for unit in &module.units {
            if let Unit::Operator(def) = unit {
                known.push(&def.name.name);
            }
        }
    }

    let Some(unknown) = names.iter().find(|name| !known.contains(&name.as_str())) else {
        return Ok(());
    };
    let mut message = format!("the spec has no module or operator `{unknown}`");
    if let Some(similar) = nearest(unknown, known.iter().copied()) {
        message += &format!(" (did you mean `{similar}`?)");
    }
    Err(usage(message))
}

fn key_and_value(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}

fn usage(error: impl Display) -> CommandError {
    CommandError::usage(error.to_string())
}

fn file_error(verb: &str, path: &Path, error: &io::Error) -> CommandError {
    usage(format!("could not {verb} {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(name: &str, body: &str) -> Result<(), String> {
        let files = SpecFiles {
            files: vec![("M.tla".into(), format!("---- MODULE M ----\n{body}\n===="))],
            root: "M.tla".into(),
            config: "M.cfg".into(),
        };
        check_names(&[name.to_owned()], &files).map_err(|error| error.to_string())
    }

    #[test]
    fn hidden_names_must_exist() {
        assert_eq!(check("M", "Receive == 1"), Ok(()));
        assert_eq!(check("Receive", "Receive == 1"), Ok(()));

        let error = check("Receiv", "Receive == 1").unwrap_err();
        assert!(error.contains("did you mean `Receive`?"), "{error}");
    }

    #[test]
    fn a_syntax_error_is_not_reported_as_an_unknown_name() {
        let error = check("Receive", "Receive == )").unwrap_err();
        assert!(error.contains("M.tla:2"), "{error}");
    }
}
