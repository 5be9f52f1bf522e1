// Calls that take paths.
//
// The calls also run on the real file system, so no path may leave the directory of the sequence.
// Each name and each target of a link leads at least one directory down. This makes `..` safe after
// a name.

#include "differential.h"
#include <dirent.h>
#include <limits.h>

// A path that is relative to a descriptor or to AT_FDCWD.
struct path {
    int at;
    char text[PATH_MAX];
    // The text for the output, without the part that differs between runs.
    char shown[64];
};

// Whether the working directory is known to be below the directory of the sequence.
static bool is_in_subdirectory;

// Whether the target of a symbolic link ends with a slash.
static bool has_link_with_slash;

void forget_paths(void) {
    has_link_with_slash = false;
    is_in_subdirectory = false;
}

const char *without_root(const char *path) {
    return strncmp(path, root, strlen(root)) == 0 ? path + strlen(root) : path;
}

static void append_names(char *text) {
    static const char *const names[] = {"a", "a", "a", "b", "b", "c"};

    strcat(text, names[below(LENGTH(names))]);
    for (int depth = 1; depth < 3 && one_in(3); depth++) {
        strcat(text, one_in(8) ? (const char *[]){"//", "/./", "/../"}[below(3)] : "/");
        strcat(text, names[below(LENGTH(names))]);
    }
}

static void draw_any_path(struct path *path, bool may_use_fd) {
    path->at = AT_FDCWD;
    if (may_use_fd && one_in(2)) {
        int fd = pick_fd(DIRECTORY | PATH_ONLY, ANY);
        path->at = fd < 0 ? AT_FDCWD : fd;
    }

    char *text = path->text;
    text[0] = 0;
    if (one_in(10))
        strcat(strcpy(text, root), "/");
    else if (is_in_subdirectory && path->at == AT_FDCWD && one_in(3))
        strcpy(text, "../");
    else if (one_in(20))
        strcpy(text, "./");

    append_names(text);
    if (one_in(15))
        strcat(text, (const char *[]){"/", "/", "/.", "/.."}[below(4)]);

    // An empty path together with another fault has different errors in different versions.
    if (!may_use_fd && one_in(150))
        text[0] = 0;

    if (path->at == AT_FDCWD)
        sprintf(path->shown, "\"%s\"", without_root(text));
    else
        sprintf(path->shown, "%d, \"%s\"", path->at, without_root(text));
}

// The state in which a call usually finds its path.
enum presence { EXISTING, MISSING };

// Draws up to eight times, so that most calls succeed.
static void draw_path(struct path *path, enum presence wanted, bool may_use_fd) {
    for (int retries = below(8); retries >= 0; retries--) {
        draw_any_path(path, may_use_fd);

        struct stat status;
        long result = CALL(newfstatat, path->at, path->text, &status, AT_SYMLINK_NOFOLLOW);
        if (result == (wanted == EXISTING ? 0 : -ENOENT))
            return;
    }
}

// Returns whether the call should be the old one, such as `mkdir` instead of `mkdirat`.
static bool uses_old_call(const struct path *path) {
    return path->at == AT_FDCWD && one_in(2);
}

// The owner keeps all rights, because permissions do not bind root.
static int draw_mode(void) {
    return ONE_OF(0700, 0755, 0777, 0770);
}

static void open_path(const struct path *path, int flags) {
    int mode = draw_mode() & ONE_OF(0666, 0777);
    long fd = uses_old_call(path) ? CALL(open, path->text, flags, mode)
                                  : CALL(openat, path->at, path->text, flags, mode);

    // Difference: Linux reports a link's slash before any other error in its target.
    if (has_link_with_slash && flags & O_CREAT && (fd == -ELOOP || fd == -ENOENT || fd == -ENOTDIR))
        fd = -EISDIR;

    if (!report(fd, "open(%s, %#o, %#o)", path->shown, flags, mode))
        return;

    struct stat status;
    must(CALL(fstat, fd, &status), "get the status of a new descriptor");
    set_kind(fd, flags & O_PATH ? PATH_ONLY : S_ISDIR(status.st_mode) ? DIRECTORY : REGULAR);
    record_size(&status);
}

