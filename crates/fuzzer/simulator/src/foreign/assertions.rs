//! Receives the outcomes of the assertion macros in `sdk/c/modelfuzz.h`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

use modelfuzz_assert::recording::{self, Claim, Site};

use modelfuzz_core::interned::permanent;

/// `mf_assertion_handler`: the library's pointer to our handler.
pub type AssertionHandler = AtomicPtr<c_void>;

thread_local! {
    /// The assertions seen so far, keyed by name address and claim. Libraries are never unloaded,
    /// so the addresses stay valid.
    static SITES: RefCell<BTreeMap<(usize, Claim), Site>> = const { RefCell::new(BTreeMap::new()) };
}

/// Installs the assertion handler in a library. Called by
/// [`linked_library!`](crate::linked_library).
pub fn connect_assertions(handler: &AssertionHandler) {
    handler.store(handle as *mut c_void, Ordering::Relaxed);
}

/// Records the outcome of an assertion.
///
/// # Safety
///
/// `name` must point to a C string literal.
unsafe extern "C" fn handle(claim: u32, name: *const c_char, holds: c_int) {
    if !recording::is_on() {
        return;
    }

    let claim = Claim::ALL.get(claim as usize);
    let claim = *claim.expect("the macros of the header pass a value of `enum mf_claim`");

    SITES.with_borrow_mut(|sites| {
        let site = sites.entry((name.addr(), claim)).or_insert_with(|| {
            // SAFETY: the caller guarantees it.
            let name = unsafe { CStr::from_ptr(name) }.to_string_lossy();
            Site::new(claim, permanent(&name))
        });
        site.record(holds != 0, String::new);
    });
}
