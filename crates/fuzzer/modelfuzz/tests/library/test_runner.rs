//! Tests for `modelfuzz::test`, using nodes that gossip the highest value.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz_core::Target;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Event, Node, NodeId, Operation, Request, Simulation,
    SpecFiles, Summary, TestError,
};
use tempfile::tempdir;

use crate::files;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Bug {
    None,
    /// A node sends each value only once.
    NoRetry,
    /// A node accepts old values.
    GoesBack,
    /// An assertion fails for a duplicate.
    Asserts,
    /// The events depend on earlier executions.
    GlobalCounter,
    /// The messages depend on earlier executions.
    RandomMessages,
    /// No node sends anything.
    Silent,
    /// A check fails in only one execution.
    FailsOnce,
}

struct Replica {
    bug: Bug,
    highest: u64,
    went_back: bool,
}

impl Replica {
    fn start(bug: &Bug, _: &mut Context<'_, Self>) -> Self {
        Replica {
            bug: *bug,
            highest: 0,
            went_back: false,
        }
    }

    fn spread(&self, cx: &mut Context<'_, Self>) {
        static SENT: AtomicU64 = AtomicU64::new(0);

        for peer in cx.peers() {
            match self.bug {
                Bug::RandomMessages => cx.send(peer, SENT.fetch_add(1, Ordering::Relaxed)),
                Bug::Silent => {}
                _ => cx.send(peer, self.highest),
            }
        }
    }
}

impl Node for Replica {
    type Message = u64;

    fn call(&mut self, write: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        static WRITES: AtomicU64 = AtomicU64::new(0);
        static CHANCES: AtomicU64 = AtomicU64::new(0);

        let value: u64 = write.argument("value")?;
        match self.bug {
            Bug::GlobalCounter => {
                cx.emit(Event::new("Count").with("n", WRITES.fetch_add(1, Ordering::Relaxed)));
            }
            Bug::FailsOnce => self.went_back |= CHANCES.fetch_add(1, Ordering::Relaxed) == 0,
            _ => {}
        }

        self.highest = value;
        self.spread(cx);
        if self.bug != Bug::Silent {
            cx.succeed(write.number(), ());
        }
        Ok(())
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.bug != Bug::NoRetry {
            self.spread(cx);
        }
    }

    fn receive(&mut self, _: NodeId, value: u64, _: &mut Context<'_, Self>) {
        if self.bug == Bug::Asserts {
            assert!(value == 0 || value != self.highest, "a duplicate");
        }

        if self.bug == Bug::GoesBack {
            self.went_back |= value < self.highest;
        }
        self.highest = self.highest.max(value);
    }
}

fn simulation(bug: Bug) -> Simulation<Replica> {
    Simulation::new("gossip", move |cx| Replica::start(&bug, cx))
        .operation(Operation::write())
        .max_choices(40)
        .stable_rounds(25)
        .invariant("values only grow", |cluster| {
            cluster.running().all(|node| !node.went_back)
        })
        .after_healing("all nodes agree", |cluster| {
            let values: Vec<u64> = cluster.running().map(|node| node.highest).collect();
            if values.len() == 3 && values.iter().all(|value| *value == values[0]) {
                Ok(())
            } else {
                Err(format!("the values are {values:?}"))
            }
        })
}

fn run(
    simulation: &Simulation<Replica>,
    directory: &Path,
    runs: u64,
) -> Result<Summary, TestError> {
    let test = modelfuzz::test(simulation);
    test.failures(directory).runs(runs).try_run()
}

/// Returns the error of a test that starts without stored failures.
fn error(simulation: &Simulation<Replica>) -> TestError {
    run(simulation, tempdir().unwrap().path(), 200).unwrap_err()
}

