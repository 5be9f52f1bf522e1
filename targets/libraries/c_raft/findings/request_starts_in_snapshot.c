/* Shows that one delayed heartbeat shuts down a C-Raft 0.15.0 follower that has compacted its log.
 * With the argument `older_snapshot`, the leader has a snapshot too, and replication stalls
 * instead.
 *
 * In the control, the heartbeat is lost. cluster.h says how to run this. */
#include "cluster.h"

enum { WRITES = 5, LAST_INDEX = WRITES + 1, NEVER = 1000 };

static bool is_last_heartbeat(unsigned to, const struct raft_append_entries *request) {
    return to == N2 && request->prev_log_index == LAST_INDEX;
}

int main(int argc, char **argv) {
    should_delay = is_last_heartbeat;
    start_servers(2, 2);
    raft_set_snapshot_trailing(server(N1), 1);
    raft_set_snapshot_trailing(server(N2), 1);
    raft_set_snapshot_threshold(server(N2), LAST_INDEX);

    /* n2 takes a snapshot after the last write, and n1 may take one after the first. */
    struct client clients[WRITES] = {0};
    REQUIRE(elect(N1));
    receives_entries[N2] = true;
    for (unsigned i = 0; i < WRITES; i++) {
        bool takes_snapshot = i == 0 && has_argument(argc, argv, "older_snapshot");
        raft_set_snapshot_threshold(server(N1), takes_snapshot ? 2 : NEVER);
        write_value(N1, &clients[i], "write");
        run_for(500);
    }
    REQUIRE(has_delayed && server(N2)->log.snapshot.last_index == LAST_INDEX);

    /* n2 refuses the heartbeat for its term, so n1 moves its next index back by one. */
    REQUIRE(elect(N1));
    if (!has_argument(argc, argv, "control"))
        deliver(server(N2)->io, &delayed);
    run_for(100);

    /* From now on, no request is lost. */
    struct client last = {0};
    receives_entries[N2] = true;
    write_value(N1, &last, "last");
    run_for(60 * 1000);

    if (raft_state(server(N2)) == RAFT_UNAVAILABLE)
        return conclude(true, "the follower has shut down");

    REQUIRE(raft_state(server(N1)) == RAFT_LEADER);
    return conclude(!last.is_confirmed, "the leader cannot commit a write for a minute");
}
