//! chitchat 0.13.0: a deleted key comes back, and stays. These tests use only chitchat and tokio.

use std::net::SocketAddr;
use std::time::Duration;

use chitchat::transport::ChannelTransport;
use chitchat::{ChitchatConfig, ChitchatHandle, ChitchatId, ProtocolVersion, spawn_chitchat};
use tokio::time::sleep;

const OWNER: u16 = 1;
const STALE: u16 = 2;
const NEW: u16 = 3;

#[tokio::test(start_paused = true)]
async fn a_deleted_key_comes_back() {
    assert!(has_deleted_key_after(&[OWNER, STALE]).await);
}

#[tokio::test(start_paused = true)]
async fn control_with_a_second_exchange_with_the_owner() {
    assert!(!has_deleted_key_after(&[OWNER, OWNER, STALE]).await);
}

/// Lets a new node meet these peers. Returns whether the node has a deleted key an hour later.
async fn has_deleted_key_after(peers: &[u16]) -> bool {
    let network = ChannelTransport::with_mtu(65_507);
    let owner = start(OWNER, &network).await;
    let stale = start(STALE, &network).await;
    let new = start(NEW, &network).await;

    // The stale node learns both keys, but not the deletion.
    let state = owner.chitchat();
    state.lock().await.self_node_state().set("kept", "1");
    state.lock().await.self_node_state().set("gone", "2");
    meet(&stale, OWNER).await;
    network.remove_link(address(OWNER), address(STALE)).await;
    state.lock().await.self_node_state().delete("gone");

    // The owner removes the tombstone.
    sleep(Duration::from_secs(35)).await;
    for peer in peers {
        meet(&new, *peer).await;
    }

    network.add_link(address(OWNER), address(STALE)).await;
    sleep(Duration::from_secs(3600)).await;

    let state = new.chitchat().lock_owned().await;
    let keys = state.node_state(owner.chitchat_id());
    keys.expect("the nodes have met").get("gone").is_some()
}

async fn start(node: u16, network: &ChannelTransport) -> ChitchatHandle {
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(format!("n{node}"), 0, address(node)),
        cluster_id: "cluster".to_owned(),
        listen_addr: address(node),
        seed_nodes: Vec::new(),
        gossip_interval: Duration::from_secs(10),
        marked_for_deletion_grace_period: Duration::from_secs(20),
        failure_detector_config: Default::default(),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V0,
    };

    let handle = spawn_chitchat(config, Vec::new(), network).await;
    handle.expect("the address is free")
}

async fn meet(node: &ChitchatHandle, peer: u16) {
    node.gossip(address(peer)).expect("the node is running");
    sleep(Duration::from_millis(5)).await;
}

fn address(node: u16) -> SocketAddr {
    ([127, 0, 0, 1], 7000 + node).into()
}
