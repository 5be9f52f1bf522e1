//! Tracks which node's callback this thread is running.
//!
//! Code without a [`Context`](super::Context), such as a logger, emits its events here. They stay
//! in order with the events emitted through the context.

use std::cell::RefCell;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, Trace};
use modelfuzz_core::{RUNNING_NODE, statics};

thread_local! {
    /// The events that are not in the trace yet.
    static EVENTS: RefCell<Trace> = const { RefCell::new(Vec::new()) };
}

/// A thread's running callback, in a form that can move to another thread.
#[derive(Debug)]
pub struct ThreadState {
    node: Option<NodeId>,
    events: Trace,
}

impl ThreadState {
    /// Removes the state from this thread.
    pub fn take() -> ThreadState {
        ThreadState {
            node: RUNNING_NODE.take(),
            events: EVENTS.take(),
        }
    }

    /// Replaces this thread's state.
    pub fn install(self) {
        RUNNING_NODE.set(self.node);
        EVENTS.set(self.events);
    }
}

/// Returns the node whose callback is running. Only callbacks with a context count.
pub fn running_node() -> Option<NodeId> {
    RUNNING_NODE.get()
}

/// Emits an event from the [running node](running_node).
///
/// # Panics
///
/// Panics if no callback is running.
pub fn emit(mut event: Event) {
    event.node = running_node();
    assert!(event.node.is_some(), "no node is running: {event}");
    EVENTS.with_borrow_mut(|events| events.push(event));
}

/// Discards the events that are not in the trace yet.
#[inline]
pub fn discard() {
    EVENTS.with_borrow_mut(Vec::clear);
}

/// Moves the reported events to the trace.
#[inline]
pub(crate) fn flush(trace: &mut Trace) {
    EVENTS.with_borrow_mut(|events| {
        if !events.is_empty() {
            trace.append(events);
        }
    });
}

/// A guard that is held for the duration of a callback.
pub(crate) struct Callback;

impl Callback {
    #[inline]
    pub(crate) fn begin(node: NodeId) -> Callback {
        RUNNING_NODE.set(Some(node));
        Callback
    }

    #[inline]
    pub(crate) fn end(self, trace: &mut Trace) {
        flush(trace);
    }
}

impl Drop for Callback {
    #[inline]
    fn drop(&mut self) {
        RUNNING_NODE.set(None);
        if statics::are_isolated() {
            statics::end_step();
        }

        // After a panic, the remaining events must not reach the next execution.
        discard();
    }
}
