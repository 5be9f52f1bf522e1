//! Tests a spec in the style of many public ones: its replicas are numbers in a variable, each action picks its own
//! replica, and a history variable keeps the requests fresh.

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Domain, Event, Node, NodeId, Operation, Request, Simulation,
    SpecFiles, Value,
};
use modelfuzz_core::Target;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::runner::Runner;
use modelfuzz_testkit::parse_schedule;
use serde::Serialize;

const SPEC: &str = r#"---- MODULE Copy ----
EXTENDS Naturals, Sequences, FiniteSets, TLC
VARIABLES replicas, log, issued, epoch, messages
Init == /\ replicas = 1..3 /\ log = [r \in 1..3 |-> <<>>] /\ epoch = [r \in 1..3 |-> 5]
        /\ issued = {} /\ messages = <<>>

Stores(v, at) == {[type |-> "Store", value |-> v, index |-> at, dest |-> d] : d \in {2, 3}}
Write == \E r \in replicas, v \in Values :
  /\ r = 1
  /\ v \notin issued
  /\ issued' = issued \cup {v}
  /\ log' = [log EXCEPT ![r] = Append(@, v)]
  /\ messages' = messages @@ [m \in Stores(v, Len(log[r]) + 1) |-> 1]
  /\ UNCHANGED <<replicas, epoch>>

Store == \E r \in replicas, m \in DOMAIN messages :
  /\ m.dest = r /\ messages[m] > 0 /\ epoch[r] > 0
  /\ m.index = Len(log[r]) + 1
  /\ log' = [log EXCEPT ![r] = Append(@, m.value)]
  /\ messages' = [messages EXCEPT ![m] = @ - 1]
  /\ UNCHANGED <<replicas, issued, epoch>>

Wipe == \E r \in replicas :
  /\ Cardinality(DOMAIN messages) > 1
  /\ log' = [log EXCEPT ![r] = <<>>] /\ epoch' = [epoch EXCEPT ![r] = @ + 1]
  /\ UNCHANGED <<replicas, issued, messages>>

Next == Write \/ Store \/ Wipe
===="#;

const NAMES: &str = "n1 == 1  n2 == 2  n3 == 3";

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    None,
    /// A backup stores a message that is not the next one.
    Gap,
    /// A backup stores 0.
    WrongValue,
    /// The primary writes 99 at each timeout.
    Invention,
    /// The same, with an event that names the action.
    NamedInvention,
}

#[derive(Serialize)]
struct Replica {
    log: Vec<u64>,
    #[serde(skip)]
    bug: Bug,
}

impl Replica {
    fn write(&mut self, value: u64, cx: &mut Context<'_, Self>) {
        self.log.push(value);
        for peer in cx.peers() {
            cx.send(peer, (self.log.len(), value));
        }
    }
}

impl Node for Replica {
    type Message = (usize, u64);

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        self.write(request.argument("value")?, cx);
        Ok(())
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.bug == Bug::NamedInvention {
            cx.emit(Event::new("Write"));
        }
        if [Bug::Invention, Bug::NamedInvention].contains(&self.bug) {
            self.write(99, cx);
        }
    }

    fn receive(&mut self, _: NodeId, (index, value): Self::Message, _: &mut Context<'_, Self>) {
        if index == self.log.len() + 1 || self.bug == Bug::Gap {
            self.log.push(if self.bug == Bug::WrongValue {
                0
            } else {
                value
            });
        }
    }

    fn state(&self) -> impl Serialize {
        self
    }

    fn spec_messages(_: NodeId, to: NodeId, &(index, value): &Self::Message) -> Vec<Value> {
        let (index, value) = (
            ("index", Value::uint(index as u64)),
            ("value", Value::uint(value)),
        );
        vec![Value::record([
            ("type", "Store".into()),
            index,
            value,
            ("dest", to.into()),
        ])]
    }
}

fn simulation(bug: Bug, definitions: &str) -> Simulation<Replica> {
    let spec = SPEC.replace(
        "Stores(v, at) ==",
        &format!("{definitions}\nStores(v, at) =="),
    );
    let config = ("Copy.cfg", "INIT Init NEXT Next");

    Simulation::new("copy", move |_| Replica {
        log: Vec::new(),
        bug,
    })
    .operation(Operation::write())
    .stable_calls(&[])
    .spec(SpecFiles::new([("Copy.tla", &*spec)], "Copy.tla", config))
    .message_variable("messages")
    .disable(&[ChoiceKind::Duplicate])
}

fn infinite(bug: Bug) -> Simulation<Replica> {
    simulation(bug, &format!("{NAMES}  Values == Nat"))
}

