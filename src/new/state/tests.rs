//! Tests of the guesses about a spec's state, messages and faults.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{NodeState, StateReport};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::uncounted;

use super::StateOutline;
use crate::new::outline::Reporting;
use crate::new::outline::tests::{model, read_for};

fn guess(body: &str) -> StateOutline {
    read_for(Reporting::State, body, None)
        .unwrap()
        .state
        .unwrap()
}

fn disabled(state: &StateOutline) -> Vec<&str> {
    state
        .disabled_faults()
        .into_iter()
        .map(|(kind, _)| kind)
        .collect()
}

#[test]
fn fields_have_the_types_of_later_states() {
    let state = guess(
        r#"CONSTANTS Node, Nil, Idle
VARIABLES votedFor, type, peers, log, epoch, oldLogs, msgs
Each(v) == [i \in Node |-> v]
Init == /\ votedFor = Each(Nil) /\ type = Each(Idle) /\ peers = Each({}) /\ log = Each(<<>>)
        /\ epoch = 0 /\ oldLogs = {} /\ msgs = {}
Vote(i, j, v) ==
  /\ votedFor[i] = Nil
  /\ votedFor' = [votedFor EXCEPT ![i] = j] /\ type' = [type EXCEPT ![i] = "busy"]
  /\ peers' = [peers EXCEPT ![i] = {j}] /\ log' = [log EXCEPT ![i] = <<[value |-> v]>>]
  /\ epoch' = epoch - 1 /\ oldLogs' = oldLogs \cup {log[i]}
  /\ msgs' = msgs \cup {[kind |-> "vote", to |-> j], [kind |-> "ping"]}
Next == \E i, j \in Node, v \in Nat : Vote(i, j, v)"#,
    );

    let module = state.module("A");
    for part in [
        "#[serde(rename = \"votedFor\")]\n    pub voted_for: Option<NodeId>,",
        "#[serde(rename = \"type\")]\n    pub type_: &'static str,",
        "pub peers: BTreeSet<NodeId>,",
        "Seq([value: Nat])`\n    pub log: Vec<Value>,",
        "\"Option::is_none\")]\n    pub epoch: Option<i64>,\n}",
        "`oldLogs`, which looks like a history variable",
        "// - [kind: {\"ping\"}]\n// - [kind: {\"vote\"}, to: Node]\n",
    ] {
        assert!(module.contains(part), "{part}\n{module}");
    }
    assert!(state.settings().contains("message_variable(\"msgs\")"));
}

#[test]
fn faults_follow_the_network_and_the_fault_actions() {
    let spec = |[empty, full]: [&str; 2], actions: &str| {
        guess(&format!(
            r"CONSTANT Node
VARIABLES net, got
m == [term |-> 1]
Init == net = {empty} /\ got = FALSE
Send == net' = {full} /\ UNCHANGED got
Receive == net' = {empty} /\ got' = ~got
Forget == net' = {empty} /\ UNCHANGED got
LoseMsg == net' = {empty} /\ UNCHANGED got
Duplicate == net' = {full} /\ UNCHANGED got
Restart == net' = {full} /\ UNCHANGED got
Next == Send \/ {actions}"
        ))
    };
    let set = ["{}", "{m}"];
    let bag = ["<<>>", r"[x \in {m} |-> 1]"];
    let queues = [r"[i \in Node |-> <<>>]", r"[i \in Node |-> <<m>>]"];

    for (network, actions, expected) in [
        (set, "LoseMsg", &["Crash"][..]),
        (set, "Forget", &["Crash"]),
        (set, "Receive", &["Crash", "Duplicate"]),
        (bag, r"Receive \/ Restart", &["Duplicate"]),
        (bag, r"Receive \/ Duplicate", &["Crash"]),
        (queues, "Receive", &["Crash", "Drop"]),
        (queues, r"Receive \/ LoseMsg", &["Crash"]),
    ] {
        let state = spec(network, actions);
        assert_eq!(disabled(&state), expected, "{network:?} {actions}");
        assert_eq!(state.links().contains("Links::Ordered"), network == queues);
        assert!(state.module("A").contains("// - [term: Nat]\n"));
    }
}

#[test]
fn a_count_of_messages_in_transit_is_not_node_state() {
    let body = r"Node == 0..2
VARIABLES sent, waiting
Init == sent \in [Node -> 0..1] /\ waiting = sent
Send(i, j) == sent[i] = 1 /\ sent' = [sent EXCEPT ![i] = 2] /\ waiting' = [waiting EXCEPT ![j] = @ + 1]
Take(i) == waiting[i] > 0 /\ waiting' = [waiting EXCEPT ![i] = @ - 1] /\ sent' = [sent EXCEPT ![i] = 1]
Steps == \E i, j \in Node : Send(i, j) \/ Take(i)
Spec == Init /\ [][Steps]_<<sent, waiting>> /\ WF_sent(Steps)";

    let state = guess(body);
    assert_eq!(
        state.omissions(),
        ["`State` omits `waiting`, which holds what other nodes have sent"]
    );
    assert_eq!(disabled(&state), ["Crash", "Drop", "Duplicate"]);
    assert!(
        state
            .settings()
            .contains("`Take` removes a message from `waiting`")
    );
}

