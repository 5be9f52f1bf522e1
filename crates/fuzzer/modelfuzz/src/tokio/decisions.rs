//! Decisions that let a schedule reorder tasks, split TCP writes and delay syncs.
//!
//! ```text
//! decide n1 2 yield        the second use of the network waits until all other tasks wait
//! decide n1 3 interrupt    n1 stops after two polls, so another input or a crash can come first
//! decide n1 2 split        the next two writes to TCP connections arrive in two parts each
//! decide n1 2 switch       a call yields at its second use of a lock or channel, and n1 pauses
//! decide n1 2 slow-sync    the second sync by one of n1's threads waits for n1's next timer
//! decide n1 2 preempt      like `switch`, but in any task; needs `--cfg tokio_unstable`
//! ```
//!
//! tokio offers no way to reorder its run queue directly.

use std::cell::Cell;

use super::switches::{Switch, Tasks};
use crate::{Context, Node};

const YIELD: &str = "yield";
const INTERRUPT: &str = "interrupt";
const SPLIT: &str = "split";
const SWITCH: &str = "switch";
const SLOW_SYNC: &str = "slow-sync";
pub(super) const PREEMPT: &str = "preempt";

pub(super) const DECISIONS: &[&str] = &[YIELD, INTERRUPT, SPLIT, SWITCH, SLOW_SYNC, PREEMPT];

thread_local! {
    /// The number of network operations until a task yields, or 0.
    static UNTIL_YIELD: Cell<usize> = const { Cell::new(0) };
}

/// Consumes the `interrupt` decision, and returns the number of polls before the node is paused.
pub(super) fn take_interrupt<N: Node>(cx: &mut Context<'_, N>) -> Option<usize> {
    take_count(cx, INTERRUPT).checked_sub(1)
}

/// Consumes the `split` decision, and returns the number of writes to split.
pub(super) fn take_splits<N: Node>(cx: &mut Context<'_, N>) -> usize {
    take_count(cx, SPLIT)
}

/// Consumes the `switch` and `preempt` decisions.
pub(super) fn take_switch<N: Node>(cx: &mut Context<'_, N>) -> Option<Switch> {
    let mut plan = |decision, tasks| {
        Some(Switch::Planned(
            tasks,
            take_count(cx, decision).checked_sub(1)?,
            0,
        ))
    };
    plan(SWITCH, Tasks::Calls).or_else(|| plan(PREEMPT, Tasks::All))
}

/// Consumes the `slow-sync` decision, and returns the number of the sync.
pub(super) fn take_slow_sync<N: Node>(cx: &mut Context<'_, N>) -> Option<usize> {
    Some(take_count(cx, SLOW_SYNC)).filter(|number| *number > 0)
}

/// Runs a node's tasks under the `yield` decision. `until_yield` carries the count over to the
/// node's next input.
pub(super) fn with_yield<N: Node, T>(
    cx: &mut Context<'_, N>,
    until_yield: &Cell<usize>,
    run_tasks: impl FnOnce() -> T,
) -> T {
    match take_count(cx, YIELD) {
        0 => UNTIL_YIELD.set(until_yield.get()),
        count => UNTIL_YIELD.set(count),
    }

    let result = run_tasks();
    until_yield.set(UNTIL_YIELD.take());
    result
}

fn take_count<N: Node>(cx: &mut Context<'_, N>, decision: &str) -> usize {
    (0..)
        .take_while(|_| cx.has_decisions() && cx.decide(decision))
        .count()
}

/// Counts a network operation, and returns whether the task must yield to all other tasks.
pub(super) fn must_yield() -> bool {
    UNTIL_YIELD.replace(UNTIL_YIELD.get().saturating_sub(1)) == 1
}
