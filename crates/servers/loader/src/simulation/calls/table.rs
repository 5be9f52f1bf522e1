//! The system call dispatch table.

use super::poll::Timeout;
use crate::simulation::clock::to_timespec;
use crate::simulation::library_functions::{SYS_MANY_LOCKS, SYS_RANDOM_NUMBER};
use crate::simulation::linux::*;
use crate::simulation::{Node, Outcome, USER};

impl Node {
    /// Makes one attempt at a system call.
    #[rustfmt::skip]
    pub(super) fn dispatch(&mut self, number: u64, [a, b, c, d, e, f]: [u64; 6]) -> Outcome {
        // Most calls take a file descriptor as their first argument.
        let fd = a as i32;
        const HERE: i32 = AT_FDCWD;

        match number {
            // Reading and writing
            SYS_READ => self.read(fd, &[Buffer::new(b, c)], None),
            SYS_PREAD64 => self.read(fd, &[Buffer::new(b, c)], Some(d)),
            SYS_READV => self.read(fd, &self.buffers(b, c)?, None),
            SYS_PREADV => self.read(fd, &self.buffers(b, c)?, Some(d)),
            SYS_WRITE => self.write(fd, &[Buffer::new(b, c)], None),
            SYS_PWRITE64 => self.write(fd, &[Buffer::new(b, c)], Some(d)),
            SYS_WRITEV => self.writev(fd, &self.buffers(b, c)?),
            SYS_PWRITEV => self.write(fd, &self.buffers(b, c)?, Some(d)),
            SYS_SENDFILE => self.sendfile(fd, b as i32, c, d),

            // File descriptors
            SYS_CLOSE => self.close(fd),
            SYS_CLOSE_RANGE => self.close_range(a as u32, b as u32, c as u32),
            SYS_DUP => self.duplicate(fd, 0, false),
            SYS_DUP2 if fd == b as i32 => self.any_file(fd).map(|_| fd as u64),
            SYS_DUP2 => self.dup3(fd, b as i32, 0),
            SYS_DUP3 => self.dup3(fd, b as i32, c as u32),
            SYS_FCNTL => self.fcntl(fd, b as u32, c),
            SYS_IOCTL => self.ioctl(fd, b as u32, c),
            SYS_FLOCK => self.flock(fd, b as u32),

            // Files
            SYS_OPEN => self.openat(HERE, a, b as u32, c as u32),
            SYS_OPENAT => self.openat(fd, b, c as u32, d as u32),
            SYS_CREAT => self.openat(HERE, a, O_CREAT | O_WRONLY | O_TRUNC, b as u32),
            SYS_LSEEK => self.lseek(fd, b as i64, c as u32),
            SYS_TRUNCATE => self.truncate(a, b as i64),
            SYS_FTRUNCATE => self.ftruncate(fd, b as i64),
            SYS_FALLOCATE => self.fallocate(fd, b as u32, c as i64, d as i64),
            SYS_FSYNC | SYS_FDATASYNC => self.fsync(fd),
            SYS_SYNC | SYS_SYNCFS => self.sync(),
            SYS_SYNC_FILE_RANGE | SYS_FADVISE64 | SYS_READAHEAD => self.file(fd).map(|_| 0),

            // Linux AIO
            SYS_IO_SETUP => self.io_setup(a as u32, b),
            SYS_IO_DESTROY => self.io_destroy(a),
            SYS_IO_SUBMIT => self.io_submit(a, b as i64, c),
            SYS_IO_GETEVENTS => self.io_pgetevents(a, [b, c], d, e, 0),
            SYS_IO_PGETEVENTS => self.io_pgetevents(a, [b, c], d, e, f),
            // Linux cannot cancel file I/O requests either.
            SYS_IO_CANCEL => Err(EINVAL.into()),

            // Directory operations
            SYS_GETDENTS64 => self.getdents64(fd, b, c),
            SYS_GETCWD => self.getcwd(a, b),
            SYS_CHDIR => self.chdir(a),
            SYS_FCHDIR => self.fchdir(fd),
            SYS_MKDIR => self.mkdirat(HERE, a, b as u32),
            SYS_MKDIRAT => self.mkdirat(fd, b, c as u32),
            SYS_MKNOD => self.mknodat(HERE, a, b as u32),
            SYS_MKNODAT => self.mknodat(fd, b, c as u32),
            SYS_UNLINK => self.unlinkat(HERE, a, 0),
            SYS_RMDIR => self.unlinkat(HERE, a, AT_REMOVEDIR),
            SYS_UNLINKAT => self.unlinkat(fd, b, c as u32),
            SYS_RENAME => self.renameat2(HERE, a, HERE, b, 0),
            SYS_RENAMEAT => self.renameat2(fd, b, c as i32, d, 0),
            SYS_RENAMEAT2 => self.renameat2(fd, b, c as i32, d, e as u32),
            SYS_LINK => self.linkat(HERE, a, HERE, b, 0),
            SYS_LINKAT => self.linkat(fd, b, c as i32, d, e as u32),
            SYS_SYMLINK => self.symlinkat(a, HERE, b),
            SYS_SYMLINKAT => self.symlinkat(a, b as i32, c),
            SYS_READLINK => self.readlinkat(HERE, a, b, c as i32),
            SYS_READLINKAT => self.readlinkat(fd, b, c, d as i32),

            // File metadata
            SYS_STAT => self.newfstatat(HERE, a, b, 0),
            SYS_LSTAT => self.newfstatat(HERE, a, b, AT_SYMLINK_NOFOLLOW),
            SYS_FSTAT => self.fstat(fd, b),
            SYS_NEWFSTATAT => self.newfstatat(fd, b, c, d as u32),
            SYS_STATFS => self.find_at(HERE, a, 0).and_then(|_| self.statfs(b)),
            SYS_FSTATFS => self.any_file(fd).and_then(|_| self.statfs(b)),
            SYS_ACCESS => self.faccessat(HERE, a, b as u32, 0),
            SYS_FACCESSAT => self.faccessat(fd, b, c as u32, 0),
            SYS_FACCESSAT2 => self.faccessat(fd, b, c as u32, d as u32),
            SYS_CHMOD => self.fchmodat(HERE, Some(a), b as u32),
            SYS_FCHMOD => self.fchmodat(fd, None, b as u32),
            SYS_FCHMODAT => self.fchmodat(fd, Some(b), c as u32),
            SYS_CHOWN => self.fchownat(HERE, Some(a), 0),
            SYS_LCHOWN => self.fchownat(HERE, Some(a), AT_SYMLINK_NOFOLLOW),
            SYS_FCHOWN => self.fchownat(fd, None, 0),
            SYS_FCHOWNAT => self.fchownat(fd, Some(b), e as u32),
            SYS_UTIMES => self.utimes(HERE, a, b),
            SYS_FUTIMESAT => self.utimes(fd, b, c),
            SYS_UTIMENSAT => self.utimensat(fd, b, c, d as u32),
            SYS_UMASK => Ok(core::mem::replace(&mut self.process_mut().umask, a as u32 & 0o777).into()),
            SYS_SETXATTR..=SYS_FREMOVEXATTR => Err(EOPNOTSUPP.into()),

            // Memory
            SYS_MMAP => self.mmap(a, b, c as u32, d as u32, e as i32, f),
            SYS_MUNMAP => self.munmap(a, b),
            SYS_MPROTECT => self.mprotect(a, b, c as u32),
            SYS_MREMAP => self.mremap(a, b, c, d as u32),
            SYS_MADVISE => self.madvise(a, b, c as u32),
            SYS_MSYNC => self.msync(a, b, c as u32),
            SYS_MINCORE => self.mincore(a, b, c),
            SYS_BRK => Ok(self.brk(a)),
            SYS_MLOCK | SYS_MLOCK2 | SYS_MUNLOCK | SYS_MLOCKALL | SYS_MUNLOCKALL => Ok(0),

            // Pipes, events and timers
            SYS_PIPE => self.pipe2(a, 0),
            SYS_PIPE2 => self.pipe2(a, b as u32),
            SYS_EVENTFD => self.eventfd2(a as u32, 0),
            SYS_EVENTFD2 => self.eventfd2(a as u32, b as u32),
            SYS_TIMERFD_CREATE => self.timerfd_create(a as u32, b as u32),
            SYS_TIMERFD_SETTIME => self.timerfd_settime(fd, b as u32, c, d),
            SYS_TIMERFD_GETTIME => self.timerfd_gettime(fd, b),

            // I/O multiplexing
            SYS_POLL => self.ppoll(a, b, Timeout::Milliseconds(c as i32), 0),
            SYS_PPOLL => self.ppoll(a, b, Timeout::Timespec(c), d),
            SYS_SELECT => self.pselect6(fd, [b, c, d], Timeout::Timeval(e), 0),
            SYS_PSELECT6 => self.pselect6(fd, [b, c, d], Timeout::Timespec(e), f),
            SYS_EPOLL_CREATE => self.epoll_create1(0),
            SYS_EPOLL_CREATE1 => self.epoll_create1(a as u32),
            SYS_EPOLL_CTL => self.epoll_ctl(fd, b as u32, c as i32, d),
            SYS_EPOLL_WAIT => self.epoll_pwait(fd, b, c as i32, Timeout::Milliseconds(d as i32), 0),
            SYS_EPOLL_PWAIT => self.epoll_pwait(fd, b, c as i32, Timeout::Milliseconds(d as i32), e),
            SYS_EPOLL_PWAIT2 => self.epoll_pwait(fd, b, c as i32, Timeout::Timespec(d), e),

            // Sockets
            SYS_SOCKET => self.socket(a as u32, b as u32, c as u32),
            SYS_SOCKETPAIR => self.socketpair(a as u32, b as u32, d),
            SYS_BIND => self.bind(fd, b, c as u32),
            SYS_LISTEN => self.listen(fd),
            SYS_CONNECT => self.connect(fd, b, c as u32),
            SYS_ACCEPT => self.accept4(fd, b, c, 0),
            SYS_ACCEPT4 => self.accept4(fd, b, c, d as u32),
            SYS_SHUTDOWN => self.shutdown(fd, b as u32),
            SYS_GETSOCKNAME => self.getsockname(fd, b, c),
            SYS_GETPEERNAME => self.getpeername(fd, b, c),
            SYS_GETSOCKOPT => self.getsockopt(fd, b as u32, c as u32, d, e),
            SYS_SETSOCKOPT => self.setsockopt(fd, b as u32, c as u32, d, e as u32),
            SYS_SENDTO => self.sendto(fd, &[Buffer::new(b, c)], d as u32, e, f as u32),
            SYS_SENDMSG => self.sendmsg(fd, b, c as u32),
            SYS_SENDMMSG => self.for_each_message(b, c, |node, message, flags| node.sendmsg(fd, message, d as u32 | flags)),
            SYS_RECVFROM => self.recvfrom(fd, &[Buffer::new(b, c)], d as u32, e, f),
            SYS_RECVMSG => self.recvmsg(fd, b, c as u32),
            SYS_RECVMMSG => self.for_each_message(b, c, |node, message, flags| node.recvmsg(fd, message, d as u32 | flags)),

            // Time
            SYS_CLOCK_GETTIME => self.clock_gettime(a as u32, b),
            SYS_CLOCK_GETRES => self.answer(b, to_timespec(1)),
            SYS_GETTIMEOFDAY => self.gettimeofday(a),
            SYS_TIME => self.time(a),
            SYS_TIMES => self.times(a),
            SYS_NANOSLEEP => self.clock_nanosleep(CLOCK_MONOTONIC, 0, a, b),
            SYS_CLOCK_NANOSLEEP => self.clock_nanosleep(a as u32, b as u32, c, d),
            SYS_SETITIMER => self.setitimer(a as u32, b, c),
            SYS_GETITIMER => self.getitimer(a as u32, b),
            SYS_ALARM => Ok(self.alarm(a as u32)),

            // Threads
            SYS_FUTEX => self.futex(a, b as u32, c as u32, d, e, f as u32),
            SYS_SCHED_YIELD => self.sched_yield(),
            SYS_CLONE => self.clone_task(a as u32, b, c, d, e),
            SYS_EXIT => self.exit_thread(a as u8),
            SYS_GETTID => Ok(self.thread().id.into()),
            SYS_SET_TID_ADDRESS => self.set_tid_address(a),
            SYS_ARCH_PRCTL => self.arch_prctl(a as u32, b),
            SYS_SET_ROBUST_LIST => self.set_robust_list(a),
            SYS_GET_ROBUST_LIST => self.get_robust_list(a as u32, b, c),
            SYS_MEMBARRIER => Ok(0),
            SYS_MANY_LOCKS => self.yield_after_locks(),

            // Processes
            SYS_FORK => self.clone_task(SIGCHLD, 0, 0, 0, 0),
            SYS_VFORK => self.clone_task(CLONE_VM | CLONE_VFORK | SIGCHLD, 0, 0, 0, 0),
            SYS_EXECVE => self.execve(a, b, c),
            SYS_EXIT_GROUP => self.exit_group(a as u8),
            SYS_WAIT4 => self.wait4(fd, b, c as u32, d),
            SYS_WAITID => self.waitid(a as u32, b as i32, c, d as u32),
            SYS_GETPID => Ok(self.running.into()),
            SYS_GETPPID => Ok(self.process().parent.into()),
            SYS_GETPGRP => Ok(self.process().group.into()),
            SYS_GETPGID => Ok(self.find_process(a as u32)?.group.into()),
            SYS_GETSID => Ok(self.find_process(a as u32)?.session.into()),
            SYS_SETPGID => self.setpgid(a as u32, b as u32),
            SYS_SETSID => self.setsid(),

            // System V shared memory and semaphores
            SYS_SHMGET => self.shmget(a as u32, b, c as u32),
            SYS_SHMAT => self.shmat(a as u32, b, c as u32),
            SYS_SHMDT => self.shmdt(a),
            SYS_SHMCTL => self.shmctl(a as u32, b as u32, c),
            SYS_SEMGET => self.semget(a as u32, (b as u32).into(), c as u32),
            SYS_SEMOP => self.semtimedop(a as u32, b, c, 0),
            SYS_SEMTIMEDOP => self.semtimedop(a as u32, b, c, d),
            SYS_SEMCTL => self.semctl(a as u32, b as u32, c as u32, d),

            // Signals
            SYS_RT_SIGACTION => self.rt_sigaction(a as u32, b, c),
            SYS_RT_SIGPROCMASK => self.rt_sigprocmask(a as u32, b, c),
            SYS_RT_SIGPENDING => self.rt_sigpending(a),
            SYS_RT_SIGTIMEDWAIT => self.rt_sigtimedwait(a, b, c),
            SYS_RT_SIGSUSPEND => self.rt_sigsuspend(a),
            SYS_PAUSE => self.rt_sigsuspend(0),
            SYS_RT_SIGRETURN => self.rt_sigreturn(),
            SYS_SIGALTSTACK => self.sigaltstack(a, b),
            SYS_SIGNALFD4 => self.signalfd4(fd, b, d as u32),
            SYS_KILL => self.kill(fd, b as u32),
            SYS_TKILL => self.tkill(a as u32, b as u32),
            SYS_TGKILL => self.tkill(b as u32, c as u32),

            // The machine and its user
            SYS_GETRANDOM => self.getrandom(a, b),
            SYS_RANDOM_NUMBER => Ok(self.random.next() >> 32),
            SYS_UNAME => self.uname(a),
            SYS_SYSINFO => self.sysinfo(a),
            SYS_GETRUSAGE => self.getrusage(b),
            SYS_GETRLIMIT => self.prlimit(a as u32, 0, b),
            SYS_SETRLIMIT => self.prlimit(a as u32, b, 0),
            SYS_PRLIMIT64 => self.prlimit(b as u32, c, d),
            SYS_PRCTL => self.prctl(a as u32, b),
            SYS_GETCPU => self.answer(a, 0_u32).and_then(|_| self.answer(b, 0_u32)),
            SYS_SCHED_GETAFFINITY => self.sched_getaffinity(b, c),
            SYS_SCHED_GETPARAM => self.answer(b, 0_u32),
            SYS_GETPRIORITY => Ok(20),
            SYS_GETUID | SYS_GETEUID | SYS_GETGID | SYS_GETEGID => Ok(USER.into()),
            SYS_GETRESUID | SYS_GETRESGID => self.getresuid([a, b, c]),
            SYS_CAPGET => self.answer(b, Capabilities::default()),
            SYS_SCHED_SETAFFINITY | SYS_SCHED_SETSCHEDULER | SYS_SCHED_SETPARAM
            | SYS_SCHED_GETSCHEDULER | SYS_SCHED_GET_PRIORITY_MAX | SYS_SCHED_GET_PRIORITY_MIN
            | SYS_SETPRIORITY | SYS_IOPRIO_SET | SYS_IOPRIO_GET | SYS_GETGROUPS | SYS_SETGROUPS
            | SYS_SETUID | SYS_SETGID | SYS_SETREUID | SYS_SETREGID | SYS_SETRESUID | SYS_SETRESGID
            | SYS_CAPSET => Ok(0),

            // On `ENOSYS`, Erlang's JIT would create a file, and every restart would have to begin
            // at that point. On this error it uses private memory instead.
            SYS_MEMFD_CREATE if self.memory.string(a)? == b"vmem" => Err(EPERM.into()),
            // Programs fall back to older calls when a kernel lacks these.
            SYS_CLONE3 | SYS_STATX | SYS_RSEQ | SYS_OPENAT2 | SYS_PREADV2 | SYS_PWRITEV2
            | SYS_COPY_FILE_RANGE | SYS_MEMFD_CREATE | SYS_PIDFD_OPEN
            | SYS_GET_MEMPOLICY | SYS_SET_MEMPOLICY | SYS_MBIND | SYS_PKEY_ALLOC => Err(ENOSYS.into()),
            // These are newer than the simulated Linux 6.1.
            SYS_CACHESTAT | SYS_FCHMODAT2 | SYS_MAP_SHADOW_STACK | SYS_MSEAL => Err(ENOSYS.into()),
            // Programs probe for these, because many kernels and container runtimes refuse them.
            SYS_LANDLOCK_CREATE_RULESET | SYS_SECCOMP | SYS_BPF | SYS_PERF_EVENT_OPEN
            | SYS_USERFAULTFD | SYS_ADD_KEY | SYS_REQUEST_KEY | SYS_KEYCTL | SYS_KCMP
            | SYS_NAME_TO_HANDLE_AT | SYS_MIGRATE_PAGES | SYS_MOVE_PAGES | SYS_MEMFD_SECRET
            | SYS_FUTEX_WAITV => Err(self.refuse_feature(&call_name(number), ENOSYS)),
            SYS_IO_URING_SETUP => Err(self.refuse_feature("io_uring", ENOSYS)),
            // On this error, Go copies the data itself.
            SYS_SPLICE => Err(EINVAL.into()),

            _ => Err(self.unsupported(call_name(number), ENOSYS)),
        }
    }
}
