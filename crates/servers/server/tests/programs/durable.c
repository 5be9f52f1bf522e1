/* A server that stores a number on its disk, with a switch for each classic mistake.
 *
 * Usage: durable PORT log [reply-before-sync | two-writes]
 *        durable PORT file [rename-without-file-sync | rename-without-directory-sync]
 *
 * `log` appends a record for each value. `file` replaces a file. Without a mistake, the server
 * loses no confirmed value, and it starts again after every crash. */
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static const char *mistake = "";
static int directory, log_file;
static uint64_t value;

static bool makes(const char *name) {
    return strcmp(mistake, name) == 0;
}

static void write_number(int file, uint64_t number) {
    assert(write(file, &number, sizeof number) == sizeof number);
}

static void confirm(int client) {
    dprintf(client, "ok\n");
}

/* ---- A log. Each record has a value and its checksum. ---- */

static uint64_t checksum(uint64_t number) {
    return ~number * 0x9e3779b97f4a7c15;
}

static void append_to_log(int client) {
    write_number(log_file, value);
    write_number(log_file, checksum(value));

    if (makes("reply-before-sync")) {
        confirm(client);
        assert(fsync(log_file) == 0);
    } else {
        assert(fsync(log_file) == 0);
        confirm(client);
    }
}

static void recover_log(void) {
    log_file = open("log", O_RDWR | O_CREAT | O_APPEND, 0666);
    assert(log_file >= 0);

    uint64_t record[2];
    off_t end = 0;
    while (read(log_file, record, sizeof record) == sizeof record &&
           record[1] == checksum(record[0])) {
        value = record[0];
        end += sizeof record;
    }

    /* A crash between the two writes leaves a part of a record. No client has a reply for it. */
    bool is_complete = lseek(log_file, 0, SEEK_END) == end;
    if (makes("two-writes"))
        assert(is_complete);
    assert(ftruncate(log_file, end) == 0);

    /* The old process may have died before its sync. Clients must not see a value that a loss of
     * power can take back. */
    assert(fsync(log_file) == 0 && fsync(directory) == 0);
}

/* ---- A file that a rename replaces. ---- */

static void replace_file(int client) {
    int file = open("value.new", O_WRONLY | O_CREAT | O_TRUNC, 0666);
    assert(file >= 0);
    write_number(file, value);
    if (!makes("rename-without-file-sync"))
        assert(fsync(file) == 0);
    close(file);

    assert(rename("value.new", "value") == 0);
    if (!makes("rename-without-directory-sync"))
        assert(fsync(directory) == 0);

    confirm(client);
}

static void recover_file(void) {
    int file = open("value", O_RDONLY);
    if (file >= 0) {
        bool has_value = read(file, &value, sizeof value) == sizeof value;
        assert(has_value);
        close(file);
    }

    /* The old process may have died between the rename and the sync of the directory. */
    assert(fsync(directory) == 0);
}

/* ---- Clients. They send `SET 3` or `GET`. ---- */

static void serve(int client, bool uses_log) {
    FILE *requests = fdopen(client, "r");
    char line[64];
    while (fgets(line, sizeof line, requests)) {
        if (sscanf(line, "SET %lu", &value) != 1)
            dprintf(client, "%lu\n", value);
        else if (uses_log)
            append_to_log(client);
        else
            replace_file(client);
    }
    fclose(requests);
}

int main(int count, char **arguments) {
    assert(count == 3 || count == 4);
    bool uses_log = strcmp(arguments[2], "log") == 0;
    if (count == 4)
        mistake = arguments[3];

    directory = open(".", O_RDONLY);
    if (uses_log)
        recover_log();
    else
        recover_file();

    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[1]))};
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert(bind(listener, (struct sockaddr *)&own, sizeof own) == 0 && listen(listener, 10) == 0);
    for (;;)
        serve(accept(listener, NULL, NULL), uses_log);
}
