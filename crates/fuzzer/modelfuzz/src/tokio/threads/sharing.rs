//! Notices when a node wakes a thread of another node, which it can only reach through shared memory.
//!
//! The work would run under the wrong name, or not at all, and the system would be blamed for the result. The table
//! is global, because a `static` also connects different executions and tests.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

use modelfuzz_core::{environment, statics};

use super::current_pool;
use super::turn::lock;

/// The number of threads that wait at each address, by pool.
static WAITERS: Mutex<BTreeMap<(usize, u64), usize>> = Mutex::new(BTreeMap::new());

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

/// Checks a wake-up at an address.
pub(super) fn wake_thread(address: usize) {
    let _real = environment::enter(None);
    let waiters = lock(&WAITERS);
    let pools = Vec::from_iter(
        waiters
            .range((address, 0)..(address + 1, 0))
            .map(|((_, pool), _)| *pool),
    );
    drop(waiters);

    // Conditions may wake any node.
    let own = current_pool().filter(|own| !own.is_stopping.load(Ordering::Relaxed));
    if own.is_some_and(|own| pools.iter().any(|pool| *pool != own.id))
        && !statics::is_private(address)
    {
        environment::report_sharing(
            "a node wakes a thread that another node or an earlier life has started",
        );
    }
}