/// Returns the failure, the setup error or the undecided mismatch as text.
fn run<N>(simulation: &Simulation<N>, schedule: &str) -> Result<Option<Failure>, String> {
    let schedule = parse_schedule(simulation, schedule);
    let mut runner =
        Runner::new(simulation, &simulation.defaults()).map_err(|it| it.to_string())?;
    let failure = runner
        .run(&schedule, &mut ())
        .map_err(|it| it.to_string())?;
    runner
        .undecided()
        .map_or(Ok(failure), |it| Err(it.to_string()))
}

#[track_caller]
fn failure(simulation: &Simulation<Replica>, schedule: &str) -> Failure {
    run(simulation, schedule)
        .expect("the schedule gets a verdict")
        .expect("the schedule fails")
}

const ONE: &str = "call n1 write\ndeliver n1->n2 1";
const GAP: &str = "call n1 write\ncall n1 write\ndrop n1->n2 1\ndeliver n1->n2 1";

#[test]
fn an_action_that_plays_no_part_leaves_a_mismatch_decided() {
    assert_eq!(run(&infinite(Bug::None), GAP), Ok(None));

    let failure = failure(&infinite(Bug::Gap), GAP);
    assert_eq!(
        failure.signature.detail,
        "Store needs m.index = Len(log[r]) + 1"
    );
    assert!(!failure.to_string().contains("Write"), "{failure}");

    let guard = failure.facts.unwrap().guard.unwrap();
    assert_eq!(guard.place, "Copy.tla:19:6");
}

#[test]
fn a_wrong_result_names_the_input_its_handler_and_what_no_node_reports() {
    let failure = failure(&infinite(Bug::WrongValue), ONE);
    assert_eq!(
        failure.signature.detail,
        "log differs from the spec after Store, which Store handles"
    );
    assert!(failure.reason.contains("epoch[n2] = 5"), "{failure}");
    assert!(!failure.reason.contains("replicas ="), "{failure}");
}

#[test]
fn a_counter_of_requests_is_no_outbox() {
    let counted = format!("{NAMES}  Values == {{Cardinality(issued) + 1001}}");
    let failure = failure(&simulation(Bug::WrongValue, &counted), ONE);
    assert!(!failure.reason.contains("sends"), "{failure}");
}

#[test]
fn a_request_action_needs_a_call() {
    let declared = |bug| infinite(bug).request_action("write", "Write");
    assert_eq!(run(&declared(Bug::Invention), ONE), Ok(None));
    assert_eq!(run(&infinite(Bug::Invention), "timeout n1"), Ok(None));

    let text = failure(&declared(Bug::Invention), "timeout n1").to_string();
    assert!(text.contains("event: n1 handled a timeout"), "{text}");
    assert!(text.contains("it is the request action of write"), "{text}");
}

#[test]
fn an_event_is_no_substitute_for_a_call() {
    let simulation = || infinite(Bug::NamedInvention);
    assert_eq!(run(&simulation(), "timeout n1"), Ok(None));

    let declared = simulation().request_action("write", "Write");
    assert!(run(&declared, "timeout n1").unwrap().is_some());
}

/// Takes a request without showing it, and counts it at the next timeout.
#[derive(Default, Serialize)]
struct Batcher {
    done: u64,
    #[serde(skip)]
    pending: u64,
}

impl Node for Batcher {
    type Message = ();

    fn call(&mut self, _: Request, _: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        self.pending += 1;
        Ok(())
    }

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        self.done += std::mem::take(&mut self.pending);
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn state(&self) -> impl Serialize {
        self
    }
}

#[test]
fn a_request_may_have_no_visible_effect() {
    let spec = r"---- MODULE Batch ----
        EXTENDS Naturals
        VARIABLES done, pending
        n1 == 1  n2 == 2  n3 == 3
        Init == done = [i \in 1..3 |-> 0] /\ pending = done
        Write(i) == pending' = [pending EXCEPT ![i] = @ + 1] /\ UNCHANGED done
        Flush(i) == done' = [done EXCEPT ![i] = @ + pending[i]] /\ pending' = [pending EXCEPT ![i] = 0]
        Next == \E i \in 1..3 : Write(i) \/ Flush(i)
        ====";
    let config = ("Batch.cfg", "INIT Init NEXT Next");
    let simulation = Simulation::new("batch", |_| Batcher::default())
        .operation(Operation::write())
        .stable_calls(&[])
        .spec(SpecFiles::new([("Batch.tla", spec)], "Batch.tla", config))
        .request_action("write", "Write");

    let schedule = "call n1 write\ncall n1 write\ntimeout n1";
    assert_eq!(run(&simulation, schedule), Ok(None));
}

/// Keeps a set of numbers.
#[derive(Default)]
struct Bag {
    elements: Vec<u64>,
    /// What it adds to each argument, by mistake.
    offset: u64,
}

impl Node for Bag {
    type Message = ();

