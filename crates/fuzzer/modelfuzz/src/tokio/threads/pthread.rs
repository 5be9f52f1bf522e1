//! Emulates the locks, semaphores and condition variables of C libraries, for which glibc would wait without calling `syscall`.

use std::ffi::c_int;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use libc::{clockid_t, pthread_cond_t, pthread_mutex_t, pthread_rwlock_t, timespec};
use modelfuzz_core::environment;

use super::wait::{PATIENCE, Wait, block, deadline, is_static, now};
use super::{current_pool, sharing};
use crate::replaced::clocks::to_timespec;
use crate::replaced::{replace, set_errno};

/// How often a lock in a shared `static` is tried in real time.
const POLLS: u32 = 1000;

replace! {
    // SAFETY: in each of these, the caller passes a lock, and perhaps a time.

    fn pthread_mutex_lock(lock: *mut pthread_mutex_t) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_mutex_trylock, None) }
    }

    fn pthread_mutex_timedlock(lock: *mut pthread_mutex_t, time: *const timespec) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_mutex_trylock, Some(date(time)?)) }
    }

    fn pthread_rwlock_rdlock(lock: *mut pthread_rwlock_t) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_rwlock_tryrdlock, None) }
    }

    fn pthread_rwlock_wrlock(lock: *mut pthread_rwlock_t) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_rwlock_trywrlock, None) }
    }

    fn pthread_rwlock_timedrdlock(lock: *mut pthread_rwlock_t, time: *const timespec) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_rwlock_tryrdlock, Some(date(time)?)) }
    }

    fn pthread_rwlock_timedwrlock(lock: *mut pthread_rwlock_t, time: *const timespec) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_rwlock_trywrlock, Some(date(time)?)) }
    }

    fn pthread_spin_lock(lock: *mut libc::pthread_spinlock_t) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_spin_trylock, None) }
    }

    fn sem_wait(lock: *mut libc::sem_t) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, try_semaphore, None) }.map(with_errno)
    }

    fn sem_timedwait(lock: *mut libc::sem_t, time: *const timespec) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, try_semaphore, Some(date(time)?)) }.map(with_errno)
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

/// Takes turns with the other threads until an attempt to take a lock does not return `EBUSY`.
///
/// # Safety
///
/// The lock must be initialised, and releasing it must change its first word.
unsafe fn acquire<T>(
    lock: *mut T,
    attempt: unsafe extern "C" fn(*mut T) -> c_int,
    deadline: Option<Duration>,
) -> Option<c_int> {
    if deadline.is_some() {
        current_pool()?;
    }

    // SAFETY: guaranteed by the caller.
    let word = unsafe { AtomicU32::from_ptr(lock.cast()) };
    loop {
        let held = word.load(Ordering::Relaxed);
        // SAFETY: guaranteed by the caller.
        match unsafe { attempt(lock) } {
            libc::EBUSY if deadline.is_some_and(|time| time <= now()) => {
                return Some(libc::ETIMEDOUT);
            }
            libc::EBUSY if is_static(lock.addr()) && changes_in_real_time(word, held) => {}
            libc::EBUSY => _ = block(Wait::for_change(word, held).or_until(deadline)),
            result => return Some(result),
        }
    }
}

/// Waits for a thread outside the simulation, such as another test, and returns whether it has changed the word. glibc
/// does not know that we wait, so it would not wake us.
fn changes_in_real_time(word: &AtomicU32, held: u32) -> bool {
    let _real = environment::enter(None);
    (0..POLLS).any(|_| {
        std::thread::sleep(PATIENCE / POLLS);
        word.load(Ordering::Relaxed) != held
    })
}

/// # Safety
///
/// `time` must be valid.
unsafe fn date(time: *const timespec) -> Option<Duration> {
    // SAFETY: guaranteed by the caller.
    deadline(unsafe { &*time }, Some(libc::CLOCK_REALTIME))
}

/// # Safety
///
/// `semaphore` must be initialised.
unsafe extern "C" fn try_semaphore(semaphore: *mut libc::sem_t) -> c_int {
    // SAFETY: guaranteed by the caller.
    match unsafe { libc::sem_trywait(semaphore) } {
        0 => 0,
        _ => libc::EBUSY,
    }
}

fn with_errno(error: c_int) -> c_int {
    if error == 0 {
        return 0;
    }
    set_errno(error);
    -1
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
