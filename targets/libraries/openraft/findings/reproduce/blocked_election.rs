//! A leader that removes itself and restarts leaves the cluster without a leader.

use crate::cluster::Cluster;
use crate::sleep;

#[tokio::test(start_paused = true)]
#[should_panic(expected = "there is no leader")]
async fn a_removal_that_only_the_leader_has_blocks_elections() {
    // Entry 2 is the joint configuration, and entry 3 the new one.
    restart_during_removal(Some(3)).await;
}

/// The control: n2 receives the new configuration.
#[tokio::test(start_paused = true)]
async fn a_removal_that_both_servers_have_blocks_nothing() {
    restart_during_removal(None).await;
}

async fn restart_during_removal(lost_index: Option<u64>) {
    let cluster = Cluster::start(2).await;

    cluster.state().lost_index = lost_index;
    let n1 = cluster.server(1);
    tokio::spawn(async move { n1.change_membership([2], false).await });
    sleep(100).await;
    cluster.crash_and_restart(1).await;

    // From now on, no message is lost, and the servers' own timers run.
    cluster.state().lost_index = None;
    for id in [1, 2] {
        cluster.server(id).runtime_config().tick(true);
    }
    sleep(60_000).await;

    let has_leader = cluster.write(1, "last").await || cluster.write(2, "last").await;
    assert!(has_leader, "there is no leader after a minute");
}
