//! Builds, traverses and rewrites TLA+ expressions.

use std::borrow::Borrow;
use std::rc::Rc;

use modelfuzz_tla::ast::{Bound, Expr, ExprKind, Ident, OpName, Pattern, Step, Unit, Update};
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::source::Span;

/// Creates an identifier without a position in a file.
fn ident(name: &str) -> Ident {
    Ident {
        name: Rc::from(name),
        span: Span::default(),
    }
}

/// Creates an expression without a position in a file.
pub(crate) fn expr(kind: ExprKind) -> Expr {
    Expr::new(kind, Span::default())
}

/// Creates the application of an operator, or a name if there are no arguments.
pub(crate) fn apply(name: &str, args: Vec<Expr>) -> Expr {
    expr(ExprKind::Apply {
        op: OpName {
            path: Vec::new(),
            name: ident(name),
        },
        args,
    })
}

/// Returns the operator and the arguments of a call without a module path.
pub(crate) fn as_call(expr: &Expr) -> Option<(&Rc<str>, &[Expr])> {
    match &*expr.kind {
        ExprKind::Apply { op, args } if op.path.is_empty() => Some((&op.name.name, args)),
        _ => None,
    }
}

/// Returns the name if the expression is only a name.
pub(crate) fn as_name(expr: &Expr) -> Option<&Rc<str>> {
    match as_call(expr)? {
        (name, []) => Some(name),
        _ => None,
    }
}

/// Returns whether an expression has the form `a..b`.
pub(crate) fn is_interval(expr: &Expr) -> bool {
    as_call(expr).is_some_and(|(name, _)| &**name == "..")
}

/// Returns whether an operator refers to the next state.
pub(crate) fn is_prime(operator: &str) -> bool {
    matches!(operator, "'" | "UNCHANGED")
}

/// Returns `x` and `y` for `x, y \in S` and for `<<x, y>> \in S`.
pub(crate) fn bound_names(bound: &Bound) -> impl Iterator<Item = &Rc<str>> {
    let (Pattern::Names(names) | Pattern::Tuple(names)) = &bound.pattern;
    names.iter().map(|ident| &ident.name)
}

/// Returns the text `name(a, b)`, or only the name if there are no arguments.
pub(crate) fn render_call(name: &str, args: &[impl Borrow<str>]) -> String {
    if args.is_empty() {
        name.to_owned()
    } else {
        format!("{name}({})", args.join(", "))
    }
}

/// Calls `visit` with an expression and all its subexpressions, even in `LET` definitions.
pub(crate) fn walk(expr: &Expr, visit: &mut dyn FnMut(&Expr)) {
    visit(expr);
    visit_children(expr, &mut |child| walk(child, visit));
}

/// Returns whether a predicate holds for an expression or for one of its subexpressions.
pub(crate) fn contains(expr: &Expr, predicate: impl Fn(&Expr) -> bool) -> bool {
    let mut found = false;
    walk(expr, &mut |part| found |= predicate(part));
    found
}

/// Returns whether an expression uses a matching name. Names of record fields do not count.
pub(crate) fn mentions(expr: &Expr, matches: impl Fn(&str) -> bool) -> bool {
    contains(expr, |part| {
        as_call(part).is_some_and(|(name, _)| matches(name))
    })
}

/// Calls `visit` with each direct subexpression.
pub(crate) fn visit_children(whole: &Expr, visit: &mut dyn FnMut(&Expr)) {
    // `map_children` already knows each kind of expression. Its result is not needed.
    map_children(whole, &mut |child| {
        visit(child);
        expr(ExprKind::Boolean)
    });
}