#[test]
fn a_step_for_all_nodes_removes_only_the_fields_that_it_changes() {
    let body = r"CONSTANT Node
VARIABLE node
Init == node = [i \in Node |-> [ballot |-> 0, left |-> 0]]
Grant(i) == node' = [node EXCEPT ![i] = [ballot |-> 1, left |-> 1]]
Tick == node' = [j \in Node |-> [node[j] EXCEPT !.left = 0]]
TickAt(i) == node' = [j \in Node |-> [node[j] EXCEPT !.left = 0]]
Reset == node' = [j \in Node |-> [ballot |-> 0, left |-> 0]]
Next == \E i \in Node : Grant(i) \/ ";

    for (step, action) in [("Tick", "Tick"), ("TickAt(i)", "TickAt")] {
        let state = guess(&format!("{body}{step}"));
        let omission =
            format!("`State` omits `node[i].left`, which `{action}` changes for other nodes");
        assert_eq!(state.omissions(), [omission]);
        assert!(state.module("A").contains("pub ballot: u64,\n}"));
        assert_eq!(disabled(&state), ["Crash"]);
    }

    let state = guess(&format!("{body}Reset"));
    assert!(state.has_node_state() && state.omissions().is_empty());
    assert!(state.global_step_warning().unwrap().starts_with("`Reset`"));
}

#[test]
fn a_vote_that_is_written_to_the_candidate_disables_no_fault() {
    let state = guess(
        r"CONSTANT Node
VARIABLES term, votes
Init == term = [i \in Node |-> 0] /\ votes = [i \in Node |-> {}]
Stand(i) == term' = [term EXCEPT ![i] = 1] /\ votes' = [votes EXCEPT ![i] = {}]
Grant(i, j) == term' = [term EXCEPT ![i] = 2] /\ votes' = [votes EXCEPT ![j] = @ \cup {i}]
Next == \E i, j \in Node : Stand(i) \/ Grant(i, j)",
    );

    assert!(state.omissions()[0].contains("`votes`, which `Grant` changes"));
    assert_eq!(disabled(&state), ["Crash"]);
}

#[test]
fn nodes_report_their_entries_of_a_single_record_variable() {
    let body = r"CONSTANT Node
VARIABLE world
Init == world = [local |-> [i \in Node |-> [round |-> 0]], inbox |-> [i \in Node |-> {}]]
Announce(i) == world' = [local |-> [world.local EXCEPT ![i].round = (@ + 1) % 3],
                         inbox |-> [j \in Node |-> world.inbox[j] \cup {world.local[i].round}]]
Next == \E i \in Node : Announce(i)";
    let outline = read_for(Reporting::State, body, None).unwrap();

    let state = outline.state.as_ref().unwrap();
    assert!(
        state
            .module("A")
            .contains("pub world_local: WorldLocalRecord,\n}")
    );
    assert!(state.omissions()[0].contains("`world.inbox`, which holds messages"));

    for (round, is_accepted) in [(1_u64, true), (3, false)] {
        let fields = vec![(
            "world_local".into(),
            Value::record([("round", round.into())]),
        )];
        let report = StateReport {
            nodes: vec![NodeState::new(Value::Node(NodeId(1)), fields)],
            ..StateReport::default()
        };
        let result = model(&outline).follow(&report.into_event(), &mut ());
        assert_eq!(result.is_ok(), is_accepted, "{result:?}");
    }
}

#[test]
fn walks_do_not_build_ever_larger_sets() {
    for guard in [
        r"\E quorum \in SUBSET votes : Cardinality(quorum) = 3",
        "FoldSet(LAMBDA quorum, n : n + 1, 0, SUBSET votes) > 3",
        "SetToSeqs(votes) # {}",
    ] {
        let body = format!(
            r"VARIABLES votes, done
Init == votes = {{}} /\ done = FALSE
Vote == Cardinality(votes) < 16 /\ votes' = votes \cup {{Cardinality(votes)}} /\ UNCHANGED done
Count == ({guard}) /\ done' = TRUE /\ UNCHANGED votes
Next == Vote \/ Count"
        );

        let elements = uncounted::measure(|| drop(guess(&body)));
        assert!((1..600_000).contains(&elements), "{guard}: {elements}");
    }
}

