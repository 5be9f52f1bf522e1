//! The interface to request grammars. Only cluster files have grammars, so the `server` crate
//! implements it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::panic::RefUnwindSafe;

use crate::schedule::Rng;

/// The name of the argument that holds a request from a grammar.
pub const REQUEST: &str = "request";

/// A set of requests, each identified by a number. Every number denotes a request, and 0 denotes the
/// simplest one.
pub trait Grammar: fmt::Debug + Send + Sync + RefUnwindSafe {
    /// Draws a request.
    fn draw(&self, habits: &mut Habits, rng: &mut Rng) -> u128;

    /// Returns a request's text. A sequence of requests has one line for each.
    fn show(&self, request: u128) -> String;

    /// Returns the request with this text.
    ///
    /// # Errors
    ///
    /// Fails if the grammar has no such request, or a call cannot store it.
    fn parse(&self, text: &str) -> Result<u128, UnknownRequest>;

    /// Lists requests in which one part is omitted or simpler.
    fn simpler(&self, request: u128) -> Vec<u128>;

    /// Lists the optional parts that a request includes or omits.
    fn optional_parts(&self, request: u128) -> BTreeSet<OptionalPart>;

    /// Returns what a request is about, if it has any alternatives.
    fn subject(&self, request: u128) -> Option<Subject>;
}

/// A request's first decision between alternatives, which usually selects the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subject {
    /// The grammar's number for the decision. Operations that use the same rule share it.
    pub id: usize,
    /// The position of the alternative.
    pub option: usize,
}

/// The decision to include or to omit an optional part of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OptionalPart {
    /// The grammar's number for the decision.
    pub id: usize,
    /// Whether the request has the part.
    pub is_included: bool,
}

/// Grammars are equal only if they are the same object.
impl PartialEq for dyn Grammar {
    fn eq(&self, other: &dyn Grammar) -> bool {
        std::ptr::addr_eq(self, other)
    }
}

impl Eq for dyn Grammar {}

/// The decisions that an execution tends to repeat, so that its requests meet on the same names.
#[derive(Clone, Debug, Default)]
pub struct Habits {
    /// The probability, in per cent, of repeating a decision.
    pub repeat_percent: u8,
    /// The last outcome of each decision, by the grammar's number for it.
    pub last: BTreeMap<usize, usize>,
    /// The decisions with which the current operation has always failed.
    pub avoided: BTreeSet<OptionalPart>,
    /// The subjects on which the current operation is likely to find suitable data.
    pub subjects: Vec<Subject>,
}

/// A text that [`Grammar::parse`] rejects.
#[derive(Debug)]
pub struct UnknownRequest {
    /// What the text should be, such as ``a request such as `GET k1` ``.
    pub expected: String,
}
