//! Passes control from one thread to another.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use modelfuzz_assert::recording;
use modelfuzz_core::environment;
use modelfuzz_engine::panics;
use modelfuzz_simulator::callback;

use crate::replaced::files;
use crate::tokio::sockets;

/// The right to run a node's code, along with all of the execution's thread-local state.
pub(super) struct Turn {
    environment: environment::ThreadState,
    assertions: recording::ThreadState,
    callback: callback::ThreadState,
    panics: panics::ThreadState,
    sockets: sockets::ThreadState,
    files: files::ThreadState,
}

// SAFETY: a thread that passes on its turn waits until the turn comes back, or exits. The `Rc` and
// `RefCell` around the sockets and files are therefore never used concurrently.
unsafe impl Send for Turn {}

impl Turn {
    /// Ends this thread's turn, which puts it in the real environment.
    pub fn end() -> Turn {
        Turn {
            environment: environment::ThreadState::take(),
            assertions: recording::ThreadState::take(),
            callback: callback::ThreadState::take(),
            panics: panics::ThreadState::take(),
            sockets: sockets::ThreadState::take(),
            files: files::ThreadState::take(),
        }
    }

    pub fn begin(self) {
        self.files.install();
        self.sockets.install();
        self.panics.install();
        self.callback.install();
        self.assertions.install();
        self.environment.install();
    }
}

/// A blocking queue for use in the real environment. `mpsc` would call `thread::park`, which is not
/// reentrant and may be the very call that we are emulating.
pub(super) struct Queue<T> {
    items: Mutex<VecDeque<T>>,
    has_items: Condvar,
}

impl<T> Default for Queue<T> {
    fn default() -> Queue<T> {
        Queue {
            items: Mutex::default(),
            has_items: Condvar::new(),
        }
    }
}

impl<T> Queue<T> {
    pub fn push(&self, item: T) {
        lock(&self.items).push_back(item);
        self.has_items.notify_one();
    }

    pub fn pop(&self) -> T {
        self.pop_within(Duration::MAX)
            .expect("the wait has no limit")
    }

    pub fn pop_within(&self, limit: Duration) -> Option<T> {
        let (mut items, _) = self
            .has_items
            .wait_timeout_while(lock(&self.items), limit, |items| items.is_empty())
            .unwrap_or_else(PoisonError::into_inner);
        items.pop_front()
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
