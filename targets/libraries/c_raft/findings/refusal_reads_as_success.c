/* Shows that a C-Raft 0.15.0 leader counts a refusal as a success and loses an acknowledged write.
 *
 * A request that starts at entry 1 is delayed. The control delays one that starts at a later entry.
 * cluster.h says how to run this. */
#include "cluster.h"

static bool is_control;

static bool is_request_to_delay(unsigned to, const struct raft_append_entries *request) {
    if (to != N3)
        return false;
    return is_control ? request->prev_log_index > 0 : request->prev_log_index == 0;
}

int main(int argc, char **argv) {
    is_control = has_argument(argc, argv, "control");
    should_delay = is_request_to_delay;
    start_servers(3, 2);

    /* n1 adds n3 and sends it the whole log. One request is delayed, so n1 repeats the request. */
    REQUIRE(elect(N1));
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
    REQUIRE(elect(N3));
    write_value(N3, &first, "first");
    REQUIRE(elect(N1));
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
    REQUIRE(elect(N3));
    write_value(N3, &third, "third");
    receives_entries[N2] = true;
    run_for(1000);
    REQUIRE(third.is_confirmed);

    bool is_lost = second.is_confirmed && strstr(applied[N3], "second") == NULL;
    return conclude(is_lost, "an acknowledged write is lost");
}
