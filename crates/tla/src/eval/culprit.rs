//! Finds the innermost false part of a formula, and the values for which this part is false.

use std::rc::Rc;

use crate::compile::ir::{Bind, Expr, Kind, PathAccess, Site, Target};
use crate::source::Span;
use crate::spec::Spec;
use crate::value::Value;

use super::frames::Slot;
use super::{Eval, Machine};

/// The maximum number of values for a culprit.
const MAX_VALUES: usize = 16;

/// The maximum number of subexpressions that are evaluated for these values.
const MAX_VISITED: usize = 100;

/// The innermost false part of a false formula.
///
/// For `\A i \in Node : up[i] => term[i] > 0`, this can be `term[i] > 0` with `i = n2`. The values
/// are then those of `term[i]` and `up[i]`.
#[derive(Clone, Debug)]
pub struct Culprit {
    /// The location of the false part.
    pub span: Span,
    /// The names of the surrounding quantifiers, with the first values for which the part is false.
    pub bound: Vec<(Rc<str>, Value)>,
    /// The source text and value of each operand, including those in the part's premises.
    pub values: Vec<(String, Value)>,
    /// Whether the part may read more of the state than `values` shows.
    pub is_partial: bool,
}

/// A [`Culprit`] without its source text.
#[derive(Default)]
pub(super) struct CulpritSites {
    site: Site,
    pub bound: Vec<(Rc<str>, Value)>,
    values: Vec<(Site, Value)>,
    is_partial: bool,
    visited: usize,
}

impl CulpritSites {
    pub(super) fn into_culprit(self, spec: &Spec) -> Culprit {
        let span = spec.span_of(self.site);

        let mut values: Vec<(String, Value)> = Vec::new();
        for (site, value) in self.values {
            // A compiler-generated operand carries the location of the whole part.
            let place = spec.span_of(site);
            if place == span {
                continue;
            }

            let text = spec.sources().text(place);
            let is_bound = self.bound.contains(&(text.into(), value.clone()));
            let pair = (text.to_owned(), value);
            if !is_bound && !values.contains(&pair) {
                values.push(pair);
            }
        }

        let is_partial = self.is_partial || values.is_empty() || values.len() > MAX_VALUES;
        values.truncate(MAX_VALUES);
        Culprit {
            span,
            bound: self.bound,
            values,
            is_partial,
        }
    }
}

impl<'r> Machine<'r> {
    /// Finds the culprit of a false formula. Returns `None` if an evaluation fails.
    #[cold]
    pub(super) fn find_culprit(&mut self, formula: &'r Expr) -> Option<CulpritSites> {
        // The search must not use up the step budget of the evaluation that it explains.
        let steps = (self.steps, self.reserve);
        let found = self.attempt(|machine| machine.descend(formula));
        (self.steps, self.reserve) = steps;
        found
    }

    /// Runs an evaluation that may fail, and restores the depth and the frame.
    fn attempt<T>(&mut self, eval: impl FnOnce(&mut Self) -> Eval<T>) -> Option<T> {
        let before = (self.depth, self.base);
        let result = eval(self);
        (self.depth, self.base) = before;
        result.ok()
    }

    fn descend(&mut self, formula: &'r Expr) -> Eval<CulpritSites> {
        let mut found = CulpritSites::default();
        let mut premises = Vec::new();

        let mut part = formula.only_disjunct();
        while let Some(inner) = self.false_part(part, &mut premises, &mut found)? {
            part = inner.only_disjunct();
        }
        found.site = part.site;

        // `~ \E x \in S : p` is `\A x \in S : ~p`.
        if let Kind::Not(operand) = &part.kind {
            part = operand;
            while let Kind::Exists(bind) = &part.kind
                && self.bind_first(bind, true, &mut found)?
            {
                part = &bind.body;
            }
        }

        self.add_values(part, &mut found);
        for premise in premises {
            self.add_values(premise, &mut found);
        }
        Ok(found)
    }

