/* Decides which function carries out a system call. Most calls come from libc.c, the others from
 * the filter in guard.c. */
#include "shim.h"
#include <sched.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <sys/times.h>
#include <sys/utsname.h>

static void *pointer(long argument) {
    return (void *)argument;
}

static int64_t milliseconds(int count) {
    return count < 0 ? NEVER : now + count * MILLISECOND;
}

static long do_uname(struct utsname *to) {
    memset(to, 0, sizeof *to);
    strcpy(to->sysname, "Linux");
    snprintf(to->nodename, sizeof to->nodename, "node%d", node);
    strcpy(to->release, "6.1.0");
    strcpy(to->version, "#1 SMP");
    strcpy(to->machine, "x86_64");
    return 0;
}

static long do_sysinfo(struct sysinfo *to) {
    *to = (struct sysinfo){
        .uptime = 1000, .totalram = 8L << 30, .freeram = 4L << 30, .procs = 100, .mem_unit = 1};
    return 0;
}

static long do_getaffinity(size_t size, cpu_set_t *to) {
    if (size < 8)
        return -EINVAL;

    memset(to, 0, size);
    CPU_SET_S(0, size, to);
    return 8;
}

static long do_getrusage(struct rusage *to) {
    memset(to, 0, sizeof *to);
    to->ru_maxrss = 16384;
    return 0;
}

/* The server can read its limits. It cannot change those that the library needs. */
static long do_prlimit(int resource, const struct rlimit *wanted, struct rlimit *old) {
    if (wanted && (resource == RLIMIT_CPU || resource == RLIMIT_CORE))
        wanted = 0;
    if (wanted && resource == RLIMIT_NOFILE &&
        (wanted->rlim_cur > MAX_DESCRIPTORS || wanted->rlim_max > MAX_DESCRIPTORS))
        return -EPERM;
    return kernel(SYS_prlimit64, 0, resource, wanted, old);
}

/* Servers turn timers off that they never set. */
static long do_setitimer(const struct itimerval *wanted, struct itimerval *old) {
    if (wanted && (wanted->it_value.tv_sec || wanted->it_value.tv_usec)) {
        report_unsupported("setitimer");
        return -ENOSYS;
    }

    if (old)
        memset(old, 0, sizeof *old);
    return 0;
}

static long do_old_select(const long *args) {
    const struct timeval *timeout = pointer(args[4]);
    int64_t until = timeout ? now + timeout->tv_sec * SECOND + timeout->tv_usec * 1000 : NEVER;
    return do_select(args[0], pointer(args[1]), pointer(args[2]), pointer(args[3]), until);
}

static long do_sendfile(int to, int from, off_t *offset, size_t length) {
    char bytes[16384];
    if (length > sizeof bytes)
        length = sizeof bytes;

    long done =
        offset ? kernel(SYS_pread64, from, bytes, length, *offset) : do_read(from, bytes, length);
    if (done <= 0)
        return done;

    done = do_write(to, bytes, done);
    if (offset && done > 0)
        *offset += done;
    return done;
}

static long do_pwritev(int fd, const struct iovec *parts, int count, off_t at) {
    struct object *object = object_of(fd);
    if (object && object->kind == DISK_FILE)
        return disk_write(object, fd, parts, count, at);
    return object ? -ESPIPE : kernel(SYS_pwritev, fd, parts, count, at, 0L);
}

/* Ignores what would disturb the library: the name of the only kernel thread, and filters of the
 * server's own. */
static long do_prctl(const long *args) {
    if (args[0] == PR_SET_NAME || args[0] == PR_SET_PDEATHSIG)
        return 0;
    if (args[0] == PR_SET_SECCOMP || args[0] == PR_SET_TSC ||
        args[0] == PR_SET_SYSCALL_USER_DISPATCH)
        return -EINVAL;
    return kernel(SYS_prctl, args[0], args[1], args[2], args[3], args[4]);
}

