/* Threads are coroutines of the one kernel thread.
 *
 * The C library creates threads as usual, but its system calls (clone, futex, exit) end here (see
 * guard.c). Therefore mutexes, condition variables, semaphores, thread-specific data and
 * cancellation need no code in this library. A thread runs until it waits, so the order is always
 * the same. `fork` copies all threads: a process that waits is a snapshot, and the controller can
 * start from it many times. */
#include "shim.h"
#include <linux/futex.h>
#include <sched.h>
#include <sys/auxv.h>

enum { MAX_THREADS = 128, FIRST_THREAD_ID = 1 << 22 /* more than any id of the kernel */ };
enum state { FREE, RUNNABLE, WAITING };

static struct thread {
    enum state state;
    struct wait *wait;
    void *stack;        /* the stack pointer of a thread that does not run */
    void *local;        /* address of its thread-local variables: the base of segment fs */
    int *clear_at_exit; /* the C library waits for this number to become 0 */
    struct signals signals;
} threads[MAX_THREADS] = {{.state = RUNNABLE}};
static int current, used = 1; /* Threads from `used` on are free. */
/* The C library knows the first thread by the id that the kernel gave it. */
static int kernel_id;
/* The number of waits so far. It orders the threads that wait for a futex. */
static uint64_t waits;
/* The number of runs of the process in which only one thread may run (COMMAND_LATE). */
static uint32_t late;
/* The thread that may run while the others are late, or -1. */
static int only = -1;
/* The number of times that this thread has yielded since the process waited. */
static int yields;

/* void switch_stacks(void **save, void *load): saves the registers that a function must preserve,
 * and continues on another stack. */
void switch_stacks(void **save, void *load);
__asm__(".text\n"
        ".globl switch_stacks\n"
        ".hidden switch_stacks\n"
        ".type switch_stacks, @function\n"
        "switch_stacks:\n"
        "    .cfi_startproc\n"
        "    push %rbp\n"
        "    push %rbx\n"
        "    push %r12\n"
        "    push %r13\n"
        "    push %r14\n"
        "    push %r15\n"
        "    sub $8, %rsp\n"
        "    stmxcsr (%rsp)\n"
        "    fnstcw 4(%rsp)\n"
        "    mov %rsp, (%rdi)\n"
        "    mov %rsi, %rsp\n"
        "    ldmxcsr (%rsp)\n"
        "    fldcw 4(%rsp)\n"
        "    add $8, %rsp\n"
        "    pop %r15\n"
        "    pop %r14\n"
        "    pop %r13\n"
        "    pop %r12\n"
        "    pop %rbx\n"
        "    pop %rbp\n"
        "    xor %eax, %eax\n"
        "    ret\n"
        "    .cfi_endproc\n"
        ".size switch_stacks, . - switch_stacks\n");

static void set_thread_pointer(void *local) {
    /* The instruction is faster than the system call, but the kernel must permit it. */
    static int direct = -1;
    if (direct < 0)
        direct = getauxval(AT_HWCAP2) >> 1 & 1;
    if (direct)
        __asm__ volatile("wrfsbase %0" : : "r"(local));
    else
        kernel(SYS_arch_prctl, 0x1002 /* ARCH_SET_FS */, local);
}

static void switch_to(int next) {
    if (next == current)
        return;

    struct thread *from = &threads[current], *to = &threads[next];
    __asm__("mov %%fs:0, %0" : "=r"(from->local));
    current = next;
    set_thread_pointer(to->local);
    switch_stacks(&from->stack, to->stack);
}

static bool can_run(const struct thread *t) {
    if (t->state != WAITING)
        return t->state == RUNNABLE;
    return t->wait->woken || t->wait->interrupted || t->wait->until <= now ||
           (t->wait->ready && t->wait->ready(t->wait->argument));
}

/* Returns the first thread that can run, in a circle from `first` on, or -1. */
static int choose(int first) {
    for (int i = 0; i < used; i++) {
        int candidate = (first + i) % used;
        if (late && only >= 0 && candidate != only)
            continue;
        if (can_run(&threads[candidate]))
            return only = candidate;
    }
    return -1;
}

void set_late_threads(uint32_t runs) {
    late = runs;
}

/* Runs other threads until `first` or another thread can continue, and switches to it. */
static void run_next(int first) {
    for (;;) {
        int next = choose(first);
        if (next >= 0) {
            switch_to(next);
            return;
        }

        int64_t until = next_timer();
        for (int i = 0; i < used; i++)
            if (can_run(&threads[i]))
                until = now; /* a late thread */
            else if (threads[i].state == WAITING && threads[i].wait->until < until)
                until = threads[i].wait->until;

        if (late)
            late--;
        only = -1;
        yields = 0;

        if (!is_child)
            hand_over(REPORT_WAITS, until);
        else if (until != NEVER)
            now = until;
        else {
            report_unsupported("a child process that waits for its parent");
            kernel(SYS_exit_group, 93);
        }
    }
}

/* Blocks the current thread until somebody wakes it, `ready` returns true, or the time comes. */
enum outcome wait_for(struct wait *wait) {
    struct thread *me = &threads[current];
    if (raise_pending_signals())
        return INTERRUPTED;

    wait->order = ++waits;
    me->wait = wait;
    me->state = WAITING;
    run_next(current);
    me->wait = 0;
    me->state = RUNNABLE;

    if (wait->interrupted) {
        raise_pending_signals();
        return INTERRUPTED;
    }
    return wait->woken || (wait->ready && wait->ready(wait->argument)) ? WOKEN : TIMED_OUT;
}

