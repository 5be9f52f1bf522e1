//! The panic hook. A panic of the system is a failure, and a panic of modelfuzz is a bug.
//!
//! The [`Owner`] of a thread tells the two apart. The hook works in one of two ways:
//!
//! - In `cargo test`, other tests run in the same process. So the hook looks only at threads that
//!   are running a schedule, and passes all other panics on.
//! - A program calls [`handle_all_threads`]. A panic in any thread then counts.

use std::cell::Cell;
use std::io::{self, Write};
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, Once, OnceLock, PoisonError};

use modelfuzz_core::Owner;
use modelfuzz_core::environment;

use crate::failure::{Failure, panicked};

/// The line that follows the message of a panic of modelfuzz. Parent processes look for it.
pub const BUG_NOTICE: &str = "error: this is a bug of modelfuzz, not of your system or spec";

/// A function that reports a panic and ends the process. The panic does not unwind, so no
/// `catch_unwind` can hide it.
pub type Handler = fn(&PanicHookInfo<'_>) -> !;

/// The functions with which a program handles panics.
#[derive(Clone, Copy, Debug)]
pub struct Handlers {
    /// The handler for panics of modelfuzz.
    pub modelfuzz: Handler,
    /// The handler for panics of the system. Without a handler, the
    /// [`Runner`](crate::runner::Runner) returns these panics as failures.
    pub system: Option<Handler>,
}

type Hook = Box<dyn Fn(&PanicHookInfo<'_>) + Sync + Send>;

/// The hook that the process had before. It prints the message of a panic.
static ORIGINAL_HOOK: OnceLock<Hook> = OnceLock::new();

/// The handlers of the program, or `None` in a test.
static HANDLERS: Mutex<Option<Handlers>> = Mutex::new(None);

/// The number of the current execution, or 0 between executions.
static CURRENT_EXECUTION: AtomicU64 = AtomicU64::new(0);

/// The record that all threads of a program share.
static PROCESS_RECORD: Record = Record::new();

thread_local! {
    /// The record of one test.
    static THREAD_RECORD: Record = const { Record::new() };

    static IS_EXECUTING: Cell<bool> = const { Cell::new(false) };

    /// Whether this thread has recorded a panic. Reading the flag is faster than locking the record.
    static HAS_PANICKED: Cell<bool> = const { Cell::new(false) };
}

/// The data that the hook and a runner exchange.
struct Record {
    /// The index of the choice that the system is applying.
    choice: AtomicUsize,
    /// The first panic of the system that the runner has not taken yet.
    first_panic: Mutex<Option<Failure>>,
}

impl Record {
    const fn new() -> Record {
        Record {
            choice: AtomicUsize::new(0),
            first_panic: Mutex::new(None),
        }
    }
}

/// Lets the hook handle the panics of all threads. A later call replaces the handlers, and also a
/// hook that other code has set in the meantime.
pub fn handle_all_threads(handlers: Handlers) {
    *lock(&HANDLERS) = Some(handlers);
    set_hook();
}

/// Prints the message of a panic.
pub fn print(info: &PanicHookInfo<'_>) {
    if let Some(original_hook) = ORIGINAL_HOOK.get() {
        original_hook(info);
    }
}

/// Prints the message of a panic, and tells the user that it is a bug of modelfuzz.
pub fn print_bug(info: &PanicHookInfo<'_>) {
    print(info);

    // `eprintln!` would panic again if the pipe is closed.
    let _ = writeln!(
        io::stderr(),
        "{BUG_NOTICE}\n\
         help: please report the bug with your command and this output (version {})",
        env!("CARGO_PKG_VERSION")
    );
}

/// Returns the number of the current execution, or 0 between executions. A watchdog uses the number
/// to detect executions that do not end.
pub fn current_execution() -> u64 {
    CURRENT_EXECUTION.load(Ordering::Relaxed)
}

/// Installs the hook, unless this has happened before.
pub(crate) fn install_hook() {
    static INSTALL: Once = Once::new();

    INSTALL.call_once(set_hook);
}

/// Calls a function that runs the system. The hook records its panics for [`take`].
pub(crate) fn executing<T>(run: impl FnOnce() -> T) -> std::thread::Result<T> {
    static NEXT_EXECUTION: AtomicU64 = AtomicU64::new(1);

    let number = NEXT_EXECUTION.fetch_add(1, Ordering::Relaxed);
    CURRENT_EXECUTION.store(number, Ordering::Relaxed);
    IS_EXECUTING.set(true);

    let outcome = panic::catch_unwind(AssertUnwindSafe(run));

    IS_EXECUTING.set(false);
    CURRENT_EXECUTION.store(0, Ordering::Relaxed);
    outcome
}

/// Sets the choice that the failure of the next panic names.
pub(crate) fn set_choice(index: usize) {
    with_record(|record| record.choice.store(index, Ordering::Relaxed));
}

/// Returns the first panic of the system since the last call, even if the system has caught it.
pub(crate) fn take() -> Option<Failure> {
    HAS_PANICKED.set(false);
    with_record(|record| lock(&record.first_panic).take())
}

/// Returns a panic of this thread that the system has caught, as tokio does for each task.
pub(crate) fn caught() -> Option<Failure> {
    if !HAS_PANICKED.get() {
        return None;
    }

    let panic = with_record(|record| lock(&record.first_panic).clone())?;
    Some(Failure {
        choice: None,
        ..panic
    })
}

fn set_hook() {
    ORIGINAL_HOOK.get_or_init(panic::take_hook);
    panic::set_hook(Box::new(hook));
}

fn hook(info: &PanicHookInfo<'_>) {
    let handlers = *lock(&HANDLERS);

    match (handlers, Owner::current()) {
        (_, Owner::System) if environment::excuses_panic() => {}

        (None, _) if !IS_EXECUTING.get() => print(info),
        (None, Owner::Modelfuzz) => print_bug(info),
        (None, Owner::System) => record(info),

        (Some(handlers), Owner::Modelfuzz) => (handlers.modelfuzz)(info),
        (Some(handlers), Owner::System) => {
            if let Some(handler) = handlers.system {
                handler(info);
            }

            // No runner may ever take this panic, for example if the system cannot start.
            if current_execution() == 0 {
                print(info);
            }
            record(info);
        }
    }
}

fn record(info: &PanicHookInfo<'_>) {
    HAS_PANICKED.set(true);
    with_record(|record| {
        lock(&record.first_panic).get_or_insert_with(|| Failure {
            choice: Some(record.choice.load(Ordering::Relaxed)),
            ..panicked(info)
        });
    });
}

fn with_record<T>(access: impl FnOnce(&Record) -> T) -> T {
    let is_program = lock(&HANDLERS).is_some();
    if is_program {
        access(&PROCESS_RECORD)
    } else {
        THREAD_RECORD.with(access)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
