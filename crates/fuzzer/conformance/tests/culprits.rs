//! The explanations of false invariants and conditions.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use modelfuzz_conformance::Model;
use modelfuzz_conformance::failure::Failure;
use modelfuzz_core::trace::Event;
use modelfuzz_core::{Options, SpecFiles};
use modelfuzz_mismatch::Mismatches;

const HEAD: &str = r"---- MODULE M ----
EXTENDS Naturals
VARIABLES seen, up, other
Init == seen = <<<<5, 6>>, <<0, 8>>>> /\ up = <<TRUE, TRUE>> /\ other = 0
Next == UNCHANGED <<seen, up, other>>
Knows(i, k) == seen[i][k] > 0";

/// Returns the failure of the `Step` event, whose condition `P` is this formula.
fn failure(formula: &str, config: &str) -> Failure {
    let module = format!("{HEAD}\nP == {formula}\nStep == P /\\ Next\n====");
    let config = format!("INIT Init NEXT Next {config}");
    let files = SpecFiles::new([("M.tla", &*module)], "M.tla", ("M.cfg", &config));

    let mut model = Model::load(&files, &[], &Options::default(), &Mismatches).unwrap();
    let begun = model.begin(&mut ());
    begun
        .and_then(|()| model.step(Event::new("Step"), &mut ()))
        .unwrap_err()
}

/// Returns the lines about a false invariant, without the heading and the location.
fn explanation(formula: &str) -> Vec<String> {
    let failure = failure(formula, "INVARIANT P");
    assert_eq!(failure.signature.to_string(), "invariant: P");

    lines(&failure)
}

/// Returns the lines of a report, without the heading and the locations.
fn lines(failure: &Failure) -> Vec<String> {
    let lines = failure.reason.lines().skip(1).map(str::trim);
    lines
        .filter(|line| !line.starts_with("at "))
        .map(String::from)
        .collect()
}

#[test]
fn an_invariant_shows_its_bound_names_and_only_the_parts_that_matter() {
    assert_eq!(
        explanation(r"other = 0 /\ \A i \in 1..2 : up[i] => \A k \in 1..2 : Knows(i, k)"),
        [
            "for i = 2, k = 1, this is false",
            "seen[i][k] > 0",
            "seen[i][k] = 0",
            "up[i] = TRUE"
        ]
    );
}

#[test]
fn an_empty_set_inside_of_a_condition_is_not_the_cause() {
    for condition in [
        r"{i + 1 : i \in 1..other} = {1}",
        r"~\A i, k \in 1..other : Knows(i, k)",
    ] {
        let signature = failure(condition, "").signature.detail;
        assert_eq!(signature, format!("Step needs {condition}"));
    }
}

#[test]
fn a_signature_names_the_false_conjunct_below_a_quantifier() {
    for (condition, conjunct) in [
        (r"\A i \in 1..2 : i > 0 /\ other > i", "other > i"),
        (r"\A i \in 1..2 : i > 1 /\ other > i", "i > 1"),
        (
            r"\A i \in 1..2 : i > 0 => \A k \in 1..2 : other < k /\ k <= i",
            "k <= i",
        ),
    ] {
        let signature = failure(condition, "").signature.detail;
        assert_eq!(signature, format!("Step needs {conjunct}"));
    }
}

#[test]
fn parameters_show_their_own_values() {
    assert_eq!(
        explanation(r"\A <<i, k>> \in {<<1, 2>>} : Knows(k, i)"),
        [
            "for i = 1, k = 2, this is false",
            "seen[i][k] > 0",
            "seen[i][k] = 0",
            "i = 2",
            "k = 1"
        ]
    );
}

#[test]
fn local_definitions_have_the_values_of_the_false_case() {
    assert_eq!(
        explanation(r"\A i \in 1..2 : LET s == seen[i][1] IN IF up[i] THEN s * s > 0 ELSE TRUE"),
        [
            "for i = 2, this is false",
            "s * s > 0",
            "s * s = 0",
            "s = 0",
            "seen[i][1] = 0",
            "up[i] = TRUE"
        ]
    );
}

#[test]
fn a_negated_existence_shows_its_witness() {
    let formula = r"~ \E i, k \in 1..2 : seen[i][k] = 8";
    assert_eq!(
        explanation(formula),
        ["for i = 2, k = 2, this is false", formula, "seen[i][k] = 8"]
    );
}

