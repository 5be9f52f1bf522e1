//! Tests of reading specs: their actions, their constants and the mapping module.

use modelfuzz_tla::loader::Memory;

use crate::new::actions::Domain;
use crate::new::mapping;
use crate::new::outline::Outline;

/// A spec with parameters of all types and with a step that has no name.
const VOTES: &str = r#"---- MODULE Votes ----
EXTENDS Naturals
CONSTANTS Server, Max, Value, Nil
VARIABLES term, messages, leader
vars == <<term, messages, leader>>
Init == term = [i \in Server |-> 0] /\ messages = {} /\ leader = Nil
Timeout(i) == term[i] < Max /\ term' = [term EXCEPT ![i] = @ + 1] /\ UNCHANGED <<messages, leader>>
Receive(m) == m \in messages /\ messages' = messages \ {m} /\ UNCHANGED <<term, leader>>
Send(i, v, n, all, yes) ==
  messages' = messages \cup {[from |-> i, value |-> v]} /\ UNCHANGED <<term, leader>>
Steps ==
  \/ \E i \in Server : Timeout(i)
  \/ \E m \in messages : Receive(m)
Next ==
  \/ Steps
  \/ \E i \in Server, v \in Value : \E n \in 1..3, all \in SUBSET Server, yes \in BOOLEAN :
       leader = Nil /\ Send(i, v, n, all, yes)
  \/ /\ leader = Nil
     /\ leader' = CHOOSE i \in Server : TRUE
     /\ UNCHANGED <<term, messages>>
Spec == Init /\ [][Next]_vars
====
"#;

fn outline(config: Option<&str>) -> Outline {
    let loader = Memory::new(vec![("Votes.tla".to_owned(), VOTES.to_owned())]);
    Outline::read(&loader, "Votes.tla", config.map(|text| ("Votes.cfg", text))).unwrap()
}

fn shown(outline: &Outline) -> Vec<String> {
    outline.actions.iter().map(ToString::to_string).collect()
}

#[test]
fn actions_are_found_in_the_next_state_relation() {
    let outline = outline(None);
    assert_eq!(
        shown(&outline),
        ["Timeout(i)", "Receive(m)", "Send(i, v, n, all, yes)"]
    );

    let domains: Vec<Domain> = outline
        .actions
        .iter()
        .flat_map(|action| &action.parameters)
        .map(|parameter| parameter.domain)
        .collect();
    use Domain::{Boolean, Integer, Node, Nodes, Other};
    assert_eq!(domains, [Node, Other, Node, Other, Integer, Nodes, Boolean]);

    assert_eq!(outline.unnamed.len(), 1);
    assert!(
        outline.unnamed[0].starts_with("leader = Nil /\\ (leader' = CHOOSE"),
        "{:?}",
        outline.unnamed
    );
}

/// Returns the text of the mapping module for a spec with this next-state relation. `edit` changes
/// the text first.
fn mapping_module(next: &str, edit: impl Fn(String) -> String) -> String {
    let spec = format!(
        r"---- MODULE Net ----
EXTENDS Naturals
CONSTANTS Node
VARIABLES msgs, last, log
Init == msgs = {{}} /\ last = 0 /\ log = 0
Inbox(i) == {{m \in msgs : m.to = i}}
Receive(m) == last' = m /\ UNCHANGED <<msgs, log>>
Handle(i, m) == last' = <<i, m>> /\ UNCHANGED <<msgs, log>>
Take(m) == m \in msgs /\ last' = m /\ UNCHANGED <<msgs, log>>
DropMessage(m) == msgs' = msgs \ {{m}} /\ UNCHANGED <<last, log>>
ReceiveEvent == TRUE
Step(m) == last' = m /\ UNCHANGED msgs
Next == {next}
===="
    );
    let loader = Memory::new(vec![("Net.tla".to_owned(), spec)]);
    let outline = Outline::read(&loader, "Net.tla", None).unwrap();
    let module = edit(mapping::module(&outline));

    // The mapping module must be valid.
    let files = Memory::new(vec![
        ("Net.tla".to_owned(), outline.files[0].text.clone()),
        ("NetEvents.tla".to_owned(), module.clone()),
        ("Net.cfg".to_owned(), outline.config),
    ]);
    if let Err(error) = modelfuzz_tla::Spec::load(&files, "NetEvents.tla", "Net.cfg") {
        panic!("{}\n{module}", error.render());
    }
    module
}

/// Returns the definition of each action that the mapping module must define.
fn definitions(next: &str) -> Vec<String> {
    let mapping = mapping_module(next, |text| text);
    let operators = mapping
        .lines()
        .filter(|line| line.contains(" == ") && !line.starts_with(['\\', 'V']));
    operators.map(str::to_owned).collect()
}

#[test]
fn the_mapping_module_repeats_conditions_outside_of_actions() {
    assert_eq!(
        definitions(r"\E m \in msgs : Receive(m)"),
        [r"ReceiveEvent_(m) == m \in msgs /\ Receive(m)"]
    );
    assert_eq!(
        definitions(r"\E i \in Node : \E m \in Inbox(i) : Handle(m.to, m)"),
        [r"HandleEvent(i, m) == m \in Inbox(i) /\ Handle(m.to, m)"]
    );
    assert_eq!(
        definitions(r"\E i \in Node, m \in Node : last = 0 /\ Handle(i, m)"),
        [r"HandleEvent(i, m) == last = 0 /\ Handle(i, m)"]
    );
    assert_eq!(
        definitions(r"\E <<i, m>> \in msgs : Handle(i, m)"),
        [r"HandleEvent(i, m) == <<i, m>> \in msgs /\ Handle(i, m)"]
    );
    assert_eq!(
        definitions(r"(\E m \in Node : Step(m)) /\ log' = log"),
        [r"StepEvent(m) == Step(m) /\ log' = log"]
    );
}

