//! Tests that read histories in each format.

use modelfuzz_core::ApiSpec;

use super::*;
use crate::tests::{invalid, rejection};

fn validator(spec: &str, settings: HistorySettings) -> HistoryValidator {
    HistoryValidator::new(&Api::new(ApiSpec::built_in(spec)), settings).unwrap()
}

fn log(text: &str) -> Log<'_> {
    Log {
        name: "h".to_owned(),
        text: Box::new(text.as_bytes()),
    }
}

fn check(spec: &str, text: &str) -> LogReport {
    validator(spec, HistorySettings::default()).check(log(text))
}

fn independent() -> HistorySettings {
    HistorySettings {
        is_independent: true,
        ..HistorySettings::default()
    }
}

/// Returns the calls of a history as text.
fn calls(spec: &str, settings: HistorySettings, text: &str) -> Vec<String> {
    let mut report = LogReport::new(String::new());
    let (calls, _) = validator(spec, settings)
        .read(log(text), &mut report)
        .unwrap();
    calls.iter().map(ToString::to_string).collect()
}

/// The same history in each format. The `cas` succeeds, and a later read misses it.
const FORMATS: [&str; 5] = [
    "{:process 0, :type :invoke, :f :cas, :value [nil 12]}
     {:process :nemesis, :type :info, :f :kill, :value #{\"n1\"}}
     {:process 0, :type :ok, :f :cas, :value [nil 12], :time 17}

     {:process 1, :type :invoke, :f :read, :value nil}
     {:process 1, :type :ok, :f :read, :value 34}",
    "; A comment
     [#jepsen.history.Op{:process 0, :type :invoke, :f :cas, :value [nil 12]}
      #jepsen.history.Op{:process 0, :type :ok, :f :cas,
                         :value [nil 12]}
      #jepsen.history.Op{:process 1, :type :invoke, :f :read, :value nil}
      #jepsen.history.Op{:process 1, :type :ok, :f :read, :value 34}]",
    "INFO  jepsen.util - 0\t:invoke\t:cas\t[nil 12]
     INFO  jepsen.util - :nemesis\t:info\t:start\tCut off {n1
     0 :ok :cas [nil 12]

     [main] 1   :invoke :read   nil
     1\t:ok\t:read\t34\n",
    r#"[
     {"process": 0, "type": "invoke", "f": "cas", "value": [null, 12]},
     {"process": 0, "type": "ok", "f": "cas",
      "value": [null, 12]},
     {"process": 1, "type": "invoke", "f": "read"},
     {"process": 1, "type": "ok", "f": "read", "value": 34}]"#,
    r#"
     {"operation": "cas", "expected": null, "value": 12,
      "start": 0.5, "end": 1, "result": true}

     {"operation": "read", "start": 1.25, "end": 10, "result": 34}"#,
];

#[test]
fn each_format_gives_the_same_calls_and_lines() {
    for text in FORMATS {
        let expected = [
            "cas(expected = Nil, value = 12) returned TRUE",
            "read() returned 34",
        ];
        assert_eq!(
            calls("Register", HistorySettings::default(), text),
            expected
        );

        let rejection = rejection(check("Register", text));
        assert_eq!((rejection.line, rejection.accepted.len()), (5, 1), "{text}");
        assert_eq!(
            check("Register", &text.replace("34", "12")).verdict,
            Verdict::Accepted
        );
    }
}

#[test]
fn no_prefix_of_a_correct_history_is_rejected() {
    for text in FORMATS {
        let text = text.replace("34", "12");
        for end in 0..text.len() {
            let part = &text[..end];
            let is_at_end_of_record = part.ends_with('\n') || part.trim_end().ends_with('}');
            let is_list = text.ends_with(']');

            match check("Register", part).verdict {
                Verdict::Invalid(_) => {}
                Verdict::Accepted => {
                    let is_blank = part.rsplit('\n').next().unwrap().trim().is_empty();
                    assert!(!is_list && (is_at_end_of_record || is_blank), "{part}");
                }
                other => panic!("{part}\n{other:?}"),
            }
        }
    }
}

#[test]
fn parameters_get_fields_by_name_and_share_the_value() {
    let text = r#"
        {:process 0, :type :invoke, :f :put, :key "a", :value [1 2], :time 5}
        {:process 1, :type :invoke, :f :compare-and-set, :key "a", :value [1 2]}
        {:process 2, :type :invoke, :f :put, :value ["b" 3]}
        {:process 3, :type :invoke, :f :get, :value "b"}
        {:process 0, :type :info, :f :put, :value :timed-out}
        {:process 1, :type :ok, :f :compare-and-set, :value false}
        {:process 2, :type :fail, :f :put, :value ["b" 3], :error [:no-leader 2]}"#;

    let expected = [
        r#"put(key = "a", value = <<1, 2>>) has an unknown outcome: timed-out"#,
        r#"compare_and_set(key = "a", expected = 1, value = 2) returned FALSE"#,
        r#"put(key = "b", value = 3) failed: <<"no-leader", 2>>"#,
        r#"get(key = "b") has no answer"#,
    ];
    assert_eq!(
        calls("KeyValue", HistorySettings::default(), text),
        expected
    );
}

#[test]
fn independent_keys_work_with_specs_for_one_key_and_for_all_keys() {
    let text = "0 :invoke :write [1 5]\n0 :ok :write [1 5]
                0 :invoke :cas [2 [nil 6]]\n0 :ok :cas [2 [nil 6]]
                0 :invoke :read [1 nil]\n0 :ok :read [1 5]\n";

    for spec in ["Register", "KeyValue"] {
        let mut validator = validator(spec, independent());
        assert_eq!(validator.check(log(text)).verdict, Verdict::Accepted);

        let wrong = text.replace(":ok :read [1 5]", ":ok :read [1 6]");
        let explanation = rejection(validator.check(log(&wrong))).history.unwrap();
        assert_eq!(explanation.key, Some((KEY.to_owned(), Value::Int(1))));
    }

    let error = invalid(check("Register", text));
    assert!(error.help.contains("--independent"), "{error}");
}

#[test]
fn transactions_are_values() {
    let text = "0 :invoke :txn [[:append 1 7] [:r 1 nil]]\n0 :ok :txn [[:append 1 7] [:r 1 [7]]]\n";
    assert_eq!(check("StrictSerializable", text).verdict, Verdict::Accepted);
    assert_eq!(
        rejection(check("StrictSerializable", &text.replace("[7]", "[8]"))).line,
        1
    );
}

#[test]
fn transactions_need_neither_an_operation_nor_a_process() {
    let text = "{:type :invoke, :value [[:append 1 5] [:r 2 nil]]}
                {:type :ok, :value [[:append 1 5] [:r 2 []]]}";
    assert_eq!(check("StrictSerializable", text).verdict, Verdict::Accepted);

    // Without processes, the completions of overlapping calls would be unclear.
    let error = invalid(check("StrictSerializable", &text.replace(":ok", ":invoke")));
    assert!(error.message.contains("a `process` field"), "{error}");
}

#[test]
fn transactions_cannot_be_independent() {
    let text = "0 :invoke :txn [7 [[:w 1 1]]]\n0 :ok :txn [7 [[:w 1 1]]]\n";
    let error = invalid(validator("Serializable", independent()).check(log(text)));
    assert!(error.message.contains("cannot separate"), "{error}");
}

#[test]
fn json_lines_can_have_the_statements_of_sessions() {
    let text = r#"{"operation": "read", "session": 1, "key": "x", "result": null, "start": 1, "end": 2}
                  {"operation": "write", "key": "x", "value": 1, "start": 3, "end": 4}
                  {"operation": "write", "session": 1, "key": "x", "value": 2, "start": 5, "end": 6}
                  {"operation": "commit", "session": 1, "start": 7, "end": 8}
                  {"operation": "read", "key": "x", "result": 2, "start": 9, "end": 10}"#;

    assert_eq!(check("ReadCommitted", text).verdict, Verdict::Accepted);
    assert!(
        rejection(check("StrictSerializable", text))
            .reason
            .contains("must come before")
    );
}

#[test]
fn a_verdict_says_if_the_keys_were_checked_separately() {
    let text = "0 :invoke :write [1 1]\n0 :ok :write [1 1]\n0 :invoke :read [2 nil]\n0 :ok :read [2 nil]\n";
    let summary = |text| {
        validator("Register", independent())
            .check(log(text))
            .summary()
    };

    assert!(summary(text).ends_with("; checked separately for 2 values of `key`)"));
    assert!(summary("0 :invoke :write [1 1]\n0 :ok :write [1 1]\n").ends_with("0 unknown)"));
}

#[test]
fn integers_beyond_64_bits_are_compared_exactly() {
    let is_accepted = |read: &str| {
        let text = format!(
            r#"{{"process": 0, "type": "invoke", "f": "write", "value": 100000000000000000001}}
               {{"process": 0, "type": "ok", "f": "write", "value": 100000000000000000001}}
               {{"process": 0, "type": "invoke", "f": "read", "value": null}}
               {{"process": 0, "type": "ok", "f": "read", "value": {read}}}"#
        );
        check("Register", &text).summary().contains("accepted")
    };

    assert!(is_accepted("100000000000000000001"));
    assert!(!is_accepted("100000000000000000002"));
}

#[test]
fn the_result_of_a_set_may_lack_its_key() {
    let text = "0 :invoke :read [0 nil]\n0 :ok :read [1 2 3]\n";
    assert_eq!(
        calls("Set", independent(), text),
        ["read(key = 0) returned <<1, 2, 3>>"]
    );
}

#[test]
fn whole_calls_are_ordered_by_their_times() {
    let history = |start: &str| {
        format!(
            r#"{{"operation": "read", "result": null, "start": "2024-05-01T12:00:0{start}Z", "end": "2024-05-01T12:00:09Z"}}
               {{"operation": "write", "value": 1, "start": "2024-05-01T12:00:00Z", "end": "2024-05-01T12:00:02Z"}}"#
        )
    };

    // Calls that share a time overlap.
    assert_eq!(check("Register", &history("2")).verdict, Verdict::Accepted);
    assert_eq!(rejection(check("Register", &history("2.001"))).line, 1);
}

#[test]
fn the_items_of_a_stream_are_checked() {
    let spec = "---- MODULE Feed ----\nEXTENDS Naturals\nVARIABLES last, result
                Init == last = 0 /\\ result = 0
                Watch == UNCHANGED last
                WatchItem == last' = last + 1 /\\ result' = last'\n====";
    let api = Api::new(ApiSpec::module("Feed.tla", spec));
    let mut validator = HistoryValidator::new(&api, HistorySettings::default()).unwrap();

    let text = r#"{"operation": "watch", "start": 5,
                   "items": [{"time": 7, "item": 1}, {"time": 9, "item": 2}]}"#;
    assert_eq!(validator.check(log(text)).verdict, Verdict::Accepted);

    let rejection = rejection(validator.check(log(&text.replace("2}", "3}"))));
    assert_eq!(rejection.history.unwrap().calls[0].items[1].time, 9);
}

