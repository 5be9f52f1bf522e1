//! The sizes of sets that are not enumerated.

/// What is known about a set's cardinality. `u128::MAX` means that many or more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::value) enum Size {
    Exactly(u128),
    AtMost(u128),
    Infinite,
    /// It is not known whether the set is finite.
    Unknown,
}

impl Size {
    /// Returns the size of `S \X T`.
    pub fn times(self, other: Size) -> Size {
        match (self, other) {
            (Size::Exactly(0), _) | (_, Size::Exactly(0)) => Size::Exactly(0),
            (Size::Exactly(a), Size::Exactly(b)) => Size::Exactly(a.saturating_mul(b)),
            (Size::Exactly(a) | Size::AtMost(a), Size::Exactly(b) | Size::AtMost(b)) => {
                Size::AtMost(a.saturating_mul(b))
            }
            (Size::Infinite, Size::Infinite | Size::Exactly(_))
            | (Size::Exactly(_), Size::Infinite) => Size::Infinite,
            // One set may be infinite, but the product may still be empty or finite.
            _ => Size::Unknown,
        }
    }

    /// Returns the size of `SUBSET S`.
    pub fn subsets(self) -> Size {
        match self {
            Size::Exactly(n) => Size::Exactly(power(2, n)),
            Size::AtMost(n) => Size::AtMost(power(2, n)),
            Size::Infinite => Size::Infinite,
            Size::Unknown => Size::Unknown,
        }
    }

    /// Returns the size of `[S -> T]`, where `self` is the size of `S` and `range` the size of `T`.
    pub fn functions_to(self, range: Size) -> Size {
        match (self, range) {
            (Size::Exactly(0), _) | (_, Size::Exactly(1)) => Size::Exactly(1),
            (Size::Exactly(_) | Size::Infinite, Size::Exactly(0)) => Size::Exactly(0),
            (Size::Exactly(domain), Size::Exactly(range)) => Size::Exactly(power(range, domain)),
            // The domain may be empty, in which case there is one function, even for an empty
            // range.
            (
                Size::Exactly(domain) | Size::AtMost(domain),
                Size::Exactly(range) | Size::AtMost(range),
            ) => Size::AtMost(power(range, domain).max(1)),
            (Size::Infinite, Size::Exactly(_) | Size::Infinite)
            | (Size::Exactly(_), Size::Infinite) => Size::Infinite,
            _ => Size::Unknown,
        }
    }

    /// Returns the size of `S \cup T`.
    pub fn plus(self, other: Size) -> Size {
        match (self, other) {
            (Size::Infinite, _) | (_, Size::Infinite) => Size::Infinite,
            (Size::Unknown, _) | (_, Size::Unknown) => Size::Unknown,
            (Size::Exactly(0), size) | (size, Size::Exactly(0)) => size,
            (Size::Exactly(a) | Size::AtMost(a), Size::Exactly(b) | Size::AtMost(b)) => {
                // The sets may overlap.
                Size::AtMost(a.saturating_add(b))
            }
        }
    }

    /// Returns the largest possible number of elements, if it is known.
    pub fn upper_bound(self) -> Option<u128> {
        match self {
            Size::Exactly(n) | Size::AtMost(n) => Some(n),
            Size::Infinite | Size::Unknown => None,
        }
    }

    /// Checks whether two sets of these sizes may be equal.
    pub fn may_equal(self, other: Size) -> bool {
        match (self, other) {
            (Size::Exactly(a), Size::Exactly(b)) => a == b,
            (Size::Exactly(n), Size::AtMost(bound)) | (Size::AtMost(bound), Size::Exactly(n)) => {
                n <= bound
            }
            (Size::Infinite, Size::Exactly(_) | Size::AtMost(_)) => false,
            (Size::Exactly(_) | Size::AtMost(_), Size::Infinite) => false,
            _ => true,
        }
    }
}

/// Returns `base` to the power of `exponent`, or `u128::MAX` if the result is too large.
fn power(base: u128, exponent: u128) -> u128 {
    match u32::try_from(exponent) {
        Ok(exponent) => base.saturating_pow(exponent),
        Err(_) if base <= 1 => base,
        Err(_) => u128::MAX,
    }
}
