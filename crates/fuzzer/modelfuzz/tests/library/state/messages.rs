//! Tests the layouts of the message variable with hand-written reports.

use modelfuzz::{Event, NodeId, Value};
use modelfuzz_core::state::{Exception, Message, StateReport, Trigger, Waiting};
use modelfuzz_core::trace::Text;

use super::reports::{N1, N2, Outcome, assert_failure, assert_setup_error, follow, model, state};

/// Follows reports of one number per node. The message variable `y` starts as `empty`.
pub(super) fn exchange(empty: &str, next: &str, reports: &[StateReport]) -> Outcome {
    exchange_with(&[], empty, next, reports)
}

const BUFFERED: &[(Exception, Text)] = &[(Exception::Buffered, Text::Borrowed("message"))];

fn exchange_with(
    exceptions: &[(Exception, Text)],
    empty: &str,
    next: &str,
    reports: &[StateReport],
) -> Outcome {
    let spec = format!(
        r"Init == x = [i \in Node |-> 0] /\ y = {empty}
          Add(i, n) == [x EXCEPT ![i] = @ + n]
          {next}"
    );
    let mut model = model(&spec, "");
    model.set_messages("y", exceptions);

    let start = [N1, N2].map(|node| state(node, "x", 0));
    follow(model, [&start, reports].concat())
}

pub(super) fn message(from: NodeId, to: NodeId, number: i64) -> Message {
    let content = number.into();
    Message { from, to, content }
}

pub(super) fn send(message: &Message, x: i64) -> StateReport {
    StateReport {
        sent: vec![message.clone()],
        ..state(message.from, "x", x)
    }
}

pub(super) fn receive(message: &Message, x: i64) -> StateReport {
    StateReport {
        trigger: Trigger::Received(vec![message.clone()]),
        ..state(message.to, "x", x)
    }
}

pub(super) fn lose(message: &Message) -> StateReport {
    StateReport {
        trigger: Trigger::Lost(vec![message.clone()]),
        ..StateReport::default()
    }
}

#[test]
fn each_node_may_have_a_slot_for_one_message() {
    let next = r"Put == x' = Add(n1, 1) /\ y' = [y EXCEPT ![n2] = 7]
        Get == y[n2] # None /\ x' = Add(n2, y[n2]) /\ y' = [y EXCEPT ![n2] = None]
        Next == Put \/ Get";
    let pass = |number| {
        let token = message(N1, N2, number);
        exchange(
            r"[i \in Node |-> None]",
            next,
            &[send(&token, 1), receive(&token, 7)],
        )
    };

    pass(7).unwrap();
    assert_failure(pass(8), "a message that the spec does not: 8");
}

#[test]
fn links_may_be_indexed_by_pairs() {
    let next = r"Next == x' = Add(n1, 1) /\ y' = [y EXCEPT ![n1, n2] = Append(@, 7)]";
    let send_to = |to| {
        exchange(
            r"[i, j \in Node |-> <<>>]",
            next,
            &[send(&message(N1, to, 7), 1)],
        )
    };

    send_to(N2).unwrap();
    assert_failure(send_to(N1), "n1 sent n1 a message");
}

#[test]
fn a_message_in_an_inbox_does_not_justify_forwarding_it() {
    let put = r"Next == (x' = Add(n1, 1) /\ y' = [y EXCEPT ![n2] = {7}])";
    let echo = format!(r"{put} \/ (UNCHANGED x /\ y' = [y EXCEPT ![n1] = y[n2]])");

    let seven = message(N1, N2, 7);
    let forward = StateReport {
        sent: vec![message(N2, N1, 7)],
        ..receive(&seven, 0)
    };
    let reports = [send(&seven, 1), forward.clone(), forward];

    let empty = r"[i \in Node |-> {}]";
    exchange(empty, &echo, &reports).unwrap();
    assert_failure(exchange(empty, put, &reports), "n2 sent n1 a message");
}

const LOSSY_SET: &str = r"Put == x' = Add(n1, 1) /\ y' = y \cup {7}
    Get == \E m \in y : x' = Add(n2, m) /\ y' = y \ {m}
    GiveUp == y = {} /\ x' = Add(n1, -100) /\ UNCHANGED y
    Lose == \E m \in y : y' = y \ {m} /\ UNCHANGED x
    Next == Put \/ Get \/ GiveUp \/ Lose";

