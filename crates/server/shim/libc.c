/* Functions of the C library that servers call often.
 *
 * The filter in guard.c would catch their system calls, too, but that is slow. Functions that are
 * not in this file need no replacement: they work because their system calls end in `simulate`. */
#include "shim.h"
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <sched.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <unistd.h>

static long result(long value) {
    if (value >= 0 || value < -4095)
        return value;
    errno = -value;
    return -1;
}

EXPORT ssize_t read(int fd, void *to, size_t length) {
    return result(do_read(fd, to, length));
}

EXPORT ssize_t write(int fd, const void *from, size_t length) {
    return result(do_write(fd, from, length));
}

EXPORT ssize_t readv(int fd, const struct iovec *parts, int count) {
    return result(do_readv(fd, parts, count));
}

EXPORT ssize_t writev(int fd, const struct iovec *parts, int count) {
    return result(do_writev(fd, parts, count));
}

EXPORT ssize_t recv(int fd, void *to, size_t length, int flags) {
    return result(do_recvfrom(fd, to, length, flags, 0, 0));
}

EXPORT ssize_t send(int fd, const void *from, size_t length, int flags) {
    return result(do_sendto(fd, from, length, flags));
}

EXPORT ssize_t recvmsg(int fd, struct msghdr *message, int flags) {
    return result(do_recvmsg(fd, message, flags));
}

EXPORT ssize_t sendmsg(int fd, const struct msghdr *message, int flags) {
    return result(do_sendmsg(fd, message, flags));
}

EXPORT int close(int fd) {
    return result(do_close(fd));
}

EXPORT int accept4(int fd, struct sockaddr *address, socklen_t *length, int flags) {
    return result(do_accept4(fd, address, length, flags));
}

EXPORT int accept(int fd, struct sockaddr *address, socklen_t *length) {
    return result(do_accept4(fd, address, length, 0));
}

EXPORT int getpeername(int fd, struct sockaddr *address, socklen_t *length) {
    return result(do_getpeername(fd, address, length));
}

EXPORT int getsockname(int fd, struct sockaddr *address, socklen_t *length) {
    return result(do_getsockname(fd, address, length));
}

EXPORT int setsockopt(int fd, int level, int name, const void *value, socklen_t length) {
    return result(do_setsockopt(fd, level, name, value, length));
}

EXPORT int getsockopt(int fd, int level, int name, void *value, socklen_t *length) {
    return result(do_getsockopt(fd, level, name, value, length));
}

static int control_descriptor(int fd, int command, va_list arguments) {
    return result(do_fcntl(fd, command, va_arg(arguments, long)));
}

EXPORT int fcntl(int fd, int command, ...) {
    va_list arguments;
    va_start(arguments, command);
    int value = control_descriptor(fd, command, arguments);
    va_end(arguments);
    return value;
}

EXPORT int fcntl64(int fd, int command, ...) {
    va_list arguments;
    va_start(arguments, command);
    int value = control_descriptor(fd, command, arguments);
    va_end(arguments);
    return value;
}

EXPORT int epoll_ctl(int epoll, int operation, int fd, struct epoll_event *event) {
    return result(do_epoll_ctl(epoll, operation, fd, event));
}

EXPORT int epoll_wait(int epoll, struct epoll_event *events, int most, int timeout) {
    return result(
        do_epoll_wait(epoll, events, most, timeout < 0 ? NEVER : now + timeout * MILLISECOND));
}

EXPORT int poll(struct pollfd *fds, nfds_t count, int timeout) {
    return result(do_poll(fds, count, timeout < 0 ? NEVER : now + timeout * MILLISECOND));
}

EXPORT int clock_gettime(clockid_t which, struct timespec *to) {
    return do_clock_gettime(which, to);
}

EXPORT int gettimeofday(struct timeval *restrict to, void *restrict zone) {
    return do_gettimeofday(to, zone);
}

EXPORT time_t time(time_t *to) {
    return do_time(to);
}

EXPORT pid_t getpid(void) {
    return process_id();
}

EXPORT ssize_t getrandom(void *to, size_t length, unsigned flags) {
    return do_getrandom(to, length, flags);
}

EXPORT int getentropy(void *to, size_t length) {
    do_getrandom(to, length, 0);
    return 0;
}

