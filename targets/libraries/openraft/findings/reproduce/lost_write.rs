//! A former leader sends its successor's entry, and an acknowledged write is lost.

use crate::cluster::Cluster;
use crate::sleep;

/// The answer arrives after n1 has stepped down, but within the timeout of 50 ms.
#[tokio::test(start_paused = true)]
#[should_panic(expected = "an acknowledged write is lost")]
async fn a_slow_answer_to_a_heartbeat_loses_a_write() {
    change_leader_during_heartbeat(40).await;
}

/// The control: the answer arrives before n1 steps down.
#[tokio::test(start_paused = true)]
async fn a_fast_answer_to_a_heartbeat_loses_nothing() {
    change_leader_during_heartbeat(5).await;
}

async fn change_leader_during_heartbeat(answer_millis: u64) {
    let cluster = Cluster::start(5).await;

    // A partition separates the leader n1 and its follower n3 from the majority.
    cluster.connect(&[&[1, 3], &[2, 4, 5]]);
    assert!(!cluster.write(1, "stale 2").await);
    assert!(!cluster.write(1, "stale 3").await);

    // The majority commits a blank entry 2 and two writes.
    assert!(cluster.elect(4).await);
    assert!(cluster.write(4, "confirmed 3").await);
    assert!(cluster.write(4, "confirmed 4").await);

    // The replication task for n3 waits for an answer. Meanwhile, n1 tells it to send entry 4.
    cluster.state().answer_millis.insert((1, 3), answer_millis);
    let n1 = cluster.server(1);
    n1.trigger().heartbeat().await.expect("n1 runs");
    sleep(1).await;
    assert!(!cluster.write(1, "stale 4").await);

    // n4 reaches n1 and replaces its entries 2 to 4.
    cluster.connect(&[&[1, 3], &[1, 4], &[2, 4, 5]]);
    sleep(100).await;

    // The cluster loses n4. n3 must not win the election, because it lacks a committed entry.
    cluster.connect(&[&[1, 2, 3, 5]]);
    let leader = if cluster.elect(3).await {
        3
    } else {
        assert!(cluster.elect(2).await);
        2
    };
    assert!(cluster.write(leader, "last").await);

    let applied = cluster.store(leader).data().applied.clone();
    assert!(
        applied.contains(&"confirmed 3"),
        "an acknowledged write is lost: the leader n{leader} applied {applied:?}"
    );
    assert_eq!(applied, ["confirmed 3", "confirmed 4", "last"]);
}
