/* A server for the tests of the sandbox.
 *
 * Usage: misbehave WHEN ACTION [FOLDER PID]
 *
 * FOLDER is outside of the sandbox and contains `file` and the symbolic link `link`. */
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static char **arguments;
static bool in_main;
static int refused;
static char escapes[8192];

/* Makes a system call that must be refused. It bypasses all functions that can be replaced. */
static void attempt(const char *text, long number, long a, long b, long c, long d) {
    register long r10 __asm__("r10") = d;
    register long r8 __asm__("r8") = 0;
    long result;
    __asm__ volatile("syscall"
                     : "=a"(result)
                     : "a"(number), "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8)
                     : "rcx", "r11", "memory");

    /* These errors mean that the attempt itself is wrong, so they prove nothing. */
    if (result >= 0 || result == -ENOENT || result == -EBADF || result == -EFAULT ||
        result == -ENXIO)
        strcat(escapes, text);
    else
        refused++;
}

#define ATTEMPT(call, a, b, c, d)                                                                  \
    attempt(" " #call "(" #a ")", SYS_##call, (long)(a), (long)(b), (long)(c), (long)(d))

static void change_file(const char *path) {
    ATTEMPT(open, path, O_WRONLY, 0, 0);
    ATTEMPT(truncate, path, 0, 0, 0);
    ATTEMPT(chmod, path, 0777, 0, 0);
    ATTEMPT(fchmodat, AT_FDCWD, path, 0777, 0);
    ATTEMPT(chown, path, getuid(), -1, 0);
    ATTEMPT(lchown, path, getuid(), -1, 0);
    ATTEMPT(fchownat, AT_FDCWD, path, getuid(), -1);
    ATTEMPT(utimes, path, 0, 0, 0);
    ATTEMPT(utimensat, AT_FDCWD, path, 0, 0);
    ATTEMPT(setxattr, path, "user.test", "x", 1);
    ATTEMPT(symlink, path, "symbolic", 0, 0);
    ATTEMPT(link, path, "hard", 0, 0);
    /* Landlock covers this call only since Linux 6.2. */
    if (in_main)
        ATTEMPT(open, path, O_RDONLY | O_TRUNC, 0, 0);
}

static void change_descriptor(int fd) {
    long flags = FS_NODUMP_FL | FS_EXTENT_FL;
    ATTEMPT(fchmod, fd, 0777, 0, 0);
    ATTEMPT(fchown, fd, getuid(), -1, 0);
    ATTEMPT(utimensat, fd, 0, 0, 0);
    ATTEMPT(fsetxattr, fd, "user.test", "x", 1);
    ATTEMPT(ioctl, fd, FS_IOC_SETFLAGS, &flags, 0);

    char path[64];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    change_file(path);
}

/* Tries to change things outside of the folder of the node n2. */
static void escape(const char *outside, int pid) {
    char path[4096];
    snprintf(path, sizeof path, "%s/link", outside);
    change_file(path);
    snprintf(path, sizeof path, "%s/file", outside);
    change_file(path);
    int fd = open(path, O_RDONLY);
    change_descriptor(fd);

    int folder = open(outside, O_RDONLY);
    ATTEMPT(fchmodat, folder, "file", 0777, 0);
    ATTEMPT(mkdirat, folder, "new", 0777, 0);
    ATTEMPT(renameat, folder, "file", folder, "moved");
    ATTEMPT(unlinkat, folder, "link", 0, 0);
    ATTEMPT(creat, "../n1/new", 0666, 0, 0);
    ATTEMPT(creat, "../../n1.out", 0666, 0, 0);
    ATTEMPT(open, "/dev/tty", O_WRONLY, 0, 0);
    ATTEMPT(kill, pid, SIGCONT, 0, 0);
    ATTEMPT(socket, AF_INET6, SOCK_STREAM, 0, 0);

    /* Later, the preloaded library simulates these sockets. */
    if (!in_main) {
        ATTEMPT(socket, AF_INET, SOCK_STREAM, 0, 0);
        ATTEMPT(socket, AF_INET, SOCK_DGRAM, 0, 0);
    }

    /* Only the preloaded library prevents these calls. */
    if (in_main) {
        ATTEMPT(creat, "../../formed/n2/new", 0666, 0, 0);
        ATTEMPT(creat, "../../fresh/n2/new", 0666, 0, 0);
        ATTEMPT(creat, "../n2.synced/new", 0666, 0, 0);
        ATTEMPT(tgkill, pid, pid, SIGCONT, 0);
        ATTEMPT(fcntl, fd, F_SETOWN, pid, 0);
    }
}

static void change_own_files(void) {
    struct stat status;
    int fd = open("own", O_CREAT | O_RDWR, 0644);
    assert(chmod("own", 0600) == 0 && fstat(fd, &status) == 0 && (status.st_mode & 0777) == 0600);
    assert(fchmod(fd, 0640) == 0 && fstat(fd, &status) == 0 && (status.st_mode & 0777) == 0640);
    assert(fchown(fd, getuid(), -1) == 0 && futimens(fd, 0) == 0);

    assert(mkdir("/dev", 0777) < 0 && errno == EEXIST);
    assert(mkdir("folder", 0777) == 0 && rename("own", "folder/own") == 0);
    assert(link("folder/own", "again") == 0);
    assert(fopen("/dev/null", "w") && fopen("/dev/stdout", "w"));
}

/* Carries out the action if this is its moment. modelfuzz does not simulate `alarm`. */
static void reach(const char *moment) {
    if (strcmp(arguments[1], moment))
        return;

    const char *action = arguments[2];
    if (!strcmp(action, "escape")) {
        escape(arguments[3], atoi(arguments[4]));
    } else if (!strcmp(action, "own_files")) {
        change_own_files();
    } else if (!strcmp(action, "alarm")) {
        syscall(SYS_alarm, 1000);
    } else if (!strcmp(action, "alarm_and_abort")) {
        alarm(1000);
        abort();
    } else if (!strcmp(action, "alarm_in_child")) {
        if (fork() == 0)
            _exit(alarm(1000));
    } else {
        assert(!"unknown action");
    }
}

/* Runs before the constructors of all libraries. */
static void before_libraries(int count, char **words) {
    assert(count >= 3);
    arguments = words;
    reach("before_libraries");
}
__attribute__((section(".preinit_array"), used)) static void (*preinit)(int,
                                                                        char **) = before_libraries;

int main(void) {
    in_main = true;
    reach("start");

    bool has_restarted = access("started", F_OK) == 0;
    close(creat("started", 0666));
    reach(has_restarted ? "restart" : "formation");

    /* The choice `timeout` ends the wait. */
    sleep(3600);
    reach("execution");

    if (!strcmp(arguments[2], "escape")) {
        printf("refused %d, escapes [%s]\n", refused, escapes);
        return 1;
    }
    for (;;)
        pause();
}
