//! Receives the assertions that a library evaluates with the macros of `sdk/c/modelfuzz.h`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

use modelfuzz_assert::recording::{self, Claim, Site};

use modelfuzz_core::interned::permanent;

/// `mf_assertion_handler`: the variable of a library that points to the handler of modelfuzz.
pub type AssertionHandler = AtomicPtr<c_void>;

thread_local! {
    /// The assertions so far, by the address of their name and by their claim. Libraries are never
    /// unloaded, so an address keeps its text.
    static SITES: RefCell<BTreeMap<(usize, Claim), Site>> = const { RefCell::new(BTreeMap::new()) };
}

/// Lets a library report its assertions. The macro [`linked_library!`](crate::linked_library) calls
/// this function.
pub fn connect_assertions(handler: &AssertionHandler) {
    handler.store(handle as *mut c_void, Ordering::Relaxed);
}

/// Records the outcome of an assertion.
///
/// # Safety
///
/// `name` must point to a string literal of C.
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
