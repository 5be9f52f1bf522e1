/* The steps of a server. */
#include "c_raft.h"

/* A server takes a snapshot after this many entries, and keeps this many of those that it covers.
 */
enum { SNAPSHOT_EVERY = 2, TRAILING_ENTRIES = 1, NO_SNAPSHOTS = 1 << 30 };

/* A leader sends a snapshot again after this many milliseconds. The default is 30 seconds. */
enum { SNAPSHOT_TIMEOUT = 2000 };

status node_status(node *n) {
    raft_index last = raft_last_index(&n->raft);
    int role = RT_FOLLOWER;
    if (n->raft.state == RAFT_LEADER)
        role = RT_LEADER;
    else if (n->raft.state == RAFT_CANDIDATE)
        role = RT_CANDIDATE;

    rt_status common = {
        .term = n->raft.current_term,
        .commit = n->raft.commit_index,
        .last = last,
        .last_term = rt_term_at(&n->disk.log, last),
        .vote = (int)n->raft.voted_for - 1,
        .role = role,
    };
    return (status){common, roles_of(&n->raft.configuration)};
}

/* Ends a step: reports the remaining events, the writes and the messages. */
void node_finish(node *n, const status *before) {
    rt_cluster *c = &n->system->cluster;
    disk_finish_reads(n);
    machine_catch_up(n, n->raft.last_applied);
    report_rest(n, before);

    for (; n->has_begun > 0; n->has_begun--)
        mf_wrote(&c->out, n->id);
    rt_post(c, n->id);
    network_finish_sends(n, 0);
}

/* ---- Starting and stopping ---- */

static int io_init(struct raft_io *io, raft_id id, const char *address) {
    (void)io;
    (void)id;
    (void)address;
    return 0;
}

static int io_start(struct raft_io *io, unsigned interval, raft_io_tick_cb tick,
                    raft_io_recv_cb receive) {
    node *n = of_io(io);
    (void)interval;
    n->tick = tick;
    n->receive = receive;
    return 0;
}

/* The library requires that all its callbacks are called before it frees its memory. */
static void io_close(struct raft_io *io, raft_io_close_cb closed) {
    disk_close(of_io(io));
    if (closed)
        closed(io);
}

static raft_time io_time(struct raft_io *io) {
    return of_io(io)->now;
}

/* The election timeout differs between servers, so that ticks alone can elect a leader. */
static int io_random(struct raft_io *io, int least, int most) {
    return least + (most - least) * of_io(io)->id / RT_MAX_NODES;
}

/* A disabled tracer. The library's own tracer may write to standard error. */
static void emit(struct raft_tracer *tracer, const char *file, int line, const char *message) {
    (void)tracer;
    (void)file;
    (void)line;
    (void)message;
}

static struct raft_tracer silent = {NULL, false, emit};

static int bootstrap(node *n) {
    struct raft_configuration all = configuration_of(n->system, initial_roles(n->system));
    int failed = raft_bootstrap(&n->raft, &all);
    raft_configuration_close(&all);
    return failed;
}

static int create(node *n) {
    const mf_system *s = n->system;
    n->now = 0;
    n->held = RT_NONE;
    n->change = n->transfer = (long_call){0};

    n->io = (struct raft_io){.version = 1,
                             .impl = n,
                             .init = io_init,
                             .start = io_start,
                             .close = io_close,
                             .time = io_time,
                             .random = io_random};
    disk_init(n);
    network_init(n);
    machine_init(n);

    memset(&n->raft, 0, sizeof n->raft);
    int failed = raft_init(&n->raft, &n->io, &n->fsm, n->id + 1u, s->address[n->id]);
    if (failed)
        return failed;

    n->up = 1;
    n->raft.tracer = &silent;
    raft_set_pre_vote(&n->raft, s->has_pre_vote);
    raft_set_snapshot_threshold(&n->raft, s->has_snapshots ? SNAPSHOT_EVERY : NO_SNAPSHOTS);
    raft_set_snapshot_trailing(&n->raft, TRAILING_ENTRIES);
    raft_set_install_snapshot_timeout(&n->raft, SNAPSHOT_TIMEOUT);
    return 0;
}

int node_start(node *n, int again) {
    int failed = create(n);
    if (!failed && !again)
        failed = bootstrap(n);
    if (!failed)
        failed = raft_start(&n->raft);
    if (failed)
        return failed;
    patch_start(n);

    status now = node_status(n);
    if (again) {
        rt_restarted(&n->system->cluster, n->id, &now.common, &n->disk.log);
        report_roles(n);
    } else {
        rt_started(&n->system->cluster, n->id, &n->disk.log);
    }
    node_finish(n, &now);
    return 0;
}

