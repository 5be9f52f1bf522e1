/* A program that calls what servers call, and prints the answers. run.py runs it under the library.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <dirent.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

static double seconds(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec - 1700000000 + t.tv_nsec / 1e9;
}

/* ---- threads ---- */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
static pthread_rwlock_t lock = PTHREAD_RWLOCK_INITIALIZER;
static pthread_barrier_t barrier;
static sem_t semaphore;
static pthread_key_t key;
static __thread int own = 7;
static int turn;

static void forget(void *value) {
    printf("destructor of thread %ld\n", (long)value);
}

static void *work(void *argument) {
    long number = (long)argument;
    own += number;
    pthread_setspecific(key, argument);
    pthread_barrier_wait(&barrier);

    pthread_mutex_lock(&mutex);
    while (turn != number)
        pthread_cond_wait(&condition, &mutex);
    printf("thread %ld has its turn, own %d\n", number, own);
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

static void *sleep_forever(void *argument) {
    (void)argument;
    for (;;)
        pause();
    return NULL;
}

static void threads(void) {
    pthread_t ids[3];
    pthread_barrier_init(&barrier, 0, 4);
    sem_init(&semaphore, 0, 0);
    pthread_key_create(&key, forget);
    for (long i = 0; i < 3; i++)
        pthread_create(&ids[i], 0, work, (void *)(i + 1));
    pthread_barrier_wait(&barrier);

    pthread_mutex_lock(&mutex);
    turn = 1;
    pthread_cond_broadcast(&condition);
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += 2;
    while (turn < 5 && pthread_cond_clockwait(&condition, &mutex, CLOCK_MONOTONIC, &until) == 0) {
    }
    printf("the condition ended after %.1f s\n", seconds());
    pthread_mutex_unlock(&mutex);

    for (int i = 0; i < 3; i++)
        sem_wait(&semaphore);
    pthread_rwlock_wrlock(&lock);
    pthread_rwlock_unlock(&lock);

    for (int i = 0; i < 3; i++) {
        void *result;
        pthread_join(ids[i], &result);
        printf("thread %d returned %ld\n", i + 1, (long)result);
    }

    pthread_t sleeper;
    void *result;
    pthread_create(&sleeper, 0, sleep_forever, 0);
    usleep(1000);
    pthread_cancel(sleeper);
    pthread_join(sleeper, &result);
    printf("cancelled: %d\n", result == PTHREAD_CANCELED);
}

/* ---- descriptors ---- */
static void descriptors(void) {
    int pair[2], event = eventfd(3, EFD_NONBLOCK), timer = timerfd_create(CLOCK_MONOTONIC, 0),
                 epoll = epoll_create1(0);
    uint64_t number;
    char text[64] = "";

    printf("eventfd: %zd", read(event, &number, 8));
    printf(" %lu", number);
    printf(" %zd", read(event, &number, 8));
    printf(" %s\n", strerror(errno));

    struct itimerspec each = {{0, 500000000}, {1, 0}};
    timerfd_settime(timer, 0, &each, 0);
    struct epoll_event wanted = {EPOLLIN, {.fd = timer}}, got;
    epoll_ctl(epoll, EPOLL_CTL_ADD, timer, &wanted);
    double before = seconds();
    int found = epoll_wait(epoll, &got, 1, -1);
    printf("timerfd: %d event after %.2f s", found, seconds() - before);
    printf(" %zd", read(timer, &number, 8));
    printf(" %lu\n", number);

    socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    FILE *stream = fdopen(pair[0], "r+");
    fprintf(stream, "line\n");
    fflush(stream);
    struct iovec parts[2] = {{text, 2}, {text + 10, 20}};
    printf("socketpair: %zd bytes", readv(pair[1], parts, 2));
    printf(" '%s' '%.2s'\n", text, text + 10);

    fd_set set;
    FD_ZERO(&set);
    FD_SET(pair[1], &set);
    struct timeval quarter = {0, 250000};
    before = seconds();
    printf("select: %d", select(pair[1] + 1, &set, 0, 0, &quarter));
    printf(" after %.2f s\n", seconds() - before);

    int copy = dup(pair[1]);
    close(pair[1]);
    fputs("x", stream);
    fclose(stream);
    struct pollfd one = {copy, POLLIN, 0};
    printf("poll: %d", poll(&one, 1, -1));
    printf(" %zd", read(copy, text, 64));
    printf(" %zd\n", read(copy, text, 64));
}

/* ---- network ---- */
static void network(void) {
    struct addrinfo *found = 0, wanted = {.ai_socktype = SOCK_STREAM};
    int error = getaddrinfo("localhost", "6379", &wanted, &found);
    printf("getaddrinfo: %d %s\n", error,
           error ? "" : inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr));
    printf("unknown name: %d\n", getaddrinfo("example.org", "80", &wanted, &found) != 0);

    int six = socket(AF_INET6, SOCK_STREAM, 0);
    printf("IPv6: %d %s\n", six, strerror(errno));

    int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(1), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int failed = connect(fd, (void *)&address, sizeof address);
    printf("connect: %d %s\n", failed, strerror(errno));
    close(fd);
}