/// For parameters that the code may not know, a comment proposes another operator.
#[test]
fn proposed_operators_are_valid() {
    for (next, operator) in [
        (
            r"\E m \in [to: Node] : Handle(m.to, m)",
            r"HandleEvent == \E m \in [to: Node] : Handle(m.to, m)",
        ),
        (
            r"\E x \in [to: Node] : Handle(x.to, x)",
            r"HandleEvent == \E m \in [to: Node] : Handle(m.to, m)",
        ),
        (
            r"\E x \in [to: Node] : Step(x.to)",
            r"StepEvent == \E m \in {x.to : x \in [to: Node]} : Step(m)",
        ),
        (
            r"\E i \in Node : Handle(i, 0)",
            r"HandleEvent(i) == Handle(i, 0)",
        ),
    ] {
        let mapping = mapping_module(next, |text| {
            text.replace(&format!("\\* {operator}"), operator)
        });
        assert!(mapping.lines().any(|line| line == operator), "{mapping}");
    }
}

#[test]
fn actions_without_such_conditions_match_events_directly() {
    for next in [
        r"\E m \in Node : Receive(m)",
        r"\E i \in Node : \E m \in Node \ {i} : i # m /\ Handle(i, m)",
        r"\E m \in msgs : Take(m) \/ DropMessage(m)",
        r"(\E m \in msgs : Receive(m)) \/ (\E m \in Node : Receive(m))",
        r"(\A m \in msgs : m # last) /\ \E m \in Node : Receive(m)",
    ] {
        assert_eq!(definitions(next), [] as [&str; 0], "{next}");
    }
}

#[test]
fn nodes_may_be_numbers() {
    let spec = r"---- MODULE Ring ----
EXTENDS Naturals
CONSTANTS N, Value
VARIABLES leader
Node == 1..N
Init == leader = 0
Elect(i) == leader' = i
Next == \E i \in Node : Elect(i)
====";
    let loader = Memory::new(vec![("Ring.tla".to_owned(), spec.to_owned())]);
    let config = "CONSTANTS N = 4 Value = {a, b} INIT Init NEXT Next";
    let outline = Outline::read(&loader, "Ring.tla", Some(("Ring.cfg", config))).unwrap();

    assert_eq!(
        (outline.nodes.as_deref(), outline.node_count),
        (Some("Node"), 4)
    );
    assert_eq!(outline.actions[0].parameters[0].domain, Domain::Node);
    assert!(
        outline.config.contains("  N = 4\n  Value = {a, b}\n"),
        "{}",
        outline.config
    );
    assert!(mapping::module(&outline).contains("\nn1 == 1\nn2 == 2\nn3 == 3\nn4 == 4\n"));
}

#[test]
fn constants_without_a_configuration_are_guessed() {
    let outline = outline(None);
    assert_eq!(
        (outline.nodes.as_deref(), outline.node_count),
        (Some("Server"), 3)
    );
    assert_eq!(outline.guessed, ["Max", "Value", "Nil"]);

    let expected = r"\* The configuration for 3 nodes.
CONSTANTS
  Server = {n1, n2, n3}
  Max = 3  \* TODO: check this value
  Value = {1, 2, 3}  \* TODO: check this value
  Nil = Nil  \* TODO: check this value
INIT Init
NEXT Next
";
    assert_eq!(outline.config, expected);
}

#[test]
fn a_configuration_for_tlc_is_converted() {
    let config = "SPECIFICATION Spec CONSTANTS Server = {s1, s2} Max = 2 Value = {a} Nil = Nil \
                  CHECK_DEADLOCK FALSE VIEW vars";
    let outline = outline(Some(config));
    assert_eq!(shown(&outline).len(), 3);

    let expected = r"\* The configuration for 3 nodes.
CONSTANTS
  Server = {n1, n2, n3}
  Max = 2
  Value = {a}
  Nil = Nil
SPECIFICATION Spec
VIEW vars
";
    assert_eq!(outline.config, expected);
}

#[test]
fn substitutions_of_the_configuration_apply() {
    let extended = VOTES.replace("Spec ==", "Fewer == Steps\nSpec ==");
    let loader = Memory::new(vec![("Votes.tla".to_owned(), extended)]);
    let config =
        "INIT Init NEXT Next CONSTANTS Server = {s} Max = 2 Value = {a} Nil = Nil Next <- Fewer";
    let outline = Outline::read(&loader, "Votes.tla", Some(("Votes.cfg", config))).unwrap();
    assert_eq!(shown(&outline), ["Timeout(i)", "Receive(m)"]);
}

#[test]
fn errors_in_a_spec_are_reported() {
    let read = |text: &str| {
        let loader = Memory::new(vec![("A.tla".to_owned(), text.to_owned())]);
        Outline::read(&loader, "A.tla", None).unwrap_err()
    };

    let none = read("---- MODULE A ----\nVARIABLE x\n====");
    assert!(
        none.starts_with("A.tla: the module defines neither `Init` and `Next` nor `Spec`\nhelp: "),
        "{none}"
    );
    assert!(read("---- MODULE A ----\nInit == y\nNext == Init\n====").contains("A.tla:2"));
}
