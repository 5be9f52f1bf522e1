//! Scenarios in which entries are replaced or lost.

use raft::canary;
use raft::eraftpb::MessageType::*;

use super::MAX_NODES;
use super::step::Step;
use super::world::{Item, World};

#[derive(Default)]
pub struct Scenarios {
    /// The uncommitted entries of earlier terms that a leader knew to be on a majority.
    on_majority: Vec<Item>,
    /// A replaced entry that a restart has brought back to each node.
    returned: [Option<Item>; MAX_NODES],
    /// Whether each node's last append request ended before a barely committed entry.
    had_short_append: [bool; MAX_NODES],
    /// Whether each node has lost an entry that it had committed as the leader.
    lost_own_commit: [bool; MAX_NODES],
}

impl Scenarios {
    pub fn check(&mut self, step: &Step, world: &World) {
        self.figure_8(step, world);
        self.truncation_undone(step, world);
        self.short_append(step, world);
        self.commit_before_own_disk(step);
        acknowledgement_of_lost_entry(step, world);
        commit_past_match(step, world);
        unsynced_truncation(step, world);
    }

    /// A leader learns that a majority has an entry of an earlier term, which is then replaced.
    fn figure_8(&mut self, step: &Step, world: &World) {
        let matched = step.sender_after.matched;
        if step
            .got_as_leader(MsgAppendResponse)
            .is_some_and(|response| !response.reject)
            && matched > world.commit()
            && let Some(item) = world.item(step.node, matched)
            && item.term < step.after.term
            && 2 * world.holders(item) > world.nodes
        {
            self.on_majority.push(item);
        }

        canary!(
            "figure_8",
            step.truncated()
                .iter()
                .any(|item| self.on_majority.contains(item))
        );
    }

    /// A restart brings back a replaced entry, and the node is elected with it.
    fn truncation_undone(&mut self, step: &Step, world: &World) {
        let (node, returned) = (step.node, &mut self.returned[step.node]);
        if step.restarted()
            && let Some(item) = step
                .added
                .iter()
                .find(|item| world.truncated[node].contains(item))
        {
            *returned = Some(*item);
        }

        canary!(
            "elected_with_replaced_entry",
            step.elected() && returned.is_some_and(|item| world.has(node, item))
        );
    }

    /// An old append request ends before a barely committed entry, and its receiver is then elected.
    fn short_append(&mut self, step: &Step, world: &World) {
        let had_short_append = &mut self.had_short_append[step.node];
        canary!(
            "elected_after_short_append",
            *had_short_append && step.elected()
        );

        if let Some(request) = step.got_fresh(MsgAppend) {
            let next = world.item(step.node, request.last() + 1);
            *had_short_append = request.count > 0
                && request.index >= step.before.commit
                && next.is_some_and(|item| world.is_barely_committed(item));
        }
    }

    /// A leader commits an entry, and loses it in a crash.
    fn commit_before_own_disk(&mut self, step: &Step) {
        let has_lost = &mut self.lost_own_commit[step.node];
        canary!("leads_after_losing_own_commit", *has_lost && step.elected());

        let loses = step.restarted() && step.before.leads() && step.after.last < step.before.commit;
        *has_lost |= canary!("leader_loses_own_commit", loses);
    }
}

/// A leader gets an acknowledgement from an earlier term, of an entry that it has since lost.
fn acknowledgement_of_lost_entry(step: &Step, world: &World) {
    let Some(response) = step.got(MsgAppendResponse) else {
        return;
    };
    let (node, before) = (step.node, step.before);

    let is_old = !response.reject && before.leads() && response.term < before.term;
    let is_named = |item: &Item| (item.index, item.term) == (response.index, response.term);

    if canary!(
        "acknowledgement_of_lost_entry",
        is_old && world.truncated[node].iter().any(is_named)
    ) {
        let is_open =
            response.index > before.commit && world.term_at(node, response.index) == before.term;
        canary!("old_acknowledgement_could_commit", is_open);
    }
}

/// An accepted append request has a commit index beyond its entries, where the follower has a lost entry.
fn commit_past_match(step: &Step, world: &World) {
    if let Some(request) = step.got_fresh(MsgAppend)
        && request.index >= step.before.commit
        && world.term_at(step.node, request.index) == request.log_term
        && request.commit > request.last()
        && let Some(next) = world.item(step.node, request.last() + 1)
        && canary!("commit_past_match", world.is_lost(next))
    {
        canary!("commit_past_match_at_change", next.is_change);
    }
}

/// Another leader's entries are replaced before they are synced, or come back with a later request.
fn unsynced_truncation(step: &Step, world: &World) {
    if step.truncated().is_empty() {
        return;
    }

    let is_unsynced =
        |item: &Item| item.index > step.before.persisted && item.proposer != step.node;
    canary!(
        "unsynced_entry_replaced",
        !step.restored && step.truncated().iter().any(is_unsynced)
    );

    let was_replaced = |item: &Item| world.truncated[step.node].contains(item);
    canary!(
        "replaced_entry_returns",
        step.added.iter().any(was_replaced)
    );
}
