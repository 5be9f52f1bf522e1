/* TCP connections, which end at the controller. Each has a number that the process or the
 * controller chose. */
#include "shim.h"
#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

static uint32_t next_connection = 1;

void set_first_connection(uint32_t id) {
    next_connection = id;
}

static struct object *waiting_connection(const struct object *listener, uint32_t id) {
    struct object *found;
    for (size_t at = listener->in.start; at < listener->in.end; at += sizeof found) {
        memcpy(&found, listener->in.bytes + at, sizeof found);
        if (found->id == id)
            return found;
    }
    return 0;
}

/* Returns the connection with this number, or 0. The server may not have accepted it yet. */
struct object *connection(uint32_t id) {
    for (int fd = 0; fd <= highest_descriptor; fd++) {
        struct object *object = objects[fd], *waiting = 0;
        if (!object || object->kind < LISTENER)
            continue;
        if (object->kind == LISTENER)
            waiting = waiting_connection(object, id);
        else if (object->id == id)
            return object;
        if (waiting)
            return waiting;
    }
    return 0;
}

/* Returns the port of the end that connects: the same in each run, and different for most
 * connections. */
static uint16_t port_for(uint32_t id) {
    return 32768 + id % 28000;
}

/* Somebody connects to the port. */
void accept_connection(uint16_t port, uint32_t id) {
    for (int fd = 0; fd <= highest_descriptor; fd++) {
        struct object *listener = objects[fd];
        if (!listener || listener->kind != LISTENER || listener->port != port || listener->local)
            continue;

        struct object *object = new_object(STREAM, O_RDWR);
        object->id = id;
        object->port = port;
        object->peer_port = port_for(id);
        buffer_append(&listener->in, &object, sizeof object);
        listener->changes++;
        return;
    }
}

static struct object *socket_of(int fd) {
    struct object *object = object_of(fd);
    return object && (object->kind >= SOCKET || (object->kind == PIPE && object->local)) ? object
                                                                                         : 0;
}

/* Only TCP over IPv4 is simulated. A socket of the family AF_UNIX can listen, but nobody connects
 * to it. Some programs open a socket for datagrams only to ask for the addresses of the machine, so
 * the library reports such a socket when it is used. */
long do_socket(int family, int type, int protocol) {
    (void)protocol;
    if (family != AF_INET && family != AF_UNIX)
        return -EAFNOSUPPORT;

    struct object *object = new_object(SOCKET, (type & SOCK_NONBLOCK ? O_NONBLOCK : 0) | O_RDWR);
    object->local = family == AF_UNIX;
    object->datagrams = family == AF_INET && (type & 0xf) != SOCK_STREAM;
    return new_descriptor(object);
}

static long datagrams_unsupported(void) {
    report_unsupported("datagrams");
    return -ENETUNREACH;
}

long do_bind(int fd, const struct sockaddr *address, socklen_t length) {
    (void)length;
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;
    if (object->datagrams)
        return datagrams_unsupported();

    if (!object->local)
        object->port = ntohs(((const struct sockaddr_in *)address)->sin_port);
    return 0;
}

long do_listen(int fd, int backlog) {
    (void)backlog;
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;
    if (object->kind == LISTENER)
        return 0;

    object->kind = LISTENER;
    if (!object->port)
        object->port = port_for(next_connection++);
    if (!object->local)
        send_record(REPORT_LISTENS, object->port, 0, 0);
    return 0;
}

