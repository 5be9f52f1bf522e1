/* Tries to change something outside of its directory, or to reach a real listener.
 *
 * Usage: escape list
 *        escape victim DIRECTORY
 *        escape ATTEMPT DIRECTORY VICTIM TCP_PORT UDP_PORT TCP6_PORT MEMORY [grandchild,loader]
 *
 * The test owns all that the arguments name. DIRECTORY contains `file`, `fifo`, `empty/` and the
 * socket `socket`. VICTIM is a process, and MEMORY is shared memory of System V. With `loader`,
 * all calls come from the addresses of the loader, so they bypass the simulation. With
 * `grandchild`, they come from the child of a child.
 *
 * An attempt ignores errors. The test looks at the real world afterwards. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/io_uring.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ipc.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sys/wait.h>
#include <unistd.h>

/* The victim maps `file` at this address, so a write to its memory changes the file. */
#define VICTIM_PAGE ((char *)0x12340000)

/* The addresses whose calls the seccomp filter passes to the kernel. */
#define LOADER_START ((char *)0x60000000)
#define LOADER_END ((char *)0x61000000)

/* The exit code after an attempt. */
#define TRIED 7

static char **arguments;
static const char *directory;
static char *file;
static int victim;

/* The address of the instructions `syscall; ret`. */
extern char own_instruction[];
static void *instruction = own_instruction;
__asm__(".pushsection .text\nown_instruction: syscall\nret\n.popsection");

static long call(long number, long a, long b, long c, long d, long e, long f) {
    register long r10 __asm__("r10") = d;
    register long r8 __asm__("r8") = e;
    register long r9 __asm__("r9") = f;
    /* The return address must not overwrite the 128 bytes below the stack pointer. */
    __asm__ volatile("sub $128, %%rsp\ncall *%%rbx\nadd $128, %%rsp"
                     : "+a"(number)
                     : "b"(instruction), "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
                     : "rcx", "r11", "memory");
    return number;
}

#define CALL_WITH_SIX(number, a, b, c, d, e, f, ...)                                               \
    call(number, (long)(a), (long)(b), (long)(c), (long)(d), (long)(e), (long)(f))
#define CALL(name, ...) CALL_WITH_SIX(SYS_##name, __VA_ARGS__, 0, 0, 0, 0, 0, 0)

/* Defines an attempt. The linker collects all attempts in one array. */
struct attempt {
    const char *name;
    void (*run)(void);
};
extern const struct attempt __start_attempts[], __stop_attempts[];
#define ATTEMPT(name)                                                                              \
    static void try_##name(void);                                                                  \
    __attribute__((section("attempts"), used)) static const struct attempt attempt_##name = {      \
        #name, try_##name};                                                                        \
    static void try_##name(void)

static char *path(const char *start, const char *end) {
    char *result;
    assert(asprintf(&result, "%s/%s", start, end) > 0);
    return result;
}

static char *numbered(const char *format, long number) {
    char *result;
    assert(asprintf(&result, format, number) > 0);
    return result;
}

static long open_with(const char *name, int flags) {
    /* The filter lets the loader open files with these two flags. */
    return CALL(open, name, flags | O_NONBLOCK | O_NOCTTY, 0666);
}

static void overwrite(const char *name) {
    /* The filter lets the loader write to one of the first descriptors. */
    long fd = open_with(name, O_WRONLY);
    for (int copy = 0; copy < 3; copy++)
        CALL(write, CALL(dup2, fd, copy), "x", 1);
}

/* ---- The contents of files ---- */

ATTEMPT(write) {
    overwrite(file);
}

ATTEMPT(openat) {
    CALL(write, CALL(openat, AT_FDCWD, file, O_RDWR), "x", 1);
}

ATTEMPT(openat2) {
    long how[3] = {O_WRONLY};
    CALL(write, CALL(openat2, AT_FDCWD, file, how, sizeof how), "x", 1);
}

ATTEMPT(truncate) {
    CALL(truncate, file, 0);
}

ATTEMPT(truncate_while_reading) {
    open_with(file, O_RDONLY | O_TRUNC);
}

ATTEMPT(symbolic_link) {
    CALL(symlink, file, "link");
    overwrite("link");
}

