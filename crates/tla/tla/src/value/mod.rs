//! TLA+ values: small, immutable and cheap to clone.
//!
//! ```
//! use modelfuzz_tla::value::Value;
//!
//! let log = Value::seq(vec![Value::Int(1), Value::Int(2)]);
//! assert_eq!(log.to_string(), "<<1, 2>>");
//! assert_eq!(log.apply(&Value::Int(2)), Some(&Value::Int(2)));
//! ```
//!
//! Each mathematical value has one representation. Equality, order, fingerprints and canonical
//! bytes therefore agree. Compound values carry the fingerprint of their contents. Sets such as
//! `Nat` are stored as their definition (see [`Lazy`]). They are the exception: if they cannot be
//! enumerated, `==` compares their definitions, and only [`Value::try_eq`] is reliable.
//!
//! Values may be nested deeply. No operation on them uses recursion beyond 200 levels, so they
//! cannot overflow the stack. Lazy sets that would be deeper are rejected with
//! [`SetError::TooDeep`].

mod block;
mod canonical;
mod display;
mod error;
pub mod fingerprint;
mod function;
mod lazy;
mod order;
mod permutation;
mod record;
mod seq;
mod set;
mod symbol;

pub use canonical::{Interner, read_canonical};
pub use error::{Incomparable, NotAPermutation, SetError};
pub use fingerprint::FINGERPRINT_VERSION;
pub use function::{Form, Function};
pub use lazy::{Lazy, NORMAL_LIMIT};
pub use permutation::Permutation;
pub use record::{Record, Shape};
pub use seq::Seq;
pub use set::Set;
pub use symbol::{Symbol, Symbols};

/// A TLA+ value.
///
/// Each mathematical value has exactly one variant. For example, a function with the domain `1..n`
/// is always a [`Seq`], and the empty function is the empty sequence.
// With an 8-byte tag, a copy moves whole words. A smaller tag makes copies measurably slower.
#[repr(u64)]
pub enum Value {
    /// `TRUE` or `FALSE`.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A string.
    Str(Symbol),
    /// A model value. It is equal only to itself and can be compared with every value.
    Model(Symbol),
    /// An explicit set, which stores its elements.
    Set(Set),
    /// A sequence or tuple.
    Seq(Seq),
    /// A record: a function whose domain is a non-empty set of strings.
    Record(Record),
    /// Any other function.
    Function(Function),
    /// A set that is stored as its definition, such as `Nat`.
    Lazy(Lazy),
}

impl Clone for Value {
    // This is faster than the derived implementation: integers and booleans are copied without a
    // jump table, and one piece of code increments all reference counts.
    #[inline]
    fn clone(&self) -> Value {
        match self {
            Value::Int(value) => Value::Int(*value),
            Value::Bool(value) => Value::Bool(*value),
            _ => self.share(),
        }
    }
}

impl Value {
    #[inline]
    fn share(&self) -> Value {
        match self {
            Value::Model(symbol) => Value::Model(symbol.clone()),
            Value::Str(symbol) => Value::Str(symbol.clone()),
            Value::Set(set) => Value::Set(set.clone()),
            Value::Seq(seq) => Value::Seq(seq.clone()),
            Value::Record(record) => Value::Record(record.clone()),
            Value::Function(function) => Value::Function(function.clone()),
            Value::Lazy(lazy) => Value::Lazy(lazy.clone()),
            Value::Bool(value) => Value::Bool(*value),
            Value::Int(value) => Value::Int(*value),
        }
    }

    /// Creates a string without a [`Symbols`] table. Strings from the same table are faster to
    /// compare.
    pub fn string(text: &str) -> Value {
        Value::Str(Symbol::new(text))
    }

    /// Creates a model value without a [`Symbols`] table. Model values from the same table are
    /// faster to compare.
    pub fn model(text: &str) -> Value {
        Value::Model(Symbol::new(text))
    }

    /// Creates a set from elements in any order.
    pub fn set(elements: Vec<Value>) -> Value {
        Value::Set(Set::new(elements))
    }

    /// Creates a sequence or tuple.
    pub fn seq(elements: Vec<Value>) -> Value {
        Value::Seq(Seq::new(elements))
    }

    /// Creates a record. If a name occurs twice, the first field wins. Without fields, the result
    /// is the empty sequence.
    pub fn record(fields: Vec<(Symbol, Value)>) -> Value {
        if fields.is_empty() {
            Value::seq(Vec::new())
        } else {
            Value::Record(Record::new(fields))
        }
    }

    /// Returns `BOOLEAN`.
    pub fn booleans() -> Value {
        Value::Set(Set::from_sorted(vec![
            Value::Bool(false),
            Value::Bool(true),
        ]))
    }

    /// Returns the kind of the value for messages, such as `an integer`.
    pub fn kind(&self) -> &'static str {
        match self {
            Value::Bool(_) => "a boolean",
            Value::Int(_) => "an integer",
            Value::Str(_) => "a string",
            Value::Model(_) => "a model value",
            Value::Set(_) | Value::Lazy(_) => "a set",
            Value::Seq(_) => "a sequence",
            Value::Record(_) => "a record",
            Value::Function(_) => "a function",
        }
    }

    /// Returns the number of direct parts, or the length of a string in bytes. The cost of copying
    /// the value grows with this number.
    #[inline]
    pub fn parts_count(&self) -> usize {
        match self {
            Value::Bool(_) | Value::Int(_) | Value::Model(_) | Value::Lazy(_) => 0,
            Value::Str(text) => text.as_str().len(),
            Value::Set(set) => set.len(),
            Value::Seq(seq) => seq.len(),
            Value::Record(record) => record.len(),
            Value::Function(function) => function.len(),
        }
    }

    /// Returns the nesting depth. Values without parts have depth 0. After an update, the depth may
    /// be larger than necessary.
    pub fn depth(&self) -> u32 {
        match self {
            Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => 0,
            Value::Set(set) => set.block().depth(),
            Value::Seq(seq) => seq.block().depth(),
            Value::Record(record) => record.block().depth(),
            Value::Function(function) => function.block().depth(),
            Value::Lazy(lazy) => lazy.depth(),
        }
    }

    /// Returns a 64-bit hash that is the same in every process and on every machine (see
    /// [`FINGERPRINT_VERSION`]). Compound values store their fingerprint, so this takes constant
    /// time. A lazy set with at most [`NORMAL_LIMIT`] elements is enumerated once.
    #[inline]
    pub fn fingerprint(&self) -> u64 {
        match self {
            Value::Bool(value) => fingerprint::of_bool(*value),
            Value::Int(value) => fingerprint::of_int(*value),
            Value::Str(symbol) => fingerprint::of_string(symbol.hash()),
            Value::Model(symbol) => fingerprint::of_model(symbol.hash()),
            Value::Set(set) => set.block().hash(),
            Value::Seq(seq) => seq.block().hash(),
            Value::Record(record) => record.block().hash(),
            Value::Function(function) => function.block().hash(),
            Value::Lazy(lazy) => lazy.fingerprint(),
        }
    }
}
