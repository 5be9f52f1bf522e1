//! A follower purges its log before it has saved a snapshot, and cannot start after a crash.

use crate::cluster::Cluster;
use crate::sleep;

#[tokio::test(start_paused = true)]
#[should_panic(expected = "Failed to get log entries")]
async fn a_crash_while_a_snapshot_is_saved_prevents_the_restart() {
    crash_after_snapshot_arrives(50).await;
}

/// The control: the snapshot is saved before the crash.
#[tokio::test(start_paused = true)]
async fn a_crash_after_a_snapshot_is_saved_is_harmless() {
    crash_after_snapshot_arrives(150).await;
}

async fn crash_after_snapshot_arrives(crash_millis: u64) {
    let cluster = Cluster::start(3).await;

    // The leader compacts entries that n3 lacks.
    cluster.connect(&[&[1, 2]]);
    assert!(cluster.write(1, "2").await);
    assert!(cluster.write(1, "3").await);

    let n1 = cluster.server(1);
    n1.trigger().snapshot().await.expect("n1 runs");
    sleep(10).await;
    n1.trigger().purge_log(3).await.expect("n1 runs");
    sleep(100).await;

    cluster.store(3).data().next_install_millis = Some(100);
    cluster.connect(&[&[1, 2, 3]]);
    sleep(crash_millis).await;
    cluster.crash_and_restart(3).await;

    assert_eq!(cluster.store(3).data().applied, ["2", "3"]);
}
