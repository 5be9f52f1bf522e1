//! Tests every built-in spec with valid and invalid histories.

use super::*;

#[test]
fn register() {
    let api = built_in("Register");
    let start = "read -> Nil; write(value = 1); cas(expected = 1, value = 2) -> TRUE";
    assert_ends(&api, start, "get -> 2", "get -> 1");

    let swap = "compare_and_set(expected = 1, value = 3)";
    assert_ends(
        &api,
        start,
        &format!("{swap} -> FALSE; read -> 2"),
        &format!("{swap} -> TRUE"),
    );
}

#[test]
fn key_value() {
    let api = built_in("KeyValue");
    let start = r#"append(key = "a", value = "x"); append(key = "a", value = "y")"#;
    assert_ends(
        &api,
        start,
        r#"get(key = "a") -> "xy""#,
        r#"get(key = "a") -> "yx""#,
    );

    let start = "set(key = 1, value = 5); delete(key = 1); read(key = 1) -> Nil
                 cas(key = 1, expected = 5, value = 6) -> FALSE
                 compare_and_set(key = 1, expected = Nil, value = 7) -> TRUE";
    assert_ends(&api, start, "get(key = 1) -> 7", "get(key = 2) -> 7");
}

#[test]
fn number_store() {
    let api = built_in("NumberStore");
    let start = "get(key = 1) -> 0; set(key = 1, value = 5); add(key = 1, value = 1) -> 6";
    assert_ends(
        &api,
        start,
        "& add(key = 1, value = 1) -> 7",
        "& add(key = 1, value = 1) -> 6",
    );

    let swap = "compare_and_set(key = 1, expected = 6, value = 2)";
    let start = format!("{start}; {swap} -> 1");
    assert_ends(
        &api,
        &start,
        &format!("& {swap} -> 0"),
        &format!("& {swap} -> 1"),
    );
}

#[test]
fn counter() {
    let start = "add(value = 5); increment -> 6; decrement -> 5; increment -> ?";
    assert_ends(
        &built_in("Counter"),
        start,
        "get -> 5; read -> 6",
        "read -> 7",
    );
}

#[test]
fn set() {
    let api = built_in("Set");
    let start = "add(value = 1); add(value = 2); add(value = 3); remove(value = 2)";
    assert_ends(
        &api,
        start,
        "contains(value = 2) -> FALSE",
        "contains(value = 1) -> FALSE",
    );
    assert_ends(&api, start, "read -> {1, 3}", "read -> {1}");
    assert_ends(
        &api,
        start,
        "list -> <<3, 1>>; list -> ?",
        "list -> <<3, 1, 1>>",
    );
}

#[test]
fn a_read_of_a_set_may_return_a_sequence() {
    let start = "add(value = 1); add(value = 2)";
    assert_ends(
        &built_in("Set"),
        start,
        "read -> <<2, 1>>",
        "read -> <<2, 1, 2>>",
    );
}

#[test]
fn eventual_set() {
    let api = built_in("EventualSet");
    let start =
        "add(value = 1); add(value = 2) -> ?; add(value = 3) -> !; read -> {2}; read -> <<>>";
    assert_ends(&api, start, "final_read -> <<2, 1>>", "final_read -> {2}");
    assert_ends(
        &api,
        start,
        "final_read -> {1}",
        "read -> {3}; final_read -> {1}",
    );
}

