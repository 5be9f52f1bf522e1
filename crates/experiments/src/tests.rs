//! Suggests operators for a small spec, in which nodes take turns to hold and dim a light.

use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Value};

use crate::agreement::agreement;
use crate::proposal::{MAX_STEPS, Proposal};
use crate::recording::Recording;

const SPEC: &str = r"
---- MODULE Light ----
EXTENDS Naturals
CONSTANTS Server, Nil
VARIABLES holder, count, dim
vars == <<holder, count, dim>>
Init == holder = Nil /\ count = 0 /\ dim = [i \in Server |-> 0]
Take(i) == holder = Nil /\ holder' = i /\ count' = count + 1 /\ UNCHANGED dim
Let(i) == holder = i /\ holder' = Nil /\ UNCHANGED <<count, dim>>
Turn(i, by) == /\ holder = i
               /\ by \in 1..3
               /\ dim' = [dim EXCEPT ![i] = @ + by]
               /\ UNCHANGED <<holder, count>>
Act(i) == Take(i) \/ Let(i) \/ \E by \in 1..3 : Turn(i, by)
Next == \E i \in Server : Act(i)
====
";

const CONFIG: &str = "CONSTANTS Server = {n1, n2, n3} Nil = Nil\nINIT Init\nNEXT Next\n";

fn files(spec: &str) -> SpecFiles {
    SpecFiles {
        files: vec![
            ("Light.tla".into(), spec.into()),
            ("Light.cfg".into(), CONFIG.into()),
        ],
        root: "Light.tla".into(),
        config: "Light.cfg".into(),
    }
}

fn event(name: &'static str, node: u8) -> Event {
    Event::new(name).with("i", Value::Node(NodeId(node)))
}

/// Picks the node that holds the light. The order of the nodes differs between executions.
fn holder(run: u8, round: u8) -> u8 {
    (run / (round + 1) + round) % 3
}

/// Records executions in which nodes take the light, dim it and release it. The arguments are the
/// names of these events.
fn record(take: &'static str, turn: &'static str, release: &'static str) -> Recording {
    let mut runs = Vec::new();

    for run in 0..30 {
        let mut events = Vec::new();
        let mut levels = [0; 3];

        for round in 0..4 {
            let node = holder(run, round);
            let by = i64::from((run + round) % 3) + 1;
            let level = &mut levels[usize::from(node)];
            *level += by;

            events.extend([
                event(take, node).with("times", Value::Int(i64::from(round) + 1)),
                // The fields have another order than the parameters of `Turn`.
                Event::new(turn)
                    .with("by", Value::Int(by))
                    .with("i", Value::Node(NodeId(node))),
                event(release, node).with("level", Value::Int(*level)),
            ]);
        }
        runs.push(events);
    }

    Recording::new(runs)
}

fn propose(recording: &Recording) -> Proposal {
    Proposal::new(&files(SPEC), &[], recording, MAX_STEPS).unwrap_or_else(|error| panic!("{error}"))
}

#[track_caller]
fn assert_prints(proposal: &Proposal, expected: &str) {
    let text = proposal.text("Light");
    assert!(text.contains(expected), "{text}");
}

#[test]
fn actions_are_found_by_behaviour() {
    let proposal = propose(&record("A", "B", "C"));

    assert!(proposal.is_complete());
    for expected in [
        "A(i, times) ==\n  /\\ Take(i)\n  /\\ times = count'\n",
        "B(by, i) ==\n  /\\ Turn(i, by)\n",
        "C(i, level) ==\n  /\\ level = dim[i]\n  /\\ Let(i)\n",
        "\\* Explains 120 of 120 events.\n",
    ] {
        assert_prints(&proposal, expected);
    }
}

#[test]
fn names_decide_between_equal_candidates() {
    // Both `Take` and a stuttering step explain the only event of each execution.
    let runs = (0..12).map(|run| vec![event("TakeLight", run % 3)]);
    let proposal = propose(&Recording::new(runs.collect()));

    assert_eq!(proposal.operators[0].alternatives, ["Take(i)"]);
    assert_eq!(proposal.unused, ["Let", "Turn"]);
}

