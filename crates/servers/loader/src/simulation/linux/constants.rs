//! System call flags and commands, with the names and values from the C headers.

pub(crate) const AF_UNSPEC: u32 = 0;
pub(crate) const AF_UNIX: u32 = 1;
pub(crate) const AF_INET: u32 = 2;
pub(crate) const AF_INET6: u32 = 10;

pub(crate) const ARCH_SET_GS: u32 = 0x1001;
pub(crate) const ARCH_SET_FS: u32 = 0x1002;
pub(crate) const ARCH_GET_FS: u32 = 0x1003;

pub(crate) const AT_PHDR: u32 = 3;
pub(crate) const AT_PHENT: u32 = 4;
pub(crate) const AT_PHNUM: u32 = 5;
pub(crate) const AT_PAGESZ: u32 = 6;
pub(crate) const AT_BASE: u32 = 7;
pub(crate) const AT_ENTRY: u32 = 9;
pub(crate) const AT_UID: u32 = 11;
pub(crate) const AT_EUID: u32 = 12;
pub(crate) const AT_GID: u32 = 13;
pub(crate) const AT_EGID: u32 = 14;
pub(crate) const AT_PLATFORM: u32 = 15;
pub(crate) const AT_HWCAP: u32 = 16;
pub(crate) const AT_CLKTCK: u32 = 17;
pub(crate) const AT_SECURE: u32 = 23;
pub(crate) const AT_RANDOM: u32 = 25;
pub(crate) const AT_EXECFN: u32 = 31;
pub(crate) const AT_SYSINFO_EHDR: u32 = 33;
pub(crate) const AT_MINSIGSTKSZ: u32 = 51;

pub(crate) const AT_FDCWD: i32 = -100;
pub(crate) const AT_SYMLINK_NOFOLLOW: u32 = 0x100;
pub(crate) const AT_REMOVEDIR: u32 = 0x200;
pub(crate) const AT_SYMLINK_FOLLOW: u32 = 0x400;
pub(crate) const AT_NO_AUTOMOUNT: u32 = 0x800;
pub(crate) const AT_EMPTY_PATH: u32 = 0x1000;

pub(crate) const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;

pub(crate) const BPF_LD: u32 = 0;
pub(crate) const BPF_W: u32 = 0;
pub(crate) const BPF_JMP: u32 = 5;
pub(crate) const BPF_RET: u32 = 6;
pub(crate) const BPF_JEQ: u32 = 16;
pub(crate) const BPF_ABS: u32 = 32;
pub(crate) const BPF_JGE: u32 = 48;

pub(crate) const CLD_EXITED: u32 = 1;
pub(crate) const CLD_KILLED: u32 = 2;

pub(crate) const CLOCK_REALTIME: u32 = 0;
pub(crate) const CLOCK_MONOTONIC: u32 = 1;
pub(crate) const CLOCK_REALTIME_COARSE: u32 = 5;
pub(crate) const CLOCK_REALTIME_ALARM: u32 = 8;
pub(crate) const CLOCK_TAI: u32 = 11;

pub(crate) const CLONE_VM: u32 = 0x100;
pub(crate) const CLONE_FILES: u32 = 0x400;
pub(crate) const CLONE_VFORK: u32 = 0x4000;
pub(crate) const CLONE_PARENT: u32 = 0x8000;
pub(crate) const CLONE_THREAD: u32 = 0x1_0000;
pub(crate) const CLONE_SETTLS: u32 = 0x8_0000;
pub(crate) const CLONE_PARENT_SETTID: u32 = 0x10_0000;
pub(crate) const CLONE_CHILD_CLEARTID: u32 = 0x20_0000;
pub(crate) const CLONE_CHILD_SETTID: u32 = 0x100_0000;

pub(crate) const CLOSE_RANGE_CLOEXEC: u32 = 4;

pub(crate) const DT_HASH: u32 = 4;
pub(crate) const DT_STRTAB: u32 = 5;
pub(crate) const DT_SYMTAB: u32 = 6;
pub(crate) const DT_SONAME: u32 = 14;
pub(crate) const VER_FLG_BASE: u16 = 1;
pub(crate) const DT_VERDEF: u32 = 0x6fff_fffc;

pub(crate) const EFD_SEMAPHORE: u32 = 1;

