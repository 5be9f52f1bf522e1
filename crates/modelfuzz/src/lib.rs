//! Tests distributed systems: modelfuzz decides which messages arrive, which messages are lost and
//! which nodes crash, and checks your code after each step.
//!
//! In this example, each node remembers the highest value that it has seen, and tells its peers:
//!
//! ```
//! use modelfuzz::{AdapterError, Boot, Context, Node, NodeId, Operation, Request, Simulation, Value};
//!
//! struct Replica {
//!     highest: u64,
//! }
//!
//! impl Node for Replica {
//!     type Message = u64;
//!     type Durable = (); // The nodes store nothing on their disks.
//!     type Options = ();
//!
//!     fn start(_: NodeId, _: u8, _: &(), _: Boot, _: &mut Context<'_, Self>) -> Self {
//!         Replica { highest: 0 }
//!     }
//!
//!     fn call(&mut self, write: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
//!         self.highest = self.highest.max(write.argument("value")?);
//!         cx.succeed(write.number(), ());
//!         Ok(())
//!     }
//!
//!     fn timeout(&mut self, cx: &mut Context<'_, Self>) {
//!         for peer in cx.peers() {
//!             cx.send(peer, self.highest);
//!         }
//!     }
//!
//!     fn receive(&mut self, _: NodeId, value: u64, _: &mut Context<'_, Self>) {
//!         self.highest = self.highest.max(value);
//!     }
//!
//!     fn describe(message: &u64) -> Value {
//!         Value::from_serde(message)
//!     }
//! }
//!
//! let simulation = Simulation::<Replica>::new("gossip")
//!     .operation(Operation::write())
//!     .after_healing("all nodes agree", |cluster| {
//!         let values: Vec<u64> = cluster.running().map(|node| node.highest).collect();
//!         values.iter().all(|value| *value == values[0])
//!     });
//!
//! // Call this in a `#[test]`.
//! modelfuzz::test(&simulation).runs(100).run();
//! ```
//!
//! 1. [`Node`] connects your code to the simulated cluster. Its [`Context`] sends messages, writes
//!    to the disk, sets timers, reports events and answers the calls of clients.
//! 2. [`Simulation`] adds the checks: invariants in Rust, conditions that must hold after the
//!    cluster has healed, an [API spec](Simulation::api) for the results of calls, and a TLA+ spec
//!    of the protocol. A panic is always a failure.
//! 3. [`test()`] replays stored failures and searches for new failures. It minimises a new failure,
//!    stores the schedule, and panics with an explanation.
//! 4. [`fuzz_target!`] makes the same simulation a target of `cargo fuzz` and `modelfuzz run`.
//!
//! The code of your system can have assertions, such as [`assert_always!`]. It needs only the small
//! crate `modelfuzz-assert` for them.
//!
//! Nodes in C or Go need no `Node`. [`Simulation::foreign`] loads them.
//!
//! On Linux, `HashMap`, `rand`, `Instant` and `SystemTime` give the same results in each execution
//! of a schedule. Your code must not start threads, or keep state in global variables.
//!
//! # Features
//!
//! | feature | effect |
//! | --- | --- |
//! | `libfuzzer` | lets [`fuzz_target!`] define a binary, and adds `execute` for ordinary fuzz targets; needs Linux and a C++ compiler |
//! | `go` | adds the module `go`, which runs Go programs as nodes |
//! | `tokio` | adds the module `tokio`, whose nodes are async functions; needs Linux with glibc |
//! | `tracing` | adds `Simulation::events_from_tracing` |
//!
//! # libc interposition
//!
//! On Linux with glibc, this crate defines its own `clock_gettime`, `getrandom`, `syscall`, `socket`
//! and `pthread_attr_setstacksize` in every binary that links it, and the `tokio` feature adds more
//! socket functions. They forward to libc unless the calling thread is running a simulated node, so
//! your other tests are unaffected.
//!
//! There is no switch to disable this, because reproducible failures depend on it. Use modelfuzz as a
//! dev-dependency, and keep any other simulator that defines these symbols in a separate test binary.
//!
//! # Stability
//!
//! Everything documented here and in `modelfuzz-assert` follows semantic versioning. The other
//! `modelfuzz-*` libraries are internal, as are items marked `#[doc(hidden)]`, and may change in any
//! release. In particular, do not override the hidden members of [`Node`], which exist for our own
//! tokio, C and Go nodes.

#[cfg(all(feature = "tokio", not(all(target_os = "linux", target_env = "gnu"))))]
compile_error!("the feature `tokio` of modelfuzz needs Linux with glibc");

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

#[cfg(feature = "libfuzzer")]
pub use macros::execute;
pub use modelfuzz_assert::{assert_always, assert_sometimes, assert_unreachable};
pub use modelfuzz_core::node::{NodeId, ParseNodeError};
pub use modelfuzz_core::operation::{
    AdapterError, Argument, Domain, FIRST_READ, Operation, Request,
};
pub use modelfuzz_core::schedule::text::TextError;
pub use modelfuzz_core::schedule::{ChoiceKind, Schedule, Unsynced};
pub use modelfuzz_core::trace::{Event, Fields, Text, Value};
pub use modelfuzz_core::{
    Api, ApiSpec, CheckError, Consistency, Options, SpecFiles, TargetError, TargetOption, as_set,
    injected_bugs, observation,
};
#[cfg(feature = "go")]
#[doc(inline)]
pub use modelfuzz_go as go;
pub use modelfuzz_simulator::foreign::{ForeignCode, Library, LibraryError};
pub use modelfuzz_simulator::linked_library;
pub use modelfuzz_simulator::{Boot, Cluster, Context, Disk, Durable, Links, Node, Timer, Verdict};
pub use simulation::Simulation;
pub use test::{Summary, Test, TestError, test};

/// Functions that only the macros of this crate call.
#[doc(hidden)]
pub mod private {
    pub use crate::macros::spec_files;
    #[cfg(feature = "libfuzzer")]
    pub use modelfuzz_libfuzzer::{define_callbacks, run};
}
