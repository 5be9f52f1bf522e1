//! System call numbers and names.

use alloc::format;
use alloc::string::String;

pub(crate) const SYS_READ: u64 = 0;
pub(crate) const SYS_WRITE: u64 = 1;
pub(crate) const SYS_OPEN: u64 = 2;
pub(crate) const SYS_CLOSE: u64 = 3;
pub(crate) const SYS_STAT: u64 = 4;
pub(crate) const SYS_FSTAT: u64 = 5;
pub(crate) const SYS_LSTAT: u64 = 6;
pub(crate) const SYS_POLL: u64 = 7;
pub(crate) const SYS_LSEEK: u64 = 8;
pub(crate) const SYS_MMAP: u64 = 9;
pub(crate) const SYS_MPROTECT: u64 = 10;
pub(crate) const SYS_MUNMAP: u64 = 11;
pub(crate) const SYS_BRK: u64 = 12;
pub(crate) const SYS_RT_SIGACTION: u64 = 13;
pub(crate) const SYS_RT_SIGPROCMASK: u64 = 14;
pub(crate) const SYS_RT_SIGRETURN: u64 = 15;
pub(crate) const SYS_IOCTL: u64 = 16;
pub(crate) const SYS_PREAD64: u64 = 17;
pub(crate) const SYS_PWRITE64: u64 = 18;
pub(crate) const SYS_READV: u64 = 19;
pub(crate) const SYS_WRITEV: u64 = 20;
pub(crate) const SYS_ACCESS: u64 = 21;
pub(crate) const SYS_PIPE: u64 = 22;
pub(crate) const SYS_SELECT: u64 = 23;
pub(crate) const SYS_SCHED_YIELD: u64 = 24;
pub(crate) const SYS_MREMAP: u64 = 25;
pub(crate) const SYS_MSYNC: u64 = 26;
pub(crate) const SYS_MINCORE: u64 = 27;
pub(crate) const SYS_MADVISE: u64 = 28;
pub(crate) const SYS_SHMGET: u64 = 29;
pub(crate) const SYS_SHMAT: u64 = 30;
pub(crate) const SYS_SHMCTL: u64 = 31;
pub(crate) const SYS_DUP: u64 = 32;
pub(crate) const SYS_DUP2: u64 = 33;
pub(crate) const SYS_PAUSE: u64 = 34;
pub(crate) const SYS_NANOSLEEP: u64 = 35;
pub(crate) const SYS_GETITIMER: u64 = 36;
pub(crate) const SYS_ALARM: u64 = 37;
pub(crate) const SYS_SETITIMER: u64 = 38;
pub(crate) const SYS_GETPID: u64 = 39;
pub(crate) const SYS_SENDFILE: u64 = 40;
pub(crate) const SYS_SOCKET: u64 = 41;
pub(crate) const SYS_CONNECT: u64 = 42;
pub(crate) const SYS_ACCEPT: u64 = 43;
pub(crate) const SYS_SENDTO: u64 = 44;
pub(crate) const SYS_RECVFROM: u64 = 45;
pub(crate) const SYS_SENDMSG: u64 = 46;
pub(crate) const SYS_RECVMSG: u64 = 47;
pub(crate) const SYS_SHUTDOWN: u64 = 48;
pub(crate) const SYS_BIND: u64 = 49;
pub(crate) const SYS_LISTEN: u64 = 50;
pub(crate) const SYS_GETSOCKNAME: u64 = 51;
pub(crate) const SYS_GETPEERNAME: u64 = 52;
pub(crate) const SYS_SOCKETPAIR: u64 = 53;
pub(crate) const SYS_SETSOCKOPT: u64 = 54;
pub(crate) const SYS_GETSOCKOPT: u64 = 55;
pub(crate) const SYS_CLONE: u64 = 56;
pub(crate) const SYS_FORK: u64 = 57;
pub(crate) const SYS_VFORK: u64 = 58;
pub(crate) const SYS_EXECVE: u64 = 59;
pub(crate) const SYS_EXIT: u64 = 60;
pub(crate) const SYS_WAIT4: u64 = 61;
pub(crate) const SYS_KILL: u64 = 62;
pub(crate) const SYS_UNAME: u64 = 63;
pub(crate) const SYS_SEMGET: u64 = 64;
pub(crate) const SYS_SEMOP: u64 = 65;
pub(crate) const SYS_SEMCTL: u64 = 66;
pub(crate) const SYS_SHMDT: u64 = 67;
pub(crate) const SYS_FCNTL: u64 = 72;
pub(crate) const SYS_FLOCK: u64 = 73;
pub(crate) const SYS_FSYNC: u64 = 74;
pub(crate) const SYS_FDATASYNC: u64 = 75;
pub(crate) const SYS_TRUNCATE: u64 = 76;
pub(crate) const SYS_FTRUNCATE: u64 = 77;
pub(crate) const SYS_GETCWD: u64 = 79;
pub(crate) const SYS_CHDIR: u64 = 80;
pub(crate) const SYS_FCHDIR: u64 = 81;
pub(crate) const SYS_RENAME: u64 = 82;
pub(crate) const SYS_MKDIR: u64 = 83;
pub(crate) const SYS_RMDIR: u64 = 84;
pub(crate) const SYS_CREAT: u64 = 85;
pub(crate) const SYS_LINK: u64 = 86;
pub(crate) const SYS_UNLINK: u64 = 87;
pub(crate) const SYS_SYMLINK: u64 = 88;
pub(crate) const SYS_READLINK: u64 = 89;
pub(crate) const SYS_CHMOD: u64 = 90;
pub(crate) const SYS_FCHMOD: u64 = 91;
pub(crate) const SYS_CHOWN: u64 = 92;
pub(crate) const SYS_FCHOWN: u64 = 93;
pub(crate) const SYS_LCHOWN: u64 = 94;
pub(crate) const SYS_UMASK: u64 = 95;
pub(crate) const SYS_GETTIMEOFDAY: u64 = 96;
pub(crate) const SYS_GETRLIMIT: u64 = 97;
pub(crate) const SYS_GETRUSAGE: u64 = 98;
pub(crate) const SYS_SYSINFO: u64 = 99;
pub(crate) const SYS_TIMES: u64 = 100;
pub(crate) const SYS_GETUID: u64 = 102;
pub(crate) const SYS_GETGID: u64 = 104;
pub(crate) const SYS_SETUID: u64 = 105;
pub(crate) const SYS_SETGID: u64 = 106;
pub(crate) const SYS_GETEUID: u64 = 107;
pub(crate) const SYS_GETEGID: u64 = 108;
pub(crate) const SYS_SETPGID: u64 = 109;
pub(crate) const SYS_GETPPID: u64 = 110;
pub(crate) const SYS_GETPGRP: u64 = 111;
pub(crate) const SYS_SETSID: u64 = 112;
pub(crate) const SYS_SETREUID: u64 = 113;
pub(crate) const SYS_SETREGID: u64 = 114;
pub(crate) const SYS_GETGROUPS: u64 = 115;
pub(crate) const SYS_SETGROUPS: u64 = 116;
pub(crate) const SYS_SETRESUID: u64 = 117;
pub(crate) const SYS_GETRESUID: u64 = 118;
pub(crate) const SYS_SETRESGID: u64 = 119;
pub(crate) const SYS_GETRESGID: u64 = 120;
pub(crate) const SYS_GETPGID: u64 = 121;
pub(crate) const SYS_GETSID: u64 = 124;
pub(crate) const SYS_CAPGET: u64 = 125;
pub(crate) const SYS_CAPSET: u64 = 126;
pub(crate) const SYS_RT_SIGPENDING: u64 = 127;
pub(crate) const SYS_RT_SIGTIMEDWAIT: u64 = 128;
pub(crate) const SYS_RT_SIGSUSPEND: u64 = 130;
pub(crate) const SYS_SIGALTSTACK: u64 = 131;
pub(crate) const SYS_MKNOD: u64 = 133;
pub(crate) const SYS_STATFS: u64 = 137;
pub(crate) const SYS_FSTATFS: u64 = 138;
pub(crate) const SYS_GETPRIORITY: u64 = 140;
pub(crate) const SYS_SETPRIORITY: u64 = 141;
pub(crate) const SYS_SCHED_SETPARAM: u64 = 142;
pub(crate) const SYS_SCHED_GETPARAM: u64 = 143;
pub(crate) const SYS_SCHED_SETSCHEDULER: u64 = 144;
pub(crate) const SYS_SCHED_GETSCHEDULER: u64 = 145;
pub(crate) const SYS_SCHED_GET_PRIORITY_MAX: u64 = 146;
pub(crate) const SYS_SCHED_GET_PRIORITY_MIN: u64 = 147;
pub(crate) const SYS_MLOCK: u64 = 149;
pub(crate) const SYS_MUNLOCK: u64 = 150;
pub(crate) const SYS_MLOCKALL: u64 = 151;
pub(crate) const SYS_MUNLOCKALL: u64 = 152;
pub(crate) const SYS_PRCTL: u64 = 157;
pub(crate) const SYS_ARCH_PRCTL: u64 = 158;
pub(crate) const SYS_SETRLIMIT: u64 = 160;
pub(crate) const SYS_SYNC: u64 = 162;
pub(crate) const SYS_GETTID: u64 = 186;
pub(crate) const SYS_READAHEAD: u64 = 187;
pub(crate) const SYS_SETXATTR: u64 = 188;
pub(crate) const SYS_FREMOVEXATTR: u64 = 199;
pub(crate) const SYS_TKILL: u64 = 200;
pub(crate) const SYS_TIME: u64 = 201;
pub(crate) const SYS_FUTEX: u64 = 202;
pub(crate) const SYS_SCHED_SETAFFINITY: u64 = 203;
pub(crate) const SYS_SCHED_GETAFFINITY: u64 = 204;
pub(crate) const SYS_IO_SETUP: u64 = 206;
pub(crate) const SYS_IO_DESTROY: u64 = 207;
pub(crate) const SYS_IO_GETEVENTS: u64 = 208;
pub(crate) const SYS_IO_SUBMIT: u64 = 209;
pub(crate) const SYS_IO_CANCEL: u64 = 210;
pub(crate) const SYS_EPOLL_CREATE: u64 = 213;
pub(crate) const SYS_GETDENTS64: u64 = 217;
pub(crate) const SYS_SET_TID_ADDRESS: u64 = 218;
pub(crate) const SYS_SEMTIMEDOP: u64 = 220;
pub(crate) const SYS_FADVISE64: u64 = 221;
pub(crate) const SYS_CLOCK_GETTIME: u64 = 228;
pub(crate) const SYS_CLOCK_GETRES: u64 = 229;
pub(crate) const SYS_CLOCK_NANOSLEEP: u64 = 230;
pub(crate) const SYS_EXIT_GROUP: u64 = 231;
pub(crate) const SYS_EPOLL_WAIT: u64 = 232;
pub(crate) const SYS_EPOLL_CTL: u64 = 233;
pub(crate) const SYS_TGKILL: u64 = 234;
pub(crate) const SYS_UTIMES: u64 = 235;
pub(crate) const SYS_MBIND: u64 = 237;
pub(crate) const SYS_SET_MEMPOLICY: u64 = 238;
pub(crate) const SYS_GET_MEMPOLICY: u64 = 239;
pub(crate) const SYS_WAITID: u64 = 247;
pub(crate) const SYS_ADD_KEY: u64 = 248;
pub(crate) const SYS_REQUEST_KEY: u64 = 249;
pub(crate) const SYS_KEYCTL: u64 = 250;
pub(crate) const SYS_IOPRIO_SET: u64 = 251;
pub(crate) const SYS_IOPRIO_GET: u64 = 252;
pub(crate) const SYS_MIGRATE_PAGES: u64 = 256;
pub(crate) const SYS_OPENAT: u64 = 257;
pub(crate) const SYS_MKDIRAT: u64 = 258;
pub(crate) const SYS_MKNODAT: u64 = 259;
pub(crate) const SYS_FCHOWNAT: u64 = 260;
pub(crate) const SYS_FUTIMESAT: u64 = 261;
pub(crate) const SYS_NEWFSTATAT: u64 = 262;
pub(crate) const SYS_UNLINKAT: u64 = 263;
pub(crate) const SYS_RENAMEAT: u64 = 264;
pub(crate) const SYS_LINKAT: u64 = 265;
pub(crate) const SYS_SYMLINKAT: u64 = 266;
pub(crate) const SYS_READLINKAT: u64 = 267;
pub(crate) const SYS_FCHMODAT: u64 = 268;
pub(crate) const SYS_FACCESSAT: u64 = 269;
pub(crate) const SYS_PSELECT6: u64 = 270;
pub(crate) const SYS_PPOLL: u64 = 271;
pub(crate) const SYS_SET_ROBUST_LIST: u64 = 273;
pub(crate) const SYS_GET_ROBUST_LIST: u64 = 274;
pub(crate) const SYS_SPLICE: u64 = 275;
pub(crate) const SYS_SYNC_FILE_RANGE: u64 = 277;
pub(crate) const SYS_MOVE_PAGES: u64 = 279;
pub(crate) const SYS_UTIMENSAT: u64 = 280;
pub(crate) const SYS_EPOLL_PWAIT: u64 = 281;
pub(crate) const SYS_TIMERFD_CREATE: u64 = 283;
pub(crate) const SYS_EVENTFD: u64 = 284;
pub(crate) const SYS_FALLOCATE: u64 = 285;
pub(crate) const SYS_TIMERFD_SETTIME: u64 = 286;
pub(crate) const SYS_TIMERFD_GETTIME: u64 = 287;
pub(crate) const SYS_ACCEPT4: u64 = 288;
pub(crate) const SYS_SIGNALFD4: u64 = 289;
pub(crate) const SYS_EVENTFD2: u64 = 290;
pub(crate) const SYS_EPOLL_CREATE1: u64 = 291;
pub(crate) const SYS_DUP3: u64 = 292;
pub(crate) const SYS_PIPE2: u64 = 293;
pub(crate) const SYS_PREADV: u64 = 295;
pub(crate) const SYS_PWRITEV: u64 = 296;
pub(crate) const SYS_PERF_EVENT_OPEN: u64 = 298;
pub(crate) const SYS_RECVMMSG: u64 = 299;
pub(crate) const SYS_PRLIMIT64: u64 = 302;
pub(crate) const SYS_NAME_TO_HANDLE_AT: u64 = 303;
pub(crate) const SYS_SYNCFS: u64 = 306;
pub(crate) const SYS_SENDMMSG: u64 = 307;
pub(crate) const SYS_GETCPU: u64 = 309;
pub(crate) const SYS_KCMP: u64 = 312;
pub(crate) const SYS_RENAMEAT2: u64 = 316;
pub(crate) const SYS_SECCOMP: u64 = 317;
pub(crate) const SYS_GETRANDOM: u64 = 318;
pub(crate) const SYS_MEMFD_CREATE: u64 = 319;
pub(crate) const SYS_BPF: u64 = 321;
pub(crate) const SYS_USERFAULTFD: u64 = 323;
pub(crate) const SYS_MEMBARRIER: u64 = 324;
pub(crate) const SYS_MLOCK2: u64 = 325;
pub(crate) const SYS_COPY_FILE_RANGE: u64 = 326;
pub(crate) const SYS_PREADV2: u64 = 327;
pub(crate) const SYS_PWRITEV2: u64 = 328;
pub(crate) const SYS_PKEY_ALLOC: u64 = 330;
pub(crate) const SYS_STATX: u64 = 332;
pub(crate) const SYS_IO_PGETEVENTS: u64 = 333;
pub(crate) const SYS_RSEQ: u64 = 334;
pub(crate) const SYS_IO_URING_SETUP: u64 = 425;
pub(crate) const SYS_PIDFD_OPEN: u64 = 434;
pub(crate) const SYS_CLONE3: u64 = 435;
pub(crate) const SYS_CLOSE_RANGE: u64 = 436;
pub(crate) const SYS_OPENAT2: u64 = 437;
pub(crate) const SYS_FACCESSAT2: u64 = 439;
pub(crate) const SYS_EPOLL_PWAIT2: u64 = 441;
pub(crate) const SYS_LANDLOCK_CREATE_RULESET: u64 = 444;
pub(crate) const SYS_MEMFD_SECRET: u64 = 447;
pub(crate) const SYS_FUTEX_WAITV: u64 = 449;
pub(crate) const SYS_CACHESTAT: u64 = 451;
pub(crate) const SYS_FCHMODAT2: u64 = 452;
pub(crate) const SYS_MAP_SHADOW_STACK: u64 = 453;
pub(crate) const SYS_MSEAL: u64 = 462;

