/* Limits for the process: files that it may change, memory and processor time.
 *
 * The controller has already applied Landlock (src/sandbox.rs). Landlock does not cover modes,
 * owners and times, and it cannot tell the copies of a node apart. So this library checks each
 * path, too. The text of a path is enough for this, because a server cannot create symbolic links.
 */
#include "shim.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

int seconds_used;
static int max_seconds;

/* Reports an attempt to change something outside of the folder. Returns the error for the server.
 */
long refuse_change(const char *path) {
    if (!path)
        return -EFAULT;
    if (!*path)
        return -ENOENT;

    char message[256];
    snprintf(message, sizeof message, "writing outside of the folder: %s", path);
    report_unsupported(message);
    return -EACCES;
}

static bool names_output(const char *path) {
    static const char *const names[] = {"/dev/stdout", "/dev/stderr",     "/dev/fd/1",
                                        "/dev/fd/2",   "/proc/self/fd/1", "/proc/self/fd/2"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (!strcmp(path, names[i]))
            return true;
    return false;
}

/* Opens a file outside of the folder. The server can only write to its output and to /dev/null. */
long open_outside(int folder, const char *path, int flags) {
    if (!path)
        return -EFAULT;

    struct object *text = open_text(path);
    if (text)
        return new_descriptor(text);

    bool writes = flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC);
    if (!writes || !strcmp(path, "/dev/null"))
        return kernel(SYS_openat, folder, path, flags, 0);
    if (names_output(path))
        return do_dup(STDOUT_FILENO); /* Both streams go to the same file. */

    /* A call that would also fail without the sandbox needs no report. */
    long error = flags & O_CREAT ? 0 : kernel(SYS_faccessat, folder, path, F_OK);
    return error ? error : refuse_change(path);
}

/* Carries out `fchmodat`, `fchownat` or `utimensat` with the arguments `a` and `b`. Without a path,
 * `folder` is a descriptor of the file itself. */
long change_metadata(long number, int folder, const char *path, long a, long b) {
    char buffer[PATH_MAX];
    if (path && *path) {
        struct path found = find_path(folder, path, buffer);
        if (!found.inside)
            return refuse_change(path);
        return checked_call(number, AT_FDCWD, (long)found.name, a, b, 0);
    }

    if (folder < 0)
        return path ? -ENOENT : -EBADF;
    /* Real files outside of the folder have no object. */
    struct object *object = object_of(folder);
    if (!object)
        return refuse_change("an open file");
    if (object->kind != DISK_FILE)
        return 0;

    /* This path also works if the file was removed. */
    snprintf(buffer, sizeof buffer, "/proc/self/fd/%d", folder);
    return checked_call(number, AT_FDCWD, (long)buffer, a, b, 0);
}

static void limit(int resource, rlim_t soft, rlim_t hard) {
    struct rlimit value = {soft, hard};
    kernel(SYS_prlimit64, 0, resource, &value, 0L);
}

/* The kernel sends SIGXCPU after each second of processor time. A process that never waits ends
 * when its controller is gone, or when it used MF_SECONDS since it waited last. */
static void handle_second(int signal, siginfo_t *info, void *context) {
    (void)info;
    (void)context;

    struct pollfd controller = {CONTROL, 0, 0};
    struct timespec none = {0, 0};
    seconds_used++;
    bool gone = kernel(SYS_ppoll, &controller, 1, &none, 0L, 0L) > 0 &&
                controller.revents & (POLLHUP | POLLERR);
    if (!gone && !(max_seconds && seconds_used >= max_seconds))
        return;

    /* The default action of the signal ends the process. */
    uint64_t standard[4] = {0};
    kernel(SYS_rt_sigaction, signal, standard, 0L, sizeof(uint64_t));
    kernel(SYS_tgkill, kernel(SYS_getpid), kernel(SYS_gettid), signal);
}

/* A copy of a process starts with the limit that its original reached. */
void reset_processor_limit(void) {
    seconds_used = 0;
    limit(RLIMIT_CPU, 1, RLIM_INFINITY);
}

void begin_limits(void) {
    const char *memory = getenv("MF_MEMORY"), *seconds = getenv("MF_SECONDS");
    rlim_t bytes = memory ? (rlim_t)atol(memory) << 20 : 0;
    if (bytes)
        limit(RLIMIT_AS, bytes, bytes);
    if (seconds)
        max_seconds = atoi(seconds);

    limit(RLIMIT_CORE, 0, 0);
    limit(RLIMIT_NOFILE, MAX_DESCRIPTORS, MAX_DESCRIPTORS);

    /* The kernel demands this for seccomp. */
    kernel(SYS_prctl, PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);

    handle_signal(SIGXCPU, handle_second, 0x10000000 /* SA_RESTART */);
    reset_processor_limit();
}
