/* Corrections for the known bugs, with which a search can go past them (--patch-bug). They change
 * messages and the public fields of `struct raft`. README.md describes the bugs. */
#include "c_raft.h"

enum bug {
    SUCCESS_ECHOES_LAST_INDEX,
    OLD_TERM_COMMITTED,
    REFUSAL_READS_AS_SUCCESS,
    ACKNOWLEDGEMENT_REACHES_NEXT_LEADER,
    CANDIDATE_ADVERTISES_UNWRITTEN_ENTRIES,
    CANDIDATE_WHILE_APPENDING,
    CANDIDATE_WHILE_INSTALLING,
    REQUEST_STARTS_IN_SNAPSHOT,
    SNAPSHOT_IGNORED_FOR_LATER_TERM,
    SNAPSHOT_HAS_UNCOMMITTED_MEMBERS,
    SNAPSHOT_LEAVES_CHANGE_PENDING,
    ROLLBACK_TO_COMPACTED_MEMBERS,
    RESTART_COMMITS_MEMBERS,
    CHANGE_BEFORE_FIRST_COMMIT,
    PROMOTED_SERVER_DOES_NOT_VOTE,
    SECOND_VOTE_FOR_TRANSFEREE,
    PRE_VOTE_REFUSAL_HIDES_TERM,
    BUGS
};

static const char *const names[BUGS] = {
    "success_echoes_last_index",
    "old_term_committed",
    "refusal_reads_as_success",
    "acknowledgement_reaches_next_leader",
    "candidate_advertises_unwritten_entries",
    "candidate_while_appending",
    "candidate_while_installing",
    "request_starts_in_snapshot",
    "snapshot_ignored_for_later_term",
    "snapshot_has_uncommitted_members",
    "snapshot_leaves_change_pending",
    "rollback_to_compacted_members",
    "restart_commits_members",
    "change_before_first_commit",
    "promoted_server_does_not_vote",
    "second_vote_for_transferee",
    "pre_vote_refusal_hides_term",
};

int patch_enable(mf_system *s, const char *name, size_t length) {
    for (enum bug bug = 0; bug < BUGS; bug++) {
        if (strlen(names[bug]) == length && strncmp(names[bug], name, length) == 0) {
            s->patches |= 1u << bug;
            return 1;
        }
    }
    return 0;
}

static int is_patched(const node *n, enum bug bug) {
    return n->system->patches >> bug & 1;
}

/* Returns whether the server no longer knows the term of an entry. */
static int is_compacted(const node *n, uint64_t index) {
    return index <= n->raft.log.offset && index < n->raft.log.snapshot.last_index;
}

/* ---- Membership ---- */

/* Returns the index of the latest configuration up to an index. */
static uint64_t last_change(const node *n, uint64_t index) {
    while (index > 1 && !(n->disk.log.at[index - 1].value & RT_ROLES))
        index--;
    return index;
}

/* Marks the latest configuration as uncommitted, unless the snapshot contains it. */
void patch_start(node *n) {
    uint64_t latest = last_change(n, n->disk.log.last);
    if (is_patched(n, RESTART_COMMITS_MEMBERS) && latest > n->raft.commit_index)
        n->raft.configuration_uncommitted_index = latest;
}

/* A rollback must return to the previous configuration, which a restarted server may not have
 * applied. */
static void prepare_rollback(node *n) {
    uint64_t uncommitted = n->raft.configuration_uncommitted_index;
    if (uncommitted != 0 && uncommitted <= n->disk.log.last)
        n->raft.configuration_index = last_change(n, uncommitted - 1);
}

void patch_installed(node *n) {
    if (is_patched(n, SNAPSHOT_LEAVES_CHANGE_PENDING))
        n->raft.configuration_uncommitted_index = 0;
}

/* After a rollback, the configuration counts as committed even if the server has not applied it. */
int patch_delays_snapshot(const node *n) {
    return is_patched(n, SNAPSHOT_HAS_UNCOMMITTED_MEMBERS) &&
           (n->raft.configuration_uncommitted_index != 0 ||
            last_change(n, n->disk.log.last) > n->raft.last_applied);
}

