//! Commands on a target with operations, disabled choices and known failures.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::declared;
use modelfuzz_core::operation::{Domain, Operation, Operations, Workload};
use modelfuzz_core::schedule::{ChoiceKind, Unsynced};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{
    Api, ApiSpec, CheckError, Description, Disabled, Options, Profile, SpecFiles, TargetError,
    Variant,
};
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::verdict::Scope;

use modelfuzz_engine::search::Request;
use modelfuzz_pipeline::{self as pipeline, Session};

use super::*;

/// A store in which only `get` succeeds. Both a power failure and a `drop` make it fail.
#[derive(Clone, Default)]
struct Store {
    disabled: Vec<ChoiceKind>,
    variants: Vec<Variant>,
    ignored: Vec<&'static str>,
}

struct Running {
    workload: Workload,
    error: Option<&'static str>,
}

impl System for Running {
    fn nodes(&self) -> u8 {
        1
    }

    fn reset(&mut self, _: &mut Trace) {
        self.workload.reset();
        self.error = None;
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        match choice {
            Choice::Crash {
                unsynced: Unsynced::Lost,
                ..
            } => self.error = Some("the data is lost"),
            Choice::Drop { .. } => self.error = Some("a message is missing"),
            Choice::Fault(_) => trace.extend(hard_history()),
            Choice::Call { mut call, .. } => {
                let Some(request) = self.workload.begin(&mut call, 1) else {
                    return Applied::Skipped;
                };
                trace.push(request.event(NodeId(0)));

                let number = request.number();
                let event = |name| Event::new(name).with("call", number);
                let error = |text: String| Value::Str(text.into());
                trace.extend(match &*request.operation {
                    "get" => Some(event("observe Returned")),
                    "put" if number % 4 == 0 => {
                        Some(event("observe Unknown").with("error", error("timeout".into())))
                    }
                    "put" => Some(
                        event("observe Failed").with("error", error(format!("MOVED\n{number}"))),
                    ),
                    _ => None,
                });
            }
            _ => {}
        }
        Applied::Done(choice)
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.error.map_or(Ok(()), |error| Err(error.into()))
    }
}

/// Returns many indeterminate additions, followed by a read of a total that no subset adds up to.
fn hard_history() -> Trace {
    let called = |call: u64, operation| {
        let event = Event::new("observe Called").with("call", call);
        event
            .with("operation", Value::str(operation))
            .with("key", 0)
    };

    let mut trace =
        Trace::from_iter((1..30).map(|call| called(call, "add").with("value", 1 << call)));
    trace.push(called(30, "get"));
    trace.push(
        Event::new("observe Returned")
            .with("call", 30)
            .with("result", i32::MAX),
    );
    trace
}

impl Target for Store {
    fn name(&self) -> &'static str {
        "store"
    }

    fn description(&self) -> Description {
        let mut defaults = Options::default();
        defaults.model = false;
        defaults.max_choices = 60;

        Description {
            defaults,
            ..Description::default()
        }
    }

    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        Ok(Profile {
            operations: Operations::new([
                Operation::new("get"),
                Operation::new("put"),
                Operation::new("lock"),
                Operation::new("unlock").with("token", Domain::result("lock", "token")),
            ])?,
            api: Some(Api::on_request(ApiSpec::built_in("NumberStore"))),
            observe: Some(declared),
            disabled: Disabled {
                kinds: self.disabled.clone(),
                variants: self.variants.clone(),
                ..Disabled::default()
            },
            known_failures: self
                .ignored
                .iter()
                .map(|text| modelfuzz_core::KnownFailure::signature(*text, "a test"))
                .collect(),
            ..Profile::default()
        })
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        Err("the store has no spec".into())
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(Running {
            workload: Workload::new(self.profile(options)?.operations),
            error: None,
        }))
    }
}

/// Returns a store without the choices that cause its failures.
fn safe_store() -> Store {
    Store {
        disabled: vec![ChoiceKind::Drop],
        variants: vec![Variant::Crash(Unsynced::Lost)],
        ..Store::default()
    }
}