#[test]
fn a_set_loses_a_message_only_with_its_last_copy() {
    let m = &message(N1, N2, 7);
    let give_up = state(N1, "x", -98);

    for reports in [
        vec![send(m, 1), send(m, 2), lose(m), receive(m, 7)],
        vec![
            send(m, 1),
            send(m, 2),
            receive(m, 0),
            lose(m),
            state(N2, "x", 7),
        ],
        vec![send(m, 1), send(m, 2), lose(m), lose(m), give_up.clone()],
        vec![send(m, 1), receive(m, 7), send(m, 2), lose(m), give_up],
    ] {
        exchange_with(BUFFERED, "{}", LOSSY_SET, &reports).unwrap();
    }
}

#[test]
fn a_set_that_merges_two_copies_is_not_blamed_on_the_system() {
    let m = &message(N1, N2, 7);
    let reports = [send(m, 1), send(m, 2), receive(m, 7), receive(m, 14)];
    assert_setup_error(exchange("{}", LOSSY_SET, &reports), "already removed");
}

#[test]
fn a_queue_that_several_links_share_is_not_blamed_on_the_system() {
    let next = r"Put(i, m) == x[i] = 0 /\ x' = Add(i, 1) /\ y' = [y EXCEPT ![n2] = Append(@, m)]
        Get == y[n2] # <<>> /\ x' = Add(n2, Head(y[n2])) /\ y' = [y EXCEPT ![n2] = Tail(@)]
        Next == Put(n1, 10) \/ Put(n2, 20) \/ Get";
    let (first, second) = (message(N1, N2, 10), message(N2, N2, 20));
    let deliver = |message, x| {
        let reports = [send(&first, 1), send(&second, 1), receive(message, x)];
        exchange(r"[i \in Node |-> <<>>]", next, &reports)
    };

    deliver(&first, 11).unwrap();
    assert_failure(deliver(&first, 12), "the code has 12");
    assert_setup_error(deliver(&second, 21), "one queue per link");
}

#[test]
fn the_environment_may_send_a_value_from_an_infinite_set() {
    let next = r"Request == \E v \in Nat : y' = y \cup {v} /\ UNCHANGED x
        Serve == \E m \in y : x' = [x EXCEPT ![n1] = m] /\ y' = y \ {m}
        Next == Request \/ Serve";
    exchange("{}", next, &[state(N1, "x", 500)]).unwrap();
}

#[test]
fn a_node_may_buffer_many_messages() {
    let next = r"Put == x' = Add(n1, 1) /\ y' = y \cup {x'[n1]}
        Get == \E m \in y : x' = Add(n2, 1) /\ y' = y \ {m}
        Next == Put \/ Get";

    let mut reports = Vec::new();
    for number in 1..=10 {
        let message = message(N1, N2, number);
        reports.extend([send(&message, number), receive(&message, 0)]);
    }
    reports.push(state(N2, "x", 10));

    assert_failure(
        exchange("{}", next, &reports),
        r#"call `.buffered_messages(&["message"])`"#,
    );
    exchange_with(BUFFERED, "{}", next, &reports).unwrap();
}

#[test]
fn an_omitted_message_is_noticed_in_every_layout() {
    for (empty, sent) in [
        ("{}", "{[src |-> n1, dst |-> n2, leader |-> n1]}"),
        (r"[i \in Node |-> {}]", "[y EXCEPT ![n1] = {<<n1, n2>>}]"),
        (r"[i \in Node |-> {}]", "[y EXCEPT ![n2] = {7}]"),
    ] {
        let next = format!(
            r"Restart == x' = Add(n1, -1) /\ y' = {sent}  Next == Restart \/ (x' = Add(n1, 1) /\ y' = {sent})"
        );
        let restart = StateReport {
            trigger: Trigger::Restart {
                unsynced: 0,
                has_sent_early: false,
            },
            ..state(N1, "x", -1)
        };

        for report in [state(N1, "x", 1), restart] {
            assert_failure(exchange(empty, &next, &[report]), "the code omits");
        }
    }
}

#[test]
fn an_equal_message_on_the_reverse_link_causes_no_omission() {
    let next = r"Next == \E i \in Node : \E j \in Node \ {i} : x' = Add(i, 1) /\ y' = [y EXCEPT ![i, j] = {7}]";
    let reports = [send(&message(N1, N2, 7), 1), send(&message(N2, N1, 7), 1)];
    exchange(r"[i, j \in Node |-> {}]", next, &reports).unwrap();
}

#[test]
fn a_message_must_go_to_the_node_that_it_names() {
    let next = r"Put == x' = Add(n1, 1) /\ y' = {[for |-> n2]}
        Get == \E m \in y : x' = Add(m.for, 5) /\ UNCHANGED y
        Next == Put \/ Get";
    let send_to = |to| {
        let content = Value::record([("for", N2.into())]);
        exchange(
            "{}",
            next,
            &[send(
                &Message {
                    from: N1,
                    to,
                    content,
                },
                1,
            )],
        )
    };

    send_to(N2).unwrap();
    assert_failure(send_to(N1), "the code omits");
}

