// The table of open descriptors, and the calls that copy, close and lock descriptors.

#include "differential.h"
#include <sys/file.h>
#include <sys/ioctl.h>

// No sequence opens this descriptor.
enum { UNUSED_FD = FD_LIMIT - 1 };

// The kind of each open descriptor, or 0.
static enum kind kinds[FD_LIMIT];

void set_kind(int fd, enum kind kind) {
    must(fd >= FIRST_FD && fd < UNUSED_FD ? 0 : -EMFILE, "store the descriptor");
    kinds[fd] = kind;
}

enum kind kind_of(int fd) {
    return kinds[fd] ? kinds[fd] : CLOSED;
}

// Returns a random open descriptor of one of the kinds, or -1.
int find_fd(enum kind wanted) {
    int found[FD_LIMIT], count = 0;
    for (int fd = FIRST_FD; fd < FD_LIMIT; fd++) {
        if (kinds[fd] & wanted)
            found[count++] = fd;
    }
    return count ? found[below(count)] : -1;
}

// Returns a descriptor of a usual kind, or -1. Sometimes the descriptor is closed or of a rare
// kind.
int pick_fd(enum kind usual, enum kind rare) {
    if (one_in(100))
        return UNUSED_FD;
    return find_fd(one_in(12) ? usual | rare : usual);
}

// Draws up to four times, so that most calls succeed.
int prefer_fd(enum kind usual, enum kind rare, bool (*is_preferred)(int fd)) {
    int fd = pick_fd(usual, rare);
    for (int retries = below(4); retries > 0 && fd >= 0 && !is_preferred(fd); retries--)
        fd = pick_fd(usual, rare);
    return fd;
}

void close_all(void) {
    for (int fd = FIRST_FD; fd < FD_LIMIT; fd++) {
        // A reset frees the ports at once.
        struct linger reset = {.l_onoff = 1};
        if (kinds[fd] == TCP)
            CALL(setsockopt, fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);

        if (kinds[fd])
            must(CALL(close, fd), "close a descriptor");
        kinds[fd] = 0;
    }
}

void close_fd(int fd) {
    if (report(CALL(close, fd), "close(%d)", fd))
        kinds[fd] = 0;
}

void do_close(void) {
    int fd = pick_fd(ANY & ~EPOLL, EPOLL);
    if (fd >= 0)
        close_fd(fd);
}

void do_dup(void) {
    int fd = pick_fd(ANY, 0);
    if (fd < 0)
        return;

    int target = FIRST_FD + below(10);
    long copy;
    switch (below(4)) {
    case 0:
        report(copy = CALL(dup, fd), "dup(%d)", fd);
        break;
    case 1:
        report(copy = CALL(dup2, fd, target), "dup2(%d, %d)", fd, target);
        break;
    case 2: {
        int flags = sometimes(2, O_CLOEXEC) | sometimes(20, O_APPEND);
        report(copy = CALL(dup3, fd, target, flags), "dup3(%d, %d, %#o)", fd, target, flags);
        break;
    }
    default: {
        int command = ONE_OF(F_DUPFD, F_DUPFD_CLOEXEC);
        report(copy = CALL(fcntl, fd, command, target), "fcntl(%d, %d, %d)", fd, command, target);
    }
    }

    if (copy >= 0)
        set_kind(copy, kinds[fd]);
}

void do_flags(void) {
    int fd = pick_fd(ANY, 0);
    if (fd < 0)
        return;

    if (one_in(4)) {
        int flags = below(2);
        report(CALL(fcntl, fd, F_SETFD, flags), "fcntl(%d, F_SETFD, %d)", fd, flags);
    } else if (one_in(3)) {
        // Pipes and sockets keep O_NONBLOCK, so that no call waits.
        int flags = sometimes(2, O_APPEND) | sometimes(4, O_RDWR);
        flags |= kind_of(fd) & POLLABLE ? O_NONBLOCK : sometimes(2, O_NONBLOCK);
        report(CALL(fcntl, fd, F_SETFL, flags), "fcntl(%d, F_SETFL, %#o)", fd, flags);
    } else if (one_in(4)) {
        int request = ONE_OF(FIOCLEX, FIONCLEX, FIONBIO), on = 1;
        report(CALL(ioctl, fd, request, &on), "ioctl(%d, %#x)", fd, request);
    }

    report(CALL(fcntl, fd, F_GETFD), "fcntl(%d, F_GETFD)", fd);
    report(CALL(fcntl, fd, F_GETFL), "fcntl(%d, F_GETFL)", fd);
}

static void lock_range(int fd) {
    static const struct {
        int number;
        const char *name;
    } commands[] = {
        {F_SETLK, "F_SETLK"},
        {F_OFD_SETLK, "F_OFD_SETLK"},
        {F_GETLK, "F_GETLK"},
        {F_OFD_GETLK, "F_OFD_GETLK"},
    };
    int index = below(LENGTH(commands));
    bool asks = index >= 2;

    struct flock lock = {0};
    // Since Linux 6.5, F_OFD_GETLK accepts F_UNLCK.
    lock.l_type = asks ? ONE_OF(F_RDLCK, F_WRLCK) : ONE_OF(F_RDLCK, F_WRLCK, F_UNLCK);
    lock.l_whence = one_in(8) ? ONE_OF(SEEK_CUR, SEEK_END) : SEEK_SET;
    if (kind_of(fd) == DIRECTORY)
        lock.l_whence = SEEK_SET;
    if (!one_in(3)) {
        lock.l_start = below(12) - 1;
        lock.l_len = below(8) - 1;
    }

    struct flock answer = lock;
    long result = CALL(fcntl, fd, commands[index].number, &answer);
    report(result, "fcntl(%d, %s, type=%d whence=%d start=%ld length=%ld)", fd,
           commands[index].name, lock.l_type, lock.l_whence, lock.l_start, lock.l_len);

    // If several locks conflict, Linux may describe any of them.
    if (asks && result == 0)
        fputs(answer.l_type == F_UNLCK ? " free" : " locked", stdout);
}

void do_lock(void) {
    int fd = pick_fd(REGULAR | DIRECTORY, PATH_ONLY);
    if (fd < 0)
        return;

    if (one_in(3)) {
        int operation = one_in(30) ? 0 : ONE_OF(LOCK_SH, LOCK_EX, LOCK_UN);
        // The order of the checks changed in Linux 6.0.
        if (operation == 0 && kind_of(fd) & (CLOSED | PATH_ONLY))
            return;
        report(CALL(flock, fd, operation | LOCK_NB), "flock(%d, %d | LOCK_NB)", fd, operation);
    } else {
        lock_range(fd);
    }
}
