//! Tests long histories of correct systems.

use modelfuzz_core::schedule::Rng;

use super::*;

/// The lists that make up a system's state.
type Data = Vec<Vec<Value>>;

/// Takes a call number, updates the system's data, and returns the call's operation, `value`
/// argument and result.
type System = fn(&mut Data, u64, &mut Rng) -> (&'static str, Value, Value);

/// Runs calls one at a time. Each call seems to overlap up to `overlap` calls on each side, and
/// `unknown_percent` of the writes get no answer.
fn record(system: System, count: u64, overlap: usize, unknown_percent: u8) -> History {
    let (rng, mut data) = (&mut Rng::new(1), vec![Vec::new()]);
    let mut calls = Vec::new();

    for number in 1..=count {
        let (operation, value, result) = system(&mut data, number, rng);
        let now = 2 * (number + overlap as u64);

        let mut call = Call::new(number, operation, now - 2 * rng.below(overlap + 1) as u64);
        call.returned = Some(now + 1 + 2 * rng.below(overlap + 1) as u64);
        call.outcome = Outcome::Success(result);
        if value != Value::NIL {
            call.arguments.push(("value".into(), value));
            if rng.percent(unknown_percent) {
                call.outcome = Outcome::Unknown("timeout".to_owned());
            }
        }
        calls.push(call);
    }
    History { calls }
}

fn queue(data: &mut Data, number: u64, rng: &mut Rng) -> (&'static str, Value, Value) {
    if data[0].is_empty() || rng.percent(60) {
        data[0].push(number.into());
        return ("enqueue", number.into(), Value::NIL);
    }
    ("dequeue", Value::NIL, data[0].remove(0))
}

fn set(data: &mut Data, number: u64, _: &mut Rng) -> (&'static str, Value, Value) {
    if number.is_multiple_of(200) {
        return ("read", Value::NIL, Value::Seq(data[0].clone()));
    }
    data[0].push(number.into());
    ("add", number.into(), Value::NIL)
}

/// Reads one of the newest lists, and appends to another.
fn lists(data: &mut Data, number: u64, rng: &mut Rng) -> (&'static str, Value, Value) {
    data.resize(4 + number as usize / 8, Vec::new());
    let [read, written] = [(); 2].map(|()| data.len() - 1 - rng.below(4));

    let step = |kind, key: usize, value| Value::Seq(vec![Value::str(kind), key.into(), value]);
    let steps = Value::Seq(vec![
        step("r", read, Value::Seq(data[read].clone())),
        step("append", written, number.into()),
    ]);
    data[written].push(number.into());
    ("txn", steps.clone(), steps)
}

#[test]
fn overlapping_writes_that_are_read_much_later_need_little_work() {
    let cases: [(&str, System, u8); 6] = [
        ("Queue", queue, 0),
        ("Queue", queue, 5),
        ("Set", set, 10),
        ("StrictSerializable", lists, 5),
        ("SnapshotIsolation", lists, 5),
        ("ReadCommitted", lists, 5),
    ];

    for (spec, system, unknown_percent) in cases {
        let mut checker = Checker::new(&built_in(spec)).unwrap();
        checker.set_limit(200_000);

        let history = record(system, 400, 3, unknown_percent);
        assert_eq!(checker.check(&history), Ok(Verdict::Accepted), "{spec}");
    }
}

#[test]
fn calls_without_overlap_need_no_memory_for_their_states() {
    // These calls' states total 100 MB.
    let mut history = record(set, 5_000, 0, 0);
    let mut checker = Checker::new(&built_in("Set")).unwrap();

    assert_eq!(checker.check(&history), Ok(Verdict::Accepted));
    assert!(crate::search::Model::bytes(&checker.model) < 20 << 20);

    history.calls[4_999].outcome = Outcome::Success(Value::Seq(Vec::new()));
    let Ok(Verdict::Rejected(explanation)) = checker.check(&history) else {
        panic!("the last read is wrong");
    };
    assert_eq!(
        explanation.calls[explanation.blocked[0].step.call].number,
        5_000
    );

    // The next history starts with an empty set again.
    assert_eq!(
        checker.check(&super::history("read -> {}")),
        Ok(Verdict::Accepted)
    );
}

#[test]
fn an_anomaly_in_a_long_history_has_a_short_explanation() {
    let mut history = record(lists, 300, 0, 0);
    let stale = value(r#"<<<<"r", 5, <<>>>>>>"#);

    let last = &mut history.calls[299];
    last.arguments[0].1 = stale.clone();
    last.outcome = Outcome::Success(stale);

    let verdict = Checker::new(&built_in("StrictSerializable"))
        .unwrap()
        .check(&history);
    let Ok(Verdict::Rejected(explanation)) = verdict else {
        panic!("{verdict:?}");
    };
    assert_eq!(explanation.signature(), "stale read");
    assert_eq!(explanation.anomaly.unwrap().transactions.len(), 2);
}

/// Reads one of five lists and appends to another, but loses the 100th commit.
fn lossy_lists(data: &mut Data, number: u64, rng: &mut Rng) -> (&'static str, Value, Value) {
    data.resize(5, Vec::new());
    let read = rng.below(5);
    let written = (read + rng.within(1, 4)) % 5;

    let step = |kind, key: usize, value| Value::Seq(vec![Value::str(kind), key.into(), value]);
    let steps = Value::Seq(vec![
        step("r", read, Value::Seq(data[read].clone())),
        step("append", written, number.into()),
    ]);
    if number != 100 {
        data[written].push(number.into());
    }
    ("txn", steps.clone(), steps)
}

#[test]
fn a_lost_commit_in_a_long_history_is_rejected_with_little_work() {
    let mut checker = Checker::new(&built_in("SnapshotIsolation")).unwrap();
    checker.set_limit(100_000);

    let verdict = checker.check(&record(lossy_lists, 200, 0, 0));
    let Ok(Verdict::Rejected(explanation)) = verdict else {
        panic!("{verdict:?}");
    };

    let shown = explanation.anomaly.unwrap().transactions;
    assert!(shown.len() <= 8 && shown.iter().any(|one| one.number == 100));
    assert!(checker.work().get() < 5_000_000, "{:?}", checker.work());
}

#[test]
fn an_aborted_read_in_a_long_history_is_rejected_with_little_work() {
    let mut history = record(lists, 200, 0, 0);
    for call in &mut history.calls[100..104] {
        call.outcome = Outcome::Failed("conflict".to_owned());
    }

    let mut checker = Checker::new(&built_in("SnapshotIsolation")).unwrap();
    checker.set_limit(100_000);
    let Ok(Verdict::Rejected(explanation)) = checker.check(&history) else {
        panic!("later transactions read the aborted writes");
    };
    assert_eq!(explanation.signature(), "aborted read (G1a)");
}
