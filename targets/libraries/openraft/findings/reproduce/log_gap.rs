//! After a membership change, an old replication task sends entries that do not follow the
//! request's `prev_log_id`.

use crate::cluster::Cluster;
use crate::sleep;

#[tokio::test(start_paused = true)]
#[should_panic(expected = "a request has a gap")]
async fn a_membership_change_during_a_slow_read_leaves_a_gap() {
    purge_during_slow_read(true).await;
}

/// The control: the purge waits for the read.
#[tokio::test(start_paused = true)]
async fn a_slow_read_alone_leaves_no_gap() {
    purge_during_slow_read(false).await;
}

async fn purge_during_slow_read(changes_members: bool) {
    let cluster = Cluster::start(3).await;
    let n1 = cluster.server(1);

    // n3 misses entries 2 to 4, and the leader's snapshot ends at entry 3.
    cluster.connect(&[&[1, 2]]);
    assert!(cluster.write(1, "2").await);
    assert!(cluster.write(1, "3").await);
    n1.trigger().snapshot().await.expect("n1 runs");
    sleep(10).await;
    assert!(cluster.write(1, "4").await);
    sleep(10).await;

    // Only the task for n3 still reads the log. Its next read takes 100 ms.
    cluster.store(1).data().next_read_millis = Some(100);
    sleep(10).await;
    n1.trigger().purge_log(3).await.expect("n1 runs");

    if changes_members {
        n1.add_learner(4, (), false).await.expect("n1 leads");
    }

    // The partition heals just before the read ends.
    sleep(80).await;
    cluster.store(3).data().next_install_millis = Some(100);
    cluster.connect(&[&[1, 2, 3]]);
    sleep(500).await;

    for &(previous, first) in &cluster.state().requests {
        let expected = previous.map_or(0, |index| index + 1);
        assert!(
            first == expected,
            "a request has a gap: entry {first} follows {previous:?}"
        );
    }
    assert_eq!(cluster.store(3).data().applied, ["2", "3", "4"]);
}
