//! A leader that has removed itself fails a debug assertion in the next membership change.

use openraft::error::{Fatal, RaftError};

use crate::cluster::Cluster;
use crate::sleep;

#[cfg(debug_assertions)]
#[tokio::test(start_paused = true)]
#[should_panic(expected = "the server has panicked")]
async fn a_change_before_the_next_tick_panics() {
    change_members_after_removal(false).await;
}

/// The control: a tick makes the leader step down first.
#[tokio::test(start_paused = true)]
async fn a_change_after_the_next_tick_is_refused() {
    change_members_after_removal(true).await;
}

async fn change_members_after_removal(ticks: bool) {
    let cluster = Cluster::start(3).await;
    let n1 = cluster.server(1);
    n1.change_membership([2, 3], false).await.expect("n1 leads");

    n1.runtime_config().tick(ticks);
    sleep(200).await;

    let result = n1.change_membership([2], false).await;
    let has_panicked = matches!(result, Err(RaftError::Fatal(Fatal::Panicked)));
    assert!(!has_panicked, "the server has panicked");
}
