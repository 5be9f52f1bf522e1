// Children, groups, sessions and signals.

#include "process_trees.h"
#include <fcntl.h>

static const int signals[] = {SIGUSR1, SIGUSR2, SIGCHLD};

// Whether a handler has run. A count would depend on the moment at which Linux delivers a signal.
static volatile bool is_handled[NSIG];

static void handle(int signal) {
    is_handled[signal] = true;
}

void install_handlers(void) {
    for (int index = 0; index < 3; index++)
        signal(signals[index], handle);
}

// Returns the index of a process, or 99 for a process outside of the sequence. Keeps errors.
static int index_of(pid_t pid) {
    for (int index = 0; index < shared->count; index++)
        if (shared->processes[index].pid == pid)
            return index;
    return pid < 0 ? -1 : 99;
}

// Returns a process whose id still belongs to the sequence.
static int pick_process(void) {
    int index = below(shared->count);
    return shared->processes[index].state == GONE ? self : index;
}

static pid_t pid_of(int index) {
    return shared->processes[index].pid;
}

static bool is_child(int index, int parent) {
    return shared->processes[index].state != GONE && shared->processes[index].parent == parent;
}

static void ask_to_exit(int index) {
    shared->processes[index].must_exit = true;
    sem_post(&shared->processes[index].turn);
}

void exit_with_children(void) {
    do_read();

    for (int index = 0; index < shared->count; index++) {
        if (is_child(index, self)) {
            ask_to_exit(index);
            assert(waitpid(pid_of(index), NULL, 0) > 0);
            shared->processes[index].state = GONE;
        }
    }
    _exit(below(256));
}

void do_fork(void) {
    if (shared->count == MAX_PROCESSES)
        return;

    int index = shared->count++;
    pid_t pid = fork();
    assert(pid >= 0);
    if (pid == 0) {
        self = index;
        take_turns();
    }

    struct process *child = &shared->processes[index];
    child->state = ALIVE;
    child->pid = pid;
    child->parent = self;
    report(index, "fork");
}

void do_vfork(void) {
    static volatile int runs;

    pid_t pid = vfork();
    if (pid == 0) {
        runs++;
        _exit(0);
    }
    report(runs, "vfork");
    assert(waitpid(pid, NULL, 0) == pid);
}

void do_end_child(void) {
    int index = pick_process();
    if (!is_child(index, self))
        return;

    bool has_children = false;
    for (int other = 0; other < shared->count; other++)
        has_children |= is_child(other, index);
    if (has_children || below(2))
        ask_to_exit(index);
    else
        kill(pid_of(index), below(2) ? SIGKILL : SIGTERM);

    siginfo_t info;
    int result = waitid(P_PID, pid_of(index), &info, WEXITED | WNOWAIT);
    shared->processes[index].state = ZOMBIE;
    report(result, "waitid(p%d): %d %d", index, info.si_code, info.si_status);
}

void do_wait(void) {
    int index = pick_process(), kind = below(4), status = 0;
    pid_t arguments[] = {pid_of(index), -pid_of(index), 0, -1};

    pid_t pid = waitpid(arguments[kind], &status, WNOHANG);
    report(index_of(pid), "waitpid(p%d, kind %d): %#x", index, kind, status);
    if (pid > 0)
        shared->processes[index_of(pid)].state = GONE;
}

void do_group(void) {
    int index = pick_process();
    int group = below(2) ? index : pick_process();

    if (below(4))
        report(setpgid(pid_of(index), pid_of(group)), "setpgid(p%d, p%d)", index, group);
    else
        report(index_of(setsid()), "setsid");
}

void do_look(void) {
    int index = pick_process();
    report(index_of(getpgid(pid_of(index))), "getpgid(p%d)", index);
    report(index_of(getsid(pid_of(index))), "getsid(p%d)", index);

    char text[512] = "", name[32], state;
    sprintf(name, "/proc/%d/stat", pid_of(index));
    int file = open(name, O_RDONLY), parent, group;
    assert(read(file, text, sizeof text - 1) > 0 && close(file) == 0);
    assert(sscanf(text, "%*d %s %c %d %d", name, &state, &parent, &group) == 4);
    report(state == 'Z', "stat(p%d): %s p%d p%d", index, name, index_of(parent), index_of(group));
}

void do_kill(void) {
    int index = pick_process(), kind = below(3);
    int signal = below(5) ? signals[below(2)] : 0;
    pid_t arguments[] = {pid_of(index), -pid_of(index), 0};

    report(kill(arguments[kind], signal), "kill(p%d, kind %d, %d)", index, kind, signal);
}

void do_mask(void) {
    int signal = signals[below(3)], kind = below(4);
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);

    if (kind == 0) {
        siginfo_t info = {0};
        int result = sigtimedwait(&set, &info, &(struct timespec){0});
        report(result, "sigtimedwait(%d): p%d %d", signal, index_of(info.si_pid), info.si_code);
    } else {
        int how = kind == 1 ? SIG_UNBLOCK : SIG_BLOCK;
        report(sigprocmask(how, &set, NULL), "sigprocmask(%d, %d)", how, signal);
    }
}

void do_handled(void) {
    sigset_t pending;
    sigpending(&pending);

    for (int index = 0; index < 3; index++) {
        int signal = signals[index];
        report(is_handled[signal], "handled(%d): pending %d", signal,
               sigismember(&pending, signal));
        is_handled[signal] = false;
    }
}
