/* Limits for the process: files that it may write, memory, processor time.
 *
 * The sandbox is Landlock, which the kernel has since version 5.13. The process may read all files.
 */
#include "shim.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>

int seconds_used;
static int most_seconds;

/* Parts of <linux/landlock.h>, which older systems do not have. */
enum { CREATE_RULESET = 444, ADD_RULE = 445, RESTRICT_SELF = 446, RULE_PATH_BENEATH = 1 };
enum { WRITE_FILE = 1 << 1, REMOVE_AND_MAKE = 0x1ff0, REFER = 1 << 13, TRUNCATE = 1 << 14 };
struct path_rule {
    uint64_t access;
    int32_t fd;
} __attribute__((packed));

static void permit(int rules, const char *path, uint64_t access) {
    struct path_rule rule = {access, kernel(SYS_openat, AT_FDCWD, path, O_PATH | O_CLOEXEC)};
    if (rule.fd < 0)
        return;
    kernel(ADD_RULE, rules, RULE_PATH_BENEATH, &rule, 0);
    kernel(SYS_close, rule.fd);
}

/* Permits writing only below MF_ROOT. Without this variable, it is the folder of the control socket
 * if the server's folder lies there, or else the parent of the server's folder. */
void begin_sandbox(const char *control) {
    char root[4096], folder[4096] = "";
    const char *chosen = getenv("MF_ROOT");
    kernel(SYS_getcwd, folder, sizeof folder);
    snprintf(root, sizeof root, "%s", control);
    char *end = strrchr(root, '/');
    if (end)
        *end = 0;
    if (!end || strncmp(root, folder, end - root) || folder[end - root] != '/') {
        snprintf(root, sizeof root, "%s", folder);
        if ((end = strrchr(root, '/')) && end > root)
            *end = 0;
    }
    long version = kernel(CREATE_RULESET, 0L, 0L, 1L);
    if (version < 1) {
        report_unsupported("files outside of the folder: the kernel has no Landlock");
        return;
    }
    uint64_t access =
        WRITE_FILE | REMOVE_AND_MAKE | (version >= 2 ? REFER : 0) | (version >= 3 ? TRUNCATE : 0);
    long rules = kernel(CREATE_RULESET, &access, sizeof access, 0L);
    permit(rules, chosen ? chosen : root, access);
    permit(rules, "/dev/null", access & (WRITE_FILE | TRUNCATE));
    permit(rules, "/dev/tty", access & (WRITE_FILE | TRUNCATE));
    if (kernel(RESTRICT_SELF, rules, 0L) < 0)
        report_unsupported("files outside of the folder: Landlock failed");
    kernel(SYS_close, rules);
}

static void limit(int resource, rlim_t soft, rlim_t hard) {
    struct rlimit value = {soft, hard};
    kernel(SYS_prlimit64, 0, resource, &value, 0L);
}

/* The kernel sends SIGXCPU after each second of processor time. A process that never waits ends
 * when its controller is gone, or when it used MF_SECONDS since it waited last. */
static void handle_second(int signal, siginfo_t *info, void *context) {
    (void)info, (void)context;
    struct pollfd controller = {CONTROL, 0, 0};
    struct timespec none = {0, 0};
    seconds_used++;
    bool gone = kernel(SYS_ppoll, &controller, 1, &none, 0L, 0L) > 0 &&
                controller.revents & (POLLHUP | POLLERR);
    if (!gone && !(most_seconds && seconds_used >= most_seconds))
        return;
    uint64_t standard[4] = {0};
    kernel(SYS_rt_sigaction, signal, standard, 0L, sizeof(uint64_t));
    kernel(SYS_tgkill, kernel(SYS_getpid), kernel(SYS_gettid), signal);
}

/* A copy of a process starts with the limit that its original reached. */
void check_limits_again(void) {
    seconds_used = 0;
    limit(RLIMIT_CPU, 1, RLIM_INFINITY);
}

void begin_limits(void) {
    const char *memory = getenv("MF_MEMORY"), *seconds = getenv("MF_SECONDS");
    rlim_t bytes = memory ? (rlim_t)atol(memory) << 20 : 0;
    if (bytes)
        limit(RLIMIT_AS, bytes, bytes);
    if (seconds)
        most_seconds = atoi(seconds);
    limit(RLIMIT_CORE, 0, 0);
    limit(RLIMIT_NOFILE, LIMIT, LIMIT);
    kernel(SYS_prctl, PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L,
           0L); /* The kernel demands this for Landlock and seccomp. */
    handle_signal(SIGXCPU, handle_second, 0x10000000 /* SA_RESTART */);
    check_limits_again();
}
