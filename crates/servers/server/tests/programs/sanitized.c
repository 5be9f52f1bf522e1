/* A server with two bugs that only sanitizers notice. They happen after an hour. */
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

static volatile int term = INT_MAX;

static void read_entry(void) {
    char *volatile entry = malloc(8);
    free(entry);
    term = entry[1];
}

int main(void) {
    sleep(3600);
    creat("log", 0600);

    term += 1;
    read_entry();
    pause();
}
