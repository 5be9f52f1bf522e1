/* Shows that a C-Raft 0.15.0 server that has missed its promotion keeps a majority from electing a
 * leader.
 *
 * In the control, the server receives its promotion. cluster.h says how to run this. */
#include "cluster.h"

int main(int argc, char **argv) {
    start_servers(3, 2);

    /* n3 joins as a standby, and catches up. */
    struct raft_change addition, standby;
    REQUIRE(elect(N1));
    receives_entries[N2] = true;
    receives_entries[N3] = true;
    REQUIRE(raft_add(server(N1), &addition, 3, "3", NULL) == 0);
    run_for(500);
    REQUIRE(raft_assign(server(N1), &standby, 3, RAFT_STANDBY, NULL) == 0);
    run_for(500);

    /* n1 and n2 commit the promotion of n3. */
    struct raft_change promotion;
    receives_entries[N3] = has_argument(argc, argv, "control");
    REQUIRE(raft_assign(server(N1), &promotion, 3, RAFT_VOTER, NULL) == 0);
    run_for(500);
    REQUIRE(raft_last_applied(server(N2)) == 4);

    /* n2 and n3 are a majority of the voters. */
    isolated = N1;
    return conclude(!majority_has_leader(), "a majority has no leader after ten minutes");
}
