//! Libraries that depend on the date, or on the number of CPUs.

use std::hash::RandomState;
use std::sync::Arc;

use dashmap::DashMap;
use modelfuzz::tokio::{AsyncSimulation, Error, Tokio};
use modelfuzz::{Operation, Simulation};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::{ClientConfig, ServerConfig};
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::certificate::Certificate;
use crate::common::{assert_fails_with, assert_passes};

async fn serve(listener: TcpListener, acceptor: TlsAcceptor) {
    while let Ok((stream, _)) = listener.accept().await {
        let handshake = acceptor.accept(stream);
        tokio::spawn(async move {
            let mut stream = handshake.await?;
            stream.write_u8(1).await?;
            stream.shutdown().await
        });
    }
}

async fn start(certificate: &Certificate) -> Result<TlsConnector, Error> {
    #[expect(
        deprecated,
        reason = "quinn 0.11.2 needs ring, so another provider would only add to the build"
    )]
    let provider = Arc::new(ring::default_provider());

    let server = ServerConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(certificate.chain(), certificate.key())?;
    let listener = TcpListener::bind("0.0.0.0:443").await?;
    tokio::spawn(serve(listener, Arc::new(server).into()));

    let client = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(certificate.roots())
        .with_no_client_auth();
    Ok(Arc::new(client).into())
}

fn tls_from_2030() -> Simulation<Tokio<TlsConnector>> {
    let certificate = Certificate::valid_from(2030);

    Simulation::tokio("tls", async move |_| start(&certificate).await)
        .nodes(2)
        .operation(Operation::new("ping"), async |connector, _| {
            let stream = TcpStream::connect("n1:443").await?;
            let mut stream = connector.connect("n1".try_into()?, stream).await?;
            assert_eq!(stream.read_u8().await?, 1);
            Ok(())
        })
        .stable_calls(&["ping"])
        .max_choices(40)
}

#[test]
fn a_certificate_for_a_later_day_fails_by_default() {
    let signature = "liveness: no call of ping succeeds";
    assert_fails_with(&tls_from_2030(), 20, signature, "not valid yet");
}

#[test]
fn a_certificate_for_a_later_day_passes_with_a_start_date() {
    assert_passes(&tls_from_2030().start_date("2030-01-31"), 20);
}

/// DashMap chooses its number of shards from the number of CPUs, once per process. No test may use
/// it outside a node, where it would see the real machine.
#[test]
fn the_order_of_a_dashmap_is_that_of_a_machine_with_one_cpu() {
    const SHARDS_FOR_ONE_CPU: usize = 4;

    let simulation = Simulation::tokio("shards", async |_| Ok(()))
        .nodes(1)
        .operation(Operation::new("list"), async |(), _| {
            let hasher = RandomState::new();
            let default = DashMap::with_hasher(hasher.clone());
            let fixed = DashMap::with_hasher_and_shard_amount(hasher, SHARDS_FOR_ONE_CPU);
            for key in 0..64 {
                default.insert(key, ());
                fixed.insert(key, ());
            }

            assert_eq!(keys(default), keys(fixed));
            Ok(())
        })
        .stable_calls(&["list"])
        .max_choices(10);
    assert_passes(&simulation, 20);
}

fn keys(map: DashMap<u8, ()>) -> Vec<u8> {
    map.into_iter().map(|(key, ())| key).collect()
}
