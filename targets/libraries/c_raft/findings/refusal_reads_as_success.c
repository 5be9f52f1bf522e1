/* Shows that a C-Raft 0.15.0 leader counts a refusal as a success and loses an acknowledged write.
 *
 *     cc refusal_reads_as_success.c -lraft -o refusal
 *     ./refusal            delays a request that starts at entry 1
 *     ./refusal control    delays a request that starts at a later entry
 *
 * The servers run in the library's own test fixture. This program only drops messages and delays
 * one request. The exit code is 1 if an acknowledged write is lost, 0 if none is, and 2 if the
 * scenario went wrong. */
#include <raft.h>
#include <raft/fixture.h>
#include <stdlib.h>
#include <string.h>

#define REQUIRE(condition)                                                                         \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "line %d: this is false: %s\n", __LINE__, #condition);                 \
            exit(2);                                                                               \
        }                                                                                          \
    } while (0)

/* The indices of the servers in the fixture. The id of a server is its index plus one. */
enum { N1, N2, N3, SERVERS };
enum { VALUE_BYTES = 16, MAX_APPLIED_BYTES = 64 };

static struct raft_fixture fixture;
static struct raft_fsm state_machines[SERVERS];
/* The values that each server has applied, each after a space. */
static char applied[SERVERS][MAX_APPLIED_BYTES];
static bool is_control;

/* The network */

/* The only server whose vote requests arrive. */
static unsigned candidate;
/* Whether a server receives AppendEntries requests. */
static bool receives_entries[SERVERS];
static struct raft_message delayed;
static bool has_delayed;

static int (*fixture_start)(struct raft_io *, unsigned, raft_io_tick_cb, raft_io_recv_cb);
static raft_io_recv_cb deliver;

static void drop_entries(struct raft_append_entries *request) {
    if (request->n_entries > 0) {
        raft_free(request->entries[0].batch);
        raft_free(request->entries);
    }
}

static bool should_delay(unsigned to, const struct raft_append_entries *request) {
    if (to != N3 || has_delayed)
        return false;
    return is_control ? request->prev_log_index > 0 : request->prev_log_index == 0;
}

/* Delivers, delays or drops a message that the fixture passes to a server. */
static void receive(struct raft_io *io, struct raft_message *message) {
    const struct raft *receiver = io->data;
    unsigned to = (unsigned)receiver->id - 1;
    unsigned from = (unsigned)message->server_id - 1;

    if (message->type == RAFT_IO_REQUEST_VOTE && from != candidate)
        return;

    if (message->type == RAFT_IO_APPEND_ENTRIES) {
        if (!receives_entries[to]) {
            drop_entries(&message->append_entries);
            return;
        }
        if (should_delay(to, &message->append_entries)) {
            delayed = *message;
            has_delayed = true;
            return;
        }
    }

    deliver(io, message);
}

/* Starts the I/O of a server with `receive` between the fixture and the library. */
static int start_io(struct raft_io *io, unsigned interval, raft_io_tick_cb tick,
                    raft_io_recv_cb library_receive) {
    deliver = library_receive;
    return fixture_start(io, interval, tick, receive);
}

/* The servers and their clients */

struct client {
    struct raft_apply request;
    bool is_confirmed;
};

static struct raft *server(unsigned index) {
    return raft_fixture_get(&fixture, index);
}

static void run_for(unsigned milliseconds) {
    raft_fixture_step_until_elapsed(&fixture, milliseconds);
}

static int apply(struct raft_fsm *machine, const struct raft_buffer *value, void **result) {
    char *values = machine->data;
    size_t used = strlen(values);
    snprintf(values + used, MAX_APPLIED_BYTES - used, " %s", (const char *)value->base);
    *result = NULL;
    return 0;
}

static void answer_client(struct raft_apply *request, int status, void *result) {
    (void)result;
    struct client *client = request->data;
    client->is_confirmed = status == 0;
}

static void write_value(unsigned leader, struct client *client, const char *text) {
    struct raft_buffer value = {raft_calloc(1, VALUE_BYTES), VALUE_BYTES};
    REQUIRE(value.base != NULL);
    snprintf(value.base, VALUE_BYTES, "%s", text);

    client->request.data = client;
    REQUIRE(raft_apply(server(leader), &client->request, &value, 1, answer_client) == 0);
    run_for(100);
}