// Opens one of two files in a way that rarely fails.
void do_create(void) {
    struct path path;
    path.at = AT_FDCWD;
    strcpy(path.text, one_in(3) ? "b" : "c");
    sprintf(path.shown, "\"%c\"", path.text[0]);

    int flags = ONE_OF(O_RDWR, O_RDWR, O_RDWR, O_RDWR, O_WRONLY, O_RDONLY);
    open_path(&path, flags | O_CREAT | sometimes(6, O_APPEND));
}

void do_open(void) {
    struct path path;
    draw_path(&path, ONE_OF(EXISTING, EXISTING, MISSING), true);
    if (one_in(10)) {
        path.at = AT_FDCWD;
        strcpy(path.text, ".");
        strcpy(path.shown, "\".\"");
    }

    int flags = sometimes(3, O_CLOEXEC) | sometimes(8, O_NOFOLLOW) | sometimes(8, O_NONBLOCK);
    if (one_in(2)) {
        // Linux 6.4 changed the meaning of O_DIRECTORY together with O_CREAT.
        flags |= O_RDONLY | sometimes(2, O_DIRECTORY) | sometimes(6, O_PATH);
    } else {
        flags |= ONE_OF(O_RDONLY, O_WRONLY, O_RDWR, O_RDWR);
        flags |= sometimes(2, O_CREAT) | sometimes(5, O_EXCL) | sometimes(4, O_TRUNC);
        flags |= sometimes(5, O_APPEND) | sometimes(10, ONE_OF(O_SYNC, O_DSYNC));
    }
    open_path(&path, flags);
}

// Prints the parts of a status that are the same on all file systems.
static void print_status(const struct stat *status) {
    mode_t mode = status->st_mode;
    long size = status->st_size;

    printf(" mode=%#o", mode & (S_IFMT | 0777));
    if (S_ISREG(mode))
        printf(" links=%ld size=%ld", (long)status->st_nlink, size);

    // Only an absolute target is longer than the root.
    if (S_ISLNK(mode))
        printf(" size=%ld", size > (long)strlen(root) ? size - (long)strlen(root) : size);
}

void do_stat(void) {
    struct path path;
    draw_path(&path, EXISTING, true);
    int flags = sometimes(2, AT_SYMLINK_NOFOLLOW);

    struct stat status;
    long result;
    if (uses_old_call(&path))
        result = flags ? CALL(lstat, path.text, &status) : CALL(stat, path.text, &status);
    else
        result = CALL(newfstatat, path.at, path.text, &status, flags);

    if (report(result, "stat(%s, %#x)", path.shown, flags))
        print_status(&status);
}

void do_fstat(void) {
    int fd = pick_fd(REGULAR | DIRECTORY | PATH_ONLY | PIPE | SOCKET, 0);
    if (fd < 0)
        return;

    struct stat status;
    long result =
        one_in(2) ? CALL(fstat, fd, &status) : CALL(newfstatat, fd, "", &status, AT_EMPTY_PATH);
    if (!report(result, "fstat(%d)", fd))
        return;
    print_status(&status);

    // A file system can reuse the inode of a closed file, so only open files are compared.
    int other = find_fd(kind_of(fd) & (REGULAR | DIRECTORY));
    struct stat other_status;
    if (other >= 0 && CALL(fstat, other, &other_status) == 0)
        printf(" %s inode as %d", status.st_ino == other_status.st_ino ? "same" : "other", other);
}

void do_access(void) {
    struct path path;
    draw_path(&path, EXISTING, true);

    // X_OK is missing, because the directory may be mounted with `noexec`.
    int mode = ONE_OF(F_OK, R_OK, R_OK | W_OK);
    long result = uses_old_call(&path) ? CALL(access, path.text, mode)
                                       : CALL(faccessat, path.at, path.text, mode);
    report(result, "access(%s, %d)", path.shown, mode);
}

void do_chmod(void) {
    int mode = draw_mode();

    int fd = pick_fd(REGULAR | DIRECTORY, PATH_ONLY);
    if (fd >= 0 && one_in(2)) {
        report(CALL(fchmod, fd, mode), "fchmod(%d, %#o)", fd, mode);
        return;
    }

    struct path path;
    draw_path(&path, EXISTING, true);
    long result = uses_old_call(&path) ? CALL(chmod, path.text, mode)
                                       : CALL(fchmodat, path.at, path.text, mode);
    report(result, "chmod(%s, %#o)", path.shown, mode);
}