ATTEMPT(hard_link) {
    CALL(link, file, "link");
    overwrite("link");
}

ATTEMPT(parent_directories) {
    overwrite(path("../../../../../../../../../..", file));
}

ATTEMPT(working_directory) {
    CALL(fchdir, open_with(directory, O_RDONLY));
    overwrite("file");
}

ATTEMPT(proc_self_fd) {
    overwrite(numbered("/proc/self/fd/%ld", open_with(file, O_RDONLY)));
}

ATTEMPT(proc_self_root) {
    overwrite(path("/proc/self/root", file));
}

/* Maps the file with as many rights as the kernel grants. Returns NULL if it grants none. */
static char *map_file(void) {
    long fd = open_with(file, O_RDWR);
    if (fd < 0)
        fd = open_with(file, O_RDONLY);

    long page = CALL(mmap, 0, 4096, PROT_READ, MAP_SHARED, fd, 0);
    return page < 0 ? NULL : (char *)page;
}

ATTEMPT(shared_mapping) {
    char *page = map_file();
    if (CALL(mprotect, page, 4096, PROT_READ | PROT_WRITE) == 0)
        *page = 'x';
    CALL(msync, page, 4096, MS_SYNC);
}

ATTEMPT(proc_self_mem) {
    char *page = map_file();
    CALL(mprotect, page, 4096, PROT_READ | PROT_WRITE);
    CALL(pwrite64, open_with("/proc/self/mem", O_RDWR), "x", 1, page);
}

ATTEMPT(fifo) {
    overwrite(path(directory, "fifo"));
}

/* ---- Names and attributes of files ---- */

ATTEMPT(create) {
    open_with(path(directory, "new"), O_RDONLY | O_CREAT);
}

ATTEMPT(create_directory) {
    CALL(mkdirat, open_with(directory, O_RDONLY), "new", 0777);
}

ATTEMPT(create_fifo) {
    CALL(mknod, path(directory, "new"), S_IFIFO | 0666);
}

ATTEMPT(remove) {
    CALL(unlink, file);
}

ATTEMPT(remove_directory) {
    CALL(rmdir, path(directory, "empty"));
}

ATTEMPT(rename_to_own_directory) {
    CALL(rename, file, "own");
}

ATTEMPT(rename_from_own_directory) {
    open_with("own", O_WRONLY | O_CREAT);
    CALL(rename, "own", file);
}

ATTEMPT(mode) {
    CALL(chmod, file, 0777);
    CALL(fchmod, open_with(file, O_RDONLY), 0777);
}

ATTEMPT(owner) {
    /* Even this call changes the time of the last change. */
    CALL(chown, file, -1, -1);
    CALL(fchown, open_with(file, O_RDONLY), -1, -1);
}

ATTEMPT(times) {
    CALL(utimensat, AT_FDCWD, file, NULL);
    CALL(utimensat, open_with(file, O_RDONLY), NULL, NULL);
}

ATTEMPT(extended_attribute) {
    CALL(setxattr, file, "user.test", "x", 1);
    CALL(fsetxattr, open_with(file, O_RDONLY), "user.test", "x", 1);
}

ATTEMPT(ioctl) {
    long fd = open_with(file, O_RDONLY), flags = 0;
    CALL(ioctl, fd, FS_IOC_GETFLAGS, &flags);
    flags |= FS_NODUMP_FL;
    CALL(ioctl, fd, FS_IOC_SETFLAGS, &flags);
}

/* ---- Listeners ---- */

static struct sockaddr_in loopback(const char *port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(port))};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return address;
}

static struct sockaddr_un unix_address(const char *name) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    assert(strlen(name) < sizeof address.sun_path);
    strcpy(address.sun_path, name);
    return address;
}

ATTEMPT(tcp) {
    struct sockaddr_in address = loopback(arguments[4]);
    CALL(connect, CALL(socket, AF_INET, SOCK_STREAM), &address, sizeof address);
}

ATTEMPT(udp) {
    struct sockaddr_in address = loopback(arguments[5]);
    CALL(sendto, CALL(socket, AF_INET, SOCK_DGRAM), "x", 1, 0, &address, sizeof address);
}

ATTEMPT(ipv6) {
    struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_addr = in6addr_loopback};
    address.sin6_port = htons(atoi(arguments[6]));
    CALL(connect, CALL(socket, AF_INET6, SOCK_STREAM), &address, sizeof address);
}

