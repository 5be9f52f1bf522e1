//! Test helpers for this workspace.
//!
//! ```no_run
//! # fn test(target: &dyn modelfuzz_core::Target) {
//! use modelfuzz_testkit::{check_determinism, failure, options, recorded_schedule};
//!
//! let options = options(target, &["nodes=5"]);
//! check_determinism(target, &options);
//!
//! let schedule = recorded_schedule(target, "lost_write.txt");
//! assert!(failure(target, &schedule, &options).is_some());
//! # }
//! ```
//!
//! This example checks that a target is deterministic and that a schedule in `tests/findings` still
//! fails. The helpers panic if a check fails.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

pub mod browser;
mod determinism;
mod sizes;
mod snapshots;
mod stories;
pub mod tlc;

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::runner::Runner;
use modelfuzz_pipeline::{Budget, Minimizer, Settings, default_work};

pub use determinism::{check_determinism, check_parallel_searches, random_traces};
pub use sizes::check_sizes;
pub use snapshots::check_snapshots;
pub use stories::{check_cluster_stories, check_stories};

/// Returns a target's default options with overrides such as `retry-reads=on`.
pub fn options(target: &dyn Target, changes: &[&str]) -> Options {
    let mut options = target.defaults();

    for change in changes {
        let (name, value) = change.split_once('=').unwrap();
        match name {
            "nodes" => options.nodes = value.parse().unwrap(),
            "model" => options.model = value == "on",
            "oracles" => options.oracles = value.parse().unwrap(),
            "inject" => options.injected_bug = Some(value.to_owned()),
            _ => {
                let previous = options.extra.insert(name.to_owned(), value.to_owned());
                assert!(previous.is_some(), "unknown option {name}");
            }
        }
    }

    options
}

/// Checks that a schedule passes with the `correct` options, and fails once `bug` is added.
#[track_caller]
pub fn check_bug(
    target: &dyn Target,
    schedule: &str,
    correct: &[&str],
    bug: &[&str],
    expected: &str,
) {
    let schedule = parse_schedule(target, schedule);
    let signature = |changes: &[&str]| failure(target, &schedule, &options(target, changes));

    assert_eq!(signature(correct), None);
    assert_eq!(
        signature(&[correct, bug].concat()).as_deref(),
        Some(expected)
    );
}

/// Runs a schedule and returns its failure signature, if any. A panic in the system counts as a
/// failure.
pub fn failure(target: &dyn Target, schedule: &Schedule, options: &Options) -> Option<String> {
    // The runner would drop the rest, and the test would pass without it.
    let (length, limit) = (schedule.0.len(), options.max_choices);
    assert!(
        length <= limit,
        "the schedule has {length} choices, but the limit is {limit}"
    );

    let failure = Runner::new(target, options)
        .and_then(|mut runner| runner.run(schedule, &mut ()))
        .unwrap_or_else(|error| panic!("{error}"));

    failure.map(|failure| failure.signature.to_string())
}

/// Minimises a failing schedule with the usual budget.
pub fn minimized(target: &dyn Target, schedule: &Schedule, options: &Options) -> Schedule {
    let mut minimizer = Minimizer {
        runner: &mut Runner::new(target, options).unwrap(),
        settings: &Settings {
            options: options.clone(),
            ..Settings::defaults(target)
        },
        budget: Budget {
            work: Some(default_work(target.description().runtime)),
            ..Budget::default()
        },
        reporter: &mut (),
        executor: None,
        helpers: &mut (),
        explains: false,
    };
    let result = minimizer.minimize(schedule, None).unwrap();
    result.expect("the schedule fails").record.file.schedule
}

/// Reads a schedule from the repository's `tests/findings` directory. `.txt` files are parsed as
/// text.
pub fn recorded_schedule(target: &dyn Target, file: &str) -> Schedule {
    let path = repository()
        .join("tests/findings")
        .join(target.name())
        .join(file);
    let bytes = fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));

    if file.ends_with(".txt") {
        parse_schedule(target, &String::from_utf8(bytes).unwrap())
    } else {
        Schedule::from_bytes(&bytes, usize::MAX)
    }
}

/// Parses a schedule that names the target's operations and faults.
pub fn parse_schedule(target: &dyn Target, text: &str) -> Schedule {
    let format = TextFormat::of(target, &target.defaults()).unwrap();
    format.parse(text).unwrap()
}

/// Returns whether a system was built, so that its tests can run. If not, calls [`skip`] with the
/// missing dependency.
pub fn is_built(built: bool, missing: &str) -> bool {
    if !built {
        skip(&format!(
            "the build does not contain the system, which needs {missing}"
        ));
    }
    built
}

/// Prints why a test is skipped. Panics instead if the `CI` environment variable is set, because CI
/// installs every tool.
#[expect(
    clippy::disallowed_methods,
    reason = "CI services set this environment variable"
)]
pub fn skip(reason: &str) {
    assert!(
        std::env::var_os("CI").is_none(),
        "CI is set, but a test cannot run: {reason}"
    );
    skip_optional(reason);
}

/// Prints the reason for skipping a test that only some developers can run.
pub fn skip_optional(reason: &str) {
    // The test harness hides the output of `eprintln` if the test passes.
    let _ = writeln!(std::io::stderr(), "SKIPPED: {reason}");
}

/// Returns all TLA+ modules in a directory and its subdirectories, in order.
pub fn modules_below(directory: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut directories = vec![directory.to_owned()];

    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(&directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                directories.push(path);
            } else if path.extension().is_some_and(|extension| extension == "tla") {
                found.push(path);
            }
        }
    }

    found.sort();
    found
}

fn repository() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}
