/* Runs C-Raft 0.15.0 in the library's own test fixture, for the programs in this directory.
 *
 *     cc PROGRAM.c -lraft -o program
 *     ./program            reproduces a bug
 *     ./program control    runs the same steps with one difference, which avoids the bug
 *
 * The programs only drop and delay messages. The exit code is 1 if the bug occurred, 0 if it did
 * not, and 2 if the scenario went wrong. */
#pragma once

#include <raft.h>
#include <raft/fixture.h>
#include <stdlib.h>
#include <string.h>

#define REQUIRE(condition)                                                                         \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "%s:%d: this is false: %s\n", __FILE__, __LINE__, #condition);         \
            exit(2);                                                                               \
        }                                                                                          \
    } while (0)

/* The indices of the servers in the fixture. The id of a server is its index plus one. */
enum { N1, N2, N3, N4, MAX_SERVERS, NOBODY, ANYBODY };
enum { VALUE_BYTES = 16, MAX_APPLIED_BYTES = 64 };

static struct raft_fixture fixture;
static struct raft_fsm state_machines[MAX_SERVERS];
/* The values that each server has applied, each after a space. */
static char applied[MAX_SERVERS][MAX_APPLIED_BYTES];

/* The network */

/* The server whose vote requests arrive. */
static unsigned candidate = NOBODY;
/* Whether a server receives AppendEntries requests. */
static bool receives_entries[MAX_SERVERS];
/* The server that neither sends nor receives anything. */
static unsigned isolated = NOBODY;

/* If set, the first AppendEntries request for which this returns true is kept in `delayed`. */
static bool (*should_delay)(unsigned to, const struct raft_append_entries *request);
static struct raft_message delayed;
static bool has_delayed;

static int (*fixture_start)(struct raft_io *, unsigned, raft_io_tick_cb, raft_io_recv_cb);
static raft_io_recv_cb deliver;

static inline void drop(struct raft_message *message) {
    if (message->type == RAFT_IO_APPEND_ENTRIES && message->append_entries.n_entries > 0) {
        raft_free(message->append_entries.entries[0].batch);
        raft_free(message->append_entries.entries);
    }
}

/* Delivers, delays or drops a message that the fixture passes to a server. */
static inline void receive(struct raft_io *io, struct raft_message *message) {
    const struct raft *receiver = io->data;
    unsigned to = (unsigned)receiver->id - 1;
    unsigned from = (unsigned)message->server_id - 1;

    if (from == isolated || to == isolated) {
        drop(message);
        return;
    }
    if (message->type == RAFT_IO_REQUEST_VOTE && from != candidate && candidate != ANYBODY)
        return;

    if (message->type == RAFT_IO_APPEND_ENTRIES) {
        if (!receives_entries[to]) {
            drop(message);
            return;
        }
        if (should_delay != NULL && !has_delayed && should_delay(to, &message->append_entries)) {
            delayed = *message;
            has_delayed = true;
            return;
        }
    }

    deliver(io, message);
}

/* Starts the I/O of a server with `receive` between the fixture and the library. */
static inline int start_io(struct raft_io *io, unsigned interval, raft_io_tick_cb tick,
                           raft_io_recv_cb library_receive) {
    deliver = library_receive;
    return fixture_start(io, interval, tick, receive);
}

/* The state machine */

static inline int apply(struct raft_fsm *machine, const struct raft_buffer *value, void **result) {
    char *values = machine->data;
    size_t used = strlen(values);
    snprintf(values + used, MAX_APPLIED_BYTES - used, " %s", (const char *)value->base);
    *result = NULL;
    return 0;
}

static inline int take_snapshot(struct raft_fsm *machine, struct raft_buffer *buffers[],
                                unsigned *count) {
    struct raft_buffer *buffer = raft_malloc(sizeof *buffer);
    REQUIRE(buffer != NULL);
    *buffer = (struct raft_buffer){raft_malloc(MAX_APPLIED_BYTES), MAX_APPLIED_BYTES};
    REQUIRE(buffer->base != NULL);
    memcpy(buffer->base, machine->data, MAX_APPLIED_BYTES);

    *buffers = buffer;
    *count = 1;
    return 0;
}

