//! A server's network. RPCs wait here to be sent by the node, and then for their response.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::{Result, bail};
use async_raft::RaftNetwork;
use async_raft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, ConflictOpt, InstallSnapshotRequest,
    InstallSnapshotResponse, VoteRequest, VoteResponse,
};
use async_trait::async_trait;
use tokio::sync::oneshot;

use crate::disk::Write;

/// A request to another server. It can be copied, because a message may arrive twice.
#[derive(Clone, Debug)]
pub enum Request {
    Vote(Arc<VoteRequest>),
    Append(Arc<AppendEntriesRequest<Write>>),
}

#[derive(Clone, Debug)]
pub enum Answer {
    Vote(Arc<VoteResponse>),
    Append(Arc<AppendEntriesResponse>),
}

/// Copies a request. The crate's types do not implement `Clone`.
pub fn vote_request(original: &VoteRequest) -> VoteRequest {
    VoteRequest::new(
        original.term,
        original.candidate_id,
        original.last_log_index,
        original.last_log_term,
    )
}

pub fn append_request(original: &AppendEntriesRequest<Write>) -> AppendEntriesRequest<Write> {
    AppendEntriesRequest {
        term: original.term,
        leader_id: original.leader_id,
        prev_log_index: original.prev_log_index,
        prev_log_term: original.prev_log_term,
        entries: original.entries.clone(),
        leader_commit: original.leader_commit,
    }
}

fn vote_response(original: &VoteResponse) -> VoteResponse {
    VoteResponse {
        term: original.term,
        vote_granted: original.vote_granted,
    }
}

fn append_response(original: &AppendEntriesResponse) -> AppendEntriesResponse {
    let conflict = |original: &ConflictOpt| ConflictOpt {
        term: original.term,
        index: original.index,
    };
    AppendEntriesResponse {
        term: original.term,
        success: original.success,
        conflict_opt: original.conflict_opt.as_ref().map(conflict),
    }
}

#[derive(Debug)]
pub struct Call {
    pub to: u64,
    pub request: Request,
    pub waiting: oneshot::Sender<Answer>,
}

/// Pending RPCs, shared between a server and its node.
#[derive(Clone, Debug, Default)]
pub struct Calls(Arc<Mutex<Vec<Call>>>);

impl Calls {
    pub fn take(&self) -> Vec<Call> {
        std::mem::take(&mut self.lock())
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Call>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the response until the crate times out.
    async fn call(&self, to: u64, request: Request) -> Result<Answer> {
        let (waiting, answer) = oneshot::channel();
        self.lock().push(Call {
            to,
            request,
            waiting,
        });

        Ok(answer.await?)
    }
}

#[async_trait]
impl RaftNetwork<Write> for Calls {
    async fn append_entries(
        &self,
        to: u64,
        request: AppendEntriesRequest<Write>,
    ) -> Result<AppendEntriesResponse> {
        match self.call(to, Request::Append(Arc::new(request))).await? {
            Answer::Append(answer) => Ok(append_response(&answer)),
            Answer::Vote(_) => unreachable!("a response always matches its request's kind"),
        }
    }

    async fn install_snapshot(
        &self,
        _: u64,
        _: InstallSnapshotRequest,
    ) -> Result<InstallSnapshotResponse> {
        bail!("there are no snapshots")
    }

    async fn vote(&self, to: u64, request: VoteRequest) -> Result<VoteResponse> {
        match self.call(to, Request::Vote(Arc::new(request))).await? {
            Answer::Vote(answer) => Ok(vote_response(&answer)),
            Answer::Append(_) => unreachable!("a response always matches its request's kind"),
        }
    }
}
