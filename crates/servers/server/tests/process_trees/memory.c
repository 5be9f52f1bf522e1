// Private and shared memory, semaphores and a robust mutex.

#include "process_trees.h"
#include <fcntl.h>
#include <sys/sem.h>
#include <sys/shm.h>

enum { PAGE = 4096, PAGES = 4, RIGHTS = PROT_READ | PROT_WRITE };
enum { STATIC, PRIVATE, ANONYMOUS, MAPPED_FILE, SEGMENT, KINDS };

static char data[PAGES * PAGE] = {1};

// Difference: a process has one mapping of each kind, because two of its mappings of a file do not
// see each other's changes at once.
static struct mapping {
    char *start;
    int pages;
} mappings[KINDS] = {{data, PAGES}};

static int file, segment, semaphores;

void create_objects(void) {
    file = open("file", O_RDWR | O_CREAT | O_TRUNC, 0600);
    segment = shmget(IPC_PRIVATE, PAGES * PAGE, 0600);
    semaphores = semget(IPC_PRIVATE, 2, 0600);
    assert(ftruncate(file, PAGES * PAGE) == 0 && segment >= 0 && semaphores >= 0);

    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    pthread_mutex_init(&shared->mutex, &attributes);
}

void remove_objects(void) {
    close(file);
    report(shmctl(segment, IPC_RMID, NULL), "remove the segment");
    report(semctl(semaphores, 0, IPC_RMID), "remove the semaphores");
}

// Creates a mapping, or removes the existing mapping of its kind.
void do_map(void) {
    int kind = 1 + below(KINDS - 1);
    struct mapping *mapping = &mappings[kind];
    if (mapping->pages > 0) {
        char *start = mapping->start;
        report(kind == SEGMENT ? shmdt(start) : munmap(start, mapping->pages * PAGE), "unmap(%d)",
               kind);
        mapping->pages = 0;
        return;
    }

    int first = kind == SEGMENT ? 0 : below(2);
    int size = (PAGES - first) * PAGE;
    if (kind == SEGMENT)
        mapping->start = shmat(segment, NULL, 0);
    else if (kind == MAPPED_FILE)
        mapping->start = mmap(NULL, size, RIGHTS, MAP_SHARED, file, first * PAGE);
    else
        mapping->start = mmap(NULL, size, RIGHTS,
                              MAP_ANONYMOUS | (kind == PRIVATE ? MAP_PRIVATE : MAP_SHARED), -1, 0);

    assert(mapping->start != MAP_FAILED);
    mapping->pages = PAGES - first;
    report(mapping->pages, "map(%d)", kind);
}

// Writes to a page with an instruction or a system call, or copies the page to the file.
void do_write(void) {
    int kind = below(KINDS), way = below(5), offset = below(PAGES) * PAGE;
    if (mappings[kind].pages == 0)
        kind = STATIC;
    int page = below(mappings[kind].pages);
    char *byte = mappings[kind].start + page * PAGE;

    if (way == 0)
        report(pread(file, byte, 1, offset), "pread(%d, page %d, %d)", kind, page, offset);
    else if (way == 1)
        report(pwrite(file, byte, 1, offset), "pwrite(%d, page %d, %d)", kind, page, offset);
    else
        report(*byte = 1 + below(99), "write(%d, page %d)", kind, page);
}

void do_read(void) {
    for (int kind = 0; kind < KINDS; kind++) {
        long digits = 0;
        for (int page = 0; page < mappings[kind].pages; page++)
            digits = 100 * digits + mappings[kind].start[page * PAGE];
        if (mappings[kind].pages > 0)
            report(digits, "read(%d)", kind);
    }
}

// Changes a private page, which other processes may have inherited.
void do_change_mapping(void) {
    if (mappings[PRIVATE].pages == 0)
        return;
    int page = below(mappings[PRIVATE].pages), way = below(3);
    char *start = mappings[PRIVATE].start + page * PAGE;

    if (way == 0) {
        report(madvise(start, PAGE, MADV_DONTNEED), "discard(page %d)", page);
    } else if (way == 1) {
        int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
        report(mmap(start, PAGE, RIGHTS, flags, -1, 0) == start, "replace(page %d)", page);
    } else {
        mprotect(start, PAGE, PROT_READ);
        report(pread(file, start, 1, 0), "pread(protected page %d)", page);
        mprotect(start, PAGE, RIGHTS);
    }
}

void do_attached(void) {
    struct shmid_ds status;
    assert(shmctl(segment, IPC_STAT, &status) == 0);
    report(status.shm_nattch, "attached");
}

void do_semaphore(void) {
    struct sembuf operations[2];
    for (int index = 0; index < 2; index++) {
        operations[index].sem_num = below(2);
        operations[index].sem_op = below(4) - 1;
        operations[index].sem_flg = IPC_NOWAIT | (below(2) ? SEM_UNDO : 0);
    }

    if (below(6))
        report(semop(semaphores, operations, 1 + below(2)), "semop");
    else
        report(semctl(semaphores, 0, SETVAL, below(3)), "SETVAL");

    unsigned short values[2];
    int result = semctl(semaphores, 0, GETALL, values);
    report(result, "GETALL: %d %d", values[0], values[1]);
}

void do_mutex(void) {
    int result =
        below(3) ? pthread_mutex_trylock(&shared->mutex) : pthread_mutex_unlock(&shared->mutex);
    if (result == EOWNERDEAD)
        pthread_mutex_consistent(&shared->mutex);
    report(result, "mutex");
}
