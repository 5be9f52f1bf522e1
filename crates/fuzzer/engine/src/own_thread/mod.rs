//! Runs an execution on a new thread.
//!
//! `HashMap` and `rand` keep their seeds in thread-local variables, which no function can reset. On
//! a new thread, they ask the operating system again, and the simulation answers.
//!
//! A panic that cannot unwind would abort the process. On Linux, such a thread is abandoned instead,
//! and its caller carries on. So is a thread that [gives up](give_up).

#[cfg(target_os = "linux")]
mod abandon;

use std::cell::Cell;
use std::io::Write;
use std::panic::resume_unwind;
use std::sync::mpsc;
use std::time::Duration;
use std::{io, process, thread};

use modelfuzz_core::assertion::recording::Recorder;
use modelfuzz_core::{Owner, environment};

use crate::failure::Failure;
use crate::panics;

/// The usual size of the main thread's stack on Linux.
const STACK_BYTES: usize = 8 << 20;

thread_local! {
    /// Tells the waiting caller that this thread will never return.
    static CALLER: Cell<Option<mpsc::Sender<Failure>>> = const { Cell::new(None) };
}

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

/// Calls a function on a new thread and waits for the thread to exit. Returns a failure if the thread was
/// abandoned. After a panic, that only happens if the caller `may_abandon` it.
///
/// # Safety
///
/// The function must not keep references to its thread-local variables, and must not release locks
/// of the calling thread. The system of an abandoned thread must never be used or dropped.
pub(crate) unsafe fn run(
    function: &mut dyn FnMut(),
    may_abandon: bool,
) -> io::Result<Option<Failure>> {
    let (function, owner) = (Lent(function), Owner::current());
    let (sender, abandoned) = mpsc::channel();

    let caller = sender.clone();
    let abandon = move |panic| {
        let failure = environment::error().map_or(panic, Failure::from_setup_error);
        if may_abandon && cfg!(target_os = "linux") {
            #[cfg(target_os = "linux")]
            abandon::survive_abort();
            sender.send(failure).expect("the caller is waiting");
        }
    };
    let body = move || {
        let _assertions = Recorder::start();
        CALLER.set(Some(caller));
        panics::with_last_words(&abandon, || owner.run(function.into_inner()));
    };

    // SAFETY: this function returns only once the thread has exited, or will never run again.
    let handle = unsafe { (thread::Builder::new().stack_size(STACK_BYTES)).spawn_unchecked(body) }?;
    if let Ok(failure) = abandoned.recv() {
        return Ok(Some(failure));
    }

    // This also waits for thread-local destructors.
    handle.join().unwrap_or_else(|panic| resume_unwind(panic));
    Ok(None)
}

/// Ends the execution with its setup error, although its thread is in a call that can neither return nor unwind.
///
/// # Panics
///
/// Panics if no error has been reported.
pub fn give_up() -> ! {
    let _real = environment::enter(None);
    let error = environment::error().expect("the reason has been reported");
    panics::end_execution();

    // With `reuse_thread`, nobody else could report the error.
    let Some(caller) = CALLER.take() else {
        let _ = writeln!(io::stderr(), "error: {error}");
        #[expect(clippy::disallowed_methods, reason = "the thread cannot return")]
        process::exit(2);
    };

    let failure = Failure::from_setup_error(error);
    caller.send(failure).expect("the caller is waiting");
    loop {
        thread::sleep(Duration::MAX);
    }
}
