/* schema.h: the schema, the numbers of its lines, and the parts of events. */
#ifndef RAFT_TARGET_SCHEMA_H
#define RAFT_TARGET_SCHEMA_H

#include "target.h"

/* An adapter with further events adds its lines to these. */
#define RT_SCHEMA                                                                                  \
    "event Timeout i requests\n"                                                                   \
    "event ReceiveVoteRequest m reply\n"                                                           \
    "event HandleVoteResponse m\n"                                                                 \
    "event ReceiveAppendRequest m reply last commit\n"                                             \
    "event HandleAppendResponse m next\n"                                                          \
    "event Ignored m\n"                                                                            \
    "event BecomeLeader i term last\n"                                                             \
    "event Resign i\n"                                                                             \
    "event ClientRequest i v index term\n"                                                         \
    "event Send i sent\n"                                                                          \
    "event AdvanceCommit i c voters\n"                                                             \
    "event Apply i first entries\n"                                                                \
    "event DiskSynced i term vote last lastTerm commit replies\n"                                  \
    "event Started i log\n"                                                                        \
    "event Restarted i term vote last lastTerm commit log\n"                                       \
    "name Nil\n"                                                                                   \
    "name term\n"                                                                                  \
    "name value\n"                                                                                 \
    "name mtype\n"                                                                                 \
    "name mterm\n"                                                                                 \
    "name msource\n"                                                                               \
    "name mdest\n"                                                                                 \
    "name mlastLogIndex\n"                                                                         \
    "name mlastLogTerm\n"                                                                          \
    "name mgranted\n"                                                                              \
    "name mprevLogIndex\n"                                                                         \
    "name mprevLogTerm\n"                                                                          \
    "name mentries\n"                                                                              \
    "name mcommitIndex\n"                                                                          \
    "name msuccess\n"                                                                              \
    "name mindex\n"                                                                                \
    "name mhint\n"                                                                                 \
    "name VoteRequest\n"                                                                           \
    "name VoteResponse\n"                                                                          \
    "name AppendRequest\n"                                                                         \
    "name AppendResponse\n"                                                                        \
    "name HeldResponse\n"                                                                          \
    "name roles\n"                                                                                 \
    "name voters\n"                                                                                \
    "name standbys\n"                                                                              \
    "name spares\n"                                                                                \
    "name mdisrupts\n"                                                                             \
    "name mlastIndex\n"                                                                            \
    "name mlastTerm\n"                                                                             \
    "name mroles\n"                                                                                \
    "name PreVoteRequest\n"                                                                        \
    "name PreVoteResponse\n"                                                                       \
    "name SnapshotRequest\n"                                                                       \
    "name TimeoutNow\n"                                                                            \
    "operation write value=fresh\n"

enum {
    TIMEOUT,
    RECEIVE_VOTE_REQUEST,
    HANDLE_VOTE_RESPONSE,
    RECEIVE_APPEND_REQUEST,
    HANDLE_APPEND_RESPONSE,
    IGNORED,
    BECOME_LEADER,
    RESIGN,
    CLIENT_REQUEST,
    SEND,
    ADVANCE_COMMIT,
    APPLY,
    DISK_SYNCED,
    STARTED,
    RESTARTED,
    NIL,
    TERM,
    VALUE,
    MTYPE,
    MTERM,
    MSOURCE,
    MDEST,
    MLAST_LOG_INDEX,
    MLAST_LOG_TERM,
    MGRANTED,
    MPREV_LOG_INDEX,
    MPREV_LOG_TERM,
    MENTRIES,
    MCOMMIT_INDEX,
    MSUCCESS,
    MINDEX,
    MHINT,
    VOTE_REQUEST,
    VOTE_RESPONSE,
    APPEND_REQUEST,
    APPEND_RESPONSE,
    HELD_RESPONSE,
    ROLES,
    VOTERS,
    STANDBYS,
    SPARES,
    MDISRUPTS,
    MLAST_INDEX,
    MLAST_TERM,
    MROLES,
    PRE_VOTE_REQUEST,
    PRE_VOTE_RESPONSE,
    SNAPSHOT_REQUEST,
    TIMEOUT_NOW,
    WRITE,
    RT_SCHEMA_LINES
};

/* Starts an event whose first field is the node. */
size_t rt_node_event(rt_cluster *cluster, uint32_t name, uint8_t node);

/* Each function writes the value of a field, or of several. */
void rt_put_node(mf_words *out, int node); /* Nil for RT_NONE */
void rt_put_servers(mf_words *out, uint16_t servers);
void rt_put_roles(mf_words *out, rt_roles roles);
void rt_put_entries(mf_words *out, const rt_entry *entries, uint32_t count);
void rt_put_status(mf_words *out, const rt_status *status, uint64_t commit);

/* Writes the set of messages of the step that have a kind, or that have any other kind. */
void rt_put_sent(rt_cluster *cluster, int kind, int has_kind);

/* Writes the reply of the step, or Nil if there is none or if it waits for the disk. */
void rt_put_reply(rt_cluster *cluster, int kind);

#endif
