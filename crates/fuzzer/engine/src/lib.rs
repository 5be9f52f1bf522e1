//! The modelfuzz engine, which runs schedules on a target and checks every event against its TLA+
//! spec.
//!
//! This example checks two events from a counter. The spec rejects the second:
//!
//! ```
//! use modelfuzz_core::trace::{Event, Value};
//! use modelfuzz_core::{Options, SpecFiles};
//! use modelfuzz_engine::model::Model;
//!
//! let module = r"---- MODULE Counter ----
//! EXTENDS Naturals
//! VARIABLE count
//! Init == count = 0
//! Add(value) == value = count + 1 /\ count' = value
//! Next == Add(count + 1)
//! ====";
//! let config = ("Counter.cfg", "INIT Init NEXT Next");
//! let spec = SpecFiles::new([("Counter.tla", module)], "Counter.tla", config);
//! let mut model = Model::load(&spec, &[], &Options::default())?;
//!
//! let add = |value| Event::new("Add").with("value", Value::Int(value));
//! assert!(model.begin(&mut ()).is_ok());
//! assert!(model.step(add(1), &mut ()).is_ok());
//!
//! let failure = model.step(add(3), &mut ()).unwrap_err();
//! assert_eq!(failure.signature.to_string(), "conformance: Add needs value = count + 1");
//! # Ok::<(), modelfuzz_tla::LoadError>(())
//! ```
//!
//! In a fuzz run, the events come from a real system:
//!
//! 1. The [`search`] plans a schedule, and a [`scheduler`] makes its new choices.
//! 2. An [`execution`] applies each choice to the system and collects the events.
//! 3. The [`model`] checks the events against the spec. An [`oracle`] can add checks without a
//!    spec.
//! 4. An [`observer`] sees each choice, event and state. The [`features`] of the states guide the
//!    search.
//! 5. After a failure, [`minimize`] searches for a smaller schedule with the same signature.
//!
//! The engine reads no clock and runs nothing concurrently, so a schedule always produces the same
//! result.

pub mod controls;
pub mod execution;
pub mod failure;
pub mod features;
pub mod minimize;
pub mod model;
pub mod observer;
pub mod oracle;
mod own_thread;
pub mod panics;
pub mod regression;
pub mod runner;
pub mod scheduler;
pub mod search;
pub mod state_counter;
pub mod totals;
mod unknown_name;
pub mod verdict;

pub use unknown_name::UnknownName;
