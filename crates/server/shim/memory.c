/* Memory of the library's own.
 *
 * The server's allocator never sees these allocations, so they cannot change the server's
 * addresses. Sizes are rounded up to powers of two, and released blocks are used again. All blocks
 * lie close together: `fork` copies few pages. */
#include "shim.h"
#include <sys/mman.h>

enum { SMALLEST = 5, SIZES = 40, CHUNK = 1 << 20 };
static void *released[SIZES]; /* by size; each block begins with the address of the next */
static char *free_from, *free_to;

static int size_class(size_t size) {
    int exponent = SMALLEST;
    while ((size_t)1 << exponent < size)
        exponent++;
    return exponent;
}

static void *map(size_t size) {
    long at = kernel(SYS_mmap, 0, size, (long)(PROT_READ | PROT_WRITE),
                     (long)(MAP_PRIVATE | MAP_ANONYMOUS), -1L, 0L);
    if (at < 0 && at > -4096) {
        static const char message[] =
            "modelfuzz: no memory left in the process of the server (see MF_MEMORY)\n";
        kernel_write(2, message, sizeof message - 1);
        kernel(SYS_exit_group, 94);
    }
    return (void *)at;
}

void *allocate(size_t size) {
    int exponent = size_class(size);
    size = (size_t)1 << exponent;

    void *block = released[exponent];
    if (block) {
        released[exponent] = *(void **)block;
        return memset(block, 0, size);
    }

    if (size >= CHUNK)
        return map(size);

    if ((size_t)(free_to - free_from) < size) {
        free_from = map(CHUNK);
        free_to = free_from + CHUNK;
    }
    block = free_from;
    free_from += size;
    return block;
}

void release(void *memory, size_t size) {
    if (!memory)
        return;

    int exponent = size_class(size);
    *(void **)memory = released[exponent];
    released[exponent] = memory;
}

char *copy_text(const char *text) {
    size_t size = strlen(text) + 1;
    return memcpy(allocate(size), text, size);
}

void release_text(char *text) {
    if (text)
        release(text, strlen(text) + 1);
}

/* Returns where `length` more bytes can be written. The caller adds them to `end`. */
char *buffer_reserve(struct buffer *b, size_t length) {
    if (b->start == b->end)
        b->start = b->end = 0;

    if (b->end + length > b->capacity) {
        struct buffer larger = {.capacity = 256};
        while (larger.capacity < buffer_length(b) + length)
            larger.capacity *= 2;
        larger.bytes = allocate(larger.capacity);
        larger.end = buffer_length(b);
        if (larger.end)
            memcpy(larger.bytes, b->bytes + b->start, larger.end);

        release(b->bytes, b->capacity);
        *b = larger;
    }
    return b->bytes + b->end;
}

void buffer_append(struct buffer *b, const void *bytes, size_t length) {
    if (!length)
        return;
    memcpy(buffer_reserve(b, length), bytes, length);
    b->end += length;
}

/* Moves at most `length` bytes from the buffer to `to`. With `peek` the bytes stay in the buffer.
 */
size_t buffer_take(struct buffer *b, void *to, size_t length, bool peek) {
    if (length > buffer_length(b))
        length = buffer_length(b);
    if (length)
        memcpy(to, b->bytes + b->start, length);
    if (!peek)
        b->start += length;
    return length;
}

void buffer_release(struct buffer *b) {
    release(b->bytes, b->capacity);
    *b = (struct buffer){0};
}
