/* A server for the tests. It does something that modelfuzz does not support, or it hangs.
 *
 * Usage: misbehave MOMENT ACTION */
#define _GNU_SOURCE
#include <assert.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static char **arguments;

static bool is_action(const char *name) {
    return strcmp(arguments[2], name) == 0;
}

/* Makes a call that modelfuzz does not simulate. */
static void swap_on(void) {
    assert(write(STDOUT_FILENO, "needs swap\n", 11) > 0);
    syscall(SYS_swapon, NULL, 0);
}

/* Spins in a loop whose state never repeats. */
static void count_forever(void) {
    for ([[maybe_unused]] volatile unsigned long count = 0;;)
        count++;
}

static void misbehave(void) {
    if (is_action("swapon")) {
        swap_on();
    } else if (is_action("swapon_and_abort")) {
        swap_on();
        abort();
    } else if (is_action("swapon_in_child")) {
        if (fork() == 0) {
            swap_on();
            _exit(0);
        }
    } else if (is_action("idle_child")) {
        if (fork() == 0)
            pause();
    } else if (is_action("outside_file")) {
        assert(creat("/var/log/misbehave.log", 0666) >= 0);
    } else if (is_action("empty_loop")) {
        for (;;) {
        }
    } else if (is_action("count")) {
        count_forever();
    } else if (is_action("count_in_child")) {
        if (fork() == 0)
            count_forever();
        wait(NULL);
    } else {
        assert(!"unknown action");
    }
}

static void reach(const char *moment) {
    if (strcmp(arguments[1], moment) == 0)
        misbehave();
}

/* Runs before the constructors of all libraries. */
static void before_libraries(int count, char **words) {
    assert(count == 3);
    arguments = words;
    reach("before_libraries");
}
__attribute__((section(".preinit_array"), used)) static void (*preinit)(int,
                                                                        char **) = before_libraries;

int main(void) {
    reach("start");

    bool has_restarted = access("started", F_OK) == 0;
    close(creat("started", 0666));
    reach(has_restarted ? "restart" : "formation");

    /* The choice `timeout` ends the wait. */
    sleep(3600);
    reach("execution");

    for (;;)
        pause();
}
