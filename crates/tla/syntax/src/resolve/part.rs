//! Subexpressions of definitions, such as `Inv!2`, and the labels that they may refer to.

use std::fmt;

use super::tree::{
    Binder, Body, Callee, Expr, ExprKind, LetDef, Param, Part, Resolved, SelectorKind,
};
use crate::diagnostic::nearest;

/// A definition, or a part of it that a selector leads to.
#[derive(Clone, Copy, Debug)]
pub enum Piece<'e> {
    /// The whole definition, which may have a label.
    Whole(&'e Expr),
    /// An expression inside the definition.
    Expr(&'e Expr),
    /// The first two or more operands of a chain. `a /\ b /\ c` means `(a /\ b) /\ c`, so its first
    /// operand is `a /\ b`.
    Chain(&'e Expr, &'e [Expr]),
    /// A `CASE` arm: the expression, the guard (`None` for `OTHER`) and the value.
    Case(&'e Expr, Option<&'e Expr>, &'e Expr),
}

/// The result of one selector.
#[derive(Debug)]
pub struct Found<'e> {
    /// The selected part.
    pub piece: Piece<'e>,
    /// The definitions of each `LET` that the selector enters, outermost first.
    pub lets: Vec<&'e [LetDef]>,
    /// The names that are bound between the two expressions.
    pub params: Vec<Param>,
}

/// The reason why a selector does not match an expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelectError(String);

impl fmt::Display for SelectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for SelectError {}

impl<'e> Piece<'e> {
    /// Returns the expression that this part is or belongs to.
    pub fn expr(self) -> &'e Expr {
        match self {
            Piece::Whole(expr)
            | Piece::Expr(expr)
            | Piece::Chain(expr, _)
            | Piece::Case(expr, ..) => expr,
        }
    }

    /// Applies a selector.
    ///
    /// # Errors
    ///
    /// Explains why the selector does not match.
    pub fn select(self, kind: &SelectorKind) -> Result<Found<'e>, SelectError> {
        let found = match (kind, self.skip_empty_lets()) {
            (SelectorKind::Label(name), _) => self.labelled(name),
            (SelectorKind::Number(number), piece) => piece.numbered(*number),
            (SelectorKind::Body, Piece::Expr(expr)) => body(expr),
            (SelectorKind::Body, _) => Err(NO_BODY.to_owned()),
            (SelectorKind::Operator(name), Piece::Expr(expr)) => operator(expr, name),
            (SelectorKind::Operator(_), _) => Err(NO_LET.to_owned()),
        };
        found.map_err(SelectError)
    }

    /// Skips the `LET` without definitions that separates two labels of the same expression.
    fn skip_empty_lets(self) -> Piece<'e> {
        let (Piece::Whole(mut expr) | Piece::Expr(mut expr)) = self else {
            return self;
        };

        while let ExprKind::Let(defs, body) = &*expr.kind
            && defs.is_empty()
        {
            expr = body;
        }
        Piece::Expr(expr)
    }

    fn numbered(self, number: usize) -> Result<Found<'e>, String> {
        match self {
            Piece::Whole(expr) | Piece::Expr(expr) => numbered(expr, number),
            Piece::Chain(whole, parts) => chained(whole, parts, number).map(only),
            Piece::Case(_, guard, value) => match (number, guard) {
                (1, Some(guard)) => Ok(only(Piece::Expr(guard))),
                (1, None) => Err("OTHER cannot be selected; its value is number 2".to_owned()),
                (2, _) => Ok(only(Piece::Expr(value))),
                _ => Err("a case has two parts, its guard and its value".to_owned()),
            },
        }
    }

    fn labelled(self, name: &str) -> Result<Found<'e>, String> {
        let mut search = LabelSearch {
            name,
            lets: Vec::new(),
            other_labels: Vec::new(),
        };
        let found = match self {
            Piece::Whole(expr) => search.find(expr),
            // An earlier selector led here, so the label of this expression itself does not count.
            piece => search.find_inside(piece.expr()),
        };

        found.ok_or_else(|| match nearest(name, search.other_labels) {
            Some(similar) => format!("there is no label `{name}` here; did you mean `{similar}`?"),
            None => format!("there is no label `{name}` here"),
        })
    }
}

const NO_BODY: &str =
    "arguments select the body of an expression that binds names, but this expression binds none";
const NO_LET: &str = "a name selects an operator of a LET here, but this is not a LET";

/// Returns the result of a selector that enters no `LET` and binds no names.
fn only(piece: Piece) -> Found {
    Found {
        piece,
        lets: Vec::new(),
        params: Vec::new(),
    }
}

/// A search for the subexpression with the label `name`.
struct LabelSearch<'n, 'e> {
    name: &'n str,
    /// The definitions of each `LET` around the current expression.
    lets: Vec<&'e [LetDef]>,
    /// The labels that did not match, for a suggestion.
    other_labels: Vec<&'e str>,
}

