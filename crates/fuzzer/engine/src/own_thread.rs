//! Runs an execution on a new thread.
//!
//! `HashMap` and `rand` keep their seeds in thread-local variables, which no function can reset. On
//! a new thread, they ask the operating system again, and the simulation answers.

use std::panic::resume_unwind;
use std::{io, thread};

use modelfuzz_core::Owner;
use modelfuzz_core::assertion::recording::Recorder;

/// The usual size of the main thread's stack on Linux.
const STACK_BYTES: usize = 8 << 20;

/// A value that one thread lends to another thread while it waits for that thread.
struct Lent<T>(T);

// SAFETY: the two threads never run concurrently, and spawning and joining a thread synchronise
// memory, so types such as `Rc` and `Cell` cannot race. The caller of `run` is responsible for
// values that depend on thread identity.
unsafe impl<T> Send for Lent<T> {}

impl<T> Lent<T> {
    fn into_inner(self) -> T {
        self.0
    }
}

/// Calls a function on a new thread and waits for the thread to exit.
///
/// # Safety
///
/// The function must not keep references to its thread-local variables, and must not release locks
/// of the calling thread.
pub(crate) unsafe fn run(function: &mut dyn FnMut()) -> io::Result<()> {
    let function = Lent(function);
    let owner = Owner::current();

    thread::scope(|scope| {
        let builder = thread::Builder::new().stack_size(STACK_BYTES);
        let handle = builder.spawn_scoped(scope, move || {
            let _assertions = Recorder::start();
            owner.run(function.into_inner());
        })?;

        // Unlike the end of the scope, this call also waits for thread-local destructors.
        handle.join().unwrap_or_else(|panic| resume_unwind(panic));
        Ok(())
    })
}
