//! A delivered message counts as handled, even if no report shows the difference until later.

use std::collections::BTreeSet;

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, SpecFiles};

use super::differences::{assert_unknown, search};

#[derive(Clone, Debug)]
enum Message {
    Add { item: u64 },
    Remove { item: u64 },
}

/// Stands for a library that shows its contents, but keeps its tombstones private.
#[derive(Default, serde::Serialize)]
struct Replica {
    visible: BTreeSet<u64>,
    #[serde(skip)]
    dead: BTreeSet<u64>,
}

impl Replica {
    fn apply(&mut self, message: &Message) {
        match *message {
            Message::Add { item } if !self.dead.contains(&item) => _ = self.visible.insert(item),
            // The bug: a removal that overtakes its addition is forgotten.
            Message::Remove { item } if self.visible.remove(&item) => _ = self.dead.insert(item),
            _ => {}
        }
    }
}

impl Node for Replica {
    type Message = Message;

    /// n1 adds an item, and then removes it.
    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if cx.id() == NodeId(0) && self.dead.is_empty() {
            let message = if self.visible.is_empty() {
                Message::Add { item: 1 }
            } else {
                Message::Remove { item: 1 }
            };
            self.apply(&message);
            cx.send(NodeId(1), message);
        }
    }

    fn receive(&mut self, _from: NodeId, message: Message, _: &mut Context<'_, Self>) {
        self.apply(&message);
    }

    fn state(&self) -> impl serde::Serialize {
        self
    }
}

const SPEC: &str = include_str!("specs/Tombstones.tla");

fn simulation(spec: &str) -> Simulation<Replica> {
    let config = ("Tombstones.cfg", include_str!("specs/Tombstones.cfg"));
    Simulation::new("ignored_message", |_| Replica::default())
        .nodes(2)
        .max_choices(20)
        .spec(SpecFiles::new(
            [("Tombstones.tla", spec)],
            "Tombstones.tla",
            config,
        ))
        .message_variable("msgs")
        .disable(&[ChoiceKind::Crash])
}

#[test]
fn a_forgotten_removal_is_a_failure_that_names_the_declaration() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let simulation = simulation(SPEC);
    let test = modelfuzz::test(&simulation).failures(directory.path());
    let text = test.try_run().expect_err("the bug is found").to_string();

    for part in [
        "failure: conformance:",
        "visible[n2]",
        r#"call `.buffered_messages(&["Remove"])`"#,
    ] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn each_inferred_step_follows_the_delivery_that_caused_it() {
    // Delivering both messages at once now leads to a state that the spec forbids.
    let spec = SPEC.replace(
        r"visible[i] \cap dead[i] = {}",
        r"dead[i] = {} \/ visible[i] # {} \/ \E j \in Node : dead[j] = {}",
    );
    let directory = tempfile::tempdir().expect("a temporary directory");
    let schedule = "# modelfuzz schedule, format 1\ntimeout n1\ntimeout n1\ndeliver n1->n2 2\n";
    std::fs::write(directory.path().join("both.txt"), schedule).expect("the directory is writable");

    let simulation = simulation(&spec);
    let result = modelfuzz::test(&simulation)
        .failures(directory.path())
        .try_run();
    let text = result.expect_err("the invariant is false").to_string();

    let lines = text
        .lines()
        .map(str::trim)
        .filter(|line| line.starts_with("n2 "));
    let verbs = Vec::from_iter(lines.filter_map(|line| line.split(' ').nth(1)));
    assert_eq!(
        verbs[..4],
        ["reports", "receives", "takes", "receives"],
        "{text}"
    );
}

#[test]
fn a_buffered_message_need_not_be_handled() {
    let summary = search(&simulation(SPEC).buffered_messages(&["Remove"])).unwrap();
    assert!(
        summary.to_string().contains("buffered messages: Remove"),
        "{summary}"
    );
}

#[test]
fn a_kind_of_message_that_is_never_handled_prevents_a_pass() {
    // The spec either cannot handle a removal, or only sometimes and to no effect.
    for removal in ["FALSE", r"visible[i] \cup dead[i] = {}"] {
        let receive = format!(
            r#"Receive(i, m) == IF m.type = "Remove" THEN {removal} /\ UNCHANGED <<visible, dead, msgs>> ELSE"#
        );
        let spec = SPEC.replace("Receive(i, m) ==", &receive);
        assert_unknown(&simulation(&spec), &["conformance/handled/Remove"]);
    }
}

/// Buffers two kinds of message, but only ever acts on one of them.
#[derive(Default, serde::Serialize)]
struct Mailbox {
    seen: BTreeSet<&'static str>,
    #[serde(skip)]
    has_letter: bool,
}

#[derive(Clone, Debug)]
enum Mail {
    Letter,
    Parcel,
}

impl Node for Mailbox {
    type Message = Mail;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if cx.id() == NodeId(0) {
            cx.send(NodeId(1), Mail::Letter);
            cx.send(NodeId(1), Mail::Parcel);
        } else if self.has_letter {
            self.seen.insert("Letter");
        }
    }

    fn receive(&mut self, _from: NodeId, mail: Mail, _: &mut Context<'_, Self>) {
        self.has_letter |= matches!(mail, Mail::Letter);
    }

    fn state(&self) -> impl serde::Serialize {
        self
    }
}

#[test]
fn handling_one_buffered_kind_proves_nothing_about_another() {
    let spec = r#"---- MODULE Mail ----
CONSTANTS n1, n2
VARIABLES seen, msgs
Init == seen = [i \in {n1, n2} |-> {}] /\ msgs = {}
Send == msgs' = {[type |-> "Letter"], [type |-> "Parcel"]} /\ UNCHANGED seen
Open == \E m \in msgs : seen' = [seen EXCEPT ![n2] = @ \cup {m.type}] /\ UNCHANGED msgs
Next == Send \/ Open
===="#;
    let config = ("Mail.cfg", "INIT Init NEXT Next CONSTANTS n1 = n1 n2 = n2");
    let simulation = Simulation::new("mailbox", |_| Mailbox::default())
        .nodes(2)
        .max_choices(20)
        .spec(SpecFiles::new([("Mail.tla", spec)], "Mail.tla", config))
        .message_variable("msgs")
        .buffered_messages(&["Letter", "Parcel"])
        .disable(&[ChoiceKind::Crash]);

    assert_unknown(&simulation, &["conformance/handled/Parcel"]);
    search(&simulation.waive("conformance/handled/Parcel", "parcels stay shut")).unwrap();
}
