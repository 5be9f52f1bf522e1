//! Tests the limit on the nodes that are down or recovering.

use modelfuzz::{Cluster, Context, Node, NodeId, Simulation};
use modelfuzz_testkit::{failure, options, parse_schedule};

/// Keeps a secret in memory. After a restart, it asks its peers for it at each timeout.
struct Keeper {
    has_secret: bool,
}

impl Node for Keeper {
    /// Whether the message carries the secret, rather than asking for it.
    type Message = bool;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        for peer in cx.peers().filter(|_| !self.has_secret) {
            cx.send(peer, false);
        }
    }

    fn receive(&mut self, from: NodeId, has_secret: bool, cx: &mut Context<'_, Self>) {
        if !has_secret && self.has_secret {
            cx.send(from, true);
        }
        self.has_secret |= has_secret;
    }

    fn is_recovering(&self) -> bool {
        !self.has_secret
    }
}

/// At least `holders` nodes must always have the secret.
fn simulation(holders: usize) -> Simulation<Keeper> {
    let count = |cluster: &Cluster<Keeper>| cluster.running().filter(|it| it.has_secret).count();

    Simulation::new("secret", |cx| Keeper {
        has_secret: !cx.is_restarting(),
    })
    .invariant("the secret is safe", move |cluster| {
        count(cluster) >= holders
    })
    .after_healing("all nodes have it", move |cluster| count(cluster) == 3)
    .max_choices(60)
}

#[test]
fn a_recovering_node_counts_against_the_budget() {
    let fails = |simulation: Simulation<Keeper>| {
        let schedule = parse_schedule(&simulation, "crash n1 lose\nrestart n1\ncrash n2 lose");
        failure(&simulation, &schedule, &options(&simulation, &[])).is_some()
    };

    assert!(fails(simulation(2)));
    assert!(fails(simulation(2).fault_budget(2)));
    assert!(!fails(simulation(2).fault_budget(1)));
}

#[test]
fn a_search_crashes_every_node_within_the_budget() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let search = |holders, budget| {
        let simulation = simulation(holders).fault_budget(budget);
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.runs(100).try_run().map_err(|error| error.to_string())
    };

    search(2, 1).expect("the verdict is a pass");
    search(1, 2).expect("the verdict is a pass");
    assert!(search(2, 2).is_err_and(|error| error.contains("the secret is safe")));
}
