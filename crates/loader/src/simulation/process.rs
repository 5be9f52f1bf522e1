//! The state of a process.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use super::calls::alarms::Alarm;
use super::calls::signals::ProcessSignals;
use super::linux::Limit;
use super::machine::kernel::Descriptor;
use super::machine::memory::Memory;
use super::open_files::Descriptors;
use super::paths::Place;
use super::probe::Probe;
use crate::disk::HOME;
use crate::protocol::Ending;

/// The simulated id of a process or thread.
pub(super) type Pid = u32;

/// A process of the node. Each running process is also a real process.
#[derive(Clone)]
pub(super) struct Process {
    /// The parent, or 1 if the node has no parent for this process.
    pub parent: Pid,
    pub state: State,
    /// The path of the program, without symbolic links.
    pub program: Vec<u8>,
    /// The arguments, each with a zero at its end.
    pub command_line: Vec<u8>,
    /// The kinds and values of the facts that the program got at its start.
    pub auxiliary_vector: Vec<(u32, u64)>,

    pub memory: Memory,
    /// The memory of `brk`.
    pub heap: Range<u64>,
    /// The stack of the first thread.
    pub stack: Range<u64>,
    /// The free addresses for the code of [patches](super::patch).
    pub patch_areas: Vec<Range<u64>>,
    /// The address of the [vDSO](super::vdso).
    pub vdso: u64,
    pub probe: Option<Probe>,

    pub descriptors: Descriptors,
    pub folder: Place,
    pub umask: u32,
    /// The limits that the server has set, by resource. They have no effect.
    pub limits: BTreeMap<u32, Limit>,
    pub signals: ProcessSignals,
    pub alarm: Option<Alarm>,

    /// The real files that the real process has open, by their real path.
    pub real_files: BTreeMap<Vec<u8>, Descriptor>,
    /// The thread whose extended registers are in the processor.
    pub loaded: Option<Pid>,
}

/// The stage in the life of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Running,
    /// A child that was waiting when the node was copied. Its real process no longer exists, so it
    /// is an error if the child has work again.
    Frozen {
        /// The number of the last change before the copy.
        since: u64,
        /// The earliest timeout of its threads.
        until: Option<i64>,
    },
    /// The process has ended, and its parent has not waited for it yet.
    Ended(Ending),
}

impl Default for Process {
    fn default() -> Process {
        Process {
            parent: 1,
            state: State::Running,
            program: Vec::new(),
            command_line: Vec::new(),
            auxiliary_vector: Vec::new(),
            memory: Memory::default(),
            heap: 0..0,
            stack: 0..0,
            patch_areas: Vec::new(),
            vdso: 0,
            probe: None,
            descriptors: Descriptors::default(),
            folder: Place::Disk(HOME),
            umask: 0o022,
            limits: BTreeMap::new(),
            signals: ProcessSignals::default(),
            alarm: None,
            real_files: BTreeMap::new(),
            loaded: None,
        }
    }
}
