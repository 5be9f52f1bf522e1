//! Finds the innermost false part of a formula, and the values for which this part is false.

use std::cmp::Reverse;
use std::rc::Rc;

use crate::cold_sort;
use crate::difference::Comparison;
use crate::ir::{Bind, Binder, Expr, Kind, Program, Site, Target};
use crate::source::Span;
use crate::value::Value;

use super::frames::combinations;
use super::operands::{Mismatch, Operands};
use super::{Eval, Machine};

/// The maximum number of values for a culprit.
const MAX_VALUES: usize = 16;

/// The maximum number of candidates in an explanation.
pub(super) const MAX_CANDIDATES: usize = 3;

/// The number of candidates after which the search for nearer ones stops.
const MAX_EXAMINED: usize = 1_000;

/// Bound names with their values, from the outermost to the innermost.
pub(super) type Bindings = Vec<(Rc<str>, Value)>;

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
    /// The source text of the innermost false conjunct below a quantifier, if the part lies in one.
    pub conjunct: Option<String>,
    /// The source text and value of each operand, including those in the part's premises.
    pub values: Vec<(String, Value)>,
    /// Those of `values` that are operands of the part itself.
    pub operands: Vec<(String, Value)>,
    /// The two sides of an equation between compound values.
    pub compared: Option<Comparison>,
    /// For `m \in S`, the record `m` and the most similar element of `S`.
    pub nearest: Option<Comparison>,
    /// For `\E` or a disjunction, why each of the nearest elements or disjuncts fails. The nearest
    /// candidate has the fewest false conjuncts, and comes first.
    pub candidates: Vec<Culprit>,
    /// The number of elements or disjuncts that `candidates` omits.
    pub omitted: usize,
    /// Whether the part may read more of the state than the other fields show.
    pub is_partial: bool,
}

/// A [`Culprit`] without its source text.
#[derive(Default)]
pub(super) struct CulpritSites {
    site: Site,
    pub bound: Bindings,
    conjunct: Option<Site>,
    operands: Operands,
    candidates: Vec<CulpritSites>,
    omitted: usize,
    /// The number of true conjuncts before the false part.
    passed: usize,
    /// The number of later conjuncts that are not true either. Counted only for candidates.
    missed: usize,
}

impl CulpritSites {
    /// Returns whether the culprit says more than the operands of the whole formula.
    pub(super) fn refines(&self, formula: &Expr) -> bool {
        self.site != formula.site
            || !self.bound.is_empty()
            || !self.candidates.is_empty()
            || matches!(self.operands.mismatch, Some(Mismatch::Missing(..)))
    }

    /// Adds a candidate if it is one of the nearest.
    fn add_candidate(&mut self, mut candidate: CulpritSites) {
        // Nested alternatives are represented by the nearest one, which keeps the report flat.
        if !candidate.candidates.is_empty() {
            let mut inner = candidate.candidates.swap_remove(0);
            inner.bound.splice(0..0, candidate.bound);
            inner.passed += candidate.passed;
            inner.missed += candidate.missed;
            inner.operands.is_partial = true;
            candidate = inner;
        }

        // In a tie, the candidate that binds more names is the more specific one.
        self.candidates.push(candidate);
        cold_sort::sort_by_key(&mut self.candidates, |found| {
            (found.missed, Reverse((found.passed, found.bound.len())))
        });
        self.candidates.truncate(MAX_CANDIDATES);
    }

