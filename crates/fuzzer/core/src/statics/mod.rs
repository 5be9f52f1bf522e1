//! Gives each life of each node its own statics, as a process would have. Adapters do not use this module.
//!
//! A static has one address, so we write a life's values there whenever its node runs. A life starts from the values in
//! the executable, which own no memory, and no value ever belongs to two lives. We cannot drop a value without its type,
//! so a life leaks what its statics own.
//!
//! Nothing happens until a process that runs a single simulation calls [`isolate`].

mod table;
#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use table::Table;

/// The statics that we look after. The flag saves taking the lock in a process that has none.
static TABLE: Mutex<Option<Table>> = Mutex::new(None);
static IS_ON: AtomicBool = AtomicBool::new(false);

/// The reason for which the statics of `log` and `tracing` are [watched](Class::Watched).
pub const LOGGER: &str = "it belongs to the logger";

/// The reason for which a static is watched if the test has changed it. No node may then do so.
pub const USED: &str = "the test has used it before the simulation";

/// What a target knows about the owners of statics. Each entry is a crate, a module or a static.
#[derive(Clone, Debug, Default)]
pub struct Owners {
    /// The crates that may hold both the test's code and the system's.
    pub test_crates: Vec<&'static str>,
    /// What the user has assigned to the process.
    pub shared: Vec<&'static str>,
    /// What the user has assigned to the nodes.
    pub private: Vec<&'static str>,
}

/// A writable static.
#[derive(Clone, Debug)]
pub struct Static {
    /// Its path.
    pub name: String,
    /// Its address.
    pub address: usize,
    /// Its bytes in the executable.
    pub initial: Vec<u8>,
    /// Who sees its value.
    pub class: Class,
}

/// Who sees the value of a static.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// One life, except in a [loose](Mode::Loose) execution.
    Private,
    /// One life, because the user says so.
    Declared,
    /// All lives in one execution, because the static may be the test's. In a [strict](Mode::Strict) execution, it is private.
    Doubtful,
    /// The whole process, because copies would be unsound for this reason. Only one life may change it.
    Watched(&'static str),
    /// The whole process, because a watched static points to it.
    Shared,
}

/// Which statics the lives of an execution share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// The doubtful ones, and any that are kept.
    Usual,
    /// None that can be private.
    Strict,
    /// All that the user has not declared private.
    Loose,
}

impl Mode {
    fn shares(self, class: Class) -> bool {
        matches!(
            (self, class),
            (Mode::Usual | Mode::Loose, Class::Doubtful) | (Mode::Loose, Class::Private)
        )
    }
}

/// How much the process has grown since a life first leaked its statics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Growth {
    /// Too little to matter.
    Small,
    /// Enough that a node should keep the statics that seem constant, such as a compiled regular expression.
    Large,
    /// So much memory that a node may soon fail.
    TooMuchMemory,
    /// So many file descriptors that a node may soon fail.
    TooManyDescriptors,
}

/// Starts to look after these statics. Pointers into the `executable` own no memory.
///
/// # Safety
///
/// Each static must be writable, and nothing but the nodes and their checks may use one that is not watched. This
/// process must run only one simulation at a time.
pub unsafe fn isolate(
    statics: Vec<Static>,
    executable: std::ops::Range<usize>,
    growth: fn() -> Growth,
) {
    // SAFETY: guaranteed by the caller.
    let table = unsafe { Table::new(statics, executable, growth) };
    *TABLE.lock().unwrap_or_else(PoisonError::into_inner) = Some(table);
    IS_ON.store(true, Ordering::Relaxed);
}

/// Returns whether [`isolate`] has been called.
#[inline]
pub fn are_isolated() -> bool {
    IS_ON.load(Ordering::Relaxed)
}

fn with_table<T: Default>(access: impl FnOnce(&mut Table) -> T) -> T {
    if !are_isolated() {
        return T::default();
    }

    // The panic hook may ask while a bug of ours holds the lock. Only one thread runs nodes at a time.
    let Ok(mut table) = TABLE.try_lock() else {
        return T::default();
    };
    access(table.as_mut().expect("the flag is set afterwards"))
}

/// The statics of a node, from its start until it is dropped. The default has none.
#[derive(Debug, Default)]
pub struct Life(u64);

impl Life {
    /// Begins a life. A `machine` has one at a time.
    pub fn begin(machine: u8) -> Life {
        Life(with_table(|table| table.begin_life(machine)))
    }

    /// Puts this life's values into the statics.
    pub fn enter(&self) {
        if self.0 != 0 {
            with_table(|table| table.enter(self.0));
        }
    }
}

impl Drop for Life {
    fn drop(&mut self) {
        if self.0 != 0 {
            with_table(|table| table.end_life(self.0));
        }
    }
}

/// Forgets the last execution. Reports a setup error if its predecessors have leaked too much.
pub fn begin_execution() {
    with_table(Table::begin_execution);
}

/// Notes what the running life has changed. Reports a setup error if a watched static carries data between lives.
pub fn end_step() {
    with_table(Table::end_step);
}

/// Reports a setup error if the running node seems to panic because another has installed the logger. Returns a note
/// for the failure if that is only a possibility.
pub fn explain_panic() -> Option<String> {
    with_table(|table| table.explain_panic())
}

/// Returns whether an address has another value for each life.
pub fn is_private(address: usize) -> bool {
    with_table(|table| table.is_private(address))
}

/// The values that lives have shared in the last execution, although processes would not.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sharing {
    /// Whether a doubtful static has changed.
    pub has_changed: bool,
    /// Whether a value from an earlier life was kept because it seems constant. It may still point to data that changes.
    pub has_kept: bool,
    /// Whether a private static has changed, so that a [loose](Mode::Loose) execution may differ.
    pub has_changed_private: bool,
}

impl Sharing {
    /// Returns whether a [strict](Mode::Strict) execution may differ.
    pub fn matters(&self) -> bool {
        self.has_changed || self.has_kept
    }
}

/// Returns how the current or last execution may differ from a [strict](Mode::Strict) one.
pub fn sharing() -> Sharing {
    with_table(Table::sharing)
}

/// Lists the statics of a class that have ever changed.
pub fn changed(class: Class) -> Vec<String> {
    with_table(|table| table.changed(class))
}

/// Lists the statics that a node has initialised, and whose value other lives may see although it points to the heap.
pub fn unchecked() -> Vec<String> {
    with_table(|table| table.unchecked())
}

/// Calls a function whose executions have another mode.
pub fn in_mode<T>(mode: Mode, run: impl FnOnce() -> T) -> T {
    with_table(|table| table.next_mode = mode);
    let result = run();
    with_table(|table| table.next_mode = Mode::Usual);
    result
}

/// Stops keeping the statics that seem constant. Returns whether any was kept.
pub fn stop_keeping() -> bool {
    with_table(Table::stop_keeping)
}
