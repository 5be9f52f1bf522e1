//! Notices a panic that has bypassed our hook, because the system has put the hook aside.

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::panic::{catch_unwind, resume_unwind};
use std::sync::Once;
use std::sync::atomic::{AtomicBool, AtomicPtr, Ordering};

use modelfuzz_engine::panics;

use super::allocator::Functions;
use super::{original, weak};

/// The first word of a Rust panic's exception. C++ exceptions take the same way.
const RUST: u64 = u64::from_ne_bytes(*b"MOZ\0RUST");

/// Whether `resume_unwind` has a frame of its own. Link-time optimisation may inline it.
static SEES_RESUMING: AtomicBool = AtomicBool::new(false);

thread_local! {
    static IS_PROBING: Cell<bool> = const { Cell::new(false) };
}

/// Finds out whether we can tell `resume_unwind` from a panic, unless that is known.
pub(crate) fn learn() {
    static LEARN: Once = Once::new();

    LEARN.call_once(|| {
        if cfg!(panic = "unwind") {
            IS_PROBING.set(true);
            let _ = catch_unwind(|| resume_unwind(Box::new(())));
        }
    });
}

weak!(sanitizer, "__interceptor__Unwind_RaiseException");

#[unsafe(no_mangle)]
unsafe extern "C-unwind" fn _Unwind_RaiseException(exception: *mut u64) -> c_int {
    type Function = unsafe extern "C-unwind" fn(*mut u64) -> c_int;
    static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());

    // SAFETY: every exception starts with its class.
    if unsafe { *exception } == RUST {
        // `resume_unwind` calls no hook either, and some libraries use it to cancel their work.
        let is_resumed = || Functions::on_stack().has(resume_unwind as *const ());
        if IS_PROBING.take() {
            SEES_RESUMING.store(is_resumed(), Ordering::Relaxed);
        } else {
            panics::unwinds(&|| !SEES_RESUMING.load(Ordering::Relaxed) || is_resumed());
        }
    }

    let mut address = sanitizer::address();
    if address.is_null() {
        address = original(&ORIGINAL, "_Unwind_RaiseException\0");
    }
    // SAFETY: the original has this signature, and the caller upholds its contract.
    unsafe { std::mem::transmute::<*mut c_void, Function>(address)(exception) }
}