pub(crate) const EM_X86_64: u32 = 62;

pub(crate) const EPOLLIN: u32 = 1;
pub(crate) const EPOLLPRI: u32 = 2;
pub(crate) const EPOLLOUT: u32 = 4;
pub(crate) const EPOLLERR: u32 = 8;
pub(crate) const EPOLLHUP: u32 = 16;
pub(crate) const EPOLLRDNORM: u32 = 64;
pub(crate) const EPOLLWRNORM: u32 = 0x100;
pub(crate) const EPOLLRDHUP: u32 = 0x2000;
pub(crate) const EPOLLONESHOT: u32 = 0x4000_0000;
pub(crate) const EPOLLET: u32 = 0x8000_0000;

pub(crate) const EPOLL_CTL_ADD: u32 = 1;
pub(crate) const EPOLL_CTL_DEL: u32 = 2;
pub(crate) const EPOLL_CTL_MOD: u32 = 3;

pub(crate) const ET_EXEC: u32 = 2;
pub(crate) const ET_DYN: u32 = 3;

pub(crate) const F_DUPFD: u32 = 0;
pub(crate) const F_RDLCK: u32 = 0;
pub(crate) const F_GETFD: u32 = 1;
pub(crate) const F_WRLCK: u32 = 1;
pub(crate) const F_SETFD: u32 = 2;
pub(crate) const F_UNLCK: u32 = 2;
pub(crate) const F_GETFL: u32 = 3;
pub(crate) const F_SETFL: u32 = 4;
pub(crate) const F_GETLK: u32 = 5;
pub(crate) const F_SETLK: u32 = 6;
pub(crate) const F_SETLKW: u32 = 7;
pub(crate) const F_SETOWN: u32 = 8;
pub(crate) const F_SETSIG: u32 = 10;
pub(crate) const F_SETOWN_EX: u32 = 15;
pub(crate) const F_OFD_GETLK: u32 = 36;
pub(crate) const F_OFD_SETLK: u32 = 37;
pub(crate) const F_OFD_SETLKW: u32 = 38;
pub(crate) const F_SETLEASE: u32 = 0x400;
pub(crate) const F_NOTIFY: u32 = 0x402;
pub(crate) const F_DUPFD_CLOEXEC: u32 = 0x406;
pub(crate) const F_SETPIPE_SZ: u32 = 0x407;
pub(crate) const F_GETPIPE_SZ: u32 = 0x408;

pub(crate) const FALLOC_FL_KEEP_SIZE: u32 = 1;
pub(crate) const FALLOC_FL_PUNCH_HOLE: u32 = 2;

pub(crate) const FD_CLOEXEC: u32 = 1;

pub(crate) const TCGETS: u32 = 0x5401;
pub(crate) const TCGETS2: u32 = 0x802c_542a;
pub(crate) const FIONREAD: u32 = 0x541b;
pub(crate) const FIONBIO: u32 = 0x5421;
pub(crate) const FIONCLEX: u32 = 0x5450;
pub(crate) const FIOCLEX: u32 = 0x5451;
pub(crate) const FIOASYNC: u32 = 0x5452;

pub(crate) const FUTEX_WAIT: u32 = 0;
pub(crate) const FUTEX_WAKE: u32 = 1;
pub(crate) const FUTEX_REQUEUE: u32 = 3;
pub(crate) const FUTEX_CMP_REQUEUE: u32 = 4;
pub(crate) const FUTEX_WAIT_BITSET: u32 = 9;
pub(crate) const FUTEX_WAKE_BITSET: u32 = 10;
pub(crate) const FUTEX_OWNER_DIED: u32 = 1 << 30;
pub(crate) const FUTEX_WAITERS: u32 = 1 << 31;
pub(crate) const FUTEX_PRIVATE_FLAG: u32 = 0x80;
pub(crate) const FUTEX_CLOCK_REALTIME: u32 = 0x100;

pub(crate) const IPPROTO_TCP: u32 = 6;
pub(crate) const IPPROTO_UDP: u32 = 17;
pub(crate) const IPPROTO_IPV6: u32 = 41;

pub(crate) const IPV6_V6ONLY: u32 = 26;

pub(crate) const ITIMER_REAL: u32 = 0;
pub(crate) const ITIMER_PROF: u32 = 2;