static inline int restore_snapshot(struct raft_fsm *machine, struct raft_buffer *buffer) {
    memcpy(machine->data, buffer->base, MAX_APPLIED_BYTES);
    raft_free(buffer->base);
    return 0;
}

/* The servers and their clients */

struct client {
    struct raft_apply request;
    bool is_confirmed;
};

static inline struct raft *server(unsigned index) {
    return raft_fixture_get(&fixture, index);
}

static inline void run_for(unsigned milliseconds) {
    raft_fixture_step_until_elapsed(&fixture, milliseconds);
}

static inline void answer_client(struct raft_apply *request, int status, void *result) {
    (void)result;
    struct client *client = request->data;
    client->is_confirmed = status == 0;
}

static inline void write_value(unsigned leader, struct client *client, const char *text) {
    struct raft_buffer value = {raft_calloc(1, VALUE_BYTES), VALUE_BYTES};
    REQUIRE(value.base != NULL);
    snprintf(value.base, VALUE_BYTES, "%s", text);

    client->request.data = client;
    REQUIRE(raft_apply(server(leader), &client->request, &value, 1, answer_client) == 0);
    run_for(100);
}

/* Lets one server campaign for 20 seconds, and returns whether it wins. Afterwards, all
 * AppendEntries requests are lost. */
static inline bool elect(unsigned leader) {
    for (unsigned i = 0; i < raft_fixture_n(&fixture); i++) {
        receives_entries[i] = false;
        raft_fixture_set_randomized_election_timeout(&fixture, i, i == leader ? 1000 : 1900);
    }

    /* A server refuses to vote while it knows a leader, so all servers must time out first. */
    run_for(3000);
    candidate = leader;
    bool has_won = raft_fixture_step_until_state_is(&fixture, leader, RAFT_LEADER, 20000);
    candidate = NOBODY;

    if (has_won)
        printf("n%u leads term %llu\n", leader + 1, server(leader)->current_term);
    return has_won;
}

/* Delivers all messages, except those of the isolated server, and returns whether another server
 * leads after ten minutes. */
static inline bool majority_has_leader(void) {
    unsigned count = raft_fixture_n(&fixture);
    candidate = ANYBODY;
    for (unsigned i = 0; i < count; i++) {
        receives_entries[i] = true;
        raft_fixture_set_randomized_election_timeout(&fixture, i, 1000 + 300 * i);
    }

    run_for(10 * 60 * 1000);

    for (unsigned i = 0; i < count; i++) {
        if (i != isolated && raft_state(server(i)) == RAFT_LEADER)
            return true;
    }
    return false;
}

/* Starts `count` servers. The first `voters` form a cluster, and the others have an empty log. */
static inline void start_servers(unsigned count, unsigned voters) {
    REQUIRE(raft_fixture_initialize(&fixture) == 0);
    for (unsigned i = 0; i < count; i++) {
        state_machines[i] = (struct raft_fsm){.version = 1,
                                              .data = applied[i],
                                              .apply = apply,
                                              .snapshot = take_snapshot,
                                              .restore = restore_snapshot};
        REQUIRE(raft_fixture_grow(&fixture, &state_machines[i]) == 0);
        fixture_start = server(i)->io->start;
        server(i)->io->start = start_io;
    }

    struct raft_configuration members;
    raft_configuration_init(&members);
    for (unsigned i = 0; i < voters; i++)
        REQUIRE(raft_configuration_add(&members, i + 1, server(i)->address, RAFT_VOTER) == 0);
    for (unsigned i = 0; i < voters; i++)
        REQUIRE(raft_bootstrap(server(i), &members) == 0);
    raft_configuration_close(&members);

    REQUIRE(raft_fixture_start(&fixture) == 0);
}

static inline bool has_argument(int argc, char **argv, const char *word) {
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], word) == 0)
            return true;
    }
    return false;
}

/* Prints what the servers have applied and whether the bug occurred, and returns the exit code. */
static inline int conclude(bool occurred, const char *bug) {
    for (unsigned i = 0; i < raft_fixture_n(&fixture); i++)
        printf("n%u applied:%s\n", i + 1, applied[i]);

    if (occurred)
        printf("BUG: %s\n", bug);
    else
        puts("the bug did not occur");
    return occurred ? 1 : 0;
}
