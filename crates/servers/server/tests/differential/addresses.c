// The addresses that a sequence gives to its sockets.

#include "differential.h"
#include <arpa/inet.h>
#include <stddef.h>

// Linux takes the ports of clients from a range that starts at 32768.
enum { FIRST_PORT = 12000, PORT_COUNT = 20000 };

// The port of each address, or 0 if the sequence has not used the address yet.
static int ports[ADDRESS_COUNT];

void forget_addresses(void) {
    memset(ports, 0, sizeof ports);
}

static struct address loopback(int family, int port) {
    struct address address = {0};
    if (family == AF_INET) {
        address.v4 = (struct sockaddr_in){AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {0}};
        address.size = sizeof address.v4;
    } else {
        address.v6 = (struct sockaddr_in6){AF_INET6, htons(port), 0, in6addr_loopback, 0};
        address.size = sizeof address.v6;
    }
    return address;
}

static bool is_free(int family, int type, int port) {
    struct address address = loopback(family, port);
    int fd = must(CALL(socket, family, type, 0), "create a socket");
    long result = CALL(bind, fd, &address.any, address.size);
    close(fd);

    if (result != -EADDRINUSE)
        must(result, "bind a socket to the loopback interface");
    return result == 0;
}

// Returns a port that neither another program nor an earlier sequence uses.
static int find_free_port(int family) {
    // Copies of this program that run at the same time start at different ports.
    static unsigned next;
    if (next == 0)
        next = getpid() * 7919u;

    for (int i = 0; i < PORT_COUNT; i++) {
        int port = FIRST_PORT + next++ % PORT_COUNT;
        if (is_free(family, SOCK_STREAM, port) && is_free(family, SOCK_DGRAM, port))
            return port;
    }
    return must(-EADDRINUSE, "find a free port");
}

// Returns the address with the given index. All calls of a sequence use the same family of IP.
struct address address_of(int family, int index) {
    if (family != AF_UNIX) {
        if (ports[index] == 0)
            ports[index] = find_free_port(family);
        return loopback(family, ports[index]);
    }

    struct address address = {.local = {AF_UNIX}};
    int length = sprintf(address.local.sun_path, "s%d", index);
    address.size = offsetof(struct sockaddr_un, sun_path) + length + 1;
    return address;
}

// Prints an address that a call returned, with the index instead of the port.
void print_address(const struct address *address) {
    printf(" size=%d", address->size);
    if (address->size == 0)
        return;

    int family = address->any.sa_family;
    if (family == AF_UNIX) {
        int length = address->size - offsetof(struct sockaddr_un, sun_path);
        printf(" unix:%.*s", length, address->local.sun_path);
        return;
    }

    char host[INET6_ADDRSTRLEN] = "?";
    const void *bytes = family == AF_INET ? (void *)&address->v4.sin_addr : &address->v6.sin6_addr;
    inet_ntop(family, bytes, host, sizeof host);

    int port = ntohs(address->v4.sin_port);
    for (int index = 0; port != 0 && index < ADDRESS_COUNT; index++) {
        if (ports[index] == port) {
            printf(" %s:s%d", host, index);
            return;
        }
    }
    printf(" %s:%s", host, port == 0 ? "0" : "other");
}
