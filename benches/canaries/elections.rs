//! Scenarios with votes.

use raft::canary;
use raft::eraftpb::MessageType::*;

use super::MAX_NODES;
use super::step::Step;
use super::world::World;

#[derive(Default)]
pub struct Scenarios {
    /// The term of each node's last vote that did not change its term, and whether it has restarted since.
    lone_votes: [Option<(u64, bool)>; MAX_NODES],
    /// Each leader's match indexes, and those of them that name an entry which it has lost.
    matches: [[u64; MAX_NODES]; MAX_NODES],
    stale_matches: [[u64; MAX_NODES]; MAX_NODES],
}

impl Scenarios {
    pub fn check(&mut self, step: &Step, world: &World) {
        pre_vote_as_vote(step, world);
        stale_vote(step, world);
        self.lone_vote(step, world);
        self.stale_match(step, world);
    }

    /// A node votes without changing its term, restarts, and is asked by another up-to-date candidate.
    fn lone_vote(&mut self, step: &Step, world: &World) {
        let (before, after) = (step.before, step.after);
        let lone_vote = &mut self.lone_votes[step.node];
        if step.restarted()
            && let Some((_, has_restarted)) = lone_vote
        {
            *has_restarted = true;
        }

        let Some(request) = step.got(MsgRequestVote) else {
            return;
        };
        if before.vote.is_none() && after.vote.is_some() && before.term == after.term {
            *lone_vote = Some((after.term, false));
        }

        let is_up_to_date = (request.log_term, request.index) >= (after.last_term, after.last);
        let is_second = *lone_vote == Some((request.term, true))
            && after.term == request.term
            && before.vote.is_some_and(|vote| vote != request.from);

        if canary!("second_request_after_restart", is_second && is_up_to_date) {
            let second = world.views[request.from];
            let could_win = second.campaigns() && second.term == request.term;
            canary!(
                "second_request_could_elect",
                could_win && world.has_leader(request.term)
            );
        }
    }

    /// A node leads again after it has lost an entry that a peer had acknowledged.
    fn stale_match(&mut self, step: &Step, world: &World) {
        let (node, after) = (step.node, step.after);
        let (matches, stale) = (&mut self.matches[node], &mut self.stale_matches[node]);
        if step.restarted() {
            (*matches, *stale) = Default::default();
        }

        if let Some(response) = step.got_as_leader(MsgAppendResponse) {
            matches[response.from] = step.sender_after.matched;
            stale[response.from] = 0;
        }

        for peer in world.others(node) {
            if step
                .truncated()
                .first()
                .is_some_and(|first| matches[peer] >= first.index)
            {
                stale[peer] = matches[peer];
            }

            if canary!("stale_match_index", after.leads() && stale[peer] > 0) {
                let index = stale[peer].min(after.last);
                let is_open = index > after.commit && world.term_at(node, index) == after.term;
                canary!(
                    "stale_match_could_commit",
                    is_open && world.term_at(peer, index) != after.term
                );
            }
        }
    }
}

/// A candidate gets a pre-vote for its term from a node that voted for the leader, which has committed.
fn pre_vote_as_vote(step: &Step, world: &World) {
    let Some(response) = step.got(MsgRequestPreVoteResponse) else {
        return;
    };
    let voter = world.views[response.from];

    canary!(
        "pre_vote_could_elect",
        !response.reject
            && step.before.campaigns()
            && [step.before.term, voter.term] == [response.term; 2]
            && voter.vote.is_some_and(|vote| vote != step.node)
            && world
                .committed
                .last()
                .is_some_and(|last| last.term == response.term)
    );
}

/// A restarted candidate that lacks a committed entry gets a vote of an earlier term.
fn stale_vote(step: &Step, world: &World) {
    let Some(response) = step.got(MsgRequestVoteResponse) else {
        return;
    };

    let is_stale = !response.reject
        && step.before.campaigns()
        && response.term < step.before.term
        && world.restarted_in[step.node] >= response.term;

    if canary!("stale_vote", is_stale && world.lacks_committed(step.node)) {
        canary!(
            "stale_vote_beside_leader",
            world.has_leader(step.before.term)
        );
    }
}
