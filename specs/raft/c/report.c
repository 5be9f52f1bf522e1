/* Writes the events of a step, in the order of the steps in the spec. */
#include "schema.h"

void rt_put_node(mf_words *out, int node) {
    if (node == RT_NONE)
        mf_constant(out, NIL);
    else
        mf_node(out, (uint8_t)node);
}

size_t rt_node_event(rt_cluster *c, uint32_t name, uint8_t node) {
    size_t event = mf_event(&c->out, node, name);
    mf_node(&c->out, node);
    return event;
}

static const rt_message *sent(const rt_cluster *c, size_t i) {
    return &c->store.at[c->sent.at[i]];
}

void rt_put_sent(rt_cluster *c, int kind, int has_kind) {
    uint32_t count = 0;
    for (size_t i = 0; i < c->sent.length; i++)
        count += (sent(c, i)->kind == kind) == has_kind;

    mf_set(&c->out, count);
    for (size_t i = 0; i < c->sent.length; i++)
        if ((sent(c, i)->kind == kind) == has_kind)
            rt_put_message(c, &c->out, sent(c, i));
}

void rt_timeout(rt_cluster *c, uint8_t node) {
    size_t event = rt_node_event(c, TIMEOUT, node);
    rt_put_sent(c, RT_VOTE_REQUEST, 1);
    mf_end(&c->out, event);
}

void rt_put_reply(rt_cluster *c, int kind) {
    for (size_t i = 0; i < c->sent.length; i++)
        if (sent(c, i)->kind == kind && !sent(c, i)->empty) {
            rt_put_message(c, &c->out, sent(c, i));
            return;
        }
    mf_constant(&c->out, NIL);
}

int rt_request(rt_cluster *c, const rt_message *m, const rt_status *after) {
    int votes = m->kind == RT_VOTE_REQUEST;
    int answer = votes ? RT_VOTE_RESPONSE : RT_APPEND_RESPONSE;

    size_t event = mf_event(&c->out, m->to, votes ? RECEIVE_VOTE_REQUEST : RECEIVE_APPEND_REQUEST);
    rt_put_message(c, &c->out, m);
    rt_put_reply(c, answer);
    if (!votes) {
        mf_int(&c->out, (int64_t)after->last);
        mf_int(&c->out, (int64_t)after->commit);
    }
    mf_end(&c->out, event);
    return answer;
}

/* Returns the next index for a node that answered. If the leader has already sent entries in this
 * step, this is the index before. */
static uint64_t next_before_sending(const rt_cluster *c, uint8_t to, uint64_t next) {
    for (size_t i = 0; i < c->sent.length; i++) {
        const rt_message *m = sent(c, i);
        if (m->kind == RT_APPEND_REQUEST && m->to == to)
            return m->index + 1 < next ? m->index + 1 : next;
    }
    return next;
}

void rt_ignored(rt_cluster *c, const rt_message *m) {
    size_t event = mf_event(&c->out, m->to, IGNORED);
    rt_put_message(c, &c->out, m);
    mf_end(&c->out, event);
}

void rt_response(rt_cluster *c, const rt_message *m, const rt_status *before, uint64_t next) {
    int votes = m->kind == RT_VOTE_RESPONSE;
    if (m->term < before->term) {
        rt_ignored(c, m);
        return;
    }

    size_t event = mf_event(&c->out, m->to, votes ? HANDLE_VOTE_RESPONSE : HANDLE_APPEND_RESPONSE);
    rt_put_message(c, &c->out, m);
    if (!votes)
        mf_int(&c->out, (int64_t)next_before_sending(c, m->from, next));
    mf_end(&c->out, event);
}

void rt_client_request(rt_cluster *c, uint8_t node, uint64_t value, const rt_status *after) {
    size_t event = rt_node_event(c, CLIENT_REQUEST, node);
    mf_int(&c->out, (int64_t)value);
    mf_int(&c->out, (int64_t)after->last);
    mf_int(&c->out, (int64_t)after->term);
    mf_end(&c->out, event);
}

