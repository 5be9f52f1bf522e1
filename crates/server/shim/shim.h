/* Internal header of the preloaded library. README.md explains how the files work together.
 *
 * Functions called `do_NAME` carry out the system call NAME for the server. Like the kernel, they
 * return a result or -errno. */
#ifndef SHIM_H
#define SHIM_H

#if !defined(__linux__) || !defined(__x86_64__)
#error "the library that controls server processes supports only x86_64 Linux"
#endif
#define _GNU_SOURCE
/* This library defines the functions that fortified headers would replace. */
#undef _FORTIFY_SOURCE
#include <errno.h>
#ifndef __GLIBC__
#error "the library that controls server processes needs glibc"
#endif
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <ucontext.h>

/* The server may use the descriptors below MAX_DESCRIPTORS. The library keeps the highest ones for
 * itself. */
enum { MAX_DESCRIPTORS = 1024, CONTROL = 1023, TRACE = 1022, RESERVE = 1021 };
#define SECOND 1000000000LL
#define MILLISECOND 1000000LL
#define NEVER INT64_MAX
#define EXPORT __attribute__((visibility("default")))

/* ---- kernel.c: the kernel itself ---- */
long kernel(long number, ...);
extern const char kernel_return[]; /* the instruction after the only `syscall` of this library */
long checked_call(long number, long a, long b, long c, long d, long e);
void kernel_write(int fd, const void *bytes, size_t length);

/* ---- memory.c: the allocator of this library ---- */
struct buffer {
    char *bytes;
    size_t start, end, capacity;
};
void *allocate(size_t size); /* zeroed */
void release(void *memory, size_t size);
char *copy_text(const char *text);
void release_text(char *text);
static inline size_t buffer_length(const struct buffer *b) {
    return b->end - b->start;
}

char *buffer_reserve(struct buffer *b, size_t length);
void buffer_append(struct buffer *b, const void *bytes, size_t length);
size_t buffer_take(struct buffer *b, void *to, size_t length, bool peek);
void buffer_release(struct buffer *b);

/* ---- control.c: the connection to the controller ---- */
/* The kinds of record. README.md describes them, and src/frame.rs has the same names. */
enum report {
    REPORT_HELLO = 'H',
    REPORT_LISTENS = 'L',
    REPORT_CONNECTS = 'C',
    REPORT_SENDS = 'D',
    REPORT_CLOSES = 'X',
    REPORT_SYNCS = 'S',
    REPORT_OBSERVES = 'O',
    REPORT_UNCONTROLLED = 'U',
    REPORT_MISSING = 'M',
    REPORT_CLOCK = 'T',
    REPORT_WAITS = 'I',
    REPORT_WAITS_BEFORE_DATA = 'Z',
};
enum command {
    COMMAND_TIME = 'T',
    COMMAND_RUN_TIMERS = 'W',
    COMMAND_SEED = 'N',
    COMMAND_ACCEPT = 'A',
    COMMAND_CONNECTED = 'E',
    COMMAND_REFUSED = 'R',
    COMMAND_DELIVER = 'D',
    COMMAND_CLOSED = 'X',
    COMMAND_DISK = 'F',
    COMMAND_LATE = 'G',
    COMMAND_COPY = 'K',
};
enum disk_state { DISK_WORKS, DISK_FAILS, DISK_FULL };

extern int node;
void connect_to_controller(const char *path);
void send_record(enum report kind, uint32_t id, const void *bytes, uint32_t length);
void report_unsupported(const char *name);
void report_missing(const char *part);
void hand_over(enum report reason, int64_t until);
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* ---- clock.c ---- */
extern int64_t now; /* nanoseconds since 1970 */
extern int clock_reads;
#define START (1700000000LL * SECOND)
int64_t read_clock(void);
struct timespec to_timespec(int64_t nanoseconds);
static inline int64_t from_timespec(const struct timespec *t) {
    return t->tv_sec * SECOND + t->tv_nsec;
}

/* The point of time that is `t` from now. */
static inline int64_t deadline(const struct timespec *t) {
    return t ? now + from_timespec(t) : NEVER;
}

long do_clock_gettime(clockid_t which, struct timespec *to);
long do_clock_getres(clockid_t which, struct timespec *to);
long do_gettimeofday(struct timeval *to, void *zone);
long do_time(time_t *to);
long do_nanosleep(const struct timespec *time, struct timespec *rest);
long do_clock_nanosleep(clockid_t which, int flags, const struct timespec *time,
                        struct timespec *rest);
void replace_vdso(void);

/* ---- randomness.c ---- */
void change_randomness(uint64_t seed);
long do_getrandom(void *to, size_t length, unsigned flags);

