//! System call structures for time, files, signals and system information.

use core::mem::offset_of;

use crate::simulation::machine::plain::structure;

structure! {
    /// `struct timespec`.
    struct Timespec {
        seconds: i64,
        nanoseconds: i64,
    }

    /// `struct timeval`.
    struct Timeval {
        seconds: i64,
        microseconds: i64,
    }

    /// `struct itimerspec`.
    struct TimerSpec {
        interval: Timespec,
        first: Timespec,
    }

    /// `struct itimerval`.
    struct TimerValue {
        interval: Timeval,
        first: Timeval,
    }

    /// `struct tms`: the CPU time used by a process and its children.
    struct ProcessTimes {
        user: i64,
        system: i64,
        children_user: i64,
        children_system: i64,
    }

    /// `struct iovec`.
    struct Buffer {
        address: u64,
        length: u64,
    }

    /// `struct stat`.
    struct Stat {
        device: u64,
        inode: u64,
        links: u64,
        mode: u32,
        user: u32,
        group: u32,
        padding: u32,
        special_device: u64,
        size: u64,
        block_size: u64,
        /// The number of 512-byte blocks allocated.
        sectors: u64,
        accessed: Timespec,
        modified: Timespec,
        changed: Timespec,
        unused: [u64; 3],
    }

    /// `struct statfs`.
    struct FileSystem {
        kind: u64,
        block_size: u64,
        blocks: u64,
        free_blocks: u64,
        available_blocks: u64,
        inodes: u64,
        free_inodes: u64,
        id: u64,
        max_name_length: u64,
        fragment_size: u64,
        flags: u64,
        unused: [u64; 4],
    }

    /// `struct linux_dirent64`.
    struct DirectoryEntry {
        inode: u64,
        next_position: u64,
        /// The entry's size in bytes, including the full name.
        length: u16,
        kind: u8,
        /// The start of the name, which continues after the structure.
        name: [u8; 5],
    }

    /// `struct flock`.
    struct RangeLock {
        kind: u16,
        whence: u16,
        padding: u32,
        start: i64,
        length: i64,
        pid: u32,
        end_padding: u32,
    }

    /// `struct pollfd`.
    struct PollEntry {
        fd: i32,
        wanted: u16,
        found: u16,
    }

    /// `struct epoll_event`.
    struct EpollEvent {
        events: u32,
        /// An unaligned 64-bit word.
        data: [u8; 8],
    }

    /// The kernel's `struct sigaction`, which differs from glibc's.
    struct SignalAction {
        handler: u64,
        flags: u32,
        unused_flags: u32,
        restorer: u64,
        mask: u64,
    }

    /// `stack_t`.
    struct SignalStack {
        start: u64,
        flags: u32,
        padding: u32,
        size: u64,
    }

    /// `siginfo_t`.
    struct SignalInfo {
        signal: u32,
        error: u32,
        code: u32,
        padding: u32,
        /// The fault address, or the sender's PID and UID.
        address: u64,
        status: u32,
        unused: [u32; 25],
    }

    /// `struct signalfd_siginfo`.
    struct SignalRecord {
        signal: u32,
        error: u32,
        code: u32,
        pid: u32,
        user: u32,
        fd: u32,
        timer: u32,
        band: u32,
        overruns: u32,
        trap_number: u32,
        status: u32,
        unused: [u32; 21],
    }

    /// `struct utsname`.
    struct SystemNames {
        system: [u8; 65],
        host: [u8; 65],
        release: [u8; 65],
        version: [u8; 65],
        machine: [u8; 65],
        domain: [u8; 65],
    }

    /// `struct sysinfo`.
    struct SystemInfo {
        uptime_seconds: i64,
        loads: [u64; 3],
        total_memory: u64,
        free_memory: u64,
        shared_memory: u64,
        buffer_memory: u64,
        total_swap: u64,
        free_swap: u64,
        processes: u16,
        padding: [u16; 3],
        total_high_memory: u64,
        free_high_memory: u64,
        /// The unit of all sizes, in bytes.
        memory_unit: u32,
        end_padding: u32,
    }

    /// `struct rusage`.
    struct Usage {
        user_time: Timeval,
        system_time: Timeval,
        max_resident_kib: u64,
        counters: [u64; 13],
    }

    /// `struct rlimit`.
    struct Limit {
        soft: u64,
        hard: u64,
    }

    /// `struct __user_cap_data_struct`.
    struct Capabilities {
        effective: u32,
        permitted: u32,
        inheritable: u32,
    }

    /// `struct sock_fprog`: a classic BPF program.
    struct FilterProgram {
        length: u16,
        padding: [u16; 3],
        instructions: u64,
    }
}

impl Timeval {
    /// Returns the same time in nanoseconds. An invalid time stays invalid.
    pub(crate) fn to_timespec(self) -> Timespec {
        Timespec {
            seconds: self.seconds,
            nanoseconds: self.microseconds.saturating_mul(1000),
        }
    }
}

impl Timespec {
    /// Rounds the time down to microseconds.
    pub(crate) fn to_timeval(self) -> Timeval {
        Timeval {
            seconds: self.seconds,
            microseconds: self.nanoseconds / 1000,
        }
    }
}

impl Buffer {
    pub(crate) fn new(address: u64, length: u64) -> Buffer {
        Buffer { address, length }
    }
}

impl DirectoryEntry {
    /// The number of bytes before the name.
    pub(crate) const NAME_OFFSET: usize = offset_of!(DirectoryEntry, name);
}

impl Limit {
    /// Returns a limit that the process cannot raise.
    pub(crate) fn fixed(value: u64) -> Limit {
        Limit {
            soft: value,
            hard: value,
        }
    }
}
