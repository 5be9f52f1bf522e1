//! A runtime of tokio that runs until all its tasks wait.
//!
//! After each poll of a task, tokio calls `epoll_wait`. The timeout of the call is 0 if more tasks
//! are ready, and otherwise the time until the next timer. Our `epoll_wait` never waits. It records
//! the timeout, and ends the run.

use std::cell::{Cell, RefCell};
use std::ffi::c_int;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::task::{Poll, Waker};
use std::time::Duration;

use modelfuzz_core::environment::{self, Clock};
use tokio::runtime::{LocalOptions, LocalRuntime};

use super::{seed, sockets};
use crate::replaced::replace;

thread_local! {
    static RUN: RefCell<Option<Run>> = const { RefCell::new(None) };
}

/// The state of one call of [`Runtime::run_until_stop`].
struct Run {
    remaining_polls: usize,
    stop: Option<Stop>,
    waker: Waker,
}

/// The reason why a run has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// All tasks wait. The value is a lower bound of the time until the next timer.
    Idle(Option<Duration>),
    /// The run has reached its limit of polls.
    Busy,
}

replace! {
    fn epoll_wait(
        epoll: c_int,
        events: *mut libc::epoll_event,
        capacity: c_int,
        milliseconds: c_int,
    ) -> c_int {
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
    /// Records a call of `epoll_wait`. A negative timeout means that the runtime has no timer.
    fn record_wait(&mut self, milliseconds: c_int) {
        self.remaining_polls = self.remaining_polls.saturating_sub(1);

        if milliseconds != 0 {
            let timeout = u64::try_from(milliseconds).map(Duration::from_millis);
            self.stop = Some(Stop::Idle(timeout.ok()));
        } else if self.remaining_polls == 0 {
            self.stop = Some(Stop::Busy);
        }

        if self.stop.is_some() {
            self.waker.wake_by_ref();
        }
    }
}

/// The runtime of one node, with one thread and a clock that stands still.
///
/// [`Simulation::tokio`](crate::Simulation::tokio) gives each node such a runtime. Use this type in
/// a [`Node`](crate::Node) only if your adapter must look at the system before and after each input.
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
#[derive(Debug)]
pub struct Runtime {
    /// The runtime. It is only missing in the destructor.
    inner: Option<LocalRuntime>,
    pub(super) now: Cell<Duration>,
}

impl Runtime {
    /// Creates a runtime without tasks.
    ///
    /// # Errors
    ///
    /// Fails if the process cannot open more files.
    pub fn new() -> io::Result<Runtime> {
        Runtime::starting_at(Duration::ZERO)
    }

    pub(super) fn starting_at(now: Duration) -> io::Result<Runtime> {
        let _clock = environment::enter(Some(Clock::Own(now)));

        // A run can end after each poll, and the task of a new input overtakes the ready tasks.
        let inner = seed::builder()?
            .enable_all()
            .event_interval(1)
            .global_queue_interval(1)
            .build_local(LocalOptions::default())?;

        Ok(Runtime {
            inner: Some(inner),
            now: Cell::new(now),
        })
    }

    /// Adds a task, which starts in the next run.
    pub fn spawn<F: Future + 'static>(&self, task: F) -> tokio::task::JoinHandle<F::Output> {
        self.inner().spawn_local(task)
    }

    /// Runs `work` and all tasks until they wait. Returns `None` if `work` waits, too.
    pub fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut result = None;
        self.run_until_stop(usize::MAX, pin!(async { result = Some(work.await) }));
        result
    }

    /// Advances the clock, and runs all tasks until they wait.
    pub fn advance(&self, time: Duration) {
        self.now.set(self.now.get() + time);
        self.run(async {});
    }

    /// Runs `work` and all tasks until they wait, with at most `polls` polls of tasks.
    pub(super) fn run_until_stop(
        &self,
        polls: usize,
        work: Pin<&mut dyn Future<Output = ()>>,
    ) -> Stop {
        let _clock = environment::enter(Some(Clock::Own(self.now.get())));
        let mut work = Some(work);

        // A panic may have left the last run behind.
        RUN.set(None);
        let stop = self.inner().block_on(poll_fn(|cx| {
            let stop = RUN.with_borrow_mut(|run| {
                let run = run.get_or_insert_with(|| Run {
                    remaining_polls: polls,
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
        stop
    }

    /// Calls a function that may use tokio, for example to set a timer. No task runs.
    pub(super) fn enter<T>(&self, function: impl FnOnce() -> T) -> T {
        let _runtime = self.inner().enter();
        function()
    }

    fn inner(&self) -> &LocalRuntime {
        self.inner.as_ref().expect("the runtime is not dropped")
    }
}

impl Drop for Runtime {
    fn drop(&mut self) {
        let _clock = environment::enter(Some(Clock::Own(self.now.get())));

        // The usual destructor would wait for the threads of `spawn_blocking`.
        if let Some(inner) = self.inner.take() {
            environment::ignore_panics(|| inner.shutdown_background());
        }
    }
}
