//! Tests lines that have a state but no event.

use super::*;

const MUTEX: &str = r"
EXTENDS Naturals
CONSTANT Node
VARIABLES has, uses
Init == has = [i \in Node |-> FALSE] /\ uses = [i \in Node |-> 0]
Enter(i) == /\ \A j \in Node : ~has[j]
            /\ has' = [has EXCEPT ![i] = TRUE]
            /\ uses' = [uses EXCEPT ![i] = @ + 1]
Leave(i) == has[i] /\ has' = [has EXCEPT ![i] = FALSE] /\ UNCHANGED uses
Next == \E i \in Node : Enter(i) \/ Leave(i)
Safe == \A i \in Node : uses[i] < 4
";

/// Only the second step reveals what the first one chose.
const SECRET: &str = r"
EXTENDS Naturals
CONSTANT Node
VARIABLES secret, shown
Init == secret = 0 /\ shown = 0
Pick == shown = 0 /\ shown' = 1 /\ \E n \in 5..8 : secret' = n
Show == shown = 1 /\ secret > 1 /\ shown' = secret /\ UNCHANGED secret
Next == Pick \/ Show
Safe == secret # 6
";

/// Checks logs whose lines are separated by semicolons.
fn check_with(body: &str, texts: &[&str], settings: Settings) -> LogReport {
    let config = "CONSTANT Node = {n1, n2} INIT Init NEXT Next INVARIANT Safe";
    let format = LogFormat::parse("syntax = 'logfmt'").unwrap();
    let mut validator = Validator::new(spec(body, config), &format, settings).unwrap();

    let texts = Vec::from_iter(texts.iter().map(|text| text.replace("; ", "\n")));
    let logs = texts.iter().map(|text| log("a.log", text.as_bytes()));
    validator.check(logs.collect(), Some(Order::Causal), &mut |_| ())
}

fn check(body: &str, texts: &[&str]) -> LogReport {
    check_with(body, texts, Settings::default())
}

#[test]
fn a_line_may_take_no_step_or_several() {
    let text = "node=n1 has=false; node=n1 has=false uses=2; node=n2 has=true uses=1";
    let report = check(MUTEX, &[text]);
    assert_eq!(report.summary(), "accepted (3 lines, 3 without an event)");
    assert_eq!(report.compared["uses"], 2);

    let rejection = rejection(check(MUTEX, &[&format!("{text}; node=n1 uses=1")]));
    assert_eq!(rejection.line, 4);
    let difference = "uses[n1]: the log has 1, the spec has 2";
    assert!(rejection.reason.contains(difference), "{rejection}");
}

#[test]
fn a_line_cannot_change_what_another_node_has_logged() {
    for first in [
        "has=true",
        "event=Enter has=true",
        "has=true; node=n1 uses=1",
    ] {
        let text = format!("node=n1 {first}; node=n2 has=true");
        let signature = rejection(check(MUTEX, &[&text])).signature;
        assert!(signature.contains("Enter needs"), "{signature}");
    }
}

#[test]
fn a_line_may_hold_the_entries_of_all_nodes() {
    let body = r#"CONSTANT Node VARIABLE role
        Init == role = [i \in Node |-> "idle"]
        Next == \E i \in Node : role' = [role EXCEPT ![i] = "busy"]"#;
    let mut validator = validator(body, "CONSTANT Node = {n1, n2} INIT Init NEXT Next");

    let text = br#"{"node": "n1", "role": {"n1": "busy", "n2": "idle"}}
        {"node": "n1", "role": {"n1": "idle", "n2": "idle"}}"#;
    let report = validator.check(vec![log("a.log", text)], None, &mut |_| ());
    assert_eq!(rejection(report).line, 2);
}

#[test]
fn an_event_between_states_is_exactly_one_step() {
    let report = check(MUTEX, &["node=n1 has=true; node=n1 event=Leave"]);
    assert_eq!(report.summary(), "accepted (2 lines, 1 without an event)");

    let report = check(MUTEX, &["node=n1 has=false; node=n1 event=Leave"]);
    assert_eq!(rejection(report).line, 2);
}

