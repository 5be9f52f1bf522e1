// A register that ignores disk errors. It is correct as long as its disk works.
// The request `W 7` writes a value, and `R` reads it.

#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int file;

static void *serve(void *argument) {
    int client = (int)(intptr_t)argument;

    for (;;) {
        char line[100] = "";
        if (read(client, line, sizeof line - 1) <= 0) {
            return NULL;
        }

        char value[16] = "null\n";
        if (line[0] == 'W') {
            pwrite(file, line + 2, sizeof value - 1, 0);
        }
        pread(file, value, sizeof value - 1, 0);
        send(client, value, strlen(value), MSG_NOSIGNAL);
    }
}

int main(int count, char **arguments) {
    file = open("value", O_RDWR | O_CREAT | O_SYNC, 0600);
    sync();

    struct sockaddr_in address = {.sin_family = AF_INET};
    address.sin_port = htons(atoi(arguments[count - 1]));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);

    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 9)) {
        return 1;
    }

    for (;;) {
        pthread_t thread;
        pthread_create(&thread, NULL, serve, (void *)(intptr_t)accept(listener, NULL, NULL));
    }
}
