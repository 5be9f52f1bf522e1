/* The calls of clients: writes, barriers, membership changes and leadership transfers. */
#include "c_raft.h"

/* Reports that a call will never take effect. */
static void refuse(node *n, const mf_step *step, const char *reason) {
    mf_words *out = &n->system->cluster.out;
    size_t outcome = mf_outcome(out, MF_FAILED, n->id, step->value);
    mf_text(out, reason);
    mf_end(out, outcome);
}

/* ---- Writes and barriers ---- */

/* A call that appends one entry. */
typedef struct entry_call {
    union {
        struct raft_apply apply;
        struct raft_barrier barrier;
    } request;
    node *node;
    uint64_t number;
} entry_call;

static entry_call *begin_entry_call(node *n, const mf_step *step) {
    entry_call *call = (entry_call *)calloc(1, sizeof *call);
    if (!call)
        abort();

    call->node = n;
    call->number = step->value;
    return call;
}

/* After an error, the entry may still be committed, so the call has no outcome. */
static void end_entry_call(entry_call *call, int error) {
    if (!error)
        mf_put(&call->node->system->cluster.done, call->number);
    free(call);
}

static void written(struct raft_apply *request, int error, void *result) {
    (void)result;
    end_entry_call((entry_call *)request, error);
}

static void barrier_passed(struct raft_barrier *request, int error) {
    end_entry_call((entry_call *)request, error);
}

static void call_write(node *n, const mf_step *step) {
    entry_call *call = begin_entry_call(n, step);
    struct raft_buffer command = {raft_malloc(sizeof step->value), sizeof step->value};
    memcpy(command.base, &step->value, sizeof step->value);

    int error = raft_apply(&n->raft, &call->request.apply, &command, 1, written);
    if (error) {
        refuse(n, step, raft_strerror(error));
        raft_free(command.base);
        free(call);
    }
}

static void call_barrier(node *n, const mf_step *step) {
    entry_call *call = begin_entry_call(n, step);

    int error = raft_barrier(&n->raft, &call->request.barrier, barrier_passed);
    if (error) {
        refuse(n, step, raft_strerror(error));
        free(call);
    }
}

/* ---- Membership changes ---- */

static void changed(struct raft_change *request, int error) {
    node *n = (node *)request->data;
    n->change.has_ended = 1;
    n->change.has_succeeded = !error;
}

/* Removes a server, or gives it a role. A server that is not a member first joins as a spare. */
static int begin_change(node *n, uint8_t server, const char *role) {
    struct raft_change *request = &n->change_request;
    raft_id id = server + 1u;
    request->data = n;

    if (strcmp(role, "none") == 0)
        return raft_remove(&n->raft, request, id, changed);
    if (role_of(roles_of(&n->raft.configuration), server) == RT_NO_ROLE)
        return raft_add(&n->raft, request, id, n->system->address[server], changed);

    if (strcmp(role, "voter") == 0)
        return raft_assign(&n->raft, request, id, RAFT_VOTER, changed);
    if (strcmp(role, "standby") == 0)
        return raft_assign(&n->raft, request, id, RAFT_STANDBY, changed);
    return raft_assign(&n->raft, request, id, RAFT_SPARE, changed);
}

static void call_change(node *n, const mf_step *step) {
    uint8_t server = (uint8_t)mf_argument(step, "server", MF_NODE);
    rt_roles roles = roles_of(&n->raft.configuration);

    /* A single voter leads without an election, which the spec does not allow. */
    int voters = __builtin_popcount(rt_servers(roles, RT_VOTER));
    if (voters == 2 && role_of(roles, server) == RT_VOTER) {
        refuse(n, step, "the adapter keeps two voters");
        return;
    }

    int error = begin_change(n, server, mf_text_argument(step, "role"));
    if (error == RAFT_CANTCHANGE)
        report_change_refused(n);
    if (error) {
        refuse(n, step, raft_strerror(error));
        return;
    }

    n->change.number = step->value;
    report_call(n, CHANGE_CALL);
}

/* ---- Leadership transfers ---- */

static void transferred(struct raft_transfer *request) {
    node *n = (node *)request->data;
    raft_id leader;
    const char *address;
    raft_leader(&n->raft, &leader, &address);

    n->transfer.has_ended = 1;
    n->transfer.has_succeeded = leader == request->id;
}

/* If the client names the leader itself, the library chooses the successor. */
static void call_transfer(node *n, const mf_step *step) {
    uint8_t server = (uint8_t)mf_argument(step, "server", MF_NODE);
    raft_id id = server == n->id ? 0 : server + 1u;
    n->transfer_request.data = n;

    int error = raft_transfer(&n->raft, &n->transfer_request, id, transferred);
    if (error) {
        refuse(n, step, raft_strerror(error));
        return;
    }

    n->transfer.number = step->value;
    report_call(n, TRANSFER_CALL);
}

/* Clients wait while a leader transfers its leadership, because it would refuse their calls. */
int node_accepts_call(const node *n, const char *operation) {
    if (strcmp(operation, "change") == 0 && patch_refuses_change(n))
        return 0;
    return leads(n) && !n->raft.transfer;
}

void node_call(node *n, const mf_step *step) {
    status before = node_status(n);

    if (mf_is_call(step, "write"))
        call_write(n, step);
    else if (mf_is_call(step, "barrier"))
        call_barrier(n, step);
    else if (mf_is_call(step, "change"))
        call_change(n, step);
    else
        call_transfer(n, step);

    node_finish(n, &before);
}
