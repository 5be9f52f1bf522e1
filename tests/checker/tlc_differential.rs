//! Compares `modelfuzz check` with TLC. Verdicts, state counts and counterexample lengths must
//! match.
//!
//! Without TLC, the tests only compare one-worker and three-worker runs of modelfuzz.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use modelfuzz_checker::{CheckLimits, CheckResult, Verdict, Workers, check_with};
use modelfuzz_spec::Spec;
use modelfuzz_testkit::tlc;
use modelfuzz_tla::loader::Directories;

/// Marks configurations in which a deadlock is an error. Old TLC versions lack `CHECK_DEADLOCK`.
const DEADLOCK: &str = "\\* a deadlock is an error";

/// The parts of a result on which both model checkers must agree.
///
/// `length` is the number of states in the counterexample.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Success {
        counts: Counts,
        depth: u64,
    },
    /// A violation in an initial state. TLC prints no counts for it.
    InitialViolation,
    Violation {
        counts: Counts,
        length: usize,
    },
    /// A violated liveness property. Neither checker promises the shortest counterexample.
    Liveness {
        counts: Counts,
    },
    Deadlock {
        counts: Counts,
        length: usize,
    },
    FalseAssumption,
    /// An error before all initial states are computed and checked.
    InitialError,
    Error {
        generated: u64,
        distinct: u64,
        length: usize,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Counts {
    generated: u64,
    distinct: u64,
    left_on_queue: u64,
}

/// A spec with its configuration.
struct Case {
    directory: PathBuf,
    name: String,
    deadlock: bool,
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the directory of the modules that several targets share.
fn library() -> PathBuf {
    root().join("specs/raft")
}

fn run_tlc(jar: &Path, case: &Case) -> Outcome {
    let work = tempfile::tempdir().unwrap();
    let is_small = case.directory.starts_with(root().join("tests"));

    let mut command = tlc::command(jar, work.path(), Some(&library()), is_small);
    if !case.deadlock {
        // This flag disables deadlock checking.
        command.arg("-deadlock");
    }
    command
        .arg("-config")
        .arg(format!("{}.cfg", case.name))
        .arg(format!("{}.tla", case.name))
        .current_dir(&case.directory);

    let output = command.output().expect("java runs");
    let text = String::from_utf8_lossy(&output.stdout);
    parse_output(&text).unwrap_or_else(|| panic!("{}: TLC has no result:\n{text}", case.name))
}

/// Parses TLC's output. Returns `None` if the verdict or one of its numbers is missing.
fn parse_output(text: &str) -> Option<Outcome> {
    if text.contains("Parsing or semantic analysis failed") || text.contains("ConfigFileException")
    {
        return None;
    }

    let counts = parse_counts(text);
    let length = text
        .lines()
        .filter(|line| line.starts_with("State "))
        .count();

    let outcome = if text.contains("No error has been found.") {
        let (_, rest) = text.split_once("The depth of the complete state graph search is ")?;
        let (depth, _) = rest.split_once('.')?;
        Outcome::Success {
            counts: counts?,
            depth: depth.parse().ok()?,
        }
    } else if text.contains("is violated by the initial state") {
        Outcome::InitialViolation
    } else if text.contains("is violated") {
        Outcome::Violation {
            counts: counts?,
            length,
        }
    } else if text.contains("Temporal properties were violated") {
        Outcome::Liveness { counts: counts? }
    } else if text.contains("Deadlock reached.") {
        Outcome::Deadlock {
            counts: counts?,
            length,
        }
    } else if text.contains("Error: Assumption") {
        Outcome::FalseAssumption
    } else if text.contains("Error: ") && !text.contains("Finished computing initial states") {
        Outcome::InitialError
    } else if text.contains("Error: ") {
        Outcome::Error {
            generated: counts?.generated,
            distinct: counts?.distinct,
            length,
        }
    } else {
        return None;
    };
    Some(outcome)
}

/// Parses the last line like `4 states generated, 3 distinct states found, 1 states left on queue.`
fn parse_counts(text: &str) -> Option<Counts> {
    let line = text
        .lines()
        .rfind(|line| line.ends_with("left on queue."))?;
    let (generated, rest) = line.split_once(" states generated, ")?;
    let (distinct, rest) = rest.split_once(" distinct states found, ")?;
    let (left_on_queue, _) = rest.split_once(' ')?;

    Some(Counts {
        generated: generated.parse().ok()?,
        distinct: distinct.parse().ok()?,
        left_on_queue: left_on_queue.parse().ok()?,
    })
}

/// Checks a spec with one worker and with three. Both must have the same result.
fn run_modelfuzz(case: &Case) -> Outcome {
    let one = check(case, 1);
    let three = check(case, 3);

    let context = format!("{}: one worker and three workers", case.name);
    assert_eq!(outcome(&one), outcome(&three), "{context}");
    assert!(one.verdict.path() == three.verdict.path(), "{context}");
    assert!(one.coverage == three.coverage, "{context}");

    outcome(&one)
}

fn check(case: &Case, workers: usize) -> CheckResult {
    let name = &case.name;
    let loader = Directories::new(vec![case.directory.clone(), library()]);
    let load = || Spec::load(&loader, &format!("{name}.tla"), &format!("{name}.cfg"));
    let spec = load().unwrap_or_else(|error| panic!("{}", error.render()));

    let limits = CheckLimits {
        deadlock: case.deadlock,
        ..CheckLimits::default()
    };
    let workers = Workers {
        count: workers,
        load: &|| load().ok(),
        print: &|_| {},
        interrupt: None,
    };
    check_with(&spec, limits, &workers, &|_| None)
}

fn outcome(result: &CheckResult) -> Outcome {
    let counts = Counts {
        generated: result.generated,
        distinct: result.distinct,
        left_on_queue: result.left_on_queue,
    };
    let length = result.verdict.path().len();

    match &result.verdict {
        Verdict::Ok => Outcome::Success {
            counts,
            depth: result.depth as u64,
        },
        Verdict::Invariant { .. } | Verdict::Property { .. } if length == 1 => {
            Outcome::InitialViolation
        }
        Verdict::Invariant { .. } | Verdict::Property { .. } => {
            Outcome::Violation { counts, length }
        }
        Verdict::Liveness { .. } => Outcome::Liveness { counts },
        Verdict::Deadlock { .. } => Outcome::Deadlock { counts, length },
        Verdict::Assumption { .. } => Outcome::FalseAssumption,
        Verdict::Error { .. } if length == 0 => Outcome::InitialError,
        Verdict::Error { .. } => Outcome::Error {
            generated: counts.generated,
            distinct: counts.distinct,
            length,
        },
        other => panic!("the search did not end: {other:?}"),
    }
}

/// Describes how modelfuzz and TLC differ on a case, if they do.
fn difference(case: &Case, jar: Option<&Path>) -> Option<String> {
    let mut ours = run_modelfuzz(case);
    let tlc = run_tlc(jar?, case);

    // TLC 2.15 prints no counterexample if an operator such as `Tail` or `Assert` fails in an
    // action. The numbers of states must still be equal.
    if let Outcome::Error { length: 0, .. } = tlc
        && let Outcome::Error { length, .. } = &mut ours
    {
        *length = 0;
    }

    let agree = if case.name == "Unassigned" {
        // TLC counts and prints a successor that does not assign all variables.
        matches!((ours, tlc), (Outcome::Error { .. }, Outcome::Error { .. }))
    } else {
        ours == tlc
    };
    if agree {
        return None;
    }

    Some(format!(
        "{}\n    modelfuzz {ours:?}\n    TLC       {tlc:?}",
        case.name
    ))
}

/// Checks that modelfuzz and TLC agree on all cases. Runs several cases in parallel.
fn compare(cases: Vec<Case>) {
    let jar = tlc::jar();
    let cases = Mutex::new(cases);
    let differences = Mutex::new(Vec::new());

    // The closure releases the lock before the case runs.
    let next_case = || cases.lock().unwrap().pop();
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while let Some(case) = next_case() {
                    if let Some(difference) = difference(&case, jar.as_deref()) {
                        differences.lock().unwrap().push(difference);
                    }
                }
            });
        }
    });

    let differences = differences.into_inner().unwrap();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// TLC takes a second to start for each spec, so only the daily run compares them all.
