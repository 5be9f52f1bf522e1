/* A correct program that needs a resource of the host, after the trial run at the start.
 *
 *   hungry memory     allocates 4 GiB, and uses one page
 *   hungry heaps      does so ten times
 *   hungry terabyte   expects that it cannot allocate a terabyte
 *   hungry files      reads 150 installed files, one after the other
 *   hungry mappings   starts 20 workers with 4,000 mappings each
 *   hungry sparse     uses 100 pages that are 2 MiB apart, as the stacks of a runtime do
 */
#include <assert.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static void allocate(int blocks) {
    for (int index = 0; index < blocks; index++) {
        char *block = malloc(4L << 30);
        assert(block != NULL);
        block[0] = 1;
    }
}

static void read_files(void) {
    glob_t files;
    assert(glob("/usr/include/linux/*.h", 0, NULL, &files) == 0 && files.gl_pathc >= 150);

    for (int index = 0; index < 150; index++) {
        char byte;
        int file = open(files.gl_pathv[index], O_RDONLY);
        assert(read(file, &byte, 1) == 1);
        close(file);
    }
}

static void start_workers(void) {
    for (int worker = 0; worker < 20; worker++) {
        if (fork() != 0)
            continue;

        char *area = mmap(NULL, 4000 * 4096, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        for (int page = 0; page < 4000; page += 2)
            assert(mprotect(area + page * 4096, 4096, PROT_READ) == 0);
        pause();
    }
}

static void use_sparse_pages(void) {
    char *area = calloc(200, 1 << 20);
    for (;; sleep(1))
        for (int page = 0; page < 100; page++)
            area[page << 21]++;
}

int main(int count, char **arguments) {
    assert(count == 2);
    const char *mode = arguments[1];
    if (strcmp(mode, "sparse") == 0)
        use_sparse_pages();

    sleep(100);
    if (strcmp(mode, "memory") == 0)
        allocate(1);
    else if (strcmp(mode, "heaps") == 0)
        allocate(10);
    else if (strcmp(mode, "terabyte") == 0)
        assert(malloc(1L << 40) == NULL);
    else if (strcmp(mode, "files") == 0)
        read_files();
    else if (strcmp(mode, "mappings") == 0)
        start_workers();

    dprintf(1, "ok\n");
    pause();
}