/// Replaces each direct subexpression by the result of `change`.
fn map_children(whole: &Expr, change: &mut dyn FnMut(&Expr) -> Expr) -> Expr {
    let kind = match &*whole.kind {
        ExprKind::Apply { op, args } => ExprKind::Apply {
            op: op.clone(),
            args: map_list(args, change),
        },
        ExprKind::Lambda { params, body } => ExprKind::Lambda {
            params: params.clone(),
            body: change(body),
        },
        ExprKind::And(parts) => ExprKind::And(map_list(parts, change)),
        ExprKind::Or(parts) => ExprKind::Or(map_list(parts, change)),
        ExprKind::SetEnum(parts) => ExprKind::SetEnum(map_list(parts, change)),
        ExprKind::Tuple(parts) => ExprKind::Tuple(map_list(parts, change)),
        ExprKind::Product(parts) => ExprKind::Product(map_list(parts, change)),
        ExprKind::Record(fields) => ExprKind::Record(map_fields(fields, change)),
        ExprKind::RecordSet(fields) => ExprKind::RecordSet(map_fields(fields, change)),
        ExprKind::Field { record, field } => ExprKind::Field {
            record: change(record),
            field: field.clone(),
        },
        ExprKind::FunctionSet { domain, range } => ExprKind::FunctionSet {
            domain: change(domain),
            range: change(range),
        },
        ExprKind::FunctionApply { function, args } => ExprKind::FunctionApply {
            function: change(function),
            args: map_list(args, change),
        },
        ExprKind::If {
            condition,
            then,
            otherwise,
        } => ExprKind::If {
            condition: change(condition),
            then: change(then),
            otherwise: change(otherwise),
        },
        ExprKind::Case { arms, other } => ExprKind::Case {
            arms: arms
                .iter()
                .map(|(guard, value)| (change(guard), change(value)))
                .collect(),
            other: other.as_ref().map(change),
        },
        ExprKind::Except { base, updates } => ExprKind::Except {
            base: change(base),
            updates: updates
                .iter()
                .map(|update| map_update(update, change))
                .collect(),
        },
        ExprKind::Square { action, subscript } => ExprKind::Square {
            action: change(action),
            subscript: change(subscript),
        },
        ExprKind::Angle { action, subscript } => ExprKind::Angle {
            action: change(action),
            subscript: change(subscript),
        },
        ExprKind::Label { body, .. } => return change(body),

        // These expressions bind names.
        ExprKind::Quantifier {
            quantifier,
            bounds,
            body,
        } => ExprKind::Quantifier {
            quantifier: *quantifier,
            bounds: map_bounds(bounds, change),
            body: change(body),
        },
        ExprKind::Choose { bound, body } => ExprKind::Choose {
            bound: map_bound(bound, change),
            body: change(body),
        },
        ExprKind::SetFilter { bound, predicate } => ExprKind::SetFilter {
            bound: map_bound(bound, change),
            predicate: change(predicate),
        },
        ExprKind::SetMap { value, bounds } => ExprKind::SetMap {
            bounds: map_bounds(bounds, change),
            value: change(value),
        },
        ExprKind::Function { bounds, body } => ExprKind::Function {
            bounds: map_bounds(bounds, change),
            body: change(body),
        },
        ExprKind::Let { definitions, body } => ExprKind::Let {
            definitions: definitions
                .iter()
                .map(|unit| map_definition(unit, change))
                .collect(),
            body: change(body),
        },

        other => other.clone(),
    };

    Expr::new(kind, whole.span)
}

fn map_list(parts: &[Expr], change: &mut dyn FnMut(&Expr) -> Expr) -> Vec<Expr> {
    parts.iter().map(change).collect()
}

fn map_fields(
    fields: &[(Ident, Expr)],
    change: &mut dyn FnMut(&Expr) -> Expr,
) -> Vec<(Ident, Expr)> {
    fields
        .iter()
        .map(|(name, value)| (name.clone(), change(value)))
        .collect()
}

fn map_bound(bound: &Bound, change: &mut dyn FnMut(&Expr) -> Expr) -> Bound {
    Bound {
        pattern: bound.pattern.clone(),
        set: bound.set.as_ref().map(change),
    }
}

fn map_bounds(bounds: &[Bound], change: &mut dyn FnMut(&Expr) -> Expr) -> Vec<Bound> {
    bounds
        .iter()
        .map(|bound| map_bound(bound, change))
        .collect()
}

fn map_update(update: &Update, change: &mut dyn FnMut(&Expr) -> Expr) -> Update {
    let mut path = Vec::new();
    for step in &update.path {
        path.push(match step {
            Step::Index(indices) => Step::Index(map_list(indices, change)),
            Step::Field(name) => Step::Field(name.clone()),
        });
    }

    Update {
        path,
        value: change(&update.value),
        span: update.span,
    }
}

