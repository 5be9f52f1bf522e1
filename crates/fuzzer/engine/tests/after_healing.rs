//! Tests the `AfterHealing` predicate.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::time::Duration;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind};
use modelfuzz_core::system::{Applied, Status, System, Time};
use modelfuzz_core::trace::{Event, Trace};
use modelfuzz_core::{Description, Options, Profile, Runtime, SpecFiles, Target, TargetError};
use modelfuzz_engine::execution::{Execution, Observer};
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::{Input, Request, Search};
use modelfuzz_engine::totals::Totals;

const ACTIONS: &str = r"EXTENDS Naturals
VARIABLES lag, guess
Init == lag = 0 /\ guess \in 1..2
Status(behind) == lag' = behind /\ UNCHANGED guess
Next == Status(0)";

/// A backup that falls behind with each write. It reports its lag only when time passes, and then
/// catches up by one write, unless it has crashed before.
#[derive(Clone, Default)]
struct Backup {
    definitions: &'static str,
    is_server: bool,
    lag: u32,
    is_down: bool,
    is_stuck: bool,
    /// Whether the node has hit a disk error and will exit on the next tick.
    is_doomed: bool,
}

impl System for Backup {
    fn nodes(&self) -> u8 {
        1
    }

    fn reset(&mut self, _: &mut Trace) {
        (self.lag, self.is_down, self.is_stuck, self.is_doomed) = (0, false, false, false);
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        match choice {
            Choice::Restart { .. } if self.is_down => self.is_down = false,
            _ if self.is_down => return Applied::Skipped,
            Choice::Call { call, .. } => self.lag += u32::from(call.count),
            Choice::Crash { .. } => (self.is_down, self.is_stuck) = (true, true),
            Choice::Fault(_) => self.is_doomed = true,
            Choice::Tick { .. } | Choice::Timeout { .. } => {
                self.is_down = std::mem::take(&mut self.is_doomed);
                trace.push(Event::new("Status").with("behind", self.lag));
                self.lag = self.lag.saturating_sub(u32::from(!self.is_stuck));
            }
            _ => return Applied::Skipped,
        }
        Applied::Done(choice)
    }

    fn status(&self) -> Status {
        let mut status = Status::default();
        status.down.extend(self.is_down.then_some(NodeId(0)));
        if self.is_server {
            status.time = Time::ClusterTicks(Duration::from_millis(500));
        }
        status
    }
}

impl Target for Backup {
    fn name(&self) -> &'static str {
        "backup"
    }

    fn description(&self) -> Description {
        Description {
            runtime: if self.is_server {
                Runtime::Processes
            } else {
                Runtime::Native
            },
            ..Description::default()
        }
    }

    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        Ok(Profile {
            known_failures: vec![modelfuzz_core::KnownFailure::signature(
                "needs lag = 0",
                "a test",
            )],
            ..Profile::default()
        })
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        let module = format!("---- MODULE M ----\n{ACTIONS}\n{}\n====", self.definitions);
        let config = ("M.cfg", "INIT Init NEXT Next");
        Ok(SpecFiles::new([("M.tla", &*module)], "M.tla", config))
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(self.clone()))
    }
}

/// The kinds of the choices that had an effect.
#[derive(Default)]
struct Kinds(Vec<ChoiceKind>);

impl Observer for Kinds {
    fn choice(&mut self, _: usize, choice: Choice, applied: &Applied) {
        if *applied != Applied::Skipped {
            self.0.push(choice.kind());
        }
    }
}

fn server(definitions: &'static str) -> Backup {
    Backup {
        definitions,
        is_server: true,
        ..Backup::default()
    }
}

fn run_with(
    target: &Backup,
    options: &Options,
    schedule: &str,
) -> (Option<Failure>, Vec<ChoiceKind>) {
    let schedule = schedule.replace("; ", "\n").parse().unwrap();
    let mut kinds = Kinds::default();
    let mut execution = Execution::new(target, options).unwrap();
    (execution.run(&schedule, &mut kinds).err(), kinds.0)
}

