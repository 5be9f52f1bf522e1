/* redis_raft.h: server clusters built on RedisRaft's library. README.md describes the adapter. */
#ifndef REDIS_RAFT_H
#define REDIS_RAFT_H

#include <raft.h>

#include "target.h"

enum { MAX_ENTRIES = 2 }; /* of a message */

/* A server and its machine. */
typedef struct node {
    struct mf_system *system;
    uint8_t id;          /* starts at 0; the library's numbers start at 1 */
    raft_server_t *raft; /* NULL while it is down */
    raft_time_t now;     /* its clock, in microseconds */
    rt_disk disk;
    uint64_t next[RT_MAX_NODES];  /* the next entry to send to each node */
    uint64_t acked[RT_MAX_NODES]; /* the latest message that each node accepted; the library drops
                                     answers to older ones */
    int shut;                     /* the library asked to be shut down */
    /* The append requests that each node has not answered. A tick or an election gives them up. */
    int unanswered[RT_MAX_NODES];
    int silent_ticks; /* since it last heard from a leader, or voted */
} node;

/* The memory of the library in an execution. */
typedef struct heap_block heap_block;
typedef struct heap {
    heap_block *first, *at;
    size_t used; /* the size of the block `at` */
} heap;

struct mf_system {
    rt_cluster cluster;
    heap heap;
    node node[RT_MAX_NODES];
};

extern const raft_log_impl_t log_on_disk; /* log.c */
raft_entry_t *log_entry(rt_entry entry);

void heap_install(void); /* heap.c */
void heap_use(heap *h);
void heap_reset(heap *h); /* frees all memory of the execution */
void heap_free(heap *h);

void node_start(node *n, int again); /* node.c */
void node_stop(node *n);
void node_receive(node *n, const rt_message *message);
void node_time_out(node *n);
void node_tick(node *n);
void node_write(node *n, uint64_t value);
void node_sync(node *n);

#endif
