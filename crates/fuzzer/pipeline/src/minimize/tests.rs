//! Minimises the failures of toy systems, which are functions from a schedule to its result.

use modelfuzz_core::schedule::{Choice, ChoiceKind};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{Options, SpecFiles, Target, TargetError};

use super::scheduler::{Pass, Scheduler};
use super::*;

/// Panics after timeouts at n3, n2 and n1 in a row, or after 150 timeouts. An executor replaces it in most tests.
#[derive(Default)]
struct Countdown(Vec<u8>);

impl System for Countdown {
    fn nodes(&self) -> u8 {
        3
    }

    fn reset(&mut self, _: &mut Trace) {
        self.0.clear();
    }

    fn apply(&mut self, choice: Choice, _: &mut Trace) -> Applied {
        let Choice::Timeout { node } = choice else {
            return Applied::Skipped;
        };

        self.0.push(node.0);
        assert!(!self.0.ends_with(&[2, 1, 0]) && self.0.len() < 150);
        Applied::Done(choice)
    }
}

struct ToyTarget;

impl Target for ToyTarget {
    fn name(&self) -> &'static str {
        "toy"
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        Err("there is no spec".into())
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(Countdown::default()))
    }
}

/// What an executor charges for each of its processes.
const START_WORK: u64 = 3_000;

/// Returns the choices that had an effect, if the schedule fails.
type Toy = fn(&[Choice]) -> Option<Vec<Choice>>;

fn crash(done: Vec<Choice>) -> FailedRun {
    FailedRun {
        signature: Signature::parse("crash: a toy").unwrap(),
        is_fatal: true,
        done,
    }
}

