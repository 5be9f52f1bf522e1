//! A parser for TLA+ specifications, with name resolution and level checking. The crate accepts the
//! same modules as SANY, TLC's parser. The `modelfuzz-tla` crate evaluates the specifications.
//!
//! # Parse a module or an expression
//!
//! [`parse_module`] and [`parse_expression`] return syntax trees ([`ast`]), and [`pretty`] prints
//! them:
//!
//! ```
//! use modelfuzz_syntax::source::FileId;
//! use modelfuzz_syntax::{parse_expression, pretty};
//!
//! let expression = parse_expression(FileId(0), r"\A n \in 1..3 : (n * 2) > 1")?;
//! assert_eq!(pretty::expression(&expression), r"\A n \in 1..3 : n * 2 > 1");
//! # Ok::<(), modelfuzz_syntax::diagnostic::Diagnostic>(())
//! ```
//!
//! # Find errors in a spec
//!
//! [`load_modules`] reads a module and all modules that it needs. [`resolve::resolve`] finds the
//! definition of each name, and [`level::Levels::check`] finds errors such as two primes on one
//! expression:
//!
//! ```
//! use modelfuzz_syntax::load_modules;
//! use modelfuzz_syntax::loader::Memory;
//! use modelfuzz_syntax::resolve::resolve;
//! use modelfuzz_syntax::standard::Natives;
//!
//! let module = "---- MODULE Clock ----
//! VARIABLE hour
//! Init == huor = 1
//! ====";
//! let files = Memory::new(vec![("Clock.tla".to_owned(), module.to_owned())]);
//! let loaded = load_modules(&files, "Clock.tla").unwrap();
//! let errors = resolve(&loaded.modules, Natives::default()).unwrap_err();
//! assert_eq!(errors[0].message, "name `huor` is not known here");
//! assert_eq!(errors[0].notes, ["did you mean `hour`?"]);
//! ```
//!
//! This spec uses no standard module. Operators such as `+` have no definition in TLA+, so a
//! program that evaluates them passes their [signatures](standard::Signature) to the resolver.

pub mod ast;
pub mod cfg;
pub mod diagnostic;
pub mod hash;
pub mod level;
mod lexer;
pub mod loader;
mod operators;
pub mod origin;
mod parser;
pub mod pretty;
pub mod resolve;
pub mod source;
pub mod standard;

pub use cfg::parse_config;
pub use diagnostic::{nearest, shorten};
pub use loader::load_modules;
pub use parser::{DEPTH_LIMIT, parse_expression, parse_module};
pub use standard::is_standard;

/// Compiles the examples in the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
