/* A tiny replicated key-value store over HTTP: store PORT NODE_NUMBER [WORD...]
 *
 * Node 1 accepts writes, syncs them before it replies, and sends its table to the others every two
 * seconds. Without words it is correct. Words can also be compiled in with -DWORDS='"..."'.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#ifndef WORDS
#define WORDS ""
#endif

static struct entry { char key[24], value[24]; } table[12];
static char words[512] = " " WORDS " ";
static int number, log_file, has_restarted;
static time_t written;

static int has(const char *word) {
    char padded[64];
    snprintf(padded, sizeof padded, " %s ", word);
    return strstr(words, padded) != NULL;
}

static struct entry *find(const char *key) {
    struct entry *entry = table;
    while (entry < table + 11 && entry->key[0] && strcmp(entry->key, key))
        entry++;
    return entry;
}

static int sync_log(void) {
    static time_t last;
    if (has("late-sync") && last == time(NULL))
        return 0; /* bug */
    last = time(NULL);
    return fsync(log_file);
}

/* Returns the HTTP status, or 0 for no reply. */
static int handle(const char *request, const char **body) {
    struct entry new = {0};
    char path[128] = "";
    sscanf(request, "%*s %127s", path);

    if (has("wedge") && has_restarted && (number == 3 || !has("replicate")))
        return 503; /* bug */
    if (!strcmp(path, "/health"))
        return 200;
    if (!strcmp(path, "/login"))
        return *body = "t0ken", 200;
    if (!strcmp(path, "/odd"))
        return *body = has_restarted ? "{\"\\u001b]0;title\\u0007\\uffff\": 1}" : "{}", 200;
    if (!strcmp(path, "/events"))
        return 0; /* a long poll */
    if (!strcmp(path, "/backups"))
        return number == 3 ? 503 : 200;
    if (has("auth") && !strstr(request, "t0ken"))
        return 401;

    /* A bug that a search will not find without a seed. */
    static int pokes;
    if (has("not-found") && !strncmp(path, "/get/", 5) && !find(path + 5)->key[0])
        return 404;
    if (!strcmp(path, "/get/271828") && has("rare") && ++pokes > has("twice"))
        abort();

    static char text[64];
    if (!strcmp(path, "/visit"))
        return *body = "1", 200;
    if (!strcmp(path, has("v2") ? "/v2/compact" : "/compact")) {
        if (has("abort"))
            abort();      /* bug */
        if (has("panic")) /* bug */
            dprintf(2, "thread 'worker' panicked at src/main.rs:49:5:\ncompaction failed\n");
        if (has("exit"))
            dprintf(2, "shutting down\n"), exit(3); /* bug */
        return 200;
    }
    if (sscanf(path, "/delete/%23s", new.key) == 1) {
        strcpy(new.value, "null");
        if (write(log_file, &new, sizeof new) != sizeof new || sync_log())
            return 500;
        *find(new.key) = new;
        return 200;
    }
    if (sscanf(path, "/set/%23[^/]/%23s", new.key, new.value) == 2) {
        if (number != 1 || has("read-only") || (has("create-once") && find(new.key)->key[0]))
            return 409;
        if (has("wedge-writes") && has_restarted)
            return 503; /* bug */
        if (has("fail-writes") && has_restarted)
            return 500; /* bug */
        if (has("lose-bucket") && has_restarted)
            return 404; /* bug */
        if (has("step-down") && has_restarted)
            return 409; /* bug */
        if (has("exit-on-set"))
            exit(4); /* bug */
        if (write(log_file, &new, sizeof new) != sizeof new || sync_log())
            return 500;
        *find(new.key) = new;
        written = time(NULL);
        return 200;
    }
    if (sscanf(path, "/get/%23s", new.key) == 1) {
        /* Node 2 wins the election after a restart. */
        if (has("leader-reads") && number != 1 + has_restarted)
            return 409;
        if (has("damage-2") && has_restarted && !strcmp(new.key, "key2"))
            return 500; /* bug */

        if (has("expire") && written && time(NULL) > written + 1)
            memset(table, 0, sizeof table); /* bug */

        *body = find(new.key)->key[0] ? find(new.key)->value : "null";
        if (has("json")) {
            sprintf(text, "{\"value\": %s, \"time\": %ld}", *body, has("clock") ? time(NULL) : 0);
            *body = text;
        }
        return 200;
    }
    return 400;
}

static struct sockaddr_in address(int port) {
    return (struct sockaddr_in){AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {0}};
}

static int bound(int type, int port) {
    struct sockaddr_in own = address(port);
    int fd = socket(AF_INET, type, 0), on = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, (void *)&own, sizeof own))
        exit(9);
    return fd;
}

int main(int argc, char **argv) {
    int port = atoi(argv[1]);
    number = atoi(argv[2]);
    for (int i = 3; i < argc; i++)
        strcat(strcat(words, argv[i]), " ");
    signal(SIGPIPE, SIG_IGN);

    has_restarted = !access("log", F_OK);
    if (has("fragile") && has_restarted)
        return 1; /* bug */
    while (has("locked") && has_restarted)
        sleep(1); /* bug */
    log_file = open("log", O_RDWR | O_CREAT | O_APPEND, 0600);
    fsync(log_file);
    for (struct entry old; read(log_file, &old, sizeof old) == sizeof old;) {
        if (!old.key[0])
            continue;
        if (has("forget") || (has("forget-b") && strstr(old.key, ".b")))
            continue; /* bug */
        *find(old.key) = old;
    }

    static struct pollfd fds[512];
    fds[0] = (struct pollfd){bound(SOCK_STREAM, port), POLLIN, 0};
    fds[1] = (struct pollfd){bound(SOCK_DGRAM, port), POLLIN, 0};
    listen(fds[0].fd, 128);

    int count = 2, sends = number == 1 && has("replicate");
    for (time_t sent = 0;;) {
        if (sends && time(NULL) >= sent + 2) {
            sent = time(NULL);
            if (has("late-sync"))
                fsync(log_file);
            for (int i = 1; i <= 2; i++) {
                struct sockaddr_in peer = address(port + i);
                sendto(fds[1].fd, table, sizeof table, 0, (void *)&peer, sizeof peer);
            }
        }
        poll(fds, count, sends ? 2000 : -1);

        char buffer[2048];
        if (fds[1].revents && read(fds[1].fd, buffer, sizeof buffer) == sizeof table) {
            if (!(has("stale") && number == 3))
                memcpy(table, buffer, sizeof table); /* bug */
            if (has("leader-reads") && (write(log_file, table, 2 * sizeof *table) < 0))
                return 9;
        }
        for (int i = count - 1; i >= 2; i--) {
            if (!fds[i].revents)
                continue;
            int length = read(fds[i].fd, buffer, sizeof buffer - 1);
            if (length <= 0) {
                close(fds[i].fd);
                fds[i] = fds[--count];
                continue;
            }
            buffer[length] = 0;
            const char *body = "-";
            int status = handle(buffer, &body);
            if (status)
                dprintf(fds[i].fd, "HTTP/1.1 %d X\r\nContent-Length: %zu\r\n\r\n%s", status,
                        strlen(body), body);
        }
        if (fds[0].revents)
            fds[count++] = (struct pollfd){accept(fds[0].fd, NULL, NULL), POLLIN, 0};
    }
}
