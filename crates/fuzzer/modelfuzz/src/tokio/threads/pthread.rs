//! Emulates the locks, semaphores and condition variables of C libraries, for which glibc would wait without calling `syscall`.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::ffi::c_int;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use libc::{clockid_t, pthread_cond_t, pthread_mutex_t, pthread_rwlock_t, timespec};
use modelfuzz_core::environment;

use super::turn::lock;
use super::wait::{PATIENCE, Wait, block, deadline, is_static, now, refuse_deadline};
use super::{current_pool, give_up, is_node_thread, sharing};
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

    fn pthread_mutex_clocklock(lock: *mut pthread_mutex_t, clock: clockid_t, time: *const timespec) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_mutex_trylock, Some(deadline(&*time, Some(clock))?)) }
    }

    fn pthread_rwlock_clockrdlock(lock: *mut pthread_rwlock_t, clock: clockid_t, time: *const timespec) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_rwlock_tryrdlock, Some(deadline(&*time, Some(clock))?)) }
    }

    fn pthread_rwlock_clockwrlock(lock: *mut pthread_rwlock_t, clock: clockid_t, time: *const timespec) -> c_int {
        // SAFETY: see above.
        unsafe { acquire(lock, libc::pthread_rwlock_trywrlock, Some(deadline(&*time, Some(clock))?)) }
    }

    fn pthread_barrier_wait(barrier: *mut libc::pthread_barrier_t) -> c_int {
        // The pool notices if one of its own threads is stuck.
        current_pool().filter(|_| !is_node_thread()).map(|_| give_up("blocks its async tasks at a barrier"))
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
        notify(condition)
    }

    fn pthread_cond_broadcast(condition: *mut pthread_cond_t) -> c_int {
        notify(condition)
    }
}

/// Takes turns with the other threads until an attempt to take a lock does not return `EBUSY`.
///
/// # Safety
///
/// The lock must be initialised, and releasing it must change its first word.
unsafe fn acquire<T: 'static>(
    lock: *mut T,
    attempt: unsafe extern "C" fn(*mut T) -> c_int,
    deadline: Option<Duration>,
) -> Option<c_int> {
    // SAFETY: guaranteed by the caller.
    let (word, attempt) = unsafe { (AtomicU32::from_ptr(lock.cast()), || attempt(lock)) };

    // Waiting is the usual state of a semaphore.
    let is_semaphore = TypeId::of::<T>() == TypeId::of::<libc::sem_t>();
    loop {
        let mut result = attempt();
        if result == libc::EBUSY && !is_semaphore && is_static(lock.addr()) {
            result = attempt_in_real_time(&attempt);
        }

        // A thread outside the simulation may release the lock at any time.
        let held = word.load(Ordering::Relaxed);
        if result == libc::EBUSY {
            result = attempt();
        }

        match deadline {
            _ if result != libc::EBUSY => return Some(result),
            Some(time) if time <= now() => return Some(libc::ETIMEDOUT),
            Some(_) if current_pool().is_none() => return Some(refuse_deadline(libc::ETIMEDOUT)),
            _ => _ = block(Wait::for_change(word, held).or_until(deadline)),
        }
    }
}

/// Waits for a thread outside the simulation, such as another test. glibc does not know that we wait, so it would not
/// wake us.
fn attempt_in_real_time(attempt: &dyn Fn() -> c_int) -> c_int {
    let _real = environment::enter(None);
    let mut results = (0..POLLS).map(|_| {
        std::thread::sleep(PATIENCE / POLLS);
        attempt()
    });
    results.find(|it| *it != libc::EBUSY).unwrap_or(libc::EBUSY)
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

/// Waits for a notification. The variable may be freed as soon as that has come, so only its address is used.
///
/// # Safety
///
/// The caller must hold the mutex.
unsafe fn wait(
    condition: *mut pthread_cond_t,
    mutex: *mut pthread_mutex_t,
    deadline: Option<Duration>,
) -> Option<c_int> {
    if current_pool().is_none() {
        return deadline.map(|_| refuse_deadline(libc::ETIMEDOUT));
    }

    let is_notified = Arc::new(AtomicU32::new(0));
    let key = (condition.addr(), Arc::as_ptr(&is_notified).addr());
    with_waiters(|waiters| waiters.insert(key, Arc::clone(&is_notified)));
    let waiter = sharing::Waiter::at(condition.addr());

    // SAFETY: guaranteed by the caller.
    unsafe { libc::pthread_mutex_unlock(mutex) };
    block(Wait::for_change(&is_notified, 0).or_until(deadline));

    drop(waiter);
    let has_expired = with_waiters(|waiters| waiters.remove(&key)).is_some();
    // SAFETY: as above.
    unsafe { libc::pthread_mutex_lock(mutex) };
    Some(if has_expired { libc::ETIMEDOUT } else { 0 })
}

/// Wakes all waiters, since any wake-up may be spurious. The original then wakes those outside the simulation.
fn notify(condition: *mut pthread_cond_t) -> Option<c_int> {
    let address = condition.addr();
    with_waiters(|waiters| {
        let mut woken = waiters
            .extract_if((address, 0)..(address + 1, 0), |_, _| true)
            .peekable();
        let has_waiters = woken.peek().is_some();
        for (_, is_notified) in woken {
            is_notified.store(1, Ordering::Relaxed);
        }
        has_waiters
    })
    .then(|| sharing::wake_thread(address));
    None
}

/// The flag of each waiting thread, by the addresses of its condition variable and of the flag.
type Waiters = BTreeMap<(usize, usize), Arc<AtomicU32>>;

fn with_waiters<T>(access: impl FnOnce(&mut Waiters) -> T) -> T {
    static WAITERS: Mutex<Waiters> = Mutex::new(BTreeMap::new());

    let _real = environment::enter(None);
    access(&mut lock(&WAITERS))
}