/* Elects a leader. Afterwards, all AppendEntries requests are lost. */
static void elect(unsigned leader) {
    for (unsigned i = 0; i < SERVERS; i++) {
        receives_entries[i] = false;
        raft_fixture_set_randomized_election_timeout(&fixture, i, i == leader ? 1000 : 1900);
    }

    /* A server refuses to vote while it knows a leader, so all servers must time out first. */
    run_for(3000);
    candidate = leader;
    REQUIRE(raft_fixture_step_until_state_is(&fixture, leader, RAFT_LEADER, 20000));
    candidate = SERVERS;
    printf("n%u leads term %llu\n", leader + 1, server(leader)->current_term);
}

/* Starts n1 and n2 as a cluster, and n3 with an empty log. */
static void start_servers(void) {
    REQUIRE(raft_fixture_initialize(&fixture) == 0);
    for (unsigned i = 0; i < SERVERS; i++) {
        state_machines[i] = (struct raft_fsm){.version = 1, .data = applied[i], .apply = apply};
        REQUIRE(raft_fixture_grow(&fixture, &state_machines[i]) == 0);
        fixture_start = server(i)->io->start;
        server(i)->io->start = start_io;
    }

    struct raft_configuration members;
    raft_configuration_init(&members);
    REQUIRE(raft_configuration_add(&members, 1, "1", RAFT_VOTER) == 0);
    REQUIRE(raft_configuration_add(&members, 2, "2", RAFT_VOTER) == 0);
    REQUIRE(raft_bootstrap(server(N1), &members) == 0);
    REQUIRE(raft_bootstrap(server(N2), &members) == 0);
    raft_configuration_close(&members);

    candidate = SERVERS;
    REQUIRE(raft_fixture_start(&fixture) == 0);
}

int main(int argc, char **argv) {
    is_control = argc > 1 && strcmp(argv[1], "control") == 0;
    start_servers();

    /* n1 adds n3 and sends it the whole log. One request is delayed, so n1 repeats the request. */
    elect(N1);
    receives_entries[N2] = true;
    receives_entries[N3] = true;
    struct raft_change addition, promotion;
    REQUIRE(raft_add(server(N1), &addition, 3, "3", NULL) == 0);
    run_for(500);
    REQUIRE(raft_assign(server(N1), &promotion, 3, RAFT_VOTER, NULL) == 0);
    run_for(1000);
    REQUIRE(has_delayed && raft_last_index(server(N3)) == 3);

    /* n3 and then n1 append an entry 4 that no other server receives. */
    struct client first = {0}, second = {0}, third = {0};
    elect(N3);
    write_value(N3, &first, "first");
    elect(N1);
    write_value(N1, &second, "second");
    REQUIRE(!first.is_confirmed && !second.is_confirmed);

    /* n3 knows the new term from the vote request of n1, so n3 refuses the delayed request. */
    REQUIRE(server(N3)->current_term == server(N1)->current_term);
    printf("n3 refuses a request of term %llu with prev_log_index %llu\n",
           delayed.append_entries.term, delayed.append_entries.prev_log_index);
    deliver(server(N3)->io, &delayed);
    run_for(100);
    printf("n1 %s the write \"second\"\n", second.is_confirmed ? "confirms" : "does not confirm");

    /* n3 and n2 commit the entry 4 of n3, together with an entry of the current term. */
    elect(N3);
    write_value(N3, &third, "third");
    receives_entries[N2] = true;
    run_for(1000);
    REQUIRE(third.is_confirmed);

    for (unsigned i = 0; i < SERVERS; i++)
        printf("n%u applied:%s\n", i + 1, applied[i]);
    bool is_lost = second.is_confirmed && strstr(applied[N3], "second") == NULL;
    puts(is_lost ? "BUG: an acknowledged write is lost" : "no acknowledged write is lost");

    raft_fixture_close(&fixture);
    return is_lost ? 1 : 0;
}
