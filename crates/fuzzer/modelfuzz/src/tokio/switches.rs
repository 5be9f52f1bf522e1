//! Switches tasks at a lock or channel that is ready, where a multi-threaded runtime would let others run in parallel.
//!
//! Each of tokio's operations takes one unit of the task's cooperative budget, and yields if none is left. We therefore
//! use up the budget before a poll. We can do that for the tasks of calls, but only tokio's unstable hooks reach the others.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use tokio::task::Id;
use tokio::task::coop::{self, RestoreOnPending};

/// The number of polls for which a task gets no budget after a switch, so that the others can get ahead.
const HELD_POLLS: usize = 32;

/// The number of polls in a row that may leave the budget as it was. `io::copy` does that for ever if it gets one unit,
/// because it holds that while it asks for a second.
const MAX_IDLE_POLLS: usize = 16;

/// More than tokio's budget. An unconstrained task has no limit.
const MAX_BUDGET: usize = 256;

thread_local! {
    /// The state of the node whose tasks are running.
    static CURRENT: Cell<Switch> = const { Cell::new(Switch::None) };

    /// The last unit of some earlier budget. Dropping it sets the running task's budget to 1.
    static LAST_UNIT: Cell<Option<RestoreOnPending>> = const { Cell::new(None) };
}

/// The tasks whose operations count.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tasks {
    Calls,
    All,
}

/// A node's progress towards a switch.
#[derive(Clone, Copy)]
pub(super) enum Switch {
    None,
    /// The task that is running after this many further operations yields. The second number counts idle polls.
    Planned(Tasks, usize, usize),
    /// A task has just yielded. The node pauses, so that another input can come first.
    Made(Tasks, Id),
    /// The task gets no budget for this many further polls.
    Held(Tasks, Id, usize),
}

impl Switch {
    /// Runs a node's tasks, and returns whether they have paused for a switch.
    pub fn run<T>(&mut self, run_tasks: impl FnOnce() -> T) -> (T, bool) {
        CURRENT.set(*self);
        let result = run_tasks();
        *self = CURRENT.replace(Switch::None);

        let Switch::Made(tasks, task) = *self else {
            return (result, false);
        };
        *self = Switch::Held(tasks, task, HELD_POLLS);
        (result, true)
    }
}

/// Returns whether the running node must pause.
pub(super) fn is_made() -> bool {
    matches!(CURRENT.get(), Switch::Made(..))
}

/// Lets the schedule switch away from a call.
pub(super) async fn in_call<T>(call: impl Future<Output = T>) -> T {
    let (mut call, task) = (pin!(call), tokio::task::id());

    poll_fn(|cx| {
        before_poll(Tasks::Calls, task);
        let poll = call.as_mut().poll(cx);
        after_poll(Tasks::Calls, task);
        poll
    })
    .await
}

/// Lets the schedule switch away from any task.
#[cfg(tokio_unstable)]
pub(super) fn attach(builder: &mut tokio::runtime::Builder) {
    builder.on_before_task_poll(|task| before_poll(Tasks::All, task.id()));
    builder.on_after_task_poll(|task| after_poll(Tasks::All, task.id()));
}

fn before_poll(hook: Tasks, task: Id) {
    match CURRENT.get() {
        Switch::Planned(tasks, operations, _) if tasks == hook => limit_budget(operations),
        Switch::Held(tasks, held, polls) if (tasks, held) == (hook, task) => {
            limit_budget(0);
            CURRENT.set(match polls {
                1 => Switch::None,
                _ => Switch::Held(tasks, held, polls - 1),
            });
        }
        _ => {}
    }
}

fn after_poll(hook: Tasks, task: Id) {
    if let Switch::Planned(tasks, operations, idle) = CURRENT.get()
        && tasks == hook
    {
        CURRENT.set(match budget() {
            0 => Switch::Made(tasks, task),
            left if left < operations => Switch::Planned(tasks, left, 0),
            _ if idle < MAX_IDLE_POLLS => Switch::Planned(tasks, operations, idle + 1),
            _ => Switch::Made(tasks, task),
        });
    }
}

/// Returns what is left of the running task's budget.
fn budget() -> usize {
    let mut units = take_all();
    let count = units.len();

    while units.pop().is_some() {}
    count
}

fn limit_budget(limit: usize) {
    // A held task gets here in each poll, and taking all units is slow.
    if limit == 0
        && let Some(last) = LAST_UNIT.take()
    {
        drop(last);
        return LAST_UNIT.set(take_unit());
    }

    let mut units = take_all();
    if limit == 0 {
        LAST_UNIT.set(units.pop());
    }
    for _ in 0..limit {
        units.pop();
    }
    units.iter().for_each(RestoreOnPending::made_progress);
}

/// Takes the whole budget. Dropping a unit restores the budget that it has found, unless it has made progress.
fn take_all() -> Vec<RestoreOnPending> {
    Vec::from_iter((0..MAX_BUDGET).map_while(|_| take_unit()))
}

fn take_unit() -> Option<RestoreOnPending> {
    // Asking in vain would schedule a wake-up.
    coop::has_budget_remaining().then_some(())?;

    match coop::poll_proceed(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(unit) => Some(unit),
        Poll::Pending => None,
    }
}
