//! Two evaluators for TLA+ specifications, and the values that they compute.
//!
//! Both run a [`Program`], which `modelfuzz-spec` compiles from a module and its configuration. That crate
//! has an example. The parser lives in [`modelfuzz_syntax`], and the model checker in `modelfuzz-checker`.
//!
//! A search waits for this crate, so it is optimised. Code that runs only once belongs in `modelfuzz-spec`.

pub mod cold_sort;
mod difference;
mod eval;
pub mod fast;
pub mod inputs;
mod state;
pub mod uncounted;
pub mod value;

// Only the compiler, in `modelfuzz-spec`, needs these modules.
#[doc(hidden)]
pub mod ir;
#[doc(hidden)]
pub mod standard;

pub use difference::{Comparison, changes, state_changes};
pub use eval::{
    Culprit, EvalError, Evaluator, FailedCondition, Interrupt, Limits, Registers, SearchStats,
    evaluate_constant,
};
pub use ir::{ActionId, Branch, BranchKind, ExprId, Program};
pub use modelfuzz_syntax::{ast, cfg, diagnostic, hash, level, loader, origin, pretty, source};
pub use modelfuzz_syntax::{
    is_standard, load_modules, nearest, parse_config, parse_expression, parse_module, shorten,
};
pub use state::State;
