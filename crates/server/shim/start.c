/* Prepares the process before the server's `main` runs. */
#include "shim.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/personality.h>
#include <sys/resource.h>
#include <unistd.h>

extern char **environ;

/* The kernel writes the arguments and the environment below the end of the stack. Fills them up to
 * a multiple of 16 kilobytes, so that the length of a path does not move the stack. */
static void pad_environment(const char *path, char **arguments) {
    enum { UNIT = 16384 };
    char padding[UNIT + 1] = "";
    size_t length = strlen(path) + 1;

    setenv("MF_PADDING", "", 1);
    for (char **text = arguments; *text; text++)
        length += strlen(*text) + 1;
    for (char **text = environ; *text; text++)
        length += strlen(*text) + 1;

    memset(padding, '.', UNIT - length % UNIT);
    setenv("MF_PADDING", padding, 1);
}

/* Starts the program again, with the same addresses in every process. Returns if that is
 * impossible. */
static void start_again(char **arguments) {
    char path[4096] = "";
    struct rlimit stack = {8 << 20, RLIM_INFINITY};
    if (getenv("MF_STARTED") || readlink("/proc/self/exe", path, sizeof path - 1) <= 0)
        return;

    /* The limit decides where the kernel maps libraries. */
    kernel(SYS_prlimit64, 0, RLIMIT_STACK, &stack, 0L);
    kernel(SYS_personality, ADDR_NO_RANDOMIZE);

    setenv("MF_STARTED", "1", 1);
    setenv("TZ", "UTC0", 0);
    setenv("TMPDIR", ".", 1); /* The server can only write below its folder. */
    /* Copies of the process touch fewer pages with these settings of the C library. */
    setenv("MALLOC_ARENA_MAX", "1", 0);
    setenv("GLIBC_TUNABLES", "glibc.pthread.rseq=0", 0);

    pad_environment(path, arguments);
    kernel(SYS_execve, path, arguments, environ);
}

__attribute__((constructor)) static void start(int count, char **arguments) {
    (void)count;
    const char *control = getenv("MF_CONTROL"), *number = getenv("MF_NODE"),
               *log = getenv("MF_TRACE");
    if (!control || !number) {
        static const char message[] = "modelfuzz: MF_CONTROL and MF_NODE are not set; only "
                                      "modelfuzz can preload this library\n";
        kernel_write(2, message, sizeof message - 1);
        kernel(SYS_exit_group, 95);
    }

    start_again(arguments);
    begin_limits();
    node = atoi(number);
    change_randomness(node);
    begin_paths();
    begin_signals();
    begin_threads();

    connect_to_controller(control);
    if (log) {
        long fd = kernel(SYS_openat, AT_FDCWD, log, O_WRONLY | O_CREAT | O_APPEND, 0666);
        kernel(SYS_dup3, fd, TRACE, O_CLOEXEC);
        kernel(SYS_close, fd);
    }

    long personality = kernel(SYS_personality, 0xffffffffL);
    if (personality < 0 || !(personality & ADDR_NO_RANDOMIZE))
        report_missing("fixed addresses (personality)");
    begin_guard();
}