fn setup_error(result: Result<Summary, TestError>) -> String {
    match result {
        Err(TestError::Setup(message)) => message,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_correct_system_passes_and_stores_nothing() {
    let directory = tempdir().unwrap();
    let summary = run(&simulation(Bug::None), directory.path(), 200).unwrap();

    assert_eq!((summary.replayed, summary.executions), (0, 200));
    assert!(summary.features > 0);
    assert_eq!(directory.path().read_dir().unwrap().count(), 0);
}

#[test]
fn a_failure_is_a_regression_test_that_passes_after_the_fix() {
    let directory = tempdir().unwrap();
    let buggy = simulation(Bug::GoesBack);

    let found = run(&buggy, directory.path(), 200).unwrap_err().to_string();
    let [stored] = &files(directory.path())[..] else {
        panic!("expected one file: {found}");
    };
    assert!(found.contains("the invariant `values only grow` is false"));
    assert!(found.contains("to length 3:"), "{found}");
    assert!(found.contains(" receives "), "{found}");
    assert!(found.contains(stored.to_str().unwrap()), "{found}");

    let page = found
        .lines()
        .find_map(|line| line.strip_prefix("HTML report: "));
    assert!(fs::read_to_string(page.unwrap()).unwrap().contains("<svg"));

    let replayed = run(&buggy, directory.path(), 0).unwrap_err().to_string();
    assert!(replayed.starts_with("a stored schedule for gossip fails"));

    let fixed = run(&simulation(Bug::None), directory.path(), 0).unwrap();
    assert_eq!((fixed.replayed, fixed.executions), (1, 0));
}

#[test]
fn a_stored_schedule_keeps_its_nodes_and_all_its_choices() {
    let directory = tempdir().unwrap();
    let text = "# modelfuzz schedule, format 1\n# nodes 5\n# options --nodes=5\n\
                call n4 write\ncall n5 write\ndeliver n4->n5 1\n";
    fs::write(directory.path().join("found.txt"), text).unwrap();

    let simulation = simulation(Bug::GoesBack).max_choices(1);
    let error = run(&simulation, directory.path(), 0)
        .unwrap_err()
        .to_string();
    assert!(error.contains("3. deliver n4->n5 1"), "{error}");
}

#[test]
fn a_schedule_without_a_header_keeps_all_its_choices() {
    let directory = tempdir().unwrap();
    let text = "call n1 write\ncall n2 write\ndeliver n1->n2 1\n";
    fs::write(directory.path().join("mine.txt"), text).unwrap();

    let simulation = simulation(Bug::GoesBack).max_choices(1);
    let error = run(&simulation, directory.path(), 0).unwrap_err();
    assert!(error.to_string().contains("3. deliver n1->n2 1"), "{error}");
}

#[test]
fn a_stored_schedule_with_a_disabled_choice_does_not_pass() {
    let directory = tempdir().unwrap();
    let text = "# modelfuzz schedule, format 1\ncall n1 write\ncrash n1 lose\n";
    fs::write(directory.path().join("found.txt"), text).unwrap();

    let simulation = simulation(Bug::None).disable(&[ChoiceKind::Crash]);
    let error = setup_error(run(&simulation, directory.path(), 0));
    assert!(error.contains("(`crash n1 lose`) does not run"), "{error}");
}

#[test]
fn a_cluster_that_does_not_recover_is_a_failure() {
    // Any later write makes up for the lost message, so few schedules expose the bug.
    let simulation = simulation(Bug::NoRetry).disable(&[ChoiceKind::Crash]);
    let result = run(&simulation, tempdir().unwrap().path(), 3000);
    let text = result.unwrap_err().to_string();

    for part in [
        "to length 2:",
        "does not receive 1",
        "the stable phase follows:\n   3. deliver n1->n3 1",
        " more choices without any change)",
        "they were idle",
        "failure: liveness: `all nodes agree` does not become true",
        "the values are [",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn the_stable_phase_still_uses_disabled_choices() {
    let simulation = simulation(Bug::None).disable(&[
        ChoiceKind::Heal,
        ChoiceKind::Restart,
        ChoiceKind::Timeout,
    ]);
    run(&simulation, tempdir().unwrap().path(), 50).unwrap();
}

#[test]
fn an_explicit_cluster_size_overrides_the_spec() {
    let nodes = |simulation: Simulation<Replica>| simulation.default_nodes(2).defaults().nodes;
    assert_eq!(nodes(simulation(Bug::None)), 2);
    assert_eq!(nodes(simulation(Bug::None).nodes(5)), 5);
}

#[test]
fn a_panic_in_the_system_is_minimised() {
    let text = error(&simulation(Bug::Asserts)).to_string();
    assert!(
        text.contains("failure: crash: panic at test_runner.rs:"),
        "{text}"
    );
    assert!(text.contains("a duplicate"), "{text}");
    assert!(text.contains(" of the schedule, on n"), "{text}");

    // The steps end with the message that caused the panic.
    let (steps, _) = text
        .split_once(
            "

failure",
        )
        .unwrap();
    assert!(steps.ends_with(" receives 1"), "{text}");
    assert!(steps.lines().count() < 14, "{text}");
    assert!(!text.contains("stable phase"), "{text}");
}

#[test]
fn an_expected_failure_is_not_stored() {
    let directory = tempdir().unwrap();
    let simulation = simulation(Bug::GoesBack);
    let test = modelfuzz::test(&simulation).failures(directory.path());

    test.expect_failure("values only grow");
    assert_eq!(directory.path().read_dir().unwrap().count(), 0);
}

#[test]
#[should_panic = "expected a failure matching `all nodes agree`\nmodelfuzz found"]
fn a_failure_with_another_cause_is_not_expected() {
    modelfuzz::test(&simulation(Bug::GoesBack)).expect_failure("all nodes agree");
}

#[test]
#[should_panic = "but 50 schedules passed"]
fn an_expected_failure_must_happen() {
    let simulation = simulation(Bug::None);
    modelfuzz::test(&simulation).runs(50).expect_failure("");
}

#[test]
fn a_seed_reproduces_a_test() {
    let simulation = simulation(Bug::None);
    let directory = tempdir().unwrap();
    let features = |seed| {
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.runs(1).seed(seed).try_run().unwrap().features
    };

    let first: Vec<usize> = (0..8).map(features).collect();
    assert_eq!(first, (0..8).map(features).collect::<Vec<_>>());
    assert!(first.iter().any(|count| *count != first[0]), "{first:?}");
}

#[test]
fn a_system_that_is_not_deterministic_has_no_verdict() {
    let directory = tempdir().unwrap();
    let counts = simulation(Bug::GlobalCounter).shared_statics(&["library"]);
    let message = setup_error(run(&counts, directory.path(), 20));
    assert!(message.contains("first execution:  Count("), "{message}");

    let random = Simulation::new("random", move |cx| Replica::start(&Bug::RandomMessages, cx))
        .shared_statics(&["library"])
        .operation(Operation::write());
    let message = setup_error(run(&random, directory.path(), 20));
    assert!(message.contains("sends different messages"), "{message}");
}

#[test]
fn an_unreproducible_failure_still_fails_the_test() {
    let text = error(&simulation(Bug::FailsOnce).shared_statics(&["library"])).to_string();
    assert!(text.contains("`values only grow` is false"), "{text}");
    assert!(text.contains("did not reproduce"), "{text}");
}

#[test]
fn a_test_that_checks_nothing_does_not_pass() {
    let directory = tempdir().unwrap();
    let correct = simulation(Bug::None);
    let message = setup_error(run(&correct, directory.path(), 0));
    assert!(message.starts_with("the test ran no schedule"), "{message}");

    let test = modelfuzz::test(&correct).failures(directory.path());
    setup_error(test.time(Duration::ZERO).try_run());

    let idle = Simulation::new("idle", move |cx| Replica::start(&Bug::Silent, cx))
        .operation(Operation::write());
    let message = run(&idle.stable_calls(&[]), directory.path(), 20)
        .unwrap_err()
        .to_string();
    assert!(message.contains("does not check `activity`"), "{message}");

    let module = "---- MODULE S ----\nVARIABLE x\nInit == x = 0\nNext == x' = x\n====";
    let spec = SpecFiles::new(
        [("S.tla", module)],
        "S.tla",
        ("S.cfg", "INIT Init NEXT Next"),
    );
    let silent = simulation(Bug::None).spec(spec).ignore_events(&["Crash"]);
    let message = run(&silent, directory.path(), 20).unwrap_err().to_string();
    assert!(
        message.contains("does not check `conformance/step`"),
        "{message}"
    );
}

#[test]
fn a_file_that_cannot_be_replayed_is_an_error() {
    let head = "# modelfuzz schedule, format 1\n";
    for (text, expected) in [
        ("\x01\x00\x02".to_owned(), "expected a text schedule"),
        (String::new(), "contains no choices"),
        ("# call n1 write\n".to_owned(), "contains no choices"),
        ("call n1 write\ncal n2 write".to_owned(), "line 2"),
        (format!("{head}<<<<<<< HEAD\n"), "line 2"),
        (format!("{head}# nodes many\n"), "invalid value \"many\""),
        (
            format!("{head}# options --inject=bad\n"),
            "cannot apply the `--inject=bad` option",
        ),
    ] {
        let directory = tempdir().unwrap();
        fs::write(directory.path().join("broken.txt"), text).unwrap();

        let message = setup_error(run(&simulation(Bug::None), directory.path(), 1));
        assert!(message.contains("broken.txt: "), "{message}");
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn a_short_test_passes() {
    modelfuzz::test(&simulation(Bug::None)).runs(3).run();
}

#[test]
fn environment_variables_override_the_settings() {
    let output = |variable: &str, value: &str| {
        let output = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "test_runner::a_short_test_passes", "--nocapture"])
            .env(variable, value)
            .output()
            .unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };

    assert!(output("MODELFUZZ_RUNS", "57").contains("passed 0 stored and 57 new schedules"));
    assert!(output("MODELFUZZ_SECONDS", "0").contains("the test ran no schedule"));
    assert!(
        output("MODELFUZZ_SEED", "x")
            .contains("error: invalid value 'x' for MODELFUZZ_SEED: expected a number")
    );
}