/* ---- files ---- */
static void files(void) {
    char folder[4096], text[64] = "";
    getcwd(folder, sizeof folder);
    strcat(folder, "/data");
    mkdir(folder, 0755);
    chdir(".");

    FILE *file = fopen("data/b", "w");
    fputs("hello", file);
    fclose(file);
    close(open("data/a", O_CREAT | O_WRONLY, 0644));

    int fd = open("data/b", O_RDWR);
    char *mapped = mmap(0, 5, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    mapped[0] = 'j';
    pwrite(fd, "y!", 2, 4);
    rename("data/b", "data/c");
    fsync(fd);
    printf("file: %zd '%s'\n", pread(fd, text, 64, 0), text);
    munmap(mapped, 5);
    close(fd);

    struct stat is;
    stat("data/c", &is);
    printf("changed at %ld, %ld bytes\n", is.st_mtime, is.st_size);

    DIR *entries = opendir("data");
    for (struct dirent *entry; (entry = readdir(entries));)
        printf("%s ", entry->d_name);
    closedir(entries);

    printf("\nunlink: %d", unlink("data/a") | unlink("data/c"));
    printf(" rmdir: %d\n", rmdir("data"));

    fd = open("/tmp/outside_of_the_folder", O_CREAT | O_WRONLY, 0644);
    printf("outside: %d %s\n", fd, strerror(errno));
}

/* ---- processes and signals ---- */
static volatile int child_signals, own_signals;
static void count_child(int signal) {
    (void)signal;
    child_signals++;
}
static void count_own(int signal) {
    (void)signal;
    own_signals++;
}

static void processes(void) {
    int ends[2], status;
    char text[64] = "";
    signal(SIGCHLD, count_child);
    signal(SIGUSR1, count_own);
    pipe(ends);

    fflush(stdout);
    pid_t child = fork();
    if (!child) {
        close(ends[0]);
        write(ends[1], "from the child", 14);
        _exit(7);
    }

    close(ends[1]);
    read(ends[0], text, 64);
    usleep(1000);
    pid_t waited = waitpid(child, &status, 0);
    printf("child %d: '%s', status %d, signals %d\n", waited == child, text, WEXITSTATUS(status),
           child_signals);

    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &set, 0);
    raise(SIGUSR1);
    int before = own_signals;
    pthread_sigmask(SIG_UNBLOCK, &set, 0);
    kill(getpid(), SIGUSR1);
    printf("signals: %d while blocked, %d later\n", before, own_signals);

    printf("system: %d\n", system("true"));
}

/* ---- what differs between runs and machines ---- */
static void machine(void) {
    struct utsname name;
    unsigned random, entropy;
    uname(&name);
    int fd = open("/dev/urandom", O_RDONLY);
    read(fd, &random, 4);
    close(fd);
    getentropy(&entropy, 4);
    printf("%s %d %d %d, random %08x %08x %08x\n", name.nodename, getpid(), gettid() == getpid(),
           getppid(), random, entropy, arc4random());

    uint64_t before = __rdtsc();
    usleep(1000000);
    printf("rdtsc: %llu\n", __rdtsc() - before);

    printf("processors: %ld\n", sysconf(_SC_NPROCESSORS_ONLN));
    printf("addresses: stack %p, heap %p, function %p\n", (void *)&name, malloc(10),
           (void *)machine);
    time_t now = time(0);
    printf("time: %s", ctime(&now));
}

static void crash(int signal, siginfo_t *info, void *context) {
    (void)context;
    printf("signal %d at %p\n", signal, info->si_addr);
    fflush(stdout);
    struct sigaction standard = {.sa_handler = SIG_DFL};
    sigaction(signal, &standard, 0);
    kill(getpid(), signal);
}

int main(void) {
    threads();
    descriptors();
    network();
    files();
    processes();
    machine();

    struct sigaction action = {.sa_sigaction = crash, .sa_flags = SA_SIGINFO};
    sigaction(SIGSEGV, &action, 0);
    *(volatile int *)8 = 1;
}
