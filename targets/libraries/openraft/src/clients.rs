//! The clients' operations: writes and membership changes.

use std::collections::BTreeSet;

use modelfuzz::{AdapterError, Domain, Operation, Request};
use openraft::ChangeMembers;

use crate::types::{Members, Raft, number};

pub const WRITE: &str = "write";
const SET_ROLE: &str = "set_role";
const SET_VOTERS: &str = "set_voters";

/// The arguments that name the new voters. They need not differ.
const VOTERS: [&str; 3] = ["a", "b", "c"];

/// Returns the operation that makes one server a voter, a learner or neither.
pub fn set_role() -> Operation {
    Operation::new(SET_ROLE)
        .with("server", Domain::Node)
        .with("role", Domain::one_of(["voter", "learner", "none"]))
        .with_weight(2)
}

/// Returns the operation that replaces all voters. With `retain`, former voters become learners.
pub fn set_voters() -> Operation {
    let mut operation = Operation::new(SET_VOTERS).with_weight(1);
    for name in VOTERS {
        operation = operation.with(name, Domain::Node);
    }
    operation.with("retain", Domain::one_of([false, true]))
}

/// A call to the crate.
pub enum Call {
    Write(u64),
    AddLearner(u64),
    Change {
        change: ChangeMembers<u64, ()>,
        retain: bool,
    },
}

impl Call {
    /// Translates a request to a leader that has these members.
    pub fn of(request: &Request, members: &Members) -> Result<Call, AdapterError> {
        match request.name() {
            WRITE => Ok(Call::Write(request.argument("value")?)),
            SET_ROLE => {
                let server = number(request.argument("server")?);
                let role: String = request.argument("role")?;
                Ok(Call::for_role(server, &role, members))
            }
            SET_VOTERS => {
                let mut voters = BTreeSet::new();
                for name in VOTERS {
                    voters.insert(number(request.argument(name)?));
                }

                Ok(Call::Change {
                    change: ChangeMembers::ReplaceAllVoters(voters),
                    retain: request.argument("retain")?,
                })
            }
            _ => Err(request.unhandled()),
        }
    }

    fn for_role(server: u64, role: &str, members: &Members) -> Call {
        let is_voter = members.voter_ids().any(|voter| voter == server);
        let change = match role {
            "voter" => ChangeMembers::AddVoters([(server, ())].into()),
            _ if is_voter => ChangeMembers::RemoveVoters([server].into()),
            "learner" => return Call::AddLearner(server),
            _ => ChangeMembers::RemoveNodes([server].into()),
        };

        let retain = role == "learner";
        Call::Change { change, retain }
    }

    /// Returns whether this call can run into the known bug `blocked_election`: servers that lose their
    /// vote may receive the entry that says so, and the others are no majority without them.
    pub fn may_block_election(&self, leader: u64, members: &Members) -> bool {
        let Call::Change { change, retain } = self else {
            return false;
        };

        let halves = members.get_joint_config();
        let current = halves.last().cloned().unwrap_or_default();
        let staying = match change {
            ChangeMembers::ReplaceAllVoters(voters) => voters.clone(),
            ChangeMembers::RemoveVoters(removed) => &current - removed,
            _ => current,
        };

        let is_received = *retain || !staying.contains(&leader);
        let has_majority = |half: &BTreeSet<u64>| (half & &staying).len() * 2 > half.len();
        is_received && !halves.iter().all(has_majority)
    }

    /// Makes the call, and waits until it returns.
    pub async fn make(self, raft: Raft) -> Result<(), String> {
        let result = match self {
            Call::Write(value) => raft.client_write(value).await,
            Call::AddLearner(server) => raft.add_learner(server, (), false).await,
            Call::Change { change, retain } => raft.change_membership(change, retain).await,
        };

        match result {
            Ok(_) => Ok(()),
            Err(error) if error.forward_to_leader::<()>().is_some() => {
                Err("not the leader".to_owned())
            }
            Err(_) => Err("refused".to_owned()),
        }
    }
}
