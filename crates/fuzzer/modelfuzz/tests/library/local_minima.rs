//! Failing schedules from which no choice can be deleted, although shorter ones exist.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation};
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::runner::Runner;
use modelfuzz_pipeline::{Budget, Minimizer, Settings};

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

/// Returns the length of the minimised schedule, if a player fails under this condition.
fn minimized(has_failed: fn(&Player) -> bool, text: &str) -> usize {
    let target = Simulation::new("players", |_| Player::default())
        .disable(&[ChoiceKind::Crash])
        .max_choices(30)
        .invariant("safe", move |cluster| !cluster.running().any(has_failed));

    let mut settings = Settings::defaults(&target);
    settings.options.oracles = "conformance".parse().unwrap();
    let mut minimizer = Minimizer {
        runner: &mut Runner::new(&target, &settings.options).unwrap(),
        settings: &settings,
        budget: Budget::default(),
        reporter: &mut (),
        executor: None,
        explains: false,
    };

    let schedule: Schedule = text.parse().unwrap();
    let result = minimizer.minimize(&schedule, None).unwrap().unwrap();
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
