//! The bug in FINDINGS.md.

use chitchat_target::simulation;
use modelfuzz_testkit::{failure, options, recorded_schedule};

#[test]
fn a_deleted_key_comes_back() {
    let target = simulation();
    let schedule = recorded_schedule(&target, "deleted_key.txt");

    assert_eq!(
        failure(&target, &schedule, &options(&target, &[])).as_deref(),
        Some("liveness: `all nodes see the same keys` does not become true")
    );
}
