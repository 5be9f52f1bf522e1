//! The runtime of a server: one thread and a simulated clock.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

use tokio::runtime::{Builder, Runtime};

/// The number of times in a row that all tasks must be waiting. The first time may only advance the
/// clock and wake tasks.
const IDLE_ROUNDS: u32 = 2;

/// Detects that all tasks are waiting.
#[derive(Default)]
struct Idle {
    was_idle: AtomicBool,
    waker: Mutex<Option<Waker>>,
}

impl Idle {
    /// Records that the runtime has nothing to do, and wakes [`Machine::run`].
    fn notify(&self) {
        self.was_idle.store(true, Ordering::Relaxed);
        if let Some(waker) = self.waker().take() {
            waker.wake();
        }
    }

    /// Returns whether the runtime was idle since the last call.
    fn take(&self) -> bool {
        self.was_idle.swap(false, Ordering::Relaxed)
    }

    fn waker(&self) -> MutexGuard<'_, Option<Waker>> {
        self.waker.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A runtime. Dropping it ends all tasks immediately, like a crash.
pub struct Machine {
    runtime: Runtime,
    idle: Arc<Idle>,
}

impl Machine {
    /// Creates a runtime. `prepare` may change its settings.
    ///
    /// # Errors
    ///
    /// Fails if the operating system has no resources left.
    pub fn start(prepare: impl FnOnce(&mut Builder)) -> std::io::Result<Machine> {
        let idle = Arc::new(Idle::default());
        let hook = Arc::clone(&idle);

        let mut builder = Builder::new_current_thread();
        builder
            .enable_time()
            .start_paused(true)
            .on_thread_park(move || hook.notify());
        prepare(&mut builder);

        Ok(Machine {
            runtime: builder.build()?,
            idle,
        })
    }

    /// Runs `work` and all tasks until they wait for something from outside. Returns `None` if
    /// `work` waits, too.
    pub fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        let mut done = None;
        let mut rounds = 0;
        // A notification from the previous call must not count.
        self.idle.take();

        self.runtime.block_on(poll_fn(|cx| {
            *self.idle.waker() = Some(cx.waker().clone());
            if self.idle.take() {
                rounds += 1;
            }

            if done.is_none()
                && let Poll::Ready(value) = work.as_mut().poll(cx)
            {
                done = Some(value);
                // The last step of `work` may have woken other tasks.
                rounds = 0;
            }

            if rounds >= IDLE_ROUNDS {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        }));

        // The runtime owns this object, and the waker owns the runtime. Without this call, neither
        // would be freed.
        *self.idle.waker() = None;
        done
    }

    /// Advances the clock, and runs the tasks that waited for it.
    pub fn pass(&self, time: Duration) {
        self.run(tokio::time::advance(time));
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use super::*;

    fn later(machine: &Machine, milliseconds: u64) -> tokio::task::JoinHandle<()> {
        let sleep = || tokio::spawn(tokio::time::sleep(Duration::from_millis(milliseconds)));
        machine.run(async { Some(sleep()) }).flatten().unwrap()
    }

    #[test]
    fn the_clock_advances_only_on_request() {
        let machine = Machine::start(|_| {}).unwrap();
        let task = later(&machine, 10);
        machine.run(async {});

        machine.pass(Duration::from_millis(9));
        assert!(!task.is_finished());

        machine.pass(Duration::from_millis(2));
        assert!(task.is_finished());
    }

    #[test]
    fn advancing_the_clock_runs_all_tasks_until_they_wait() {
        let machine = Machine::start(|_| {}).unwrap();
        let first = later(&machine, 5);
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let waits = async { sender.send(first.await.is_ok()) };
        let second = machine
            .run(async { Some(tokio::spawn(waits)) })
            .flatten()
            .unwrap();

        machine.pass(Duration::from_millis(6));
        assert!(second.is_finished());
        assert_eq!(machine.run(receiver), Some(Ok(true)));
    }

    #[test]
    fn dropping_a_machine_frees_its_runtime() {
        let machine = Machine::start(|_| {}).unwrap();
        machine.run(async {});
        let idle = Arc::downgrade(&machine.idle);

        drop(machine);
        assert!(idle.upgrade().is_none(), "the runtime was not freed");
    }

    #[test]
    fn run_returns_if_a_task_waits_forever() {
        let machine = Machine::start(|_| {}).unwrap();
        let ended = Rc::new(Cell::new(false));
        let end = Rc::clone(&ended);
        let never = machine.run(async move {
            std::future::pending::<()>().await;
            end.set(true);
        });
        assert_eq!((never, ended.get()), (None, false));
    }
}