    fn call(&mut self, request: Request, _: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let (name, _) = &request.arguments[0];
        self.elements
            .push(request.argument::<u64>(name)? + self.offset);
        Ok(())
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn state(&self) -> impl Serialize {
        Value::record([("set", Value::from_serde(&self.elements))])
    }
}

/// Calls `add` with 1 on `n2`. Nodes, clients and elements are all small numbers.
fn add(next: &str, argument: &'static str, offset: u64) -> Result<Option<Failure>, String> {
    let spec = format!(
        r"---- MODULE Set ----
        EXTENDS Naturals
        VARIABLES set
        {NAMES}  Small == {{1, 2, 3}}
        Init == set = [r \in Small |-> {{}}]
        With(r, e) == [set EXCEPT ![r] = @ \cup {{e}}]
        {next}
        ===="
    );
    let config = ("Set.cfg", "INIT Init NEXT Next");
    let bag = move |_: &mut Context<'_, Bag>| Bag {
        offset,
        ..Bag::default()
    };

    let simulation = Simulation::new("set", bag)
        .operation(Operation::new("add").with(argument, Domain::one_of([1, 2, 3])))
        .stable_calls(&[])
        .spec(SpecFiles::new([("Set.tla", &*spec)], "Set.tla", config))
        .request_action("add", "Add");
    run(&simulation, &format!("call n2 add {argument}=1"))
}

const WITH_CLIENT: &str = r"Add == \E c \in {1, 2}, r \in Small, d \in Small : c = 2 /\ set' = With(r, d)
    Next == Add";

#[test]
fn a_small_set_takes_the_argument_of_the_call() {
    let parameter =
        r"Add(d, r) == set' = With(r, d)  Next == \E r \in Small : \E a \in Small : Add(a, r)";
    let inner = r"Add == \E r, d \in Small : set' = With(r, d)  Next == Add";

    let fresh = r"Add == \E r \in Small : \E d \in Small \ set[r] : set' = With(r, d)  Next == Add";
    let fixed_node = r"Add == \E d \in Small : LET r == CHOOSE r \in Small : set[r] = {} /\ r = 2 IN set' = With(r, d)
        Next == Add";

    for (next, argument) in [
        (fresh, "element"),
        (fixed_node, "element"),
        (parameter, "d"),
        (parameter, "element"),
        (inner, "element"),
        (WITH_CLIENT, "d"),
    ] {
        assert_eq!(add(next, argument, 0), Ok(None), "{next}");

        let failure = add(next, argument, 1).unwrap().expect(next);
        assert!(failure.reason.contains("only the code has 2"), "{failure}");
    }
}

#[test]
fn an_argument_outside_its_set_is_not_replaced() {
    let next = r"Add == \E r \in Small, d \in {2, 3} : set' = With(r, d)  Next == Add";
    assert!(add(next, "d", 1).unwrap().is_some());
}

#[test]
fn a_node_may_choose_a_value_that_the_call_lacks() {
    let next = r"Add == \E r \in Small, d \in Nat, own \in Nat : d = 1 /\ set' = With(r, own)
        Next == Add";
    assert_eq!(add(next, "d", 6), Ok(None));

    let error = add(next, "element", 6).unwrap_err();
    assert!(error.contains("the name that the action has"), "{error}");
}

#[test]
fn an_argument_that_fits_two_sets_needs_a_name() {
    let error = add(WITH_CLIENT, "element", 0).unwrap_err();
    assert!(error.contains("the name that the action has"), "{error}");
}

#[test]
fn a_request_action_must_name_an_operation_and_an_action() {
    let simulation = infinite(Bug::None).request_action("put", "Write");
    let error = simulation
        .profile(&simulation.defaults())
        .expect_err("the setup is wrong");
    assert!(
        error.to_string().contains("the operations are [\"write\"]"),
        "{error}"
    );

    let error = run(&infinite(Bug::None).request_action("write", "Put"), ONE).unwrap_err();
    assert!(error.contains("`Put` is not a disjunct"), "{error}");
}

#[test]
fn numbered_replicas_need_names() {
    let error = run(&simulation(Bug::None, "Values == Nat"), ONE).unwrap_err();
    assert!(
        error.contains("define `n1 == 1`, `n2 == 2`, `n3 == 3`"),
        "{error}"
    );
}

#[test]
fn an_action_that_would_explain_a_restart_is_suggested() {
    let schedule = format!("{ONE}\ncrash n2 lose\nrestart n2");
    let text = failure(&infinite(Bug::None), &schedule).to_string();
    let help = "call `.fault_action(FaultAction::Restart, \"Wipe\")`";
    assert!(text.contains(help), "{text}");

    let declared = infinite(Bug::None).fault_action(modelfuzz::FaultAction::Restart, "Wipe");
    assert_eq!(run(&declared, &schedule), Ok(None));
}
