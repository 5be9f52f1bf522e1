/* The memory of the library. It consists of blocks that are freed when an execution ends, because
 * the library does not free all of its memory. */
#include "redis_raft.h"

enum { BLOCK = 1 << 16, ALIGNED = 16 };

struct heap_block {
    heap_block *next;
    size_t size;
};

/* The heap of the current cluster. The library's functions for memory have no parameter for it. */
static _Thread_local heap *current;

void heap_use(heap *h) {
    current = h;
}

static heap_block *block_for(heap *h, size_t size) {
    while (h->at && h->used + size > h->at->size && h->at->next) {
        h->at = h->at->next;
        h->used = 0;
    }
    if (h->at && h->used + size <= h->at->size)
        return h->at;

    heap_block *made = (heap_block *)malloc(sizeof *made + (size > BLOCK ? size : BLOCK));
    if (!made)
        abort();
    *made = (heap_block){NULL, size > BLOCK ? size : BLOCK};

    if (h->at)
        h->at->next = made;
    else
        h->first = made;
    h->at = made;
    h->used = 0;
    return made;
}

/* The size is stored before the memory that is returned. */
static void *allocate(size_t size) {
    size_t all = (size + 2 * ALIGNED - 1) / ALIGNED * ALIGNED;
    heap_block *block = block_for(current, all);
    char *at = (char *)(block + 1) + current->used;
    current->used += all;

    memcpy(at, &size, sizeof size);
    return at + ALIGNED;
}

static void *allocate_zeroed(size_t count, size_t size) {
    return memset(allocate(count * size), 0, count * size);
}

static void *reallocate(void *old, size_t size) {
    size_t had = 0;
    if (old)
        memcpy(&had, (char *)old - ALIGNED, sizeof had);

    void *made = allocate(size);
    if (had)
        memcpy(made, old, had < size ? had : size);
    return made;
}

static void release(void *memory) {
    (void)memory;
}

void heap_install(void) {
    raft_set_heap_functions(allocate, allocate_zeroed, reallocate, release);
}

void heap_reset(heap *h) {
    h->at = h->first;
    h->used = 0;
}

void heap_free(heap *h) {
    for (heap_block *b = h->first; b;) {
        heap_block *next = b->next;
        free(b);
        b = next;
    }
}
