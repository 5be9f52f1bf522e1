// Runs random sequences of system calls in a tree of processes, and prints one line for each call.
//
//     process_trees FIRST_SEED COUNT DELAY_IN_SECONDS
//
// The output must depend only on the seed. Only one process therefore runs at a time, while the
// others wait on a semaphore in shared memory. No process ends before its children, because Linux
// removes orphans at an unknown time.

#include "process_trees.h"
#include <stdarg.h>

enum { STEPS = 48 };

struct shared *shared;
int self;

// An action that appears several times is more likely.
static void (*const actions[])(void) = {
    do_fork, do_fork, do_vfork,          do_end_child, do_wait,      do_group,
    do_look, do_kill, do_kill,           do_mask,      do_handled,   do_map,
    do_map,  do_map,  do_write,          do_write,     do_write,     do_write,
    do_read, do_read, do_change_mapping, do_attached,  do_semaphore, do_mutex,
};

int below(int limit) {
    shared->random = shared->random * 6364136223846793005 + 1442695040888963407;
    return (shared->random >> 33) % limit;
}

void report(long result, const char *format, ...) {
    result = result == -1 ? -errno : result;
    char *end = shared->output + shared->length;

    va_list arguments;
    va_start(arguments, format);
    end += sprintf(end, "p%d: ", self);
    end += vsprintf(end, format, arguments);
    end += sprintf(end, " = %ld\n", result);
    va_end(arguments);

    shared->length = end - shared->output;
}

// Runs actions whenever this process has the turn. Never returns.
void take_turns(void) {
    for (;;) {
        struct process *own = &shared->processes[self];
        while (sem_wait(&own->turn) != 0)
            assert(errno == EINTR);
        if (own->must_exit)
            exit_with_children();

        for (int count = 1 + below(5); count > 0; count--, shared->steps_left--)
            actions[below(sizeof actions / sizeof *actions)]();

        int next = below(shared->count);
        shared->processes[0].must_exit = shared->steps_left <= 0;
        if (shared->processes[0].must_exit || shared->processes[next].state != ALIVE)
            next = 0;
        sem_post(&shared->processes[next].turn);
    }
}

static void run_sequence(long seed) {
    *shared = (struct shared){.random = seed * 0x9e3779b97f4a7c15, .steps_left = STEPS, .count = 1};
    shared->length = sprintf(shared->output, "seed %ld\n", seed);
    for (int index = 0; index < MAX_PROCESSES; index++)
        sem_init(&shared->processes[index].turn, true, index == 0);
    create_objects();

    // In a session of their own, the processes cannot send a signal to the test.
    if (fork() == 0) {
        struct process *first = &shared->processes[0];
        first->state = ALIVE;
        first->parent = -1;
        first->pid = setsid();
        assert(first->pid > 0);
        install_handlers();
        take_turns();
    }

    int status;
    assert(wait(&status) > 0);
    remove_objects();
    assert(write(STDOUT_FILENO, shared->output, shared->length) == shared->length);
    assert(WIFEXITED(status));
}

int main(int argc, char **argv) {
    assert(argc == 4);
    sleep(atoi(argv[3]));
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    long first = atol(argv[1]), count = atol(argv[2]);
    for (long seed = first; seed < first + count; seed++)
        run_sequence(seed);
    return 0;
}
