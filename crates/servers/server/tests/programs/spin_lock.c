/* A server for the tests. One thread sleeps while it holds a spin lock that another thread needs.
 */
#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

static pthread_spinlock_t lock;

static void *take_lock(void *nothing) {
    pthread_spin_lock(&lock);
    puts("locked");
    usleep(1000);
    puts("unlocks");
    pthread_spin_unlock(&lock);
    return nothing;
}

int main(void) {
    setlinebuf(stdout);
    pthread_spin_init(&lock, PTHREAD_PROCESS_PRIVATE);

    /* The choice `timeout` ends the wait. */
    sleep(3600);

    pthread_t thread;
    assert(pthread_create(&thread, NULL, take_lock, NULL) == 0);
    take_lock(NULL);
    pthread_join(thread, NULL);
    pause();
}
