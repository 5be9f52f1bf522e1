//! Prints operators with their operands, and decides which operands need parentheses.

use super::print;
use crate::ast::Expr;
use crate::operators::{Fixity, NEGATION, Operator, find};

/// A printed expression, and the operators that decide whether it needs parentheses.
#[derive(Clone, Debug, Default)]
pub(super) struct Text {
    /// The printed text.
    pub string: String,
    /// The infix and postfix operators that compete with an operator on the left.
    pub left: Vec<&'static Operator>,
    /// The infix and prefix operators that compete with an operator on the right.
    pub right: Vec<&'static Operator>,
    /// The prefix operator at its start.
    pub first: Option<&'static Operator>,
    /// Whether an operator on its right would become a part of it, as in `IF a THEN b ELSE c + 1`.
    pub open: bool,
    /// Whether a `[]` on its right would become a part of it, as with `CASE`.
    pub open_case: bool,
    /// Whether it needs parentheses next to any operator, as labels do.
    pub loose: bool,
    /// Whether it is the name of an operator without operands.
    pub symbol: bool,
}

impl Text {
    /// Creates a fragment that never needs parentheses.
    pub fn closed(string: impl Into<String>) -> Text {
        Text {
            string: string.into(),
            ..Text::default()
        }
    }

    /// Creates a fragment that extends as far to the right as possible.
    pub fn open(string: String) -> Text {
        Text {
            string,
            open: true,
            ..Text::default()
        }
    }

    /// Adds parentheses if `needed` is true.
    pub fn wrapped(self, needed: bool) -> Text {
        if needed {
            Text::closed(format!("({})", self.string))
        } else {
            self
        }
    }

    /// Adds a suffix that binds more tightly than any operator.
    pub fn suffixed(self, suffix: &str) -> Text {
        let needed = self.open || self.loose || !self.right.is_empty() || self.first.is_some();
        let mut text = self.wrapped(needed);
        text.string.push_str(suffix);
        text
    }
}

pub(super) fn prefix(operator: &'static Operator, operand: Text) -> Text {
    let clash = operand.left.iter().any(|inner| !operator.yields_to(inner));
    let needed = clash || operand.loose;
    let operand = operand.wrapped(needed);

    // `--` would lex as a different token.
    let needs_blank =
        operator.is_word() || (operator == NEGATION && operand.string.starts_with('-'));
    let blank = if needs_blank { " " } else { "" };
    let string = format!("{}{blank}{}", operator.symbol(), operand.string);

    let right = std::iter::once(operator).chain(operand.right).collect();
    Text {
        string,
        left: Vec::new(),
        right,
        first: Some(operator),
        symbol: false,
        ..operand
    }
}

pub(super) fn postfix(operator: &'static Operator, operand: Text) -> Text {
    let mut text = operand.suffixed(operator.name);
    text.left.push(operator);
    text
}

pub(super) fn infix(operator: &'static Operator, left: Text, right: Text) -> Text {
    let left = as_left(operator, left);
    let right = as_right(operator, right);
    joined(operator, left, right)
}

/// Adds parentheses to the left operand of an operator, if necessary.
fn as_left(operator: &'static Operator, operand: Text) -> Text {
    let clash = operand
        .right
        .iter()
        .any(|inner| !inner.takes_before(operator));
    let needed = operand.open || operand.loose || clash;
    operand.wrapped(needed)
}

/// Adds parentheses to the right operand of an operator, if necessary.
fn as_right(operator: &'static Operator, operand: Text) -> Text {
    let clash = operand.left.iter().any(|inner| !operator.yields_to(inner));
    // The parser rejects `a * -b`.
    let sign = operand.first == Some(NEGATION) && operator.low > NEGATION.high;
    let needed = operand.loose || clash || sign;
    operand.wrapped(needed)
}

/// Prints an infix operator between two operands that already have their parentheses.
fn joined(operator: &'static Operator, mut left: Text, right: Text) -> Text {
    // `1..n` has no spaces, but `1...5` would start with a different operator.
    let tight = operator.name == ".." && !right.string.starts_with('.');
    let blank = if tight { "" } else { " " };
    for part in [blank, operator.name, blank, &right.string] {
        left.string.push_str(part);
    }

    left.left.push(operator);
    left.right = std::iter::once(operator).chain(right.right).collect();
    Text {
        open: right.open,
        open_case: right.open_case,
        loose: false,
        symbol: false,
        ..left
    }
}

/// Prints a flat chain. Operands that are chains of the same operator keep their parentheses.
pub(super) fn chain(name: &str, parts: &[Expr]) -> Text {
    let operator = find(name, Fixity::Infix).expect("a chain has an infix operator");
    let [first, middle @ .., last] = parts else {
        // A junction list can have a single item.
        return print(&parts[0]);
    };

    let first = print(first);
    let nested = first.right.contains(&operator);
    let mut whole = as_left(operator, first.wrapped(nested));

    for part in middle {
        // An operand in the middle has the operator on both sides.
        let part = as_left(operator, as_right(operator, print(part)));
        whole = joined(operator, whole, part);
    }
    joined(operator, whole, as_right(operator, print(last)))
}
