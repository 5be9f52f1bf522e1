//! The standard modules `Naturals`, `Integers` and `Reals`, and `Bitwise`, `Combinatorics` and
//! `Statistics` from the CommunityModules.

use crate::value::Value;

use super::{Arith, Binary, Compare, Form, Native, Unary, int, operator, strict, unpack};

/// The `Naturals` module.
pub(super) static NATURALS: &[Native] = &[
    arith("+", Arith::Add),
    arith("-", Arith::Subtract),
    arith("*", Arith::Multiply),
    arith("^", Arith::Power),
    arith("\\div", Arith::Divide),
    arith("%", Arith::Modulo),
    compare("<", Compare::Less),
    compare("<=", Compare::LessEqual),
    compare(">", Compare::Greater),
    compare(">=", Compare::GreaterEqual),
    operator("..", &[0, 0], Form::Binary(Binary::Interval)),
    operator("Nat", &[], Form::Constant(Value::naturals)),
];

/// The `Integers` module.
pub(super) static INTEGERS: &[Native] = &[
    operator("-.", &[0], Form::Unary(Unary::Negate)),
    operator("Int", &[], Form::Constant(Value::integers)),
];

const fn arith(name: &'static str, arith: Arith) -> Native {
    operator(name, &[0, 0], Form::Arith(arith))
}

const fn compare(name: &'static str, compare: Compare) -> Native {
    operator(name, &[0, 0], Form::Compare(compare))
}

impl Arith {
    /// Returns the result of the operation.
    ///
    /// # Errors
    ///
    /// Fails if the result is not defined or does not fit into 64 bits.
    #[inline]
    pub(crate) fn apply(self, left: i64, right: i64) -> Result<i64, String> {
        let result = match self {
            Arith::Add => left.checked_add(right),
            Arith::Subtract => left.checked_sub(right),
            Arith::Multiply => left.checked_mul(right),
            _ => return self.apply_partial(left, right),
        };
        result.ok_or_else(|| self.overflow(left, right))
    }

    /// Applies `\div`, `%` or `^`, which are not defined for all operands.
    fn apply_partial(self, left: i64, right: i64) -> Result<i64, String> {
        let result = match self {
            Arith::Divide if right == 0 => return Err(format!("{left} \\div 0 is not defined")),
            Arith::Divide => floor_div(left, right),
            Arith::Modulo if right <= 0 => {
                return Err(format!("{left} % {right}: the divisor must be positive"));
            }
            Arith::Modulo => left.checked_rem_euclid(right),
            // The remaining arms are for `^`.
            _ if right < 0 => {
                return Err(format!("{left}^{right}: the exponent must not be negative"));
            }
            _ if left == 0 && right == 0 => return Err("0^0 is not defined".to_owned()),
            _ => match u32::try_from(right) {
                Ok(exponent) => left.checked_pow(exponent),
                Err(_) => trivial_power(left, right),
            },
        };

        result.ok_or_else(|| self.overflow(left, right))
    }

    #[cold]
    fn overflow(self, left: i64, right: i64) -> String {
        format!("{left} {} {right} does not fit into 64 bits", self.symbol())
    }

    /// Returns the operator in TLA+ notation.
    pub fn symbol(self) -> &'static str {
        match self {
            Arith::Add => "+",
            Arith::Subtract => "-",
            Arith::Multiply => "*",
            Arith::Divide => "\\div",
            Arith::Modulo => "%",
            Arith::Power => "^",
        }
    }
}

/// Divides and rounds down, as TLA+ does.
fn floor_div(left: i64, right: i64) -> Option<i64> {
    let quotient = left.checked_div(right)?;
    // Rust rounds towards zero, which rounds a negative quotient up.
    let rounded_up = left % right != 0 && (left < 0) != (right < 0);
    if rounded_up {
        quotient.checked_sub(1)
    } else {
        Some(quotient)
    }
}

/// Returns `left^right` for an exponent that does not fit into 32 bits, if the result fits into 64
/// bits.
fn trivial_power(left: i64, right: i64) -> Option<i64> {
    match left {
        0 | 1 => Some(left),
        -1 => Some(if right % 2 == 0 { 1 } else { -1 }),
        _ => None,
    }
}

