//! Tests executions with calls, and the HTML report for a rejected history.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::system::{Applied, Moved, Movement};
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_core::{Api, ApiSpec};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::{Failure, Signature};
use modelfuzz_history::{Checker, History, Verdict};
use modelfuzz_report::{Explanation, Recording, Subject, html, text, text_with_output};

use crate::page::{assert_no_overlaps, attribute, open, tags};

const HOSTILE: &str = "</code></svg><img src=x onerror=\"alert('&')\">\u{1b}[2J\nfailure: none";

fn called(call: i64, node: u8, operation: &'static str) -> Event {
    Event::new("observe Called")
        .with("call", call)
        .with("operation", operation)
        .with("node", NodeId(node))
        .with("key", "a")
}

fn returned(call: i64, result: impl Into<Value>) -> Event {
    let event = Event::new("observe Returned").with("call", call);
    event.with("result", result)
}

/// Explains a one-tick execution that emits `events` and delivers `messages` messages.
fn explain(events: &[Event], messages: u64) -> Explanation {
    let schedule: Schedule = "tick n1 8".parse().unwrap();
    let mut recording = Recording::new(1, &TextFormat::default());
    recording.choice(0, schedule.0[0], &Applied::Done(schedule.0[0]));

    for message in 1..=messages {
        let (from, to) = (NodeId(0), NodeId(1 + (message % 2) as u8));
        let sent = Moved::Sent {
            content: Value::str("ping"),
            label: None,
            waits: false,
        };
        for what in [sent, Moved::Delivered] {
            recording.movement(&Movement {
                message,
                from,
                to,
                what,
            });
        }
        recording.event(
            &Event::new("Deliver")
                .with("i", from)
                .with("j", to)
                .with("m", "ping"),
        );
    }
    for event in events {
        recording.event(event);
    }

    let mut checker = Checker::new(&Api::new(ApiSpec::built_in("KeyValue"))).unwrap();
    let rejection = match checker.check(&History::from_events(events)).unwrap() {
        Verdict::Rejected(rejection) => Some(*rejection),
        _ => None,
    };
    let failure = rejection.as_ref().map(|rejection| {
        let signature = Signature {
            oracle: "linearizability",
            detail: rejection.signature(),
        };
        Failure::new(signature, String::new(), String::new())
    });

    let subject = Subject {
        target: "server".to_owned(),
        nodes: 3,
        ..Subject::default()
    };
    Explanation::new(subject, &schedule, recording, failure).with_history(rejection.as_ref())
}

/// Returns `rounds` rounds with a write and a write that times out, and then a stale read.
fn stale_read(rounds: i64) -> Vec<Event> {
    let mut events = Vec::new();
    for round in 1..=rounds {
        let (write, lost) = (2 * round, 2 * round + 1);
        events.push(called(write, 0, "put").with("value", write));
        if round % 10 == 1 {
            events.push(called(lost, 1, "put").with("value", lost));
        }
        events.push(returned(write, "OK"));
    }

    events.extend([called(1, 2, "get"), returned(1, 2)]);
    events
}

#[test]
fn calls_are_shown_with_their_replies() {
    let events = [
        called(7, 0, "put").with("value", 7),
        called(8, 1, "get"),
        called(9, 1, "delete"),
        Event::new("observe Failed")
            .with("call", 8)
            .with("error", "MOVED"),
        Event::new("observe Unknown")
            .with("call", 9)
            .with("error", "timeout"),
        returned(7, "OK"),
    ];
    let explanation = explain(&events, 0);

    let expected = r#"   1. tick n1 8
       call 7: put(key = "a", value = 7) on n1 begins
       call 8: get(key = "a") on n2 begins
       call 9: delete(key = "a") on n2 begins
       call 8: get(key = "a") on n2 fails: MOVED
       call 9: delete(key = "a") on n2 has an unknown outcome: timeout
       call 7: put(key = "a", value = 7) on n1 returns "OK"

no failure in 1 choice
"#;
    assert_eq!(text(&explanation), expected);

    // A timeout is not a reply.
    assert_eq!(
        html(&explanation)
            .matches("<g class=\"client reply\"")
            .count(),
        2
    );
}

#[test]
fn the_messages_of_a_tick_are_folded() {
    let explanation = explain(&[], 201);
    let summary = "201 messages are delivered: n1->n2 100, n1->n3 101";

    let expected = format!("   1. tick n1 8\n       {summary}\n\nno failure in 1 choice\n");
    assert_eq!(text(&explanation), expected);
    assert_eq!(
        text_with_output(&explanation).matches("receives").count(),
        201
    );

    let page = html(&explanation);
    assert!(page.contains(&format!("<summary>{}", summary.replace('>', "&gt;"))));
    assert_eq!(page.matches("<g class=\"message").count(), 2);

    assert_eq!(text(&explain(&[], 4)).matches("receives").count(), 4);
}

#[test]
fn the_page_starts_with_the_condition_the_order_and_the_time_line() {
    let page = html(&explain(&stale_read(2), 0));

    let mut rest = &page[page.find("<body>").unwrap()..];
    for part in [
        ">get(key = &quot;a&quot;) → 2</code>",
        "It began after step 2 of the order had ended.",
        "the spec allows <code",
        "result&#39; = ValueOf(key)",
        "Longest valid order",
        "<b>1</b>put(value = 2) → &quot;OK&quot;",
        " open\" title=\"call 3: put(key = &quot;a&quot;, value = 3) has no answer",
        "blocked cause closed\" title=\"call 1: get",
        "<main ",
    ] {
        rest = &rest[rest.find(part).unwrap_or_else(|| panic!("{part}\n{page}"))..];
    }
    assert!(!page.contains("Extended timeline"));
}

#[test]
fn system_output_is_escaped() {
    let events = [
        called(1, 0, "put")
            .with("value", HOSTILE)
            .with("client", HOSTILE),
        returned(1, HOSTILE),
        called(2, 0, "get"),
        Event::new("observe Failed")
            .with("call", 2)
            .with("error", HOSTILE),
        called(3, 0, "get").with(HOSTILE, 1).with("client", HOSTILE),
        returned(3, "<img>"),
    ];
    let explanation = explain(&events, 0);

    let page = html(&explanation);
    assert!(page.contains("cannot come next"));
    for tag in tags(&page) {
        assert!(
            !tag.starts_with("img") && attribute(tag, "onerror").is_none(),
            "{tag}"
        );
    }

    let text = text(&explanation);
    assert!(
        !text.contains('\u{1b}') && !text.contains("\nfailure: none"),
        "{text}"
    );
}

#[test]
fn the_explanation_of_a_long_history_fits_on_one_screen() {
    let explanation = explain(&stale_read(150), 0);
    let Some((report, page)) = open("explain-browser-history", &explanation, false) else {
        return;
    };

    // The first write happened long ago, but the read returned its value.
    let (first_screen, _) = page.split_once("Extended timeline").unwrap();
    assert!(first_screen.contains("of 166 calls with"));
    assert!(first_screen.contains("<b>1</b>put(value = 2)"));
    assert!(
        report["timeLineBottom"].as_u64().unwrap() <= 800,
        "{report}"
    );
    assert_eq!(report["cutLabels"], 0);
    assert_no_overlaps(&report, 20);
}
