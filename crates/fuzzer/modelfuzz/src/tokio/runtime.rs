//! A tokio runtime that runs until all its tasks are idle.
//!
//! tokio calls `epoll_wait` after every task poll, with a timeout of 0 if more tasks are runnable,
//! or else the time until the next timer. Our `epoll_wait` never blocks: it records the timeout and
//! stops the run. It is also where the node's threads get their turn.

use std::cell::{Cell, RefCell};
use std::ffi::c_int;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Poll, Waker};
use std::time::Duration;
use std::{fmt, io};

use modelfuzz_core::environment::{self, Clock};
use tokio::runtime::{LocalOptions, LocalRuntime, RuntimeMetrics};

use super::threads::{self, Pool};
use super::wakers::Muted;
use super::{seed, sockets, switches};
use crate::replaced::{replace, set_errno};

/// How many polls a thread waits for if the async tasks never become idle.
const BLOCKING_INTERVAL: usize = 64;

thread_local! {
    static RUN: RefCell<Option<Run>> = const { RefCell::new(None) };
}

/// The state of one call to [`Runtime::run_until_stop`].
struct Run {
    pool: Arc<Pool>,
    polls: usize,
    max_polls: usize,
    stop: Option<Stop>,
    waker: Waker,
}

/// Why a run stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// All tasks are idle. The value is a lower bound on the time until the next timer.
    Idle(Option<Duration>),
    /// The run reached its poll limit.
    Busy,
}

replace! {
    fn epoll_wait(
        epoll: c_int,
        events: *mut libc::epoll_event,
        capacity: c_int,
        milliseconds: c_int,
    ) -> c_int {
        if threads::is_node_thread() {
            environment::report_unsupported("runs a second event loop on a thread of its own");
            set_errno(libc::EPERM);
            return Some(-1);
        }

        RUN.with_borrow_mut(|run| {
            let run = run.as_mut()?;

            // SAFETY: the caller provides room for `capacity` events.
            let count = unsafe { sockets::write_events(events, capacity) };
            run.record_wait(if count > 0 { 0 } else { milliseconds });
            Some(count)
        })
    }
}

impl Run {
    /// Records a call to `epoll_wait`. A negative timeout means that no timer is pending.
    fn record_wait(&mut self, milliseconds: c_int) {
        self.polls += 1;

        if switches::is_made() {
            self.stop = Some(Stop::Busy);
            return self.waker.wake_by_ref();
        }

        let mut is_idle = milliseconds != 0;
        if (is_idle || self.polls.is_multiple_of(BLOCKING_INTERVAL)) && self.pool.run_next() {
            is_idle = false;
        }

        if is_idle {
            let timer = u64::try_from(milliseconds).map(Duration::from_millis);
            let timeouts = timer.into_iter().chain(self.pool.next_timeout());
            self.stop = Some(Stop::Idle(timeouts.min()));
        } else if self.polls >= self.max_polls {
            self.stop = Some(Stop::Busy);
        }

        if self.stop.is_some() {
            self.waker.wake_by_ref();
        }
    }
}

/// A single-threaded tokio runtime with a paused clock.
///
/// [`Simulation::tokio`](crate::Simulation::tokio) creates one for each node. You only need to use
/// it directly, inside a [`Node`](crate::Node), if your adapter must inspect the system before and
/// after every input.
///
/// Its clock starts at zero and moves only in [`Runtime::advance`]. To make timestamps comparable
/// across nodes, advance it to `cx.now()` before every input.
///
/// ```
/// use std::time::Duration;
///
/// let runtime = modelfuzz::tokio::Runtime::new()?;
/// let task = runtime.spawn(async { tokio::time::sleep(Duration::from_secs(60)).await });
/// runtime.run(async {});
///
/// runtime.advance(Duration::from_secs(59));
/// assert!(!task.is_finished());
/// runtime.advance(Duration::from_secs(1));
/// assert!(task.is_finished());
/// # Ok::<(), std::io::Error>(())
/// ```
pub struct Runtime {
    /// `None` once the runtime has shut down.
    inner: Option<(LocalRuntime, Muted)>,
    pub(super) pool: Arc<Pool>,
    pub(super) now: Cell<Duration>,
}

