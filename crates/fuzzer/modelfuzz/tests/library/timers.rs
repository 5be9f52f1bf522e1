//! Tests for the simulated cluster's clock and timers.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::rc::Rc;
use std::time::Duration;

use modelfuzz::{
    AdapterError, Cluster, Context, Event, Node, NodeId, Operation, Persistent, Request,
    Simulation, Timer, Value,
};
use modelfuzz_core::Target;
use modelfuzz_core::system::System;
use modelfuzz_engine::execution::Execution;
use modelfuzz_report::{Explanation, Recording, Subject, html, text};

const HEARTBEAT: Duration = Duration::from_millis(100);
const PATIENCE: Duration = Duration::from_millis(250);

/// A failure detector: `n1` sends heartbeats, and the other nodes suspect it when they stop.
struct Detector {
    suspicion: Option<Timer>,
    /// The number of heartbeats since the last suspicion.
    heard: u32,
}

fn report(name: &'static str, cx: &mut Context<'_, Detector>) {
    cx.emit(Event::new(name).with("ms", cx.now().as_millis()));
}

impl Detector {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut node = Detector {
            suspicion: None,
            heard: 0,
        };
        if cx.id() == NodeId(0) {
            cx.set_timer(HEARTBEAT, Self::beat);
        } else {
            node.watch(cx);
        }
        node
    }

    fn beat(&mut self, cx: &mut Context<'_, Self>) {
        report("Beat", cx);
        for peer in cx.peers() {
            cx.send(peer, ());
        }
        cx.set_timer(HEARTBEAT, Self::beat);
    }

    fn watch(&mut self, cx: &mut Context<'_, Self>) {
        if let Some(timer) = self.suspicion.take() {
            cx.cancel_timer(timer);
        }

        let deadline = cx.now() + PATIENCE;
        self.suspicion = Some(cx.set_timer(PATIENCE, move |node, cx| {
            assert!(cx.now() >= deadline, "the timer is early");
            report("Suspect", cx);
            node.heard = 0;
        }));
    }
}

impl Node for Detector {
    type Message = ();

    fn receive(&mut self, _: NodeId, (): (), cx: &mut Context<'_, Self>) {
        self.heard += 1;
        self.watch(cx);
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        report("NoTimer", cx);
    }

    fn describe((): &()) -> Value {
        Value::str("heartbeat")
    }
}

/// Returns the events of the nodes. The schedule runs twice, to show that a reset clears the clock.
fn events(choices: &[&str]) -> String {
    let mut cluster = Cluster::new(2, Rc::new(Detector::start), Default::default()).unwrap();
    let mut trace = Vec::new();
    for _ in 0..2 {
        trace.clear();
        cluster.reset(&mut trace);
        for choice in choices {
            cluster.apply(choice.parse().unwrap(), &mut trace);
        }
    }

    trace.retain(|event| event.name != "Crash");
    let events: Vec<String> = trace.iter().map(Event::to_string).collect();
    events.join(" ")
}

#[test]
fn both_reports_show_the_time_and_fold_the_stable_phase() {
    let simulation = Simulation::new("detector", Detector::start)
        .nodes(2)
        .after_healing("never", |_| false);
    let mut execution = Execution::new(&simulation, &simulation.defaults()).unwrap();

    let schedule = "timeout n1\ndeliver n1->n2 1".parse().unwrap();
    let mut recording = Recording::new(2, execution.text_format());
    let failure = execution.run(&schedule, &mut recording).err();
    let subject = Subject {
        nodes: 2,
        ..Subject::default()
    };
    let explanation = Explanation::new(subject, &schedule, recording, failure);

    let text = text(&explanation);
    for part in [
        "1. timeout n1 (time: 0.100 s)\n",
        "2. deliver n1->n2 1\n",
        "follows with 4000 choices, until 200.100 s;",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }

    let page = html(&explanation);
    assert!(page.len() < 50_000, "{} bytes", page.len());
    for part in [
        ">timeout n1 (time: 0.100 s)<",
        ">stable phase: timeout n1 (time: 0.200 s)<",
        "(3976 more choices;",
        "\"#step-4002\">in the stable phase<",
        "id=\"step-4002\"",
    ] {
        assert!(page.contains(part), "{part}: {page}");
    }
}