#[test]
fn small_specs() {
    compare(small_cases().into_iter().step_by(4).collect());
}

#[test]
#[ignore = "daily"]
fn all_small_specs() {
    compare(small_cases());
}

fn small_cases() -> Vec<Case> {
    let directory = root().join("tests/tla/specs");

    let mut cases = Vec::new();
    for entry in fs::read_dir(&directory).unwrap() {
        let file = entry.unwrap().file_name().into_string().unwrap();
        if let Some(name) = file.strip_suffix(".cfg") {
            let config = fs::read_to_string(directory.join(&file)).unwrap();
            cases.push(Case {
                directory: directory.clone(),
                name: name.to_owned(),
                deadlock: config.contains(DEADLOCK),
            });
        }
    }

    assert!(cases.len() > 70, "only {} specs", cases.len());
    cases.sort_by(|one, other| one.name.cmp(&other.name));
    cases
}

/// Checks the specs of targets in small configurations.
fn compare_targets(cases: &[(&str, &str)]) {
    let case = |(directory, name): &(&str, &str)| Case {
        directory: root().join(directory),
        name: (*name).to_owned(),
        deadlock: true,
    };
    compare(cases.iter().map(case).collect());
}

#[test]
#[ignore = "slow"]
fn small_specs_of_targets() {
    compare_targets(&[
        ("targets/examples/two_phase_commit", "MCTwoPhaseCommit"),
        ("targets/examples/canary/spec", "Canary"),
        ("targets/examples/c_register", "MCRegister"),
        ("targets/servers/nats_server", "MCStream"),
    ]);
}

