//! Tests connections between Go programs. The test is skipped if Go is not installed.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use std::fs;
use std::path::Path;

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::schedule::Choice;
use modelfuzz_go::Program;

/// Applies choices, then delivers all messages. Returns the names of all events.
fn events(system: &mut dyn System, choices: &[&str]) -> Vec<String> {
    let mut trace = Vec::new();
    for choice in choices {
        system.apply(choice.parse().unwrap(), &mut trace);
    }

    let deliver: [Choice; 2] =
        ["deliver n1->n2 8", "deliver n2->n1 8"].map(|choice| choice.parse().unwrap());
    while !system.pending().is_empty() {
        for choice in deliver {
            system.apply(choice, &mut trace);
        }
    }

    system.check().unwrap();
    trace
        .into_iter()
        .map(|event| event.name.into_owned())
        .collect()
}

#[test]
fn connections_transfer_everything_or_break() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let file = folder.join("connections.wasm");
    let mut go = modelfuzz_testkit::go();
    go.args([
        "build",
        "-buildmode=c-shared",
        "-ldflags=-checklinkname=0",
        "-o",
    ])
    .arg(&file)
    .arg(".");
    go.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/connections"));
    let Ok(output) = go.env("GOOS", "wasip1").env("GOARCH", "wasm").output() else {
        return modelfuzz_testkit::skip("Go is not installed");
    };
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );

    // SAFETY: only the tests write to this folder.
    let program = unsafe { Program::load(&fs::read(file).unwrap(), folder) }.unwrap();
    let mut system = modelfuzz_go::cluster(&program, 2, &[]).unwrap();
    let system = &mut *system;
    system.reset(&mut Vec::new());
    assert_eq!(events(system, &["write n1"]), ["complete"]);

    // No server listens on this port.
    assert_eq!(events(system, &["write n1"]), ["reset"]);

    // The first message opens the connection.
    assert_eq!(
        events(system, &["write n1", "deliver n1->n2", "drop n1->n2"]),
        ["DropMessage", "reset"]
    );

    // The server restarts after it accepted the connection.
    let restart = [
        "write n1",
        "write n1",
        "deliver n1->n2",
        "crash n2 keep",
        "restart n2",
    ];
    assert_eq!(events(system, &restart), ["Crash", "reset", "reset"]);

    // The nodes are servers, so a tick delivers all messages.
    for write in ["write n1", "write n2"] {
        let mut trace = Vec::new();
        system.reset(&mut trace);
        for choice in [write, "tick n1"] {
            system.apply(choice.parse().unwrap(), &mut trace);
        }
        assert!(
            matches!(&trace[..], [event] if event.name == "complete"),
            "{trace:?}"
        );
    }

    // The other server restarts before the client has read the data.
    let mut system =
        modelfuzz_go::cluster(&program, 2, &[("reads".to_owned(), "never".to_owned())]).unwrap();
    system.reset(&mut Vec::new());
    assert_eq!(events(&mut *system, &["write n1"]), [""; 0]);
    assert_eq!(
        events(&mut *system, &["crash n2 keep", "restart n2"]),
        ["Crash"]
    );

    let sends = modelfuzz_go::cluster(&program, 2, &[("sends".to_owned(), "to itself".to_owned())])
        .err()
        .unwrap();
    let expected =
        "panic: modelfuzz: node 0 cannot send to node 0: expected another node from 0 to 1\n";
    assert!(sends.to_string().starts_with(expected), "{sends}");

    let waits = modelfuzz_go::cluster(&program, 2, &[("waits".to_owned(), "1".to_owned())]).err();
    let expected = "the cluster is not ready after 1000 ticks: `Formed` returns false on n2\n\
                    latest output of a node:\nno leader";
    assert_eq!(waits.unwrap().to_string(), expected);

    // The connection breaks while the server has not read all data.
    let mut ends =
        modelfuzz_go::cluster(&program, 2, &[("ends".to_owned(), "1".to_owned())]).unwrap();
    ends.reset(&mut Vec::new());
    assert_eq!(events(&mut *ends, &["write n1"]), ["wrong data"]);
    assert_eq!(
        events(&mut *ends, &["crash n1 keep", "restart n1"]),
        ["Crash"]
    );

    // A program that ends is a failure of an execution, although modelfuzz also sends a request
    // before the first one.
    let mut ends =
        modelfuzz_go::cluster(&program, 2, &[("panics".to_owned(), "1".to_owned())]).unwrap();
    for _ in 0..2 {
        ends.reset(&mut Vec::new());
        assert_eq!(ends.check(), Ok(()));
        ends.apply("write n1".parse().unwrap(), &mut Vec::new());
        assert!(
            ends.check()
                .unwrap_err()
                .message()
                .starts_with("panic: node panics\n")
        );
    }
}
