//! The chitchat crate as a target. Each node owns some keys, and gossips them over UDP.

use std::time::Duration;

use chitchat::transport::UdpTransport;
use chitchat::{ChitchatConfig, ChitchatHandle, ChitchatId, ProtocolVersion, spawn_chitchat};
use modelfuzz::tokio::{AsyncSimulation, Error, Host, Tokio, address};
use modelfuzz::{Domain, Operation, Simulation};

/// Returns the `chitchat` target.
pub fn simulation() -> Simulation<Tokio<ChitchatHandle>> {
    let set = Operation::new("set").with("key", Domain::keys(2));
    let delete = Operation::new("delete").with("key", Domain::keys(2));

    Simulation::tokio("chitchat", start)
        .operation(set, async |node, call| {
            let key: String = call.argument("key")?;
            let mut chitchat = node.chitchat().lock_owned().await;
            chitchat.self_node_state().set(key, call.number());
            Ok(())
        })
        .operation(delete, async |node, call| {
            let key: String = call.argument("key")?;
            node.chitchat().lock().await.self_node_state().delete(&key);
            Ok(())
        })
        .after_healing("all nodes see the same keys", compare_keys)
        .max_choices(80)
}

async fn start(host: Host) -> Result<ChitchatHandle, Error> {
    let listen_addr = address(host.id(), 7000);
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(host.id().to_string(), host.restarts(), listen_addr),
        cluster_id: "cluster".to_owned(),
        listen_addr,
        seed_nodes: Vec::from_iter(host.peers().map(|peer| address(peer, 7000).to_string())),
        gossip_interval: Duration::from_secs(10),
        marked_for_deletion_grace_period: Duration::from_secs(20),
        failure_detector_config: Default::default(),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V0,
    };
    Ok(spawn_chitchat(config, Vec::new(), &UdpTransport).await?)
}

async fn compare_keys(nodes: &[&ChitchatHandle]) -> Result<(), String> {
    for owner in nodes.iter().map(|node| node.chitchat_id()) {
        let mut views = Vec::new();
        for node in nodes {
            let chitchat = node.chitchat().lock_owned().await;
            let state = chitchat.node_state(owner).ok_or("a node is unknown")?;
            views.push(format!("{:?}", Vec::from_iter(state.key_values())));
        }

        if views.iter().any(|view| *view != views[0]) {
            let (owner, views) = (&owner.node_id, views.join(", "));
            return Err(format!("the nodes see these keys of {owner}: {views}"));
        }
    }
    Ok(())
}
