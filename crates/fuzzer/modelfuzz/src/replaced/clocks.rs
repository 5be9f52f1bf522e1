//! The simulated clocks.

use std::ffi::{c_int, c_void};
use std::time::Duration;

use libc::{clockid_t, time_t, timespec, timeval};
use modelfuzz_core::environment;

use super::{allocator, replace};

/// The value of `Instant` at the start of an execution.
const FIRST_INSTANT: Duration = Duration::from_secs(1_000_000);

/// `TIME_UTC` in `time.h`.
const UTC: c_int = 1;

replace! {
    fn clock_gettime(clock: clockid_t, result: *mut timespec) -> c_int {
        // SAFETY: the caller provides the memory for the result.
        *unsafe { result.as_mut() }? = to_timespec(read(clock)?);
        Some(0)
    }

    fn timespec_get(result: *mut timespec, base: c_int) -> c_int {
        // SAFETY: the caller provides the memory for the result.
        (base == UTC && unsafe { clock_gettime(libc::CLOCK_REALTIME, result) } == 0).then_some(UTC)
    }

    fn gettimeofday(result: *mut timeval, zone: *mut c_void) -> c_int {
        let now = to_timespec(read(libc::CLOCK_REALTIME)?);

        // SAFETY: the caller provides the memory for the result.
        *unsafe { result.as_mut() }? = timeval { tv_sec: now.tv_sec, tv_usec: now.tv_nsec / 1000 };
        Some(0)
    }

    fn time(result: *mut time_t) -> time_t {
        let now = to_timespec(read(libc::CLOCK_REALTIME)?).tv_sec;

        // SAFETY: the pointer is null, or the memory for the result.
        if let Some(result) = unsafe { result.as_mut() } {
            *result = now;
        }
        Some(now)
    }

    fn clock() -> libc::c_long {
        read(libc::CLOCK_PROCESS_CPUTIME_ID)?.as_micros().try_into().ok()
    }
}

fn read(clock: clockid_t) -> Option<Duration> {
    let start = start_of(clock)?;
    let elapsed = if allocator::is_reading() {
        environment::read_clock_unnoticed()
    } else {
        environment::read_clock_for_node()
    };
    Some(start.saturating_add(elapsed?))
}

/// Returns what a clock adds to the simulated time, or `None` if the clock belongs to a device or to another process or thread.
pub(crate) fn start_of(clock: clockid_t) -> Option<Duration> {
    match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => {
            Some(environment::date_offset())
        }
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_BOOTTIME => Some(FIRST_INSTANT),
        libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => Some(Duration::ZERO),
        _ => None,
    }
}

pub(crate) fn to_timespec(time: Duration) -> timespec {
    timespec {
        tv_sec: time.as_secs().try_into().unwrap_or(time_t::MAX),
        tv_nsec: time.subsec_nanos() as _,
    }
}
