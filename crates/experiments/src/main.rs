//! The command `suggest-mapping`. Each target needs a feature:
//! `cargo run --release -p modelfuzz-experiments --features raft_rs -- suggest-mapping raft_rs`

use std::fs;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Parser;
use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_adapter::{Options, SpecFiles, Target};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::scheduler::{Random, Scheduler, corpus};
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::{load_modules, nearest};

use modelfuzz_experiments::names_of;
use modelfuzz_experiments::proposal::{Proposal, STEPS};
use modelfuzz_experiments::recording::{Recorder, Recording};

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
    #[arg(long, value_name = "N", default_value_t = STEPS)]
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
    match suggest_mapping(&args) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(1),
        Err(message) => {
            let _ = writeln!(io::stderr(), "error: {}", message.trim_end());
            ExitCode::from(2)
        }
    }
}

/// Searches for the operators and writes them. Returns whether they explain all events.
fn suggest_mapping(args: &SuggestMapping) -> Result<bool, String> {
    let target = TARGETS.iter().find(|target| target.name() == args.target);
    let target = *target.ok_or_else(|| {
        let name = &args.target;
        format!(
            "this build has no target `{name}`: add it with `--features {name}` after `cargo run`"
        )
    })?;
    let mut options = Options {
        model: false,
        choices: args.choices,
        ..target.defaults()
    };
    options.nodes = args.nodes.unwrap_or(options.nodes);
    for (key, value) in &args.extra {
        let option = options
            .extra
            .get_mut(key)
            .ok_or_else(|| format!("{} has no option `{key}`", args.target))?;
        value.clone_into(option);
    }
    let files = target.spec(&options).map_err(|error| error.to_string())?;
    check_names(&args.hide, &files)?;
    if let Some(out) = args.out.as_ref().filter(|out| out.exists()) {
        return Err(format!("{} already exists", out.display()));
    }
    let recording = record(target, &options, args)?;
    let proposal = Proposal::new(&files, &args.hide, &recording, args.max_steps)
        .map_err(|error| error.render())?;
    let text = proposal.text(files.root.strip_suffix(".tla").unwrap_or(&files.root));
    match &args.out {
        Some(out) => fs::write(out, text)
            .map_err(|error| format!("could not write {}: {error}", out.display()))?,
        None => print!("{text}"),
    }
    Ok(proposal.is_complete())
}

/// Records the events of the schedules, without the model.
fn record(
    target: &dyn Target,
    options: &Options,
    args: &SuggestMapping,
) -> Result<Recording, String> {
    let set_up = || Execution::new(target, options).map_err(|error| error.to_string());
    let mut execution = set_up()?;
    let mut recorder = Recorder::new(target.ignored_events());
    let mut failures = 0;
    let schedules = schedules(args)?;
    for schedule in &schedules {
        recorder.begin();
        let result = catch_unwind(AssertUnwindSafe(|| execution.run(schedule, &mut recorder)));
        if result.is_err() {
            // The panic may have left the system in an inconsistent state.
            execution = set_up()?;
        }
        failures += usize::from(!matches!(result, Ok(Ok(()))));
    }
    if failures > 0 {
        let _ = writeln!(
            io::stderr(),
            "note: {failures} of {} executions ended with a failure",
            schedules.len()
        );
    }
    Ok(recorder.finish())
}

/// Returns the schedules of the corpus, or random ones.
fn schedules(args: &SuggestMapping) -> Result<Vec<Schedule>, String> {
    if args.corpus.is_empty() {
        let mut rng = Rng::new(args.seed);
        return Ok((0..args.runs)
            .map(|_| Random::with_macros(10).schedule(&mut rng, args.choices))
            .collect());
    }
    let mut files = Vec::new();
    for path in &args.corpus {
        match path.is_dir() {
            true => files.extend(files_in(path)?),
            false => files.push(path.clone()),
        }
    }
    files
        .iter()
        .map(|file| corpus::read(file).map_err(|error| error.to_string()))
        .collect()
}

fn files_in(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let entries = fs::read_dir(folder).and_then(|entries| entries.collect::<Result<Vec<_>, _>>());
    let entries =
        entries.map_err(|error| format!("could not read {}: {error}", folder.display()))?;
    let mut files: Vec<PathBuf> = entries
        .into_iter()
        .map(|entry| entry.path())
        .filter(|path| path.is_file())
        .collect();
    files.sort();
    match files.is_empty() {
        true => Err(format!("{} has no schedules", folder.display())),
        false => Ok(files),
    }
}

/// Checks that the spec has all of these modules and operators.
fn check_names(names: &[String], files: &SpecFiles) -> Result<(), String> {
    let modules = load_modules(&Memory::new(files.files.clone()), &files.root);
    let modules = modules.map(|loaded| loaded.modules).unwrap_or_default();
    let known: Vec<String> = modules.iter().flat_map(names_of).collect();
    let Some(name) = names.iter().find(|name| !known.contains(name)) else {
        return Ok(());
    };
    let hint = nearest(name, known.iter().map(String::as_str))
        .map(|near| format!(" (did you mean `{near}`?)"));
    Err(format!(
        "the spec has no module or operator `{name}`{}",
        hint.unwrap_or_default()
    ))
}

fn key_and_value(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}
