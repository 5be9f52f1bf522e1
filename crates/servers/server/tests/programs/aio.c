/* Uses Linux AIO, one second after its start.
 *
 *   aio calls   prints the results of valid and invalid calls, and exits
 *   aio write   prints the size of its log, and appends to it
 *   aio fsync   does the same, and syncs with a second request
 *   aio dsync   does the same, and syncs with a flag of the write
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#define SHOW(call) show(#call, call)

static aio_context_t context;
static struct io_event events[8];
static struct timespec no_time;

static long show(const char *name, long result) {
    dprintf(1, "%s: %ld\n", name, result < 0 ? -errno : result);
    return result;
}

static struct iocb request(int command, int fd, const void *buffer, long length, long offset) {
    return (struct iocb){.aio_data = 100 + command,
                         .aio_lio_opcode = command,
                         .aio_fildes = fd,
                         .aio_buf = (long)buffer,
                         .aio_nbytes = length,
                         .aio_offset = offset};
}

static struct iocb with_flags(struct iocb block, int flags) {
    block.aio_rw_flags = flags;
    return block;
}

static struct iocb with_counter(struct iocb block, int counter) {
    block.aio_flags = IOCB_FLAG_RESFD;
    block.aio_resfd = counter;
    return block;
}

static long submit(struct iocb *block) {
    return syscall(SYS_io_submit, context, 1L, &block);
}

static long get_events(long least, long most, struct timespec *timeout) {
    return syscall(SYS_io_getevents, context, least, most, events, timeout);
}

static void run(const char *name, struct iocb block) {
    if (show(name, submit(&block)) == 1 && get_events(1, 8, NULL) == 1)
        dprintf(1, "result %lld %lld, data %llu, same request %d\n", events->res, events->res2,
                events->data, events->obj == (unsigned long)&block);
}

static void try_valid_requests(int file, int counter) {
    char text[32] = "";
    struct iovec parts[] = {{text, 2}, {text + 2, 3}};

    run("write", request(IOCB_CMD_PWRITE, file, "abcdefgh", 8, 0));
    run("readv", request(IOCB_CMD_PREADV, file, parts, 2, 1));
    run("writev", request(IOCB_CMD_PWRITEV, file, parts, 2, 6));
    run("append", with_flags(request(IOCB_CMD_PWRITE, file, "!", 1, 0), RWF_APPEND | RWF_SYNC));
    run("empty write", request(IOCB_CMD_PWRITE, file, "", 0, 99));
    run("read after the end", request(IOCB_CMD_PREAD, file, text, 1, 50));
    run("short read", with_counter(request(IOCB_CMD_PREAD, file, text, 31, 0), counter));
    run("fsync", request(IOCB_CMD_FSYNC, file, NULL, 0, 0));
    run("fdatasync", request(IOCB_CMD_FDSYNC, file, NULL, 0, 0));

    eventfd_t count;
    eventfd_read(counter, &count);
    dprintf(1, "text %s, position %ld, counter %lu\n", text, lseek(file, 0, SEEK_CUR), count);
}

static void try_invalid_requests(int file, int counter) {
    char byte;
    run("closed", request(IOCB_CMD_PREAD, 999, &byte, 1, 0));
    run("read-only", request(IOCB_CMD_PWRITE, open("log", O_RDONLY), "a", 1, 0));
    run("write-only", request(IOCB_CMD_PREAD, open("log", O_WRONLY), &byte, 1, 0));
    run("directory", request(IOCB_CMD_PREAD, open(".", O_RDONLY), &byte, 1, 0));
    run("negative offset", request(IOCB_CMD_PREAD, file, &byte, 1, -1));
    run("bad target", request(IOCB_CMD_PREAD, file, NULL, 1, 0));
    run("bad source", request(IOCB_CMD_PWRITE, file, NULL, 1, 0));
    run("bad list", request(IOCB_CMD_PWRITEV, file, NULL, 1, 0));
    run("bad command", request(77, file, NULL, 0, 0));
    run("bad flag", with_flags(request(IOCB_CMD_PREAD, file, &byte, 1, 0), 1 << 30));
    run("bad counter", with_counter(request(IOCB_CMD_PREAD, file, &byte, 1, 0), file));
    run("sync of a range", request(IOCB_CMD_FSYNC, file, NULL, 1, 0));
    run("sync of an eventfd", request(IOCB_CMD_FSYNC, counter, NULL, 0, 0));
}

static void try_context(int file) {
    struct iocb good = request(IOCB_CMD_PWRITE, file, "a", 1, 0);
    struct iocb *list[] = {&good, &good, &good, NULL, &good};
    struct timespec moment = {0, 1000000};

    SHOW(syscall(SYS_io_setup, 8, &context));
    SHOW(syscall(SYS_io_submit, context, 5L, list));
    SHOW(syscall(SYS_io_cancel, context, &good, events));
    SHOW(get_events(2, 1, NULL));
    SHOW(syscall(SYS_io_pgetevents, context, 1L, 1L, events, NULL, NULL));
    SHOW(get_events(5, 8, &moment));
    SHOW(get_events(1, 8, &no_time));
    SHOW(get_events(0, 8, NULL));

    if (fork() == 0)
        _exit(show("in a child", submit(&good)));
    wait(NULL);

    while (submit(&good) == 1)
        continue;
    show("full", submit(&good));

    SHOW(syscall(SYS_io_destroy, context));
    SHOW(syscall(SYS_io_destroy, context));
    SHOW(get_events(0, 8, NULL));
}

static void append(int file, int counter, const char *mode) {
    long size = show("size", lseek(file, 0, SEEK_END));

    struct iocb block = request(IOCB_CMD_PWRITE, file, "abc", 3, size);
    if (strcmp(mode, "dsync") == 0)
        block = with_flags(block, RWF_DSYNC);
    if (strcmp(mode, "fsync") == 0) {
        submit(&block);
        get_events(1, 1, NULL);
        block = request(IOCB_CMD_FSYNC, file, NULL, 0, 0);
    }

    block = with_counter(block, counter);
    show("submitted", submit(&block));
    close(file);

    eventfd_t count;
    eventfd_read(counter, &count);
    get_events(1, 1, NULL);
    dprintf(1, "completed: %lld\n", events->res);
}

int main(int count, char **arguments) {
    int file = open("log", O_RDWR | O_CREAT, 0600);
    int counter = eventfd(0, 0);
    if (count != 2 || fsync(file) || syscall(SYS_io_setup, 8, &context))
        return 1;
    sleep(1);

    if (strcmp(arguments[1], "calls") != 0) {
        append(file, counter, arguments[1]);
        pause();
    }

    try_valid_requests(file, counter);
    try_invalid_requests(file, counter);
    try_context(file);
}
