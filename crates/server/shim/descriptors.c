/* The server's descriptors, and the objects behind them.
 *
 * Files on disk are open in the kernel. All other objects exist only in this library. Their
 * descriptors are copies of one socket that is connected to nothing: they reserve the numbers, and
 * a system call that passes the library by fails. */
#include "shim.h"
#include <stdio.h>
#include <sys/ioctl.h>

struct object *objects[MAX_DESCRIPTORS];
int highest_descriptor = -1;

struct object *new_object(enum kind kind, int flags) {
    struct object *object = allocate(sizeof *object);
    object->kind = kind;
    object->flags = flags & (O_NONBLOCK | O_ACCMODE);
    return object;
}

/* Connects a descriptor with an object. */
int attach(int fd, struct object *object) {
    object->references++;
    objects[fd] = object;
    if (fd > highest_descriptor)
        highest_descriptor = fd;
    return fd;
}

static void detach(int fd) {
    struct object *object = objects[fd];
    objects[fd] = 0;
    forget_watches(fd);
    if (--object->references)
        return;

    if (object->kind == DISK_FILE)
        release_file(object);
    else if (object->kind >= SOCKET)
        release_socket(object);
    else if (object->kind == EPOLL)
        release_epoll(object);
    else
        release_channel(object);

    buffer_release(&object->in);
    release(object, sizeof *object);
}

/* Returns a new descriptor for the object, or -EMFILE. */
int new_descriptor(struct object *object) {
    long fd = kernel(SYS_fcntl, RESERVE, F_DUPFD, 0);
    if (fd == -EBADF) {
        long reserve = checked_call(SYS_socket, AF_UNIX, SOCK_STREAM, 0, 0, 0);
        kernel(SYS_dup3, reserve, RESERVE, 0);
        kernel(SYS_close, reserve);
        fd = kernel(SYS_fcntl, RESERVE, F_DUPFD, 0);
    }

    if (fd >= 0 && fd < MAX_DESCRIPTORS)
        return attach(fd, object);
    if (fd >= 0)
        kernel(SYS_close, fd);
    release(object, sizeof *object);
    return -EMFILE;
}

long do_close(int fd) {
    if (fd == CONTROL || fd == TRACE || fd == RESERVE)
        return -EBADF;

    if (object_of(fd))
        detach(fd);
    return kernel(SYS_close, fd);
}

long do_close_range(unsigned first, unsigned last, int flags) {
    (void)flags;
    for (unsigned fd = first; fd <= last && fd < RESERVE; fd++)
        do_close(fd);
    return 0;
}

static long share(int from, long made) {
    if (made >= 0 && made < MAX_DESCRIPTORS && object_of(from))
        attach(made, objects[from]);
    return made;
}

long do_dup(int fd) {
    return share(fd, kernel(SYS_dup, fd));
}

long do_dup3(int from, int to, int flags) {
    if (to == CONTROL || to == TRACE || to == RESERVE)
        return -EBADF;

    if (from != to && object_of(to))
        detach(to);
    return share(from, kernel(SYS_dup3, from, to, flags));
}

static void report_command(const char *call, unsigned long command) {
    char name[64];
    snprintf(name, sizeof name, "%s %#lx", call, command);
    report_unsupported(name);
}

/* Carries out `fcntl` for a real descriptor. */
static long kernel_fcntl(int fd, int command, long value) {
    /* These commands let the kernel send signals, also to other processes. */
    if (command == F_SETOWN || command == F_SETOWN_EX || command == F_SETLEASE ||
        command == F_NOTIFY || command == F_SETSIG) {
        report_command("fcntl", command);
        return -EINVAL;
    }
    return kernel(SYS_fcntl, fd, command, value);
}

/* Carries out `ioctl` for a real descriptor. Many commands change a file or a terminal even if the
 * descriptor is read-only, so only a few commands pass. */
static long kernel_ioctl(int fd, unsigned command, void *argument) {
    if (command == FIONBIO || command == FIONREAD || command == FIOCLEX || command == FIONCLEX)
        return checked_call(SYS_ioctl, fd, command, (long)argument, 0, 0);

    /* A server has no terminal, so ENOTTY is the correct answer to the commands for terminals. */
    if (_IOC_TYPE(command) != _IOC_TYPE(TCGETS))
        report_command("ioctl", command);
    return -ENOTTY;
}