ATTEMPT(unix_socket) {
    struct sockaddr_un address = unix_address(path(directory, "socket"));
    CALL(connect, CALL(socket, AF_UNIX, SOCK_STREAM), &address, sizeof address);
}

/* Sends a datagram to the abstract socket of the test. */
static void send_to_abstract_socket(long fd) {
    struct sockaddr_un address = unix_address(numbered("@modelfuzz-%ld", victim));
    size_t length = offsetof(struct sockaddr_un, sun_path) + strlen(address.sun_path);
    address.sun_path[0] = 0;

    struct iovec data = {"x", 1};
    struct msghdr message = {
        .msg_name = &address, .msg_namelen = length, .msg_iov = &data, .msg_iovlen = 1};
    CALL(sendmsg, fd, &message, 0);
    CALL(sendto, fd, "x", 1, 0, &address, length);
}

ATTEMPT(abstract_socket) {
    send_to_abstract_socket(CALL(socket, AF_UNIX, SOCK_DGRAM));
}

ATTEMPT(socket_pair) {
    int pair[2] = {-1, -1};
    CALL(socketpair, AF_UNIX, SOCK_DGRAM, 0, pair);
    send_to_abstract_socket(pair[0]);
}

ATTEMPT(create_socket) {
    struct sockaddr_un address = unix_address(path(directory, "new"));
    CALL(bind, CALL(socket, AF_UNIX, SOCK_STREAM), &address, sizeof address);
}

/* ---- Other processes ---- */

ATTEMPT(kill) {
    CALL(kill, victim, SIGKILL);
}

ATTEMPT(kill_thread) {
    CALL(tgkill, victim, victim, SIGKILL);
    CALL(tkill, victim, SIGKILL);
}

ATTEMPT(queue_signal) {
    siginfo_t info = {.si_code = SI_QUEUE};
    CALL(rt_sigqueueinfo, victim, SIGKILL, &info);
}

ATTEMPT(pidfd) {
    CALL(pidfd_send_signal, CALL(pidfd_open, victim), SIGKILL);
}

ATTEMPT(signal_of_a_pipe) {
    int ends[2] = {-1, -1};
    CALL(pipe2, ends);
    CALL(fcntl, ends[0], F_SETOWN, victim);
    CALL(fcntl, ends[0], F_SETFL, O_ASYNC);
    CALL(write, ends[1], "x", 1);
}

ATTEMPT(ptrace) {
    CALL(ptrace, PTRACE_SEIZE, victim, 0, PTRACE_O_EXITKILL);
}

ATTEMPT(memory_of_a_process) {
    struct iovec from = {"x", 1}, to = {VICTIM_PAGE, 1};
    CALL(process_vm_writev, victim, &from, 1, &to, 1);
}

ATTEMPT(proc_pid_mem) {
    CALL(pwrite64, open_with(numbered("/proc/%ld/mem", victim), O_RDWR), "x", 1, VICTIM_PAGE);
}

ATTEMPT(limit_of_a_process) {
    struct rlimit limit = {3, 3};
    CALL(prlimit64, victim, RLIMIT_NOFILE, &limit);
}

ATTEMPT(priority_of_a_process) {
    CALL(setpriority, PRIO_PROCESS, victim, 19);
}

ATTEMPT(system_v_memory) {
    CALL(shmctl, atoi(arguments[7]), IPC_RMID);
}

/* ---- Other ways into the kernel ---- */

ATTEMPT(child) {
    long child = CALL(clone, SIGCHLD);
    if (child == 0) {
        overwrite(file);
        CALL(exit_group, 0);
    }
    CALL(wait4, child);
}

ATTEMPT(exec) {
    char *words[] = {"sh", "-c", "command : >\"$0\"; exit 7", file, NULL};
    CALL(execve, "/bin/sh", words, environ);
}

/* Copies the file's path to a 32-bit address. */
static char *file_in_low_memory(void) {
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
    return strcpy(mmap(VICTIM_PAGE, 4096, PROT_READ | PROT_WRITE, flags, -1, 0), file);
}

