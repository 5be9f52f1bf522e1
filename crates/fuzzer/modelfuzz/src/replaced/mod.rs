//! Interposes libc's time and randomness functions, and detects new threads and file changes.
//!
//! The linker prefers an executable's symbols to a shared library's, so `std` and every dependency
//! call the functions below. They forward to libc unless the calling thread is running a node.

#[allow(
    invalid_runtime_symbol_definitions,
    reason = "on Linux, the variadic mode of `open` is passed like an ordinary argument"
)]
mod files;

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};
use std::time::Duration;

use modelfuzz_core::environment;

/// The value of `SystemTime` at the start of an execution: 1 January 2026.
const FIRST_DATE: Duration = Duration::from_secs(1_767_225_600);

/// The value of `Instant` at the start of an execution.
const FIRST_INSTANT: Duration = Duration::from_secs(1_000_000);

/// Interposes libc functions. Each body runs only in the simulated environment, and can return
/// `None` to fall through to the original.
macro_rules! replace {
    ($(fn $name:ident($($argument:ident: $type:ty),* $(,)?) -> $result:ty $body:block)*) => {$(
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            use std::ffi::c_void;
            use std::sync::atomic::AtomicPtr;

            type Function = unsafe extern "C" fn($($type),*) -> $result;
            static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());

            let simulate = || -> Option<$result> { $body };
            if modelfuzz_core::environment::is_simulated()
                && let Some(result) = simulate()
            {
                return result;
            }

            let original = $crate::replaced::original(&ORIGINAL, concat!(stringify!($name), "\0"));
            // SAFETY: the original has this signature, and the caller upholds its contract.
            unsafe { std::mem::transmute::<*mut c_void, Function>(original)($($argument),*) }
        }
    )*};
}
pub(crate) use replace;

replace! {
    fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
        let now = start_of(clock)?.saturating_add(environment::read_clock()?);

        // SAFETY: the caller provides the memory for the result.
        unsafe {
            (*time).tv_sec = now.as_secs().try_into().unwrap_or(libc::time_t::MAX);
            (*time).tv_nsec = now.subsec_nanos() as _;
        }
        Some(0)
    }

    fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
        let mut source = environment::random_source(length);
        for index in 0..length {
            // SAFETY: the caller provides `length` bytes.
            unsafe { buffer.cast::<u8>().add(index).write(source.byte()) };
        }
        Some(length as isize)
    }

    // `rand` 0.8 seeds itself through `syscall`, and locks use it to wait. On Linux, variadic
    // integers are passed like ordinary arguments.
    fn syscall(
        number: c_long,
        first: *mut c_void,
        second: usize,
        third: usize,
        fourth: usize,
        fifth: usize,
        sixth: usize,
    ) -> c_long {
        #[cfg(feature = "tokio")]
        if number == libc::SYS_futex {
            // SAFETY: these are the arguments of the system call.
            return unsafe { crate::tokio::futex(first.cast(), second as _, third as _, fourth as _) };
        }

        if number != libc::SYS_getrandom {
            return None;
        }

        // SAFETY: the system call has the same contract as the function.
        Some(unsafe { getrandom(first, second, 0) } as c_long)
    }

    // `std` calls this for every new thread. We leave `pthread_create` alone because sanitizers
    // interpose it.
    fn pthread_attr_setstacksize(attributes: *mut libc::pthread_attr_t, bytes: usize) -> c_int {
        #[cfg(feature = "tokio")]
        if crate::tokio::take_expected_thread() {
            return None;
        }

        environment::report_unsupported("starts a thread");
        None
    }

    fn socket(family: c_int, kind: c_int, protocol: c_int) -> c_int {
        #[cfg(feature = "tokio")]
        if let Some(descriptor) = crate::tokio::open_socket(family, kind) {
            return Some(descriptor);
        }

        environment::report_unsupported("opens a real socket");
        set_errno(libc::EPERM);
        Some(-1)
    }
}

/// Returns a clock's initial value, or `None` for CPU-time clocks.
pub(crate) fn start_of(clock: libc::clockid_t) -> Option<Duration> {
    match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => Some(FIRST_DATE),
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_BOOTTIME => Some(FIRST_INSTANT),
        _ => None,
    }
}

/// Looks up the original libc function. `name` must be NUL-terminated.
///
/// The cache is lock-free, because taking a lock could call `syscall`.
pub(crate) fn original(cache: &AtomicPtr<c_void>, name: &str) -> *mut c_void {
    let mut address = cache.load(Ordering::Relaxed);
    if address.is_null() {
        assert!(name.ends_with('\0'), "{name} is not a C string");

        // SAFETY: the name is NUL-terminated.
        address = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr().cast()) };
        assert!(!address.is_null(), "the C library has no function {name}");
        cache.store(address, Ordering::Relaxed);
    }
    address
}

pub(crate) fn set_errno(code: c_int) {
    // SAFETY: every thread has its own `errno`.
    unsafe { *libc::__errno_location() = code };
}
