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

enum { FRAME_HEADER = 4, RECORD_HEADER = 9 }; /* sizes in bytes */

int node;
static struct buffer outgoing, incoming;
static struct buffer urgent; /* Reports that must arrive even if the process never waits again. */
static bool connected;
static int64_t timers_until; /* Timers up to this time fire without the controller. */

/* A second preloaded library can export this function to show the state of the server. Its text is
 * sent whenever the process waits. */
EXPORT size_t mf_observe(char *to, size_t capacity) __attribute__((weak));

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

static void send_frame(struct buffer *frame);

void connect_to_controller(const char *path) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    strncpy(address.sun_path, path, sizeof address.sun_path - 1);

    long fd = checked_call(SYS_socket, AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, 0, 0);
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
    send_record(REPORT_HELLO, node, &pid, sizeof pid);

    /* Constructors of other libraries may already have called the functions in libc.c. */
    connected = true;
    if (buffer_length(&urgent))
        send_frame(&urgent);
}

static void append_record(struct buffer *frame, enum report kind, uint32_t id, const void *bytes,
                          uint32_t length) {
    /* `send_frame` fills in the length of the frame. */
    if (!buffer_length(frame))
        buffer_append(frame, "\0\0\0\0", FRAME_HEADER);

    char header[RECORD_HEADER] = {kind};
    memcpy(header + 1, &id, sizeof id);
    memcpy(header + 5, &length, sizeof length);
    buffer_append(frame, header, sizeof header);
    buffer_append(frame, bytes, length);
}

/* Sends a frame and empties it. If the controller is gone, `receive_frame` notices. */
static void send_frame(struct buffer *frame) {
    uint32_t length = buffer_length(frame) - FRAME_HEADER;
    memcpy(frame->bytes, &length, sizeof length);

    while (buffer_length(frame)) {
        long done = kernel(SYS_sendto, CONTROL, frame->bytes + frame->start, buffer_length(frame),
                           (long)MSG_NOSIGNAL, 0L, 0L);
        if (done < 0 && done != -EINTR)
            break;
        if (done > 0)
            frame->start += done;
    }
    frame->start = frame->end = 0;
}

/* Adds a record to the next frame. */
void send_record(enum report kind, uint32_t id, const void *bytes, uint32_t length) {
    if (!is_child)
        append_record(&outgoing, kind, id, bytes, length);
}

/* Sends a text in a frame of its own, because the process may end before it waits again. A child
 * of the server can do this, too: its parent does not use the connection while the child runs. */
static void send_at_once(enum report kind, const char *text) {
    append_record(&urgent, kind, node, text, strlen(text));
    if (connected)
        send_frame(&urgent);
}

/* Reports that the server uses something that this library does not control. */
void report_unsupported(const char *name) {
    trace("not under control: %s", name);
    send_at_once(REPORT_UNCONTROLLED, name);
}

/* Reports that the kernel refuses a part of the sandbox. Ends the process before `main` runs,
 * unless the user accepts this. */
void report_missing(const char *part) {
    send_at_once(REPORT_MISSING, part);

    const char *allowed = getenv("MF_ALLOW_INCOMPLETE");
    if (!allowed || strcmp(allowed, "1"))
        kernel(SYS_exit_group, 96);
}

/* Returns the next frame without its length. The frame stays in `incoming` until the next call. */
static struct buffer receive_frame(void) {

    for (;;) {
        uint32_t length = 0;
        if (buffer_length(&incoming) >= FRAME_HEADER)
            memcpy(&length, incoming.bytes + incoming.start, sizeof length);
        if (buffer_length(&incoming) >= FRAME_HEADER + (size_t)length) {
            struct buffer frame = {.bytes = incoming.bytes,
                                   .start = incoming.start + FRAME_HEADER,
                                   .end = incoming.start + FRAME_HEADER + length};
            incoming.start = frame.end;
            return frame;
        }

        char *to = buffer_reserve(&incoming, length + 4096);
        long done = kernel(SYS_read, CONTROL, to, length + 4096L);
        if (done == -EINTR)
            continue;
        if (done <= 0) {
            /* The controller closed the connection. The copies of this process end, too. */
            while (kernel(SYS_wait4, -1L, 0L, (long)0x40000000 /* __WALL */, 0L) > 0) {
            }
            kernel(SYS_exit_group, 0);
        }
        incoming.end += done;
    }
}

