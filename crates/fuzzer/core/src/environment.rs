//! The simulated time and randomness that a node sees in place of the operating system's.
//!
//! The `modelfuzz` crate interposes several libc functions, which ask this module whether the
//! calling thread is running a node. Adapters do not use it directly.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::mem::DropGuard;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::call_site;
use crate::node::NodeId;
use crate::schedule::Rng;

/// The number of independent random streams.
const SEQUENCES: usize = 67;

/// The value of `SystemTime` at the start of an execution, unless the target sets it: 1 January 2026.
const DEFAULT_DATE: Duration = Duration::from_secs(1_767_225_600);

/// The number of times that a node may read the clock without a pause, before it counts as waiting for the time to change.
const MAX_READS: u32 = 1 << 20;

/// The remedy for code that an in-process simulation cannot control.
pub const SERVER_HELP: &str = "help: test the whole program in server mode, which simulates threads, \
    sockets and files: see docs/getting-started/server.md";

// These values must not have destructors, because a thread still calls libc during teardown.
thread_local! {
    static CLOCK: Cell<Option<Clock>> = const { Cell::new(None) };
    static HAS_READ_CLOCK: Cell<bool> = const { Cell::new(false) };
    static READS: Cell<u32> = const { Cell::new(0) };
    static DATE: Cell<Duration> = const { Cell::new(DEFAULT_DATE) };
    static CALLS: Cell<u32> = const { Cell::new(0) };
    static SEED: Cell<u8> = const { Cell::new(0) };
    static DRAWS: RefCell<[u32; SEQUENCES]> = const { RefCell::new([0; SEQUENCES]) };
    static IGNORES_PANICS: Cell<bool> = const { Cell::new(false) };
    static ADAPTER_FUNCTION: Cell<Option<&'static str>> = const { Cell::new(None) };
}

// The libc functions access these values only in the simulated environment.
thread_local! {
    static ERROR: RefCell<Option<String>> = const { RefCell::new(None) };
    static FILE_CHANGES: RefCell<FileChanges> = const { RefCell::new(BTreeMap::new()) };
}

static HAS_CHANGED_FILE: AtomicBool = AtomicBool::new(false);

/// The path and stack trace of each node's first change to the real file system.
type FileChanges = BTreeMap<NodeId, (String, Backtrace)>;

/// A thread's environment, in a form that can move to another thread.
#[derive(Debug)]
pub struct ThreadState {
    clock: Option<Clock>,
    has_read_clock: bool,
    date: Duration,
    calls: u32,
    seed: u8,
    draws: [u32; SEQUENCES],
    ignores_panics: bool,
    error: Option<String>,
    file_changes: FileChanges,
}

impl ThreadState {
    /// Removes the state from this thread, which returns to the real environment.
    pub fn take() -> ThreadState {
        ThreadState {
            clock: CLOCK.take(),
            has_read_clock: HAS_READ_CLOCK.take(),
            date: DATE.get(),
            calls: CALLS.get(),
            seed: SEED.take(),
            draws: DRAWS.replace([0; SEQUENCES]),
            ignores_panics: IGNORES_PANICS.take(),
            error: ERROR.take(),
            file_changes: FILE_CHANGES.take(),
        }
    }

    /// Replaces this thread's state.
    pub fn install(self) {
        CLOCK.set(self.clock);
        HAS_READ_CLOCK.set(self.has_read_clock);
        READS.set(0);
        DATE.set(self.date);
        CALLS.set(self.calls);
        SEED.set(self.seed);
        DRAWS.set(self.draws);
        IGNORES_PANICS.set(self.ignores_panics);
        ERROR.set(self.error);
        FILE_CHANGES.set(self.file_changes);
    }
}

/// The clock that a node reads, with the time since the start of the execution.
#[derive(Clone, Copy, Debug)]
pub enum Clock {
    /// The clock that all nodes share.
    Cluster(Duration),
    /// A clock that the node advances itself.
    Own(Duration),
}

/// A guard that restores the previous environment when it is dropped.
#[derive(Debug)]
#[must_use]
pub struct Scope {
    outer: Option<Clock>,
}

impl Drop for Scope {
    #[inline]
    fn drop(&mut self) {
        CLOCK.set(self.outer);
    }
}

/// Enters the simulated environment with the given clock, or the real environment if it is `None`.
#[inline]
pub fn enter(clock: Option<Clock>) -> Scope {
    if clock.is_some() {
        READS.set(0);
    }
    Scope {
        outer: CLOCK.replace(clock),
    }
}

/// Returns whether this thread is in the simulated environment.
#[inline]
pub fn is_simulated() -> bool {
    CLOCK.get().is_some()
}

