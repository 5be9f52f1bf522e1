//! Named operations: the requests that clients can send, and the domains of their arguments.
//!
//! ```
//! use modelfuzz_core::operation::{Operation, Operations, Domain};
//! use modelfuzz_core::schedule::text::TextFormat;
//!
//! let operations = Operations::new([
//!     Operation::new("put").with("key", Domain::keys(2)).with("value", Domain::Fresh),
//!     Operation::new("get").with("key", Domain::keys(2)),
//! ])?;
//!
//! let format = TextFormat::from(operations);
//! let schedule = format.parse("call 7 n1 put key=key2")?;
//! assert_eq!(format.show(schedule.0[0]), "call 7 n1 put key=key2");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A single choice selects an operation and all its arguments, so the minimiser can remove one call
//! without affecting the others.

mod declaration;
mod grammar;
mod request;
mod workload;

use std::ops::Range;
use std::sync::Arc;

pub use declaration::Declaration;
pub use grammar::{Grammar, Habits, OptionalPart, REQUEST, Subject, UnknownRequest};
pub use request::{AdapterError, Request};
pub use workload::{EarlierResult, FIRST_READ, Workload};

use crate::TargetError;
use crate::schedule::Call;
use crate::trace::{Text, Value};

/// The fields that call events carry in addition to the arguments. `client` is not reserved: an
/// argument with that name identifies the calling client.
const RESERVED_NAMES: [&str; 4] = ["call", "operation", "node", "result"];

/// The argument that ties a call to a multi-call transaction.
pub const SESSION: &str = "session";

/// The maximum number of values in a domain. A choice encodes the index in one byte.
const MAX_ALTERNATIVES: usize = 1 << 8;

/// The maximum number of operations. A choice encodes the index in two bytes.
const MAX_OPERATIONS: usize = 1 << 16;

/// The set of values that an operation's argument is drawn from.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Domain {
    /// One of these values.
    OneOf(Vec<Value>),
    /// A positive integer that is unique within the execution, so that a read reveals which write
    /// it observed.
    ///
    /// A call's first fresh argument equals its call number. The values do not necessarily
    /// increase.
    Fresh,
    /// One of the nodes.
    Node,
    /// Part of an earlier call's result. The operation cannot be called until such a result exists.
    Result {
        /// The operations whose results may be used.
        operations: Vec<Text>,
        /// A dot-separated path of field names and sequence indices, such as `items.0.revision`. An
        /// empty path selects the whole result.
        path: Text,
        /// Whether a number taken from the result may also be offset by ±1.
        has_neighbours: bool,
    },
    /// A request from a cluster file's grammar. It must be the operation's last argument.
    #[doc(hidden)]
    Request(Arc<dyn Grammar>),
}

impl Domain {
    /// Creates a domain of `count` strings: `key1`, `key2` and so on. Fewer keys mean more
    /// contention.
    pub fn keys(count: usize) -> Domain {
        Domain::one_of((1..=count).map(|number| format!("key{number}")))
    }

    /// Creates a domain from a list of values.
    pub fn one_of<T: Into<Value>>(values: impl IntoIterator<Item = T>) -> Domain {
        Domain::OneOf(values.into_iter().map(Into::into).collect())
    }

    /// Creates a domain that draws from an operation's earlier results. See [`Domain::Result`] for
    /// the path syntax.
    pub fn result(operation: impl Into<Text>, path: impl Into<Text>) -> Domain {
        Domain::Result {
            operations: vec![operation.into()],
            path: path.into(),
            has_neighbours: false,
        }
    }

    /// Like [`Domain::result`], but numbers may also be offset by ±1. This suits revisions and
    /// offsets, but not tokens that a client must never invent.
    pub fn near_result(operation: impl Into<Text>, path: impl Into<Text>) -> Domain {
        Domain::Result {
            operations: vec![operation.into()],
            path: path.into(),
            has_neighbours: true,
        }
    }

    /// Returns how many of a call's argument bytes a value takes, if `free` bytes are left.
    fn size(&self, free: usize) -> usize {
        match self {
            Domain::Fresh => 0,
            Domain::OneOf(_) | Domain::Node => 1,
            Domain::Result { .. } => 2,
            Domain::Request(_) => free,
        }
    }
}

/// A request that clients can send, such as `put` or `failover`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Operation {
    /// The name used in schedules and events.
    pub name: Text,
    /// The name and domain of each argument.
    pub arguments: Vec<(Text, Domain)>,
    /// How often the operation is drawn, relative to the others. Schedulers never draw an operation
    /// whose weight is 0.
    pub weight: u32,
    /// The name of a set of related operations. An execution concentrates on one or two groups.
    #[doc(hidden)]
    pub group: Option<Text>,
}