/* ---- threads.c: threads are coroutines of the one kernel thread ---- */
struct wait {
    const void *address; /* of a futex */
    uint32_t bits;
    bool (*ready)(void *argument); /* must not change anything */
    void *argument;
    int64_t until;
    uint64_t order;
    bool woken, interrupted;
};
enum outcome { WOKEN, TIMED_OUT, INTERRUPTED };
void begin_threads(void);
enum outcome wait_for(struct wait *wait);
void let_others_run(void);
void set_late_threads(uint32_t runs);
int thread_id(void);
void forget_other_threads(void);
long start_thread(const greg_t *registers);
void end_thread(void) __attribute__((noreturn));
long do_futex(uint32_t *address, int operation, uint32_t value, const struct timespec *timeout,
              uint32_t *address2, uint32_t value3);
struct signals {
    uint64_t blocked, pending;
};
/* Returns the signals of a thread, or 0 if it does not exist. The id 0 is the current thread. */
struct signals *thread_signals(int id);
void interrupt_thread(int id);

/* ---- descriptors.c: the server's descriptors, and the objects behind them ---- */
enum kind {
    DISK_FILE,
    TEXT,
    RANDOM,
    PIPE,
    EVENT,
    TIMER,
    EPOLL,
    SOCKET,
    LISTENER,
    CONNECTING,
    STREAM
};
struct object {
    enum kind kind;
    int references; /* descriptors that share this object */
    int flags;      /* O_NONBLOCK and the access mode */
    int changes;    /* how often the object became ready, for edge-triggered epoll */
    uint32_t id;    /* of a connection */
    uint16_t port, peer_port;
    int error;           /* of a connection */
    bool ended;          /* the other side closed */
    bool local;          /* a socket of the family AF_UNIX */
    bool datagrams;      /* a socket that cannot send anything */
    struct buffer in;    /* bytes to read; of a listener: addresses of the connections to accept */
    struct object *peer; /* the other end of a pipe or socket pair, or 0 if it is closed */
    uint64_t count;      /* of an eventfd */
    bool semaphore;      /* eventfd with EFD_SEMAPHORE */
    int64_t next, interval; /* of a timer */
    struct watch *watches;
    int watch_count, watch_capacity; /* of an epoll instance */
    struct disk_file *file;
    int open_flags; /* of a file on disk */
    bool listed;    /* a folder whose entries are in `in` */
};
extern struct object *objects[MAX_DESCRIPTORS];
extern int highest_descriptor;
static inline struct object *object_of(int fd) {
    return (unsigned)fd < MAX_DESCRIPTORS ? objects[fd] : 0;
}

struct object *new_object(enum kind kind, int flags);
int new_descriptor(struct object *object);
int attach(int fd, struct object *object);
long wait_ready(struct object *object, uint32_t events);
long do_close(int fd);
long do_close_range(unsigned first, unsigned last, int flags);
long do_fcntl(int fd, int command, long value);
long do_ioctl(int fd, unsigned long command, void *argument);
long do_dup(int fd);
long do_dup3(int from, int to, int flags);
long do_read(int fd, void *to, size_t length);
long do_write(int fd, const void *from, size_t length);
long do_readv(int fd, const struct iovec *parts, int count);
long do_writev(int fd, const struct iovec *parts, int count);

/* ---- channels.c: pipes, socket pairs, eventfd and timerfd ---- */
int64_t next_timer(void);
long read_channel(struct object *object, void *to, size_t length, bool peek);
long write_channel(struct object *object, const void *from, size_t length);
uint32_t channel_readiness(const struct object *object);
void release_channel(struct object *object);
long do_pipe2(int fds[2], int flags);
long do_socketpair(int family, int type, int protocol, int fds[2]);
long do_eventfd2(unsigned count, int flags);
long do_timerfd_create(int clock, int flags);
long do_timerfd_settime(int fd, int flags, const struct itimerspec *to, struct itimerspec *old);
long do_timerfd_gettime(int fd, struct itimerspec *to);

/* ---- sockets.c ---- */
struct object *connection(uint32_t id);
void accept_connection(uint16_t port, uint32_t id);
void set_first_connection(uint32_t id);
long read_socket(struct object *object, void *to, size_t length, int flags);
long write_socket(struct object *object, const void *from, size_t length, int flags);
uint32_t socket_readiness(const struct object *object);
void release_socket(struct object *object);
long do_socket(int family, int type, int protocol);
long do_bind(int fd, const struct sockaddr *address, socklen_t length);
long do_listen(int fd, int backlog);
long do_connect(int fd, const struct sockaddr *address, socklen_t length);
long do_accept4(int fd, struct sockaddr *address, socklen_t *length, int flags);
long do_getsockname(int fd, struct sockaddr *address, socklen_t *length);
long do_getpeername(int fd, struct sockaddr *address, socklen_t *length);
long do_getsockopt(int fd, int level, int name, void *value, socklen_t *length);
long do_setsockopt(int fd, int level, int name, const void *value, socklen_t length);
long do_shutdown(int fd, int how);
long do_recvfrom(int fd, void *to, size_t length, int flags, struct sockaddr *address,
                 socklen_t *address_length);
