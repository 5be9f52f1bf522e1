//! Per-process state.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use super::calls::alarms::Alarm;
use super::calls::signals::ProcessSignals;
use super::linux::Limit;
use super::machine::memory::Space;
use super::open_files::Descriptors;
use super::paths::Place;
use crate::disk::HOME;
use crate::protocol::Ending;

/// A simulated process or thread ID.
pub(super) type Pid = u32;

/// The parent of every process that has no parent on the node.
pub(super) const INIT: Pid = 1;

/// A simulated process.
#[derive(Clone)]
pub(super) struct Process {
    pub parent: Pid,
    pub group: Pid,
    pub session: Pid,
    /// Whether the node stops when this process exits. True for the first process and any that it
    /// left running in the background.
    pub is_main: bool,
    /// A zombie's termination status.
    pub ending: Option<Ending>,
    /// The start time on the monotonic clock, in nanoseconds.
    pub started: i64,
    /// Whether the process has called `execve`.
    pub has_executed: bool,
    /// The parent-death signal, or 0.
    pub parent_death_signal: u32,
    /// The sequence number of the last change that affects this process but none of its files.
    pub last_change: u64,

    /// The executable's path, with symbolic links resolved.
    pub program: Vec<u8>,
    /// The name that `ps` shows.
    pub name: Vec<u8>,
    /// The initial arguments, each null-terminated.
    pub command_line: Vec<u8>,
    /// The initial environment, in the same format.
    pub environment: Vec<u8>,
    /// The memory that holds the arguments and environment. Servers write their process title here.
    pub strings: Range<u64>,
    /// The auxiliary vector, as type and value pairs.
    pub auxiliary_vector: Vec<(u32, u64)>,

    /// The address space. A `vfork` child shares its parent's.
    pub space: Space,
    /// The `brk` heap.
    pub heap: Range<u64>,
    /// The main thread's stack.
    pub stack: Range<u64>,
    /// The address of the [vDSO](super::vdso).
    pub vdso: u64,

    pub descriptors: Descriptors,
    pub directory: Place,
    pub umask: u32,
    /// The resource limits that the server has set. They are not enforced.
    pub limits: BTreeMap<u32, Limit>,
    pub signals: ProcessSignals,
    pub alarm: Option<Alarm>,
}

impl Process {
    /// Returns a node's first process, with no program loaded yet.
    pub(super) fn first(pid: Pid, started: i64) -> Process {
        Process {
            parent: INIT,
            // The group leader is a shell outside the node, so the process can create a session.
            group: pid - 1,
            session: pid - 1,
            is_main: true,
            ending: None,
            started,
            has_executed: false,
            parent_death_signal: 0,
            last_change: 0,
            program: Vec::new(),
            name: Vec::new(),
            command_line: Vec::new(),
            environment: Vec::new(),
            strings: 0..0,
            auxiliary_vector: Vec::new(),
            space: Space::default(),
            heap: 0..0,
            stack: 0..0,
            vdso: 0,
            descriptors: Descriptors::default(),
            directory: Place::Disk(HOME),
            umask: 0o022,
            limits: BTreeMap::new(),
            signals: ProcessSignals::default(),
            alarm: None,
        }
    }
}
