//! Infers a constant's likely type from the places where a spec uses it.

use std::collections::BTreeMap;
use std::rc::Rc;

use modelfuzz_tla::ast::{Bound, Expr, ExprKind, Module, Unit};

/// How a name is used. If its uses disagree, the last variant among them wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Usage {
    #[default]
    Other,
    /// A number, as in `x < C`.
    Number,
    /// A set, as in `x \in C`.
    Set,
}

/// The usage of every name in a spec, regardless of scope.
#[derive(Default)]
pub struct Usages {
    kinds: BTreeMap<Rc<str>, Usage>,
    domains: BTreeMap<Rc<str>, usize>,
    alternatives: BTreeMap<Rc<str>, Rc<str>>,
}

impl Usages {
    pub fn find(modules: &[Module]) -> Usages {
        let mut usages = Usages::default();
        for module in modules.iter().filter(|module| !module.standard) {
            usages.visit_units(&module.units);
        }
        usages
    }

    pub fn get(&self, name: &str) -> Usage {
        self.kinds.get(name).copied().unwrap_or_default()
    }

    /// Counts the functions with this domain, as in `[i \in C |-> 0]`.
    pub fn domains(&self, name: &str) -> usize {
        self.domains.get(name).copied().unwrap_or_default()
    }

    /// Returns `A` if the spec has `ASSUME C \in {A, B}`.
    pub fn first_alternative(&self, name: &str) -> Option<&Rc<str>> {
        self.alternatives.get(name)
    }

    fn visit_assumption(&mut self, expr: &Expr) {
        if let ExprKind::Apply { op, args } = &*expr.kind
            && let (r"\in", [element, set]) = (&*op.name.name, &args[..])
            && let ExprKind::SetEnum(values) = &*set.kind
            && let Some((name, first)) = name_of(element).zip(values.first().and_then(name_of))
        {
            self.alternatives.insert(name, first);
        }
        self.visit(expr, Usage::Other);
    }

    fn visit_units(&mut self, units: &[Unit]) {
        for unit in units {
            match unit {
                Unit::Operator(operator) => self.visit(&operator.body, Usage::Other),
                Unit::Function(function) => self.visit_binder(&function.bounds, &function.body),
                Unit::Assume { expr, .. } => self.visit_assumption(expr),
                Unit::Module(module) => self.visit_units(&module.units),
                _ => {}
            }
        }
    }

    fn visit_binder<'e>(&mut self, bounds: impl IntoIterator<Item = &'e Bound>, body: &Expr) {
        self.visit_all(bounds.into_iter().flat_map(|bound| &bound.set), Usage::Set);
        self.visit(body, Usage::Other);
    }

    fn visit_all<'e>(&mut self, exprs: impl IntoIterator<Item = &'e Expr>, usage: Usage) {
        for expr in exprs {
            self.visit(expr, usage);
        }
    }

    /// Visits an expression whose value is used as `usage`.
    fn visit(&mut self, expr: &Expr, usage: Usage) {
        if let ExprKind::Function { bounds, .. } = &*expr.kind {
            for name in bounds.iter().flat_map(|it| &it.set).filter_map(name_of) {
                *self.domains.entry(name).or_default() += 1;
            }
        }

        match &*expr.kind {
            ExprKind::Apply { op, args } => {
                let known = self.kinds.entry(op.name.name.clone()).or_default();
                *known = usage.max(*known);

                for (position, argument) in args.iter().enumerate() {
                    self.visit(argument, operand_usage(&op.name.name, position));
                }
            }
            ExprKind::Quantifier { bounds, body, .. }
            | ExprKind::Function { bounds, body }
            | ExprKind::SetMap {
                bounds,
                value: body,
            } => self.visit_binder(bounds, body),
            ExprKind::Choose { bound, body } => self.visit_binder([bound], body),
            ExprKind::SetFilter { bound, predicate } => self.visit_binder([bound], predicate),
            ExprKind::FunctionSet { domain, range } => self.visit_all([domain, range], Usage::Set),
            ExprKind::Product(sets) => self.visit_all(sets, Usage::Set),
            ExprKind::RecordSet(fields) => {
                self.visit_all(fields.iter().map(|(_, set)| set), Usage::Set)
            }
            ExprKind::Record(fields) => {
                self.visit_all(fields.iter().map(|(_, value)| value), Usage::Other)
            }
            ExprKind::And(parts)
            | ExprKind::Or(parts)
            | ExprKind::SetEnum(parts)
            | ExprKind::Tuple(parts)
            | ExprKind::FunctionApply { args: parts, .. } => self.visit_all(parts, Usage::Other),
            ExprKind::Except { updates, .. } => {
                self.visit_all(updates.iter().map(|update| &update.value), Usage::Other)
            }
            ExprKind::If {
                condition,
                then,
                otherwise,
            } => {
                self.visit(condition, Usage::Other);
                self.visit_all([then, otherwise], usage);
            }
            ExprKind::Case { arms, other } => {
                for (condition, value) in arms {
                    self.visit(condition, Usage::Other);
                    self.visit(value, usage);
                }
                self.visit_all(other, usage);
            }
            ExprKind::Let { definitions, body } => {
                self.visit_units(definitions);
                self.visit(body, usage);
            }
            ExprKind::Label { body, .. }
            | ExprKind::Lambda { body, .. }
            | ExprKind::Square { action: body, .. } => self.visit(body, usage),
            _ => {}
        }
    }
}

fn name_of(expr: &Expr) -> Option<Rc<str>> {
    match &*expr.kind {
        ExprKind::Apply { op, args } if args.is_empty() => Some(op.name.name.clone()),
        _ => None,
    }
}

fn operand_usage(operator: &str, position: usize) -> Usage {
    match operator {
        r"\in" | r"\notin" if position == 1 => Usage::Set,
        r"\cup" | r"\cap" | r"\" | r"\subseteq" => Usage::Set,
        "SUBSET" | "UNION" | "Seq" | "Cardinality" | "IsFiniteSet" => Usage::Set,
        ".." | "<" | ">" | "<=" | ">=" | "+" | "-" | "*" | "%" | r"\div" => Usage::Number,
        _ => Usage::Other,
    }
}
