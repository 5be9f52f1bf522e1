//! Compares the files of Go programs in modelfuzz with those of this machine. The test is skipped
//! if Go is not installed.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use std::fs;
use std::path::Path;
use std::process::Command;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, NodeRef};
use modelfuzz_adapter::trace::Value;
use modelfuzz_go::Program;

/// The number of random programs.
const SEEDS: usize = 10;

/// Runs a command of Go in the folder of the program, and returns its output. Returns `None` if Go
/// is not installed.
fn go(arguments: &[&str], environment: &[(&str, &str)]) -> Option<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/files");
    let output = modelfuzz_testkit::go()
        .args(arguments)
        .envs(environment.iter().copied())
        .current_dir(folder)
        .output()
        .ok()?;
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    Some(String::from_utf8(output.stdout).unwrap())
}

#[test]
fn files_behave_as_on_this_machine() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let program = folder.join("files.wasm");
    let native = folder.join("files");
    let wasm = [("GOOS", "wasip1"), ("GOARCH", "wasm")];
    let build = [
        "build",
        "-buildmode=c-shared",
        "-ldflags=-checklinkname=0",
        "-o",
        program.to_str().unwrap(),
        ".",
    ];
    if go(&build, &wasm).is_none() {
        return modelfuzz_testkit::skip("Go is not installed");
    }
    go(&["build", "-o", native.to_str().unwrap(), "."], &[]);

    // SAFETY: only the tests write to this folder.
    let program = unsafe { Program::load(&fs::read(program).unwrap(), folder) }.unwrap();
    let mut system = modelfuzz_go::cluster(&program, 1, &[]).unwrap();
    let mut trace = Vec::new();
    system.reset(&mut trace);

    for seed in 1..=SEEDS {
        let files = tempfile::tempdir_in(folder).unwrap();
        let output = Command::new(&native)
            .arg(files.path())
            .arg(seed.to_string())
            .output()
            .unwrap();
        assert!(output.status.success() && !output.stdout.is_empty());

        trace.clear();
        let node = NodeRef::to(NodeId(0));
        system.apply(Choice::Write { node, count: 1 }, &mut trace);
        // Events appear when the writes before them are durable.
        system.apply(Choice::Tick { node, count: 1 }, &mut trace);
        system.check().unwrap();

        let found = trace.iter().map(|event| match event.field("text") {
            Some(Value::Str(text)) => text,
            _ => "",
        });
        let expected = String::from_utf8(output.stdout).unwrap();
        for (number, (found, expected)) in found.zip(expected.lines()).enumerate() {
            assert_eq!(found, expected, "seed {seed}, call {number}");
        }
        assert_eq!(trace.len(), expected.lines().count());
    }
}
