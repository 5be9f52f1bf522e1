/* Shared mappings.
 *
 * A copy of the process must not share memory with the original. Shared memory without a file
 * becomes private, and shared mappings of files are made again from the files of the copy. */
#include "shim.h"
#include <sys/mman.h>

enum { MAX_MAPPINGS = 256 };
static struct mapping {
    char *address;
    size_t length;
    int protection, flags;
    off_t from;
    struct disk_file *file;
} * mappings; /* allocated with the first one */
static int count;
static bool anonymous; /* The server asked for shared memory without a file. */

/* Returns true if a child of the server would expect to see what its parent writes to memory. */
bool shares_memory(void) {
    return anonymous;
}

/* The filter in guard.c lets private mappings pass to the kernel. */
long do_mmap(void *address, size_t length, int protection, int flags, int fd, off_t from) {
    struct object *object = object_of(fd);
    if (flags & MAP_ANONYMOUS) {
        flags = (flags & ~MAP_TYPE) | MAP_PRIVATE;
        anonymous = true;
    } else if (object && object->kind != DISK_FILE) {
        return -ENODEV;
    }

    long at = kernel(SYS_mmap, address, length, protection, flags, (long)fd, from);
    bool shared = !(flags & MAP_PRIVATE) && object;
    if ((at < 0 && at > -4096) || !shared)
        return at;

    if (count == MAX_MAPPINGS) {
        report_unsupported("more than 256 shared mappings");
        return at;
    }
    if (!mappings)
        mappings = allocate(MAX_MAPPINGS * sizeof *mappings);

    object->file->mapped = true;
    object->file->references++;
    mappings[count++] =
        (struct mapping){(char *)at, length, protection, flags | MAP_FIXED, from, object->file};
    return at;
}

long do_munmap(void *address, size_t length) {
    char *from = address, *to = from + length;
    for (int i = 0; i < count; i++) {
        struct mapping *m = &mappings[i];
        if (m->address >= to || m->address + m->length <= from)
            continue;
        if (from > m->address) {
            m->length = from - m->address; /* The end, or the rest, of the mapping is gone. */
        } else {
            *m = mappings[--count];
            i--;
        }
    }

    return kernel(SYS_munmap, address, length);
}

/* Also writes the files of the mappings to the data that survives a crash. */
long do_msync(char *address, size_t length, int flags) {
    for (int i = 0; i < count && flags & MS_SYNC; i++)
        if (mappings[i].address < address + length &&
            mappings[i].address + mappings[i].length > address)
            sync_file(-1, mappings[i].file);
    return 0;
}

/* Replaces the mappings in a copy of the process. */
void move_mappings(void) {
    for (int i = 0; i < count; i++) {
        struct mapping *m = &mappings[i];
        if (!m->file->name) {
            /* The copy would change the memory of the original process. */
            if (m->protection & PROT_WRITE)
                report_unsupported("a shared mapping of a removed file");
            continue;
        }

        long fd = kernel(SYS_openat, AT_FDCWD, m->file->name,
                         (m->protection & PROT_WRITE ? O_RDWR : O_RDONLY) | O_CLOEXEC);
        kernel(SYS_mmap, m->address, m->length, m->protection, m->flags, fd, m->from);
        kernel(SYS_close, fd);
    }
}
