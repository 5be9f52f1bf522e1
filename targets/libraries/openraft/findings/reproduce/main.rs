//! Reproduces bugs in openraft 0.9.25. Each module has a test of one bug, and a control.
//!
//! Copy this directory to `tests/` of a new package with these dependencies, and run `cargo test`:
//!
//! ```toml
//! openraft = { version = "=0.9.25", features = ["generic-snapshot-data", "storage-v2"] }
//! tokio = { version = "1", features = ["macros", "rt", "test-util", "time"] }
//! ```
//!
//! Remove `should_panic` to get a regression test.

mod cluster;
mod store;

mod blocked_election;
mod early_purge;
mod log_gap;
mod lost_write;
mod removed_leader;

type Value = &'static str;

openraft::declare_raft_types!(Types: D = Value, R = (), Node = (), SnapshotData = Vec<Value>);

async fn sleep(millis: u64) {
    tokio::time::sleep(std::time::Duration::from_millis(millis)).await;
}
