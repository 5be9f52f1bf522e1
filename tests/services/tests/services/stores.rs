//! Unchanged embedded stores in a node's directory.

use modelfuzz::Simulation;
use modelfuzz::tokio::Tokio;
use services::Node;
use services::stores::{Commit, Counter, Open, fjall, redb, sqlite};

use crate::common::{assert_fails_with, assert_passes, assert_schedules_pass};

fn counter(open: Open, serve: fn(Counter) -> Node, commit: Commit) -> Simulation<Tokio<Node>> {
    services::simulation("counter", move |host| {
        Ok(serve(open(&host.directory(), commit)?))
    })
}

#[track_caller]
fn assert_loses_increments(open: Open, serve: fn(Counter) -> Node) {
    let simulation = counter(open, serve, Commit::Unsynced);
    modelfuzz::test(&simulation).expect_failure("linearizability");
}

/// Returns schedules with each variant of `tear`, and with a power failure in each of eight syncs.
fn power_failures() -> Vec<String> {
    let faults = (1..=8).flat_map(|number| {
        [
            format!("tear n1 {number}"),
            format!("crash-at n1 {number} lose\ncall n1 increment x8"),
            format!("crash-at n1 {number} tear\ncall n1 increment x8"),
        ]
    });

    faults
        .map(|fault| format!("call n1 increment x2\n{fault}\nrestart n1\ncall n1 increment"))
        .collect()
}

#[track_caller]
fn assert_is_durable(open: Open, serve: fn(Counter) -> Node) {
    let simulation = counter(open, serve, Commit::Synced);
    assert_schedules_pass(&simulation, &power_failures());
    assert_passes(&simulation, 100);
}

#[test]
fn a_missing_sync_in_sqlite_is_found() {
    assert_loses_increments(sqlite::open, Node::with_blocking_tasks);
}

#[test]
fn sqlite_with_syncs_passes() {
    assert_is_durable(sqlite::open, Node::with_blocking_tasks);
}

#[test]
fn a_missing_sync_on_a_thread_of_the_node_is_found() {
    assert_loses_increments(sqlite::open, Node::with_own_thread);
}

#[test]
fn a_thread_of_the_node_with_syncs_passes() {
    assert_is_durable(sqlite::open, Node::with_own_thread);
}

#[test]
fn a_missing_sync_in_redb_is_found() {
    assert_loses_increments(redb::open, Node::with_blocking_tasks);
}

#[test]
fn redb_with_syncs_passes() {
    assert_is_durable(redb::open, Node::with_blocking_tasks);
}

#[test]
fn a_missing_sync_in_fjall_is_found() {
    assert_loses_increments(fjall::open, Node::with_blocking_tasks);
}

#[test]
fn fjall_with_syncs_passes() {
    assert_is_durable(fjall::open, Node::with_blocking_tasks);
}

/// Opens the store in the first call, because no power failure interrupts the first `start`. See FINDINGS.md.
#[track_caller]
fn assert_creation_is_not_atomic(open: Open, error: &str) {
    let simulation = services::simulation("creation", move |host| {
        let (directory, mut counter) = (host.directory(), None);
        Ok(Node::with_blocking_tasks(Box::new(move || {
            counter.get_or_insert_with(|| open(&directory, Commit::Synced).unwrap())()
        })))
    });
    assert_fails_with(&simulation, 1000, "panic", error);
}

#[test]
fn an_interrupted_creation_of_redb_is_found() {
    assert_creation_is_not_atomic(redb::open, "magic number mismatch");
}

#[test]
fn an_interrupted_creation_of_fjall_is_found() {
    assert_creation_is_not_atomic(fjall::open, "AlreadyExists");
}
