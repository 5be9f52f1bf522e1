/* A server for the tests of snapshots. It uses a file in one way, and then sleeps.
 *
 * Usage: use_file ACTION */
#include <assert.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static void use(const char *action) {
    int file = open("data/file", O_RDWR | O_CREAT, 0666);
    struct timespec old_times[2] = {{1, 0}, {1, 0}};
    assert(file >= 0);

    if (!strcmp(action, "remove"))
        assert(unlink("data/file") == 0);
    if (!strcmp(action, "link"))
        assert(link("data/file", "data/other") == 0);
    if (!strcmp(action, "lock"))
        assert(flock(file, LOCK_EX) == 0);
    if (!strcmp(action, "map"))
        assert(mmap(NULL, 1, PROT_READ, MAP_SHARED, file, 0) != MAP_FAILED);
    if (!strcmp(action, "protect"))
        assert(fchmod(file, 0400) == 0);
    if (!strcmp(action, "set_time"))
        assert(futimens(file, old_times) == 0);
    if (!strcmp(action, "read_outside"))
        assert(open("/proc/self/exe", O_RDONLY) >= 0);
}

int main(int count, char **arguments) {
    assert(count == 2);

    /* Only a restarted server uses the file, so this happens during an execution. */
    if (mkdir("data", 0700) < 0)
        use(arguments[1]);

    for (;;) {
        struct stat folder;
        assert(stat("data", &folder) == 0 && (folder.st_mode & 0777) == 0700);
        sleep(1);
    }
}
