//! Shows that a former leader in openraft 0.9.25 sends its successor's entry, and that an
//! acknowledged write is lost.
//!
//! Copy this file to `tests/` of a new package with these dependencies, and run `cargo test`:
//!
//! ```toml
//! openraft = { version = "=0.9.25", features = ["generic-snapshot-data", "storage-v2"] }
//! tokio = { version = "1", features = ["macros", "rt", "test-util", "time"] }
//! ```
//!
//! Remove `should_panic` to get a regression test.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use openraft::error::{
    Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError,
};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    Config, Entry, EntryPayload, LogId, LogState, Raft, RaftLogReader, RaftSnapshotBuilder,
    Snapshot, SnapshotMeta, StorageError, StoredMembership, Vote,
};

openraft::declare_raft_types!(Types: D = Value, R = (), Node = (), SnapshotData = ());

type Value = &'static str;
type StorageResult<T> = Result<T, StorageError<u64>>;
type RpcResult<T> = Result<T, RPCError<u64, (), RaftError<u64>>>;

/// The answer arrives after n1 has stepped down, but within the timeout of 50 ms.
#[tokio::test(start_paused = true)]
#[should_panic(expected = "an acknowledged write is lost")]
async fn a_slow_answer_to_a_heartbeat_loses_a_write() {
    change_leader_during_heartbeat(40).await;
}

/// The control: the answer arrives before n1 steps down.
#[tokio::test(start_paused = true)]
async fn a_fast_answer_to_a_heartbeat_loses_nothing() {
    change_leader_during_heartbeat(5).await;
}

async fn change_leader_during_heartbeat(answer_millis: u64) {
    let cluster = Cluster::start().await;

    // A partition separates the leader n1 and its follower n3 from the majority.
    cluster.connect(&[&[1, 3], &[2, 4, 5]]);
    assert!(!cluster.write(1, "stale 2").await);
    assert!(!cluster.write(1, "stale 3").await);

    // The majority commits a blank entry 2 and two writes.
    assert!(cluster.elect(4).await);
    assert!(cluster.write(4, "confirmed 3").await);
    assert!(cluster.write(4, "confirmed 4").await);

    // The replication task for n3 waits for an answer. Meanwhile, n1 tells it to send entry 4.
    cluster.state().answer_millis.insert((1, 3), answer_millis);
    let n1 = cluster.server(1);
    n1.trigger().heartbeat().await.expect("n1 runs");
    sleep(1).await;
    assert!(!cluster.write(1, "stale 4").await);

    // n4 reaches n1 and replaces its entries 2 to 4.
    cluster.connect(&[&[1, 3], &[1, 4], &[2, 4, 5]]);
    sleep(100).await;

    // The cluster loses n4. n3 must not win the election, because it lacks a committed entry.
    cluster.connect(&[&[1, 2, 3, 5]]);
    let leader = if cluster.elect(3).await {
        3
    } else {
        assert!(cluster.elect(2).await);
        2
    };
    assert!(cluster.write(leader, "last").await);

    let applied = cluster.state().stores[&leader].data().applied.clone();
    assert!(
        applied.contains(&"confirmed 3"),
        "an acknowledged write is lost: the leader n{leader} applied {applied:?}"
    );
    assert_eq!(applied, ["confirmed 3", "confirmed 4", "last"]);
}

async fn sleep(millis: u64) {
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

/// Five servers and their network.
#[derive(Clone, Default)]
struct Cluster(Arc<Mutex<ClusterState>>);

#[derive(Default)]
struct ClusterState {
    servers: BTreeMap<u64, Raft<Types>>,
    stores: BTreeMap<u64, Store>,
    /// Two servers reach each other if a group contains both.
    groups: &'static [&'static [u64]],
    /// The next reply's delay, keyed by the request's sender and receiver.
    answer_millis: BTreeMap<(u64, u64), u64>,
}

impl Cluster {
    /// Starts a cluster with the leader n1.
    async fn start() -> Cluster {
        // The test starts elections and heartbeats itself, so that each run is the same.
        let config = Arc::new(Config {
            enable_tick: false,
            ..Config::default()
        });

        let cluster = Cluster::default();
        for id in 1..=5 {
            let store = Store::default();
            let network = Network {
                cluster: cluster.clone(),
                from: id,
            };
            let server = Raft::new(id, config.clone(), network, store.clone(), store.clone())
                .await
                .expect("the server starts");
            cluster.state().servers.insert(id, server);
            cluster.state().stores.insert(id, store);
        }

        cluster.connect(&[&[1, 2, 3, 4, 5]]);
        let members = BTreeSet::from([1, 2, 3, 4, 5]);
        let n1 = cluster.server(1);
        n1.initialize(members).await.expect("the cluster is new");
        sleep(100).await;
        cluster
    }

