//! Goals and traces lead the code to states that random schedules do not reach.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use std::fs;
use std::path::Path;

use modelfuzz::{
    AdapterError, Context, Domain, Node, NodeId, Operation, Request, Simulation, SpecFiles, Test,
    TestError, Value,
};
use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::directed::{Direction, GoalCoverage, GoalStatus};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_pipeline::{Budget, Input, Session, Settings};
use modelfuzz_testkit::parse_schedule;
use tempfile::{TempDir, tempdir};

const TOP: i64 = 12;

/// Climbs if it is asked for a quarter of the possible steps, and falls otherwise.
struct Climber {
    rung: i64,
    falls: i64,
    /// Whether it jumps when it should fall from the top.
    has_bug: bool,
}

impl Node for Climber {
    type Message = ();

    fn receive(&mut self, _: NodeId, _: (), _: &mut Context<'_, Self>) {}

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        if self.rung < TOP && request.argument::<i64>("step")? == self.rung % 4 {
            self.rung += 1;
        } else {
            self.rung = if self.has_bug && self.rung == TOP {
                15
            } else {
                0
            };
            self.falls = (self.falls + 1).min(9);
        }
        cx.succeed(request.number(), ());
        Ok(())
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("rung", self.rung.into()), ("falls", self.falls.into())])
    }
}

fn ladder(has_bug: bool) -> Simulation<Climber> {
    let module = ("Ladder.tla", include_str!("specs/Ladder.tla"));
    let config = (
        "Ladder.cfg",
        "INIT Init NEXT Next CONSTANT Server = {n1, n2}",
    );
    Simulation::new("ladder", move |_| Climber {
        rung: 0,
        falls: 0,
        has_bug,
    })
    .nodes(2)
    .waive("activity", "Each node climbs by itself.")
    .max_choices(80)
    .operation(Operation::new("go").with("step", Domain::one_of([0, 1, 2, 3])))
    .spec(SpecFiles::new([module], "Ladder.tla", config))
}

/// Runs a test, and returns its directory of failures too.
fn run(test: Test<'_>) -> (Result<(), TestError>, TempDir) {
    let directory = tempdir().unwrap();
    let result = test.failures(directory.path()).try_run();
    (result.map(drop), directory)
}

fn reached_schedule(directory: &Path) -> String {
    let files = crate::files(directory.join("reports")).into_iter();
    let mut reached = files.filter(|it| it.to_string_lossy().ends_with("reached.txt"));
    fs::read_to_string(reached.next().unwrap()).unwrap()
}

/// Follows a counterexample in which n2 has these rungs, and n1 stays where it is.
fn follow(has_bug: bool, rungs: impl IntoIterator<Item = i64>) -> (Result<(), TestError>, TempDir) {
    let state = |(index, rung)| {
        format!(
            "State {}: <Step>\r\n/\\ rung = (n1 :> 0 @@ n2 :> {rung})\r\n\r\n",
            index + 1
        )
    };
    let text = String::from_iter(rungs.into_iter().enumerate().map(state));
    follow_text(has_bug, &format!("\u{feff}{text}"))
}

fn follow_text(has_bug: bool, text: &str) -> (Result<(), TestError>, TempDir) {
    let directory = tempdir().unwrap();
    let path = directory.path().join("trace.out");
    fs::write(&path, text).unwrap();
    run(modelfuzz::test(&ladder(has_bug)).runs(60).follow(path))
}

#[test]
fn a_goal_that_holds_initially_is_refused() {
    let (result, _) = run(modelfuzz::test(&ladder(false)).goal("Low"));
    assert!(
        matches!(&result, Err(TestError::Setup(it)) if it.contains("holds in the initial state")),
        "{result:?}"
    );
}

