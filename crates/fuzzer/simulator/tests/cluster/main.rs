//! Tests of the simulated cluster with a small system.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

mod state_reports;
mod toy;

use std::fmt::Write;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Operation, Operations};
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, Rng, Schedule};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Event, Trace};
use modelfuzz_engine::scheduler::Random;
use modelfuzz_simulator::Cluster;
use proptest::prelude::*;
use toy::Toy;

type Ticking = Cluster<Toy<true>>;

#[test]
fn choices_have_the_expected_events() {
    modelfuzz_testkit::check_stories("cluster", || {
        let mut cluster: Option<Ticking> = None;
        move |input| match input.lines().find_map(|line| line.strip_prefix("cluster ")) {
            Some(nodes) => start(&mut cluster, nodes.parse().unwrap()),
            None => apply(cluster.as_mut().unwrap(), input),
        }
    });
}

fn operations() -> Operations {
    Operations::new([Operation::write(), Operation::read()]).unwrap()
}

fn ticking(nodes: u8) -> Result<Ticking, modelfuzz_core::TargetError> {
    let mut cluster = Cluster::new(nodes, Rc::new(Toy::start), Default::default())?;
    cluster.reset(&mut Trace::new());
    Ok(cluster)
}

fn start(cluster: &mut Option<Ticking>, nodes: u8) -> String {
    let mut trace = Trace::new();
    match ticking(nodes) {
        Ok(new) => cluster
            .insert(new.with_operations(operations()))
            .reset(&mut trace),
        Err(message) => return format!("error: {message}\n"),
    }

    lines(&trace)
}

fn apply(cluster: &mut Ticking, schedule: &str) -> String {
    let mut output = String::new();
    let format = TextFormat::from(operations());
    for choice in format.parse(schedule).unwrap().0 {
        let mut trace = Trace::new();
        match cluster.apply(choice, &mut trace) {
            Applied::Done(done) => writeln!(output, "{}", format.show(done)).unwrap(),
            Applied::Skipped => writeln!(output, "{}: skipped", format.show(choice)).unwrap(),
        }
        output += &lines(&trace);
    }

    output
}

fn lines(trace: &[Event]) -> String {
    trace.iter().map(|event| format!("  {event}\n")).collect()
}

/// Runs choices. Returns the events and the applied choices.
fn run<S: System>(system: &mut S, choices: &[Choice]) -> (Trace, Vec<Choice>) {
    let mut trace = Trace::new();
    system.reset(&mut trace);

    let mut done = Vec::new();
    for choice in choices {
        let before = trace.len();
        match system.apply(*choice, &mut trace) {
            Applied::Done(choice) => done.push(choice),
            Applied::Skipped => assert_eq!(trace.len(), before, "a skipped choice has events"),
        }
    }

    (trace, done)
}

proptest! {
    #[test]
    fn equal_choices_have_equal_events(
        nodes in 1u8..=16,
        first in proptest::collection::vec(any::<u8>(), 0..1200),
        second in proptest::collection::vec(any::<u8>(), 0..1200),
    ) {
        let [first, second] = [first, second].map(|bytes| Schedule::from_bytes(&bytes, usize::MAX).0);

        let mut used = ticking(nodes).unwrap().with_operations(operations());
        let first_run = run(&mut used, &first);
        let second_run = run(&mut used, &second);

        let mut new = ticking(nodes).unwrap().with_operations(operations());
        prop_assert_eq!(run(&mut new, &second), second_run);
        prop_assert_eq!(run(&mut used, &first), first_run);
    }

    #[test]
    fn applied_choices_have_the_same_events_when_they_run_again(
        nodes in 1u8..=16,
        bytes in proptest::collection::vec(any::<u8>(), 0..1200),
    ) {
        let mut cluster = ticking(nodes).unwrap().with_operations(operations());
        let (trace, done) = run(&mut cluster, &Schedule::from_bytes(&bytes, usize::MAX).0);

        prop_assert_eq!(run(&mut cluster, &done), (trace, done.clone()));
        prop_assert_eq!(Schedule::from_bytes(&Schedule(done.clone()).to_bytes(), usize::MAX).0, done);
    }
}

#[test]
fn most_random_choices_have_an_effect() {
    let mut cluster = ticking(3).unwrap().with_operations(operations());
    let schedule = Random::choices().schedule(&mut Rng::new(1), 30_000);
    let (trace, done) = run(&mut cluster, &schedule.0);

    let count = |name| trace.iter().filter(|event| event.name == name).count();
    assert!(
        done.len() > 24_000,
        "{} of 30,000 choices had an effect",
        done.len()
    );

    for name in [
        "Receive",
        "DropMessage",
        "DuplicateMessage",
        "Crash",
        "Restart",
        "Write",
        "Read",
        "Synced",
    ] {
        assert!(count(name) > 300, "{name} happened {} times", count(name));
    }
}

#[test]
fn systems_without_ticks_skip_them() {
    let mut cluster: Cluster<Toy<false>> = Cluster::new(3, Rc::new(Toy::start), Default::default())
        .unwrap()
        .with_operations(operations());
    cluster.reset(&mut Trace::new());
    let mut trace = Trace::new();

    assert_eq!(
        cluster.apply("tick n1 3".parse().unwrap(), &mut trace),
        Applied::Skipped
    );
    assert_eq!(trace, []);
}

#[test]
fn invalid_counts_are_replaced_by_valid_ones() {
    let mut cluster = ticking(2).unwrap();
    let node = modelfuzz_core::schedule::NodeRef(0);

    for (count, expected) in [(0, 1), (200, 8)] {
        let applied = cluster.apply(Choice::Tick { node, count }, &mut Trace::new());
        assert_eq!(
            applied,
            Applied::Done(Choice::Tick {
                node,
                count: expected
            })
        );
    }
}

#[test]
fn nodes_that_are_down_do_not_exist() {
    let mut cluster = ticking(2).unwrap();
    assert!(cluster.node(NodeId(1)).is_some() && cluster.node(NodeId(2)).is_none());

    cluster.apply("crash n2 lose".parse().unwrap(), &mut Trace::new());
    assert!(cluster.node(NodeId(1)).is_none());
}

#[test]
fn clusters_have_one_to_sixteen_nodes() {
    for nodes in [0, 17, 255] {
        let error = ticking(nodes).err().unwrap();
        assert_eq!(
            error.to_string(),
            format!("invalid number of nodes {nodes}: expected 1 to 16")
        );
    }

    assert!((1..=16).all(|nodes| ticking(nodes).unwrap().nodes() == nodes));
}
