//! Tests for what an adapter can opt into: varying options, slow disks and decisions.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz::{
    AdapterError, Context, Event, Node, NodeId, Operation, Options, Persistent, Request,
    Simulation, TargetError, TargetOption,
};
use modelfuzz_core::Target;
use modelfuzz_engine::execution::{Execution, Observer};

#[derive(Clone, Copy, Default)]
struct Settings {
    compresses: bool,
    batch: u8,
    has_bug: bool,
}

/// A node that reports its settings and the circumstances of each write.
struct Writer(Settings);

impl Writer {
    fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> Writer {
        cx.emit(Event::new(format!("batch {}", settings.batch)));
        Writer(*settings)
    }
}

impl Persistent for Writer {
    type Durable = Option<u64>;
}

impl Node for Writer {
    type Message = ();

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let is_early = cx.disk().is_dirty();
        let is_merged = cx.decide("merge");
        cx.emit(Event::new(format!("early {is_early} merged {is_merged}")));

        let is_rare = self.0.compresses && self.0.batch == 16 && is_early && is_merged;
        assert!(!(self.0.has_bug && is_rare), "the rare situation");

        cx.disk().write(request.number());
        cx.succeed(request.number(), ());
        Ok(())
    }
}

fn settings(options: &Options, has_bug: bool) -> Result<Settings, TargetError> {
    let batch = options.extra_or("batch", "");
    let invalid = |_| TargetError::invalid_value("batch", batch, "a number");

    Ok(Settings {
        compresses: options.is_on("compress")?,
        batch: batch.parse().map_err(invalid)?,
        has_bug,
    })
}

fn writers(has_bug: bool, batches: &'static [&'static str]) -> Simulation<Writer> {
    Simulation::from_options(
        "writers",
        move |options| settings(options, has_bug),
        Writer::start,
    )
    .nodes(1)
    .options([
        TargetOption::varying("compress", &["off", "on"], "compress messages"),
        TargetOption::varying("batch", batches, "the entries in a message"),
    ])
    .operation(Operation::write())
    .stable_calls(&[])
}

const BATCHES: &[&str] = &["1", "4", "16"];

fn with_faults(has_bug: bool) -> Simulation<Writer> {
    writers(has_bug, BATCHES)
        .slow_disks()
        .decisions(&["skip", "merge"])
}

#[derive(Default)]
struct Names(Vec<String>);

impl Observer for Names {
    fn event(&mut self, event: &Event) {
        if !event.name.starts_with("observe") {
            self.0.push(event.name.to_string());
        }
    }
}

/// Runs a schedule whose choices are separated by semicolons. Returns the events or the failure.
fn run(execution: &mut Execution, schedule: &str) -> String {
    let text = schedule.replace("; ", "\n");
    let schedule = execution.text_format().parse(&text).unwrap();

    let mut names = Names::default();
    match execution.run(&schedule, &mut names) {
        Ok(()) => names.0.join(", "),
        Err(failure) => failure.reason,
    }
}

fn start(target: &dyn Target) -> Execution {
    Execution::new(target, &target.defaults()).unwrap()
}

#[test]
fn only_the_first_choice_configures_the_nodes() {
    let execution = &mut start(&with_faults(false));

    let restarts = "configure batch=16; crash n1 lose; restart n1";
    assert_eq!(run(execution, restarts), "batch 16, Crash, batch 16");
    assert_eq!(run(execution, ""), "batch 1");
    assert_eq!(run(execution, "heal; configure batch=4"), "batch 1");
}

#[test]
fn the_command_line_can_pin_an_option() {
    let target = with_faults(false);
    let mut options = target.defaults();
    options.extra.insert("batch".into(), "7".into());

    let execution = &mut Execution::new(&target, &options).unwrap();
    assert_eq!(run(execution, "configure batch=16"), "batch 7");
}

#[test]
fn a_value_that_the_adapter_rejects_is_a_setup_error() {
    let execution = &mut start(&writers(false, &["1", "many"]));
    let error = run(execution, "configure batch=many");
    assert!(
        error.starts_with("invalid value `many` for `--batch`"),
        "{error}"
    );
}

