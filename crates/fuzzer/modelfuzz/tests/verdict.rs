//! Assertions in the system under test, and tests that find no failure but must not pass.

#![forbid(unsafe_code)]
#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz::{
    AdapterError, Context, Event, Node, NodeId, Operation, Request, Simulation, SpecFiles, Summary,
    TestError, assert_always, assert_sometimes, assert_unreachable,
};
use modelfuzz_core::Target;
use modelfuzz_engine::features::{CoverageSource, Feature};
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::{Input, Search};
use modelfuzz_tla::hash::{mix, stable64};
use tempfile::tempdir;

const SPEC: &str = r"---- MODULE Count ----
EXTENDS Naturals
VARIABLE count
Init == count = 0
Add == count' = count + 1
Reset == count' = 0
Next == Add \/ Reset
====";

#[derive(Clone, Copy, Default, PartialEq)]
enum Bug {
    #[default]
    None,
    CountsTooFar,
    ReachesFour,
    NeverCounts,
    FailsAtStart,
    FailsInDestructor,
    Exits,
    Refuses,
    /// Calls succeed only after many timeouts, which happens only in the stable phase.
    AnswersLate,
}

struct Counter {
    bug: Bug,
    count: u64,
    waiting: Vec<u64>,
}

/// The system under test, which has no access to a `Context`.
impl Counter {
    fn start(bug: &Bug, _: &mut Context<'_, Self>) -> Self {
        assert_always!(*bug != Bug::FailsAtStart, "the counter starts");
        Counter {
            bug: *bug,
            count: 0,
            waiting: Vec::new(),
        }
    }

    fn add(&mut self) {
        self.count += 1;

        let count = self.count;
        for _ in 0..10 {
            let is_small = self.bug != Bug::CountsTooFar || count < 3;
            assert_always!(is_small, "the count is small", "the count is {count}");
        }
        assert_sometimes!(count == 2, "the count is two");
        assert_sometimes!(count == 0, "the count overflows");

        if count == 4 && self.bug == Bug::ReachesFour {
            assert_unreachable!("the count is four");
        }
        if count == u64::MAX {
            assert_sometimes!(true, "the count is full");
        }
    }
}

impl Drop for Counter {
    fn drop(&mut self) {
        let is_unused = self.bug != Bug::FailsInDestructor || self.count == 0;
        assert_always!(is_unused, "only unused counters end");
    }
}

impl Node for Counter {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.bug == Bug::NeverCounts {
            return;
        }

        self.add();
        cx.emit(Event::new("Add"));

