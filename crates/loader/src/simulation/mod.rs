//! The program of the loader: a small kernel for one node.
//!
//! All state is in one [`Node`]. The loop in [`Node::run`] selects a thread, lets the processor run
//! the thread until it makes a system call, and carries the call out. A call that cannot finish
//! returns [`Stop::Wait`] and is tried again later. So a waiting thread consists only of its
//! registers, and the loader needs no stack for it.

mod calls;
mod clock;
mod control;
mod disk_faults;
mod elf;
mod exec;
mod inspection;
mod library_functions;
mod linux;
mod machine;
mod open_files;
mod outside;
mod patch;
mod paths;
mod pause;
mod polling;
mod process;
mod process_files;
mod rewind;
mod scheduler;
mod spin;
mod system_files;
mod thread;
mod thread_pause;
mod vdso;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use calls::aio::Aio;
use calls::locks::Lock;
use calls::sockets::Network;
use calls::system_v::SystemV;
use clock::Clock;
use control::Control;
use disk_faults::DiskFaults;
use linux::{EINVAL, Errno};
use machine::kernel::Descriptor;
use machine::memory::Memory;
use machine::preload::Preloaded;
use machine::{cpu, filter};
use open_files::OpenFiles;
use outside::Outside;
use pause::Pause;
use process::{Pid, Process};
use rewind::Checkpoint;
use scheduler::Scheduler;
use thread::{Thread, Wait};
use thread_pause::ThreadPauses;

use crate::disk::{Disk, InodeId};
use crate::protocol::{Launch, Report};
use crate::random::Random;

/// The id of the user and of the group that a server sees.
const USER: u32 = 1000;

/// The result of a system call.
type Outcome<T = u64> = Result<T, Stop>;

/// The reason why a system call has no result.
#[derive(Clone, Copy, Debug)]
enum Stop {
    /// The call fails.
    Error(Errno),
    /// The call must wait, at most until a time. Then it is tried again.
    Wait(Wait, Option<i64>),
    /// The server must [pause](pause) before the call, which has had no effect yet.
    Pause,
    /// The call has replaced the registers of the thread, or has ended the thread.
    NoReturn,
}

impl From<Errno> for Stop {
    fn from(error: Errno) -> Stop {
        Stop::Error(error)
    }
}

/// A simulated machine with its processes.
struct Node {
    /// The index of this node in `hosts`.
    index: u8,
    hosts: Vec<String>,
    control: Control,
    clock: Clock,
    random: Random,
    /// A hash of all system calls, their results, and the bytes that they have written.
    digest: u64,
    /// The number of system calls so far.
    calls: u64,
    /// Whether each system call adds a line to the output.
    traces: bool,
    /// The limits that the cluster file allows, or that the node has reported.
    known_limits: Vec<String>,
    /// The state of a server that is still on the way to its point of restart.
    pause: Option<Pause>,
    checkpoint: Option<Checkpoint>,

    disk: Disk,
    disk_faults: DiskFaults,
    /// The files that have ever had a shared mapping.
    mapped_files: BTreeSet<InodeId>,
    /// The files of which some bytes have had several shared mappings.
    files_mapped_twice: BTreeSet<InodeId>,
    locks: Vec<Lock>,
    aio: Aio,
    /// The content of `/proc/sys/kernel/random/boot_id`, once the server has asked for it.
    boot_id: Option<String>,
    outside: Outside,
    /// The real files that the real process has open, by their real path.
    real_files: BTreeMap<Vec<u8>, Descriptor>,
    preloaded: Preloaded,
    files: OpenFiles,
    network: Network,

    memory: Memory,
    system_v: SystemV,
    processes: BTreeMap<Pid, Process>,
    /// The process whose address space is current.
    running: Pid,
    /// The threads of all processes, in the order in which they get their turn.
    threads: Vec<Thread>,
    /// The thread whose extended registers are in the processor.
    loaded: Option<Pid>,
    /// The last id of a process or thread.
    last_id: Pid,
    /// Whether a graceful shutdown has begun.
    is_terminating: bool,
    scheduler: Scheduler,
    thread_pauses: ThreadPauses,
}

/// Confines this process, receives the description of the server, and runs the server.
fn main() -> ! {
    cpu::prepare();
    filter::confine();

    let mut control = Control::default();
    let mut preloaded = Preloaded::default();
    let launch = control.wait_for_launch(&mut preloaded);

    let mut node = alloc::boxed::Box::new(Node::new(&launch, control, preloaded));
    node.start(*launch);
    node.run()
}

impl Node {
    fn new(launch: &Launch, control: Control, preloaded: Preloaded) -> Node {
        let pid = 1000 * (Pid::from(launch.node) + 1) + 100;
        let clock = Clock::new(launch.node, launch.now, launch.wall_offset);
        let first = Process::first(pid, clock.monotonic());

        Node {
            index: launch.node,
            hosts: launch.hosts.clone(),
            disk: control.transfer.disk().clone(),
            control,
            clock,
            random: Random::new(launch.seed),
            digest: 0,
            calls: 0,
            traces: launch.traces,
            known_limits: launch.allowed.clone(),
            pause: launch.pause_before.map(Pause::new),
            checkpoint: None,
            disk_faults: DiskFaults::default(),
            mapped_files: BTreeSet::new(),
            files_mapped_twice: BTreeSet::new(),
            locks: Vec::new(),
            aio: Aio::default(),
            boot_id: None,
            outside: Outside::new(launch.mounts.clone(), launch.library_cache.clone()),
            real_files: BTreeMap::new(),
            preloaded,
            files: OpenFiles::default(),
            network: Network::new(launch.node, launch.first_connection),
            memory: Memory::default(),
            system_v: SystemV::default(),
            processes: BTreeMap::from([(pid, first)]),
            running: pid,
            threads: alloc::vec![Thread::new(pid, pid)],
            loaded: None,
            last_id: pid,
            is_terminating: false,
            scheduler: Scheduler::default(),
            thread_pauses: ThreadPauses::default(),
        }
    }

    fn process(&self) -> &Process {
        &self.processes[&self.running]
    }

    fn process_mut(&mut self) -> &mut Process {
        self.processes
            .get_mut(&self.running)
            .expect("the running process exists")
    }

    fn thread(&self) -> &Thread {
        &self.threads[self.scheduler.current]
    }

    fn thread_mut(&mut self) -> &mut Thread {
        &mut self.threads[self.scheduler.current]
    }

    /// Adds a number to the digest.
    fn mix(&mut self, value: u64) {
        let digest = self.digest ^ (self.digest >> 29) ^ value;
        self.digest = digest.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    fn mix_bytes(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.mix(u64::from_le_bytes(*word));
        }
        for &byte in rest {
            self.mix(byte.into());
        }
    }

    fn random_bytes(&mut self, length: usize) -> Vec<u8> {
        (0..length).map(|_| self.random.next() as u8).collect()
    }

    /// Reports something that the loader does not simulate. Returns the error for the server.
    fn unsupported(&mut self, what: impl Into<String>, error: Errno) -> Stop {
        let what = what.into();
        if !self.known_limits.contains(&what) {
            self.known_limits.push(what.clone());
            let stack = Vec::new();
            self.hand_over(Report::Unsupported { what, stack });
        }
        Stop::Error(error)
    }
}

/// Fails with `error` unless a condition is true.
fn require(condition: bool, error: Errno) -> Outcome<()> {
    if condition { Ok(()) } else { Err(error.into()) }
}

/// Fails with `EINVAL` if `flags` has other bits than `known`.
fn require_flags(flags: u32, known: u32) -> Outcome<()> {
    require(flags & !known == 0, EINVAL)
}