/// Clears the state left by this thread's previous execution.
pub fn reset() {
    HAS_READ_CLOCK.set(false);
    ERROR.set(None);
    FILE_CHANGES.take();
    DATE.set(DEFAULT_DATE);
    CALLS.set(0);
    SEED.set(0);
    DRAWS.set([0; SEQUENCES]);
}

/// Updates the time after the cluster's clock has changed.
pub fn set_time(now: Duration) {
    if let Some(Clock::Cluster(_)) = CLOCK.get() {
        CLOCK.set(Some(Clock::Cluster(now)));
    }
}

/// Advances a node's own clock, because its thread has blocked until that time.
pub fn wait_until(time: Duration) {
    let Some(Clock::Own(now)) = CLOCK.get() else {
        panic!("only a runtime has a clock of its own");
    };
    CLOCK.set(Some(Clock::Own(now.max(time))));
    READS.set(0);
}

/// Reads the clock for the code under test. Code that spins until the time changes gets a setup error, and a clock
/// that runs, so that it returns.
#[inline]
pub fn read_clock_for_node() -> Option<Duration> {
    let now = read_clock()?;

    READS.set(READS.get().saturating_add(1));
    Some(match READS.get().saturating_sub(MAX_READS) {
        0 => now,
        excess => read_while_spinning(now, excess),
    })
}

#[cold]
fn read_while_spinning(now: Duration, excess: u32) -> Duration {
    if excess == 1 {
        report_unsupported("spins until the clock advances, as `quanta` does to calibrate itself");
    }
    now.saturating_add(Duration::from_millis(excess.into()))
}

/// Returns the time from the Unix epoch to the start of the execution.
pub fn start_date() -> Duration {
    DATE.get()
}

/// Returns what `SystemTime` adds to the time since the start of the execution.
pub fn date_offset() -> Duration {
    DATE.get() + Duration::from_micros(CALLS.get().into())
}

/// Advances `SystemTime` by a microsecond. No real call takes less, so successive calls must not get the same timestamp.
pub fn begin_call() {
    CALLS.set(CALLS.get() + 1);
}

/// Sets the [start date](start_date) for the rest of this execution.
pub fn set_start_date(date: Duration) {
    DATE.set(date);
}

/// Returns the time since the start of the execution, or `None` in the real environment.
#[inline]
pub fn read_clock() -> Option<Duration> {
    match CLOCK.get()? {
        Clock::Cluster(now) => {
            HAS_READ_CLOCK.set(true);
            Some(now)
        }
        Clock::Own(now) => Some(now),
    }
}

/// Like [`read_clock`], for our own purposes, so it does not count as [the system's read](has_read_clock).
pub fn read_clock_unnoticed() -> Option<Duration> {
    let (Clock::Cluster(now) | Clock::Own(now)) = CLOCK.get()?;
    Some(now)
}

/// Returns whether the system under test has read the simulated clock.
pub fn has_read_clock() -> bool {
    HAS_READ_CLOCK.get()
}

/// Returns whether a read of the clock would change the result of [`has_read_clock`].
#[inline]
pub fn notices_next_read() -> bool {
    matches!(CLOCK.get(), Some(Clock::Cluster(_))) && !HAS_READ_CLOCK.get()
}

/// Reseeds the random streams for the rest of this execution.
pub fn set_seed(seed: u8) {
    SEED.set(seed);
}

/// Returns the source for a request of `length` random bytes.
///
/// Each length has its own stream, so a library that seeds itself only once per process does not
/// shift the seeds of `HashMap` and `rand`.
pub fn random_source(length: usize) -> Rng {
    let sequence = length % SEQUENCES;
    let count = DRAWS.with_borrow(|draws| draws[sequence]);
    DRAWS.with_borrow_mut(|draws| draws[sequence] += 1);

    Rng::new(u64::from(SEED.get()) << 40 | (sequence as u64) << 32 | u64::from(count))
}

/// Calls a function that not every execution calls, so it must not shift the random streams.
pub fn without_draws(function: impl FnOnce()) {
    let draws = DRAWS.with_borrow(|draws| *draws);
    function();
    DRAWS.set(draws);
}

/// Records that the caller did something that cannot be simulated, such as "starts a thread".
pub fn report_unsupported(action: &str) {
    let problem = format!("a node {action}, which an in-process simulation cannot control");
    report_error(&problem, SERVER_HELP);
}