/* Reports a call that nobody expected. */
static long unsupported(long number) {
    static const struct {
        short number;
        const char *name;
    } names[] = {
        {SYS_execve, "execve (starting another program)"},
        {SYS_execveat, "execveat (starting another program)"},
        {SYS_clone, "clone (starting another program)"},
        {SYS_io_uring_setup, "io_uring"},
        {SYS_io_setup, "io_setup (asynchronous files)"},
        {SYS_inotify_init1, "inotify"},
        {SYS_inotify_init, "inotify"},
        {SYS_signalfd4, "signalfd"},
        {SYS_alarm, "alarm"},
        {SYS_timer_create, "timer_create"},
        {SYS_shmget, "shmget (shared memory)"},
        {SYS_ptrace, "ptrace"},
        {SYS_splice, "splice"},
        {SYS_perf_event_open, "perf_event_open"},
        {SYS_userfaultfd, "userfaultfd"},
        {SYS_bpf, "bpf"},
        {SYS_symlink, "symbolic links"},
        {SYS_symlinkat, "symbolic links"},
        {SYS_truncate, "truncate"},
        {SYS_setxattr, "extended attributes"},
        {SYS_lsetxattr, "extended attributes"},
        {SYS_fsetxattr, "extended attributes"},
    };

    char text[32];
    snprintf(text, sizeof text, "system call %ld", number);
    const char *name = text;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (names[i].number == number)
            name = names[i].name;

    report_unsupported(name);
    return -ENOSYS;
}

/* Calls that change nothing outside of the process, and whose results are the same in each run. */
static bool harmless(long number) {
    switch (number) {
    case SYS_pread64:
    case SYS_preadv:
    case SYS_preadv2:
    case SYS_flock:
    case SYS_fadvise64:
    case SYS_readahead:
    case SYS_fstatfs:
    case SYS_umask:
    case SYS_mincore:
    case SYS_mlock:
    case SYS_mlockall:
    case SYS_munlock:
    case SYS_munlockall:
    case SYS_mlock2:
    case SYS_mbind:
    case SYS_set_mempolicy:
    case SYS_get_mempolicy:
    case SYS_brk:
    case SYS_sigaltstack:
    case SYS_arch_prctl:
    case SYS_getuid:
    case SYS_geteuid:
    case SYS_getgid:
    case SYS_getegid:
    case SYS_getgroups:
    case SYS_getresuid:
    case SYS_getresgid:
    case SYS_capget:
    case SYS_getpriority:
    case SYS_sched_getparam:
    case SYS_sched_getscheduler:
    case SYS_sched_get_priority_max:
    case SYS_sched_get_priority_min:
    case SYS_exit_group:
    case SYS_getxattr:
    case SYS_fgetxattr:
    case SYS_membarrier:
    case SYS_landlock_create_ruleset:
    case SYS_landlock_add_rule:
    case SYS_landlock_restrict_self:
        return true;
    default:
        return false;
    }
}

static long machine_call(long number, const long *args) {
    switch (number) {
    case SYS_setuid:
    case SYS_setgid:
    case SYS_setgroups:
    case SYS_setresuid:
    case SYS_setresgid:
    case SYS_setreuid:
    case SYS_setregid:
    case SYS_capset:
        return 0; /* Copies of the process need the rights to connect to the controller. */
    case SYS_setpriority:
        return 0; /* The real call could change another process. */
    case SYS_uname:
        return do_uname(pointer(args[0]));
    case SYS_sysinfo:
        return do_sysinfo(pointer(args[0]));
    case SYS_getrusage:
        return do_getrusage(pointer(args[1]));
    case SYS_prlimit64:
        return do_prlimit(args[1], pointer(args[2]), pointer(args[3]));
    case SYS_getrlimit:
        return do_prlimit(args[0], 0, pointer(args[1]));
    case SYS_setrlimit:
        return do_prlimit(args[0], pointer(args[1]), 0);
    case SYS_prctl:
        return do_prctl(args);
    default:
        return harmless(number)
                   ? kernel(number, args[0], args[1], args[2], args[3], args[4], args[5])
                   : unsupported(number);
    }
}

