//! Interposes the libc functions through which a node could observe or change the real machine.
//!
//! The linker prefers an executable's symbols to a shared library's, so `std` and every dependency
//! call the functions below. They forward to libc unless the calling thread is running a node.

pub(crate) mod allocator;
pub(crate) mod clocks;
#[allow(
    invalid_runtime_symbol_definitions,
    reason = "on Linux, the variadic mode of `open` is passed like an ordinary argument"
)]
pub(crate) mod files;
mod processors;
mod random;
mod unwinding;

use std::ffi::{CStr, c_char, c_int, c_long, c_void};
use std::net::IpAddr;
use std::sync::atomic::{AtomicPtr, Ordering};

use modelfuzz_core::environment;

/// Finds out what the interposed functions must know about this program.
pub(crate) fn learn() {
    allocator::learn();
    unwinding::learn();
}

/// The function that a new thread runs.
pub(crate) type Routine = extern "C" fn(*mut c_void) -> *mut c_void;

/// Defines a module whose `address` is that of a symbol, or null if the program lacks the symbol. Stable Rust has no
/// attribute for this.
macro_rules! weak {
    ($module:ident, $symbol:expr) => {
        mod $module {
            std::arch::global_asm!(
                concat!(".weak ", $symbol),
                concat!(".pushsection .data.rel.ro.modelfuzz", $symbol, ",\"aw\""),
                ".balign 8",
                concat!(".globl modelfuzz", $symbol),
                concat!(".hidden modelfuzz", $symbol),
                concat!("modelfuzz", $symbol, ": .dc.a ", $symbol),
                ".popsection",
            );

            unsafe extern "C" {
                #[link_name = concat!("modelfuzz", $symbol)]
                safe static ADDRESS: usize;
            }

            pub(super) fn address() -> *mut std::ffi::c_void {
                std::ptr::with_exposed_provenance_mut(ADDRESS)
            }
        }
    };
}
pub(crate) use weak;

/// Interposes libc functions. Each body runs only in the simulated environment, and can return
/// `None` to fall through to the original. A closure after `then` sees the original's result.
macro_rules! replace {
    ($(fn $name:ident($($argument:ident: $type:ty),* $(,)?) -> $result:ty $body:block $(then $after:expr;)?)*) => {$(
        $crate::replaced::weak!($name, concat!("__interceptor_", stringify!($name)));

        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            use std::ffi::c_void;
            use std::sync::atomic::AtomicPtr;

            type Function = unsafe extern "C" fn($($type),*) -> $result;
            static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());

            let simulate = || -> Option<$result> { $body };
            if modelfuzz_core::environment::is_simulated()
                && let Some(result) = modelfuzz_core::Owner::Modelfuzz.run(simulate)
            {
                return result;
            }

            // A sanitizer interposes the same functions, and must still see each new thread and each buffer.
            let mut original = $name::address();
            if original.is_null() {
                original = $crate::replaced::original(&ORIGINAL, concat!(stringify!($name), "\0"));
            }
            // SAFETY: the original has this signature, and the caller upholds its contract.
            let result = unsafe { std::mem::transmute::<*mut c_void, Function>(original)($($argument),*) };
            $(($after)(result);)?
            result
        }
    )*};
}
pub(crate) use replace;

replace! {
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
        // SAFETY: the caller passes the arguments of the system call, which has the same contract as its function.
        unsafe {
            match number {
                libc::SYS_futex => futex(first.cast(), second as _, third as _, fourth as _),
                libc::SYS_getrandom => Some(libc::getrandom(first, second, 0) as c_long),
                _ => {
                    files::check_system_call(number, [first.addr(), second, third, fourth, fifth, sixth]);
                    None
                }
            }
        }
    } then |filled: c_long| {
        if number == libc::SYS_getrandom {
            // SAFETY: the kernel has written this many bytes.
            unsafe { random::repeat(first, filled as isize) };
        }
    };

    fn pthread_create(
        thread: *mut libc::pthread_t,
        attributes: *const libc::pthread_attr_t,
        routine: Routine,
        argument: *mut c_void,
    ) -> c_int {
        #[cfg(feature = "tokio")]
        // SAFETY: these are the arguments of the function.
        if let Some(result) = unsafe { crate::tokio::start_thread(thread, attributes, routine, argument) } {
            return Some(result);
        }

        environment::report_unsupported("starts a thread outside a tokio runtime");
        None
    }

    fn getaddrinfo(
        name: *const c_char,
        service: *const c_char,
        hints: *const libc::addrinfo,
        result: *mut *mut libc::addrinfo,
    ) -> c_int {
        // SAFETY: the caller passes a C string.
        let name = (!name.is_null()).then(|| unsafe { CStr::from_ptr(name) })?.to_string_lossy();

        #[cfg(feature = "tokio")]
        if let Some(found) = crate::tokio::look_up(&name) {
            // libc must allocate the result, because the caller passes it to `freeaddrinfo`.
            let _real = environment::enter(None);
            // SAFETY: the address is a C string, and the other arguments are the caller's.
            return Some(found.map_or(libc::EAI_NONAME, |ip| unsafe { getaddrinfo(ip.as_ptr(), service, hints, result) }));
        }

        (name != "localhost" && name.parse::<IpAddr>().is_err()).then(|| {
            environment::report_unsupported(&format!("looks up the real host `{name}`"));
            libc::EAI_NONAME
        })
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

/// # Safety
///
/// The arguments must be valid for the system call.
#[cfg_attr(not(feature = "tokio"), expect(unused_variables))]
unsafe fn futex(
    word: *mut u32,
    operation: c_int,
    value: u32,
    timeout: *const libc::timespec,
) -> Option<c_long> {
    #[cfg(feature = "tokio")]
    // SAFETY: guaranteed by the caller.
    if let Some(result) = unsafe { crate::tokio::futex(word, operation, value, timeout) } {
        return Some(result);
    }

    // The kernel would compare a simulated deadline with the real clock.
    (operation & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT_BITSET && !timeout.is_null()).then(|| {
        environment::report_unsupported("waits for a timeout outside a tokio runtime");
        set_errno(libc::ETIMEDOUT);
        -1
    })
}

/// Looks up the original libc function. `name` must be NUL-terminated.
///
/// The cache is lock-free, because taking a lock could call `syscall`.
pub(crate) fn original(cache: &AtomicPtr<c_void>, name: &str) -> *mut c_void {
    let mut address = cache.load(Ordering::Relaxed);
    if address.is_null() {
        assert!(name.ends_with('\0'), "{name} is not a C string");

        // SAFETY: the strings are NUL-terminated.
        unsafe {
            // Before version 2.36, glibc's `dlsym` returns an obsolete implementation of these.
            if name.starts_with("pthread_cond_") {
                address = libc::dlvsym(
                    libc::RTLD_NEXT,
                    name.as_ptr().cast(),
                    c"GLIBC_2.3.2".as_ptr(),
                );
            }
            if address.is_null() {
                address = libc::dlsym(libc::RTLD_NEXT, name.as_ptr().cast());
            }
        }
        assert!(!address.is_null(), "the C library has no function {name}");
        cache.store(address, Ordering::Relaxed);
    }
    address
}

pub(crate) fn set_errno(code: c_int) {
    // SAFETY: every thread has its own `errno`.
    unsafe { *libc::__errno_location() = code };
}
