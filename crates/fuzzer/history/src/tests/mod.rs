//! Tests for the checker, with histories in a short notation.

mod adya;
mod built_in;
mod client_order;
mod conventions;
mod errors;
mod long;
mod random;
mod transactions;

use modelfuzz_core::trace::Value;
use modelfuzz_core::{Api, ApiSpec, SpecFiles};
use modelfuzz_spec::Spec;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::value::Value as Tla;

use super::*;

/// Parses a history. Each call returns before the next call begins, unless it starts with `&`.
///
/// ```text
/// put(key = "a", value = 1)       a success without a result, by the client 1
/// & 2: get(key = "a") -> 1        a result for the client 2; the call overlaps the last call
/// put(key = "a", value = 2) -> ?  an unknown outcome; `!` is a definite failure
/// 3 >> "item"                     an item of the third call
/// ```
fn history(text: &str) -> History {
    let mut calls: Vec<Call> = Vec::new();
    let lines = text
        .split(['\n', ';'])
        .map(str::trim)
        .filter(|line| !line.is_empty());

    for (time, line) in (0..).step_by(2).zip(lines) {
        if let Some((number, item)) = line.split_once(" >> ") {
            let value = value(item);
            calls[number.parse::<usize>().unwrap() - 1]
                .items
                .push(Item { time, value });
            continue;
        }

        let (called, line) = match line.strip_prefix("& ") {
            Some(rest) => (calls.last().unwrap().called, rest),
            None => (time, line),
        };
        let (client, line) = line.split_once(": ").unwrap_or(("1", line));
        let (request, outcome) = line.split_once(" -> ").unwrap_or((line, "Nil"));
        let (operation, arguments) = request.split_once('(').unwrap_or((request, ""));

        let mut call = Call::new(calls.len() as u64 + 1, operation.to_owned(), called);
        call.client = Some(Value::Int(client.parse().unwrap()));
        call.returned = Some(time + 1);
        if let Some(arguments) = arguments.strip_suffix(')')
            && let Value::Record(fields) =
                value(&format!("[{}]", arguments.replace(" = ", " |-> ")))
        {
            call.arguments = fields;
        }
        call.outcome = match outcome {
            "?" => Outcome::Unknown("timeout".to_owned()),
            "!" => Outcome::Failed("refused".to_owned()),
            result => Outcome::Success(value(result)),
        };
        calls.push(call);
    }
    History { calls }
}

/// Evaluates a TLA+ expression.
fn value(text: &str) -> Value {
    fn convert(value: &Tla) -> Value {
        match value {
            Tla::Bool(truth) => Value::Bool(*truth),
            Tla::Int(number) => Value::Int(*number),
            Tla::Str(text) => text.to_string().into(),
            Tla::Model(name) => Value::Constant(name.to_string().into()),
            Tla::Seq(items) => Value::Seq(items.as_slice().iter().map(convert).collect()),
            Tla::Set(items) => Value::Set(items.iter().map(convert).collect()),
            Tla::Record(record) => {
                let names = record
                    .shape()
                    .names()
                    .iter()
                    .map(|name| name.to_string().into());
                Value::Record(names.zip(record.values().iter().map(convert)).collect())
            }
            other => panic!("events have no value {other}"),
        }
    }

    let module = format!("---- MODULE V ----\nEXTENDS Integers\nCONSTANT Nil\nV == {text}\n====");
    let files = [("V.tla", module.as_str()), ("V.cfg", "CONSTANT Nil = Nil")];
    let files = Memory::new(files.map(|(name, text)| (name.into(), text.into())).into());
    convert(
        &Spec::load(&files, "V.tla", "V.cfg")
            .unwrap()
            .constant("V")
            .unwrap(),
    )
}

fn built_in(name: &str) -> Api {
    Api::new(ApiSpec::built_in(name))
}

/// Creates an API from the body of a module.
fn own(body: &str) -> Api {
    configured(body, "INIT Init")
}

