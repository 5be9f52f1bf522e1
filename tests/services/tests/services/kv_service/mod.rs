//! A three-node store with axum, redb, and reqwest or tonic.

mod service;

use std::sync::Arc;

use modelfuzz::tokio::{AsyncSimulation, Error, Host, Tokio};
use modelfuzz::{ApiSpec, ChoiceKind, Domain, Operation, Simulation};
use redb::Database;

use crate::common::assert_passes;
use service::{Bug, Config, Replica};

/// The protocol between the nodes.
#[derive(Clone, Copy)]
enum Peers {
    Http,
    Grpc,
}

async fn start(host: Host, peers: Peers, bug: Option<Bug>) -> Result<Arc<Replica>, Error> {
    let (port, grpc) = match peers {
        Peers::Http => (8080, None),
        Peers::Grpc => (50051, Some("0.0.0.0:50051".parse()?)),
    };
    let url = |peer| format!("http://{peer}:{port}");
    let config = Config {
        http: "0.0.0.0:8080".parse()?,
        grpc,
        peers: host.peers().map(url).collect(),
        bug,
    };

    let database = Database::create(host.directory().join("data.redb"))?;
    Ok(service::start(config, database).await?)
}

fn store(peers: Peers, bug: Option<Bug>) -> Simulation<Tokio<Arc<Replica>>> {
    let get = Operation::new("get").with("key", Domain::keys(1));
    let put = Operation::new("put")
        .with("key", Domain::keys(1))
        .with("value", Domain::Fresh);

    Simulation::tokio("kv", async move |host| start(host, peers, bug).await)
        .operation(put, async |replica, call| {
            let key: String = call.argument("key")?;
            Ok(replica.put(&key, call.argument("value")?).await?)
        })
        .operation(get, async |replica, call| {
            let key: String = call.argument("key")?;
            Ok(replica.get(&key).await?)
        })
        .api(ApiSpec::built_in("KeyValue"))
}

#[track_caller]
fn assert_finds_missing_sync(peers: Peers) {
    let simulation = store(peers, Some(Bug::NoSync)).max_choices(100);
    modelfuzz::test(&simulation).expect_failure("linearizability");
}

#[track_caller]
fn assert_finds_missing_write_back(peers: Peers) {
    // The bug needs no crash, and recovering a database is slow.
    let simulation = store(peers, Some(Bug::NoWriteBack)).disable(&[ChoiceKind::Crash]);
    modelfuzz::test(&simulation).expect_failure("linearizability");
}

#[test]
fn a_missing_sync_is_found_over_http() {
    assert_finds_missing_sync(Peers::Http);
}

#[test]
fn a_missing_sync_is_found_over_grpc() {
    assert_finds_missing_sync(Peers::Grpc);
}

#[test]
fn a_missing_write_back_is_found_over_http() {
    assert_finds_missing_write_back(Peers::Http);
}

#[test]
fn a_missing_write_back_is_found_over_grpc() {
    assert_finds_missing_write_back(Peers::Grpc);
}

#[test]
fn the_correct_store_passes_over_http() {
    assert_passes(&store(Peers::Http, None).max_choices(100), 50);
}

#[test]
fn the_correct_store_passes_over_grpc() {
    assert_passes(&store(Peers::Grpc, None).max_choices(100), 50);
}