static long process_call(long number, const long *args) {
    switch (number) {
    case SYS_futex:
        return do_futex(pointer(args[0]), args[1], args[2], pointer(args[3]), pointer(args[4]),
                        args[5]);
    case SYS_sched_yield:
        let_others_run();
        return 0;
    case SYS_exit:
        end_thread();
    case SYS_clone3:
        return -ENOSYS; /* The C library tries `clone` next. */
    case SYS_clone:
        if (args[0] & CLONE_VM)
            return unsupported(number);
        return do_fork(args[0] & CLONE_CHILD_SETTID ? pointer(args[3]) : 0);
    case SYS_fork:
    case SYS_vfork:
        return do_fork(0);
    case SYS_wait4:
        return do_wait4(args[0], pointer(args[1]), args[2], pointer(args[3]));
    case SYS_waitid:
        return do_waitid(args[0], args[1], pointer(args[2]), args[3], pointer(args[4]));
    case SYS_getpid:
    case SYS_getpgrp:
    case SYS_getpgid:
    case SYS_getsid:
    case SYS_setsid:
        return process_id();
    case SYS_setpgid:
        return 0;
    case SYS_gettid:
        return thread_id();
    case SYS_getppid:
        return parent_id();
    case SYS_rseq:
        return 0;
    case SYS_set_robust_list:
    case SYS_sched_setaffinity:
    case SYS_sched_setscheduler:
    case SYS_sched_setparam:
        return 0;
    case SYS_set_tid_address:
        return thread_id();
    case SYS_sched_getaffinity:
        return do_getaffinity(args[1], pointer(args[2]));
    case SYS_getcpu:
        if (args[0])
            *(unsigned *)args[0] = 0;
        if (args[1])
            *(unsigned *)args[1] = 0;
        return 0;
    /* signals */
    case SYS_rt_sigaction:
        return do_sigaction(args[0], pointer(args[1]), pointer(args[2]));
    case SYS_rt_sigprocmask:
        return do_sigprocmask(args[0], pointer(args[1]), pointer(args[2]));
    case SYS_rt_sigpending:
        return do_sigpending(pointer(args[0]));
    case SYS_rt_sigtimedwait:
        return do_sigtimedwait(pointer(args[0]), pointer(args[1]), pointer(args[2]));
    case SYS_pause:
    case SYS_rt_sigsuspend:
        wait_for(&(struct wait){.until = NEVER});
        return -EINTR;
    case SYS_kill:
        return do_kill(args[0], 0, args[1]);
    case SYS_tkill:
        return do_kill(0, args[0], args[1]);
    case SYS_tgkill:
        return do_kill(args[0], args[1], args[2]);
    default:
        return machine_call(number, args);
    }
}