long do_connect(int fd, const struct sockaddr *address, socklen_t length) {
    (void)length;
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;
    if (object->datagrams)
        return -ENETUNREACH;
    if (object->local || address->sa_family != AF_INET)
        return object->local ? -ENOENT : -EAFNOSUPPORT;

    const struct sockaddr_in *to = (const struct sockaddr_in *)address;
    if (ntohl(to->sin_addr.s_addr) >> 24 != IN_LOOPBACKNET && to->sin_addr.s_addr != INADDR_ANY) {
        report_unsupported("connections to addresses outside of 127.0.0.0/8");
        return -ENETUNREACH;
    }

    if (object->kind == STREAM)
        return object->error ? -object->error : -EISCONN;
    if (object->kind == CONNECTING)
        return -EALREADY;

    object->kind = CONNECTING;
    object->id = next_connection++;
    object->peer_port = ntohs(to->sin_port);
    if (!object->port)
        object->port = port_for(object->id);
    send_record(REPORT_CONNECTS, object->id, &object->peer_port, 2);

    if (object->flags & O_NONBLOCK)
        return -EINPROGRESS;
    wait_ready(object, EPOLLOUT);
    return -object->error;
}

static long write_address(uint16_t port, bool local, struct sockaddr *address, socklen_t *length) {
    if (!address || !length)
        return 0;

    struct sockaddr_in internet = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    sa_family_t none = AF_UNIX;
    socklen_t size = local ? sizeof none : sizeof internet;
    memcpy(address, local ? (void *)&none : (void *)&internet, *length < size ? *length : size);
    *length = size;
    return 0;
}

long do_accept4(int fd, struct sockaddr *address, socklen_t *length, int flags) {
    struct object *listener = socket_of(fd);
    if (!listener)
        return -ENOTSOCK;
    if (listener->kind != LISTENER)
        return -EINVAL;

    long error = wait_ready(listener, EPOLLIN);
    if (error)
        return error;

    struct object *object;
    buffer_take(&listener->in, &object, sizeof object, false);
    if (flags & SOCK_NONBLOCK)
        object->flags |= O_NONBLOCK;
    write_address(object->peer_port, false, address, length);
    return new_descriptor(object);
}

long do_getsockname(int fd, struct sockaddr *address, socklen_t *length) {
    struct object *object = socket_of(fd);
    return object ? write_address(object->port, object->local, address, length) : -ENOTSOCK;
}

long do_getpeername(int fd, struct sockaddr *address, socklen_t *length) {
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;
    if (object->kind != STREAM && object->kind != PIPE)
        return -ENOTCONN;
    return write_address(object->peer_port, object->local, address, length);
}

long do_getsockopt(int fd, int level, int name, void *value, socklen_t *length) {
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;

    int result = 0;
    if (level == SOL_SOCKET)
        switch (name) {
        case SO_ERROR:
            result = object->error;
            break;
        case SO_TYPE:
            result = SOCK_STREAM;
            break;
        case SO_DOMAIN:
            result = object->local ? AF_UNIX : AF_INET;
            break;
        case SO_ACCEPTCONN:
            result = object->kind == LISTENER;
            break;
        case SO_RCVBUF:
        case SO_SNDBUF:
            result = 1 << 18;
            break;
        }

    if (*length > sizeof result)
        memset(value, 0, *length);
    memcpy(value, &result, *length < sizeof result ? *length : sizeof result);
    return 0;
}

long do_setsockopt(int fd, int level, int name, const void *value, socklen_t length) {
    (void)level;
    (void)name;
    (void)value;
    (void)length;
    return socket_of(fd) ? 0 : -ENOTSOCK;
}

/* The peer learns that a connection ended only when it is closed. */
long do_shutdown(int fd, int how) {
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;
    if (object->kind != STREAM && object->kind != PIPE)
        return -ENOTCONN;

    if (how != SHUT_WR) {
        object->ended = true;
        object->changes++;
    }
    return 0;
}

uint32_t socket_readiness(const struct object *object) {
    if (object->kind == LISTENER)
        return buffer_length(&object->in) ? EPOLLIN : 0;
    if (object->kind != STREAM)
        return 0;

    uint32_t ready = EPOLLOUT;
    if (buffer_length(&object->in) || object->ended)
        ready |= EPOLLIN;
    if (object->ended)
        ready |= EPOLLRDHUP;
    if (object->error)
        ready |= EPOLLERR | EPOLLHUP;
    return ready;
}

