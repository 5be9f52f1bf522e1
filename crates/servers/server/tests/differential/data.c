// Calls that read and write the data of files, pipes and sockets.

#include "differential.h"
#include <sys/ioctl.h>
#include <sys/uio.h>

// Files sometimes get more than a page. These sizes never fill a pipe or a socket.
static int draw_size(int fd) {
    if (kind_of(fd) & (EVENTFD | TIMERFD))
        return one_in(10) ? 4 : 8;
    if (kind_of(fd) == REGULAR && one_in(10))
        return 4000 + below(1000);
    return draw_message_size(fd);
}

static long draw_offset(void) {
    return one_in(8) ? 4080 + below(32) : below(40) - 1;
}

// For these kinds, vector and offset errors vary between Linux versions.
enum { ONLY_PLAIN_CALLS = EVENTFD | TIMERFD | EPOLL | DIRECTORY };

static bool uses_vector(int fd) {
    return !(kind_of(fd) & ONLY_PLAIN_CALLS) && one_in(3);
}

static bool uses_offset(int fd) {
    return !(kind_of(fd) & ONLY_PLAIN_CALLS) && one_in(kind_of(fd) == REGULAR ? 3 : 40);
}

void do_read(void) {
    int fd = prefer_fd(REGULAR | POLLABLE, ANY, has_input);
    if (fd < 0)
        return;

    char data[8192];
    int size = draw_size(fd) * (one_in(3) && kind_of(fd) != REGULAR ? 10 : 1);
    int first = below(size + 1);
    struct iovec parts[] = {{data, first}, {data + first, size - first}};
    bool vector = uses_vector(fd);
    const char *suffix = vector ? "v" : "";

    long result;
    if (uses_offset(fd)) {
        long offset = draw_offset();
        result =
            vector ? CALL(preadv, fd, parts, 2, offset) : CALL(pread64, fd, data, size, offset);
        report(result, "pread%s(%d, %d, %ld)", suffix, fd, size, offset);
    } else {
        result = vector ? CALL(readv, fd, parts, 2) : CALL(read, fd, data, size);
        report(result, "read%s(%d, %d)", suffix, fd, size);
    }

    if (result > 0)
        print_data(data, result);
}

static void record_size_of(int fd) {
    struct stat status;
    if (kind_of(fd) == REGULAR && CALL(fstat, fd, &status) == 0)
        record_size(&status);
}

static void write_eventfd(int fd) {
    uint64_t value = one_in(8) ? ONE_OF(0, -1, -2) : 1 + below(3);
    int size = draw_size(fd);
    report(CALL(write, fd, &value, size), "write(%d, %d, value=%ld)", fd, size, (long)value);
}

void do_write(void) {
    int fd = prefer_fd((REGULAR | POLLABLE) & ~TIMERFD, ANY, accepts_output);
    if (fd < 0 || !may_send(fd))
        return;
    if (kind_of(fd) == EVENTFD) {
        write_eventfd(fd);
        return;
    }

    int size = draw_size(fd);
    char *data = random_text(size);
    int first = below(size + 1);
    struct iovec parts[] = {{data, first}, {data + first, size - first}};
    bool vector = uses_vector(fd);
    const char *suffix = vector ? "v" : "";

    if (uses_offset(fd)) {
        long offset = draw_offset();
        long result =
            vector ? CALL(pwritev, fd, parts, 2, offset) : CALL(pwrite64, fd, data, size, offset);
        report(result, "pwrite%s(%d, %d, %ld)", suffix, fd, size, offset);
    } else {
        long result = vector ? CALL(writev, fd, parts, 2) : CALL(write, fd, data, size);
        report(result, "write%s(%d, %d)", suffix, fd, size);
    }
    record_size_of(fd);
}

void do_seek(void) {
    int fd = pick_fd(REGULAR, PIPE | SOCKET | PATH_ONLY);
    if (fd < 0)
        return;

    // SEEK_DATA and SEEK_HOLE depend on the file system.
    int whence = one_in(30) ? 9 : ONE_OF(SEEK_SET, SEEK_CUR, SEEK_END);
    long offset = whence == SEEK_SET ? draw_offset() : below(30) - 15;
    report(CALL(lseek, fd, offset, whence), "lseek(%d, %ld, %d)", fd, offset, whence);
}

void do_resize(void) {
    int fd = pick_fd(REGULAR, DIRECTORY | PIPE | SOCKET | PATH_ONLY);
    if (fd < 0)
        return;

    long offset = draw_offset();
    if (one_in(2)) {
        report(CALL(ftruncate, fd, offset), "ftruncate(%d, %ld)", fd, offset);
    } else {
        int mode = ONE_OF(0, 0, FALLOC_FL_KEEP_SIZE, FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE);
        int size = draw_size(fd);
        long result = CALL(fallocate, fd, mode, offset, size);
        report(result, "fallocate(%d, %d, %ld, %d)", fd, mode, offset, size);
    }
    record_size_of(fd);
}

void do_sync(void) {
    int fd = pick_fd(REGULAR | DIRECTORY, ANY);
    if (fd < 0)
        return;

    if (one_in(2))
        report(CALL(fsync, fd), "fsync(%d)", fd);
    else
        report(CALL(fdatasync, fd), "fdatasync(%d)", fd);
}

static ino_t inode_of(int fd) {
    struct stat status;
    return CALL(fstat, fd, &status) == 0 ? status.st_ino : 0;
}

// Opens a file that no other call changes. A socket refers to the pages of a file that was sent, so
// a later write would change the data in the socket.
static int open_constant_file(void) {
    int fd = must(CALL(open, "constant", O_RDWR | O_CREAT | O_EXCL, 0600), "create a file");
    must(CALL(unlink, "constant"), "remove a file");
    must(CALL(pwrite64, fd, random_text(25), 25, 0), "write a file");
    return fd;
}

static void send_file(int to, int from) {
    int size = 1 + below(30);
    if (one_in(2)) {
        long start = below(30), offset = start;
        long result = CALL(sendfile, to, from, &offset, size);
        report(result, "sendfile(%d, %d, %ld, %d)", to, from, start, size);
        printf(" offset=%ld", offset);
    } else {
        report(CALL(sendfile, to, from, NULL, size), "sendfile(%d, %d, NULL, %d)", to, from, size);
    }
}

void do_sendfile(void) {
    int to = prefer_fd(REGULAR | STREAM_SOCKET, 0, accepts_output);
    if (to < 0 || !may_send(to))
        return;

    if (kind_of(to) & STREAM_SOCKET) {
        int from = open_constant_file();
        send_file(to, from);
        close(from);
        return;
    }

    // The result of an overlapping copy depends on the file system.
    int from = pick_fd(REGULAR, 0);
    if (from >= 0 && inode_of(from) != inode_of(to))
        send_file(to, from);
}

void do_count_unread(void) {
    int fd = pick_fd(REGULAR | PIPE | SOCKET, 0);
    if (fd < 0)
        return;

    int count;
    if (report(CALL(ioctl, fd, FIONREAD, &count), "ioctl(%d, FIONREAD)", fd))
        printf(" count=%d", count);
}
