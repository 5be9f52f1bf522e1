//! Tracks whose code a thread is running, so that a panic is blamed on the right side.
//!
//! The location of a panic does not tell: it may be in the standard library or in a dependency
//! that both sides use. So each call from one side to the other sets the [`Owner`] of the thread.

use std::cell::Cell;

thread_local! {
    // The system may start threads that modelfuzz does not know.
    static CURRENT: Cell<Owner> = const { Cell::new(Owner::System) };
}

/// The side that is responsible for a piece of Rust code. Adapters do not need this type.
///
/// ```
/// use modelfuzz_core::Owner;
///
/// let _scope = Owner::Modelfuzz.enter();
/// assert_eq!(Owner::System.run(Owner::current), Owner::System);
/// assert_eq!(Owner::current(), Owner::Modelfuzz);
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Owner {
    /// The system under test with its adapter. A panic is a failure.
    #[default]
    System,
    /// modelfuzz itself. A panic is an internal error.
    Modelfuzz,
}

impl Owner {
    /// Returns the owner of the code that this thread is running.
    pub fn current() -> Owner {
        CURRENT.get()
    }

    /// Sets the owner of this thread until the result is dropped.
    #[inline]
    pub fn enter(self) -> OwnerScope {
        OwnerScope {
            outer: CURRENT.replace(self),
        }
    }

    /// Sets the owner of this thread while `code` runs.
    #[inline]
    pub fn run<T>(self, code: impl FnOnce() -> T) -> T {
        let _scope = self.enter();
        code()
    }
}

/// A guard that restores the previous [`Owner`] when it is dropped.
#[derive(Debug)]
#[must_use]
pub struct OwnerScope {
    outer: Owner,
}

impl Drop for OwnerScope {
    #[inline]
    fn drop(&mut self) {
        CURRENT.set(self.outer);
    }
}
