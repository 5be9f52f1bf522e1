// A register with five bugs whose symptoms come long after their causes.
// Usage: late_symptoms BUG PORT. `W 7` writes a value, `R` reads it, and `C` compacts the file.

#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static const char *bug;
static int file;
static char value[16] = "null\n";
static int leaked_buffers;
static int writes_since_leak;
static time_t last_request;

static int has(const char *name) {
    return strcmp(bug, name) == 0;
}

static void store(const char *text) {
    if (leaked_buffers > 0) {
        assert(++writes_since_leak < 3);
    }

    strncpy(value, text, sizeof value - 1);
    while (pwrite(file, value, sizeof value, 0) < 0 && !has("ignored_error")) {
        usleep(100000);
    }
    if (!has("no_sync")) {
        fsync(file);
    }
}

static void compact(void) {
    fputs("compacting\n", stderr);
    if (has("bad_compaction")) {
        // The cached value hides the damage until the next restart.
        ftruncate(file, 0);
        fsync(file);
    }
    leaked_buffers += has("leak");
}

static void *serve(void *argument) {
    int client = (int)(intptr_t)argument;

    for (;;) {
        char line[100] = "";
        if (read(client, line, sizeof line - 1) <= 0) {
            return NULL;
        }

        if (has("wall_clock") && time(NULL) < last_request) {
            strcpy(value, "null\n");
        }
        last_request = time(NULL);

        if (line[0] == 'W') {
            store(line + 2);
        } else if (line[0] == 'C') {
            compact();
        }
        send(client, value, strlen(value), MSG_NOSIGNAL);
    }
}

int main(int count, char **arguments) {
    assert(count == 3);
    bug = arguments[1];
    file = open("value", O_RDWR | O_CREAT, 0600);
    sync();
    pread(file, value, sizeof value - 1, 0);

    struct sockaddr_in address = {.sin_family = AF_INET};
    address.sin_port = htons(atoi(arguments[2]));
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 9)) {
        return 1;
    }

    for (;;) {
        pthread_t thread;
        pthread_create(&thread, NULL, serve, (void *)(intptr_t)accept(listener, NULL, NULL));
    }
}
