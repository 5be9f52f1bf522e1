/* c_raft.h: clusters of C-Raft servers. README.md describes the adapter. */
#ifndef C_RAFT_H
#define C_RAFT_H

#include <raft.h>

#include "target.h"

/* The most callbacks of one kind that a server can wait for. */
enum { MAX_WAITING = 64 };

/* The snapshot on a disk. Its data are the entries up to `last`, which stay in the rt_log. */
typedef struct stored_snapshot {
    uint64_t last; /* 0 if there is no snapshot */
    rt_roles roles;
    uint64_t roles_index;
    uint64_t first_entry; /* the first entry that the library can still load */
} stored_snapshot;

enum write_kind { APPEND, TAKE_SNAPSHOT, INSTALL_SNAPSHOT };

/* A write that the disk has not completed. */
typedef struct pending_write {
    enum write_kind kind;
    void *request;
    union {
        raft_io_append_cb appended;
        raft_io_snapshot_put_cb put;
    } done;
    const struct raft_snapshot *put;

    /* The disk after this write. */
    rt_log log;
    stored_snapshot snapshot;

    /* The numbers of the leader's request and of the empty reply to it, or RT_NONE. */
    int64_t cause, held;
} pending_write;

typedef struct pending_send {
    struct raft_io_send *request;
    raft_io_send_cb done;
} pending_send;

typedef struct pending_read {
    struct raft_io_snapshot_get *request;
    raft_io_snapshot_get_cb done;
} pending_read;

/* A membership change or a leadership transfer that a client has asked for. */
typedef struct long_call {
    uint64_t number;
    int has_ended, has_succeeded; /* in the current step */
} long_call;

/* A server and its machine. */
typedef struct node {
    struct mf_system *system;
    uint8_t id; /* starts at 0; the library's numbers start at 1 */
    int up;
    struct raft raft;
    struct raft_io io;
    raft_io_tick_cb tick;
    raft_io_recv_cb receive;
    raft_time now; /* its clock, in milliseconds */

    struct raft_fsm fsm;
    rt_log machine; /* the state machine, which remembers all entries that it has applied */

    rt_disk disk;
    stored_snapshot snapshot, safe_snapshot; /* with and without the pending writes */
    pending_write writes[MAX_WAITING];       /* the oldest is first */
    unsigned writing;

    /* These complete at the end of the step. */
    pending_send sends[MAX_WAITING];
    pending_read reads[MAX_WAITING];
    unsigned sending, reading;

    struct raft_change change_request;
    struct raft_transfer transfer_request;
    long_call change, transfer;

    /* The current step. */
    rt_message input;   /* the message that the server handles, or whose write has completed */
    int64_t held;       /* the number of the empty reply that the server may fill, or RT_NONE */
    unsigned has_begun; /* the number of writes that it has begun */
} node;

struct mf_system {
    rt_cluster cluster;
    node node[RT_MAX_NODES];
    char address[RT_MAX_NODES][sizeof "4294967295"];
    int has_pre_vote, has_snapshots;
    uint32_t patches; /* one bit for each bug that the adapter corrects */
    int has_changed;  /* whether any server has begun a membership change */
};

/* The part of a server's state that is compared before and after a step. */
typedef struct status {
    rt_status common;
    rt_roles roles;
} status;

static inline node *of_io(struct raft_io *io) {
    return (node *)io->impl;
}

static inline int leads(const node *n) {
    return n->up && n->raft.state == RAFT_LEADER;
}

/* entries.c: converts entries and configurations. */
rt_roles initial_roles(const mf_system *s);
rt_roles roles_of(const struct raft_configuration *configuration);
enum rt_server_role role_of(rt_roles roles, uint8_t server);
struct raft_configuration configuration_of(const mf_system *s, rt_roles roles);
rt_entry entry_of(const struct raft_entry *entry, uint64_t index);
struct raft_entry *library_entries(const mf_system *s, const rt_entry *entries, uint64_t first,
                                   uint32_t count);
struct raft_buffer buffer_of(const rt_entry *entries, uint64_t count);

/* disk.c: the disk of a server. */
void disk_init(node *n);
int disk_is_writing(const node *n, enum write_kind kind);
void disk_complete_oldest(node *n);
void disk_finish_reads(node *n);
void disk_close(node *n);
void disk_crash(node *n, int kept);
void disk_wipe(node *n);

/* network.c: its messages. */
void network_init(node *n);
struct raft_message library_message(node *n, const rt_message *m);
void network_finish_sends(node *n, int status);

/* machine.c: its state machine. */
void machine_init(node *n);
void machine_catch_up(node *n, uint64_t index);

/* node.c: its steps. */
status node_status(node *n);
void node_finish(node *n, const status *before);
int node_start(node *n, int again);
void node_stop(node *n);
void node_receive(node *n, uint64_t number);
void node_time_out(node *n);
void node_tick(node *n);
void node_sync(node *n, uint64_t left);
uint64_t node_digest(const node *n, uint64_t hash);

/* calls.c: the calls of its clients. */
int node_accepts_call(const node *n, const char *operation);
void node_call(node *n, const mf_step *step);

/* events.c: the events of its steps. */
enum call_kind { CHANGE_CALL, TRANSFER_CALL };

extern const char c_raft_schema[];

void report_received(node *n, const status *before);
void report_timeout(node *n);
void report_write_done(node *n, const status *before);
void report_acknowledgement(node *n, const rt_message *reply);
void report_call(node *n, enum call_kind kind);
void report_change_refused(node *n);
void report_roles(node *n);
void report_rest(node *n, const status *before);

/* patches.c: corrections for the known bugs (--patch-bug). */
int patch_enable(mf_system *s, const char *name, size_t length); /* returns 0 if it is unknown */
void patch_start(node *n);
void patch_tick(node *n);
int patch_ignores(const node *n, const rt_message *m);
void patch_receive(node *n, rt_message m);    /* passes the message to the library */
int patch_send(const node *n, rt_message *m); /* returns whether to send the message */
void patch_installed(node *n);
int patch_delays_snapshot(const node *n);
int patch_refuses_change(const node *n);

#endif
