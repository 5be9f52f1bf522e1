//! Emulates the calls with which a thread sleeps, or waits for a lock or a channel.
//!
//! `std` and `parking_lot` always change a futex before they wake its waiters. Comparing its value
//! is therefore enough, and wake-ups can go to the real kernel.

use std::cell::Cell;
use std::ffi::{c_int, c_long, c_uint};
use std::mem::MaybeUninit;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use libc::{clockid_t, timespec};
use modelfuzz_core::{environment, statics};

use super::start::Worker;
use super::stop::Order;
use super::{current_pool, give_up, is_due, sharing};
use crate::replaced::clocks::{start_of, to_timespec};
use crate::replaced::{replace, set_errno};

/// The real time for which a thread outside the simulation, such as another test, usually holds a lock at most.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);

/// How many times [`PATIENCE`] passes before a wait that nothing in the simulation can end counts as a deadlock. Another
/// test can take long to initialise a `static`.
const DEADLOCK_ON_HEAP: usize = 2;
const DEADLOCK_IN_STATIC: usize = 60;

/// The number of turns and timeouts for which the execution's thread may stay blocked in one step.
const MAX_BLOCKED_TURNS: u32 = 100_000;

/// The number of yields that end a turn. Locks yield a few times before they wait, also for other tests.
const YIELDS_PER_TURN: u32 = 64;

/// The time that a slow sync takes.
const STALL: Duration = Duration::from_millis(1);

thread_local! {
    static YIELDS: Cell<u32> = const { Cell::new(0) };
    static BLOCKED_TURNS: Cell<u32> = const { Cell::new(0) };
}

/// What a thread is waiting for. Either condition ends the wait.
#[derive(Clone, Copy, Default)]
pub(super) struct Wait {
    futex: Option<Futex>,
    /// A time since the start of the execution.
    pub deadline: Option<Duration>,
    /// Whether the caller panics if the wait returns an error.
    pub can_fail: bool,
    pub is_for_disk: bool,
}

impl Wait {
    pub fn until(deadline: Duration) -> Wait {
        Wait::default().or_until(Some(deadline))
    }

    /// The word must outlive the wait.
    pub fn for_change(word: &AtomicU32, expected: u32) -> Wait {
        let word = word.into();
        Wait {
            futex: Some(Futex { word, expected }),
            ..Wait::default()
        }
    }

    pub fn or_until(self, deadline: Option<Duration>) -> Wait {
        Wait { deadline, ..self }
    }

    pub fn is_over(self, now: Duration) -> bool {
        let has_expired = self.deadline.is_some_and(|deadline| deadline <= now);
        has_expired || self.futex.is_some_and(Futex::has_changed)
    }
}

#[derive(Clone, Copy)]
struct Futex {
    word: NonNull<AtomicU32>,
    expected: u32,
}

// SAFETY: the word is atomic.
unsafe impl Send for Futex {}

impl Futex {
    fn has_changed(self) -> bool {
        // SAFETY: the waiting thread borrows the word, and the pool forgets a wait before its thread resumes.
        unsafe { self.word.as_ref() }.load(Ordering::Relaxed) != self.expected
    }

    fn address(self) -> usize {
        self.word.addr().get()
    }

    /// Blocks for up to [`PATIENCE`], and returns whether a thread outside the simulation ended the wait.
    fn wait_in_real_time(self) -> bool {
        let _real = environment::enter(None);
        let operation = libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG;
        let timeout = to_timespec(PATIENCE);

        loop {
            // SAFETY: the word and the timeout outlive the call.
            let result = unsafe {
                libc::syscall(
                    libc::SYS_futex,
                    self.word,
                    operation,
                    self.expected,
                    &timeout,
                )
            };
            if result == 0 || self.has_changed() {
                return true;
            }
            if std::io::Error::last_os_error().raw_os_error() == Some(libc::ETIMEDOUT) {
                return false;
            }
        }
    }

    /// Waits for a thread outside the simulation, as the last hope. Returns `false` after a deadlock.
    fn wait_for_outside(self) -> bool {
        let attempts = match environment::error() {
            Some(_) => 0,
            None if !statics::are_isolated() && is_static(self.address()) => DEADLOCK_IN_STATIC,
            None => DEADLOCK_ON_HEAP,
        };
        (0..attempts).any(|_| self.wait_in_real_time())
    }
}

replace! {
    fn nanosleep(time: *const timespec, remaining: *mut timespec) -> c_int {
        // SAFETY: the caller passes a time.
        let error = sleep_until(deadline(unsafe { time.as_ref() }?, None)?)?;
        if error == 0 {
            return Some(0);
        }
        set_errno(error);
        Some(-1)
    }

    fn clock_nanosleep(
        clock: clockid_t,
        flags: c_int,
        time: *const timespec,
        remaining: *mut timespec,
    ) -> c_int {
        let is_absolute = flags & libc::TIMER_ABSTIME != 0;

        // SAFETY: the caller passes a time.
        let deadline = deadline(unsafe { time.as_ref() }?, is_absolute.then_some(clock))?;
        sleep_until(deadline).or_else(|| is_absolute.then(|| refuse_deadline(0)))
    }

    fn usleep(microseconds: c_uint) -> c_int {
        sleep_until(now() + Duration::from_micros(microseconds.into())).map(|_| 0)
    }

    fn sleep(seconds: c_uint) -> c_uint {
        sleep_until(now() + Duration::from_secs(seconds.into())).map(|_| 0)
    }

    fn sched_yield() -> c_int {
        let pool = current_pool()?;
        YIELDS.with(|yields| is_due(yields, YIELDS_PER_TURN)).then_some(())?;

        if Worker::current().is_some() {
            block(Wait::until(now()));
        } else if !pool.run_next() {
            block(Wait::until(now() + Duration::from_millis(1)));
        }
        Some(0)
    }
}

