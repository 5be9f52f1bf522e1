//! Stops a node's threads after a crash, and at the end of an execution.
//!
//! Nothing that they still do counts, so the only aim is to release their memory:
//!
//! 1. Most threads return, because dropping the node closes their channels or sets their flags.
//! 2. A thread that loops around `sleep` gets an error from it. `std` then panics, which runs its destructors.
//! 3. No other wait can fail, so the remaining threads never run again, and leak what they own.
//!
//! Such a thread keeps its stack, because a channel or a lock that outlives the node may point into it. It also still counts
//! as waiting, so that [`sharing`](super::sharing) notices if a later node wakes it. A sleeper may serve the whole process
//! too, so the first one from each [`Origin`] gets no error.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::ffi::c_int;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use modelfuzz_assert::recording;
use modelfuzz_core::environment::{self, Clock, SERVER_HELP};
use modelfuzz_core::statics::Growth;
use modelfuzz_engine::leaks;

use super::start::Worker;
use super::turn::{Turn, lock};
use super::{Pool, Waiting};
use crate::replaced::{files, replace};

/// The number of turns in each of the first two stages. Threads may wake each other for ever.
const MAX_TURNS: usize = 1000;

/// How many of a thread's timeouts expire early, so that it can see a flag.
const MAX_TIMEOUTS: usize = 4;

/// The limit on threads that never return. Each stack takes two of the 65,530 mappings that Linux allows by default.
const MAX_SUSPENDED: usize = 16_384;

/// The number of threads that are suspended for ever.
static SUSPENDED: AtomicUsize = AtomicUsize::new(0);

/// What becomes of a thread whose node has stopped.
#[derive(Default)]
pub(super) struct Fate {
    early_timeouts: usize,
    has_unwound: bool,
    /// What it must do in its next turn.
    order: Option<Order>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    Unwind,
    Suspend,
}

/// A chain of calls that starts threads.
pub(super) struct Origin(Arc<Site>);

struct Site {
    stack: Backtrace,
    /// The first pool in which such a thread did not return.
    first_pool: OnceLock<u64>,
}

impl Origin {
    pub fn of_caller() -> Origin {
        static SITES: Mutex<BTreeMap<[usize; 32], Arc<Site>>> = Mutex::new(BTreeMap::new());

        let mut addresses = [0_usize; 32];
        // SAFETY: the array has room for this many pointers.
        unsafe { libc::backtrace(addresses.as_mut_ptr().cast(), addresses.len() as c_int) };

        let mut sites = lock(&SITES);
        let site = sites.entry(addresses).or_insert_with(|| {
            Arc::new(Site {
                stack: Backtrace::force_capture(),
                first_pool: OnceLock::new(),
            })
        });
        Origin(Arc::clone(site))
    }

    /// Returns whether no earlier node has left a thread from here behind.
    fn is_first(&self, pool: &Pool) -> bool {
        let first_pool = self.0.first_pool.get_or_init(|| {
            self.refuse_lazy_static();
            pool.id
        });
        *first_pool == pool.id
    }

    /// No later node would start such a thread again, and one that polls for work is never woken.
    fn refuse_lazy_static(&self) {
        let _real = environment::enter(None);

        // Stable Rust exposes the frames only as text.
        let frames = self.0.stack.to_string();
        if frames.contains("std::sys::sync::once::") || frames.contains("once_cell::imp::") {
            environment::report_at(
                &self.0.stack,
                "a lazy static starts a thread for the whole process, but a thread stops with its node",
                &format!("help: start the thread in each node instead\n{SERVER_HELP}"),
            );
        }
    }
}

impl Pool {
    /// Calls a function that shuts down the runtime, and then stops the threads. A real crash would run none of this
    /// code, so it cannot fail.
    pub fn shut_down(self: &Arc<Pool>, shut_down_runtime: impl FnOnce()) {
        let _pool = self.enter();
        self.is_stopping.store(true, Ordering::Relaxed);
        self.stall_sync(0);

        let assertions = recording::ThreadState::take();
        if files::exist() {
            environment::ignore_panics(|| {
                while_panicking(|| environment::ignore_panics(shut_down_runtime))
            });
        } else {
            environment::ignore_panics(shut_down_runtime);
        }
        environment::ignore_panics(|| {
            repeat(|| self.run_next() || self.expire_timeout());

            environment::without_draws(|| {
                repeat(|| self.unwind_sleeper() || self.run_next());
                while let Some(waiting) = self.take(|_| true) {
                    self.abandon(waiting);
                }
            });
        });
        assertions.install();
    }

