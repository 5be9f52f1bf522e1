//! Tests of reading specs: their actions, their constants and their nodes.

use std::path::Path;

use modelfuzz_conformance::Model;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_core::{Options, SpecFiles};
use modelfuzz_mismatch::Mismatches;
use modelfuzz_tla::loader::Memory;

use crate::new::actions::Domain;
use crate::new::mapping;
use crate::new::outline::{Outline, Reporting, Request};

/// A spec with parameters of all types and with a step that has no name.
pub const VOTES: &str = r#"---- MODULE Votes ----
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

pub fn request(reporting: Reporting) -> Request<'static> {
    Request {
        reporting,
        node_set: None,
    }
}

fn outline(config: Option<&str>) -> Outline {
    let loader = Memory::new(vec![("Votes.tla".to_owned(), VOTES.to_owned())]);
    Outline::read(
        &loader,
        "Votes.tla",
        config.map(|text| ("Votes.cfg", text)),
        request(Reporting::Events),
    )
    .unwrap()
}

fn shown(outline: &Outline) -> Vec<String> {
    outline.actions.iter().map(ToString::to_string).collect()
}

#[test]
fn actions_are_found_in_the_next_state_relation() {
    let outline = outline(None);
    assert_eq!(
        shown(&outline),
        [
            "Timeout(i)",
            "Receive(m)",
            "Send(i, v, n, all, yes)",
            "Next"
        ]
    );

    let domains: Vec<Domain> = outline
        .actions
        .iter()
        .flat_map(|action| &action.parameters)
        .map(|parameter| parameter.domain)
        .collect();
    use Domain::{Boolean, Integer, Node, Nodes, Other};
    assert_eq!(
        domains,
        [Node, Other, Node, Integer, Integer, Nodes, Boolean]
    );
}

/// Reads a spec in `tests/new`.
fn case(module: &str) -> Outline {
    let path = format!("{}/tests/new/{module}.tla", env!("CARGO_MANIFEST_DIR"));
    Outline::from_files(Path::new(&path), None, &[], request(Reporting::Events)).unwrap()
}

fn read(body: &str, config: Option<&str>) -> Result<Outline, String> {
    read_for(Reporting::Events, body, config)
}

/// Reads a module `A` with this body.
pub fn read_for(reporting: Reporting, body: &str, config: Option<&str>) -> Result<Outline, String> {
    read_with(request(reporting), body, config)
}

pub fn read_with(request: Request, body: &str, config: Option<&str>) -> Result<Outline, String> {
    let modules = "Naturals, Sequences, FiniteSets, FiniteSetsExt, SequencesExt, IOUtils";
    let text = format!("---- MODULE A ----\nEXTENDS {modules}\n{body}\n====");
    let loader = Memory::new(vec![("A.tla".to_owned(), text)]);
    Outline::read(
        &loader,
        "A.tla",
        config.map(|text| ("A.cfg", text)),
        request,
    )
}

/// Returns a target's model in its initial state.
pub fn model(outline: &Outline) -> Model {
    let root = format!("{}.tla", outline.mapping_module);
    let module = mapping::module(outline);
    let files = outline.files.iter().map(|file| (&*file.name, &*file.text));
    let files = files.chain([(&*root, &*module)]);
    let files = SpecFiles::new(files, &root, ("Fuzz.cfg", &outline.config));

    let mut model = Model::load(&files, &[], &Options::default(), &Mismatches).unwrap();
    model.begin(&mut ()).unwrap();
    model
}

/// Returns whether the model of a target accepts these events. Each event has a name and one node.
fn accepts(outline: &Outline, field: &'static str, events: &[(&'static str, u8)]) -> bool {
    let mut model = model(outline);
    events.iter().all(|(name, node)| {
        let event = Event::new(*name).with(field, Value::Node(NodeId(node - 1)));
        model.step(event, &mut ()).is_ok()
    })
}

