//! The messages between servers.

use modelfuzz::NodeId;

use crate::types::{
    AppendRequest, AppendResponse, Raft, Snapshot, Vote, VoteRequest, VoteResponse, index,
};

/// A message on a link.
#[derive(Clone, Debug)]
pub struct Wire {
    pub from: NodeId,
    pub to: NodeId,
    /// The RPC number, which a response shares with its request.
    pub call: u64,
    pub content: Content,
}

#[derive(Clone, Debug)]
pub enum Content {
    Request(Request),
    /// The response to a request.
    Response(Asked, Answer),
}

/// A request to another server.
#[derive(Clone, Debug)]
pub enum Request {
    /// Asks for a vote.
    Vote(VoteRequest),
    /// Sends entries. A request without entries is a heartbeat.
    Append(AppendRequest),
    /// Sends a leader's snapshot.
    Snapshot(Vote, Snapshot),
}

impl Request {
    /// Returns the sender's vote.
    pub fn vote(&self) -> Vote {
        match self {
            Request::Vote(request) => request.vote,
            Request::Append(request) => request.vote,
            Request::Snapshot(vote, _) => *vote,
        }
    }

    /// Lets a server handle the request. Returns `None` if it does not answer.
    pub async fn pass_to(self, raft: Raft) -> Option<Answer> {
        match self {
            Request::Vote(request) => raft.vote(request).await.ok().map(Answer::Vote),
            Request::Append(request) => {
                let response = raft.append_entries(request).await.ok()?;
                Appended::of(&response).map(Answer::Append)
            }
            Request::Snapshot(vote, snapshot) => {
                let response = raft.install_full_snapshot(vote, snapshot.into()).await;
                Some(Answer::Snapshot(response.ok()?.vote))
            }
        }
    }
}

/// A server's answer.
#[derive(Clone, Debug)]
pub enum Answer {
    Vote(VoteResponse),
    Append(Appended),
    /// The receiver's vote after a snapshot, which is the sender's vote unless it has refused.
    Snapshot(Vote),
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

    pub fn response(self) -> AppendResponse {
        match self {
            Appended::Success => AppendResponse::Success,
            Appended::Conflict => AppendResponse::Conflict,
            Appended::HigherVote(vote) => AppendResponse::HigherVote(vote),
        }
    }
}

/// The request data that the spec needs to describe the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asked {
    /// The term of the request.
    pub term: u64,
    /// The index of the entry before the sent entries.
    pub previous: u64,
    /// The index of the last sent entry, or `previous` if the request has no entries.
    pub last: u64,
}

impl Asked {
    pub fn of(request: &Request) -> Asked {
        let (previous, last) = match request {
            Request::Vote(_) => (0, 0),
            Request::Append(request) => {
                let previous = index(request.prev_log_id);
                let last = request.entries.last();
                (previous, last.map_or(previous, |entry| entry.log_id.index))
            }
            Request::Snapshot(_, snapshot) => (0, snapshot.index()),
        };

        Asked {
            term: request.vote().leader_id.term,
            previous,
            last,
        }
    }
}