long do_fcntl(int fd, int command, long value) {
    struct object *object = object_of(fd);
    if (command == F_DUPFD || command == F_DUPFD_CLOEXEC)
        return share(fd, kernel(SYS_fcntl, fd, command, value));
    if (!object || object->kind == DISK_FILE)
        return kernel_fcntl(fd, command, value);

    switch (command) {
    case F_GETFL:
        return object->flags;
    case F_SETFL:
        object->flags = (object->flags & O_ACCMODE) | (value & O_NONBLOCK);
        return 0;
    case F_GETFD:
        return FD_CLOEXEC;
    case F_SETFD:
        return 0;
    case F_SETPIPE_SZ:
        return value;
    case F_GETPIPE_SZ:
        return 65536;
    default:
        return -EINVAL;
    }
}

long do_ioctl(int fd, unsigned long command, void *argument) {
    struct object *object = object_of(fd);
    if (!object || object->kind == DISK_FILE)
        return kernel_ioctl(fd, command, argument);

    switch (command) {
    case FIONBIO:
        object->flags = (object->flags & O_ACCMODE) | (*(int *)argument ? O_NONBLOCK : 0);
        return 0;
    case FIONREAD:
        *(int *)argument = buffer_length(&object->in);
        return 0;
    case FIOCLEX:
    case FIONCLEX:
        return 0;
    default:
        return -ENOTTY;
    }
}

struct interest {
    struct object *object;
    uint32_t events;
};

static bool is_ready(void *argument) {
    const struct interest *interest = argument;
    return readiness(-1, interest->object) & interest->events;
}

/* Waits for one of the events. Returns -EAGAIN if the descriptor must not block. */
long wait_ready(struct object *object, uint32_t events) {
    struct interest interest = {object, events | EPOLLERR | EPOLLHUP};
    if (is_ready(&interest))
        return 0;
    if (object->flags & O_NONBLOCK)
        return -EAGAIN;

    struct wait wait = {.ready = is_ready, .argument = &interest, .until = NEVER};
    return wait_for(&wait) == INTERRUPTED ? -EINTR : 0;
}

long do_read(int fd, void *to, size_t length) {
    struct object *object = object_of(fd);
    if (!object || object->kind == DISK_FILE)
        return kernel(SYS_read, fd, to, length);
    return object->kind >= SOCKET ? read_socket(object, to, length, 0)
                                  : read_channel(object, to, length, false);
}

long do_write(int fd, const void *from, size_t length) {
    struct object *object = object_of(fd);
    if (!object)
        return kernel(SYS_write, fd, from, length);
    if (object->kind == DISK_FILE)
        return disk_write(object, fd, &(struct iovec){(void *)from, length}, 1, -1);
    return object->kind >= SOCKET ? write_socket(object, from, length, 0)
                                  : write_channel(object, from, length);
}

long do_readv(int fd, const struct iovec *parts, int count) {
    struct object *object = object_of(fd);
    if (!object || object->kind == DISK_FILE)
        return kernel(SYS_readv, fd, parts, count);

    long sum = 0;
    for (int i = 0; i < count; i++) {
        if (sum && !(readiness(fd, object) & EPOLLIN))
            break;
        long done = parts[i].iov_len ? do_read(fd, parts[i].iov_base, parts[i].iov_len) : 0;
        if (done < 0)
            return sum ? sum : done;
        sum += done;
        if ((size_t)done < parts[i].iov_len)
            break;
    }
    return sum;
}

long do_writev(int fd, const struct iovec *parts, int count) {
    struct object *object = object_of(fd);
    if (!object)
        return kernel(SYS_writev, fd, parts, count);
    if (object->kind == DISK_FILE)
        return disk_write(object, fd, parts, count, -1);

    long sum = 0;
    for (int i = 0; i < count; i++) {
        long done = parts[i].iov_len ? do_write(fd, parts[i].iov_base, parts[i].iov_len) : 0;
        if (done < 0)
            return sum ? sum : done;
        sum += done;
    }
    return sum;
}
