/* A server for the tests: a register, which every write copies to the other nodes.
 * Usage: register PORT OTHER_PORT... */
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define MAX_CLIENTS 64

static struct sockaddr_in address(const char *port) {
    struct sockaddr_in result = {.sin_family = AF_INET, .sin_port = htons(atoi(port))};
    result.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return result;
}

static void save(long value, int is_synced) {
    char text[32];
    int file = open("value", O_WRONLY | O_CREAT | O_TRUNC, 0666);
    assert(file >= 0);
    assert(write(file, text, snprintf(text, sizeof text, "%ld\n", value)) > 0);
    if (is_synced)
        fsync(file);
    close(file);
}

static void copy(const char *port, long value) {
    char text[32];
    struct sockaddr_in to = address(port);
    int link = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(link, (struct sockaddr *)&to, sizeof to) == 0)
        if (write(link, text, snprintf(text, sizeof text, "PUT %ld\n", value)) < 0)
            perror("write");
    close(link);
}

int main(int count, char **arguments) {
    long value = 0;
    FILE *old = fopen("value", "r");
    if (old && fscanf(old, "%ld", &value) != 1)
        value = 0;
    if (old)
        fclose(old);
    printf("{\"event\": \"Start\", \"v\": %ld}\n", value);
    fflush(stdout);

    struct pollfd fds[MAX_CLIENTS] = {{.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN}};
    struct sockaddr_in own = address(arguments[1]);
    assert(bind(fds[0].fd, (struct sockaddr *)&own, sizeof own) == 0 && listen(fds[0].fd, 10) == 0);

    for (int open = 1;;) {
        poll(fds, open, -1);
        for (int at = open - 1; at > 0; at--) {
            char line[256];
            if (!fds[at].revents)
                continue;

            ssize_t length = read(fds[at].fd, line, sizeof line - 1);
            if (length <= 0) {
                close(fds[at].fd);
                fds[at] = fds[--open];
                continue;
            }
            line[length] = 0;

            char reply[32] = "";
            if (!strncmp(line, "DIE", 3))
                assert(!"asked to die");
            if (!strncmp(line, "GET", 3))
                snprintf(reply, sizeof reply, "%ld\n", value);
            if (sscanf(line, "SET %ld", &value) == 1) {
                save(value, 1);
                for (int other = 2; other < count; other++)
                    copy(arguments[other], value);
                strcpy(reply, "ok\n");
            }
            if (sscanf(line, "PUT %ld", &value) == 1) {
                save(value, 0);
                printf("{\"event\": \"Put\", \"v\": %ld}\n", value);
                fflush(stdout);
            }

            if (*reply && write(fds[at].fd, reply, strlen(reply)) < 0)
                perror("write");
        }

        if (fds[0].revents && open < MAX_CLIENTS)
            fds[open++] = (struct pollfd){.fd = accept(fds[0].fd, NULL, NULL), .events = POLLIN};
    }
}
