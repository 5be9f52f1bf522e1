//! Runs each command with its arguments and checks the output.

use std::fs;

mod arguments;
mod coverage;
mod minimize;
mod replay;
mod servers;
mod spec_coverage;
mod state;
mod totals;

use modelfuzz_core::schedule::{Choice, NodeRef, Schedule};

use super::toy::Toy;
use super::*;

const STILL_FAILS: &str = "still fails: the recorded failure occurs with the stored schedule\n";

/// Runs a command line. Returns the standard output, the standard error and the exit code.
fn run_line(line: &str) -> (String, String, Exit) {
    run_line_on(&Toy, line)
}

fn run_line_on(target: &dyn Target, line: &str) -> (String, String, Exit) {
    run_words(target, &Vec::from_iter(line.split_whitespace()))
}

fn run_words(target: &dyn Target, words: &[&str]) -> (String, String, Exit) {
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let arguments: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    let mut console = Console {
        out: &mut out,
        err: &mut err,
    };
    let exit = run(target, &arguments, &mut console).expect("the line starts with a command");

    (
        String::from_utf8(out).unwrap(),
        String::from_utf8(err).unwrap(),
        exit,
    )
}

/// A temporary directory for one test.
struct Directory(tempfile::TempDir);

impl Directory {
    fn new() -> Directory {
        Directory(tempfile::tempdir().unwrap())
    }

    fn path(&self) -> &std::path::Path {
        self.0.path()
    }

    fn file(&self, name: &str, bytes: &[u8]) -> String {
        let path = self.path().join(name);
        fs::write(&path, bytes).unwrap();
        path.to_str().unwrap().to_owned()
    }
}

/// Returns the bytes of a schedule with `count` writes to the first node.
fn writes(count: usize) -> Vec<u8> {
    Schedule(vec![Choice::calls(NodeRef(0), 1); count]).to_bytes()
}
