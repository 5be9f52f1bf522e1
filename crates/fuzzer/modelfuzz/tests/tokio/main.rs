//! Tests of async nodes.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic, too")]

mod blocking;
mod channels;
mod exchanges;
mod files;
mod machine;
mod operations;
mod service;
mod slow_sync;
mod sockets;
mod state;
mod statics;
mod switches;
mod tasks;
mod tcp_failures;
mod threads;

use std::fmt::Display;

use modelfuzz::tokio::{Host, Tokio};
use modelfuzz::{Event, NodeId, Simulation, Summary, TestError};
use modelfuzz_core::Target;
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::runner::Runner;

const N1: NodeId = NodeId(0);
const N2: NodeId = NodeId(1);

/// Returns a simulation in which each of two nodes runs one task.
fn pair<T: 'static>(task: impl AsyncFn(Host) -> T + Copy + 'static) -> Simulation<Tokio<()>> {
    let start = async move |host| {
        tokio::task::spawn_local(async move { task(host).await });
        Ok(())
    };
    Simulation::tokio("pair", start).nodes(2).max_choices(40)
}

/// Adds a line to the result of [`replay`].
fn say(host: &Host, text: impl Display) {
    host.emit(Event::new(format!("{}: {text}", host.id())));
}

/// Runs choices without a stable phase. Returns the lines from [`say`], followed by any failure
/// signature.
fn replay<T>(simulation: &Simulation<T>, choices: &str) -> Vec<String> {
    let mut runner = Runner::new(simulation, &simulation.defaults()).unwrap();
    let format = runner.execution().text_format();
    let schedule = format.parse(&choices.replace("; ", "\n")).unwrap();

    let mut lines = Lines(Vec::new());
    let failure = runner.run_with(Default::default(), |execution| {
        execution.begin_with(&schedule.0, &mut lines)
    });

    let signature = failure
        .unwrap()
        .map(|failure| failure.signature.to_string());
    lines.0.extend(signature);
    lines.0
}

fn search<T>(simulation: &Simulation<T>, runs: u64) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().unwrap();
    let test = modelfuzz::test(simulation).failures(directory.path());
    test.runs(runs).try_run()
}

fn setup_error<T>(simulation: &Simulation<T>) -> String {
    match search(simulation, 20) {
        Err(TestError::Setup(error)) => error,
        other => panic!("expected an error of the setup: {other:?}"),
    }
}

struct Lines(Vec<String>);

impl Observer for Lines {
    fn event(&mut self, event: &Event) {
        if event.name.contains(": ") {
            self.0.push(event.name.to_string());
        }
    }
}