#[test]
#[ignore = "slow: run by .ci/weekly"]
fn large_specs_of_targets() {
    compare_targets(&[
        ("specs/raft", "MCRaft"),
        ("specs/raft", "MCRaftPreVote"),
        ("specs/raft", "MCRaftTransfer"),
        ("specs/raft", "MCRaftPendingWrites"),
        ("specs/raft", "MCRaftMembership"),
        ("specs/raft", "MCRaftJoint"),
        ("specs/raft", "MCRaftSnapshots"),
        ("targets/libraries/omnipaxos", "MCOmniPaxos"),
        ("targets/examples/micro_raft", "MCMicroRaft"),
        ("targets/libraries/c_raft", "MCCRaft"),
        ("targets/libraries/openraft", "MCOpenRaft"),
        ("targets/libraries/redis_raft", "MCRedisRaft"),
        ("targets/libraries/hashicorp_raft", "MCHashicorpRaft"),
        ("targets/libraries/hashicorp_raft", "MCHashicorpRaftMembers"),
    ]);
}

#[test]
fn incomplete_tlc_output_is_rejected() {
    let lines = [
        "Model checking completed. No error has been found.",
        "4 states generated, 3 distinct states found, 0 states left on queue.",
        "The depth of the complete state graph search is 2.",
    ];
    let counts = Counts {
        generated: 4,
        distinct: 3,
        left_on_queue: 0,
    };
    let output = lines.join("\n");
    assert_eq!(
        parse_output(&output),
        Some(Outcome::Success { counts, depth: 2 })
    );

    for line in lines {
        assert_eq!(parse_output(&output.replace(line, "")), None, "{line}");
    }
}
