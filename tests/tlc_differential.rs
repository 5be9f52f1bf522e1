//! Compares `modelfuzz check` with TLC: verdicts, numbers of states, and lengths of counterexamples must be equal.
//!
//! If TLC is missing, the tests only compare modelfuzz with one worker and with three.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test panics when it fails"
)]

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use modelfuzz_testkit::tlc;
use modelfuzz_tla::Spec;
use modelfuzz_tla::checker::{CheckLimits, CheckResult, Verdict, Workers, check_with};
use modelfuzz_tla::loader::Directories;

/// A comment in configurations for which a deadlock is an error. Old versions of TLC do not know `CHECK_DEADLOCK`.
const DEADLOCK: &str = "\\* a deadlock is an error";

/// The result of a search. Numbers are `None` if TLC does not print them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Outcome {
    verdict: &'static str,
    generated: Option<u64>,
    distinct: Option<u64>,
    left: Option<u64>,
    depth: Option<u64>,
    /// The number of states in the counterexample.
    length: Option<u64>,
}

/// A spec with its configuration.
struct Case {
    folder: PathBuf,
    name: String,
    deadlock: bool,
}

impl Case {
    /// Returns the folder of modules that several targets share.
    fn library(&self) -> PathBuf {
        root().join("specs/raft")
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn run_tlc(jar: &Path, case: &Case) -> Outcome {
    let Case {
        folder,
        name,
        deadlock,
    } = case;
    let work = std::env::temp_dir().join(format!("modelfuzz-tlc-{}-{name}", std::process::id()));
    fs::create_dir_all(&work).unwrap();
    // The specs of targets have many states, so Java's optimising compiler makes their runs faster.
    let mut command = tlc::command(
        jar,
        &work,
        Some(&case.library()),
        !folder.starts_with(root().join("targets")),
    );
    if !deadlock {
        command.arg("-deadlock");
    }
    command
        .arg("-config")
        .arg(format!("{name}.cfg"))
        .arg(format!("{name}.tla"))
        .current_dir(folder);
    let output = command.output().expect("java runs");
    fs::remove_dir_all(&work).unwrap();
    parse_output(&String::from_utf8_lossy(&output.stdout))
}

fn parse_output(text: &str) -> Outcome {
    let verdicts = [
        ("Model checking completed. No error has been found.", "ok"),
        ("is violated", "violation"),
        ("Deadlock reached.", "deadlock"),
        ("Error: Assumption", "assumption"),
    ];
    let verdict = verdicts
        .iter()
        .find(|(message, _)| text.contains(message))
        .map_or("error", |(_, name)| name);
    assert!(
        !text.contains("Parsing or semantic analysis failed")
            && !text.contains("ConfigFileException"),
        "{text}"
    );
    let number = |text: &str| {
        text.chars()
            .filter(char::is_ascii_digit)
            .collect::<String>()
            .parse::<u64>()
            .unwrap()
    };
    let counts = text
        .lines()
        .rev()
        .find(|line| line.contains(" states generated, ") && line.contains("left on queue."));
    let counts: Vec<u64> = counts
        .map(|line| line.split(", ").map(number).collect())
        .unwrap_or_default();
    let depth = text
        .lines()
        .find_map(|line| line.strip_prefix("The depth of the complete state graph search is "));
    let states = text
        .lines()
        .filter(|line| line.starts_with("State "))
        .count() as u64;
    Outcome {
        verdict,
        generated: counts.first().copied(),
        distinct: counts.get(1).copied(),
        left: counts.get(2).copied().filter(|_| verdict != "error"),
        depth: depth
            .map(|depth| number(depth.trim_end_matches('.')))
            .filter(|_| verdict == "ok"),
        length: (states > 0).then_some(states),
    }
}

/// Checks a spec with one worker and with three. Both must have the same result.
fn run_modelfuzz(case: &Case) -> Outcome {
    let Case {
        folder,
        name,
        deadlock,
    } = case;
    let loader = Directories::new(vec![folder.clone(), case.library()]);
    let load = || Spec::load(&loader, &format!("{name}.tla"), &format!("{name}.cfg"));
    let spec = load().unwrap_or_else(|error| panic!("{}", error.render()));
    let limits = CheckLimits {
        deadlock: *deadlock,
        ..CheckLimits::default()
    };
    let check = |workers| {
        let load = || load().ok();
        check_with(
            &spec,
            limits,
            &Workers {
                count: workers,
                load: &load,
                print: &|_| {},
                interrupt: None,
            },
            &|_| None,
        )
    };
    let (one, three) = (check(1), check(3));
    assert_eq!(
        outcome(&one),
        outcome(&three),
        "{name}: one worker and three workers"
    );
    assert!(
        one.verdict.path() == three.verdict.path() && one.coverage == three.coverage,
        "{name}"
    );
    outcome(&one)
}

fn outcome(result: &CheckResult) -> Outcome {
    let verdict = match &result.verdict {
        Verdict::Ok => "ok",
        Verdict::Invariant { .. } | Verdict::Property { .. } => "violation",
        Verdict::Deadlock { .. } => "deadlock",
        Verdict::Assumption { .. } => "assumption",
        Verdict::Error { .. } => "error",
        other => panic!("{other:?}"),
    };
    Outcome {
        verdict,
        generated: Some(result.generated),
        distinct: Some(result.distinct),
        left: Some(result.left_on_queue),
        depth: Some(result.depth as u64),
        length: Some(result.verdict.path().len() as u64),
    }
}

/// Returns whether all numbers that TLC prints are equal to ours.
fn agree(ours: Outcome, tlc: Outcome) -> bool {
    let same = |ours, tlc: Option<u64>| tlc.is_none() || ours == tlc;
    ours.verdict == tlc.verdict
        && same(ours.generated, tlc.generated)
        && same(ours.distinct, tlc.distinct)
        && same(ours.left, tlc.left)
        && same(ours.depth, tlc.depth)
        && same(ours.length, tlc.length)
}

/// Checks that modelfuzz and TLC agree on all cases. Runs several cases in parallel.
fn compare(cases: Vec<Case>) {
    let jar = tlc::jar();
    let (cases, differences) = (Mutex::new(cases), Mutex::new(Vec::new()));
    let compare = |case: &Case| {
        let ours = run_modelfuzz(case);
        let Some(jar) = &jar else { return };
        let tlc = run_tlc(jar, case);
        // TLC counts and prints a successor that does not assign all variables.
        let is_unassigned = case.name == "Unassigned" && ours.verdict == tlc.verdict;
        if !is_unassigned && !agree(ours, tlc) {
            let difference = format!(
                "{}\n    modelfuzz {ours:?}\n    TLC       {tlc:?}",
                case.name
            );
            differences.lock().unwrap().push(difference);
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                loop {
                    let Some(case) = cases.lock().unwrap().pop() else {
                        return;
                    };
                    compare(&case);
                }
            });
        }
    });
    let differences = differences.into_inner().unwrap();
    assert!(
        differences.is_empty(),
        "{} cases differ:\n{}",
        differences.len(),
        differences.join("\n")
    );
}

