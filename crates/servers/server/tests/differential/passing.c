// Calls that pass a descriptor or credentials through a Unix socket.

#include "differential.h"

// The buffer for a control message with one descriptor.
union control {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

// Sends a file or an end of a pipe. A socket could hold itself, and Linux frees such a cycle later.
void do_send_fd(void) {
    int fd = prefer_fd(UNIX_CONNECTION, 0, accepts_output);
    int passed = find_fd(REGULAR | PIPE);
    if (fd < 0 || passed < 0 || !may_send(fd))
        return;

    union control control = {.header = {CMSG_LEN(sizeof passed), SOL_SOCKET, SCM_RIGHTS}};
    memcpy(CMSG_DATA(&control.header), &passed, sizeof passed);

    int size = 1 + below(8);
    struct iovec part = {random_text(size), size};
    struct msghdr message = {NULL, 0, &part, 1, &control, sizeof control, 0};
    report(CALL(sendmsg, fd, &message, 0), "sendmsg(%d, %d, passing %d)", fd, size, passed);
}

void do_receive_fd(void) {
    int fd = prefer_fd(UNIX_CONNECTION, 0, has_input);
    if (fd < 0)
        return;

    char data[64];
    int size = one_in(2) ? LENGTH(data) : 1 + below(12);
    int space = one_in(6) ? 0 : sizeof(union control);
    int flags = sometimes(2, MSG_CMSG_CLOEXEC);

    union control control;
    struct iovec part = {data, size};
    struct msghdr message = {NULL, 0, &part, 1, &control, space, 0};
    long result = CALL(recvmsg, fd, &message, flags);
    if (!report(result, "recvmsg(%d, %d, %#x, space=%d)", fd, size, flags, space))
        return;

    print_data(data, result);
    // Only some versions of Linux repeat MSG_CMSG_CLOEXEC.
    printf(" flags=%#x control=%zu", message.msg_flags & ~flags, message.msg_controllen);
    if (message.msg_controllen == 0)
        return;

    int received;
    memcpy(&received, CMSG_DATA(&control.header), sizeof received);
    printf(" fd=%d closes_on_exec=%ld", received, CALL(fcntl, received, F_GETFD));

    struct stat status;
    must(CALL(fstat, received, &status), "get the status of a received descriptor");
    set_kind(received, S_ISFIFO(status.st_mode) ? PIPE : REGULAR);
}

// Receives credentials on a new pair of sockets, with a buffer that may be too short.
void do_credentials(void) {
    int type = ONE_OF(SOCK_STREAM, SOCK_DGRAM, SOCK_SEQPACKET), ends[2], on = 1;
    must(CALL(socketpair, AF_UNIX, type, 0, ends), "create two sockets");
    must(CALL(setsockopt, ends[0], SOL_SOCKET, SO_PASSCRED, &on, sizeof on), "set an option");
    must(CALL(write, ends[1], "a", 1), "send a byte");

    struct {
        struct cmsghdr header;
        struct ucred sender;
    } control = {0};
    char data;
    int space = 4 * below(sizeof control / 4 + 1);
    struct iovec part = {&data, 1};
    struct msghdr message = {NULL, 0, &part, 1, &control, space, 0};
    report(CALL(recvmsg, ends[0], &message, 0), "recvmsg(type %d, space=%d)", type, space);
    printf(" flags=%#x control=%zu length=%zu type=%d is_own=%d", message.msg_flags,
           message.msg_controllen, control.header.cmsg_len, control.header.cmsg_type,
           control.sender.pid == getpid());

    close(ends[0]);
    close(ends[1]);
}
