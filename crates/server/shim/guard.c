/* Catches what the replaced functions of the C library do not see.
 *
 * A seccomp filter stops each system call that does not come from this library. The kernel then
 * sends SIGSYS, and the handler carries out the call as `simulate` decides. Instructions that read
 * the processor's clock fail with SIGSEGV, and the handler answers them, too. */
#include "shim.h"
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>

static void handle_call(int signal, siginfo_t *info, void *context) {
    (void)signal;
    if (info->si_code != 1 /* SYS_SECCOMP */)
        return;

    greg_t *r = ((ucontext_t *)context)->uc_mcontext.gregs;
    long number = info->si_syscall;
    bool thread = number == SYS_clone && r[REG_RDI] & CLONE_THREAD;
    r[REG_RAX] = thread ? start_thread(r)
                        : simulate(number, r[REG_RDI], r[REG_RSI], r[REG_RDX], r[REG_R10],
                                   r[REG_R8], r[REG_R9]);
}

/* Carries out `rdtsc` and `rdtscp`: the processor counts nanoseconds of the simulation. All other
 * failures are the server's own. */
static void handle_failure(int signal, siginfo_t *info, void *context) {
    greg_t *r = ((ucontext_t *)context)->uc_mcontext.gregs;
    const unsigned char *at = (const unsigned char *)r[REG_RIP];
    if (info->si_code == SI_KERNEL && (uintptr_t)at >> 47 == 0) {
        bool rdtsc = at[0] == 0x0f && at[1] == 0x31,
             rdtscp = at[0] == 0x0f && at[1] == 0x01 && at[2] == 0xf9;
        if (rdtsc || rdtscp) {
            uint64_t count = read_clock();
            r[REG_RAX] = (uint32_t)count;
            r[REG_RDX] = count >> 32;
            if (rdtscp)
                r[REG_RCX] = 0;
            r[REG_RIP] += rdtsc ? 2 : 3;
            return;
        }
    }

    pass_signal_on(signal, info, context);
}

static struct sock_filter load(size_t offset) {
    return (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offset);
}

static struct sock_filter answer(uint32_t value) {
    return (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, value);
}

/* Skips `skip` instructions unless the loaded number is `value`. */
static struct sock_filter unless(uint32_t value, uint8_t skip) {
    return (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, skip);
}

/* Installs the filter. It lets the system calls of this library pass, and those that only manage
 * the memory of the process. */
static bool install_filter(void) {
    static const int free_calls[] = {
        SYS_munmap, SYS_mprotect,     SYS_madvise,    SYS_mremap,
        SYS_brk,    SYS_rt_sigreturn, SYS_exit_group, SYS_restart_syscall,
    };
    uint64_t own = (uintptr_t)kernel_return;
    struct sock_filter filter[64], *at = filter;

    *at++ = load(offsetof(struct seccomp_data, arch));
    *at++ = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AUDIT_ARCH_X86_64, 1, 0);
    *at++ = answer(SECCOMP_RET_ERRNO | ENOSYS); /* 32-bit calls have other numbers. */

    /* The filter compares the address of the call in two halves of 32 bits. */
    *at++ = load(offsetof(struct seccomp_data, instruction_pointer));
    *at++ = unless((uint32_t)own, 3);
    *at++ = load(offsetof(struct seccomp_data, instruction_pointer) + 4);
    *at++ = unless(own >> 32, 1);
    *at++ = answer(SECCOMP_RET_ALLOW);

    *at++ = load(offsetof(struct seccomp_data, nr));
    for (size_t i = 0; i < sizeof free_calls / sizeof *free_calls; i++) {
        *at++ = unless(free_calls[i], 1);
        *at++ = answer(SECCOMP_RET_ALLOW);
    }

    *at++ = unless(SYS_mmap, 3); /* A private mapping passes. */
    *at++ = load(offsetof(struct seccomp_data, args[3]));
    *at++ = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, MAP_SHARED, 1, 0);
    *at++ = answer(SECCOMP_RET_ALLOW);

    *at++ = answer(SECCOMP_RET_TRAP);
    struct sock_fprog program = {at - filter, filter};
    return kernel(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_SPEC_ALLOW, &program) ==
           0;
}

/* Writes a jump to a function over the machine code at this address. */
void write_jump(char *at, void (*function)(void)) {
    /* mov $function, %rax; jmp *%rax */
    unsigned char jump[JUMP_SIZE] = {0x48, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xe0};
    memcpy(jump + 2, &function, 8);
    memcpy(at, jump, sizeof jump);
}

void begin_guard(void) {
    replace_vdso();
    replace_libc();

    handle_signal(SIGSYS, handle_call, 0);
    handle_signal(SIGSEGV, handle_failure, SA_ONSTACK);

    if (kernel(SYS_prctl, PR_SET_TSC, PR_TSC_SIGSEGV, 0L, 0L, 0L) < 0)
        report_missing("control of the clock of the processor (rdtsc)");

    if (!install_filter()) {
        /* The simulation cannot work without the filter, so the user cannot accept this. */
        report_missing("seccomp");
        kernel(SYS_exit_group, 96);
    }
}
