//! Worker synchronisation and work sharing.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// Locks a mutex even if it is poisoned, so that the workers can shut down cleanly. The panic
/// reaches the caller when their threads are joined.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A guard that calls a function if its thread panics.
pub(super) struct OnPanic<F: Fn()>(pub F);

impl<F: Fn()> Drop for OnPanic<F> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            (self.0)();
        }
    }
}

/// A barrier for a fixed number of workers. Unlike [`std::sync::Barrier`], it does not block if a
/// worker is lost.
pub(super) struct Barrier {
    workers: usize,
    state: Mutex<BarrierState>,
    complete: Condvar,
}

#[derive(Default)]
struct BarrierState {
    waiting: usize,
    round: u64,
    /// Whether a worker has panicked or could not be started.
    is_broken: bool,
}

impl Barrier {
    pub(super) fn new(workers: usize) -> Barrier {
        Barrier {
            workers,
            state: Mutex::default(),
            complete: Condvar::new(),
        }
    }

    /// Returns the number of workers.
    pub(super) fn workers(&self) -> usize {
        self.workers
    }

    /// Waits for all other workers. Returns false if one of them is lost.
    pub(super) fn wait(&self) -> bool {
        let mut state = lock(&self.state);
        state.waiting += 1;

        if state.waiting == self.workers {
            state.waiting = 0;
            state.round += 1;
            self.complete.notify_all();
            return !state.is_broken;
        }

        // Wake-ups can be spurious. Only a new round shows that all have arrived.
        let round = state.round;
        while state.round == round && !state.is_broken {
            state = self
                .complete
                .wait(state)
                .unwrap_or_else(PoisonError::into_inner);
        }
        !state.is_broken
    }

    /// Releases all workers, because one of them is lost.
    pub(super) fn break_up(&self) {
        lock(&self.state).is_broken = true;
        self.complete.notify_all();
    }
}

/// States for another worker: the rank of each in its level, and its values in canonical bytes.
pub(super) type Batch = Vec<(u64, Vec<u8>)>;

/// The next task for a worker that has run out of states.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Work {
    Batch(Batch),
    /// The level is complete, because all workers are idle.
    LevelIsComplete,
    /// The level is complete, and only the first worker has worked on it. The other workers are
    /// still waiting, so the first one can continue with the next level at once. This makes small
    /// levels much faster.
    OthersAreIdle,
}

/// Passes states from busy workers to idle ones.
pub(super) struct WorkQueue {
    workers: usize,
    state: Mutex<QueueState>,
    changed: Condvar,
    /// The number of idle workers for which there is no batch. It can be read without the lock.
    wanted: AtomicUsize,
}

#[derive(Default)]
struct QueueState {
    batches: Vec<Batch>,
    idle: usize,
    /// The number of idle workers other than the first one that have worked on this level.
    involved: usize,
    /// Whether the level is complete, because all workers are idle.
    is_complete: bool,
}

impl WorkQueue {
    pub(super) fn new(workers: usize) -> WorkQueue {
        WorkQueue {
            workers,
            state: Mutex::default(),
            changed: Condvar::new(),
            wanted: AtomicUsize::new(0),
        }
    }

