//! Tests which states, messages and steps have the same features.

use std::collections::BTreeSet;

use modelfuzz_conformance::Model;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::{FaultKind, FaultTable};
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::system::{Applied, Moved, Movement};
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_core::{Options, SpecFiles};
use modelfuzz_mismatch::Mismatches;

use super::*;
use crate::observer::Observer;

const FAULTS: FaultTable = FaultTable(&[FaultKind {
    variants: &["fails", "full"],
    feature: |fault| fault.variant.into(),
    ..FaultKind::new("disk")
}]);

/// `Next` relates `commit` to the indices of logs, and the `mterm` field to terms.
const SPEC: &str = r"---- MODULE Logs ----
EXTENDS Naturals, Sequences, TLC
CONSTANTS n1, n2
VARIABLES term, commit, log, other
Init == /\ term = (n1 :> TERM1 @@ n2 :> TERM2)
        /\ commit = (n1 :> COMMIT @@ n2 :> 0)
        /\ log = (n1 :> LOG1 @@ n2 :> LOG2)
        /\ other = OTHER
Next == \E i \in {n1, n2}, m \in [mterm : 1..9] :
        /\ term' = [term EXCEPT ![i] = m.mterm]
        /\ commit' = [commit EXCEPT ![i] = Len(log[i])]
        /\ log' = [log EXCEPT ![i] = Append(@, term[i])]
        /\ UNCHANGED other
====";

const DEFAULTS: [(&str, &str); 6] = [
    ("TERM1", "5"),
    ("TERM2", "5"),
    ("COMMIT", "0"),
    ("LOG1", "<<>>"),
    ("LOG2", "<<>>"),
    ("OTHER", "0"),
];

/// Returns the features of `observe` in the initial state with these values, and of a step of each node after it.
fn features(
    source: CoverageSource,
    values: &[(&str, &str)],
    observe: impl FnOnce(&mut Extractor),
) -> BTreeSet<Feature> {
    let mut features = BTreeSet::new();
    report(source, values, observe, |feature, _| {
        features.insert(feature);
    });
    features
}

fn report(
    source: CoverageSource,
    values: &[(&str, &str)],
    observe: impl FnOnce(&mut Extractor),
    add: impl FnMut(Feature, Option<NodeId>),
) {
    let mut spec = SPEC.to_owned();
    for (name, value) in values.iter().chain(&DEFAULTS) {
        spec = spec.replace(name, value);
    }
    let config = "INIT Init NEXT Next CONSTANTS n1 = n1 n2 = n2";
    let files = SpecFiles::from_files(
        vec![
            ("Logs.tla".into(), spec),
            ("Logs.cfg".into(), config.into()),
        ],
        "Logs.tla",
        "Logs.cfg",
    );
    let model = Model::load(&files, &[], &Options::default(), &Mismatches).unwrap();

    let mut extractor = Extractor::new(source, Some(&model), 2, FAULTS);
    extractor.begin();
    extractor.end_choice(model.initial_state());
    observe(&mut extractor);

    // All relations are effects of a node's first step.
    for node in [0, 1] {
        extractor.inferred("Look", Some(NodeId(node)));
    }
    extractor.end_choice(model.initial_state());
    extractor.report(add);
}

fn of_state(values: &[(&str, &str)]) -> BTreeSet<Feature> {
    features(CoverageSource::Model, values, |_| {})
}

/// Reports some movements of numbered messages from `n1` to `n2`.
fn move_messages(extractor: &mut Extractor, movements: Vec<(u64, Moved)>) {
    for (message, what) in movements {
        let (from, to) = (NodeId(0), NodeId(1));
        extractor.movement(&Movement {
            message,
            from,
            to,
            what,
        });
    }
}

/// Returns the features of messages in a system without a spec.
fn of_messages(movements: Vec<(u64, Moved)>) -> BTreeSet<Feature> {
    features(CoverageSource::Events, &[], |extractor| {
        move_messages(extractor, movements)
    })
}

fn arrival(term: i64) -> Vec<(u64, Moved)> {
    vec![(1, sent(term)), (1, Moved::Delivered)]
}

fn sent(term: i64) -> Moved {
    let content = Value::record([("mterm", Value::Int(term))]);
    Moved::Sent {
        content,
        label: None,
        waits: false,
    }
}

#[test]
fn the_feature_of_a_message_belongs_to_its_receiver() {
    let send = |extractor: &mut Extractor| move_messages(extractor, arrival(5));

    let of_state = of_messages(Vec::new());
    let mut nodes = Vec::new();
    report(CoverageSource::Events, &[], send, |feature, node| {
        if !of_state.contains(&feature) {
            nodes.push(node);
        }
    });
    assert_eq!(nodes[0], Some(NodeId(1)));
}

