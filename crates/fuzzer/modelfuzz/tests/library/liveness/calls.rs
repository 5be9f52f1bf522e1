//! Calls in the stable phase, and the outages during which they must succeed.

use std::collections::BTreeSet;

use modelfuzz::{
    AdapterError, Context, Node, NodeId, Operation, Request, Simulation, SpecFiles, Value,
};

use super::{failure, setup_error, signature};

#[derive(Clone, Copy, PartialEq)]
enum Quirk {
    None,
    NeedsAllNodes,
    OnlyFirstServes,
    /// A node is ready after this number of ticks.
    StartsAfter(u32),
    /// Only `timeout` makes a node ready, although the node has ticks.
    NeedsTimeout,
    ThirdIgnoresReads,
    ThirdRefusesReads,
    ThirdRedirectsReads,
    AllRefuseReads,
}

/// A node that acknowledges a write once a majority has seen it.
struct Member {
    id: NodeId,
    quirk: Quirk,
    ticks: u32,
    has_timed_out: bool,
    write: Option<(u64, BTreeSet<NodeId>)>,
}

#[derive(Clone, Debug)]
enum Message {
    Ask(u64),
    Seen(u64),
}

impl Member {
    fn start(quirk: &Quirk, cx: &mut Context<'_, Self>) -> Member {
        Member {
            id: cx.id(),
            quirk: *quirk,
            ticks: 0,
            has_timed_out: false,
            write: None,
        }
    }

    fn is_ready(&self) -> bool {
        match self.quirk {
            Quirk::StartsAfter(ticks) => self.ticks >= ticks,
            Quirk::NeedsTimeout => self.has_timed_out,
            Quirk::OnlyFirstServes => self.id == NodeId(0),
            _ => true,
        }
    }

    fn is_third_with(&self, quirk: Quirk) -> bool {
        self.quirk == quirk && self.id == NodeId(2)
    }
}

impl Node for Member {
    type Message = Message;

    const HAS_TICKS: bool = true;

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match (message, &mut self.write) {
            (Message::Ask(call), _) => cx.send(from, Message::Seen(call)),
            (Message::Seen(call), Some((own, peers))) if call == *own => {
                peers.insert(from);
                if peers.len() == 2 || self.quirk != Quirk::NeedsAllNodes {
                    cx.succeed(call, ());
                }
            }
            (Message::Seen(_), _) => {}
        }
    }

    fn tick(&mut self, _: &mut Context<'_, Self>) {
        self.ticks += 1;
    }

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        self.has_timed_out = true;
    }

    fn accepts_call(&self, operation: &str) -> bool {
        self.is_ready() && !(operation == "read" && self.is_third_with(Quirk::ThirdRedirectsReads))
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let call = request.number();
        if request.name() == "write" {
            self.write = Some((call, BTreeSet::new()));
            for peer in cx.peers() {
                cx.send(peer, Message::Ask(call));
            }
        } else if self.quirk == Quirk::AllRefuseReads
            || self.is_third_with(Quirk::ThirdRefusesReads)
        {
            cx.fail(call, "not the leader");
        } else if !self.is_third_with(Quirk::ThirdIgnoresReads) {
            cx.succeed(call, ());
        }
        Ok(())
    }

    fn describe(_: &Message) -> Value {
        Value::NIL
    }
}

fn members(quirk: Quirk) -> Simulation<Member> {
    Simulation::new("members", move |cx| Member::start(&quirk, cx))
        .operation(Operation::write())
        .operation(Operation::read())
}

/// Adds a spec with these definitions and no actions.
fn with_spec(simulation: Simulation<Member>, definitions: &'static str) -> Simulation<Member> {
    let module = format!(
        "---- MODULE M ----\nCONSTANTS n1, n2, n3\nVARIABLE crashed\nInit == crashed = {{}}\n\
         Crash(i) == crashed' = crashed \\cup {{i}}\nNext == Crash(n1)\n{definitions}\n===="
    );
    let config = "INIT Init NEXT Next CONSTANTS n1 = n1 n2 = n2 n3 = n3";
    simulation.spec_from_options(move |_| {
        Ok(SpecFiles::new(
            [("M.tla", &*module)],
            "M.tla",
            ("M.cfg", config),
        ))
    })
}

const NO_WRITE: &str = "liveness: no call of write succeeds";