EXPORT int fsync(int fd) {
    return result(do_fsync(fd));
}

EXPORT int fdatasync(int fd) {
    return result(do_fsync(fd));
}

EXPORT int munmap(void *address, size_t length) {
    return result(do_munmap(address, length));
}

EXPORT int sched_yield(void) {
    let_others_run();
    return 0;
}

EXPORT int sched_getcpu(void) {
    return 0;
}

static int open_file(const char *path, int flags, va_list arguments) {
    return result(do_openat(AT_FDCWD, path, flags,
                            flags & (O_CREAT | O_TMPFILE) ? va_arg(arguments, mode_t) : 0));
}

EXPORT int open(const char *path, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    int fd = open_file(path, flags, arguments);
    va_end(arguments);
    return fd;
}

EXPORT int open64(const char *path, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    int fd = open_file(path, flags, arguments);
    va_end(arguments);
    return fd;
}

/* The standard library of Rust waits with this function. */
EXPORT long syscall(long number, ...) {
    va_list arguments;
    va_start(arguments, number);
    long a[6];
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(arguments, long);
    va_end(arguments);

    return result(simulate(number, a[0], a[1], a[2], a[3], a[4], a[5]));
}

/* Allocators count processors before this library starts. */
extern long __sysconf(int name);
EXPORT long sysconf(int name) {
    return name == _SC_NPROCESSORS_ONLN || name == _SC_NPROCESSORS_CONF ? 1 : __sysconf(name);
}

EXPORT int sched_getaffinity(pid_t id, size_t size, cpu_set_t *to) {
    (void)id;
    memset(to, 0, size);
    CPU_SET_S(0, size, to);
    return 0;
}

/* A thread that holds a spin lock cannot continue while another one spins. */
EXPORT int pthread_spin_lock(pthread_spinlock_t *lock) {
    while (pthread_spin_trylock(lock))
        let_others_run();
    return 0;
}

/* Names are numeric addresses or `localhost`. Nobody asks the network. */
EXPORT int getaddrinfo(const char *restrict name, const char *restrict service,
                       const struct addrinfo *restrict hints, struct addrinfo **restrict to) {
    typedef int function(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    static function *original;
    if (!original)
        original = (function *)(void (*)(void))dlsym(RTLD_NEXT, "getaddrinfo");

    struct addrinfo changed = {0};
    if (hints)
        changed = *hints;
    if (changed.ai_family == AF_UNSPEC)
        changed.ai_family = AF_INET;
    changed.ai_flags = (changed.ai_flags | AI_NUMERICHOST) & ~AI_ADDRCONFIG;

    return original(name && !strcmp(name, "localhost") ? "127.0.0.1" : name, service, &changed, to);
}

static int open_socket(int family, int type, int protocol) {
    return result(do_socket(family, type, protocol));
}

static int open_connection(int fd, const struct sockaddr *address, socklen_t length) {
    return result(do_connect(fd, address, length));
}

static off_t move_position(int fd, off_t offset, int from) {
    return result(do_lseek(fd, offset, from));
}

static int set_signal_mask(int how, const uint64_t *set, uint64_t *old) {
    return -do_sigprocmask(how, set, old);
}

/* Writes jumps to this library into the C library, whose own functions call these functions
 * directly: `fflush` calls `write`. */
void replace_libc(void) {
    static const struct {
        const char *name;
        void (*function)(void);
    } functions[] = {
        {"write", (void (*)(void))write},
        {"read", (void (*)(void))read},
        {"lseek", (void (*)(void))move_position},
        {"socket", (void (*)(void))open_socket},
        {"connect", (void (*)(void))open_connection},
        {"pthread_sigmask", (void (*)(void))set_signal_mask},
    };

    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
        char *at = dlsym(RTLD_NEXT, functions[i].name);
        char *start = at - (uintptr_t)at % 4096;
        size_t size = at + JUMP_SIZE - start; /* The kernel rounds it up to whole pages. */
        if (!at ||
            kernel(SYS_mprotect, start, size, (long)(PROT_READ | PROT_WRITE | PROT_EXEC)) < 0)
            continue;

        write_jump(at, functions[i].function);
        kernel(SYS_mprotect, start, size, (long)(PROT_READ | PROT_EXEC));
    }
}
