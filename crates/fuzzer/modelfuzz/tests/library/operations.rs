//! Calls to named operations in the simulated cluster: ordering, stored schedules and adapter
//! errors.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use std::fs;
use std::path::Path;
use std::rc::Rc;

use modelfuzz::{
    AdapterError, ApiSpec, Cluster, Context, Domain, Node, NodeId, Operation, Persistent, Request,
    Simulation, TestError,
};
use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_simulator::Restorable;
use tempfile::tempdir;

/// A per-node list. `push` returns its value's index once the value is durable. `drop` takes an
/// index, and panics on the second one. Only n3 accepts `watch`.
#[derive(Clone)]
struct List {
    id: NodeId,
    waiting: Option<u64>,
    watchers: Vec<u64>,
}

impl List {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        List {
            id: cx.id(),
            waiting: None,
            watchers: Vec::new(),
        }
    }
}

impl Persistent for List {
    type Durable = Vec<u64>;
}

impl Node for List {
    type Message = ();

    fn accepts_call(&self, operation: &str) -> bool {
        operation != "watch" || self.id == NodeId(2)
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        match request.name() {
            "push" => {
                let value: u64 = request.argument("value")?;
                cx.disk().write(value);
                self.waiting = Some(request.number());

                for watcher in &self.watchers {
                    cx.stream(*watcher, value);
                }
            }
            "drop" => assert_ne!(request.argument::<u64>("position")?, 2),
            "watch" => self.watchers.push(request.number()),
            "final_read" | "read" => cx.succeed(request.number(), Vec::<u64>::new()),
            "refuse" => cx.fail(request.number(), "refused"),
            "confuse" => cx.succeed(request.number() + 1000, ()),
            _ => return Err(request.unhandled()),
        }
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        let position = cx.disk().contents().len();
        cx.succeed(self.waiting.take().unwrap(), position);
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

impl Restorable for List {
    type Saved = List;

    fn save(&mut self) -> List {
        self.clone()
    }

    fn restore(saved: &List) -> List {
        saved.clone()
    }
}

fn list_operations() -> [Operation; 3] {
    [
        Operation::new("push").with("value", Domain::Fresh),
        Operation::new("drop").with("position", Domain::result("push", "")),
        Operation::new("watch"),
    ]
}

fn cluster() -> Cluster<List> {
    let operations = Operations::new(list_operations()).unwrap();
    let mut cluster = Cluster::new(3, Rc::new(List::start), Default::default())
        .unwrap()
        .with_operations(operations);
    cluster.reset(&mut Vec::new());
    cluster
}

/// Applies choices, and returns each one that took effect, followed by its events.
fn apply(cluster: &mut Cluster<List>, choices: &str) -> String {
    let format = TextFormat::from(Operations::new(list_operations()).unwrap());

    let mut text = String::new();
    for choice in format.parse(choices).unwrap().0 {
        let mut trace = Vec::new();
        if let Applied::Done(done) = cluster.apply(choice, &mut trace) {
            text += &format!("{}\n", format.show(done));
        }
        for event in trace {
            text += &format!("  {event}\n");
        }
    }
    text
}

#[test]
fn the_disk_is_synced_before_a_call_and_a_crash_leaves_no_outcome() {
    let choices = "call n1 watch
                   call 7 n3 push
                   call n3 drop position=@7  # The client has no result yet.
                   call n3 push
                   crash n3 keep
                   call n3 watch             # No other node accepts it.
                   call n3 drop position=@2";

    let expected = r#"call 1 n3 watch
  observe Called(call = 1, operation = "watch", node = n3)
call 7 n3 push
  observe Called(call = 7, operation = "push", node = n3, value = 7)
  observe Streamed(call = 1, item = 7)
call 2 n3 push
  observe Returned(call = 7, result = 1)
  observe Called(call = 2, operation = "push", node = n3, value = 2)
  observe Streamed(call = 1, item = 2)
crash n3 keep
  Crash(i = n3, kept = TRUE)
call 3 n1 drop position=@7
  observe Called(call = 3, operation = "drop", node = n1, position = 1)
"#;

    let mut cluster = cluster();
    for _ in 0..2 {
        assert_eq!(apply(&mut cluster, choices), expected);
        cluster.reset(&mut Vec::new());
    }
}

#[test]
fn a_snapshot_keeps_the_numbers_and_results_of_calls() {
    let mut cluster = cluster();
    apply(&mut cluster, "call n1 push\ntimeout n1");
    let snapshot = cluster.save();

    let tail = "call n1 drop position=@last\ncall n1 push\ntimeout n1";
    let first = apply(&mut cluster, tail);
    assert!(first.starts_with("call 2 n1 drop position=@1\n"), "{first}");

    cluster.restore(&snapshot);
    assert_eq!(apply(&mut cluster, tail), first);
}

fn simulation(operations: impl IntoIterator<Item = Operation>) -> Simulation<List> {
    let simulation = Simulation::new("list", List::start)
        .max_choices(40)
        .waive("activity", "The nodes are independent.");
    operations
        .into_iter()
        .fold(simulation, Simulation::operation)
}

fn error<N>(target: &Simulation<N>, directory: &Path) -> TestError {
    let test = modelfuzz::test(target).runs(100).failures(directory);
    test.try_run().unwrap_err()
}

#[test]
fn a_stored_schedule_names_its_calls_and_survives_a_new_operation() {
    let directory = tempdir().unwrap();
    let found = error(
        &simulation(list_operations()).waive("results", "Only the panic matters."),
        directory.path(),
    )
    .to_string();
    assert!(found.contains("its schedule to length 4:"), "{found}");

    let text = fs::read_to_string(&crate::files(&directory)[0]).unwrap();
    assert!(text.contains(" drop position=@"), "{text}");

    let more = [Operation::new("refuse")]
        .into_iter()
        .chain(list_operations());
    let stored = error(&simulation(more), directory.path()).to_string();
    assert!(
        stored.starts_with("a stored schedule for list fails"),
        "{stored}"
    );

    let fewer = simulation([Operation::new("refuse")]);
    let unknown = error(&fewer, directory.path()).to_string();
    assert!(
        unknown.contains("expected one of refuse, found `push`"),
        "{unknown}"
    );
}

#[test]
fn an_api_spec_without_operations_has_the_verdict_unknown() {
    let simulation = simulation([])
        .nodes(1)
        .waive("handler/call", "There are no operations.")
        .api(ApiSpec::built_in("KeyValue"));

    let error = modelfuzz::test(&simulation).runs(10).try_run().unwrap_err();
    let text = error.to_string();
    assert!(text.contains("`api/read-after-write`"), "{text}");
}

#[test]
fn a_run_without_a_required_call_has_the_verdict_unknown() {
    let directory = tempdir().unwrap();
    let with = |name| {
        simulation([Operation::new(name)])
            .api(ApiSpec::built_in("EventualSet"))
            .waive("api/read-after-write", "The nodes store nothing.")
    };

    let text = error(&with("read"), directory.path()).to_string();
    assert!(text.contains("`api/FinalRead`"), "{text}");

    modelfuzz::test(&with("final_read"))
        .runs(10)
        .try_run()
        .unwrap();
}

#[test]
fn the_summary_says_if_the_keys_were_checked_separately() {
    for keys in [1, 2] {
        let read = Operation::new("read").with("key", Domain::keys(keys));
        let simulation = simulation([read])
            .api(ApiSpec::built_in("Log"))
            .waive("api/read-after-write", "The nodes store nothing.");

        let summary = modelfuzz::test(&simulation).runs(10).try_run().unwrap();
        assert_eq!(
            summary
                .to_string()
                .contains("values of `key` were checked separately"),
            keys > 1
        );
    }
}

#[test]
fn adapter_errors_are_not_failures() {
    let with = |name| simulation([Operation::new(name)]);
    check_mistake(&with("push"), "reads the argument `value` of `push`, but");
    check_mistake(&with("pop"), "declares the operation `pop`, but");
    check_mistake(&with("confuse"), "no client has made call 1001");
    check_mistake(&with("a b"), "`a b` is not a valid name");
}

#[track_caller]
fn check_mistake<N>(simulation: &Simulation<N>, expected: &str) {
    let directory = tempdir().unwrap();
    let TestError::Setup(message) = error(simulation, directory.path()) else {
        panic!("expected an error with `{expected}`, but found a failure");
    };

    assert!(message.contains(expected), "{message}");
    assert_eq!(directory.path().read_dir().unwrap().count(), 0);
}

#[test]
fn the_summary_says_which_operation_never_succeeds() {
    let push = Operation::new("push").with("value", Domain::Fresh);
    let simulation =
        simulation([push, Operation::new("refuse")]).waive("results", "Only the counts matter.");

    let directory = tempdir().unwrap();
    let test = modelfuzz::test(&simulation).failures(directory.path());
    let summary = test.runs(50).try_run().unwrap();

    assert!(summary.calls["push"].succeeded > 0, "{summary}");
    let [warning] = &summary.warnings[..] else {
        panic!("expected one warning, found {:?}", summary.warnings);
    };
    assert!(warning.starts_with("only 0 of ") && warning.contains("error is: refused"));
    assert!(warning.ends_with("from `Node::accepts_call`"), "{warning}");
}

#[test]
fn calls_without_a_reply_are_not_taken_for_refused_ones() {
    let push = Operation::new("push").with("value", Domain::Fresh);
    let simulation =
        simulation([push, Operation::new("watch")]).waive("results", "Only the counts matter.");

    let directory = tempdir().unwrap();
    let test = modelfuzz::test(&simulation).failures(directory.path());
    let text = test.runs(50).try_run().unwrap().to_string();

    assert!(text.contains("calls to `watch` succeeded"), "{text}");
    assert!(!text.contains("accepts_call"), "{text}");
}
