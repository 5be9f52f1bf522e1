//! The loader executable: a small kernel for one node.
//!
//! All state lives in one [`Node`]. The loop in [`Node::run`] selects a thread, runs it until it
//! makes a system call, and emulates the call. A call that would block returns [`Stop::Wait`] and
//! is retried later. A blocked thread is therefore just a set of registers and needs no loader
//! stack.

mod breakpoints;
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

use breakpoints::Coverage;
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

use crate::disk::random::Random;
use crate::disk::{Disk, InodeId};
use crate::protocol::{Launch, Report};

/// The user and group ID that a server sees.
const USER: u32 = 1000;

/// The result of a system call.
type Outcome<T = u64> = Result<T, Stop>;

/// Why a system call did not produce a result.
#[derive(Clone, Copy, Debug)]
enum Stop {
    /// The call fails.
    Error(Errno),
    /// The call blocks, with an optional deadline, and is retried afterwards.
    Wait(Wait, Option<i64>),
    /// The server must [pause](pause) before the call, which has had no effect yet.
    Pause,
    /// The call has replaced the thread's registers or terminated the thread.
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
    hosts: Vec<Vec<String>>,
    control: Control,
    clock: Clock,
    random: Random,
    /// A hash of all system calls, their results and the bytes that they wrote.
    digest: u64,
    /// The number of system calls so far.
    calls: u64,
    /// Whether to log every system call to the output.
    traces: bool,
    /// The unsupported features that the cluster file allows or that the node has already reported.
    known_limits: Vec<String>,
    /// The state of a server that has not yet reached its restart point.
    pause: Option<Pause>,
    checkpoint: Option<Checkpoint>,

    disk: Disk,
    disk_faults: DiskFaults,
    /// The files that have ever had a shared mapping.
    mapped_files: BTreeSet<InodeId>,
    /// The files that have had overlapping shared mappings.
    files_mapped_twice: BTreeSet<InodeId>,
    locks: Vec<Lock>,
    aio: Aio,
    /// The contents of `/proc/sys/kernel/random/boot_id`, generated on first use.
    boot_id: Option<String>,
    outside: Outside,
    /// The open host files, keyed by host path.
    host_files: BTreeMap<Vec<u8>, Descriptor>,
    preloaded: Preloaded,
    files: OpenFiles,
    network: Network,

    memory: Memory,
    system_v: SystemV,
    processes: BTreeMap<Pid, Process>,
    /// The process whose address space is current.
    running: Pid,
    /// The threads of all processes, in scheduling order.
    threads: Vec<Thread>,
    /// The thread whose extended registers are in the CPU.
    loaded: Option<Pid>,
    /// The most recently assigned process or thread ID.
    last_id: Pid,
    /// Whether a graceful shutdown has begun.
    is_terminating: bool,
    scheduler: Scheduler,
    thread_pauses: ThreadPauses,
    coverage: Coverage,
}

/// Confines this process, receives the launch parameters and runs the server.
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

        let mut disk = control.transfer.disk().clone();
        disk.create_run_directories(&launch.run_directories);

        Node {
            index: launch.node,
            hosts: launch.hosts.clone(),
            outside: Outside::new(launch, &disk),
            disk,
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
            host_files: BTreeMap::new(),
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
            coverage: Coverage::new(&launch.breakpoints),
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

    /// Reports something that the loader does not emulate. Returns the error to give the server.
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

/// Fails with `error` unless `condition` holds.
fn require(condition: bool, error: Errno) -> Outcome<()> {
    if condition { Ok(()) } else { Err(error.into()) }
}

/// Fails with `EINVAL` if `flags` contains bits outside `known`.
fn require_flags(flags: u32, known: u32) -> Outcome<()> {
    require(flags & !known == 0, EINVAL)
}
