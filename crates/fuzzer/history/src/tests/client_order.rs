//! Tests that the calls of a client keep their order when their times touch or overlap.

use super::transactions::statements;
use super::*;

/// Checks a history with these timestamps, listed in both directions. Returns the signature if it
/// is rejected.
fn signature(api: &Api, text: &str, times: &[(u64, u64)]) -> Option<String> {
    let mut history = history(text);
    for (call, (called, returned)) in history.calls.iter_mut().zip(times) {
        (call.called, call.returned) = (*called, Some(*returned));
    }

    let mut checker = Checker::new(api).unwrap();
    let verdict = checker.check(&history).unwrap();
    history.calls.reverse();
    assert_eq!(verdict, checker.check(&history).unwrap());

    match verdict {
        Verdict::Accepted => None,
        Verdict::Rejected(explanation) => Some(explanation.signature()),
        Verdict::Unknown => panic!("the history is short"),
    }
}

fn sequential(name: &str) -> Api {
    let mut api = built_in(name);
    api.consistency = Consistency::Sequential;
    api
}

#[test]
#[ignore = "daily"]
fn equal_times_order_the_calls_of_one_client_only() {
    let write = "put(key = 1, value = 1)";
    for name in [
        "KeyValue",
        "StrictSerializable",
        "StrongSnapshotIsolation",
        "StrongReadCommitted",
    ] {
        for api in [built_in(name), sequential(name)] {
            for times in [
                [(1, 5), (5, 9)],
                [(5, 5), (5, 9)],
                [(1, 5), (5, 5)],
                [(5, 5), (5, 5)],
            ] {
                let is_rejected = |text: String| signature(&api, &text, &times).is_some();

                assert!(is_rejected(format!("{write}; get(key = 1) -> Nil")));
                assert!(is_rejected(format!("get(key = 1) -> 1; {write} -> ?")));
                assert!(!is_rejected(format!("{write}; 2: get(key = 1) -> Nil")));
                assert!(!is_rejected(format!("{write} -> ?; get(key = 1) -> Nil")));
            }
        }
    }
}

#[test]
fn an_unknown_write_does_not_wait_for_the_client_of_an_equal_write() {
    let text = "read -> 1; write(value = 1) -> ?; 2: write(value = 1) -> ?";
    assert_eq!(
        signature(&built_in("Register"), text, &[(1, 5), (5, 6), (5, 6)]),
        None
    );
}

#[test]
fn the_guess_for_a_long_history_keeps_the_order_of_a_client() {
    let text = repeat("write(value = #)", 1..=99) + "read -> 98";
    assert!(signature(&built_in("Register"), &text, &[(0, 0); 100]).is_some());
}

#[test]
fn a_queued_transaction_follows_the_commit_of_its_session() {
    let times = [(1, 2), (3, 6), (4, 7), (8, 9)];
    let (same, other) = (statements("a+x1 a. a?x a."), statements("a+x1 a. b?x b."));

    for api in [
        built_in("StrongSnapshotIsolation"),
        sequential("Serializable"),
    ] {
        assert_eq!(signature(&api, &same, &times).unwrap(), "stale read");
        assert_eq!(signature(&api, &other, &times), None);
    }
}

#[test]
fn whole_transactions_keep_the_order_of_their_session() {
    let txn =
        |client, step| format!("{client}: txn(session = 7, value = <<{step}>>) -> <<{step}>>;");
    let text = txn(1, r#"<<"w", 1, 1>>"#) + &txn(2, r#"<<"r", 1, Nil>>"#);
    rejection(&sequential("Serializable"), &text);
}

#[test]
fn an_isolation_level_refuses_linearizable_operations() {
    let mut api = sequential("StrictSerializable");
    api.linearizable.insert("txn".to_owned());
    assert!(Checker::new(&api).is_err());
}