#[test]
fn relations_are_combined_with_the_role_of_their_node() {
    let roles = |first, second| format!("(n1 :> {first:?} @@ n2 :> {second:?})");
    let (leads, follows) = (roles("Leader", "Follower"), roles("Follower", "Leader"));

    // The same two roles and the same relations occur in both states.
    let with_roles = |roles| of_state(&[("OTHER", roles), ("TERM1", "6")]);
    assert_ne!(with_roles(&leads), with_roles(&follows));

    assert_eq!(
        of_state(&[("OTHER", &leads)]),
        of_state(&[("OTHER", &follows)])
    );
}

#[test]
fn node_names_do_not_matter() {
    let first_is_ahead = of_state(&[("TERM1", "6")]);
    assert_eq!(first_is_ahead, of_state(&[("TERM2", "9")]));
    assert_ne!(first_is_ahead, of_state(&[]));
}

#[test]
fn an_index_is_compared_with_lengths_but_not_with_terms() {
    let with_commit = |index| of_state(&[("COMMIT", index), ("LOG1", "<<1, 1>>")]);
    assert_ne!(with_commit("1"), with_commit("2"));
    assert_eq!(with_commit("4"), with_commit("6"));
}

#[test]
fn conflicting_logs_have_distinct_features() {
    let with_log = |log| of_state(&[("LOG1", "<<1, 3>>"), ("LOG2", log)]);
    assert_ne!(with_log("<<1, 3>>"), with_log("<<2, 3>>"));
}

#[test]
fn a_change_inside_each_kind_of_value_has_features() {
    for (one, other) in [
        ("[a |-> [b |-> TRUE]]", "[a |-> [b |-> FALSE]]"),
        (r#"<<"open">>"#, r#"<<"closed">>"#),
        ("{}", "{n1}"),
        ("{[a |-> 0]}", "{[a |-> 1]}"),
        ("[k \\in {} |-> 0]", "[k \\in {7} |-> 0]"),
        ("[k \\in {7} |-> 0]", "[k \\in {7} |-> 1]"),
        ("[i \\in {n1, n2} |-> i]", "[i \\in {n1, n2} |-> n1]"),
    ] {
        assert_ne!(
            of_state(&[("OTHER", one)]),
            of_state(&[("OTHER", other)]),
            "{one}"
        );
    }
}

#[test]
fn only_a_message_that_arrives_has_features_and_so_has_its_copy() {
    for end in [Moved::Lost, Moved::Unsent] {
        assert!(of_messages(vec![(1, sent(4)), (1, end)]).len() < of_messages(arrival(4)).len());
    }

    let copy = [
        (1, Moved::Lost),
        (2, Moved::Copied { of: 1 }),
        (2, Moved::Delivered),
    ];
    let movements = [&[(1, sent(4))], &copy[..]].concat();
    assert_eq!(of_messages(movements), of_messages(arrival(4)));
}

#[test]
fn event_coverage_ignores_the_spec_state() {
    let of_event = |values, is_granted| {
        features(CoverageSource::Events, values, |extractor| {
            extractor.event(&Event::new("Vote").with("granted", Value::Bool(is_granted)));
        })
    };
    assert_eq!(of_event(&[], true), of_event(&[("TERM1", "6")], true));
    assert_ne!(of_event(&[], true), of_event(&[], false));
}

#[test]
fn a_failing_disk_is_combined_with_the_role_of_its_node() {
    let after = |text: &str| {
        let choice = TextFormat::from(FAULTS).parse(text).unwrap().0[0];
        let roles = r#"(n1 :> "Leader" @@ n2 :> "Follower")"#;
        features(CoverageSource::Model, &[("OTHER", roles)], |extractor| {
            extractor.choice(0, choice, &Applied::Done(choice));
        })
    };
    assert_ne!(after("disk n1 full"), after("disk n2 full"));
}

/// Returns a word of letters that differs for each number, like an ID in Base64.
fn random_word(number: u64) -> String {
    let digits = number.to_string();
    let letters = digits.bytes().map(|digit| char::from(digit - b'0' + b'p'));
    letters.collect()
}

/// Returns the features that 100 further executions add after 3,000, if each sees a new word.
fn late_features(observe: impl Fn(&mut Extractor, String)) -> usize {
    let mut extractor = Extractor::new(CoverageSource::Events, None, 2, FAULTS);
    let mut features = BTreeSet::new();
    let mut early = 0;

    for number in 0..3100 {
        if number == 3000 {
            early = features.len();
        }
        extractor.begin();
        observe(&mut extractor, random_word(number));
        extractor.end_choice(None);
        extractor.report(|feature, _| {
            features.insert(feature);
        });
    }

    assert!(early > 50, "the first words count");
    features.len() - early
}

#[test]
fn random_words_in_messages_and_events_stop_counting() {
    let send = |extractor: &mut Extractor, word: String| {
        let what = Moved::Sent {
            content: Value::record([("id", word.into())]),
            label: None,
            waits: false,
        };
        move_messages(extractor, vec![(1, what), (1, Moved::Delivered)]);
    };
    let emit = |extractor: &mut Extractor, word: String| {
        extractor.event(&Event::new("Ping").with("id", word));
    };

    assert_eq!(late_features(send), 0);
    assert_eq!(late_features(emit), 0);
}
