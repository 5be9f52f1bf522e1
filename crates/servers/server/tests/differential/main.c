// Runs random sequences of system calls, and prints one line for each call.
//
//     differential FIRST_SEED COUNT DELAY_IN_SECONDS
//
// Each sequence runs in a new directory below the working directory, and no call waits. The output
// must depend only on the seed. The program therefore prints no times, ports or inode numbers, and
// avoids calls whose results are known to depend on the user, file system or Linux version.
//
// Comments that start with "Difference" mark the cases that the program avoids, because the loader
// does not imitate Linux. The README of the loader lists them. With -DNO_IPV6, the program runs on
// a machine without the address ::1.

#include "differential.h"
#include <limits.h>
#include <signal.h>

struct action {
    void (*run)(void);
    int weight;
};

static const struct action names[] = {
    {do_create, 4},   {do_open, 8},     {do_close, 2},
    {do_mkdir, 6},    {do_remove, 5},   {do_rename, 7},
    {do_link, 3},     {do_symlink, 4},  {do_stat, 5},
    {do_fstat, 2},    {do_access, 1},   {do_chmod, 1},
    {do_set_time, 1}, {do_truncate, 1}, {do_list, 3},
    {do_chdir, 3},    {do_write, 2},    {do_read, 2},
    {do_readlink, 2}, {do_sync, 1},     {0},
};

static const struct action contents[] = {
    {do_create, 5},
    {do_open, 2},
    {do_close, 2},
    {do_dup, 2},
    {do_flags, 2},
    {do_write, 10},
    {do_read, 8},
    {do_seek, 4},
    {do_resize, 4},
    {do_truncate, 1},
    {do_sync, 2},
    {do_fstat, 2},
    {do_sendfile, 2},
    {do_map, 3},
    {do_use_mapping, 14},
    {do_remove, 1},
    {do_rename, 1},
    {do_count_unread, 1},
    {0},
};

static const struct action locks[] = {
    {do_create, 5}, {do_lock, 20},  {do_close, 3}, {do_dup, 2}, {do_write, 1},
    {do_seek, 1},   {do_remove, 1}, {do_open, 1},  {0},
};

static const struct action sockets[] = {
    {do_connection, 2}, {do_socket, 4},       {do_bind, 3},
    {do_listen, 2},     {do_connect, 5},      {do_accept, 3},
    {do_send, 10},      {do_receive, 10},     {do_write, 2},
    {do_read, 2},       {do_shutdown, 3},     {do_close, 4},
    {do_dup, 1},        {do_socket_name, 3},  {do_socket_option, 3},
    {do_poll, 5},       {do_count_unread, 1}, {0},
};

static const struct action polling[] = {
    {do_pipe, 2},
    {do_eventfd, 1},
    {do_timerfd, 1},
    {do_socketpair, 1},
    {do_connection, 1},
    {do_connect, 1},
    {do_accept, 1},
    {do_write, 10},
    {do_read, 7},
    {do_shutdown, 1},
    {do_close, 3},
    {do_dup, 1},
    {do_poll, 2},
    {do_select, 2},
    {do_epoll_control, 10},
    {do_epoll_wait, 12},
    {0},
};

static const struct action passing[] = {
    {do_socketpair, 1},
    {do_pipe, 2},
    {do_create, 1},
    {do_send_fd, 8},
    {do_receive_fd, 8},
    {do_write, 5},
    {do_read, 4},
    {do_close, 3},
    {do_poll, 3},
    {do_credentials, 1},
    {0},
};

static const struct action named_pipes[] = {
    {do_named_pipe, 6}, {do_close, 5}, {do_write, 4},        {do_read, 4}, {do_poll, 4},
    {do_fstat, 1},      {do_flags, 1}, {do_count_unread, 1}, {0},
};

static const struct action mixed[] = {
    {do_create, 2},
    {do_open, 2},
    {do_pipe, 2},
    {do_eventfd, 1},
    {do_timerfd, 1},
    {do_socketpair, 1},
    {do_socket, 1},
    {do_connection, 1},
    {do_close, 2},
    {do_dup, 3},
    {do_flags, 3},
    {do_write, 6},
    {do_read, 5},
    {do_seek, 1},
    {do_resize, 1},
    {do_sync, 1},
    {do_fstat, 2},
    {do_sendfile, 3},
    {do_count_unread, 1},
    {do_send, 1},
    {do_receive, 1},
    {do_poll, 2},
    {do_select, 1},
    {do_epoll_control, 2},
    {do_epoll_wait, 2},
    {do_list, 1},
    {do_fill_pipe, 1},
    {do_fill_socket, 1},
    {0},
};

// A sequence keeps to one topic, so that its calls often use the same file or socket.
static const struct topic {
    const char *name;
    void (*begin)(void);
    const struct action *actions;
    enum kind sockets;
} topics[] = {
    {"names", create_directories, names, 0},
    {"more names", create_directories, names, 0},
    {"contents", do_create, contents, 0},
    {"locks", do_create, locks, 0},
    {"TCP", do_connection, sockets, TCP},
    {"UDP", do_connection, sockets, UDP},
    {"Unix sockets", do_connection, sockets, UNIX_CONNECTION | UNIX_DATAGRAM},
    {"polling", do_pipe, polling, SOCKET},
    {"polling with TCP", do_connection, polling, TCP},
    {"passing descriptors", do_connection, passing, UNIX_CONNECTION},
    {"named pipes", do_named_pipe, named_pipes, 0},
    {"mixed", do_create, mixed, SOCKET},
};

char root[PATH_MAX];

static void run_action(const struct action *actions) {
    int total = 0;
    for (const struct action *action = actions; action->run; action++)
        total += action->weight;

    const struct action *action = actions;
    for (int rest = below(total); rest >= action->weight; action++)
        rest -= action->weight;
    action->run();
}

static void run_sequence(long seed) {
    const struct topic *topic = &topics[seed % LENGTH(topics)];
    printf("seed %ld: %s", seed, topic->name);

    must(CALL(mkdir, root, 0755), "create the directory");
    must(CALL(chdir, root), "enter the directory");
    set_seed(seed);
    use_sockets(topic->sockets);

    // The last action can make up to 8 calls.
    int length = 30 + below(24);
    reported_calls = 0;
    topic->begin();
    while (reported_calls < length)
        run_action(topic->actions);

    unmap_all();
    close_all();
    forget_addresses();
    forget_paths();
    forget_watches();
    must(CALL(chdir, "/"), "leave the directory");
    print_and_remove(root);

    putchar('\n');
    fflush(stdout);
}

int main(int argc, char **argv) {
    if (argc != 4) {
        fputs("usage: differential FIRST_SEED COUNT DELAY_IN_SECONDS\n", stderr);
        return 2;
    }

    sleep(atoi(argv[3]));

    static char buffer[1 << 16];
    setvbuf(stdout, buffer, _IOFBF, sizeof buffer);
    signal(SIGPIPE, SIG_IGN);
    umask(022);
    for (int fd = FIRST_FD; fd < FD_LIMIT; fd++)
        close(fd);

    must(CALL(getcwd, root, sizeof root / 2), "find the working directory");
    strcat(root, "/directory-of-the-sequence");

    long first = atol(argv[1]), count = atol(argv[2]);
    for (long seed = first; seed < first + count; seed++)
        run_sequence(seed);
    return 0;
}