impl Operation {
    /// The weight of a new operation.
    pub const DEFAULT_WEIGHT: u32 = 10;

    /// Creates an operation without arguments.
    pub fn new(name: impl Into<Text>) -> Operation {
        Operation {
            name: name.into(),
            arguments: Vec::new(),
            weight: Operation::DEFAULT_WEIGHT,
            group: None,
        }
    }

    /// Returns the predefined `write` operation, whose `value` argument is the call number: 1, 2, 3
    /// and so on. In a schedule, `call n1 write x3` calls it three times.
    ///
    /// The numbers are consecutive only if the target has no operations other than this one and
    /// [`Operation::read`].
    pub fn write() -> Operation {
        Operation::new("write").with("value", Domain::Fresh)
    }

    /// Returns the predefined `read` operation, which takes no arguments and has half the default
    /// weight. If the target has only predefined operations, reads are numbered from
    /// [`FIRST_READ`].
    pub fn read() -> Operation {
        Operation::new("read").with_weight(Operation::DEFAULT_WEIGHT / 2)
    }

    /// Returns whether this is [`Operation::write`] or [`Operation::read`], with any weight.
    pub fn is_predefined(&self) -> bool {
        match (&*self.name, &self.arguments[..]) {
            ("write", [(name, Domain::Fresh)]) => name == "value",
            ("read", []) => true,
            _ => false,
        }
    }

    /// Adds an argument whose values are drawn from a domain.
    ///
    /// A call has ten bytes for its arguments. Most take one, but an earlier result takes two and a
    /// fresh value takes none.
    #[must_use]
    pub fn with(mut self, name: impl Into<Text>, range: Domain) -> Operation {
        self.arguments.push((name.into(), range));
        self
    }

    /// Sets how often the operation is drawn relative to the others, from 0 (never) to 1000. The
    /// default is [`Operation::DEFAULT_WEIGHT`].
    #[must_use]
    pub fn with_weight(self, weight: u32) -> Operation {
        Operation { weight, ..self }
    }

    /// Lists the arguments that a schedule chooses (all but the fresh ones), each with its bytes in
    /// [`Call::arguments`].
    #[doc(hidden)]
    pub fn chosen_arguments(&self) -> impl Iterator<Item = (Range<usize>, &Text, &Domain)> {
        let mut end = 0;
        self.arguments.iter().filter_map(move |(name, domain)| {
            let start = end;
            end += domain.size(Call::ARGUMENT_BYTES.saturating_sub(start));
            (*domain != Domain::Fresh).then_some((start..end, name, domain))
        })
    }

    /// Returns the number of bytes that the chosen arguments take.
    #[doc(hidden)]
    pub fn argument_bytes(&self) -> usize {
        let last = self.chosen_arguments().last();
        last.map_or(0, |(bytes, ..)| bytes.end)
    }

    /// Returns the grammar of the operation's requests, and the bytes that hold a request.
    #[doc(hidden)]
    pub fn grammar(&self) -> Option<(Range<usize>, &dyn Grammar)> {
        match self.chosen_arguments().last()? {
            (bytes, _, Domain::Request(grammar)) => Some((bytes, &**grammar)),
            _ => None,
        }
    }

    /// Returns whether calls to this operation belong to a [`SESSION`].
    #[doc(hidden)]
    pub fn has_session(&self) -> bool {
        self.arguments.iter().any(|(name, _)| name == SESSION)
    }

    /// Returns whether the operation has a fresh argument, as most writes do.
    #[doc(hidden)]
    pub fn has_fresh_argument(&self) -> bool {
        self.arguments
            .iter()
            .any(|(_, range)| *range == Domain::Fresh)
    }

    /// Returns whether a call is possible only after another call has succeeded.
    #[doc(hidden)]
    pub fn needs_result(&self) -> bool {
        self.arguments
            .iter()
            .any(|(_, range)| matches!(range, Domain::Result { .. }))
    }

