//! Everything that an adapter needs to make a system a fuzz target of modelfuzz.
//!
//! An adapter implements two traits. [`cluster::Node`] connects one node of the system to the
//! simulated cluster, and [`Target`] brings the system and its TLA+ spec together.
//!
//! This example is a system without messages. Each node stores the last value that a client wrote:
//!
//! ```
//! use modelfuzz_adapter::cluster::{Boot, Cluster, Context, Durable, Node, System};
//! use modelfuzz_adapter::node::NodeId;
//! use modelfuzz_adapter::schedule::Choice;
//! use modelfuzz_adapter::trace::{Event, Trace, Value};
//! use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};
//!
//! /// The contents of a node's disk: the last value.
//! #[derive(Default)]
//! struct Register(u64);
//!
//! impl Durable for Register {
//!     type Write = u64;
//!
//!     fn apply(&mut self, value: &u64) {
//!         self.0 = *value;
//!     }
//! }
//!
//! struct RegisterNode(NodeId);
//!
//! impl Node for RegisterNode {
//!     type Message = ();
//!     type Durable = Register;
//!     type Options = ();
//!
//!     fn start(id: NodeId, _nodes: u8, _: &(), _: Boot, _: &mut Context<'_, Self>) -> Self {
//!         RegisterNode(id)
//!     }
//!
//!     fn accepts_write(&self) -> bool {
//!         true
//!     }
//!
//!     fn write(&mut self, value: u64, cx: &mut Context<'_, Self>) {
//!         cx.disk.write(value);
//!         let event = Event::new("Write").with("i", Value::Node(self.0));
//!         cx.emit(event.with("v", Value::uint(value)));
//!     }
//!
//!     fn receive(&mut self, _: NodeId, _: (), _: &mut Context<'_, Self>) {}
//!
//!     fn timeout(&mut self, _: &mut Context<'_, Self>) {}
//!
//!     fn describe(_: &()) -> Value {
//!         Value::constant("Nil")
//!     }
//! }
//!
//! const SPEC: &str = "---- MODULE Register ----
//! CONSTANT Node
//! VARIABLE last
//! Init == last = [i \\in Node |-> 0]
//! Write(i, v) == last' = [last EXCEPT ![i] = v]
//! ====";
//! const CONFIG: &str = "INIT Init\nCONSTANT Node = {n1, n2, n3}";
//!
//! struct Registers;
//!
//! impl Target for Registers {
//!     fn name(&self) -> &'static str {
//!         "registers"
//!     }
//!
//!     fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
//!         SpecFiles::new([("Register.tla", SPEC)], "Register.tla", ("Register.cfg", CONFIG))
//!             .with_nodes("Node", options.nodes)
//!     }
//!
//!     fn ignored_events(&self) -> &'static [&'static str] {
//!         &["Crash"]
//!     }
//!
//!     fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
//!         Ok(Box::new(Cluster::<RegisterNode>::new(options.nodes, ())?))
//!     }
//! }
//!
//! // Execute one choice and look at its events.
//! let mut system = Registers.system(&Options::default())?;
//! let mut trace = Trace::new();
//! system.apply("write n2".parse::<Choice>().unwrap(), &mut trace);
//! assert_eq!(trace[0].to_string(), "Write(i = n2, v = 1)");
//! # Ok::<(), TargetError>(())
//! ```
//!
//! The fuzzer checks that each event is a step of the action with the same name: here,
//! `Write(n2, 1)`.

mod api;
pub mod cluster;
mod error;
pub mod harm_only;
mod injected_bug;
mod left_out;
pub mod node;
pub mod observation;
pub mod operation;
pub mod oracle;
mod owner;
pub mod schedule;
mod scoped_target;
mod serialize;
mod spec_files;
mod target;
pub mod trace;

pub use api::{Api, ApiSpec, Consistency};
pub use error::{CheckError, TargetError};
pub use left_out::{LeftOut, Variant};
pub use owner::{Owner, OwnerScope};
pub use scoped_target::ScopedTarget;
pub use serialize::as_set;
pub use spec_files::SpecFiles;
pub use target::{Options, Target, unused};