#[test]
fn a_broadcast_reveals_which_part_of_a_message_is_its_receiver() {
    let next = r#"Next == x' = Add(n1, 1) /\ y' = {<<"Ask", n1, n2, to>> : to \in Node}"#;
    let send_to = |to: NodeId| {
        let content = Value::from_serde(&("Ask", N1, N2, to));
        exchange(
            "{}",
            next,
            &[send(
                &Message {
                    from: N1,
                    to,
                    content,
                },
                1,
            )],
        )
    };

    send_to(N2).unwrap();
    assert_failure(send_to(N1), "the code omits the Ask");
}

#[test]
fn a_message_on_the_reverse_link_does_not_replace_a_send() {
    let next = r"Put(i, j) == y' = [y EXCEPT ![i, j] = {7}] /\ UNCHANGED x
        Get(i, j) == y[j, i] # {} /\ x' = Add(i, 1) /\ UNCHANGED y
        Next == \E i \in Node : \E j \in Node \ {i} : Put(i, j) \/ Get(i, j)";
    let (there, back) = (message(N1, N2, 7), message(N2, N1, 7));

    let reports = [send(&there, 0), send(&back, 0), receive(&back, 1)];
    exchange(r"[i, j \in Node |-> {}]", next, &reports).unwrap();
}

#[test]
fn a_step_cannot_depend_on_a_message_that_is_still_in_flight() {
    for (empty, full, test) in [
        ("{}", "{7}", r"\E m \in y : x' = Add(n2, m)"),
        ("{}", "{7}", r"7 \in y /\ x' = Add(n2, 7)"),
        ("{}", "{7}", r"x' = Add(n2, IF y = {} THEN 0 ELSE 7)"),
        (
            "<<>>",
            "SetToBag({7})",
            r"CopiesIn(7, y) > 0 /\ x' = Add(n2, 7)",
        ),
        (
            r"[i \in Node |-> {}]",
            "[y EXCEPT ![n2] = {7}]",
            r"\E m \in y[n2] : x' = Add(n2, m)",
        ),
        (
            r"[i \in Node |-> <<>>]",
            "[y EXCEPT ![n2] = <<7>>]",
            r"y[n2] # <<>> /\ x' = Add(n2, Head(y[n2]))",
        ),
        (
            r"[i \in Node |-> None]",
            "[y EXCEPT ![n2] = 7]",
            r"y[n2] # None /\ x' = Add(n2, y[n2])",
        ),
    ] {
        let next = format!(r"Next == (x' = Add(n1, 1) /\ y' = {full}) \/ (UNCHANGED y /\ {test})");
        let seven = &message(N1, N2, 7);

        exchange(empty, &next, &[send(seven, 1), receive(seven, 7)]).unwrap();
        assert_failure(
            exchange(empty, &next, &[send(seven, 1), state(N2, "x", 7)]),
            "the code has 7",
        );
    }
}

#[test]
fn a_queue_and_a_slow_disk_buffer_a_message_without_a_declaration() {
    let seven = &message(N1, N2, 7);
    let later = |waiting| {
        [
            send(seven, 1),
            StateReport {
                waiting,
                ..receive(seven, 0)
            },
            state(N2, "x", 7),
        ]
    };

    let queue = r"Put == x' = Add(n1, 1) /\ y' = Append(y, 7)
        Get == y # <<>> /\ x' = Add(n2, Head(y)) /\ y' = Tail(y)
        Next == Put \/ Get";
    exchange("<<>>", queue, &later(Waiting::No)).unwrap();

    exchange("{}", LOSSY_SET, &later(Waiting::SinceThisReport)).unwrap();
    assert_failure(
        exchange("{}", LOSSY_SET, &later(Waiting::No)),
        "buffered_messages",
    );
}

