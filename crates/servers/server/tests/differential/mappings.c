// Calls that map files, and accesses to the mapped memory.

#include "differential.h"
#include <sys/mman.h>

enum { PAGE = 4096 };

static struct mapping {
    char *memory;
    long offset, length;
    bool is_writable, is_shared;
    ino_t inode;
    // The last known size of the file. An access after the end of the file can raise SIGBUS.
    long file_size;
} mappings[2];

// Records the size of a file. This function follows each call that can shorten a file.
void record_size(const struct stat *file) {
    for (int i = 0; i < LENGTH(mappings); i++) {
        if (S_ISREG(file->st_mode) && mappings[i].inode == file->st_ino)
            mappings[i].file_size = file->st_size;
    }
}

void unmap_all(void) {
    for (int i = 0; i < LENGTH(mappings); i++) {
        if (mappings[i].memory)
            must(CALL(munmap, mappings[i].memory, mappings[i].length), "unmap a file");
        mappings[i] = (struct mapping){0};
    }
}

// Returns the number of bytes of a mapping that are within its file.
static long usable_length(const struct mapping *mapping) {
    long length = mapping->file_size - mapping->offset;
    return length < mapping->length ? length : mapping->length;
}

static void load(int index) {
    long length = usable_length(&mappings[index]);
    if (length > 0) {
        printf("\n  load(m%d, %ld)", index, length);
        print_data(mappings[index].memory, length);
    }
}

static void sync_mapping(int index, int flags) {
    long result = CALL(msync, mappings[index].memory, mappings[index].length, flags);
    report(result, "msync(m%d, %d)", index, flags);
}

void do_map(void) {
    int index = below(LENGTH(mappings));
    struct mapping *mapping = &mappings[index];
    if (mapping->memory) {
        if (one_in(2))
            return;
        report(CALL(munmap, mapping->memory, mapping->length), "munmap(m%d)", index);
        *mapping = (struct mapping){0};
        return;
    }

    int fd = pick_fd(REGULAR, DIRECTORY | PATH_ONLY);
    if (fd < 0)
        return;

    long length = one_in(30) ? 0 : ONE_OF(100, PAGE, 2 * PAGE);
    long offset = one_in(6) ? ONE_OF(PAGE, PAGE, 1) : 0;
    int protection = one_in(4) ? PROT_READ : PROT_READ | PROT_WRITE;
    int flags = one_in(4) ? MAP_PRIVATE : MAP_SHARED;
    long result = CALL(mmap, NULL, length, protection, flags, fd, offset);
    if (!report(result < 0 ? result : 0, "m%d = mmap(%ld, %d, %s, %d, %ld)", index, length,
                protection, flags == MAP_SHARED ? "shared" : "private", fd, offset))
        return;

    struct stat file;
    must(CALL(fstat, fd, &file), "get the status of a mapped file");
    *mapping = (struct mapping){
        .memory = (char *)result,
        .offset = offset,
        .length = length,
        .is_writable = protection & PROT_WRITE,
        .is_shared = flags == MAP_SHARED,
        .inode = file.st_ino,
        .file_size = file.st_size,
    };
    load(index);
}

void do_use_mapping(void) {
    int index = below(LENGTH(mappings));
    struct mapping *mapping = &mappings[index];

    long usable = usable_length(mapping);
    if (usable <= 0)
        return;

    if (one_in(5)) {
        sync_mapping(index, ONE_OF(MS_SYNC, MS_SYNC, MS_ASYNC, MS_SYNC | MS_ASYNC));
    } else if (mapping->is_writable && one_in(2)) {
        int start = below(usable);
        int size = 1 + below(usable - start < 20 ? usable - start : 20);
        memcpy(mapping->memory + start, random_text(size), size);
        printf("\n  store(m%d, %d, %d)", index, start, size);

        // Difference: another mapping of the file sees the bytes only after a call uses the file.
        if (mappings[0].inode == mappings[1].inode)
            sync_mapping(index, MS_SYNC);
    } else if (mapping->is_shared) {
        // Difference: a private mapping never shows later changes of its file.
        load(index);
    }
}
