/* The C interface: creates clusters and applies steps. */
#include <stdio.h>

#include "c_raft.h"

uint32_t mf_abi(void) {
    return MF_ABI;
}

const char *mf_schema(void) {
    return c_raft_schema;
}

static int starts_with(const char *text, const char *start) {
    return strncmp(text, start, strlen(start)) == 0;
}

/* Returns whether all options are valid. */
static int read_options(mf_system *s, const char *options) {
    for (const char *line = options; *line; line = strchr(line, '\n') + 1) {
        const char *value = strchr(line, '=') + 1;

        if (starts_with(line, "pre-vote=on\n"))
            s->has_pre_vote = 1;
        else if (starts_with(line, "snapshots=on\n"))
            s->has_snapshots = 1;
        else if (!starts_with(line, "patch-bug=") || !patch_enable(s, value, strcspn(value, "\n")))
            return 0;
    }
    return 1;
}

mf_system *mf_create(const mf_config *config) {
    mf_system *s = (mf_system *)calloc(1, sizeof *s);
    if (!s || !read_options(s, config->options)) {
        free(s);
        return NULL;
    }

    s->cluster.nodes = config->nodes;
    for (uint32_t i = 0; i < config->nodes; i++) {
        s->node[i].system = s;
        s->node[i].id = (uint8_t)i;
        snprintf(s->address[i], sizeof s->address[i], "%u", i + 1);
        disk_wipe(&s->node[i]);
    }
    return s;
}

static void crash(node *n, int kept) {
    node_stop(n);
    disk_crash(n, kept);
    rt_post(&n->system->cluster, n->id);
}

static int apply(mf_system *s, const mf_step *step) {
    node *n = &s->node[step->node];
    switch (step->kind) {
    case MF_START:
        return node_start(n, 0);
    case MF_RESTART:
        return node_start(n, 1);
    case MF_RECEIVE:
        node_receive(n, *(const uint64_t *)step->bytes);
        break;
    case MF_TIMEOUT:
        node_time_out(n);
        break;
    case MF_TICK:
        node_tick(n);
        break;
    case MF_CALL:
        node_call(n, step);
        break;
    case MF_SYNC:
        node_sync(n, step->value);
        break;
    case MF_CRASH:
        crash(n, step->value != 0);
        break;
    default:
        abort();
    }

    return 0;
}

int32_t mf_apply(mf_system *s, const mf_step *steps, size_t count) {
    for (size_t i = 0; i < count; i++)
        if (apply(s, &steps[i]) != 0)
            return -1;
    return 0;
}

const uint64_t *mf_take(mf_system *s, size_t *words) {
    return mf_hand_out(&s->cluster.out, &s->cluster.returned, words);
}

int mf_accepts_tick(mf_system *s, uint8_t node) {
    (void)s;
    (void)node;
    return 1;
}

int mf_accepts_call(mf_system *s, uint8_t node, const char *operation) {
    return node_accepts_call(&s->node[node], operation);
}

const uint64_t *mf_describe(mf_system *s, const void *bytes, uint32_t length, size_t *words) {
    (void)length;
    return rt_describe(&s->cluster, bytes, words);
}

uint64_t mf_digest(mf_system *s) {
    uint64_t hash = 14695981039346656037u;
    for (uint32_t i = 0; i < s->cluster.nodes; i++)
        hash = node_digest(&s->node[i], hash);

    return hash | 1; /* 0 means that there is no digest */
}

/* A server becomes unavailable after an internal error. */
const char *mf_check(mf_system *s) {
    for (uint32_t i = 0; i < s->cluster.nodes; i++)
        if (s->node[i].up && s->node[i].raft.state == RAFT_UNAVAILABLE)
            return "a server gave up: its state is RAFT_UNAVAILABLE";
    return NULL;
}

const char *mf_error(mf_system *s) {
    return s ? "raft_init, raft_bootstrap or raft_start failed"
             : "invalid option: expected pre-vote=on, snapshots=on or patch-bug=NAME";
}

void mf_reset(mf_system *s) {
    for (uint32_t i = 0; i < s->cluster.nodes; i++) {
        if (s->node[i].up)
            node_stop(&s->node[i]);
        disk_wipe(&s->node[i]);
    }
    s->has_changed = 0;
    rt_reset(&s->cluster);
}

void mf_destroy(mf_system *s) {
    mf_reset(s);
    for (uint32_t i = 0; i < s->cluster.nodes; i++) {
        rt_disk_free(&s->node[i].disk);
        free(s->node[i].machine.at);
    }

    rt_free(&s->cluster);
    free(s);
}
