//! A server's network. It turns the server's RPCs into messages, and hands it the responses.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;

use modelfuzz::NodeId;
use openraft::OptionalSend;
use openraft::error::{
    Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError,
};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::SnapshotResponse;
use tokio::sync::oneshot;

use crate::journal::{Effect, Journal};
use crate::message::{Answer, Content, Request, Wire};
use crate::types::{
    AppendRequest, AppendResponse, Snapshot, Types, Vote, VoteRequest, VoteResponse, node,
};

/// The channels that wait for answers, by the number of the RPC.
type Waiting = BTreeMap<u64, oneshot::Sender<Answer>>;

/// A server's RPCs. Clones share them.
#[derive(Clone)]
pub struct Network {
    id: NodeId,
    journal: Journal,
    numbers: Arc<AtomicU64>,
    waiting: Arc<Mutex<Waiting>>,
}

impl Network {
    /// Creates a server's network. `numbers` counts the RPCs of all nodes.
    pub fn new(id: NodeId, journal: Journal, numbers: Arc<AtomicU64>) -> Network {
        Network {
            id,
            journal,
            numbers,
            waiting: Arc::default(),
        }
    }

    /// Passes an answer to the task that waits for it, and returns whether there is one. Nobody waits
    /// for a duplicate, or for the answer to an RPC that has timed out or was made before a crash.
    pub fn answer(&self, call: u64, answer: Answer) -> bool {
        let waiting = self.waiting().remove(&call);
        waiting.is_some_and(|waiting| waiting.send(answer).is_ok())
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Connection;

    async fn new_client(&mut self, to: u64, _: &()) -> Connection {
        Connection {
            to: node(to),
            network: self.clone(),
        }
    }
}

/// A server's connection to one peer.
pub struct Connection {
    to: NodeId,
    network: Network,
}

type CommandError = RPCError<u64, (), RaftError<u64>>;

impl Connection {
    /// Sends a request and waits for the answer.
    async fn call(&self, request: Request) -> Result<Answer, NetworkError> {
        let network = &self.network;
        let call = network.numbers.fetch_add(1, Ordering::Relaxed);

        // The server closes a channel when its RPC times out.
        let (waiting, answer) = oneshot::channel();
        network.waiting().retain(|_, waiting| !waiting.is_closed());
        network.waiting().insert(call, waiting);

        network.journal.record(Effect::Request(Wire {
            from: network.id,
            to: self.to,
            call,
            content: Content::Request(request),
        }));
        answer.await.map_err(|closed| NetworkError::new(&closed))
    }
}

impl RaftNetwork<Types> for Connection {
    async fn append_entries(
        &mut self,
        request: AppendRequest,
        _: RPCOption,
    ) -> Result<AppendResponse, CommandError> {
        match self.call(Request::Append(request)).await? {
            Answer::Append(answer) => Ok(answer.response()),
            _ => unreachable!("a response always matches its request's kind"),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest,
        _: RPCOption,
    ) -> Result<VoteResponse, CommandError> {
        match self.call(Request::Vote(request)).await? {
            Answer::Vote(answer) => Ok(answer),
            _ => unreachable!("a response always matches its request's kind"),
        }
    }

    /// Sends a snapshot in one message. The crate leaves this RPC's timeout to the network.
    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: openraft::Snapshot<Types>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<Types, Fatal<u64>>> {
        let snapshot = Snapshot {
            meta: snapshot.meta,
            values: *snapshot.snapshot,
        };
        let call = self.call(Request::Snapshot(vote, snapshot));

        let mut call = pin!(tokio::time::timeout(option.hard_ttl(), call));
        let mut cancel = pin!(cancel);
        let result = poll_fn(|cx| match cancel.as_mut().poll(cx) {
            Poll::Ready(closed) => Poll::Ready(Err(closed)),
            Poll::Pending => call.as_mut().poll(cx).map(Ok),
        });

        match result.await?.map_err(|late| NetworkError::new(&late))?? {
            Answer::Snapshot(vote) => Ok(SnapshotResponse::new(vote)),
            _ => unreachable!("a response always matches its request's kind"),
        }
    }
}
