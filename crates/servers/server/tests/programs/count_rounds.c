/* A server for the tests. Its first thread counts until a flag is set.
 *
 * Usage: count_rounds set|never */
#include <assert.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

static volatile int flag;

static void *other_thread(void *mode) {
    flag = !strcmp(mode, "set");
    pause();
    return NULL;
}

int main(int count, char **arguments) {
    assert(count == 2);

    /* The choice `timeout` ends the wait. */
    sleep(3600);

    pthread_t thread;
    assert(pthread_create(&thread, NULL, other_thread, arguments[1]) == 0);
    for ([[maybe_unused]] volatile long rounds = 0; !flag; rounds++) {
    }
    pause();
}