static long file_call(long number, const long *args) {
    switch (number) {
    case SYS_open:
        return do_openat(AT_FDCWD, pointer(args[0]), args[1], args[2]);
    case SYS_creat:
        return do_openat(AT_FDCWD, pointer(args[0]), O_CREAT | O_WRONLY | O_TRUNC, args[1]);
    case SYS_openat:
        return do_openat(args[0], pointer(args[1]), args[2], args[3]);
    case SYS_pwrite64:
        return do_pwritev(args[0], &(struct iovec){pointer(args[1]), args[2]}, 1, args[3]);
    case SYS_pwritev:
        return do_pwritev(args[0], pointer(args[1]), args[2], args[3]);
    case SYS_fsync:
    case SYS_fdatasync:
        return do_fsync(args[0]);
    case SYS_sync:
    case SYS_syncfs:
        return do_sync();
    case SYS_sync_file_range:
        return 0;
    case SYS_ftruncate:
        return do_ftruncate(args[0], args[1]);
    case SYS_fallocate:
        return do_fallocate(args[0], args[1], args[2], args[3]);
    case SYS_mmap:
        return do_mmap(pointer(args[0]), args[1], args[2], args[3], args[4], args[5]);
    case SYS_msync:
        return do_msync(pointer(args[0]), args[1], args[2]);
    case SYS_munmap:
        return do_munmap(pointer(args[0]), args[1]);
    case SYS_getdents64:
        return do_getdents64(args[0], pointer(args[1]), args[2]);
    case SYS_lseek:
        return do_lseek(args[0], args[1], args[2]);
    case SYS_getcwd:
        return do_getcwd(pointer(args[0]), args[1]);
    case SYS_chdir:
        return do_chdir(pointer(args[0]));
    case SYS_rename:
        return do_renameat2(AT_FDCWD, pointer(args[0]), AT_FDCWD, pointer(args[1]), 0);
    case SYS_renameat:
        return do_renameat2(args[0], pointer(args[1]), args[2], pointer(args[3]), 0);
    case SYS_renameat2:
        return do_renameat2(args[0], pointer(args[1]), args[2], pointer(args[3]), args[4]);
    case SYS_unlink:
        return do_unlinkat(AT_FDCWD, pointer(args[0]), 0);
    case SYS_rmdir:
        return do_unlinkat(AT_FDCWD, pointer(args[0]), AT_REMOVEDIR);
    case SYS_unlinkat:
        return do_unlinkat(args[0], pointer(args[1]), args[2]);
    case SYS_mkdir:
        return do_mkdirat(AT_FDCWD, pointer(args[0]), args[1]);
    case SYS_mkdirat:
        return do_mkdirat(args[0], pointer(args[1]), args[2]);
    case SYS_link:
        return do_linkat(AT_FDCWD, pointer(args[0]), AT_FDCWD, pointer(args[1]), 0);
    case SYS_linkat:
        return do_linkat(args[0], pointer(args[1]), args[2], pointer(args[3]), args[4]);
    case SYS_stat:
        return do_stat(AT_FDCWD, pointer(args[0]), pointer(args[1]), 0);
    case SYS_lstat:
        return do_stat(AT_FDCWD, pointer(args[0]), pointer(args[1]), AT_SYMLINK_NOFOLLOW);
    case SYS_fstat:
        return do_stat(args[0], "", pointer(args[1]), AT_EMPTY_PATH);
    case SYS_newfstatat:
        return do_stat(args[0], pointer(args[1]), pointer(args[2]), args[3]);
    case SYS_access:
        return do_path_call(SYS_faccessat, AT_FDCWD, pointer(args[0]), args[1], 0, 0);
    case SYS_chmod:
        return change_metadata(SYS_fchmodat, AT_FDCWD, pointer(args[0]), args[1], 0);
    case SYS_fchmod:
        return change_metadata(SYS_fchmodat, args[0], 0, args[1], 0);
    case SYS_chown:
    case SYS_lchown:
        return change_metadata(SYS_fchownat, AT_FDCWD, pointer(args[0]), args[1], args[2]);
    case SYS_fchown:
        return change_metadata(SYS_fchownat, args[0], 0, args[1], args[2]);
    case SYS_fchmodat:
    case SYS_utimensat:
        return change_metadata(number, args[0], pointer(args[1]), args[2], 0);
    case SYS_fchownat:
        return change_metadata(number, args[0], pointer(args[1]), args[2], args[3]);
    case SYS_readlink:
        return do_path_call(SYS_readlinkat, AT_FDCWD, pointer(args[0]), args[1], args[2], 0);
    case SYS_faccessat:
    case SYS_faccessat2:
    case SYS_readlinkat:
    case SYS_statx:
        return do_path_call(number, args[0], pointer(args[1]), args[2], args[3], args[4]);
    default:
        return process_call(number, args);
    }
}

static long waiting_call(long number, const long *args) {
    switch (number) {
    case SYS_epoll_create:
    case SYS_epoll_create1:
        return do_epoll_create1(args[0]);
    case SYS_epoll_ctl:
        return do_epoll_ctl(args[0], args[1], args[2], pointer(args[3]));
    case SYS_epoll_wait:
    case SYS_epoll_pwait:
        return do_epoll_wait(args[0], pointer(args[1]), args[2], milliseconds(args[3]));
    case SYS_epoll_pwait2:
        return do_epoll_wait(args[0], pointer(args[1]), args[2], deadline(pointer(args[3])));
    case SYS_poll:
        return do_poll(pointer(args[0]), args[1], milliseconds(args[2]));
    case SYS_ppoll:
        return do_poll(pointer(args[0]), args[1], deadline(pointer(args[2])));
    case SYS_select:
        return do_old_select(args);
    case SYS_pselect6:
        return do_select(args[0], pointer(args[1]), pointer(args[2]), pointer(args[3]),
                         deadline(pointer(args[4])));
    /* time and randomness */
    case SYS_clock_gettime:
        return do_clock_gettime(args[0], pointer(args[1]));
    case SYS_clock_getres:
        return do_clock_getres(args[0], pointer(args[1]));
    case SYS_gettimeofday:
        return do_gettimeofday(pointer(args[0]), pointer(args[1]));
    case SYS_time:
        return do_time(pointer(args[0]));
    case SYS_nanosleep:
        return do_nanosleep(pointer(args[0]), pointer(args[1]));
    case SYS_clock_nanosleep:
        return do_clock_nanosleep(args[0], args[1], pointer(args[2]), pointer(args[3]));
    case SYS_times:
        if (args[0])
            memset(pointer(args[0]), 0, sizeof(struct tms));
        return now / (SECOND / 100);
    case SYS_getrandom:
        return do_getrandom(pointer(args[0]), args[1], args[2]);
    case SYS_setitimer:
        return do_setitimer(pointer(args[1]), pointer(args[2]));
    default:
        return file_call(number, args);
    }
}