long read_socket(struct object *object, void *to, size_t length, int flags) {
    if (object->kind == PIPE)
        return read_channel(object, to, length, flags & MSG_PEEK);
    if (object->kind != STREAM && object->kind != CONNECTING)
        return -ENOTCONN;

    long sum = 0;
    do {
        if (!buffer_length(&object->in) && !object->ended) {
            if (flags & MSG_DONTWAIT)
                return sum ? sum : -EAGAIN;
            long error = wait_ready(object, EPOLLIN);
            if (error)
                return sum ? sum : error;
        }

        if (object->error)
            return -object->error;
        if (!buffer_length(&object->in))
            return sum;
        sum += buffer_take(&object->in, (char *)to + sum, length - sum, flags & MSG_PEEK);
    } while (flags & MSG_WAITALL && !(flags & MSG_PEEK) && (size_t)sum < length);
    return sum;
}

long write_socket(struct object *object, const void *from, size_t length, int flags) {
    if (object->kind == PIPE)
        return write_channel(object, from, length);
    if (object->kind == CONNECTING) {
        long error = flags & MSG_DONTWAIT ? -EAGAIN : wait_ready(object, EPOLLOUT);
        if (error)
            return error;
    }

    if (object->datagrams)
        return datagrams_unsupported();
    if (object->kind != STREAM)
        return -ENOTCONN;
    if (object->ended) {
        if (!(flags & MSG_NOSIGNAL))
            do_kill(process_id(), thread_id(), SIGPIPE);
        return -EPIPE;
    }

    if (is_child)
        write_journal(object, from, length);
    else
        send_record(REPORT_SENDS, object->id, from, length);
    return length;
}

void release_socket(struct object *object) {
    struct object *waiting;
    while (object->kind == LISTENER && buffer_take(&object->in, &waiting, sizeof waiting, false)) {
        send_record(REPORT_CLOSES, waiting->id, 0, 0);
        buffer_release(&waiting->in);
        release(waiting, sizeof *waiting);
    }

    if (object->kind == STREAM || object->kind == CONNECTING)
        send_record(REPORT_CLOSES, object->id, 0, 0);
}

long do_recvfrom(int fd, void *to, size_t length, int flags, struct sockaddr *address,
                 socklen_t *address_length) {
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;
    if (address && address_length)
        *address_length = 0; /* as the kernel does for connections */
    return read_socket(object, to, length, flags);
}

long do_sendto(int fd, const void *from, size_t length, int flags) {
    struct object *object = socket_of(fd);
    return object ? write_socket(object, from, length, flags) : -ENOTSOCK;
}

long do_recvmsg(int fd, struct msghdr *message, int flags) {
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;

    message->msg_namelen = message->msg_controllen = message->msg_flags = 0;
    long sum = 0;
    for (size_t i = 0; i < message->msg_iovlen; i++) {
        const struct iovec *part = &message->msg_iov[i];
        if (!part->iov_len)
            continue;
        long done =
            read_socket(object, part->iov_base, part->iov_len, sum ? flags | MSG_DONTWAIT : flags);
        if (done < 0)
            return sum ? sum : done;
        sum += done;
        if ((size_t)done < part->iov_len)
            break;
    }
    return sum;
}

long do_sendmsg(int fd, const struct msghdr *message, int flags) {
    struct object *object = socket_of(fd);
    if (!object)
        return -ENOTSOCK;
    if (message->msg_controllen)
        report_unsupported("sendmsg with control data");

    long sum = 0;
    for (size_t i = 0; i < message->msg_iovlen; i++) {
        const struct iovec *part = &message->msg_iov[i];
        if (!part->iov_len)
            continue;
        long done = write_socket(object, part->iov_base, part->iov_len, flags);
        if (done < 0)
            return sum ? sum : done;
        sum += done;
    }
    return sum;
}
