/* A server for the tests. One thread goes through some stages without a lock, and another thread
 * prints each stage that it sees. The argument says what that thread does next.
 *
 * Usage: race sleep|spin|poll|clock|abort */
#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define LAST 4

volatile long newest; /* the stage */

/* Waits as the JVM does for other threads: it reads the clock for a while, and then sleeps. */
static void spin_and_sleep(void) {
    struct timespec start, now;
    clock_gettime(CLOCK_MONOTONIC, &start);
    do
        clock_gettime(CLOCK_MONOTONIC, &now);
    while (now.tv_nsec == start.tv_nsec);

    usleep(1000);
}

static void *watch(void *mode) {
    for (long seen = 0;; usleep(100000)) {
        if (newest == seen)
            continue;

        seen = newest;
        printf("stage %ld\n", seen);
        if (!strcmp(mode, "abort"))
            assert(seen != 2);
        if (!strcmp(mode, "spin"))
            while (newest != LAST) {
            }
        if (!strcmp(mode, "poll"))
            while (newest != LAST)
                getppid();
        if (!strcmp(mode, "clock"))
            while (newest != LAST)
                spin_and_sleep();
    }
}

int main(int count, char **arguments) {
    assert(count == 2);
    setlinebuf(stdout);

    pthread_t watcher;
    assert(pthread_create(&watcher, NULL, watch, arguments[1]) == 0);

    for (;;) {
        /* The choice `timeout` ends the long wait. */
        sleep(strcmp(arguments[1], "abort") ? 3600 : 1);

        struct timespec now;
        newest = 1;
        clock_gettime(CLOCK_MONOTONIC, &now);
        newest = 2;
        clock_gettime(CLOCK_MONOTONIC, &now);
        newest = 3;
        assert(write(1, "written\n", 8) == 8);
        newest = LAST;
    }
}
