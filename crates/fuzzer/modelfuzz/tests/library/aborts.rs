//! A panic whose unwinding panics again, which Rust answers with an abort.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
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

#[test]
fn a_panic_that_aborts_its_job_is_minimised_too() {
    let (simulation, directory) = (simulation().reuse_thread(), tempdir().unwrap());
    let test = modelfuzz::test(&simulation).failures(directory.path());

    let text = test.try_run().unwrap_err().to_string();
    assert!(text.contains("crash: panic at aborts.rs:"), "{text}");
    assert!(text.contains("its schedule to length 3:"), "{text}");

    let stored = fs::read_to_string(&files(&directory)[0]).unwrap();
    assert!(stored.contains("too many sessions"), "{stored}");
}