    pub(super) fn into_culprit(self, program: &Program) -> Culprit {
        let span = program.span_of(self.site);

        let mut values: Vec<(String, Value)> = Vec::new();
        let mut operands = Vec::new();
        for operand in self.operands.values {
            // A compiler-generated operand carries the location of the whole part.
            if program.span_of(operand.site) == span {
                continue;
            }

            let text = operand.text(program);
            let is_bound = self
                .bound
                .contains(&(text.as_str().into(), operand.value.clone()));
            let pair = (text, operand.value);
            if !is_bound && !values.contains(&pair) {
                if operand.parent == self.site {
                    operands.push(pair.clone());
                }
                values.push(pair);
            }
        }

        let candidates = self.candidates.into_iter();
        let candidates: Vec<Culprit> = candidates
            .map(|found| found.into_culprit(program))
            .collect();

        let mismatch = self.operands.mismatch;
        let is_partial = self.operands.is_partial
            || self.omitted > 0
            || values.len() > MAX_VALUES
            || candidates.iter().any(|candidate| candidate.is_partial)
            || (values.is_empty() && candidates.is_empty() && mismatch.is_none());
        values.truncate(MAX_VALUES);

        let (compared, nearest) = match mismatch {
            Some(found @ Mismatch::Unequal(..)) => (found.into_comparison(program), None),
            Some(found @ Mismatch::Missing(..)) => (None, found.into_comparison(program)),
            None => (None, None),
        };
        Culprit {
            span,
            bound: self.bound,
            conjunct: self
                .conjunct
                .map(|site| program.sources().text(program.span_of(site)).to_owned()),
            values,
            operands,
            compared,
            nearest,
            candidates,
            omitted: self.omitted,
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
        let found = self.attempt(|machine| machine.descend(formula, &mut 0));
        (self.steps, self.reserve) = steps;
        found
    }

    /// Finds the culprit of `A` in a false formula `[A]_v`.
    pub(super) fn find_step_culprit(&mut self, formula: &'r Expr) -> Option<CulpritSites> {
        match &formula.kind {
            Kind::Let(slots, body) => {
                self.clear_slots(slots);
                self.find_step_culprit(body)
            }
            Kind::Or(parts) => self.find_culprit(&parts[0]),
            _ => self.find_culprit(formula),
        }
    }

    /// Runs an evaluation that may fail, and restores the depth and the frame.
    pub(super) fn attempt<T>(&mut self, eval: impl FnOnce(&mut Self) -> Eval<T>) -> Option<T> {
        let before = (self.depth, self.base);
        let result = eval(self);
        (self.depth, self.base) = before;
        result.ok()
    }

    /// Follows a false formula to its innermost false part. `examined` counts the candidates of the
    /// whole search.
    fn descend(&mut self, formula: &'r Expr, examined: &mut usize) -> Eval<CulpritSites> {
        let mut found = CulpritSites::default();
        let mut premises = Vec::new();
        let is_candidate = *examined > 0;

        let mut part = formula.only_disjunct();
        while let Some(inner) = self.false_part(part, is_candidate, &mut premises, &mut found)? {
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
            self.add_values(part, found.site, &mut found.operands);
        } else {
            found.operands = self.operands_of(part);
            self.add_candidates(part, examined, &mut found);
        }

        for premise in premises {
            self.add_values(premise, premise.site, &mut found.operands);
        }
        Ok(found)
    }

    /// Explains a false `\E` or disjunction by its alternatives instead of its operands.
    fn add_candidates(&mut self, part: &'r Expr, examined: &mut usize, found: &mut CulpritSites) {
        let count = match &part.kind {
            Kind::Exists(bind) => self
                .attempt(|machine| machine.examine_elements(bind, examined, found))
                .unwrap_or(0),
            // The operands are enough to understand a simple disjunction.
            Kind::Or(parts) if found.operands.is_partial => {
                let possible = parts
                    .iter()
                    .filter(|part| !matches!(part.kind, Kind::Const(_)));
                for part in possible.clone() {
                    self.examine(part, Vec::new(), examined, found);
                }
                possible.count()
            }
            _ => return,
        };

        if !found.candidates.is_empty() {
            found.operands = Operands::default();
            found.omitted = count.saturating_sub(found.candidates.len());
        }
    }

    /// Examines the elements of a false `\E`, and returns their number.
    fn examine_elements(
        &mut self,
        bind: &'r Bind,
        examined: &mut usize,
        found: &mut CulpritSites,
    ) -> Eval<usize> {
        let mut sets = Vec::new();
        for binder in &bind.binders {
            sets.push(self.elements(binder.set.written_set())?);
        }

        self.for_each_of_all(&bind.binders, &sets, &mut |machine| {
            let bound = machine.bound_names(&bind.binders);
            machine.examine(&bind.body, bound, examined, found);
            Ok(*examined < MAX_EXAMINED)
        })?;
        Ok(combinations(&sets))
    }

    fn examine(
        &mut self,
        body: &'r Expr,
        bound: Bindings,
        examined: &mut usize,
        found: &mut CulpritSites,
    ) {
        *examined += 1;
        if let Some(mut candidate) = self.attempt(|machine| machine.descend(body, examined)) {
            candidate.bound.splice(0..0, bound);
            found.add_candidate(candidate);
        }
    }

    /// Counts the conjuncts that are false or cannot be evaluated.
    fn count_missed(&mut self, conjuncts: &'r [Expr]) -> usize {
        let values = conjuncts
            .iter()
            .map(|part| self.attempt(|machine| machine.eval_bool(part)));
        values.filter(|value| *value != Some(true)).count()
    }

    /// Returns the operand that makes an expression false, if one operand alone does so.
    fn false_part(
        &mut self,
        expr: &'r Expr,
        is_candidate: bool,
        premises: &mut Vec<&'r Expr>,
        found: &mut CulpritSites,
    ) -> Eval<Option<&'r Expr>> {
        match &expr.kind {
            Kind::And(parts) => {
                for (index, part) in parts.iter().enumerate() {
                    if !self.eval_bool(part)? {
                        found.passed += index;
                        if !found.bound.is_empty() {
                            found.conjunct = Some(part.site);
                        }
                        if is_candidate {
                            found.missed += self.count_missed(&parts[index + 1..]);
                        }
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

        found.bound.extend(self.bound_names(&bind.binders));
        Ok(true)
    }

    /// Returns a quantifier's names with their current values.
    pub(super) fn bound_names(&self, binders: &[Binder]) -> Bindings {
        let mut bound = Vec::new();
        for binder in binders {
            let slots = match &binder.target {
                Target::Slot(slot) => std::slice::from_ref(slot),
                Target::Tuple(slots) => slots,
            };
            for (name, slot) in binder.names.iter().zip(slots) {
                bound.push((name.clone(), self.eval_slot(*slot)));
            }
        }
        bound
    }
}
