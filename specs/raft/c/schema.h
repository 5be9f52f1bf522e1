/* schema.h: the numbers of the lines in rt_schema. */
#ifndef RAFT_TARGET_SCHEMA_H
#define RAFT_TARGET_SCHEMA_H

#include "target.h"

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
    HELD_RESPONSE
};

void rt_put_entries(mf_words *out, const rt_entry *entries, uint32_t count);

#endif