pub(crate) const LOCK_SH: u32 = 1;
pub(crate) const LOCK_EX: u32 = 2;
pub(crate) const LOCK_NB: u32 = 4;
pub(crate) const LOCK_UN: u32 = 8;

pub(crate) const MADV_DONTNEED: u32 = 4;
pub(crate) const MADV_FREE: u32 = 8;
pub(crate) const MADV_HUGEPAGE: u32 = 14;
pub(crate) const MADV_NOHUGEPAGE: u32 = 15;
pub(crate) const MADV_REMOVE: u32 = 9;
pub(crate) const MADV_WIPEONFORK: u32 = 18;
pub(crate) const MADV_PAGEOUT: u32 = 21;

pub(crate) const MAP_SHARED: u32 = 1;
pub(crate) const MAP_SYNC: u32 = 0x8_0000;
pub(crate) const MAP_PRIVATE: u32 = 2;
pub(crate) const MAP_TYPE: u32 = 15;
pub(crate) const MAP_FIXED: u32 = 16;
pub(crate) const MAP_ANONYMOUS: u32 = 32;
pub(crate) const MAP_32BIT: u32 = 64;
pub(crate) const MAP_GROWSDOWN: u32 = 0x100;
pub(crate) const MAP_DENYWRITE: u32 = 0x800;
pub(crate) const MAP_NORESERVE: u32 = 0x4000;
pub(crate) const MAP_STACK: u32 = 0x20000;
pub(crate) const MAP_HUGETLB: u32 = 0x4_0000;
pub(crate) const MAP_FIXED_NOREPLACE: u32 = 0x10_0000;

pub(crate) const MREMAP_MAYMOVE: u32 = 1;
pub(crate) const MREMAP_FIXED: u32 = 2;

pub(crate) const MS_ASYNC: u32 = 1;
pub(crate) const MS_INVALIDATE: u32 = 2;
pub(crate) const MS_SYNC: u32 = 4;

pub(crate) const MSG_OOB: u32 = 1;
pub(crate) const MSG_PEEK: u32 = 2;
pub(crate) const MSG_CTRUNC: u32 = 8;
pub(crate) const MSG_TRUNC: u32 = 32;
pub(crate) const MSG_DONTWAIT: u32 = 64;
pub(crate) const MSG_WAITALL: u32 = 0x100;
pub(crate) const MSG_ERRQUEUE: u32 = 0x2000;
pub(crate) const MSG_NOSIGNAL: u32 = 0x4000;
pub(crate) const MSG_CMSG_CLOEXEC: u32 = 0x4000_0000;
pub(crate) const SCM_RIGHTS: u32 = 1;
pub(crate) const SCM_CREDENTIALS: u32 = 2;

pub(crate) const X_OK: u32 = 1;
pub(crate) const W_OK: u32 = 2;
pub(crate) const R_OK: u32 = 4;

pub(crate) const O_RDONLY: u32 = 0;
pub(crate) const O_WRONLY: u32 = 1;
pub(crate) const O_RDWR: u32 = 2;
pub(crate) const O_ACCMODE: u32 = 3;
pub(crate) const O_CREAT: u32 = 0o100;
pub(crate) const O_EXCL: u32 = 0o200;
pub(crate) const O_NOCTTY: u32 = 0o400;
pub(crate) const O_TRUNC: u32 = 0o1000;
pub(crate) const O_APPEND: u32 = 0o2000;
pub(crate) const O_NONBLOCK: u32 = 0o4000;
pub(crate) const O_DSYNC: u32 = 0o10000;
pub(crate) const O_ASYNC: u32 = 0x2000;
pub(crate) const O_DIRECT: u32 = 0o40000;
pub(crate) const O_DIRECTORY: u32 = 0o200000;
pub(crate) const O_NOFOLLOW: u32 = 0o400000;
pub(crate) const O_NOATIME: u32 = 0o1000000;
pub(crate) const O_CLOEXEC: u32 = 0o2000000;
pub(crate) const O_PATH: u32 = 0o10000000;
pub(crate) const O_TMPFILE: u32 = 0o20200000;

pub(crate) const P_ALL: u32 = 0;
pub(crate) const P_PID: u32 = 1;
pub(crate) const P_PGID: u32 = 2;

