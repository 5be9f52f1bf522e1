//! The work that an evaluation's [steps](crate::Limits::steps) do not include, for callers that share a
//! budget among many evaluations.
//!
//! Any comparison may enumerate a set such as `SUBSET S`, and a built-in operator finishes its result
//! before the limit is checked.

use std::cell::Cell;

thread_local! {
    static ELEMENTS: Cell<u64> = const { Cell::new(0) };
}

/// Runs a function, and returns the number of elements that it has built beyond its steps.
pub fn measure(work: impl FnOnce()) -> u64 {
    let before = ELEMENTS.get();
    work();
    ELEMENTS.get().wrapping_sub(before)
}

pub(crate) fn add(elements: u64) {
    ELEMENTS.set(ELEMENTS.get().wrapping_add(elements));
}