#[test]
fn a_malformed_history_is_reported_with_its_line() {
    let write = "0 :invoke :write 1\n";
    let call = r#"{"operation": "read", "start": 5"#;

    for (text, line, message) in [
        (format!("{write}1 :ok :write 1\n"), 2, "has not invoked"),
        (
            format!("{write}{write}"),
            2,
            "its call on line 1 has no completion",
        ),
        (
            format!("{write}0 :ok :read 1\n"),
            2,
            "it invoked `write` on line 1",
        ),
        (
            format!("{write}1 :invoke :scan nil\n"),
            2,
            "no action for the operation `scan`",
        ),
        (
            format!("{write}1 :invoke :cas 1\n"),
            2,
            "needs arguments for: expected, value",
        ),
        (format!("{write}0 :ok :write 1"), 2, "is incomplete"),
        (
            format!("{write}Exception in thread\n"),
            2,
            "expected EDN, JSON",
        ),
        (
            "\n{:process 0 :type :done}".to_owned(),
            2,
            "the type is `done`",
        ),
        ("{:type :ok}".to_owned(), 1, "`f` is missing"),
        ("[{:a 1}\n{:a 2}\n".to_owned(), 2, "without `]`"),
        ("{:a 1}\n{:a [1}\n{:a 2}".to_owned(), 2, "found '}'"),
        ("{:a 1}\n7".to_owned(), 2, "expected a map"),
        (format!("{call}}}\n{call},}}"), 2, "trailing comma"),
        (format!(r#"{call}, "end": 4}}"#), 1, "goes back in time"),
        (format!(r#"{call}, "result": 4}}"#), 1, "`end` is missing"),
        (
            format!(r#"{call}, "end": 6, "error": "timeout"}}"#),
            1,
            "no `outcome` field",
        ),
        (
            format!(r#"{call}, "outcome": "lost"}}"#),
            1,
            "the outcome is `lost`",
        ),
        (
            r#"{"operation": "write", "start": 1, "end": 2}"#.to_owned(),
            1,
            "value",
        ),
    ] {
        let error = invalid(check("Register", &text));
        assert_eq!(error.line, Some(line), "{text}\n{error}");
        assert!(error.message.contains(message), "{text}\n{error}");
    }
}

#[test]
fn a_history_without_a_success_is_not_accepted() {
    let failed = "0 :invoke :write 1\n0 :fail :write 1\n1 :invoke :read nil\n";
    for text in ["", "[]", ":nemesis :info :start nil\n", failed] {
        let error = invalid(check("Register", text));
        assert!(error.message.ends_with("nothing was checked"), "{error}");
    }
}

#[test]
fn ignored_operations_need_no_action() {
    let settings = HistorySettings {
        ignored: vec!["final-*".to_owned()],
        ..independent()
    };
    let text = "0 :invoke :final-scan nil\n0 :ok :final-scan 3\n0 :invoke :read [1 nil]\n";
    assert_eq!(
        calls("Register", settings, text),
        ["read(key = 1) has no answer"]
    );
}

#[test]
fn a_misnamed_result_or_outcome_is_an_error() {
    for (fields, expected) in [
        (r#""operation": "read", "value": 1"#, "`result` is missing"),
        (
            r#""operation": "write", "value": 1, "status": "failed""#,
            "the field `status`",
        ),
    ] {
        let report = check(
            "Register",
            &format!(r#"{{"start": 1, "end": 2, {fields}}}"#),
        );
        let error = format!("{:?}", invalid(report));
        assert!(error.contains(expected), "{error}");
    }
}

/// Checks that a register which stores one of the values may return only this value. `history`
/// has the placeholders `WRITTEN` and `READ`.
fn assert_all_differ(history: &str, values: &[&str]) {
    let mut validator = validator("Register", HistorySettings::default());
    for written in values {
        for read in values {
            let text = history.replace("WRITTEN", written).replace("READ", read);
            let verdict = validator.check(log(&text)).verdict;
            assert_eq!(verdict == Verdict::Accepted, written == read, "{text}");
        }
    }
}

#[test]
fn different_values_are_never_equal() {
    let common = r#"1 "1" 1.0 "1.0" 0.1 0.10000000000000000001 0.0 1e-400 2e-400 9007199254740992.0
                    9007199254740993.0 18446744073709551617 "18446744073709551617" true "true" "Nil"
                    "" [] {} [[]] [{}] [0.1] ["0.1"] "a""#;
    let values = |more: &[&'static str]| {
        Vec::from_iter(common.split_whitespace().chain(more.iter().copied()))
    };

    let json = values(&["null", r#"{"a": 1}"#, r#"{":a": 1}"#, r#"{"1": 1}"#, "[1]"]);
    for history in [
        r#"{"operation": "write", "value": WRITTEN, "start": 1, "end": 2}
           {"operation": "read", "result": READ, "start": 3, "end": 4}"#,
        r#"{"type": "invoke", "f": "write", "value": WRITTEN} {"type": "ok", "f": "write"}
           {"type": "invoke", "f": "read"} {"type": "ok", "f": "read", "value": READ}"#,
    ] {
        assert_all_differ(history, &json);
    }

    let edn = values(&[
        "nil",
        "Nil",
        ":a",
        "a",
        r"\a",
        r#"":a""#,
        r#""\a""#,
        r#"#uuid "a""#,
        r#"#inst "a""#,
        r#"#"a""#,
        "#{}",
        "{:a 1}",
        r#"{"a" 1}"#,
        "{1 1}",
        r#"{"1" 1}"#,
    ]);
    for history in [
        "{:type :invoke, :f :write, :value WRITTEN} {:type :ok, :f :write}
         {:type :invoke, :f :read} {:type :ok, :f :read, :value READ}",
        "0 :invoke :write WRITTEN\n0 :ok :write nil\n0 :invoke :read nil\n0 :ok :read READ\n",
    ] {
        assert_all_differ(history, &edn);
    }
}

#[test]
fn a_keyword_and_a_string_are_different_keys() {
    let steps = r#"[[:w :r 1] [:r "r" nil] [:r :r 1]]"#;
    let text = format!("0 :invoke :txn {steps}\n0 :ok :txn {steps}\n");
    assert_eq!(
        check("StrictSerializable", &text).verdict,
        Verdict::Accepted
    );
}

#[test]
fn a_completion_must_have_the_key_of_its_invocation() {
    let text = "0 :invoke :read [1 nil]\n0 :ok :read [2 nil]\n";
    let error = invalid(validator("Register", independent()).check(log(text)));
    assert!(error.message.contains("on the key 2"), "{error}");
}

#[test]
fn times_keep_their_nanoseconds_and_clients_keep_their_order() {
    let is_accepted = |client: &str, nanosecond: u8| {
        let text = format!(
            r#"{{"client": {client}, "operation": "read", "result": null, "start": 1714564800.00000000{nanosecond}, "end": 2e9}}
               {{"client": {client}, "operation": "write", "value": 1, "start": 0, "end": 1714564800.000000001}}"#
        );
        check("Register", &text).verdict == Verdict::Accepted
    };

    assert!(is_accepted("null", 1));
    assert!(!is_accepted("null", 2));
    assert!(!is_accepted("7", 1));
}
