//! Loads TLA+ specs, and compiles them for the evaluators in [`modelfuzz_tla`].
//!
//! The crate reads the same modules and `.cfg` files as TLC, including the CommunityModules that
//! specs use most. Its code runs once for each spec, so no search waits for it.
//!
//! [`Spec::load`] reads a module and its configuration through a [`Loader`](modelfuzz_tla::loader::Loader), here from
//! memory. An [`Evaluator`](modelfuzz_tla::Evaluator) computes initial states, successors and the values of expressions:
//!
//! ```
//! use modelfuzz_spec::Spec;
//! use modelfuzz_tla::loader::Memory;
//! use modelfuzz_tla::Evaluator;
//!
//! let module = r"
//! ---- MODULE Counter ----
//! EXTENDS Naturals
//! VARIABLES count, last
//! Init == count = 0 /\ last = 0
//! Add(n) == count + n <= 3 /\ count' = count + n /\ last' = n
//! Next == \E n \in 1..2 : Add(n)
//! Small == count < 3
//! ====";
//! let config = "INIT Init NEXT Next INVARIANT Small";
//! let files = Memory::new(vec![
//!     ("Counter.tla".to_owned(), module.to_owned()),
//!     ("Counter.cfg".to_owned(), config.to_owned()),
//! ]);
//! let spec = Spec::load(&files, "Counter.tla", "Counter.cfg")?;
//!
//! let mut evaluator = Evaluator::new(&spec);
//! let initial = evaluator.initial_states(&spec)?;
//! assert_eq!(format!("{initial:?}"), "[[0, 0]]");
//!
//! let mut successors = Vec::new();
//! evaluator.successors(&spec, &initial[0], &mut |action, state| {
//!     successors.push(format!("{action} {state:?}"));
//! })?;
//! assert_eq!(successors, ["Add [1, 1]", "Add [2, 2]"]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod compile;
pub mod counterexample;
pub mod itf;
mod spec;
mod translate;
pub mod types;

pub use compile::{
    Case, Condition, Context, Disjunct, DisjunctOptions, Entries, Fairness, Footprint, Formula,
    NextAction, Occurrence, OpenValue, Output, OutputAction, RecordField, Requirement, SentRecord,
};
pub use spec::{
    Declarations, Definition, LoadError, Possible, Spec, UncheckedParameter, check_modules,
};
