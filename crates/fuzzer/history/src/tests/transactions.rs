//! Tests sessions, anomaly names and explanations.

use modelfuzz_core::observation::Observation;

use super::*;
use crate::monitor::Monitor;

/// Expands statements such as `a+x1` (the session `a` appends 1 to `x`), `a=x1` (it writes),
/// `a?x12` (it reads `<<1, 2>>`), `a:x1` (it reads 1), `a.` (it commits) and `a!` (it aborts).
/// `a~` is a commit with an unknown outcome.
pub(super) fn statements(text: &str) -> String {
    let mut lines = Vec::new();
    for word in text.split_whitespace() {
        let (session, rest) = word.split_at(1);
        let session = format!("session = \"{session}\"");
        let (key, digits) = rest[1..].split_at(rest.len().min(2) - 1);
        let start = format!("{session}, key = \"{key}\"");

        let list = Vec::from_iter(digits.chars().map(String::from)).join(", ");
        lines.push(match &rest[..1] {
            "+" => format!("append({start}, value = {digits})"),
            "=" => format!("write({start}, value = {digits})"),
            "?" => format!("read({start}) -> <<{list}>>"),
            ":" if digits.is_empty() => format!("read({start}) -> Nil"),
            ":" => format!("read({start}) -> {digits}"),
            "." => format!("commit({session})"),
            "~" => format!("commit({session}) -> ?"),
            _ => format!("abort({session})"),
        });
    }
    lines.join("\n")
}

#[test]
fn each_anomaly_has_its_name_and_its_levels() {
    // Each number is how many levels allow the anomaly.
    let cases = [
        ("a+x1 a. b?x2 b.", "read of a value that nobody wrote", 0),
        ("a+x1 a. b?x11 b.", "duplicate element", 0),
        (
            "a+x1 a?x a.",
            "read that contradicts its own transaction",
            0,
        ),
        (
            "a:x1 a=x1 a.",
            "read that contradicts its own transaction",
            0,
        ),
        ("a=x1 b:x1 a! b.", "aborted read (G1a)", 0),
        ("a+x1 b?x1 b.", "aborted read (G1a)", 0),
        ("a=x1 b:x1 a=x2 a. b.", "intermediate read (G1b)", 0),
        ("a+x1 a+x2 a. b?x2 b.", "partial write", 0),
        ("a+x1 a. b?x1 b. c+x2 c. d?x2 d.", "diverging reads", 0),
        (
            "a+x1 b+x2 b+y3 a+y4 a. b. c?x12 c?y34 c.",
            "dirty write (G0)",
            0,
        ),
        ("a+x1 b+x2 a+x3 a. b. c?x123 c.", "dirty write (G0)", 0),
        (
            "a=x1 b=y2 a:y2 b:x1 a. b.",
            "circular information flow (G1c)",
            0,
        ),
        ("a:x b:x a=x1 a. b=x2 b.", "lost update (P4)", 1),
        ("a?x b+x1 b. a+x2 a. c?x12 c.", "lost update (P4)", 1),
        (
            "a+x1 a+y2 a. b?x1 b?y b.",
            "observed transaction vanishes (OTV)",
            1,
        ),
        ("b?y a+x1 a+y2 a. b?x1 b.", "read skew (G-single)", 1),
        (
            "a+x1 a. b+y2 b. c?x1 c?y c. d?x d?y2 d.",
            "long fork (G-nonadjacent)",
            1,
        ),
        ("a?x b?y a+y1 b+x2 a. b.", "write skew (G2-item)", 2),
        ("a+x1 a. b?x b.", "stale read", 3),
        ("a+x1 a. b+x2 b. c?x21 c.", "order against real time", 3),
    ];

    for (text, name, allowing) in cases {
        let explanation = rejection(&built_in("StrictSerializable"), &statements(text));
        assert_eq!(explanation.signature(), name, "{text}\n{explanation}");

        let verdicts = explanation.anomaly.unwrap().levels.into_iter();
        let expected = (0..4).map(|level| Some(level < allowing));
        assert!(verdicts.map(|(_, verdict)| verdict).eq(expected), "{text}");
    }
}

