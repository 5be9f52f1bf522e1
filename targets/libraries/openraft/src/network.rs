//! A server's network. It keeps the server's calls until the node sends them as messages. The
//! server then waits for the response or gives up.

use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use openraft::error::{
    Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError,
};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::SnapshotResponse;
use openraft::{OptionalSend, Snapshot};
use tokio::sync::oneshot;

use crate::types::{
    AppendRequest, AppendResponse, StorageError, Types, Vote, VoteRequest, VoteResponse,
};

/// A request to another server.
#[derive(Clone, Debug)]
pub enum Request {
    /// Asks for a vote.
    Vote(VoteRequest),
    /// Sends entries. A request without entries is a heartbeat.
    Append(AppendRequest),
}

/// A server's answer.
#[derive(Clone, Debug)]
pub enum Answer {
    /// The answer to a vote request.
    Vote(VoteResponse),
    /// The answer to an append request.
    Append(Appended),
}

/// The crate's answer to an append request. The crate's own type does not implement `Clone`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Appended {
    /// The server stored the entries.
    Success,
    /// The entry before the first sent entry differs.
    Conflict,
    /// The server knows a later vote.
    HigherVote(Vote),
}

impl Appended {
    /// Converts the crate's answer. Returns `None` for an answer that the crate never creates
    /// itself.
    pub fn of(response: &AppendResponse) -> Option<Appended> {
        match response {
            AppendResponse::Success => Some(Appended::Success),
            AppendResponse::Conflict => Some(Appended::Conflict),
            AppendResponse::HigherVote(vote) => Some(Appended::HigherVote(*vote)),
            AppendResponse::PartialSuccess(_) => None,
        }
    }

    fn response(self) -> AppendResponse {
        match self {
            Appended::Success => AppendResponse::Success,
            Appended::Conflict => AppendResponse::Conflict,
            Appended::HigherVote(vote) => AppendResponse::HigherVote(vote),
        }
    }
}

/// A call that has not been sent.
#[derive(Debug)]
pub struct Call {
    /// The crate's ID for the receiver.
    pub to: u64,
    pub request: Request,
    /// The channel on which the server waits for the answer.
    pub waiting: oneshot::Sender<Answer>,
}

/// A server's calls. Clones share the list.
#[derive(Clone, Debug, Default)]
pub struct Calls(Arc<Mutex<Vec<Call>>>);

impl Calls {
    /// Returns the calls since the last time, in order.
    pub fn take(&self) -> Vec<Call> {
        std::mem::take(&mut self.lock())
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Call>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl RaftNetworkFactory<Types> for Calls {
    type Network = Connection;

    async fn new_client(&mut self, to: u64, _: &()) -> Connection {
        Connection {
            to,
            calls: self.clone(),
        }
    }
}

/// A server's connection to one peer.
#[derive(Debug)]
pub struct Connection {
    to: u64,
    calls: Calls,
}

type CommandError = RPCError<u64, (), RaftError<u64>>;

impl Connection {
    /// Sends a request and waits for the answer. The crate stops waiting after its own timeout.
    async fn call(&self, request: Request) -> Result<Answer, CommandError> {
        let (waiting, answer) = oneshot::channel();
        self.calls.lock().push(Call {
            to: self.to,
            request,
            waiting,
        });

        answer
            .await
            .map_err(|closed| RPCError::Network(NetworkError::new(&closed)))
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
            Answer::Vote(_) => unreachable!("a response always matches its request's kind"),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest,
        _: RPCOption,
    ) -> Result<VoteResponse, CommandError> {
        match self.call(Request::Vote(request)).await? {
            Answer::Vote(answer) => Ok(answer),
            Answer::Append(_) => unreachable!("a response always matches its request's kind"),
        }
    }

    /// There are no snapshots.
    async fn full_snapshot(
        &mut self,
        _: Vote,
        _: Snapshot<Types>,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<Types, Fatal<u64>>> {
        let error: StorageError = crate::storage::unused("a snapshot");
        Err(StreamingError::StorageError(error))
    }
}
