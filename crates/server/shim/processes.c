/* Copies of this process, which the controller asks for, and children that the server starts
 * itself.
 *
 * A child of the server runs to its end before `fork` returns in the parent. Until then, a journal
 * holds the writes of the child to pipes and connections. The journal is a file in memory. Each
 * write is a `struct entry` and its bytes. */
#include "shim.h"
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>

bool is_child;
static int own_id, parent = 1, started;
static int journal = -1;
struct entry {
    struct object *to;
    size_t length;
};

enum { MAX_CHILDREN = 64 };
static struct child { int id, status; } ended[MAX_CHILDREN]; /* children that nobody waited for */
static int ended_count;

int process_id(void) {
    return own_id ? own_id : 1000 * node + 100;
}

int parent_id(void) {
    return parent;
}

/* The kernel sends no signal when a copy ends. */
static long copy_process(void) {
    return kernel(SYS_clone, 0L, 0L, 0L, 0L, 0L);
}

/* Makes a copy of this process, which connects to the controller at `socket` and works in `folder`.
 * Returns in both. */
void make_copy(const char *socket, const char *folder) {
    /* Earlier copies stay zombies until now, so that the controller can read their status. */
    while (kernel(SYS_wait4, -1L, 0L, WNOHANG | __WALL, 0L) > 0) {
    }

    /* The copies of a snapshot outlive the snapshot. This process adopts them, because the first
     * process of a container may never wait for them. */
    kernel(SYS_prctl, PR_SET_CHILD_SUBREAPER, 1L, 0L, 0L, 0L);
    if (copy_process())
        return;

    reset_processor_limit();
    kernel(SYS_close, CONTROL);
    connect_to_controller(socket);
    move_files(folder);
}

void write_journal(struct object *to, const void *bytes, size_t length) {
    struct entry entry = {to, length};
    kernel_write(journal, &entry, sizeof entry);
    kernel_write(journal, bytes, length);
}

/* Does in this process what its child wrote to the journal. */
static void replay_journal(int fd) {
    struct entry entry;
    struct buffer bytes = {0};

    kernel(SYS_lseek, fd, 0L, SEEK_SET);
    while (kernel(SYS_read, fd, &entry, sizeof entry) == sizeof entry) {
        bytes.start = bytes.end = 0;
        char *text = buffer_reserve(&bytes, entry.length);
        for (size_t done = 0; done < entry.length;) {
            long part = kernel(SYS_read, fd, text + done, entry.length - done);
            if (part <= 0)
                return buffer_release(&bytes);
            done += part;
        }

        bool known = false; /* The child may have written to an object of its own. */
        for (int i = 0; i <= highest_descriptor && !known; i++)
            known = objects[i] == entry.to;
        if (known && entry.to->kind == PIPE)
            write_channel(entry.to, text, entry.length);
        else if (known)
            write_socket(entry.to, text, entry.length, MSG_NOSIGNAL);
    }
    buffer_release(&bytes);
}

long do_fork(int *child_id) {
    if (shares_memory())
        report_unsupported("memory that a server shares with its children");

    long record = kernel(SYS_memfd_create, "journal", 0);
    int id = process_id() + ++started;
    long child = copy_process();
    if (child < 0)
        return child;

    if (!child) {
        parent = process_id();
        own_id = id;
        started = 0;
        ended_count = 0;
        is_child = true;
        journal = record;

        forget_other_threads();
        for (int i = 0; i <= highest_descriptor; i++)
            if (objects[i])
                objects[i]->references++; /* The parent has it open, too. */
        reset_processor_limit();
        kernel(SYS_prctl, PR_SET_PDEATHSIG, SIGKILL, 0L, 0L, 0L);
        if (child_id)
            *child_id = id;
        return 0;
    }

    int status = 0;
    while (kernel(SYS_wait4, child, &status, __WALL, 0L) == -EINTR) {
    }
    replay_journal(record);
    kernel(SYS_close, record);

    if (ended_count == MAX_CHILDREN)
        ended_count--;
    ended[ended_count++] = (struct child){id, status};
    child_ended();
    return id;
}

static int find_child(int id) {
    for (int i = 0; i < ended_count; i++)
        if (id <= 0 || ended[i].id == id)
            return i;
    return -1;
}

static struct child take_child(int index) {
    struct child child = ended[index];
    ended_count--;
    memmove(&ended[index], &ended[index + 1], (ended_count - index) * sizeof child);
    return child;
}

long do_wait4(int id, int *status, int options, void *usage) {
    (void)options;
    int index = find_child(id);
    if (index < 0)
        return -ECHILD;

    struct child child = take_child(index);
    if (status)
        *status = child.status;
    if (usage)
        memset(usage, 0, sizeof(struct rusage));
    return child.id;
}

long do_waitid(int type, int id, siginfo_t *info, int options, void *usage) {
    int index = find_child(type == P_PID ? id : -1);
    if (index < 0)
        return -ECHILD;

    struct child child = options & WNOWAIT ? ended[index] : take_child(index);
    if (usage)
        memset(usage, 0, sizeof(struct rusage));
    if (!info)
        return 0;

    memset(info, 0, sizeof *info);
    info->si_signo = SIGCHLD;
    info->si_pid = child.id;
    info->si_code = WIFEXITED(child.status) ? CLD_EXITED : CLD_KILLED;
    info->si_status = WIFEXITED(child.status) ? WEXITSTATUS(child.status) : WTERMSIG(child.status);
    return 0;
}