pub(crate) const PF_X: u32 = 1;
pub(crate) const PF_W: u32 = 2;
pub(crate) const PF_R: u32 = 4;

pub(crate) const POLLNVAL: u32 = 32;

pub(crate) const PR_SET_PDEATHSIG: u32 = 1;
pub(crate) const PR_TSC_SIGSEGV: u32 = 2;
pub(crate) const PR_GET_DUMPABLE: u32 = 3;
pub(crate) const PR_SET_DUMPABLE: u32 = 4;
pub(crate) const PR_SET_KEEPCAPS: u32 = 8;
pub(crate) const PR_SET_NAME: u32 = 15;
pub(crate) const PR_GET_NAME: u32 = 16;
pub(crate) const PR_SET_TSC: u32 = 26;
pub(crate) const PR_SET_TIMERSLACK: u32 = 29;
pub(crate) const PR_SET_NO_NEW_PRIVS: u32 = 38;
pub(crate) const PR_SET_THP_DISABLE: u32 = 41;
pub(crate) const PR_GET_THP_DISABLE: u32 = 42;
pub(crate) const PR_SET_MEMORY_MERGE: u32 = 67;

pub(crate) const PROT_NONE: u32 = 0;
pub(crate) const PROT_READ: u32 = 1;
pub(crate) const PROT_WRITE: u32 = 2;
pub(crate) const PROT_EXEC: u32 = 4;

pub(crate) const PT_LOAD: u32 = 1;
pub(crate) const PT_DYNAMIC: u32 = 2;
pub(crate) const PT_INTERP: u32 = 3;
pub(crate) const PT_PHDR: u32 = 6;

pub(crate) const RENAME_NOREPLACE: u32 = 1;
pub(crate) const RENAME_EXCHANGE: u32 = 2;

pub(crate) const RLIMIT_DATA: u32 = 2;
pub(crate) const RLIMIT_STACK: u32 = 3;
pub(crate) const RLIMIT_CORE: u32 = 4;
pub(crate) const RLIMIT_NOFILE: u32 = 7;

pub(crate) const S_IFIFO: u32 = 0o10000;
pub(crate) const S_IFCHR: u32 = 0o20000;
pub(crate) const S_IFDIR: u32 = 0o40000;
pub(crate) const S_IFREG: u32 = 0o100000;
pub(crate) const S_IFLNK: u32 = 0o120000;
pub(crate) const S_IFSOCK: u32 = 0o140000;
pub(crate) const S_IFMT: u32 = 0o170000;

pub(crate) const SA_NOCLDWAIT: u32 = 2;
pub(crate) const SA_SIGINFO: u32 = 4;
pub(crate) const SA_RESTORER: u32 = 0x400_0000;
pub(crate) const SA_ONSTACK: u32 = 0x800_0000;
pub(crate) const SA_RESTART: u32 = 0x1000_0000;
pub(crate) const SA_NODEFER: u32 = 0x4000_0000;
pub(crate) const SA_RESETHAND: u32 = 0x8000_0000;

pub(crate) const SECCOMP_SET_MODE_FILTER: u32 = 1;
pub(crate) const SECCOMP_FILTER_FLAG_SPEC_ALLOW: u32 = 4;
pub(crate) const SECCOMP_RET_TRAP: u32 = 0x3_0000;
pub(crate) const SECCOMP_RET_ERRNO: u32 = 0x5_0000;
pub(crate) const SECCOMP_RET_ALLOW: u32 = 0x7fff_0000;

pub(crate) const SEEK_SET: u32 = 0;
pub(crate) const SEEK_CUR: u32 = 1;
pub(crate) const SEEK_END: u32 = 2;
pub(crate) const SEEK_DATA: u32 = 3;
pub(crate) const SEEK_HOLE: u32 = 4;

pub(crate) const SHT_DYNSYM: u32 = 11;

pub(crate) const SHUT_RD: u32 = 0;
pub(crate) const SHUT_WR: u32 = 1;
pub(crate) const SHUT_RDWR: u32 = 2;

pub(crate) const SI_TKILL: u32 = 0xffff_fffa;
pub(crate) const SI_USER: u32 = 0;
pub(crate) const SI_KERNEL: u32 = 0x80;

