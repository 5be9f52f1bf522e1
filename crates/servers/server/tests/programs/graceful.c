/* Waits for SIGTERM in its main thread. It then interrupts a worker's `accept`, which restarts. */
#include <arpa/inet.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static int listener;

static void handle(int signal) {
    (void)signal;
}

static void *serve(void *unused) {
    while (accept(listener, NULL, NULL) >= 0)
        puts("accepted");
    return unused;
}

int main(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(5000)};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 9))
        return 1;

    pthread_t worker;
    signal(SIGTERM, handle);
    pthread_create(&worker, NULL, serve, NULL);
    pause();

    pthread_kill(worker, SIGTERM);
    for (int round = 0; round < 3; round++) {
        sleep(1);
        connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&address, sizeof address);
    }
    sleep(1);
}
