/* Files below the folder of the server.
 *
 * The folder `FOLDER.synced` holds the data that survives a crash of the machine: `fsync` copies
 * there what changed since the last `fsync`. New names, renamed and removed files survive at once.
 */
#include "shim.h"
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static struct disk_file *files;
static char *synced_folder; /* FOLDER.synced, or 0 before the process is a copy */
static bool write_fails, disk_full;

/* Carries out COMMAND_DISK. A disk can have both faults at once. */
void set_disk_state(enum disk_state state) {
    if (state == DISK_FAILS)
        write_fails = true;
    else if (state == DISK_FULL)
        disk_full = true;
    else
        write_fails = disk_full = false;
}

/* Returns true once after the controller asked for an input/output error. */
static bool next_fails(void) {
    bool fails = write_fails;
    write_fails = false;
    return fails;
}

static char *synced_path(const char *name, char *buffer) {
    return snprintf(buffer, PATH_MAX, "%s/%s", synced_folder, name) < PATH_MAX ? buffer : "";
}

static struct disk_file *open_file(const char *name) {
    struct disk_file *file = files;
    while (file && (!file->name || strcmp(file->name, name)))
        file = file->next;

    if (!file) {
        file = allocate(sizeof *file);
        file->name = copy_text(name);
        file->next = files;
        files = file;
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
    char buffer[PATH_MAX];
    struct path found = find_path(folder, path, buffer);
    if (!found.inside)
        return open_outside(folder, path, flags);

    if (flags & O_CREAT && write_fails && kernel(SYS_faccessat, AT_FDCWD, found.name, 0) < 0 &&
        next_fails())
        return -EIO;

    long fd = kernel(SYS_openat, AT_FDCWD, found.name, flags, mode);
    if (fd < 0)
        return fd;
    if (fd >= MAX_DESCRIPTORS) {
        kernel(SYS_close, fd);
        return -EMFILE;
    }

    struct object *object = new_object(DISK_FILE, flags);
    object->open_flags = flags & ~(O_TRUNC | O_EXCL | O_CREAT);
    object->file = open_file(found.name);
    if (flags & O_TRUNC)
        object->file->changed_from = 0;

    if (flags & O_CREAT && synced_folder) {
        char synced_buffer[PATH_MAX];
        long made = kernel(SYS_openat, AT_FDCWD, synced_path(found.name, synced_buffer),
                           O_WRONLY | O_CREAT | O_CLOEXEC, mode);
        if (made >= 0)
            kernel(SYS_close, made);
    }
    return attach(fd, object);
}

/* Copies the changed part of a file to the data that survives. */
void sync_file(int fd, struct disk_file *file) {
    char buffer[PATH_MAX];
    struct stat status;
    if (!synced_folder || !file->name || kernel(SYS_newfstatat, AT_FDCWD, file->name, &status, 0) ||
        !S_ISREG(status.st_mode))
        return;

    /* Writes to a mapping are not tracked, so any part may have changed. */
    if (file->mapped)
        file->changed_from = 0;

    long from = kernel(SYS_openat, AT_FDCWD, file->name, O_RDONLY | O_CLOEXEC);
    long to = kernel(SYS_openat, AT_FDCWD, synced_path(file->name, buffer),
                     O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    kernel(SYS_lseek, from, file->changed_from, SEEK_SET);
    kernel(SYS_lseek, to, file->changed_from, SEEK_SET);
    while (kernel(SYS_sendfile, to, from, 0L, 1L << 30) > 0) {
    }
    kernel(SYS_ftruncate, to, status.st_size);
    kernel(SYS_close, from);
    kernel(SYS_close, to);

    file->changed_from = status.st_size;
    send_record(REPORT_SYNCS, fd, file->name, strlen(file->name));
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
        struct stat status;
        kernel(SYS_fstat, fd, &status);
        off_t end = object->open_flags & O_APPEND ? status.st_size
                    : at >= 0                     ? at
                                                  : kernel(SYS_lseek, fd, 0L, SEEK_CUR);
        for (int i = 0; i < count; i++)
            end += parts[i].iov_len;
        if (end > status.st_size)
            return -ENOSPC;
    }

    long done = at >= 0 ? kernel(SYS_pwritev, fd, parts, count, at, 0L)
                        : kernel(SYS_writev, fd, parts, count);
    if (done <= 0)
        return done;

    if (synced_folder)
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
    char old_buffer[PATH_MAX], new_buffer[PATH_MAX];
    struct path old = find_path(from_folder, from, old_buffer);
    struct path new = find_path(to_folder, to, new_buffer);
    if (!old.inside || !new.inside)
        return refuse_change(old.inside ? to : from);

    long result = kernel(SYS_renameat2, old.folder, old.name, new.folder, new.name, flags);
    if (result)
        return result;

    if (strcmp(old.name, new.name)) {
        rename_open_files(new.name, 0);
        rename_open_files(old.name, new.name);
    }

    if (synced_folder) {
        char source[PATH_MAX], target[PATH_MAX];
        kernel(SYS_renameat2, AT_FDCWD, synced_path(old.name, source), AT_FDCWD,
               synced_path(new.name, target), flags);
    }
    return 0;
}

long do_unlinkat(int folder, const char *path, int flags) {
    char buffer[PATH_MAX], synced_buffer[PATH_MAX];
    struct path found = find_path(folder, path, buffer);
    if (!found.inside) {
        long error = kernel(SYS_faccessat, folder, path, F_OK);
        return error ? error : refuse_change(path);
    }

    long result = kernel(SYS_unlinkat, found.folder, found.name, flags);
    if (result)
        return result;

    rename_open_files(found.name, 0);
    if (synced_folder)
        kernel(SYS_unlinkat, AT_FDCWD, synced_path(found.name, synced_buffer), flags);
    return 0;
}

long do_mkdirat(int folder, const char *path, mode_t mode) {
    char buffer[PATH_MAX], synced_buffer[PATH_MAX];
    struct path found = find_path(folder, path, buffer);
    if (!found.inside) {
        /* Many servers call `mkdir` for each parent of their folder. */
        bool exists = kernel(SYS_faccessat, folder, path, F_OK) == 0;
        return exists ? -EEXIST : refuse_change(path);
    }
    if (next_fails())
        return -EIO;

    long result = kernel(SYS_mkdirat, found.folder, found.name, mode);
    if (!result && synced_folder)
        kernel(SYS_mkdirat, AT_FDCWD, synced_path(found.name, synced_buffer), mode);
    return result;
}

long do_linkat(int from_folder, const char *from, int to_folder, const char *to, int flags) {
    char old_buffer[PATH_MAX], new_buffer[PATH_MAX];
    struct path old = find_path(from_folder, from, old_buffer);
    struct path new = find_path(to_folder, to, new_buffer);
    if (!old.inside || !new.inside)
        return refuse_change(old.inside ? to : from);

    long result = kernel(SYS_linkat, old.folder, old.name, new.folder, new.name, flags);
    if (result || !synced_folder)
        return result;

    char source[PATH_MAX], target[PATH_MAX];
    kernel(SYS_linkat, AT_FDCWD, synced_path(old.name, source), AT_FDCWD,
           synced_path(new.name, target), flags);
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
    release_text(synced_folder);
    synced_folder = copy_text(name);

    for (int fd = 0; fd <= highest_descriptor; fd++) {
        struct object *object = objects[fd];
        if (!object || object->kind != DISK_FILE)
            continue;

        /* Duplicates of a descriptor must still share their position. */
        int first = 0;
        while (objects[first] != object)
            first++;
        int close_on_exec = object->open_flags & O_CLOEXEC;
        if (first < fd) {
            kernel(SYS_dup3, first, fd, close_on_exec);
            continue;
        }

        long position = kernel(SYS_lseek, fd, 0L, SEEK_CUR), made = reopen(fd, object);
        if (made < 0) {
            /* The descriptor still refers to the file of the original process. */
            report_unsupported("an open file that cannot be opened again");
            continue;
        }
        kernel(SYS_dup3, made, fd, close_on_exec);
        kernel(SYS_close, made);
        if (position > 0)
            kernel(SYS_lseek, fd, position, SEEK_SET);
    }

    move_mappings();
}
