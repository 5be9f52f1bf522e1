//! A spec with the difficulties of etcd's: an outbox, ranges of a log, and a leader that acknowledges its
//! own entries in a variable that it does not report.

use modelfuzz::{NodeId, Value};
use modelfuzz_conformance::Model;
use modelfuzz_core::state::{Exception, Message, StateReport, Trigger};

use super::reports::{N1, N2, assert_failure, follow, load, state, with};

const REPLICATION: &str = r#"VARIABLES out, acked, commit
Init == /\ x = [i \in Node |-> <<>>] /\ y = <<>> /\ out = Empty
        /\ commit = [i \in Node |-> 0] /\ acked = [i \in Node |-> commit]
Ack(i, n) == [type |-> "Ack", from |-> i, to |-> n1, n |-> n]
Write(i) == i = n1 /\ x' = [x EXCEPT ![i] = Append(@, 7)] /\ UNCHANGED <<y, out, acked, commit>>
Push(i, j, range) ==
  /\ i = n1 /\ j # i /\ UNCHANGED <<x, y, acked, commit>>
  /\ out' = Stage(out, [type |-> "Push", from |-> i, to |-> j, n |-> range[1] - 1,
                        entries |-> SubSeq(x[i], range[1], range[2])])
AckOwn(i) == i = n1 /\ out' = Stage(out, Ack(i, Len(x[i]))) /\ UNCHANGED <<x, y, acked, commit>>
Store(m) == /\ m.type = "Push" /\ m.n = Len(x[m.to]) /\ x' = [x EXCEPT ![m.to] = @ \o m.entries]
            /\ out' = Stage(out, Ack(m.to, m.n + Len(m.entries)))
            /\ y' = y (-) SetToBag({m}) /\ UNCHANGED <<acked, commit>>
Count(m) == /\ m.type = "Ack" /\ acked' = [acked EXCEPT ![m.to][m.from] = m.n]
            /\ y' = y (-) SetToBag({m}) /\ UNCHANGED <<x, out, commit>>
Commit(i) == /\ i = n1 /\ acked[i][n1] >= acked[i][n2]
             /\ commit' = [commit EXCEPT ![i] = acked[i][n2]] /\ UNCHANGED <<x, y, out, acked>>
Release(i) == Move(out, i) /\ UNCHANGED <<x, acked, commit>>
Next == \/ \E i \in Node : Write(i) \/ AckOwn(i) \/ Commit(i) \/ Release(i)
        \/ \E i, j \in Node : \E b, e \in 1..Len(x[i]) : Push(i, j, <<b, e>>)
        \/ \E m \in DOMAIN y : Store(m) \/ Count(m)"#;

/// Data structures for the outbox.
const OUTBOXES: [&str; 4] = [
    r"Empty == {}  Stage(o, m) == o \cup {m}
      Move(o, i) == LET own == {m \in o : m.from = i} IN y' = y (+) SetToBag(own) /\ o' = o \ own",
    r"Empty == [i \in Node |-> <<>>]  Stage(o, m) == [o EXCEPT ![m.from] = Append(@, m)]
      Move(o, i) == o[i] # <<>> /\ y' = y (+) SetToBag({Head(o[i])}) /\ o' = [o EXCEPT ![i] = Tail(@)]",
    r"Empty == [i \in Node |-> [j \in Node |-> {}]]  Stage(o, m) == [o EXCEPT ![m.from][m.to] = @ \cup {m}]
      Move(o, i) == \E j \in Node : \E m \in o[i][j] :
                      y' = y (+) SetToBag({m}) /\ o' = [o EXCEPT ![i][j] = @ \ {m}]",
    r#"Empty == <<>>  Stage(o, m) == Append(o, [type |-> "Envelope", body |-> m])
      Move(o, i) == o # <<>> /\ y' = y (+) SetToBag({Head(o).body}) /\ o' = Tail(o)"#,
];