#[test]
fn small_specs() {
    let folder = root().join("tests/tla/specs");
    let names = fs::read_dir(&folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let names = names.filter_map(|name| name.strip_suffix(".cfg").map(str::to_owned));
    let case = |name: String| {
        let config = fs::read_to_string(folder.join(format!("{name}.cfg"))).unwrap();
        Case {
            folder: folder.clone(),
            name,
            deadlock: config.contains(DEADLOCK),
        }
    };
    let cases: Vec<Case> = names
        .filter(|name| !name.ends_with("Bench"))
        .map(case)
        .collect();
    assert!(cases.len() > 70, "only {} specs", cases.len());
    compare(cases);
}

/// Checks the specs of targets in small configurations.
fn compare_targets(cases: &[(&str, &str)]) {
    let case = |(folder, name): &(&str, &str)| Case {
        folder: root().join("targets").join(folder),
        name: (*name).to_owned(),
        deadlock: true,
    };
    compare(cases.iter().map(case).collect());
}

#[test]
fn small_specs_of_targets() {
    compare_targets(&[
        ("two_phase_commit", "MCTwoPhaseCommit"),
        ("canary/spec", "Canary"),
        ("c_register", "MCRegister"),
        ("nats_server", "MCStream"),
    ]);
}

#[test]
#[ignore = "slow: run by .ci/nightly"]
fn large_specs_of_targets() {
    compare_targets(&[
        ("raft", "MCRaft"),
        ("raft", "MCRaftPreVote"),
        ("raft", "MCRaftTransfer"),
        ("raft", "MCRaftMembership"),
        ("raft", "MCRaftJoint"),
        ("raft", "MCRaftSnapshots"),
        ("omnipaxos", "MCOmniPaxos"),
        ("micro_raft", "MCMicroRaft"),
        ("c_raft", "MCCRaft"),
        ("openraft", "MCOpenRaft"),
        ("redis_raft", "MCRedisRaft"),
        ("hashicorp_raft", "MCHashicorpRaft"),
        ("hashicorp_raft", "MCHashicorpRaftMembers"),
    ]);
}

#[test]
fn the_output_of_tlc_is_parsed() {
    let text = "Error: Invariant Small is violated.\nState 1: <Initial predicate>\nn = 0\n\nState 2: <Next>\nn = 1\n\n\
                4 states generated, 3 distinct states found, 1 states left on queue.\n";
    let found = parse_output(text);
    assert_eq!(
        (found.verdict, found.length, found.generated),
        ("violation", Some(2), Some(4))
    );
    assert_eq!(
        (found.distinct, found.left, found.depth),
        (Some(3), Some(1), None)
    );
    assert_eq!(
        parse_output("Error: Assumption line 3, col 1 is false.").verdict,
        "assumption"
    );
}
