//! Schedules that choose the size of their cluster.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use std::fs;

use modelfuzz::{Cluster, Context, Node, NodeId, Simulation, SpecFiles, TestError};
use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::ReproFile;

/// A node that counts its timeouts up to two, and reports each.
struct Counter {
    id: NodeId,
    count: u64,
    is_idle: bool,
}

impl Counter {
    fn start(cx: &mut Context<'_, Counter>) -> Counter {
        Counter {
            id: cx.id(),
            count: 0,
            is_idle: false,
        }
    }
}

impl Node for Counter {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if !self.is_idle {
            self.count = 2.min(self.count + 1);
            cx.emit(modelfuzz::Event::new("Count").with("i", cx.id()));
        }
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

const MODULE: &str = r"---- MODULE M ----
CONSTANT Node
VARIABLE counted
Init == counted = {}
Count(i) == i \in Node /\ counted' = counted \cup {i}
Crash(i) == UNCHANGED counted
Restart(i) == UNCHANGED counted
Next == \E i \in Node : Count(i)
====";

/// Returns a simulation that fails once a node with at least this index has counted twice.
fn simulation(faulty: u8) -> Simulation<Counter> {
    simulation_of(faulty, Counter::start)
}

fn simulation_of(
    faulty: u8,
    start: fn(&mut Context<'_, Counter>) -> Counter,
) -> Simulation<Counter> {
    let config = ("M.cfg", "INIT Init NEXT Next CONSTANT Node = {n1, n2, n3}");
    Simulation::new("sizes", start)
        .waive("activity", "The nodes are independent.")
        .sizes([3, 5])
        .spec_from_options(move |options| {
            SpecFiles::new([("M.tla", MODULE)], "M.tla", config).with_nodes("Node", options.nodes)
        })
        .invariant("counts once", move |cluster: &Cluster<Counter>| {
            let mut nodes = cluster.running();
            nodes.all(|node| node.id.0 < faulty || node.count < 2)
        })
}

#[test]
fn a_schedule_has_its_own_size_unless_the_options_fix_one() {
    let fails = |simulation: &Simulation<Counter>, first: &str| {
        let schedule: Schedule = format!("{first}\ntimeout n5\ntimeout n5").parse().unwrap();
        let stored = Schedule::from_bytes(&schedule.to_bytes(), 10);
        let mut runner = Runner::new(simulation, &simulation.defaults()).unwrap();

        // The runner changes its size in both directions.
        let mut run = |schedule| runner.run(schedule, &mut ()).unwrap().is_some();
        let empty = Schedule::default();
        let results = [run(&stored), run(&empty), run(&stored)];
        assert!(!results[1] && results[0] == results[2]);
        results[0]
    };

    assert!(fails(&simulation(4), "configure nodes=5"));
    assert!(!fails(&simulation(4), "heal"));
    assert!(!fails(&simulation(4), "configure nodes=6"));
    assert!(!fails(&simulation(4).nodes(3), "configure nodes=5"));
}

#[test]
fn a_failure_that_needs_five_nodes_is_stored_with_them_and_replayed() {
    let directory = tempfile::tempdir().unwrap();
    let run = |simulation: Simulation<Counter>, runs| {
        let test = modelfuzz::test(&simulation).runs(runs);
        test.failures(directory.path()).try_run()
    };

    assert!(matches!(
        run(simulation(4), 50),
        Err(TestError::Failure { .. })
    ));
    let mut files = fs::read_dir(directory.path())
        .unwrap()
        .map(|it| it.unwrap().path());
    let stored = files
        .find(|it| it.extension().is_some_and(|it| it == "txt"))
        .unwrap();
    let text = fs::read_to_string(stored).unwrap();
    assert!(
        text.contains("# nodes 5\n") && text.contains("\nconfigure nodes=5\n"),
        "{text}"
    );

    // The file keeps its size, even if the target no longer lists it.
    assert!(matches!(
        run(simulation(4).nodes(3), 0),
        Err(TestError::Failure { .. })
    ));
    assert_eq!(run(simulation(5), 0).unwrap().fixed.len(), 1);
}

/// After an abort or a hang, the file is written without the system.
#[test]
fn a_file_that_no_execution_has_recorded_names_the_size_of_its_schedule() {
    let simulation = simulation(4);
    let template = ReproFile::new(&simulation, &simulation.defaults(), &Schedule::default());

    for (first, nodes) in [
        ("configure nodes=5", 5),
        ("configure nodes=6", 3),
        ("heal", 3),
    ] {
        let text = template
            .clone()
            .with_schedule(first.parse().unwrap())
            .text();
        assert!(text.contains(&format!("# nodes {nodes}\n")), "{text}");
    }
}

#[test]
fn a_spec_that_does_not_follow_the_size_is_a_setup_error() {
    for (sizes, nodes, text) in [
        ([3, 5], "n1, n2, n3", "has 3 nodes, but the cluster has 5"),
        (
            [5, 3],
            "n1, n2, n3, n4, n5",
            "has 5 nodes, but the cluster has 3",
        ),
    ] {
        let config = format!("INIT Init NEXT Next CONSTANT Node = {{{nodes}}}");
        let spec = SpecFiles::new([("M.tla", MODULE)], "M.tla", ("M.cfg", &config));
        let simulation = Simulation::new("sizes", Counter::start)
            .waive("activity", "The nodes are independent.")
            .sizes(sizes)
            .spec(spec);

        let directory = tempfile::tempdir().unwrap();
        let test = modelfuzz::test(&simulation).failures(directory.path());
        let error = test.try_run().unwrap_err().to_string();
        assert!(
            error.contains(text) && error.contains("with_nodes"),
            "{error}"
        );
    }
}

#[test]
fn one_size_does_not_vouch_for_another() {
    let directory = tempfile::tempdir().unwrap();
    let idle = simulation_of(5, |cx| Counter {
        is_idle: cx.peers().count() > 2,
        ..Counter::start(cx)
    });

    let test = modelfuzz::test(&idle).runs(100).failures(directory.path());
    let error = test.try_run().unwrap_err().to_string();
    assert!(
        error.contains("setting/nodes/5") && error.contains("no step"),
        "{error}"
    );
    assert!(!error.contains("setting/nodes/3"), "{error}");
}

#[test]
fn a_stored_file_that_fixes_its_size_ignores_the_one_in_its_schedule() {
    let directory = tempfile::tempdir().unwrap();
    let header = "# modelfuzz schedule, format 1\n# nodes 3\n# options --nodes=3";
    let text = format!("{header}\nconfigure nodes=5\ntimeout n1\ntimeout n4\n");
    fs::write(directory.path().join("three.txt"), text).unwrap();

    // Only with three nodes is n4 the same node as n1.
    let simulation = simulation(0);
    let result = modelfuzz::test(&simulation)
        .runs(0)
        .failures(directory.path())
        .try_run();
    assert!(
        matches!(result, Err(TestError::Failure { .. })),
        "{result:?}"
    );
}

#[test]
fn a_pass_needs_a_schedule_of_each_size() {
    let directory = tempfile::tempdir().unwrap();
    let run = |simulation: Simulation<Counter>| {
        let test = modelfuzz::test(&simulation).runs(100);
        test.failures(directory.path()).try_run().map(drop)
    };
    assert_eq!(run(simulation(5)), Ok(()));

    let small =
        |cluster: &Cluster<Counter>| cluster.running().all(|it| it.id.0 < 3 || it.count == 0);
    let known = simulation(5)
        .invariant("is small", small)
        .known_failure("is small", "for this test");
    let error = run(known).unwrap_err().to_string();
    assert!(error.contains("setting/nodes/5"), "{error}");

    let known = simulation(5).sizes([5, 3]).invariant("is small", small);
    let error = run(known.known_failure("is small", "for this test"))
        .unwrap_err()
        .to_string();
    assert!(error.contains("setting/nodes/5"), "{error}");

    let error = run(simulation(5).node_range(3..=4))
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("with 5 nodes, which the target lists in `sizes`"),
        "{error}"
    );
}
