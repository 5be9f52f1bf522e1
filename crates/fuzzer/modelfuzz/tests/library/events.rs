//! Events and state reports that do not fit the spec, and how they are reported.

use std::collections::BTreeMap;
use std::fs;

use modelfuzz::{
    ChoiceKind, Context, Event, Node, NodeId, Options, Simulation, SpecFiles, Summary,
    TargetOption, TestError,
};
use serde::Serialize;
use tempfile::TempDir;

const SPEC: &str = r"---- MODULE Tiny ----
EXTENDS Naturals
CONSTANTS Node, Ping, Pong
VARIABLES count, sent
Init == count = [i \in Node |-> 0] /\ sent = {}
Send(m) == sent' = sent \cup {m}
Add(node) == count' = [count EXCEPT ![node] = @ + 1] /\ Send([kind |-> Ping, from |-> node])
Answer(node) ==
  /\ \E j \in Node : LET Mine == {m \in sent : m.from = j} IN Mine # {} /\ count[j] > 1000
  /\ Send([kind |-> Pong, from |-> node]) /\ UNCHANGED count
Act(i) == Add(i) \/ Answer(i)
Next == \E i \in Node : Act(i)
Frozen == [][count' = count]_<<count, sent>>

RECURSIVE Batch(_, _)
Batch(node, n) == IF n = 1 THEN Add(node) ELSE Add(node) \cdot Batch(node, n - 1)
Even == \A i \in Node : count[i] % 2 = 0
Guess == \E n \in 0..1000 : Send(n) /\ UNCHANGED count
Unused == sent' = {}
====";

#[derive(Clone)]
struct Script {
    /// The event to emit on every timeout.
    event: Option<Event>,
    /// The counts to report at the start and after each timeout. The last one repeats.
    counts: &'static [u64],
}

struct Tiny(Script);

impl Tiny {
    fn start(script: &Script, _: &mut Context<'_, Self>) -> Tiny {
        Tiny(script.clone())
    }
}

impl Node for Tiny {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.0.counts.len() > 1 {
            self.0.counts = &self.0.counts[1..];
        }
        if let Some(event) = &self.0.event {
            cx.emit(event.clone());
        }
    }

    fn state(&self) -> impl Serialize {
        Some(BTreeMap::from([("count", *self.0.counts.first()?)]))
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

fn tiny(event: Option<Event>, counts: &'static [u64], checks: &str) -> Simulation<Tiny> {
    let config =
        format!("CONSTANTS Node = {{n1, n2}} Ping = Ping Pong = Pong INIT Init NEXT Next {checks}");
    let spec = SpecFiles::new([("Tiny.tla", SPEC)], "Tiny.tla", ("Tiny.cfg", &*config));

    let script = Script { event, counts };
    Simulation::new("tiny", move |cx| Tiny::start(&script, cx))
        .waive("activity", "The nodes are independent.")
        .nodes(2)
        .max_choices(10)
        .disable(&[ChoiceKind::Crash])
        .spec(spec)
}

fn event(name: &str) -> Event {
    Event::new(name).with("node", NodeId(0))
}

fn run(simulation: &Simulation<Tiny>) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().expect("a temporary directory");
    modelfuzz::test(simulation)
        .failures(directory.path())
        .runs(20)
        .try_run()
}

#[track_caller]
fn assert_failure(simulation: &Simulation<Tiny>, expected: &[&str]) {
    let Err(TestError::Failure {
        signature,
        explanation,
        ..
    }) = run(simulation)
    else {
        panic!("{:?}", run(simulation));
    };

    assert!(!signature.contains(".rs"), "{signature}");
    assert!(explanation.contains(", on n"), "{explanation}");
    for part in expected {
        assert!(explanation.contains(part), "{part}: {explanation}");
    }
}

const LOCATION: &str = concat!("note: the event was emitted at ", file!());

#[track_caller]
fn assert_setup_error(simulation: &Simulation<Tiny>, expected: &str) {
    match run(simulation) {
        Err(TestError::Setup(text)) if text.contains(expected) && text.contains(LOCATION) => {}
        other => panic!("{expected}: {other:?}"),
    }
}

#[test]
fn an_action_property_is_checked() {
    assert_failure(
        &tiny(Some(event("Add")), &[], "PROPERTY Frozen"),
        &["property: Frozen", LOCATION],
    );
}

#[test]
fn mistakes_in_events_and_hints_are_setup_errors() {
    for (event, expected) in [
        (event("Add").with("count", -5), "report it in `Node::state`"),
        (
            event("Add").with("size", 1),
            "`size` is not a parameter of Add(node)",
        ),
        (Event::new("Add").with("nod", NodeId(0)), "`node`"),
        (Event::new("Add").with("node", 0), "expects a node"),
        (event("Batch"), "has a parameter `n`"),
        (event("Ad"), "did you mean `Add`?"),
    ] {
        assert_setup_error(&tiny(Some(event.clone()), &[], ""), expected);
        assert_setup_error(&tiny(Some(event), &[0, 1], ""), expected);
    }
}

#[test]
fn ignored_fields_and_the_acting_node_need_no_parameter() {
    let event = Event::new("Add")
        .with("node", "n1")
        .with("i", NodeId(0))
        .with("size", 1);
    run(&tiny(Some(event), &[], "").ignore_fields(&["size"])).unwrap();
}

#[test]
fn too_many_matching_states_are_not_a_failure() {
    assert_setup_error(
        &tiny(Some(Event::new("Guess")), &[], ""),
        "they differ in sent\n",
    );
}

#[test]
fn a_false_quantifier_is_explained_for_each_candidate() {
    let expected = ["for j = n1", "for j = n2", "Mine = {}", LOCATION];
    assert_failure(&tiny(Some(event("Answer")), &[], ""), &expected);
    assert_failure(&tiny(Some(event("Answer")), &[0], ""), &expected);
}

#[test]
fn a_recursive_operator_repeats_an_action() {
    let batch = |n| tiny(Some(event("Batch").with("n", n)), &[], "INVARIANT Even");

    run(&batch(2)).unwrap();
    assert_failure(&batch(3), &["invariant: Even"]);
}

#[test]
fn inferred_steps_count_as_actions() {
    let summary = run(&tiny(None, &[0, 1], "").require(&["Add", "Act"])).unwrap();
    assert_eq!(summary.missing_actions, ["Answer"]);

    let result = run(&tiny(None, &[0, 1], "").require(&["Answer"]));
    assert!(matches!(result, Err(TestError::Unknown(_))), "{result:?}");
}

#[test]
fn a_report_shows_the_inferred_steps_and_the_rejected_change() {
    let expected = [
        " takes Add\n         count[n",
        "]: 1 -> 2\n",
        " reports count = 1\n",
    ];
    assert_failure(&tiny(None, &[0, 2, 1], ""), &expected);
}

#[test]
fn a_bug_is_not_fixed_by_hiding_it_from_the_spec() {
    let cases = [
        (Some(event("Answer")), &[][..], "", "Answer"),
        (Some(event("Add")), &[], "INVARIANT Even", "Add"),
        (None, &[0, 1, 0], "", "n1.count"),
    ];

    for (event, counts, checks, name) in cases {
        let directory = tempfile::tempdir().unwrap();
        let error = |simulation: Simulation<Tiny>, runs| {
            let test = modelfuzz::test(&simulation).failures(directory.path());
            test.runs(runs).try_run().unwrap_err().to_string()
        };
        error(tiny(event, counts, checks), 20);

        let text = error(tiny(None, &[], checks), 0);
        let expected = format!("`{name}` is no longer reported");
        assert!(text.contains(&expected), "{text}");
    }
}

/// Prepares on a tick, and commits on a timeout.
struct Eager {
    may_commit: bool,
    is_enabled: bool,
}

impl Node for Eager {
    type Message = ();

    const HAS_TICKS: bool = true;

    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        self.may_commit = true;
        cx.emit(Event::new("Prepare"));
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.is_enabled && self.may_commit {
            cx.emit(Event::new("Commit"));
        }
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

const EAGER_SPEC: &str = r"---- MODULE Eager ----
VARIABLES prepared, committed
Init == prepared = FALSE /\ committed = FALSE
Prepare == prepared' = TRUE /\ UNCHANGED committed
Commit == prepared /\ committed' = TRUE /\ UNCHANGED prepared
Next == Prepare \/ Commit
Open == ~committed
====";

fn run_eager(may_commit: bool, checks: &str, failures: &TempDir) -> Result<Summary, TestError> {
    let simulation = Simulation::new("eager", move |_| Eager {
        may_commit,
        is_enabled: true,
    });
    check_eager(simulation, checks, failures, 20)
}

fn check_eager(
    simulation: Simulation<Eager>,
    checks: &str,
    failures: &TempDir,
    runs: u64,
) -> Result<Summary, TestError> {
    let config = ("Eager.cfg", &*format!("INIT Init NEXT Next {checks}"));
    let spec = SpecFiles::new([("Eager.tla", EAGER_SPEC)], "Eager.tla", config);
    let simulation = simulation
        .disable(&[ChoiceKind::Crash])
        .spec(spec)
        .waive("activity", "The nodes are independent.");

    let test = modelfuzz::test(&simulation).failures(failures.path());
    test.runs(runs).try_run()
}

#[test]
fn a_fix_may_prevent_the_rejected_event_in_the_recorded_scenario() {
    let failures = tempfile::tempdir().unwrap();
    let text = run_eager(true, "", &failures).unwrap_err().to_string();
    assert!(text.contains("Commit needs prepared"), "{text}");

    assert_eq!(run_eager(false, "", &failures).unwrap().fixed.len(), 1);
}

#[test]
fn a_prevented_event_is_looked_for_in_the_recorded_configuration() {
    let failures = tempfile::tempdir().unwrap();
    let run = |may_commit| {
        let settings = |options: &Options| options.is_on("commits");
        let simulation = Simulation::from_options("eager", settings, move |&is_enabled, _| Eager {
            may_commit,
            is_enabled,
        });
        let option = TargetOption::varying("commits", &["off", "on"], "commit on a timeout");
        check_eager(simulation.options([option]), "", &failures, 200)
    };

    run(true).unwrap_err();
    assert_eq!(run(false).unwrap().fixed.len(), 1);
}

#[test]
fn a_failure_while_looking_for_a_prevented_event_is_reported() {
    let failures = tempfile::tempdir().unwrap();
    run_eager(true, "", &failures).unwrap_err();

    let error = run_eager(false, "INVARIANT Open", &failures).unwrap_err();
    assert!(error.to_string().contains("fails differently"), "{error}");
}

#[test]
fn a_stored_failure_also_needs_the_events_that_led_to_it() {
    let failures = tempfile::tempdir().unwrap();
    run_eager(false, "INVARIANT Open", &failures).unwrap_err();

    let text = fs::read_to_string(&crate::files(&failures)[0]).unwrap();
    assert!(text.contains("# reported Commit Prepare\n"), "{text}");
}
