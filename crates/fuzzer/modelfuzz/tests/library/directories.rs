//! Sans-I/O nodes with real files. The tests of async nodes cover the disk model itself.

#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::time::UNIX_EPOCH;

use modelfuzz::{
    AdapterError, ApiSpec, Context, Node, NodeId, Operation, Request, Simulation, Summary,
    TestError,
};

struct Counter {
    file: File,
    syncs: bool,
}

impl Node for Counter {
    type Message = ();

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let length = self.file.metadata().unwrap().len();
        self.file.write_all_at(b"x", length).unwrap();
        if self.syncs {
            self.file.sync_data().unwrap();
        }
        cx.succeed(request.number(), length + 1);
        Ok(())
    }
}

fn counter(syncs: bool) -> Simulation<Counter> {
    let start = move |cx: &mut Context<'_, Counter>| {
        let path = cx.directory().join("count");
        let file = File::options()
            .append(true)
            .create(true)
            .open(path)
            .unwrap();
        Counter { file, syncs }
    };

    Simulation::new("counter", start)
        .operation(Operation::new("increment"))
        .api(ApiSpec::built_in("Counter"))
        .nodes(1)
        .max_choices(30)
}

fn search(simulation: &Simulation<Counter>) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().unwrap();
    modelfuzz::test(simulation)
        .failures(directory.path())
        .runs(200)
        .try_run()
}

#[test]
fn a_missing_sync_is_found() {
    modelfuzz::test(&counter(false).directories()).expect_failure("linearizability");
    search(&counter(true).directories()).unwrap();
}

#[test]
fn a_directory_needs_the_right_setup() {
    for (simulation, expected) in [
        (counter(true), "call `.directories()`"),
        (
            counter(true).directories().reuse_thread(),
            "remove `.reuse_thread()`",
        ),
    ] {
        let error = search(&simulation).unwrap_err();
        assert!(
            matches!(&error, TestError::Setup(text) if text.contains(expected)),
            "{error}"
        );
    }
}

#[test]
fn a_run_says_that_an_oracle_rules_out_power_failures_during_syncs() {
    let simulation = counter(true)
        .directories()
        .observe(&["leader"], |_, _| Ok(()));
    let text = search(&simulation).unwrap_err().to_string();
    assert!(text.contains("`crash-at` was not checked"), "{text}");
}

#[test]
fn a_node_sees_the_start_date() {
    let simulation = Simulation::<Counter>::new("date", |_| panic!("{:?}", UNIX_EPOCH.elapsed()));
    let error = search(&simulation.start_date("2030-01-31"))
        .unwrap_err()
        .to_string();
    assert!(error.contains("Ok(1896048000s)"), "{error}");
}

#[test]
fn waiting_for_a_timeout_is_a_setup_error() {
    let simulation = Simulation::<Counter>::new("wait", |_| {
        let (_sender, receiver) = std::sync::mpsc::channel();
        receiver
            .recv_timeout(std::time::Duration::from_millis(1))
            .unwrap()
    });
    let error = search(&simulation).unwrap_err().to_string();
    assert!(
        error.contains("waits for a timeout outside a tokio runtime"),
        "{error}"
    );
}
