/* A server with a thread for each client. Usage: busy_thread PORT MODE
 *
 *   read    a thread ignores the end of its stream, and reads forever
 *   lock    a thread waits for a spin lock after the end of its stream
 *   brief   a thread polls for five seconds after the end of its stream
 *   design  a further thread always polls
 */
#include <arpa/inet.h>
#include <assert.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static const char *mode;
static volatile int is_locked;

static void *poll_for(void *seconds) {
    time_t end = time(NULL) + (long)seconds;
    while (time(NULL) < end)
        sched_yield();
    return NULL;
}

static void *serve(void *argument) {
    int client = (long)argument;
    for (char line[99];;) {
        if (read(client, line, sizeof line) > 0)
            send(client, "ok\n", 3, MSG_NOSIGNAL);
        else if (strcmp(mode, "read") != 0)
            break;
    }

    while (is_locked) {
    }
    return strcmp(mode, "brief") == 0 ? poll_for((void *)5) : NULL;
}

int main(int count, char **arguments) {
    assert(count == 3);
    mode = arguments[2];
    is_locked = strcmp(mode, "lock") == 0;

    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[1]))};
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert(bind(listener, (struct sockaddr *)&own, sizeof own) == 0 && listen(listener, 9) == 0);

    pthread_t thread;
    if (strcmp(mode, "design") == 0)
        pthread_create(&thread, NULL, poll_for, (void *)1000000);
    for (;;)
        pthread_create(&thread, NULL, serve, (void *)(long)accept(listener, NULL, NULL));
}
