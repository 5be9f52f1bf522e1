//! The known bugs in the crate, and a panic that tokio would hide.

use modelfuzz_testkit::{failure, options, parse_schedule, recorded_schedule};
use openraft_target::simulation;

#[test]
fn late_entries_of_an_old_leader_lose_a_write() {
    let schedule = recorded_schedule(&simulation(), "lost_write.txt");
    let signature = |changes: &[&str]| {
        failure(
            &simulation(),
            &schedule,
            &options(&simulation(), &[&["nodes=5"], changes].concat()),
        )
    };

    let forbidden = signature(&[]).expect("the spec forbids the step");
    assert!(
        forbidden.starts_with("conformance: SendLate needs") && forbidden.contains("LateEntries"),
        "{forbidden}"
    );

    let without_spec = signature(&["allow-bug=late_entries", "model=off", "oracles=durability"]);
    assert_eq!(
        without_spec.as_deref(),
        Some("durability: a new leader lacks an acknowledged write")
    );
}

/// Returns the failure of a schedule in `tests/findings`, or an empty string if it passes.
fn finding(name: &str, changes: &[&str]) -> String {
    let schedule = recorded_schedule(&simulation(), name);
    failure(&simulation(), &schedule, &options(&simulation(), changes)).unwrap_or_default()
}

#[test]
fn a_crash_after_an_early_purge_prevents_the_restart() {
    let name = "early_purge.txt";
    assert_eq!(
        finding(name, &[]),
        "conformance: Flushed needs purged <= snapshot"
    );

    let symptom = finding(name, &["model=off"]);
    assert!(symptom.contains("the crate refuses to start"), "{symptom}");

    assert_eq!(finding(name, &["allow-bug=early_purge"]), "");
}

#[test]
fn a_removed_leader_blocks_all_elections() {
    let name = "blocked_election.txt";
    assert_eq!(
        finding(name, &["nodes=2"]),
        "liveness: MembersCatchUp is not fulfilled"
    );
    assert_eq!(
        finding(name, &["nodes=2", "allow-bug=blocked_election"]),
        ""
    );
}

#[test]
fn a_replaced_replication_task_sends_entries_with_a_gap() {
    let name = "log_gap.txt";
    let forbidden = finding(name, &["allow-bug=early_purge"]);
    assert!(
        forbidden.starts_with("conformance: Send needs m.mentries"),
        "{forbidden}"
    );

    assert_eq!(finding(name, &["allow-bug=early_purge,log_gap"]), "");
}

#[test]
fn a_panic_of_a_task_is_found() {
    let round_trip = "deliver n1->n2 8\ndeliver n2->n1 8\n";
    let schedule = format!("timeout n1\n{0}{0}call n1 write\n{0}{0}", round_trip);
    let options = options(
        &simulation(),
        &["inject=apply_panics", "model=off", "oracles=none"],
    );

    let signature = failure(
        &simulation(),
        &parse_schedule(&simulation(), &schedule),
        &options,
    );
    let signature = signature.unwrap();
    assert!(
        signature.starts_with("crash: panic at apply.rs:"),
        "{signature}"
    );
    assert!(
        signature.ends_with("the state machine panics"),
        "{signature}"
    );
}

/// A leader's delayed read outlasts its term, a compaction and its next election.
#[test]
fn a_task_from_an_earlier_term_may_read_purged_entries() {
    let target = simulation();
    let options = options(&target, &["allow-bug=early_purge,log_gap"]);

    let schedule = parse_schedule(&target, include_str!("read_after_reelection.txt"));
    assert_eq!(failure(&target, &schedule, &options), None);
}
