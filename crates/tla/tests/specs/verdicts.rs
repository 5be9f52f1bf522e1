//! Specs whose verdicts are wrong if the checker reuses or skips too much work.

use super::spec_of;
use modelfuzz_checker::{CheckLimits, Simulation, Verdict, Workers, check, simulate, visit_steps};
use modelfuzz_spec::Spec;

const GUARDED: &str = r"---- MODULE Guarded ----
CONSTANT c
VARIABLE x
IsOne == c = 1
Direct == c = 1 /\ x' = 1
Indirect == IsOne /\ x' = 1
====";

fn load(body: &str, config: &str) -> Spec {
    let body = format!("EXTENDS Naturals, TLC\nVARIABLE x\n{body}");
    let config = format!("INIT Init NEXT Next {config}");
    spec_of(&body, &config, &[("Guarded.tla", GUARDED)])
}

fn assert_violated(body: &str, config: &str) {
    let limits = CheckLimits {
        deadlock: false,
        ..CheckLimits::default()
    };
    let verdict = check(&load(body, config), limits).verdict;
    assert!(
        matches!(verdict, Verdict::Invariant { .. }),
        "{body}: {verdict:?}"
    );
}

#[test]
fn loops_do_not_reuse_values_of_earlier_elements() {
    for invariant in [
        r"\A i \in {1, 2} : [x EXCEPT ![i] = @ + 1][i] < 3",
        r"\A i \in {1, 2} : x[i] \in {n \in Nat : n + 1 < x[3]}",
        r"\A i \in {1, 2} : <<x[i], 0>> \in {<<m, n>> \in {0, 5} \X {0} : m + n < x[3]}",
        r"\A i \in {1, 2} : [a |-> x[i]] \in [a : {n \in Nat : n + 1 < x[3]}]",
        r"\A i \in {1, 4}, j \in {3, 4} : x[j] < (LET d == x[i] IN d + 4)",
        r"\A i \in DOMAIN x :
            LET d == x[i] f[n \in 0..1] == IF n = 0 THEN d ELSE f[0] IN f[1] < 9 /\ d < 10",
    ] {
        let body = format!("Init == x = <<0, 5, 3, 9>> Next == UNCHANGED x Inv == {invariant}");
        assert_violated(&body, "INVARIANT Inv");
    }
}

#[test]
fn recursive_functions_of_different_invariants_stay_apart() {
    let body = r"Init == x = 1 Next == UNCHANGED x
        I == LET f[n \in Nat] == IF n = 0 THEN x + 8 ELSE f[n - 1] IN f[x] < 5
        J == LET g[n \in Nat] == IF n = 0 THEN x ELSE g[n - 1] IN g[x] < 5";
    assert_violated(body, "INVARIANT I J");
}

#[test]
fn conditions_can_read_bound_names_through_instances() {
    for action in [
        "I(n)!Direct",
        "I(n)!Indirect",
        "LET L == INSTANCE Guarded WITH c <- n IN L!Direct",
        r"LET L == INSTANCE Guarded WITH c <- n IN L!IsOne /\ x' = 1",
    ] {
        // The second state finds the last value of `n` from the first state in its register.
        let body = format!(
            r"I(n) == INSTANCE Guarded WITH c <- n
            Init == x \in {{2, 3}} Inv == x # 1
            Next == \E n \in (4 - x)..2 : {action}"
        );
        assert_violated(&body, "INVARIANT Inv");
    }
}

#[test]
fn parentheses_do_not_change_the_parts_of_a_junction() {
    for (junction, second) in [
        (r"(TRUE /\ FALSE /\ TRUE)", "TRUE"),
        (r"((FALSE \/ FALSE \/ TRUE))", "TRUE"),
        ("(\n /\\ TRUE\n /\\ FALSE\n /\\ TRUE\n)", "FALSE"),
    ] {
        let value = super::value_with(&format!("Op == {junction}"), "Op!2").unwrap();
        assert_eq!(value.to_string(), second, "{junction}");
    }
}

#[test]
fn a_continued_search_checks_invariants_that_another_violation_has_hidden() {
    let body = r"VARIABLE y
        Init == x = 0 /\ y = 0 Next == x' = 1 - x /\ y' = 1
        I == x = 0 J == y = 0";
    let limits = CheckLimits {
        all_violations: true,
        ..CheckLimits::default()
    };
    assert_eq!(check(&load(body, "INVARIANT I J"), limits).others.len(), 1);
}

#[test]
fn a_simulation_starts_with_the_registers_of_the_assumptions() {
    let spec = load(
        "ASSUME TLCSet(1, 5) Init == x = 0 Next == x' = TLCGet(1)",
        "",
    );
    let workers = Workers {
        count: 1,
        load: &|| None,
        print: &|_| {},
        interrupt: None,
    };
    let simulation = Simulation {
        behaviours: 2,
        depth: 3,
        seed: 1,
    };

    let found = simulate(&spec, simulation, CheckLimits::default(), &workers, &|_| {
        None
    });
    assert!(matches!(found.verdict, Verdict::Ok), "{:?}", found.verdict);
}

#[test]
fn counterexamples_and_graphs_can_read_the_level_and_registers() {
    let body = r#"ASSUME TLCSet(1, 10)
        Init == x = 0 Next == x' = TLCGet("level") + TLCGet(1)
        Short == TLCGet("level") < 5 Inv == x < 13"#;
    let spec = load(body, "CONSTRAINT Short INVARIANT Inv");
    let verdict = check(&spec, CheckLimits::default()).verdict;
    assert_eq!(format!("{:?}", verdict.path()), "[[0], [11], [12], [13]]");

    let workers = Workers {
        count: 1,
        load: &|| None,
        print: &|_| {},
        interrupt: None,
    };
    let mut states = Vec::new();
    visit_steps(&spec, CheckLimits::default(), &workers, &mut |step| {
        states.push(step.state.clone());
    })
    .unwrap();
    assert_eq!(states, verdict.path());
}

#[test]
fn the_liveness_check_can_read_the_level() {
    let body = r#"Init == x = 0 Next == x' = TLCGet("level")
        Short == TLCGet("level") < 4
        BelowTwo == <>[](x < 2) BelowThree == <>[](x < 3)"#;
    let verdict = |property| {
        let spec = load(body, &format!("CONSTRAINT Short PROPERTY {property}"));
        check(&spec, CheckLimits::default()).verdict
    };

    assert!(matches!(verdict("BelowThree"), Verdict::Ok));
    assert!(matches!(verdict("BelowTwo"), Verdict::Liveness { path, .. } if path.len() == 3));
}
