/* A server for the tests. On n2, one thread is busy until another thread has a byte from n1.
 *
 * Usage: busy_wait NODE PORT_OF_N1 KIND_OF_LOOP */
#include <arpa/inet.h>
#include <assert.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static int connection;
static volatile int has_byte;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void *receive(void *unused) {
    char byte;
    assert(read(connection, &byte, 1) == 1);

    pthread_mutex_lock(&mutex);
    has_byte = 1;
    pthread_mutex_unlock(&mutex);
    return unused;
}

/* Returns the number of rounds. It must be equal in each run. */
static long wait_for_byte(const char *kind) {
    struct timespec now;
    long rounds = 0;

    if (!strcmp(kind, "spin")) {
        while (!has_byte) {
        }
    } else if (!strcmp(kind, "long_spin")) {
        while (!has_byte)
            __asm__(".rept 300; nop; .endr");
    }

    for (; !has_byte; rounds++) {
        if (!strcmp(kind, "clock")) {
            clock_gettime(CLOCK_MONOTONIC, &now);
        } else if (!strcmp(kind, "poll")) {
            poll(NULL, 0, 0);
        } else if (!strcmp(kind, "file")) {
            assert(access("missing", R_OK) != 0);
        } else if (!strcmp(kind, "mutex")) {
            pthread_mutex_lock(&mutex);
            pthread_mutex_unlock(&mutex);
        }
    }
    return rounds;
}

int main(int count, char **arguments) {
    assert(count == 4);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[2]))};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    connection = socket(AF_INET, SOCK_STREAM, 0);

    if (!strcmp(arguments[1], "n1")) {
        assert(bind(connection, (void *)&address, sizeof address) == 0);
        assert(listen(connection, 1) == 0);
        int peer = accept(connection, NULL, NULL);

        /* The other node must let time pass, too. */
        usleep(100000);
        assert(write(peer, "!", 1) == 1);
    } else {
        pthread_t thread;
        sleep(1);
        assert(connect(connection, (void *)&address, sizeof address) == 0);
        assert(pthread_create(&thread, NULL, receive, NULL) == 0);
        fprintf(stderr, "ready after %ld rounds\n", wait_for_byte(arguments[3]));
    }
    pause();
}
