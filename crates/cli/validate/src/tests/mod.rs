//! Tests with the logs of a lock server, and of nodes that pass on a token.

mod depth_first;
mod hostile_input;
mod order;
mod reports;
mod states;
mod values;

use super::*;
use modelfuzz_spec::Spec;
use modelfuzz_tla::loader::Memory;

const LOCK: &str = r"
EXTENDS Naturals
CONSTANTS Client, None
VARIABLES holder, grants, waiting
vars == <<holder, grants, waiting>>
Init == holder = None /\ grants = [c \in Client |-> 0] /\ waiting = {}
Wait(client) == waiting' = waiting \cup {client} /\ UNCHANGED <<holder, grants>>
Acquire(client) == /\ holder = None
                   /\ holder' = client
                   /\ grants' = [grants EXCEPT ![client] = @ + 1]
                   /\ waiting' = waiting \ {client}
Release(client) == /\ holder = client
                   /\ holder' = None
                   /\ UNCHANGED <<grants, waiting>>
Clear(clients) == waiting = clients /\ waiting' = {} /\ UNCHANGED <<holder, grants>>
Next == \E client \in Client : Wait(client) \/ Acquire(client) \/ Release(client)
tenfold == [c \in Client |-> grants[c] * 10]
Few == \A c \in Client : grants[c] < 3
";

const LOCK_CONFIG: &str =
    "CONSTANTS Client = {c1, c2} None = None INIT Init NEXT Next INVARIANT Few";

const ACCEPTED: &str = r#"{"event": "Wait", "client": "c2", "state": {"waiting": ["c2"], "holder": null}}
{"event": "Acquire", "client": "c1", "holder": "c1", "node": "c1", "grants": 1, "state": {"tenfold": 10}}
{"event": "Release", "client": "c1", "time": 3, "holder": null}
{"event": "Acquire", "client": "c2", "grants": {"c1": 1, "c2": 1}, "state.waiting": []}
"#;

fn spec(body: &str, config: &str) -> Spec {
    let module = format!("---- MODULE Spec ----\n{body}\n====\n");
    let files = vec![
        ("Spec.tla".to_owned(), module),
        ("Spec.cfg".to_owned(), config.to_owned()),
    ];
    Spec::load(&Memory::new(files), "Spec.tla", "Spec.cfg")
        .unwrap_or_else(|error| panic!("{}", error.render()))
}

fn log<'l>(name: &str, text: &'l [u8]) -> Log<'l> {
    Log {
        name: name.to_owned(),
        text: Box::new(text),
    }
}

/// Checks one log of the lock server.
fn lock(text: &[u8], format: &str, settings: Settings) -> LogReport {
    let format = LogFormat::parse(format).unwrap();
    let mut validator = Validator::new(spec(LOCK, LOCK_CONFIG), &format, settings).unwrap();
    validator.check(vec![log("a.log", text)], None, &mut |_| ())
}

#[track_caller]
pub(crate) fn rejection(report: LogReport) -> Rejection {
    match report.verdict {
        Verdict::Rejected(rejection) => *rejection,
        other => panic!("expected a rejection, found {other:?}"),
    }
}

#[track_caller]
pub(crate) fn invalid(report: LogReport) -> InputError {
    match report.verdict {
        Verdict::Invalid(error) => error,
        other => panic!("expected an error, found {other:?}"),
    }
}

fn validator(body: &str, config: &str) -> Validator {
    let format = LogFormat::default();
    Validator::new(spec(body, config), &format, Settings::default()).unwrap()
}

#[test]
fn a_log_that_the_spec_allows_is_accepted_with_its_coverage() {
    let report = lock(ACCEPTED.as_bytes(), "", Settings::default());
    assert_eq!(report.verdict, Verdict::Accepted, "{report:?}");
    assert_eq!(report.summary(), "accepted (4 events)");

    let counts = |counts: &std::collections::BTreeMap<String, u64>| format!("{counts:?}");
    assert_eq!(
        counts(&report.actions),
        r#"{"Acquire": 2, "Release": 1, "Wait": 1}"#
    );
    assert_eq!(
        counts(&report.compared),
        r#"{"grants": 2, "holder": 3, "tenfold": 1, "waiting": 2}"#
    );

    let validator = validator(LOCK, LOCK_CONFIG);
    assert!(validator.missing_actions([&report]).is_empty());
    assert_eq!(
        validator.missing_actions([]),
        ["Wait", "Acquire", "Release"]
    );
}

