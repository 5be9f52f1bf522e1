// Calls that fill the buffers of sockets.
// Difference: the number of bytes that fit is not the same, so the program does not print it.

#include "differential.h"

static char data[1 << 16];

static int set_size(int fd, int option) {
    int wanted = ONE_OF(3000, 8000, 20000), size;
    socklen_t length = sizeof size;
    must(CALL(setsockopt, fd, SOL_SOCKET, option, &wanted, length), "set a size");
    must(CALL(getsockopt, fd, SOL_SOCKET, option, &size, &length), "get a size");

    report(size, "size(%d, option %d, %d)", fd, option, wanted);
    return size;
}

// Repeats `read` or `write` until it fails. Returns the number of bytes.
static long repeat(long call, int fd, int size) {
    long total = 0, result;
    while ((result = CALL_PADDED(call, fd, data, size, 0, 0, 0)) > 0 && total < 1 << 20)
        total += result;

    report(result, "repeated %s(%d, %d)", call == SYS_read ? "read" : "write", fd, size);
    return total;
}

// Fills a new pair of Unix sockets. Then the receiver reads everything or is closed.
void do_fill_socket(void) {
    int type = ONE_OF(SOCK_STREAM, SOCK_DGRAM, SOCK_SEQPACKET), ends[2];
    report(CALL(socketpair, AF_UNIX, type | SOCK_NONBLOCK, 0, ends), "socketpair(%d)", type);
    set_size(ends[0], SO_RCVBUF);
    int size = set_size(ends[1], SO_SNDBUF);

    long sent = repeat(SYS_write, ends[1], ONE_OF(500, 4000, size - 32, size - 31, sizeof data));
    printf(" has_sent=%d events=%#x", sent > 0, ready_events(ends[1]));

    if (one_in(2)) {
        long received = repeat(SYS_read, ends[0], sizeof data);
        printf(" missing=%ld events=%#x", sent - received, ready_events(ends[1]));
    }

    report(CALL(close, ends[0]), "close(%d)", ends[0]);
    printf(" events=%#x", ready_events(ends[1]));
    report(CALL(write, ends[1], data, 1), "write(%d, 1)", ends[1]);
    close(ends[1]);
}
