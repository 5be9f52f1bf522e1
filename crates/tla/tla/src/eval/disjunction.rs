//! Evaluates large disjunctions, such as a next-state relation, for a step whose states are both
//! known.
//!
//! Usually one disjunct is true, but earlier ones may be slow because they try many combinations of
//! values. Each disjunct therefore starts with a small step budget, which grows only if no other
//! disjunct is true. In later rounds, an `\E` over a small set is split into one disjunct per
//! element. A quantifier over a large set tries elements from both ends, because the interesting
//! positions in a log are at its start and end. Recently true disjuncts are tried first, because
//! steps of the same kind are consecutive.

use crate::ir::{Bind, Binder, Expr, Kind, Site};
use crate::value::Value;

use super::frames::{Elements, combinations};
use super::{Eval, Machine};

/// Each disjunct's step budget in the first round.
const FIRST_ROUND: u64 = 500;

/// The factor by which the budget grows in each round.
const GROWTH: u64 = 8;

/// The maximum number of elements for which a quantifier becomes several disjuncts.
const MAX_SPLIT: usize = 100;

/// One disjunct, with the names that quantifiers bind.
struct Disjunct<'r> {
    /// The location of the whole disjunct in the code.
    origin: Site,
    bound: Vec<(&'r Binder, Value)>,
    expr: &'r Expr,
}

impl<'r> Machine<'r> {
    /// Returns the value of a predicate. An error in a disjunct is reported only if no other
    /// disjunct is true.
    pub(super) fn holds_for_step(&mut self, expr: &'r Expr) -> Eval<bool> {
        let mut open = Vec::new();
        self.add_disjuncts(expr, None, &[], &mut open);
        open.sort_by_key(|disjunct| self.age(disjunct));

        let mut budget = FIRST_ROUND;
        while open.len() > 1 && budget < self.steps {
            let mut undecided = Vec::new();
            for disjunct in open {
                match self.holds_soon(&disjunct, budget) {
                    Some(Ok(true)) => {
                        // Move the disjunct to the end of the list, so that the next step tries it
                        // first.
                        self.true_disjuncts.retain(|site| *site != disjunct.origin);
                        self.true_disjuncts.push(disjunct.origin);
                        return Ok(true);
                    }
                    Some(Ok(false)) => {}
                    // The loop below reports the error, unless another disjunct is true.
                    Some(Err(_)) => undecided.push(disjunct),
                    None => self.add_elements(disjunct, &mut undecided),
                }
            }
            open = undecided;
            budget = budget.saturating_mul(GROWTH);
        }

        // The remaining disjuncts may use the rest of the step budget.
        let mut error = None;
        for disjunct in open {
            let depth = self.depth;
            let base = self.base;
            match self.holds(&disjunct) {
                Ok(true) => return Ok(true),
                Ok(false) => {}
                Err(found) => {
                    error.get_or_insert(found);
                    // A failed evaluation may not restore the depth and the frame.
                    self.depth = depth;
                    self.base = base;
                }
            }
        }

        match error {
            Some(error) => Err(error),
            None => Ok(false),
        }
    }

    /// Returns the number of other disjuncts that have been true since this one last was.
    fn age(&self, disjunct: &Disjunct<'r>) -> usize {
        let mut recent = self.true_disjuncts.iter().rev();
        recent
            .position(|site| *site == disjunct.origin)
            .unwrap_or(usize::MAX)
    }

    /// Evaluates a disjunct within a step budget. Returns `None` if the budget runs out.
    fn holds_soon(&mut self, disjunct: &Disjunct<'r>, budget: u64) -> Option<Eval<bool>> {
        let steps = self.steps;
        let reserve = self.reserve;
        let depth = self.depth;
        let base = self.base;

        self.steps = budget;
        self.reserve = 0;
        self.seeks_witness = true;
        let result = self.holds(disjunct);
        let is_exhausted = self.steps == 0 && result.is_err();

        // The steps of this attempt also count towards the whole evaluation.
        self.steps = steps.saturating_sub(budget - self.steps);
        self.reserve = reserve;
        self.seeks_witness = false;
        if result.is_err() {
            self.depth = depth;
            self.base = base;
        }

        if is_exhausted { None } else { Some(result) }
    }

