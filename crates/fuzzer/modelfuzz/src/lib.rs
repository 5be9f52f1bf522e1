//! Deterministic simulation testing for distributed systems, checked against TLA+.
//!
//! modelfuzz runs your nodes in a simulated cluster, decides which messages are delivered or lost
//! and which nodes crash, and checks the system after every step. Each such decision is a *choice*.
//! A sequence of choices is a *schedule*, and replaying a schedule reproduces the same *execution*.
//!
//! In this example, three nodes gossip the highest node index they have seen, and the test checks
//! that they converge once the faults stop:
//!
//! ```
//! use modelfuzz::{Context, Node, NodeId, Simulation};
//!
//! struct Replica {
//!     highest: usize,
//! }
//!
//! impl Node for Replica {
//!     type Message = usize;
//!
//!     fn timeout(&mut self, cx: &mut Context<Self>) {
//!         for peer in cx.peers() {
//!             cx.send(peer, self.highest);
//!         }
//!     }
//!
//!     fn receive(&mut self, from: NodeId, value: usize, cx: &mut Context<Self>) {
//!         if value < self.highest {
//!             cx.send(from, self.highest);
//!         } else {
//!             self.highest = value;
//!         }
//!     }
//! }
//!
//! let simulation = Simulation::new("gossip", |cx| Replica { highest: cx.id().index() })
//!     .after_healing("all nodes agree", |cluster| {
//!         cluster.running().all(|replica| replica.highest == 2)
//!     });
//!
//! // Call this in a `#[test]`.
//! modelfuzz::test(&simulation).runs(100).run();
//! ```
//!
//! 1. Implement [`Node`] to connect your code to the simulated cluster. Use its [`Context`] to send
//!    messages, write to disk, set timers, emit events and respond to clients.
//! 2. Build a [`Simulation`] and add checks: Rust invariants, conditions that must hold once the
//!    cluster has healed, an [API spec](Simulation::api) for client histories, or a [TLA+
//!    spec](Simulation::spec) of the protocol. A panic always counts as a failure.
//! 3. Call [`test()`] to replay stored failures and search for new ones. When it finds one, it
//!    minimises and saves the schedule, then panics with a report.
//! 4. Use [`fuzz_target!`] to run the same simulation under `cargo fuzz` or `modelfuzz run`.
//!
//! You can also put assertions such as [`assert_always!`] in the system itself, which only needs to
//! depend on the small `modelfuzz-assert` crate.
//!
//! For nodes written in C or Go, use [`Simulation::foreign`] instead of implementing `Node`.
//!
//! On Linux, `HashMap`, `rand`, `Instant` and `SystemTime` behave identically every time a schedule
//! runs. Your code must not keep state in global variables, and only async nodes may start threads.
//!
//! # Checking against a spec
//!
//! Return each node's part of the spec's variables from [`Node::state`]. After every input, modelfuzz
//! searches for spec steps that lead to this state, and fails the test if there are none.
//! [`Simulation::message_variable`] extends the check to the messages that nodes send.
//! `modelfuzz new NAME --spec=FILE.tla` generates a state struct from your spec.
//!
//! Nodes can also name their steps with [`Context::emit`], in addition to their state or instead of it.
//!
//! # Features
//!
//! | Feature | Effect |
//! | --- | --- |
//! | `libfuzzer` | lets [`fuzz_target!`] define a binary, and adds `execute` for ordinary fuzz targets; needs Linux and a C++ compiler |
//! | `go` | adds the `go` module, which runs Go programs as nodes |
//! | `tokio` | adds the `tokio` module, which runs async functions as nodes; needs Linux with glibc |
//! | `tracing` | adds `Simulation::events_from_tracing` |
//!
//! # libc interposition
//!
//! On Linux with glibc, this crate defines its own `clock_gettime`, `getrandom`, `syscall`, `socket`,
//! `pthread_create` and file functions such as `open` in every binary that links it. The
//! `tokio` feature adds functions for sockets, host names, locks and sleeping. They forward to libc unless
//! the calling thread is running a simulated node, so your other tests are unaffected.
//!
//! There is no switch to disable this, because reproducible failures depend on it. Use modelfuzz as a
//! dev-dependency, and keep any other simulator that defines these symbols in a separate test binary.
//!
//! # Stability
//!
//! Everything documented here and in `modelfuzz-assert` follows semantic versioning, except for the
//! support for C and Go nodes, which is a preview. The other `modelfuzz-*` libraries are internal, as
//! are items marked `#[doc(hidden)]`, and may change in any release.

#[cfg(all(feature = "tokio", not(all(target_os = "linux", target_env = "gnu"))))]
compile_error!("modelfuzz's `tokio` feature requires Linux with glibc");

#[doc(hidden)]
pub mod generated;
mod macros;
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    not(target_feature = "crt-static")
))]
mod replaced;
mod simulation;
mod test;
#[cfg(feature = "tokio")]
pub mod tokio;
#[cfg(feature = "tracing")]
mod traced;

pub use arbitrary;
#[cfg(feature = "libfuzzer")]
pub use macros::execute;
pub use modelfuzz_assert::{assert_always, assert_sometimes, assert_unreachable};
pub use modelfuzz_core::node::{NodeId, ParseNodeError};
pub use modelfuzz_core::operation::{AdapterError, Domain, FIRST_READ, Operation, Request};
pub use modelfuzz_core::schedule::text::TextError;
pub use modelfuzz_core::schedule::{ChoiceKind, Schedule, Unsynced};
pub use modelfuzz_core::state::FaultAction;
pub use modelfuzz_core::trace::{Event, Fields, FromValue, Text, Value};
pub use modelfuzz_core::{
    Api, ApiSpec, CheckError, Consistency, Options, ParseConsistencyError, SpecFiles, TargetError,
    TargetOption, as_set, injected_bugs, observation,
};
#[cfg(feature = "go")]
#[doc(inline)]
pub use modelfuzz_go as go;
pub use modelfuzz_simulator::foreign::{ForeignCode, Library, LibraryError};
pub use modelfuzz_simulator::linked_library;
pub use modelfuzz_simulator::{
    Cluster, ConditionResult, Context, Disk, Durable, Links, Node, Persistent, Timer,
};
#[doc(inline)]
pub use modelfuzz_test::{Calls, Summary, Test, TestError};
pub use simulation::Simulation;
pub use test::test;

/// Implementation details of this crate's macros.
#[doc(hidden)]
pub mod private {
    pub use crate::macros::spec_files;
    #[cfg(feature = "libfuzzer")]
    pub use modelfuzz_libfuzzer::{define_callbacks, run};
}
