//! Tests that run the Go program in the `program` directory. They are skipped if Go is not
//! installed.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use std::fs;
use std::path::Path;
use std::sync::OnceLock;

use modelfuzz_conformance::Model;
use modelfuzz_core::assertion::{Assertion, Claim};
use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{Options, SpecFiles, TargetError};
use modelfuzz_go::Program;
use modelfuzz_mismatch::Mismatches;
use modelfuzz_simulator::Faults;
use modelfuzz_simulator::foreign::ForeignCode;

/// The operations that the program declares.
static OPERATIONS: OnceLock<Operations> = OnceLock::new();

/// Builds the program. Returns `None` if Go is not installed.
fn build(directory: &Path) -> Option<Vec<u8>> {
    let file = directory.join("program.wasm");
    let output = std::process::Command::new("go")
        .args(["build", "-buildmode=c-shared", "-ldflags=-checklinkname=0"])
        .arg("-o")
        .arg(&file)
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/program"))
        .envs([("GOOS", "wasip1"), ("GOARCH", "wasm")])
        .output()
        .ok()?;

    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    Some(fs::read(file).unwrap())
}

/// Starts two nodes with the named test behaviour. Returns `None` if Go is not installed.
fn cluster(test: &str) -> Option<Result<Box<dyn System>, TargetError>> {
    static WASM: OnceLock<Option<Vec<u8>>> = OnceLock::new();

    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let Some(wasm) = WASM.get_or_init(|| build(directory)) else {
        modelfuzz_testkit::skip("Go is not installed");
        return None;
    };

    // SAFETY: only the tests write to this directory.
    let program = unsafe { Program::load(wasm, directory) }.unwrap();
    OPERATIONS.get_or_init(|| program.declaration().unwrap().operations());

    let mut options = Options::default();
    options.nodes = 2;
    options.extra = [("test".to_owned(), test.to_owned())].into();
    Some(program.start(&options))
}

/// Applies choices that must have an effect, and returns their events.
fn apply(system: &mut dyn System, choices: &[&str]) -> Trace {
    let format = TextFormat {
        faults: Faults::foreign_table(),
        ..TextFormat::from(OPERATIONS.get().unwrap().clone())
    };

    let mut trace = Vec::new();
    for choice in choices {
        let applied = system.apply(format.parse(choice).unwrap().0[0], &mut trace);
        assert_ne!(applied, Applied::Skipped, "{choice}");
    }
    trace
}

#[test]
fn a_node_cannot_send_to_itself() {
    let Some(system) = cluster("sends to itself") else {
        return;
    };

    let error = system.err().unwrap().to_string();
    let expected =
        "panic: modelfuzz: node 0 cannot send to node 0: expected another node from 0 to 1\n";
    assert!(error.starts_with(expected), "{error}");
}

#[test]
fn a_panic_fails_every_execution() {
    let Some(system) = cluster("panics") else {
        return;
    };
    let system = &mut *system.unwrap();

    for _ in 0..2 {
        system.reset(&mut Vec::new());
        assert_eq!(system.check(), Ok(()));

        apply(system, &["call n1 write"]);
        let error = system.check().unwrap_err();
        let message = error.message();
        assert!(message.starts_with("panic: node panics\n"), "{message}");
        assert!(message.ends_with("output before:\nlast words"), "{message}");
    }
}

#[test]
fn each_assertion_outcome_is_reported_once() {
    let Some(system) = cluster("asserts") else {
        return;
    };
    let system = &mut *system.unwrap();

    let expected = [
        (Claim::Always, "small", true),
        (Claim::Always, "small", false),
        (Claim::Sometimes, "rare", false),
        (Claim::Unreachable, "reached", false),
    ];
    let expected = expected.map(|(claim, name, holds)| Assertion {
        claim,
        name: name.into(),
        holds: Some(holds),
    });

    for _ in 0..2 {
        system.reset(&mut Vec::new());
        let events = apply(system, &["call n1 write", "call n1 write"]);
        let found = Vec::from_iter(events.iter().filter_map(Assertion::from_event));
        assert_eq!(found, expected);
    }
}

