//! A test replays the corpora of its project before it searches.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use modelfuzz::{
    ChoiceKind, Context, Node, NodeId, Operation, Schedule, Simulation, SpecFiles, Summary,
    TestError,
};
use tempfile::tempdir;

use crate::files;

/// Fails only after 40 timeouts in a row, which a short search does not try.
#[derive(Default)]
struct Patient(u32);

impl Node for Patient {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        cx.send(cx.peers().next().unwrap(), ());
        self.0 += 1;
        assert!(self.0 < 40, "out of patience");
    }

    fn accepts_call(&self, _: &str) -> bool {
        false
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

fn simulation() -> Simulation<Patient> {
    Simulation::new("patient", |_| Patient::default()).max_choices(40)
}

fn run(simulation: &Simulation<Patient>, runs: u64) -> Result<Summary, TestError> {
    modelfuzz::test(simulation).runs(runs).try_run()
}

fn write(path: &str, bytes: impl AsRef<[u8]>) {
    fs::create_dir_all(Path::new(path).parent().unwrap()).unwrap();
    fs::write(path, bytes).unwrap();
}

fn binary(text: &str) -> Vec<u8> {
    text.parse::<Schedule>().unwrap().to_bytes()
}

#[test]
fn a_corpus_file_keeps_a_size_that_the_target_lists() {
    in_project(|| {
        // With three nodes, these timeouts would go to one node.
        let timeouts = "timeout n1\ntimeout n4\n".repeat(20);
        let header = "# modelfuzz schedule, format 1\n# nodes 5\n";
        write("../corpus/patient/five.txt", format!("{header}{timeouts}"));

        let summary = run(&simulation().max_choices(50).sizes([3, 5]), 0).unwrap();
        assert_eq!((summary.corpus, summary.warnings), (1, Vec::new()));
        assert!(run(&simulation(), 0).is_err());
    });
}

#[test]
fn a_corpus_does_not_make_a_test_forget_its_goal() {
    const MODULE: &str =
        "---- MODULE M ----\nVARIABLE x\nInit == x = 0\nNext == x' = x\nNever == x = 1\n====";

    in_project(|| {
        write("../corpus/patient/one", binary("heal"));
        let spec = SpecFiles::new(
            [("M.tla", MODULE)],
            "M.tla",
            ("M.cfg", "INIT Init NEXT Next"),
        );
        let simulation = simulation().spec(spec).disable(&[ChoiceKind::Crash]);

        let result = modelfuzz::test(&simulation).runs(5).goal("Never").try_run();
        let error = result.unwrap_err().to_string();
        assert!(
            error.contains("unknown") && error.contains("Never"),
            "{error}"
        );
    });
}

/// Runs the current test again, in the `member` directory of a new project.
#[expect(clippy::disallowed_methods, reason = "the test starts itself")]
fn in_project(test: impl FnOnce()) {
    const VARIABLE: &str = "IS_IN_TEST_PROJECT";
    if std::env::var_os(VARIABLE).is_some() {
        write("../fuzz/Cargo.toml", "");
        return test();
    }

    let project = tempdir().unwrap();
    fs::create_dir(project.path().join("member")).unwrap();
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", std::thread::current().name().unwrap()])
        .env(VARIABLE, "")
        .current_dir(project.path().join("member"))
        .output()
        .unwrap();

    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("1 passed"), "{text}");
}

#[test]
fn both_corpora_are_replayed_and_leave_the_search_as_it_was() {
    in_project(|| {
        let without = run(&simulation(), 50).unwrap();

        write("../corpus/patient/.gitattributes", "call me");
        write("../corpus/patient/mine/seed.txt", "timeout n1");
        write(&format!("../corpus/patient/0001-{:032}", 0), binary("heal"));
        write(&format!("../fuzz/corpus/patient/{:040}", 0), binary("heal"));
        let with = run(&simulation(), 50).unwrap();

        assert_eq!((without.corpus, with.corpus), (0, 3));
        assert_eq!((with.executions, with.features), (50, without.features));
        let text = with.to_string();
        assert!(
            text.contains("replayed 2 schedules in ../corpus/"),
            "{text}"
        );
        assert_eq!(run(&simulation(), 0).unwrap().corpus, 3);
    });
}

#[test]
fn the_best_failing_schedule_is_named_minimised_and_stored() {
    in_project(|| {
        let failing = binary(&"timeout n2\n".repeat(40));
        for name in ["0", "10000-", "9999-"] {
            let digits = if name == "0" { 39 } else { 32 };
            write(&format!("../corpus/patient/{name}{:0digits$}", 0), &failing);
        }

        let text = run(&simulation(), 1).unwrap_err().to_string();
        assert!(text.contains("with ../corpus/patient/9999-"), "{text}");
        assert!(text.contains("out of patience"), "{text}");
        assert_eq!(files("modelfuzz-failures/patient").len(), 1);
    });
}

#[test]
fn what_is_left_out_is_mentioned_and_an_invalid_schedule_is_an_error() {
    in_project(|| {
        write("../corpus/patient/call.txt", "call n1 read");
        write("../corpus/patient/timeout.txt", "timeout n1");
        write(&format!("../fuzz/corpus/patient/{:040}", 0), binary("heal"));

        let simulation = simulation()
            .operation(Operation::new("poke"))
            .operation(Operation::read().with_weight(0));
        let test = modelfuzz::test(&simulation).time(Duration::from_nanos(1));
        let text = test
            .try_run()
            .map_or_else(|it| it.to_string(), |it| it.to_string());
        assert!(
            text.contains("1 of 2 schedules in ../corpus/patient; the others"),
            "{text}"
        );
        assert!(text.contains("0 of 1 schedule in ../fuzz/corpus"), "{text}");

        write("../corpus/patient/typo.txt", "timeout nobody");
        let error = run(&simulation, 1).unwrap_err();
        assert!(matches!(&error, TestError::Setup(it) if it.contains("typo.txt")));
    });
}
