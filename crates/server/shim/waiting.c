/* Waiting for descriptors: epoll, poll and select.
 *
 * A thread that waits lets the other threads run first. Ready descriptors are reported in the order
 * of their numbers. */
#include "shim.h"

struct watch {
    int fd;
    int seen; /* the object's `changes` when an edge-triggered event was reported, or -1 */
    uint32_t events;
    epoll_data_t data;
};

static bool epoll_ready(struct object *epoll);

/* Returns the events of a descriptor. Those outside of this library (standard input) are looked up
 * in the kernel. */
uint32_t readiness(int fd, struct object *object) {
    if (!object) {
        struct pollfd one = {fd, POLLIN | POLLOUT, 0};
        struct timespec none = {0, 0};
        return kernel(SYS_ppoll, &one, 1, &none, 0L, 0L) > 0 ? one.revents : 0;
    }

    if (object->kind >= SOCKET)
        return socket_readiness(object);
    if (object->kind == EPOLL)
        return epoll_ready(object) ? EPOLLIN : 0;
    return channel_readiness(object);
}

static uint32_t watch_events(const struct watch *watch) {
    struct object *object = objects[watch->fd];
    if (!watch->events || (watch->events & EPOLLET && object && watch->seen == object->changes))
        return 0;
    return readiness(watch->fd, object) & (watch->events | EPOLLERR | EPOLLHUP);
}

static bool epoll_ready(struct object *epoll) {
    for (int i = 0; i < epoll->watch_count; i++)
        if (watch_events(&epoll->watches[i]))
            return true;
    return false;
}

static void remove_watch(struct object *epoll, int index) {
    epoll->watch_count--;
    memmove(&epoll->watches[index], &epoll->watches[index + 1],
            (epoll->watch_count - index) * sizeof(struct watch));
}

/* Removes a descriptor that is closed from all epoll instances. */
void forget_watches(int fd) {
    for (int i = 0; i <= highest_descriptor; i++) {
        struct object *epoll = objects[i];
        if (!epoll || epoll->kind != EPOLL)
            continue;
        for (int at = 0; at < epoll->watch_count; at++)
            if (epoll->watches[at].fd == fd)
                remove_watch(epoll, at--);
    }
}

void release_epoll(struct object *epoll) {
    release(epoll->watches, epoll->watch_capacity * sizeof(struct watch));
}

long do_epoll_create1(int flags) {
    (void)flags;
    return new_descriptor(new_object(EPOLL, O_RDWR));
}

long do_epoll_ctl(int epoll_fd, int operation, int fd, struct epoll_event *event) {
    struct object *epoll = object_of(epoll_fd);
    if (!epoll || epoll->kind != EPOLL || (unsigned)fd >= MAX_DESCRIPTORS)
        return -EINVAL;
    if (object_of(fd) && objects[fd]->kind == DISK_FILE)
        return -EPERM;

    /* The watches are sorted by descriptor. */
    int at = 0;
    while (at < epoll->watch_count && epoll->watches[at].fd < fd)
        at++;
    bool found = at < epoll->watch_count && epoll->watches[at].fd == fd;

    if (operation == EPOLL_CTL_ADD) {
        if (found)
            return -EEXIST;
        if (epoll->watch_count == epoll->watch_capacity) {
            int capacity = epoll->watch_capacity ? epoll->watch_capacity * 2 : 16;
            struct watch *watches = allocate(capacity * sizeof *watches);
            if (epoll->watch_count)
                memcpy(watches, epoll->watches, epoll->watch_count * sizeof *watches);
            release_epoll(epoll);
            epoll->watches = watches;
            epoll->watch_capacity = capacity;
        }
        memmove(&epoll->watches[at + 1], &epoll->watches[at],
                (epoll->watch_count - at) * sizeof(struct watch));
        epoll->watch_count++;
    } else if (!found) {
        return -ENOENT;
    } else if (operation == EPOLL_CTL_DEL) {
        remove_watch(epoll, at);
        return 0;
    }

    epoll->watches[at] = (struct watch){fd, -1, event->events | EPOLLERR | EPOLLHUP, event->data};
    return 0;
}

static bool any_epoll_event(void *epoll) {
    return epoll_ready(epoll);
}

long do_epoll_wait(int epoll_fd, struct epoll_event *events, int most, int64_t until) {
    struct object *epoll = object_of(epoll_fd);
    if (!epoll || epoll->kind != EPOLL || most <= 0)
        return -EINVAL;

    let_others_run();
    if (until > now && !epoll_ready(epoll)) {
        struct wait wait = {.ready = any_epoll_event, .argument = epoll, .until = until};
        if (wait_for(&wait) == INTERRUPTED)
            return -EINTR;
    }

    int found = 0;
    for (int i = 0; i < epoll->watch_count && found < most; i++) {
        struct watch *watch = &epoll->watches[i];
        uint32_t ready = watch_events(watch);
        if (!ready)
            continue;

        if (objects[watch->fd])
            watch->seen = objects[watch->fd]->changes;
        if (watch->events & EPOLLONESHOT)
            watch->events = 0;
        events[found++] = (struct epoll_event){ready, watch->data};
    }
    return found;
}

struct polled {
    struct pollfd *fds;
    nfds_t count;
};

static uint32_t poll_events(const struct pollfd *one) {
    if (one->fd < 0)
        return 0;
    return readiness(one->fd, object_of(one->fd)) & (one->events | POLLERR | POLLHUP | POLLNVAL);
}

static bool any_poll_event(void *argument) {
    const struct polled *polled = argument;
    for (nfds_t i = 0; i < polled->count; i++)
        if (poll_events(&polled->fds[i]))
            return true;
    return false;
}

long do_poll(struct pollfd *fds, nfds_t count, int64_t until) {
    struct polled polled = {fds, count};
    let_others_run();
    if (until > now && !any_poll_event(&polled)) {
        struct wait wait = {.ready = any_poll_event, .argument = &polled, .until = until};
        if (wait_for(&wait) == INTERRUPTED)
            return -EINTR;
    }

    int found = 0;
    for (nfds_t i = 0; i < count; i++)
        found += !!(fds[i].revents = poll_events(&fds[i]));
    return found;
}

long do_select(int count, fd_set *readable, fd_set *writable, fd_set *exceptional, int64_t until) {
    struct pollfd fds[FD_SETSIZE];
    int used = 0, found = 0;
    for (int fd = 0; fd < count && fd < FD_SETSIZE; fd++) {
        short events = (readable && FD_ISSET(fd, readable) ? POLLIN : 0) |
                       (writable && FD_ISSET(fd, writable) ? POLLOUT : 0);
        if (events)
            fds[used++] = (struct pollfd){fd, events, 0};
    }

    if (do_poll(fds, used, until) == -EINTR)
        return -EINTR;

    size_t bytes = (count + 63) / 64 * 8;
    if (readable)
        memset(readable, 0, bytes);
    if (writable)
        memset(writable, 0, bytes);
    if (exceptional)
        memset(exceptional, 0, bytes);

    for (int i = 0; i < used; i++) {
        if (fds[i].events & POLLIN && fds[i].revents & (POLLIN | POLLHUP | POLLERR)) {
            FD_SET(fds[i].fd, readable);
            found++;
        }
        if (fds[i].events & POLLOUT && fds[i].revents & (POLLOUT | POLLERR)) {
            FD_SET(fds[i].fd, writable);
            found++;
        }
    }
    return found;
}
