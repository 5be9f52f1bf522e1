//! A test replays the corpora of its project before it searches.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Node, NodeId, Operation, Request, Schedule, Simulation,
    SpecFiles, Summary, TestError,
};
use tempfile::tempdir;

use crate::files;

const HEADER: &str = "# modelfuzz schedule, format 1\n";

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

/// Counts its timeouts, until it gets a call.
#[derive(Default)]
struct Stalling {
    ticks: u32,
    is_stalled: bool,
}

impl Node for Stalling {
    type Message = ();

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        self.ticks += u32::from(!self.is_stalled);
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        self.is_stalled = true;
        cx.succeed(request.number(), ());
        Ok(())
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

fn simulation() -> Simulation<Patient> {
    Simulation::new("patient", |_| Patient::default())
        .max_choices(40)
        .waive("activity", "The nodes are independent.")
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

#[track_caller]
fn unknown(simulation: &Simulation<Patient>) -> String {
    match run(simulation, 0) {
        Err(TestError::Unknown(text)) => text,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_corpus_file_keeps_its_size() {
    in_project(|| {
        for simulation in [simulation(), simulation().sizes([3, 5])] {
            // With three nodes, these timeouts would go to one node.
            let timeouts = "timeout n1\ntimeout n4\n".repeat(20);
            write(
                "../corpus/patient/five.txt",
                format!("{HEADER}# nodes 5\n{timeouts}"),
            );
            write("../corpus/patient/three.txt", "heal");
            assert_eq!(run(&simulation, 0).unwrap().corpus, 2);

            let timeouts = "timeout n5\n".repeat(40);
            write(
                "../corpus/patient/five.txt",
                format!("{HEADER}# nodes 5\n{timeouts}"),
            );
            let text = run(&simulation, 0).unwrap_err().to_string();
            assert!(text.contains("out of patience"), "{text}");
            assert!(text.contains("corpus/patient/five.txt"), "{text}");
        }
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
fn a_failure_of_the_stable_phase_is_found_at_every_position() {
    in_project(|| {
        // Each stable phase costs as much as many of these schedules.
        let simulation = Simulation::new("stalling", |_| Stalling::default())
            .waive("activity", "The nodes are independent.")
            .operation(Operation::new("stall"))
            .after_healing("timers run", |it| it.running().all(|node| node.ticks > 40));
        let name = |position: usize| format!("../corpus/stalling/{position:04}-{:032}", 0);

        for failing in 1..=10 {
            for position in 1..=10 {
                write(&name(position), binary("timeout n1"));
            }
            write(&name(failing), binary("call n1 0"));

            let failures = tempdir().unwrap();
            let test = modelfuzz::test(&simulation).time(Duration::from_nanos(1));
            let text = (test.failures(failures.path()).try_run().unwrap_err()).to_string();
            assert!(text.contains(&format!("with {}", name(failing))), "{text}");
        }
    });
}

#[test]
fn a_schedule_runs_whole_however_short_the_new_ones_are() {
    in_project(|| {
        let short = simulation().max_choices(10);
        let without = run(&short, 50).unwrap();

        let path = format!("../corpus/patient/0001-{:032}", 0);
        write(&path, binary(&"timeout n1\ntimeout n2\n".repeat(20)));
        let with = run(&short, 50).unwrap();
        assert_eq!((with.corpus, with.features), (1, without.features));

        // The second test finds the failure that the first has stored.
        write(&path, binary(&"timeout n2\n".repeat(40)));
        for start in ["modelfuzz found a failure", "a stored schedule"] {
            let text = run(&short, 0).unwrap_err().to_string();
            assert!(text.starts_with(start), "{text}");
            assert!(text.contains("out of patience"), "{text}");
        }
    });
}

#[test]
fn files_that_are_no_schedules_do_not_count() {
    in_project(|| {
        write("../corpus/patient/README.md", "call me\n");
        write("../corpus/patient/README.txt", "Renew this with merge.\n");
        write("../corpus/patient/renew.sh", "modelfuzz merge new old\n");
        write("../corpus/patient/.DS_Store", [0; 32]);
        write("../corpus/patient/mine.bin", binary("heal"));

        assert_eq!(run(&simulation(), 0).unwrap().corpus, 1);
    });
}

#[test]
fn a_file_that_cannot_run_whole_makes_the_verdict_unknown() {
    in_project(|| {
        let simulation = simulation()
            .operation(Operation::new("poke"))
            .operation(Operation::read().with_weight(0))
            .disable(&[ChoiceKind::Crash]);

        for (contents, reason) in [
            ("call n1 read".to_owned(), "contains the disabled choice"),
            ("crash n1 keep".to_owned(), "cannot run whole"),
            (
                format!("{HEADER}# options --inject=a\nheal"),
                "needs `--inject=a`",
            ),
            (format!("{HEADER}# target other\nheal"), "was recorded for"),
            (
                "version https://git-lfs.github.com/spec/v1".to_owned(),
                "is a Git LFS",
            ),
        ] {
            write("../corpus/patient/mine", contents);
            let text = unknown(&simulation);
            assert!(text.contains(&format!("patient/mine {reason}")), "{text}");
        }

        write("../corpus/patient/mine", "timeout nobody");
        let error = run(&simulation, 1).unwrap_err();
        assert!(matches!(&error, TestError::Setup(it) if it.contains("patient/mine")));
    });
}

#[test]
fn only_the_corpus_of_fuzz_runs_is_cut_short() {
    in_project(|| {
        for parent in ["corpus", "fuzz/corpus"] {
            write(&format!("../{parent}/patient/{:040}", 0), binary("heal"));
        }

        let simulation = simulation();
        let test = modelfuzz::test(&simulation).time(Duration::from_nanos(1));
        let text = (test.try_run()).map_or_else(|it| it.to_string(), |it| it.to_string());
        assert!(text.contains("replayed 1 schedule in ../corpus"), "{text}");
        assert!(text.contains("0 of 1 schedule in ../fuzz/corpus"), "{text}");
    });
}

#[test]
fn a_corpus_in_the_wrong_place_makes_the_verdict_unknown() {
    in_project(|| {
        let simulation = Simulation::new("kv-store", |_| Patient::default())
            .max_choices(40)
            .waive("activity", "The nodes are independent.");
        let name = format!("0001-{:032}", 0);
        for directory in ["../corpus/kv-store", "../corpus/kv-store-2"] {
            write(&format!("{directory}/{name}"), binary("heal"));
        }
        assert_eq!(run(&simulation, 0).unwrap().corpus, 1);

        for directory in [
            "../corpus/kv_store",
            "../corpus/KvStore",
            "../corpora/kv-store",
            "../corpus",
            "corpus/kv-store",
            "tests/corpus/kv-store",
        ] {
            let path = format!("{directory}/{name}");
            write(&path, binary("heal"));
            let text = unknown(&simulation);
            assert!(
                text.contains(&format!("not replayed {directory}")),
                "{text}"
            );
            fs::remove_file(path).unwrap();
        }

        write("../corpus/notes.txt", "These are the corpora.");
        assert_eq!(run(&simulation, 0).unwrap().corpus, 1);
        write("../corpus/stall.txt", "timeout n1");
        assert!(unknown(&simulation).contains("not replayed ../corpus/stall.txt"));
    });
}
