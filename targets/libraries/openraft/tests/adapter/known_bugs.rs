//! A known bug in the crate, and a panic that tokio would hide.

use modelfuzz_testkit::{failure, options, parse_schedule, recorded_schedule};
use openraft_target::simulation;

/// README.md describes the bug.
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