#[test]
fn a_removed_line_is_found_at_the_next_line() {
    let text = ACCEPTED.replace(
        "{\"event\": \"Release\", \"client\": \"c1\", \"time\": 3, \"holder\": null}\n",
        "",
    );

    let rejection = rejection(lock(text.as_bytes(), "", Settings::default()));
    assert_eq!((rejection.log.as_str(), rejection.line), ("a.log", 3));
    assert_eq!(
        rejection.signature,
        "conformance: Acquire needs holder = None"
    );
    assert!(
        rejection.reason.contains("holder = c1"),
        "{}",
        rejection.reason
    );
    assert_eq!(rejection.possible, ["Release", "Wait"]);
    assert_eq!(rejection.accepted.len(), 2);
    assert!(
        rejection
            .to_string()
            .contains("> a.log:3: {\"event\": \"Acquire\", \"client\": \"c2\""),
        "{rejection}"
    );

    // The spec can take the missing step itself.
    let unlogged = Settings {
        unlogged: 1,
        ..Settings::default()
    };
    assert_eq!(
        lock(text.as_bytes(), "", unlogged).verdict,
        Verdict::Accepted
    );
}

#[test]
fn a_changed_value_is_shown_next_to_the_value_of_the_spec() {
    for (old, new, difference) in [
        (
            "\"grants\": 1,",
            "\"grants\": 2,",
            "grants[c1]: the log has 2, the spec has 1",
        ),
        (
            "\"c2\": 1}",
            "\"c2\": 7}",
            "grants.c2: the log has 7, the spec has 1",
        ),
        (
            "[\"c2\"]",
            "[\"c1\", \"c2\"]",
            "waiting: only the log has c1",
        ),
        (
            "3, \"holder\": null",
            "3, \"holder\": \"c2\"",
            "holder: the log has c2, the spec has None",
        ),
    ] {
        let text = ACCEPTED.replacen(old, new, 1);
        let rejection = rejection(lock(text.as_bytes(), "", Settings::default()));
        assert!(rejection.reason.contains(difference), "{rejection}");
    }
}

#[test]
fn a_violated_invariant_rejects_the_log() {
    let text =
        "{\"event\":\"Acquire\",\"client\":\"c1\"}\n{\"event\":\"Release\",\"client\":\"c1\"}\n"
            .repeat(3);

    let rejection = rejection(lock(text.as_bytes(), "", Settings::default()));
    assert_eq!(
        (rejection.line, rejection.signature.as_str()),
        (5, "invariant: Few")
    );
}

#[test]
fn malformed_logs_are_reported_with_their_line_and_advice() {
    let cases: [(&[u8], &str, &str); 14] = [
        (
            b"",
            "a.log: the log is empty",
            "check that the system writes",
        ),
        (
            b"\n\n",
            "a.log: the log is empty",
            "check that the system writes",
        ),
        (
            b"{\"event\":\"Wait\",\"client\":\"c1\"}\n{\"event\":\"Wa",
            "a.log:2: the line ends in the middle",
            "delete the line",
        ),
        (
            b"{\n  \"event\": 1\n}\n",
            "a.log:1: the line ends in the middle",
            "jq -c . FILE",
        ),
        (
            b"[{\"event\":\"Wait\"}]\n",
            "a.log:1: expected a JSON object, found an array",
            "jq -c '.[]'",
        ),
        (
            b"listening on 80\n",
            "a.log:1: expected a JSON object, found other text",
            "ignore_lines",
        ),
        (
            b"{\"event\":\"Wait\" 3}\n",
            "a.log:1: invalid JSON at column 17: expected `,` or `}`\n",
            "ignore_lines",
        ),
        (
            b"{\"event\":\"\xe9\"}\n",
            "a.log:1: byte 11 of this line is not valid UTF-8",
            "iconv",
        ),
        (
            b"\xff\xfe{\0",
            "a.log:1: the file is not UTF-8 but probably UTF-16",
            "iconv",
        ),
        (
            b"{\"msg\":\"Wait\"}\n",
            "a.log:1: the line has no field `event`; its fields are msg",
            "event = \"FIELD\"",
        ),
        (
            b"{\"event\":\"Aquire\"}\n",
            "a.log:1: the spec has no action `Aquire`; a similar action is `Acquire`",
            "--skip-event='Aquire'",
        ),
        (
            b"{\"event\":\"Wait\",\"id\":1}\n",
            "a.log:1: the action `Wait` has a parameter `client`",
            "fields.FIELD = \"client\"",
        ),
        (
            b"{\"event\":\"Wait\",\"client\":1.5}\n",
            "a.log:1: the field `client` is 1.5, expected an integer",
            "log an integer",
        ),
        (
            b"{\"event\":[1]}\n",
            "a.log:1: the field `event` is [1]",
            "event = \"FIELD\"",
        ),
    ];

    for (text, message, help) in cases {
        let error = invalid(lock(text, "", Settings::default())).to_string();
        assert!(
            error.starts_with(message) && error.contains("\nhelp: ") && error.contains(help),
            "{error}"
        );
    }
}

