//! Libraries that the simulation cannot contain cause a setup error, and never a failure or a pass.

use std::fs::File;
use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::Duration;

use axum::Router;
use axum::extract::ConnectInfo;
use axum::routing::get;
use modelfuzz::tokio::{AsyncSimulation, Error, Host, Tokio, address};
use modelfuzz::{Operation, Simulation};
use reqwest::Client;
use services::Node;
use tokio::net::TcpListener;

use crate::common::{assert_passes, assert_setup_error};

#[test]
fn the_global_pool_of_sled_is_refused() {
    let simulation = services::simulation("sled", |host| {
        let database = sled::open(host.directory())?;

        Ok(Node::with_blocking_tasks(Box::new(move || {
            let next = database.len() as u64 + 1;
            database.insert(next.to_be_bytes(), &[])?;
            database.flush()?;
            Ok(next)
        })))
    });

    // sled only calls `sync_file_range`, so a power failure could lose a write before the pool is noticed.
    let simulation = simulation.disable(&[modelfuzz::ChoiceKind::Crash]);
    assert_setup_error(&simulation, "wakes a thread that another node");
}

#[test]
fn the_calibration_of_quanta_is_refused() {
    let simulation = Simulation::tokio("quanta", async |_| Ok(quanta::Clock::new()));
    assert_setup_error(&simulation, "spins until the clock advances");
}

#[test]
fn the_raw_fsync_of_rustix_is_refused() {
    let simulation = services::simulation("rustix", |host| {
        let file = File::options()
            .append(true)
            .create(true)
            .open(host.directory().join("count"))?;

        Ok(Node::with_blocking_tasks(Box::new(move || {
            rustix::io::write(&file, b"+")?;
            rustix::fs::fsync(&file)?;
            Ok(file.metadata()?.len())
        })))
    });
    assert_setup_error(&simulation, "use-libc");
}

fn new_client() -> Client {
    let builder = Client::builder().no_proxy().timeout(Duration::from_secs(2));
    builder.build().unwrap()
}

/// Starts a server that answers with the caller's IP address.
async fn serve_addresses() -> Result<(), Error> {
    let handler = async |ConnectInfo(caller): ConnectInfo<SocketAddr>| caller.ip().to_string();
    let routes = Router::new().route("/", get(handler));
    let service = routes.into_make_service_with_connect_info::<SocketAddr>();

    let listener = TcpListener::bind("0.0.0.0:8080").await?;
    tokio::spawn(async { axum::serve(listener, service).await });
    Ok(())
}

/// This service is correct. Its assertion fails only if a node borrows another's pooled connection.
fn who_am_i(client: fn() -> Client) -> Simulation<Tokio<(Client, String)>> {
    let start = async move |host: Host| {
        serve_addresses().await?;
        Ok((client(), address(host.id(), 0).ip().to_string()))
    };

    Simulation::tokio("who_am_i", start)
        .operation(Operation::new("ask"), async |(client, own), _| {
            let seen = client.get("http://n1:8080/").send().await?.text().await?;
            assert_eq!(&seen, own, "the server saw another node's address");
            Ok(())
        })
        .stable_calls(&["ask"])
        .max_choices(40)
}

#[test]
fn a_static_reqwest_client_is_refused_unless_it_is_private() {
    static CLIENT: LazyLock<Client> = LazyLock::new(new_client);
    let simulation = || who_am_i(|| CLIENT.clone());

    assert_setup_error(&simulation(), "wakes another node's task");
    assert_passes(
        &simulation().private_statics(&["services::setup_errors"]),
        50,
    );
}

#[test]
fn a_reqwest_client_for_each_node_passes() {
    assert_passes(&who_am_i(new_client), 50);
}
