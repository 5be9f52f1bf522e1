//! A simulation's options, cluster sizes and known failures.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use modelfuzz::{Context, Node, NodeId, Simulation, TargetOption};
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::execution::Execution;

/// A node that counts its timeouts.
struct Counter {
    count: u64,
    step: u64,
}

impl Counter {
    fn start(double: &bool, _: &mut Context<'_, Self>) -> Counter {
        let step = if *double { 2 } else { 1 };
        Counter { count: 0, step }
    }
}

impl Node for Counter {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        self.count += self.step;
        for peer in cx.peers() {
            cx.send(peer, ());
        }
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

fn simulation() -> Simulation<Counter> {
    let help = "count each timeout twice";
    Simulation::from_options("counter", |options| options.is_on("double"), Counter::start)
        .options([TargetOption::switch("double", help)])
        .node_range(2..=4)
        .invariant("below two", |cluster: &modelfuzz::Cluster<Counter>| {
            cluster.running().all(|node| node.count < 2)
        })
}

/// Returns whether a single timeout passes, or an error if the options are invalid.
fn passes(options: &Options) -> Result<bool, String> {
    let mut execution =
        Execution::new(&simulation(), options).map_err(|error| error.to_string())?;
    Ok(execution
        .run(&"timeout n1".parse().unwrap(), &mut ())
        .is_ok())
}

#[test]
fn nodes_receive_command_line_options() {
    let mut options = simulation().defaults();
    assert_eq!(options.extra["double"], "off");
    assert_eq!(passes(&options), Ok(true));

    options.extra.insert("double".into(), "on".into());
    assert_eq!(passes(&options), Ok(false));

    options.extra.insert("double".into(), "maybe".into());
    let error = passes(&options).unwrap_err();
    assert!(
        error.starts_with("invalid value `maybe` for `--double`"),
        "{error}"
    );
}

#[test]
fn unsupported_cluster_sizes_are_rejected() {
    let error = passes(&simulation().nodes(5).defaults()).unwrap_err();
    assert_eq!(error, "invalid number of nodes 5: expected 2 to 4");
}

#[test]
fn the_search_continues_after_a_known_failure() {
    let directory = tempfile::tempdir().unwrap();
    let run = |simulation: Simulation<Counter>| {
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.runs(20).try_run()
    };

    // Only short schedules can avoid a second timeout.
    let known = || {
        simulation()
            .known_failure("below two", "not fixed yet")
            .waive("activity", "The nodes are independent.")
    };
    let error = run(known()).unwrap_err().to_string();
    assert!(error.contains("does not check `executions`"), "{error}");

    let summary = run(known().max_choices(5)).unwrap();
    assert!(
        summary
            .to_string()
            .contains("the known failure \"below two\" ended")
    );
    assert!(run(simulation().known_failure("above two", "not fixed yet")).is_err());
}
