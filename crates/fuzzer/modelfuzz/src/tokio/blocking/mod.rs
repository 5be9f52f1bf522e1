//! Runs tokio's blocking pool deterministically. The pool serves `spawn_blocking`, `tokio::fs` and
//! host name lookups.
//!
//! Its workers are real threads, but they take turns with the execution's thread. A worker runs
//! until it would block, and then tells the pool what it is [waiting for](Wait).

mod turn;
mod wait;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use modelfuzz_assert::recording;
use modelfuzz_core::environment::{self, Clock};
use tokio::runtime::Builder;

use turn::{Queue, Turn, lock};
use wait::Wait;
pub(crate) use wait::futex;

/// The real time after which we assume that the operating system refused to start a worker.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// The number of turns within which all workers must exit once their runtime has shut down.
const MAX_FINAL_TURNS: usize = 10_000;

thread_local! {
    /// The pools that this thread has created.
    static POOLS: RefCell<Vec<Weak<Pool>>> = const { RefCell::new(Vec::new()) };
    /// The pool whose runtime this thread is running.
    static ACTIVE: RefCell<Option<Arc<Pool>>> = const { RefCell::new(None) };
    /// Set if this thread is a worker.
    static WORKER: RefCell<Option<Worker>> = const { RefCell::new(None) };
    static EXPECTS_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// The workers of one runtime.
#[derive(Default)]
pub(super) struct Pool {
    /// The number of new workers that are not in `waiting` yet.
    spawned: AtomicUsize,
    /// New workers in no particular order, which is harmless because they are interchangeable.
    started: Queue<Waiting>,
    /// The workers, starting with the one that has waited longest.
    waiting: Mutex<VecDeque<Waiting>>,
    /// The turn that a worker hands back, and the worker itself unless it is exiting.
    returned: Queue<(Turn, Option<Waiting>)>,
    /// Whether timeouts expire immediately, because the node's results no longer count.
    skips_time: AtomicBool,
    /// Whether the remaining workers failed to exit, and must stay suspended forever.
    is_abandoned: AtomicBool,
    /// The subscriber that was the default when the pool was created.
    #[cfg(feature = "tracing")]
    subscriber: tracing::Dispatch,
}

struct Worker {
    pool: Arc<Pool>,
    #[cfg(feature = "tracing")]
    _subscriber: tracing::dispatcher::DefaultGuard,
}

/// A worker that is waiting for its turn.
struct Waiting {
    wait: Wait,
    inbox: Arc<Queue<Turn>>,
}

/// A guard that is held while a pool's runtime runs.
pub(super) struct Scope(Option<Arc<Pool>>);

impl Drop for Scope {
    fn drop(&mut self) {
        ACTIVE.set(self.0.take());
    }
}

impl Pool {
    /// Takes control of the workers of the runtime that `builder` will create.
    pub fn attach(builder: &mut Builder) -> Arc<Pool> {
        let pool = Arc::new(Pool::default());
        POOLS.with_borrow_mut(|pools| {
            pools.retain(|pool| pool.strong_count() > 0);
            pools.push(Arc::downgrade(&pool));
        });

        // This is the only hook that runs on the spawning thread.
        let shared = Arc::clone(&pool);
        builder.thread_name_fn(move || {
            shared.spawned.fetch_add(1, Ordering::Relaxed);
            EXPECTS_THREAD.set(environment::is_simulated());
            "blocking".to_owned()
        });

        let shared = Arc::clone(&pool);
        builder.on_thread_start(move || {
            WORKER.set(Some(Worker {
                pool: Arc::clone(&shared),
                #[cfg(feature = "tracing")]
                _subscriber: tracing::dispatcher::set_default(&shared.subscriber),
            }));
            wait_for_turn(Wait::until(Duration::ZERO), |worker| {
                shared.started.push(worker)
            });
        });

        builder.on_thread_stop(|| {
            let worker = WORKER.take().expect("the worker has started");
            worker.pool.returned.push((Turn::end(), None));
        });

        // An idle worker's timeout would be one more timer for schedules to fire.
        builder.thread_keep_alive(Duration::MAX);
        pool
    }

    /// Lets the workers run whenever this thread blocks, until the guard is dropped.
    pub fn enter(self: &Arc<Pool>) -> Scope {
        Scope(ACTIVE.replace(Some(Arc::clone(self))))
    }

    /// Runs one worker until it blocks. Returns `false` if none can make progress.
    pub fn run_next(&self) -> bool {
        self.admit_new_workers();

        let Some((worker, time)) = self.take_runnable() else {
            return false;
        };
        let _clock = environment::enter(Some(Clock::Own(time)));

        let worker = self.run(&worker);
        lock(&self.waiting).extend(worker);
        true
    }

    /// Returns the time until a worker's next timeout.
    pub fn next_timeout(&self) -> Option<Duration> {
        let waiting = lock(&self.waiting);
        let deadlines = waiting.iter().filter_map(|worker| worker.wait.deadline);
        Some(deadlines.min()?.saturating_sub(wait::now()))
    }

    /// Calls a function that shuts down the runtime, then runs the workers to completion because
    /// threads cannot be killed. A real crash would run none of this code, so it cannot fail.
    pub fn shut_down(self: &Arc<Pool>, shut_down_runtime: impl FnOnce()) {
        let _pool = self.enter();
        self.skips_time.store(true, Ordering::Relaxed);

        let assertions = recording::ThreadState::take();
        environment::ignore_panics(shut_down_runtime);
        environment::ignore_panics(|| {
            for _ in 0..MAX_FINAL_TURNS {
                if !self.run_next() {
                    break;
                }
            }
        });
        assertions.install();

        // Only the worker itself can capture its stack trace.
        let stuck = std::mem::take(&mut *lock(&self.waiting));
        if let Some(worker) = stuck.front() {
            self.is_abandoned.store(true, Ordering::Relaxed);
            self.run(worker);
        }
    }

    /// Lends the turn to a worker. Returns the worker once it blocks, or `None` if it exits.
    fn run(&self, worker: &Waiting) -> Option<Waiting> {
        worker.inbox.push(Turn::end());
        let (turn, worker) = self.returned.pop();
        turn.begin();
        worker
    }

    fn admit_new_workers(&self) {
        let _real = environment::enter(None);

        for _ in 0..self.spawned.swap(0, Ordering::Relaxed) {
            let Some(worker) = self.started.pop_within(START_TIMEOUT) else {
                return environment::report_unsupported("runs out of threads (see `ulimit -u`)");
            };
            lock(&self.waiting).push_back(worker);
        }
    }

    /// Removes the first worker that can make progress, and returns it with the time on its clock.
    fn take_runnable(&self) -> Option<(Waiting, Duration)> {
        let skips_time = self.skips_time.load(Ordering::Relaxed);
        let now = wait::now();

        let mut waiting = lock(&self.waiting);
        for (position, Waiting { wait, .. }) in waiting.iter().enumerate() {
            let time = match wait.deadline {
                Some(deadline) if skips_time => deadline.max(now),
                _ => now,
            };
            if wait.is_over(time) {
                return Some((waiting.remove(position)?, time));
            }
        }
        None
    }

    /// Suspends the calling worker until its wait is over.
    fn suspend(&self, wait: Wait) {
        loop {
            let turn = Turn::end();
            wait_for_turn(wait, |worker| self.returned.push((turn, Some(worker))));

            if !self.is_abandoned.load(Ordering::Relaxed) {
                return;
            }
            environment::report_error(
                "a blocking task keeps running after its node has stopped",
                "help: make it return once the node's async tasks are dropped, for example when a \
                 channel closes",
            );
        }
    }
}

/// Announces that the calling worker is waiting, and returns when its turn has begun.
fn wait_for_turn(wait: Wait, announce: impl FnOnce(Waiting)) {
    let inbox = Arc::new(Queue::default());
    announce(Waiting {
        wait,
        inbox: Arc::clone(&inbox),
    });
    inbox.pop().begin();
}

/// Returns whether the thread that the caller is about to start is a worker.
pub(crate) fn take_expected_thread() -> bool {
    EXPECTS_THREAD.take()
}

/// Returns the pool that the calling thread works for, if any.
pub(super) fn own_pool() -> Option<Arc<Pool>> {
    WORKER.with_borrow(|worker| Some(Arc::clone(&worker.as_ref()?.pool)))
}

/// Runs a worker of the active runtime, and returns whether there was one to run.
fn run_active_pool() -> bool {
    let pool = ACTIVE.with_borrow(Clone::clone);
    pool.is_some_and(|pool| pool.run_next())
}

/// Returns the pools whose workers could make progress if their node ran or time advanced.
fn paused_pools() -> Vec<Arc<Pool>> {
    let mut pools =
        POOLS.with_borrow(|pools| Vec::from_iter(pools.iter().filter_map(Weak::upgrade)));
    pools.retain(|pool| {
        let waiting = lock(&pool.waiting);
        waiting
            .iter()
            .any(|worker| worker.wait.is_over(Duration::MAX))
    });
    pools
}
