/* Writes the events of a step, in the order of the steps in the spec. */
#include "c_raft.h"
#include "schema.h"

const char c_raft_schema[] =
    RT_SCHEMA "event PreTimeout i vote requests\n"
              "event HandlePreVoteResponse m\n"
              "event WinPreVote i requests\n"
              "event SendTimeoutNow m\n"
              "event HandleTimeoutNow m requests\n"
              "event IgnoreWhileWriting m\n"
              "event QueueWrite i\n"
              "event WriteDone i term vote last lastTerm commit\n"
              "event AcknowledgeEntries m reply commit\n"
              "event Compact i last lastTerm roles\n"
              "event SendSnapshot m\n"
              "event HandleSnapshotRequest m reply restored last commit\n"
              "event AcknowledgeSnapshot m reply commit\n"
              "event ChangeMembers i roles index term\n"
              "event RefuseSecondChange i\n"
              "event UseRoles i roles\n"
              "event BeginCall i kind\n"
              "event EndCall i kind\n"
              "operation change server=node role=one_of(none,spare,standby,voter)\n"
              "operation transfer server=node\n"
              "operation barrier\n"
              "weight change 5\n"
              "weight transfer 2\n"
              "weight barrier 1\n"
              "disks slow\n";

enum {
    PRE_TIMEOUT = RT_SCHEMA_LINES,
    HANDLE_PRE_VOTE_RESPONSE,
    WIN_PRE_VOTE,
    SEND_TIMEOUT_NOW,
    HANDLE_TIMEOUT_NOW,
    IGNORE_WHILE_WRITING,
    QUEUE_WRITE,
    WRITE_DONE,
    ACKNOWLEDGE_ENTRIES,
    COMPACT,
    SEND_SNAPSHOT,
    HANDLE_SNAPSHOT_REQUEST,
    ACKNOWLEDGE_SNAPSHOT,
    CHANGE_MEMBERS,
    REFUSE_SECOND_CHANGE,
    USE_ROLES,
    BEGIN_CALL,
    END_CALL
};

/* Starts an event whose first field is a message. */
static size_t message_event(node *n, uint32_t name, const rt_message *m) {
    rt_cluster *c = &n->system->cluster;
    size_t event = mf_event(&c->out, n->id, name);
    rt_put_message(c, &c->out, m);
    return event;
}

static const rt_message *sent(const rt_cluster *c, size_t i) {
    return &c->store.at[c->sent.at[i]];
}

/* Returns the first message of a kind in this step, or NULL. */
static const rt_message *first_sent(const rt_cluster *c, enum rt_kind kind) {
    for (size_t i = 0; i < c->sent.length; i++)
        if (sent(c, i)->kind == kind)
            return sent(c, i);
    return NULL;
}

/* ---- Inputs ---- */

void report_timeout(node *n) {
    rt_cluster *c = &n->system->cluster;
    const rt_message *request = first_sent(c, RT_VOTE_REQUEST);
    if (!request)
        return;
    if (!request->pre) {
        rt_timeout(c, n->id);
        return;
    }

    size_t event = rt_node_event(c, PRE_TIMEOUT, n->id);
    rt_put_node(&c->out, n->disk.vote);
    rt_put_sent(c, RT_VOTE_REQUEST, 1);
    mf_end(&c->out, event);
}

static void report_vote_response(node *n, const status *before) {
    rt_cluster *c = &n->system->cluster;
    const rt_message *m = &n->input;

    if (m->term < before->common.term || role_of(before->roles, m->from) != RT_VOTER)
        rt_ignored(c, m);
    else if (m->pre)
        mf_end(&c->out, message_event(n, HANDLE_PRE_VOTE_RESPONSE, m));
    else
        rt_response(c, m, &before->common, 0);

    if (first_sent(c, RT_VOTE_REQUEST)) {
        size_t event = rt_node_event(c, WIN_PRE_VOTE, n->id);
        rt_put_sent(c, RT_VOTE_REQUEST, 1);
        mf_end(&c->out, event);
    }
}

/* Returns a leader's next index for a server. A leader that has just stepped down has none. */
static uint64_t next_index(node *n, uint8_t server) {
    for (unsigned i = 0; leads(n) && i < n->raft.configuration.n; i++)
        if (n->raft.configuration.servers[i].id == server + 1u)
            return n->raft.leader_state.progress[i].next_index;
    return raft_last_index(&n->raft) + 1;
}