fn run(target: &Backup, schedule: &str) -> (Option<Failure>, Vec<ChoiceKind>) {
    run_with(target, &Options::default(), schedule)
}

fn signature(target: &Backup, schedule: &str) -> Option<String> {
    let (failure, _) = run(target, schedule);
    failure.map(|failure| failure.signature.to_string())
}

const CAUGHT_UP: &str = "CaughtUp == lag = 0\nAfterHealing == guess > 0 /\\ CaughtUp";
const STUCK: &str = "call n1 0 x2; crash n1 keep";

#[test]
fn servers_get_only_ticks_until_the_predicate_holds() {
    let (failure, kinds) = run(&server(CAUGHT_UP), "call n1 0 x2");
    assert_eq!(failure, None);
    assert_eq!(
        kinds,
        [
            ChoiceKind::Call,
            ChoiceKind::Tick,
            ChoiceKind::Tick,
            ChoiceKind::Tick
        ]
    );
}

#[test]
fn the_failure_has_the_false_conjunct_and_the_state() {
    // The predicate holds at the end of the schedule, but only because the state is stale.
    let (failure, kinds) = run(&server(CAUGHT_UP), STUCK);

    let expected = "\
failure: liveness: AfterHealing needs lag = 0
  `lag = 0` is false: lag = 2
  after the schedule, all nodes ran without faults for 240.0 simulated seconds, but this is still false
      lag = 0
    at M.tla:7:13
      lag = 2
  in the closest of 2 possible model states
      lag = 2
      guess = 2
  help: if the system needs more time, increase StableRounds in the spec
";
    assert_eq!(failure.unwrap().to_string(), expected);
    assert_eq!(kinds.len(), 4 + 60);
}

#[test]
fn other_systems_also_get_timeouts() {
    let target = Backup {
        is_server: false,
        ..server(CAUGHT_UP)
    };

    let (failure, kinds) = run(&target, "call n1 0 x4; tick n1");
    assert!(failure.is_none() && kinds.contains(&ChoiceKind::Timeout));

    let (failure, _) = run(&target, "call n1 0 x2; tick n1; crash n1 keep");
    assert!(failure.unwrap().reason.contains("for 2000 timeouts"));
}

#[test]
fn a_server_that_exits_during_the_wait_restarts() {
    assert_eq!(
        signature(&server(CAUGHT_UP), "call n1 0; fault 0 n1 0 0"),
        None
    );
}

#[test]
fn the_wait_lasts_four_times_as_long_as_the_spec_expects() {
    let target = server("AfterHealing == lag = 0\nStableRounds == 1");
    assert_eq!(signature(&target, "call n1 0 x4"), None);
    assert!(signature(&target, "call n1 0 x5").is_some());
}

#[test]
fn one_matching_state_is_enough() {
    assert_eq!(signature(&server("AfterHealing == guess = 1"), ""), None);
    assert_eq!(signature(&server("AfterHealing == guess = 2"), ""), None);
    assert!(signature(&server("AfterHealing == guess = 3"), "").is_some());
}

#[test]
fn internal_steps_may_follow_the_last_event() {
    // The wait has five events. The steps before them lead to 7, and the step after them to 8.
    let definitions = "InternalStep == guess' = guess + 1 /\\ UNCHANGED lag
InternalSteps == 1
StableRounds == 1
AfterHealing == guess = 8";
    assert_eq!(signature(&server(definitions), ""), None);

    // The checks between the events must not add further steps.
    let definitions = "InternalStep == guess' = guess + 1 /\\ UNCHANGED lag
InternalSteps == 1
StableRounds == 1
AfterHealing == guess = 9";
    assert!(signature(&server(definitions), "").is_some());
}

