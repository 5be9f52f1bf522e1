//! The injected bugs, which show that modelfuzz finds them.

use std::hint::black_box;

use raft::eraftpb::{Message, MessageType};
use raft::{RawNode, StateRole, Storage};

modelfuzz::injected_bugs! {
    "raft_rs",
    DoubleVote("double_vote",
        "a candidate that receives a vote counts one vote too many; this elects it in clusters \
         of 4 or more"),
    AckBeforeSync("ack_before_sync", "replies are sent before their promises are durable"),
    SkipPreVote("skip_pre_vote", "with pre-vote=on, nodes start elections without pre-votes"),
    HastyTransfer("hasty_transfer",
        "with transfer=on, leaders transfer leadership to nodes that lack entries"),
    LossySnapshot("lossy_snapshot", "with snapshots=on, snapshots lack the last write"),
    RemovedLeaderStays("removed_leader_stays",
        "with membership=on, a leader that is no longer a member stays the leader (see \
         README.md)"),
    WrongChange("wrong_change", "with membership=on, a node does not remove a member"),
    SkipJoint("skip_joint",
        "with membership=joint, a node uses the new members without joint consensus"),
    LoneVoteNotPersisted("lone_vote_not_persisted",
        "a vote is not written to the disk if the term and the commit index stay the same"),
    RestoreKeepsTail("restore_keeps_tail",
        "with snapshots=on, entries after a leader's snapshot stay on the disk"),
    TickDuringSnapshot("tick_during_snapshot",
        "with snapshots=on, timers run before a new snapshot is durable (see FINDINGS.md)"),
    MergeIntoEmpty("merge_into_empty",
        "with batch-append=on, the crate may merge entries into an empty message (see FINDINGS.md)"),
    LeadsBeforeSync("leads_before_sync",
        "with single-voter=on, a leader may send before its term is durable (see FINDINGS.md)"),
    CampaignsBeforeSync("campaigns_before_sync",
        "with single-voter=on, timers run while a follower's entries are pending (see FINDINGS.md)"),
    SilentNonVoter("silent_non_voter",
        "a node ignores an old leader that gets no vote requests from it (see FINDINGS.md)"),
    Segfault("segfault", "a write to an invalid address, after a leader committed an entry"),
    Hang("hang", "an endless loop, after a leader committed an entry"),
    StackOverflow("stack_overflow", "an endless recursion, after a leader committed an entry"),
    ThreadPanic("thread_panic", "a panic in another thread, after a leader committed an entry"),
}

impl Bug {
    /// Triggers the bugs that occur after a leader has committed an entry.
    pub fn on_leader_commit(self) {
        match self {
            Bug::Segfault => write_to_nowhere(),
            Bug::Hang => hang(),
            Bug::StackOverflow => {
                black_box(descend(0));
            }
            Bug::ThreadPanic => panic_elsewhere(),
            _ => {}
        }
    }
}

/// Adds a vote that nobody sent, if the node is a candidate.
pub fn forge_vote<S: Storage>(node: &mut RawNode<S>) {
    if node.raft.state != StateRole::Candidate {
        return;
    }

    let voted = node.raft.prs().votes();
    let voters = node.raft.prs().conf().voters().ids();
    // The set is unordered, so the smallest number is used.
    let silent = voters.iter().filter(|id| !voted.contains_key(id)).min();
    let Some(silent) = silent else { return };

    let forged = Message {
        msg_type: MessageType::MsgRequestVoteResponse,
        from: silent,
        to: node.raft.id,
        term: node.raft.term,
        ..Message::default()
    };
    node.step(forged)
        .expect("the crate accepts the vote of a member");
}

/// Removes the last write from the snapshot in a message.
pub fn shorten_snapshot(message: &mut Message) {
    if message.msg_type == MessageType::MsgSnapshot {
        let snapshot = message.mut_snapshot();
        // Each write takes eight bytes.
        snapshot.data = snapshot.data.slice(..snapshot.data.len().saturating_sub(8));
    }
}

fn write_to_nowhere() {
    // This is not the null pointer, because debug builds check for it and panic. The bug must cause
    // a segmentation fault.
    let nowhere = std::ptr::without_provenance_mut::<u8>(8);
    // SAFETY: none. The write is the injected bug. The first page is never mapped, so the processor
    // raises an exception.
    unsafe { nowhere.write_volatile(1) };
}

fn hang() {
    loop {
        std::hint::spin_loop();
    }
}

#[allow(unconditional_recursion, reason = "the injected bug")]
fn descend(depth: u64) -> u64 {
    let frame = black_box([depth; 64]);
    descend(depth + 1) + frame.iter().sum::<u64>()
}

#[allow(clippy::disallowed_methods, reason = "the injected bug")]
fn panic_elsewhere() {
    let _ = std::thread::spawn(|| panic!("injected bug: a panic in another thread")).join();
}