fn model(outbox: &str, compare_evaluators: bool) -> Model {
    let mut model = load(&format!("{outbox}\n{REPLICATION}"), "", compare_evaluators);
    model.set_messages("y", &[]);
    model
}

fn message(
    kind: &'static str,
    from: NodeId,
    to: NodeId,
    n: usize,
    entries: Option<usize>,
) -> Message {
    let mut fields = vec![
        ("type", Value::str(kind)),
        ("from", from.into()),
        ("to", to.into()),
        ("n", n.into()),
    ];
    fields.extend(entries.map(|len| ("entries", Value::from_serde(&vec![7; len]))));
    Message {
        from,
        to,
        content: Value::record(fields),
    }
}

fn report(
    node: NodeId,
    len: usize,
    commit: usize,
    input: Option<&Message>,
    sent: Option<&Message>,
) -> StateReport {
    StateReport {
        trigger: input.map_or(Trigger::Local, |it| Trigger::Received(vec![it.clone()])),
        sent: sent.into_iter().cloned().collect(),
        ..with(
            state(node, "x", Value::from_serde(&vec![7; len])),
            "commit",
            commit as i64,
        )
    }
}

/// Replicates and commits batches of entries.
fn replicate(batches: usize, size: usize) -> Vec<StateReport> {
    let mut reports = vec![report(N1, 0, 0, None, None), report(N2, 0, 0, None, None)];
    for old in (0..batches).map(|batch| batch * size) {
        let new = old + size;
        let (push, ack) = (
            message("Push", N1, N2, old, Some(size)),
            message("Ack", N2, N1, new, None),
        );
        reports.extend([
            report(N1, new, old, None, Some(&push)),
            report(N2, new, 0, Some(&push), Some(&ack)),
            report(N1, new, new, Some(&ack), None),
        ]);
    }
    reports
}

#[test]
fn an_outbox_may_have_any_data_structure() {
    for outbox in OUTBOXES {
        assert_eq!(
            follow(model(outbox, true), replicate(3, 2)),
            Ok(()),
            "{outbox}"
        );
    }
}

#[test]
fn a_range_comes_from_the_message_and_rejected_states_are_freed() {
    // Enumerating all ranges of this log would exhaust the budget.
    let mut model = model(OUTBOXES[0], false);
    for report in replicate(30, 20) {
        model.step(report.into_event(), &mut ()).unwrap();
    }
    assert!(model.memory() < 3 << 20, "{} bytes", model.memory());
}

#[test]
fn doubt_about_the_leader_does_not_silence_a_followers_mismatch() {
    // The leader may have ignored any of the acknowledgements, which gives more states than are followed.
    let mut reports = replicate(15, 1);
    for report in &mut reports {
        report.nodes[0].fields[1].1 = 0.into();
    }
    let ending_with = |last| {
        let mut model = model(OUTBOXES[0], false);
        model.set_messages("y", &[(Exception::Buffered, "Ack".into())]);
        follow(model, reports.iter().cloned().chain([last]))
    };

    assert_failure(
        ending_with(report(N2, 16, 0, None, None)),
        "x[n2][16]: only the code has 7",
    );

    let undecided = ending_with(report(N1, 15, 99, None, None)).unwrap_err();
    assert!(
        undecided.is_undecided() && undecided.reason.contains("help: report acked"),
        "{undecided}"
    );
}

#[test]
fn a_mismatch_shows_what_the_spec_does_with_the_same_input() {
    let mut reports = replicate(1, 2);
    reports[3].sent = vec![message("Ack", N2, N1, 9, None)];

    let outcome = follow(model(OUTBOXES[0], true), reports);
    for text in [
        "the spec does not send this Ack message after Push",
        "message.n: the code has 9, the spec has 2",
        "and the spec\n      takes Store at M.tla:",
        "sends [from |-> n2, n |-> 2,",
    ] {
        assert_failure(outcome.clone(), text);
    }
}