fn configured(body: &str, config: &str) -> Api {
    let module = format!("---- MODULE Own ----\n{body}\n====");
    let files = SpecFiles::new([("Own.tla", &*module)], "Own.tla", ("Own.cfg", config));
    Api::new(ApiSpec::Files(files))
}

fn check(api: &Api, text: &str) -> Result<Verdict, ApiError> {
    Checker::new(api)?.check(&history(text))
}

#[track_caller]
fn assert_accepts(api: &Api, text: &str) {
    match check(api, text) {
        Ok(Verdict::Accepted) => {}
        Ok(Verdict::Rejected(explanation)) => panic!("{explanation}"),
        Ok(Verdict::Unknown) => panic!("the verdict is unknown"),
        Err(error) => panic!("{error}"),
    }
}

#[track_caller]
fn rejection(api: &Api, text: &str) -> Explanation {
    match check(api, text) {
        Ok(Verdict::Rejected(explanation)) => *explanation,
        Ok(verdict) => panic!("{verdict:?}"),
        Err(error) => panic!("{error}"),
    }
}

/// Checks that a history prefix is accepted with one ending and rejected with another.
#[track_caller]
fn assert_ends(api: &Api, start: &str, correct: &str, wrong: &str) {
    assert_accepts(api, &format!("{start}; {correct}"));
    rejection(api, &format!("{start}; {wrong}"));
}

/// Repeats a line for some numbers, which replace `#`.
fn repeat(line: &str, numbers: std::ops::RangeInclusive<u32>) -> String {
    numbers
        .map(|number| line.replace('#', &number.to_string()) + ";")
        .collect()
}

#[test]
fn the_explanation_shows_the_longest_order_and_the_false_condition() {
    let text = r#"put(key = "a", value = 1); put(key = "b", value = 2)
                  put(key = "a", value = 3) -> ?
                  2: get(key = "a") -> 3; 3: get(key = "a") -> 1"#;
    let explanation = rejection(&built_in("KeyValue"), text);

    assert_eq!(
        explanation.signature(),
        "the API spec needs result' = ValueOf(key)"
    );
    assert_eq!(
        explanation.to_string(),
        r#"no order of the calls with key = "a" explains their results
the longest valid order is
  call 1, client 1, time 0 to 1: put(key = "a", value = 1) returned Nil
  call 3, client 1, from time 4: put(key = "a", value = 3) has an unknown outcome: timeout
  call 4, client 2, time 6 to 7: get(key = "a") returned 3
the resulting state is
  store = [a |-> 3]
but the spec forbids every step that could come next
  call 5, client 3, time 8 to 9: get(key = "a") returned 1
    the spec allows 3
    Get needs result' = ValueOf(key), at KeyValue.tla:16:13
"#
    );
}

#[test]
fn a_condition_that_lists_no_results_shows_its_values() {
    let text = rejection(&built_in("Lock"), "acquire -> 5; release; acquire -> 4").to_string();
    let end =
        "Acquire needs result' > issued, at Lock.tla:22:8\n      result' = 4\n      issued = 5\n";
    assert!(text.ends_with(end), "{text}");
}

#[test]
fn the_longest_order_need_not_be_the_first_that_the_search_tries() {
    let text = "enqueue(value = 1); & enqueue(value = 2); dequeue -> 2; dequeue -> 7";
    let explanation = rejection(&built_in("Queue"), text);

    let calls: Vec<usize> = explanation
        .order
        .iter()
        .map(|ordered| ordered.step.call)
        .collect();
    assert_eq!(calls, [1, 0, 2]);
    assert_eq!(
        explanation.order[1].state,
        [("queue".into(), "<<2, 1>>".into())]
    );
}

#[test]
fn the_text_of_a_long_history_fits_a_screen() {
    let text = repeat("write(value = #)", 1..=40) + "read -> 0;" + &repeat("& read -> #", 1..=9);
    let text = rejection(&built_in("Register"), &text).to_string();

    assert!(text.lines().count() <= 24, "{text}");
    assert!(
        text.contains("... (34 more)") && text.ends_with("... (8 more)\n"),
        "{text}"
    );
}

