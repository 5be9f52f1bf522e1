//! Checks one small program against specs from which it differs in various ways.

use modelfuzz::{
    AdapterError, ChoiceKind, Context, FaultAction, Node, NodeId, Operation, Persistent, Request,
    Simulation, SpecFiles, Summary, TestError, Value,
};

#[derive(Clone, Copy, Default, PartialEq)]
enum Quirk {
    #[default]
    None,
    SkipsLastNode,
    /// It broadcasts only once its write is on disk.
    WaitsForDisk,
    WaitsAndSkipsLastNode,
    OnlyFirstNodeCounts,
    /// A follower adds one to what it hears.
    OnlyFirstNodeCountsAndOthersExaggerate,
    ForgetsAtThree,
    /// Only the first node counts, and only once.
    CountsOnce {
        skips_last_node: bool,
    },
}

/// Counts its timeouts, broadcasts the count, and adopts higher ones.
struct Peer {
    count: u64,
    quirk: Quirk,
    unsent: Vec<u64>,
}

impl Peer {
    fn start(quirk: &Quirk, _: &mut Context<'_, Self>) -> Self {
        Peer {
            count: 0,
            quirk: *quirk,
            unsent: Vec::new(),
        }
    }
}

impl Persistent for Peer {
    type Durable = Vec<u64>;
}

impl Node for Peer {
    type Message = u64;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        match self.quirk {
            Quirk::OnlyFirstNodeCounts | Quirk::OnlyFirstNodeCountsAndOthersExaggerate
                if cx.id() != NodeId(0) =>
            {
                return;
            }
            Quirk::CountsOnce { .. } if cx.id() != NodeId(0) || self.count > 0 => return,
            Quirk::ForgetsAtThree if self.count == 3 => self.count = 0,
            _ => {}
        }

        self.count += 1;
        self.unsent.push(self.count);
        if matches!(
            self.quirk,
            Quirk::WaitsForDisk | Quirk::WaitsAndSkipsLastNode
        ) {
            cx.disk().write(self.count);
        } else {
            self.synced(cx);
        }
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        let skips = matches!(
            self.quirk,
            Quirk::SkipsLastNode
                | Quirk::WaitsAndSkipsLastNode
                | Quirk::CountsOnce {
                    skips_last_node: true
                }
        );
        for count in self.unsent.drain(..) {
            for peer in cx.peers().filter(|peer| !skips || *peer != NodeId(2)) {
                cx.send(peer, count);
            }
        }
    }

    fn receive(&mut self, _: NodeId, count: u64, _: &mut Context<'_, Self>) {
        let excess = u64::from(self.quirk == Quirk::OnlyFirstNodeCountsAndOthersExaggerate);
        self.count = self.count.max(count + excess);
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("count", self.count.into())])
    }

    fn spec_messages(from: NodeId, to: NodeId, count: &u64) -> Vec<Value> {
        vec![Value::record([
            ("from", from.into()),
            ("to", to.into()),
            ("n", (*count).into()),
        ])]
    }
}

/// Counts its calls.
struct Clerk(u64);

impl Node for Clerk {
    type Message = ();

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        self.0 += 1;
        cx.succeed(request.number(), 777_u64);
        Ok(())
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("count", self.0.into())])
    }
}

const GOSSIP: &str = include_str!("specs/Gossip.tla");
const LOOP: &str = include_str!("specs/Loop.tla");
const THREE: &str = "Node = {n1, n2, n3}";

fn with_crashes(quirk: Quirk, module: &str, constants: &str) -> Simulation<Peer> {
    let name = module
        .split_whitespace()
        .nth(2)
        .expect("a module has a name")
        .to_owned()
        + ".tla";
    let config = format!("INIT Init NEXT Next CONSTANTS {constants}");
    let files = SpecFiles::new([(&*name, module)], &name, ("Peer.cfg", &config));

    Simulation::new("peer", move |cx| Peer::start(&quirk, cx))
        .spec(files)
        .max_choices(30)
        .disable(&[ChoiceKind::Duplicate, ChoiceKind::Drop])
}

fn simulation(quirk: Quirk, module: &str, constants: &str) -> Simulation<Peer> {
    with_crashes(quirk, module, constants).disable(&[ChoiceKind::Crash])
}

pub(super) fn search<N: Node + 'static>(simulation: &Simulation<N>) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().expect("a temporary directory");
    modelfuzz::test(simulation)
        .failures(directory.path())
        .runs(30)
        .try_run()
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in\n{text}");
    }
}

#[track_caller]
pub(super) fn assert_fails<N: Node + 'static>(simulation: &Simulation<N>, parts: &[&str]) {
    match search(simulation) {
        Err(TestError::Failure { explanation, .. }) => assert_has(&explanation, parts),
        other => panic!("expected a failure, found {other:?}"),
    }
}