#[test]
fn a_program_has_no_files() {
    let Some(system) = cluster("creates a file") else {
        return;
    };
    let system = &mut *system.unwrap();
    system.reset(&mut Vec::new());

    let expected = Event::new("Create").with("failed", Value::Bool(true));
    assert_eq!(apply(system, &["call n1 write"])[1..], [expected]);
}

#[test]
fn a_snapshot_preserves_the_memory_size() {
    let Some(system) = cluster("grows") else {
        return;
    };
    let system = &mut *system.unwrap();
    system.reset(&mut Vec::new());

    let restart_and_grow = ["crash n1 keep", "restart n1", "call n1 write"];
    apply(system, &restart_and_grow);
    apply(system, &["call n1 write", "call n1 write"]);
    assert!(system.save_snapshot());

    // The same machine now runs with a smaller memory.
    apply(system, &restart_and_grow);

    system.restore_snapshot();
    apply(system, &["call n1 read"]);
    assert_eq!(system.check(), Ok(()));
}

const PUT: &str = "call 7 n1 put key=key2 to=n2 force=TRUE";

#[test]
fn a_program_receives_calls_and_reports_their_outcomes() {
    let Some(system) = cluster("") else {
        return;
    };
    let system = &mut *system.unwrap();
    system.reset(&mut Vec::new());

    let watch = "call n2 watch from=@7 until=@7";
    let trace = apply(system, &[PUT, "call n1 refuse", watch, "timeout n2"]);

    // The result of `put` waits for the disk, which is synced before the next call.
    let expected = [
        r#"Called(call = 7, operation = "put", node = n1, key = "key2", value = 7, to = n2, force = TRUE)"#,
        r#"Returned(call = 7, result = [revision |-> -7, next |-> Nil, seen |-> <<"key2", n2, TRUE>>])"#,
        r#"Called(call = 1, operation = "refuse", node = n1)"#,
        r#"Failed(call = 1, error = "refused")"#,
        r#"Called(call = 2, operation = "watch", node = n2, from = -7, until = Nil)"#,
        r#"Streamed(call = 2, item = <<-7, TRUE>>)"#,
        r#"Unknown(call = 2, error = "late")"#,
    ];
    assert_eq!(
        Vec::from_iter(trace.iter().map(Event::to_string)),
        expected.map(|event| format!("observe {event}"))
    );
}

#[test]
fn adapter_mistakes_are_setup_errors() {
    let Some(system) = cluster("lacks Handle") else {
        return;
    };
    let error = system.err().unwrap().to_string();
    assert!(
        error.starts_with("the adapter declares operations, but "),
        "{error}"
    );

    for (test, expected) in [
        (
            "wrong type",
            r#"`key` of `put` with Call.Int, but its value is "key2""#,
        ),
        (
            "wrong name",
            "`kye` of `put`, but the operation has only key, value, to, force",
        ),
    ] {
        let system = &mut *cluster(test).unwrap().unwrap();
        system.reset(&mut Vec::new());
        assert_eq!(system.setup_error(), None);

        apply(system, &[PUT]);
        let expected = format!("the adapter reads the argument {expected}");
        assert_eq!(system.setup_error(), Some(expected));
    }
}

/// Applies choices, and returns the events that the program itself has named.
fn own_events(system: &mut dyn System, choices: &[&str]) -> Vec<String> {
    let events = apply(system, choices);
    let texts = events.iter().map(Event::to_string);
    texts
        .filter(|text| !text.starts_with("observe") && !text.starts_with("Crash"))
        .collect()
}

/// Two goroutines are each blocked on the first of their two writes.
const BLOCKED: [&str; 3] = ["slow-disk n1 8", "call n1 write", "call n1 write"];

