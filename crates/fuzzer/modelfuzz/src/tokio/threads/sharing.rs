//! Notices when a node wakes a thread or a task of another node, which it can only reach through shared memory.
//!
//! The work would run under the wrong name, or not at all, and the system would be blamed for the result. The tables
//! are global, because a `static` also connects different executions and tests.

use std::collections::BTreeMap;
use std::ffi::{c_int, c_uint};
use std::sync::Mutex;
use std::sync::atomic::Ordering;

use modelfuzz_core::environment::{self, SERVER_HELP};

use super::turn::lock;
use super::{Pool, current_pool};
use crate::replaced::replace;

/// The number of threads that wait at each address, by pool.
static WAITERS: Mutex<BTreeMap<(usize, u64), usize>> = Mutex::new(BTreeMap::new());

/// The pool of each eventfd that wakes an async node.
static WAKERS: Mutex<BTreeMap<c_int, u64>> = Mutex::new(BTreeMap::new());

/// An entry in [`WAITERS`].
pub(super) struct Waiter((usize, u64));

impl Waiter {
    /// Records that the running node waits at an address.
    pub fn at(address: usize) -> Option<Waiter> {
        let key = (address, current_pool()?.id);

        let _real = environment::enter(None);
        *lock(&WAITERS).entry(key).or_default() += 1;
        Some(Waiter(key))
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        let _real = environment::enter(None);
        let mut waiters = lock(&WAITERS);

        let count = waiters.get_mut(&self.0).expect("the waiter is recorded");
        *count -= 1;
        if *count == 0 {
            waiters.remove(&self.0);
        }
    }
}

/// Checks a wake-up at an address, and returns whether a node's thread is waiting there.
pub(super) fn wake_thread(address: usize) -> bool {
    let _real = environment::enter(None);
    let waiters = lock(&WAITERS);
    let pools = Vec::from_iter(
        waiters
            .range((address, 0)..(address + 1, 0))
            .map(|((_, pool), _)| *pool),
    );
    drop(waiters);

    for pool in &pools {
        refuse_other(
            *pool,
            "wakes a thread that another node, or an earlier life of this one, has started",
        );
    }
    !pools.is_empty()
}

/// Checks a write that may wake a runtime. Returns whether it is the caller's own, which never sleeps in the kernel.
pub(crate) fn wake_runtime(descriptor: c_int) -> bool {
    let Some(own) = current_pool() else {
        return false;
    };
    if own.waker.load(Ordering::Relaxed) == descriptor {
        return true;
    }

    let _real = environment::enter(None);
    let pool = lock(&WAKERS).get(&descriptor).copied();
    if let Some(pool) = pool {
        refuse_other(
            pool,
            "wakes another node's task, for example to use its pooled connection",
        );
    }
    false
}

/// Reports an error unless the running node owns the pool. Conditions may wake any node.
fn refuse_other(pool: u64, action: &str) {
    if current_pool().is_some_and(|own| own.id != pool && !own.is_stopping.load(Ordering::Relaxed))
    {
        environment::report_error(
            &format!("a node {action}, so they share memory such as a `static`"),
            &format!("help: give each node its own client, pool or channel\n{SERVER_HELP}"),
        );
    }
}

impl Pool {
    /// Makes it an error for other nodes to wake this pool's runtime, until the result is dropped.
    pub fn isolate(&self) -> Isolation {
        let waker = self.waker.load(Ordering::Relaxed);

        let _real = environment::enter(None);
        lock(&WAKERS).insert(waker, self.id);
        Isolation(waker)
    }
}

/// An entry in [`WAKERS`]. It must be dropped before its runtime.
pub(in crate::tokio) struct Isolation(c_int);

impl Drop for Isolation {
    fn drop(&mut self) {
        let _real = environment::enter(None);
        lock(&WAKERS).remove(&self.0);
    }
}

replace! {
    // A runtime creates the first one while it is built.
    fn eventfd(value: c_uint, flags: c_int) -> c_int {
        let pool = current_pool().filter(|pool| pool.waker.load(Ordering::Relaxed) < 0)?;
        let _real = environment::enter(None);

        // SAFETY: the function has no preconditions.
        let descriptor = unsafe { eventfd(value, flags) };
        pool.waker.store(descriptor, Ordering::Relaxed);
        Some(descriptor)
    }
}
