//! Random walks through random specs, which must never be blamed, whatever the reports omit.
//!
//! Each node has a counter that it reports, and both share a mode. Counters only grow, because steps
//! that cancel out within one report are a documented limit.

use std::collections::BTreeMap;

use modelfuzz::Value;
use modelfuzz_core::state::StateReport;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use rand::{RngExt, SeedableRng};

use super::reports::{N1, N2, follow, model, state, with};

/// Where the spec keeps the mode.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Layout {
    Variable,
    /// A variable that only some reports include.
    Intermittent,
    /// An entry of the reported function that belongs to no node.
    Entry,
    /// A record field next to the first node's counter.
    Field,
}

/// An action, which is enabled in one mode if the node's counter has this parity.
struct Rule {
    node: usize,
    parity: i64,
    mode: i64,
    increment: i64,
    next_mode: i64,
}

fn spec(rules: &[Rule], layout: Layout) -> String {
    let (entries, path) = match layout {
        Layout::Variable | Layout::Intermittent => ("<<>>", None),
        Layout::Entry => ("Up :> 0", Some("[Up]")),
        Layout::Field => ("n1 :> [count |-> 0, mode |-> 0]", Some("[n1].mode")),
    };

    let mut spec =
        format!(r"Init == y = 0 /\ x = {entries} @@ [i \in Node |-> [count |-> 0]]  Next ==");
    for Rule {
        node,
        parity,
        mode,
        increment,
        next_mode,
    } in rules
    {
        let count = format!("[n{}].count", node + 1);
        let add = format!("x EXCEPT !{count} = @ + {increment}");
        let step = match path {
            Some(path) => {
                format!(r"x{path} = {mode} /\ x' = [{add}, !{path} = {next_mode}] /\ UNCHANGED y")
            }
            None => format!(r"y = {mode} /\ x' = [{add}] /\ y' = {next_mode}"),
        };
        spec += &format!("\n  \\/ x{count} % 2 = {parity} /\\ {step}");
    }
    spec
}

fn walk(rules: &[Rule], layout: Layout, rng: &mut StdRng) -> Vec<StateReport> {
    let report = |node: usize, count: i64| {
        let record = BTreeMap::from([("count", count)]);
        state([N1, N2][node], "x", Value::from_serde(&record))
    };

    let (mut counts, mut mode) = ([0, 0], 0);
    let mut reports = vec![report(0, 0), report(1, 0)];
    for _ in 0..12 {
        let node = rng.random_range(0..2);
        for _ in 0..rng.random_range(1..5) {
            let current = (node, counts[node] % 2, mode);
            let enabled = rules
                .iter()
                .filter(|rule| (rule.node, rule.parity, rule.mode) == current);
            if let Some(rule) = enabled.choose(rng) {
                counts[node] += rule.increment;
                mode = rule.next_mode;
            }
        }

        if layout == Layout::Intermittent && rng.random_bool(0.3) {
            reports.push(with(report(node, counts[node]), "y", mode));
        }
        reports.push(report(node, counts[node]));
    }
    reports
}

#[test]
fn a_behaviour_of_the_spec_is_never_blamed() {
    let mut undecided = 0;
    for seed in 0..15 {
        let mut rng = StdRng::seed_from_u64(seed);
        let rules = Vec::from_iter((0..14).map(|_| Rule {
            node: rng.random_range(0..2),
            parity: rng.random_range(0..2),
            mode: rng.random_range(0..4),
            increment: rng.random_range(0..3),
            next_mode: rng.random_range(0..4),
        }));

        for layout in [
            Layout::Variable,
            Layout::Intermittent,
            Layout::Entry,
            Layout::Field,
        ] {
            let spec = spec(&rules, layout);
            if let Err(failure) = follow(model(&spec, ""), walk(&rules, layout, &mut rng)) {
                assert!(
                    failure.reason.starts_with("cannot decide"),
                    "seed {seed}, {layout:?}: {failure}\n{spec}"
                );
                undecided += 1;
            }
        }
    }

    assert!(undecided < 4, "{undecided} walks have no verdict");
}
