// The declarations that the files of the program share. main.c describes the program.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#define LENGTH(array) ((int)(sizeof(array) / sizeof((array)[0])))

// Makes a system call, and returns its result or the negated error number.
#define CALL(name, ...) CALL_PADDED(SYS_##name, __VA_ARGS__, 0, 0, 0, 0, 0)
#define CALL_PADDED(number, a, b, c, d, e, f, ...)                                                 \
    system_call(number, (long)(a), (long)(b), (long)(c), (long)(d), (long)(e), (long)(f))

// Returns one of the arguments at random.
#define ONE_OF(...) (((long[]){__VA_ARGS__})[below(LENGTH(((long[]){__VA_ARGS__})))])

// random.c

void set_seed(uint64_t seed);
int below(int limit);
bool one_in(int count);
int sometimes(int count, int flag);
char *random_text(int size);

// output.c

extern int reported_calls;

long system_call(long number, long a, long b, long c, long d, long e, long f);
long must(long result, const char *purpose);
__attribute__((format(printf, 2, 3))) bool report(long result, const char *format, ...);
void print_data(const char *data, long size);

// descriptors.c

enum kind {
    CLOSED = 1 << 0,
    REGULAR = 1 << 1,
    DIRECTORY = 1 << 2,
    PATH_ONLY = 1 << 3,
    PIPE = 1 << 4,
    EVENTFD = 1 << 5,
    TIMERFD = 1 << 6,
    EPOLL = 1 << 7,
    TCP = 1 << 8,
    UDP = 1 << 9,
    UNIX_STREAM = 1 << 10,
    UNIX_DATAGRAM = 1 << 11,
    UNIX_SEQPACKET = 1 << 12,

    STREAM_SOCKET = TCP | UNIX_STREAM,
    UNIX_CONNECTION = UNIX_STREAM | UNIX_SEQPACKET,
    CONNECTION = TCP | UNIX_CONNECTION,
    SOCKET = CONNECTION | UDP | UNIX_DATAGRAM,
    POLLABLE = SOCKET | PIPE | EVENTFD | TIMERFD,
    ANY = POLLABLE | REGULAR | DIRECTORY | PATH_ONLY | EPOLL,
};

enum { FIRST_FD = 3, FD_LIMIT = 64 };

void set_kind(int fd, enum kind kind);
enum kind kind_of(int fd);
int find_fd(enum kind kinds);
int pick_fd(enum kind usual, enum kind rare);
int prefer_fd(enum kind usual, enum kind rare, bool (*is_preferred)(int fd));
void close_fd(int fd);
void close_all(void);
void do_close(void), do_dup(void), do_flags(void), do_lock(void);

// paths.c

// The absolute path to the sequence's directory.
extern char root[];

const char *without_root(const char *path);
void create_directories(void);
void forget_paths(void);
void print_and_remove(const char *path);
void do_create(void), do_open(void), do_stat(void), do_fstat(void), do_access(void);
void do_chmod(void), do_truncate(void), do_mkdir(void), do_remove(void), do_rename(void);
void do_set_time(void), do_link(void), do_symlink(void), do_readlink(void), do_list(void),
    do_chdir(void);

// data.c

void do_read(void), do_write(void), do_seek(void), do_resize(void), do_sync(void);
void do_sendfile(void), do_count_unread(void);

// mappings.c

void record_size(const struct stat *file);
void unmap_all(void);
void do_map(void), do_use_mapping(void);

// addresses.c

enum { ADDRESS_COUNT = 3 };

struct address {
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
        struct sockaddr_un local;
    };
    socklen_t size;
};

struct address address_of(int family, int index);
void print_address(const struct address *address);
void forget_addresses(void);

// sockets.c

void use_sockets(enum kind kinds);
bool may_send(int fd);
int draw_message_size(int fd);
void do_socket(void), do_socketpair(void), do_connection(void), do_bind(void), do_listen(void);
void do_connect(void), do_accept(void), do_send(void), do_receive(void), do_shutdown(void);
void do_socket_name(void), do_socket_option(void);

// buffers.c

void do_fill_socket(void);

// passing.c

void do_send_fd(void), do_receive_fd(void), do_credentials(void);

// polling.c

void forget_watches(void);
int ready_events(int fd);
bool has_input(int fd), accepts_output(int fd);
void do_pipe(void), do_eventfd(void), do_timerfd(void), do_poll(void), do_select(void);
void do_named_pipe(void), do_fill_pipe(void), do_epoll_control(void), do_epoll_wait(void);
