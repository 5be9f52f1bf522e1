//! Schedules, events, and the traits that connect the engine to a system under test.
//!
//! Adapters should not import this crate. Use `Node` and `Simulation` from the `modelfuzz` crate
//! instead.
//!
//! The engine sees a system through two traits: [`Target`] describes the system and its specs, and
//! [`system::System`] executes [choices](schedule::Choice) and reports [events](trace::Event).

mod api;
pub mod assertion;
pub mod black_box;
mod call_site;
mod description;
mod disabled;
pub mod environment;
mod error;
mod fields;
mod injected_bug;
pub mod interned;
mod liveness;
mod lossless;
pub mod node;
pub mod obligation;
pub mod observation;
pub mod operation;
pub mod oracle;
mod owner;
pub mod payload;
mod profile;
pub mod schedule;
mod scoped_target;
pub mod search;
mod serialize;
mod signature;
mod spec_files;
pub mod state;
pub mod statics;
pub mod system;
mod target;
pub mod trace;
pub mod warning;
mod watchdog;

pub use api::{Api, ApiSpec, Consistency, ParseConsistencyError};
pub use description::{Description, Runtime, TargetOption};
pub use disabled::{Disabled, Variant};
pub use error::{CheckError, INVARIANT_PREFIX, TargetError};
pub use liveness::Liveness;
pub use lossless::lossless_text;
pub use owner::{Owner, OwnerScope, RUNNING_NODE};
pub use profile::Profile;
pub use scoped_target::ScopedTarget;
pub use serialize::as_set;
pub use signature::{KnownFailure, without_numbers};
pub use spec_files::SpecFiles;
pub use target::{Options, Target};
pub use watchdog::{StopProcess, Watchdog};