    fn state(&self) -> MutexGuard<'_, ClusterState> {
        self.0.lock().expect("no task has panicked")
    }

    fn server(&self, id: u64) -> Raft<Types> {
        self.state().servers[&id].clone()
    }

    fn connect(&self, groups: &'static [&'static [u64]]) {
        self.state().groups = groups;
    }

    /// Writes a value and returns whether the leader acknowledges it within 10 ms.
    async fn write(&self, leader: u64, value: Value) -> bool {
        let server = self.server(leader);
        let write = server.client_write(value);
        let answer = tokio::time::timeout(Duration::from_millis(10), write).await;
        matches!(answer, Ok(Ok(_)))
    }

    /// Starts elections and returns whether the candidate wins.
    async fn elect(&self, candidate: u64) -> bool {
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

        // A leader retries at once. Without this wait, the paused clock would never advance.
        sleep(5).await;
        Err(NetworkError::new(&io::Error::other("partition")))
    }
}

impl RaftNetwork<Types> for Connection {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendEntriesResponse<u64>> {
        let answer = self.receiver().await?.append_entries(request).await;

        let link = (self.from, self.to);
        let delay = self.cluster.state().answer_millis.remove(&link);
        if let Some(millis) = delay {
            sleep(millis).await;
        }
        Ok(answer.expect("the receiver runs"))
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        _: RPCOption,
    ) -> RpcResult<VoteResponse<u64>> {
        let answer = self.receiver().await?.vote(request).await;
        Ok(answer.expect("the receiver runs"))
    }

    async fn full_snapshot(
        &mut self,
        _: Vote<u64>,
        _: Snapshot<Types>,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<Types, Fatal<u64>>> {
        unreachable!("the logs are too short for a snapshot")
    }
}

/// A server's in-memory log and state machine.
#[derive(Clone, Default)]
struct Store(Arc<Mutex<StoreData>>);

#[derive(Default)]
struct StoreData {
    vote: Option<Vote<u64>>,
    log: BTreeMap<u64, Entry<Types>>,
    last_applied: Option<LogId<u64>>,
    membership: StoredMembership<u64, ()>,
    applied: Vec<Value>,
}

impl Store {
    fn data(&self) -> MutexGuard<'_, StoreData> {
        self.0.lock().expect("no task has panicked")
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64> + Send>(
        &mut self,
        range: R,
    ) -> StorageResult<Vec<Entry<Types>>> {
        let data = self.data();
        let entries = data.log.range(range).map(|(_, entry)| entry.clone());
        Ok(entries.collect())
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Store;

    async fn get_log_state(&mut self) -> StorageResult<LogState<Types>> {
        Ok(LogState {
            last_purged_log_id: None,
            last_log_id: self.data().log.values().last().map(|entry| entry.log_id),
        })
    }

    async fn get_log_reader(&mut self) -> Store {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> StorageResult<()> {
        self.data().vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> StorageResult<Option<Vote<u64>>> {
        Ok(self.data().vote)
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> StorageResult<()>
    where
        I: IntoIterator<Item = Entry<Types>> + Send,
    {
        for entry in entries {
            self.data().log.insert(entry.log_id.index, entry);
        }
        callback.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, since: LogId<u64>) -> StorageResult<()> {
        self.data().log.retain(|index, _| *index < since.index);
        Ok(())
    }

    async fn purge(&mut self, _: LogId<u64>) -> StorageResult<()> {
        unreachable!("the logs are too short for a snapshot")
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotBuilder = Store;

    async fn applied_state(
        &mut self,
    ) -> StorageResult<(Option<LogId<u64>>, StoredMembership<u64, ()>)> {
        let data = self.data();
        Ok((data.last_applied, data.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> StorageResult<Vec<()>>
    where
        I: IntoIterator<Item = Entry<Types>> + Send,
    {
        let mut data = self.data();
        let mut answers = Vec::new();

        for entry in entries {
            data.last_applied = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(value) => data.applied.push(value),
                EntryPayload::Membership(members) => {
                    data.membership = StoredMembership::new(Some(entry.log_id), members);
                }
            }
            answers.push(());
        }
        Ok(answers)
    }

    async fn get_snapshot_builder(&mut self) -> Store {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> StorageResult<Box<()>> {
        unreachable!("the logs are too short for a snapshot")
    }

    async fn install_snapshot(
        &mut self,
        _: &SnapshotMeta<u64, ()>,
        _: Box<()>,
    ) -> StorageResult<()> {
        unreachable!("the logs are too short for a snapshot")
    }

    async fn get_current_snapshot(&mut self) -> StorageResult<Option<Snapshot<Types>>> {
        Ok(None)
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    async fn build_snapshot(&mut self) -> StorageResult<Snapshot<Types>> {
        unreachable!("the logs are too short for a snapshot")
    }
}