#[test]
fn a_log_format_maps_logged_names() {
    let text = r#"START
        msg=lock.wait id=1 all=["1"]
        msg=heartbeat
        msg=lock.clear clients=["1"] held=nobody"#;
    let format = r#"
        syntax = "logfmt"
        event = "msg"
        ignore = ["heart*"]
        ignore_lines = ["^[A-Z]+$"]
        events = { "lock.wait" = "Wait", "lock.clear" = "Clear" }
        fields = { id = "client", all = "waiting", held = "holder" }
        values = { nobody = "None" }
        nodes = { 1 = "c1" }
        types = { id = "node", clients = "set" }
    "#;

    let report = lock(text.as_bytes(), format, Settings::default());
    assert_eq!(report.verdict, Verdict::Accepted, "{report:?}");
    assert_eq!(
        report.summary(),
        "accepted (2 events, 2 other lines ignored)"
    );
}

#[test]
fn text_is_read_with_patterns() {
    let text = "12:00 c1 got the lock\n12:01 debug\n12:02 c1 is done\n";
    let format =
        "[patterns]\nAcquire = '(?<client>c\\d) got the lock'\nRelease = '(?<client>c\\d) is done'";

    let report = lock(text.as_bytes(), format, Settings::default());
    assert_eq!(
        report.summary(),
        "accepted (2 events, 1 other lines ignored)"
    );
}

/// Logs of several nodes.
mod several_nodes {
    use super::*;

    /// Nodes pass on a token. No variable says on its own which message comes first.
    const TOKEN: &str = r"
    EXTENDS Naturals
    CONSTANTS Node
    VARIABLES has, flying
    Init == has = [n \in Node |-> n = CHOOSE m \in Node : TRUE] /\ flying = 0
    Send(i) == has[i] /\ has' = [has EXCEPT ![i] = FALSE] /\ flying' = flying + 1
    Receive(i) == flying > 0 /\ flying' = flying - 1 /\ has' = [has EXCEPT ![i] = TRUE]
    Next == \E i \in Node : Send(i) \/ Receive(i)
    ";

    const FIRST: &str = r#"{"event": "Send", "time": 1, "has": false, "sent": "a"}
{"event": "Receive", "time": 5.5, "has": true, "received": "b"}
{"event": "Send", "time": 7, "has": false}
"#;

    const SECOND: &str = r#"{"event": "Receive", "time": 2, "has": true, "received": "a"}
{"event": "Send", "time": 5, "has": false, "sent": "b"}
"#;

    fn check(first: &str, second: &str, order: Order) -> LogReport {
        let mut validator = validator(TOKEN, "CONSTANT Node = {n1, n2} INIT Init NEXT Next");

        // The files are named after the nodes.
        let logs = vec![
            log("logs/n2.log", second.as_bytes()),
            log("logs/n1.log", first.as_bytes()),
        ];
        validator.check(logs, Some(order), &mut |_| ())
    }

