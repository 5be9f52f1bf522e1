//! The bugs in FINDINGS.md.

use modelfuzz_testkit::{failure, options, recorded_schedule};
use smoltcp_target::simulation;

#[test]
fn the_two_stalls_have_different_signatures() {
    let target = simulation();

    for (file, conjunct) in [
        (
            "lost_fin.txt",
            r#"state[i] \notin {"FinWait1", "Closing", "LastAck"}"#,
        ),
        ("closed_window.txt", "read[Peer(i)] = written[i]"),
    ] {
        let schedule = recorded_schedule(&target, file);
        assert_eq!(
            failure(&target, &schedule, &options(&target, &[])),
            Some(format!("liveness: AfterHealing needs {conjunct}"))
        );
    }
}

#[test]
fn the_spec_rejects_a_fin_that_follows_missing_data() {
    let target = simulation();
    let schedule = recorded_schedule(&target, "fin_beyond_window.txt");

    assert_eq!(
        failure(&target, &schedule, &options(&target, &[])).as_deref(),
        Some("conformance: RecvFin needs m.seq + m.len = rcvd[i] + 1")
    );
}