#[test]
fn every_form_of_false_predicate_has_a_signature() {
    for (definitions, conjunct) in [
        ("AfterHealing == FALSE", "FALSE"),
        ("AfterHealing == \\A i \\in 1..2 : lag < i", "lag < i"),
        ("AfterHealing == \\E i \\in {} : lag = i", "{}"),
        ("AfterHealing == lag = 0 \\/ lag = 1", "lag = 0"),
        (
            "AfterHealing == IF lag > 0 THEN lag = 9 ELSE TRUE",
            "lag = 9",
        ),
    ] {
        let signature = signature(&server(definitions), STUCK).unwrap();
        assert!(
            signature.starts_with("liveness: AfterHealing needs") && signature.contains(conjunct),
            "{signature}"
        );
    }
}

#[test]
fn the_cluster_does_not_heal_without_the_model_or_without_conformance() {
    let mut no_model = Options::default();
    no_model.model = false;
    let mut no_conformance = Options::default();
    no_conformance.oracles = "liveness".parse().unwrap();

    for options in [no_model, no_conformance] {
        let (failure, kinds) = run_with(&server(CAUGHT_UP), &options, STUCK);
        assert_eq!((failure, kinds.len()), (None, 2));
    }
}

#[test]
fn mistakes_in_the_predicate_are_spec_errors() {
    for (definitions, name) in [
        ("AfterHealing(i) == lag = i", "AfterHealing"),
        ("AfterHealing == lag' = 0", "AfterHealing"),
        ("AfterHealing == <>(lag = 0)", "AfterHealing"),
        ("AfterHealing == TRUE\nStableRounds == 0", "positive"),
        ("AfterHealing == TRUE\nStableRounds == lag", "positive"),
    ] {
        let error = Execution::new(&server(definitions), &Options::default()).err();
        let error = error.unwrap().to_string();
        assert!(error.contains(name), "{error}");
    }

    let signature = signature(&server("AfterHealing == lag"), "").unwrap();
    assert!(signature.starts_with("spec: "), "{signature}");
}

#[test]
fn the_search_stops_extending_a_prefix_that_has_an_ignored_failure() {
    let target = server(CAUGHT_UP);
    let mut options = Options::default();
    options.max_choices = 40;
    let runner = &mut Runner::new(&target, &options).unwrap();
    let mut alone = Execution::new(&target, &options).unwrap();
    let (mut search, mut totals) = (
        Search::new(runner, CoverageSource::View),
        runner.new_totals(),
    );

    // Most schedules are guided once there is a corpus.
    let input = &mut Input::Stored(&"heal".parse().unwrap());
    search
        .run(runner, &mut totals, input, &mut |_, _| {}, &mut ())
        .unwrap();

    let (mut known, mut tails, mut doomed) = (0, 0, 0);
    for seed in 0..500 {
        let mut plan = search
            .plan(runner, &mut totals, Request::new(seed))
            .unwrap();
        let planned = plan.schedule().clone();
        let input = &mut Input::Planned(&mut plan);
        if let Some(failure) = search
            .run(runner, &mut totals, input, &mut |_, _| {}, &mut ())
            .unwrap()
        {
            assert!(totals.count_if_known(&failure));
            known += 1;
        }

        // The choices of a tail are `heal` until the execution makes them.
        let mut prefix = planned.clone();
        while prefix.0.pop_if(|last| *last == Choice::Heal).is_some() {}
        if prefix != planned && !prefix.0.is_empty() {
            tails += 1;
            doomed += usize::from(alone.run(&prefix, &mut ()).is_err());
        }
    }

    assert!(known > 10 && tails > 50, "{known} and {tails}");
    assert!(doomed < 10, "{doomed} of {tails}");
}

#[test]
fn a_run_says_that_it_did_not_check_the_predicate() {
    for (oracles, warnings) in [
        ("liveness", 1),
        ("conformance", 1),
        ("conformance,liveness", 0),
    ] {
        let target = server(CAUGHT_UP);
        let mut options = Options::default();
        options.oracles = oracles.parse().unwrap();
        let execution = Execution::new(&target, &options).unwrap();
        let totals = Totals::new(&options, &execution);
        assert_eq!(totals.warnings().len(), warnings);
    }
}
