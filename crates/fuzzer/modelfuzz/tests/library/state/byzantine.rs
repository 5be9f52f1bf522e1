//! Three nodes vote, and one that holds two votes is done. The third may be faulty.

use std::collections::BTreeMap;

use modelfuzz::arbitrary::{self, Unstructured};
use modelfuzz::{
    ChoiceKind, Cluster, Context, Node, NodeId, Persistent, Simulation, SpecFiles, TestError, Value,
};
use modelfuzz_core::Target;
use modelfuzz_testkit::{failure, minimized, parse_schedule};

use super::differences::assert_fails;

const VOTES: &str = include_str!("specs/Votes.tla");
const N3: NodeId = NodeId(2);

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    None,
    /// A node takes a peer's word for the quorum.
    TrustsDone,
    DoneAlone,
    /// A node that votes last does not count the votes.
    CountsOnlyOnReceipt,
    /// The same, in a node that also writes each input to its disk.
    LogsAndCountsOnlyOnReceipt,
    /// Two votes of one node count twice if they differ.
    CountsValues,
    ThirdNodePanics,
    /// A node acknowledges each vote with its value.
    Echoes,
    /// The same, but the adapter gives both twins the same value.
    TwinsAgree,
}

#[derive(Clone, Copy, Debug)]
struct Message(&'static str, NodeId, u8);

struct Voter {
    id: NodeId,
    bug: Bug,
    phase: &'static str,
    votes: BTreeMap<(NodeId, u8), u8>,
}

impl Voter {
    fn enter(&mut self, phase: &'static str, cx: &mut Context<'_, Self>) {
        self.phase = phase;
        let value = cx.is_twin() && self.bug != Bug::TwinsAgree;
        for peer in cx.peers() {
            cx.send(peer, Message(phase, self.id, value.into()));
        }
    }

    fn count(&mut self, cx: &mut Context<'_, Self>) {
        if self.phase == "voted" && (self.votes.len() >= 2 || self.bug == Bug::DoneAlone) {
            self.enter("done", cx);
        }
    }
}

impl Persistent for Voter {
    type Durable = ();
}

impl Node for Voter {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        assert!(self.bug != Bug::ThirdNodePanics || self.id != N3);
        if self.phase == "idle" {
            self.votes.insert((self.id, 0), 0);
            self.enter("voted", cx);
            if self.bug == Bug::LogsAndCountsOnlyOnReceipt {
                cx.disk().write(());
            } else if self.bug != Bug::CountsOnlyOnReceipt {
                self.count(cx);
            }
        }
    }

    fn receive(
        &mut self,
        _: NodeId,
        Message(kind, src, value): Message,
        cx: &mut Context<'_, Self>,
    ) {
        if kind == "voted" {
            let key = if self.bug == Bug::CountsValues {
                value
            } else {
                0
            };
            self.votes.insert((src, key), value);
            if matches!(self.bug, Bug::Echoes | Bug::TwinsAgree) && ![src, N3].contains(&self.id) {
                cx.send(src, Message("ack", self.id, value));
            }
        } else if self.bug == Bug::TrustsDone && self.phase == "voted" {
            self.enter("done", cx);
        }
        self.count(cx);
    }

    fn describe(&Message(kind, src, value): &Message) -> Value {
        let value = i64::from(value).into();
        Value::record([
            ("type", Value::str(kind)),
            ("src", src.into()),
            ("value", value),
        ])
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("phase", Value::str(self.phase))])
    }
}

fn voters(bug: Bug) -> Simulation<Voter> {
    let start = move |cx: &mut Context<'_, Voter>| Voter {
        id: cx.id(),
        bug,
        phase: "idle",
        votes: BTreeMap::new(),
    };
    Simulation::new("votes", start)
        .max_choices(20)
        .disable(&[ChoiceKind::Crash])
}

fn without_spec(bug: Bug) -> Simulation<Voter> {
    voters(bug).waive("state", "Only some tests have a spec.")
}

fn with_spec(bug: Bug, constants: &str, text: &str) -> Simulation<Voter> {
    let module = ("Votes.tla", text);
    let config = format!("INIT Init NEXT Next CONSTANTS {constants}");
    voters(bug)
        .spec(SpecFiles::new(
            [module],
            "Votes.tla",
            ("Votes.cfg", &config),
        ))
        .message_variable("votes")
        .message_variable("dones")
        .buffered_messages(&["voted", "done"])
}

fn honest(bug: Bug) -> Simulation<Voter> {
    with_spec(bug, "Corr = {n1, n2, n3} Faulty = {}", VOTES)
}

