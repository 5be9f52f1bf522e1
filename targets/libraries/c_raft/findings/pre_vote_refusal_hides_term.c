/* Shows that two C-Raft 0.15.0 servers refuse each other's pre-votes for ever.
 *
 * The control switches pre-votes off for the last election. cluster.h says how to run this. */
#include "cluster.h"

static void set_pre_vote(bool is_enabled) {
    for (unsigned i = N1; i <= N3; i++)
        raft_set_pre_vote(server(i), is_enabled);
}

int main(int argc, char **argv) {
    start_servers(3, 3);
    set_pre_vote(true);

    /* n1 appends an entry that reaches no other server. */
    struct client client = {0};
    REQUIRE(elect(N1));
    write_value(N1, &client, "first");

    /* The others hold two elections without n1, and append nothing. */
    isolated = N1;
    REQUIRE(elect(N2));
    REQUIRE(elect(N3));
    REQUIRE(server(N2)->current_term == server(N1)->current_term + 2);
    REQUIRE(raft_last_index(server(N2)) < raft_last_index(server(N1)));

    /* n2 refuses n1 for its term, and n1 refuses n2 for its log. */
    isolated = N3;
    set_pre_vote(!has_argument(argc, argv, "control"));
    return conclude(!majority_has_leader(), "a majority has no leader after ten minutes");
}
