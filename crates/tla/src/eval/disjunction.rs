//! Evaluates large disjunctions, such as a next-state relation, for a step whose states are both known.
//!
//! One disjunct is usually true, and some of those before it take long, because they try many combinations of values. So
//! each disjunct first gets few evaluation steps, and more of them only if no other disjunct is true. In later rounds, the
//! elements of a small set are disjuncts of `\E`. A quantifier over a large set tries its elements from both ends, because
//! the interesting positions of a log are at its start and its end. The disjuncts that were true for the last steps come
//! first, because steps of the same kind follow each other.

use crate::compile::ir::{Bind, Binder, Expr, Kind, Site};
use crate::value::Value;

use super::frames::Elements;
use super::{Eval, Machine};

/// The number of evaluation steps that each disjunct gets in the first round.
const FIRST_ROUND: u64 = 500;

/// The factor by which the number grows in each further round.
const GROWTH: u64 = 8;

/// The largest number of elements for which a quantifier becomes several disjuncts.
const SMALL: usize = 100;

/// One disjunct, with the names that quantifiers bind.
struct Disjunct<'r> {
    /// The place of the whole disjunct in the code.
    origin: Site,
    bound: Vec<(&'r Binder, Value)>,
    expr: &'r Expr,
}

impl<'r> Machine<'r> {
    /// Returns the value of a predicate. An error in a disjunct counts only if no other disjunct is true.
    pub(super) fn holds_for_step(&mut self, expr: &'r Expr) -> Eval<bool> {
        let mut open = Vec::new();
        self.add_disjuncts(expr, None, &[], &mut open);
        let age = |disjunct: &Disjunct<'r>| {
            self.true_disjuncts
                .iter()
                .rev()
                .position(|site| *site == disjunct.origin)
        };
        open.sort_by_key(|disjunct| age(disjunct).unwrap_or(usize::MAX));
        let mut budget = FIRST_ROUND;
        while open.len() > 1 && budget < self.steps {
            let mut undecided = Vec::new();
            for disjunct in open {
                match self.holds_soon(&disjunct, budget) {
                    Some(Ok(true)) => {
                        self.true_disjuncts.retain(|site| *site != disjunct.origin);
                        self.true_disjuncts.push(disjunct.origin);
                        return Ok(true);
                    }
                    Some(Ok(false)) => {}
                    Some(Err(_)) => undecided.push(disjunct),
                    None => self.add_elements(disjunct, &mut undecided),
                }
            }
            open = undecided;
            budget = budget.saturating_mul(GROWTH);
        }
        let mut error = None;
        for disjunct in open {
            let (depth, base) = (self.depth, self.base);
            match self.holds(&disjunct) {
                Ok(true) => return Ok(true),
                Ok(false) => {}
                Err(found) => {
                    error.get_or_insert(found);
                    (self.depth, self.base) = (depth, base);
                }
            }
        }
        error.map_or(Ok(false), Err)
    }

    /// Evaluates a disjunct with a limited number of steps. Returns `None` if they are not enough.
    fn holds_soon(&mut self, disjunct: &Disjunct<'r>, budget: u64) -> Option<Eval<bool>> {
        let (steps, reserve) = (self.steps, self.reserve);
        let (depth, base) = (self.depth, self.base);
        (self.steps, self.reserve, self.seeks_witness) = (budget, 0, true);
        let result = self.holds(disjunct);
        let is_exhausted = self.steps == 0 && result.is_err();
        (self.steps, self.reserve, self.seeks_witness) =
            (steps.saturating_sub(budget - self.steps), reserve, false);
        if result.is_err() {
            (self.depth, self.base) = (depth, base);
        }
        (!is_exhausted).then_some(result)
    }

    fn holds(&mut self, disjunct: &Disjunct<'r>) -> Eval<bool> {
        self.bind_all(&disjunct.bound)?;
        self.eval_bool(disjunct.expr)
    }

    fn bind_all(&mut self, bound: &[(&'r Binder, Value)]) -> Eval<()> {
        bound.iter().try_for_each(|(binder, value)| {
            self.bind(&binder.target, value.clone(), binder.set.site)
        })
    }

    /// Adds the disjuncts of a predicate, from left to right.
    fn add_disjuncts(
        &mut self,
        expr: &'r Expr,
        origin: Option<Site>,
        bound: &[(&'r Binder, Value)],
        out: &mut Vec<Disjunct<'r>>,
    ) {
        match &expr.kind {
            Kind::Or(parts) => parts
                .iter()
                .for_each(|part| self.add_disjuncts(part, origin, bound, out)),
            // Values that depend on bound names cannot be kept for several disjuncts.
            Kind::Let(slots, body) if bound.is_empty() && matches!(body.kind, Kind::Or(_)) => {
                self.clear_slots(slots);
                self.add_disjuncts(body, origin, bound, out);
            }
            _ if self.is_refuted(expr) => {}
            _ => out.push(Disjunct {
                origin: origin.unwrap_or(expr.site),
                bound: bound.to_vec(),
                expr,
            }),
        }
    }

    /// Adds the elements of a quantifier over a small set as disjuncts, or the disjunct itself.
    fn add_elements(&mut self, disjunct: Disjunct<'r>, out: &mut Vec<Disjunct<'r>>) {
        let Kind::Exists(bind) = &disjunct.expr.kind else {
            return out.push(disjunct);
        };
        if self.bind_all(&disjunct.bound).is_err() {
            return out.push(disjunct);
        }
        let sets: Eval<Vec<Elements<'r>>> = bind
            .binders
            .iter()
            .map(|binder| self.elements(&binder.set))
            .collect();
        let size = |sets: &Vec<Elements<'r>>| {
            sets.iter()
                .try_fold(1_usize, |size, set| size.checked_mul(set.len()))
        };
        match sets {
            Ok(sets) if size(&sets).is_some_and(|size| size <= SMALL) => {
                let Disjunct { origin, bound, .. } = &disjunct;
                self.add_combinations(&bind.binders, &sets, (&bind.body, *origin), bound, out);
            }
            _ => out.push(disjunct),
        }
    }

    /// Adds the disjuncts of a body for each combination of elements.
    fn add_combinations(
        &mut self,
        binders: &'r [Binder],
        sets: &[Elements<'r>],
        (body, origin): (&'r Expr, Site),
        bound: &[(&'r Binder, Value)],
        out: &mut Vec<Disjunct<'r>>,
    ) {
        let ([binders @ .., binder], [sets @ .., set]) = (binders, sets) else {
            return self.add_disjuncts(body, Some(origin), bound, out);
        };
        for element in (0..set.len()).map_while(|at| set.get(at)) {
            let bound: Vec<_> = bound.iter().cloned().chain([(binder, element)]).collect();
            self.add_combinations(binders, sets, (body, origin), &bound, out);
        }
    }

    /// Whether a conjunct says `UNCHANGED` about a variable that has changed. No expression is evaluated for this.
    fn is_refuted(&self, expr: &Expr) -> bool {
        match &expr.kind {
            Kind::And(parts) => parts.iter().any(|part| self.is_refuted(part)),
            Kind::Let(_, body) => self.is_refuted(body),
            Kind::Exists(bind) => self.is_refuted(&bind.body),
            Kind::Equal(pair) => self.has_changed(&pair[0], &pair[1]),
            _ => false,
        }
    }

    /// Whether two expressions are variables with and without a prime, or tuples of them, and one has changed.
    fn has_changed(&self, after: &Expr, before: &Expr) -> bool {
        match (&after.kind, &before.kind) {
            (Kind::Primed(after), Kind::Var(before)) if after == before => {
                let value = self.state.get(*before as usize);
                value
                    .zip(self.assigned(*after))
                    .is_some_and(|(old, new)| old.fingerprint() != new.fingerprint())
            }
            (Kind::Tuple(after), Kind::Tuple(before)) if after.len() == before.len() => after
                .iter()
                .zip(before)
                .any(|(after, before)| self.has_changed(after, before)),
            _ => false,
        }
    }

    /// Whether the body of a quantifier is true for some elements.
    pub(super) fn has_witness(&mut self, bind: &'r Bind) -> Eval<bool> {
        let mut sets = Vec::with_capacity(bind.binders.len());
        for binder in &bind.binders {
            sets.push(self.elements(&binder.set)?);
        }
        self.has_witness_in(&bind.binders, &sets, &bind.body)
    }

    fn has_witness_in(
        &mut self,
        binders: &'r [Binder],
        sets: &[Elements<'r>],
        body: &'r Expr,
    ) -> Eval<bool> {
        let ([binders @ .., binder], [sets @ .., set]) = (binders, sets) else {
            return self.eval_bool(body);
        };
        for count in 0..set.len() {
            let at = if count % 2 == 0 {
                count / 2
            } else {
                set.len() - 1 - count / 2
            };
            let Some(element) = set.get(at) else { break };
            self.count_step(binder.set.site)?;
            self.bind(&binder.target, element, binder.set.site)?;
            if self.has_witness_in(binders, sets, body)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
