/* Signals that the server sends to itself.
 *
 * The kernel must never block SIGSYS and SIGSEGV, because the library needs both (see guard.c).
 * Therefore the kernel's signal mask stays empty. The masks of the threads and the signals that
 * they keep back exist only here. */
#include "shim.h"
#include <unistd.h>

struct action {
    void (*handler)(int);
    unsigned long flags;
    void (*restorer)(void);
    uint64_t mask;
}; /* as the kernel defines it */
enum { RESTORER = 0x04000000, NODEFER = 0x40000000, RESETHAND = (int)0x80000000 };
static struct action of_server[3]; /* of the signals that the library handles first */
static const int handled_first[3] = {SIGSYS, SIGSEGV, SIGXCPU};
static uint64_t process_pending; /* signals for any thread */
static bool wants_child_signal, child_signal;

static uint64_t bit(int signal) {
    return 1ULL << (signal - 1);
}

static struct action *reserved(int signal) {
    for (int i = 0; i < 3; i++)
        if (handled_first[i] == signal)
            return &of_server[i];
    return 0;
}

void begin_signals(void) {
    uint64_t none = 0;
    kernel(SYS_rt_sigprocmask, SIG_SETMASK, &none, 0L, sizeof none);
}

/* The kernel jumps here after a handler. Debuggers recognise the two instructions. */
__asm__(".text\n"
        ".globl return_from_signal\n"
        ".hidden return_from_signal\n"
        "return_from_signal:\n"
        "    mov $15, %rax\n"
        "    syscall\n");
void return_from_signal(void);

/* Installs a handler of the library's own. */
void handle_signal(int signal, void (*handler)(int, siginfo_t *, void *), unsigned long flags) {
    struct action action = {(void (*)(int))(void (*)(void))handler,
                            flags | SA_SIGINFO | NODEFER | RESTORER, return_from_signal, 0};
    kernel(SYS_rt_sigaction, signal, &action, 0L, sizeof action.mask);
}

long do_sigaction(int signal, const void *new, void *old) {
    const struct action *action = new;
    struct action *own = reserved(signal), before;
    if (own) {
        before = *own;
        if (action)
            *own = *action;
    } else {
        struct action installed;
        if (action) {
            installed = *action;
            installed.flags |= NODEFER;
            installed.mask = 0;
            if (signal == SIGCHLD)
                wants_child_signal = (uintptr_t)action->handler > 1;
        }
        long error =
            kernel(SYS_rt_sigaction, signal, action ? &installed : 0, &before, sizeof(uint64_t));
        if (error)
            return error;
    }

    if (old)
        memcpy(old, &before, sizeof before);
    return 0;
}

/* Calls the server's handler for a signal that the library handled first. Without a handler, the
 * process ends as the kernel does it. */
void pass_signal_on(int signal, siginfo_t *info, void *context) {
    struct action *action = reserved(signal), called = *action;
    if ((uintptr_t)called.handler <= 1) {
        struct action standard = {0};
        kernel(SYS_rt_sigaction, signal, &standard, 0L, sizeof(uint64_t));
        /* A faulty instruction fails again, but a signal from `kill` must be sent again. */
        if (info->si_code <= 0)
            kernel(SYS_tgkill, kernel(SYS_getpid), kernel(SYS_gettid), signal);
        return;
    }

    if (called.flags & RESETHAND)
        action->handler = SIG_DFL;
    ((void (*)(int, siginfo_t *, void *))(void (*)(void))called.handler)(signal, info, context);
}

static void send_now(int signal) {
    siginfo_t info;
    memset(&info, 0, sizeof info);
    info.si_signo = signal;
    info.si_code = SI_TKILL;
    info.si_pid = process_id();
    kernel(SYS_rt_tgsigqueueinfo, kernel(SYS_getpid), kernel(SYS_gettid), signal, &info);
}

/* Sends the current thread all signals that waited for it. Returns true if there were any. */
bool raise_pending_signals(void) {
    struct signals *mine = thread_signals(0);
    bool any = false;
    if (child_signal) {
        child_signal = false;
        process_pending |= bit(SIGCHLD);
    }

    for (int signal = 1; signal <= 64 && (mine->pending | process_pending) & ~mine->blocked;
         signal++) {
        if (!((mine->pending | process_pending) & ~mine->blocked & bit(signal)))
            continue;
        mine->pending &= ~bit(signal);
        process_pending &= ~bit(signal);
        send_now(signal);
        any = true;
    }
    return any;
}

/* The signal arrives when the parent waits next. By then it has stored the id of the child. */
void child_ended(void) {
    child_signal = wants_child_signal;
}

long do_sigprocmask(int how, const uint64_t *set, uint64_t *old) {
    struct signals *mine = thread_signals(0);
    uint64_t before = mine->blocked;
    if (set)
        switch (how) {
        case SIG_BLOCK:
            mine->blocked |= *set;
            break;
        case SIG_UNBLOCK:
            mine->blocked &= ~*set;
            break;
        case SIG_SETMASK:
            mine->blocked = *set;
            break;
        default:
            return -EINVAL;
        }

    if (old)
        *old = before;
    if (mine->pending | process_pending)
        raise_pending_signals();
    return 0;
}

long do_sigpending(uint64_t *to) {
    *to = thread_signals(0)->pending | process_pending;
    return 0;
}

struct awaited {
    uint64_t set;
    struct signals *mine;
};

static bool signal_arrived(void *argument) {
    const struct awaited *awaited = argument;
    return (awaited->mine->pending | process_pending) & awaited->set;
}

long do_sigtimedwait(const uint64_t *set, siginfo_t *info, const struct timespec *timeout) {
    struct awaited awaited = {*set, thread_signals(0)};
    struct wait wait = {.ready = signal_arrived, .argument = &awaited, .until = deadline(timeout)};
    enum outcome outcome = signal_arrived(&awaited) ? WOKEN : wait_for(&wait);
    if (outcome != WOKEN)
        return outcome == TIMED_OUT ? -EAGAIN : -EINTR;

    int signal = __builtin_ctzll((awaited.mine->pending | process_pending) & awaited.set) + 1;
    awaited.mine->pending &= ~bit(signal);
    process_pending &= ~bit(signal);
    if (info) {
        memset(info, 0, sizeof *info);
        info->si_signo = signal;
    }
    return signal;
}

/* Sends a signal to a thread, or to the process if `thread` is 0. Signals to other processes are
 * lost: there are none. */
long do_kill(int process, int thread, int signal) {
    if (process > 0 && process != process_id())
        return -ESRCH;
    struct signals *to = thread_signals(thread), *mine = thread_signals(0);
    if (!to)
        return -ESRCH;
    if (!signal)
        return 0;

    if (to == mine && !(mine->blocked & bit(signal))) {
        send_now(signal);
    } else if (!thread) {
        process_pending |= bit(signal);
    } else {
        to->pending |= bit(signal);
        if (!(to->blocked & bit(signal)))
            interrupt_thread(thread);
    }
    return 0;
}
