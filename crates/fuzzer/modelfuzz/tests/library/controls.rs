//! A register on n1, to which the other nodes forward their calls. Each slip keeps bugs from reaching the checks, and a
//! negative control must notice it.

use std::cell::Cell;
use std::rc::Rc;

use modelfuzz::{
    AdapterError, ApiSpec, ChoiceKind, Cluster, Context, Links, Node, NodeId, Operation,
    Persistent, Request, Simulation, TestError, Value,
};

const N1: NodeId = NodeId(0);

#[derive(Clone, Copy, PartialEq)]
enum Slip {
    None,
    DiscardsMessages,
    /// The value also lives in a variable of the test, which no crash clears.
    CachesOutside,
    NeverUsesDisk,
}

struct Replica {
    slip: Slip,
    value: Rc<Cell<Option<u64>>>,
    /// The calls that it has taken from clients, minus those that it has served.
    open: i64,
}

impl Replica {
    fn serve(&mut self, (call, written): (u64, Option<u64>), cx: &mut Context<'_, Self>) {
        self.open -= 1;
        let Some(value) = written else {
            return cx.succeed(call, self.value.get().map_or(Value::NIL, Value::from));
        };

        self.value.set(written);
        if self.slip != Slip::NeverUsesDisk {
            cx.disk().write(value);
            cx.disk().sync();
        }
        cx.succeed(call, ());
    }
}

impl Persistent for Replica {
    type Durable = Option<u64>;
}

impl Node for Replica {
    type Message = (u64, Option<u64>);
    const LINKS: Links = Links::Ordered;

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let call = (request.number(), request.argument("value").ok());
        self.open += 1;
        if cx.id() == N1 {
            self.serve(call, cx);
        } else {
            cx.send(N1, call);
        }
        Ok(())
    }

    fn receive(&mut self, _: NodeId, call: Self::Message, cx: &mut Context<'_, Self>) {
        if self.slip != Slip::DiscardsMessages {
            self.serve(call, cx);
        }
    }
}

fn register(slip: Slip, api: ApiSpec) -> Simulation<Replica> {
    let outside = Rc::new(Cell::new(None));
    let start = move |cx: &mut Context<'_, Replica>| {
        if !cx.is_restarting() {
            outside.set(None);
        }
        let value = match slip {
            Slip::CachesOutside | Slip::NeverUsesDisk => Rc::clone(&outside),
            _ => Rc::new(Cell::new(*cx.disk().contents())),
        };
        Replica {
            slip,
            value,
            open: 0,
        }
    };

    Simulation::new("register", start)
        .operation(Operation::write())
        .operation(Operation::read())
        .api(api)
        .stable_calls(&[])
        .max_choices(40)
}

fn with_slip(slip: Slip) -> Simulation<Replica> {
    register(slip, ApiSpec::built_in("Register"))
}

/// Returns the number of executions, or the first line of the verdict "unknown".
fn verdict<N>(simulation: &Simulation<N>, runs: u64) -> Result<u64, String> {
    let directory = tempfile::tempdir().expect("there is space");
    let test = modelfuzz::test(simulation).failures(directory.path());
    match test.runs(runs).try_run() {
        Ok(summary) => Ok(summary.executions),
        Err(TestError::Unknown(text)) => Err(text.lines().take(1).collect()),
        Err(other) => panic!("{other}"),
    }
}

fn unchecked(name: &str) -> Result<u64, String> {
    Err(format!("unknown: this setup does not check `{name}`"))
}

#[test]
fn a_complete_setup_needs_no_further_schedules() {
    assert_eq!(verdict(&with_slip(Slip::None), 200), Ok(200));
}

#[test]
fn messages_must_matter() {
    let deaf = || with_slip(Slip::DiscardsMessages);
    assert_eq!(verdict(&deaf(), 60), unchecked("activity"));
    assert_eq!(
        verdict(&deaf().waive("activity", "Only n1 works."), 200),
        Ok(200)
    );
    assert_eq!(verdict(&deaf().nodes(1), 200), Ok(200));
}

#[test]
fn data_must_live_on_the_simulated_disk() {
    for slip in [Slip::CachesOutside, Slip::NeverUsesDisk] {
        assert_eq!(verdict(&with_slip(slip), 60), unchecked("control/wipe"));
        assert!(verdict(&with_slip(slip).disable(&[ChoiceKind::Crash]), 60).is_ok());
    }
}

#[test]
fn the_api_spec_must_reject_a_wrong_result() {
    let with_read = |read: &str| {
        let text = format!(
            "---- MODULE R ----\nCONSTANT Nil\nVARIABLES x, result\nInit == x = Nil /\\ result = Nil\nWrite(value) == x' = value\n{read} /\\ x' = x\n===="
        );
        register(Slip::None, ApiSpec::module("R.tla", &text))
    };

    assert!(verdict(&with_read("Read == result' = x"), 60).is_ok());
    for vacuous in ["Read == TRUE", "Read == result' = result'"] {
        assert_eq!(
            verdict(&with_read(vacuous), 60),
            unchecked("api/read/result")
        );
    }
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the node exits")]
fn a_node_may_refuse_to_start_without_its_data() {
    struct Strict;
    impl Persistent for Strict {
        type Durable = Option<u64>;
    }
    impl Node for Strict {
        type Message = ();
        fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
    }

    let refusals: [fn(); 3] = [
        || panic!("no data"),
        || std::process::abort(),
        || std::process::exit(1),
    ];
    for refuse in refusals {
        let start = move |cx: &mut Context<'_, Strict>| {
            if cx.is_restarting() && cx.disk().contents().is_none() {
                refuse();
            }
            cx.disk().write(1);
            cx.disk().sync();
            Strict
        };

        let simulation = Simulation::new("strict", start).nodes(1).max_choices(20);
        assert_eq!(verdict(&simulation, 40), Ok(40));
    }
}

#[test]
fn a_condition_after_healing_must_be_false_at_first() {
    let vacuous = with_slip(Slip::None).after_healing("runs", |it| it.running().next().is_some());
    let unknown = verdict(&vacuous, 300).unwrap_err();
    assert!(unknown.contains("`liveness/conditions`"), "{unknown}");

    let is_idle = |it: &Cluster<Replica>| it.running().map(|node| node.open).sum::<i64>() == 0;
    let real = with_slip(Slip::None).disable(&[
        ChoiceKind::Crash,
        ChoiceKind::Drop,
        ChoiceKind::Partition,
    ]);
    assert_eq!(
        verdict(&real.after_healing("all calls are served", is_idle), 300),
        Ok(300)
    );
}

#[test]
fn the_summary_says_if_no_crash_tests_the_disks() {
    let directory = tempfile::tempdir().expect("there is space");
    let summary = |simulation: Simulation<Replica>| {
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.runs(60).try_run().expect("it passes").to_string()
    };

    let note = "nothing tests what the nodes store";
    assert!(summary(with_slip(Slip::None).disable(&[ChoiceKind::Crash])).contains(note));
    assert!(!summary(with_slip(Slip::None)).contains(note));
}

#[test]
fn a_gap_is_found_however_few_schedules_each_job_gets() {
    let directory = tempfile::tempdir().expect("there is space");
    let simulation = with_slip(Slip::None).decisions(&["unused"]);
    let test = modelfuzz::test(&simulation).failures(directory.path());

    let error = test.runs(200).jobs(4).try_run().unwrap_err().to_string();
    assert!(error.contains("`decision/unused`"), "{error}");
}
