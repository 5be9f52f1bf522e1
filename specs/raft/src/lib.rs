//! The spec that the Raft targets share, and the translation of its events into observations.
//!
//! The targets report the events in `RaftEvents.tla`. If a system differs from the spec, its configuration or a module
//! that extends the spec says how.

pub mod known_bugs;
mod modules;
mod observe;
mod parts;

pub use modules::{EVENTS, PAPER, PRE_VOTE, RAFT, RETRIED_READS, SHARED, WITH_PARTS};
pub use observe::observe;
pub use parts::{
    COMPACT_EVERY, Part, Parts, Transition, changed_member, retried, transferee, wanted_members,
};
