/* A server for the tests, with known timeouts. Two nodes send each other heartbeats.
 * Usage: heartbeat PORT OTHER_PORT [resentful]
 *
 * A node suspects its peer after SUSPECT ms of silence. It confirms a write at the next heartbeat
 * of the peer, or after GIVE_UP ms of silence. A resentful node suspects its peer for ever. No node
 * can start after a power failure. */
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define INTERVAL 50
#define SUSPECT 620
#define GIVE_UP 2500
#define MAX_SOCKETS 300

static struct sockaddr_in address(const char *port) {
    struct sockaddr_in result = {.sin_family = AF_INET, .sin_port = htons(atoi(port))};
    result.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return result;
}

static long milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* The name of the file is durable, but its content is not. */
static void open_data(void) {
    char byte;
    int file = open("data", O_RDONLY);
    if (file >= 0) {
        int has_data = read(file, &byte, 1) == 1;
        assert(has_data);
    } else {
        file = open("data", O_WRONLY | O_CREAT, 0666);
        assert(fsync(file) == 0 && write(file, "x", 1) == 1);
    }
    close(file);
}

static void report(int suspects) {
    printf("{\"event\": \"%s\"}\n", suspects ? "Suspect" : "Trust");
}

int main(int count, char **arguments) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    open_data();

    struct sockaddr_in own = address(arguments[1]), peer = address(arguments[2]);
    struct pollfd fds[MAX_SOCKETS] = {
        {.fd = socket(AF_INET, SOCK_DGRAM, 0), .events = POLLIN},
        {.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN},
    };
    assert(bind(fds[0].fd, (struct sockaddr *)&own, sizeof own) == 0);
    assert(bind(fds[1].fd, (struct sockaddr *)&own, sizeof own) == 0 && listen(fds[1].fd, 9) == 0);

    long heard = milliseconds(), sent = heard, asked[MAX_SOCKETS] = {0};
    int open = 2, suspects = 0, is_resentful = count > 3;
    report(suspects);

    for (;;) {
        poll(fds, open, INTERVAL);
        long now = milliseconds();

        char byte;
        if (fds[0].revents && recv(fds[0].fd, &byte, 1, 0) == 1)
            heard = now;
        if (suspects != (now - heard > SUSPECT) && !(suspects && is_resentful))
            report(suspects = !suspects);

        /* Neither of these lines means that the peer is silent. */
        if (now - sent > 3 * INTERVAL)
            printf("the clock has jumped\n");
        if (now - sent >= INTERVAL) {
            printf("heartbeat at %ld\n", now);
            sendto(fds[0].fd, "x", 1, 0, (struct sockaddr *)&peer, sizeof peer);
            sent = now;
        }

        /* A client has one request at a time. `poll` ignores negative descriptors. */
        for (int at = 2; at < open; at++) {
            char line[64];
            if (fds[at].revents)
                asked[at] = now;
            if (fds[at].revents && read(fds[at].fd, line, sizeof line) <= 0) {
                close(fds[at].fd);
                fds[at].fd = -1;
            }

            int is_confirmed = heard > asked[at] || now - heard > GIVE_UP;
            if (asked[at] && (is_confirmed || now - heard > SUSPECT)) {
                const char *reply = is_confirmed ? "ok\n" : "error: no quorum\n";
                send(fds[at].fd, reply, strlen(reply), MSG_NOSIGNAL);
                asked[at] = 0;
            }
        }
        if (fds[1].revents && open < MAX_SOCKETS)
            fds[open++] = (struct pollfd){.fd = accept(fds[1].fd, NULL, NULL), .events = POLLIN};
    }
}
