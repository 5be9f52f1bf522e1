//! Earlier executions change neither the spec steps nor their views.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use modelfuzz_core::schedule::{Rng, Schedule};
use modelfuzz_engine::execution::{Execution, Observer, Visit};
use modelfuzz_engine::scheduler::Random;
use raft_rs_target::simulation;

/// The number of schedules. Half of them start like an earlier one.
const SCHEDULES: u64 = 40;

/// Records every step of the model.
#[derive(Default)]
struct Steps(Vec<(String, u64, u64, u64)>);

impl Observer for Steps {
    fn visit(&mut self, visit: Visit<'_>) {
        self.0.push((
            visit.action.to_owned(),
            visit.from,
            visit.to,
            visit.after.fingerprint(),
        ));
    }
}

fn steps(execution: &mut Execution, schedule: &Schedule) -> (Steps, Option<String>) {
    let mut steps = Steps::default();
    let end = execution
        .run(schedule, &mut steps)
        .err()
        .map(|finding| finding.to_string());
    (steps, end)
}

fn schedule(number: u64) -> Schedule {
    let draw = |seed| Random::with_macros(10).schedule(&mut Rng::new(seed), 60);
    let mut schedule = draw(number);
    if number % 2 == 1 {
        let earlier = draw(number / 2);
        schedule.0.splice(..30, earlier.0.into_iter().take(30));
    }
    schedule
}

#[test]
fn earlier_executions_do_not_change_the_steps() {
    let options =
        modelfuzz_testkit::options(&simulation(), &["allow-bug=next_index_not_above_match"]);
    let mut used = Execution::new(&simulation(), &options).unwrap();

    for number in 0..SCHEDULES {
        let schedule = schedule(number);
        let mut fresh = Execution::new(&simulation(), &options).unwrap();
        let (after_others, end) = steps(&mut used, &schedule);
        let (alone, other) = steps(&mut fresh, &schedule);

        assert!(!alone.0.is_empty(), "schedule {number} has no steps");
        assert!(
            after_others.0 == alone.0,
            "schedule {number} has different steps"
        );
        assert_eq!(end, other, "schedule {number} ends differently");
    }
}
