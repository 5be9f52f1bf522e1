/* Files below the folder of the server.
 *
 * The folder `FOLDER.synced` holds the data that survives a crash of the machine: `fsync` copies
 * there what changed since the last `fsync`. New names, renamed and removed files survive at once.
 */
#include "shim.h"
#include <limits.h>
#include <stdio.h>

static struct disk_file *files;
static char *surviving; /* FOLDER.synced, or 0 before the process is a copy */
static bool write_fails, disk_full;

/* Carries out the command `F` of the controller: the disk works (0), the next write fails (1), or
 * the disk is full (2). */
void set_disk_error(uint32_t kind) {
    write_fails = kind == 1 || (kind == 2 && write_fails);
    disk_full = kind == 2 || (kind == 1 && disk_full);
}

/* Returns true once after the controller asked for an input/output error. */
static bool next_fails(void) {
    bool fails = write_fails;
    write_fails = false;
    return fails;
}

static char *surviving_path(const char *name, char *room) {
    return snprintf(room, PATH_MAX, "%s/%s", surviving, name) < PATH_MAX ? room : "";
}

static struct disk_file *open_file(const char *name) {
    struct disk_file *file = files;
    while (file && (!file->name || strcmp(file->name, name)))
        file = file->next;
    if (!file) {
        file = allocate(sizeof *file);
        file->name = copy_text(name);
        file->next = files, files = file;
    }
    file->references++;
    return file;
}

void release_file(struct object *object) {
    struct disk_file *file = object->file, **link = &files;
    if (--file->references)
        return;
    while (*link != file)
        link = &(*link)->next;
    *link = file->next;
    release_text(file->name);
    release(file, sizeof *file);
}

static void changed(struct disk_file *file, off_t from) {
    if (from < file->changed_from)
        file->changed_from = from;
}

long do_openat(int folder, const char *path, int flags, mode_t mode) {
    char room[PATH_MAX];
    struct path found = find_path(folder, path, room);
    if (!found.inside) {
        struct object *text = path ? open_text(path) : 0;
        if (text)
            return new_descriptor(text);
        long fd = kernel(SYS_openat, folder, path, flags, mode);
        if (fd == -EACCES && flags & (O_WRONLY | O_RDWR | O_CREAT)) {
            char message[256];
            snprintf(message, sizeof message, "writing outside of the folder: %s", path);
            report_unsupported(message);
        }
        return fd;
    }
    if (flags & O_CREAT && write_fails && kernel(SYS_faccessat, AT_FDCWD, found.name, 0) < 0 &&
        next_fails())
        return -EIO;
    long fd = kernel(SYS_openat, AT_FDCWD, found.name, flags, mode);
    if (fd < 0)
        return fd;
    if (fd >= LIMIT)
        return kernel(SYS_close, fd), -EMFILE;
    struct object *object = new_object(DISK_FILE, flags);
    object->open_flags = flags & ~(O_TRUNC | O_EXCL | O_CREAT);
    object->file = open_file(found.name);
    if (flags & O_TRUNC)
        object->file->changed_from = 0;
    if (flags & O_CREAT && surviving) {
        char room2[PATH_MAX];
        long made = kernel(SYS_openat, AT_FDCWD, surviving_path(found.name, room2),
                           O_WRONLY | O_CREAT | O_CLOEXEC, mode);
        if (made >= 0)
            kernel(SYS_close, made);
    }
    return attach(fd, object);
}

