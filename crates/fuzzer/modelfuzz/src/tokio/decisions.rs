//! Decisions that let a schedule reorder tasks and split TCP writes.
//!
//! ```text
//! decide n1 2 yield        the second use of the network waits until all other tasks wait
//! decide n1 3 interrupt    n1 stops after two polls, so another input or a crash can come first
//! decide n1 2 split        the next two writes to TCP connections arrive in two parts each
//! ```
//!
//! tokio offers no way to reorder its run queue directly.

use std::cell::Cell;

use crate::{Context, Node};

const YIELD: &str = "yield";
const INTERRUPT: &str = "interrupt";
const SPLIT: &str = "split";

pub(super) const DECISIONS: &[&str] = &[YIELD, INTERRUPT, SPLIT];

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
    (0..).take_while(|_| cx.decide(decision)).count()
}

/// Counts a network operation, and returns whether the task must yield to all other tasks.
pub(super) fn must_yield() -> bool {
    UNTIL_YIELD.replace(UNTIL_YIELD.get().saturating_sub(1)) == 1
}
