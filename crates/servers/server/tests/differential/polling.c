// Calls that ask which descriptors are ready, and the descriptors that exist mainly for them.

#include "differential.h"
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/select.h>
#include <sys/timerfd.h>

static const struct timespec no_time;

int ready_events(int fd) {
    struct pollfd entry = {fd, POLLIN | POLLOUT | POLLRDHUP, 0};
    must(CALL(poll, &entry, 1, 0), "poll a descriptor");
    return entry.revents;
}

bool has_input(int fd) {
    return ready_events(fd) & (POLLIN | POLLERR);
}

bool accepts_output(int fd) {
    return (ready_events(fd) & (POLLOUT | POLLHUP)) == POLLOUT;
}

// Fills a new pipe, and then reads whole pages.
// Difference: Linux counts the capacity in pages, so other sizes would have other results.
void do_fill_pipe(void) {
    static char data[17 * 4096];
    int ends[2];
    must(CALL(pipe2, ends, O_NONBLOCK), "create a pipe");

    for (int i = 0; i < 5; i++) {
        int size = 4096 * ONE_OF(1, 2, 15, 16, 17);
        if (one_in(3))
            report(CALL(read, ends[0], data, size), "read(%d, %d)", ends[0], size);
        else
            report(CALL(write, ends[1], data, size), "write(%d, %d)", ends[1], size);
        printf(" events=%#x,%#x", ready_events(ends[0]), ready_events(ends[1]));
    }

    close(ends[0]);
    close(ends[1]);
}

void do_pipe(void) {
    int ends[2];
    int flags = O_NONBLOCK | sometimes(2, O_CLOEXEC);

    if (report(CALL(pipe2, ends, flags), "pipe2(%#o)", flags)) {
        printf(" %d %d", ends[0], ends[1]);
        set_kind(ends[0], PIPE);
        set_kind(ends[1], PIPE);
    }
}

// Opens, creates or removes a named pipe.
void do_named_pipe(void) {
    if (one_in(12)) {
        report(CALL(unlink, "pipe"), "unlink(pipe)");
        return;
    }

    int flags = ONE_OF(O_RDONLY, O_RDONLY, O_WRONLY, O_WRONLY | O_TRUNC, O_RDWR) | O_NONBLOCK;
    long fd = CALL(open, "pipe", flags);
    if (report(fd, "open(pipe, %#o)", flags))
        set_kind(fd, PIPE);
    else
        report(CALL(mknod, "pipe", S_IFIFO | 0666), "mknod(pipe)");
}

void do_eventfd(void) {
    int value = below(3);
    int flags = EFD_NONBLOCK | sometimes(2, EFD_CLOEXEC) | sometimes(3, EFD_SEMAPHORE);

    long fd = CALL(eventfd2, value, flags);
    if (report(fd, "eventfd2(%d, %#o)", value, flags))
        set_kind(fd, EVENTFD);
}

// Creates or sets a timer. The timer is off, or it expires long after the sequence.
void do_timerfd(void) {
    long fd = find_fd(TIMERFD);
    if (fd < 0) {
        fd = CALL(timerfd_create, CLOCK_MONOTONIC, TFD_NONBLOCK);
        if (report(fd, "timerfd_create()"))
            set_kind(fd, TIMERFD);
        return;
    }

    struct itimerspec old, new = {.it_interval = {below(3)}, .it_value = {ONE_OF(0, 1000, -1)}};
    long result = CALL(timerfd_settime, fd, 0, &new, &old);
    if (report(result, "timerfd_settime(%ld, %ld, interval=%ld)", fd, new.it_value.tv_sec,
               new.it_interval.tv_sec))
        printf(" was_set=%d interval=%ld", old.it_value.tv_sec > 0, old.it_interval.tv_sec);
}

// The events of epoll have the same values as the events of poll.
static int draw_events(void) {
    return ONE_OF(POLLIN, POLLIN, POLLOUT, POLLIN | POLLOUT, POLLIN | POLLOUT, 0) |
           sometimes(2, POLLRDHUP) | sometimes(8, POLLPRI) | sometimes(12, POLLRDNORM | POLLWRNORM);
}

void do_poll(void) {
    struct pollfd entries[4];
    int count = 1 + below(LENGTH(entries));
    for (int i = 0; i < count; i++) {
        entries[i].fd = pick_fd(POLLABLE, ANY);
        entries[i].events = draw_events();
        entries[i].revents = -1;
    }

    struct timespec timeout = no_time;
    long result =
        one_in(2) ? CALL(poll, entries, count, 0) : CALL(ppoll, entries, count, &timeout, NULL, 8);
    report(result, "poll()");
    for (int i = 0; i < count; i++)
        printf(" %d:%#x->%#x", entries[i].fd, entries[i].events, entries[i].revents);
}