#[test]
fn following_a_counterexample_to_its_violation_is_a_failure() {
    let directory = tempdir().unwrap();
    let path = directory.path().join("trace.out");
    let write = |invariant| {
        let state = |rung| {
            format!(
                "State {}: <Step>\n/\\ rung = (n1 :> 0 @@ n2 :> {rung})\n\n",
                rung + 1
            )
        };
        let states = String::from_iter((0..=TOP).map(state));
        fs::write(
            &path,
            format!("Error: Invariant {invariant} is violated.\n{states}"),
        )
        .unwrap();
    };
    let simulation = ladder(false);
    let test = || modelfuzz::test(&simulation).runs(60);

    write("Low");
    let (result, stored) = run(test().follow(&path));
    let is_violation = |result| matches!(result, Err(TestError::Failure { signature, .. }) if signature == "invariant: Low");
    assert!(is_violation(result.map(drop)));
    assert!(is_violation(
        test().runs(0).failures(stored.path()).try_run().map(drop)
    ));

    // These traces only describe a scenario.
    assert_eq!(run(test().follow(&path).goal("AtTop")).0, Ok(()));
    write("OnlyInTheModelCheckersModule");
    assert_eq!(run(test().follow(&path)).0, Ok(()));
}

#[track_caller]
fn assert_unknown(result: Result<(), TestError>, text: &str) {
    assert!(
        matches!(&result, Err(TestError::Unknown(it)) if it.contains(text)),
        "{result:?}"
    );
}

#[track_caller]
fn assert_refused(result: Result<(), TestError>, text: &str) {
    assert!(
        matches!(&result, Err(TestError::Setup(it)) if it.contains(text)),
        "{result:?}"
    );
}

#[test]
fn a_goal_leads_to_a_bug_that_as_many_runs_miss() {
    let (unguided, _) = run(modelfuzz::test(&ladder(true)).runs(30));
    assert!(
        !matches!(unguided, Err(TestError::Failure { .. })),
        "{unguided:?}"
    );

    let simulation = ladder(true);
    modelfuzz::test(&simulation)
        .runs(30)
        .goal("AtTop")
        .expect_failure("conformance");
}

#[test]
fn a_seed_reproduces_the_way_to_a_goal() {
    let [first, second] = [(); 2].map(|()| {
        let (result, directory) = run(modelfuzz::test(&ladder(false)).runs(30).goal("AtTop"));
        assert_eq!(result, Ok(()));
        reached_schedule(directory.path())
    });
    assert_eq!(first, second);
}

#[test]
fn a_goal_that_is_not_reached_is_no_pass() {
    let search = |goal, runs| run(modelfuzz::test(&ladder(false)).runs(runs).goal(goal)).0;
    assert_unknown(search("Beyond", 30), "the code followed none of them");
    assert_unknown(search("Below", 30), "found no witness");
    assert_refused(search("Top", 30), "`Top`");
    assert_refused(search("Next", 30), "`Next`");
}

#[test]
#[ignore = "daily"]
fn a_trace_ends_with_a_schedule_a_failure_or_its_first_unreached_state() {
    let (result, directory) = follow(false, 0..=TOP);
    assert_eq!(result, Ok(()));
    let schedule = reached_schedule(directory.path());
    assert_eq!(
        schedule.matches(" n2 go ").count(),
        TOP as usize,
        "{schedule}"
    );

    assert!(matches!(
        follow(true, 0..=TOP).0,
        Err(TestError::Failure { .. })
    ));
    assert_unknown(
        follow(false, [0, 1, 2, 13]).0,
        "to state 4, where n2 has rung = 13",
    );
}

