//! Emulates the mutexes and condition variables of C libraries, for which glibc would wait without calling `syscall`.

use std::ffi::c_int;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use libc::{clockid_t, pthread_cond_t, pthread_mutex_t, timespec};
use modelfuzz_core::environment;

use super::wait::{PATIENCE, Wait, block, deadline, is_static};
use super::{current_pool, sharing};
use crate::replaced::clocks::to_timespec;
use crate::replaced::replace;

replace! {
    fn pthread_mutex_lock(mutex: *mut pthread_mutex_t) -> c_int {
        // SAFETY: the caller passes a mutex, whose first word is 0 while it is unlocked.
        unsafe {
            loop {
                let result = libc::pthread_mutex_trylock(mutex);
                if result != libc::EBUSY {
                    return Some(result);
                }
                if is_static(mutex.addr()) && lock_in_real_time(mutex) {
                    return Some(0);
                }

                let word = AtomicU32::from_ptr(mutex.cast());
                if let held @ 1.. = word.load(Ordering::Relaxed) {
                    block(Wait::for_change(word, held));
                }
            }
        }
    }

    fn pthread_cond_wait(condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t) -> c_int {
        // SAFETY: these are the arguments of the function.
        unsafe { wait(condition, mutex, None) }
    }

    fn pthread_cond_timedwait(condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, time: *const timespec) -> c_int {
        // SAFETY: these are the arguments of the function.
        unsafe {
            // The variable hides its clock, but the monotonic one is decades behind any start date.
            let is_date = (*time).tv_sec >= to_timespec(environment::start_date()).tv_sec / 2;
            let clock = if is_date { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC };
            pthread_cond_clockwait(condition, mutex, clock, time).into()
        }
    }

    fn pthread_cond_clockwait(
        condition: *mut pthread_cond_t,
        mutex: *mut pthread_mutex_t,
        clock: clockid_t,
        time: *const timespec,
    ) -> c_int {
        // SAFETY: these are the arguments of the function.
        unsafe { wait(condition, mutex, Some(deadline(&*time, Some(clock))?)) }
    }

    fn pthread_cond_signal(condition: *mut pthread_cond_t) -> c_int {
        // SAFETY: the caller passes a condition variable.
        unsafe { notify(condition) }
    }

    fn pthread_cond_broadcast(condition: *mut pthread_cond_t) -> c_int {
        // SAFETY: the caller passes a condition variable.
        unsafe { notify(condition) }
    }
}

/// Waits for a mutex that another test may hold, and returns whether it is now locked.
///
/// # Safety
///
/// `mutex` must be initialised.
unsafe fn lock_in_real_time(mutex: *mut pthread_mutex_t) -> bool {
    let _real = environment::enter(None);
    let mut limit = to_timespec(Duration::ZERO);

    // SAFETY: guaranteed by the caller.
    unsafe {
        libc::clock_gettime(libc::CLOCK_REALTIME, &raw mut limit);
        limit.tv_sec += to_timespec(PATIENCE).tv_sec;
        libc::pthread_mutex_timedlock(mutex, &raw const limit) == 0
    }
}

/// Waits until the variable's first word changes. glibc uses that word only while it has waiters of its own.
///
/// # Safety
///
/// Both pointers must be initialised, and the caller must hold the mutex.
unsafe fn wait(
    condition: *mut pthread_cond_t,
    mutex: *mut pthread_mutex_t,
    deadline: Option<Duration>,
) -> Option<c_int> {
    current_pool()?;

    // SAFETY: guaranteed by the caller.
    unsafe {
        let word = AtomicU32::from_ptr(condition.cast());
        let before = word.load(Ordering::Relaxed);

        libc::pthread_mutex_unlock(mutex);
        block(Wait::for_change(word, before).or_until(deadline));
        let is_notified = word.load(Ordering::Relaxed) != before;
        libc::pthread_mutex_lock(mutex);

        Some(if is_notified { 0 } else { libc::ETIMEDOUT })
    }
}

/// Wakes all waiters, since any wake-up may be spurious.
///
/// # Safety
///
/// `condition` must be initialised.
unsafe fn notify(condition: *mut pthread_cond_t) -> Option<c_int> {
    sharing::wake_thread(condition.addr()).then(|| {
        // SAFETY: guaranteed by the caller. The lowest bit has a meaning of its own.
        unsafe { AtomicU32::from_ptr(condition.cast()) }.fetch_add(2, Ordering::Relaxed);
        0
    })
}