impl Runtime {
    /// Creates a runtime without tasks.
    ///
    /// # Errors
    ///
    /// Fails if the process has run out of file descriptors.
    pub fn new() -> io::Result<Runtime> {
        Runtime::starting_at(Duration::ZERO)
    }

    pub(super) fn starting_at(now: Duration) -> io::Result<Runtime> {
        let _clock = environment::enter(Some(Clock::Own(now)));

        let mut builder = seed::builder()?;
        let pool = Pool::attach(&mut builder);
        #[cfg(tokio_unstable)]
        switches::attach(&mut builder);

        // Allow a run to stop after any poll, and let the task for a new input overtake runnable
        // tasks.
        builder
            .enable_all()
            .event_interval(1)
            .global_queue_interval(1);
        let inner = Muted::build(|| builder.build_local(LocalOptions::default()))?;

        Ok(Runtime {
            inner: Some(inner),
            pool,
            now: Cell::new(now),
        })
    }

    /// Spawns a task, which starts the next time the runtime runs.
    pub fn spawn<F: Future + 'static>(&self, task: F) -> tokio::task::JoinHandle<F::Output> {
        self.inner().spawn_local(task)
    }

    /// Runs `work` and all tasks until none can make progress. Returns `None` if `work` is still
    /// pending.
    pub fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut result = None;
        self.run_until_stop(usize::MAX, pin!(async { result = Some(work.await) }));
        result
    }

    /// Advances the clock, then runs all tasks until none can make progress.
    pub fn advance(&self, time: Duration) {
        self.now.set(self.now.get() + time);
        self.run(async {});
    }

    /// Runs `work` and all tasks until they are idle, for at most `polls` task polls.
    pub(super) fn run_until_stop(
        &self,
        polls: usize,
        work: Pin<&mut dyn Future<Output = ()>>,
    ) -> Stop {
        let _clock = environment::enter(Some(Clock::Own(self.now.get())));
        let _pool = self.pool.enter();
        let mut work = Some(work);

        // A panic may have left stale state from the previous run.
        RUN.set(None);
        let stop = self.inner().block_on(poll_fn(|cx| {
            let stop = RUN.with_borrow_mut(|run| {
                let run = run.get_or_insert_with(|| Run {
                    pool: Arc::clone(&self.pool),
                    polls: 0,
                    max_polls: polls,
                    stop: None,
                    waker: cx.waker().clone(),
                });
                run.stop
            });
            if let Some(stop) = stop {
                return Poll::Ready(stop);
            }

            work.take_if(|work| work.as_mut().poll(cx).is_ready());
            Poll::Pending
        }));

        RUN.set(None);

        // Time passes while this thread is blocked.
        self.now.set(threads::now());
        stop
    }

    /// Calls a function in the runtime's context, for example to create a timer, without running
    /// any tasks.
    pub(super) fn enter<T>(&self, function: impl FnOnce() -> T) -> T {
        let _runtime = self.inner().enter();
        function()
    }

    /// Drops `state` in the runtime's context, and then all tasks.
    pub(super) fn shut_down<T>(&mut self, state: T) {
        let Some((inner, muted)) = self.inner.take() else {
            return;
        };
        drop(muted);
        let _clock = environment::enter(Some(Clock::Own(self.now.get())));

        self.pool.shut_down(|| {
            environment::ignore_panics(|| {
                let _runtime = inner.enter();
                drop(state);
            });

            // The default destructor would wait forever for a blocking task that does not return.
            inner.shutdown_background();
        });
    }

    pub(super) fn metrics(&self) -> RuntimeMetrics {
        self.inner().metrics()
    }

    fn inner(&self) -> &LocalRuntime {
        let (inner, _) = self.inner.as_ref().expect("the runtime has not shut down");
        inner
    }
}

impl fmt::Debug for Runtime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Runtime({:?})", self.now.get())
    }
}

impl Drop for Runtime {
    fn drop(&mut self) {
        self.shut_down(());
    }
}