    #[test]
    fn logs_are_merged_in_timestamp_or_causal_order() {
        for order in [Order::Time, Order::Causal] {
            let report = check(FIRST, SECOND, order);
            assert_eq!(report.summary(), "accepted (5 events)", "{report:?}");
            assert_eq!(report.actions.get("Send"), Some(&3));
        }
    }

    #[test]
    fn clock_skew_affects_only_timestamp_order() {
        let second = SECOND.replace("\"time\": 2", "\"time\": 0");
        assert_eq!(
            rejection(check(FIRST, &second, Order::Time)).log,
            "logs/n2.log"
        );
        assert_eq!(
            check(FIRST, &second, Order::Causal).verdict,
            Verdict::Accepted
        );
    }

    #[test]
    fn logs_without_a_possible_order_are_rejected() {
        let second = SECOND.lines().nth(1).unwrap();
        let rejection = rejection(check(FIRST, second, Order::Causal));
        assert_eq!((rejection.log.as_str(), rejection.line), ("logs/n2.log", 1));
        assert_eq!(rejection.signature, "conformance: Send needs has[i]");
        assert_eq!(rejection.accepted.len(), 1);

        let other = "logs/n1.log:2: order: a message is received before it is sent";
        assert!(rejection.reason.contains(other), "{}", rejection.reason);
    }

    #[test]
    fn merging_by_time_needs_timestamps() {
        let second = SECOND.replace("time", "clock");
        let error = invalid(check(FIRST, &second, Order::Time));
        assert_eq!(
            error.to_string().lines().next(),
            Some("logs/n2.log:1: the line has no field `time`")
        );
    }
}

#[test]
fn memory_does_not_grow_with_the_log() {
    let body = "EXTENDS Naturals
        VARIABLE x
        Init == x = [i \\in 1..4000 |-> 0]
        Add == x' = [x EXCEPT ![1] = @ + 1]";
    let mut validator = validator(body, "INIT Init NEXT Add");

    // The states total 12 MiB, and the model resets its memory at 8 MiB.
    let text = "{\"event\": \"Add\"}\n".repeat(400);
    let report = validator.check(vec![log("a.log", text.as_bytes())], None, &mut |_| ());
    assert_eq!(report.verdict, Verdict::Accepted);

    let memory = validator.model.memory();
    assert!(((1 << 20)..(8 << 20)).contains(&memory), "{memory} bytes");
}

const STEP: &[u8] = br#"{"event": "Step"}"#;

#[test]
fn logs_that_are_not_read_are_not_accepted() {
    let mut validator = validator(LOCK, LOCK_CONFIG);
    invalid(validator.check(Vec::new(), None, &mut |_| ()));

    let logs = vec![log("a.log", ACCEPTED.as_bytes()), log("b.log", STEP)];
    let error = invalid(validator.check(logs, None, &mut |_| ()));
    assert_eq!(error.message, "cannot check 2 logs as one run");
}

#[test]
fn a_spec_without_initial_states_does_not_blame_the_log() {
    let body = "VARIABLE x\nInit == x \\in {}\nStep == x' = x";
    let mut validator = validator(body, "INIT Init NEXT Step");

    let error = invalid(validator.check(vec![log("a.log", STEP)], None, &mut |_| ()));
    assert_eq!(error.message, "no state satisfies the initial predicate");
}

#[test]
fn an_incomplete_search_for_an_order_does_not_blame_the_logs() {
    // The only correct order starts with Step, which matches three states.
    let body = "VARIABLE x\nInit == x = 0\nStep == x = 0 /\\ x' \\in {1, 2, 3}\nStop == x' = 4";
    let check = |max_matching_states| {
        let settings = Settings {
            max_matching_states,
            ..Settings::default()
        };
        let spec = spec(body, "INIT Init NEXT Step");
        let mut validator = Validator::new(spec, &LogFormat::default(), settings).unwrap();

        let logs = vec![log("a.log", STEP), log("b.log", br#"{"event": "Stop"}"#)];
        validator.check(logs, Some(Order::Causal), &mut |_| ())
    };

    assert_eq!(check(3).verdict, Verdict::Accepted);
    let Verdict::Unknown(limit) = check(2).verdict else {
        panic!("the search was incomplete");
    };
    assert!(limit.message.contains("3 spec states match"));
}