#[test]
fn a_timer_advances_the_shared_clock_and_can_be_late() {
    assert_eq!(
        events(&["timeout n1", "timeout n2", "timeout n1", "timeout n2"]),
        "Beat(ms = 100) Suspect(ms = 250) Beat(ms = 250) NoTimer(ms = 250)"
    );
}

#[test]
fn a_cancelled_timer_does_not_fire() {
    assert_eq!(
        events(&["timeout n1", "deliver n1->n2 1", "timeout n2"]),
        "Beat(ms = 100) Suspect(ms = 350)"
    );
}

#[test]
fn a_crash_cancels_timers_and_a_tick_passes_time() {
    let choices = ["crash n2 lose", "tick n1 3", "restart n2", "timeout n2"];
    assert_eq!(events(&choices), "Suspect(ms = 266)");
}

/// A suspicion resets the count, so the count only grows if timers fire on time and in order.
#[test]
fn timers_are_not_late_while_the_cluster_heals() {
    let simulation = Simulation::new("detector", Detector::start)
        .max_choices(30)
        .after_healing("n1 is trusted for long", |cluster| {
            cluster.running().skip(1).all(|node| node.heard >= 50)
        });

    let directory = tempfile::tempdir().unwrap();
    let test = modelfuzz::test(&simulation).failures(directory.path());
    test.runs(100).run();
}

/// A node that completes a write when its disk is synced. Only `n1` writes, and its timer is far in
/// the future.
struct Writer {
    is_writing: bool,
}

impl Writer {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut node = Writer { is_writing: false };
        node.poll(cx);
        node
    }

    fn poll(&mut self, cx: &mut Context<'_, Self>) {
        let delay = if cx.id() == NodeId(0) { 60_000 } else { 10 };
        cx.set_timer(Duration::from_millis(delay), Self::poll);
    }
}

impl Persistent for Writer {
    type Durable = ();
}

impl Node for Writer {
    type Message = ();

    fn call(&mut self, write: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        cx.succeed(write.number(), ());
        self.is_writing = true;
        cx.disk().write(());
        cx.emit(Event::new("Write"));
        Ok(())
    }

    fn synced(&mut self, _: &mut Context<'_, Self>) {
        self.is_writing = false;
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn describe((): &()) -> Value {
        Value::str("poll")
    }
}

#[test]
fn a_sync_does_not_wait_for_a_distant_timer() {
    let simulation = Simulation::new("writer", Writer::start)
        .waive("control/wipe", "Nothing reads the writes.")
        .waive("activity", "The nodes are independent.")
        .operation(Operation::write())
        .max_choices(5)
        .after_healing("all writes end", |cluster| {
            cluster.running().all(|node| !node.is_writing)
        });
    modelfuzz::test(&simulation).runs(100).run();
}

/// A node without timers that trusts each peer whose last heartbeat is less than a second old.
#[derive(Default)]
struct Watcher {
    heard: [Option<Duration>; 3],
    trusted: usize,
}

impl Watcher {
    fn start(_: &mut Context<'_, Self>) -> Self {
        Watcher::default()
    }
}

impl Node for Watcher {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        let ages = self.heard.iter().flatten().map(|time| cx.now() - *time);
        self.trusted = ages.filter(|age| *age < Duration::from_secs(1)).count();

        for peer in cx.peers() {
            cx.send(peer, ());
        }
    }

    fn receive(&mut self, from: NodeId, (): (), cx: &mut Context<'_, Self>) {
        self.heard[from.index()] = Some(cx.now());
    }

    fn describe((): &()) -> Value {
        Value::str("heartbeat")
    }
}

#[test]
fn the_clock_does_not_jump_while_the_cluster_heals() {
    let simulation = Simulation::new("watcher", Watcher::start)
        .max_choices(20)
        .after_healing("all nodes trust their peers", |cluster| {
            cluster.running().all(|node| node.trusted == 2)
        });
    modelfuzz::test(&simulation).runs(100).run();
}