fn with_liar(simulation: Simulation<Voter>) -> Simulation<Voter> {
    simulation
        .faulty(&[N3])
        .forge(|node, _, bytes| Ok(Message("voted", node.id, bytes.arbitrary()?)))
}

fn byzantine(bug: Bug) -> Simulation<Voter> {
    with_liar(with_spec(bug, "Corr = {n1, n2} Faulty = {n3}", VOTES))
}

fn replay(simulation: &Simulation<Voter>, text: &str) -> Option<String> {
    failure(
        simulation,
        &parse_schedule(simulation, text),
        &simulation.defaults(),
    )
}

fn search(simulation: &Simulation<Voter>) -> Result<(), String> {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let test = modelfuzz::test(simulation).failures(directory.path());
    test.runs(300)
        .try_run()
        .map(drop)
        .map_err(|error| error.to_string())
}

#[test]
fn correct_code_passes_without_a_waiver() {
    assert_eq!(search(&honest(Bug::None).urgent(&["Done"])), Ok(()));
    assert_eq!(search(&byzantine(Bug::None).urgent(&["Done"])), Ok(()));
}

#[test]
fn every_message_variable_has_the_delivery_rule() {
    assert_fails(&honest(Bug::TrustsDone), &["conformance:", "after done"]);
}

#[test]
fn the_spec_cannot_use_a_faulty_message_that_nobody_sent() {
    assert_fails(
        &byzantine(Bug::DoneAlone),
        &["conformance: Done needs", "Cardinality"],
    );
}

#[test]
fn a_faulty_message_counts_only_where_it_has_arrived() {
    let simulation = byzantine(Bug::DoneAlone);
    assert_eq!(replay(&simulation, "forge n3->n1 07\ntimeout n1"), None);
    assert!(replay(&simulation, "forge n3->n2 07\ntimeout n1").is_some());
}

#[test]
fn a_quorum_is_found_among_many_messages() {
    let lies = String::from_iter((0..40).map(|value| format!("forge n3->n1 {value:02x}\n")));
    let run = |spec: &str| {
        let simulation = with_spec(Bug::None, "Corr = {n1, n2} Faulty = {n3}", spec);
        replay(
            &with_liar(simulation).max_choices(50),
            &format!("{lies}timeout n1"),
        )
    };
    assert_eq!(run(VOTES), None);

    // The 41 votes come from only two nodes.
    let found = run(&VOTES.replace(">= 2", ">= 3")).expect("the quorum is too small");
    assert!(found.starts_with("conformance: Done needs"), "{found}");
}

#[test]
fn a_quorum_of_an_exact_size_is_chosen_from_more_messages() {
    let exact = VOTES.replace(">= 2", "= 2");
    let simulation = with_spec(Bug::None, "Corr = {n1, n2, n3} Faulty = {}", &exact);
    let three_votes = "timeout n2\ntimeout n3\ndeliver n2->n1\ndeliver n3->n1\ntimeout n1";
    assert_eq!(replay(&simulation, three_votes), None);
}

#[test]
fn planning_gives_up_on_a_quorum_among_too_many_forgeries() {
    let exact = VOTES
        .replace(">= 2", "= 2")
        .replace("====", "Never == \\E m \\in dones : m.value = 2\n====");
    let simulation = with_liar(with_spec(
        Bug::None,
        "Corr = {n1, n2} Faulty = {n3}",
        &exact,
    ));

    let result = modelfuzz::test(&simulation)
        .runs(100)
        .goal("Never")
        .try_run();
    assert!(
        matches!(&result, Err(TestError::Unknown(it)) if it.contains("found no witness")),
        "{result:?}"
    );
}

#[test]
fn derived_goals_need_a_spec() {
    let simulation = without_spec(Bug::None);
    let result = modelfuzz::test(&simulation).derive_goals().try_run();
    assert!(
        matches!(&result, Err(TestError::Setup(it)) if it.contains("need a spec")),
        "{result:?}"
    );
}

#[test]
fn an_urgent_action_may_not_wait() {
    let late = "timeout n2\ndeliver n2->n1\ntimeout n1";
    assert_eq!(replay(&honest(Bug::CountsOnlyOnReceipt), late), None);

    let urgent = honest(Bug::CountsOnlyOnReceipt).urgent(&["Done"]);
    assert_eq!(
        replay(&urgent, late).as_deref(),
        Some("conformance: the code omits Done")
    );
    assert_eq!(
        replay(&urgent, "timeout n2\ndeliver n2->n3\ntimeout n1"),
        None
    );
}

