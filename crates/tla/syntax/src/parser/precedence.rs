//! Groups operands and operators by precedence.
//!
//! Each operator has a range of precedences. An operand between two operators belongs to the
//! operator with the higher range. If the ranges overlap, the expression is ambiguous and an error.
//! A left-associative operator is the exception: `a - b - c` means `(a - b) - c`.

use super::{Parse, parent_height};
use crate::ast::{Expr, ExprKind, Ident};
use crate::diagnostic::Diagnostic;
use crate::operators::{NEGATION, Operator, foreign};
use crate::source::Span;

/// An operator and its location.
#[derive(Clone, Copy)]
pub(super) struct Placed {
    pub operator: &'static Operator,
    span: Span,
}

impl Placed {
    pub fn new(operator: &'static Operator, span: Span) -> Placed {
        Placed { operator, span }
    }
}

pub(super) struct Operand {
    pub expr: Expr,
    /// The height of its tree.
    pub height: u32,
    /// The operator of a flat chain such as `a /\ b`, if the operand is one without parentheses.
    pub chain: Option<&'static Operator>,
}

impl Operand {
    /// Creates an operand whose tallest subexpression has the height `below`.
    pub fn new(expr: Expr, below: u32) -> Parse<Operand> {
        Ok(Operand {
            height: parent_height(below, expr.span)?,
            expr,
            chain: None,
        })
    }
}

/// An operand or an operator, as read.
pub(super) enum Item {
    Operand(Operand),
    /// A prefix operator, and its name with its location.
    Prefix(&'static Operator, Ident),
    /// An infix operator, and its name with its location.
    Infix(&'static Operator, Ident),
}

impl Item {
    pub fn operator(&self) -> Option<Placed> {
        match self {
            Item::Operand(_) => None,
            Item::Prefix(operator, name) | Item::Infix(operator, name) => {
                Some(Placed::new(operator, name.span))
            }
        }
    }

    pub fn infix(&self) -> Option<Placed> {
        if let Item::Infix(operator, name) = self {
            Some(Placed::new(operator, name.span))
        } else {
            None
        }
    }
}

/// An operator whose right operand is still incomplete.
struct Waiting {
    operator: &'static Operator,
    name: Ident,
    /// The left operand, or `None` for a prefix operator.
    left: Option<Operand>,
}

impl Waiting {
    fn placed(&self) -> Placed {
        Placed::new(self.operator, self.name.span)
    }
}

/// Groups `items` into one expression. They must begin with an operand or a prefix operator, and
/// end with an operand.
pub(super) fn resolve(items: Vec<Item>) -> Parse<Operand> {
    // An operator from another language, such as `&&`, is the likely cause of a conflict.
    let mut operators = items.iter().filter_map(Item::operator);
    let hint = operators.find_map(|placed| foreign(placed.operator.name));

    resolve_items(items).map_err(|error| match hint {
        Some(note) => Box::new(error.note(note)),
        None => error,
    })
}

/// Groups items with the shunting-yard algorithm. An operator waits on a stack until the end, or
/// until it is followed by one that does not bind more tightly.
fn resolve_items(items: Vec<Item>) -> Parse<Operand> {
    let mut waiting: Vec<Waiting> = Vec::new();
    let mut current: Option<Operand> = None;

    for item in items {
        match item {
            Item::Operand(operand) => current = Some(operand),
            Item::Prefix(operator, name) => {
                check_sign(waiting.last(), Placed::new(operator, name.span))?;
                waiting.push(Waiting {
                    operator,
                    name,
                    left: None,
                });
            }
            Item::Infix(operator, name) => {
                let operand = current
                    .take()
                    .expect("an infix operator follows an operand");
                let left = reduce(&mut waiting, operand, Placed::new(operator, name.span))?;
                waiting.push(Waiting {
                    operator,
                    name,
                    left: Some(left),
                });
            }
        }
    }

    let mut whole = current.expect("the last item is an operand");
    while let Some(operator) = waiting.pop() {
        whole = apply(operator, whole)?;
    }
    Ok(whole)
}

/// Reports `a * -b`, which needs parentheses because `-` binds less tightly than `*`. Other prefix
/// operators need none.
fn check_sign(before: Option<&Waiting>, prefix: Placed) -> Parse<()> {
    if prefix.operator == NEGATION
        && let Some(before) = before
        && before.left.is_some()
        && before.operator.low > NEGATION.high
    {
        return Err(conflict(before.placed(), prefix));
    }
    Ok(())
}

/// Applies the operators on the left that bind `current` more tightly than `right`.
fn reduce(waiting: &mut Vec<Waiting>, mut current: Operand, right: Placed) -> Parse<Operand> {
    while let Some(left) = waiting.pop_if(|left| left.operator.takes_before(right.operator)) {
        current = apply(left, current)?;
    }

    if let Some(left) = waiting.last()
        && !left.operator.yields_to(right.operator)
    {
        return Err(conflict(left.placed(), right));
    }
    Ok(current)
}

/// Applies an operator to its operands.
fn apply(waiting: Waiting, right: Operand) -> Parse<Operand> {
    let Waiting {
        operator,
        name,
        left,
    } = waiting;
    let Some(left) = left else {
        let span = name.span.to(right.expr.span);
        let kind = ExprKind::apply(name, vec![right.expr]);
        return Operand::new(Expr::new(kind, span), right.height);
    };

    // `a /\ b /\ c` becomes one node with three operands.
    if left.chain == Some(operator) {
        return extend_chain(left, right);
    }

    let span = left.expr.span.to(right.expr.span);
    let height = left.height.max(right.height);
    let parts = vec![left.expr, right.expr];
    let (kind, chain) = match operator.name {
        r"/\" => (ExprKind::And(parts), Some(operator)),
        r"\/" => (ExprKind::Or(parts), Some(operator)),
        r"\X" => (ExprKind::Product(parts), Some(operator)),
        _ => (ExprKind::apply(name, parts), None),
    };

    let operand = Operand::new(Expr::new(kind, span), height)?;
    Ok(Operand { chain, ..operand })
}

/// Adds an operand to a flat chain.
fn extend_chain(mut chain: Operand, part: Operand) -> Parse<Operand> {
    chain.expr.span = chain.expr.span.to(part.expr.span);
    chain.height = chain
        .height
        .max(parent_height(part.height, part.expr.span)?);

    match &mut *chain.expr.kind {
        ExprKind::And(parts) | ExprKind::Or(parts) | ExprKind::Product(parts) => {
            parts.push(part.expr)
        }
        _ => unreachable!("only these operators form flat chains"),
    }
    Ok(chain)
}

/// Reports missing parentheses between two operators.
pub(super) fn conflict(left: Placed, right: Placed) -> Box<Diagnostic> {
    let first = left.operator.symbol();
    let second = right.operator.symbol();
    let message = if left.operator == right.operator {
        format!("`{first}` is not associative; add parentheses")
    } else {
        format!("`{first}` and `{second}` have overlapping precedences; add parentheses")
    };

    Box::new(Diagnostic::new(right.span, message).label(left.span, "the other operator"))
}
