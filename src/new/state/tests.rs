//! Tests of the guesses about a spec's state, messages and faults.

use super::StateOutline;
use crate::new::outline::Reporting;
use crate::new::outline::tests::read_for;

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
VARIABLE net
m == [term |-> 1]
Init == net = {empty}
Send == net' = {full}
Receive == net' = {empty}
LoseMsg == net' = {empty}
Duplicate == net' = {full}
Restart == net' = {full}
Next == Send \/ {actions}"
        ))
    };
    let set = ["{}", "{m}"];
    let bag = ["<<>>", r"[x \in {m} |-> 1]"];
    let queues = [r"[i \in Node |-> <<>>]", r"[i \in Node |-> <<m>>]"];

    for (network, actions, expected) in [
        (set, "LoseMsg", &["Crash"][..]),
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
Steps == \E i, j \in Node : Send(i, j)
Spec == Init /\ [][Steps]_<<sent, waiting>> /\ WF_sent(Steps)";

    let state = guess(body);
    assert_eq!(
        state.omissions(),
        ["`State` omits `waiting`, which is changed by other nodes"]
    );
    assert_eq!(disabled(&state), ["Crash", "Drop", "Duplicate"]);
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
