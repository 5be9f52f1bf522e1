//! A service that uses host names, blocking tasks and real files.

use std::path::Path;

use modelfuzz::tokio::{AsyncSimulation, Error, Host, Tokio};
use modelfuzz::{ApiSpec, ChoiceKind, Domain, Operation, Simulation};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket, lookup_host};
use tokio::task::spawn_blocking;

use crate::{N1, pair, replay, say, search, setup_error};

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Starts a node. n1 serves a register, which it keeps in a file that it never syncs.
async fn start(host: Host) -> Result<(), Error> {
    if host.id() != N1 {
        return Ok(());
    }

    let directory = tempfile::tempdir()?;
    let listener = TcpListener::bind("n1:7000").await?;
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let _ = serve(stream, directory.path()).await;
        }
    });
    Ok(())
}

/// Stores the request unless it is empty, and replies with the current value.
async fn serve(mut stream: TcpStream, directory: &Path) -> Result<(), BoxError> {
    let path = directory.join("value");

    let mut request = Vec::new();
    if stream.read_to_end(&mut request).await? > 0 {
        tokio::fs::write(&path, request).await?;
    }

    let value = spawn_blocking(|| std::fs::read(path)).await??;
    Ok(stream.write_all(&value).await?)
}

async fn ask(request: &[u8]) -> Result<u64, BoxError> {
    let mut stream = TcpStream::connect("n1:7000").await?;
    stream.write_all(request).await?;
    stream.shutdown().await?;
    Ok(stream.read_u64().await?)
}

fn register() -> Simulation<Tokio<()>> {
    let get = Operation::new("get").with("key", Domain::keys(1));
    let set = Operation::new("set").with("key", Domain::keys(1));

    Simulation::tokio("register", start)
        .operation(get, async |(), _| Ok(ask(&[]).await?))
        .operation(set.with("value", Domain::Fresh), async |(), call| {
            ask(&call.argument::<u64>("value")?.to_be_bytes()).await?;
            Ok(())
        })
        .api(ApiSpec::built_in("KeyValue"))
        .max_choices(30)
}

#[test]
fn the_service_passes_without_crashes() {
    search(&register().disable(&[ChoiceKind::Crash]), 10).unwrap();
}

#[test]
fn requests_must_cross_the_network() {
    let with_server = |server: &'static str| {
        let start = async |_| {
            let listener = TcpListener::bind("0.0.0.0:7000").await?;
            tokio::spawn(async move {
                while let Ok((mut stream, _)) = listener.accept().await {
                    tokio::spawn(
                        async move { stream.read_u8().await.and(stream.write_u8(1).await) },
                    );
                }
            });
            Ok(())
        };
        let ping = async move |(): &(), _| {
            // A node falls back on itself.
            let remote = TcpStream::connect(server).await;
            let mut stream = remote.or(TcpStream::connect("localhost:7000").await)?;
            stream.write_u8(0).await?;
            Ok(stream.read_u8().await.map(drop)?)
        };
        let simulation = Simulation::tokio("ping", start).operation(Operation::new("ping"), ping);
        search(&simulation.max_choices(30), 100).map_err(|error| error.to_string())
    };

    assert!(with_server("n1:7000").is_ok());
    for server in ["127.0.0.1:7000", "n1:7001"] {
        let error = with_server(server).unwrap_err();
        assert!(error.contains("does not check `activity`"), "{error}");
    }
}

#[test]
fn the_replies_of_the_kernel_are_no_activity() {
    let closed_port = async |_| {
        let socket = UdpSocket::bind("0.0.0.0:7000").await?;
        socket.connect("n1:7001").await?;
        let _ = socket.send(b"ping").await;
        tokio::spawn(async move { while socket.recv(&mut [0]).await.is_err() {} });
        Ok(())
    };
    let never_reads = async |_| {
        let listener = TcpListener::bind("0.0.0.0:7000").await?;
        tokio::spawn(async move {
            let mut streams = Vec::new();
            while let Ok((stream, _)) = listener.accept().await {
                streams.push(stream);
            }
        });
        tokio::spawn(async {
            let mut stream = TcpStream::connect("n1:7000").await?;
            stream.write_u8(0).await?;
            stream.read_u8().await
        });
        Ok(())
    };

    for simulation in [
        Simulation::tokio("udp", closed_port),
        Simulation::tokio("tcp", never_reads),
    ] {
        let error = search(&simulation.max_choices(30), 50)
            .unwrap_err()
            .to_string();
        assert!(error.contains("does not check `activity`"), "{error}");
    }
}

#[test]
fn a_crash_with_real_files_is_a_setup_error() {
    let error = setup_error(&register());
    assert!(error.starts_with("n1 modifies `/"), "{error}");
    assert!(error.contains("service::start"), "{error}");

    // The other nodes have no files.
    assert!(replay(&register(), "crash n2 lose").is_empty());
}

#[test]
fn file_changes_through_tokio_count_for_their_node() {
    let simulation = pair(async |_| tokio::fs::write("no such directory/log", "").await);
    assert!(setup_error(&simulation).contains("`no such directory/log` and then crashes"));
}

#[test]
fn localhost_and_node_names_resolve() {
    let simulation = pair(async |host| {
        for name in ["localhost:1", "n1:2", "N2.:3"] {
            for address in lookup_host(name).await.unwrap() {
                say(&host, address);
            }
        }
    });

    let expected = ["n1: 127.0.0.1:1", "n1: 127.0.1.1:2", "n1: 127.0.1.2:3"];
    assert_eq!(replay(&simulation, "")[..3], expected);
}

#[test]
fn any_other_host_name_is_a_setup_error() {
    for name in ["n3", "db.invalid"] {
        let simulation = pair(async move |_| TcpStream::connect((name, 80)).await.unwrap());
        let error = setup_error(&simulation);
        assert!(error.contains(&format!("host name `{name}`")), "{error}");
        assert!(error.contains("from `n1` to `n2`"), "{error}");
    }
}

#[test]
fn listening_for_peers_on_localhost_is_a_setup_error() {
    let tcp = pair(async |_| {
        let listener = TcpListener::bind("localhost:7").await?;
        let _ = TcpStream::connect("n1:7").await;
        listener.accept().await
    });
    let udp = pair(async |_| {
        let socket = UdpSocket::bind("localhost:7").await?;
        socket.send_to(b"", "n1:7").await?;
        socket.recv(&mut [0]).await
    });

    for simulation in [tcp, udp] {
        let error = setup_error(&simulation);
        assert!(error.starts_with("n2 cannot reach n1"), "{error}");
        assert!(error.contains("service::listening_for_peers"), "{error}");
    }
}
