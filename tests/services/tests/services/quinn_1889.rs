//! quinn-rs/quinn#1889: an assertion in the MTU discovery of quinn-proto 0.11.3.

use std::io;
use std::sync::Arc;

use modelfuzz::tokio::{AsyncSimulation, Error, Host, address};
use modelfuzz::{ChoiceKind, NodeId, Operation, Simulation};
use quinn::{ClientConfig, Endpoint, Incoming, ServerConfig};

use crate::certificate::Certificate;

const PORT: u16 = 4433;

/// This takes several packets.
const MESSAGE: [u8; 3000] = [7; _];

async fn echo(incoming: Incoming) -> io::Result<()> {
    let connection = incoming.await?;
    let (mut sender, mut receiver) = connection.accept_bi().await?;

    tokio::io::copy(&mut receiver, &mut sender).await?;
    sender.finish()?;
    connection.closed().await;
    Ok(())
}

fn start(host: &Host, certificate: &Certificate) -> Result<Endpoint, Error> {
    let server = ServerConfig::with_single_cert(certificate.chain(), certificate.key())?;
    let client = ClientConfig::with_root_certificates(Arc::new(certificate.roots()))?;
    let mut endpoint = Endpoint::server(server, address(host.id(), PORT))?;
    endpoint.set_default_client_config(client);

    let listener = endpoint.clone();
    tokio::spawn(async move {
        while let Some(incoming) = listener.accept().await {
            tokio::spawn(echo(incoming));
        }
    });
    Ok(endpoint)
}

#[test]
fn the_assertion_is_found() {
    let certificate = Certificate::valid_from(2020);

    let simulation = Simulation::tokio("quinn", async move |host| start(&host, &certificate))
        .nodes(2)
        .operation(Operation::new("echo"), async |endpoint, _| {
            let connection = endpoint.connect(address(NodeId(0), PORT), "n1")?.await?;
            let (mut sender, mut receiver) = connection.open_bi().await?;

            sender.write_all(&MESSAGE).await?;
            sender.finish()?;
            assert_eq!(receiver.read_to_end(MESSAGE.len()).await?, MESSAGE);
            Ok(())
        })
        .stable_calls(&["echo"])
        .disable(&[ChoiceKind::Crash])
        .max_choices(100);

    modelfuzz::test(&simulation).expect_failure("mtud.rs:392");
}