static void carry_out(enum command kind, uint32_t id, char *bytes, uint32_t length) {
    bool names_connection = kind == COMMAND_CONNECTED || kind == COMMAND_REFUSED ||
                            kind == COMMAND_DELIVER || kind == COMMAND_CLOSED;
    /* The server may have closed the connection in the meantime. */
    struct object *to = names_connection ? connection(id) : 0;
    if (to)
        to->changes++;

    switch (kind) {
    case COMMAND_TIME: {
        int64_t time;
        memcpy(&time, bytes, sizeof time);
        if (time > now)
            now = time;
        break;
    }
    case COMMAND_SEED:
        change_randomness(id);
        set_first_connection(id << 12);
        break;
    case COMMAND_ACCEPT: {
        uint32_t name;
        memcpy(&name, bytes, sizeof name);
        accept_connection(id, name);
        break;
    }
    case COMMAND_CONNECTED:
        if (to)
            to->kind = STREAM;
        break;
    case COMMAND_REFUSED:
        if (to) {
            to->kind = STREAM;
            to->error = ECONNREFUSED;
            to->ended = true;
        }
        break;
    case COMMAND_DELIVER:
        if (to)
            buffer_append(&to->in, bytes, length);
        break;
    case COMMAND_CLOSED:
        if (to)
            to->ended = true;
        break;
    case COMMAND_RUN_TIMERS:
        memcpy(&timers_until, bytes, sizeof timers_until);
        break;
    case COMMAND_DISK:
        set_disk_state(id);
        break;
    case COMMAND_LATE:
        set_late_threads(id);
        break;
    case COMMAND_COPY:
        make_copy(bytes, bytes + strlen(bytes) + 1);
        break;
    default:
        report_unsupported("an unknown command of the controller");
    }
}

/* Carries out the commands of the next frame. Returns true if the process was copied. */
static bool receive_commands(void) {
    bool copied = false;

    struct buffer frame = receive_frame();
    for (char *at = frame.bytes + frame.start, *end = frame.bytes + frame.end; at < end;) {
        uint32_t id, size;
        char kind = *at;
        memcpy(&id, at + 1, 4);
        memcpy(&size, at + 5, 4);
        trace("command %c %x, %u bytes", kind, id, size);

        carry_out(kind, id, at + RECORD_HEADER, size);
        copied |= kind == COMMAND_COPY;
        at += RECORD_HEADER + size;
    }
    return copied;
}

/* Sends the reports of the process, and carries out the commands of the answer. `reason` is
 * REPORT_WAITS or REPORT_WAITS_BEFORE_DATA. `until` is the time of the next timer. */
void hand_over(enum report reason, int64_t until) {
    static bool moved; /* The clock moved without the controller. */

    /* A process with nothing to report saves the switch to the controller. */
    int64_t next = until > now + MILLISECOND ? until : now + MILLISECOND;
    if (reason == REPORT_WAITS && next <= timers_until && !buffer_length(&outgoing) &&
        !mf_observe) {
        now = next;
        moved = true;
        clock_reads = seconds_used = 0;
        return;
    }

    if (moved)
        send_record(REPORT_CLOCK, node, &now, sizeof now);
    moved = false;
    timers_until = 0;
    if (until == NEVER)
        until = -1;

    /* After a copy, both processes answer and keep waiting. */
    do {
        char seen[4096];
        size_t length = mf_observe ? mf_observe(seen, sizeof seen) : 0;
        if (length > sizeof seen)
            report_unsupported("a probe with more than 4096 bytes of text");
        else if (length)
            send_record(REPORT_OBSERVES, node, seen, length);

        send_record(reason, node, &until, sizeof until);
        send_frame(&outgoing);
    } while (receive_commands());

    clock_reads = seconds_used = 0;
}
