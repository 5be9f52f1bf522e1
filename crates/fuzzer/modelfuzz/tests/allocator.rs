//! An allocator that reads the clock, as mimalloc and jemalloc do. It needs a program of its own.
#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![expect(
    clippy::disallowed_methods,
    clippy::unwrap_used,
    reason = "the simulation replaces the clock, and helpers of tests may panic"
)]

use std::alloc::{GlobalAlloc, Layout, System};
use std::hint::black_box;
use std::time::Instant;

use modelfuzz::{Context, Node, NodeId, Simulation};
use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::system::Applied;

const LARGE: usize = 1 << 20;

struct Timed;

// SAFETY: the system's allocator does the work.
unsafe impl GlobalAlloc for Timed {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the contract is the same.
        unsafe { System.alloc(layout) }
    }

    #[inline(never)]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if layout.size() >= LARGE {
            black_box(Instant::now());
        }
        // SAFETY: the contract is the same.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Timed = Timed;

struct Worker(fn());

impl Node for Worker {
    type Message = ();

    fn timeout(&mut self, _: &mut Context<Self>) {
        self.0();
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<Self>) {}
}

fn can_tick_after(work: fn()) -> bool {
    let simulation = Simulation::new("worker", move |_| Worker(work));
    let mut system = simulation.system(&simulation.defaults()).unwrap();
    let schedule: Schedule = "timeout n1\ntick n1 1".parse().unwrap();

    let mut trace = Vec::new();
    system.reset(&mut trace);
    assert_ne!(system.apply(schedule.0[0], &mut trace), Applied::Skipped);
    system.apply(schedule.0[1], &mut trace) != Applied::Skipped
}

#[test]
fn only_a_read_by_the_node_makes_time_matter() {
    assert!(!can_tick_after(|| drop(black_box(vec![1_u8; LARGE]))));
    assert!(can_tick_after(|| _ = black_box(Instant::now())));
}