#[test]
fn an_urgent_action_is_checked_after_the_sync() {
    let urgent = honest(Bug::LogsAndCountsOnlyOnReceipt).urgent(&["Done"]);
    let late = "timeout n2\ndeliver n2->n1\ntimeout n1";
    assert_eq!(replay(&urgent, late), None);
    assert_eq!(
        replay(&urgent, &format!("{late}\ntimeout n1")).as_deref(),
        Some("conformance: the code omits Done")
    );
}

#[test]
fn an_urgent_action_must_be_one_that_can_be_missed() {
    // Only a faulty node's vote completes a quorum, and that makes nothing urgent.
    let lonely = with_spec(Bug::None, "Corr = {n1} Faulty = {n2, n3}", VOTES).faulty(&[NodeId(1)]);
    let error = search(&with_liar(lonely).urgent(&["Done"])).unwrap_err();
    assert!(error.contains("does not check `control/urgent`"), "{error}");
}

#[test]
fn a_faulty_message_makes_nothing_urgent() {
    let urgent = byzantine(Bug::CountsOnlyOnReceipt).urgent(&["Done"]);
    assert_eq!(replay(&urgent, "forge n3->n1\ntimeout n1"), None);
}

fn one_vote_each(bug: Bug) -> Simulation<Voter> {
    without_spec(bug).invariant("one vote each", |cluster: &Cluster<Voter>| {
        let own = |voter: &Voter| voter.votes.keys().filter(|(src, _)| *src == N3).count();
        cluster.running().all(|voter| own(voter) < 2)
    })
}

#[test]
fn twins_equivocate_without_any_help_from_the_adapter() {
    let twins = "timeout n3\ntwin n3 2\ntimeout n3\ndeliver n3->n1 2";
    assert_eq!(replay(&one_vote_each(Bug::None).faulty(&[N3]), twins), None);
    assert!(replay(&one_vote_each(Bug::CountsValues).faulty(&[N3]), twins).is_some());
    assert_fails(
        &one_vote_each(Bug::CountsValues).faulty(&[N3]),
        &["one vote each", "twin n3 2"],
    );
}

#[test]
fn a_faulty_node_relays_what_it_has_seen() {
    let simulation = n1_has_no_vote();
    assert_eq!(replay(&simulation, "relay n3->n1\ntimeout n2"), None);
    assert!(replay(&simulation, "timeout n2\nrelay n3->n1").is_some());

    // The message is still that of n2, so the spec accepts it.
    let relayed = "timeout n2\nrelay n3->n1\ntimeout n1";
    assert_eq!(replay(&byzantine(Bug::None), relayed), None);
}

fn n1_has_no_vote() -> Simulation<Voter> {
    let is_empty = |cluster: &Cluster<Voter>| {
        cluster
            .node(NodeId(0))
            .is_some_and(|it| it.votes.is_empty())
    };
    without_spec(Bug::None)
        .faulty(&[N3])
        .invariant("n1 has no vote", is_empty)
}

#[test]
fn forgeries_must_be_accepted_and_depend_on_the_schedule() {
    let with = |forge: fn(&mut Unstructured<'_>) -> arbitrary::Result<(&'static str, NodeId)>| {
        let simulation = without_spec(Bug::None).faulty(&[N3]);
        search(
            &simulation
                .forge(move |_, _, bytes| forge(bytes).map(|(kind, src)| Message(kind, src, 0))),
        )
    };
    assert_eq!(
        with(|bytes| Ok((bytes.choose(&["junk", "voted"])?, N3))),
        Ok(())
    );
    assert_eq!(with(|_| Ok(("voted", N3))), Ok(()));

    let discarded = with(|bytes| Ok((bytes.choose(&["junk", "trash"])?, N3)));
    let exhausted = with(|bytes| {
        let _digest: [u8; 32] = bytes.arbitrary()?;
        Ok((bytes.choose(&["voted", "junk"])?, N3))
    });
    for error in [discarded, exhausted].map(Result::unwrap_err) {
        assert!(error.contains("does not check `fault/forge`"), "{error}");
    }
}

#[test]
fn twins_must_contradict_each_other() {
    assert_eq!(search(&without_spec(Bug::Echoes).faulty(&[N3])), Ok(()));

    let error = search(&without_spec(Bug::TwinsAgree).faulty(&[N3])).unwrap_err();
    assert!(error.contains("does not check `fault/twin`"), "{error}");
}

