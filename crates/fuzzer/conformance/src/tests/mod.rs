//! Tests using a small spec in which nodes pass a token and flip a coin that no event reports.
mod arguments;
mod memory;
mod properties;
mod reports;

use std::collections::BTreeSet;

use super::*;
use crate::matching::compare::Comparer;
use crate::matching::explainer::Mismatch;
use crate::matching::follower::{Observation, StateFollower};
use crate::matching::history::Belief;
use crate::matching::search::Search;
use crate::matching::suspects::Causes;
use crate::failure;
use crate::observer::Visit;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;
use modelfuzz_tla::value::Value as Tla;

const SPEC: &str = "
---- MODULE Token ----
EXTENDS Naturals
CONSTANTS Server, Nil
VARIABLES holder, passes, coin
vars == <<holder, passes, coin>>
Init == holder = Nil /\\ passes = 0 /\\ coin = {}
Take(i) == /\\ holder = Nil
           /\\ holder' = i
           /\\ UNCHANGED <<passes, coin>>
Pass(i, j) == /\\ holder = i
              /\\ i /= j
              /\\ holder' = j
              /\\ passes' = passes + 1
              /\\ UNCHANGED coin
Flip == \\E side \\in {\"heads\", \"tails\"} :
            coin' = coin \\cup {side} /\\ UNCHANGED <<holder, passes>>
Show(sides) == coin = sides /\\ UNCHANGED vars
Break == passes' = passes + TRUE /\\ UNCHANGED <<holder, coin>>
Next == \\E i, j \\in Server : Take(i) \\/ Pass(i, j) \\/ Flip
FewPasses == passes < 3
View == <<holder>>
Helper(x) == x + 1
====
";

const CONFIG: &str =
    "CONSTANTS Server = {n1, n2} Nil = Nil\nINIT Init\nNEXT Next\nINVARIANT FewPasses\nVIEW View\n";

/// These tests report no states, so there is no mismatch to explain.
struct OnlyEvents;

impl Explainer for OnlyEvents {
    fn reject(&self, _: &mut Search<'_, '_>, _: &Belief, _: &Causes) -> Result<Mismatch, EvalError> {
        unreachable!()
    }

    fn qualify(&self, _: &mut StateFollower<'_>, _: &History, _: Observation<'_>, _: Failure, _: &str) -> Failure {
        unreachable!()
    }

    fn advise(&self, _: &mut StateFollower<'_>, _: &History, _: Observation<'_>, _: &Failure, _: &BTreeSet<Rc<str>>) -> Option<String> {
        unreachable!()
    }

    fn differences(&self, _: Comparer<'_>, _: &str, _: &Value, _: Word) -> Vec<String> {
        unreachable!()
    }
}

fn files(name: &str, module: &str, config: &str) -> SpecFiles {
    SpecFiles::from_files(
        vec![
            (format!("{name}.tla"), module.into()),
            (format!("{name}.cfg"), config.into()),
        ],
        format!("{name}.tla"),
        format!("{name}.cfg"),
    )
}

fn model(frontier: usize) -> Model {
    load(&files("Token", SPEC, CONFIG), frontier)
}

fn load(files: &SpecFiles, frontier: usize) -> Model {
    let mut options = Options::default();
    options.frontier = frontier;
    options.compare_evaluators = true;

    let mut model = match Model::load(files, &["Noise"], &options, &OnlyEvents) {
        Ok(model) => model,
        Err(error) => panic!("{}", error.render()),
    };
    model.begin(&mut ()).unwrap();
    model
}

#[test]
fn the_configuration_can_replace_an_action() {
    let module = SPEC.replace(
        "====",
        "Grab(who) == holder' = who /\\ UNCHANGED <<passes, coin>>\n====",
    );
    let config = format!("{CONFIG}CONSTANT Take <- Grab\n");
    let mut model = load(&files("Token", &module, &config), 16);

    let grab = |node: u8| Event::new("Take").with("who", Value::Node(NodeId(node)));
    model.step(grab(0), &mut ()).unwrap();
    model.step(grab(1), &mut ()).unwrap();
}

fn take(node: u8) -> Event {
    Event::new("Take").with("i", Value::Node(NodeId(node)))
}

fn pass(from: u8, to: u8) -> Event {
    Event::new("Pass")
        .with("i", Value::Node(NodeId(from)))
        .with("j", Value::Node(NodeId(to)))
}

/// Records the views that a model visits.
#[derive(Default)]
struct Views(Vec<(String, u64, u64)>);

impl StepObserver for Views {
    fn visit(&mut self, visit: Visit<'_>) {
        self.0.push((visit.action.to_owned(), visit.from, visit.to));
    }
}

#[test]
fn follows_events_by_name_and_field() {
    let mut model = model(8);
    model.step(take(0), &mut ()).unwrap();
    model.step(pass(0, 1), &mut ()).unwrap();

    let states: Vec<String> = model
        .frontier()
        .map(|state| state.values()[0].to_string())
        .collect();
    assert_eq!(states, ["n2"]);
}

#[test]
fn a_forbidden_event_names_the_conjunct_that_was_false() {
    let mut model = model(8);
    model.step(take(0), &mut ()).unwrap();

    let failure = model.step(pass(1, 0), &mut ()).unwrap_err();
    assert_eq!(
        failure.signature.to_string(),
        "conformance: Pass needs holder = i"
    );
    assert!(failure.reason.contains("Token.tla:"), "{}", failure.reason);
    assert!(failure.reason.contains("holder = n1"), "{}", failure.reason);
}

#[test]
fn a_broken_invariant_is_named() {
    let mut model = model(8);
    model.step(take(0), &mut ()).unwrap();
    model.step(pass(0, 1), &mut ()).unwrap();
    model.step(pass(1, 0), &mut ()).unwrap();

    let failure = model.step(pass(0, 1), &mut ()).unwrap_err();
    assert_eq!(failure.signature.to_string(), "invariant: FewPasses");

    // The next execution has the same results.
    model.begin(&mut ()).unwrap();
    for event in [take(0), pass(0, 1), pass(1, 0)] {
        model.step(event, &mut ()).unwrap();
    }
    assert_eq!(model.step(pass(0, 1), &mut ()).unwrap_err(), failure);
}

#[test]
fn events_without_an_action_are_setup_errors_unless_ignored() {
    let mut model = model(8);
    model.step(Event::new("Noise"), &mut ()).unwrap();

    let failure = model.step(Event::new("Tkae"), &mut ()).unwrap_err();
    assert!(failure.is_setup_error());
    assert!(failure.reason.contains("Take"), "{}", failure.reason);

    let failure = model.step(Event::new("Helper"), &mut ()).unwrap_err();
    assert!(
        failure.reason.contains("is not an action"),
        "{}",
        failure.reason
    );
}

#[test]
fn a_parameter_without_a_field_is_reported() {
    let failure = model(8)
        .step(Event::new("Take").with("node", Value::Int(1)), &mut ())
        .unwrap_err();
    assert!(
        failure
            .reason
            .contains("parameter `i`, but the event has no such field"),
        "{}",
        failure.reason
    );
}

#[test]
fn a_node_that_the_configuration_lacks_is_reported() {
    let failure = model(8).step(take(6), &mut ()).unwrap_err();
    assert!(failure.reason.contains("n7"), "{}", failure.reason);
}

#[test]
fn the_frontier_has_all_states_that_match() {
    let mut model = model(8);
    model.step(Event::new("Flip"), &mut ()).unwrap();
    assert_eq!(model.frontier().count(), 2);

    model.step(Event::new("Flip"), &mut ()).unwrap();
    assert_eq!(model.frontier().count(), 3);

    let sides = Value::Set(vec![Value::str("tails")]);
    model
        .step(Event::new("Show").with("sides", sides), &mut ())
        .unwrap();
    assert_eq!(model.frontier().count(), 1);
}

#[test]
fn the_frontier_is_bounded() {
    let failure = model(1).step(Event::new("Flip"), &mut ()).unwrap_err();
    assert!(
        failure
            .reason
            .contains("but at most 1 can be tracked\nnote: they differ in coin\n"),
        "{}",
        failure.reason
    );
}

#[test]
fn a_spec_error_is_not_a_system_failure() {
    let failure = model(8).step(Event::new("Break"), &mut ()).unwrap_err();
    assert_eq!(failure.signature.oracle, "spec");
    assert!(
        failure.reason.contains("passes + TRUE"),
        "{}",
        failure.reason
    );
}

#[test]
fn views_are_unchanged_by_a_memory_reset() {
    let mut model = model(8);
    let mut runs = Vec::new();
    for _ in 0..3 {
        let mut views = Views::default();
        model.begin(&mut views).unwrap();
        for event in [take(0), pass(0, 1), Event::new("Flip")] {
            model.step(event, &mut views).unwrap();
        }
        runs.push(views.0);
        if runs.len() == 2 {
            model.renew_memory().unwrap();
        }
    }

    assert_eq!(runs[0], runs[1]);
    assert_eq!(runs[0], runs[2]);

    // Init, Take, Pass, and Flip twice. Flip does not change the view.
    assert_eq!(runs[0].len(), 5);
    assert_eq!(runs[0][3].1, runs[0][3].2);
}

/// Events that carry only partial information.
mod missing_information {
    use super::*;

    /// A worker accepts and finishes jobs. No event reports its work.
    const SPEC: &str = "
    ---- MODULE Worker ----
    EXTENDS Naturals
    VARIABLES waiting, done, rested
    vars == <<waiting, done, rested>>
    Init == waiting = 0 /\\ done = 0 /\\ rested = 0
    Arrive == waiting' = waiting + 1 /\\ UNCHANGED <<done, rested>>
    Work == waiting > 0 /\\ waiting' = waiting - 1 /\\ done' = done + 1 /\\ UNCHANGED rested
    Rest == rested' = rested + 1 /\\ UNCHANGED <<waiting, done>>
    Next == Arrive \\/ Work \\/ Rest
    Few == done < 9

    \\* A parameter is unknown: how many jobs came at once.
    Some == \\E n \\in 1..3 : waiting' = waiting + n /\\ UNCHANGED <<done, rested>>
    \\* One step with two events. The second event changes nothing.
    Begin(n) == n = waiting + 1 /\\ Arrive
    End(n) == n = waiting /\\ UNCHANGED vars
    \\* The event reports a part of the state.
    Count(d) == d = done /\\ UNCHANGED vars
    ";

    const CONFIG: &str = "INIT Init\nNEXT Next\nINVARIANT Few\n";

    /// Returns a model of the worker with extra definitions.
    fn worker(mapping: &str, frontier: usize) -> Model {
        let spec = format!("{SPEC}{mapping}\n====\n");
        load(&files("Worker", &spec, CONFIG), frontier)
    }

    fn number(name: &'static str, field: &'static str, number: i64) -> Event {
        Event::new(name).with(field, Value::Int(number))
    }

    fn states(model: &Model) -> Vec<String> {
        let mut states = Vec::new();
        for state in model.frontier() {
            let values: Vec<String> = state.values().iter().map(Tla::to_string).collect();
            states.push(values.join(" "));
        }

        states.sort();
        states
    }

    #[test]
    fn a_parameter_that_is_unknown() {
        let mut model = worker("", 8);
        model.step(Event::new("Some"), &mut ()).unwrap();
        assert_eq!(states(&model), ["1 0 0", "2 0 0", "3 0 0"]);

        model.step(number("End", "n", 2), &mut ()).unwrap();
        assert_eq!(states(&model), ["2 0 0"]);
    }

    #[test]
    fn one_step_for_several_events() {
        let mut model = worker("", 8);
        for event in [
            number("Begin", "n", 1),
            number("End", "n", 1),
            number("Begin", "n", 2),
            number("End", "n", 2),
        ] {
            model.step(event, &mut ()).unwrap();
        }
        assert_eq!(states(&model), ["2 0 0"]);

        let failure = model.step(number("End", "n", 3), &mut ()).unwrap_err();
        assert!(
            failure.reason.contains("\n    n = 3\n    waiting = 2\n"),
            "{}",
            failure.reason
        );
    }

    #[test]
    fn several_steps_for_one_event() {
        // The event reports three finished jobs. The steps that finished them come before the
        // event.
        let mut model = worker("InternalStep == Work", 8);
        for _ in 0..3 {
            model.step(Event::new("Arrive"), &mut ()).unwrap();
        }

        model.step(number("Count", "d", 3), &mut ()).unwrap();
        assert_eq!(states(&model), ["0 3 0"]);
    }

    #[test]
    fn steps_without_an_event_are_seen_by_observers_and_change_no_later_run() {
        let mut model = worker("InternalStep == Work \\/ (rested < 2 /\\ Rest)", 32);
        let mut runs = Vec::new();
        for _ in 0..2 {
            let mut views = Views::default();
            model.begin(&mut views).unwrap();
            model.step(Event::new("Arrive"), &mut views).unwrap();
            model.step(number("Count", "d", 1), &mut views).unwrap();
            assert_eq!(states(&model), ["0 1 0", "0 1 1", "0 1 2"]);
            runs.push(views.0);
        }

        assert_eq!(runs[0], runs[1]);
        assert!(
            runs[0]
                .iter()
                .any(|(action, _, _)| action == "InternalStep")
        );
    }

    #[test]
    fn a_state_that_violates_an_invariant_is_a_failure_or_no_match() {
        let jump = "Jump == \\E n \\in {1, 9} : done' = n /\\ UNCHANGED <<waiting, rested>>";
        let mut model = worker(jump, 8);
        let failure = model.step(Event::new("Jump"), &mut ()).unwrap_err();
        assert_eq!(failure.signature.to_string(), "invariant: Few");

        model.set_violations(Violations::Skip);
        for _ in 0..2 {
            model.begin(&mut ()).unwrap();
            model.step(Event::new("Jump"), &mut ()).unwrap();
            assert_eq!(states(&model), ["0 1 0"]);
        }

        let mut model = worker("Jump == done' = 9 /\\ UNCHANGED <<waiting, rested>>", 8);
        model.set_violations(Violations::Skip);
        let failure = model.step(Event::new("Jump"), &mut ()).unwrap_err();
        assert_eq!(failure.signature.to_string(), "invariant: Few");
    }

    #[test]
    fn steps_of_the_whole_next_state_relation_can_have_no_event() {
        let mut model = worker("", 32);
        model.allow_unreported_steps(2);
        model.step(number("Count", "d", 1), &mut ()).unwrap();
        assert_eq!(states(&model), ["0 1 0"]);

        let frontier: Vec<State> = model.frontier().collect();
        model.step(number("Count", "d", 2), &mut ()).unwrap();
        model.set_frontier(&frontier).unwrap();
        assert_eq!(states(&model), ["0 1 0"]);
    }

    #[test]
    fn the_bound_on_steps_in_a_row_is_reported() {
        let mut model = worker("InternalStep == Work\nInternalSteps == 8", 32);
        model.step(Event::new("Arrive"), &mut ()).unwrap();
        let failure = model.step(number("Count", "d", 2), &mut ()).unwrap_err();
        assert!(
            !failure.reason.contains("internal steps"),
            "nothing more is possible: {}",
            failure.reason
        );

        let mut model = worker("InternalStep == Rest\nInternalSteps == 2", 32);
        let failure = model.step(number("Count", "d", 1), &mut ()).unwrap_err();
        let hint = "tried up to 2 internal steps (InternalStep) before this event, but more may be \
                    needed: define InternalSteps";
        assert!(failure.reason.contains(hint), "{}", failure.reason);
        assert!(!failure.is_setup_error());

        let mut model = worker("InternalStep == Rest", 32);
        let failure = model.step(number("Count", "d", 1), &mut ()).unwrap_err();
        assert!(failure.is_setup_error(), "the default bound proves nothing");
    }

    #[test]
    fn the_frontier_bounds_internal_steps_too() {
        let mut model = worker("InternalStep == Rest\nInternalSteps == 100", 10);
        let failure = model.step(Event::new("Arrive"), &mut ()).unwrap_err();
        assert!(failure.is_setup_error());
        assert!(
            failure
                .reason
                .contains("11 spec states match after InternalStep, but at most 10")
        );
    }

    #[test]
    fn an_invariant_holds_after_internal_steps() {
        let mut model = worker("InternalStep == Work", 32);
        for _ in 0..9 {
            model.step(Event::new("Arrive"), &mut ()).unwrap();
        }

        let mut failure = None;
        for _ in 0..4 {
            failure = failure.or(model.step(Event::new("Arrive"), &mut ()).err());
        }
        assert_eq!(failure.unwrap().signature.to_string(), "invariant: Few");
    }
}
