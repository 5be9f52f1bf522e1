//! Exchanges of messages that never end.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use modelfuzz::{Context, Node, NodeId, Simulation};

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
fn a_livelock_is_named_and_takes_few_deliveries() {
    let (simulation, received) = ring(u32::MAX);
    let text = failure(&simulation, "timeout n1").unwrap().to_string();

    assert!(text.contains("does not become true (livelock)"), "{text}");
    assert!(text.contains("n1->n2 \"token\""), "{text}");

    // These are two executions of 100 rounds, in each of which three nodes tick.
    let per_tick = received.load(Ordering::Relaxed) / 600;
    assert!((3..10).contains(&per_tick), "{per_tick}");
}

#[test]
fn an_endless_exchange_is_no_failure_by_itself() {
    assert_eq!(signature(&ring(90).0, "timeout n1"), "");
}

#[test]
fn a_quiet_cluster_has_no_livelock() {
    assert_eq!(
        signature(&ring(u32::MAX).0, "heal"),
        "liveness: `ready` does not become true"
    );
}
