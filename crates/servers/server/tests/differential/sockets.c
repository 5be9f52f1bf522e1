// Calls on TCP, UDP and Unix sockets.

#include "differential.h"
#include <netinet/tcp.h>
#include <poll.h>

// The kinds of sockets and the family of IP that this sequence uses.
static enum kind socket_kinds;
static int ip_family;

// The number of sends of each TCP descriptor, and of all Unix sockets for datagrams.
static int tcp_sends[FD_LIMIT], unix_sends;

void use_sockets(enum kind kinds) {
    socket_kinds = kinds;
    ip_family = one_in(3) ? AF_INET6 : AF_INET;
#ifdef NO_IPV6
    ip_family = AF_INET;
#endif

    memset(tcp_sends, 0, sizeof tcp_sends);
    unix_sends = 0;
}

// Counts a send, and returns whether the sequence may make it.
// Difference: Linux queues only 10 datagrams, and delays the 11th unacknowledged packet of TCP.
bool may_send(int fd) {
    if (kind_of(fd) == TCP)
        return ++tcp_sends[fd] <= 10;
    return !(kind_of(fd) & (UNIX_DATAGRAM | UNIX_SEQPACKET)) || ++unix_sends <= 10;
}

// Difference: on Linux, closing a socket with an unread empty message may cause no reset.
int draw_message_size(int fd) {
    return one_in(20) && kind_of(fd) != UNIX_SEQPACKET ? 0 : 1 + below(20);
}

static enum kind draw_kind(void) {
    enum kind kind;
    do
        kind = ONE_OF(TCP, UDP, UNIX_STREAM, UNIX_STREAM, UNIX_DATAGRAM, UNIX_SEQPACKET);
    while (!(kind & socket_kinds));
    return kind;
}

static int family_of(enum kind kind) {
    return kind & (UNIX_CONNECTION | UNIX_DATAGRAM) ? AF_UNIX : ip_family;
}

