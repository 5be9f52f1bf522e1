//! Tests how rejected logs are reported.

use super::*;

#[test]
fn a_rejection_has_the_state_the_last_lines_and_advice() {
    let text = "event=Wait client=c1\n".repeat(12) + "event=Release client=c1";
    let report = lock(text.as_bytes(), "syntax = 'logfmt'", Settings::default());

    let json = report.to_json();
    assert_eq!(json["verdict"], "rejected");
    assert_eq!(json["rejection"]["state"]["waiting"], "{c1}");
    assert_eq!(json["rejection"]["accepted"][0]["line"], 3);

    assert!(rejection(report).help.ends_with("--unlogged=1"));
}

#[test]
fn the_state_with_the_fewest_differences_is_shown() {
    let body = "VARIABLES x, y\nInit == x = 0 /\\ y = 0\nStep == x' \\in {1, 2, 3} /\\ y' = x'";
    let mut validator = validator(body, "INIT Init NEXT Step");

    let logs = vec![log("a.log", br#"{"event": "Step", "x": 2, "y": 9}"#)];
    let reason = rejection(validator.check(logs, None, &mut |_| ())).reason;
    assert!(
        reason.contains("y: the log has 9, the spec has 2"),
        "{reason}"
    );
}

#[test]
fn an_action_without_events_is_missing() {
    let text = br#"{"event": "Wait", "client": "c1"}"#;
    let report = lock(text, "", Settings::default());

    let missing = validator(LOCK, LOCK_CONFIG).missing_actions([&report]);
    assert_eq!(missing, ["Acquire", "Release"]);
}
