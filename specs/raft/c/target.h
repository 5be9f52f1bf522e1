/* target.h: code that the targets for Raft libraries in C share. It contains messages and disks in
 * the form of the spec, and writes the events of RaftEvents.tla and the modules that extend it.
 * Each library's adapter converts its messages, entries and writes to the types below. */
#ifndef RAFT_TARGET_H
#define RAFT_TARGET_H

#include "modelfuzz.h"

enum { RT_MAX_NODES = 16, RT_NONE = -1 };

/* ---- Logs and disks ---- */

/* A configuration: the role of each server, with RT_MAX_NODES bits for each role. No client's
 * value has the bit RT_ROLES. */
typedef uint64_t rt_roles;
#define RT_ROLES (UINT64_C(1) << 63)

enum rt_server_role { RT_VOTER, RT_STANDBY, RT_SPARE, RT_NO_ROLE };

static inline rt_roles rt_with_role(rt_roles roles, uint8_t node, enum rt_server_role role) {
    return roles | RT_ROLES | UINT64_C(1) << (role * RT_MAX_NODES + node);
}

/* Returns the servers that have a role, with one bit for each. */
static inline uint16_t rt_servers(rt_roles roles, enum rt_server_role role) {
    return (uint16_t)(roles >> (role * RT_MAX_NODES));
}

/* An entry of a log. The value is a client's value, the rt_roles of a membership change, or 0. */
typedef struct rt_entry {
    uint64_t term, value;
} rt_entry;

/* The entries, starting at index 1. */
typedef struct rt_log {
    rt_entry *at;
    uint32_t last, capacity;
} rt_log;

/* The disk of a node. The term and the vote are durable immediately, and the log after the next
 * sync. */
typedef struct rt_disk {
    uint64_t term;
    int vote; /* a node or RT_NONE */
    rt_log log, safe;
} rt_disk;

void rt_log_append(rt_log *log, rt_entry entry);
uint64_t rt_term_at(const rt_log *log, uint64_t index); /* returns 0 if there is no entry */
void rt_log_copy(rt_log *to, const rt_log *from);
void rt_disk_sync(rt_disk *disk);
void rt_disk_crash(rt_disk *disk, int kept); /* unsynced writes are lost or kept */
uint64_t rt_disk_digest(const rt_disk *disk, uint64_t hash);
void rt_disk_wipe(rt_disk *disk); /* does not free the memory */
void rt_disk_free(rt_disk *disk);

/* ---- Messages ---- */

enum rt_kind {
    RT_VOTE_REQUEST,
    RT_VOTE_RESPONSE,
    RT_APPEND_REQUEST,
    RT_APPEND_RESPONSE,
    RT_SNAPSHOT_REQUEST, /* its entries are those that the state machine has applied */
    RT_TIMEOUT_NOW
};

typedef struct rt_message {
    uint8_t kind, from, to;
    uint8_t empty;    /* a reply that waits for the disk; its content is known after the sync */
    uint8_t yes;      /* responses: whether the vote is granted or the entries are stored */
    uint8_t pre;      /* votes: whether this is a pre-vote */
    uint8_t disrupts; /* RT_VOTE_REQUEST: whether the leader has asked for the election */
    uint64_t term;
    uint64_t index;  /* the last entry of the sender or its snapshot, the entry before `entries`, or
                        the index that matches or was refused */
    uint64_t before; /* requests: the term of this entry */
    uint64_t hint;   /* refusals of RT_APPEND_REQUEST: the index to try next */
    uint64_t commit; /* RT_APPEND_REQUEST */
    uint64_t tag;    /* other data of the library, which the spec does not use */
    rt_roles roles;  /* RT_SNAPSHOT_REQUEST */
    uint32_t first, count; /* the position of its entries in the store */
} rt_message;

/* All messages of an execution, by number. modelfuzz receives only the number. */
typedef struct rt_store {
    rt_message *at;
    uint32_t count, capacity;
    rt_log entries;
} rt_store;

/* ---- Clusters ---- */

enum rt_role { RT_FOLLOWER, RT_CANDIDATE, RT_LEADER };

/* The part of a node's state that is compared before and after a step. */
typedef struct rt_status {
    uint64_t term, commit, last, last_term;
    int vote, role;
} rt_status;

/* The common part of a cluster. It must be the first field of the adapter's mf_system. */
typedef struct rt_cluster {
    uint32_t nodes;
    rt_store store;
    mf_words out, returned;
    /* The effects of the current step. */
    mf_words sent;    /* numbers of messages */
    mf_words applied; /* terms and values of entries, alternating */
    mf_words done;    /* acknowledged writes */
    uint64_t applied_from;
    int wrote;  /* whether there are unsynced writes */
    int synced; /* whether the library has synced the disk itself */
} rt_cluster;

void rt_reset(rt_cluster *cluster);
void rt_free(rt_cluster *cluster);

/* Creates a message of the current step and returns its number. Pointers to messages are valid
 * until the next call. */
uint32_t rt_send(rt_cluster *cluster, rt_message message);
void rt_entry_of(rt_cluster *cluster, rt_entry entry); /* adds an entry to the latest message */
rt_message *rt_message_of(rt_cluster *cluster, const void *bytes);
const rt_entry *rt_entries(const rt_cluster *cluster, const rt_message *message);
void rt_apply(rt_cluster *cluster, uint64_t index, rt_entry entry);

/* Sends the messages of the step. Empty replies wait for the disk. */
void rt_post(rt_cluster *cluster, uint8_t node);

/* ---- Events ---- */

extern const char rt_schema[];

void rt_put_message(const rt_cluster *cluster, mf_words *out, const rt_message *message);

const uint64_t *rt_describe(rt_cluster *cluster, const void *bytes,
                            size_t *words); /* mf_describe */

/* Each function writes one event. */
void rt_ignored(rt_cluster *cluster, const rt_message *response);
void rt_timeout(rt_cluster *cluster, uint8_t node);
int rt_request(rt_cluster *cluster, const rt_message *request,
               const rt_status *after); /* returns the kind of the reply */
void rt_response(rt_cluster *cluster, const rt_message *response, const rt_status *before,
                 uint64_t next);
void rt_client_request(rt_cluster *cluster, uint8_t node, uint64_t value, const rt_status *after);
void rt_synced(rt_cluster *cluster, uint8_t node, const rt_status *now, uint64_t commit,
               const rt_message *reply);
void rt_started(rt_cluster *cluster, uint8_t node, const rt_log *log);
void rt_restarted(rt_cluster *cluster, uint8_t node, const rt_status *now, const rt_log *log);

void rt_decided(rt_cluster *cluster, uint8_t node, uint64_t commit, uint16_t voters);
void rt_applied(rt_cluster *cluster, uint8_t node); /* also reports the acknowledged writes */

/* Writes the remaining events of a step: new roles, commits, sent messages and applied entries.
 * `explained` is the kind of the messages that an earlier event contains, or RT_NONE. `appends`
 * says whether a new leader appends an entry. */
void rt_rest(rt_cluster *cluster, uint8_t node, const rt_status *before, const rt_status *after,
             int explained, int appends);

#endif
