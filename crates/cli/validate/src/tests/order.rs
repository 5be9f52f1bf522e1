//! Tests the search for a valid interleaving of several logs.

use super::*;

fn merge(first: &str, second: &str, order: Order) -> LogReport {
    let format = LogFormat::parse("syntax = 'logfmt'\nignore = ['Noise']").unwrap();
    let mut validator =
        Validator::new(spec(LOCK, LOCK_CONFIG), &format, Settings::default()).unwrap();

    let logs = vec![
        log("c1.log", first.as_bytes()),
        log("c2.log", second.as_bytes()),
    ];
    validator.check(logs, Some(order), &mut |_| ())
}

#[test]
fn the_lines_of_all_logs_are_counted() {
    let text = "event=Noise\nevent=Wait time=1";
    for order in [Order::Time, Order::Causal] {
        let report = merge(text, text, order);
        assert_eq!((report.events, report.ignored), (2, 2));
    }
}

#[test]
fn a_line_waits_only_for_its_own_messages() {
    let first = "event=Wait received=1\nevent=Wait sent=[2,3]";

    let report = merge(first, "event=Wait received=4 sent=1", Order::Causal);
    assert_eq!(report.verdict, Verdict::Accepted);

    let report = merge(first, "event=Wait received=3 sent=1", Order::Causal);
    assert!(rejection(report).signature.starts_with("order: "));
}

#[test]
fn the_order_with_the_most_lines_is_reported() {
    // The search tries c1 first, but gets further if it starts with c2.
    let second = "event=Acquire\nevent=Release\nevent=Release";
    let rejection = rejection(merge("event=Acquire", second, Order::Causal));

    assert_eq!((rejection.log.as_str(), rejection.line), ("c2.log", 3));
    assert_eq!(rejection.accepted.len(), 3);
}

#[test]
fn the_search_reports_its_progress() {
    let line = br#"{"event": "Wait"}"#;
    let logs = vec![log("c1.log", line), log("c2.log", line)];

    let mut counts = Vec::new();
    validator(LOCK, LOCK_CONFIG).check(logs, Some(Order::Causal), &mut |lines| counts.push(lines));
    assert_eq!(counts, [1, 2]);
}

#[test]
fn a_single_log_may_have_any_times() {
    let line = br#"{"event": "Wait", "client": "c1", "time": "noon"}"#;
    let report = lock(line, "", Settings::default());
    assert_eq!(report.verdict, Verdict::Accepted);
}

#[test]
fn a_spec_error_in_one_order_does_not_blame_the_logs() {
    // Step cannot be evaluated before Stop. The other order gets further.
    let check = |after_stop| {
        let body = format!(
            "VARIABLE x
            Init == x = 0
            Step == IF x = 0 THEN x' = <<1>>[x] ELSE {after_stop}
            Stop == x' = 4"
        );
        let logs = vec![log("a.log", STEP), log("b.log", br#"{"event": "Stop"}"#)];
        validator(&body, "INIT Init NEXT Step").check(logs, Some(Order::Causal), &mut |_| ())
    };

    assert_eq!(check("x' = x").verdict, Verdict::Accepted);
    assert!(
        invalid(check("FALSE"))
            .message
            .contains("cannot be evaluated")
    );
}