    fn holds(&mut self, disjunct: &Disjunct<'r>) -> Eval<bool> {
        self.bind_all(&disjunct.bound)?;
        self.eval_bool(disjunct.expr)
    }

    fn bind_all(&mut self, bound: &[(&'r Binder, Value)]) -> Eval<()> {
        for (binder, value) in bound {
            self.bind(&binder.target, value.clone(), binder.set.site)?;
        }
        Ok(())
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
            Kind::Or(parts) => {
                for part in parts {
                    self.add_disjuncts(part, origin, bound, out);
                }
            }
            // Values that depend on bound names cannot be cached for several disjuncts.
            Kind::Let(slots, body) if bound.is_empty() && matches!(body.kind, Kind::Or(_)) => {
                self.clear_slots(slots);
                self.add_disjuncts(body, origin, bound, out);
            }
            // A disjunct that is known to be false is omitted.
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
        // An error occurs again when the whole disjunct is evaluated.
        if let Kind::Exists(bind) = &disjunct.expr.kind
            && self.bind_all(&disjunct.bound).is_ok()
            && let Ok(sets) = self.binder_sets(&bind.binders)
            && combinations(&sets) <= MAX_SPLIT
        {
            let Disjunct { origin, bound, .. } = &disjunct;
            self.add_combinations(&bind.binders, &sets, (&bind.body, *origin), bound, out);
        } else {
            out.push(disjunct);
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

        for element in set.iter() {
            let mut bound = bound.to_vec();
            bound.push((binder, element));
            self.add_combinations(binders, sets, (body, origin), &bound, out);
        }
    }

    /// Checks, without evaluating any expression, whether a conjunct applies `UNCHANGED` to a
    /// variable that has changed.
    fn is_refuted(&self, expr: &Expr) -> bool {
        match &expr.kind {
            Kind::And(parts) => parts.iter().any(|part| self.is_refuted(part)),
            Kind::Let(_, body) => self.is_refuted(body),
            Kind::Exists(bind) => self.is_refuted(&bind.body),
            Kind::Equal(pair) => self.has_changed(&pair[0], &pair[1]),
            _ => false,
        }
    }

    /// Checks whether two expressions are variables with and without a prime, or tuples of them,
    /// and one has changed.
    fn has_changed(&self, after: &Expr, before: &Expr) -> bool {
        match (&after.kind, &before.kind) {
            (Kind::Primed(after), Kind::Var(before)) if after == before => {
                let old = &self.state[*before as usize];
                self.assigned(*after).is_some_and(|new| {
                    old.fingerprint() != new.fingerprint()
                        && !old.is_ambiguous()
                        && !new.is_ambiguous()
                })
            }
            (Kind::Tuple(after), Kind::Tuple(before)) if after.len() == before.len() => after
                .iter()
                .zip(before)
                .any(|(after, before)| self.has_changed(after, before)),
            _ => false,
        }
    }

    /// Checks whether the body of a quantifier is true for some elements.
    pub(super) fn has_witness(&mut self, bind: &'r Bind) -> Eval<bool> {
        let sets = self.binder_sets(&bind.binders)?;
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
            // Take the elements from both ends in turn.
            let index = if count % 2 == 0 {
                count / 2
            } else {
                set.len() - 1 - count / 2
            };
            let element = set.get(index);

            self.count_step(binder.set.site)?;
            self.bind(&binder.target, element, binder.set.site)?;
            if self.has_witness_in(binders, sets, body)? {
                return Ok(true);
            }
        }

        Ok(false)
    }
}
