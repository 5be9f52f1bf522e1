//! Tests for the progress lines and the limits of slow tests.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation};
use tempfile::tempdir;

use crate::files;

/// A node that counts its timeouts.
pub struct Counter(pub usize);

impl Node for Counter {
    type Message = ();

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        self.0 += 1;
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

/// Returns a simulation that fails once each node has had `timeouts` timeouts, if necessary in the
/// stable phase. Every execution starts by calling `on_start` with the number of failures so far.
fn simulation(timeouts: usize, on_start: impl Fn(u64) + 'static) -> Simulation<Counter> {
    let failures = Arc::new(AtomicU64::new(0));
    let seen = Arc::clone(&failures);

    let start = move |cx: &mut Context<'_, Counter>| {
        if cx.id() == NodeId(0) {
            let _real = modelfuzz_core::environment::enter(None);
            on_start(seen.load(Ordering::Relaxed));
        }
        Counter(0)
    };
    Simulation::new("counter", start)
        .disable(&[ChoiceKind::Crash])
        .invariant("some count is low", move |cluster| {
            let holds = cluster.running().any(|node| node.0 < timeouts);
            failures.fetch_add(u64::from(!holds), Ordering::Relaxed);
            holds
        })
        .after_healing("never", |_| false)
}

#[test]
fn the_time_limit_covers_minimising() {
    let executions = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&executions);
    let slow = simulation(10, move |_| {
        counter.fetch_add(1, Ordering::Relaxed);
        thread::sleep(Duration::from_millis(20));
    });

    let directory = tempdir().unwrap();
    let test = modelfuzz::test(&slow).failures(directory.path());
    let result = test.time(Duration::from_millis(400)).try_run();
    let text = result.unwrap_err().to_string();

    // Only 22 executions fit into the limit and its tenth. A slow machine runs fewer.
    assert!(executions.load(Ordering::Relaxed) <= 25, "{executions:?}");
    for part in [
        "and partly minimised its schedule",
        "not fully minimised, because the minimiser reached the test's time limit",
        "rerun the test with MODELFUZZ_SECONDS=",
        &format!(
            "modelfuzz minimize counter {}",
            files(&directory)[0].display()
        ),
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }

    let quick = simulation(10, |_| {});
    let test = modelfuzz::test(&quick).failures(directory.path());
    let text = test.runs(0).try_run().unwrap_err().to_string();
    assert!(text.contains("still fails: "), "{text}");
}

#[test]
fn the_number_of_runs_limits_minimising() {
    let run = |runs| {
        let simulation = simulation(33, |_| {});
        let directory = tempdir().unwrap();
        let test = modelfuzz::test(&simulation).failures(directory.path());
        let text = test.runs(runs).try_run().unwrap_err().to_string();

        assert_eq!(files(&directory).len(), 1);
        text
    };

    let text = run(1);
    assert!(text.contains("reached its limit"), "{text}");
    assert!(text.contains("with MODELFUZZ_RUNS=800,"), "{text}");

    let text = run(800);
    assert!(
        text.contains("and minimised its schedule to length 99"),
        "{text}"
    );
    assert!(!text.contains("not fully"), "{text}");
}

#[test]
fn a_time_limit_skips_neither_stored_schedules_nor_the_whole_search() {
    let directory = tempdir().unwrap();
    for name in ["a.txt", "b.txt"] {
        fs::write(directory.path().join(name), "timeout n1").unwrap();
    }

    let simulation =
        Simulation::new("counter", |_| Counter(0)).waive("activity", "the nodes only count");
    let test = modelfuzz::test(&simulation).failures(directory.path());
    let summary = test.time(Duration::from_nanos(1)).try_run().unwrap();

    // The search still causes the faults that its only schedule lacks.
    assert_eq!(summary.replayed, 2);
    assert!((1..=5).contains(&summary.executions), "{summary}");
    assert!(
        summary.warnings[0].contains("raise the time limit"),
        "{summary}"
    );
}

/// Names the directory of the process that runs [`run_stuck_tests`].
const STUCK_DIRECTORY: &str = "STUCK_TESTS_DIRECTORY";

#[test]
#[expect(clippy::disallowed_methods, reason = "the test starts itself")]
fn stuck_tests_show_their_progress_although_output_is_captured() {
    if let Some(directory) = std::env::var_os(STUCK_DIRECTORY) {
        return run_stuck_tests(directory.as_ref());
    }

    let directory = tempdir().unwrap();
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", thread::current().name().unwrap()])
        .env(STUCK_DIRECTORY, directory.path())
        .env_remove("RUST_TEST_NOCAPTURE")
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();

    let mut missing = vec![
        ("replay", "replaying stored schedule 1 of 1, "),
        ("search", "searching, run 1 of 7"),
        ("minimise", "execution 1"),
    ];
    let mut output = String::new();
    for line in BufReader::new(child.stderr.take().unwrap()).lines() {
        let line = line.unwrap();
        missing.retain(|(test, part)| {
            !(line.starts_with(&format!("modelfuzz: counter ({test}): ")) && line.contains(part))
        });
        if missing.is_empty() {
            fs::write(directory.path().join("go"), "").unwrap();
        }
        output += &(line + "\n");
    }

    assert!(child.wait().unwrap().success(), "{output}");
    assert!(missing.is_empty(), "{missing:?}: {output}");
    assert_eq!(output.matches("(quick)").count(), 1, "{output}");

    // The failure was stored while its minimiser was stuck.
    let position = |part| output.find(part).unwrap();
    assert!(position("(minimise): found check: ") < position("minimising a failure"));
}

/// Runs tests in parallel. Each is stuck in one execution until the file `go` exists.
fn run_stuck_tests(directory: &Path) {
    fs::create_dir(directory.join("replay")).unwrap();
    fs::write(directory.join("replay/mine.txt"), "timeout n1").unwrap();

    let run = |name: &'static str| {
        let go = directory.join("go");
        let starts = AtomicU64::new(0);
        let simulation = simulation(1, move |failures| {
            // The nodes start once before the first execution.
            let is_running = starts.fetch_add(1, Ordering::Relaxed) > 0;
            match name {
                "replay" | "search" if is_running => wait_for(&go),
                "minimise" if failures > 0 => wait_for(&go),
                _ => {}
            }
        });

        let test = modelfuzz::test(&simulation).failures(directory.join(name));
        test.runs(7).try_run().unwrap_err();
    };

    thread::scope(|scope| {
        for name in ["replay", "search", "minimise", "quick"] {
            let builder = thread::Builder::new().name(name.to_owned());
            builder.spawn_scoped(scope, move || run(name)).unwrap();
        }
    });
}

fn wait_for(path: &Path) {
    for _ in 0..400 {
        if path.exists() {
            return;
        }
        thread::sleep(Duration::from_millis(50));
    }
    std::process::abort();
}
