//! Tracks whose code a thread is running, so that a panic is blamed on the right side.
//!
//! A panic's location is not enough, because it may be in the standard library or in a shared
//! dependency. Instead, every call across the boundary sets the thread's [`Owner`].

use std::cell::Cell;

use crate::node::NodeId;

thread_local! {
    // The system may spawn threads that modelfuzz does not know about.
    static CURRENT: Cell<Owner> = const { Cell::new(Owner::System) };

    /// The node whose callback is running.
    pub static RUNNING_NODE: Cell<Option<NodeId>> = const { Cell::new(None) };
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
    /// The system under test and its adapter. A panic is a failure.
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

    /// Sets this thread's owner until the guard is dropped.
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
        match self {
            Owner::System => run_system(code),
            Owner::Modelfuzz => code(),
        }
    }
}

/// Under cargo-fuzz, edges in modelfuzz's functions do not count. This function is exempt by name, and
/// keeps the system's code from being inlined into the others.
#[cfg_attr(fuzzing, inline(never))]
#[cfg_attr(not(fuzzing), inline)]
fn run_system<T>(code: impl FnOnce() -> T) -> T {
    code()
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