fn ignoring(entries: &[&'static str]) -> Store {
    Store {
        ignored: entries.to_vec(),
        ..Store::default()
    }
}

fn run_on_file(store: &Store, command: &str, schedule: &str) -> (String, String, Exit) {
    let directory = Directory::new();
    let file = directory.file("schedule", schedule.replace("; ", "\n").as_bytes());
    run_line_on(store, &format!("{command} {file}"))
}

#[test]
fn the_table_has_the_outcomes_of_each_operation() {
    let store = Store::default();
    let text = "call n1 put\ncall n1 put\ncall n1 get\ncall n1 put\ncall n1 lock\ncall n1 get";
    let mut runner = Runner::new(&store, &store.defaults()).unwrap();
    let schedule = runner.execution().text_format().parse(text).unwrap();

    let mut totals = runner.new_totals();
    for _ in 0..2 {
        runner.run_counted(&schedule, &mut totals, &mut ()).unwrap();
    }

    let expected = "\
operation    called       succeeded    failed   unknown  most frequent error
get               4         4 100 %         0         0
put               6         0   0 %         4         2  MOVED 1 (4)
lock              2         0   0 %         0         2  no reply (2)
unlock            0         0     -         0         0
4 of 12 calls succeeded (33 %), 4 failed, 4 had an unknown outcome
";
    assert_eq!(totals.text(), expected);
    assert_eq!(totals.warnings(), [] as [&str; 0], "the numbers are small");
}

#[test]
fn operations_that_do_not_succeed_get_warnings() {
    let (text, _, _) = run_line_on(&safe_store(), "check-target --runs=30");

    assert!(text.contains(" calls succeeded ("), "{text}");
    assert!(text.contains("calls to `put` succeeded"), "{text}");
    assert!(text.contains("most frequent error is: MOVED"), "{text}");
    assert!(text.contains("never called: unlock;"), "{text}");
    assert!(!text.contains("`get`"), "{text}");
}

fn session(store: &Store, options: Options, coverage: CoverageSource) -> Session<'_> {
    let settings = Settings {
        options,
        coverage,
        ..Settings::defaults(store)
    };
    Session::new(store, settings).unwrap()
}

/// Runs an input, which may be undecided or have a known failure. Returns whether it has passed.
fn passes(session: &mut Session<'_>, input: pipeline::Input<'_>) -> bool {
    let outcome = session.run(input, &mut |_, _| {}, &mut ()).unwrap();
    assert!(!matches!(outcome, pipeline::Outcome::Failed(_)));
    matches!(outcome, pipeline::Outcome::Passed)
}

#[test]
fn calls_in_a_shared_prefix_are_not_counted_again() {
    let store = safe_store();
    let session = &mut session(&store, store.defaults(), CoverageSource::Events);

    // A choice is new if the plan did not contain it before the execution.
    let (mut new_calls, mut shared_calls) = (0, 0);
    for seed in 0..300 {
        let request = Request {
            limit: 60,
            ..Request::new(seed)
        };
        let mut plan = session.plan(request).unwrap();
        let before = plan.schedule().clone();
        assert!(passes(session, pipeline::Input::Planned(&mut plan)));

        let format = &session.template.text_format;
        let is_get = |choice: &&Choice| format.show(**choice).ends_with("get");
        let shared = before.0.iter().filter(is_get).count();
        shared_calls += shared;
        new_calls += plan.schedule().0.iter().filter(is_get).count() - shared;
    }

    let text = session.totals.text();
    let row = Vec::from_iter(text.lines().nth(1).unwrap().split_whitespace());
    let expected = new_calls.to_string();
    assert!(
        shared_calls > 0 && row[..3] == ["get", &expected, &expected],
        "{text}"
    );
}

#[test]
fn a_history_without_a_verdict_gets_a_warning() {
    let store = Store::default();
    let mut options = store.defaults();
    options.oracles = "linearizability".parse().unwrap();
    let mut runner = Runner::new(&store, &options).unwrap();
    let mut totals = runner.new_totals();
    let session = &mut session(&store, options, CoverageSource::Events);

    for schedule in ["fault 0 n1 0 0", "heal", "heal"] {
        let schedule = schedule.parse().unwrap();
        runner.run_counted(&schedule, &mut totals, &mut ()).unwrap();
        passes(session, pipeline::Input::Stored(&schedule));
    }

    for totals in [&totals, &session.totals] {
        let warnings = totals.warnings().join("\n");
        assert!(
            warnings.contains("undecided in 1 of 3 executions"),
            "{warnings}"
        );
    }
}

#[test]
fn histories_without_results_do_not_outvote_an_undecided_one() {
    let store = Store::default();
    let mut options = store.defaults();
    options.oracles = "linearizability".parse().unwrap();
    let mut runner = Runner::new(&store, &options).unwrap();
    let mut totals = runner.new_totals();

    for text in ["heal", "fault 0 n1 0 0", "heal"] {
        runner
            .run_counted(&text.parse().unwrap(), &mut totals, &mut ())
            .unwrap();
    }

    let reason = totals.ledger().unknown(Scope::Search).unwrap();
    assert!(reason.contains("reached its limit"), "{reason}");
}

