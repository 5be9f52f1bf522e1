/* Objects that a process uses to wake its own threads: pipes, socket pairs, eventfd and timerfd.
 * Also files whose text the library makes.
 *
 * Their bytes lie in the memory of the process, so a copy of the process has its own. */
#include "shim.h"
#include <sys/eventfd.h>
#include <sys/timerfd.h>

static int timers; /* how many timers are set */

long do_pipe2(int fds[2], int flags) {
    struct object *reader = new_object(PIPE, (flags & O_NONBLOCK) | O_RDONLY);
    struct object *writer = new_object(PIPE, (flags & O_NONBLOCK) | O_WRONLY);
    reader->peer = writer;
    writer->peer = reader;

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
    first->peer = second;
    second->peer = first;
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

uint32_t channel_readiness(const struct object *object) {
    switch (object->kind) {
    case PIPE: {
        uint32_t ready = object->peer ? 0 : EPOLLHUP;
        if ((object->flags & O_ACCMODE) != O_WRONLY &&
            (buffer_length(&object->in) || !object->peer))
            ready |= EPOLLIN;
        if ((object->flags & O_ACCMODE) != O_RDONLY)
            ready |= EPOLLOUT;
        return ready;
    }
    case EVENT:
        return (object->count ? EPOLLIN : 0) | EPOLLOUT;
    case TIMER:
        return object->next <= now ? EPOLLIN : 0;
    default:
        return EPOLLIN | EPOLLOUT;
    }
}

long read_channel(struct object *object, void *to, size_t length, bool peek) {
    if (object->kind == TEXT)
        return buffer_take(&object->in, to, length, false);
    if (object->kind == RANDOM)
        return do_getrandom(to, length, 0);
    if (object->kind == EPOLL || (object->flags & O_ACCMODE) == O_WRONLY)
        return -EBADF;
    if (object->kind != PIPE && length < 8)
        return -EINVAL;
    if (is_child && object->kind == PIPE && !buffer_length(&object->in))
        return 0; /* The parent waits for this process and writes nothing. */

    long error = wait_ready(object, EPOLLIN);
    if (error)
        return error;
    if (object->kind == PIPE)
        return buffer_take(&object->in, to, length, peek);

    uint64_t value = object->count;
    if (object->kind == EVENT) {
        if (object->semaphore)
            value = 1;
        object->count -= value;
    } else if (object->interval) {
        value = 1 + (now - object->next) / object->interval;
        object->next += value * object->interval;
    } else {
        value = 1;
        object->next = NEVER;
        timers--;
    }

    memcpy(to, &value, 8);
    return 8;
}

long write_channel(struct object *object, const void *from, size_t length) {
    if (object->kind == RANDOM)
        return length;
    if (object->kind == EVENT) {
        uint64_t value;
        if (length < 8)
            return -EINVAL;
        memcpy(&value, from, 8);
        object->count += value;
        object->changes++;
        return 8;
    }

    if (object->kind != PIPE || (object->flags & O_ACCMODE) == O_RDONLY)
        return -EBADF;
    if (!object->peer) {
        do_kill(process_id(), thread_id(), SIGPIPE);
        return -EPIPE;
    }

    if (is_child)
        write_journal(object, from, length);
    buffer_append(&object->peer->in, from, length);
    object->peer->changes++;
    return length;
}

void release_channel(struct object *object) {
    if (object->kind == TIMER && object->next != NEVER)
        timers--;
    if (object->peer) {
        object->peer->peer = 0;
        object->peer->changes++;
    }
}
