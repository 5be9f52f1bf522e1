//! Tests of finding the set of nodes.

use crate::new::outline::tests::read_with;
use crate::new::outline::{Outline, Reporting, Request};

fn read(body: &str, constants: Option<&str>, node_set: Option<&str>) -> Result<Outline, String> {
    let request = Request {
        reporting: Reporting::Events,
        node_set,
    };
    let config = constants.map(|constants| format!("CONSTANTS {constants} INIT Init NEXT Next"));
    read_with(request, body, config.as_deref())
}

/// The names of the sets are misleading on purpose.
const JOBS: &str = r"CONSTANTS Server, Painter
VARIABLE painted
Init == painted = [w \in Painter |-> {}]
Paint(w, c) == painted' = [painted EXCEPT ![w] = @ \cup {c}]
Next == \E c \in Server, w \in Painter : Paint(w, c)";

#[test]
fn the_nodes_are_what_indexes_the_variables() {
    for constants in [
        None,
        Some("Server = {red, blue} Painter = {1, 2, 3}"),
        Some("Server = {1, 2, 3} Painter = {1, 2, 3}"),
    ] {
        let outline = read(JOBS, constants, None).unwrap();
        assert_eq!(outline.nodes.as_deref(), Some("Painter"), "{constants:?}");
        assert_eq!(
            outline.node_definitions.contains("n3 == 3"),
            constants.is_some()
        );
    }
}

#[test]
fn an_action_may_choose_its_node_from_an_interval_or_a_variable() {
    for set in ["1..N", "replicas"] {
        let body = format!(
            r"CONSTANTS N, Values
VARIABLES replicas, log
Init == replicas = 1..N /\ log = [r \in 1..N |-> <<>>]
Write == \E r \in {set}, v \in Values : log' = [log EXCEPT ![r] = <<v>>] /\ UNCHANGED replicas
Next == Write"
        );
        let outline = read(&body, Some("N = 4 Values = {v1, v2}"), None).unwrap();

        assert_eq!(outline.nodes.as_deref(), Some(set));
        assert!(outline.node_definitions.ends_with("n3 == 3\nn4 == 4\n"));
    }
}

#[test]
fn equal_evidence_is_a_question_that_the_option_answers() {
    let body = r"CONSTANTS A, B
VARIABLE x
Init == x = [a \in A |-> [b \in B |-> 0]]
Set(a, b) == x' = [x EXCEPT ![a][b] = 1]
Next == \E a \in A, b \in B : Set(a, b)";

    for constants in [None, Some("A = {a1, a2} B = {b1, b2}")] {
        let error = read(body, constants, None).unwrap_err();
        assert!(
            error.contains("pass `--node-set=A` or `--node-set=B`"),
            "{error}"
        );

        let config = read(body, constants, Some("B")).unwrap().config;
        assert!(config.contains("B = {n1, n2, n3}"), "{config}");
    }

    let outline = read(body, Some("A = {a1, a2} B = {b1, b2}"), Some(r"A \cup B")).unwrap();
    assert!(outline.config.contains("A = {n1, n2}\n  B = {n3, n4}"));
    assert_eq!(read(body, None, Some("{}")).unwrap().nodes, None);
}

#[test]
fn the_option_must_be_a_set_of_nodes() {
    for (set, reason) in [
        ("Painters", "`Painters`"),
        ("3", "its value is 3"),
        ("Nat", "Nat"),
    ] {
        let error = read(JOBS, None, Some(set)).unwrap_err();
        let (_, rest) = error.split_once("is not a set of nodes: ").expect(&error);
        assert!(rest.contains(reason), "{error}");
    }
}

#[test]
fn numbers_that_index_nothing_are_only_suggested() {
    let body =
        r"CONSTANT Value VARIABLE x Init == x = 0 Put(v) == x' = v Next == \E v \in Value : Put(v)";
    let outline = read(body, Some("Value = {1, 2}"), None).unwrap();

    assert_eq!(outline.nodes, None);
    assert_eq!(outline.other_node_sets, ["Value"]);
}

#[test]
fn a_numbered_node_outside_the_set_counts_only_if_it_could_own_a_variable() {
    let constants = Some("Server = {n3} Painter = {n1, n2}");
    assert_eq!(read(JOBS, constants, None).unwrap().node_count, 2);

    let body = JOBS.replace("VARIABLE", "VARIABLES owner,");
    let body = body.replace("Init ==", r"Init == owner = 0 /\");
    assert_eq!(read(&body, constants, None).unwrap().node_count, 3);
}

#[test]
fn a_definition_does_not_leave_out_a_node_of_the_constant() {
    let body = JOBS.replace(r"\in Painter", r"\in Helper");
    let body = body.replace(
        "VARIABLE",
        "CONSTANT Boss Helper == Painter \\ {Boss}\nVARIABLE",
    );
    let outline = read(
        &body,
        Some("Server = {1} Painter = {a, b, c} Boss = a"),
        None,
    )
    .unwrap();

    assert_eq!(
        (outline.nodes.as_deref(), outline.node_count),
        (Some("Painter"), 3)
    );
}