#[test]
fn every_message_of_a_batch_counts_as_handled() {
    for (empty, both, rest) in [
        ("{}", "{1, 2}", "y"),
        ("<<>>", "SetToBag({1, 2})", "y (-) SetToBag({m})"),
    ] {
        let messages = if empty == "{}" { "y" } else { "DOMAIN y" };
        let spec = format!(
            r"VARIABLE heard
            Init == x = [i \in Node |-> 0] /\ y = {empty} /\ heard = {{}}
            Put == x' = [x EXCEPT ![n1] = 1] /\ y' = {both} /\ UNCHANGED heard
            Get == \E m \in {messages} : heard' = heard \cup {{m}} /\ y' = {rest} /\ UNCHANGED x
            Tell == x' = [x EXCEPT ![n2] = IF heard = {{1, 2}} THEN 2 ELSE 1] /\ heard # {{}} /\ UNCHANGED <<y, heard>>
            Next == Put \/ Get \/ Tell"
        );
        let tell = |count| {
            let mut model = model(&spec, "");
            model.set_messages("y", &[]);

            let batch = vec![message(N1, N2, 1), message(N1, N2, 2)];
            let reports = [
                state(N2, "x", 0),
                StateReport {
                    sent: batch.clone(),
                    ..state(N1, "x", 1)
                },
                StateReport {
                    trigger: Trigger::Received(batch),
                    ..state(N2, "x", 0)
                },
                state(N2, "x", count),
            ];
            follow(model, reports)
        };

        tell(2).unwrap();
        assert_failure(tell(1), "the code has 1");
    }
}

#[test]
fn an_event_field_is_read_like_the_message_that_it_matches() {
    let spec = r"Init == x = [i \in Node |-> 0] /\ y = {}
        Put == x' = [x EXCEPT ![n1] = 1] /\ y' = {[items |-> {7}]}
        Get(m) == x' = [x EXCEPT ![n2] = 1] /\ UNCHANGED y
        Pick(s) == x' = [x EXCEPT ![n2] = 2] /\ UNCHANGED y
        Next == Put \/ (\E m \in y : Get(m)) \/ \E s \in SUBSET {7, 8} : Pick(s)";
    let mut model = model(spec, "");
    model.set_messages("y", &[]);

    let list = Value::from_serde(&[7]);
    let content = Value::record([("items", list.clone())]);
    let items = &Message {
        from: N1,
        to: N2,
        content: content.clone(),
    };
    for event in [
        state(N2, "x", 0).into_event(),
        send(items, 1).into_event(),
        Event::new("Get").with("m", content),
        receive(items, 1).into_event(),
        Event::new("Pick").with("s", list),
        state(N2, "x", 2).into_event(),
    ] {
        model.step(event, &mut ()).unwrap();
    }
}

#[test]
fn a_field_that_the_code_omits_may_decide_a_later_step() {
    // The sender either chooses the omitted field, or copies it from a variable that it has set earlier.
    for value in [
        r"\E v \in {1, 2} : y' = {[n |-> 7, v |-> v]}",
        "y' = {[n |-> 7, v |-> own[n1]]}",
    ] {
        let spec = format!(
            r"VARIABLE own
            Init == x = [i \in Node |-> 0] /\ y = {{}} /\ own = x
            Pick(i) == x[i] = 0 /\ x' = [x EXCEPT ![i] = 10] /\ UNCHANGED y
                       /\ \E v \in {{1, 2}} : own' = [own EXCEPT ![i] = v]
            Put == x[n1] = 10 /\ x' = [x EXCEPT ![n1] = 11] /\ UNCHANGED own /\ {value}
            Get(i) == \E m \in y : x' = [x EXCEPT ![i] = m.v] /\ UNCHANGED <<y, own>>
            Next == Put \/ \E i \in Node : Pick(i) \/ Get(i)"
        );
        let deliver = |count| {
            let mut model = model(&spec, "");
            model.set_messages("y", &[]);

            let content = Value::record([("n", 7.into())]);
            let seven = &Message {
                from: N1,
                to: N2,
                content,
            };
            let start = [state(N1, "x", 0), state(N2, "x", 0), state(N1, "x", 10)];
            follow(
                model,
                start
                    .into_iter()
                    .chain([send(seven, 11), receive(seven, count)]),
            )
        };

        deliver(1).unwrap();
        deliver(2).unwrap();
        assert_failure(deliver(3), "the code has 3");
    }
}

#[test]
fn the_order_of_many_messages_does_not_prevent_a_verdict() {
    let next = r"Next == \E n \in 1..20 : y' = y \cup {n} /\ UNCHANGED x";
    let report = StateReport {
        sent: Vec::from_iter((1..=21).map(|number| message(N1, N2, number))),
        ..state(N1, "x", 0)
    };
    assert_failure(
        exchange("{}", next, &[report]),
        "a message that the spec does not: 21",
    );
}

