/* A server that stores a number in a file, and refuses to start if the file is damaged.
 *
 * Usage: checksum PORT [none | no-checksum | no-length | no-file | no-directory-sync]
 *
 * The second argument is a mistake. The setup creates the file with the port 0. */
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *mistake;
static int directory;
static uint32_t value;

static bool makes(const char *name) {
    return strcmp(mistake, name) == 0;
}

/* With a checksum such as `~number`, a second flipped bit could hide the first one. */
static uint32_t checksum(uint32_t number) {
    return ~(uint64_t)number * 0x9e3779b97f4a7c15 >> 32;
}

static void save(void) {
    uint32_t record[2] = {value, checksum(value)};
    int file = open("value.new", O_WRONLY | O_CREAT | O_TRUNC, 0666);
    assert(write(file, record, sizeof record) == sizeof record && fsync(file) == 0);
    assert(rename("value.new", "value") == 0);

    /* On ext4, the sync of the file also saves its name. */
    assert(fsync(makes("no-directory-sync") ? file : directory) == 0);
    close(file);
}

/* Reads the value. Returns whether the server may start. */
static bool load(void) {
    int file = open("value", O_RDONLY);
    if (file < 0)
        return makes("no-file");

    uint32_t record[2];
    if (read(file, record, sizeof record) != sizeof record)
        return makes("no-length");

    value = record[0];
    return record[1] == checksum(value) || makes("no-checksum");
}

static void serve(int client) {
    FILE *requests = fdopen(client, "r");
    char line[64];
    while (fgets(line, sizeof line, requests)) {
        if (sscanf(line, "SET %u", &value) == 1)
            save();
        dprintf(client, "%u\n", value);
    }
    fclose(requests);
}

int main(int count, char **arguments) {
    assert(count == 3);
    int port = atoi(arguments[1]);
    mistake = arguments[2];
    directory = open(".", O_RDONLY);

    if (port == 0) {
        save();
        return 0;
    }
    if (!load())
        return 1;
    /* The old process may have died between the rename and the sync of the directory. */
    assert(fsync(directory) == 0);

    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(port)};
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert(bind(listener, (struct sockaddr *)&own, sizeof own) == 0 && listen(listener, 10) == 0);
    for (;;)
        serve(accept(listener, NULL, NULL));
}