static void report_append_response(node *n, const status *before) {
    rt_cluster *c = &n->system->cluster;
    const rt_message *m = &n->input;

    if (m->term == before->common.term && role_of(before->roles, m->from) == RT_NO_ROLE)
        rt_ignored(c, m);
    else
        rt_response(c, m, &before->common, next_index(n, m->from));
}

static void report_snapshot_request(node *n, const rt_status *after) {
    rt_cluster *c = &n->system->cluster;
    size_t event = message_event(n, HANDLE_SNAPSHOT_REQUEST, &n->input);
    rt_put_reply(c, RT_APPEND_RESPONSE);
    mf_bool(&c->out, n->has_begun > 0);
    mf_int(&c->out, (int64_t)after->last);
    mf_int(&c->out, (int64_t)after->commit);
    mf_end(&c->out, event);
}

static void report_timeout_now(node *n, const status *before) {
    rt_cluster *c = &n->system->cluster;
    if (n->raft.current_term == before->common.term) {
        rt_ignored(c, &n->input);
        return;
    }

    size_t event = message_event(n, HANDLE_TIMEOUT_NOW, &n->input);
    rt_put_sent(c, RT_VOTE_REQUEST, 1);
    mf_end(&c->out, event);
}

void report_received(node *n, const status *before) {
    rt_cluster *c = &n->system->cluster;
    const rt_message *m = &n->input;
    rt_status after = node_status(n).common;

    /* mf_check reports this failure. */
    if (n->raft.state == RAFT_UNAVAILABLE)
        return;

    if (m->kind == RT_VOTE_REQUEST)
        rt_request(c, m, &after);
    else if (m->kind == RT_VOTE_RESPONSE)
        report_vote_response(n, before);
    else if (m->kind == RT_APPEND_RESPONSE)
        report_append_response(n, before);
    else if (m->kind == RT_TIMEOUT_NOW)
        report_timeout_now(n, before);
    else if (!first_sent(c, RT_APPEND_RESPONSE))
        mf_end(&c->out, message_event(n, IGNORE_WHILE_WRITING, m));
    else if (m->kind == RT_APPEND_REQUEST)
        rt_request(c, m, &after);
    else
        report_snapshot_request(n, &after);
}

void report_write_done(node *n, const status *before) {
    rt_cluster *c = &n->system->cluster;
    size_t event = rt_node_event(c, WRITE_DONE, n->id);
    rt_put_status(&c->out, &before->common, before->common.commit);
    mf_end(&c->out, event);
}

/* The write for the request in `n->input` has completed. `reply` may be NULL. */
void report_acknowledgement(node *n, const rt_message *reply) {
    rt_cluster *c = &n->system->cluster;
    uint32_t name = n->input.kind == RT_APPEND_REQUEST ? ACKNOWLEDGE_ENTRIES : ACKNOWLEDGE_SNAPSHOT;

    size_t event = message_event(n, name, &n->input);
    if (reply)
        rt_put_message(c, &c->out, reply);
    else
        mf_constant(&c->out, NIL);
    mf_int(&c->out, (int64_t)n->raft.commit_index);
    mf_end(&c->out, event);
}

/* ---- Calls and roles ---- */

static void call_event(node *n, uint32_t name, enum call_kind kind) {
    rt_cluster *c = &n->system->cluster;
    size_t event = rt_node_event(c, name, n->id);
    mf_text(&c->out, kind == CHANGE_CALL ? "change" : "transfer");
    mf_end(&c->out, event);
}

void report_call(node *n, enum call_kind kind) {
    call_event(n, BEGIN_CALL, kind);
}

static void report_end_of_call(node *n, long_call *call, enum call_kind kind) {
    mf_words *out = &n->system->cluster.out;
    if (!call->has_ended)
        return;

    call_event(n, END_CALL, kind);
    if (call->has_succeeded)
        mf_end(out, mf_outcome(out, MF_SUCCEEDED, n->id, call->number));
    call->has_ended = 0;
}

void report_change_refused(node *n) {
    rt_cluster *c = &n->system->cluster;
    mf_end(&c->out, rt_node_event(c, REFUSE_SECOND_CHANGE, n->id));
}

