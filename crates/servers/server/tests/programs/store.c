/* A server for the tests, with two bugs: it ignores errors of the disk, and a second thread
 * publishes new values. Usage: store PORT */
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define MAX_CLIENTS 64

long newest;
static long published;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;

static void *publish(void *nothing) {
    pthread_mutex_lock(&lock);
    for (;;) {
        published = newest;
        pthread_cond_wait(&changed, &lock);
    }
    return nothing;
}

static void answer(int client, int file, const char *request) {
    char text[32] = "ok\n";
    pthread_mutex_lock(&lock);
    if (sscanf(request, "SET %ld", &newest) == 1) {
        char record[32];
        if (write(file, record, snprintf(record, sizeof record, "%ld\n", newest)) < 0)
            perror("write");
        if (fsync(file) < 0)
            perror("fsync");
        pthread_cond_signal(&changed);
    } else {
        snprintf(text, sizeof text, "%ld\n", published);
    }
    pthread_mutex_unlock(&lock);

    if (write(client, text, strlen(text)) < 0)
        perror("write");
}

int main(int count, char **arguments) {
    assert(count == 2);
    FILE *old = fopen("log", "r");
    while (old && fscanf(old, "%ld", &newest) == 1) {
    }
    if (old)
        fclose(old);

    int file = open("log", O_WRONLY | O_CREAT | O_APPEND, 0666);
    if (file < 0 || (newest == 0 && write(file, "0\n", 2) < 0))
        return 3;

    pthread_t publisher;
    assert(pthread_create(&publisher, NULL, publish, NULL) == 0);

    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[1]))};
    struct pollfd fds[MAX_CLIENTS] = {{.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN}};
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
            answer(fds[at].fd, file, line);
        }

        if (fds[0].revents && open < MAX_CLIENTS)
            fds[open++] = (struct pollfd){.fd = accept(fds[0].fd, NULL, NULL), .events = POLLIN};
    }
}