    fn lock(&self) -> MutexGuard<'_, QueueState> {
        lock(&self.state)
    }

    /// Whether a worker is waiting for states.
    #[inline]
    pub(super) fn needs_work(&self) -> bool {
        self.wanted.load(Ordering::Relaxed) > 0
    }

    pub(super) fn push(&self, batch: Batch) {
        let mut state = self.lock();
        state.batches.push(batch);
        self.update_wanted(&state);
        self.changed.notify_one();
    }

    /// Waits for a batch, or for the end of the level. `has_worked` indicates whether the worker
    /// has worked on this level.
    pub(super) fn pop(&self, is_first: bool, has_worked: bool) -> Work {
        self.wait(is_first, has_worked, true)
    }

    /// Waits until the level is complete.
    pub(super) fn wait_until_complete(&self) {
        self.wait(false, false, false);
    }

    /// Counts the worker as idle until it takes a batch or the level ends.
    fn wait(&self, is_first: bool, has_worked: bool, takes_batches: bool) -> Work {
        let involved = usize::from(has_worked && !is_first);
        let mut state = self.lock();
        state.idle += 1;
        state.involved += involved;

        loop {
            if state.is_complete {
                return Work::LevelIsComplete;
            }

            if takes_batches && let Some(batch) = state.batches.pop() {
                state.idle -= 1;
                state.involved -= involved;
                self.update_wanted(&state);
                return Work::Batch(batch);
            }

            if state.idle == self.workers && state.batches.is_empty() {
                // The other workers have nothing to report, so they can keep waiting.
                if state.involved == 0 && is_first {
                    state.idle -= 1;
                    self.update_wanted(&state);
                    return Work::OthersAreIdle;
                }

                // If no other worker was involved, the first worker wakes up and ends the level.
                state.is_complete = state.involved > 0;
                self.changed.notify_all();
                if state.is_complete {
                    continue;
                }
            }

            self.update_wanted(&state);
            state = self
                .changed
                .wait(state)
                .unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Releases all waiting workers, because the search is over or one worker is lost.
    pub(super) fn close(&self) {
        let mut state = self.lock();
        state.is_complete = true;
        self.changed.notify_all();
    }

    fn update_wanted(&self, state: &QueueState) {
        self.wanted.store(
            state.idle.saturating_sub(state.batches.len()),
            Ordering::Relaxed,
        );
    }

    /// Prepares the queue for the next level. No worker may be waiting.
    pub(super) fn reset(&self) {
        *self.lock() = QueueState::default();
        self.wanted.store(0, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_worker_passes_the_barrier_before_all_have_reached_it() {
        let barrier = Barrier::new(4);
        let arrived = AtomicUsize::new(0);

        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    for round in 1..=100 {
                        arrived.fetch_add(1, Ordering::SeqCst);
                        assert!(barrier.wait());
                        assert_eq!(arrived.load(Ordering::SeqCst), 4 * round);
                        assert!(barrier.wait());
                    }
                });
            }
        });
    }

    #[test]
    fn a_broken_barrier_releases_the_workers() {
        let barrier = Barrier::new(2);
        std::thread::scope(|scope| {
            let waiting = scope.spawn(|| barrier.wait());
            barrier.break_up();
            assert!(!waiting.join().unwrap());
        });
    }

    #[test]
    fn each_batch_is_received_once_and_all_workers_finish_together() {
        let queue = WorkQueue::new(3);
        let received = AtomicUsize::new(0);

        std::thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn(|| {
                    let mut has_worked = false;
                    while let Work::Batch(batch) = queue.pop(false, has_worked) {
                        received.fetch_add(batch.len(), Ordering::Relaxed);
                        has_worked = true;
                    }
                });
            }

            for size in 0..50 {
                queue.push(vec![(0, Vec::new()); size]);
            }
            while let Work::Batch(batch) = queue.pop(true, true) {
                received.fetch_add(batch.len(), Ordering::Relaxed);
            }
            queue.close();
        });

        assert_eq!(received.into_inner(), 49 * 50 / 2);
        queue.reset();
        assert!(!queue.needs_work());
    }

    #[test]
    fn the_first_worker_need_not_wake_workers_that_have_nothing_to_do() {
        let queue = WorkQueue::new(2);
        std::thread::scope(|scope| {
            let other = scope.spawn(|| (queue.pop(false, false), queue.pop(false, true)));
            for _ in 0..100 {
                assert_eq!(queue.pop(true, true), Work::OthersAreIdle);
                assert!(queue.needs_work());
            }

            queue.push(vec![(7, Vec::new())]);
            // The other worker has taken the batch, or takes it before the level ends.
            match queue.pop(true, true) {
                Work::Batch(batch) => {
                    assert_eq!(batch.len(), 1);
                    queue.close();
                    assert_eq!(other.join().unwrap().0, Work::LevelIsComplete);
                }
                end => {
                    assert_eq!(end, Work::LevelIsComplete);
                    assert_eq!(
                        other.join().unwrap(),
                        (Work::Batch(vec![(7, Vec::new())]), Work::LevelIsComplete)
                    );
                }
            }
        });
    }
}
