/* Checks threads, signals and the simulated machine. It ends with a segmentation fault, which its
 * own handler reports. The differential tests check files, sockets and polling. */
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
static pthread_rwlock_t lock = PTHREAD_RWLOCK_INITIALIZER;
static pthread_barrier_t barrier;
static sem_t semaphore;
static pthread_key_t key;
static __thread long own = 7;
static long turn, destructors;

static void count_destructor(void *value) {
    destructors += (long)value;
}

static void *work(void *argument) {
    long number = (long)argument;
    own += number;
    pthread_setspecific(key, argument);
    pthread_barrier_wait(&barrier);

    pthread_mutex_lock(&mutex);
    while (turn != number)
        pthread_cond_wait(&condition, &mutex);
    assert(own == 7 + number);
    turn++;
    pthread_cond_broadcast(&condition);
    pthread_mutex_unlock(&mutex);

    pthread_rwlock_rdlock(&lock);
    usleep(1000 * number);
    pthread_rwlock_unlock(&lock);
    sem_post(&semaphore);
    if (number == 2)
        pthread_exit((void *)20);
    return (void *)(number * 10);
}

static void check_threads(void) {
    pthread_t threads[3];
    pthread_barrier_init(&barrier, NULL, 4);
    sem_init(&semaphore, 0, 0);
    pthread_key_create(&key, count_destructor);
    for (long i = 0; i < 3; i++)
        pthread_create(&threads[i], NULL, work, (void *)(i + 1));
    pthread_barrier_wait(&barrier);

    /* The threads take their turns. Then the wait ends at its time. */
    struct timespec until, now;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += 2;
    pthread_mutex_lock(&mutex);
    turn = 1;
    pthread_cond_broadcast(&condition);
    while (pthread_cond_clockwait(&condition, &mutex, CLOCK_MONOTONIC, &until) != ETIMEDOUT) {
    }
    pthread_mutex_unlock(&mutex);
    clock_gettime(CLOCK_MONOTONIC, &now);
    assert(turn == 4 && now.tv_sec == until.tv_sec);

    for (int i = 0; i < 3; i++)
        sem_wait(&semaphore);
    pthread_rwlock_wrlock(&lock);
    for (long i = 0; i < 3; i++) {
        void *result;
        pthread_join(threads[i], &result);
        assert((long)result == 10 * (i + 1));
    }
    assert(destructors == 1 + 2 + 3);
}

static void *sleep_forever(void *nothing) {
    for (;;)
        pause();
    return nothing;
}

static void check_cancellation(void) {
    pthread_t sleeper;
    void *result;
    pthread_create(&sleeper, NULL, sleep_forever, NULL);
    usleep(1000);
    pthread_cancel(sleeper);
    pthread_join(sleeper, &result);
    assert(result == PTHREAD_CANCELED);
}

static volatile int received[NSIG];

static void count_signal(int signal) {
    received[signal]++;
}

static void check_children(void) {
    int ends[2], status;
    char text[8] = "";
    signal(SIGCHLD, count_signal);
    assert(pipe(ends) == 0);

    pid_t child = fork();
    if (child == 0)
        _exit(write(ends[1], "child", 5));

    assert(read(ends[0], text, sizeof text) == 5 && !strcmp(text, "child"));
    assert(waitpid(child, &status, 0) == child && WEXITSTATUS(status) == 5);
    assert(received[SIGCHLD] == 1);

    status = system("exit 3");
    assert(WEXITSTATUS(status) == 3);
}

static void check_signals(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    signal(SIGUSR1, count_signal);

    pthread_sigmask(SIG_BLOCK, &set, NULL);
    raise(SIGUSR1);
    assert(received[SIGUSR1] == 0);

    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
    kill(getpid(), SIGUSR1);
    assert(received[SIGUSR1] == 2);
}

static void check_machine(void) {
    struct utsname name;
    assert(uname(&name) == 0 && !strcmp(name.nodename, "n1"));
    assert(sysconf(_SC_NPROCESSORS_ONLN) == 1);

    struct addrinfo *found;
    assert(getaddrinfo("localhost", "80", NULL, &found) == 0);
    assert(getaddrinfo("example.org", "80", NULL, &found) != 0);

    /* The counter of the processor counts simulated nanoseconds. */
    uint64_t before = __rdtsc();
    sleep(1);
    assert((__rdtsc() - before) / 1000000 == 1000);
    assert(time(NULL) / 100 == 17000000);
}

static void report_crash(int number, siginfo_t *info, void *context) {
    (void)context;
    fprintf(stderr, "the handler saw the address %p\n", info->si_addr);
    signal(number, SIG_DFL);
    kill(getpid(), number);
}

int main(void) {
    check_threads();
    check_cancellation();
    check_children();
    check_signals();
    check_machine();

    struct sigaction action = {.sa_sigaction = report_crash, .sa_flags = SA_SIGINFO};
    sigaction(SIGSEGV, &action, NULL);
    *(volatile int *)8 = 1;
}