/* A server that installs a snapshot has discarded its log, but still has the roles from it. */
void report_roles(node *n) {
    rt_cluster *c = &n->system->cluster;
    rt_roles roles = roles_of(&n->raft.configuration);
    int is_trivial = !n->system->has_changed && roles == initial_roles(n->system);
    if (is_trivial || disk_is_writing(n, INSTALL_SNAPSHOT))
        return;

    size_t event = rt_node_event(c, USE_ROLES, n->id);
    rt_put_roles(&c->out, roles);
    mf_end(&c->out, event);
}

/* ---- The rest of a step ---- */

static void report_new_entry(node *n, const rt_status *after) {
    rt_cluster *c = &n->system->cluster;
    uint64_t value = n->disk.log.at[n->disk.log.last - 1].value;
    if (!(value & RT_ROLES)) {
        rt_client_request(c, n->id, value, after);
        return;
    }

    size_t event = rt_node_event(c, CHANGE_MEMBERS, n->id);
    rt_put_roles(&c->out, value);
    mf_int(&c->out, (int64_t)after->last);
    mf_int(&c->out, (int64_t)after->term);
    mf_end(&c->out, event);
}

/* Reports the AppendRequests of the step whose commit index is in a range. */
static void report_appends(node *n, uint64_t least, uint64_t most) {
    rt_cluster *c = &n->system->cluster;
    const rt_message *found[MAX_WAITING];
    uint32_t count = 0;
    for (size_t i = 0; i < c->sent.length; i++) {
        const rt_message *m = sent(c, i);
        if (m->kind == RT_APPEND_REQUEST && least <= m->commit && m->commit <= most)
            found[count++] = m;
    }
    if (count == 0)
        return;

    size_t event = rt_node_event(c, SEND, n->id);
    mf_set(&c->out, count);
    for (uint32_t i = 0; i < count; i++)
        rt_put_message(c, &c->out, found[i]);
    mf_end(&c->out, event);
}

static void report_leader(node *n, const status *before, const status *after) {
    rt_cluster *c = &n->system->cluster;
    const rt_status *was = &before->common, *is = &after->common;
    int led = was->role == RT_LEADER && was->term == is->term;

    if (is->role == RT_LEADER && !led) {
        size_t event = rt_node_event(c, BECOME_LEADER, n->id);
        mf_int(&c->out, (int64_t)is->term);
        mf_int(&c->out, 0);
        mf_end(&c->out, event);
    }
    if (led && is->last > was->last)
        report_new_entry(n, is);

    /* A leader can send entries both before and after it commits. */
    report_appends(n, 0, was->commit);
    if (led && is->commit > was->commit)
        rt_decided(c, n->id, is->commit, rt_servers(after->roles, RT_VOTER));
    report_appends(n, was->commit + 1, UINT64_MAX);

    for (size_t i = 0; i < c->sent.length; i++) {
        if (sent(c, i)->kind == RT_SNAPSHOT_REQUEST)
            mf_end(&c->out, message_event(n, SEND_SNAPSHOT, sent(c, i)));
        else if (sent(c, i)->kind == RT_TIMEOUT_NOW)
            mf_end(&c->out, message_event(n, SEND_TIMEOUT_NOW, sent(c, i)));
    }

    if (led && is->role != RT_LEADER)
        mf_end(&c->out, rt_node_event(c, RESIGN, n->id));
}

static void report_write(node *n, const pending_write *write) {
    rt_cluster *c = &n->system->cluster;
    if (write->kind == TAKE_SNAPSHOT) {
        size_t event = rt_node_event(c, COMPACT, n->id);
        mf_int(&c->out, (int64_t)write->put->index);
        mf_int(&c->out, (int64_t)write->put->term);
        rt_put_roles(&c->out, write->snapshot.roles);
        mf_end(&c->out, event);
    }

    mf_end(&c->out, rt_node_event(c, QUEUE_WRITE, n->id));
}

void report_rest(node *n, const status *before) {
    status after = node_status(n);
    report_leader(n, before, &after);
    if (n->system->cluster.applied.length)
        rt_applied(&n->system->cluster, n->id);

    for (unsigned i = n->writing - n->has_begun; i < n->writing; i++)
        report_write(n, &n->writes[i]);
    if (n->has_begun)
        report_roles(n);

    report_end_of_call(n, &n->change, CHANGE_CALL);
    report_end_of_call(n, &n->transfer, TRANSFER_CALL);
}
