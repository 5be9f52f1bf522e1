//! The state of a process.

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

/// The simulated id of a process or thread.
pub(super) type Pid = u32;

/// The parent of all processes whose parent is not a part of the node.
pub(super) const INIT: Pid = 1;

/// A process of the node.
#[derive(Clone)]
pub(super) struct Process {
    pub parent: Pid,
    pub group: Pid,
    pub session: Pid,
    /// Whether the node ends with this process. This is the first process, or a process that the
    /// first process has left in the background.
    pub is_main: bool,
    /// The ending of a process whose parent has not waited for it yet.
    pub ending: Option<Ending>,
    /// The time of its start on the monotonic clock, in nanoseconds.
    pub started: i64,
    /// Whether the process has called `execve` since its start.
    pub has_executed: bool,
    /// The signal that the process gets when its parent ends, or 0.
    pub orphan_signal: u32,
    /// The number of the last change that concerns this process, but none of its files.
    pub last_change: u64,

    /// The path of the program, without symbolic links.
    pub program: Vec<u8>,
    /// The name that `ps` shows.
    pub name: Vec<u8>,
    /// The arguments at the start, each with a zero at its end.
    pub command_line: Vec<u8>,
    /// The environment at the start, in the same form.
    pub environment: Vec<u8>,
    /// The addresses of the arguments and the environment. Servers write their title there.
    pub strings: Range<u64>,
    /// The kinds and values of the facts that the program got at its start.
    pub auxiliary_vector: Vec<(u32, u64)>,

    /// The address space. The child of `vfork` uses the address space of its parent.
    pub space: Space,
    /// The memory of `brk`.
    pub heap: Range<u64>,
    /// The stack of the first thread.
    pub stack: Range<u64>,
    /// The address of the [vDSO](super::vdso).
    pub vdso: u64,

    pub descriptors: Descriptors,
    pub folder: Place,
    pub umask: u32,
    /// The limits that the server has set, by resource. They have no effect.
    pub limits: BTreeMap<u32, Limit>,
    pub signals: ProcessSignals,
    pub alarm: Option<Alarm>,
}

impl Process {
    /// Returns the first process of a node, which has no program yet.
    pub(super) fn first(pid: Pid, started: i64) -> Process {
        Process {
            parent: INIT,
            // A shell outside of the node leads the group, so the process can start a session.
            group: pid - 1,
            session: pid - 1,
            is_main: true,
            ending: None,
            started,
            has_executed: false,
            orphan_signal: 0,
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
            folder: Place::Disk(HOME),
            umask: 0o022,
            limits: BTreeMap::new(),
            signals: ProcessSignals::default(),
            alarm: None,
        }
    }
}