#[test]
fn a_variable_that_an_invariant_checks_is_reported() {
    let body = r"VARIABLE chosen
Init == chosen = {}
Next == chosen' = {1}
Agreement == Cardinality(chosen) <= 1
TypeOK == chosen \subseteq Nat";

    for (invariant, omitted) in [("Agreement", 0), ("TypeOK", 1)] {
        let config = format!("INIT Init NEXT Next INVARIANT {invariant}");
        let outline = read_for(Reporting::State, body, Some(&config)).unwrap();
        assert_eq!(outline.state.unwrap().omissions().len(), omitted);
    }
}

#[test]
fn strings_in_a_spec_cannot_inject_code() {
    let body = r#"VARIABLE x
Init == x = [key \in {"\n evil"} |-> "\n evil"]
Next == x' = x /\ x' # <<>>"#;

    let module = guess(body).module("A");
    assert_eq!(module.matches("evil").count(), 2, "{module}");
    for line in module.lines().filter(|line| line.contains("evil")) {
        assert!(line.starts_with("    /// "), "{line}");
    }
}

#[test]
fn outboxes_program_counters_faults_and_remote_reads_are_recognised() {
    let spec = r"CONSTANT Node
VARIABLES count, pc, staged, msgs
Init == count = [i \in Node |-> 0] /\ pc = count /\ staged = {} /\ msgs = {}
Set(i, n) == count' = [count EXCEPT ![i] = n] /\ UNCHANGED <<pc, staged, msgs>>
Tell(i) == staged' = staged \cup {count[i]} /\ UNCHANGED <<count, pc, msgs>>
Flush == msgs' = msgs \cup staged /\ staged' = {} /\ UNCHANGED <<count, pc>>
Recover(i) == pc[i] = 0 /\ Set(i, 0)
Copy(i, j) == i # j /\ Set(i, count[j])
Next == Flush \/ \E i, j \in Node : Tell(i) \/ Recover(i) \/ Copy(i, j)";
    let state = guess(spec);

    let omissions = state.omissions().concat();
    assert!(
        omissions.contains("`pc`") && omissions.contains("`staged`"),
        "{omissions}"
    );
    assert!(
        state
            .settings()
            .contains("FaultAction::Restart, \"Recover\")")
    );
    assert!(
        state
            .scope_warning()
            .unwrap()
            .starts_with("`Copy` reads another node's `count`\n")
    );
    assert_eq!(
        guess(&spec.replace("count[j]", "count[i]")).scope_warning(),
        None
    );
}

#[test]
fn all_message_variables_and_faulty_nodes_are_found() {
    let body = r#"CONSTANTS Corr, Faulty
VARIABLES step, msgsVote, msgsDone, msgsEver
M(type, p) == [type |-> type, src |-> p, round |-> 0]
Init == /\ step = [p \in Corr |-> 0] /\ msgsDone = {} /\ msgsEver = {}
        /\ msgsVote \in [0..3 -> SUBSET [type : {"vote"}, src : Faulty, round : 0..30]]
Vote(p) == /\ msgsVote' = [msgsVote EXCEPT ![0] = @ \cup {M("vote", p)}]
           /\ msgsEver' = msgsEver \cup {M("vote", p)} /\ UNCHANGED <<step, msgsDone>>
Done(p) == /\ msgsVote[0] # {} /\ step' = [step EXCEPT ![p] = 1]
           /\ msgsDone' = msgsDone \cup {M("done", p)} /\ UNCHANGED <<msgsVote, msgsEver>>
Next == \E p \in Corr : Vote(p) \/ Done(p)"#;
    let config = "INIT Init NEXT Next CONSTANTS Corr = {n1, n2, n3} Faulty = {n4}";
    let state = read_for(Reporting::State, body, Some(config))
        .unwrap()
        .state
        .unwrap();

    assert_eq!(state.matching().message_variables, ["msgsVote", "msgsDone"]);
    assert!(state.settings().contains("faulty(&[modelfuzz::NodeId(3)])"));
    assert!(state.module("A").contains("pub step: u64,"));

    let config = r#"INIT Init NEXT Next CONSTANTS Corr = {"a", "b", "c"} Faulty = {"d"}"#;
    let outline = read_for(Reporting::State, body, Some(config)).unwrap();
    assert_eq!(outline.node_count, 4);
    assert_eq!(outline.state.unwrap().matching().faulty, [NodeId(3)]);
}

#[test]
fn a_record_for_each_node_becomes_a_struct() {
    let state = guess(
        r"CONSTANT Node
VARIABLE system
Init == system = [i \in Node |-> [core |-> [lastRound |-> 0], peers |-> {i}]]
Next == \E i \in Node : system' = [system EXCEPT ![i].core.lastRound = 1]",
    );

    let module = state.module("A");
    for part in [
        "use std::collections::BTreeSet;",
        "pub system: SystemRecord,",
        "pub struct SystemRecord {\n    pub core: SystemCoreRecord,",
        "pub peers: BTreeSet<NodeId>,",
        "#[serde(rename = \"lastRound\")]\n    pub last_round: u64,",
    ] {
        assert!(module.contains(part), "{part}\n{module}");
    }
}
