//! Stops a node's threads after a crash, and at the end of an execution.
//!
//! Nothing that they still do counts, so the only aim is to release their memory:
//!
//! 1. Most threads return, because dropping the node closes their channels or sets their flags.
//! 2. A thread that loops around `sleep` gets an error from it. `std` then panics, which runs its destructors.
//! 3. No other wait can fail, so the remaining threads exit without destructors, and leak what they own.
//!
//! A thread may also serve the whole process. The first one from each [`Origin`] is therefore only suspended, so that
//! [`sharing`](super::sharing) notices if a later node wakes it.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::ffi::{c_int, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::ptr::null_mut;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::{fs, mem};

use modelfuzz_assert::recording;
use modelfuzz_core::environment::{self, Clock, SERVER_HELP};

use super::start::Worker;
use super::turn::{Turn, lock};
use super::{Pool, Waiting, stack};
use crate::replaced::{files, replace};

/// The number of turns in each of the first two stages. Threads may wake each other for ever.
const MAX_TURNS: usize = 1000;

/// How many of a thread's timeouts expire early, so that it can see a flag.
const MAX_TIMEOUTS: usize = 4;

/// The limits on what threads that never return may cost.
const MAX_SUSPENDED: usize = 4096;
const MAX_LEAKED_KIB: u64 = 1 << 20;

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
    Exit,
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
            while_panicking(|| environment::ignore_panics(shut_down_runtime));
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
        let order = if self.may_serve_process(&waiting) {
            Order::Suspend
        } else {
            Order::Exit
        };
        lock(&waiting.thread.fate).order = Some(order);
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
    /// Returns the pool's order for this turn. `futex` is what the thread has waited on.
    pub(super) fn take_order(&self, futex: Option<usize>) -> Option<Order> {
        let order = lock(&self.thread.fate).order.take()?;

        // `parking_lot` links a waiting thread's variables into a global table, so they must stay where they are.
        let is_linked =
            order == Order::Exit && futex.is_some_and(|it| stack::bounds().contains(&it));
        Some(if is_linked { Order::Suspend } else { order })
    }

    pub(super) fn suspend_for_ever(self) -> ! {
        if SUSPENDED.fetch_add(1, Ordering::Relaxed) >= MAX_SUSPENDED {
            self.report_leak(&format!("{MAX_SUSPENDED} suspended threads"));
        }
        self.check_resources();

        self.pool.returned.push((Turn::end(), None));
        loop {
            // SAFETY: the function has no preconditions.
            unsafe { libc::pause() };
        }
    }

    /// Ends the thread without unwinding. Its thread-local destructors still run, and hand back the turn.
    pub(super) fn exit(self) -> ! {
        self.check_resources();
        drop(self);
        stack::abandon();

        // SAFETY: only threads that never run again could refer to the stack, because the node has been dropped.
        unsafe { exit_without_unwinding(null_mut()) }
    }

    /// Ends the search with an explanation, before the leaks would make a node fail.
    fn check_resources(&self) {
        static FIRST_RESIDENT_KIB: OnceLock<Option<u64>> = OnceLock::new();
        let _real = environment::enter(None);

        let resident = resident_kib();
        if let (Some(now), Some(first)) = (resident, FIRST_RESIDENT_KIB.get_or_init(|| resident))
            && now > first + MAX_LEAKED_KIB
        {
            self.report_leak("1 GiB of memory");
        }
        if !reserve_descriptors() {
            self.report_leak("half of the file descriptors (see `ulimit -Hn`)");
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

fn resident_kib() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let (_, rest) = status.split_once("\nVmRSS:")?;
    rest.split_whitespace().next()?.parse().ok()
}

/// Raises the limit on file descriptors if half of them are in use. Returns `false` if that is not possible.
fn reserve_descriptors() -> bool {
    // SAFETY: all bits zero is a valid `rlimit`, and the new descriptor belongs to nobody else.
    unsafe {
        let mut limit: libc::rlimit = mem::zeroed();
        libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit);

        let lowest_free = libc::open(c"/".as_ptr(), libc::O_PATH | libc::O_CLOEXEC);
        libc::close(lowest_free);
        if (lowest_free as libc::rlim_t) < limit.rlim_cur / 2 {
            return true;
        }

        let can_grow = limit.rlim_cur < limit.rlim_max;
        limit.rlim_cur = limit.rlim_max;
        can_grow && libc::setrlimit(libc::RLIMIT_NOFILE, &raw const limit) == 0
    }
}

/// Calls `pthread_exit` from a frame without unwind information. glibc takes that for the end of the stack, and does not
/// unwind Rust's frames, which would abort.
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
#[unsafe(naked)]
unsafe extern "C" fn exit_without_unwinding(result: *mut c_void) -> ! {
    #[cfg(target_arch = "x86_64")]
    std::arch::naked_asm!("push rax", "call {}", "ud2", sym libc::pthread_exit);
    #[cfg(target_arch = "aarch64")]
    std::arch::naked_asm!("bl {}", "brk #1", sym libc::pthread_exit);
}

#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
unsafe fn exit_without_unwinding(_: *mut c_void) -> ! {
    Worker::current()
        .expect("only a node's thread exits")
        .suspend_for_ever()
}

replace! {
    // A destructor can panic while its thread unwinds, for example because the unwinding has poisoned a lock.
    fn abort() -> () {
        let worker = Worker::current().filter(|it| it.pool.is_stopping.load(Ordering::Relaxed));
        worker?.suspend_for_ever()
    }
}
