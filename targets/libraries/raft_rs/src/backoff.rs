//! Slows down a candidate that cannot win, so that it does not block the election.
//!
//! A node that has missed a membership change campaigns for ever (Ongaro's thesis, 4.2.3), and may not know
//! the member that could win. That member's vote requests are ignored until its term catches up. With random
//! election timeouts, this happens by chance. Ours are fixed, so the slower node would never catch up.

use raft::eraftpb::{Message, MessageType};
use raft::{INVALID_ID, Raft};

use crate::storage::Log;

/// The factor by which the clock of such a candidate is slower. The clock must not stop, because a leader
/// with a lower term learns about the candidate's term only from its vote requests.
const SLOWDOWN: usize = 8;

#[derive(Default)]
pub struct Backoff {
    /// The index and term of the latest committed entry that a refused vote has named.
    committed: (u64, u64),
    ticks: usize,
}

impl Backoff {
    /// Looks at an incoming message.
    pub fn observe(&mut self, message: &Message) {
        if message.msg_type == MessageType::MsgRequestVoteResponse && message.reject {
            self.committed = self.committed.max((message.commit, message.commit_term));
        }
    }

    /// Counts a tick, and returns whether the crate should not see it.
    pub fn skips_tick(&mut self, raft: &Raft<Log>) -> bool {
        self.ticks += 1;

        // Every leader has all committed entries.
        let (index, term) = self.committed;
        let cannot_win = index > raft.raft_log.committed && !raft.raft_log.match_term(index, term);

        cannot_win && raft.leader_id == INVALID_ID && !self.ticks.is_multiple_of(SLOWDOWN)
    }
}