long do_sendto(int fd, const void *from, size_t length, int flags);
long do_recvmsg(int fd, struct msghdr *message, int flags);
long do_sendmsg(int fd, const struct msghdr *message, int flags);

/* ---- waiting.c ---- */
uint32_t readiness(int fd, struct object *object);
void forget_watches(int fd);
void release_epoll(struct object *epoll);
long do_epoll_create1(int flags);
long do_epoll_ctl(int epoll, int operation, int fd, struct epoll_event *event);
long do_epoll_wait(int epoll, struct epoll_event *events, int most, int64_t until);
long do_poll(struct pollfd *fds, nfds_t count, int64_t until);
long do_select(int count, fd_set *readable, fd_set *writable, fd_set *exceptional, int64_t until);

/* ---- paths.c: where a path leads ---- */
struct path {
    int folder;
    const char *name;
    bool inside; /* `name` is relative to the folder of the server. */
};
void begin_paths(void);
struct path find_path(int folder, const char *path, char *buffer);
struct object *open_text(const char *path);
long do_getcwd(char *to, size_t length);
long do_chdir(const char *path);
long do_stat(int folder, const char *path, struct stat *to, int flags);
long do_path_call(long number, int folder, const char *path, long a, long b, long c);

/* ---- files.c: files below the folder of the server ---- */
struct disk_file {
    char *name;         /* relative to the folder; 0 if the file was removed */
    off_t changed_from; /* everything before this offset was synced */
    bool mapped;        /* The server can change the file without a system call. */
    int references;
    struct disk_file *next;
};
void set_disk_state(enum disk_state state);
void move_files(const char *folder);
long disk_write(struct object *object, int fd, const struct iovec *parts, int count, off_t at);
void release_file(struct object *object);
void sync_file(int fd, struct disk_file *file);
long do_openat(int folder, const char *path, int flags, mode_t mode);
long do_fsync(int fd);
long do_sync(void);
long do_ftruncate(int fd, off_t length);
long do_fallocate(int fd, int mode, off_t from, off_t length);
long do_renameat2(int from_folder, const char *from, int to_folder, const char *to, unsigned flags);
long do_unlinkat(int folder, const char *path, int flags);
long do_mkdirat(int folder, const char *path, mode_t mode);
long do_linkat(int from_folder, const char *from, int to_folder, const char *to, int flags);

/* ---- folders.c ---- */
long do_getdents64(int fd, void *to, size_t length);
long do_lseek(int fd, off_t offset, int from);

/* ---- mappings.c: shared mappings of files ---- */
void move_mappings(void);
bool shares_memory(void);
long do_mmap(void *address, size_t length, int protection, int flags, int fd, off_t from);
long do_munmap(void *address, size_t length);
long do_msync(char *address, size_t length, int flags);

/* ---- processes.c ---- */
extern bool is_child; /* This process is a child that the server started. Nobody controls it. */
int process_id(void);
int parent_id(void);
void make_copy(const char *socket, const char *folder);
long do_fork(int *child_id);
long do_wait4(int pid, int *status, int options, void *usage);
long do_waitid(int type, int id, siginfo_t *info, int options, void *usage);
void write_journal(struct object *to, const void *bytes, size_t length);

/* ---- signals.c ---- */
void begin_signals(void);
void handle_signal(int signal, void (*handler)(int, siginfo_t *, void *), unsigned long flags);
bool raise_pending_signals(void);
void child_ended(void);
long do_sigaction(int signal, const void *action, void *old);
long do_sigprocmask(int how, const uint64_t *set, uint64_t *old);
void pass_signal_on(int signal, siginfo_t *info, void *context);
long do_sigpending(uint64_t *to);
long do_sigtimedwait(const uint64_t *set, siginfo_t *info, const struct timespec *timeout);
long do_kill(int process, int thread, int signal);

/* ---- calls.c: which function carries out which system call ---- */
long simulate(long number, long a, long b, long c, long d, long e, long f);

/* ---- libc.c ---- */
void replace_libc(void);

/* ---- guard.c, sandbox.c ---- */
enum { JUMP_SIZE = 12 }; /* bytes */
void write_jump(char *at, void (*function)(void));
void begin_guard(void);
long refuse_change(const char *path);
long open_outside(int folder, const char *path, int flags);
long change_metadata(long number, int folder, const char *path, long a, long b);
void begin_limits(void);
void reset_processor_limit(void);
extern int seconds_used; /* seconds of processor time since the process waited */

#endif
