//! The state that nodes can report instead of events. MicroRaftState.tla defines the last four fields.

use std::collections::VecDeque;

use modelfuzz::NodeId;
use serde::{Serialize, Serializer};

use crate::leader::Read;
use crate::log::{Entry, Nodes};
use crate::node::{MicroRaft, Role};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct State<'a> {
    current_term: u64,
    voted_for: Option<NodeId>,
    state: Role,
    commit_index: u64,
    applied: u64,
    base: u64,
    votes_granted: Nodes,
    reads: &'a VecDeque<Read>,
    #[serde(skip_serializing_if = "Option::is_none")]
    match_index: Option<&'a [u64]>,
    log_tail: Vec<Entry>,
    base_term: u64,
    membership: Nodes,
    writes: (&'a [u64], usize),
}

impl State<'_> {
    pub fn of(node: &MicroRaft) -> State<'_> {
        State {
            current_term: node.term,
            voted_for: node.vote,
            state: node.role,
            commit_index: node.commit,
            applied: node.applied,
            base: node.log.snapshot.last,
            votes_granted: node.votes,
            reads: &node.reads,
            match_index: (node.role == Role::Leader).then_some(&node.matched),
            log_tail: node.log.after(0, usize::MAX),
            base_term: node.log.snapshot.last_term,
            membership: node.log.members(),
            writes: (&node.machine, node.machine.len()),
        }
    }
}

impl Serialize for Nodes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}
