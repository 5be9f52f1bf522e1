//! Scenarios with snapshots from a leader.

use raft::eraftpb::MessageType::*;
use raft::{ProgressState, canary};

use super::MAX_NODES;
use super::step::{Kind, Step};
use super::world::World;

#[derive(Default)]
pub struct Scenarios {
    nodes: [Node; MAX_NODES],
}

#[derive(Default)]
struct Node {
    has_restarted_from_snapshot: bool,
    /// The term in which the node was elected with nothing but a snapshot.
    led_from_snapshot: u64,
    has_replaced_longer_log: bool,
    /// The term in which the node installed its last snapshot.
    installed_in: u64,
    /// The index of a snapshot that a crash has lost, and the term in which it was installed.
    lost: Option<(u64, u64)>,
    /// The members of a snapshot that has put the node into joint consensus.
    joint: Option<(u8, u8)>,
}

impl Scenarios {
    pub fn check(&mut self, step: &Step, world: &World) {
        self.leader_from_snapshot(step, world);
        stale_response(step, world);
        snapshot_inside_log(step, world);
        older_snapshot(step, world);

        let node = &mut self.nodes[step.node];
        node.append_straddles_snapshot(step, world);
        node.snapshot_replaces_longer_log(step, world);
        node.lost_snapshot(step, world);
        node.joint_snapshot(step);
    }

    /// A node whose log is only a received snapshot is elected, and sends a snapshot in turn.
    fn leader_from_snapshot(&mut self, step: &Step, world: &World) {
        if step.elected() && step.before.last > 0 && step.before.last == world.snapshots[step.node]
        {
            self.nodes[step.node].led_from_snapshot = step.after.term;
        }

        let sender = &self.nodes[step.message.from];
        let installs = step.restored && step.kind == Kind::Message;
        canary!(
            "snapshot_passed_on",
            installs && step.message.term == sender.led_from_snapshot
        );
    }
}

impl Node {
    /// An append request begins before a received snapshot, and ends after it.
    fn append_straddles_snapshot(&mut self, step: &Step, world: &World) {
        self.has_restarted_from_snapshot |= step.restarted();
        self.has_restarted_from_snapshot &= !step.restored;

        let snapshot = world.snapshots[step.node];
        if let Some(request) = step.got_fresh(MsgAppend)
            && canary!(
                "append_straddles_snapshot",
                request.index < snapshot && snapshot < request.last()
            )
        {
            canary!(
                "append_straddles_snapshot_after_restart",
                self.has_restarted_from_snapshot
            );
        }
    }

    /// A snapshot replaces a longer log, and the node restarts before it appends anything.
    fn snapshot_replaces_longer_log(&mut self, step: &Step, world: &World) {
        let restarts_from_it = step.restarted() && step.after.last == world.snapshots[step.node];
        canary!(
            "restart_after_shorter_snapshot",
            self.has_replaced_longer_log && restarts_from_it
        );

        self.has_replaced_longer_log &= step.added.is_empty();
        self.has_replaced_longer_log |= step.restored && step.before.last > step.after.last;
    }

    /// A crash loses a received snapshot. Then the entries after it arrive, or another leader's snapshot.
    fn lost_snapshot(&mut self, step: &Step, world: &World) {
        if step.restarted() && step.after.commit < world.snapshots[step.node] {
            self.lost = Some((world.snapshots[step.node], self.installed_in));
        }
        if step.restored {
            self.installed_in = step.after.term;
        }

        let Some((index, term)) = self.lost else {
            return;
        };
        if let Some(request) = step.got_fresh(MsgAppend) {
            let follows = request.index >= index && request.term == term;
            canary!(
                "append_after_lost_snapshot",
                follows && step.before.last < index
            );
        }

        let is_later = step.restored && step.after.term > term;
        canary!(
            "snapshot_after_lost_snapshot",
            is_later && step.before.commit < index
        );
    }

    /// A snapshot puts a node into joint consensus, in which it is then elected.
    fn joint_snapshot(&mut self, step: &Step) {
        let members = step.after.members;
        if step.restored && members.1 != 0 && members != step.before.members {
            self.joint = Some(members);
        }

        canary!(
            "elected_by_joint_snapshot",
            step.elected() && self.joint == Some(members)
        );
    }
}

/// An old response arrives after its sender has acknowledged a snapshot, or while one is on its way.
fn stale_response(step: &Step, world: &World) {
    let Some(response) = step.got_as_leader(MsgAppendResponse) else {
        return;
    };
    let (before, after) = (step.sender_before, step.sender_after);

    let snapshot = world.snapshots[response.from];
    let is_covered = snapshot >= response.index.max(1) && before.matched >= snapshot;
    canary!("rejection_after_snapshot", response.reject && is_covered);

    let is_pending = [before.state, after.state] == [ProgressState::Snapshot; 2];
    canary!(
        "acknowledgement_during_snapshot",
        is_pending && after.matched > before.matched
    );
}

/// A snapshot ends at an entry in the middle of the log, which the node does not know to be committed.
fn snapshot_inside_log(step: &Step, world: &World) {
    let Some(snapshot) = step.got_fresh(MsgSnapshot) else {
        return;
    };

    let is_inside = !step.restored
        && (step.before.commit + 1..step.before.last).contains(&snapshot.index)
        && world.term_at(step.node, snapshot.index) == snapshot.log_term;

    if canary!("snapshot_inside_log", is_inside) {
        let mut later = world.logs[step.node][snapshot.index as usize..].iter();
        canary!(
            "snapshot_before_needed_entry",
            later.any(|item| world.is_barely_committed(*item))
        );
    }
}

/// A snapshot arrives after a newer one.
fn older_snapshot(step: &Step, world: &World) {
    if let Some(snapshot) = step.got_fresh(MsgSnapshot)
        && canary!(
            "older_snapshot",
            snapshot.index < world.snapshots[step.node]
        )
    {
        canary!(
            "older_snapshot_with_other_members",
            snapshot.members != step.before.members
        );
    }
}
