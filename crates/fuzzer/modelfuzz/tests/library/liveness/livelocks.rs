//! Exchanges of messages that never end.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, TestError};

use super::{failure, signature};

/// A node that passes a token around the ring for ever, and counts its ticks.
struct Member {
    ticks: u32,
    received: Arc<AtomicU64>,
}

impl Member {
    fn pass_token(cx: &mut Context<'_, Self>) {
        cx.send(NodeId((cx.id().0 + 1) % 3), "token");
    }
}

impl Node for Member {
    type Message = &'static str;
    const HAS_TICKS: bool = true;

    fn tick(&mut self, _: &mut Context<'_, Self>) {
        self.ticks += 1;
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        Member::pass_token(cx);
    }

    fn receive(&mut self, _: NodeId, _: &'static str, cx: &mut Context<'_, Self>) {
        self.received.fetch_add(1, Ordering::Relaxed);
        Member::pass_token(cx);
    }
}

/// Returns a ring that has healed after this many ticks, and its count of received messages.
fn ring(ticks: u32) -> (Simulation<Member>, Arc<AtomicU64>) {
    let count = Arc::new(AtomicU64::new(0));
    let received = Arc::clone(&count);

    let start = move |_: &mut Context<'_, Member>| Member {
        ticks: 0,
        received: Arc::clone(&received),
    };
    let simulation = Simulation::new("ring", start)
        .stable_rounds(25)
        .after_healing("ready", move |cluster| {
            cluster.running().all(|node| node.ticks >= ticks)
        });
    (simulation, count)
}

#[test]
fn a_livelock_is_named() {
    let text = failure(&ring(u32::MAX).0, "timeout n1")
        .unwrap()
        .to_string();

    assert!(text.contains("does not become true (livelock)"), "{text}");
    assert!(text.contains("n1->n2 \"token\""), "{text}");
}

#[test]
fn an_endless_exchange_is_no_failure_and_takes_few_deliveries() {
    let (simulation, received) = ring(90);
    assert_eq!(signature(&simulation, "timeout n1"), "");

    // These are two executions of at most 90 rounds, in each of which three nodes tick.
    let per_tick = received.load(Ordering::Relaxed) / 540;
    assert!((2..10).contains(&per_tick), "{per_tick}");
}

/// Returns a ring that has healed once the token has made this many hops.
fn transfer(hops: u64, rounds: usize) -> Simulation<Member> {
    let start = |cx: &mut Context<'_, Member>| {
        if cx.id() == NodeId(0) {
            Member::pass_token(cx);
        }
        Member {
            ticks: 0,
            received: Arc::default(),
        }
    };
    let count = |node: &Member| node.received.load(Ordering::Relaxed);

    Simulation::new("transfer", start)
        .max_choices(1)
        .disable(&[ChoiceKind::Crash, ChoiceKind::Drop])
        .stable_rounds(rounds)
        .after_healing("done", move |cluster| {
            cluster.running().map(count).sum::<u64>() >= hops
        })
}

#[test]
fn a_long_transfer_whose_messages_look_alike_is_no_livelock() {
    assert_eq!(signature(&transfer(20_000, 25), "heal"), "");
}

#[test]
#[ignore = "daily"]
fn a_livelock_that_takes_too_long_to_confirm_is_unknown() {
    let directory = tempfile::tempdir().unwrap();
    let simulation =
        transfer(u64::MAX, 1500).waive("activity", "Further schedules would take long.");
    let result = modelfuzz::test(&simulation)
        .failures(directory.path())
        .runs(1)
        .try_run();
    assert!(
        matches!(&result, Err(TestError::Unknown(it)) if it.contains("could not decide `liveness/livelock`")),
        "{result:?}"
    );
}

#[test]
fn a_quiet_cluster_has_no_livelock() {
    assert_eq!(
        signature(&ring(u32::MAX).0, "heal"),
        "liveness: `ready` does not become true"
    );
}
