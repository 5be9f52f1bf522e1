//! Failing schedules from which no choice can be deleted, although shorter ones exist.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation};
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::runner::Runner;
use modelfuzz_pipeline::{Budget, Minimized, Minimizer, Settings};

/// A node that sends a ball after each timeout, and returns every ball that it gets.
#[derive(Default)]
struct Player {
    timeouts: u32,
    /// The largest number of hops that a ball has taken to get here.
    longest: u32,
}

impl Node for Player {
    type Message = u32;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        self.timeouts += 1;
        cx.send(NodeId((cx.id().0 + 1) % 3), 1);
    }

    fn receive(&mut self, from: NodeId, hops: u32, cx: &mut Context<'_, Self>) {
        self.longest = self.longest.max(hops);
        if hops < 5 {
            cx.send(from, hops + 1);
        }
    }
}

/// Minimises a schedule in which a player fails under this condition.
fn minimize(has_failed: fn(&Player) -> bool, text: &str, work: Option<u64>) -> Minimized {
    let target = Simulation::new("players", |_| Player::default())
        .disable(&[ChoiceKind::Crash])
        .max_choices(30)
        .invariant("safe", move |cluster| !cluster.running().any(has_failed));

    let mut settings = Settings::defaults(&target);
    settings.options.oracles = "conformance".parse().unwrap();
    let mut minimizer = Minimizer {
        runner: &mut Runner::new(&target, &settings.options).unwrap(),
        settings: &settings,
        budget: Budget {
            work,
            ..Budget::default()
        },
        reporter: &mut (),
        executor: None,
        helpers: &mut (),
        explains: false,
    };

    let schedule: Schedule = text.parse().unwrap();
    minimizer.minimize(&schedule, None).unwrap().unwrap()
}

fn minimized(has_failed: fn(&Player) -> bool, text: &str) -> usize {
    let result = minimize(has_failed, text, None);
    result.record.file.schedule.0.len()
}

#[test]
fn a_shorter_route_replaces_a_long_one() {
    let text = "timeout n1\n".repeat(20);
    assert_eq!(minimized(|it| it.timeouts == 20, &text), 20);
    assert_eq!(
        minimized(|it| it.timeouts == 20 || it.longest == 3, &text),
        4
    );
}

#[test]
fn the_random_passes_give_up_in_time_to_finish_within_a_small_budget() {
    let text = "timeout n1\n".repeat(20);
    assert!(minimize(|it| it.timeouts == 20, &text, Some(30_000)).has_converged);
}

#[test]
fn a_result_has_no_exchanges_whenever_the_minimiser_stops() {
    let rally = "deliver n1->n2 1\ntimeout n3\ndeliver n2->n1 1\ndeliver n3->n1 1\n".repeat(3);
    let text = format!("timeout n1\n{rally}{}", "timeout n2\n".repeat(5));
    let has_failed = |it: &Player| it.longest == 5 && it.timeouts == 5;

    for work in (0..3_000).step_by(100) {
        let result = minimize(has_failed, &text, Some(work));
        let choices = result.record.file.schedule.to_string();
        assert!(result.record.failure.is_some(), "{work}: {choices}");
        assert!(!choices.contains("exchange"), "{work}: {choices}");
    }
}