    fn check(&self, all: &[Operation]) -> Result<(), String> {
        let (count, limit) = (self.argument_bytes(), Call::ARGUMENT_BYTES);
        if count > limit {
            return Err(format!(
                "it has {count} non-fresh arguments, counting an earlier result as two: expected \
                 at most {limit}"
            ));
        }
        if self.weight > 1000 {
            return Err(format!("its weight is {}: expected 0 to 1000", self.weight));
        }

        for (index, (name, range)) in self.arguments.iter().enumerate() {
            check_name(name)?;
            if RESERVED_NAMES.contains(&name.as_ref()) {
                return Err(format!(
                    "the name `{name}` is reserved: rename the argument"
                ));
            }
            if self.arguments[..index].iter().any(|other| other.0 == *name) {
                return Err(format!("it declares the argument `{name}` twice"));
            }

            match range {
                Domain::OneOf(values) if !(1..=MAX_ALTERNATIVES).contains(&values.len()) => {
                    return Err(format!(
                        "its argument `{name}` has {} values: expected 1 to {MAX_ALTERNATIVES}",
                        values.len()
                    ));
                }
                Domain::Result { operations, .. } => {
                    let is_unknown = |name: &&Text| all.iter().all(|known| known.name != **name);
                    if let Some(operation) = operations.iter().find(is_unknown) {
                        return Err(format!(
                            "its argument `{name}` needs a result of `{operation}`: expected one of {}",
                            list_names(all)
                        ));
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}

fn check_name(name: &str) -> Result<(), String> {
    let is_valid = name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_valid {
        return Ok(());
    }
    Err(format!(
        "`{name}` is not a valid name: expected a letter followed by letters, digits or `_`"
    ))
}

fn list_names(operations: &[Operation]) -> String {
    Vec::from_iter(operations.iter().map(|operation| operation.name.as_ref())).join(", ")
}

/// A target's operations.
///
/// libFuzzer inputs refer to operations by index, so add new ones at the end to keep the corpus
/// meaningful. Text schedules refer to them by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Operations(Arc<[Operation]>);

impl Operations {
    /// Validates a list of operations.
    ///
    /// # Errors
    ///
    /// Fails if a name is invalid or duplicated, or if the arguments do not fit in a choice.
    pub fn new(operations: impl IntoIterator<Item = Operation>) -> Result<Operations, TargetError> {
        let all = Vec::from_iter(operations);
        if all.len() > MAX_OPERATIONS {
            let count = all.len();
            return Err(
                format!("there are {count} operations: expected at most {MAX_OPERATIONS}").into(),
            );
        }

        for (index, operation) in all.iter().enumerate() {
            let name = &operation.name;
            if all[..index].iter().any(|other| other.name == *name) {
                return Err(format!("the operation `{name}` is declared twice").into());
            }

            check_name(name)
                .and_then(|()| operation.check(&all))
                .map_err(|error| format!("invalid operation `{name}`: {error}"))?;
        }

        if !all.is_empty() && all.iter().all(|operation| operation.weight == 0) {
            return Err("every operation has weight 0, so clients would make no calls".into());
        }
        Ok(Operations(all.into()))
    }

    /// Returns the index of the operation with this name.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.iter().position(|operation| operation.name == name)
    }

    /// Returns whether some operations are in [groups](Operation::group), as those of an imported
    /// API are.
    pub fn have_groups(&self) -> bool {
        self.iter().any(|operation| operation.group.is_some())
    }

    /// Returns whether every operation is [predefined](Operation::is_predefined).
    pub fn are_predefined(&self) -> bool {
        self.iter().all(Operation::is_predefined)
    }

    /// Returns the names, separated by commas.
    pub fn names(&self) -> String {
        list_names(self)
    }

    /// Returns the index of a call's operation, or `None` if the list is empty.
    pub fn position_of(&self, call: Call) -> Option<usize> {
        usize::from(call.operation).checked_rem(self.len())
    }
}

impl std::ops::Deref for Operations {
    type Target = [Operation];

    fn deref(&self) -> &[Operation] {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_operation_and_the_invalid_part() {
        let get = || Operation::new("get");
        let mut wide = get();
        for name in ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"] {
            wide = wide.with(name, Domain::Node);
        }

        let mut near = wide.clone();
        near.arguments.truncate(9);

        let cases = [
            (
                vec![near.with("at", Domain::near_result("get", ""))],
                "11 non-fresh arguments, counting an earlier result as two: expected at most 10",
            ),
            (vec![get(), get()], "`get` is declared twice"),
            (vec![Operation::new("a b")], "`a b` is not a valid name"),
            (vec![get().with("node", Domain::Node)], "`node` is reserved"),
            (
                vec![get().with("key", Domain::keys(0))],
                "`key` has 0 values",
            ),
            (
                vec![get().with("at", Domain::result("put", ""))],
                "a result of `put`: expected one of get",
            ),
            (vec![wide], "`get`: it has 11 non-fresh arguments"),
            (vec![get().with_weight(0)], "has weight 0"),
        ];
        for (operations, expected) in cases {
            let error = Operations::new(operations).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
