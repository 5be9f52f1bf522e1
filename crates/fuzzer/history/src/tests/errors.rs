//! Tests errors in specs and calls, none of which may be reported as a verdict.

use super::*;

const START: &str = "EXTENDS Naturals\nVARIABLES n, result\nInit == n = 0 /\\ result = 0\n";

#[track_caller]
fn assert_error(api: &Api, text: &str, call: Option<u64>, parts: &[&str]) {
    let error = check(api, text).unwrap_err();
    for part in parts {
        assert!(error.to_string().contains(part), "{error}");
    }
    assert_eq!(error.call, call);
}

#[test]
fn a_call_must_fit_an_action() {
    let api = built_in("Register");

    let parts = [
        "no action `GetAll` for the operation `get_all`",
        "Read, Write, Cas",
        "unchecked",
    ];
    assert_error(&api, "read -> Nil; get_all -> !", Some(2), &parts);

    let parts = ["`Write` has the parameter `value`, but the call write(v = 1) has no"];
    assert_error(&api, "write(v = 1) -> ?", Some(1), &parts);

    assert_error(
        &api,
        "read -> Nil; 1 >> 5",
        Some(1),
        &["no action `ReadItem`"],
    );
}

#[test]
fn a_result_of_another_type_is_an_error() {
    let parts = [
        r#"cannot be evaluated for read() returned "5""#,
        r#"cannot compare a string "5" with an integer 5"#,
        "Register.tla:8",
        "register = 5",
        "help: fix the spec, or use its types",
    ];
    assert_error(
        &built_in("Register"),
        r#"write(value = 5); read -> "5""#,
        Some(2),
        &parts,
    );
}

#[test]
fn an_unevaluable_unknown_outcome_is_not_a_rejection() {
    let api = own(&format!(
        "{START}Raise == result' > n /\\ n' = result'\nRead == result' = n /\\ n' = n"
    ));
    assert_error(
        &api,
        "raise -> ?; read -> 4",
        Some(1),
        &["define the action `RaiseUnknown`"],
    );
}

#[test]
fn an_action_must_not_read_the_last_result() {
    let api = own(&format!(
        "{START}Next == result' = result + 1 /\\ UNCHANGED n"
    ));
    assert_error(
        &api,
        "next -> 1",
        Some(1),
        &["reads `result` without a prime", "Own.tla:5:19"],
    );
}

#[test]
fn spec_errors_are_found_without_a_history() {
    let mut renamed = built_in("Register");
    renamed.actions.insert("peek".to_owned(), "Raed".to_owned());

    for (api, part) in [
        (built_in("Stack"), "or one of AtLeastOnce, Bank"),
        (renamed, "no action `Raed` for the operation `peek`"),
        (own("VARIABLE n\nInit == n = 0"), "has no variable `result`"),
        (
            own("VARIABLE result\nInit == result \\in {}"),
            "has no initial state",
        ),
        (own(&format!("{START}Get == result' = m")), "Own.tla:5:18"),
        (
            own(&format!("{START}Independent == \"kye\"")),
            "`Independent` does not name",
        ),
        (
            own(&format!("{START}ResultFields == {{1}}")),
            "`ResultFields` is not",
        ),
        (
            configured(&format!("{START}Big == n > 0"), "INIT Init INVARIANT Big"),
            "`Big` is false",
        ),
        (
            configured(&format!("{START}P == [](n = 0)"), "INIT Init PROPERTY P"),
            "PROPERTY `P`",
        ),
    ] {
        assert_error(&api, "", None, &[part]);
    }
}