#[test]
fn a_variable_that_only_an_ordinary_action_empties_is_no_outbox() {
    let spec = r"VARIABLE heard
        Init == x = [i \in Node |-> 0] /\ y = {} /\ heard = {}
        Set(i, n) == x' = [x EXCEPT ![i] = n]
        Put == Set(n1, 1) /\ y' = {[to |-> n2]} /\ UNCHANGED heard
        Get == \E m \in y : heard' = heard \cup {[to |-> n1]} /\ UNCHANGED <<x, y>>
        Leave == Set(n2, -1) /\ y' = y \cup heard /\ heard' = {}
        GiveUp == heard = {} /\ x[n2] = 0 /\ Set(n2, 2) /\ UNCHANGED <<y, heard>>
        Next == Put \/ Get \/ Leave \/ GiveUp";
    let mut model = model(spec, "");
    model.set_messages("y", &[]);

    let content = Value::record([("to", N2.into())]);
    let hello = &Message {
        from: N1,
        to: N2,
        content,
    };
    let reports = [
        state(N2, "x", 0),
        send(hello, 1),
        receive(hello, 0),
        state(N2, "x", 2),
    ];
    assert_failure(follow(model, reports), "buffered_messages");
}

#[test]
fn declaring_a_message_as_unsent_does_not_excuse_a_missing_reply() {
    let next = r"Ask == x' = Add(n1, 1) /\ y' = y \cup {7, 8}
        Answer == \E m \in y : m = 7 /\ x' = Add(n2, 1) /\ y' = y \cup {9}
        Next == Ask \/ Answer";
    let unsent = &[(Exception::Unsent, "message".into())];
    let seven = &message(N1, N2, 7);

    exchange_with(unsent, "{}", next, &[send(seven, 1)]).unwrap();
    assert_failure(
        exchange_with(unsent, "{}", next, &[send(seven, 1), receive(seven, 1)]),
        r#"call `.known_failure("omits the message""#,
    );
}

#[test]
fn choosing_from_a_queue_by_position_needs_a_delivery() {
    let next = r"Put == x' = Add(n1, 1) /\ y' = Append(y, 7)
        Get == \E i \in DOMAIN y :
          x' = Add(n2, y[i]) /\ y' = SubSeq(y, 1, i - 1) \o SubSeq(y, i + 1, Len(y))
        Next == Put \/ Get";
    let seven = message(N1, N2, 7);

    exchange("<<>>", next, &[send(&seven, 1), receive(&seven, 7)]).unwrap();
    assert_failure(
        exchange("<<>>", next, &[send(&seven, 1), state(N2, "x", 7)]),
        "the code has 7",
    );
}

#[test]
fn a_handler_that_finds_no_value_is_not_blamed_on_the_system() {
    let spec = r"Init == x = 0 /\ y = {}  Nonce == x \div 10  digit == x % 10
        Put == x = 0 /\ x' = 1 /\ y' = {7}
        Get == \E m \in y, v \in Nat : v > 20 /\ x' = x + 10 * v /\ y' = {}
        Show == Nonce > 0 /\ x' = x + 1 /\ y' = y
        Next == Put \/ Get \/ Show";
    let mut model = model(spec, "");
    model.set_messages("y", &[]);

    let seven = message(N1, N2, 7);
    let sent = StateReport {
        sent: vec![seven.clone()],
        ..state(N1, "digit", 1)
    };
    let received = StateReport {
        trigger: Trigger::Received(vec![seven]),
        ..state(N2, "digit", 1)
    };
    let outcome = follow(model, [sent, received, state(N2, "digit", 2)]);
    assert_setup_error(outcome, "Get chooses from Nat");
}

#[test]
fn a_missing_delivery_is_not_blamed_on_the_guard_of_another_action() {
    let next = r"Put == x' = Add(n1, 1) /\ y' = y \cup {7}
        Skip == x[n1] > 5 /\ x' = Add(n2, 7) /\ y' = y
        Get == 7 \in y /\ x' = Add(n2, 7) /\ y' = y
        Next == Put \/ Skip \/ Get";
    let reports = [send(&message(N1, N2, 7), 1), state(N2, "x", 7)];

    let text = exchange("{}", next, &reports).unwrap_err().to_string();
    assert!(text.contains("Get is enabled, but only with"), "{text}");
    assert!(!text.contains("Skip"), "{text}");
}

#[test]
fn a_false_guard_is_blamed_before_the_message_of_a_step_that_would_make_it_true() {
    let next = r"Put == x' = Add(n1, 1) /\ y' = y \cup {7}
        Wake == x[n2] = 0 /\ x' = Add(n2, 1) /\ y' = y \cup {8}
        Get == \E m \in y : m = 7 /\ x[n2] > 0 /\ x' = [x EXCEPT ![n2] = m] /\ y' = y
        Next == Put \/ Wake \/ Get";
    let seven = message(N1, N2, 7);

    let outcome = exchange("{}", next, &[send(&seven, 1), receive(&seven, 7)]);
    assert_failure(outcome, "Get needs x[n2] > 0");
}
