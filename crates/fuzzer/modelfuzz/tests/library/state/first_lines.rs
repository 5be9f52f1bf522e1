//! What a mismatch blames, and which notes it has.

use modelfuzz::Value;
use modelfuzz_core::state::{Message, StateReport, Trigger};
use modelfuzz_engine::failure::Failure;

use super::reports::{N1, N2, count, follow, model, state};

/// With both of its last guards skipped, `Vote` can send a wrong value in either field.
const VOTING: &str = r#"Init == x = [i \in Node |-> 0] /\ y = {}
    Propose == /\ x[n2] = 0
               /\ x' = [x EXCEPT ![n2] = 1]
               /\ y' = y \cup {[type |-> "Proposal", round |-> 0]}
    Vote == \E r \in 0..2 :
               /\ x[n1] = 0
               /\ r < 1
               /\ [type |-> "Proposal", round |-> r] \in y
               /\ x' = [x EXCEPT ![n1] = 1]
               /\ y' = y \cup {[type |-> "Vote", id |-> r \div 2, term |-> r % 2]}
    Next == Propose \/ Vote"#;

fn record(kind: &'static str, fields: &[(&'static str, i64)]) -> Value {
    let mut all = vec![("type".into(), kind.into())];
    all.extend(fields.iter().map(|&(name, n)| (name.into(), n.into())));
    Value::Record(all)
}

/// `n1` votes with these values, after a proposal if there is one.
fn vote(has_proposal: bool, id: i64, term: i64) -> Failure {
    let mut model = model(VOTING, "");
    model.set_messages("y", &[]);

    let proposal = vec![Message {
        from: N2,
        to: N1,
        content: record("Proposal", &[("round", 0)]),
    }];
    let mut vote = StateReport {
        sent: vec![Message {
            from: N1,
            to: N2,
            content: record("Vote", &[("id", id), ("term", term)]),
        }],
        ..state(N1, "x", 1)
    };

    let mut reports = vec![state(N1, "x", 0), state(N2, "x", 0)];
    if has_proposal {
        vote.trigger = Trigger::Received(proposal.clone());
        reports.push(StateReport {
            sent: proposal,
            ..state(N2, "x", 1)
        });
    }
    reports.push(vote);
    follow(model, reports).expect_err("the vote is wrong")
}

#[test]
fn a_wrong_field_is_not_blamed_on_guards_that_the_input_satisfies() {
    for (failure, field) in [(vote(true, 1, 0), "id"), (vote(true, 0, 1), "term")] {
        assert_eq!(
            failure.signature.detail,
            format!(
                "the spec does not send this Vote message after Proposal, whose {field} differs in Vote"
            )
        );
        assert_eq!(
            *failure.summary,
            format!("message.{field}: the code has 1, the spec has 0")
        );
    }
}

#[test]
fn guards_are_blamed_if_the_spec_has_no_step_of_its_own() {
    let failure = vote(false, 1, 0);
    assert!(
        failure.signature.detail.starts_with("Vote needs ") && failure.summary.contains("r = "),
        "{failure}"
    );
}

#[test]
fn the_bound_is_mentioned_only_if_a_longer_path_might_help() {
    let has_note = |next: &str| {
        let spec = format!(r"Init == x = 5 /\ y = 0  Next == {next}");
        let failure = count(&spec, &[5, 4]).expect_err("x never decreases");
        failure.reason.contains("detours")
    };

    assert!(!has_note(r"x' = x + 1 /\ UNCHANGED y"));
    assert!(has_note(
        r"x' = (IF x % 2 = 1 THEN x + 3 ELSE x - 1) /\ UNCHANGED y"
    ));
}

/// `n1` receives some copies of a duplicated message, and counts the last one twice.
fn mentions_duplicate(next: &str, copies: i64) -> bool {
    let spec = format!(r"Init == x = 0 /\ y = 1  Next == {next}");
    let message = vec![Message {
        from: N2,
        to: N1,
        content: 1.into(),
    }];

    let mut reports = vec![
        state(N1, "x", 0),
        StateReport {
            trigger: Trigger::Duplicated(message.clone()),
            ..StateReport::default()
        },
    ];
    reports.extend((1..=copies).map(|copy| StateReport {
        trigger: Trigger::Received(message.clone()),
        ..state(N1, "x", if copy == copies { 2 } else { 1 })
    }));

    let failure = follow(model(&spec, ""), reports).expect_err("x stays below 2");
    assert!(!failure.reason.contains("shared_library"), "{failure}");
    failure
        .reason
        .contains("`.disable(&[ChoiceKind::Duplicate])`")
}

#[test]
fn duplicates_are_mentioned_only_if_the_spec_may_have_used_up_the_first_copy() {
    let consumes = r"y > 0 /\ y' = y - 1 /\ x' = x + 1";
    assert!(mentions_duplicate(consumes, 2));
    assert!(!mentions_duplicate(consumes, 1));
    assert!(!mentions_duplicate(
        r"x < 1 /\ x' = x + 1 /\ UNCHANGED y",
        2
    ));
}

#[test]
fn a_message_is_not_blamed_on_an_action_that_leads_away_from_the_report() {
    let blames_add = |trigger| {
        let spec = r"Init == x = 5 /\ y = 0  Add == x' = x + 1 /\ UNCHANGED y  Next == Add";
        let lower = StateReport {
            trigger,
            ..state(N1, "x", 4)
        };
        let failure =
            follow(model(spec, ""), [state(N1, "x", 5), lower]).expect_err("x never decreases");
        failure
            .reason
            .contains("is enabled, but computes a different value")
    };

    let message = Message {
        from: N2,
        to: N1,
        content: 4.into(),
    };
    assert!(blames_add(Trigger::Local));
    assert!(!blames_add(Trigger::Received(vec![message])));
}