#[test]
fn the_verdict_at_the_limit_is_unknown() {
    let mut checker = Checker::new(&built_in("Queue")).unwrap();
    checker.set_limit(10_000);

    let hard = "peek -> Nil;".to_owned() + &repeat("& enqueue(value = #)", 1..=12) + "peek -> 0";
    assert_eq!(checker.check(&history(&hard)), Ok(Verdict::Unknown));
    assert_eq!(
        checker.check(&history("dequeue -> Nil")),
        Ok(Verdict::Accepted)
    );
}

#[test]
fn a_hard_key_does_not_hide_the_failure_of_another_key() {
    let hard = repeat(r##"& append(key = 1, value = "#")"##, 1..=12) + r#"get(key = 1) -> "x";"#;
    let text = format!("get(key = 1) -> Nil; {hard} get(key = 2) -> 5");

    let mut checker = Checker::new(&built_in("KeyValue")).unwrap();
    checker.set_limit(10_000);
    let Ok(Verdict::Rejected(explanation)) = checker.check(&history(&text)) else {
        panic!("the second key is wrong");
    };
    assert_eq!(explanation.key, Some(("key".into(), Value::Int(2))));
}

#[test]
fn many_unknown_outcomes_need_little_work() {
    let writes = repeat("write(value = #) -> ?", 1..=70);
    let adds = repeat("add(value = 1) -> ?", 1..=70);
    let enqueues = repeat("enqueue(value = #) -> ?", 1..=20);
    let appends = repeat("append(value = #) -> ?", 1..=20);
    let puts = repeat("put(key = 1, value = #) -> ?", 1..=20);

    for (spec, text, is_correct) in [
        (
            "Register",
            format!("{writes} read -> 69; read -> 5; read -> 69"),
            false,
        ),
        ("Counter", format!("{adds} read -> 66; read -> 65"), false),
        (
            "Queue",
            format!("{enqueues} dequeue -> 17; dequeue -> 9"),
            true,
        ),
        (
            "Log",
            format!("{appends} read -> <<9, 3, 17, 5, 20>>; read -> <<9, 3>>"),
            false,
        ),
        (
            "RevisionStore",
            format!(
                "delete(key = 1) -> [revision |-> 1, deleted |-> 0]; {puts}
                 put(key = 1, value = 0) -> [revision |-> 1]"
            ),
            false,
        ),
    ] {
        let mut checker = Checker::new(&built_in(spec)).unwrap();
        checker.set_limit(200_000);

        let verdict = checker.check(&history(&text)).unwrap();
        assert_ne!(verdict, Verdict::Unknown, "{spec}");
        assert_eq!(verdict == Verdict::Accepted, is_correct, "{spec}");
    }
}

#[test]
fn unknown_outcomes_in_a_row_do_not_need_all_orders_of_earlier_calls() {
    let overlapping = repeat("& add(value = 1)", 1..=20);
    let unknown = repeat("add(value = 1) -> ?", 1..=3);
    let text = format!("read -> 0; {overlapping} read -> 20; {unknown} read -> 23");

    let mut checker = Checker::new(&built_in("Counter")).unwrap();
    checker.set_limit(10_000);
    assert_eq!(checker.check(&history(&text)), Ok(Verdict::Accepted));
}

#[test]
fn sequential_consistency_allows_stale_reads_across_clients() {
    let mut api = built_in("KeyValue");
    api.consistency = Consistency::Sequential;
    let put = "put(key = 1, value = 1)";
    assert_ends(&api, put, "2: get(key = 1) -> Nil", "get(key = 1) -> Nil");

    // Each key alone would be correct.
    let crossed = format!("{put}; get(key = 2) -> Nil; 2: put(key = 2, value = 1)");
    assert_ends(
        &api,
        &crossed,
        "2: get(key = 1) -> 1",
        "2: get(key = 1) -> Nil",
    );

    let reversed = format!("{put}; 2: put(key = 1, value = 2); 2: get(key = 1) -> 1");
    assert_accepts(&api, &reversed);
    api.linearizable.insert("put".to_owned());
    rejection(&api, &reversed);
}