void node_stop(node *n) {
    /* A server that has given up may have corrupted its log, which is then unsafe to free. */
    if (n->raft.state == RAFT_UNAVAILABLE)
        disk_close(n);
    else
        raft_close(&n->raft, NULL);
    n->up = 0;
}

/* ---- Messages and writes ---- */

/* A follower answers after its write is durable. An empty answer is already in the network, and
 * delivering it makes modelfuzz sync the disk. */
static void hold_reply(node *n, uint64_t request) {
    rt_message held = {.kind = RT_APPEND_RESPONSE,
                       .from = n->id,
                       .to = n->input.from,
                       .empty = 1,
                       .term = n->raft.current_term};

    pending_write *write = &n->writes[n->writing - 1];
    write->cause = (int64_t)request;
    write->held = rt_send(&n->system->cluster, held);
}

void node_receive(node *n, uint64_t number) {
    /* The message is copied, because sending a reply can move the store. */
    n->input = n->system->cluster.store.at[number];
    if (n->input.empty || patch_ignores(n, &n->input))
        return;

    status before = node_status(n);
    patch_receive(n, n->input);

    int is_from_leader = n->input.kind == RT_APPEND_REQUEST || n->input.kind == RT_SNAPSHOT_REQUEST;
    if (is_from_leader && n->has_begun && n->writes[n->writing - 1].kind != TAKE_SNAPSHOT)
        hold_reply(n, number);

    report_received(n, &before);
    node_finish(n, &before);
}

/* Returns the reply that the server has sent after a write, or NULL. */
static const rt_message *reply_after_write(const node *n) {
    const rt_cluster *c = &n->system->cluster;
    if (!c->store.at[n->held].empty)
        return &c->store.at[n->held];

    /* A reply to another server cannot take the place of the empty one. */
    for (size_t i = 0; i < c->sent.length; i++)
        if (c->store.at[c->sent.at[i]].kind == RT_APPEND_RESPONSE)
            return &c->store.at[c->sent.at[i]];
    return NULL;
}

/* Tells the library that its oldest write is durable. A follower answers now, and a leader may
 * commit entries. */
static void complete_write(node *n) {
    enum write_kind kind = n->writes[0].kind;
    int64_t cause = n->writes[0].cause;
    n->held = n->writes[0].held;
    if (cause != RT_NONE)
        n->input = n->system->cluster.store.at[cause];

    status before = node_status(n);
    report_write_done(n, &before);
    disk_complete_oldest(n);
    if (kind == INSTALL_SNAPSHOT)
        patch_installed(n);

    report_roles(n);
    if (cause != RT_NONE)
        report_acknowledgement(n, reply_after_write(n));

    n->held = RT_NONE;
    node_finish(n, &before);
}

/* Completes all but the last `left` writes. */
void node_sync(node *n, uint64_t left) {
    for (uint64_t count = n->writing - left; count > 0; count--)
        complete_write(n);
}

/* ---- Time ---- */

/* Advances the clock and calls the library's tick function. */
static void pass(node *n, raft_time milliseconds) {
    status before = node_status(n);
    n->now += milliseconds;
    patch_tick(n);
    n->tick(&n->io);

    report_timeout(n);
    node_finish(n, &before);
}

void node_tick(node *n) {
    pass(n, n->raft.heartbeat_timeout);
}

/* A timeout of a leader is a heartbeat. Other servers start an election. */
void node_time_out(node *n) {
    if (n->raft.state == RAFT_LEADER) {
        node_tick(n);
        return;
    }

    raft_time waited = n->now - n->raft.election_timer_start;
    unsigned least = n->raft.state == RAFT_CANDIDATE
                         ? n->raft.candidate_state.randomized_election_timeout
                         : n->raft.follower_state.randomized_election_timeout;
    pass(n, waited < least ? least - waited : 0);
}

/* ---- Digest ---- */

static uint64_t mix(uint64_t hash, uint64_t word) {
    return (hash ^ word) * 1099511628211u;
}

uint64_t node_digest(const node *n, uint64_t hash) {
    hash = rt_disk_digest(&n->disk, mix(hash, (uint64_t)n->up));
    hash = mix(mix(mix(hash, n->snapshot.last), n->snapshot.roles), n->safe_snapshot.last);
    if (!n->up)
        return hash;

    hash = mix(mix(mix(hash, n->raft.state), n->raft.commit_index), n->raft.last_applied);
    hash = mix(mix(mix(hash, n->raft.last_stored), n->writing), roles_of(&n->raft.configuration));
    hash = mix(hash, n->now - n->raft.election_timer_start);
    for (unsigned i = 0; leads(n) && i < n->raft.configuration.n; i++) {
        const struct raft_progress *p = &n->raft.leader_state.progress[i];
        hash = mix(mix(mix(mix(hash, p->state), p->next_index), p->match_index), p->recent_recv);
        hash = mix(hash, n->now - p->last_send);
    }
    return hash;
}