static long descriptor_call(long number, const long *args) {
    switch (number) {
    case SYS_read:
        return do_read(args[0], pointer(args[1]), args[2]);
    case SYS_write:
        return do_write(args[0], pointer(args[1]), args[2]);
    case SYS_readv:
        return do_readv(args[0], pointer(args[1]), args[2]);
    case SYS_writev:
        return do_writev(args[0], pointer(args[1]), args[2]);
    case SYS_close:
        return do_close(args[0]);
    case SYS_close_range:
        return do_close_range(args[0], args[1], args[2]);
    case SYS_fcntl:
        return do_fcntl(args[0], args[1], args[2]);
    case SYS_ioctl:
        return do_ioctl(args[0], args[1], pointer(args[2]));
    case SYS_dup:
        return do_dup(args[0]);
    case SYS_dup2:
        return args[0] == args[1] ? args[1] : do_dup3(args[0], args[1], 0);
    case SYS_dup3:
        return do_dup3(args[0], args[1], args[2]);
    case SYS_pipe:
        return do_pipe2(pointer(args[0]), 0);
    case SYS_pipe2:
        return do_pipe2(pointer(args[0]), args[1]);
    case SYS_eventfd:
        return do_eventfd2(args[0], 0);
    case SYS_eventfd2:
        return do_eventfd2(args[0], args[1]);
    case SYS_timerfd_create:
        return do_timerfd_create(args[0], args[1]);
    case SYS_timerfd_settime:
        return do_timerfd_settime(args[0], args[1], pointer(args[2]), pointer(args[3]));
    case SYS_timerfd_gettime:
        return do_timerfd_gettime(args[0], pointer(args[1]));
    case SYS_sendfile:
        return do_sendfile(args[0], args[1], pointer(args[2]), args[3]);
    /* sockets */
    case SYS_socket:
        return do_socket(args[0], args[1], args[2]);
    case SYS_socketpair:
        return do_socketpair(args[0], args[1], args[2], pointer(args[3]));
    case SYS_bind:
        return do_bind(args[0], pointer(args[1]), args[2]);
    case SYS_listen:
        return do_listen(args[0], args[1]);
    case SYS_connect:
        return do_connect(args[0], pointer(args[1]), args[2]);
    case SYS_accept:
        return do_accept4(args[0], pointer(args[1]), pointer(args[2]), 0);
    case SYS_accept4:
        return do_accept4(args[0], pointer(args[1]), pointer(args[2]), args[3]);
    case SYS_getsockname:
        return do_getsockname(args[0], pointer(args[1]), pointer(args[2]));
    case SYS_getpeername:
        return do_getpeername(args[0], pointer(args[1]), pointer(args[2]));
    case SYS_getsockopt:
        return do_getsockopt(args[0], args[1], args[2], pointer(args[3]), pointer(args[4]));
    case SYS_setsockopt:
        return do_setsockopt(args[0], args[1], args[2], pointer(args[3]), args[4]);
    case SYS_shutdown:
        return do_shutdown(args[0], args[1]);
    case SYS_recvfrom:
        return do_recvfrom(args[0], pointer(args[1]), args[2], args[3], pointer(args[4]),
                           pointer(args[5]));
    case SYS_sendto:
        return do_sendto(args[0], pointer(args[1]), args[2], args[3]);
    case SYS_recvmsg:
        return do_recvmsg(args[0], pointer(args[1]), args[2]);
    case SYS_sendmsg:
        return do_sendmsg(args[0], pointer(args[1]), args[2]);
    default:
        return waiting_call(number, args);
    }
}

/* Carries out a system call of the server. Each function above knows one group of calls, and passes
 * all others on to the next. */
long simulate(long number, long a, long b, long c, long d, long e, long f) {
    const long arguments[6] = {a, b, c, d, e, f};
    return descriptor_call(number, arguments);
}