void let_others_run(void) {
    if (used == 1)
        return;
    if (late && yields++ < 1000)
        return;

    late = 0; /* The thread probably does this until another one has run. */
    int next = choose((current + 1) % used);
    if (next >= 0)
        switch_to(next);
}

int thread_id(void) {
    return current ? FIRST_THREAD_ID + current : process_id();
}

void begin_threads(void) {
    kernel_id = kernel(SYS_gettid);
}

static struct thread *find_thread(int id) {
    if (!id)
        return &threads[current];
    int index = id == process_id() || id == kernel_id ? 0 : id - FIRST_THREAD_ID;
    return index >= 0 && index < MAX_THREADS && threads[index].state != FREE ? &threads[index] : 0;
}

struct signals *thread_signals(int id) {
    struct thread *t = find_thread(id);
    return t ? &t->signals : 0;
}

/* Ends the wait of a thread that received a signal. */
void interrupt_thread(int id) {
    struct thread *t = find_thread(id);
    if (t && t->wait)
        t->wait->interrupted = true;
}

/* After `fork`, the child has only the thread that called it. */
void forget_other_threads(void) {
    late = 0;
    for (int i = 0; i < used; i++)
        if (i != current)
            threads[i].state = FREE;
}

/* Carries out `clone` for a thread of the C library. `registers` are those of the caller at its
 * system call. */
long start_thread(const greg_t *registers) {
    unsigned long flags = registers[REG_RDI];
    int index = 1;
    while (index < MAX_THREADS && threads[index].state != FREE)
        index++;
    if (index == MAX_THREADS) {
        report_unsupported("more than 128 threads");
        return -EAGAIN;
    }
    if (index >= used)
        used = index + 1;

    /* `switch_stacks` pops these values, so the new thread returns 0 from the system call. */
    uint64_t *stack = (uint64_t *)registers[REG_RSI];
    *--stack = registers[REG_RIP];
    *--stack = registers[REG_RBP];
    *--stack = registers[REG_RBX];
    *--stack = registers[REG_R12];
    *--stack = registers[REG_R13];
    *--stack = registers[REG_R14];
    *--stack = registers[REG_R15];
    uint32_t *modes = (uint32_t *)--stack;
    __asm__ volatile("stmxcsr %0\n fnstcw %1" : "=m"(modes[0]), "=m"(modes[1]));

    int id = FIRST_THREAD_ID + index;
    threads[index] = (struct thread){
        .state = RUNNABLE,
        .stack = stack,
        .local = (void *)registers[REG_R8],
        .clear_at_exit = flags & CLONE_CHILD_CLEARTID ? (int *)registers[REG_R10] : 0,
        .signals = {.blocked = threads[current].signals.blocked},
    };

    if (flags & CLONE_PARENT_SETTID)
        *(int *)registers[REG_RDX] = id;
    if (flags & CLONE_CHILD_SETTID)
        *(int *)registers[REG_R10] = id;
    return id;
}

/* Wakes at most `most` threads that wait for the address, the one that waits longest first. */
static int wake(const void *address, int most, uint32_t bits) {
    int woken = 0;
    for (; woken < most; woken++) {
        struct wait *first = 0;
        for (int i = 0; i < used; i++) {
            struct wait *wait = threads[i].state == WAITING ? threads[i].wait : 0;
            if (wait && wait->address == address && !wait->woken && wait->bits & bits &&
                (!first || wait->order < first->order))
                first = wait;
        }
        if (!first)
            break;
        first->woken = true;
    }
    return woken;
}

void end_thread(void) {
    struct thread *me = &threads[current];
    int alive = 0;
    for (int i = 0; i < used; i++)
        alive += threads[i].state != FREE;
    if (alive == 1)
        kernel(SYS_exit_group, 0);

    me->state = FREE;
    if (me->clear_at_exit) {
        *me->clear_at_exit = 0;
        wake(me->clear_at_exit, 1, ~0u);
    }

    run_next(current);
    __builtin_unreachable();
}

static int requeue(const void *from, const void *to, int most) {
    int moved = 0;
    for (int i = 0; i < used && moved < most; i++)
        if (threads[i].state == WAITING && threads[i].wait->address == from &&
            !threads[i].wait->woken) {
            threads[i].wait->address = to;
            moved++;
        }
    return moved;
}

long do_futex(uint32_t *address, int operation, uint32_t value, const struct timespec *timeout,
              uint32_t *address2, uint32_t value3) {
    int most = value > MAX_THREADS ? MAX_THREADS : (int)value;
    /* The operations that requeue pass a number in the place of the timeout. */
    int max_moved = (uintptr_t)timeout > MAX_THREADS ? MAX_THREADS : (int)(uintptr_t)timeout;
    struct wait wait = {.address = address, .bits = ~0u, .until = NEVER};

    switch (operation & FUTEX_CMD_MASK) {
    case FUTEX_WAIT:
        wait.until = deadline(timeout);
        break;
    case FUTEX_WAIT_BITSET:
        wait.bits = value3;
        if (timeout)
            wait.until = from_timespec(timeout);
        break;
    case FUTEX_WAKE:
        return wake(address, most, ~0u);
    case FUTEX_WAKE_BITSET:
        return wake(address, most, value3);
    case FUTEX_CMP_REQUEUE:
        if (*address != value3)
            return -EAGAIN;
        /* fall through */
    case FUTEX_REQUEUE: {
        int woken = wake(address, most, ~0u);
        return woken + requeue(address, address2, max_moved);
    }
    default:
        report_unsupported("futex with priority inheritance");
        return -ENOSYS;
    }

    if (*address != value)
        return -EAGAIN;
    enum outcome outcome = wait_for(&wait);
    return outcome == WOKEN ? 0 : outcome == TIMED_OUT ? -ETIMEDOUT : -EINTR;
}
