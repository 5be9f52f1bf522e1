//! TLA+ for Rust: a parser and two evaluators for TLA+ specifications.
//!
//! The crate reads the same modules and `.cfg` files as TLC, including the CommunityModules that
//! specs use most. The parser lives in [`modelfuzz_syntax`], and the model checker in
//! `modelfuzz-checker`.
//!
//! # Evaluate a spec
//!
//! [`Spec::load`] reads a module and its configuration through a [`loader::Loader`], here from
//! memory. An [`Evaluator`] computes initial states, successors and the values of expressions:
//!
//! ```
//! use modelfuzz_tla::loader::Memory;
//! use modelfuzz_tla::{Evaluator, Spec};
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
//!
//! # Parse a module or an expression
//!
//! [`parse_module`] and [`parse_expression`] return syntax trees ([`ast`]), and [`pretty`] prints
//! them. The documentation of [`modelfuzz_syntax`] has examples.

pub mod cold_sort;
mod compile;
pub mod counterexample;
mod difference;
mod eval;
pub mod fast;
pub mod inputs;
pub mod itf;
mod spec;
mod standard;
mod state;
pub mod types;
pub mod value;

pub use compile::{
    Branch, BranchKind, Case, Condition, Context, Disjunct, DisjunctOptions, Entries, Fairness,
    Footprint, Formula, NextAction, Occurrence, Output, OutputAction, RecordField, Requirement,
    SentRecord,
};
pub use difference::{Comparison, changes, state_changes};
pub use eval::{
    Culprit, EvalError, Evaluator, FailedCondition, Interrupt, Limits, Registers, SearchStats,
};
pub use modelfuzz_syntax::{ast, cfg, diagnostic, hash, level, loader, origin, pretty, source};
pub use modelfuzz_syntax::{
    is_standard, load_modules, nearest, parse_config, parse_expression, parse_module, shorten,
};
pub use spec::{
    ActionId, Declarations, Definition, ExprId, LoadError, Possible, Spec, UncheckedParameter,
    check_modules,
};
pub use state::State;

use modelfuzz_syntax::resolve;