impl<'e> LabelSearch<'_, 'e> {
    /// Searches an expression and its parts. Parts with another label are not searched.
    fn find(&mut self, expr: &'e Expr) -> Option<Found<'e>> {
        let Some(label) = &expr.label else {
            return self.find_inside(expr);
        };
        if *label.name != *self.name {
            self.other_labels.push(&label.name);
            return None;
        }

        Some(Found {
            piece: Piece::Expr(expr),
            lets: self.lets.clone(),
            params: label.params.iter().copied().map(Param::value).collect(),
        })
    }

    /// Searches the parts of an expression, and returns the first result.
    fn find_inside(&mut self, expr: &'e Expr) -> Option<Found<'e>> {
        let mut parts = Vec::new();
        expr.children(&mut |part| parts.push(part));
        expr.lambdas(&mut |part| parts.push(part));

        let depth = self.lets.len();
        if let ExprKind::Let(defs, _) = &*expr.kind {
            self.lets.push(defs);
        }
        let found = parts.into_iter().find_map(|part| self.find(part));
        self.lets.truncate(depth);
        found
    }
}

/// Returns one operand from a left-associative chain of conjuncts or disjuncts.
fn chained<'e>(whole: &'e Expr, parts: &'e [Expr], number: usize) -> Result<Piece<'e>, String> {
    match (number, parts) {
        (1, [first, _]) => Ok(Piece::Expr(first)),
        (1, [left @ .., _]) => Ok(Piece::Chain(whole, left)),
        (2, [.., last]) => Ok(Piece::Expr(last)),
        _ => Err(format!(
            r"there is no part {number} here; a chain `a /\ b /\ c` groups to the left and has 2"
        )),
    }
}

/// Applies a numeric selector. In expressions that bind names, numbers select the sets. In others,
/// they select the operands.
fn numbered(expr: &Expr, number: usize) -> Result<Found<'_>, String> {
    let parts: Vec<&Expr> = match &*expr.kind {
        ExprKind::And(parts) | ExprKind::Or(parts) if !expr.has_bullets => {
            return Ok(only(chained(expr, parts, number)?));
        }
        ExprKind::Let(defs, body) => {
            return match number {
                1 => Ok(Found {
                    piece: Piece::Expr(body),
                    lets: vec![defs],
                    params: Vec::new(),
                }),
                _ => Err("a LET has one part, its body, which is number 1".to_owned()),
            };
        }
        ExprKind::Case(arms, other) => {
            if (1..=arms.len()).contains(&number) {
                let (guard, value) = &arms[number - 1];
                return Ok(only(Piece::Case(expr, Some(guard), value)));
            }
            // `OTHER` has the number after the last case.
            if number == arms.len() + 1
                && let Some(value) = other
            {
                return Ok(only(Piece::Case(expr, None, value)));
            }
            return Err(format!("there is no case {number} here"));
        }
        ExprKind::Except(base, _) => vec![base],
        ExprKind::Quantifier(_, binders, _)
        | ExprKind::SetMap(binders, _)
        | ExprKind::Function(binders, _) => {
            // `x, y \in S` was resolved to two binders with the same set.
            let mut sets: Vec<&Expr> = binders
                .iter()
                .filter_map(|binder| binder.set.as_ref())
                .collect();
            sets.dedup_by_key(|set| set.span);
            sets
        }
        ExprKind::Choose(binder, _) | ExprKind::SetFilter(binder, _) => binder.set.iter().collect(),
        _ => {
            let mut parts = Vec::new();
            expr.children(&mut |part| parts.push(part));
            parts
        }
    };

    let count = parts.len();
    if !(1..=count).contains(&number) {
        return Err(format!("there is no part {number} here; there are {count}"));
    }
    Ok(only(Piece::Expr(parts[number - 1])))
}

/// Returns the body of an expression that binds names.
fn body(expr: &Expr) -> Result<Found<'_>, String> {
    let (binders, body): (&[Binder], &Expr) = match &*expr.kind {
        ExprKind::Quantifier(_, binders, body)
        | ExprKind::SetMap(binders, body)
        | ExprKind::Function(binders, body) => (binders, body),
        ExprKind::Choose(binder, body) | ExprKind::SetFilter(binder, body) => {
            (std::slice::from_ref(binder), body)
        }
        _ => return Err(NO_BODY.to_owned()),
    };

    let locals = binders.iter().flat_map(Binder::locals);
    let params = locals.copied().map(Param::value).collect();
    Ok(Found {
        piece: Piece::Expr(body),
        lets: Vec::new(),
        params,
    })
}

/// Returns the body of a `LET` operator.
fn operator<'e>(expr: &'e Expr, name: &str) -> Result<Found<'e>, String> {
    let ExprKind::Let(defs, _) = &*expr.kind else {
        return Err(NO_LET.to_owned());
    };

    let named = defs.iter().find_map(|def| match def {
        LetDef::Operator {
            lambda,
            name: known,
            ..
        }
        | LetDef::Function {
            function: lambda,
            name: known,
            ..
        } => (**known == *name).then_some(lambda),
        LetDef::Instance(_) => None,
    });
    let lambda = named.ok_or_else(|| format!("this LET defines no `{name}`"))?;

    Ok(Found {
        piece: Piece::Whole(&lambda.body),
        lets: vec![defs],
        params: lambda.params.clone(),
    })
}

impl Part {
    /// Returns the selected subexpression.
    pub fn target<'t>(&self, tree: &'t Resolved) -> Option<Piece<'t>> {
        let Callee::Def(id, _) = &self.callee else {
            return None;
        };
        let (Body::Expr(body) | Body::Function(_, body)) = &tree.def(*id).body else {
            return None;
        };

        let mut piece = Piece::Whole(body);
        for step in &self.steps {
            piece = piece
                .select(&step.kind)
                .expect("the resolver has checked the selectors")
                .piece;
        }
        Some(piece)
    }
}
