/* Objects that a process uses to wake its own threads: pipes, socket pairs, eventfd and timerfd.
 * Also files whose text the library makes.
 *
 * Their bytes lie in the memory of the process, so a copy of the process has its own. */
#include "shim.h"
#include <sys/eventfd.h>
#include <sys/timerfd.h>

static int timers; /* how many timers are set */

long do_pipe2(int fds[2], int flags) {
    struct object *reader = new_object(PIPE, (flags & O_NONBLOCK) | O_RDONLY),
                  *writer = new_object(PIPE, (flags & O_NONBLOCK) | O_WRONLY);
    reader->peer = writer, writer->peer = reader;
    fds[0] = new_descriptor(reader);
    fds[1] = new_descriptor(writer);
    return fds[0] < 0 || fds[1] < 0 ? -EMFILE : 0;
}

long do_socketpair(int family, int type, int protocol, int fds[2]) {
    (void)protocol;
    if (family != AF_UNIX)
        return -EOPNOTSUPP;
    int flags = (type & SOCK_NONBLOCK ? O_NONBLOCK : 0) | O_RDWR;
    struct object *first = new_object(PIPE, flags), *second = new_object(PIPE, flags);
    first->peer = second, second->peer = first;
    first->local = second->local = true;
    fds[0] = new_descriptor(first);
    fds[1] = new_descriptor(second);
    return fds[0] < 0 || fds[1] < 0 ? -EMFILE : 0;
}

long do_eventfd2(unsigned count, int flags) {
    struct object *event = new_object(EVENT, (flags & EFD_NONBLOCK) | O_RDWR);
    event->count = count;
    event->semaphore = flags & EFD_SEMAPHORE;
    return new_descriptor(event);
}

long do_timerfd_create(int clock, int flags) {
    (void)clock;
    struct object *timer = new_object(TIMER, (flags & TFD_NONBLOCK) | O_RDWR);
    timer->next = NEVER;
    return new_descriptor(timer);
}

long do_timerfd_gettime(int fd, struct itimerspec *to) {
    struct object *timer = object_of(fd);
    if (!timer || timer->kind != TIMER)
        return -EINVAL;
    to->it_interval = to_timespec(timer->interval);
    to->it_value = to_timespec(timer->next == NEVER ? 0
                               : timer->next > now  ? timer->next - now
                                                    : 1);
    return 0;
}

long do_timerfd_settime(int fd, int flags, const struct itimerspec *to, struct itimerspec *old) {
    struct object *timer = object_of(fd);
    if (!timer || timer->kind != TIMER)
        return -EINVAL;
    if (old)
        do_timerfd_gettime(fd, old);
    int64_t value = from_timespec(&to->it_value);
    timers += (value != 0) - (timer->next != NEVER);
    timer->interval = from_timespec(&to->it_interval);
    timer->next = !value ? NEVER : flags & TFD_TIMER_ABSTIME ? value : now + value;
    timer->changes++;
    return 0;
}

/* Returns when the next timerfd expires. */
int64_t next_timer(void) {
    int64_t next = NEVER;
    for (int fd = 0; timers && fd <= highest_descriptor; fd++)
        if (objects[fd] && objects[fd]->kind == TIMER && objects[fd]->next > now &&
            objects[fd]->next < next)
            next = objects[fd]->next;
    return next;
}

uint32_t channel_readiness(const struct object *o) {
    switch (o->kind) {
    case PIPE: {
        uint32_t ready = o->peer ? 0 : EPOLLHUP;
        if ((o->flags & O_ACCMODE) != O_WRONLY && (buffer_length(&o->in) || !o->peer))
            ready |= EPOLLIN;
        if ((o->flags & O_ACCMODE) != O_RDONLY)
            ready |= EPOLLOUT;
        return ready;
    }
    case EVENT:
        return (o->count ? EPOLLIN : 0) | EPOLLOUT;
    case TIMER:
        return o->next <= now ? EPOLLIN : 0;
    default:
        return EPOLLIN | EPOLLOUT;
    }
}

long read_channel(struct object *o, void *to, size_t length, bool peek) {
    if (o->kind == TEXT)
        return buffer_take(&o->in, to, length, false);
    if (o->kind == RANDOM)
        return do_getrandom(to, length, 0);
    if (o->kind == EPOLL || (o->flags & O_ACCMODE) == O_WRONLY)
        return -EBADF;
    if (o->kind != PIPE && length < 8)
        return -EINVAL;
    if (orphan && o->kind == PIPE && !buffer_length(&o->in))
        return 0; /* The parent waits for this process and writes nothing. */
    long error = wait_ready(o, EPOLLIN);
    if (error)
        return error;
    if (o->kind == PIPE)
        return buffer_take(&o->in, to, length, peek);
    uint64_t value = o->count;
    if (o->kind == EVENT) {
        if (o->semaphore)
            value = 1;
        o->count -= value;
    } else if (o->interval) {
        value = 1 + (now - o->next) / o->interval;
        o->next += value * o->interval;
    } else {
        value = 1, o->next = NEVER, timers--;
    }
    memcpy(to, &value, 8);
    return 8;
}

long write_channel(struct object *o, const void *from, size_t length) {
    if (o->kind == RANDOM)
        return length;
    if (o->kind == EVENT) {
        uint64_t value;
        if (length < 8)
            return -EINVAL;
        memcpy(&value, from, 8);
        o->count += value, o->changes++;
        return 8;
    }
    if (o->kind != PIPE || (o->flags & O_ACCMODE) == O_RDONLY)
        return -EBADF;
    if (!o->peer) {
        do_kill(process_id(), thread_id(), SIGPIPE);
        return -EPIPE;
    }
    if (orphan)
        write_journal(o, from, length);
    buffer_append(&o->peer->in, from, length);
    o->peer->changes++;
    return length;
}

void release_channel(struct object *o) {
    if (o->kind == TIMER && o->next != NEVER)
        timers--;
    if (o->peer)
        o->peer->peer = 0, o->peer->changes++;
}