pub(crate) fn map_definition(unit: &Unit, change: &mut dyn FnMut(&Expr) -> Expr) -> Unit {
    match unit {
        Unit::Operator(def) => {
            let mut def = def.clone();
            def.body = change(&def.body);
            Unit::Operator(def)
        }
        Unit::Function(def) => {
            let mut def = def.clone();
            def.bounds = map_bounds(&def.bounds, change);
            def.body = change(&def.body);
            Unit::Function(def)
        }
        other => other.clone(),
    }
}

/// A replacement of names by expressions. Bound variables are renamed if they would capture a
/// reserved name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Substitution {
    /// The expression for each name.
    pub values: Map<Rc<str>, Expr>,
    /// The names that have a meaning outside the expression.
    pub reserved: Set<Rc<str>>,
}

impl Substitution {
    pub(crate) fn new(reserved: Set<Rc<str>>) -> Substitution {
        Substitution {
            values: Map::default(),
            reserved,
        }
    }

    /// Returns the expression with the names replaced.
    pub(crate) fn rewrite(&self, whole: &Expr) -> Expr {
        match &*whole.kind {
            ExprKind::Apply { op, args } if op.path.is_empty() && args.is_empty() => {
                self.values.get(&op.name.name).unwrap_or(whole).clone()
            }
            ExprKind::Quantifier { .. }
            | ExprKind::Choose { .. }
            | ExprKind::SetFilter { .. }
            | ExprKind::SetMap { .. }
            | ExprKind::Function { .. } => self.clone().rewrite_binder(whole),
            _ => map_children(whole, &mut |child| self.rewrite(child)),
        }
    }

    /// Substitutes in an expression that binds names.
    fn rewrite_binder(mut self, whole: &Expr) -> Expr {
        let mut whole = whole.clone();
        match &mut *whole.kind {
            ExprKind::Quantifier { bounds, .. }
            | ExprKind::SetMap { bounds, .. }
            | ExprKind::Function { bounds, .. } => {
                for bound in bounds {
                    self.bind(bound);
                }
            }
            ExprKind::Choose { bound, .. } | ExprKind::SetFilter { bound, .. } => self.bind(bound),
            _ => unreachable!("the expression binds names"),
        }

        map_children(&whole, &mut |child| self.rewrite(child))
    }

    /// Enters a binding. Bound variables are not replaced, but reserved ones are renamed.
    pub(crate) fn bind(&mut self, bound: &mut Bound) {
        let (Pattern::Names(names) | Pattern::Tuple(names)) = &mut bound.pattern;
        for name in names {
            let fresh = self.fresh_name(&name.name);
            if fresh == name.name {
                self.values.remove(&name.name);
            } else {
                self.values
                    .insert(name.name.clone(), apply(&fresh, Vec::new()));
                name.name = fresh;
            }
        }
    }

    /// Returns the name, or the name with a number if it is reserved.
    fn fresh_name(&self, name: &Rc<str>) -> Rc<str> {
        let mut fresh = name.clone();
        let mut number = 0;
        while self.reserved.contains(&fresh) {
            number += 1;
            fresh = Rc::from(format!("{name}{number}"));
        }
        fresh
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_tla::parse_expression;
    use modelfuzz_tla::pretty::expression;
    use modelfuzz_tla::source::FileId;

    fn parsed(text: &str) -> Expr {
        parse_expression(FileId(0), text).unwrap()
    }

    #[test]
    fn names_are_replaced_without_capture() {
        let mut substitution = Substitution::default();
        substitution.values.insert("i".into(), parsed("j"));
        substitution.reserved.insert("j".into());
        let rewrite = |text: &str| expression(&substitution.rewrite(&parsed(text)));

        assert_eq!(rewrite("log[i].i + Len(i)"), "log[j].i + Len(j)");
        assert_eq!(rewrite(r"\A j \in S : P(i, j)"), r"\A j1 \in S : P(j, j1)");
        assert_eq!(rewrite(r"{f[i] : k \in 0..i}"), r"{f[j] : k \in 0..j}");
        assert_eq!(
            rewrite("[log EXCEPT ![i].i = @ + i]"),
            "[log EXCEPT ![j].i = @ + j]"
        );
    }

    #[test]
    fn a_record_field_does_not_mention_a_name() {
        let mentions_x = |text| mentions(&parsed(text), |name| name == "x");

        assert!(mentions_x(r"\E k \in {n : n \in S} : x[k].term"));
        assert!(!mentions_x("m.x + [x |-> 1].x"));
    }
}