#[test]
fn a_panic_in_forge_is_the_adapters() {
    let simulation = without_spec(Bug::None).faulty(&[N3]);
    let error = search(&simulation.forge(|_, seen, _| Ok(seen[0]))).unwrap_err();
    assert!(
        error.contains("the adapter's `forge` function panicked at"),
        "{error}"
    );
}

#[test]
fn a_message_variable_that_is_not_named_is_a_setup_error() {
    let config = (
        "Votes.cfg",
        "INIT Init NEXT Next CONSTANTS Corr = {n1, n2, n3} Faulty = {}",
    );
    let simulation =
        voters(Bug::None).spec(SpecFiles::new([("Votes.tla", VOTES)], "Votes.tla", config));

    let error = search(
        &simulation
            .message_variable("votes")
            .buffered_messages(&["voted"]),
    )
    .unwrap_err();
    assert!(
        error.contains("a node sends a message that the spec keeps in `dones`"),
        "{error}"
    );
}

#[test]
fn omitted_message_fields_are_listed() {
    let summary = |text: &str| {
        let (simulation, directory) = (
            with_spec(Bug::None, "Corr = {n1, n2, n3} Faulty = {}", text),
            tempfile::tempdir().unwrap(),
        );
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.runs(50).try_run().unwrap().to_string()
    };
    assert!(!summary(VOTES).contains("message fields"));

    let text = summary(&VOTES.replace("[type |->", "[round |-> 1, type |->"));
    assert!(
        text.contains("message fields that no node reports: done.round, voted.round\n"),
        "{text}"
    );
}

#[test]
fn forgeries_are_minimised() {
    let simulation = with_liar(one_vote_each(Bug::CountsValues));
    let long = "timeout n2\nforge n3->n2 09\nforge n3->n1 07ff\ntimeout n1\nforge n3->n1 08ffff";
    let short = minimized(
        &simulation,
        &parse_schedule(&simulation, long),
        &simulation.defaults(),
    );

    assert_eq!(
        short,
        parse_schedule(&simulation, "forge n3->n1\nforge n3->n1 08")
    );
}

#[test]
fn only_correct_nodes_are_checked() {
    assert_fails(&honest(Bug::ThirdNodePanics), &["panic"]);
    assert_eq!(
        replay(
            &byzantine(Bug::ThirdNodePanics),
            "timeout n3\ntimeout n1\ndeliver n1->n2"
        ),
        None
    );
}

#[test]
fn the_correct_nodes_must_make_progress_on_their_own() {
    let holding = |count| {
        let all_hold = move |cluster: &Cluster<Voter>| {
            cluster.running().all(|voter| voter.votes.len() >= count)
        };
        without_spec(Bug::None).after_healing("all hold votes", all_hold)
    };
    assert_eq!(replay(&holding(3), ""), None);
    assert_eq!(replay(&holding(2).faulty(&[N3]), ""), None);
    assert!(replay(&holding(3).faulty(&[N3]), "").is_some());
}

#[test]
fn declarations_without_an_effect_are_refused() {
    let forge =
        |node: &Voter, _: &[Message], _: &mut Unstructured<'_>| Ok(Message("voted", node.id, 0));
    for (simulation, expected) in [
        (
            honest(Bug::None).urgent(&["Finish"]),
            "`Finish` is not a disjunct",
        ),
        (
            honest(Bug::None).faulty(&[NodeId(3)]),
            "n4 is faulty, but there are only 3 nodes",
        ),
        (honest(Bug::None).forge(forge), "no node is faulty"),
        (voters(Bug::None).urgent(&["Done"]), "there is no spec"),
    ] {
        let error = search(&simulation).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
#[ignore = "daily"]
fn a_goal_may_need_one_particular_forgery() {
    let goal =
        r#"Tricked == phase[n1] = "done" /\ phase[n2] = "idle" /\ M("voted", n3, 77) \in votes"#;
    let text = VOTES
        .replace("====", &format!("{goal}\n===="))
        .replace("Corr, Faulty", "Corr, Faulty, n1, n2, n3");
    let constants = "Corr = {n1, n2} Faulty = {n3} n1 = n1 n2 = n2 n3 = n3";
    let simulation = with_liar(with_spec(Bug::None, constants, &text));

    let directory = tempfile::tempdir().expect("a temporary directory");
    let test = modelfuzz::test(&simulation).failures(directory.path());
    assert_eq!(test.runs(500).goal("Tricked").try_run().map(drop), Ok(()));
}