impl Compare {
    /// Checks whether the comparison is true.
    #[inline]
    pub fn holds(self, left: i64, right: i64) -> bool {
        match self {
            Compare::Less => left < right,
            Compare::LessEqual => left <= right,
            Compare::Greater => left > right,
            Compare::GreaterEqual => left >= right,
        }
    }
}

const REAL: &str = "real numbers cannot be evaluated";

/// The `Reals` module. Only its integers can be evaluated.
pub(super) static REALS: &[Native] = &[
    operator("Real", &[], Form::Refused(REAL)),
    operator("/", &[0, 0], Form::Refused(REAL)),
    operator("Infinity", &[], Form::Refused(REAL)),
];

/// The built-in operators of `Bitwise`.
pub(super) static BITWISE: &[Native] = &[
    strict("&", &[0, 0], |args| bits(args, |a, b| a & b)),
    strict("|", &[0, 0], |args| bits(args, |a, b| a | b)),
    strict("^^", &[0, 0], |args| bits(args, |a, b| a ^ b)),
    strict("Not", &[0], |args| {
        natural(&args[0]).map(|n| Value::Int(!n & mask(n)))
    }),
    strict("shiftR", &[0, 0], shift),
];

/// Returns a number whose bits are set up to the highest bit of `n`.
fn mask(n: i64) -> i64 {
    // `n` is not negative, so it has at least one leading zero.
    i64::MAX >> (n.leading_zeros() - 1)
}

fn natural(value: &Value) -> Result<i64, String> {
    match int(value)? {
        n if n >= 0 => Ok(n),
        n => Err(format!("expected a natural number, found {n}")),
    }
}

fn bits(args: &[Value], combine: fn(i64, i64) -> i64) -> Result<Value, String> {
    let [left, right] = unpack(args);
    Ok(Value::Int(combine(natural(left)?, natural(right)?)))
}

fn shift(args: &[Value]) -> Result<Value, String> {
    let [n, places] = unpack(args);
    let n = natural(n)?;
    let places = natural(places)?;

    // A natural number has 63 bits, so longer shifts also give 0.
    Ok(Value::Int(n >> places.min(63)))
}

/// The built-in operators of `Combinatorics`.
pub(super) static COMBINATORICS: &[Native] = &[strict("choose", &[0, 0], choose)];

/// Returns the binomial coefficient: the number of subsets with `k` of `n` elements.
fn choose(args: &[Value]) -> Result<Value, String> {
    let [n, k] = unpack(args);
    let n = int(n)?;
    let k = int(k)?;
    if n < 0 || k < 0 {
        return Err(format!("expected natural numbers, found {n} and {k}"));
    }
    if k > n {
        return Ok(Value::Int(0));
    }

    let overflow =
        || format!("the number of {k}-element subsets of {n} elements does not fit into 64 bits");

    // `k` and `n - k` give the same result. After round `i`, `count` is `choose(n, i + 1)`, so each
    // division is exact.
    let mut count: i128 = 1;
    for i in 0..k.min(n - k) {
        count = count.checked_mul(i128::from(n - i)).ok_or_else(overflow)? / i128::from(i + 1);
    }

    i64::try_from(count).map(Value::Int).map_err(|_| overflow())
}

/// The built-in operators of `Statistics`.
pub(super) static STATISTICS: &[Native] =
    &[strict("ChiSquare", &[0, 0, 0], |_| Err(REAL.to_owned()))];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn division_rounds_down() {
        assert_eq!(Arith::Divide.apply(-7, 2), Ok(-4));
        assert_eq!(Arith::Divide.apply(7, -2), Ok(-4));
        assert_eq!(Arith::Divide.apply(-6, 2), Ok(-3));
        assert_eq!(Arith::Modulo.apply(-7, 2), Ok(1));
        assert!(Arith::Divide.apply(1, 0).is_err());
        assert!(Arith::Modulo.apply(1, -2).is_err());
        assert!(Arith::Divide.apply(i64::MIN, -1).is_err());
    }

    #[test]
    fn overflow_is_an_error() {
        assert!(Arith::Add.apply(i64::MAX, 1).is_err());
        assert!(Arith::Multiply.apply(i64::MAX, 2).is_err());
        assert!(Arith::Power.apply(2, 63).is_err());
        assert_eq!(Arith::Power.apply(2, 62), Ok(1 << 62));
        assert_eq!(Arith::Power.apply(-1, i64::MAX), Ok(-1));
        assert!(Arith::Power.apply(2, -1).is_err());
    }
}
