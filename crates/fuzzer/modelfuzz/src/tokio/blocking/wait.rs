//! Emulates the calls with which a thread sleeps, or waits for a lock or a channel.
//!
//! `std` and `parking_lot` always change a futex before they wake its waiters. Comparing its value
//! is therefore enough, and wake-ups can go to the real kernel.

use std::ffi::{c_int, c_long};
use std::io;
use std::mem::MaybeUninit;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use libc::{clockid_t, timespec};
use modelfuzz_core::environment;

use super::{own_pool, paused_pools, run_active_pool};
use crate::replaced::{replace, set_errno, start_of};

/// The real time for which a thread outside the simulation, such as another test, may hold a lock.
const PATIENCE: timespec = timespec {
    tv_sec: 1,
    tv_nsec: 0,
};

/// What a worker is waiting for. Either condition ends the wait.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    futex: Option<Futex>,
    /// A time since the start of the execution.
    pub deadline: Option<Duration>,
}

impl Wait {
    pub fn until(deadline: Duration) -> Wait {
        Wait {
            futex: None,
            deadline: Some(deadline),
        }
    }

    pub fn is_over(self, now: Duration) -> bool {
        let has_expired = self.deadline.is_some_and(|deadline| deadline <= now);
        has_expired || self.futex.is_some_and(Futex::has_changed)
    }
}

#[derive(Clone, Copy)]
struct Futex {
    /// Valid only while the thread waits.
    word: &'static AtomicU32,
    expected: u32,
}

impl Futex {
    fn has_changed(self) -> bool {
        self.word.load(Ordering::Relaxed) != self.expected
    }

    /// Returns whether the futex is part of a `static`, like the lock on stdout.
    fn is_global(self) -> bool {
        let mut symbol = MaybeUninit::uninit();

        // SAFETY: the function accepts any address, and only writes to `symbol`.
        unsafe { libc::dladdr(self.word.as_ptr().cast(), symbol.as_mut_ptr()) != 0 }
    }

    /// Blocks for up to [`PATIENCE`], and returns whether a thread outside the simulation ended the
    /// wait.
    fn wait_in_real_time(self) -> bool {
        let _real = environment::enter(None);
        let operation = libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG;

        loop {
            // SAFETY: both references outlive the call.
            let result = unsafe {
                libc::syscall(
                    libc::SYS_futex,
                    self.word,
                    operation,
                    self.expected,
                    &PATIENCE,
                )
            };
            if result == 0 {
                return true;
            }

            match io::Error::last_os_error().kind() {
                io::ErrorKind::Interrupted => {}
                kind => return kind != io::ErrorKind::TimedOut,
            }
        }
    }
}

replace! {
    fn nanosleep(time: *const timespec, remaining: *mut timespec) -> c_int {
        // SAFETY: the caller passes a time.
        sleep(unsafe { time.as_ref() }?, None)
    }

    fn clock_nanosleep(
        clock: clockid_t,
        flags: c_int,
        time: *const timespec,
        remaining: *mut timespec,
    ) -> c_int {
        let is_absolute = flags & libc::TIMER_ABSTIME != 0;

        // SAFETY: the caller passes a time.
        sleep(unsafe { time.as_ref() }?, is_absolute.then_some(clock))
    }
}

fn sleep(time: &timespec, clock: Option<clockid_t>) -> Option<c_int> {
    own_pool()?.suspend(Wait::until(deadline(time, clock)?));
    Some(0)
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
    const RELATIVE: c_int = libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG;
    const ABSOLUTE: c_int = libc::FUTEX_WAIT_BITSET | libc::FUTEX_PRIVATE_FLAG;

    let clock = match operation {
        RELATIVE => None,
        ABSOLUTE => Some(libc::CLOCK_MONOTONIC),
        _ => return None,
    };

    // SAFETY: both pointers are valid until this call returns, and the pool forgets a wait before
    // its worker resumes.
    let (word, timeout) = unsafe { (AtomicU32::from_ptr(word), timeout.as_ref()) };
    let futex = Futex { word, expected };

    // Contention with other tests must not affect the order of turns.
    if futex.has_changed() || futex.is_global() && futex.wait_in_real_time() {
        return Some(0);
    }

    let Some(pool) = own_pool() else {
        return wait_for_workers(futex).then_some(0);
    };
    pool.suspend(Wait {
        futex: Some(futex),
        deadline: timeout.and_then(|time| deadline(time, clock)),
    });

    if futex.has_changed() {
        return Some(0);
    }
    set_errno(libc::ETIMEDOUT);
    Some(-1)
}

/// Runs workers while the execution's thread is blocked. Returns `false` if none can unblock it.
fn wait_for_workers(futex: Futex) -> bool {
    while !futex.has_changed() {
        if run_active_pool() {
            continue;
        }

        let paused = paused_pools();
        if paused.is_empty() {
            return false;
        }
        if environment::error().is_none() && futex.wait_in_real_time() {
            break;
        }

        // The error can only be shown once this call has returned.
        environment::report_unsupported("blocks its thread until a paused blocking task resumes");
        for pool in paused {
            pool.skips_time.store(true, Ordering::Relaxed);
            pool.run_next();
        }
    }
    true
}

/// Converts a reading of `clock`, or a delay if there is no clock, to a simulated time.
fn deadline(time: &timespec, clock: Option<clockid_t>) -> Option<Duration> {
    let time = Duration::new(time.tv_sec.try_into().ok()?, time.tv_nsec.try_into().ok()?);

    Some(match clock {
        Some(clock) => time.saturating_sub(start_of(clock)?),
        None => now().saturating_add(time),
    })
}

pub(super) fn now() -> Duration {
    environment::read_clock().expect("the thread is running a node")
}