int patch_refuses_change(const node *n) {
    return is_patched(n, CHANGE_BEFORE_FIRST_COMMIT) &&
           rt_term_at(&n->disk.log, n->raft.commit_index) != n->raft.current_term;
}

/* Returns whether the server will accept an AppendRequest that replaces the entry at an index. */
static int replaces_entry(const node *n, const rt_message *m, uint64_t index) {
    if (m->term < n->raft.current_term || disk_is_writing(n, INSTALL_SNAPSHOT))
        return 0;
    if (is_compacted(n, m->index) || rt_term_at(&n->disk.log, m->index) != m->before)
        return 0;

    for (uint32_t i = 0; i < m->count && m->index + 1 + i <= index; i++) {
        uint64_t own_term = rt_term_at(&n->disk.log, m->index + 1 + i);
        if (own_term != 0 && own_term != rt_entries(&n->system->cluster, m)[i].term)
            return 1;
    }
    return 0;
}

/* Returns to the snapshot's configuration before the library looks for it in the log. */
static void roll_back_to_snapshot(node *n, const rt_message *m) {
    struct raft *r = &n->raft;
    if (r->configuration_index > r->log.offset ||
        !replaces_entry(n, m, r->configuration_uncommitted_index))
        return;

    raft_configuration_close(&r->configuration);
    r->configuration = configuration_of(n->system, n->snapshot.roles);
    r->configuration_uncommitted_index = 0;
}

/* ---- Elections ---- */

static int must_remain_follower(const node *n) {
    return (is_patched(n, CANDIDATE_WHILE_APPENDING) && disk_is_writing(n, APPEND)) ||
           (is_patched(n, CANDIDATE_WHILE_INSTALLING) && disk_is_writing(n, INSTALL_SNAPSHOT));
}

void patch_tick(node *n) {
    if (n->raft.state == RAFT_FOLLOWER && must_remain_follower(n))
        n->raft.election_timer_start = n->now;
}

/* ---- Messages ---- */

/* Returns whether the server would stumble over the first entries of an AppendRequest. */
static int starts_in_snapshot(const node *n, const rt_message *m) {
    return is_patched(n, REQUEST_STARTS_IN_SNAPSHOT) && m->kind == RT_APPEND_REQUEST &&
           m->term >= n->raft.current_term && is_compacted(n, m->index);
}

static rt_message after_snapshot(const node *n, rt_message m) {
    uint32_t skipped = (uint32_t)(n->raft.log.snapshot.last_index - m.index);
    m.before = rt_entries(&n->system->cluster, &m)[skipped - 1].term;
    m.index += skipped;
    m.first += skipped;
    m.count -= skipped;
    return m;
}

int patch_ignores(const node *n, const rt_message *m) {
    const struct raft *r = &n->raft;

    if (m->kind == RT_TIMEOUT_NOW)
        return must_remain_follower(n);
    if (starts_in_snapshot(n, m))
        return m->index + m->count < r->log.snapshot.last_index;

    if (m->kind == RT_VOTE_REQUEST && !m->pre && r->transfer && r->transfer->id == m->from + 1u) {
        int has_voted = m->term == r->current_term && r->voted_for != 0;
        return is_patched(n, SECOND_VOTE_FOR_TRANSFEREE) && has_voted &&
               r->voted_for != r->transfer->id;
    }
    return 0;
}

/* A leader only tries to commit its last stored entry. */
static void receive_without_committing(node *n, struct raft_message *m) {
    raft_index stored = n->raft.last_stored;
    n->raft.last_stored = n->raft.commit_index;
    n->receive(&n->io, m);
    n->raft.last_stored = stored;
}

/* The library installs a snapshot only if it has a later term than the server's own entry. */
static void receive_as_later_snapshot(node *n, struct raft_message *m) {
    m->install_snapshot.last_term = UINT64_MAX;
    n->receive(&n->io, m);
    if (n->raft.log.snapshot.last_term == UINT64_MAX)
        n->raft.log.snapshot.last_term = n->input.before;
}

