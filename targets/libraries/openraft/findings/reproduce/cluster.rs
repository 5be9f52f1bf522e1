//! A cluster in one process, whose network can lose and delay messages.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use openraft::error::{
    Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError,
};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{Config, Raft, Snapshot, Vote};

use crate::store::Store;
use crate::{Types, Value, sleep};

type RpcResult<T> = Result<T, RPCError<u64, (), RaftError<u64>>>;

/// Servers and their network.
#[derive(Clone, Default)]
pub struct Cluster(Arc<Mutex<ClusterState>>);

#[derive(Default)]
pub struct ClusterState {
    servers: BTreeMap<u64, Raft<Types>>,
    stores: BTreeMap<u64, Store>,
    /// Two servers reach each other if a group contains both.
    groups: &'static [&'static [u64]],
    /// The next reply's delay, keyed by the request's sender and receiver.
    pub answer_millis: BTreeMap<(u64, u64), u64>,
    /// Requests that contain the entry with this index are lost.
    pub lost_index: Option<u64>,
    /// The previous index and the first index of each request with entries that has arrived.
    pub requests: Vec<(Option<u64>, u64)>,
}

impl Cluster {
    /// Starts a cluster of at most five voters. The leader is n1, and the last entry has index 1.
    pub async fn start(size: u64) -> Cluster {
        let cluster = Cluster::default();
        for id in 1..=size {
            cluster.start_server(id, Store::default()).await;
        }

        cluster.connect(&[&[1, 2, 3, 4, 5]]);
        let members: BTreeSet<u64> = (1..=size).collect();
        let n1 = cluster.server(1);
        n1.initialize(members).await.expect("the cluster is new");
        sleep(100).await;
        cluster
    }

    async fn start_server(&self, id: u64, store: Store) {
        // The tests start elections and heartbeats themselves, so that each run is the same.
        let config = Arc::new(Config {
            enable_tick: false,
            ..Config::default()
        });
        let network = Network {
            cluster: self.clone(),
            from: id,
        };

        let server = Raft::new(id, config, network, store.clone(), store.clone())
            .await
            .unwrap_or_else(|error| panic!("n{id} does not start: {error}"));
        self.state().servers.insert(id, server);
        self.state().stores.insert(id, store);
    }

    pub async fn crash_and_restart(&self, id: u64) {
        let store = self.store(id).after_crash();
        self.server(id).shutdown().await.expect("the server runs");
        self.start_server(id, store).await;
    }

    pub fn store(&self, id: u64) -> Store {
        self.state().stores[&id].clone()
    }

    pub fn state(&self) -> MutexGuard<'_, ClusterState> {
        self.0.lock().expect("no task has panicked")
    }

    pub fn server(&self, id: u64) -> Raft<Types> {
        self.state().servers[&id].clone()
    }

    pub fn connect(&self, groups: &'static [&'static [u64]]) {
        self.state().groups = groups;
    }

    /// Writes a value and returns whether the leader acknowledges it within 10 ms.
    pub async fn write(&self, leader: u64, value: Value) -> bool {
        let server = self.server(leader);
        let write = server.client_write(value);
        let answer = tokio::time::timeout(Duration::from_millis(10), write).await;
        matches!(answer, Ok(Ok(_)))
    }

    /// Starts elections and returns whether the candidate wins.
    pub async fn elect(&self, candidate: u64) -> bool {
        let server = self.server(candidate);

        // The term of the first election may be too low.
        for _ in 0..2 {
            // Servers refuse to vote until the lease of their leader ends, after 300 ms.
            sleep(400).await;
            server.trigger().elect().await.expect("the candidate runs");
            sleep(10).await;
            if server.current_leader().await == Some(candidate) {
                return true;
            }
        }
        false
    }
}

struct Network {
    cluster: Cluster,
    from: u64,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Connection;

    async fn new_client(&mut self, to: u64, _: &()) -> Connection {
        Connection {
            cluster: self.cluster.clone(),
            from: self.from,
            to,
        }
    }
}

struct Connection {
    cluster: Cluster,
    from: u64,
    to: u64,
}

impl Connection {
    /// Returns the receiver, or an error if a partition separates the servers.
    async fn receiver(&self) -> Result<Raft<Types>, NetworkError> {
        let groups = self.cluster.state().groups;
        for group in groups {
            if group.contains(&self.from) && group.contains(&self.to) {
                return Ok(self.cluster.server(self.to));
            }
        }

        Err(lose().await)
    }
}

/// A server that has stopped is as silent as one behind a partition.
async fn unless_stopped<T, E>(answer: Result<T, E>) -> Result<T, NetworkError> {
    match answer {
        Ok(answer) => Ok(answer),
        Err(_) => Err(lose().await),
    }
}

async fn lose() -> NetworkError {
    // A leader retries at once. Without this wait, the paused clock would never advance.
    sleep(5).await;
    NetworkError::new(&io::Error::other("the request is lost"))
}

impl RaftNetwork<Types> for Connection {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendEntriesResponse<u64>> {
        let receiver = self.receiver().await?;

        let indices: Vec<u64> = request.entries.iter().map(|e| e.log_id.index).collect();
        let lost_index = self.cluster.state().lost_index;
        if lost_index.is_some_and(|index| indices.contains(&index)) {
            return Err(lose().await.into());
        }

        if let Some(&first) = indices.first() {
            let previous = request.prev_log_id.map(|id| id.index);
            self.cluster.state().requests.push((previous, first));
        }
        let answer = receiver.append_entries(request).await;

        let link = (self.from, self.to);
        let delay = self.cluster.state().answer_millis.remove(&link);
        if let Some(millis) = delay {
            sleep(millis).await;
        }
        Ok(unless_stopped(answer).await?)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        _: RPCOption,
    ) -> RpcResult<VoteResponse<u64>> {
        let answer = self.receiver().await?.vote(request).await;
        Ok(unless_stopped(answer).await?)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote<u64>,
        snapshot: Snapshot<Types>,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<Types, Fatal<u64>>> {
        let receiver = self.receiver().await?;
        let answer = receiver.install_full_snapshot(vote, snapshot).await;
        Ok(unless_stopped(answer).await?)
    }
}
