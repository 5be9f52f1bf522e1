// Calls that map files, and accesses to the mapped memory.

#include "differential.h"
#include <sys/mman.h>

enum { PAGE = 4096 };

static struct mapping {
    char *memory;
    long offset, length;
    bool is_writable;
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

    int fd = pick_fd(REGULAR, FOLDER | PATH_ONLY);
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
        .inode = file.st_ino,
        .file_size = file.st_size,
    };
}

void do_use_mapping(void) {
    int index = below(LENGTH(mappings));
    struct mapping *mapping = &mappings[index];

    long usable = mapping->file_size - mapping->offset;
    if (usable > mapping->length)
        usable = mapping->length;
    if (usable <= 0)
        return;

    if (one_in(5)) {
        int flags = ONE_OF(MS_SYNC, MS_SYNC, MS_ASYNC, MS_SYNC | MS_ASYNC);
        report(CALL(msync, mapping->memory, mapping->length, flags), "msync(m%d, %d)", index,
               flags);
    } else if (mapping->is_writable && one_in(2)) {
        int start = below(usable);
        int size = 1 + below(usable - start < 20 ? usable - start : 20);
        memcpy(mapping->memory + start, random_text(size), size);
        printf("\n  store(m%d, %d, %d)", index, start, size);
    } else {
        printf("\n  load(m%d, %ld)", index, usable);
        print_data(mapping->memory, usable);
    }
}