#[test]
fn a_slow_disk_lets_a_node_go_on_before_the_sync() {
    let execution = &mut start(&with_faults(false));
    let early = |text: String| text.matches("early true").count();

    assert_eq!(early(run(execution, "call n1 write x4")), 0);
    assert_eq!(
        early(run(
            execution,
            "call n1 write; slow-disk n1 2; call n1 write x4"
        )),
        2
    );
    assert_eq!(
        early(run(execution, "slow-disk n1 8; heal; call n1 write x4")),
        0
    );

    let crash = "slow-disk n1 8; crash n1 keep; restart n1; call n1 write x4";
    assert_eq!(early(run(execution, crash)), 0);

    let execution = &mut start(&writers(false, BATCHES).decisions(&["merge"]));
    assert_eq!(early(run(execution, "slow-disk n1 8; call n1 write x4")), 0);
}

#[test]
fn the_schedule_makes_decisions() {
    let execution = &mut start(&with_faults(false));
    let merged = |text: String| text.matches("merged true").count();

    assert_eq!(
        merged(run(execution, "decide n1 2 merge; call n1 write x4")),
        2
    );
    assert_eq!(
        merged(run(execution, "decide n1 2 skip; call n1 write x4")),
        0
    );
    assert_eq!(
        merged(run(execution, "decide n1 2 merge; heal; call n1 write")),
        0
    );

    let error = run(&mut start(&writers(false, BATCHES)), "call n1 write");
    assert!(error.contains("`merge`, which is not declared"), "{error}");
}

#[test]
fn a_test_finds_and_minimises_a_bug_that_needs_all_situations() {
    let directory = tempfile::tempdir().unwrap();
    let target = with_faults(true).max_choices(30);
    let result = modelfuzz::test(&target)
        .failures(directory.path())
        .try_run();

    let report = result.unwrap_err().to_string();
    for part in [
        "configure compress=on batch=16",
        "slow-disk n1",
        "decide n1",
        "rare situation",
    ] {
        assert!(report.contains(part), "{report}");
    }
}

/// A node that writes each call to its disk, and tells n2 once it is durable.
struct Journal;

impl Persistent for Journal {
    type Durable = Vec<u64>;
}

impl Node for Journal {
    type Message = u64;

    fn receive(&mut self, _: NodeId, call: u64, cx: &mut Context<'_, Self>) {
        cx.emit(Event::new(format!("heard {call}")));
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        cx.disk().write(request.number());
        cx.disk().write(0);
        cx.send_after_sync(NodeId(1), request.number());
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        let (durable, all) = (cx.disk().durable_writes(), cx.disk().writes());
        cx.emit(Event::new(format!("synced {durable} of {all}")));
    }
}

fn journals() -> Execution {
    let recover = |cx: &mut Context<'_, Journal>| {
        if cx.is_restarting() {
            let contents = format!("found {:?}", cx.disk().contents());
            cx.emit(Event::new(contents));
        }
        Journal
    };

    let simulation = Simulation::new("journal", recover)
        .nodes(2)
        .operation(Operation::write())
        .stable_calls(&[])
        .slow_disks();
    start(&simulation)
}

#[test]
fn a_slow_disk_completes_the_writes_of_one_step_at_a_time() {
    assert_eq!(
        run(&mut journals(), "slow-disk n1 3; call n1 write x4"),
        "synced 2 of 6, synced 4 of 6, synced 6 of 6"
    );
}

#[test]
fn a_crash_keeps_the_writes_that_a_delivered_message_has_waited_for() {
    let before = "slow-disk n1 3; call n1 write x3; deliver n1->n2 1";
    let after = "restart n1; deliver n1->n2 2";

    assert_eq!(
        run(
            &mut journals(),
            &format!("{before}; crash n1 lose; {after}")
        ),
        "synced 2 of 6, heard 1, Crash, found [1, 0]"
    );
    assert_eq!(
        run(
            &mut journals(),
            &format!("{before}; crash n1 keep; {after}")
        ),
        "synced 2 of 6, heard 1, Crash, found [1, 0, 2, 0, 3, 0]"
    );
}
