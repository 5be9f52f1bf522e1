/* A server for the tests. Each second, it prints the state of its memory and then changes it.
 *
 * Usage: memory nothing|fork|exec|MEGABYTES */
#define _GNU_SOURCE
#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <xmmintrin.h>

#define PAGE 4096
#define READ_WRITE (PROT_READ | PROT_WRITE)

/* The server writes to the first page of an array before the checkpoint, and later to the last. */
static char data[4 * PAGE] = {[0 ... 4 * PAGE - 1] = 1};
static char zeros[4 * PAGE];

/* This array is large enough to be preloaded. */
static const char constants[12 << 20] = {[7 << 20] = 7};
static volatile int middle = 7 << 20;

static char *removed, *discarded, *hidden, *reserved, *new_page, *of_disk;
static char *volatile ballast;
static int file;

static char *map(char *address, int protection, int flags) {
    char *page = mmap(address, PAGE, protection, MAP_PRIVATE | MAP_ANONYMOUS | flags, -1, 0);
    assert(page != MAP_FAILED);
    return page;
}

static char *page_with(char value) {
    return memset(map(NULL, READ_WRITE, 0), value, PAGE);
}

static void prepare(void) {
    data[0] = zeros[0] = 2;
    removed = page_with(3);
    discarded = page_with(4);
    hidden = page_with(5);
    mprotect(hidden, PAGE, PROT_NONE);
    reserved = map(NULL, PROT_NONE, 0);

    file = open("file", O_RDWR | O_CREAT, 0600);
    assert(pwrite(file, "\6", 1, 0) == 1);
    of_disk = mmap(NULL, PAGE, PROT_READ, MAP_SHARED, file, 0);
}

static void print_and_change(void) {
    mprotect(hidden, PAGE, READ_WRITE);
    map(reserved, READ_WRITE, MAP_FIXED);
    new_page = map(NULL, READ_WRITE, 0);

    /* The loader patches the first call of `getuid`. */
    printf("%d %d %d %d %d %d %d %d %d %d %d %x %d\n", data[0], data[sizeof data - 1], zeros[0],
           zeros[sizeof zeros - 1], *removed, *discarded, *hidden, *of_disk, *reserved, *new_page,
           constants[middle], _mm_getcsr(), getuid());
    fflush(stdout);

    data[0] = data[sizeof data - 1] = zeros[0] = zeros[sizeof zeros - 1] = 9;
    *hidden = *reserved = *new_page = 9;
    munmap(removed, PAGE);
    removed = page_with(9);
    madvise(discarded, PAGE, MADV_DONTNEED);
    assert(pwrite(file, "\11", 1, 0) == 1);
    _mm_setcsr(_mm_getcsr() | _MM_ROUND_UP);
}

int main(int count, char **arguments) {
    assert(count == 2);
    prepare();

    size_t size = (size_t)atoi(arguments[1]) << 20;
    ballast = memset(malloc(size + 1), 1, size);

    for (;;) {
        sleep(1);
        print_and_change();

        if (strcmp(arguments[1], "fork") == 0 && fork() == 0)
            pause();
        if (strcmp(arguments[1], "exec") == 0)
            execv(arguments[0], arguments);
    }
}