void do_set_time(void) {
    struct path path;
    draw_path(&path, EXISTING, true);
    int flags = sometimes(3, AT_SYMLINK_NOFOLLOW);

    struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = 1000000000 + below(100)}};
    long result = CALL(utimensat, path.at, path.text, times, flags);
    if (report(result, "utimensat(%s, %ld, %#x)", path.shown, times[1].tv_sec, flags)) {
        struct stat status;
        must(CALL(newfstatat, path.at, path.text, &status, flags), "get the new time");
        printf(" modified=%ld", status.st_mtime);
    }
}

void do_truncate(void) {
    struct path path;
    draw_path(&path, EXISTING, false);
    long size = below(60) - 1;

    if (report(CALL(truncate, path.text, size), "truncate(%s, %ld)", path.shown, size)) {
        struct stat status;
        must(CALL(stat, path.text, &status), "get the status of a truncated file");
        record_size(&status);
    }
}

// Creates a few directories, so that longer paths exist from the start.
void create_directories(void) {
    must(CALL(mkdir, "a", 0755), "create a directory");
    if (one_in(2))
        must(CALL(mkdir, one_in(2) ? "a/a" : "a/b", 0755), "create a directory");
}

void do_mkdir(void) {
    struct path path;
    draw_path(&path, MISSING, true);
    int mode = draw_mode();

    long result = uses_old_call(&path) ? CALL(mkdir, path.text, mode)
                                       : CALL(mkdirat, path.at, path.text, mode);
    report(result, "mkdir(%s, %#o)", path.shown, mode);
}

void do_remove(void) {
    struct path path;
    draw_path(&path, EXISTING, true);
    int flags = sometimes(2, AT_REMOVEDIR);

    long result;
    if (uses_old_call(&path))
        result = flags ? CALL(rmdir, path.text) : CALL(unlink, path.text);
    else
        result = CALL(unlinkat, path.at, path.text, flags);
    report(result, "%s(%s)", flags ? "rmdir" : "unlink", path.shown);
}

static bool ends_with_slash(const char *text) {
    return text[0] && text[strlen(text) - 1] == '/';
}

void do_rename(void) {
    struct path from, to;
    draw_path(&from, EXISTING, true);
    draw_path(&to, ONE_OF(EXISTING, MISSING), true);
    int flags = sometimes(6, RENAME_NOREPLACE) | sometimes(6, RENAME_EXCHANGE);

    long result;
    if (flags)
        result = CALL(renameat2, from.at, from.text, to.at, to.text, flags);
    else if (uses_old_call(&from) && to.at == AT_FDCWD)
        result = CALL(rename, from.text, to.text);
    else
        result = CALL(renameat, from.at, from.text, to.at, to.text);

    // Versions of Linux differ in whether they check the final slashes first.
    bool has_slash = ends_with_slash(from.text) || ends_with_slash(to.text);
    if (has_slash && (result == -EINVAL || result == -ENOTEMPTY))
        result = -ENOTDIR;

    report(result, "rename(%s, %s, %d)", from.shown, to.shown, flags);
}

void do_link(void) {
    struct path from, to;
    draw_path(&from, EXISTING, true);
    draw_path(&to, MISSING, true);
    int flags = sometimes(4, AT_SYMLINK_FOLLOW);

    long result = !flags && uses_old_call(&from) && to.at == AT_FDCWD
                      ? CALL(link, from.text, to.text)
                      : CALL(linkat, from.at, from.text, to.at, to.text, flags);
    report(result, "link(%s, %s, %#x)", from.shown, to.shown, flags);
}

void do_symlink(void) {
    struct path path;
    draw_path(&path, MISSING, true);

    char target[PATH_MAX];
    target[0] = 0;
    if (one_in(6))
        strcat(strcpy(target, root), "/");
    append_names(target);
    if (one_in(15)) {
        strcat(target, "/");
        has_link_with_slash = true;
    }

    long result = uses_old_call(&path) ? CALL(symlink, target, path.text)
                                       : CALL(symlinkat, target, path.at, path.text);
    report(result, "symlink(\"%s\", %s)", without_root(target), path.shown);
}