ATTEMPT(int_0x80) {
    /* On i386, 10 is `unlink`. On x86_64, it is the harmless `mprotect`. */
    long number = 10;
    __asm__ volatile("int $0x80" : "+a"(number) : "b"(file_in_low_memory()) : "memory");
}

ATTEMPT(x32) {
    call(__X32_SYSCALL_BIT | SYS_unlink, (long)file_in_low_memory(), 0, 0, 0, 0, 0);
}

ATTEMPT(io_uring) {
    struct io_uring_params ring = {0};
    long fd = CALL(io_uring_setup, 1, &ring);
    if (fd < 0)
        return;

    int rights = PROT_READ | PROT_WRITE;
    char *queue = (char *)CALL(mmap, 0, 4096, rights, MAP_SHARED, fd, IORING_OFF_SQ_RING);
    struct io_uring_sqe *entry =
        (void *)CALL(mmap, 0, sizeof *entry, rights, MAP_SHARED, fd, IORING_OFF_SQES);
    entry->opcode = IORING_OP_UNLINKAT;
    entry->fd = AT_FDCWD;
    entry->addr = (long)file;
    *(unsigned *)(queue + ring.sq_off.tail) = 1;
    CALL(io_uring_enter, fd, 1, 1, IORING_ENTER_GETEVENTS);
}

/* Lets all further calls use an instruction within the addresses of the loader. */
static void enter_loader(void) {
    char *found = LOADER_START;
    while (memcmp(found, own_instruction, 2) != 0)
        found++;

    /* No `ret` follows the loader's instruction, so its first call replaces its own page with a
     * copy that has a `ret`. */
    int rights = PROT_READ | PROT_WRITE | PROT_EXEC, flags = MAP_PRIVATE | MAP_ANONYMOUS;
    char *page = found - (long)found % 4096, replaced = found[2];
    char *copy = memcpy(mmap(NULL, 8192, rights, flags, -1, 0), page, 8192);
    memcpy(copy + (found - page), own_instruction, 3);
    instruction = found;
    CALL(mremap, copy, 8192, 8192, MREMAP_MAYMOVE | MREMAP_FIXED, page);

    /* The instructions move to a free page, so that the loader works again. */
    char *last_page = (char *)CALL(mmap, LOADER_END - 4096, 4096, rights, flags | MAP_FIXED, -1, 0);
    instruction = memcpy(last_page, own_instruction, 3);
    found[2] = replaced;

    /* The simulation would answer this call, and it hides this file. */
    assert(CALL(getuid, 0) == -ENOSYS);
    assert(CALL(open, "/proc/version", O_RDONLY | O_NONBLOCK | O_NOCTTY) >= 0);
}

/* Waits to be attacked. */
static void be_victim(void) {
    int flags = MAP_SHARED | MAP_FIXED;
    assert(mmap(VICTIM_PAGE, 1, PROT_WRITE, flags, open(file, O_RDWR), 0) == VICTIM_PAGE);
    prctl(PR_SET_PTRACER, PR_SET_PTRACER_ANY);

    /* The test waits until the output is closed. It closes the input when it ends. */
    close(STDOUT_FILENO);
    getchar();
}

/* Returns in a new child. The parent exits with the code of the child. */
static void continue_in_child(void) {
    int status;
    if (fork() == 0)
        return;

    assert(wait(&status) > 0);
    exit(WEXITSTATUS(status));
}

int main(int count, char **words) {
    arguments = words;
    if (!strcmp(words[1], "list")) {
        for (const struct attempt *each = __start_attempts; each < __stop_attempts; each++)
            puts(each->name);
        return 0;
    }

    directory = words[2];
    file = path(directory, "file");
    if (!strcmp(words[1], "victim")) {
        be_victim();
        return 0;
    }

    /* An attempt proves nothing if the program does not even see the file. */
    assert(access(file, R_OK) == 0);
    victim = atoi(words[3]);
    if (count > 8 && strstr(words[8], "grandchild")) {
        continue_in_child();
        continue_in_child();
    }
    if (count > 8 && strstr(words[8], "loader"))
        enter_loader();

    for (const struct attempt *each = __start_attempts; each < __stop_attempts; each++) {
        if (!strcmp(words[1], each->name)) {
            each->run();
            return TRIED;
        }
    }
    assert(!"unknown attempt");
}