#[track_caller]
pub(super) fn assert_unknown<N: Node + 'static>(simulation: &Simulation<N>, parts: &[&str]) {
    match search(simulation) {
        Err(TestError::Unknown(text)) => assert_has(&text, parts),
        other => panic!("expected the verdict unknown, found {other:?}"),
    }
}

#[test]
fn an_omitted_message_is_a_difference_that_can_be_accepted() {
    let gossip = |quirk| simulation(quirk, GOSSIP, THREE).message_variable("net");
    let omission = "the code omits the message that Bump sends";

    search(&gossip(Quirk::None)).unwrap();
    assert_fails(
        &gossip(Quirk::SkipsLastNode),
        &[omission, "to |-> n3]", "length 1:"],
    );

    let summary =
        search(&gossip(Quirk::SkipsLastNode).known_failure(omission, "n3 polls")).unwrap();
    assert_has(&summary.to_string(), &["was tolerated in"]);
}

#[test]
fn a_node_may_wait_for_its_disk_before_it_sends() {
    let gossip = |quirk| {
        simulation(quirk, GOSSIP, THREE)
            .message_variable("net")
            .slow_disks()
    };

    search(&gossip(Quirk::WaitsForDisk)).unwrap();
    assert_fails(&gossip(Quirk::WaitsAndSkipsLastNode), &["the code omits"]);
}

#[test]
fn five_nodes_may_share_an_outbox() {
    let outbox = simulation(
        Quirk::None,
        include_str!("specs/Outbox.tla"),
        "Node = {n1, n2, n3, n4, n5}",
    );
    let summary = search(&outbox.nodes(5).message_variable("net")).unwrap();
    assert_eq!(summary.to_string(), "fault actions: none");
}

#[test]
fn a_pluscal_mismatch_names_its_branch_and_the_bound() {
    let bounded = simulation(Quirk::None, LOOP, "Node = {n1, n2, n3} MaxCount = 2");
    assert_fails(
        &bounded.message_variable("net"),
        &[
            "the nearest action is loop:1",
            "count[i] < MaxCount",
            "MaxCount = 2 looks like a bound",
        ],
    );
}

#[test]
fn a_bound_on_a_chosen_value_is_named() {
    let spec = GOSSIP
        .replace(
            "CONSTANT Node",
            "CONSTANT Node, MaxCount  Counts == 1..MaxCount",
        )
        .replace(
            "count' = [count EXCEPT ![i] = @ + 1]",
            r"\E n \in Counts : count' = [count EXCEPT ![i] = n]",
        );
    let bounded = simulation(Quirk::None, &spec, "Node = {n1, n2, n3} MaxCount = 2");
    assert_fails(
        &bounded.message_variable("net"),
        &["MaxCount = 2 looks like a bound"],
    );
}

#[test]
fn the_program_counter_needs_no_report_and_raises_no_doubt() {
    let open = LOOP.replace(
        "count' = [count EXCEPT ![self] = @ + 1]",
        r"\E n \in Nat : n = count[self] + 1 /\ count' = [count EXCEPT ![self] = n]",
    );
    let pluscal = |quirk| {
        simulation(quirk, &open, "Node = {n1, n2, n3} MaxCount = 9999").message_variable("net")
    };

    let summary = search(&pluscal(Quirk::None).require(&["loop"])).unwrap();
    assert_eq!(summary.to_string(), "fault actions: none");
    assert_fails(&pluscal(Quirk::ForgetsAtThree), &["the code has 1"]);
}

#[test]
fn an_undecided_schedule_is_kept_apart_from_stored_failures() {
    let simulation = simulation(
        Quirk::OnlyFirstNodeCounts,
        include_str!("specs/Remote.tla"),
        "Node = {n1, n2, n3} Source = n1",
    )
    .waive("handler/spec_messages", "The spec has no messages.");
    let directory = tempfile::tempdir().expect("a temporary directory");

    // The second run neither replays the schedule of the first nor keeps it.
    for seed in [0, 1] {
        let test = modelfuzz::test(&simulation).failures(directory.path());
        let result = test.runs(30).seed(seed).try_run();
        let text = result.expect_err("no verdict").to_string();

        let [_gitignore, schedule] = &crate::files(directory.path().join("reports"))[..] else {
            panic!("expected one schedule: {text}");
        };
        let line = format!("schedule: {} (not a regression test", schedule.display());
        assert_has(&text, &[".undecided.txt", &line]);

        // The search has shortened it: the source counts twice, and a follower hears of the first time.
        let file = std::fs::read_to_string(schedule).expect("the schedule is readable");
        assert_eq!(
            file.lines().filter(|it| !it.starts_with('#')).count(),
            3,
            "{file}"
        );
        assert_eq!(crate::files(&directory).len(), 0);
    }
}

