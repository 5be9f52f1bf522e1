//! Scenarios with membership changes.

use raft::canary;
use raft::eraftpb::MessageType::*;

use super::MAX_NODES;
use super::step::{Kind, Step};
use super::world::{Item, World};

#[derive(Default)]
pub struct Scenarios {
    /// The changes that have competed with a change of a later term.
    older_changes: Vec<Item>,
    /// Whether each node has removed itself as the leader, with further uncommitted entries.
    removed_itself: [bool; MAX_NODES],
    /// The term in which each leader has removed each peer.
    removed_in: [[u64; MAX_NODES]; MAX_NODES],
    /// Whether each leader has added each peer again, which has had no append request since.
    added_again: [[bool; MAX_NODES]; MAX_NODES],
}

impl Scenarios {
    pub fn check(&mut self, step: &Step, world: &World) {
        self.competing_changes(step, world);
        self.leader_removes_itself(step, world);
        self.removed_and_added(step, world);

        let commits = step.kind == Kind::Change
            && step.before.leads()
            && step.after.commit > step.before.commit;
        if canary!("change_commits_entries", commits) {
            canary!("change_commits_during_read", step.before.reads > 0);
        }
    }

    /// Two logs have uncommitted changes of different terms, and the older change is committed.
    fn competing_changes(&mut self, step: &Step, world: &World) {
        let is_open = |item: &&Item| item.is_change && item.index > world.commit();

        for new in step.added.iter().filter(is_open) {
            for other in world
                .others(step.node)
                .filter(|other| !world.has(*other, *new))
            {
                for rival in world.logs[other].iter().filter(is_open) {
                    if rival.term != new.term && !world.has(step.node, *rival) {
                        self.older_changes
                            .push(if rival.term < new.term { *rival } else { *new });
                    }
                }
            }
        }

        canary!(
            "older_change_wins",
            self.older_changes
                .iter()
                .any(|item| world.is_committed(*item))
        );
    }

    /// A leader removes itself, and leads again after a further change.
    fn leader_removes_itself(&mut self, step: &Step, world: &World) {
        let removed_itself = &mut self.removed_itself[step.node];
        if *removed_itself && step.elected() {
            let changes = world.committed.iter().filter(|item| item.is_change);
            canary!("removed_leader_returns", changes.count() > 1);
        }

        *removed_itself |=
            step.kind == Kind::Change && step.deposed() && step.after.last > step.after.commit;
    }

    /// One leader removes a peer and adds it again, and then gets an acknowledgement from before that.
    fn removed_and_added(&mut self, step: &Step, world: &World) {
        if let Some(request) = step.got_fresh(MsgAppend) {
            self.added_again[request.from][step.node] = false;
        }

        let (removed_in, added_again) = (
            &mut self.removed_in[step.node],
            &mut self.added_again[step.node],
        );
        if step.kind == Kind::Change && step.after.leads() {
            for peer in world.others(step.node) {
                match (step.before.has_member(peer), step.after.has_member(peer)) {
                    (true, false) => removed_in[peer] = step.after.term,
                    (false, true) => added_again[peer] = removed_in[peer] == step.after.term,
                    _ => {}
                }
            }
        }

        if let Some(response) = step.got_as_leader(MsgAppendResponse) {
            let is_old = added_again[response.from] && removed_in[response.from] == response.term;
            canary!(
                "acknowledgement_from_before_removal",
                !response.reject && is_old
            );
        }
    }
}
