//! Scenarios with reads, forwarded writes and leadership transfers.

use raft::canary;
use raft::eraftpb::MessageType::*;

use super::MAX_NODES;
use super::step::{Kind, Step};
use super::world::World;

#[derive(Default)]
pub struct Scenarios {
    /// The term in which each node has installed a snapshot as the target of a transfer, and the term of the
    /// election that this transfer has started.
    caught_up_in: [u64; MAX_NODES],
    took_over_in: [u64; MAX_NODES],
    /// The term in which each node has stepped down for lack of a quorum, and whether it had pending reads.
    lost_quorum: [Option<(u64, bool)>; MAX_NODES],
}

impl Scenarios {
    pub fn check(&mut self, step: &Step, world: &World) {
        self.transfer_by_snapshot(step, world);
        self.response_after_lost_quorum(step);
        follower_read(step, world);
        late_transfer(step, world);

        let is_own = step
            .got(MsgPropose)
            .is_some_and(|write| write.from == step.node);
        canary!("forwarded_write_returns", is_own && step.before.leads());
    }

    /// The target of a transfer installs a snapshot, and then becomes the next leader.
    fn transfer_by_snapshot(&mut self, step: &Step, world: &World) {
        let (node, term) = (step.node, step.after.term);

        let sender = world.views[step.message.from];
        if step.restored && sender.transferee == Some(node) && sender.term == term {
            self.caught_up_in[node] = term;
        }
        if step.got(MsgTimeoutNow).is_some()
            && step.after.campaigns()
            && self.caught_up_in[node] + 1 == term
        {
            self.took_over_in[node] = term;
        }

        canary!(
            "transfer_by_snapshot",
            step.elected() && term > 1 && self.took_over_in[node] == term
        );
    }

    /// A leader steps down for lack of a quorum, and then gets a response that it was waiting for.
    fn response_after_lost_quorum(&mut self, step: &Step) {
        let lost_quorum = &mut self.lost_quorum[step.node];
        if step.kind == Kind::Tick && step.deposed() {
            *lost_quorum = Some((step.after.term, step.before.reads > 0));
        }

        let Some((term, had_reads)) = *lost_quorum else {
            return;
        };
        if [step.after.term, step.message.term] != [term; 2] {
            return;
        }

        if let Some(response) = step.got(MsgAppendResponse) {
            canary!(
                "acknowledgement_after_lost_quorum",
                !response.reject && response.index > step.after.commit
            );
        }
        if let Some(response) = step.got(MsgHeartbeatResponse) {
            canary!(
                "read_confirmed_after_lost_quorum",
                had_reads && response.confirms_read
            );
        }
    }
}

/// The index of a follower's read names a lost entry in its log, or is beyond the log after a restart.
fn follower_read(step: &Step, world: &World) {
    let Some(answer) = step.got_fresh(MsgReadIndexResp) else {
        return;
    };

    let item = world.item(step.node, answer.index);
    canary!(
        "read_index_at_lost_entry",
        item.is_some_and(|item| world.is_lost(item))
    );

    let has_restarted = world.restarted_in[step.node] == answer.term;
    canary!(
        "read_index_beyond_log",
        has_restarted && answer.index > step.after.last
    );
}

/// A TimeoutNow request reaches a node that should not campaign.
fn late_transfer(step: &Step, world: &World) {
    let Some(request) = step.got_fresh(MsgTimeoutNow) else {
        return;
    };
    let (node, before) = (step.node, step.before);

    canary!("transfer_to_removed_node", !before.has_member(node));

    if canary!("transfer_to_lagging_node", world.lacks_committed(node)) {
        canary!(
            "transfer_to_restarted_node",
            world.restarted_in[node] == request.term
        );
    }
}