#[test]
fn a_bug_that_is_undecided_in_long_schedules_fails_in_a_short_one() {
    // Each increment appends a digit to a hidden number, so a long schedule leaves too many possibilities.
    let spec = r"---- MODULE Digits ----
EXTENDS Naturals
CONSTANT Node
VARIABLES count, secret
Init == count = [i \in Node |-> 0] /\ secret = 0
Bump(i) == count' = [count EXCEPT ![i] = @ + 1] /\ \E k \in 0..2 : secret' = (3 * secret + k) % 100000
Wrap(i) == secret = 100000 /\ count' = [count EXCEPT ![i] = 1] /\ UNCHANGED secret
Next == \E i \in Node : Bump(i) \/ Wrap(i)
====";
    let simulation = simulation(Quirk::ForgetsAtThree, spec, THREE)
        .disable(&[ChoiceKind::Deliver])
        .waive("handler/spec_messages", "The spec has no messages.");

    // With a budget of one run, only the shortened schedules can fail on a later one.
    let is_found_by_shortening = |seed| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let test = modelfuzz::test(&simulation).failures(directory.path());
        let result = test.runs(1).seed(seed).try_run();
        matches!(result, Err(TestError::Failure { explanation, .. })
            if !explanation.contains("on run 1,") && explanation.contains("to length 4:"))
    };
    assert!((0..10).any(is_found_by_shortening));
}

#[test]
fn a_spec_that_reads_remote_state_is_not_blamed_on_the_code() {
    let remote = |quirk| {
        simulation(
            quirk,
            include_str!("specs/Remote.tla"),
            "Node = {n1, n2, n3} Source = n1",
        )
        .waive("handler/spec_messages", "The spec has no messages.")
    };

    assert_unknown(
        &remote(Quirk::OnlyFirstNodeCounts),
        &[
            "Copy reads another node's count",
            "undecided in ",
            "schedule: ",
        ],
    );
    assert_fails(
        &remote(Quirk::OnlyFirstNodeCountsAndOthersExaggerate),
        &["the code has 2"],
    );
}

#[test]
fn the_summary_says_what_is_not_compared() {
    let module = ("Tickets.tla", include_str!("specs/Tickets.tla"));
    let config = ("Tickets.cfg", "INIT Init NEXT Next CONSTANTS Node = {n1}");
    let tickets = Simulation::new("clerk", |_| Clerk(0))
        .spec(SpecFiles::new([module], module.0, config))
        .max_choices(30)
        .disable(&[ChoiceKind::Crash]);
    let summary = search(&tickets.nodes(1).operation(Operation::write())).unwrap();

    assert_has(
        &summary.to_string(),
        &[
            "variables that no node reports: reply",
            "the results of calls are not compared",
        ],
    );
}

#[track_caller]
fn assert_undeclared(simulation: &Simulation<Peer>, action: &str) {
    match search(simulation) {
        Err(TestError::Setup(text)) => {
            assert_has(&text, &[&format!("conformance/fault-action/{action}")])
        }
        other => panic!("expected a setup error, found {other:?}"),
    }
}

#[test]
fn renaming_the_restart_action_cannot_hide_a_bug() {
    for name in ["Recover", "RestartFollower", "Wipe"] {
        let restart = format!(
            r"{name}(i) == count' = [count EXCEPT ![i] = 0] /\ UNCHANGED net
              Next == (\E i \in Node : {name}(i)) \/"
        );
        let spec = GOSSIP.replace("Next ==", &restart);
        let gossip = |quirk| with_crashes(quirk, &spec, THREE).message_variable("net");
        let declared = |quirk| gossip(quirk).fault_action(FaultAction::Restart, name);

        assert_undeclared(&gossip(Quirk::ForgetsAtThree), name);
        assert_fails(&declared(Quirk::ForgetsAtThree), &["the code has 1"]);
        assert_eq!(
            search(&declared(Quirk::None)).unwrap().to_string(),
            format!("fault actions: {name}")
        );
    }

    let misspelled =
        simulation(Quirk::None, GOSSIP, THREE).fault_action(FaultAction::Crash, "Bmup");
    assert_has(
        &search(&misspelled).unwrap_err().to_string(),
        &["`Bmup` is not a disjunct"],
    );
}

