/* Shows that C-Raft 0.15.0 loses an acknowledged write if a new leader changes the members before
 * it has committed an entry.
 *
 * In the control, the leader commits a write first. cluster.h says how to run this. */
#include "cluster.h"

int main(int argc, char **argv) {
    start_servers(4, 4);

    /* n1 removes n4. The entry reaches no other server. */
    struct raft_change removal_of_n4;
    REQUIRE(elect(N1));
    REQUIRE(raft_remove(server(N1), &removal_of_n4, 4, NULL) == 0);

    REQUIRE(elect(N2));
    receives_entries[N4] = true;

    struct client early = {0};
    if (has_argument(argc, argv, "control")) {
        receives_entries[N3] = true;
        write_value(N2, &early, "early");
        run_for(500);
        REQUIRE(early.is_confirmed);
        receives_entries[N3] = false;
    }

    /* n2 removes n1. With n4, it is a majority of {n2, n3, n4}. */
    struct raft_change removal_of_n1;
    struct client first = {0};
    REQUIRE(raft_remove(server(N2), &removal_of_n1, 1, NULL) == 0);
    write_value(N2, &first, "first");
    run_for(500);
    REQUIRE(first.is_confirmed);

    /* n1 and n3 are a majority of {n1, n2, n3}, and neither has the write. */
    struct client second = {0};
    if (elect(N1)) {
        receives_entries[N3] = true;
        write_value(N1, &second, "second");
        run_for(500);
    }

    bool is_lost = second.is_confirmed && strstr(applied[N1], "first") == NULL;
    return conclude(is_lost, "an acknowledged write is lost");
}