/// Returns an error code, or `None` if no runtime is running.
fn sleep_until(deadline: Duration) -> Option<c_int> {
    current_pool()?;

    let must_fail = block(Wait {
        can_fail: true,
        ..Wait::until(deadline)
    });
    Some(if must_fail { libc::EINVAL } else { 0 })
}

/// Reports a wait whose simulated deadline the kernel would compare with the real clock. Returns the result.
pub(super) fn refuse_deadline(result: c_int) -> c_int {
    environment::report_unsupported("waits for a timeout outside a tokio runtime");
    result
}

/// Suspends a node's thread at the start of a sync, if the schedule makes that sync slow.
pub(crate) fn wait_for_disk() {
    let Some(Worker { pool, .. }) = Worker::current() else {
        return;
    };

    let left = pool.until_stall.load(Ordering::Relaxed);
    pool.until_stall
        .store(left.saturating_sub(1), Ordering::Relaxed);
    if left == 1 {
        block(Wait {
            is_for_disk: true,
            ..Wait::until(now() + STALL)
        });
    }
}

/// Emulates the `futex` system call. Returns `None` if the kernel should handle it.
///
/// # Safety
///
/// The arguments must be valid for the system call.
pub(crate) unsafe fn futex(
    word: *mut u32,
    operation: c_int,
    expected: u32,
    timeout: *const timespec,
) -> Option<c_long> {
    let clock = match operation & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAIT => None,
        libc::FUTEX_WAIT_BITSET if operation & libc::FUTEX_CLOCK_REALTIME != 0 => {
            Some(libc::CLOCK_REALTIME)
        }
        libc::FUTEX_WAIT_BITSET => Some(libc::CLOCK_MONOTONIC),
        libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
            sharing::wake_thread(word.addr());
            return None;
        }
        _ => return None,
    };

    // SAFETY: both pointers are valid until this call returns.
    let (word, timeout) = unsafe { (AtomicU32::from_ptr(word), timeout.as_ref()) };
    let wait = Wait::for_change(word, expected);
    let futex = wait.futex.expect("the wait is for a futex");

    // Contention with other tests must not affect the order of turns.
    if futex.has_changed() || is_static(futex.address()) && futex.wait_in_real_time() {
        return Some(0);
    }
    if timeout.is_some() {
        current_pool()?;
    }

    block(wait.or_until(timeout.and_then(|time| deadline(time, clock))));
    if futex.has_changed() {
        return Some(0);
    }
    set_errno(libc::ETIMEDOUT);
    Some(-1)
}

/// Blocks the calling thread until its wait is over. Returns whether the wait must fail, because the node has stopped.
pub(super) fn block(wait: Wait) -> bool {
    let _waiter = (wait.futex).and_then(|it| sharing::Waiter::at(it.address()));

    let Some(worker) = Worker::current() else {
        block_execution(wait);
        return false;
    };

    worker.suspend(wait);
    match worker.take_order() {
        None => false,
        Some(Order::Unwind) => true,
        Some(Order::Suspend) => worker.suspend_for_ever(),
    }
}

/// Starts a new step, in which the execution's thread has not blocked yet.
pub(super) fn begin_step() {
    BLOCKED_TURNS.set(0);
    YIELDS.set(0);
}

/// Runs the node's threads, and lets time pass, while the execution's thread is blocked.
fn block_execution(wait: Wait) {
    let pool = current_pool();

    while !wait.is_over(now()) {
        if let Some(pool) = &pool {
            if BLOCKED_TURNS.with(|turns| is_due(turns, MAX_BLOCKED_TURNS)) {
                give_up("blocks its async tasks for ever");
            }
            if pool.run_next() {
                continue;
            }
            if let Some(time) = wait.deadline.into_iter().chain(pool.next_deadline()).min() {
                environment::wait_until(time);
                continue;
            }
        }

        if !wait.futex.is_some_and(Futex::wait_for_outside) {
            give_up(match pool {
                Some(_) => {
                    "blocks its async tasks on a lock or channel that none of its threads releases"
                }
                None => {
                    "blocks a check or a handler on a lock or channel until a paused thread resumes"
                }
            });
        }
    }
}

/// Returns whether an address is part of a `static` that the whole process shares, like the lock on stdout.
pub(super) fn is_static(address: usize) -> bool {
    let mut symbol = MaybeUninit::uninit();

    // SAFETY: the function accepts any address, and only writes to `symbol`.
    let found = unsafe { libc::dladdr(std::ptr::without_provenance(address), symbol.as_mut_ptr()) };
    found != 0 && !statics::is_private(address)
}

/// Converts a reading of `clock`, or a delay if there is no clock, to a simulated time.
pub(super) fn deadline(time: &timespec, clock: Option<clockid_t>) -> Option<Duration> {
    let time = Duration::new(time.tv_sec.try_into().ok()?, time.tv_nsec.try_into().ok()?);

    Some(match clock {
        Some(clock) => time.saturating_sub(start_of(clock)?),
        None => now().saturating_add(time),
    })
}

pub(in crate::tokio) fn now() -> Duration {
    environment::read_clock().expect("the thread is running a node")
}
