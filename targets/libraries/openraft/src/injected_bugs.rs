//! The injected bugs: writes that do not reach the disk, messages that are sent too early, and a
//! panic in a task.

use crate::disk::Write;
use crate::types::Vote;

modelfuzz::injected_bugs! {
    "openraft",
    Vote("vote_not_persisted", "votes are not written to the disk"),
    Victory("victory_not_persisted", "the disk does not record that a vote has won"),
    LastEntry("last_entry_not_persisted", "the last entry of a write does not reach the disk"),
    Conflict("conflict_not_persisted", "entries that conflict with the leader's stay on the disk"),
    AckBeforeSync("ack_before_sync", "messages are sent before their promises are durable"),
    ApplyPanics("apply_panics",
        "the state machine panics, in a task of the crate, when it applies a client's value"),
}

/// Returns the part of a write that reaches the disk despite an injected bug.
pub fn surviving(write: Write, bug: Option<Bug>) -> Option<Write> {
    match (write, bug) {
        (Write::Vote(_), Some(Bug::Vote)) => None,
        (Write::Vote(vote), Some(Bug::Victory)) => Some(Write::Vote(Vote {
            committed: false,
            ..vote
        })),
        (Write::Append(mut entries), Some(Bug::LastEntry)) => {
            entries.pop();
            Some(Write::Append(entries))
        }
        (Write::Truncate(_), Some(Bug::Conflict)) => None,
        (write, _) => Some(write),
    }
}
