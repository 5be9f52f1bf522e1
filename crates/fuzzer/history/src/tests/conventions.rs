//! Tests how the checker reads a user's spec.

use std::fs;

use super::*;

const CELL: &str = "EXTENDS Naturals, Sequences
    VARIABLES cell, result
    Init == cell = 0 /\\ result = 0
    Read == result' = cell /\\ UNCHANGED cell\n";

fn cell(more: &str) -> Api {
    own(&format!("{CELL}{more}"))
}

#[test]
fn an_action_that_keeps_the_result_accepts_any_result() {
    for unchanged in ["UNCHANGED result", "UNCHANGED <<result>>", "TRUE"] {
        let api = cell(&format!("Write(value) == cell' = value /\\ {unchanged}"));
        assert_ends(
            &api,
            r#"write(value = 1) -> "OK""#,
            "read -> 1",
            "read -> 0",
        );
    }
}

#[test]
fn conditions_on_the_result_do_not_apply_to_unknown_outcomes() {
    let api = cell("Add == result'.sum > cell /\\ cell' = cell + 1");
    assert_ends(
        &api,
        "add -> ?; read -> 1",
        "add -> [sum |-> 2]",
        "add -> [sum |-> 1]",
    );
}

#[test]
fn an_unknown_outcome_may_have_each_result_that_the_action_lists() {
    let api = cell("Jump == result' \\in {cell + 1, cell + 2} /\\ cell' = result'");
    assert_ends(&api, "jump -> ?", "read -> 2", "read -> 3");
    assert_eq!(rejection(&api, "jump -> 5").blocked[0].allowed, ["1", "2"]);
}

#[test]
fn invariants_restrict_the_order_and_skip_arbitrary_results() {
    let body = format!(
        "{CELL}Add == cell' = cell + 1 /\\ result' = cell + 1
         Reset == cell' = 0
         Small == cell <= 2
         Current == result = cell"
    );
    let api = configured(&body, "INIT Init INVARIANTS Small Current");
    assert_accepts(&api, "add -> ?; add -> ?; add -> ?; read -> 2; reset -> 7");

    let signature = rejection(&api, "add -> 1; add -> 2; add -> 3").signature();
    assert_eq!(signature, "a call makes the invariant Small false");
}

#[test]
fn an_error_in_a_wrong_order_does_not_matter() {
    let api = cell("Write(value) == cell' = value");
    assert_accepts(&api, r#"read -> "a"; & write(value = "a")"#);
}

#[test]
fn operations_can_have_other_actions_or_none() {
    let mut api = built_in("Register");
    api.actions
        .insert("stale-read".to_owned(), "Read".to_owned());
    api.unchecked.insert("failover".to_owned());

    let start = "write(value = 1); failover(to = 2) -> 5";
    assert_ends(&api, start, "stale-read -> 1", "stale-read -> Nil");
    assert_eq!(
        Checker::new(&api).unwrap().parameters("cas").unwrap(),
        ["expected", "value"]
    );
}

#[test]
fn a_definite_failure_has_no_effect() {
    assert_ends(
        &built_in("Register"),
        "write(value = 1) -> !",
        "read -> Nil",
        "read -> 1",
    );
}

#[test]
fn nil_is_a_model_value_unless_the_spec_gives_it_a_value() {
    let body = "VARIABLES result\nInit == result = 0\nRead == result' = Nil";
    for nil in ["CONSTANT Nil", "Nil == CHOOSE x : x \\notin {1}"] {
        assert_ends(
            &own(&format!("{nil}\n{body}")),
            "",
            "read -> Nil",
            "read -> 0",
        );
    }
    assert_ends(
        &own(&format!("Nil == 0\n{body}")),
        "read -> Nil",
        "read -> 0",
        "read -> 1",
    );
}

#[test]
fn a_spec_can_instantiate_a_built_in_spec() {
    let api = own("CONSTANT Nil
        VARIABLES jobs, result
        Q == INSTANCE Queue WITH queue <- jobs
        Init == Q!Init
        Submit(job) == Q!Enqueue(job)
        Take == Q!Dequeue");
    assert_ends(
        &api,
        "submit(job = 1) -> ?; take -> 1",
        "take -> Nil",
        "take -> 1",
    );
}

#[test]
fn the_configuration_can_make_keys_dependent() {
    let body = "EXTENDS KeyValue\nCopy(key, from) == Put(key, ValueOf(from))";
    let api = configured(body, "INIT Init CONSTANT Independent = FALSE");
    assert_accepts(
        &api,
        "put(key = 1, value = 5); copy(key = 2, from = 1); get(key = 2) -> 5",
    );
}

#[test]
fn a_file_needs_no_configuration_and_hides_a_built_in_spec() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("Queue.tla");
    fs::write(
        &path,
        format!("---- MODULE Queue ----\n{CELL}Other == cell = 1 /\\ result = 0\n===="),
    )
    .unwrap();
    assert_accepts(&Api::new(ApiSpec::read(&path, None).unwrap()), "read -> 0");

    fs::write(path.with_extension("cfg"), "INIT Other").unwrap();
    assert_accepts(&Api::new(ApiSpec::read(&path, None).unwrap()), "read -> 1");
}

#[test]
fn the_action_of_another_module_may_use_several_keys() {
    let api = own("EXTENDS KeyValue\nCopy(key, to) == Put(to, ValueOf(key))");
    assert_ends(
        &api,
        "put(key = 1, value = 7); copy(key = 1, to = 2)",
        "get(key = 2) -> 7",
        "get(key = 2) -> Nil",
    );
}

#[test]
fn each_key_is_a_separate_object_if_the_spec_has_no_keys() {
    let start = "increment(key = 1) -> 1";
    assert_ends(
        &built_in("Counter"),
        start,
        "increment(key = 2) -> 1",
        "increment(key = 1) -> 1",
    );
}

#[test]
fn a_single_rejected_call_points_to_the_spec() {
    let has_help = |text| {
        rejection(&built_in("Queue"), text)
            .to_string()
            .contains("help: no other call")
    };
    assert!(has_help("peek -> 0") && !has_help("enqueue(value = 1); peek -> 0"));
}

#[test]
fn sequential_consistency_without_clients_is_an_error() {
    let mut api = built_in("Register");
    api.consistency = Consistency::Sequential;
    let mut history = history("write(value = 1); read -> Nil");
    for call in &mut history.calls {
        call.client = None;
    }

    let error = Checker::new(&api).unwrap().check(&history).unwrap_err();
    assert!(error.to_string().contains("no call has one"), "{error}");
}