static void print_sets(const fd_set sets[3]) {
    for (int set = 0; set < 3; set++) {
        for (int fd = 0; fd < FD_LIMIT; fd++) {
            if (FD_ISSET(fd, &sets[set]))
                printf(" %c%d", "rwe"[set], fd);
        }
    }
}

void do_select(void) {
    fd_set asked[3] = {0}, ready[3];
    for (int i = 0; i < 6; i++) {
        int fd = pick_fd(POLLABLE, ANY & ~PATH_ONLY);
        int set = ONE_OF(0, 0, 1, 1, 2);
        if (fd >= 0)
            FD_SET(fd, &asked[set]);
    }
    memcpy(ready, asked, sizeof ready);

    struct timespec timeout = no_time;
    long result = one_in(2) ? CALL(select, FD_LIMIT, &ready[0], &ready[1], &ready[2], &timeout)
                            : CALL(pselect6, FD_LIMIT, &ready[0], &ready[1], &ready[2], &timeout);
    report(result, "select()");
    print_sets(asked);
    fputs(" ->", stdout);
    print_sets(ready);
}

// The descriptors that an epoll instance probably watches.
static bool added[FD_LIMIT];

void forget_watches(void) {
    memset(added, 0, sizeof added);
}

static bool was_added(int fd) {
    return fd >= 0 && added[fd];
}

static bool was_not_added(int fd) {
    return !added[fd];
}

// Difference: Linux repeats the edge of EPOLLOUT when a socket frees a part of its send buffer, and
// when TCP receives the acknowledgement of its end.
static uint32_t draw_edges(int fd) {
    int events = ONE_OF(EPOLLIN, EPOLLOUT, EPOLLIN | EPOLLOUT);
    if (kind_of(fd) == TCP)
        events |= EPOLLIN;
    else if (kind_of(fd) & SOCKET)
        events = EPOLLIN;
    return EPOLLET | events | sometimes(2, EPOLLRDHUP);
}

void do_epoll_control(void) {
    long epoll = pick_fd(EPOLL, PIPE);
    if (epoll < 0 || one_in(30)) {
        int flags = sometimes(2, EPOLL_CLOEXEC);
        if (report(epoll = CALL(epoll_create1, flags), "epoll_create1(%#o)", flags))
            set_kind(epoll, EPOLL);
        return;
    }

    static const char *const names[] = {"0", "ADD", "DEL", "MOD"};
    int operation = one_in(2) || !was_added(find_fd(POLLABLE | EPOLL))
                        ? EPOLL_CTL_ADD
                        : ONE_OF(EPOLL_CTL_MOD, EPOLL_CTL_MOD, EPOLL_CTL_DEL);
    int fd = prefer_fd(POLLABLE, ANY, operation == EPOLL_CTL_ADD ? was_not_added : was_added);
    if (fd < 0)
        return;

    struct epoll_event event = {.events = draw_events()};
    if (kind_of(fd) != EPOLL && one_in(2))
        event.events = draw_edges(fd);
    event.events |= sometimes(6, EPOLLONESHOT);
    // The data names the descriptor and the call, so it is unique.
    event.data.u64 = fd * 100 + reported_calls;

    long result = CALL(epoll_ctl, epoll, operation, fd, &event);
    if (result == 0)
        added[fd] = operation != EPOLL_CTL_DEL;
    report(result, "epoll_ctl(%ld, %s, %d, %#x, data=%d)", epoll, names[operation], fd,
           event.events, (int)event.data.u64);
}

static int compare_events(const void *left, const void *right) {
    const struct epoll_event *a = left, *b = right;
    return (int)a->data.u64 - (int)b->data.u64;
}

void do_epoll_wait(void) {
    int epoll = pick_fd(EPOLL, PIPE);
    if (epoll < 0)
        return;

    // The array has room for all events, because their order is not specified.
    struct epoll_event events[FD_LIMIT];
    int room = kind_of(epoll) == EPOLL && one_in(50) ? 0 : LENGTH(events);
    long count = one_in(2) ? CALL(epoll_wait, epoll, events, room, 0)
                           : CALL(epoll_pwait, epoll, events, room, 0, NULL, 8);
    if (!report(count, "epoll_wait(%d, %d)", epoll, room))
        return;

    qsort(events, count, sizeof events[0], compare_events);
    for (int i = 0; i < count; i++)
        printf(" %d:%#x", (int)events[i].data.u64, events[i].events);
}