fn minimize_with(
    executor: Option<Executor<'_>>,
    text: &str,
    signature: Option<&Signature>,
    max_choices: usize,
    budget: Budget,
) -> Option<Minimized> {
    let mut settings = Settings::defaults(&ToyTarget);
    (settings.options.model, settings.options.max_choices) = (false, max_choices);

    let mut minimizer = Minimizer {
        runner: &mut Runner::new(&ToyTarget, &settings.options).unwrap(),
        settings: &settings,
        budget,
        reporter: &mut (),
        executor: executor.map(|it| it as Executor<'_>),
        helpers: &mut (),
        explains: false,
    };
    let schedule = text.parse().unwrap();
    minimizer.minimize(&schedule, signature).unwrap()
}

fn minimize(toy: Toy, text: &str, max_choices: usize, budget: Budget) -> Option<Minimized> {
    let mut executor = |schedule: &Schedule, _| Ok((toy(&schedule.0).map(crash), START_WORK));
    minimize_with(Some(&mut executor), text, None, max_choices, budget)
}

fn shortest(toy: Toy, text: &str, max_choices: usize) -> String {
    let minimized = minimize(toy, text, max_choices, Budget::default()).unwrap();
    assert!(minimized.has_converged && minimized.spent.executions < 500);
    minimized.record.file.schedule.to_string()
}

/// Fails after three writes at n2, if n2 had a timeout before. Heals have no effect.
fn sum(choices: &[Choice]) -> Option<Vec<Choice>> {
    let (mut writes, mut is_ready, mut done) = (0, false, Vec::new());
    for choice in choices.iter().filter(|choice| **choice != Choice::Heal) {
        match choice {
            Choice::Timeout { node } if node.0 == 1 => is_ready = true,
            Choice::Call { node, call } if node.0 == 1 && is_ready => writes += call.count,
            _ => {}
        }

        done.push(*choice);
        if writes >= 3 {
            return Some(done);
        }
    }
    None
}

fn noisy_sum() -> String {
    let noise = "heal\ntimeout n1\ndeliver n1->n2 8\ncrash n3 keep\nrestart n3\n".repeat(8);
    format!("{noise}timeout n2\n{noise}call n2 0\n{noise}call n2 0\n{noise}call n2 0 x5\n{noise}")
}

#[test]
fn only_the_necessary_choices_remain() {
    assert_eq!(shortest(sum, &noisy_sum(), 500), "timeout n2\ncall n2 0 x3");
}

#[test]
fn it_stops_at_either_limit_with_the_best_so_far() {
    for (executions, work) in [(Some(10), None), (None, Some(30_000))] {
        let budget = Budget {
            executions,
            work,
            ..Budget::default()
        };
        let minimized = minimize(sum, &noisy_sum(), 500, budget).unwrap();
        assert!(!minimized.has_converged && minimized.spent.executions == 10);

        let best = minimized.record.file.schedule.0;
        assert!(sum(&best).is_some() && best.len() < noisy_sum().lines().count());
    }
}

#[test]
fn a_crash_that_an_earlier_candidate_has_caused_does_not_count() {
    let mut executor = |schedule: &Schedule, needs_new_process: bool| {
        let is_corrupted = !needs_new_process && schedule.0.len() == 1;
        let done = sum(&schedule.0).or(is_corrupted.then(|| schedule.0.clone()));
        Ok((done.map(crash), 0))
    };

    let minimized = minimize_with(
        Some(&mut executor),
        &noisy_sum(),
        Some(&crash(Vec::new()).signature),
        500,
        Budget::default(),
    );
    let result = minimized.unwrap().record.file.schedule;
    assert_eq!(result.to_string(), "timeout n2\ncall n2 0 x3");
}

#[test]
fn a_schedule_without_a_failure_has_no_result() {
    assert!(minimize(sum, "timeout n2\ncall n2 0 x2", 9, Budget::default()).is_none());
}

#[test]
fn a_copy_keeps_its_original_when_later_messages_are_removed() {
    // Fails if the first message on a link is delivered again.
    let first_again: Toy = |choices| {
        let mut delivered = 0;
        for choice in choices {
            match choice {
                Choice::Deliver { count, .. } => delivered += count,
                Choice::Redeliver { age, .. } if *age == delivered => {
                    return Some(choices.to_vec());
                }
                _ => {}
            }
        }
        None
    };

    let text = "deliver n1->n2 1\n".repeat(30) + "redeliver n1->n2 30";
    assert_eq!(
        shortest(first_again, &text, 500),
        "deliver n1->n2 1\nredeliver n1->n2 1"
    );
}

#[test]
fn a_choice_without_an_effect_does_not_hide_the_stable_phase() {
    // Fails after a write and a tick. A schedule without a tick gets one from the stable phase.
    let needs_tick: Toy = |choices| {
        let find = |kind| choices.iter().copied().find(|choice| choice.kind() == kind);
        let tick = find(ChoiceKind::Tick).unwrap_or("tick n1 8".parse().unwrap());
        Some(vec![find(ChoiceKind::Call)?, tick])
    };
    assert_eq!(
        shortest(needs_tick, "restart n1\ncall n1 0", 500),
        "call n1 0\ntick n1 1"
    );
}

#[test]
fn a_schedule_shrinks_even_if_it_has_no_room_for_the_stable_phase() {
    // Fails once a write is followed by five ticks, which the stable phase supplies.
    let needs_ticks: Toy = |choices| {
        let write = choices
            .iter()
            .position(|it| it.kind() == ChoiceKind::Call)?;
        let ticks = choices[write..]
            .iter()
            .filter(|it| it.kind() == ChoiceKind::Tick);
        let missing = vec!["tick n1 1".parse().unwrap(); 5 - ticks.count()];
        Some([choices, &missing].concat())
    };
    assert_eq!(
        shortest(needs_ticks, "timeout n1\ncall n1 0\ntimeout n2", 4),
        "call n1 0"
    );
}

#[test]
fn random_edits_shorten_a_long_schedule_before_the_passes_use_up_the_budget() {
    let budget = Budget {
        executions: Some(300),
        ..Budget::default()
    };

    // No single deletion leads to a countdown.
    let schedule = "timeout n1\ntimeout n2\ntimeout n3\n".repeat(50);
    let minimized = minimize_with(None, &schedule, None, 500, budget);
    assert_eq!(
        minimized.unwrap().record.file.schedule.to_string(),
        "timeout n3\ntimeout n2\ntimeout n1"
    );
}

fn executions(count: u64) -> Budget {
    Budget {
        executions: Some(count),
        ..Budget::default()
    }
}

#[test]
fn even_without_a_budget_the_result_ends_at_its_failure() {
    let countdown = "timeout n1\ntimeout n3\ntimeout n2\ntimeout n1";
    let schedule = format!("heal\n{countdown}\n{}", "timeout n2\n".repeat(100));
    let minimized = minimize_with(None, &schedule, None, 500, executions(1)).unwrap();

    assert!(!minimized.has_converged && minimized.spent.executions == 1);
    assert_eq!(minimized.record.file.schedule.to_string(), countdown);
}

#[test]
fn a_cut_that_loses_the_failure_is_undone() {
    // The heal seems to have no effect.
    let needs_heal: Toy = |choices| (choices.len() == 2).then(|| choices[1..].to_vec());
    let minimized = minimize(needs_heal, "heal\ntimeout n1", 500, executions(1)).unwrap();
    assert_eq!(minimized.record.file.schedule.0.len(), 2);
}

#[test]
fn a_result_has_converged_only_after_the_last_pass() {
    // Only the pass for pairs can remove the first and the last choice, which must go together.
    let balanced: Toy = |choices| {
        let count = |kind| choices.iter().filter(|it| it.kind() == kind).count();
        let is_failure = count(ChoiceKind::Timeout) == 20
            && count(ChoiceKind::Crash) == count(ChoiceKind::Restart);
        is_failure.then(|| choices.to_vec())
    };
    let middle = "timeout n1\ntimeout n2\n".repeat(10);
    let text = format!("crash n1 lose\n{middle}restart n1");

    let whole = minimize(balanced, &text, 500, Budget::default()).unwrap();
    assert!(whole.has_converged && whole.record.file.schedule.0.len() == 20);

    let all = whole.spent.executions;
    for count in (1..all).rev().step_by(20) {
        let part = minimize(balanced, &text, 500, executions(count)).unwrap();
        assert!(!part.has_converged, "after {count} of {all} executions");
    }
}

/// A pass that deletes the first choice, and pays for that with some useless executions.
struct Costly {
    useless: usize,
}

impl Pass for Costly {
    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        for _ in 0..self.useless {
            shrinker.fails(&Schedule(shrinker.best.clone()))?;
        }
        shrinker.attempt(shrinker.best[1..].to_vec())
    }
}

#[test]
fn the_pass_that_gains_most_for_its_work_gets_the_turns() {
    let mut settings = Settings::defaults(&ToyTarget);
    settings.options.model = false;
    let mut executor = |schedule: &Schedule, _| Ok((Some(crash(schedule.0.clone())), 1_000));
    let mut minimizer = Minimizer {
        runner: &mut Runner::new(&ToyTarget, &settings.options).unwrap(),
        settings: &settings,
        budget: executions(400),
        reporter: &mut (),
        executor: Some(&mut executor),
        helpers: &mut (),
        explains: false,
    };

    let schedule: Schedule = "timeout n1\n".repeat(400).parse().unwrap();
    let mut candidates = Candidates::new(&mut minimizer, &schedule);
    let mut shrinker = Shrinker::new(&mut candidates, schedule.clone(), &crash(schedule.0));

    let passes = [7, 7, 0, 7].map(|useless| Box::new(Costly { useless }) as Box<dyn Pass>);
    let mut scheduler = Scheduler::new(passes.into(), 1);
    while let Ok(true) = scheduler.turn(&mut shrinker) {}

    // Equal turns would leave more than 260 choices, and the list's order 350.
    assert!(shrinker.best.len() < 160, "{}", shrinker.best.len());
}
