/* c_raft.h: clusters of C-Raft servers. README.md describes the adapter. */
#ifndef C_RAFT_H
#define C_RAFT_H

#include <raft.h>

#include "target.h"

/* A callback of the library. */
typedef struct waiting {
    void *request;
    union {
        raft_io_send_cb sent;
        raft_io_append_cb appended;
    } done;
} waiting;

enum { MAX_WAITING = 64 };

/* A server and its machine. */
typedef struct node {
    struct mf_system *system;
    uint8_t id; /* starts at 0; the library's numbers start at 1 */
    int up;
    struct raft raft;
    struct raft_io io;
    struct raft_fsm fsm;
    raft_io_tick_cb tick;
    raft_io_recv_cb receive;
    raft_time now; /* its clock, in milliseconds */
    rt_disk disk;
    waiting sends[MAX_WAITING];   /* callbacks to call at the end of the step */
    waiting appends[MAX_WAITING]; /* callbacks to call after the disk is synced */
    unsigned sending, appending;
    int64_t held;     /* the number of the reply that the library sends then, or -1 */
    int64_t reply;    /* the same after the sync */
    uint64_t vouched; /* the last entry that the reply to the current request may cover */
} node;

struct mf_system {
    rt_cluster cluster;
    node node[RT_MAX_NODES];
    char address[RT_MAX_NODES][sizeof "4294967295"];
    struct raft_buffer configuration; /* the first entry of every log, encoded by the library */
    int patched;                      /* whether the adapter corrects replies (--patch-bug) */
};

static inline node *of_io(struct raft_io *io) {
    return (node *)io->impl;
}

static inline int leads(const node *n) {
    return n->up && n->raft.state == RAFT_LEADER;
}

void io_init(node *n); /* io.c: the disk, network and clock of a server */
struct raft_entry *io_entries(node *n, const rt_entry *entries, uint64_t first, uint32_t count);
void io_finish_sends(node *n, int status);
void io_finish_appends(node *n, int status);

int node_start(node *n, int again); /* node.c: the steps of a server */
void node_stop(node *n);
void node_receive(node *n, const rt_message *message);
void node_time_out(node *n);
void node_tick(node *n);
void node_write(node *n, uint64_t value);
void node_sync(node *n);
uint64_t node_digest(const node *n, uint64_t hash);

#endif
