/* A server whose requests name a way to fail. Usage: fail PORT */
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define SEPARATE __attribute__((noinline))

static volatile long requests;
static volatile unsigned long sum;
static char *volatile nothing;
static void (*volatile no_function)(void);

SEPARATE static void *wait_forever(void *result) {
    while (pause() < 0) {
    }
    return result;
}

SEPARATE static void give_up(void) {
    fputs("fatal: no quorum\n", stderr);
    abort();
}

SEPARATE static void store_entry(void) {
    *nothing = 1;
}

SEPARATE static void parse_entry(void) {
    sum = strlen(nothing);
}

SEPARATE static void call_back(void) {
    no_function();
    sum++;
}

SEPARATE static void report_crash(int number) {
    signal(number, SIG_DFL);
    raise(number);
}

SEPARATE static void crash_in_handler(int number) {
    struct sigaction action = {.sa_handler = report_crash, .sa_flags = SA_NODEFER};
    sigaction(SIGSEGV, &action, NULL);
    *nothing = number;
}

SEPARATE static void assert_in_handler(int number) {
    assert(number == 0);
}

static void install_broken_handlers(void) {
    struct sigaction action = {.sa_handler = crash_in_handler, .sa_flags = SA_NODEFER};
    sigaction(SIGSEGV, &action, NULL);
    sigaction(SIGABRT, &action, NULL);
    sigaction(SIGALRM, &action, NULL);
}

static void report_quit(int number) {
    dprintf(STDERR_FILENO, "got signal %d\n", number);
}

SEPARATE static void spin(void) {
    while (!nothing) {
    }
}

SEPARATE static void add_numbers(void) {
    for (int number = 0; number < 1000000; number++)
        sum += number;
}

SEPARATE static void compute(void) {
    while (!nothing)
        add_numbers();
}

static void write_files(void) {
    assert(mkdir("data", 0) == 0 && chmod("data", 0700) == 0);
    int file = open("data/log", O_WRONLY | O_CREAT, 04777);
    assert(pwrite(file, "entry", 5, 1 << 20) == 5 && ftruncate(file, 64 << 20) == 0);
    assert(symlink("../..", "up") == 0 && creat("/tmp/lock", 0600) >= 0);
}

SEPARATE static void answer(const char *request) {
    if (strstr(request, "handled"))
        signal(SIGSEGV, report_crash);
    else if (strstr(request, "asserting"))
        signal(SIGSEGV, assert_in_handler);
    else if (strstr(request, "broken"))
        install_broken_handlers();

    if (strstr(request, "abort"))
        give_up();
    else if (strstr(request, "alarm"))
        raise(SIGALRM);
    else if (strstr(request, "store"))
        store_entry();
    else if (strstr(request, "parse"))
        parse_entry();
    else if (strstr(request, "call"))
        call_back();
    else if (strstr(request, "spin"))
        spin();
    else if (strstr(request, "compute"))
        compute();
    else if (strstr(request, "files"))
        write_files();
    requests++;
}

int main(int count, char **arguments) {
    pthread_t thread;
    assert(count == 2 && pthread_create(&thread, NULL, wait_forever, NULL) == 0);
    signal(SIGQUIT, report_quit);

    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[1]))};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert(bind(listener, (struct sockaddr *)&own, sizeof own) == 0 && listen(listener, 10) == 0);

    for (;;) {
        int client = accept(listener, NULL, NULL);
        char request[256] = "";
        while (read(client, request, sizeof request - 1) > 0) {
            puts("a request has arrived");
            fflush(stdout);
            answer(request);
            assert(write(client, "ok\n", 3) == 3);
        }
        close(client);
    }
}