#[test]
fn a_formula_without_a_single_culprit_shows_the_variables_that_it_reads() {
    let formula = r"{i \in 1..2 : ~up[i]} # {}";
    assert_eq!(
        explanation(formula),
        [
            "this is false",
            formula,
            r"{i \in 1..2 : ~up[i]} = {}",
            "in this state",
            "up = <<TRUE, TRUE>>"
        ]
    );
}

#[test]
fn an_operand_without_a_value_is_omitted() {
    let formula = r"(other > 0 /\ up[other]) \/ other = 7";
    assert_eq!(
        explanation(formula),
        ["this is false", formula, "other = 0"]
    );
}

#[test]
fn a_condition_shows_its_culprit_and_keeps_its_signature() {
    let failure = failure(r"\A i, k \in 1..2 : Knows(i, k)", "");
    assert_eq!(
        failure.signature.detail,
        r"Step needs \A i, k \in 1..2 : Knows(i, k)"
    );

    let expected = r"the spec does not allow this step of Step: this is false
    \A i, k \in 1..2 : Knows(i, k)
  at M.tla:7:6
for i = 2, k = 1, this is false
    seen[i][k] > 0
  at M.tla:6:16
    seen[i][k] = 0
";
    assert_eq!(failure.reason, expected);
}

#[test]
fn a_missing_record_is_compared_with_the_nearest_element() {
    let sent = r"{[to |-> i, log |-> seen[i]] : i \in 1..2}";
    for set in [sent, &format!(r"DOMAIN [s \in {sent} |-> 1]")] {
        let formula = format!(r"LET m == [to |-> 1, log |-> <<other, 8>>, n |-> 1] IN m \in {set}");
        let expected = "\
    m.n: the value has 1, the nearest element has nothing
    m.to: the value has 1, the nearest element has 2
    the nearest element is [log |-> <<0, 8>>, to |-> 2]
";
        let reason = failure(&formula, "").reason;
        assert!(reason.ends_with(expected), "{reason}");
    }
}

#[test]
fn a_false_existence_shows_the_false_conjunct_of_each_candidate() {
    let formula = r"\E i \in 1..2 : LET s == seen[i] IN s[1] = 0 /\ other > 0";
    let failure = failure(formula, "");
    assert_eq!(failure.signature.detail, format!("Step needs {formula}"));

    let expected = "\
every candidate fails:
  for i = 2, this is false
      other > 0
    at M.tla:7:54
      other = 0
  for i = 1, this is false
      s[1] = 0
    at M.tla:7:42
      s[1] = 5
";
    assert!(failure.reason.ends_with(expected), "{failure}");
}

#[test]
fn the_candidates_with_the_fewest_false_conjuncts_come_first() {
    let lines = explanation(r"\E i \in 1..50 : i < other /\ i = 40");
    assert_eq!(lines[3], "for i = 40, this is false");
    assert!(lines.contains(&"and 47 more".to_owned()), "{lines:?}");
}

#[test]
fn a_quantified_action_shows_its_other_candidates() {
    let failure = failure(r"\E i \in 1..2 : i > 1 /\ other > i /\ other' = i", "");
    assert_eq!(
        lines(&failure),
        [
            "other > i",
            "other = 0",
            "i = 2",
            "the nearest candidate is i = 2; others fail as well:",
            "for i = 1, this is false",
            "i > 1"
        ]
    );
}

#[test]
fn a_composed_action_shows_the_false_condition_of_its_second_step() {
    let failure = failure(r"(other' = 5) \cdot (other < 3 /\ other' = 0)", "");
    assert_eq!(lines(&failure), ["other < 3", "other = 5"]);
}

#[test]
fn comparisons_are_not_listed_with_their_truth_values() {
    let formula = r"~(other = 0) \/ other > 3";
    assert_eq!(lines(&failure(formula, "")), [formula, "other = 0"]);
}

#[test]
fn long_definitions_are_named_and_long_values_are_wrapped() {
    let formula =
        r"LET Big(n) == {1000000 + n + other + element : element \in 1..60} IN 7 \in Big(1)";
    let lines = lines(&failure(formula, ""));
    assert!(lines[1].starts_with("Big(1) = {1000002, "), "{lines:?}");
    assert!(lines.iter().all(|line| line.len() <= 100), "{lines:?}");
}

#[test]
fn nested_alternatives_show_the_most_specific_one() {
    let formula = r"\E i \in {1} : LET S == {seen[i][1]} IN S = {} \/ \E n \in S : {n} # S";
    assert_eq!(
        lines(&failure(formula, ""))[2..],
        [
            "for i = 1, n = 5, this is false",
            "{n} # S",
            "{n} = {5}",
            "S = {5}"
        ]
    );
}
