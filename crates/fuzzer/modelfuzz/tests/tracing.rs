//! Nodes that emit their events through the `tracing` crate.

use std::panic::{AssertUnwindSafe, catch_unwind};

use modelfuzz::{
    Context, Event, Node, NodeId, Schedule, Simulation, SpecFiles, TestError, Unsynced,
};
use modelfuzz_core::Target;
use modelfuzz_core::system::System;
use serde_json::json;
use tracing::info;
use tracing::level_filters::{LevelFilter, STATIC_MAX_LEVEL};

const SPEC: &str = r"---- MODULE Roles ----
CONSTANTS Node, Leader, None
VARIABLE last
Init == last = None
Elect(server, role, vote) ==
  server \in Node /\ role = Leader /\ vote.from \in Node /\ vote.old = None /\ last' = server
Next == UNCHANGED last
====";

const CONFIG: &str = "CONSTANTS Node = {n1} Leader = Leader None = None INIT Init NEXT Next";

/// The code that a node runs on a timeout.
type Script = fn(&mut Context<'_, Logger>);

struct Logger(Script);

impl Logger {
    fn start(script: &Script, _: &mut Context<'_, Self>) -> Self {
        info!(target: "spec", "Start");
        Logger(*script)
    }
}

impl Node for Logger {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        self.0(cx);
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn crash(self, _: Unsynced, _: &mut Context<'_, Self>) {}
}

impl Drop for Logger {
    fn drop(&mut self) {
        info!(target: "spec", "Stop");
    }
}

fn simulation(target: &str, script: Script) -> Simulation<Logger> {
    Simulation::new("logger", move |cx| Logger::start(&script, cx))
        .nodes(1)
        .events_from_tracing(target)
}

fn with_spec(target: &str, script: Script) -> Simulation<Logger> {
    let files = SpecFiles::new([("Roles.tla", SPEC)], "Roles.tla", ("Roles.cfg", CONFIG));
    simulation(target, script)
        .spec(files)
        .ignore_events(&["Start", "Stop", "Crash"])
}

/// Returns whether the events were compiled out, and if so checks the resulting error.
///
/// The `openraft` target compiles them out of every workspace-wide build, so `.ci/daily` runs
/// these tests separately.
fn lacks_events() -> bool {
    if STATIC_MAX_LEVEL == LevelFilter::TRACE {
        return false;
    }

    let result = modelfuzz::test(&simulation("spec", |_| ())).try_run();
    assert!(matches!(result, Err(TestError::Setup(text)) if text.contains("max_level_off")));
    true
}

fn start(script: Script) -> Box<dyn System> {
    let simulation = simulation("spec", script);
    simulation
        .system(&simulation.defaults())
        .expect("the options are valid")
}

fn events(system: &mut dyn System, schedule: &str) -> Vec<String> {
    let mut trace = Vec::new();
    system.reset(&mut trace);
    for choice in schedule
        .parse::<Schedule>()
        .expect("the schedule is valid")
        .0
    {
        system.apply(choice, &mut trace);
    }
    trace.iter().map(Event::to_string).collect()
}

#[test]
fn events_of_the_target_keep_their_order() {
    if lacks_events() {
        return;
    }

    let mut system = start(|cx| {
        info!(target: "spec", term = 2, ok = true, log = ?[1, 2], "First");
        info!("Ordinary");
        cx.emit(Event::new("Second"));
        tracing::trace!(target: "spec", event = "Third", i = "n2", key = %"n02");
    });

    assert_eq!(
        events(&mut *system, "timeout n1\ncrash n1 lose"),
        [
            "Start(i = n1)",
            "First(i = n1, term = 2, ok = TRUE, log = <<1, 2>>)",
            "Second()",
            "Third(i = n2, key = \"n02\")",
            "Stop(i = n1)",
            "Crash(i = n1, kept = FALSE)",
        ]
    );
}

#[test]
fn the_spec_checks_the_events() {
    fn elect(role: &str) {
        let vote = json!({"from": "n1", "old": null});
        info!(target: "spec", role, %vote, "Elect");
    }
    if lacks_events() {
        return;
    }

    modelfuzz::test(&with_spec("spec", |_| elect("Leader")))
        .runs(10)
        .run();
    modelfuzz::test(&with_spec("spec", |_| elect("None")))
        .expect_failure("Elect needs role = Leader");

    let misspelled = with_spec("specs", |_| elect("None"));
    let result = modelfuzz::test(&misspelled).runs(10).try_run();
    assert!(matches!(result, Err(TestError::Unknown(text)) if text.contains("`conformance/step`")));
}

#[test]
fn other_threads_neither_add_nor_disable_events() {
    fn log() {
        info!(target: "spec", "Step");
    }
    if lacks_events() {
        return;
    }

    let mut system = start(|_| log());
    std::thread::scope(|scope| _ = scope.spawn(log));

    assert_eq!(
        events(&mut *system, "timeout n1"),
        ["Start(i = n1)", "Step(i = n1)"]
    );
    assert!(!tracing::enabled!(target: "spec", tracing::Level::INFO));
}

#[test]
fn a_panic_leaves_no_events_for_the_next_execution() {
    if lacks_events() {
        return;
    }

    let mut system = start(|_| {
        info!(target: "spec", "Step");
        panic!("a bug");
    });
    catch_unwind(AssertUnwindSafe(|| events(&mut *system, "timeout n1"))).unwrap_err();

    assert_eq!(events(&mut *system, ""), ["Start(i = n1)"]);
}

#[test]
#[cfg(feature = "tokio")]
fn a_blocking_task_can_emit_events() {
    if lacks_events() {
        return;
    }

    let mut system = start(|_| {
        let runtime = modelfuzz::tokio::Runtime::new().unwrap();
        runtime.run(async { tokio::task::spawn_blocking(|| info!(target: "spec", "Flush")).await });
    });
    assert!(events(&mut *system, "timeout n1")[1].starts_with("Flush"));
}
