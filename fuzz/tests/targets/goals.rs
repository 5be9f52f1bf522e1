//! `--follow` and `--goal` on the command line, and the goals in a coverage report.

use crate::runner::{Directory, SUCCESS, UNKNOWN, USAGE};

/// Returns a directory with a TLC counterexample that takes n2 to a role.
fn with_trace(role: &str) -> Directory {
    let state =
        |role| format!(r#"state = (n1 :> "Follower" @@ n2 :> "{role}" @@ n3 :> "Follower")"#);
    let (first, second) = (state("Follower"), state(role));

    let directory = Directory::new();
    directory.write(
        "trace.out",
        format!("State 1: <Init>\n{first}\n\nState 2: <Step>\n{second}\n"),
    );
    directory
}

#[test]
fn a_followed_trace_becomes_an_ordinary_schedule() {
    let directory = with_trace("Leader");
    let output = directory.micro_raft("--follow=trace.out -seed=1", SUCCESS);
    output.reports("reached: the end of trace.out");

    let schedule = directory.schedule(".", "reached-");
    let output = directory.micro_raft(&format!("replay {schedule}"), SUCCESS);
    output.prints("BecomeLeader(i = n2");
}

#[test]
fn a_trace_that_the_code_does_not_follow_is_unknown() {
    let output = with_trace("King").micro_raft("--follow=trace.out -seed=1 -runs=2000", UNKNOWN);
    output.reports("the code did not follow trace.out to state 2");
}

#[test]
fn a_missing_trace_or_goal_is_an_error() {
    let directory = Directory::new();
    let output = directory.micro_raft("--follow=none.out", USAGE);
    output.reports("cannot read none.out");
    directory
        .micro_raft("--goal=None", USAGE)
        .reports("`None` is not known");
}

#[test]
#[ignore = "daily"]
fn an_action_that_has_happened_is_exercised() {
    let output = Directory::new().micro_raft("coverage --derive-goals --runs=3", SUCCESS);
    output.prints("| Apply | it is enabled | exercised |");
}