void rt_put_status(mf_words *out, const rt_status *s, uint64_t commit) {
    mf_int(out, (int64_t)s->term);
    rt_put_node(out, s->vote);
    mf_int(out, (int64_t)s->last);
    mf_int(out, (int64_t)s->last_term);
    mf_int(out, (int64_t)commit);
}

void rt_synced(rt_cluster *c, uint8_t node, const rt_status *now, uint64_t commit,
               const rt_message *reply) {
    size_t event = rt_node_event(c, DISK_SYNCED, node);
    rt_put_status(&c->out, now, commit);
    mf_set(&c->out, reply != NULL);
    if (reply)
        rt_put_message(c, &c->out, reply);
    mf_end(&c->out, event);
}

void rt_started(rt_cluster *c, uint8_t node, const rt_log *log) {
    size_t event = rt_node_event(c, STARTED, node);
    rt_put_entries(&c->out, log->at, log->last);
    mf_end(&c->out, event);
}

void rt_restarted(rt_cluster *c, uint8_t node, const rt_status *now, const rt_log *log) {
    size_t event = rt_node_event(c, RESTARTED, node);
    rt_put_status(&c->out, now, now->commit);
    rt_put_entries(&c->out, log->at, log->last);
    mf_end(&c->out, event);
}

static void report_role(rt_cluster *c, uint8_t node, const rt_status *before,
                        const rt_status *after, int appends) {
    int led = before->role == RT_LEADER;
    int leads = after->role == RT_LEADER;
    int same = before->term == after->term;

    if (leads && !(led && same)) {
        size_t event = rt_node_event(c, BECOME_LEADER, node);
        mf_int(&c->out, (int64_t)after->term);
        mf_int(&c->out, appends ? (int64_t)after->last : 0);
        mf_end(&c->out, event);
    } else if (led && !leads && same) {
        mf_end(&c->out, rt_node_event(c, RESIGN, node));
    }
}

void rt_decided(rt_cluster *c, uint8_t node, uint64_t commit, uint16_t voters) {
    size_t event = rt_node_event(c, ADVANCE_COMMIT, node);
    mf_int(&c->out, (int64_t)commit);
    rt_put_servers(&c->out, voters);
    mf_end(&c->out, event);
}

void rt_applied(rt_cluster *c, uint8_t node) {
    size_t event = rt_node_event(c, APPLY, node);
    mf_int(&c->out, (int64_t)c->applied_from);
    rt_put_entries(&c->out, (const rt_entry *)c->applied.at, (uint32_t)c->applied.length / 2);
    mf_end(&c->out, event);

    /* The value of a write is the number of its call. */
    for (size_t i = 0; i < c->done.length; i++)
        mf_end(&c->out, mf_outcome(&c->out, MF_SUCCEEDED, node, c->done.at[i]));
}

/* The library synced the disk during the step. A follower has already updated its commit index, and
 * a leader does so later. */
static void report_sync(rt_cluster *c, uint8_t node, const rt_status *before,
                        const rt_status *after) {
    const rt_message *reply = NULL;
    for (size_t i = 0; i < c->sent.length; i++)
        if (sent(c, i)->kind == RT_APPEND_RESPONSE)
            reply = sent(c, i);

    rt_synced(c, node, after, after->role == RT_LEADER ? before->commit : after->commit, reply);
}

void rt_rest(rt_cluster *c, uint8_t node, const rt_status *before, const rt_status *after,
             int explained, int appends) {
    report_role(c, node, before, after, appends);
    if (c->synced)
        report_sync(c, node, before, after);
    if (after->role == RT_LEADER && after->commit > before->commit)
        rt_decided(c, node, after->commit, (uint16_t)((1u << c->nodes) - 1));

    for (size_t i = 0; i < c->sent.length; i++)
        if (sent(c, i)->kind != explained) {
            size_t event = rt_node_event(c, SEND, node);
            rt_put_sent(c, explained, 0);
            mf_end(&c->out, event);
            break;
        }

    if (c->applied.length)
        rt_applied(c, node);
}