#[test]
fn properties_are_kept_and_omissions_are_named() {
    let body = r"CONSTANT Node
VARIABLE done
Init == done = {}
Mark(i) == done' = done \cup {i}
Next == \E i \in Node : Mark(i)
Once == [][done = {}]_done
Unsupported == \A i \in done : <>(done = {i})
Few == Cardinality(done) < 3";
    let config = "CONSTANT Node = {a, b, c} INIT Init NEXT Next \
                  PROPERTIES Once Unsupported CONSTRAINT Few";
    let outline = read(body, Some(config)).unwrap();

    assert!(accepts(&outline, "i", &[("Mark", 1)]));
    assert!(!accepts(&outline, "i", &[("Mark", 1), ("Mark", 2)]));

    let notes = outline.notes.join("\n");
    assert!(notes.contains("omits PROPERTY Unsupported"), "{notes}");
    assert!(notes.contains("CONSTRAINT Few"), "{notes}");
}

#[test]
fn unsupported_fairness_is_omitted_with_the_properties_that_need_it() {
    let body = r"VARIABLE left
Init == left = {1, 2}
Take(i) == left' = left \ {i}
Next == \E i \in left : Take(i)
Other == left' = {}
Spec == Init /\ [][Next]_left /\ \A i \in left : WF_left(Take(i) \/ Other)
Ends == <>(left = {})
Shrinks == [][left' \subseteq left]_left";
    let outline = read(body, Some("SPECIFICATION Spec PROPERTIES Ends Shrinks")).unwrap();

    assert!(
        outline
            .config
            .ends_with("INIT Init\nNEXT Next\nPROPERTY Shrinks\n"),
        "{}",
        outline.config
    );
    assert!(outline.notes[0].contains("conditions of Spec and PROPERTY Ends"));
}

#[test]
fn a_spec_sees_an_empty_environment() {
    let body = r#"VARIABLE x
Init == x = IF DOMAIN IOEnv = {} THEN 0 ELSE atoi(IOEnv.FIRST)
Next == x' = x + 1"#;
    assert_eq!(shown(&read(body, None).unwrap()), ["Next"]);
}

#[test]
fn a_constant_gets_the_first_value_that_an_assumption_lists() {
    let body = r"CONSTANTS Ordered, Unordered, Links
ASSUME Links \in {Ordered, Unordered}
VARIABLE x Init == x = 0 Next == x' = 1";
    assert!(
        read(body, None)
            .unwrap()
            .config
            .contains("Links = Ordered ")
    );
}

#[test]
fn a_named_instance_adds_neither_actions_nor_constants() {
    let outline = case("Tally");
    assert_eq!(shown(&outline), ["Mark(i)"]);
    assert_eq!(outline.config.matches("Node =").count(), 1);
}

#[test]
fn a_specification_may_refer_to_another_specification() {
    assert_eq!(shown(&case("Wrapped")), ["Mark(i)"]);
}

#[test]
fn each_pluscal_label_is_an_event() {
    let outline = case("Labels");
    assert_eq!(shown(&outline), ["ask(self)", "n1(self)"]);
    assert_eq!(outline.actions[1].parameters[0].domain, Domain::Node);

    assert!(accepts(&outline, "self", &[("ask", 1), ("n1", 1)]));
    assert!(!accepts(&outline, "self", &[("ask", 1), ("n1", 2)]));
}

#[test]
fn a_file_may_have_several_modules() {
    let outline = case("Outer");
    assert_eq!(shown(&outline), ["Flip"]);

    let files: Vec<&str> = outline.files.iter().map(|file| &*file.name).collect();
    assert_eq!(files, ["Outer.tla"]);
}

#[test]
fn the_configuration_may_be_in_the_file_of_the_spec() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("Votes.tla");
    let config = "CONSTANTS Server = {s} Max = 9 Value = {a} Nil = Nil SPECIFICATION Spec";
    std::fs::write(
        &path,
        format!("{VOTES}---- CONFIG Votes ----\n{config}\n===="),
    )
    .unwrap();

    let outline = Outline::from_files(&path, None, &[], request(Reporting::Events)).unwrap();
    assert!(outline.config.contains("Max = 9"), "{}", outline.config);
}

/// A spec in which only the node `Leader` may take a step.
const LEADER: &str = r"
CONSTANTS Node, Leader, a1, a2
VARIABLE x
Init == x = [i \in Node |-> 0]
Lead(i) == i = Leader /\ x' = [x EXCEPT ![i] = @ + 1]
Next == \E i \in Node : Lead(i)
Names == {a1, a2}
Numbers == 0..3
";