#[test]
fn the_explanation_has_only_the_transactions_of_the_anomaly() {
    let text = statements("c+x3 c. a?x3 b?y c+z4 a+y1 b+x2 c. a. b. c?z4 c.");
    assert_eq!(
        rejection(&built_in("Serializable"), &text).to_string(),
        r#"T3, client "a", time 4 to 17: committed
  read key "x": <<3>>
  append 1 to key "y"
T4, client "b", time 6 to 19: committed
  read key "y": <<>>
  append 2 to key "x"
these transactions have no valid order
  T3 must come before T4: T3 reads key "x" without the 2 that T4 writes
  T4 must come before T3: T4 reads key "y" without the 1 that T3 writes
the history is allowed by: read committed, snapshot isolation
the history is forbidden by: serializability, strict serializability
"#
    );
}

#[test]
fn only_a_commit_makes_statements_count() {
    let api = built_in("StrictSerializable");
    for text in [
        "a+x1 a~ b?x1 b.",
        "a+x1 a~ b?x b.",
        "a?x5 a! b?x6 b~ c?x7 d?x d.",
        "a+x1 a! a+x2 a. b?x2 b.",
    ] {
        assert_accepts(&api, &statements(text));
    }
    rejection(&api, &statements("a+x1 a+y2 a~ b?x1 b?y b."));
}

#[test]
fn the_reads_of_an_unknown_commit_count_after_a_read_has_seen_its_write() {
    for level in [
        "SnapshotIsolation",
        "StrongSnapshotIsolation",
        "StrictSerializable",
    ] {
        let api = built_in(level);
        for (start, correct, wrong) in [
            ("a?x b+x1 b. a+x2 a~", "c?x1 c.", "c?x12 c."),
            ("a:y9 a=x1 a~", "c:x1 c~ d:x d.", "c:x1 c."),
            ("a?z9 a+x1 a~ b?x1 b+y2 b~", "c?y c.", "c?y2 c."),
        ] {
            let [start, correct, wrong] = [start, correct, wrong].map(statements);
            assert_ends(&api, &start, &correct, &wrong);
        }

        // The commit may be late, and another transaction may have written the same value.
        assert_accepts(&api, &statements("a?x a+x1 a~ a?x a. b?x1 b."));
        assert_accepts(&api, &statements("a:y9 a=x1 a~ b=x1 b. c:x1 c."));
    }
}

#[test]
fn a_report_says_that_the_client_had_to_abort() {
    let text = statements("a+x1 a+y2") + " -> !\n" + &statements("a. b?x1 b.");
    let report = rejection(&built_in("Serializable"), &text).to_string();
    assert!(
        report.contains("had to abort after a statement"),
        "{report}"
    );
}