#[test]
fn a_message_that_stays_in_the_outbox_prevents_a_pass() {
    let spec = r"---- MODULE Staged ----
EXTENDS Naturals
CONSTANT Node
VARIABLES count, out, net
Init == count = [i \in Node |-> 0] /\ out = {} /\ net = {}
Bump(i) == /\ count' = [count EXCEPT ![i] = @ + 1] /\ UNCHANGED net
           /\ out' = out \cup {[from |-> i, to |-> j, n |-> count[i] + 1] : j \in Node \ {i}}
Send(i) == \E m \in out : m.from = i /\ net' = net \cup {m} /\ out' = out \ {m} /\ UNCHANGED count
Hear(m) == m.n > count[m.to] /\ count' = [count EXCEPT ![m.to] = m.n] /\ UNCHANGED <<out, net>>
Next == (\E i \in Node : Bump(i) \/ Send(i)) \/ \E m \in net : Hear(m)
====";
    for owner in ["m.from = i", "m.to = i"] {
        let spec = spec.replace("m.from = i", owner);
        let staged = |quirk| simulation(quirk, &spec, THREE).message_variable("net");

        search(&staged(Quirk::WaitsForDisk)).unwrap();
        assert_unknown(
            &staged(Quirk::SkipsLastNode),
            &["conformance/unsent/message/n3"],
        );
    }
}

#[test]
fn a_process_that_stops_before_it_has_sent_everything_prevents_a_pass() {
    let spec = r#"---- MODULE Labels ----
EXTENDS Naturals
CONSTANT Node
\* BEGIN TRANSLATION
VARIABLES count, net, pc, todo
ProcSet == Node
Init == count = [i \in Node |-> 0] /\ net = {} /\ todo = {} /\ pc = [i \in ProcSet |-> "loop"]
Go(i, old, new) == pc[i] = old /\ pc' = [pc EXCEPT ![i] = new]
loop(self) == \/ /\ Go(self, "loop", "tell") /\ count' = [count EXCEPT ![self] = @ + 1]
                 /\ todo' = Node \ {self} /\ UNCHANGED net
              \/ \E m \in net : /\ Go(self, "loop", "loop") /\ m.to = self
                                /\ count' = [count EXCEPT ![self] = m.n] /\ UNCHANGED <<net, todo>>
tell(self) == \E j \in todo : /\ Go(self, "tell", "again") /\ todo' = todo \ {j} /\ UNCHANGED count
                              /\ net' = net \cup {[from |-> self, to |-> j, n |-> count[self]]}
again(self) == Go(self, "again", IF todo = {} THEN "loop" ELSE "tell") /\ UNCHANGED <<count, net, todo>>
Next == \E self \in Node : loop(self) \/ tell(self) \/ again(self)
===="#;
    let once = |skips_last_node| {
        simulation(Quirk::CountsOnce { skips_last_node }, spec, THREE).message_variable("net")
    };

    search(&once(false)).unwrap();
    assert_unknown(&once(true), &["conformance/unsent/message/n3"]);
}

#[test]
fn a_message_without_a_receiver_must_be_sent_unless_it_is_declared() {
    let spec = GOSSIP
        .replace(
            r"net \cup",
            r#"net \cup {[type |-> "Notice", n |-> 0]} \cup"#,
        )
        .replace("Hear(m) ==", r"Hear(m) == m.n > 0 /\");

    let gossip = simulation(Quirk::None, &spec, THREE).message_variable("net");
    assert_fails(
        &gossip,
        &[
            "the code omits the Notice",
            r#"call `.unsent_messages(&["Notice"])`"#,
        ],
    );

    let summary = search(&gossip.unsent_messages(&["Notice"])).unwrap();
    assert!(
        summary.to_string().contains("unsent messages: Notice"),
        "{summary}"
    );
}

#[test]
fn nesting_the_restart_action_cannot_hide_a_bug() {
    let nested_in = |name: &str| {
        let relation = format!(
            r"Restart(i) == count' = [count EXCEPT ![i] = 0] /\ UNCHANGED net
              {name} == Node # {{}} /\ \E i \in Node : Restart(i) \/ Bump(i)
              Next == {name} \/"
        );
        simulation(
            Quirk::ForgetsAtThree,
            &GOSSIP.replace("Next ==", &relation),
            THREE,
        )
        .message_variable("net")
    };

    assert_fails(&nested_in("OriginalNext"), &["the code has 1"]);
    assert_undeclared(&nested_in("Step"), "Step");
}

#[test]
fn an_accepted_difference_need_not_be_decided() {
    let spec = r"---- MODULE Secret ----
EXTENDS Naturals
CONSTANT Node
VARIABLES count, key
Init == count = [i \in Node |-> 0] /\ key = 0
Bump(i) == count' = [count EXCEPT ![i] = @ + 1] /\ UNCHANGED key
Guess == \E n \in Nat : key' = n /\ UNCHANGED count
Wrap(i) == key = 777 /\ count' = [count EXCEPT ![i] = 1] /\ UNCHANGED key
Next == Guess \/ \E i \in Node : Bump(i) \/ Wrap(i)
====";
    let secret = || {
        simulation(Quirk::ForgetsAtThree, spec, "Node = {n1}")
            .nodes(1)
            .max_choices(8)
    };

    assert_unknown(&secret(), &["conformance/undecided/hidden-state"]);
    search(&secret().known_failure("Wrap needs", "it wraps")).unwrap();
}