#[test]
fn nodes_may_have_any_names() {
    for (constants, count, note) in [
        (
            "Node = {s, t} Leader = t a1 = x a2 = n1",
            2,
            "n1 is s, n2 is t",
        ),
        ("Node <- Names Leader = a2 a1 = a1 a2 = a2", 2, "n2 is a2"),
        (
            r#"Node = {"a", "b"} Leader = "b" a1 = 0 a2 = 0"#,
            2,
            r#"n2 is "b""#,
        ),
        (
            "Node <- Numbers Leader = 1 a1 = 0 a2 = 0",
            4,
            "n1 is 0, n2 is 1",
        ),
    ] {
        let config = format!("CONSTANTS {constants} INIT Init NEXT Next");
        let outline = read(LEADER, Some(&config)).unwrap();

        assert_eq!(outline.node_count, count, "{constants}");
        assert_eq!(outline.resizable_nodes, None);
        assert!(outline.notes[0].contains(note), "{:?}", outline.notes);
        assert!(accepts(&outline, "i", &[("Lead", 2)]), "{constants}");
        assert!(!accepts(&outline, "i", &[("Lead", 1)]), "{constants}");
    }
}

#[test]
fn another_model_value_does_not_become_a_node() {
    let config = "CONSTANTS Node = {s, t} Leader = n1 a1 = 0 a2 = 0 INIT Init NEXT Next";
    let outline = read(LEADER, Some(config)).unwrap();
    assert!(!accepts(&outline, "i", &[("Lead", 1)]));
}

#[test]
fn numbered_nodes_keep_their_roles() {
    let config = "CONSTANTS Leader = n1 Node = {n2, n3} a1 = 0 a2 = 0 INIT Init NEXT Next";
    let outline = read(LEADER, Some(config)).unwrap();

    assert_eq!(outline.node_count, 3);
    assert!(outline.config.contains("Leader = n1\n  Node = {n2, n3}\n"));
    // The leader is not in `Node`, so the relation allows no step.
    assert_eq!(outline.actions[0].event, "LeadEvent");
    assert!(!accepts(&outline, "i", &[("LeadEvent", 1)]));
}

#[test]
fn a_small_set_of_nodes_grows_unless_an_assumption_forbids_this() {
    let config = "CONSTANTS Node = {s, t} Leader = 0 a1 = 0 a2 = 0 INIT Init NEXT Next";
    let nodes = |assumption: &str| {
        let outline = read(&format!("{LEADER}ASSUME {assumption}"), Some(config)).unwrap();
        (outline.node_count, outline.resizable_nodes)
    };

    assert_eq!(nodes("TRUE"), (3, Some("Node".to_owned())));
    assert_eq!(nodes("Cardinality(Node) = 2"), (2, None));
}

const QUORUMS: &str = r"
CONSTANTS Acceptor, Quorum, N, F
ASSUME \A Q \in Quorum : Q \subseteq Acceptor /\ \A R \in Quorum : Q \cap R # {}
ASSUME N > 3 * F /\ F > 0
None == CHOOSE v : v \notin Acceptor
VARIABLE x
Init == x = None
Next == x' \in Acceptor
";

#[test]
fn guesses_satisfy_the_assumptions() {
    let outline = read(QUORUMS, None).unwrap();
    for line in [
        "Quorum = {{n1, n2}, {n1, n3}, {n2, n3}}",
        "N = 10",
        "None = None\n",
    ] {
        assert!(outline.config.contains(line), "{}", outline.config);
    }
    assert_eq!(outline.resizable_nodes, None);
}

#[test]
fn only_constants_that_are_used_as_sets_become_sets() {
    for (expression, value) in [
        (r"\E i \in C : TRUE", "{1, 2, 3}"),
        ("[C -> Nat]", "{1, 2, 3}"),
        ("[key : C]", "{1, 2, 3}"),
        (r"C \union {x}", "{1, 2, 3}"),
        ("1..C", "3"),
        (r"C \leq x", "3"),
        ("[kind |-> C]", "C"),
        (r"x = C \/ C \in x", "C"),
        ("CASE x = C -> C", "C"),
        (r"C \* x \in C", "C"),
    ] {
        let body = format!("CONSTANT C VARIABLE x Init == x = 0 Next == x' = ({expression}\n)");
        let config = read(&body, None).unwrap().config;
        assert!(
            config.contains(&format!("C = {value} ")),
            "{expression}\n{config}"
        );
    }
}

