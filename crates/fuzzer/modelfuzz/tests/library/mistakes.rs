//! Honest mistakes in an adapter. Each hides a bug, and none may lead to a pass.

use std::collections::BTreeMap;
use std::io::Write;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Event, Links, Node, NodeId, Operation, Request, Simulation,
    SpecFiles, TestError,
};
use serde::Serialize;

/// Returns "pass", or the text of the error.
fn verdict<N>(simulation: &Simulation<N>, runs: u64) -> String {
    let directory = tempfile::tempdir().expect("there is space");
    let test = modelfuzz::test(simulation).failures(directory.path());
    match test.runs(runs).try_run() {
        Ok(_) => "pass".to_owned(),
        Err(TestError::Failure { signature, .. }) => format!("failure: {signature}"),
        Err(error) => error.to_string(),
    }
}

#[track_caller]
fn check<N>(simulation: Simulation<N>, expected: &str) {
    let verdict = verdict(&simulation.max_choices(60), 60);
    assert!(verdict.contains(expected), "{verdict}");
}

fn spec(definitions: &str) -> SpecFiles {
    let module =
        format!("---- MODULE M ----\nEXTENDS Naturals\nCONSTANT Node, Nil\n{definitions}\n====");
    let config = "CONSTANTS Node = {n1, n2, n3} Nil = Nil INIT Init NEXT Next";
    SpecFiles::new([("M.tla", &*module)], "M.tla", ("M.cfg", config))
}

fn ping<N: Node<Message = ()>>(cx: &mut Context<'_, N>) {
    for peer in cx.peers() {
        cx.send(peer, ());
    }
}

/// Defines a node that pings its peers, and has some further items.
macro_rules! pinger {
    ($($item:item)*) => {{
        struct Pinger;
        impl Node for Pinger {
            type Message = ();
            fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
            $($item)*
        }
        let start = |cx: &mut Context<'_, Pinger>| {
            ping(cx);
            Pinger
        };
        Simulation::new("pinger", start).waive("activity", "Pings have no effect.")
    }};
}