#[test]
fn inferred_steps_must_satisfy_the_invariants() {
    let text = "node=n1 has=false uses=3; node=n1 has=false uses=4";
    let report = check(MUTEX, &[text]);
    assert_eq!(rejection(report).signature, "invariant: Safe");
}

#[test]
fn states_can_be_merged_in_causal_order() {
    let first = "node=n1 has=true";
    let report = check(MUTEX, &[first, "node=n2 has=true; node=n2 has=false"]);
    assert_eq!(report.verdict, Verdict::Accepted);

    rejection(check(MUTEX, &[first, "node=n2 has=true"]));
}

#[test]
fn both_searches_consider_every_hidden_value() {
    for max_matching_states in [1, 100] {
        let settings = Settings {
            max_matching_states,
            ..Settings::default()
        };
        let check = |last| check_with(SECRET, &[&format!("shown=1; shown={last}")], settings);

        assert_eq!(check(5).verdict, Verdict::Accepted);
        assert_eq!(check(8).verdict, Verdict::Accepted);
        assert_eq!(rejection(check(6)).line, 2);
        assert_eq!(rejection(check(9)).line, 2);
    }
}

#[test]
fn a_limit_makes_later_mismatches_unknown() {
    let body = SECRET.replace("5..8", "Nat");
    for texts in [
        &["shown=1; shown=9"][..],
        &["shown=1; event=Show shown=9"],
        &["shown=1; shown=9", "shown=0"],
    ] {
        let verdict = check(&body, texts).verdict;
        let Verdict::Unknown(limit) = verdict else {
            panic!("expected an unknown verdict, found {verdict:?}");
        };
        assert_eq!(limit.line, Some(2));
        assert!(limit.help.starts_with("report secret"), "{}", limit.help);
    }
}

#[test]
fn a_log_with_other_names_needs_no_mapping_module() {
    let text = br#"{"event": "granted", "owner": "c1"}
        {"level": "INFO", "target": "lock", "fields": {"owner": "None"}}"#;

    let report = lock(
        text,
        "event = ''\nfields.owner = 'holder'",
        Settings::default(),
    );
    assert_eq!(report.summary(), "accepted (2 lines, 2 without an event)");
    assert!(
        validator(LOCK, LOCK_CONFIG)
            .missing_actions([&report])
            .is_empty()
    );
}

#[test]
fn old_states_are_discarded() {
    let body = "EXTENDS Naturals
        VARIABLE x
        Init == x = [i \\in 1..4000 |-> 0]
        Add == x[1] < 400 /\\ x' = [x EXCEPT ![1] = @ + 1]
        count == x[1]";
    let mut validator = validator(body, "INIT Init NEXT Add");

    // The states total 12 MiB, and the model resets its memory at 8 MiB.
    let text = String::from_iter((1..=401).map(|count| format!("{{\"state.count\": {count}}}\n")));
    let report = validator.check(vec![log("a.log", text.as_bytes())], None, &mut |_| ());
    assert_eq!(rejection(report).line, 401);
    assert!(validator.model.memory() < 8 << 20);
}

#[test]
fn a_field_that_only_its_name_keeps_from_being_checked_is_an_error() {
    for (line, cause) in [
        ("node=n1 Has=true uses=1", "the spec calls it `has`"),
        ("node=n1 event=Enter USES=2", "the spec calls it `uses`"),
        ("node=n1 action=Leave has=false", "`action` names an action"),
    ] {
        let summary = check(MUTEX, &[line]).summary();
        assert!(summary.contains(cause), "{summary}");
    }

    let report = check(MUTEX, &["node=n1 has=true Has=other level=info"]);
    assert_eq!(report.verdict, Verdict::Accepted);
}

#[test]
fn a_whole_number_may_have_a_decimal_point() {
    let summary = |uses: &str| check(MUTEX, &[&format!("node=n1 uses={uses}")]).summary();
    assert_eq!(summary("2.0"), summary("2"));
    assert!(!summary("2.5").starts_with("accepted"));
}