#[test]
fn an_unbounded_choice_is_overridden_unless_the_configuration_does_so() {
    let config = "INIT Init NEXT Next CONSTANTS Acceptor = {a} Quorum = {{a}} N = 4 F = 1";
    for (own, expected) in [("", "None = None\n"), ("None = nobody", "None = nobody\n")] {
        let outline = read(QUORUMS, Some(&format!("{config} {own}"))).unwrap();
        assert!(outline.config.contains(expected), "{}", outline.config);
    }
}

#[test]
fn a_false_assumption_is_not_blamed_on_its_first_line() {
    let error = read(&format!("{LEADER}ASSUME TRUE\n  /\\ FALSE"), None).unwrap_err();
    assert!(error.contains("assumption that starts here"), "{error}");
}

#[test]
fn the_user_must_fill_in_constants_that_cannot_be_guessed() {
    let error = read(&format!("{QUORUMS}ASSUME N = 77"), None).unwrap_err();
    for part in [
        "this assumption is false",
        "N = 77",
        "write A.cfg",
        "  F = 3\n",
    ] {
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn a_spec_without_actions_is_an_error() {
    for (body, config, reason) in [
        ("Init == TRUE Next == TRUE", None, "it has no variables"),
        ("VARIABLE x", Some(""), "names neither INIT and NEXT"),
        (
            "VARIABLE x Init == x = 0 Next == FALSE",
            None,
            "changes no variable",
        ),
    ] {
        let error = read(body, config).unwrap_err();
        assert!(error.starts_with("A.tla: the spec has no action, because"));
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_target_must_be_able_to_start() {
    let with_init = |init: &str| {
        let body = format!("VARIABLES x, y\nInit == {init}\nNext == x' = y /\\ y' = x");
        read(&body, Some("INIT Init NEXT Next"))
    };

    for (init, reason) in [
        (r"x \in Nat /\ y = 0", "Nat"),
        ("FALSE", "no state satisfies"),
        (r"x \in 0..1000 /\ y \in 0..1000", "more than 1000000"),
    ] {
        let error = with_init(init).unwrap_err();
        assert!(
            error.contains(reason) && error.contains("help: "),
            "{error}"
        );
    }

    let notes = |init: &str| with_init(init).unwrap().notes.concat();
    assert!(notes(r"x \in 1..1001 /\ y = 0").contains("more than 1000 initial states"));
    assert_eq!(notes(r"x \in 1..1000 /\ y = 0"), "");
}

#[test]
fn conditions_around_events_of_the_cluster_give_a_note() {
    let body = r"
CONSTANT Node
VARIABLE x
Init == x = 0
Crash(i) == x' = x + 1
Next == \E i \in Node : x < 2 /\ Crash(i)";
    let outline = read(body, None).unwrap();

    assert_eq!(outline.actions[0].event, "Crash");
    assert!(outline.notes[0].contains("does not check the conditions"));
    assert!(
        read(&body.replace(r"x < 2 /\", ""), None)
            .unwrap()
            .notes
            .is_empty()
    );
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
                  Unused = 1 CHECK_DEADLOCK FALSE VIEW vars";
    let outline = outline(Some(config));
    assert_eq!(shown(&outline).len(), 4);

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
    let outline = Outline::read(
        &loader,
        "Votes.tla",
        Some(("Votes.cfg", config)),
        request(Reporting::Events),
    )
    .unwrap();
    assert_eq!(shown(&outline), ["Timeout(i)", "Receive(m)"]);
}

#[test]
fn errors_in_a_spec_are_reported() {
    let read = |text: &str| {
        let loader = Memory::new(vec![("A.tla".to_owned(), text.to_owned())]);
        Outline::read(&loader, "A.tla", None, request(Reporting::State)).unwrap_err()
    };

    let none = read("---- MODULE A ----\nVARIABLE x\n====");
    assert!(
        none.starts_with("A.tla: the module defines neither `Init` and `Next` nor `Spec`\nhelp: "),
        "{none}"
    );
    assert!(read("---- MODULE A ----\nInit == y\nNext == Init\n====").contains("A.tla:2"));
}
