//! Suggests TLA+ operators that map the events of a system to actions of a spec.
//!
//! ```
//! use modelfuzz_adapter::SpecFiles;
//! use modelfuzz_adapter::trace::{Event, Value};
//! use modelfuzz_experiments::proposal::{MAX_STEPS, Proposal};
//! use modelfuzz_experiments::recording::Recording;
//!
//! let spec = r"
//! ---- MODULE Counter ----
//! EXTENDS Naturals
//! VARIABLE count
//! Init == count = 0
//! Raise(n) == n = count + 1 /\ count' = n
//! Next == \E n \in 1..9 : Raise(n)
//! ====";
//! let files = SpecFiles {
//!     files: vec![
//!         ("Counter.tla".into(), spec.into()),
//!         ("Counter.cfg".into(), "INIT Init NEXT Next".into()),
//!     ],
//!     root: "Counter.tla".into(),
//!     config: "Counter.cfg".into(),
//! };
//!
//! let events = (1..=5).map(|n| Event::new("Tick").with("value", Value::Int(n)));
//! let recording = Recording::new(vec![events.collect()]);
//!
//! let proposal = Proposal::new(&files, &[], &recording, MAX_STEPS)?;
//! assert_eq!(proposal.operators[0].alternatives, ["Raise(value)"]);
//! # Ok::<(), modelfuzz_tla::LoadError>(())
//! ```
//!
//! The system reports the event `Tick`, which the spec does not know. The search finds that `Tick`
//! is the action `Raise`, and that the field `value` is its parameter. It works in four steps:
//!
//! 1. `actions` lists the actions of the spec, and how the next-state relation calls them.
//! 2. `candidates` combines the actions with the fields of each kind of event.
//! 3. `search` follows the executions with the spec. It keeps the candidates that allow the
//!    recorded events but few others. Similar names decide between equal candidates.
//! 4. `correlations` adds equations for the remaining fields.

mod actions;
pub mod agreement;
mod call_sites;
mod candidates;
mod correlations;
mod forms;
mod names;
pub mod proposal;
pub mod recording;
mod search;
mod session;
mod syntax;
mod terms;

#[cfg(test)]
mod tests;
