//! Suggests operators for a small spec, in which nodes take turns to hold and dim a light.

use crate::agreement::agreement;
use crate::proposal::{Proposal, STEPS};
use crate::recording::Recording;
use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Value};

const SPEC: &str = "
---- MODULE Light ----
EXTENDS Naturals
CONSTANTS Server, Nil
VARIABLES holder, count, dim
vars == <<holder, count, dim>>
Init == holder = Nil /\\ count = 0 /\\ dim = [i \\in Server |-> 0]
Take(i) == holder = Nil /\\ holder' = i /\\ count' = count + 1 /\\ UNCHANGED dim
Let(i) == holder = i /\\ holder' = Nil /\\ UNCHANGED <<count, dim>>
Turn(i, by) == holder = i /\\ by \\in 1..3 /\\ dim' = [dim EXCEPT ![i] = @ + by] /\\ UNCHANGED <<holder, count>>
Act(i) == Take(i) \\/ Let(i) \\/ \\E by \\in 1..3 : Turn(i, by)
Next == \\E i \\in Server : Act(i)
====
";

const CONFIG: &str = "CONSTANTS Server = {n1, n2, n3} Nil = Nil\nINIT Init\nNEXT Next\n";

fn files() -> SpecFiles {
    SpecFiles {
        files: vec![
            ("Light.tla".into(), SPEC.into()),
            ("Light.cfg".into(), CONFIG.into()),
        ],
        root: "Light.tla".into(),
        config: "Light.cfg".into(),
    }
}

/// Records executions in which nodes take the light, dim it and release it. `names` are the names of these events.
fn recorded(names: [&'static str; 3]) -> Recording {
    let [take, turn, release] = names;
    let mut runs = Vec::new();
    for run in 0..30_u8 {
        let mut events = Vec::new();
        let mut dim = [0_i64; 3];
        for round in 0..4_u8 {
            let at = (run / (round + 1) + round) % 3;
            let node = || Value::Node(NodeId(at));
            let by = i64::from((run + round) % 3) + 1;
            let dim = &mut dim[usize::from(at)];
            events.push(
                Event::new(take)
                    .with("i", node())
                    .with("times", Value::Int(i64::from(round) + 1)),
            );
            *dim += by;
            events.push(
                Event::new(turn)
                    .with("by", Value::Int(by))
                    .with("i", node()),
            );
            events.push(
                Event::new(release)
                    .with("i", node())
                    .with("level", Value::Int(*dim)),
            );
        }
        runs.push(events);
    }
    Recording::of(runs)
}

fn proposed(names: [&'static str; 3]) -> Proposal {
    match Proposal::new(&files(), &[], &recorded(names), STEPS) {
        Ok(proposal) => proposal,
        Err(error) => panic!("{}", error.render()),
    }
}

#[test]
fn actions_are_found_by_behaviour() {
    let text = proposed(["A", "B", "C"]).text("Light");
    assert!(
        text.contains("A(i, times) ==\n  /\\ Take(i)\n  /\\ times = count'\n"),
        "{text}"
    );
    assert!(text.contains("B(by, i) ==\n  /\\ Turn(i, by)\n"), "{text}");
    assert!(
        text.contains("C(i, level) ==\n  /\\ level = dim[i]\n  /\\ Let(i)\n"),
        "{text}"
    );
    assert!(text.contains("\\* Explains 120 of 120 events.\n"), "{text}");
}

#[test]
fn names_decide_between_equal_candidates() {
    // After the only event, every action that changes the state would explain it.
    let events = |node| vec![Event::new("TakeLight").with("i", Value::Node(NodeId(node)))];
    let recording = Recording::of((0..12).map(|run| events(run % 3)).collect());
    let proposal = Proposal::new(&files(), &[], &recording, STEPS).unwrap();
    assert_eq!(proposal.kinds[0].alternatives, ["Take(i)"]);
    assert_eq!(proposal.unused, ["Let", "Turn"]);
}

#[test]
fn hidden_actions_are_not_used() {
    let mut events = vec![Event::new("Odd").with("x", Value::str("?"))];
    events.push(Event::new("Take").with("i", Value::Node(NodeId(0))));
    let proposal = Proposal::new(
        &files(),
        &["Take".to_owned()],
        &Recording::of(vec![events; 3]),
        STEPS,
    )
    .unwrap();
    assert!(
        !proposal
            .kinds
            .iter()
            .any(|kind| kind.alternatives.iter().any(|one| one.contains("Take")))
    );
}

#[test]
fn a_proposal_agrees_with_the_operators_of_the_spec() {
    let seen = recorded(["Take", "Turn", "Let"]);
    let proposal = Proposal::new(&files(), &[], &seen.anonymous().0, STEPS).unwrap();
    let agreements = match agreement(&files(), &proposal, &seen, &seen) {
        Ok(agreements) => agreements,
        Err(error) => panic!("{}", error.render()),
    };
    for (name, agreement) in &agreements {
        assert_eq!(
            (agreement.steps, agreement.same),
            (120, 120),
            "{name}: {agreement:?}"
        );
    }
    assert_eq!(agreements.len(), 3);
}

/// The event `Switch` either takes or releases the light.
#[test]
fn a_kind_may_represent_several_actions() {
    let mut runs = Vec::new();
    for run in 0..30_u8 {
        let mut events = Vec::new();
        for round in 0..4_u8 {
            let node = || Value::Node(NodeId((run / (round + 1) + round) % 3));
            let taken = i64::from(round) + 1;
            events.push(Event::new("Switch").with("i", node()));
            events.push(
                Event::new("Turn")
                    .with("i", node())
                    .with("by", Value::Int(1 + taken % 3)),
            );
            events.push(Event::new("Switch").with("i", node()));
            events.push(Event::new("Look").with("times", Value::Int(taken)));
        }
        runs.push(events);
    }
    let proposal = Proposal::new(&files(), &[], &Recording::of(runs), STEPS).unwrap();
    let text = proposal.text("Light");
    let switch = &proposal.kinds[0];
    assert!(
        switch.alternatives.len() == 2
            && ["Take(i)", "Let(i)"]
                .iter()
                .all(|one| switch.alternatives.contains(&(*one).into())),
        "{text}"
    );
    assert!(
        text.contains("Look(times) ==\n  /\\ times = count\n  /\\ UNCHANGED"),
        "{text}"
    );
}

#[test]
fn an_incomplete_search_says_so() {
    let proposal = Proposal::new(&files(), &[], &recorded(["A", "B", "C"]), 50).unwrap();
    assert_eq!((proposal.ended, proposal.is_complete()), (Some(50), false));
    assert!(
        proposal
            .text("Light")
            .contains("The search stopped after 50 steps of the spec")
    );
}

#[test]
fn a_misleading_name_gives_a_warning() {
    // The events with the name `Let` take the light.
    let named = proposed(["Let", "Turn", "Release"]);
    let conflict = named.kinds[0].conflict.clone().unwrap();
    assert_eq!(
        (conflict.forbidden, conflict.first.as_str()),
        (30, "Let(i = n1, times = 1)")
    );
    assert_eq!(conflict.alternative, Some(("Take(i)".into(), [8, 8])));
    let text = named.text("Light");
    assert!(
        text.contains("WARNING: the action Let forbids 30 of 30 events with its name."),
        "{text}"
    );
}