#[test]
fn a_trace_that_returns_to_its_first_state_needs_its_crash() {
    let state = |rung, falls| {
        format!(
            r##"{{"rung": {{"#map": [["n1", {rung}], ["n2", 0]]}}, "falls": {{"#map": [["n1", {falls}], ["n2", 0]]}}}}"##
        )
    };
    let states = [state(0, 0), state(0, 1), state(1, 1), state(0, 0)].join(",");

    let (result, directory) = follow_text(false, &format!(r#"{{"states": [{states}]}}"#));
    assert_eq!(result, Ok(()));
    assert!(reached_schedule(directory.path()).contains("restart n1"));
}

#[test]
fn a_trace_of_another_model_is_refused() {
    let trace = |value| format!("State 1: <Init>\n{value}\n\nState 2: <Step>\n{value}\n");
    assert_refused(
        follow_text(false, &trace("rung = (s1 :> 0)")).0,
        "other nodes than the target",
    );
    assert_refused(
        follow_text(false, &trace("height = 0")).0,
        "no variable `height`",
    );
    assert_refused(
        follow_text(false, &trace("rung = (n1 :> 0 @@ n2 :> 0)")).0,
        "changes no variable",
    );
    assert_refused(follow_text(false, "").0, "it has no states");
}

fn derived() -> Direction {
    Direction {
        derives_goals: true,
        ..Direction::default()
    }
}

fn climb(simulation: &Simulation<Climber>, rungs: i64) -> Schedule {
    let calls = (0..rungs).map(|rung| format!("call n1 go step={}\n", rung % 4));
    parse_schedule(simulation, &String::from_iter(calls))
}

#[test]
#[ignore = "daily"]
fn derived_goals_need_no_predicate() {
    let simulation = ladder(true);
    let fails = |direction| {
        // With coverage, the rung's magnitude would also lead to the top.
        let settings = Settings {
            direction,
            coverage: CoverageSource::None,
            ..Settings::defaults(&simulation)
        };
        let mut session = Session::new(&simulation, settings).unwrap();

        let budget = Budget {
            executions: Some(1500),
            ..Budget::default()
        };
        session
            .search(budget, 0, &|| false, None, &mut ())
            .unwrap()
            .is_some()
    };

    assert!(fails(derived()));
    assert!(!fails(Direction::default()));
}

#[test]
fn a_schedule_that_ends_at_a_goal_has_a_feature_for_pruning() {
    let simulation = ladder(false);
    let features = |direction, rungs| {
        let settings = Settings {
            direction,
            ..Settings::defaults(&simulation)
        };
        let mut session = Session::new(&simulation, settings).unwrap();
        let schedule = climb(&simulation, rungs);
        session
            .run(Input::Stored(&schedule), &mut |_, _| {}, &mut ())
            .unwrap();
        session.search.features().len()
    };

    let goal = Direction {
        goal: Some("AtTop".to_owned()),
        ..Direction::default()
    };
    assert_eq!(
        features(goal.clone(), TOP),
        features(Direction::default(), TOP) + 1
    );
    assert_eq!(
        features(goal, TOP - 1),
        features(Direction::default(), TOP - 1)
    );
}

#[test]
fn coverage_tells_exercised_goals_from_witnessed_and_impossible_ones() {
    let simulation = ladder(false);
    let execution = &mut Execution::new(&simulation, &simulation.defaults()).unwrap();
    let mut coverage = GoalCoverage::new(&derived(), execution).unwrap().unwrap();
    execution
        .begin_with(&climb(&simulation, 3).0, coverage.begin())
        .unwrap();
    coverage.end(execution.model().unwrap()).unwrap();

    let goals = coverage.finish(execution.model().unwrap()).unwrap();
    let status = |action: &str, text: &str| {
        let goal = goals
            .iter()
            .find(|(it, _)| *it.action == *action && it.text == text);
        goal.unwrap_or_else(|| panic!("{goals:#?}")).1
    };
    assert_eq!(status("Climb", "it is enabled"), GoalStatus::Exercised);
    assert_eq!(status("Fall", "`@ < 9` is true"), GoalStatus::Exercised);
    assert_eq!(status("Fall", "`@ < 9` is false"), GoalStatus::NotFollowed);
    assert_eq!(
        status("Climb", "`rung[i] < 12` is false"),
        GoalStatus::NotFollowed
    );
    assert_eq!(status("Fly", "it is enabled"), GoalStatus::NoWitness);
}
