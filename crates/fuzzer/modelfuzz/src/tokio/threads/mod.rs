//! Runs a node's threads deterministically: its own, and those of tokio's blocking pool, which serves
//! `spawn_blocking`, `tokio::fs` and host name lookups.
//!
//! They are real threads, but they take turns with the execution's thread. A thread runs until it would block, and
//! then tells its pool what it is [waiting for](Wait).

mod pthread;
mod sharing;
mod start;
mod stop;
mod turn;
mod wait;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use modelfuzz_core::environment;
use modelfuzz_engine::own_thread;

pub(crate) use start::start_thread;
use start::{Thread, Worker};
use turn::{Queue, Turn, lock};
use wait::Wait;
pub(super) use wait::now;
pub(crate) use wait::{futex, wait_for_disk};

/// The real seconds for which a thread may sleep in the kernel during its turn.
const MAX_BLOCKED_SECONDS: usize = 10;

thread_local! {
    /// The pool whose runtime this thread is running.
    static ACTIVE: RefCell<Option<Arc<Pool>>> = const { RefCell::new(None) };
}

/// The threads of one runtime.
pub(super) struct Pool {
    /// Differs from that of every other pool in the process.
    id: u64,
    /// Whether any thread has been started. Most nodes have none, and need not take the locks below in every poll.
    has_threads: AtomicBool,
    /// The threads that have been started since the last turn began.
    new: Mutex<Vec<Waiting>>,
    /// The other threads, starting with the one that has waited longest.
    waiting: Mutex<VecDeque<Waiting>>,
    /// The turn that a thread hands back, and what it waits for unless it has ended.
    returned: Queue<(Turn, Option<Wait>)>,
    /// The number of syncs until one is slow, or 0.
    until_stall: AtomicU64,
    /// Whether the node has stopped, so that nothing counts any more.
    is_stopping: AtomicBool,
    /// The subscriber that was the default when the pool was created.
    #[cfg(feature = "tracing")]
    subscriber: tracing::Dispatch,
}

/// A thread that is waiting for its turn.
struct Waiting {
    wait: Wait,
    thread: Arc<Thread>,
}

/// A guard that is held while a pool's runtime runs.
pub(super) struct Scope(Option<Arc<Pool>>);

impl Drop for Scope {
    fn drop(&mut self) {
        ACTIVE.set(self.0.take());
    }
}

impl Pool {
    /// Takes control of the threads of the runtime that `builder` will create.
    pub fn attach(builder: &mut tokio::runtime::Builder) -> Arc<Pool> {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);

        let pool = Arc::new(Pool {
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            has_threads: AtomicBool::new(false),
            new: Mutex::default(),
            waiting: Mutex::default(),
            returned: Queue::default(),
            until_stall: AtomicU64::new(0),
            is_stopping: AtomicBool::new(false),
            #[cfg(feature = "tracing")]
            subscriber: tracing::Dispatch::default(),
        });

        // A handle can spawn a blocking task while the runtime is not running. Only this hook tells us whose it is.
        let shared = Arc::clone(&pool);
        builder.thread_name_fn(move || {
            start::expect_blocking_thread(&shared);
            "blocking".to_owned()
        });

        // An idle thread's timeout would be one more timer for schedules to fire.
        builder.thread_keep_alive(Duration::MAX);
        pool
    }

    /// Lets the threads run whenever this thread blocks, until the guard is dropped.
    pub fn enter(self: &Arc<Pool>) -> Scope {
        wait::begin_step();
        Scope(ACTIVE.replace(Some(Arc::clone(self))))
    }

    /// Runs one thread until it blocks. Returns `false` if none can make progress.
    pub fn run_next(&self) -> bool {
        let now = now();
        let runnable = self.take(|waiting| waiting.wait.is_over(now));
        runnable.map(|waiting| self.run(waiting.thread)).is_some()
    }

    /// Returns the time until a thread's next timeout.
    pub fn next_timeout(&self) -> Option<Duration> {
        Some(self.next_deadline()?.saturating_sub(now()))
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.waiting()?
            .iter()
            .filter_map(|it| it.wait.deadline)
            .min()
    }

    /// Makes the sync with this number slow, counting from 1, unless the runtime's own thread makes it.
    pub fn stall_sync(&self, number: usize) {
        self.until_stall.store(number as u64, Ordering::Relaxed);
    }

    /// Returns whether a thread is waiting for a slow sync.
    pub fn is_stalled(&self) -> bool {
        self.waiting()
            .is_some_and(|all| all.iter().any(|it| it.wait.is_for_disk))
    }

    fn waiting(&self) -> Option<MutexGuard<'_, VecDeque<Waiting>>> {
        self.has_threads
            .load(Ordering::Relaxed)
            .then(|| lock(&self.waiting))
    }

    /// Removes the first thread that satisfies a condition.
    fn take(&self, condition: impl FnMut(&Waiting) -> bool) -> Option<Waiting> {
        let mut waiting = self.waiting()?;
        waiting.extend(lock(&self.new).drain(..));

        let position = waiting.iter().position(condition)?;
        waiting.remove(position)
    }

    /// Lends the turn to a thread, until it blocks or ends.
    fn run(&self, thread: Arc<Thread>) {
        thread.inbox.push(Turn::end());

        let mut blocked_seconds = 0;
        let (turn, wait) = loop {
            if let Some(returned) = self.returned.pop_within(Duration::from_secs(1)) {
                break returned;
            }

            blocked_seconds = if thread.is_asleep() {
                blocked_seconds + 1
            } else {
                0
            };
            if blocked_seconds == MAX_BLOCKED_SECONDS {
                give_up("has a thread that blocks in the kernel, for example on a pipe");
            }
        };

        turn.begin();
        lock(&self.waiting).extend(wait.map(|wait| Waiting { wait, thread }));
    }
}

/// Returns whether the caller is one of a node's threads, rather than the execution's.
pub(super) fn is_node_thread() -> bool {
    Worker::current().is_some()
}

/// Returns the pool of the node whose code is running.
fn current_pool() -> Option<Arc<Pool>> {
    match Worker::current() {
        Some(worker) => Some(worker.pool),
        // The variable is gone while the destructors of the execution's thread run.
        None => ACTIVE.try_with(|pool| pool.borrow().clone()).ok()?,
    }
}

/// Ends the execution with a setup error, because its thread would wait for ever.
fn give_up(action: &str) -> ! {
    environment::report_unsupported(action);
    own_thread::give_up()
}

/// Counts an event, and returns whether it is the last of a `period`.
fn is_due(count: &Cell<u32>, period: u32) -> bool {
    count.set((count.get() + 1) % period);
    count.get() == 0
}