    /// Returns the operand that makes an expression false, if one operand alone does so.
    fn false_part(
        &mut self,
        expr: &'r Expr,
        premises: &mut Vec<&'r Expr>,
        found: &mut CulpritSites,
    ) -> Eval<Option<&'r Expr>> {
        match &expr.kind {
            Kind::And(parts) => {
                for part in parts {
                    if !self.eval_bool(part)? {
                        return Ok(Some(part));
                    }
                }
                Ok(None)
            }
            Kind::All(bind) => Ok(self.bind_first(bind, false, found)?.then_some(&bind.body)),
            Kind::Implies(pair) => {
                let [premise, conclusion] = &**pair;
                premises.push(premise);
                Ok(Some(conclusion))
            }
            Kind::If(parts) => {
                let [condition, then, otherwise] = &**parts;
                premises.push(condition);
                Ok(Some(if self.eval_bool(condition)? {
                    then
                } else {
                    otherwise
                }))
            }
            Kind::Let(slots, body) => {
                self.clear_slots(slots);
                Ok(Some(body))
            }
            Kind::Shared(_, body) => Ok(Some(body)),
            Kind::Lazy(_, lazy) | Kind::Volatile(lazy) => {
                Ok(Some(&self.program.lazies[lazy.0 as usize].expr))
            }
            _ => Ok(None),
        }
    }

    /// Binds the names of a quantifier to the first elements for which its body has this truth
    /// value. Returns whether such elements exist.
    fn bind_first(&mut self, bind: &'r Bind, truth: bool, found: &mut CulpritSites) -> Eval<bool> {
        let has_none = self.for_each_binding(&bind.binders, &mut |machine| {
            Ok(machine.eval_bool(&bind.body)? != truth)
        })?;
        if has_none {
            return Ok(false);
        }

        for binder in &bind.binders {
            let slots = match &binder.target {
                Target::Slot(slot) => std::slice::from_ref(slot),
                Target::Tuple(slots) => slots,
            };
            for (name, slot) in binder.names.iter().zip(slots) {
                let Slot::Value(value) = self.slot(*slot) else {
                    unreachable!("a bound name has no value");
                };
                found.bound.push((name.clone(), value.clone()));
            }
        }
        Ok(true)
    }

    /// Adds the values of an expression and its operands.
    fn add_values(&mut self, expr: &'r Expr, found: &mut CulpritSites) {
        found.visited += 1;
        if found.visited > MAX_VISITED {
            found.is_partial = true;
            return;
        }

        if let Kind::Let(slots, _) = &expr.kind {
            self.clear_slots(slots);
        } else if let Some(value) = self.attempt(|machine| machine.eval(expr))
            && is_informative(expr, &value)
        {
            found.values.push((expr.site, value));
        }

        let mut operands = Vec::new();
        match &expr.kind {
            Kind::Const(_) | Kind::Var(_) | Kind::Primed(_) | Kind::Slot(_) => {}
            // The value of `log[i]` is enough, because the rest of `log` does not matter.
            Kind::Path(path) => {
                for step in &path.steps {
                    if let PathAccess::Index(index, _) = step {
                        operands.push(index);
                    }
                }
            }
            Kind::Lazy(_, lazy) | Kind::Volatile(lazy) => {
                operands.push(&self.program.lazies[lazy.0 as usize].expr);
            }
            _ => {
                expr.operands(&mut |operand| operands.push(operand));
                found.is_partial |= operands.is_empty() || has_body(expr);
            }
        }

        for operand in operands {
            self.add_values(operand, found);
        }
    }
}

/// Checks whether a value tells the reader something. The result of a comparison follows from its
/// operands.
fn is_informative(expr: &Expr, value: &Value) -> bool {
    match expr.kind {
        Kind::Const(_) => false,
        Kind::Var(_) | Kind::Primed(_) | Kind::Slot(_) | Kind::Path(_) => true,
        _ => !matches!(value, Value::Bool(_)),
    }
}

/// Checks whether an expression has further code besides its [operands](Expr::operands).
fn has_body(expr: &Expr) -> bool {
    matches!(
        expr.kind,
        Kind::All(_)
            | Kind::Exists(_)
            | Kind::Choose(_)
            | Kind::Filter(_)
            | Kind::Map(_)
            | Kind::Function(_)
            | Kind::Higher(_)
            | Kind::InFilter(_)
            | Kind::Member(_)
            | Kind::Except(_)
    )
}