/* Copies the changed part of a file to the data that survives. */
void sync_file(int fd, struct disk_file *file) {
    char room[PATH_MAX];
    struct stat is;
    if (!surviving || !file->name || kernel(SYS_newfstatat, AT_FDCWD, file->name, &is, 0) ||
        !S_ISREG(is.st_mode))
        return;
    if (file->mapped)
        file->changed_from = 0;
    long from = kernel(SYS_openat, AT_FDCWD, file->name, O_RDONLY | O_CLOEXEC);
    long to = kernel(SYS_openat, AT_FDCWD, surviving_path(file->name, room),
                     O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    kernel(SYS_lseek, from, file->changed_from, SEEK_SET);
    kernel(SYS_lseek, to, file->changed_from, SEEK_SET);
    while (kernel(SYS_sendfile, to, from, 0L, 1L << 30) > 0) {
    }
    kernel(SYS_ftruncate, to, is.st_size);
    kernel(SYS_close, from);
    kernel(SYS_close, to);
    file->changed_from = is.st_size;
    send_record('S', fd, file->name, strlen(file->name));
}

long do_fsync(int fd) {
    struct object *object = object_of(fd);
    if (!object || object->kind != DISK_FILE)
        return object ? -EINVAL : 0;
    if (next_fails())
        return -EIO;
    sync_file(fd, object->file);
    return 0;
}

long do_sync(void) {
    for (int fd = 0; fd <= highest_descriptor; fd++)
        if (objects[fd] && objects[fd]->kind == DISK_FILE)
            sync_file(fd, objects[fd]->file);
    return 0;
}

/* Writes to a file at position `at`, or at the position of the descriptor if `at` is negative. */
long disk_write(struct object *object, int fd, const struct iovec *parts, int count, off_t at) {
    if (next_fails())
        return -EIO;
    if (disk_full) {
        struct stat is;
        kernel(SYS_fstat, fd, &is);
        off_t end = object->open_flags & O_APPEND ? is.st_size
                    : at >= 0                     ? at
                                                  : kernel(SYS_lseek, fd, 0L, SEEK_CUR);
        for (int i = 0; i < count; i++)
            end += parts[i].iov_len;
        if (end > is.st_size)
            return -ENOSPC;
    }
    long done = at >= 0 ? kernel(SYS_pwritev, fd, parts, count, at, 0L)
                        : kernel(SYS_writev, fd, parts, count);
    if (done <= 0)
        return done;
    if (surviving)
        changed(object->file, at >= 0 ? at : kernel(SYS_lseek, fd, 0L, SEEK_CUR) - done);
    if (object->open_flags & O_DSYNC)
        sync_file(fd, object->file);
    return done;
}

long do_ftruncate(int fd, off_t length) {
    struct object *object = object_of(fd);
    long result = kernel(SYS_ftruncate, fd, length);
    if (!result && object && object->file)
        changed(object->file, length);
    return result;
}

long do_fallocate(int fd, int mode, off_t from, off_t length) {
    struct object *object = object_of(fd);
    if (disk_full)
        return -ENOSPC;
    long result = kernel(SYS_fallocate, fd, mode, from, length);
    if (!result && object && object->file)
        changed(object->file, from);
    return result;
}

/* Open files keep their object when they are renamed or removed. */
static void rename_open_files(const char *from, const char *to) {
    size_t length = strlen(from);
    for (struct disk_file *file = files; file; file = file->next) {
        if (!file->name || strncmp(file->name, from, length) ||
            (file->name[length] && file->name[length] != '/'))
            continue;
        char name[PATH_MAX], *old = file->name;
        snprintf(name, sizeof name, "%s%s", to ? to : "", old + length);
        file->name = to ? copy_text(name) : 0;
        release_text(old);
    }
}

long do_renameat2(int from_folder, const char *from, int to_folder, const char *to,
                  unsigned flags) {
    char room[PATH_MAX], room2[PATH_MAX], room3[PATH_MAX];
    struct path old = find_path(from_folder, from, room), new = find_path(to_folder, to, room2);
    long result = kernel(SYS_renameat2, old.folder, old.name, new.folder, new.name, flags);
    if (result || !old.inside || !new.inside)
        return result;
    if (strcmp(old.name, new.name)) {
        rename_open_files(new.name, 0);
        rename_open_files(old.name, new.name);
    }
    if (surviving) {
        char *target = surviving_path(new.name, room3);
        char source[PATH_MAX];
        kernel(SYS_renameat2, AT_FDCWD, surviving_path(old.name, source), AT_FDCWD, target, flags);
    }
    return 0;
}

long do_unlinkat(int folder, const char *path, int flags) {
    char room[PATH_MAX], room2[PATH_MAX];
    struct path found = find_path(folder, path, room);
    long result = kernel(SYS_unlinkat, found.folder, found.name, flags);
    if (result || !found.inside)
        return result;
    rename_open_files(found.name, 0);
    if (surviving)
        kernel(SYS_unlinkat, AT_FDCWD, surviving_path(found.name, room2), flags);
    return 0;
}

long do_mkdirat(int folder, const char *path, mode_t mode) {
    char room[PATH_MAX], room2[PATH_MAX];
    struct path found = find_path(folder, path, room);
    if (found.inside && next_fails())
        return -EIO;
    long result = kernel(SYS_mkdirat, found.folder, found.name, mode);
    if (!result && found.inside && surviving)
        kernel(SYS_mkdirat, AT_FDCWD, surviving_path(found.name, room2), mode);
    return result;
}

long do_linkat(int from_folder, const char *from, int to_folder, const char *to, int flags) {
    char room[PATH_MAX], room2[PATH_MAX], room3[PATH_MAX];
    struct path old = find_path(from_folder, from, room), new = find_path(to_folder, to, room2);
    long result = kernel(SYS_linkat, old.folder, old.name, new.folder, new.name, flags);
    if (result || !old.inside || !new.inside || !surviving)
        return result;
    char source[PATH_MAX];
    kernel(SYS_linkat, AT_FDCWD, surviving_path(old.name, source), AT_FDCWD,
           surviving_path(new.name, room3), flags);
    return 0;
}

/* Opens the copy of a file in the new folder. A removed file has no copy there, so its bytes are
 * copied from the old descriptor. */
static long reopen(int fd, const struct object *object) {
    if (object->file->name)
        return kernel(SYS_openat, AT_FDCWD, object->file->name, object->open_flags);
    char old_name[32];
    snprintf(old_name, sizeof old_name, "/proc/self/fd/%d", fd);
    long old = kernel(SYS_openat, AT_FDCWD, old_name, O_RDONLY),
         made = kernel(SYS_openat, AT_FDCWD, ".", O_TMPFILE | O_RDWR, 0600);
    while (kernel(SYS_sendfile, made, old, 0L, 1L << 30) > 0) {
    }
    kernel(SYS_close, old);
    return made;
}

/* Moves to the folder of a copy of this process, and opens the copies of all open files there. */
void move_files(const char *folder) {
    if (kernel(SYS_chdir, folder) < 0) {
        static const char message[] =
            "modelfuzz: the folder for a copy of the process does not exist\n";
        kernel_write(2, message, sizeof message - 1);
        kernel(SYS_exit_group, 92);
    }
    char name[PATH_MAX];
    snprintf(name, sizeof name, "%s.synced", folder);
    release_text(surviving);
    surviving = copy_text(name);
    for (int fd = 0; fd <= highest_descriptor; fd++) {
        struct object *object = objects[fd];
        if (!object || object->kind != DISK_FILE)
            continue;
        int first = 0;
        while (objects[first] != object)
            first++;
        int close_on_exec = object->open_flags & O_CLOEXEC;
        if (first < fd) {
            kernel(SYS_dup3, first, fd, close_on_exec);
            continue;
        }
        long position = kernel(SYS_lseek, fd, 0L, SEEK_CUR), made = reopen(fd, object);
        if (made < 0)
            continue;
        kernel(SYS_dup3, made, fd, close_on_exec);
        kernel(SYS_close, made);
        if (position > 0)
            kernel(SYS_lseek, fd, position, SEEK_SET);
    }
    move_mappings();
}