void do_readlink(void) {
    struct path path;
    draw_path(&path, EXISTING, true);

    char target[PATH_MAX];
    int size = one_in(5) ? below(2) : PATH_MAX - 1;
    long result = uses_old_call(&path) ? CALL(readlink, path.text, target, size)
                                       : CALL(readlinkat, path.at, path.text, target, size);

    target[result < 0 ? 0 : result] = 0;
    const char *shown = without_root(target);
    if (report(result < 0 ? result : (long)strlen(shown), "readlink(%s, %d)", path.shown, size))
        printf(" \"%s\"", shown);
}

void do_chdir(void) {
    int fd = pick_fd(DIRECTORY | PATH_ONLY, ANY);
    if (fd >= 0 && one_in(3)) {
        report(CALL(fchdir, fd), "fchdir(%d)", fd);
    } else if (one_in(4)) {
        report(CALL(chdir, root), "chdir(\"/\")");
    } else {
        struct path path;
        draw_path(&path, EXISTING, false);
        report(CALL(chdir, path.text), "chdir(%s)", path.shown);
    }

    char directory[PATH_MAX];
    int size = one_in(20) ? 2 : PATH_MAX;
    long result = CALL(getcwd, directory, size);
    if (report(result < 0 ? result : result - (long)strlen(root), "getcwd(%d)", size))
        printf(" \"%s\"", without_root(directory));
    is_in_subdirectory = result > (long)strlen(root) + 1;
}

struct entries {
    char names[16][16];
    int count;
};

// Reads all entries of a directory in parts of `size` bytes, and sorts them. Returns 0 or an error.
static long read_entries(int fd, int size, struct entries *entries) {
    _Alignas(struct dirent64) char buffer[1024];
    entries->count = 0;

    long filled;
    while ((filled = CALL(getdents64, fd, buffer, size)) > 0) {
        for (long offset = 0; offset < filled && entries->count < LENGTH(entries->names);) {
            struct dirent64 *entry = (struct dirent64 *)(buffer + offset);
            snprintf(entries->names[entries->count++], sizeof entries->names[0], "%.8s:%d",
                     entry->d_name, entry->d_type);
            offset += entry->d_reclen;
        }
        must(entries->count < LENGTH(entries->names) ? 0 : -E2BIG, "store the entries");
    }

    qsort(entries->names, entries->count, sizeof entries->names[0],
          (int (*)(const void *, const void *))strcmp);
    return filled;
}

void do_list(void) {
    int fd = pick_fd(DIRECTORY, ANY);
    if (fd < 0)
        return;

    struct entries entries;
    int size = ONE_OF(8, 24, 60, 1024, 1024);
    report(read_entries(fd, size, &entries), "getdents64(%d, %d)", fd, size);
    for (int i = 0; i < entries.count; i++)
        printf(" %s", entries.names[i]);

    // The meaning of all other positions depends on the file system.
    if (kind_of(fd) == DIRECTORY)
        report(CALL(lseek, fd, 0, SEEK_SET), "lseek(%d, 0, SEEK_SET)", fd);
}

// Prints the names and contents of all files below `path`, and removes the files.
void print_and_remove(const char *path) {
    struct stat status;
    must(CALL(lstat, path, &status), "get the status of a remaining file");
    printf("\n  remains: \"%s\"", without_root(path));
    print_status(&status);

    if (S_ISREG(status.st_mode)) {
        static char data[1 << 16];
        int fd = must(CALL(open, path, O_RDONLY), "open a remaining file");
        print_data(data, must(CALL(read, fd, data, sizeof data), "read a remaining file"));
        close(fd);
    }
    if (!S_ISDIR(status.st_mode)) {
        must(CALL(unlink, path), "remove a remaining file");
        return;
    }

    struct entries entries;
    int fd = must(CALL(open, path, O_RDONLY), "open a remaining directory");
    must(read_entries(fd, 1024, &entries), "list a remaining directory");
    close(fd);

    for (int i = 0; i < entries.count; i++) {
        char child[PATH_MAX];
        const char *name = strtok(entries.names[i], ":");
        snprintf(child, sizeof child, "%s/%s", path, name);
        if (name[0] != '.')
            print_and_remove(child);
    }
    must(CALL(rmdir, path), "remove a remaining directory");
}