        if self.count == 50 {
            cx.emit(Event::new("Reset"));
            for call in self.waiting.drain(..) {
                cx.succeed(call, ());
            }
        }
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        match self.bug {
            #[expect(clippy::disallowed_methods, reason = "this is the bug")]
            Bug::Exits => std::process::exit(0),
            Bug::Refuses => cx.fail(request.number(), "no leader"),
            Bug::AnswersLate => self.waiting.push(request.number()),
            _ => cx.succeed(request.number(), ()),
        }
        Ok(())
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

fn without_spec(bug: Bug) -> Simulation<Counter> {
    Simulation::new("counter", move |cx| Counter::start(&bug, cx))
        .nodes(1)
        .max_choices(20)
        .operation(Operation::write())
}

fn simulation(bug: Bug) -> Simulation<Counter> {
    let config = ("Count.cfg", "INIT Init NEXT Next");
    let spec = SpecFiles::new([("Count.tla", SPEC)], "Count.tla", config);

    without_spec(bug).spec(spec).ignore_events(&["Crash"])
}

fn run(simulation: Simulation<Counter>) -> Result<Summary, TestError> {
    let directory = tempdir().unwrap();
    let test = modelfuzz::test(&simulation).failures(directory.path());
    test.runs(100).try_run()
}

#[track_caller]
fn unknown(simulation: Simulation<Counter>) -> String {
    match run(simulation) {
        Err(TestError::Unknown(text)) => text,
        other => panic!("{other:?}"),
    }
}

#[track_caller]
fn failure(simulation: Simulation<Counter>) -> (String, String) {
    match run(simulation) {
        Err(TestError::Failure {
            signature,
            explanation,
            ..
        }) => (signature, explanation),
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_summary_lists_what_never_happened() {
    let expected = [
        "actions that never occurred: Reset",
        r#"assertions that never held: "the count is full", "the count overflows""#,
    ];
    let summary = run(simulation(Bug::None)).unwrap().to_string();
    assert!(summary.ends_with(&expected.join("\n")), "{summary}");
}

#[test]
fn an_always_assertion_must_be_reached_unless_it_is_waived() {
    let idle = || without_spec(Bug::NeverCounts);
    let text = unknown(idle());
    assert!(text.contains("`assertion/the count is small`"), "{text}");

    run(idle().waive("assertion", "Nothing counts.")).unwrap();
    failure(without_spec(Bug::CountsTooFar).waive("assertion", "Nothing counts."));
}

#[test]
fn a_test_in_which_no_call_succeeds_does_not_pass() {
    let text = unknown(simulation(Bug::Refuses).stable_calls(&[]));
    assert!(text.starts_with("unknown: this setup does not check `calls`"));
    assert!(text.contains("no leader"), "{text}");
}

#[test]
fn steps_and_successes_after_the_schedule_count() {
    let simulation = || {
        simulation(Bug::AnswersLate)
            .stable_calls(&[])
            .require(&["Reset"])
    };
    let text = unknown(simulation());
    assert!(text.contains("`calls`"), "{text}");

    let healing = simulation().after_healing("the count is high", |cluster| {
        cluster.running().all(|counter| counter.count >= 50)
    });
    run(healing).unwrap();
}

#[test]
fn a_required_action_or_assertion_must_happen() {
    for simulation in [simulation, without_spec] {
        run(simulation(Bug::None).require(&["Add", "the count is two"])).unwrap();

        let text = unknown(simulation(Bug::None).require(&["Add", "Reset", "the count is full"]));
        for missing in ["`require/Reset`", "`require/the count is full`"] {
            assert!(text.contains(missing), "{text}");
        }
        assert!(!text.contains("`require/Add`"), "{text}");
    }
}

#[test]
fn a_misspelled_requirement_is_an_error_if_the_target_has_a_spec() {
    let error = run(simulation(Bug::None).require(&["Ad"])).unwrap_err();
    let TestError::Setup(message) = error else {
        panic!("{error:?}");
    };
    assert!(message.contains(r#"expected one of "Add", "Reset", "only unused"#));

    let text = unknown(without_spec(Bug::None).require(&["Ad"]));
    assert!(text.contains("warning: the required name \"Ad\" is not a spec action"));
}

#[test]
fn a_false_assertion_is_a_failure_whose_report_hides_the_other_assertions() {
    let (signature, text) = failure(without_spec(Bug::CountsTooFar));
    assert_eq!(signature, "assertion: the count is small");
    assert!(text.contains("to length 3:"), "{text}");
    assert!(text.contains("\n  details: the count is 3"), "{text}");
    assert_eq!(text.matches("observe Assertion").count(), 1, "{text}");

    let (signature, _) = failure(simulation(Bug::ReachesFour));
    assert_eq!(signature, "assertion: the count is four");
}

#[test]
fn only_a_failure_after_the_start_can_be_ignored() {
    run(simulation(Bug::CountsTooFar).known_failure("the count is small", "not fixed yet"))
        .unwrap();

    let (signature, _) =
        failure(simulation(Bug::FailsAtStart).known_failure("the counter starts", "not fixed yet"));
    assert_eq!(signature, "assertion: the counter starts");
}

#[test]
fn an_assertion_in_a_destructor_belongs_to_its_own_execution() {
    let new = || simulation(Bug::FailsInDestructor);
    for simulation in [new(), new().reuse_thread()] {
        let mut runner = Runner::new(&simulation, &simulation.defaults()).unwrap();
        let mut run = |text: &str| runner.run(&text.parse().unwrap(), &mut ()).unwrap();

        for (last, suffix) in [("heal", ", during the cleanup"), ("crash n1 lose", "")] {
            let failure = run(&format!("timeout n1\n{last}")).unwrap();
            assert_eq!(
                failure.signature.detail,
                format!("only unused counters end{suffix}")
            );
            assert_eq!(failure.choice, Some(1));
            assert!(run("heal").is_none());
        }

        // This failure might not survive the stable phase of a replay.
        let unfinished = runner.failed_run(&"timeout n1".parse().unwrap(), false);
        assert!(unfinished.unwrap().is_none());
    }
}

#[test]
fn each_outcome_of_an_assertion_is_a_feature() {
    let simulation = without_spec(Bug::None);
    let mut runner = Runner::new(&simulation, &simulation.defaults()).unwrap();
    let (mut search, mut totals) = (
        Search::new(&mut runner, CoverageSource::Events),
        runner.new_totals(),
    );

    // Only the second timeout satisfies the assertion.
    let holds = Feature::from_hash(mix(stable64(b"the count is two"), 1));
    let mut has_held = Vec::new();
    for timeouts in 1..=3 {
        let schedule = "timeout n1\n".repeat(timeouts).parse().unwrap();
        let failure = search.run(
            &mut runner,
            &mut totals,
            &mut Input::Stored(&schedule),
            &mut |_, _| {},
            &mut (),
        );
        assert_eq!(failure.unwrap(), None);
        has_held.push(search.features().contains(&holds));
    }

    assert_eq!(has_held, [false, true, true]);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the test starts itself again")]
fn a_node_that_exits_fails_a_test_without_jobs() {
    if std::env::var_os("NODE_EXITS").is_some() {
        let _ = modelfuzz::test(&simulation(Bug::Exits)).jobs(0).try_run();
        return;
    }

    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    let output = command
        .arg("a_node_that_exits")
        .env("NODE_EXITS", "1")
        .output()
        .unwrap();
    assert!(!output.status.success());
    assert!(String::from_utf8_lossy(&output.stderr).contains("exited during a modelfuzz test"));
}

#[test]
fn removing_a_condition_fixes_nothing() {
    let base = || without_spec(Bug::None).after_healing("other", |_| true);
    let checked: [&dyn Fn(bool) -> _; 2] = [
        &|holds| base().invariant("a = b", move |_| holds),
        &|holds| base().after_healing("a = b", move |_| holds),
    ];

    for with_condition in checked {
        let directory = tempdir().unwrap();
        let test = |simulation, runs| {
            modelfuzz::test(&simulation)
                .failures(directory.path())
                .runs(runs)
                .try_run()
        };
        assert!(matches!(
            test(with_condition(false), 20),
            Err(TestError::Failure { .. })
        ));

        let error = test(base(), 0).unwrap_err().to_string();
        assert!(
            error.contains("`condition/a = b` was changed or removed"),
            "{error}"
        );
        assert_eq!(test(with_condition(true), 0).unwrap().fixed.len(), 1);
    }
}

#[test]
#[should_panic(expected = "`api` was called twice")]
fn a_second_api_spec_does_not_replace_the_first() {
    let spec = || modelfuzz::ApiSpec::built_in("Register");
    let _ = without_spec(Bug::None).api(spec()).api(spec());
}
