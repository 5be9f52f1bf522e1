/* The connection to the controller, which decides what the process sees next.
 *
 * The process runs until all its threads wait. Then it sends a frame with everything it did, and it
 * carries out the commands of the answer. A frame is `u32 length`, followed by records: `u8 kind,
 * u32 id, u32 length, bytes`. README.md lists the kinds. */
#include "shim.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/un.h>

int node;
static struct buffer outgoing, incoming;
static int64_t alone_until; /* Timers up to this time fire without the controller. */

/* A second preloaded library can export this function to show the state of the server. Its text is
 * sent whenever the process waits. */
EXPORT size_t mf_observe(char *to, size_t room) __attribute__((weak));

/* Writes a line to the file that MF_TRACE names. */
void trace(const char *format, ...) {
    static bool open = true;
    char line[512];
    if (!open)
        return;
    int length = snprintf(line, sizeof line, "%d: ", node);
    va_list arguments;
    va_start(arguments, format);
    length += vsnprintf(line + length, sizeof line - length - 1, format, arguments);
    va_end(arguments);
    if (length > (int)sizeof line - 2)
        length = sizeof line - 2;
    line[length++] = '\n';
    open = kernel(SYS_write, TRACE, line, (long)length) != -EBADF;
}

void connect_to_controller(const char *path) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    strncpy(address.sun_path, path, sizeof address.sun_path - 1);
    long fd = kernel(SYS_socket, AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || kernel(SYS_connect, fd, &address, sizeof address) < 0 ||
        kernel(SYS_dup3, fd, CONTROL, O_CLOEXEC) < 0) {
        static const char message[] =
            "modelfuzz: the process cannot connect to the controller (see MF_CONTROL)\n";
        kernel_write(2, message, sizeof message - 1);
        kernel(SYS_exit_group, 91);
    }
    kernel(SYS_close, fd);
    uint32_t pid = kernel(SYS_getpid);
    outgoing.start = outgoing.end = incoming.start = incoming.end = 0;
    send_record('H', node, &pid, sizeof pid);
}

/* Adds a record to the next frame. */
void send_record(char kind, uint32_t id, const void *bytes, uint32_t length) {
    if (orphan)
        return;
    if (!buffer_length(&outgoing))
        buffer_append(&outgoing, "\0\0\0\0", 4);
    char *to = buffer_room(&outgoing, 9 + (size_t)length);
    to[0] = kind;
    memcpy(to + 1, &id, 4);
    memcpy(to + 5, &length, 4);
    if (length)
        memcpy(to + 9, bytes, length);
    outgoing.end += 9 + length;
}

/* Something that is not under control, and that the controller does not know yet. */
static const char *unsent;

/* Explains why the server ends, if this is probably the reason. */
static __attribute__((destructor)) void explain_end(void) {
    static const char start[] =
        "error: the server ended after it used something that modelfuzz does not simulate: ";
    if (!unsent || orphan)
        return;
    kernel_write(2, start, sizeof start - 1);
    kernel_write(2, unsent, strlen(unsent));
    kernel_write(2, "\n", 1);
}

/* Reports once that the server uses something that this library does not control. */
void report_unsupported(const char *name) {
    enum { NAMES = 64 };
    static char *reported[NAMES];
    int i = 0;
    while (i < NAMES && reported[i] && strcmp(reported[i], name))
        i++;
    if (i == NAMES || reported[i])
        return;
    unsent = reported[i] = copy_text(name);
    trace("not under control: %s", name);
    if (orphan)
        write_journal(0, name, strlen(name));
    else
        send_record('U', node, name, strlen(name));
}

/* Sends all records. If the controller is gone, `receive_frame` notices. */
static void send_frame(void) {
    unsent = 0;
    uint32_t length = buffer_length(&outgoing) - 4;
    memcpy(outgoing.bytes, &length, 4);
    while (buffer_length(&outgoing)) {
        long done = kernel(SYS_sendto, CONTROL, outgoing.bytes + outgoing.start,
                           buffer_length(&outgoing), (long)MSG_NOSIGNAL, 0L, 0L);
        if (done < 0 && done != -EINTR)
            break;
        if (done > 0)
            outgoing.start += done;
    }
    outgoing.start = outgoing.end = 0;
}

