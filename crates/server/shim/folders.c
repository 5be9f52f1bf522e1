/* Lists the entries of a folder by name. The kernel lists them in an order that depends on the file
 * system. */
#include "shim.h"

struct entry {
    uint64_t inode;
    int64_t next;
    uint16_t length;
    uint8_t type;
    char name[];
}; /* as the kernel defines it */

static void list_folder(int fd, struct buffer *to) {
    struct buffer raw = {0};
    for (;;) {
        long done = kernel(SYS_getdents64, fd, buffer_reserve(&raw, 8192), 8192L);
        if (done <= 0)
            break;
        raw.end += done;
    }

    int count = 0;
    for (size_t at = 0; at < raw.end; at += ((struct entry *)(raw.bytes + at))->length)
        count++;
    struct entry **entries = allocate((count + 1) * sizeof *entries);

    /* This is an insertion sort, because `qsort` may call the allocator of the server. */
    count = 0;
    for (size_t at = 0; at < raw.end; count++) {
        struct entry *entry = (struct entry *)(raw.bytes + at);
        int place = count;
        for (; place && strcmp(entries[place - 1]->name, entry->name) > 0; place--)
            entries[place] = entries[place - 1];
        entries[place] = entry;
        at += entry->length;
    }

    /* The real numbers differ between runs. */
    for (int i = 0; i < count; i++) {
        entries[i]->inode = entries[i]->next = i + 1;
        buffer_append(to, entries[i], entries[i]->length);
    }

    release(entries, (count + 1) * sizeof *entries);
    buffer_release(&raw);
}

long do_getdents64(int fd, void *to, size_t length) {
    struct object *folder = object_of(fd);
    if (!folder || folder->kind != DISK_FILE)
        return kernel(SYS_getdents64, fd, to, length);

    if (!folder->listed)
        list_folder(fd, &folder->in);
    folder->listed = true;

    size_t taken = 0;
    while (buffer_length(&folder->in)) {
        const struct entry *entry = (struct entry *)(folder->in.bytes + folder->in.start);
        if (taken + entry->length > length)
            return taken ? (long)taken : -EINVAL;
        taken += buffer_take(&folder->in, (char *)to + taken, entry->length, false);
    }
    return taken;
}

/* A folder is listed again after its descriptor returned to the start. */
long do_lseek(int fd, off_t offset, int from) {
    struct object *object = object_of(fd);
    if (object && object->kind != DISK_FILE)
        return -ESPIPE;

    if (object && object->listed) {
        object->listed = false;
        object->in.start = object->in.end = 0;
    }
    return kernel(SYS_lseek, fd, offset, from);
}