pub(crate) const SIGQUIT: u32 = 3;
pub(crate) const SIGILL: u32 = 4;
pub(crate) const SIGTRAP: u32 = 5;
pub(crate) const SIGABRT: u32 = 6;
pub(crate) const SIGBUS: u32 = 7;
pub(crate) const SIGFPE: u32 = 8;
pub(crate) const SIGKILL: u32 = 9;
pub(crate) const SIGSEGV: u32 = 11;
pub(crate) const SIGPIPE: u32 = 13;
pub(crate) const SIGALRM: u32 = 14;
pub(crate) const SIGTERM: u32 = 15;
pub(crate) const SIGCHLD: u32 = 17;
pub(crate) const SIGCONT: u32 = 18;
pub(crate) const SIGSTOP: u32 = 19;
pub(crate) const SIGTSTP: u32 = 20;
pub(crate) const SIGTTIN: u32 = 21;
pub(crate) const SIGTTOU: u32 = 22;
pub(crate) const SIGURG: u32 = 23;
pub(crate) const SIGPROF: u32 = 27;
pub(crate) const SIGWINCH: u32 = 28;
pub(crate) const SIGIO: u32 = 29;
pub(crate) const SIGSYS: u32 = 31;

pub(crate) const SIG_DFL: u64 = 0;
pub(crate) const SIG_IGN: u64 = 1;
pub(crate) const SIG_BLOCK: u32 = 0;
pub(crate) const SIG_UNBLOCK: u32 = 1;
pub(crate) const SIG_SETMASK: u32 = 2;

pub(crate) const SO_REUSEADDR: u32 = 2;
pub(crate) const SO_TYPE: u32 = 3;
pub(crate) const SO_ERROR: u32 = 4;
pub(crate) const SO_BROADCAST: u32 = 6;
pub(crate) const SO_SNDBUF: u32 = 7;
pub(crate) const SO_RCVBUF: u32 = 8;
pub(crate) const SO_KEEPALIVE: u32 = 9;
pub(crate) const SO_LINGER: u32 = 13;
pub(crate) const SO_REUSEPORT: u32 = 15;
pub(crate) const SO_PASSCRED: u32 = 16;
pub(crate) const SO_PEERCRED: u32 = 17;
pub(crate) const SO_RCVTIMEO: u32 = 20;
pub(crate) const SO_SNDTIMEO: u32 = 21;
pub(crate) const SO_ACCEPTCONN: u32 = 30;
pub(crate) const SO_SNDBUFFORCE: u32 = 32;
pub(crate) const SO_RCVBUFFORCE: u32 = 33;
pub(crate) const SO_PROTOCOL: u32 = 38;
pub(crate) const SO_DOMAIN: u32 = 39;

pub(crate) const SOCK_STREAM: u32 = 1;
pub(crate) const SOCK_DGRAM: u32 = 2;
pub(crate) const SOCK_RAW: u32 = 3;
pub(crate) const SOCK_SEQPACKET: u32 = 5;

pub(crate) const SOL_SOCKET: u32 = 1;

pub(crate) const SS_ONSTACK: u32 = 1;
pub(crate) const SS_DISABLE: u32 = 2;

pub(crate) const TCP_NODELAY: u32 = 1;
pub(crate) const TCP_KEEPIDLE: u32 = 4;
pub(crate) const TCP_KEEPINTVL: u32 = 5;
pub(crate) const TCP_KEEPCNT: u32 = 6;
pub(crate) const TCP_SYNCNT: u32 = 7;
pub(crate) const TCP_USER_TIMEOUT: u32 = 18;

pub(crate) const TCP_ESTABLISHED: u32 = 1;
pub(crate) const TCP_SYN_SENT: u32 = 2;
pub(crate) const TCP_FIN_WAIT2: u32 = 5;
pub(crate) const TCP_CLOSE: u32 = 7;
pub(crate) const TCP_CLOSE_WAIT: u32 = 8;
pub(crate) const TCP_LISTEN: u32 = 10;

pub(crate) const TIMER_ABSTIME: u32 = 1;

pub(crate) const TRAP_TRACE: u32 = 2;

pub(crate) const UTIME_OMIT: u32 = 0x3fff_fffe;
pub(crate) const UTIME_NOW: u32 = 0x3fff_ffff;

pub(crate) const WNOHANG: u32 = 1;
pub(crate) const WNOWAIT: u32 = 0x100_0000;