#[test]
fn a_failed_statement_ends_its_transaction() {
    for outcome in ["?", "!"] {
        let start = statements("a+x1 a+y2") + " -> " + outcome + "\n" + &statements("a+x3 a.");
        let read = |list| format!(r#"get(key = "x") -> {list}"#);
        assert_ends(
            &built_in("StrictSerializable"),
            &start,
            &read("<<3>>"),
            &read("<<1, 3>>"),
        );
    }
}

#[test]
fn a_call_without_a_session_is_a_transaction() {
    let start = "put(session = Nil, key = 1, value = 5); put(key = 1, value = 6) -> !";
    assert_ends(
        &built_in("StrictSerializable"),
        start,
        "get(key = 1) -> 5",
        "get(key = 1) -> 6",
    );
}

#[test]
fn a_key_argument_does_not_split_transactions() {
    let txn = |key, step| format!("txn(key = {key}, value = <<{step}>>) -> <<{step}>>;");
    let text = txn(0, r#"<<"w", 1, 1>>"#) + &txn(1, r#"<<"r", 1, Nil>>"#);
    assert_eq!(
        rejection(&built_in("StrictSerializable"), &text).signature(),
        "stale read"
    );
}

#[test]
fn sequential_consistency_adds_the_order_of_each_session() {
    let mut api = built_in("SnapshotIsolation");
    assert_accepts(&api, &statements("a+x1 a. a?x a."));

    api.consistency = Consistency::Sequential;
    assert_ends(
        &api,
        &statements("a+x1 a."),
        &statements("b?x b."),
        &statements("a?x a."),
    );
}

#[test]
fn a_spec_can_add_real_time_to_a_level() {
    let api = own("EXTENDS SnapshotIsolation\nRealTime == TRUE");
    assert_accepts(&api, &statements("a?x b?y a+y1 b+x2 a. b."));
    assert_eq!(
        rejection(&api, &statements("a+x1 a. b?x b.")).signature(),
        "stale read"
    );
}

#[test]
fn an_anomaly_that_the_spec_allows_is_not_the_cause() {
    let api = own("EXTENDS SnapshotIsolation\nRealTime == TRUE");
    let explanation = rejection(&api, &statements("a?x a+y1 a. b?y b+x2 b."));
    assert_eq!(explanation.signature(), "stale read");

    // The reader also loses an update of `y`.
    for level in ["MonotonicAtomicView", "StrongReadCommitted"] {
        let text = statements("a+x1 a+y2 a. b?x1 b?y b+y3 b.");
        let signature = rejection(&built_in(level), &text).signature();
        assert_eq!(signature, "observed transaction vanishes (OTV)");
    }
}

#[test]
fn anomalies_are_unnamed_if_the_store_has_initial_values() {
    let body = "EXTENDS Serializable\nFilled == store = [x |-> 5] /\\ result = Nil";
    let api = configured(body, "INIT Filled");

    let explanation = rejection(&api, &statements("a:x5 b:x5 a=x1 b=x2 a. b."));
    assert_eq!(explanation.anomaly, Some(Anomaly::default()));
}

#[test]
fn monotonic_atomic_view_allows_read_skew_but_not_otv() {
    let api = built_in("MonotonicAtomicView");
    assert_accepts(&api, &statements("b?y a+x1 a+y2 a. b?x1 b+y3 b?y23 b."));

    let signature = rejection(&api, &statements("a+x1 a+y2 a. b?x1 b?y b.")).signature();
    assert_eq!(signature, "observed transaction vanishes (OTV)");

    // Only a list reveals the writes that precede the reader's own.
    rejection(&api, &statements("a+x1 a+y2 a. b+x3 b?x13 b?y b."));
    assert_accepts(&api, &statements("a=x1 a=y2 a. b=x3 b:x3 b:y b."));
}

#[test]
#[ignore = "daily"]
fn a_read_may_follow_many_commits() {
    let writes = statements(&"a=x1 a. ".repeat(1_500));
    let text = writes + "\n" + &statements("a=x2 a. a:x2 a.");

    for level in [
        "ReadCommitted",
        "MonotonicAtomicView",
        "StrongReadCommitted",
    ] {
        // Otherwise the search could move the last write to the start.
        let mut api = built_in(level);
        api.consistency = Consistency::Sequential;
        assert_accepts(&api, &text);
    }
}

#[test]
fn strong_reads_see_all_earlier_commits() {
    let mut api = built_in("StrongReadCommitted");
    for text in [
        "b?y a+x1 a+y2 a. b?x1 b+y3 b?y23 b.",
        "b?y a+x1 a. b?x b.",
        "a+x1 a~ b?x b. b?x1 b.",
        "a=x1 a. a=x2 a. b:y a=x1 a. b:x1 b.",
    ] {
        assert_accepts(&api, &statements(text));
    }

    for text in ["a+x1 a. b?x b.", "c:y a+x1 a. a+x2 a. b?x1 b=y3 b. c."] {
        assert_eq!(rejection(&api, &statements(text)).signature(), "stale read");
    }

    api.consistency = Consistency::Sequential;
    let [start, other, same] = ["a+x1 a.", "b?x b.", "a?x a."].map(statements);
    assert_ends(&api, &start, &other, &same);
}

#[test]
fn a_level_with_stale_reads_rejects_real_time() {
    for level in ["ReadCommitted", "MonotonicAtomicView"] {
        let api = own(&format!("EXTENDS {level}\nRealTime == TRUE"));
        let error = Checker::new(&api).unwrap_err().to_string();
        assert!(error.contains("use StrongReadCommitted"), "{error}");
    }
}

#[test]
fn repeated_values_get_a_verdict_and_the_false_condition() {
    let text = statements("a=x1 a. a:x1 b:x1 a=x1 b=x2 a. b. c:x3 c.");
    let explanation = rejection(&built_in("Serializable"), &text);

    let text = explanation.to_string();
    assert_eq!(explanation.anomaly.unwrap().kind, None);
    assert!(
        text.contains("forbidden by: read committed") && text.contains("Transaction"),
        "{text}"
    );
}

#[test]
fn malformed_calls_are_errors() {
    let cases = [
        ("delete(key = 1)", "has no operation `delete`"),
        (
            "append(session = 1, key = 1, value = 1)",
            "no transaction has committed",
        ),
        ("commit", "has no argument `session`"),
        ("append(key = 1)", "has no argument `value`"),
        (
            "txn(value = <<<<\"x\", 1, 2>>>>) -> ?",
            "invalid steps: <<\"x\", 1, 2>>",
        ),
        (
            "txn(value = <<<<\"w\", 1, 2>>>>) -> <<>>",
            "the result's steps differ",
        ),
        (
            "put(key = 1, value = 1); append(key = 1, value = 2)",
            "both write and append",
        ),
        (
            "append(key = 1, value = 2); get(key = 1) -> 2",
            "return the elements as a list",
        ),
    ];
    for (text, expected) in cases {
        let error = check(&built_in("Serializable"), text)
            .unwrap_err()
            .to_string();
        assert!(error.contains(expected), "{error}");
    }

    let mut overtaken = history(&statements("a+x1 a."));
    overtaken.calls[0].outcome = Outcome::Open;
    let error = Checker::new(&built_in("Serializable"))
        .unwrap()
        .check(&overtaken);
    assert!(error.unwrap_err().to_string().contains("has none"));
}

/// Passes statements to a monitor, and returns it with whether it has accepted each one.
fn monitor(text: &str) -> (Monitor, Vec<bool>) {
    let complete = history(&statements(text));
    let mut monitor = Monitor::new(Checker::new(&built_in("Serializable")).unwrap());
    monitor.begin();

    let mut accepted = Vec::new();
    for (index, call) in complete.calls.iter().enumerate() {
        let calls = complete.calls[..=index].to_vec();
        let returned = Observation::Returned {
            call: call.number,
            result: Value::NIL,
            client: None,
        };
        let verdict = monitor.update(&History { calls }, index, &returned);
        accepted.push(verdict == Ok(Verdict::Accepted));
    }
    (monitor, accepted)
}

#[test]
fn the_monitor_rejects_the_commit_that_completes_an_anomaly() {
    let (_, accepted) = monitor("a?x b?y a+y1 b+x2 a. b.");
    assert_eq!(accepted, [true, true, true, true, true, false]);
}

#[test]
fn a_read_is_evidence_only_after_a_write_has_committed() {
    for (text, expected) in [
        ("a?x a. b?y", false),
        ("a+x1 b?y b. b?y", false),
        ("a+x1 a. b?y", true),
    ] {
        assert_eq!(monitor(text).0.has_read_after_write, expected, "{text}");
    }
}

#[test]
fn the_order_of_set_elements_does_not_hide_the_writer_of_a_value() {
    let mut history =
        history("put(key = 1, value = {1, 2}); put(key = 1, value = {3}); get(key = 1)");
    history.calls[2].outcome = Outcome::Success(Value::Set(vec![2.into(), 1.into()]));

    let mut checker = Checker::new(&built_in("StrictSerializable")).unwrap();
    let Ok(Verdict::Rejected(explanation)) = checker.check(&history) else {
        panic!("the read misses the second write");
    };
    assert_eq!(explanation.anomaly.unwrap().transactions.len(), 3);
}

#[test]
#[ignore = "daily"]
fn an_exponential_number_of_cycles_does_not_delay_the_verdict() {
    // Each session misses the write of the next one 30 times, which gives 30^8 cycles.
    let mut text = String::new();
    for (session, next) in "abcdefgh".chars().zip("bcdefgha".chars()) {
        text += &format!("{session}?{next} ").repeat(30);
        text += &format!("{session}+{session}1 {session}. ");
    }
    rejection(&built_in("Serializable"), &statements(&text));
}