    fn expire_timeout(&self) -> bool {
        let may_expire = |it: &Waiting| {
            it.wait.deadline.is_some() && lock(&it.thread.fate).early_timeouts < MAX_TIMEOUTS
        };
        let Some(Waiting { wait, thread }) = self.take(may_expire) else {
            return false;
        };

        lock(&thread.fate).early_timeouts += 1;
        let _clock = environment::enter(wait.deadline.map(Clock::Own));
        self.run(thread);
        true
    }

    fn unwind_sleeper(&self) -> bool {
        let may_unwind = |it: &Waiting| {
            cfg!(panic = "unwind")
                && it.wait.can_fail
                && !lock(&it.thread.fate).has_unwound
                && !self.may_serve_process(it)
        };
        let Some(Waiting { thread, .. }) = self.take(may_unwind) else {
            return false;
        };

        let mut fate = lock(&thread.fate);
        (fate.has_unwound, fate.order) = (true, Some(Order::Unwind));
        drop(fate);
        self.run(thread);
        true
    }

    fn abandon(&self, waiting: Waiting) {
        // This refuses a thread that a lazy static has started.
        self.may_serve_process(&waiting);
        lock(&waiting.thread.fate).order = Some(Order::Suspend);
        self.run(waiting.thread);
    }

    fn may_serve_process(&self, waiting: &Waiting) -> bool {
        let origin = waiting.thread.origin.as_ref();
        origin.is_some_and(|origin| origin.is_first(self))
    }
}

/// Calls a function that does not panic, while `thread::panicking` is true. The destructors of storage engines then skip
/// their clean shutdown, which can take longer than the whole execution, and whose results we would discard.
fn while_panicking(function: impl FnOnce()) {
    struct OnDrop<F: FnOnce()>(Option<F>);

    impl<F: FnOnce()> Drop for OnDrop<F> {
        fn drop(&mut self) {
            self.0.take().expect("a value is dropped once")();
        }
    }

    let _ = catch_unwind(AssertUnwindSafe(|| {
        let _guard = OnDrop(Some(function));
        if cfg!(panic = "unwind") {
            resume_unwind(Box::new(()));
        }
    }));
}

/// Calls a function until it returns `false`, at most [`MAX_TURNS`] times.
fn repeat(mut turn: impl FnMut() -> bool) {
    for _ in 0..MAX_TURNS {
        if !turn() {
            return;
        }
    }
}

impl Worker {
    /// Returns the pool's order for this turn.
    pub(super) fn take_order(&self) -> Option<Order> {
        lock(&self.thread.fate).order.take()
    }

    /// Ends the search with an explanation, if the leaks would soon make a node fail.
    pub(super) fn suspend_for_ever(self) -> ! {
        if SUSPENDED.fetch_add(1, Ordering::Relaxed) >= MAX_SUSPENDED {
            self.report_leak(&format!("{MAX_SUSPENDED} stacks"));
        }
        match leaks::growth() {
            Growth::Small | Growth::Large => {}
            Growth::TooMuchMemory => self.report_leak("1 GiB of memory"),
            Growth::TooManyDescriptors => {
                self.report_leak("half of the file descriptors (see `ulimit -Hn`)");
            }
        }
        self.pool.returned.push((Turn::end(), None));

        // Only the kernel's part of the thread ends. glibc never learns of that, so it neither frees nor reuses the stack.
        // LeakSanitizer needs the thread to find what it owns.
        // SAFETY: these calls have no preconditions.
        unsafe {
            if cfg!(not(sanitized)) {
                libc::syscall(libc::SYS_set_tid_address, 0_usize);
                libc::syscall(libc::SYS_exit, 0_usize);
            }
            loop {
                libc::pause();
            }
        }
    }

    fn report_leak(&self, what: &str) {
        environment::report_error(
            &format!(
                "a thread keeps waiting after its node has stopped, and such threads have leaked {what}"
            ),
            &format!(
                "help: make it return once the node is dropped, for example when a channel closes\n{SERVER_HELP}"
            ),
        );
    }
}

replace! {
    // A destructor can panic while its thread unwinds, for example because the unwinding has poisoned a lock.
    fn abort() -> () {
        let worker = Worker::current().filter(|it| it.pool.is_stopping.load(Ordering::Relaxed));
        worker?.suspend_for_ever()
    }
}