#[test]
fn a_slow_disk_blocks_only_the_goroutine_that_writes() {
    let Some(system) = cluster("writes in goroutines") else {
        return;
    };
    let system = &mut *system.unwrap();
    system.reset(&mut Vec::new());
    assert!(own_events(system, &BLOCKED).is_empty());

    // The second message was sent during the first write, and arrives without completing it.
    let choices = ["deliver n1->n2 1", "deliver n1->n2 1", "tick n1 1"];
    assert!(own_events(system, &choices).is_empty());
    assert!(system.save_snapshot());

    for _ in 0..2 {
        assert_eq!(own_events(system, &["timeout n1"]), ["First(of = 1)"]);
        assert_eq!(
            own_events(system, &["heal", "tick n1 1"]),
            ["First(of = 2)", "Second(of = 1)", "Second(of = 2)"]
        );
        system.restore_snapshot();
    }
}

#[test]
fn a_crash_keeps_the_completed_writes() {
    let Some(system) = cluster("writes in goroutines") else {
        return;
    };
    let system = &mut *system.unwrap();

    let kept = ["First(of = 2)", "Second(of = 1)", "Restarted(records = 3)"];
    for (crash, expected) in [
        ("crash n1 lose", &["Restarted(records = 1)"][..]),
        ("crash n1 keep", &kept),
    ] {
        system.reset(&mut Vec::new());
        apply(system, &BLOCKED);
        apply(system, &["timeout n1"]);

        assert_eq!(own_events(system, &[crash, "restart n1"]), expected);
    }
}

#[test]
fn writes_that_have_returned_are_durable_before_the_next_input() {
    let Some(system) = cluster("writes in goroutines") else {
        return;
    };
    let system = &mut *system.unwrap();
    system.reset(&mut Vec::new());

    let choices = ["call n1 write", "slow-disk n1 8", "call n1 write"];
    assert_eq!(
        own_events(system, &choices),
        ["First(of = 1)", "Second(of = 1)"]
    );
    assert_eq!(
        own_events(system, &["crash n1 lose", "restart n1"]),
        ["Restarted(records = 2)"]
    );
}

#[test]
fn misusing_a_slow_disk_is_a_setup_error() {
    for (test, call, expected) in [
        ("", PUT, "the adapter waits for a slow disk in a method"),
        ("counts", "tick n1 1", "the adapter declares `disks slow`"),
    ] {
        let Some(system) = cluster(test) else {
            return;
        };
        let system = &mut *system.unwrap();
        system.reset(&mut Vec::new());

        apply(system, &["slow-disk n1 8", call]);
        let error = system.setup_error().unwrap();
        assert!(error.starts_with(expected), "{error}");
    }
}

const COUNT: &str = r"---- MODULE Count ----
EXTENDS Naturals
CONSTANT Node
VARIABLES count, msgs
Init == count = [i \in Node |-> 0] /\ msgs = {}
Add(i) == count' = [count EXCEPT ![i] = @ + 1] /\ msgs' = msgs \cup {count'[i]}
Next == \E i \in Node : Add(i)
====";

#[test]
fn the_state_is_compared_with_the_spec() {
    let config = ("Count.cfg", "CONSTANT Node = {n1, n2} INIT Init NEXT Next");
    let files = SpecFiles::new([("Count.tla", COUNT)], "Count.tla", config);
    let mut model = Model::load(&files, &[], &Options::default(), &Mismatches).unwrap();
    model.set_messages("msgs", &[]);

    for (test, expected) in [
        ("counts", None),
        (
            "forgets its count",
            Some("count differs from the spec after a restart"),
        ),
    ] {
        let Some(system) = cluster(test) else {
            return;
        };
        let system = &mut *system.unwrap();

        // The crash loses both writes of the second call.
        let mut trace = Vec::new();
        system.reset(&mut trace);
        trace.extend(apply(system, &["call n1 write", "call n1 write"]));
        trace.extend(apply(system, &["crash n1 lose", "restart n1"]));

        model.begin(&mut ()).unwrap();
        let mut events = trace.into_iter();
        let failure = events.find_map(|event| model.step(event, &mut ()).err());
        let detail = failure.map(|failure| failure.signature.detail);
        assert_eq!(detail.as_deref(), expected);
    }
}
