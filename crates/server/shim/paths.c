/* Finds out where a path leads.
 *
 * The controller starts copies of a process in other folders. The server does not notice: it sees
 * its folder always under the name that the folder had at the start. Some files of the kernel
 * differ between runs or machines, and the library answers with fixed texts. */
#include "shim.h"
#include <limits.h>
#include <stdio.h>

static char *folder_name; /* the folder of the server, as the server knows it */
static size_t folder_length;
static bool looked; /* at a file in the folder */

void begin_paths(void) {
    char name[PATH_MAX];
    if (kernel(SYS_getcwd, name, sizeof name) <= 0)
        return;
    folder_name = copy_text(name);
    folder_length = strlen(name);
}

/* Removes `.` and empty parts from the path, and resolves `..`. Returns false if the path leaves
 * the folder. */
static bool normalise(char *path) {
    char *to = path, *from = path;
    while (*from) {
        size_t part = strcspn(from, "/");
        bool last = !from[part];
        if (part == 2 && !memcmp(from, "..", 2)) {
            if (to == path)
                return false;
            for (to--; to > path && to[-1] != '/';)
                to--;
        } else if (part && !(part == 1 && *from == '.')) {
            memmove(to, from, part);
            to += part;
            *to++ = '/';
        }
        from += part + !last;
    }

    if (to > path)
        to--;
    else
        *to++ = '.';
    *to = 0;
    return true;
}

/* Finds out whether a path leads into the folder of the server. `buffer` has PATH_MAX bytes. The
 * first look at the data of the server is reported to the controller, which starts crashed servers
 * from this point. */
struct path find_path(int folder, const char *path, char *buffer) {
    struct path outside = {folder, path, false};
    if (!path || !*path || !folder_length)
        return outside;

    struct object *base = folder == AT_FDCWD ? 0 : object_of(folder);
    const char *prefix = "";
    if (*path == '/') {
        if (strncmp(path, folder_name, folder_length) ||
            (path[folder_length] && path[folder_length] != '/'))
            return outside;
        path += folder_length;
    } else if (folder != AT_FDCWD) {
        if (!base || !base->file || !base->file->name)
            return outside;
        prefix = base->file->name;
    }

    if (snprintf(buffer, PATH_MAX, "%s/%s", prefix, path) >= PATH_MAX || !normalise(buffer))
        return outside;

    if (!looked && !is_child && strcmp(buffer, ".")) {
        looked = true;
        hand_over(REPORT_WAITS_BEFORE_DATA, NEVER);
    }
    return (struct path){AT_FDCWD, buffer, true};
}

/* Returns an object with the fixed text of a file of the kernel, or 0 if the real file does not
 * differ. */
struct object *open_text(const char *path) {
    static const struct {
        const char *path, *text;
    } texts[] = {
        {"/proc/self/stat", "1 (server) R 0 1 1 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 100 67108864 4096 "
                            "18446744073709551615 "
                            "0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 0 0 0 0\n"},
        {"/proc/self/statm", "16384 4096 1024 256 0 2048 0\n"},
        {"/proc/self/smaps", ""},
        {"/proc/self/smaps_rollup", ""},
        {"/proc/self/io", ""},
        {"/proc/stat", "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\n"},
        {"/proc/loadavg", "0.00 0.00 0.00 1/100 1000\n"},
        {"/proc/uptime", "1000.00 1000.00\n"},
        {"/proc/meminfo",
         "MemTotal:        8388608 kB\nMemFree:         4194304 kB\nMemAvailable:    6291456 kB\n"
         "Buffers:               0 kB\nCached:          2097152 kB\nSwapTotal:             0 "
         "kB\nSwapFree:              0 kB\n"},
        {"/sys/devices/system/cpu/online", "0\n"},
        {"/sys/devices/system/cpu/possible", "0\n"},
    };

    struct object *object = 0;
    if (!strcmp(path, "/dev/urandom") || !strcmp(path, "/dev/random"))
        return new_object(RANDOM, O_RDWR);

    char own[64];
    int length = snprintf(own, sizeof own, "/proc/%d/", process_id());
    bool by_id = !strncmp(path, own, length); /* /proc/PID/stat is /proc/self/stat */
    for (size_t i = 0; !object && i < sizeof texts / sizeof *texts; i++) {
        bool same = !strcmp(path, texts[i].path);
        if (by_id && !strncmp(texts[i].path, "/proc/self/", 11))
            same = !strcmp(path + length, texts[i].path + 11);
        if (!same)
            continue;
        object = new_object(TEXT, O_RDONLY);
        buffer_append(&object->in, texts[i].text, strlen(texts[i].text));
    }
    return object;
}

long do_getcwd(char *to, size_t length) {
    if (length < folder_length + 1)
        return -ERANGE;
    memcpy(to, folder_name, folder_length + 1);
    return folder_length + 1;
}

long do_chdir(const char *path) {
    char buffer[PATH_MAX];
    struct path found = find_path(AT_FDCWD, path, buffer);
    if (found.inside && !strcmp(found.name, "."))
        return 0;

    report_unsupported("chdir to another folder");
    return -EACCES;
}

/* Files change at the real time, which differs between runs. The server sees the start of the
 * simulation instead. */
static void hide_real_time(struct timespec *time) {
    if (from_timespec(time) > START)
        *time = to_timespec(START);
}

long do_stat(int folder, const char *path, struct stat *to, int flags) {
    char buffer[PATH_MAX];
    struct path found = find_path(folder, path, buffer);
    long result = kernel(SYS_newfstatat, found.folder, found.name, to, flags);
    if (result)
        return result;

    hide_real_time(&to->st_atim);
    hide_real_time(&to->st_mtim);
    hide_real_time(&to->st_ctim);
    return 0;
}

/* Carries out a system call whose first parameters are a folder and a path. */
long do_path_call(long number, int folder, const char *path, long a, long b, long c) {
    char buffer[PATH_MAX];
    struct path found = find_path(folder, path, buffer);
    return kernel(number, found.folder, found.name, a, b, c);
}
