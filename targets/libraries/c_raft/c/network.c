/* The network of a server, which converts messages between the library's type and rt_message. */
#include "c_raft.h"

static rt_message message_of(const node *n, const struct raft_message *m) {
    rt_message made = {.from = n->id, .to = (uint8_t)(m->server_id - 1)};
    switch (m->type) {
    case RAFT_IO_REQUEST_VOTE:
        made.kind = RT_VOTE_REQUEST;
        made.term = m->request_vote.term;
        made.index = m->request_vote.last_log_index;
        made.before = m->request_vote.last_log_term;
        made.pre = m->request_vote.pre_vote;
        made.disrupts = m->request_vote.disrupt_leader;
        break;
    case RAFT_IO_REQUEST_VOTE_RESULT:
        made.kind = RT_VOTE_RESPONSE;
        made.term = m->request_vote_result.term;
        made.yes = m->request_vote_result.vote_granted;
        made.pre = m->request_vote_result.pre_vote == raft_tribool_true;
        break;
    case RAFT_IO_APPEND_ENTRIES:
        made.kind = RT_APPEND_REQUEST;
        made.term = m->append_entries.term;
        made.index = m->append_entries.prev_log_index;
        made.before = m->append_entries.prev_log_term;
        made.commit = m->append_entries.leader_commit;
        break;
    case RAFT_IO_APPEND_ENTRIES_RESULT: {
        const struct raft_append_entries_result *result = &m->append_entries_result;
        made.kind = RT_APPEND_RESPONSE;
        made.term = result->term;
        made.yes = result->rejected == 0;
        made.index = made.yes ? result->last_log_index : result->rejected;
        made.hint = made.yes ? 0 : result->last_log_index;
        break;
    }
    case RAFT_IO_INSTALL_SNAPSHOT:
        made.kind = RT_SNAPSHOT_REQUEST;
        made.term = m->install_snapshot.term;
        made.index = m->install_snapshot.last_index;
        made.before = m->install_snapshot.last_term;
        made.roles = roles_of(&m->install_snapshot.conf);
        made.tag = m->install_snapshot.conf_index;
        break;
    case RAFT_IO_TIMEOUT_NOW:
        made.kind = RT_TIMEOUT_NOW;
        made.term = m->timeout_now.term;
        made.index = m->timeout_now.last_log_index;
        made.before = m->timeout_now.last_log_term;
        break;
    default:
        abort();
    }
    return made;
}

/* Creates a message whose entries or snapshot the library will own. */
struct raft_message library_message(node *n, const rt_message *m) {
    const mf_system *s = n->system;
    const rt_entry *entries = m->count ? rt_entries(&s->cluster, m) : NULL;
    struct raft_message made = {.server_id = m->from + 1u, .server_address = s->address[m->from]};

    switch (m->kind) {
    case RT_VOTE_REQUEST:
        made.type = RAFT_IO_REQUEST_VOTE;
        made.request_vote = (struct raft_request_vote){.term = m->term,
                                                       .candidate_id = made.server_id,
                                                       .last_log_index = m->index,
                                                       .last_log_term = m->before,
                                                       .disrupt_leader = m->disrupts,
                                                       .pre_vote = m->pre};
        break;
    case RT_VOTE_RESPONSE:
        made.type = RAFT_IO_REQUEST_VOTE_RESULT;
        made.request_vote_result.term = m->term;
        made.request_vote_result.vote_granted = m->yes;
        made.request_vote_result.pre_vote = m->pre ? raft_tribool_true : raft_tribool_false;
        break;
    case RT_APPEND_REQUEST:
        made.type = RAFT_IO_APPEND_ENTRIES;
        made.append_entries = (struct raft_append_entries){
            .term = m->term,
            .prev_log_index = m->index,
            .prev_log_term = m->before,
            .leader_commit = m->commit,
            .entries = library_entries(s, entries, m->index + 1, m->count),
            .n_entries = m->count};
        break;
    case RT_APPEND_RESPONSE:
        made.type = RAFT_IO_APPEND_ENTRIES_RESULT;
        made.append_entries_result =
            (struct raft_append_entries_result){.term = m->term,
                                                .rejected = m->yes ? 0 : m->index,
                                                .last_log_index = m->yes ? m->index : m->hint};
        break;
    case RT_SNAPSHOT_REQUEST:
        made.type = RAFT_IO_INSTALL_SNAPSHOT;
        made.install_snapshot =
            (struct raft_install_snapshot){.term = m->term,
                                           .last_index = m->index,
                                           .last_term = m->before,
                                           .conf = configuration_of(s, m->roles),
                                           .conf_index = m->tag,
                                           .data = buffer_of(entries, m->count)};
        break;
    case RT_TIMEOUT_NOW:
        made.type = RAFT_IO_TIMEOUT_NOW;
        made.timeout_now = (struct raft_timeout_now){m->term, m->index, m->before};
        break;
    default:
        abort();
    }
    return made;
}

/* Copies the entries or the snapshot of a message to the store. */
static void store_entries(rt_cluster *c, const struct raft_message *m) {
    if (m->type == RAFT_IO_APPEND_ENTRIES) {
        const struct raft_append_entries *request = &m->append_entries;
        for (unsigned i = 0; i < request->n_entries; i++)
            rt_entry_of(c, entry_of(&request->entries[i], request->prev_log_index + 1 + i));
    } else if (m->type == RAFT_IO_INSTALL_SNAPSHOT) {
        const struct raft_buffer *data = &m->install_snapshot.data;
        for (size_t i = 0; i < data->len / sizeof(rt_entry); i++)
            rt_entry_of(c, ((const rt_entry *)data->base)[i]);
    }
}

static int send_message(struct raft_io *io, struct raft_io_send *request,
                        const struct raft_message *m, raft_io_send_cb done) {
    node *n = of_io(io);
    rt_cluster *c = &n->system->cluster;
    if (n->sending == MAX_WAITING)
        abort();

    rt_message made = message_of(n, m);
    if (!patch_send(n, &made))
        return RAFT_NOCONNECTION;

    /* The library's own transport would read the invalid address, and crash. */
    if (m->server_id < 1 || m->server_id > c->nodes) {
        MF_UNREACHABLE("a server sends a message without a valid receiver");
        return RAFT_NOCONNECTION;
    }

    int fills_held_reply =
        n->held != RT_NONE && made.kind == RT_APPEND_RESPONSE && made.to == c->store.at[n->held].to;
    if (fills_held_reply) {
        c->store.at[n->held] = made;
    } else {
        rt_send(c, made);
        store_entries(c, m);
    }

    n->sends[n->sending++] = (pending_send){request, done};
    return 0;
}

void network_finish_sends(node *n, int status) {
    for (unsigned i = 0; i < n->sending; i++)
        if (n->sends[i].done)
            n->sends[i].done(n->sends[i].request, status);
    n->sending = 0;
}

void network_init(node *n) {
    n->io.send = send_message;
}