static int type_of(enum kind kind) {
    if (kind == UNIX_SEQPACKET)
        return SOCK_SEQPACKET | SOCK_NONBLOCK;
    return (kind & STREAM_SOCKET ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK;
}

static const char *name_of(enum kind kind) {
    if (kind == UNIX_SEQPACKET)
        return "Unix seqpacket";
    if (family_of(kind) == AF_UNIX)
        return kind == UNIX_STREAM ? "Unix stream" : "Unix datagram";
    if (ip_family == AF_INET6)
        return kind == TCP ? "TCP6" : "UDP6";
    return kind == TCP ? "TCP" : "UDP";
}

// Returns whether a stream socket neither listens nor has had a connection.
static bool is_new(int fd) {
    return kind_of(fd) & CONNECTION && (ready_events(fd) & (POLLHUP | POLLRDHUP)) == POLLHUP;
}

// Difference: Linux can use a TCP socket again after its connection has ended.
static bool has_ended(int fd) {
    return kind_of(fd) == TCP && ready_events(fd) & POLLHUP && !is_new(fd);
}

static struct address own_address(int fd) {
    struct address address = {.size = sizeof address.local};
    must(CALL(getsockname, fd, &address.any, &address.size), "get the address of a socket");
    return address;
}

static bool has_peer(int fd) {
    struct address address = {.size = sizeof address.local};
    return CALL(getpeername, fd, &address.any, &address.size) == 0;
}

static void turn_on(int fd, int level, int option) {
    int on = 1;
    must(CALL(setsockopt, fd, level, option, &on, sizeof on), "set an option");
}

static bool bind_to(int fd, int index) {
    struct address address = address_of(family_of(kind_of(fd)), index);
    return report(CALL(bind, fd, &address.any, address.size), "bind(%d, s%d)", fd, index);
}

static void bind_to_any_port(int fd) {
    struct address address = address_of(ip_family, 0);
    address.v4.sin_port = 0;
    report(CALL(bind, fd, &address.any, address.size), "bind(%d, port 0)", fd);
}

static int new_socket(enum kind kind) {
    int flags = sometimes(2, SOCK_CLOEXEC);
    long fd = CALL(socket, family_of(kind), type_of(kind) | flags, 0);
    report(fd, "socket(%s, %#o)", name_of(kind), flags);
    set_kind(must(fd, "create a socket"), kind);

    if (kind == TCP) {
        // Otherwise small writes wait for a timer, and closed connections keep their port.
        turn_on(fd, IPPROTO_TCP, TCP_NODELAY);
        turn_on(fd, SOL_SOCKET, SO_REUSEADDR);
    }

    // Otherwise the first send would bind the socket to all interfaces.
    if (kind == UDP && (one_in(4) || !bind_to(fd, below(ADDRESS_COUNT))))
        bind_to_any_port(fd);
    if (kind == UNIX_DATAGRAM && one_in(2))
        bind_to(fd, below(ADDRESS_COUNT));
    return fd;
}

void do_socket(void) {
    new_socket(draw_kind());
}

void do_socketpair(void) {
    enum kind kind = ONE_OF(UNIX_STREAM, UNIX_STREAM, UNIX_DATAGRAM, UNIX_SEQPACKET);
    int ends[2];

    long result = CALL(socketpair, AF_UNIX, type_of(kind), 0, ends);
    if (report(result, "socketpair(%s)", name_of(kind))) {
        printf(" %d %d", ends[0], ends[1]);
        set_kind(ends[0], kind);
        set_kind(ends[1], kind);
    }
}

void do_bind(void) {
    int fd = pick_fd(SOCKET, ANY);
    if (fd < 0 || has_ended(fd))
        return;

    // Difference: Linux gives a late name also to the datagrams that the socket has sent before.
    if (kind_of(fd) == UNIX_DATAGRAM || (kind_of(fd) == UNIX_SEQPACKET && !is_new(fd)))
        return;

    // Before Linux 5.14, a second name created a file although the call failed.
    if (kind_of(fd) & UNIX_CONNECTION && own_address(fd).size > sizeof(sa_family_t))
        return;

    int index = below(ADDRESS_COUNT);
    if (family_of(kind_of(fd)) == AF_UNIX && one_in(3)) {
        struct address address = address_of(AF_UNIX, index);
        report(CALL(unlink, address.local.sun_path), "unlink(s%d)", index);
    }

    bind_to(fd, index);
}

static bool has_host(int fd) {
    struct address address = own_address(fd);
    return ip_family == AF_INET ? address.v4.sin_addr.s_addr != INADDR_ANY
                                : !IN6_IS_ADDR_UNSPECIFIED(&address.v6.sin6_addr);
}

static void listen_on(int fd) {
    // A socket without an address would listen on all interfaces.
    if (kind_of(fd) != TCP || has_host(fd))
        report(CALL(listen, fd, 100), "listen(%d)", fd);
}

void do_listen(void) {
    int fd = pick_fd(CONNECTION, ANY);
    if (fd >= 0 && !has_ended(fd))
        listen_on(fd);
}

static void connect_to(int fd, int index, bool blocks) {
    struct address address = address_of(family_of(kind_of(fd)), index);
    if (blocks)
        must(CALL(fcntl, fd, F_SETFL, 0), "clear O_NONBLOCK");

    long result = CALL(connect, fd, &address.any, address.size);
    report(result, "connect(%d, s%d%s)", fd, index, blocks ? ", blocking" : "");

    if (blocks)
        must(CALL(fcntl, fd, F_SETFL, O_NONBLOCK), "set O_NONBLOCK");
}

// Calls `connect` up to three times for a new socket, as a program does that waits for the result
// or tries again. On the loopback interface, a blocking call also returns at once.
static void connect_repeatedly(void) {
    int fd = new_socket(TCP);
    for (int count = 1 + below(3); count > 0; count--)
        connect_to(fd, below(ADDRESS_COUNT), one_in(2));

    // After a failure, other calls' results vary between Linux versions.
    if (is_new(fd))
        close_fd(fd);
}

void do_connect(void) {
    if (socket_kinds & TCP && one_in(4)) {
        connect_repeatedly();
        return;
    }

    int fd = one_in(2) ? new_socket(draw_kind()) : pick_fd(SOCKET, ANY);
    if (fd < 0 || has_ended(fd))
        return;

    // Difference: the loader accepts any pair of ports, and no socket connects to itself.
    if (kind_of(fd) == TCP && is_new(fd) && has_host(fd))
        return;
    // Difference: Linux drops the datagrams of a Unix socket that changes its peer.
    if (kind_of(fd) == UNIX_DATAGRAM && has_peer(fd))
        return;

    connect_to(fd, below(ADDRESS_COUNT), false);
}

static void accept_on(int fd) {
    struct address peer = {.size = sizeof peer.local};
    int flags = SOCK_NONBLOCK | sometimes(2, SOCK_CLOEXEC);

    long connection = CALL(accept4, fd, &peer.any, &peer.size, flags);
    if (report(connection, "accept4(%d, %#o)", fd, flags)) {
        set_kind(connection, kind_of(fd));
        print_address(&peer);
    }
}

static bool is_listening(int fd) {
    int value = 0;
    socklen_t size = sizeof value;
    CALL(getsockopt, fd, SOL_SOCKET, SO_ACCEPTCONN, &value, &size);
    return value;
}

void do_accept(void) {
    int fd = prefer_fd(CONNECTION, ANY, is_listening);
    if (fd >= 0)
        accept_on(fd);
}

// Makes all calls that connect two new sockets.
void do_connection(void) {
    enum kind kind = draw_kind();
    int index = below(ADDRESS_COUNT);

    int server = new_socket(kind);
    bool is_bound = kind == UDP || bind_to(server, index);
    if (is_bound && kind & CONNECTION)
        listen_on(server);

    int client = new_socket(kind);
    if (kind == TCP && one_in(4))
        bind_to_any_port(client);
    connect_to(client, index, kind == TCP && one_in(3));

    if (is_bound && kind & CONNECTION)
        accept_on(server);
}

void do_send(void) {
    int fd = prefer_fd(SOCKET, ANY, accepts_output);
    if (fd < 0 || !may_send(fd))
        return;

    int size = draw_message_size(fd);
    char *data = random_text(size);
    int flags = sometimes(2, MSG_NOSIGNAL) | sometimes(4, MSG_DONTWAIT);

    char shown[16] = "NULL";
    struct address address = {0};
    if (kind_of(fd) & (UDP | UNIX_DATAGRAM) ? !one_in(3) : one_in(30)) {
        int index = below(ADDRESS_COUNT);
        address = address_of(family_of(kind_of(fd)), index);
        sprintf(shown, "s%d", index);
    }
    void *to = address.size ? &address.any : NULL;

    if (one_in(3)) {
        int first = below(size + 1);
        struct iovec parts[] = {{data, first}, {data + first, size - first}};
        struct msghdr message = {to, address.size, parts, 2, NULL, 0, 0};
        long result = CALL(sendmsg, fd, &message, flags);
        report(result, "sendmsg(%d, %d, %#x, %s)", fd, size, flags, shown);
    } else {
        long result = CALL(sendto, fd, data, size, flags, to, address.size);
        report(result, "sendto(%d, %d, %#x, %s)", fd, size, flags, shown);
    }
}

void do_receive(void) {
    int fd = prefer_fd(SOCKET, ANY, has_input);
    if (fd < 0)
        return;

    char data[64];
    int size = one_in(2) ? LENGTH(data) : 1 + below(12);
    int flags = sometimes(5, MSG_PEEK) | sometimes(4, MSG_DONTWAIT);
    // Difference: on Linux, a Unix socket can lose a reset error with MSG_WAITALL.
    if (kind_of(fd) != UNIX_STREAM)
        flags |= sometimes(10, MSG_WAITALL);
    if (kind_of(fd) & (UDP | UNIX_DATAGRAM | UNIX_SEQPACKET))
        flags |= sometimes(5, MSG_TRUNC);

    struct address from = {.size = sizeof from.local};
    long result;
    if (one_in(3)) {
        int first = below(size + 1);
        struct iovec parts[] = {{data, first}, {data + first, size - first}};
        struct msghdr message = {&from.any, from.size, parts, 2, NULL, 0, 0};
        result = CALL(recvmsg, fd, &message, flags);
        if (report(result, "recvmsg(%d, %d, %#x)", fd, size, flags))
            printf(" flags=%#x", message.msg_flags);
        from.size = message.msg_namelen;
    } else {
        result = CALL(recvfrom, fd, data, size, flags, &from.any, &from.size);
        report(result, "recvfrom(%d, %d, %#x)", fd, size, flags);
    }

    if (result > 0) {
        print_data(data, result < size ? result : size);
        print_address(&from);
    }
}

void do_shutdown(void) {
    int fd = prefer_fd(SOCKET, ANY, accepts_output);
    // Difference: Linux remembers this call for the next connection of a new socket.
    if (fd < 0 || is_new(fd))
        return;

    int how = one_in(30) ? 5 : ONE_OF(SHUT_WR, SHUT_WR, SHUT_RD, SHUT_RDWR);
    // Linux versions return different errors for a later send that also has no address.
    if (kind_of(fd) == UNIX_DATAGRAM)
        how = SHUT_RD;
    report(CALL(shutdown, fd, how), "shutdown(%d, %d)", fd, how);
}

void do_socket_name(void) {
    int fd = pick_fd(SOCKET, ANY);
    if (fd < 0)
        return;

    struct address address = {.size = sizeof address.local};
    bool is_known;
    if (one_in(2))
        is_known =
            report(CALL(getsockname, fd, &address.any, &address.size), "getsockname(%d)", fd);
    else
        is_known =
            report(CALL(getpeername, fd, &address.any, &address.size), "getpeername(%d)", fd);

    if (is_known)
        print_address(&address);
}

#define OPTION(level, name, is_writable)                                                           \
    { level, name, #name, is_writable }

void do_socket_option(void) {
    static const struct option {
        int level, number;
        const char *name;
        bool is_writable;
    } options[] = {
        OPTION(SOL_SOCKET, SO_ERROR, false),      OPTION(SOL_SOCKET, SO_ERROR, false),
        OPTION(SOL_SOCKET, SO_ERROR, false),      OPTION(SOL_SOCKET, SO_TYPE, false),
        OPTION(SOL_SOCKET, SO_DOMAIN, false),     OPTION(SOL_SOCKET, SO_PROTOCOL, false),
        OPTION(SOL_SOCKET, SO_ACCEPTCONN, false), OPTION(SOL_SOCKET, SO_REUSEADDR, false),
        OPTION(SOL_SOCKET, SO_KEEPALIVE, true),   OPTION(SOL_SOCKET, SO_BROADCAST, true),
        OPTION(IPPROTO_TCP, TCP_NODELAY, false),
    };

    int fd = pick_fd(SOCKET, ANY);
    if (fd < 0)
        return;

    if (kind_of(fd) == TCP && one_in(6)) {
        struct linger reset = {.l_onoff = 1};
        long result = CALL(setsockopt, fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
        report(result, "setsockopt(%d, SO_LINGER, 0 seconds)", fd);
        return;
    }

    const struct option *option = &options[below(LENGTH(options))];
    if (option->level == IPPROTO_TCP && kind_of(fd) != TCP)
        return;

    int value = below(3);
    socklen_t size = sizeof value;
    if (option->is_writable && one_in(2)) {
        long result = CALL(setsockopt, fd, option->level, option->number, &value, size);
        report(result, "setsockopt(%d, %s, %d)", fd, option->name, value);
    }

    long result = CALL(getsockopt, fd, option->level, option->number, &value, &size);
    if (report(result, "getsockopt(%d, %s)", fd, option->name))
        printf(" value=%d size=%d", value, size);
}
