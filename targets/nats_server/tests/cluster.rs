//! Tests of simulated clusters. They are skipped if Go is not installed.

use modelfuzz_adapter::Target;
use modelfuzz_testkit::{
    check_snapshots, failure, is_built, options, random_traces, recorded_schedule,
};
use nats_server_target::{IS_BUILT, NatsServer};

const GO: &str = "Go 1.26 or newer";

#[test]
fn the_system_is_deterministic() {
    if is_built(IS_BUILT, GO) {
        let options = options(&NatsServer, &["log=on"]);
        let run = || random_traces(&NatsServer, &options, 10);
        let traces = run();

        assert!(traces == run());
        for event in ["Confirm", "Lead", "Recover", "Crash"] {
            assert!(traces.iter().any(|trace| trace.contains(event)), "{event}");
        }
    }
}

#[test]
fn a_snapshot_equals_its_prefix() {
    if is_built(IS_BUILT, GO) {
        let options = options(&NatsServer, &[]);
        // With seed 121, a tail restarts a node whose memory has grown since an earlier restart.
        check_snapshots(&mut *NatsServer.system(&options).unwrap(), 119..123);
    }
}

/// FINDINGS.md describes the bug.
#[test]
fn servers_lose_data_that_they_did_not_sync() {
    if is_built(IS_BUILT, GO) {
        let schedule = recorded_schedule(&NatsServer, "lost_write.txt");
        let class = failure(
            &NatsServer,
            &schedule,
            &options(&NatsServer, &["sync=interval"]),
        )
        .expect("the schedule fails");
        assert!(class.starts_with("conformance: Store needs"), "{class}");

        assert_eq!(
            failure(
                &NatsServer,
                &schedule,
                &options(&NatsServer, &["sync=always"])
            ),
            None
        );
    }
}