#[test]
fn a_majority_must_work_while_a_minority_is_down_or_cut_off() {
    for schedule in [
        "crash n3 lose",
        "crash n1 keep",
        "partition {n1}",
        "partition {n1, n2}",
    ] {
        let tolerant = |quirk| members(quirk).tolerates_minority();
        assert_eq!(
            signature(&tolerant(Quirk::None), schedule),
            "",
            "{schedule}"
        );
        assert_eq!(
            signature(&tolerant(Quirk::NeedsAllNodes), schedule),
            NO_WRITE
        );

        // Without `tolerates_minority`, all faults are healed first.
        assert_eq!(signature(&members(Quirk::NeedsAllNodes), schedule), "");
    }
}

#[test]
fn a_read_before_the_write_does_not_replace_the_read_after_it() {
    assert_eq!(signature(&members(Quirk::OnlyFirstServes), ""), "");
}

#[test]
fn an_outage_never_has_a_majority() {
    let target = members(Quirk::None).tolerates_minority();
    for schedule in [
        "crash n1 lose; crash n2 lose; crash n3 lose",
        "partition {n1}; crash n2 lose",
        "partition {n1}; crash n1 lose; crash n3 lose",
    ] {
        assert_eq!(signature(&target, schedule), "", "{schedule}");
    }

    assert_eq!(signature(&target.nodes(2), "partition {n1}"), "");
}

#[test]
fn the_report_has_the_outage_and_the_time() {
    let target = members(Quirk::NeedsAllNodes).tolerates_minority();
    let expected = "\
failure: liveness: no call of write succeeds
  after the schedule, n3 was down, and the other nodes ran for 800 ticks, but none of 28 calls to write succeeded
  the last call received no reply from n2
  help: if the operation need not succeed, list other operations in `stable_calls`
";
    assert_eq!(
        failure(&target, "crash n3 lose").unwrap().to_string(),
        expected
    );
}

#[test]
fn the_spec_says_which_outages_the_system_tolerates() {
    let target = with_spec(members(Quirk::NeedsAllNodes), "Tolerated == {{}, {n2}}");
    assert_eq!(signature(&target, "crash n2 lose"), NO_WRITE);
    assert_eq!(signature(&target.tolerates_minority(), "crash n3 lose"), "");

    // This system guarantees nothing once n1 has crashed.
    let definition = "Tolerated == IF n1 \\in crashed THEN {} ELSE {{}}";
    let target = with_spec(members(Quirk::AllRefuseReads), definition);
    assert_eq!(signature(&target, "crash n1 lose"), "");
    assert_eq!(
        signature(&target, "crash n2 lose"),
        "liveness: no call of read succeeds"
    );
}

#[test]
fn each_node_must_serve_or_refuse_a_call() {
    assert_eq!(signature(&members(Quirk::ThirdRefusesReads), ""), "");
    assert_eq!(signature(&members(Quirk::ThirdRedirectsReads), ""), "");

    let silent = failure(&members(Quirk::ThirdIgnoresReads), "").unwrap();
    assert_eq!(silent.signature.detail, "a node does not serve read");
    assert!(silent.reason.contains("but not on n3"), "{silent}");

    let refused = failure(&members(Quirk::AllRefuseReads), "").unwrap();
    assert!(
        refused.reason.contains("from n3: not the leader"),
        "{refused}"
    );

    let target = with_spec(
        members(Quirk::ThirdIgnoresReads),
        "ServingNodes == {n1, n2}",
    );
    assert_eq!(signature(&target, ""), "");

    let target = with_spec(members(Quirk::AllRefuseReads), "ServingNodes == {}");
    assert_eq!(signature(&target, ""), "");
}

#[test]
fn the_target_can_name_the_calls() {
    let target = |calls| members(Quirk::AllRefuseReads).stable_calls(calls);
    assert_eq!(signature(&target(&["write"]), ""), "");
    assert_eq!(signature(&target(&[]), ""), "");
    assert_ne!(signature(&target(&["read"]), ""), "");

    let error = setup_error(&target(&["red"]));
    assert!(
        error.contains("invalid value `red` in `stable_calls`"),
        "{error}"
    );
}

#[test]
fn a_slow_system_gets_four_times_its_rounds() {
    let target = |ticks| members(Quirk::StartsAfter(ticks)).stable_rounds(5);
    assert_eq!(signature(&target(20), ""), "");
    assert_eq!(
        signature(&target(21), ""),
        "liveness: no node accepts a call of write"
    );
}

#[test]
fn a_system_with_ticks_gets_no_timeouts() {
    assert_ne!(signature(&members(Quirk::NeedsTimeout), ""), "");
}
