//! The simulated cluster's clock and its nodes' timers.
//!
//! All nodes share one clock, so there is no drift, and timers may fire late but never early. The
//! simulation therefore cannot break a correct system that relies on leases.

use std::cell::Cell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use super::node::{Context, Node};
use modelfuzz_core::environment;
use modelfuzz_core::node::NodeId;

/// The duration of a `tick` with count 1. Each increment quadruples it, up to about 16 seconds at
/// count 8.
const SHORTEST_TICK: Duration = Duration::from_millis(1);

/// A handle returned by [`Context::set_timer`], which can be used to cancel the timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timer {
    // Timers fire in the order of these fields.
    deadline: Duration,
    number: u64,
}

/// A timer's callback, shared between the running cluster and its snapshots.
pub(crate) type Handler<N> = Rc<dyn Fn(&mut N, &mut Context<'_, N>)>;

/// Timers in the order in which they fire. Unlike a `BTreeMap`, this adds little code to each type of node.
pub(crate) type Timers<N> = VecDeque<(Timer, NodeId, Handler<N>)>;

pub(crate) struct Clock<N: Node> {
    now: Duration,
    /// Whether a node has read the clock or set a timer in this execution.
    is_used: Cell<bool>,
    timers: Timers<N>,
    timers_set: u64,
}

// Deriving this would add an `N: Clone` bound.
impl<N: Node> Clone for Clock<N> {
    fn clone(&self) -> Clock<N> {
        Clock {
            now: self.now,
            is_used: self.is_used.clone(),
            timers: self.timers.clone(),
            timers_set: self.timers_set,
        }
    }
}

impl<N: Node> Clock<N> {
    pub(crate) fn new() -> Clock<N> {
        Clock {
            now: Duration::ZERO,
            is_used: Cell::new(false),
            timers: Timers::new(),
            timers_set: 0,
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.is_used.set(true);
        self.now
    }

    /// Returns the time, for callers other than nodes.
    pub(crate) fn elapsed(&self) -> Duration {
        self.now
    }

    pub(crate) fn is_used(&self) -> bool {
        self.is_used.get() || environment::has_read_clock()
    }

    /// Advances the clock for a `tick` choice with a count from 1 to 8.
    pub(crate) fn tick(&mut self, count: u8) {
        let time = SHORTEST_TICK * 4_u32.pow(u32::from(count - 1));
        self.advance_to(self.now.saturating_add(time));
    }

    pub(crate) fn advance_to(&mut self, time: Duration) {
        self.now = self.now.max(time);
        environment::set_time(self.now);
    }

    pub(crate) fn set(&mut self, node: NodeId, delay: Duration, handler: Handler<N>) -> Timer {
        self.timers_set += 1;
        let timer = Timer {
            deadline: self.now().saturating_add(delay),
            number: self.timers_set,
        };

        self.insert(timer, node, handler);
        timer
    }

    fn insert(&mut self, timer: Timer, node: NodeId, handler: Handler<N>) {
        self.timers
            .insert(self.position(timer), (timer, node, handler));
    }

    fn position(&self, timer: Timer) -> usize {
        self.timers.partition_point(|(other, ..)| *other < timer)
    }

    pub(crate) fn cancel(&mut self, timer: Timer) {
        let at = self.position(timer);
        if self.timers.get(at).is_some_and(|(it, ..)| *it == timer) {
            self.timers.remove(at);
        }
    }

    pub(crate) fn cancel_all(&mut self, node: NodeId) {
        self.timers.retain(|(_, owner, _)| *owner != node);
    }

    /// Replaces a node's timers, and returns the old ones.
    pub(crate) fn swap_timers(&mut self, node: NodeId, new: Timers<N>) -> Timers<N> {
        let all = std::mem::take(&mut self.timers).into_iter();
        let (old, others) = all.partition(|(_, owner, _)| *owner == node);
        self.timers = others;
        for (timer, node, handler) in new {
            self.insert(timer, node, handler);
        }
        old
    }

    /// Removes a node's earliest timer and advances the clock to its deadline.
    pub(crate) fn take_next(&mut self, node: NodeId) -> Option<Handler<N>> {
        let (timer, _, handler) = self.timers.remove(self.first_of(node)?)?;
        self.advance_to(timer.deadline);
        Some(handler)
    }

    fn first_of(&self, node: NodeId) -> Option<usize> {
        self.timers.iter().position(|(_, owner, _)| *owner == node)
    }

    pub(crate) fn has_timer(&self, node: NodeId) -> bool {
        self.first_of(node).is_some()
    }

    /// Returns whether a node has the earliest timer.
    pub(crate) fn is_next(&self, node: NodeId) -> bool {
        (self.timers.front()).is_some_and(|(_, owner, _)| *owner == node)
    }

    /// Lists the nodes with pending timers, earliest deadline first.
    pub(crate) fn waiting_nodes(&self) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        for (_, node, _) in &self.timers {
            if !nodes.contains(node) {
                nodes.push(*node);
            }
        }
        nodes
    }
}
