// An HTTP register that never syncs its value, so a power failure leaves an empty file.
// It answers 404 before the first write, and for every path except /value.
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void serve(int client) {
    char request[1000] = "", value[100] = "";
    if (read(client, request, sizeof request - 1) <= 0) {
        return;
    }

    int file = -1;
    if (strstr(request, "PUT /value ")) {
        const char *body = strstr(request, "\r\n\r\n") + 4;
        file = open("value", O_WRONLY | O_CREAT | O_TRUNC, 0600);
        sync();
        write(file, body, strlen(body));
    } else if (strstr(request, "GET /value ")) {
        file = open("value", O_RDONLY);
        read(file, value, sizeof value - 1);
    }

    const char *status = file < 0 ? "404 Not Found" : "200 OK";
    dprintf(client, "HTTP/1.0 %s\r\n\r\n%s", status, value);
    close(file);
}

int main(int argc, char **argv) {
    struct sockaddr_in address = {
        .sin_family = AF_INET,
        .sin_port = htons(atoi(argv[argc - 1])),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
    };
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, (struct sockaddr *)&address, sizeof address);
    listen(listener, 100);

    for (;;) {
        int client = accept(listener, NULL, NULL);
        serve(client);
        close(client);
    }
}
