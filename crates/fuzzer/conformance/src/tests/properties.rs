//! Tests for the safety parts of properties.

use super::*;

const CLOCK: &str = r"---- MODULE Clock ----
EXTENDS Naturals
VARIABLE time
Spec == time = 0 /\ [][time' = time + 1]_time
====";

const COUNTER: &str = r"---- MODULE Counter ----
EXTENDS Naturals
VARIABLES x, y
Init == x = 0 /\ y = 0
Up == x' = x + 1 /\ y' = y
Down == x' = x - 1 /\ y' = y
Other == y' = y + 1 /\ x' = x
Jump == Up \cdot Up
Next == Up \/ Down \/ Other \/ Jump

RECURSIVE Repeat(_)
Repeat(n) == IF n = 1 THEN Up ELSE Up \cdot Repeat(n - 1)
Batch == Repeat(3) \cdot Other
Observed == x' = 2 /\ y' = 0 /\ (Up \cdot Up)
Bounce == Up \cdot Down
Either == Up \/ Down
C == INSTANCE Clock WITH time <- x + y";

fn with_property(formula: &str) -> Model {
    let module = format!("{COUNTER}\nP == {formula}\n====");
    let mut files = files("Counter", &module, "INIT Init NEXT Next PROPERTY P");
    files.files.push(("Clock.tla".to_owned(), CLOCK.into()));

    let mut options = Options::default();
    options.compare_evaluators = true;
    Model::load(&files, &[], &options, &OnlyEvents).unwrap()
}

fn follow(formula: &str, events: &[&'static str]) -> Result<Model, Failure> {
    let mut model = with_property(formula);
    model.begin(&mut ())?;
    for event in events {
        model.step(Event::new(*event), &mut ())?;
    }
    Ok(model)
}

fn violation(formula: &str, events: &[&'static str]) -> String {
    let failure = follow(formula, events)
        .err()
        .expect("the property is false");
    assert_eq!(failure.signature.to_string(), "property: P");
    failure.reason
}

#[test]
fn an_action_property_shows_its_false_part_and_the_step() {
    let expected = "\
the property P is false for this step
this is false
    x' > x
  at Counter.tla:18:18
    x' = 0
    x = 1
the step changes
    x: 1 -> 0
";
    assert_eq!(
        violation(r"[][y < 9 /\ x' > x]_x", &["Up", "Other", "Down"]),
        expected
    );
}

#[test]
fn state_properties_and_initial_predicates_are_checked() {
    assert!(violation("[](x < 2)", &["Up", "Up"]).contains("x = 2"));
    assert!(violation("x = 1", &[]).contains("in an initial state"));

    // A restored state is not an initial state.
    let mut model = follow("x = 0", &["Up"]).unwrap();
    let states = Vec::from_iter(model.frontier());
    model.set_frontier(&states).unwrap();
}

#[test]
fn refinement_is_checked_by_the_fast_evaluator() {
    let model = follow("C!Spec", &["Up", "Other"]).unwrap();
    assert_eq!(model.fallbacks(), 0);
    assert!(!model.has_liveness());

    let reason = violation("C!Spec", &["Up", "Down"]);
    assert!(
        reason.contains("time' = time + 1\n  at Clock.tla"),
        "{reason}"
    );
    assert!(reason.contains("(x + y)' = 0"), "{reason}");
}

#[test]
fn composed_events_are_checked_step_by_step() {
    follow("C!Spec", &["Observed", "Batch", "Up", "Batch"]).unwrap();
    assert!(violation("C!Spec", &["Bounce"]).contains("x: 1 -> 0"));

    // The next-state relation makes this composition a single step.
    assert!(violation("C!Spec", &["Jump"]).contains("x: 0 -> 2"));
}

#[test]
fn a_log_needs_only_one_step_that_satisfies_the_properties() {
    let mut model = follow("C!Spec", &[]).unwrap();
    model.set_violations(Violations::Skip);
    model.step(Event::new("Either"), &mut ()).unwrap();
    assert_eq!(model.frontier_len(), 1);

    let failure = model.step(Event::new("Down"), &mut ()).unwrap_err();
    assert_eq!(failure.signature.to_string(), "property: P");
}

#[test]
fn each_kind_of_conjunct_is_listed_with_its_status() {
    use PropertyKind::{Action, Initial, Liveness};
    use PropertyStatus::{Evaluated, Unchecked};

    let formula = r"x = 0 /\ y = 0 /\ [][x' > x]_x /\ <>(x = 1)";
    let mut model = follow(formula, &["Up", "Other"]).unwrap();
    assert_eq!(model.requirements.len(), 1);
    assert!(model.fulfils(0, 0).unwrap());

    let properties = model.properties().into_iter();
    assert_eq!(
        Vec::from_iter(properties.map(|property| (property.kind, property.status))),
        [
            (Initial, Evaluated(2)),
            (Action, Evaluated(1)),
            (Liveness, Evaluated(1))
        ]
    );

    let for_logs = Model::from_spec(model.stepper.spec, &[], &Options::default(), &OnlyEvents).unwrap();
    assert!(matches!(for_logs.properties()[2].status, Unchecked(_)));
}
