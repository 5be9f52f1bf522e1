/* The state machine of a server. It remembers every entry, so the spec can check its snapshots. */
#include "c_raft.h"

static void apply_entry(node *n, rt_entry entry) {
    rt_log_append(&n->machine, entry);

    /* Entry 1 counts as applied from the start. */
    if (n->machine.last > 1)
        rt_apply(&n->system->cluster, n->machine.last, entry);
}

/* Adds the barriers and membership changes up to an index. The library applies those itself. */
void machine_catch_up(node *n, uint64_t index) {
    while (n->machine.last < index && n->machine.last < n->disk.log.last) {
        rt_entry entry = n->disk.log.at[n->machine.last];

        /* If the library has skipped a command, the spec will miss its value. */
        if (!(entry.value & RT_ROLES))
            entry.value = 0;
        apply_entry(n, entry);
    }
}

static int apply(struct raft_fsm *fsm, const struct raft_buffer *command, void **result) {
    node *n = (node *)fsm->data;
    machine_catch_up(n, n->raft.last_applied);

    rt_entry entry = {rt_term_at(&n->disk.log, n->raft.last_applied + 1), 0};
    memcpy(&entry.value, command->base, sizeof entry.value);
    apply_entry(n, entry);

    *result = NULL;
    return 0;
}

static int take_snapshot(struct raft_fsm *fsm, struct raft_buffer **buffers, unsigned *count) {
    node *n = (node *)fsm->data;
    if (patch_delays_snapshot(n))
        return RAFT_BUSY;

    machine_catch_up(n, n->raft.last_applied);
    *buffers = (struct raft_buffer *)raft_malloc(sizeof **buffers);
    **buffers = buffer_of(n->machine.at, n->machine.last);
    *count = 1;
    return 0;
}

static int restore(struct raft_fsm *fsm, struct raft_buffer *buffer) {
    node *n = (node *)fsm->data;
    n->machine.last = 0;
    for (size_t i = 0; i < buffer->len / sizeof(rt_entry); i++)
        rt_log_append(&n->machine, ((const rt_entry *)buffer->base)[i]);

    raft_free(buffer->base);
    return 0;
}

void machine_init(node *n) {
    n->machine.last = 0;
    n->fsm = (struct raft_fsm){
        .version = 1, .data = n, .apply = apply, .snapshot = take_snapshot, .restore = restore};
}