/* Returns the next frame without its length. The frame stays in `incoming` until the next call. */
static struct buffer receive_frame(void) {
    for (;;) {
        uint32_t length = 0;
        if (buffer_length(&incoming) >= 4)
            memcpy(&length, incoming.bytes + incoming.start, 4);
        if (buffer_length(&incoming) >= 4 && buffer_length(&incoming) - 4 >= length) {
            struct buffer frame = {.bytes = incoming.bytes,
                                   .start = incoming.start + 4,
                                   .end = incoming.start + 4 + length};
            incoming.start = frame.end;
            return frame;
        }
        char *to = buffer_room(&incoming, length + 4096);
        long done = kernel(SYS_read, CONTROL, to, length + 4096L);
        if (done == -EINTR)
            continue;
        if (done <= 0) { /* The controller closed the connection. The copies of this process end for
                            the same reason. */
            while (kernel(SYS_wait4, -1L, 0L, (long)0x40000000 /* __WALL */, 0L) > 0) {
            }
            kernel(SYS_exit_group, 0);
        }
        incoming.end += done;
    }
}

static void carry_out(char kind, uint32_t id, char *bytes, uint32_t length) {
    struct object *to = strchr("ERDX", kind) ? connection(id) : 0;
    if (to)
        to->changes++;
    switch (kind) {
    case 'T': {
        int64_t time;
        memcpy(&time, bytes, sizeof time);
        if (time > now)
            now = time;
        break;
    }
    case 'N':
        change_randomness(id);
        set_first_connection(id << 12);
        break;
    case 'A': {
        uint32_t name;
        memcpy(&name, bytes, sizeof name);
        accept_connection(id, name);
        break;
    }
    case 'E':
        if (to)
            to->kind = STREAM;
        break;
    case 'R':
        if (to)
            to->kind = STREAM, to->error = ECONNREFUSED, to->ended = true;
        break;
    case 'D':
        if (to)
            buffer_append(&to->in, bytes, length);
        break;
    case 'X':
        if (to)
            to->ended = true;
        break;
    case 'W':
        memcpy(&alone_until, bytes, sizeof alone_until);
        break;
    case 'F':
        set_disk_error(id);
        break;
    case 'G':
        set_late_threads(id);
        break;
    case 'K':
        branch(bytes, bytes + strlen(bytes) + 1);
        break;
    default:
        report_unsupported("an unknown command of the controller");
    }
}

/* Sends what the process did and until when it would wait, and carries out the commands of the
 * answer. `why` is 'I' if all threads wait, or 'Z' if the server is about to look at its files for
 * the first time. */
void hand_over(char why, int64_t until) {
    static bool moved; /* The clock moved without the controller. */
    int64_t next = until > now + MILLISECOND ? until : now + MILLISECOND;
    if (why == 'I' && next <= alone_until && !buffer_length(&outgoing) && !mf_observe) {
        now = next, moved = true;
        clock_reads = seconds_used = 0;
        return;
    }
    if (moved)
        send_record('T', node, &now, sizeof now);
    moved = false, alone_until = 0;
    if (until == NEVER)
        until = -1;
    for (bool again = true; again;) {
        char seen[4096];
        size_t length = mf_observe ? mf_observe(seen, sizeof seen) : 0;
        if (length)
            send_record('O', node, seen, length);
        send_record(why, node, &until, sizeof until);
        send_frame();
        again = false;
        struct buffer frame = receive_frame();
        for (char *at = frame.bytes + frame.start, *end = frame.bytes + frame.end; at < end;) {
            uint32_t id, size;
            char kind = *at;
            memcpy(&id, at + 1, 4);
            memcpy(&size, at + 5, 4);
            trace("command %c %x, %u bytes", kind, id, size);
            carry_out(kind, id, at + 9, size);
            again |= kind == 'K'; /* Both the process and its copy answer. */
            at += 9 + size;
        }
    }
    clock_reads = seconds_used = 0;
}
