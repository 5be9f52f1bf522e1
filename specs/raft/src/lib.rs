//! The shared Raft spec, and the translation of its events into observations.
//!
//! The targets report the events in `RaftEvents.tla`. If a system differs from the spec, its
//! configuration or a module that extends the spec says how.
//!
//! A target combines the shared modules with its own configuration:
//!
//! ```
//! use modelfuzz::SpecFiles;
//! use raft_spec::{EVENTS, RAFT};
//!
//! let config = ("Fuzz.cfg", "CONSTANT Server = {n1, n2, n3}");
//! let modules = RAFT.into_iter().chain([EVENTS]);
//! let spec = SpecFiles::new(modules, EVENTS.0, config).with_nodes("Server", 5)?;
//! assert_eq!(spec.root, "RaftEvents.tla");
//! # Ok::<(), modelfuzz::TargetError>(())
//! ```

pub mod known_bugs;
mod modules;
mod observe;
mod parts;

use modelfuzz::{Api, ApiSpec};

pub use modules::{EVENTS, PAPER, PARTS, PRE_VOTE, RAFT, RETRIED_READS, SHARED, SNAPSHOTS};
pub use observe::observe;
pub use parts::{
    COMPACT_EVERY, Part, Parts, Transition, changed_member, retried, transferee, wanted_members,
};

/// Returns the API of a target whose reads return all written values. The Raft spec already rejects
/// stale reads, so the API is checked only on request.
pub fn api() -> Api {
    Api::on_request(ApiSpec::built_in("Log"))
}
