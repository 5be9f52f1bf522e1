//! Tests for the views and the explanations that the model reports.

use super::*;

/// Records the actions that led to rejected states.
#[derive(Default)]
struct Recorder {
    rejected: Vec<String>,
}

impl StepObserver for Recorder {
    fn rejected(&mut self, visit: Visit<'_>) {
        self.rejected.push(visit.action.to_owned());
    }
}

#[test]
fn a_state_that_violates_an_invariant_is_shown() {
    let mut model = model(8);
    let mut recorder = Recorder::default();
    for event in [take(0), pass(0, 1), pass(1, 0)] {
        model.step(event, &mut recorder).unwrap();
    }

    let failure = model.step(pass(0, 1), &mut recorder).unwrap_err();
    assert!(failure.reason.contains("    passes = 3\n"), "{failure}");
    assert_eq!(recorder.rejected, ["Pass"]);

    // The initial state and each Pass need a check. Take does not change `passes`.
    assert_eq!(model.properties()[0].status, PropertyStatus::Evaluated(4));
}

#[test]
fn an_invariant_that_cannot_be_evaluated_is_never_skipped() {
    let module = SPEC.replace("passes < 3", r#""heads" \in coin => passes < TRUE"#);
    let mut model = load(&files("Token", &module, CONFIG), 8);
    model.set_violations(Violations::Skip);

    let failure = model.step(Event::new("Flip"), &mut ()).unwrap_err();
    assert_eq!(failure.signature.oracle, failure::SPEC);
}

#[test]
fn symmetry_makes_the_views_of_all_holders_equal() {
    // Without `passes`, the whole state is symmetric as well.
    let module = SPEC.replace("passes + 1", "passes");
    let without_view = CONFIG.replace("VIEW View", "");
    assert_ne!(without_view, CONFIG);

    for (config, symmetry) in [
        (CONFIG, false),
        (CONFIG, true),
        (&without_view, false),
        (&without_view, true),
    ] {
        let mut options = Options::default();
        options.nodes = 2;
        options.symmetry = symmetry;
        let mut model = Model::load(&files("Token", &module, config), &[], &options, &OnlyEvents).unwrap();
        model.begin(&mut ()).unwrap();
        model.step(take(0), &mut ()).unwrap();

        let mut views = Views::default();
        model.step(pass(0, 1), &mut views).unwrap();
        let (_, from, to) = views.0[0];
        assert_eq!(from == to, symmetry);
    }
}

#[test]
fn a_failure_mentions_other_states_only_if_they_exist() {
    let mut model = model(8);
    let failure = model.step(pass(0, 1), &mut ()).unwrap_err();
    assert!(!failure.reason.contains("closest"), "{failure}");

    model.step(Event::new("Flip"), &mut ()).unwrap();
    let failure = model.step(pass(0, 1), &mut ()).unwrap_err();
    assert!(failure.reason.contains("closest of 2"), "{failure}");
}

#[test]
fn enabled_actions_are_listed() {
    let mut model = model(8);
    assert_eq!(Vec::from_iter(model.enabled()), ["Flip", "Take"]);
}
