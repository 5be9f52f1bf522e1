/* Only the controller moves the clock of the process.
 *
 * All clocks of the system show the same time. Servers read the time with functions of the C
 * library, which run code that the kernel maps into each process (the vDSO). `replace_vdso` makes
 * this code call the library, too. */
#include "shim.h"
#include <elf.h>
#include <sys/auxv.h>
#include <sys/mman.h>

int64_t now = START;
int clock_reads; /* since the process waited */

/* Returns the time. A loop that reads the clock until time has passed would never end, so many
 * reads move the clock a little. */
int64_t read_clock(void) {
    if (++clock_reads > 100000)
        now += 1000;
    return now;
}

struct timespec to_timespec(int64_t nanoseconds) {
    return (struct timespec){nanoseconds / SECOND, nanoseconds % SECOND};
}

long do_clock_gettime(clockid_t which, struct timespec *to) {
    (void)which;
    *to = to_timespec(read_clock());
    return 0;
}

long do_clock_getres(clockid_t which, struct timespec *to) {
    (void)which;
    if (to)
        *to = to_timespec(1);
    return 0;
}

long do_gettimeofday(struct timeval *to, void *zone) {
    (void)zone;
    struct timespec time = to_timespec(read_clock());
    if (to)
        *to = (struct timeval){time.tv_sec, time.tv_nsec / 1000};
    return 0;
}

long do_time(time_t *to) {
    time_t seconds = read_clock() / SECOND;
    if (to)
        *to = seconds;
    return seconds;
}

long do_nanosleep(const struct timespec *time, struct timespec *rest) {
    struct wait wait = {.until = deadline(time)};
    if (wait_for(&wait) != INTERRUPTED)
        return 0;

    if (rest)
        *rest = to_timespec(wait.until > now ? wait.until - now : 0);
    return -EINTR;
}

long do_clock_nanosleep(clockid_t which, int flags, const struct timespec *time,
                        struct timespec *rest) {
    (void)which;
    if (!(flags & TIMER_ABSTIME))
        return do_nanosleep(time, rest);

    struct wait wait = {.until = from_timespec(time)};
    return wait_for(&wait) == INTERRUPTED ? -EINTR : 0;
}

static long no_processor(unsigned *processor, unsigned *memory_node) {
    if (processor)
        *processor = 0;
    if (memory_node)
        *memory_node = 0;
    return 0;
}

static long not_supported(void) {
    return -ENOSYS;
}

/* Writes a jump to the library over the beginning of each function of the vDSO. */
void replace_vdso(void) {
    static const struct {
        const char *name;
        void (*function)(void);
    } functions[] = {
        {"__vdso_clock_gettime", (void (*)(void))do_clock_gettime},
        {"__vdso_clock_getres", (void (*)(void))do_clock_getres},
        {"__vdso_gettimeofday", (void (*)(void))do_gettimeofday},
        {"__vdso_time", (void (*)(void))do_time},
        {"__vdso_getcpu", (void (*)(void))no_processor},
        {"__vdso_getrandom", (void (*)(void))not_supported},
    };

    char *vdso = (char *)getauxval(AT_SYSINFO_EHDR);
    if (!vdso)
        return;

    const Elf64_Ehdr *header = (void *)vdso;
    const Elf64_Phdr *segments = (void *)(vdso + header->e_phoff);
    const Elf64_Dyn *dynamic = 0;
    size_t size = 0;
    for (int i = 0; i < header->e_phnum; i++) {
        if (segments[i].p_type == PT_DYNAMIC)
            dynamic = (void *)(vdso + segments[i].p_offset);
        if (segments[i].p_type == PT_LOAD)
            size = (segments[i].p_memsz + 4095) & ~4095UL;
    }

    const Elf64_Sym *symbols = 0;
    const char *names = 0;
    for (; dynamic && dynamic->d_tag; dynamic++) {
        if (dynamic->d_tag == DT_SYMTAB)
            symbols = (void *)(vdso + dynamic->d_un.d_ptr);
        if (dynamic->d_tag == DT_STRTAB)
            names = vdso + dynamic->d_un.d_ptr;
    }

    /* The names follow the symbols in the vDSO, as the linker places them. */
    if (!symbols || names <= (char *)symbols ||
        kernel(SYS_mprotect, vdso, size, (long)(PROT_READ | PROT_WRITE | PROT_EXEC)) < 0) {
        report_missing("control of the clock functions of the kernel (vDSO)");
        return;
    }

    for (const Elf64_Sym *symbol = symbols; (char *)(symbol + 1) <= names; symbol++) {
        for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
            if (strcmp(names + symbol->st_name, functions[i].name))
                continue;
            write_jump(vdso + symbol->st_value, functions[i].function);
        }
    }
    kernel(SYS_mprotect, vdso, size, (long)(PROT_READ | PROT_EXEC));
}
