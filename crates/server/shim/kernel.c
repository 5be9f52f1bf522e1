/* Calls the kernel.
 *
 * The filter in guard.c recognises this library by the address of its only `syscall` instruction.
 */
#include "shim.h"

/* long kernel(long number, ...): returns the result of the system call, or -errno. */
__asm__(".text\n"
        ".globl kernel, kernel_return\n"
        ".hidden kernel, kernel_return\n"
        ".type kernel, @function\n"
        "kernel:\n"
        "    .cfi_startproc\n"
        "    mov %rdi, %rax\n"
        "    mov %rsi, %rdi\n"
        "    mov %rdx, %rsi\n"
        "    mov %rcx, %rdx\n"
        "    mov %r8, %r10\n"
        "    mov %r9, %r8\n"
        "    mov 8(%rsp), %r9\n"
        "    syscall\n"
        "kernel_return:\n"
        "    ret\n"
        "    .cfi_endproc\n"
        ".size kernel, . - kernel\n");

/* Makes a call that could have an effect outside of the process. The caller has checked that it has
 * none. The filter in src/sandbox.rs refuses these calls without this sixth argument. */
long checked_call(long number, long a, long b, long c, long d, long e) {
    const long CHECKED = 0x6d667a21;
    return kernel(number, a, b, c, d, e, CHECKED);
}

/* Writes all bytes to a real descriptor. Gives up silently if the other side is gone. */
void kernel_write(int fd, const void *bytes, size_t length) {
    for (const char *at = bytes; length;) {
        long done = kernel(SYS_write, fd, at, length);
        if (done == -EINTR)
            continue;
        if (done <= 0)
            return;

        at += done;
        length -= done;
    }
}