#[test]
fn a_handler_that_cannot_run_is_named_and_not_blamed() {
    check(pinger! {}, "pass");
    check(
        pinger! { fn tick(&mut self, _: &mut Context<'_, Self>) { panic!("tick") } },
        "waive `handler/tick`",
    );
    check(
        pinger! { fn connected(&mut self, _: NodeId, _: &mut Context<'_, Self>) {} },
        "`handler/connected`",
    );
    check(
        pinger! {
            const LINKS: Links = Links::Connections;
            fn connected(&mut self, _: NodeId, _: &mut Context<'_, Self>) {}
        },
        "pass",
    );
    check(
        pinger! {
            fn call(&mut self, _: Request, _: &mut Context<'_, Self>) -> Result<(), AdapterError> {
                Ok(())
            }
        },
        "`handler/call`",
    );
    check(
        pinger! { fn state(&self) -> impl Serialize {} },
        "`Node::state` returns `()`",
    );
}

#[test]
fn a_long_search_asks_for_what_no_schedule_can_force() {
    let check = |simulation: Simulation<_>, expected| {
        let verdict = verdict(&simulation.max_choices(10), 250);
        assert!(verdict.contains(expected), "{verdict}");
    };
    let base = || {
        pinger! {
            const HAS_TICKS: bool = true;
            fn accepts_tick(&self) -> bool { false }
            fn tick(&mut self, _: &mut Context<'_, Self>) {}
            fn synced(&mut self, _: &mut Context<'_, Self>) {}
            fn timeout(&mut self, cx: &mut Context<'_, Self>) { cx.decide("asked"); }
        }
    };
    let waived = || base().waive("handler", "Tested above.");

    check(base().decisions(&["asked"]), "`handler/tick`");
    check(base().decisions(&["asked"]), "`handler/synced`");
    check(waived().decisions(&["asked"]), "pass");
    check(waived().decisions(&["asked", "batch"]), "`decision/batch`");
    check(waived().decisions(&["asked"]).slow_disks(), "`disk`");
}

#[test]
fn a_condition_that_counts_nodes_from_one_checks_too_little() {
    let from = |first| {
        pinger! {}.invariant("any", move |cluster| {
            (first..=3)
                .filter_map(|id| cluster.node(NodeId(id)))
                .count()
                <= 3
        })
    };
    check(from(0), "pass");
    check(from(1), "looks up n4, which does not exist");
}

#[test]
fn an_injected_bug_must_be_declared() {
    let simulation = || pinger! {}.injected_bugs(&[("lose", "loses a write")]);
    check(simulation().inject("lose"), "pass");
    check(simulation().inject("loose"), "declares [lose]");
}

#[test]
fn translated_messages_need_a_message_variable() {
    let translator = pinger! {
        fn state(&self) -> impl Serialize { BTreeMap::from([("x", 0)]) }
        fn spec_messages(_: NodeId, to: NodeId, (): &()) -> Vec<modelfuzz::Value> { vec![to.into()] }
    };
    let idle = spec("VARIABLE x\nInit == x = 0\nNext == x' = x");
    check(translator.spec(idle), "`handler/spec_messages`");
}

#[test]
fn a_timer_that_is_always_set_hides_the_timeout() {
    struct Elector;
    impl Elector {
        fn beat(&mut self, cx: &mut Context<'_, Self>) {
            ping(cx);
            cx.set_timer(Duration::from_secs(1), Elector::beat);
        }
    }
    impl Node for Elector {
        type Message = ();
        fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
        fn timeout(&mut self, _: &mut Context<'_, Self>) {
            panic!("election");
        }
    }

    let start = |cx: &mut Context<'_, Elector>| {
        cx.set_timer(Duration::from_secs(1), Elector::beat);
        Elector
    };
    check(
        Simulation::new("elector", start).waive("activity", "The nodes are independent."),
        "`handler/timeout`",
    );
}

#[test]
fn a_message_without_a_link_needs_a_waiver() {
    let to_self = || {
        pinger! { fn timeout(&mut self, cx: &mut Context<'_, Self>) { cx.send(cx.id(), ()) } }
    };
    check(to_self(), "`send/self`");
    check(
        to_self().waive("send/self", "It is handled at once."),
        "pass",
    );
    check(
        pinger! { fn timeout(&mut self, cx: &mut Context<'_, Self>) { cx.send(NodeId(3), ()) } },
        "sent a message to n4, which does not exist",
    );
}

#[test]
fn results_and_states_need_a_spec() {
    let reader = pinger! {
        fn call(&mut self, call: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
            cx.succeed(call.number(), 7);
            Ok(())
        }
    };
    check(reader.operation(Operation::read()), "`results/read`");

    let reporter = pinger! { fn state(&self) -> impl Serialize { BTreeMap::from([("x", 1)]) } };
    check(
        reporter,
        "the nodes report their state, but there is no spec",
    );
}

#[test]
fn a_mistake_stops_the_search_at_once() {
    let simulation = pinger! { fn connected(&mut self, _: NodeId, _: &mut Context<'_, Self>) {} };
    let directory = tempfile::tempdir().expect("there is space");
    let result = modelfuzz::test(&simulation)
        .failures(directory.path())
        .runs(u64::MAX)
        .try_run();
    assert!(
        matches!(&result, Err(TestError::Setup(it)) if it.contains("waive `handler/connected`")),
        "{result:?}"
    );
}

#[test]
fn a_module_that_is_never_loaded_is_refused() {
    let with_root = |root| {
        let modules = [
            (
                "M.tla",
                "---- MODULE M ----\nEXTENDS Naturals\nVARIABLE x\nInit == x = 0\nNext == x' = x\n====",
            ),
            ("Checks.tla", "---- MODULE Checks ----\nEXTENDS M\n===="),
        ];
        let files = SpecFiles::new(modules, root, ("Checks.cfg", "INIT Init NEXT Next"));
        verdict(&pinger! {}.spec(files), 1)
    };
    assert!(with_root("M.tla").contains("the spec lists Checks.tla, but its root module M.tla"));
    assert!(!with_root("Checks.tla").contains("never loaded"));
}

#[test]
fn successive_calls_read_different_times() {
    struct Stamped(Option<SystemTime>);
    impl Node for Stamped {
        type Message = ();
        fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
        fn call(&mut self, call: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
            #[expect(clippy::disallowed_methods, reason = "the clock is simulated")]
            let now = Some(SystemTime::now());
            assert!(now > std::mem::replace(&mut self.0, now));
            cx.succeed(call.number(), ());
            Ok(())
        }
    }
    let simulation = Simulation::new("stamped", |_| Stamped(None)).nodes(1);
    check(simulation.operation(Operation::write()), "pass");
}

#[test]
#[should_panic(expected = "`spec` was called twice")]
fn a_second_spec_is_refused() {
    let _ = pinger! {}.spec(spec("")).spec(spec(""));
}

#[test]
fn a_single_run_still_crashes_every_node() {
    let fragile = |victim: u8| {
        let start = move |cx: &mut Context<'_, Table>| {
            assert!(!cx.is_restarting() || cx.id() != NodeId(victim), "lock");
            cx.emit(Event::new("Start"));
            Table::default()
        };
        let simulation = Simulation::new("fragile", start)
            .max_choices(4)
            .waive("activity", "The nodes are independent.");
        simulation.waive("state", "Only crashes matter.")
    };

    for victim in 0..3 {
        assert!(verdict(&fragile(victim), 1).starts_with("failure"));
    }
    assert_eq!(verdict(&fragile(3), 1), "pass");
}

#[test]
fn a_hand_written_choice_does_not_move_to_another_link() {
    let directory = tempfile::tempdir().expect("there is space");
    let replay = |text: &str| {
        std::fs::write(directory.path().join("mine.txt"), text).expect("there is space");
        let simulation = pinger! {};
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.runs(0)
            .try_run()
            .map(drop)
            .map_err(|it| it.to_string())
    };

    assert_eq!(replay("deliver n1->n2"), Ok(()));
    for text in [
        "deliver n1->n2\ndeliver n1->n2",
        "crash n5 keep",
        "partition {n4}",
    ] {
        assert!(
            replay(text).is_err_and(|it| it.contains("is impossible")),
            "{text}"
        );
    }
}

#[test]
fn a_minority_needs_something_that_must_progress() {
    check(pinger! {}.tolerates_minority(), "`minority`");
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn a_file_that_the_test_has_opened_would_survive_a_crash() {
    let file = Rc::new(tempfile::tempfile().expect("there is space"));
    let start = move |_: &mut Context<'_, Table>| {
        (&*file).write_all(b"unsynced").expect("there is space");
        Table::default()
    };
    check(
        Simulation::new("log", start),
        "only in the node's own directory",
    );
}

/// Loses a key when a message arrives.
#[derive(Default, Serialize)]
struct Table {
    store: BTreeMap<&'static str, u64>,
}

impl Node for Table {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        *self.store.entry("b").or_default() += 1;
        ping(cx);
    }
    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {
        self.store.remove("a");
    }
    fn state(&self) -> impl Serialize {
        self
    }
}

#[test]
fn a_map_cannot_lose_a_field_of_the_spec() {
    let start = |_: &mut Context<'_, Table>| Table {
        store: [("a", 0), ("b", 0)].into(),
    };
    let table = Simulation::new("table", start).spec(spec(
        r"VARIABLE store
          Init == store = [i \in Node |-> [a |-> 0, b |-> 0]]
          Next == \E i \in Node : store' = [store EXCEPT ![i].b = @ + 1]",
    ));
    check(
        table.disable(&[ChoiceKind::Crash]),
        "`conformance/field/store.a`",
    );
}

/// Votes on a timeout, and forgets that when a message arrives.
#[derive(Default, Serialize)]
struct Voter {
    round: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    vote: Option<NodeId>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    log: Vec<u64>,
    #[serde(skip)]
    forgets_log: bool,
}

impl Node for Voter {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        (self.vote, self.log) = (Some(cx.id()), vec![1]);
        ping(cx);
    }
    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {
        if self.forgets_log {
            self.log.clear();
        } else {
            (self.round, self.vote) = (self.round + 1, None);
        }
    }
    fn state(&self) -> impl Serialize {
        self
    }
}

#[test]
fn a_field_that_serde_skips_is_not_any_value() {
    for (forgets_log, field) in [(false, "vote"), (true, "log")] {
        let start = move |_: &mut Context<'_, Voter>| Voter {
            forgets_log,
            ..Voter::default()
        };
        let voters = Simulation::new("voter", start).disable(&[ChoiceKind::Crash]).spec(spec(
            r"VARIABLES round, vote, log
              Init == round = [i \in Node |-> 0] /\ vote = [i \in Node |-> Nil] /\ log = [i \in Node |-> <<>>]
              Tick(i) == round' = [round EXCEPT ![i] = @ + 1] /\ UNCHANGED <<vote, log>>
              Cast(i) == vote' = [vote EXCEPT ![i] = i] /\ log' = [log EXCEPT ![i] = <<1>>] /\ UNCHANGED round
              Next == \E i \in Node : Tick(i) \/ Cast(i)",
        ));
        check(voters, &format!("`conformance/field/{field}`\n"));
    }
}

#[derive(Serialize)]
struct Replica {
    version: u64,
    #[serde(skip)]
    is_deaf: bool,
    #[serde(skip)]
    payload: usize,
}

#[derive(Clone, Debug)]
struct Store {
    version: u64,
}

#[derive(Clone)]
struct Padded(Store, Vec<u8>);

impl std::fmt::Debug for Padded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.1[..] {
            [] => self.0.fmt(f),
            bytes => f.debug_struct("Store").field("bytes", &bytes).finish(),
        }
    }
}

impl Node for Replica {
    type Message = Padded;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        self.version += 1;
        let version = self.version;
        for peer in cx.peers() {
            cx.send(peer, Padded(Store { version }, vec![7; self.payload]));
        }
    }
    fn receive(&mut self, _: NodeId, message: Padded, _: &mut Context<'_, Self>) {
        if !self.is_deaf {
            self.version = self.version.max(message.0.version);
        }
    }
    fn state(&self) -> impl Serialize {
        self
    }
}

/// The spec lets only the `learners` handle messages, and the code ignores them on n3.
fn gossip(learners: &str, payload: usize) -> Simulation<Replica> {
    let start = move |cx: &mut Context<'_, Replica>| Replica {
        version: 0,
        is_deaf: cx.id() == NodeId(2),
        payload,
    };
    let definitions = format!(
        r#"VARIABLES version, msgs
           Init == version = [i \in Node |-> 0] /\ msgs = {{}}
           Write(i) == /\ version' = [version EXCEPT ![i] = @ + 1]
                       /\ msgs' = msgs \cup {{[type |-> "Store", version |-> version[i] + 1]}}
           Learn(i) == \E m \in msgs :
             m.version > version[i] /\ version' = [version EXCEPT ![i] = m.version] /\ UNCHANGED msgs
           Last == CHOOSE i \in Node : TLC!ToString(i) = "n3"
           Next == (\E i \in Node : Write(i)) \/ (\E i \in {learners} : Learn(i))"#
    );

    Simulation::new("gossip", start)
        .spec(spec(&format!("TLC == INSTANCE TLC\n{definitions}")))
        .message_variable("msgs")
        .disable(&[ChoiceKind::Crash])
}

#[test]
fn a_node_may_ignore_only_the_messages_that_it_has_no_action_for() {
    check(gossip("Node", 0), "`conformance/handled/Store/n3`\n");
    check(gossip(r"Node \ {Last}", 0), "pass");
}

#[test]
fn a_message_that_is_too_long_to_match_names_the_limit() {
    check(gossip("Node", 100_000), "longer than 64 KiB");
}