/// Records something that separate processes could not do, such as "n2 uses n1's files".
pub fn report_sharing(action: &str) {
    report_error(
        &format!("{action}, so the nodes share a static"),
        &format!(
            "help: create each node's clients, pools and files in its start function\n{SERVER_HELP}"
        ),
    );
}

/// Records a setup error with the caller's stack trace. This ends the execution without a verdict.
pub fn report_error(problem: &str, help: &str) {
    let _real = enter(None);
    if ERROR.with_borrow(Option::is_none) {
        report_at(&Backtrace::force_capture(), problem, help);
    }
}

/// Like [`report_error`], but blames an earlier call.
pub fn report_at(stack: &Backtrace, problem: &str, help: &str) {
    let _real = enter(None);
    ERROR.with_borrow_mut(|error| {
        error.get_or_insert_with(|| format!("{problem}\n{}{help}", call_site::describe(stack)));
    });
}

/// Records a setup error that no call is responsible for.
pub(crate) fn report_text(text: String) {
    ERROR.with_borrow_mut(|error| _ = error.get_or_insert(text));
}

/// Returns the first error reported in this execution.
pub fn error() -> Option<String> {
    ERROR.with_borrow(Clone::clone)
}

/// Records that the caller modifies a real file or directory.
pub fn record_file_change(node: NodeId, path: &str) {
    let _real = enter(None);
    HAS_CHANGED_FILE.store(true, Ordering::Relaxed);
    FILE_CHANGES.with_borrow_mut(|changes| {
        let change = || (path.to_owned(), Backtrace::force_capture());
        changes.entry(node).or_insert_with(change);
    });
}

/// Returns whether [`record_file_change`] has ever been called. Two processes may then disturb each other's nodes.
pub fn has_changed_any_file() -> bool {
    HAS_CHANGED_FILE.load(Ordering::Relaxed)
}

/// Reports an error if a crashed node has modified real files. Their unsynced data would survive,
/// and the node's destructors could even flush more, which hides durability bugs.
pub fn record_crash(node: NodeId) {
    let Some((path, stack)) = FILE_CHANGES.with_borrow_mut(|changes| changes.remove(&node)) else {
        return;
    };

    let problem = format!(
        "{node} modifies `{path}` and then crashes, but a crash can discard unsynced writes only in \
         the node's own directory"
    );
    let help = format!(
        "help: keep the files in `host.directory()` or `cx.directory()` and log to stderr, or call \
         `.disable(&[ChoiceKind::Crash])`\n{SERVER_HELP}"
    );
    report_at(&stack, &problem, &help);
}

/// Runs destructors that a real crash would skip, without treating their panics as failures.
pub fn ignore_panics(destructors: impl FnOnce()) {
    let outer = IGNORES_PANICS.replace(true);
    let _ = catch_unwind(AssertUnwindSafe(destructors));
    IGNORES_PANICS.set(outer);
}

/// Runs a function that only a test has, so that its panic is a setup error.
pub fn run_adapter<T>(name: &'static str, function: impl FnOnce() -> T) -> T {
    let outer = ADAPTER_FUNCTION.replace(Some(name));
    let _guard = DropGuard::new(outer, |outer| ADAPTER_FUNCTION.set(outer));
    function()
}

/// Reports an error if a panic is the adapter's, or tokio's way of rejecting our single-threaded runtime.
pub fn record_panic(message: &str) {
    if let Some(name) = ADAPTER_FUNCTION.get().filter(|_| !IGNORES_PANICS.get()) {
        report_text(format!(
            "the adapter's `{name}` function {message}\nhelp: return an error if it has nothing to work with"
        ));
    }

    let is_in_runtime = matches!(CLOCK.get(), Some(Clock::Own(_))) && !IGNORES_PANICS.get();

    // tokio has reworded this message, and the code under test may use either version.
    let is_refusal = message.contains("cannot call `block_in_place`")
        || message.contains("only when running on the multi-threaded runtime");
    if is_in_runtime && is_refusal {
        report_unsupported("calls `block_in_place`");
    }
    record_error(message);
}

/// Reports an error if a node's error is tokio's way of rejecting a socket or timer whose runtime is gone.
pub fn record_error(message: &str) {
    let is_in_runtime = matches!(CLOCK.get(), Some(Clock::Own(_))) && !IGNORES_PANICS.get();

    if is_in_runtime && message.contains("context was found, but it is being shutdown") {
        report_sharing(
            "a node uses a socket or timer from before a crash or from an earlier execution",
        );
    }
}

/// Returns whether a panic at this point could be an artefact of the simulation.
pub fn excuses_panic() -> bool {
    IGNORES_PANICS.get() || CLOCK.get().is_some() && ERROR.with_borrow(Option::is_some)
}