#[test]
fn a_missing_parameter_gets_its_values_from_the_next_state_relation() {
    let runs = (0..12).map(|run| vec![event("Take", run % 3), event("Turned", run % 3)]);
    let proposal = propose(&Recording::new(runs.collect()));

    assert_eq!(
        proposal.operators[1].alternatives,
        [r"\E by \in 1..3 : Turn(i, by)"]
    );
}

#[test]
fn hidden_operators_and_modules_are_not_used() {
    let recording = Recording::new(vec![vec![event("Take", 0)]; 3]);
    assert_eq!(propose(&recording).operators[0].alternatives, ["Take(i)"]);

    for name in ["Take", "Light"] {
        let proposal = Proposal::new(&files(SPEC), &[name.into()], &recording, MAX_STEPS).unwrap();
        assert_eq!(
            proposal.operators[0].alternatives,
            ["UNCHANGED <<holder, count, dim>>"]
        );
    }
}

#[test]
fn only_correct_operators_agree_with_the_spec() {
    let recording = record("Take", "Turn", "Let");
    let mut proposal = propose(&recording.anonymous());
    proposal.operators[2].alternatives = vec!["UNCHANGED vars".into()];

    let agreements = agreement(&files(SPEC), &proposal, &recording, &recording).unwrap();
    let counts: Vec<_> = agreements
        .iter()
        .map(|(name, agreement)| (&**name, agreement.same, agreement.steps))
        .collect();

    assert_eq!(
        counts,
        [("Take", 120, 120), ("Turn", 120, 120), ("Let", 0, 120)]
    );
}

#[test]
fn a_kind_may_represent_several_actions() {
    // The event `Switch` either takes or releases the light.
    let mut runs = Vec::new();
    for run in 0..30 {
        let mut events = Vec::new();
        for round in 0..4 {
            let node = holder(run, round);
            let times = i64::from(round) + 1;
            events.extend([
                event("Switch", node),
                event("Turn", node).with("by", Value::Int(1 + times % 3)),
                event("Switch", node),
                Event::new("Look").with("times", Value::Int(times)),
            ]);
        }
        runs.push(events);
    }

    let proposal = propose(&Recording::new(runs));
    assert!(proposal.is_complete());
    assert_prints(
        &proposal,
        "Look(times) ==\n  /\\ times = count\n  /\\ UNCHANGED",
    );

    let mut actions = proposal.operators[0].alternatives.clone();
    actions.sort();
    assert_eq!(actions, ["Let(i)", "Take(i)"]);
}

#[test]
fn an_incomplete_search_says_so() {
    let proposal = Proposal::new(&files(SPEC), &[], &record("A", "B", "C"), 50).unwrap();

    assert!(!proposal.is_complete());
    assert_prints(&proposal, "The search stopped after 50 steps of the spec");
}

#[test]
fn a_proposal_without_events_is_not_complete() {
    assert!(!propose(&Recording::default()).is_complete());
}

#[test]
fn a_forbidden_event_in_the_last_of_many_executions_is_reported() {
    let mut runs = vec![vec![event("Take", 0)]; 300];
    runs.push(vec![event("Take", 0), event("Take", 1)]);
    let proposal = propose(&Recording::new(runs));

    assert!(!proposal.is_complete());
    assert_prints(&proposal, "the action Take forbids 1 of 302 events");
}

#[test]
fn a_search_without_equations_says_so() {
    // The generated module defines this name, too.
    let spec = SPEC.replace("====", "MapTerm0 == 0\n====");
    let proposal = Proposal::new(&files(&spec), &[], &record("A", "B", "C"), MAX_STEPS).unwrap();

    assert_prints(&proposal, "could not compare the fields with the state");
}

#[test]
fn a_misleading_name_gives_a_warning() {
    // The events with the name `Let` take the light.
    let proposal = propose(&record("Let", "Turn", "Release"));

    assert_prints(
        &proposal,
        "\\* WARNING: the action Let forbids 30 of 30 events with its name.\n\
         \\* The first is Let(i = n1, times = 1).\n\
         \\* Take(i) allows 8 of 8 of them.\n",
    );
}
