//! Tests the conversion of logged values to spec values.

use super::*;

/// Returns whether the fields of a line match a spec whose variable `state` has this value.
fn matches(value: &str, fields: &str) -> bool {
    let body = format!(
        "EXTENDS Naturals CONSTANT Node VARIABLE state\nInit == state = {value}\nStep == state' = state"
    );
    let mut validator = validator(&body, "CONSTANT Node = {n1, n2} INIT Init NEXT Step");

    let line = format!(r#"{{"event": "Step", {fields}}}"#);
    let report = validator.check(vec![log("a.log", line.as_bytes())], None, &mut |_| ());
    assert!(!matches!(report.verdict, Verdict::Invalid(_)), "{report:?}");
    report.verdict == Verdict::Accepted
}

#[test]
fn logged_values_get_the_types_of_the_spec() {
    let function = r"[n \in Node |-> 7]";
    for (value, fields) in [
        ("7", r#""state": "7""#),
        ("7", r#""state": {"state": 7}"#),
        (r#"[a |-> "7"]"#, r#""state": {"a": 7}"#),
        ("6..7", r#""state": [7, 6]"#),
        ("SUBSET {7}", r#""state": [[7], []]"#),
        (
            "<<7000000000000000000>>",
            r#""state": [7000000000000000000]"#,
        ),
        ("{7000000000000000000}", r#""state": [7000000000000000000]"#),
        (
            "{[a |-> 7], [b |-> {1}]}",
            r#""state": [{"a": 7}, {"b": [1]}]"#,
        ),
        (
            "[i \\in Node |-> [time |-> 7000000000000000000, ok |-> TRUE]]",
            r#""node": "n1", "state": {"time": 7000000000000000000, "ok": true}"#,
        ),
        ("{1, 7}", r#""state": [7, 1]"#),
        ("<<1, {7}>>", r#""state": [1, [7]]"#),
        ("<<1, 7>>", r#""state": {"1": 1, "2": 7}"#),
        ("<<1, 7>>", r#""node": 2, "state": 7"#),
        ("[a |-> {7}]", r#""state": {"a": [7]}"#),
        (function, r#""node": "n1", "state": 7"#),
        (function, r#""node": "n1", "state": {"n1": 7, "n2": 7}"#),
    ] {
        assert!(matches(value, fields), "{value}: {fields}");

        let wrong = fields.replacen('7', "8", 1);
        assert!(!matches(value, &wrong), "{value}: {wrong}");
    }
}

fn reader(format: LogFormat) -> EventReader {
    let body = "VARIABLE x\nInit == x = 0\nStore(i, v) == x' = v\nNext == Store(0, 0)";
    EventReader::new(&spec(body, "INIT Init NEXT Next"), format)
}

#[test]
fn the_format_sets_the_types_of_arguments() {
    let reader = reader(LogFormat::parse("types = { i = 'text', v = 'number' }").unwrap());

    let line = r#"{"event": "Store", "i": 1, "v": "2"}"#;
    let event = reader.event(line, "n1").unwrap().unwrap();
    assert_eq!(event.to_string(), r#"Store(i = "1", v = 2)"#);
}

#[test]
fn the_node_replaces_only_the_first_argument() {
    let reader = reader(LogFormat::default());

    let error = reader.event(r#"{"event": "Store"}"#, "n1").unwrap_err();
    assert!(error.to_string().contains("a parameter `v`"), "{error}");
}

#[test]
fn an_ignored_event_needs_no_arguments() {
    let mut format = LogFormat::default();
    format.ignore("St*");

    assert_eq!(
        reader(format).event(r#"{"event": "Store"}"#, "n1"),
        Ok(None)
    );
}

#[test]
fn the_format_can_ignore_all_lines_without_an_action() {
    let reader = reader(LogFormat::parse("ignore_unknown = true").unwrap());

    for line in ["{}", r#"{"event": 1}"#, r#"{"event": "Other"}"#] {
        assert_eq!(reader.event(line, "n1"), Ok(None), "{line}");
    }
}

#[test]
fn a_mapping_module_can_handle_names_that_tla_forbids() {
    let body = "VARIABLE x\nInit == x = 0\nEvent_go_x3C(x_, last_index) == x' = x_\nNext == x' = x";
    let reader = EventReader::new(&spec(body, "INIT Init NEXT Next"), LogFormat::default());

    let line = r#"{"event": "go <", "x": 1, "last-index": 2}"#;
    let event = reader.event(line, "n1").unwrap().unwrap();
    assert_eq!(event.to_string(), "Event_go_x3C(x_ = 1, last_index = 2)");
}

#[test]
fn a_node_can_be_a_number() {
    let line = r#"{"event": "Store", "node": 1, "v": 2}"#;

    let event = reader(LogFormat::default()).event(line, "n1").unwrap();
    assert_eq!(event.unwrap().to_string(), "Store(i = 1, v = 2)");
}

#[test]
fn a_prefix_can_name_the_node() {
    let format = r"node_prefix = '^(\S+) +\| '
        ignore_lines = ['^DEBUG']";
    let reader = reader(LogFormat::parse(format).unwrap());
    let event = |line| Some(reader.event(line, "n1").unwrap()?.to_string());

    let own_node = event(r#"{"event": "Store", "node": "n2", "v": 2}"#);
    assert_eq!(event(r#"n2  | {"event": "Store", "v": 2}"#), own_node);
    assert_eq!(
        event(r#"n3 | {"event": "Store", "node": "n2", "v": 2}"#),
        own_node
    );
    assert_eq!(event("n2 | DEBUG"), None);
}

#[test]
fn tracing_output_needs_no_log_format() {
    let reader = reader(LogFormat::default());
    let event = |fields: &str| {
        let line = format!(r#"{{"level": "INFO", "target": "store", {fields}}}"#);
        let event = reader.event(&line, "n1").map_err(|error| error.message)?;
        Ok::<_, String>(event.map(|event| event.to_string()))
    };

    for (fields, expected) in [
        (
            r#""fields": {"message": "Store", "v": 2}"#,
            r#"Store(i = "n1", v = 2)"#,
        ),
        (
            r#""message": "Store", "v": "[1, 2]""#,
            r#"Store(i = "n1", v = <<1, 2>>)"#,
        ),
        (
            r#""fields": {"event": "Store", "v": "{\"a\":1}"}, "spans": [{"node": 3}, {}]"#,
            "Store(i = 3, v = [a |-> 1])",
        ),
    ] {
        assert_eq!(event(fields), Ok(Some(expected.to_owned())));
    }

    // Only a message can be an ordinary line.
    assert_eq!(event(r#""fields": {"message": "listening"}"#), Ok(None));
    assert!(event(r#""fields": {"event": "Stor"}"#).is_err());
    assert!(event(r#""fields": {"message": "Store"}"#).is_err());
}

#[test]
fn tracing_metadata_is_not_a_variable() {
    let body = "VARIABLE level\nInit == level = 1\nStep == level' = level";
    let mut validator = validator(body, "INIT Init NEXT Step");

    for (fields, is_accepted) in [
        (r#""message": "Step""#, true),
        (r#""fields": {"message": "Step", "level": 1}"#, true),
        (r#""fields": {"message": "Step", "level": 2}"#, false),
    ] {
        let line = format!(r#"{{"level": "INFO", "target": "store", {fields}}}"#);
        let report = validator.check(vec![log("a.log", line.as_bytes())], None, &mut |_| ());
        assert_eq!(report.verdict == Verdict::Accepted, is_accepted, "{line}");
    }
}
