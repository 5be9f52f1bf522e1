//! Errors from operations on values.

use std::fmt;

use super::Value;

/// Prints a value after its kind, as in `an integer 1`.
fn with_kind(value: &Value) -> String {
    format!("{} {}", value.kind(), value.short())
}

/// Two values for which TLA+ does not define whether they are equal, such as 1 and "a".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incomparable {
    left: String,
    right: String,
}

impl Incomparable {
    pub(super) fn new(left: &Value, right: &Value) -> Incomparable {
        Incomparable {
            left: with_kind(left),
            right: with_kind(right),
        }
    }
}

impl fmt::Display for Incomparable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot compare {} with {}", self.left, self.right)
    }
}

impl std::error::Error for Incomparable {}

/// A value that does not map a set of model values onto the same set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotAPermutation(String);

impl NotAPermutation {
    pub(super) fn new(value: &Value) -> NotAPermutation {
        NotAPermutation(value.short().to_string())
    }
}

impl fmt::Display for NotAPermutation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "expected a permutation of model values, found {}",
            self.0
        )
    }
}

impl std::error::Error for NotAPermutation {}

/// An error from a set operation. Messages show sets in TLA+ notation and truncate long ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetError {
    /// The operation needs a set, but the value is of a different kind.
    NotASet {
        /// The value with its kind.
        value: String,
    },
    /// The operation needs the elements of an infinite set.
    Infinite {
        /// The set.
        set: String,
    },
    /// The operation needs the elements of a set that may be infinite.
    Undecided {
        /// The set.
        set: String,
    },
    /// The operation needs the elements of a set that has too many.
    TooLarge {
        /// The set.
        set: String,
        /// The largest possible number of elements. `u128::MAX` means that many or more.
        size: u128,
        /// The maximum number of elements allowed.
        limit: usize,
    },
    /// A value cannot be looked up in a set whose elements are of a different kind, such as "a" in
    /// `Nat`.
    WrongKind {
        /// The value with its kind.
        value: String,
        /// The set.
        set: String,
    },
    /// The operation must distinguish a value from others, but the value is or contains a set such
    /// as `Nat \ {0}`, whose elements cannot be compared one by one.
    Ambiguous {
        /// The value.
        value: String,
    },
    /// Two values cannot be compared.
    Incomparable(Incomparable),
    /// Lazy sets are nested deeper than 200 levels.
    TooDeep,
}

impl SetError {
    pub(super) fn not_a_set(value: &Value) -> SetError {
        SetError::NotASet {
            value: with_kind(value),
        }
    }

    pub(super) fn infinite(set: &Value) -> SetError {
        SetError::Infinite {
            set: set.short().to_string(),
        }
    }

    pub(super) fn undecided(set: &Value) -> SetError {
        SetError::Undecided {
            set: set.short().to_string(),
        }
    }

    pub(super) fn ambiguous(value: &Value) -> SetError {
        SetError::Ambiguous {
            value: value.short().to_string(),
        }
    }

    pub(super) fn too_large(set: &Value, size: u128, limit: usize) -> SetError {
        SetError::TooLarge {
            set: set.short().to_string(),
            size,
            limit,
        }
    }

    pub(super) fn wrong_kind(value: &Value, set: &Value) -> SetError {
        SetError::WrongKind {
            value: with_kind(value),
            set: set.short().to_string(),
        }
    }
}

impl From<Incomparable> for SetError {
    fn from(error: Incomparable) -> SetError {
        SetError::Incomparable(error)
    }
}

impl fmt::Display for SetError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SetError::NotASet { value } => write!(f, "expected a set, found {value}"),
            SetError::Infinite { set } => {
                write!(f, "the set {set} is infinite and cannot be enumerated")
            }
            SetError::Undecided { set } => {
                write!(f, "cannot determine whether the set {set} is finite")
            }
            SetError::TooLarge {
                set,
                size: u128::MAX,
                limit,
            } => {
                write!(
                    f,
                    "the set {set} has far too many elements to enumerate; the limit is {limit}"
                )
            }
            SetError::TooLarge { set, size, limit } => {
                write!(
                    f,
                    "the set {set} has up to {size} elements, too many to enumerate; \
                     the limit is {limit}"
                )
            }
            SetError::WrongKind { value, set } => {
                write!(f, "cannot check whether {value} is an element of {set}")
            }
            SetError::Ambiguous { value } => write!(
                f,
                "cannot compare {value} with other values, because this requires enumerating an \
                 infinite or very large set"
            ),
            SetError::Incomparable(error) => error.fmt(f),
            SetError::TooDeep => f.write_str("sets of sets are nested deeper than 200 levels"),
        }
    }
}

impl std::error::Error for SetError {}