/* A server that is no voter also never forgets its leader, because it starts no election. */
static void receive_as_voter(node *n, struct raft_message *m) {
    struct raft *r = &n->raft;
    if (r->state == RAFT_FOLLOWER && n->now - r->election_timer_start >= r->election_timeout)
        m->request_vote.disrupt_leader = true;

    struct raft_configuration own = r->configuration;
    struct raft_server voter = {r->id, r->address, RAFT_VOTER};
    r->configuration = (struct raft_configuration){&voter, 1};
    n->receive(&n->io, m);
    r->configuration = own;
}

void patch_receive(node *n, rt_message m) {
    if (starts_in_snapshot(n, &m))
        m = after_snapshot(n, m);

    if (is_patched(n, RESTART_COMMITS_MEMBERS) && m.kind == RT_APPEND_REQUEST)
        prepare_rollback(n);
    if (is_patched(n, ROLLBACK_TO_COMPACTED_MEMBERS) && m.kind == RT_APPEND_REQUEST)
        roll_back_to_snapshot(n, &m);

    int may_commit_old_term = m.kind == RT_APPEND_RESPONSE && leads(n) &&
                              rt_term_at(&n->disk.log, n->raft.last_stored) < n->raft.current_term;
    int has_later_entry =
        m.kind == RT_SNAPSHOT_REQUEST && rt_term_at(&n->disk.log, m.index) > m.before;
    int asks_non_voter =
        m.kind == RT_VOTE_REQUEST && role_of(roles_of(&n->raft.configuration), n->id) != RT_VOTER;

    /* The library cannot express a refusal of index 0, so it gets one that matches no request. */
    if (m.kind == RT_APPEND_RESPONSE && !m.yes && m.index == 0)
        m.index = UINT64_MAX;

    struct raft_message message = library_message(n, &m);
    if (is_patched(n, OLD_TERM_COMMITTED) && may_commit_old_term)
        receive_without_committing(n, &message);
    else if (is_patched(n, SNAPSHOT_IGNORED_FOR_LATER_TERM) && has_later_entry)
        receive_as_later_snapshot(n, &message);
    else if (is_patched(n, PROMOTED_SERVER_DOES_NOT_VOTE) && asks_non_voter)
        receive_as_voter(n, &message);
    else
        n->receive(&n->io, &message);
}

static int patch_acknowledgement(const node *n, rt_message *m) {
    const rt_message *request = &n->input;
    int is_after_write = n->held != RT_NONE;

    if (m->term != request->term && is_after_write)
        return !is_patched(n, ACKNOWLEDGEMENT_REACHES_NEXT_LEADER);

    /* This is a refusal that looks like a success. */
    if (m->term != request->term) {
        if (is_patched(n, REFUSAL_READS_AS_SUCCESS)) {
            m->yes = 0;
            m->hint = m->index;
            m->index = 0;
        }
        return 1;
    }

    uint64_t vouched = request->index + request->count;
    if (is_patched(n, SUCCESS_ECHOES_LAST_INDEX) && m->index > vouched)
        m->index = vouched;
    return 1;
}

int patch_send(const node *n, rt_message *m) {
    const struct raft *r = &n->raft;

    if (m->kind == RT_APPEND_RESPONSE && m->yes && n->input.kind == RT_APPEND_REQUEST)
        return patch_acknowledgement(n, m);

    /* A former leader already uses its own change, even if that is not stored. */
    if (m->kind == RT_VOTE_REQUEST && is_patched(n, CANDIDATE_ADVERTISES_UNWRITTEN_ENTRIES) &&
        r->configuration_uncommitted_index <= r->last_stored &&
        !disk_is_writing(n, INSTALL_SNAPSHOT)) {
        m->index = r->last_stored;
        m->before = rt_term_at(&n->disk.log, m->index);
    }

    if (m->kind == RT_VOTE_RESPONSE && is_patched(n, PRE_VOTE_REFUSAL_HIDES_TERM) &&
        m->term < r->current_term)
        m->term = r->current_term;
    return 1;
}
