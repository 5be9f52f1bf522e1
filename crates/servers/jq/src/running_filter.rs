//! Tracks which jq filter is running, so that a crash or hang in it is not blamed on the server.
//!
//! The state is global because a watchdog thread reads it. A target binary runs one filter at a time.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

static CURRENT: Mutex<Option<RunningFilter>> = Mutex::new(None);
static EVALUATIONS: AtomicU64 = AtomicU64::new(0);

/// One evaluation of a filter.
#[derive(Clone, Debug)]
pub struct RunningFilter {
    /// Distinguishes a long evaluation from many short ones.
    pub evaluation: u64,
    /// The filter's source text.
    pub text: Arc<str>,
}

/// Marks a filter as running until the guard is dropped.
pub(crate) fn enter(text: Arc<str>) -> FilterScope {
    let evaluation = EVALUATIONS.fetch_add(1, Ordering::Relaxed);
    set(Some(RunningFilter { evaluation, text }));
    FilterScope(())
}

/// Returns the running filter. Crash handlers may call this: it does not allocate, and nothing
/// that can crash runs under its lock.
pub fn current() -> Option<RunningFilter> {
    CURRENT
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .clone()
}

fn set(filter: Option<RunningFilter>) {
    *CURRENT.lock().unwrap_or_else(PoisonError::into_inner) = filter;
}

/// The guard that [`enter`] returns.
#[derive(Debug)]
#[must_use]
pub(crate) struct FilterScope(());

impl Drop for FilterScope {
    fn drop(&mut self) {
        set(None);
    }
}
