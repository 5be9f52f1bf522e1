//! Feeds hand-written reports to the model, to test one rule at a time.

use std::collections::BTreeMap;

use modelfuzz::{Event, NodeId, Options, Request, SpecFiles, Value};
use modelfuzz_conformance::Model;
use modelfuzz_core::state::{Message, NodeState, StateReport, Trigger};
use modelfuzz_engine::failure::Failure;
use modelfuzz_mismatch::Mismatches;

pub(super) const N1: NodeId = NodeId(0);
pub(super) const N2: NodeId = NodeId(1);

type NewTrigger = fn(Vec<Message>) -> Trigger;
pub(super) type Outcome = Result<(), Failure>;

/// Loads a spec with the variables `x` and `y`. It follows at most ten states.
pub(super) fn model(definitions: &str, config: &str) -> Model {
    load(definitions, config, true)
}

pub(super) fn load(definitions: &str, config: &str, compare_evaluators: bool) -> Model {
    let module = format!(
        "---- MODULE M ----\nEXTENDS Integers, Sequences, Bags, TLC\nCONSTANTS n1, n2, None, Up\n\
         VARIABLES x, y\nNode == {{n1, n2}}\n{definitions}\n===="
    );
    let config =
        format!("INIT Init NEXT Next CONSTANTS n1 = n1 n2 = n2 None = None Up = Up {config}");
    let files = SpecFiles::new([("M.tla", &*module)], "M.tla", ("M.cfg", &config));
    let mut options = Options::default();
    options.nodes = 2;
    options.frontier = 10;
    options.compare_evaluators = compare_evaluators;

    let mut model =
        Model::load(&files, &[], &options, &Mismatches).unwrap_or_else(|error| panic!("{error}"));
    model.begin(&mut ()).expect("the initial states are valid");
    model
}

pub(super) fn state(node: NodeId, name: &'static str, value: impl Into<Value>) -> StateReport {
    let fields = vec![(name.into(), value.into())];
    StateReport {
        nodes: vec![NodeState::new(node.into(), fields)],
        trigger: Trigger::Local,
        ..StateReport::default()
    }
}

pub(super) fn call(operation: &'static str, values: &[i64]) -> Trigger {
    let mut request = Request::without_operation();
    request.operation = operation.into();
    request.arguments = values
        .iter()
        .map(|it| ("value".into(), Value::Int(*it)))
        .collect();
    Trigger::Called(Box::new(request))
}

pub(super) fn follow(mut model: Model, reports: impl IntoIterator<Item = StateReport>) -> Outcome {
    reports
        .into_iter()
        .try_for_each(|report| model.step(report.into_event(), &mut ()))
}

/// Reports successive values of `x`.
pub(super) fn count(definitions: &str, values: &[i64]) -> Outcome {
    follow(
        model(definitions, ""),
        values.iter().map(|value| state(N1, "x", *value)),
    )
}

/// Compares a reported value with a spec value that never changes.
fn compare(reported: impl serde::Serialize, spec: &str) -> Outcome {
    let definitions =
        format!(r"Init == x = [i \in Node |-> {spec}] /\ y = 0  Next == UNCHANGED <<x, y>>");
    follow(
        model(&definitions, ""),
        [state(N1, "x", Value::from_serde(&reported))],
    )
}

#[track_caller]
pub(super) fn assert_failure(outcome: Outcome, text: &str) {
    let failure = outcome.expect_err("the reports are rejected");
    assert!(
        !failure.is_setup_error() && failure.to_string().contains(text),
        "{failure}"
    );
}

#[track_caller]
pub(super) fn assert_setup_error(outcome: Outcome, text: &str) {
    let failure = outcome.expect_err("the reports are rejected");
    assert!(
        failure.is_setup_error() && failure.reason.contains(text),
        "{failure}"
    );
}