/// System call names, starting at number 0.
const OLD_NAMES: &str = "\
    read write open close stat fstat lstat poll lseek mmap mprotect munmap brk rt_sigaction \
    rt_sigprocmask rt_sigreturn ioctl pread64 pwrite64 readv writev access pipe select \
    sched_yield mremap msync mincore madvise shmget shmat shmctl dup dup2 pause nanosleep \
    getitimer alarm setitimer getpid sendfile socket connect accept sendto recvfrom sendmsg \
    recvmsg shutdown bind listen getsockname getpeername socketpair setsockopt getsockopt clone \
    fork vfork execve exit wait4 kill uname semget semop semctl shmdt msgget msgsnd msgrcv msgctl \
    fcntl flock fsync fdatasync truncate ftruncate getdents getcwd chdir fchdir rename mkdir \
    rmdir creat link unlink symlink readlink chmod fchmod chown fchown lchown umask gettimeofday \
    getrlimit getrusage sysinfo times ptrace getuid syslog getgid setuid setgid geteuid getegid \
    setpgid getppid getpgrp setsid setreuid setregid getgroups setgroups setresuid getresuid \
    setresgid getresgid getpgid setfsuid setfsgid getsid capget capset rt_sigpending \
    rt_sigtimedwait rt_sigqueueinfo rt_sigsuspend sigaltstack utime mknod uselib personality \
    ustat statfs fstatfs sysfs getpriority setpriority sched_setparam sched_getparam \
    sched_setscheduler sched_getscheduler sched_get_priority_max sched_get_priority_min \
    sched_rr_get_interval mlock munlock mlockall munlockall vhangup modify_ldt pivot_root _sysctl \
    prctl arch_prctl adjtimex setrlimit chroot sync acct settimeofday mount umount2 swapon \
    swapoff reboot sethostname setdomainname iopl ioperm create_module init_module delete_module \
    get_kernel_syms query_module quotactl nfsservctl getpmsg putpmsg afs_syscall tuxcall security \
    gettid readahead setxattr lsetxattr fsetxattr getxattr lgetxattr fgetxattr listxattr \
    llistxattr flistxattr removexattr lremovexattr fremovexattr tkill time futex \
    sched_setaffinity sched_getaffinity set_thread_area io_setup io_destroy io_getevents \
    io_submit io_cancel get_thread_area lookup_dcookie epoll_create epoll_ctl_old epoll_wait_old \
    remap_file_pages getdents64 set_tid_address restart_syscall semtimedop fadvise64 timer_create \
    timer_settime timer_gettime timer_getoverrun timer_delete clock_settime clock_gettime \
    clock_getres clock_nanosleep exit_group epoll_wait epoll_ctl tgkill utimes vserver mbind \
    set_mempolicy get_mempolicy mq_open mq_unlink mq_timedsend mq_timedreceive mq_notify \
    mq_getsetattr kexec_load waitid add_key request_key keyctl ioprio_set ioprio_get inotify_init \
    inotify_add_watch inotify_rm_watch migrate_pages openat mkdirat mknodat fchownat futimesat \
    newfstatat unlinkat renameat linkat symlinkat readlinkat fchmodat faccessat pselect6 ppoll \
    unshare set_robust_list get_robust_list splice tee sync_file_range vmsplice move_pages \
    utimensat epoll_pwait signalfd timerfd_create eventfd fallocate timerfd_settime \
    timerfd_gettime accept4 signalfd4 eventfd2 epoll_create1 dup3 pipe2 inotify_init1 preadv \
    pwritev rt_tgsigqueueinfo perf_event_open recvmmsg fanotify_init fanotify_mark prlimit64 \
    name_to_handle_at open_by_handle_at clock_adjtime syncfs sendmmsg setns getcpu \
    process_vm_readv process_vm_writev kcmp finit_module sched_setattr sched_getattr renameat2 \
    seccomp getrandom memfd_create kexec_file_load bpf execveat userfaultfd membarrier mlock2 \
    copy_file_range preadv2 pwritev2 pkey_mprotect pkey_alloc pkey_free statx io_pgetevents rseq";

/// System call names, starting at number 424.
const NEW_NAMES: &str = "\
    pidfd_send_signal io_uring_setup io_uring_enter io_uring_register open_tree move_mount fsopen \
    fsconfig fsmount fspick pidfd_open clone3 close_range openat2 pidfd_getfd faccessat2 \
    process_madvise epoll_pwait2 mount_setattr quotactl_fd landlock_create_ruleset \
    landlock_add_rule landlock_restrict_self memfd_secret process_mrelease futex_waitv \
    set_mempolicy_home_node";

/// Returns a system call's name for use in messages.
pub(crate) fn call_name(number: u64) -> String {
    let name = match number.checked_sub(424) {
        Some(index) => NEW_NAMES.split(' ').nth(index as usize),
        None => OLD_NAMES.split(' ').nth(number as usize),
    };
    name.map_or_else(|| format!("system call {number}"), String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_call_numbers_map_to_names() {
        let names = [SYS_READ, SYS_RSEQ, SYS_CLONE3, 400].map(call_name);
        assert_eq!(names, ["read", "rseq", "clone3", "system call 400"]);
    }
}