#[test]
fn no_scheduler_draws_a_choice_that_is_disabled() {
    let store = safe_store();
    let mut random = random::RandomSchedules::new(&store, &store.defaults(), 1).unwrap();
    let session = &mut session(&store, store.defaults(), CoverageSource::None);

    let (mut drawn, mut searched) = (String::new(), String::new());
    for seed in 0..150 {
        drawn += &random.draw(seed).to_string();

        let mut plan = session.plan(Request::new(seed)).unwrap();
        assert!(passes(session, pipeline::Input::Planned(&mut plan)));
        searched += &plan.schedule().to_string();
    }

    for text in [drawn, searched] {
        assert!(text.contains(" keep") && !text.contains(" lose") && !text.contains("drop"));
    }
}

#[test]
fn a_schedule_with_a_choice_that_is_disabled_does_not_pass() {
    let schedule = "heal; crash n1 keep; crash n1 lose; drop n1->n2";
    let (_, err, exit) = run_on_file(&safe_store(), "replay", schedule);
    let expected = "choice 3 (`crash n1 lose`) and 1 more do not run, because the target disables \
                    drop, crash lose";
    assert!(exit == Exit::Usage && err.contains(expected), "{err}");

    // A failure that happens without the choice is still a failure.
    let store = Store {
        disabled: Vec::new(),
        ..safe_store()
    };
    let (out, err, exit) = run_on_file(&store, "replay", "crash n1 lose; drop n1->n2");
    assert!(exit == Exit::Failure && out.contains("a message is missing"));
    assert!(err.contains("choice 1 (`crash n1 lose`) does not run"));

    let session = &mut session(&store, store.defaults(), CoverageSource::Events);
    let schedule = "crash n1 lose".parse().unwrap();
    assert!(passes(session, pipeline::Input::Stored(&schedule)));
    assert!(session.totals.warnings()[0].contains("did not run (1 in all)"));
}

#[test]
fn an_ignored_failure_ends_its_execution_without_a_failure() {
    let store = ignoring(&["data is lost", "check: a message", "fixed long ago"]);
    let (out, _, _) = run_line_on(&store, "check-target --runs=20 --max-choices=500");
    assert!(out.starts_with("ok      executions"), "{out}");
    assert!(out.contains("\"fixed long ago\" ended 0 of 20 executions"));
    assert!(out.contains("known failures ended 100 % of the executions"));

    let (out, _, _) = run_line_on(&store, "check-target --runs=100 --max-choices=2");
    assert!(!out.contains("known failures ended"), "{out}");
}

#[test]
fn the_empty_schedule_does_not_make_up_for_known_failures() {
    let store = ignoring(&["data is lost"]);
    let session = &mut session(&store, store.defaults(), CoverageSource::None);

    for (text, has_passed) in [("", false), ("crash n1 lose", false), ("heal", true)] {
        let schedule = text.parse().unwrap();
        passes(session, pipeline::Input::Stored(&schedule));

        assert_eq!(
            session.totals.ledger().has_passed("executions"),
            has_passed,
            "{text}"
        );
    }
}

#[test]
fn other_failures_are_not_ignored() {
    let (out, _, _) = run_line_on(&ignoring(&["data is lost", ""]), "check-target --runs=20");
    assert!(out.starts_with("FAILURE executions"), "{out}");
    assert!(out.contains("for example, check: a message"), "{out}");
    assert!(out.contains("has an empty signature"), "{out}");
}

#[test]
fn replay_shows_an_ignored_failure_with_a_note() {
    let store = ignoring(&["is lost"]);
    let (out, _, exit) = run_on_file(&store, "replay", "crash n1 lose");
    assert!(exit == Exit::Failure && out.contains("failure: check: the data is lost"));
    assert!(out.ends_with("note: runs suppress this as the known failure \"is lost\": a test\n"));

    let (out, _, _) = run_on_file(&store, "replay", "drop n1->n2");
    assert!(!out.contains("note"), "{out}");
}

#[test]
fn the_minimiser_does_not_change_to_an_ignored_failure() {
    let store = ignoring(&["is lost"]);
    let (out, _, _) = run_on_file(&store, "minimize", "heal; drop n1->n2; crash n1 lose");
    assert!(
        out.contains("failure: check: a message is missing"),
        "{out}"
    );
}

#[test]
fn merge_does_not_fail_for_an_ignored_failure() {
    let store = ignoring(&["is lost"]);
    let (directory, merged) = (Directory::new(), Directory::new());
    directory.file("schedule", b"crash n1 lose");
    let (directory, merged) = (directory.path().display(), merged.path().display());

    let (_, err, exit) = run_line_on(&store, &format!("merge {merged} {directory}"));
    assert!(
        exit == Exit::Success && err.contains("known failure"),
        "{err}"
    );
}