#[test]
fn a_large_set_of_records_may_be_reported_in_any_order() {
    let records =
        |numbers: &[i64]| Vec::from_iter(numbers.iter().map(|n| BTreeMap::from([("n", *n)])));
    let spec = r"[n : 1..20, proof : {1, 2}]";
    let all = Vec::from_iter((1..=20).rev());

    compare(records(&[&all[..], &[7]].concat()), spec).unwrap();
    assert_failure(
        compare(records(&all[1..]), spec),
        "only the spec has [n |-> 20",
    );
    assert_failure(
        compare(records(&[&all[..], &[21]].concat()), spec),
        "only the code has [n |-> 21",
    );
}

#[test]
fn the_spec_value_decides_how_a_rust_value_is_read() {
    compare("Up", "Up").unwrap();
    compare(None::<u8>, "None").unwrap();
    compare([2, 1], "{1, 2}").unwrap();
    compare([5, 6], "n1 :> 5 @@ n2 :> 6").unwrap();
    compare([5, 6], "0 :> 5 @@ 1 :> 6").unwrap();
    compare(BTreeMap::from([(N2, 6)]), "n2 :> 6").unwrap();
    compare(BTreeMap::from([(1, 6)]), "<<6>>").unwrap();
    compare(BTreeMap::<u8, u8>::new(), "<<>>").unwrap();
    compare("Commit", r#"[type |-> "Commit"]"#).unwrap();
    compare(BTreeMap::from([("term", 1)]), "[term |-> 1, proof |-> 2]").unwrap();

    assert_failure(
        compare([2, 1], "<<1, 2>>"),
        "x[n1][1]: the code has 2, the spec has 1",
    );
    assert_failure(compare([1], "{1, 2}"), "only the spec has 2");
    assert_failure(compare([1, 2], "<<1>>"), "x[n1][2]: only the code has 2");
    assert_failure(compare("Down", "Up"), "the spec has Up");
}

#[test]
fn a_map_that_lacks_a_key_is_not_a_record_with_a_free_field() {
    for spec in [r#""a" :> 1 @@ "b" :> 2"#, r#"[key \in {"a", "b"} |-> 1]"#] {
        assert_failure(
            compare(BTreeMap::from([("a", 1)]), spec),
            "only the spec has",
        );
    }
    assert_failure(
        compare(BTreeMap::<u8, u8>::new(), "[a |-> 1]"),
        "only the spec has 1",
    );
}

#[test]
fn unknown_and_mistyped_fields_are_setup_errors() {
    assert_setup_error(compare("0", "0"), "mismatched types in x[n1]");
    assert_setup_error(compare(0, "FALSE"), "mismatched types");
    assert_setup_error(compare(0, "{}"), "mismatched types");
    assert_setup_error(compare(1, "n2"), "report nodes as `NodeId`");

    let entry = BTreeMap::from([("term", 1), ("valeu", 2)]);
    assert_setup_error(
        compare(entry, "[term |-> 1, value |-> 2]"),
        "did you mean `value`?",
    );
    assert_setup_error(
        follow(model(COUNTER, ""), [state(N1, "total", 0)]),
        "has a field `total`",
    );
}

const COUNTER: &str =
    r"Init == x = 0 /\ y = 0  Next == x' = x + 2 /\ y' = y + x  half == x \div 2  NotFour == x # 4";

#[test]
fn a_report_may_need_no_step_or_many() {
    count(COUNTER, &[0, 0, 2, 100]).unwrap();
    assert_failure(count(COUNTER, &[0, 3]), "x: the code has 3");
    assert_failure(count(COUNTER, &[4, 2]), "x: the code has 2, the spec has 4");
}

#[test]
fn invariants_hold_between_the_reports() {
    let model = model(COUNTER, "INVARIANT NotFour");
    assert_failure(follow(model, [state(N1, "x", 6)]), "invariant: NotFour");
}

#[test]
fn a_field_may_name_a_state_function() {
    let halves = |values: [i64; 2]| {
        follow(
            model(COUNTER, ""),
            values.map(|half| state(N1, "half", half)),
        )
    };
    halves([1, 3]).unwrap();
    assert_failure(halves([3, 1]), "half: the code has 1, the spec has 3");
}

/// The first step hides a number from `set` in `y`, and the third one reveals it.
fn secret(set: &str) -> String {
    format!(
        r"Init == x = 0 /\ y = 0
          Hide == x = 0 /\ x' = 1 /\ y' \in {set}
          Wait == x = 1 /\ x' = 2 /\ UNCHANGED y
          Show == x = 2 /\ x' = 100 + y /\ UNCHANGED y
          Next == Hide \/ Wait \/ Show"
    )
}

#[test]
fn a_wrong_guess_about_an_unreported_variable_is_revised() {
    for shown in 101..=105 {
        count(&secret("1..5"), &[0, 1, 2, shown]).unwrap();
    }
    assert_failure(
        count(&secret("1..5"), &[0, 1, 2, 106]),
        "the code has 106, the spec has 105",
    );
}

#[test]
fn a_limit_is_never_blamed_on_the_system() {
    assert_setup_error(count(&secret("1..50"), &[0, 1, 2, 125]), "help: report y");
    assert_setup_error(count(&secret("Nat"), &[0, 1, 2, 125]), "help: report y");
}

#[test]
fn hidden_steps_are_found_even_if_a_later_step_disables_them() {
    let spec = r"Init == x = 0 /\ y = 0
        Tick == x = 0 /\ y < 3 /\ y' = y + 1 /\ UNCHANGED x
        Stop == x = 0 /\ x' = 1 /\ UNCHANGED y
        Show == x = 1 /\ x' = 100 + y /\ UNCHANGED y
        Next == Tick \/ Stop \/ Show";

    count(spec, &[0, 1, 103]).unwrap();
    assert_failure(count(spec, &[0, 1, 104]), "the code has 104");

    // With more hidden steps than the bound allows, the model cannot tell.
    assert_setup_error(
        count(&spec.replace("y < 3", "y < 9"), &[0, 1, 108]),
        "InternalSteps",
    );
}

#[test]
fn a_long_chain_of_internal_steps_needs_no_tuning() {
    let chain = |len: usize| {
        format!(r"Init == x = 0 /\ y = 0  Next == y' = y + 1 /\ x' = IF y = {len} THEN 1 ELSE x")
    };
    count(&chain(30), &[0, 1]).unwrap();

    assert_setup_error(count(&chain(400), &[0, 1]), "InternalSteps");
    count(&format!("{}  InternalSteps == 400", chain(400)), &[0, 1]).unwrap();
}

#[test]
fn history_variables_do_not_multiply_the_states() {
    let spec =
        r"Init == x = 0 /\ y = <<>>  Next == x' = x + 1 /\ \E coin \in 1..5 : y' = Append(y, coin)";
    assert_failure(count(spec, &[0, 1, 2, 3, 4, 0]), "the code has 0");
}

#[test]
fn values_from_infinite_sets_come_from_the_report() {
    let spec = r"Init == x = 0 /\ y = 0  Next == y = 0 /\ UNCHANGED y /\ \E n \in Nat : x' = x + n";
    count(spec, &[0, 1000, 1007]).unwrap();
    assert_failure(count(spec, &[0, 5, 4]), "the code has 4");
}

/// `n1` sends 1 and 2 over a FIFO channel. Then the network does what `triggers` say.
fn channel(triggers: &[(NewTrigger, i64)]) -> Outcome {
    let spec = r"Init == x = [i \in Node |-> 0] /\ y = [i \in Node |-> [j \in Node |-> <<>>]]
        Put == x' = [x EXCEPT ![n1] = @ + 1] /\ y' = [y EXCEPT ![n1][n2] = Append(@, x'[n1])]
        Get == y[n1][n2] # <<>> /\ x' = [x EXCEPT ![n2] = @ + Head(y[n1][n2])] /\ y' = [y EXCEPT ![n1][n2] = Tail(@)]
        Next == Put \/ Get";
    let mut model = model(spec, "");
    model.set_messages("y", &[]);

    let message = |number: i64| Message {
        from: N1,
        to: N2,
        content: number.into(),
    };
    let sent = vec![message(1), message(2)];
    let mut reports = vec![
        state(N2, "x", 0),
        StateReport {
            sent,
            ..state(N1, "x", 2)
        },
    ];

    let mut sum = 0;
    for (trigger, number) in triggers {
        let trigger = trigger(vec![message(*number)]);
        let mut report = StateReport::default();
        if let Trigger::Received(_) = trigger {
            sum += number;
            report = state(N2, "x", sum);
        }
        reports.push(StateReport { trigger, ..report });
    }
    follow(model, reports)
}

#[test]
fn faults_that_the_spec_rules_out_are_setup_errors() {
    use Trigger::{Duplicated, Lost, Received};

    channel(&[(Received, 1), (Received, 2)]).unwrap();
    assert_setup_error(channel(&[(Received, 2)]), "Links::Ordered");
    assert_setup_error(channel(&[(Lost, 1), (Received, 2)]), "ChoiceKind::Drop");
    assert_setup_error(
        channel(&[(Duplicated, 1), (Received, 1), (Received, 1)]),
        "ChoiceKind::Duplicate",
    );
}

#[test]
fn a_list_is_not_a_function_with_gaps() {
    let spec = r"Init == x = <<5>> /\ y = 0  Next == x' = x @@ 3 :> 6 /\ UNCHANGED y";
    let reports = [vec![5], vec![5, 6]].map(|log| state(N1, "x", Value::from_serde(&log)));
    assert_failure(follow(model(spec, ""), reports), "only the code has 6");
}

#[test]
fn a_list_that_is_read_as_a_set_may_repeat_an_element() {
    compare([1, 1], "{1}").unwrap();
    assert_failure(compare([1, 1], "{1, 2}"), "only the spec has 2");
}

/// Adds a field to a report.
pub(super) fn with(mut report: StateReport, name: &'static str, value: i64) -> StateReport {
    report.nodes[0].fields.push((name.into(), value.into()));
    report
}

#[test]
fn a_repeated_field_is_compared_twice() {
    let report = with(state(N1, "x", 0), "x", 2);
    assert_failure(follow(model(COUNTER, ""), [report]), "x: the code has");
}

#[test]
fn a_field_keeps_its_meaning_when_another_one_appears() {
    let spec = r"Init == x = [i \in Node |-> None] /\ y = 0
        Next == x' = [x EXCEPT ![n2] = Up] /\ UNCHANGED y";
    let votes = |vote| state(N1, "x", Value::from_serde(&["None", vote]));
    follow(model(spec, ""), [votes("None"), with(votes("Up"), "y", 0)]).unwrap();
}

#[test]
fn a_history_variable_may_be_reported_late() {
    let spec = r"Init == x = 0 /\ y = 0  Next == x' = x + 1 /\ \E n \in 1..2 : y' = y + n";
    let reveal = |y| {
        let reports = [state(N1, "x", 1), with(state(N1, "x", 2), "y", y)];
        follow(model(spec, ""), reports)
    };

    reveal(4).unwrap();
    assert_failure(reveal(5), "y: the code has 5");
}

#[test]
fn a_variable_that_is_read_indirectly_is_not_a_history_variable() {
    for show in [
        r"UNCHANGED y /\ x' = 100 + y'",
        r"UNCHANGED y /\ LET v == 100 + y IN x' = v",
        r"UNCHANGED y /\ LET Set(a, v) == a' = v IN Set(x, 100 + y)",
        r"UNCHANGED y /\ x' = IF ENABLED (y = 3 /\ x' = 0) THEN 103 ELSE 2",
    ] {
        let spec = secret("1..3").replace(r"x' = 100 + y /\ UNCHANGED y", show);
        assert_eq!(count(&spec, &[0, 1, 2, 103]), Ok(()), "{show}");
    }
}

#[test]
fn a_batch_may_need_a_detour_for_every_item() {
    let spec = r"Init == x = 0 /\ y = 0
        Begin == y = 0 /\ y' \in 1..20 /\ UNCHANGED x
        End == y > 0 /\ y' = 0 /\ x' = x + 2
        Next == Begin \/ End";
    let batch = |x| follow(model(spec, ""), [with(state(N1, "x", x), "y", 0)]);

    batch(60).unwrap();
    assert_failure(batch(61), "the code has 61");
}

#[test]
fn a_distant_number_is_approached_like_any_other() {
    let spec = r"Init == x = 0 /\ y = 0  Next == x' = x + 10000 /\ UNCHANGED y";
    count(spec, &[0, 10_000_000]).unwrap();

    let failure = count(spec, &[0, 10_000_001]).unwrap_err();
    assert!(failure.reason.len() < 1000, "{failure}");
}

#[test]
fn a_search_gives_up_before_growing_states_exhaust_the_memory() {
    let spec = r"Init == x = 0 /\ y = <<>>  Next == x' = x + 1 /\ y' = Append(y, x)";
    let mut model = load(spec, "", false);
    let outcome = model.step(state(N1, "x", 12_000).into_event(), &mut ());

    assert_setup_error(outcome, "the search gave up");
    model.begin(&mut ()).unwrap();
    assert!(
        model.memory() < 1 << 20,
        "the next execution inherits no states"
    );
}

#[test]
fn hidden_steps_may_precede_a_crash() {
    let spec = r"Init == x = 0 /\ y = [disk |-> 0, up |-> TRUE]
        Write == y.up /\ x < 3 /\ x' = x + 1 /\ UNCHANGED y
        Flush == y' = [y EXCEPT !.disk = x] /\ UNCHANGED x
        Crash == x' = y.disk /\ y' = [y EXCEPT !.up = FALSE]
        Next == Write \/ Flush \/ Crash";
    let recover = |x: i64| {
        let mut reports = [0, 1, 0, x].map(|x| state(N1, "x", x));
        reports[2].nodes[0].fields.clear();
        reports[2].trigger = Trigger::Crash;
        reports[3].trigger = Trigger::Restart {
            unsynced: 0,
            has_sent_early: false,
        };
        follow(model(spec, ""), reports)
    };

    recover(0).unwrap();
    recover(1).unwrap();
    assert_failure(recover(2), "the code has 2");
}

#[test]
fn an_infinite_set_without_a_sample_is_not_blamed_on_the_system() {
    let spec = r"Init == x = <<>> /\ y = 0  length == Len(x)
        Next == UNCHANGED y /\ \E v \in STRING : x' = Append(x, v)";
    let outcome = follow(model(spec, ""), [state(N1, "length", 1)]);
    assert_setup_error(outcome, "chooses from STRING");
}

#[test]
fn a_power_failure_may_lose_part_of_a_report() {
    let recover = |x: i64| {
        let mut reports = [2, 6, 10, x].map(|x| state(N1, "x", x));
        reports[3].trigger = Trigger::Restart {
            unsynced: 2,
            has_sent_early: false,
        };
        follow(model(COUNTER, ""), reports)
    };

    for x in [2, 4, 8, 10] {
        recover(x).unwrap();
    }
    assert_failure(recover(0), "n1 restarted");
}

#[test]
fn hidden_state_behind_a_false_guard_is_no_cause_for_doubt() {
    let spec = r"Init == x = 0 /\ y = 0
        Add == x' = x + 1 /\ y' \in 0..99
        Reset == x = 7 /\ y = 100 /\ x' = -1 /\ UNCHANGED y
        Next == Add \/ Reset";
    assert_failure(count(spec, &[0, 1, -1]), "the code has -1");
}

#[test]
fn a_hidden_value_that_the_action_tests_is_not_blamed_on_the_system() {
    for hide in [
        r"n = 37 /\ y' = n",
        r"IF n = 37 THEN y' = n ELSE FALSE",
        r"\E k \in {n} \cap {37} : y' = k",
    ] {
        let hide = format!(r"\E n \in Nat : {hide}");
        let spec = secret("").replace(r"y' \in ", &hide);
        assert_setup_error(count(&spec, &[0, 1, 2, 137]), "chooses from Nat");
    }

    let primed = secret(r"Nat /\ y' > 36 /\ y' < 38");
    assert_setup_error(count(&primed, &[0, 1, 2, 137]), "chooses from Nat");
}

#[test]
fn a_guess_is_revised_if_only_a_branch_tests_it() {
    let spec = r"Init == x = 0 /\ y = 0
        Hide == x = 0 /\ x' = 1 /\ y' \in {0, 1}
        Last == IF x = 2 THEN y = 1 /\ x' = 9 /\ y' = y ELSE x' = x /\ y' = y
        Next == Hide \/ Last \/ (x = 1 /\ x' = 2 /\ y' = y)";
    count(spec, &[0, 1, 2, 9]).unwrap();
}

#[test]
fn a_guess_about_a_call_leads_to_its_declaration() {
    let mut reports = [0, 1, 2, 125].map(|x| state(N1, "x", x));
    reports[1].trigger = call("hide", &[]);

    for set in ["1..50", "Nat"] {
        let outcome = follow(model(&secret(set), ""), reports.clone());
        assert_setup_error(outcome, r#"`.request_action("hide", ACTION)`; otherwise"#);
    }
}

#[test]
fn a_value_that_is_only_tested_comes_from_the_state() {
    let spec = r"Init == x = 0 /\ y = {[value |-> 37]}
        Next == \E v \in Nat : (\E m \in y : m.value = v) /\ x' = x + 1 /\ UNCHANGED y";
    count(spec, &[0, 1, 2]).unwrap();

    // No other value would get further.
    let once = spec.replace("x' = x + 1", r"x = 0 /\ x' = 1");
    assert_failure(count(&once, &[0, 2]), "the code has 2");

    let derived = spec.replace("m.value = v", "m.value + 1 = v");
    assert_setup_error(count(&derived, &[0, 1]), "let the action choose `v` from");
}

#[test]
fn an_event_is_to_blame_only_if_it_has_the_value_that_a_guard_rejects() {
    let spec = r"Init == x = 0 /\ y = {[value |-> 37]}
        Step(v) == (\E m \in y : m.value + 1 = v) /\ x' = x + 1 /\ UNCHANGED y
        Next == \E v \in Nat : Step(v)";
    let follow = |event: Event| {
        let mut model = model(spec, "");
        let [before, after] = [0, 1].map(|x| state(N1, "x", x).into_event());
        let mut events = [before, event, after].into_iter();
        events.try_for_each(|event| model.step(event, &mut ()).map(drop))
    };

    follow(Event::new("Step").with("v", 38)).unwrap();
    assert!(
        !follow(Event::new("Step").with("v", 5))
            .unwrap_err()
            .is_undecided()
    );
    assert!(follow(Event::new("Step")).unwrap_err().is_undecided());
}

#[test]
fn an_action_may_choose_another_node_whose_state_it_reads() {
    let spec = r"Init == x = [i \in Node |-> 0] /\ y = 0
        Fail == \E i \in Node : x' = [x EXCEPT ![i] = 1] /\ y' = y
        Abort == \E r \in Node : x[r] = 1 /\ y' = 1 /\ x' = x
        Next == Fail \/ Abort";
    let coordinator = |y| with(state(N1, "x", 0), "y", y);

    let reports = [coordinator(0), state(N2, "x", 1), coordinator(1)];
    follow(model(spec, ""), reports).unwrap();
}
