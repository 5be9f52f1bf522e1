//! A panic whose unwinding panics again, which Rust answers with an abort.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::process::Command;
use std::sync::Mutex;

use modelfuzz::{Context, Node, NodeId, Simulation};
use tempfile::tempdir;

use crate::files;

#[derive(Default)]
struct Sessions(Mutex<u32>);

/// Its destructor fails if a panic has poisoned the lock.
struct Session<'a>(&'a Mutex<u32>);

impl Drop for Session<'_> {
    fn drop(&mut self) {
        drop(self.0.lock().unwrap());
    }
}

impl Node for Sessions {
    type Message = ();

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        let _session = Session(&self.0);
        let mut open = self.0.lock().unwrap();
        *open += 1;
        assert!(*open < 3, "too many sessions");
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

fn simulation() -> Simulation<Sessions> {
    Simulation::new("sessions", |_| Sessions::default())
}

#[test]
fn the_first_panic_is_named_minimised_and_stored() {
    let (simulation, directory) = (simulation(), tempdir().unwrap());
    let run = || {
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.try_run().unwrap_err().to_string()
    };

    let text = run();
    assert!(text.contains("crash: panic at aborts.rs:"), "{text}");
    assert!(text.contains("too many sessions"), "{text}");
    assert!(text.contains("its schedule to length 3:"), "{text}");

    let text = run();
    assert!(text.starts_with("a stored schedule for"), "{text}");
    assert!(text.contains("too many sessions"), "{text}");
}

/// Names the directory of the process that aborts.
const DIRECTORY: &str = "ABORTING_TEST_DIRECTORY";

#[test]
#[expect(clippy::disallowed_methods, reason = "the test starts itself")]
fn a_process_that_must_abort_names_and_stores_its_failure_first() {
    if let Some(directory) = std::env::var_os(DIRECTORY) {
        let simulation = simulation().reuse_thread();
        return modelfuzz::test(&simulation).failures(directory).run();
    }

    let directory = tempdir().unwrap();
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", std::thread::current().name().unwrap()])
        .env(DIRECTORY, directory.path())
        .output()
        .unwrap();

    let text = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success(), "{text}");
    assert!(text.contains("crash: panic at aborts.rs:"), "{text}");

    let stored = fs::read_to_string(&files(&directory)[0]).unwrap();
    assert!(stored.contains("too many sessions"), "{stored}");
    assert!(stored.matches("\ntimeout ").count() >= 3, "{stored}");
}