#[test]
fn a_history_needs_the_calls_that_can_show_a_loss() {
    for (spec, text, expected) in [
        (
            "EventualSet",
            "add(value = 1); read -> {}",
            "no call to the `FinalRead` action succeeded,",
        ),
        (
            "EventualSet",
            "add(key = 2, value = 1); final_read(key = 1) -> {}",
            "no call to the `FinalRead` action succeeded with key = 2,",
        ),
        ("Queue", "enqueue(value = 1); dequeue -> !", "`Dequeue`"),
        (
            "AtLeastOnce",
            "enqueue(value = 1); dequeue -> ?",
            "`Dequeue`",
        ),
    ] {
        let error = check(&built_in(spec), text).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn many_unknown_outcomes_do_not_hide_a_loss() {
    for (spec, write, all) in [
        ("EventualSet", "add(", "{7, 0}".to_owned()),
        ("Topic", "send(key = 0, ", records("0@0=7 0@1=0")),
        ("Topic", "send(key = 2, ", records("2@1=0 2@2=7")),
    ] {
        let mut start = String::new();
        for value in 1..100 {
            start += &format!("{write}value = {value}) -> ?;");
        }
        start += &format!("{write}value = 0) -> 1");

        let correct = format!("final_read -> {all}");
        assert_ends(&built_in(spec), &start, &correct, "final_read -> <<>>");
    }
}

#[test]
fn mutex() {
    let api = built_in("Mutex");
    assert_ends(&api, "acquire", "release; 2: acquire", "2: acquire");
    assert_ends(
        &api,
        "acquire -> ?; acquire -> !",
        "release",
        "release; release",
    );
}

#[test]
fn bank() {
    let api = built_in("Bank");
    let start = "read -> [a |-> 7, b |-> 3]; transfer(amount = 2); read -> ?";
    assert_ends(
        &api,
        start,
        "read -> [a |-> 5, b |-> 5]",
        "read -> [a |-> 7, b |-> 5]",
    );

    let debts = configured(
        "EXTENDS Bank",
        "INIT Init CONSTANTS Total = 10 AllowsDebts = TRUE",
    );
    let minus = |rest| format!("read -> <<-1, {rest}>>");
    assert_ends(&debts, "", &minus(11), &minus(10));
    rejection(&api, &minus(11));

    rejection(&api, "read -> <<5, Nil>>");
    rejection(&api, "read -> <<>>");
    assert_accepts(&api, &format!("read -> <<{}>>", ["1"; 3_000].join(", ")));
}

#[test]
fn at_least_once() {
    let api = built_in("AtLeastOnce");
    let start = "enqueue(value = 1); enqueue(value = 2); dequeue -> 1";
    assert_ends(&api, start, "dequeue -> 1; dequeue -> 2", "dequeue -> Nil");
}

/// Expands records such as `0@5=7`, which has the key 0, the offset 5 and the value 7.
fn records(text: &str) -> String {
    let records = text.split_whitespace().map(|word| {
        let word = word
            .replace('@', ", offset |-> ")
            .replace('=', ", value |-> ");
        format!("[key |-> {word}]")
    });
    format!("<<{}>>", Vec::from_iter(records).join(", "))
}

#[test]
fn topic() {
    let api = built_in("Topic");
    let read = |offset, text| format!("read(key = 0, offset = {offset}) -> {};", records(text));
    let last = |text| format!("final_read -> {};", records(text));

    let start = format!(
        "send(key = 0, value = 1) -> 0; send(key = 0, value = 2) -> ?; transaction(value = 3) -> !
         transaction(value = 4) -> {}; transaction(value = 5) -> ?",
        records("0@4=4 1@2=4")
    );
    let least = "0@0=1 0@4=4 1@2=4";

    for correct in [read(0, ""), read(0, "0@0=1"), read(1, "0@4=4")] {
        assert_accepts(&api, &format!("{start}; {correct} {}", last(least)));
    }
    assert_accepts(
        &api,
        &format!("{start}; {}", last("0@0=1 0@1=2 0@4=4 0@6=5 1@2=4 1@4=5")),
    );

    for (wrong, guarantee) in [
        (last("0@0=1 0@4=4"), "promised \\ Pairs"),
        (read(0, "0@0=1 0@2=3"), "Pairs(new) \\ DOMAIN sent"),
        (last("0@0=1 0@4=4 1@2=4 1@3=3"), "Pairs(new) \\ DOMAIN sent"),
        (
            "send(key = 0, value = 6) -> 3".to_owned(),
            "record.offset < result'",
        ),
        (
            format!("transaction(value = 6) -> {}", records("0@3=6 1@3=6")),
            "record.offset >= End",
        ),
        (read(1, "0@3=5"), "record.offset >= sent"),
        (read(0, "0@0=2"), "one.value = other.value"),
        (read(0, "0@0=1 0@1=1"), "one.offset = other.offset"),
        (read(0, "0@4=4"), "skipped = {}"),
        (
            read(0, "0@4=4 0@0=1"),
            "list[one].offset < list[other].offset",
        ),
        (read(1, "0@4=4") + &read(1, "0@1=2"), "\\notin passed"),
        (
            read(5, "0@6=5") + &last("0@0=1 0@4=4 0@6=5 1@2=4"),
            "promised \\ Pairs",
        ),
    ] {
        let explanation = rejection(&api, &format!("{start}; {wrong}"));
        assert!(
            explanation.blocked[0].condition.text.contains(guarantee),
            "{explanation}"
        );
    }

    let poll = |group, text| format!("poll(group = {group}) -> {};", records(text));
    let start = format!("{start}; {}; {}", last(least), poll(1, "0@0=1"));
    let again = poll(1, "0@4=4") + &poll(1, "0@0=1");
    assert_ends(&api, &start, &again, &poll(2, "0@4=4"));

    let start = start + &poll(1, "0@4=4 0@6=5");
    assert_ends(
        &api,
        &start,
        &poll(1, "0@4=4 0@6=5"),
        &poll(1, "0@0=1 0@6=5"),
    );
}

#[test]
fn a_send_may_overtake_a_transaction_that_overlaps_it() {
    let mut calls = history(&format!(
        "send(key = 0, value = 1) -> 1; send(key = 1, value = 2) -> 0
         2: transaction(value = 3) -> {}; final_read -> {}",
        records("0@0=3 1@1=3"),
        records("0@0=3 0@1=1 1@0=2 1@1=3")
    ));
    calls.calls[2].called = 0;

    let verdict = Checker::new(&built_in("Topic")).unwrap().check(&calls);
    assert_eq!(verdict, Ok(Verdict::Accepted));
}

#[test]
fn a_final_read_may_see_any_part_of_the_calls_that_overlap_it() {
    let transaction = format!("transaction(value = 1) -> {}", records("0@0=1 1@0=1"));
    let sends = "send(key = 0, value = 2) -> 0; send(key = 1, value = 1) -> 0";

    for (spec, writes, result) in [
        ("Topic", &*transaction, records("1@0=1")),
        ("Topic", sends, records("1@0=1")),
        (
            "EventualSet",
            "add(value = 1); add(value = 2)",
            "{2}".to_owned(),
        ),
    ] {
        let mut checker = Checker::new(&built_in(spec)).unwrap();
        let mut calls = history(&format!("{writes}; 2: final_read -> {result}"));
        assert!(
            matches!(checker.check(&calls), Ok(Verdict::Rejected(_))),
            "{writes}"
        );

        calls.calls.last_mut().unwrap().called = 0;
        assert!(
            matches!(checker.check(&calls), Ok(Verdict::Accepted)),
            "{writes}"
        );
    }
}

#[test]
fn queue() {
    let start = "dequeue -> Nil; enqueue(value = 1); enqueue(value = 2); peek -> 1; dequeue -> 1";
    assert_ends(&built_in("Queue"), start, "dequeue -> 2", "dequeue -> 1");
}

#[test]
fn log() {
    let api = built_in("Log");
    let start = "append(value = 7); produce(value = 8) -> ?; produce(value = 9) -> 2";
    assert_ends(&api, start, "read -> <<7, 8, 9>>", "read -> <<7, 9>>");
    assert_ends(
        &api,
        start,
        "read_at(offset = 1) -> 8; read_at(offset = 3) -> Nil",
        "read_at(offset = 2) -> 8",
    );
}

#[test]
fn lock() {
    let api = built_in("Lock");
    assert_ends(
        &api,
        "acquire -> 5",
        "release; 2: acquire -> 9",
        "2: acquire -> 9",
    );
    assert_ends(
        &api,
        "acquire -> 5; release",
        "2: acquire -> 6",
        "2: acquire -> 5",
    );
    assert_ends(&api, "acquire -> ?", "release", "2: release");
    assert_ends(
        &api,
        "write(token = 6)",
        "write(token = 6)",
        "write(token = 5)",
    );

    let leases = configured("EXTENDS Lock", "INIT Init CONSTANT Expires = TRUE");
    assert_ends(
        &leases,
        "acquire -> 5",
        "2: acquire -> 9",
        "2: acquire -> 4",
    );
}

#[test]
fn transactions() {
    let api = built_in("StrictSerializable");
    let write = r#"<<<<"w", 1, 5>>, <<"append", 2, 6>>>>"#;
    let read = r#"transaction(steps = <<<<"r", 1, Nil>>, <<"r", 2, Nil>>>>)"#;
    assert_ends(
        &api,
        &format!("txn(value = {write}) -> {write}"),
        &format!(r#"& {read} -> <<<<"r", 1, 5>>, <<"r", 2, <<6>>>>>>"#),
        &format!(r#"& {read} -> <<<<"r", 1, 5>>, <<"r", 2, Nil>>>>"#),
    );
}

/// Three changes of a `RevisionStore` whose first revision is 10.
const CHANGES: &str = "put(key = 1, value = 7) -> [revision |-> 11, raft_term |-> 2]
    put(key = 2, value = 8) -> ?
    delete(key = 1) -> [revision |-> 13, deleted |-> 1]";

#[test]
fn revision_store() {
    let api = built_in("RevisionStore");
    let ends = |request: &str, correct: &str, wrong: &str| {
        let end = |result| format!("{request} -> [revision |-> {result}]");
        assert_ends(&api, CHANGES, &end(correct), &end(wrong));
    };

    ends(
        "get(key = 1)",
        "13, value |-> Nil, modified |-> 0",
        "12, value |-> 7, modified |-> 11",
    );
    ends(
        "get_at(key = 1, revision = 12)",
        "13, value |-> 7, modified |-> 11",
        "13, value |-> Nil, modified |-> 0",
    );
    ends("delete(key = 1)", "13, deleted |-> 0", "14, deleted |-> 1");
    ends(
        "compare_and_set(key = 2, expected = 8, value = 9)",
        "14, succeeded |-> TRUE",
        "13, succeeded |-> FALSE",
    );
    ends(
        "put_if_revision(key = 2, revision = 11, value = 9)",
        "13, succeeded |-> FALSE",
        "14, succeeded |-> TRUE",
    );

    let old = "get_at(key = 1, revision = 11) -> [revision |-> 13, value |-> 7, modified |-> 11]";
    assert_ends(
        &api,
        CHANGES,
        &format!("compact(revision = 11); {old}"),
        &format!("compact(revision = 12); {old}"),
    );
}

#[test]
fn revision_store_watches() {
    let api = built_in("RevisionStore");
    let put = "4 >> [revision |-> 11, value |-> 7]";
    let delete = "4 >> [revision |-> 13, value |-> Nil]";

    let from = format!("{CHANGES}; watch_from(key = 1, revision = 11)");
    assert_ends(&api, &from, &format!("{put}; {delete}"), delete);
    assert_ends(&api, &from, put, "4 >> [revision |-> 11, value |-> 8]");

    let behind = format!("{CHANGES}; watch(key = 1) -> [revision |-> 11]");
    assert_ends(&api, &behind, delete, put);

    let unknown = format!("{CHANGES}; watch(key = 1) -> ?");
    assert_ends(&api, &unknown, delete, &format!("{delete}; {delete}"));

    let signature = rejection(&api, &format!("{behind}; {put}")).signature();
    assert_eq!(
        signature,
        "the API spec needs result'.revision \\in Revisions(key, seen + 1, Current)"
    );
}

#[test]
fn a_configuration_can_replace_definitions() {
    let strings = configured("EXTENDS KeyValue", r#"INIT Init CONSTANT Missing = """#);
    assert_ends(&strings, "", r#"get(key = 1) -> """#, "get(key = 1) -> Nil");

    let old = configured(
        "EXTENDS RevisionStore",
        "INIT Init CONSTANT FirstRevisions = {5000}",
    );
    let put = |revision| format!("put(key = 1, value = 1) -> [revision |-> {revision}]");
    assert_ends(&old, "", &put(5001), &put(2));
}
