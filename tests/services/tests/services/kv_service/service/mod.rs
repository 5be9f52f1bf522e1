//! A replicated key-value store with majority reads and writes. It does not know about modelfuzz.
//! Clients use HTTP (axum). Peers use HTTP (reqwest) or gRPC (tonic). Data is in redb.

mod grpc;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use redb::{Database, Durability, ReadableDatabase, ReadableTable, TableDefinition};
use tokio::net::TcpListener;
use tokio::task::{JoinSet, spawn_blocking};

pub type Error = Box<dyn std::error::Error + Send + Sync>;

/// A version and a value. (0, 0) means that the key is missing.
type Record = (u64, u64);
const RECORDS: TableDefinition<&str, Record> = TableDefinition::new("records");

#[derive(Clone, Copy, PartialEq)]
pub enum Bug {
    /// A node acknowledges a record without syncing it.
    NoSync,
    /// A read returns a record that may not have reached a majority.
    NoWriteBack,
}

#[derive(Clone)]
pub struct Config {
    pub http: SocketAddr,
    /// If set, peers talk gRPC on this address.
    pub grpc: Option<SocketAddr>,
    pub peers: Vec<String>,
    pub bug: Option<Bug>,
}

#[derive(Clone)]
enum Peer {
    Http(reqwest::Client, String),
    Grpc(tonic::transport::Channel),
}

pub struct Replica {
    database: Database,
    peers: Vec<Peer>,
    bug: Option<Bug>,
}

pub async fn start(config: Config, database: Database) -> Result<Arc<Replica>, Error> {
    let transaction = database.begin_write()?;
    transaction.open_table(RECORDS)?;
    transaction.commit()?;

    let timeout = Duration::from_secs(2);
    let client = reqwest::Client::builder()
        .no_proxy()
        .timeout(timeout)
        .build()?;

    let mut peers = Vec::new();
    for url in config.peers {
        peers.push(match config.grpc {
            None => Peer::Http(client.clone(), url + "/peer"),
            Some(_) => {
                let endpoint = tonic::transport::Endpoint::new(url)?;
                Peer::Grpc(
                    endpoint
                        .connect_timeout(timeout)
                        .timeout(timeout)
                        .connect_lazy(),
                )
            }
        });
    }

    let replica = Arc::new(Replica {
        database,
        peers,
        bug: config.bug,
    });

    let routes = Router::new()
        .route("/keys/{key}", get(http_get).put(http_put))
        .route("/peer", post(http_peer))
        .with_state(replica.clone());
    let listener = TcpListener::bind(config.http).await?;
    tokio::spawn(async { axum::serve(listener, routes).await.unwrap() });

    if let Some(address) = config.grpc {
        let service = grpc::Server(replica.clone());
        let server = tonic::transport::Server::builder().serve(address, service);
        tokio::spawn(async { server.await.unwrap() });
    }
    Ok(replica)
}

impl Replica {
    pub async fn put(self: &Arc<Self>, key: &str, value: u64) -> Result<(), Error> {
        let (version, _) = self.majority(key, (0, 0)).await?;
        self.majority(key, (version + 1, value)).await?;
        Ok(())
    }

    pub async fn get(self: &Arc<Self>, key: &str) -> Result<Option<u64>, Error> {
        let newest = self.majority(key, (0, 0)).await?;
        if newest.0 > 0 && self.bug != Some(Bug::NoWriteBack) {
            self.majority(key, newest).await?;
        }
        Ok((newest.0 > 0).then_some(newest.1))
    }

    /// Offers a record to this node and one peer, and returns the newest that they have.
    async fn majority(self: &Arc<Self>, key: &str, offer: Record) -> Result<Record, Error> {
        let request = format!("{key} {} {}", offer.0, offer.1);
        let own = parse(&self.clone().handle(request.clone()).await?)?;

        let mut calls = JoinSet::new();
        for peer in &self.peers {
            calls.spawn(peer.clone().call(request.clone()));
        }

        while let Some(reply) = calls.join_next().await {
            if let Ok(reply) = reply? {
                calls.detach_all();
                return Ok(own.max(parse(&reply)?));
            }
        }
        Err("no majority".into())
    }

    async fn handle(self: Arc<Self>, request: String) -> Result<String, Error> {
        spawn_blocking(move || {
            let (key, offer) = request.split_once(' ').ok_or("bad request")?;
            let offer = parse(offer)?;

            let table = self.database.begin_read()?.open_table(RECORDS)?;
            let mut newest = table.get(key)?.map_or((0, 0), |record| record.value());

            if offer > newest {
                let mut transaction = self.database.begin_write()?;
                if self.bug == Some(Bug::NoSync) {
                    transaction.set_durability(Durability::None)?;
                }

                let mut table = transaction.open_table(RECORDS)?;
                newest = offer.max(table.get(key)?.map_or((0, 0), |record| record.value()));
                table.insert(key, newest)?;
                drop(table);
                transaction.commit()?;
            }
            Ok(format!("{} {}", newest.0, newest.1))
        })
        .await?
    }
}

impl Peer {
    async fn call(self, request: String) -> Result<String, Error> {
        match self {
            Peer::Http(client, url) => {
                let response = client.post(url).body(request).send().await?;
                Ok(response.error_for_status()?.text().await?)
            }
            Peer::Grpc(channel) => grpc::call(channel, request).await,
        }
    }
}

fn parse(text: &str) -> Result<Record, Error> {
    let (version, value) = text.split_once(' ').ok_or("bad record")?;
    Ok((version.parse()?, value.parse()?))
}

type Reply = Result<String, StatusCode>;
type Shared = State<Arc<Replica>>;

async fn http_get(State(replica): Shared, Path(key): Path<String>) -> Reply {
    let value = replica
        .get(&key)
        .await
        .or(Err(StatusCode::SERVICE_UNAVAILABLE))?;
    Ok(value.map_or("null".into(), |value| value.to_string()))
}

async fn http_put(State(replica): Shared, Path(key): Path<String>, body: String) -> Reply {
    let value = body.trim().parse().or(Err(StatusCode::BAD_REQUEST))?;
    replica
        .put(&key, value)
        .await
        .or(Err(StatusCode::SERVICE_UNAVAILABLE))?;
    Ok("null".into())
}

async fn http_peer(State(replica): Shared, body: String) -> Reply {
    replica
        .handle(body)
        .await
        .or(Err(StatusCode::INTERNAL_SERVER_ERROR))
}
