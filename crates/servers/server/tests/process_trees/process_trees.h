// The declarations that the files of the program share. main.c describes the program.

#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MAX_PROCESSES = 5 };

struct process {
    enum { GONE, ALIVE, ZOMBIE } state;
    pid_t pid;
    int parent;
    sem_t turn;
    bool must_exit;
};

// The memory that all processes of a sequence share.
extern struct shared {
    uint64_t random;
    int steps_left;
    struct process processes[MAX_PROCESSES];
    int count;
    pthread_mutex_t mutex;
    int length;
    char output[1 << 14];
} * shared;

// The index of this process. The output has indices instead of ids.
extern int self;

// main.c

int below(int limit);
__attribute__((format(printf, 2, 3))) void report(long result, const char *format, ...);
void take_turns(void);

// processes.c

void install_handlers(void);
void exit_with_children(void);
void do_fork(void), do_vfork(void), do_end_child(void), do_wait(void), do_group(void);
void do_look(void), do_kill(void), do_mask(void), do_handled(void);

// memory.c

void create_objects(void), remove_objects(void);
void do_map(void), do_write(void), do_read(void), do_change_mapping(void), do_attached(void);
void do_semaphore(void), do_mutex(void);
