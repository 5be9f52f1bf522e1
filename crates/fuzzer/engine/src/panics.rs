//! The panic hook. A panic in the system is a failure, and a panic in modelfuzz is a bug.
//!
//! The thread's [`Owner`] distinguishes the two. The hook has two modes:
//!
//! - A process that may run other tests too looks only at threads that are running a schedule, and passes all
//!   other panics on.
//! - A fuzz target or a test's job calls [`handle_all_threads`], after which a panic on any thread counts.
//!
//! The system's own hook must not replace ours. We put ours back as soon as it is dropped, and before each execution. If
//! the system has only put it aside, [`unwinds`] still sees the panic, although without its message.

use std::cell::Cell;
use std::io::{self, Write};
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, Once, OnceLock, PoisonError};

use modelfuzz_core::system::Control;
use modelfuzz_core::{Owner, environment, statics};

use crate::failure::{Failure, panicked, panicked_silently};

/// The line printed after an internal panic message.
pub const BUG_NOTICE: &str = "error: this is a bug in modelfuzz, not in your system or spec";

/// A function that reports a panic and terminates the process. The panic does not unwind, so no
/// `catch_unwind` can hide it.
pub type Handler = fn(&PanicHookInfo<'_>) -> !;

/// An executable's panic handlers.
#[derive(Clone, Copy, Debug)]
pub struct Handlers {
    /// The handler for panics in modelfuzz.
    pub modelfuzz: Handler,
    /// The handler for panics in the system. Without a handler, the
    /// [`Runner`](crate::runner::Runner) returns these panics as failures.
    pub system: Option<Handler>,
}

/// A function that gets the system's first panic, just before a panic aborts the process.
pub type LastWords<'a> = dyn Fn(Failure) + 'a;

type Hook = Box<dyn Fn(&PanicHookInfo<'_>) + Sync + Send>;

/// The previously installed hook, which prints the panic message.
static ORIGINAL_HOOK: OnceLock<Hook> = OnceLock::new();

/// The executable's handlers, or `None` in a test.
static HANDLERS: Mutex<Option<Handlers>> = Mutex::new(None);

/// The number of the current execution, or 0 between executions.
static CURRENT_EXECUTION: AtomicU64 = AtomicU64::new(0);

/// The number of our newest hook.
static HOOK_NUMBER: AtomicU64 = AtomicU64::new(0);

/// The record that all threads of a program share.
static PROCESS_RECORD: Record = Record::new();

thread_local! {
    /// The record of one test.
    static THREAD_RECORD: Record = const { Record::new() };

    static IS_EXECUTING: Cell<bool> = const { Cell::new(false) };

    /// Whether this thread has recorded a panic. Reading the flag is faster than locking the record.
    static HAS_PANICKED: Cell<bool> = const { Cell::new(false) };

    /// Whether the hook has seen the panic that is about to unwind.
    static WAS_HOOKED: Cell<bool> = const { Cell::new(false) };

    static LAST_WORDS: Cell<Option<NonNull<LastWords<'static>>>> = const { Cell::new(None) };
}

/// The data that the hook and a runner exchange.
struct Record {
    /// The index of the choice that the system is applying.
    choice: AtomicUsize,
    /// The first panic in the system that the runner has not taken yet.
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

/// The hook's per-thread data, in a form that can move to another thread.
#[derive(Debug)]
pub struct ThreadState {
    is_executing: bool,
    has_panicked: bool,
    choice: usize,
    first_panic: Option<Failure>,
    last_words: Option<NonNull<LastWords<'static>>>,
}

impl ThreadState {
    /// Removes the state from this thread.
    pub fn take() -> ThreadState {
        THREAD_RECORD.with(|record| ThreadState {
            is_executing: IS_EXECUTING.take(),
            has_panicked: HAS_PANICKED.take(),
            choice: record.choice.load(Ordering::Relaxed),
            first_panic: lock(&record.first_panic).take(),
            last_words: LAST_WORDS.take(),
        })
    }

    /// Replaces this thread's state.
    pub fn install(self) {
        IS_EXECUTING.set(self.is_executing);
        HAS_PANICKED.set(self.has_panicked);
        LAST_WORDS.set(self.last_words);
        THREAD_RECORD.with(|record| {
            record.choice.store(self.choice, Ordering::Relaxed);
            *lock(&record.first_panic) = self.first_panic;
        });
    }
}

/// Makes the hook handle panics on every thread. Calling this again replaces the handlers, along
/// with any hook that other code has installed since.
pub fn handle_all_threads(handlers: Handlers) {
    *lock(&HANDLERS) = Some(handlers);
    set_hook();
}

/// Calls a function that runs the system on this thread. `last_words` may store the failure if a panic
/// cannot unwind, for example because a destructor panics too.
pub fn with_last_words<T>(last_words: &LastWords<'_>, run: impl FnOnce() -> T) -> T {
    struct Restore(Option<NonNull<LastWords<'static>>>);

    impl Drop for Restore {
        fn drop(&mut self) {
            LAST_WORDS.set(self.0);
        }
    }

    // SAFETY: only the lifetime changes, and the pointer is gone before the borrow ends.
    let last_words = unsafe {
        std::mem::transmute::<NonNull<LastWords<'_>>, NonNull<LastWords<'static>>>(
            last_words.into(),
        )
    };
    let _outer = Restore(LAST_WORDS.replace(Some(last_words)));
    run()
}

/// Prints the panic message.
pub fn print(info: &PanicHookInfo<'_>) {
    if let Some(original_hook) = ORIGINAL_HOOK.get() {
        original_hook(info);
    }
}

/// Prints the panic message, and tells the user that it is a bug in modelfuzz.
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

/// Returns the current execution's number, or 0 between executions. The watchdog uses it to detect
/// hangs.
pub fn current_execution() -> u64 {
    CURRENT_EXECUTION.load(Ordering::Relaxed)
}

/// Installs the hook if it is not already installed.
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

    // A system that adds its hook to ours does so in each life.
    if lock(&HANDLERS).is_some() {
        set_hook();
    }

    let outcome = panic::catch_unwind(AssertUnwindSafe(run));

    IS_EXECUTING.set(false);
    end_execution();
    outcome
}

/// Tells the watchdog that no execution is running.
pub(crate) fn end_execution() {
    CURRENT_EXECUTION.store(0, Ordering::Relaxed);
}

/// Sets the choice to which the next panic is attributed.
pub(crate) fn set_choice(index: usize) {
    with_record(|record| record.choice.store(index, Ordering::Relaxed));
}

/// Returns the first panic in the system since the last call, even if the system has caught it.
pub(crate) fn take() -> Option<Failure> {
    HAS_PANICKED.set(false);
    with_record(|record| lock(&record.first_panic).take())
}

/// Returns a panic in this thread that the system has caught, as tokio does for each task.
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

/// The negative control that is taking an input from a library, if any.
static CONTROL: Mutex<Option<Control>> = Mutex::new(None);

/// Returns the negative control that may be the cause if a library panics, hangs or ends the process now. This never
/// waits, so a signal handler may call it.
pub fn running_control() -> Option<Control> {
    *CONTROL.try_lock().ok()?
}

pub(crate) fn set_control(control: Option<Control>) {
    *lock(&CONTROL) = control;
}

/// Notes that a Rust panic starts to unwind. Unless it `is_resumed`, it should have passed through the hook.
pub fn unwinds(is_resumed: &dyn Fn() -> bool) {
    let is_watched = IS_EXECUTING.get() || current_execution() != 0 && lock(&HANDLERS).is_some();
    if WAS_HOOKED.take()
        || !is_watched
        || Owner::current() != Owner::System
        || environment::excuses_panic()
    {
        return;
    }

    let _real = environment::enter(None);
    if !is_resumed() {
        record(panicked_silently);
    }
}

fn set_hook() {
    /// Puts the hook back, unless we have replaced it ourselves.
    struct Guard(u64);

    impl Drop for Guard {
        fn drop(&mut self) {
            // `std` drops a hook after it has released its lock.
            if self.0 == HOOK_NUMBER.load(Ordering::Relaxed) && lock(&HANDLERS).is_some() {
                set_hook();
            }
        }
    }

    // A panicking thread cannot set a hook.
    if !std::thread::panicking() {
        ORIGINAL_HOOK.get_or_init(panic::take_hook);
        let guard = Guard(HOOK_NUMBER.fetch_add(1, Ordering::Relaxed) + 1);
        panic::set_hook(Box::new(move |info| {
            let _ = &guard;
            hook(info);
        }));
    }
}

fn hook(info: &PanicHookInfo<'_>) {
    let handlers = *lock(&HANDLERS);
    WAS_HOOKED.set(true);
    environment::record_panic(&info.to_string());
    let is_in_node = environment::is_simulated() && !environment::excuses_panic();
    let note = is_in_node.then(statics::explain_panic).flatten();

    // The hook is not part of the node.
    let is_excused = environment::excuses_panic();
    let _real = environment::enter(None);

    match (handlers, Owner::current()) {
        (_, Owner::System) if is_excused => {}

        (None, _) if !IS_EXECUTING.get() => print(info),
        (None, Owner::Modelfuzz) => print_bug(info),
        (None, Owner::System) => record_hooked(info, note),

        (Some(handlers), Owner::Modelfuzz) => (handlers.modelfuzz)(info),
        (Some(handlers), Owner::System) => {
            // If nodes share a static, the failure needs a second opinion. A control expects panics.
            if let Some(handler) = handlers.system
                && !statics::sharing().matters()
                && running_control().is_none()
            {
                handler(info);
            }

            // This panic might never be collected by a runner, for example if the system cannot
            // start.
            if current_execution() == 0 {
                print(info);
            }
            record_hooked(info, note);
        }
    }
}

fn record(failure: impl FnOnce() -> Failure) {
    HAS_PANICKED.set(true);
    with_record(|record| {
        lock(&record.first_panic).get_or_insert_with(|| Failure {
            choice: Some(record.choice.load(Ordering::Relaxed)),
            ..failure()
        });
    });
}

fn record_hooked(info: &PanicHookInfo<'_>, note: Option<String>) {
    record(|| {
        let mut failure = panicked(info);
        failure.reason.extend(note);
        failure
    });

    // `PanicHookInfo::can_unwind` is not stable yet.
    if cfg!(panic = "abort") || format!("{info:?}").contains("can_unwind: false") {
        prepare_for_abort();
    }
}

/// Saves the first panic, which the runner will never get to take.
fn prepare_for_abort() {
    let _scope = Owner::Modelfuzz.enter();
    let panic = take().expect("a panic has been recorded");
    let report = format!("{panic}note: a panic could not unwind, so the process aborts\n");
    end_execution();

    if let Some(last_words) = LAST_WORDS.take() {
        // SAFETY: `with_last_words` has not returned, or the pointer would be gone.
        unsafe { last_words.as_ref()(panic) };
    }
    let _ = io::stderr().write_all(report.as_bytes());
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
