//! Finds the condition that disables an action, and the values that explain it.

use std::rc::Rc;

use crate::difference::{Comparison, LEFT_AND_RIGHT};
use crate::ir::{Action, ActionId, Binder, Expr, Kind, Program, Site, VarId};
use crate::source::Span;
use crate::value::Value;

use super::action::Continuation;
use super::culprit::{Bindings, Culprit, CulpritSites, MAX_CANDIDATES};
use super::operands::{is_informative, operand_text};
use super::{Eval, Machine};

/// The maximum number of values in an explanation.
const MAX_VALUES: usize = 16;

/// The maximum depth of the subexpressions whose values are recorded.
const MAX_DEPTH: usize = 6;

/// The labels for an equation's two sides, where one depends on the state and the other only on the
/// action's arguments. The arguments are the fields of an event.
const STATE_AND_EVENT: [&str; 2] = ["the spec has", "the event has"];

/// The labels for two values of a primed variable.
const FIRST_AND_SECOND: [&str; 2] = ["an earlier condition has", "this condition has"];

/// The condition that disables an action.
///
/// An action usually has several conjuncts. This is the false one that was reached after the most
/// true ones.
#[derive(Clone, Debug)]
pub struct FailedCondition {
    /// The location of the condition.
    pub span: Span,
    /// The source text of the condition.
    pub text: String,
    /// The number of conjuncts that were true before this one.
    pub progress: usize,
    /// The source text and values of the subexpressions that explain why the condition is false.
    pub values: Vec<(String, Value)>,
    /// Those of `values` that are operands of the condition itself.
    pub operands: Vec<(String, Value)>,
    /// The two values that should be equal, if the condition is an equation.
    pub compared: Option<Comparison>,
    /// The innermost false part, if it explains more than `values`.
    pub culprit: Option<Culprit>,
    /// The names that the action's `\E` quantifiers have bound, with their values.
    pub bound: Vec<(Rc<str>, Value)>,
    /// The false conditions for the next best values of these names.
    pub other_candidates: Vec<Culprit>,
}

impl FailedCondition {
    /// Returns the source text that tells this failure from others. For `\A i \in Node : up[i] /\ ok[i]`,
    /// it is the false conjunct. For a condition without such conjuncts, it is the whole text.
    pub fn cause(&self) -> &str {
        let conjunct = self.culprit.as_ref().and_then(|it| it.conjunct.as_deref());
        conjunct.unwrap_or(&self.text)
    }
}

impl Comparison {
    /// Returns whether the first value comes from the state, and the second from the action's arguments.
    pub fn is_with_event(&self) -> bool {
        [self.first.0, self.second.0] == STATE_AND_EVENT
    }
}

/// The search for the condition that disables an action.
#[derive(Default)]
pub(crate) struct Explanation {
    /// The action's argument count.
    arguments: usize,
    /// The best condition so far, and the number of conjuncts that were true before it.
    condition: Option<(Site, u32)>,
    values: Vec<(Part, Value)>,
    /// The two sides, if the condition is an equation.
    sides: Option<Sides>,
    culprit: Option<CulpritSites>,
    /// The locations of the only guards to consider, or `None` for all conjuncts.
    guards: Option<Vec<Span>>,
    /// The names that the running `\E` quantifiers have bound.
    scope: Bindings,
    /// The scope of the best condition.
    bound: Bindings,
    /// The scopes in which the action got furthest, best first.
    candidates: Vec<Candidate>,
}

/// The best false condition for one choice of bound values.
struct Candidate {
    bound: Bindings,
    passed: u32,
    culprit: CulpritSites,
}

/// A part of a condition.
#[derive(Clone, Copy)]
enum Part {
    /// An operand, and the expression that contains it.
    Operand(Site, Site),
    /// A primed variable.
    Primed(VarId),
}

impl Part {
    fn of(operand: &Expr, parent: Site) -> Part {
        Part::Operand(operand.site, parent)
    }

    fn text(self, program: &Program) -> String {
        match self {
            Part::Operand(site, parent) => operand_text(program, site, parent).to_owned(),
            Part::Primed(variable) => format!("{}'", program.variables()[variable as usize]),
        }
    }
}

/// The two sides of an equation, each with a label and its value.
struct Sides {
    part: Part,
    first: (&'static str, Value),
    second: (&'static str, Value),
}

impl Explanation {
    /// Starts the search for an action with this number of arguments.
    pub(super) fn new(arguments: usize) -> Explanation {
        Explanation {
            arguments,
            ..Explanation::default()
        }
    }

    /// Starts a search among the guards at these locations.
    pub(super) fn of_guards(guards: &[Span]) -> Explanation {
        Explanation {
            guards: Some(guards.to_vec()),
            ..Explanation::default()
        }
    }

    pub(super) fn has_condition(&self) -> bool {
        self.condition.is_some()
    }

    /// Returns whether a condition after this many true conjuncts replaces the best one.
    fn is_improved_by(&self, passed: u32) -> bool {
        self.condition.is_none_or(|(_, best)| passed > best)
    }

    /// Looks up the source text.
    pub(super) fn into_condition(self, program: &Program, action: ActionId) -> FailedCondition {
        let Some((site, progress)) = self.condition else {
            let (span, name) = program.action_place(action);
            let text = format!("{name} (no assignment of the variables makes it true)");
            return FailedCondition {
                span,
                text,
                progress: 0,
                values: Vec::new(),
                operands: Vec::new(),
                compared: None,
                culprit: None,
                bound: Vec::new(),
                other_candidates: Vec::new(),
            };
        };

        let span = program.span_of(site);
        let mut values: Vec<(String, Value)> = Vec::new();
        let mut operands = Vec::new();
        for (part, value) in self.values {
            // An argument can share the whole condition's location, in which case its value would
            // be mistaken for the condition's.
            if let Part::Operand(operand, _) = part
                && operand != site
                && program.span_of(operand) == span
            {
                continue;
            }
            let text = part.text(program);
            if !text.is_empty() && !values.iter().any(|(known, _)| *known == text) {
                if matches!(part, Part::Operand(_, parent) if parent == site) {
                    operands.push((text.clone(), value.clone()));
                }
                values.push((text, value));
            }
        }

        let mut other_candidates = Vec::new();
        for Candidate {
            bound, mut culprit, ..
        } in self.candidates
        {
            // Candidates for other names belong to another disjunct of the action.
            let names = bound.iter().map(|(name, _)| name);
            if bound != self.bound && names.eq(self.bound.iter().map(|(name, _)| name)) {
                culprit.bound.splice(0..0, bound);
                other_candidates.push(culprit.into_culprit(program));
            }
        }

        let compared = self.sides.map(|sides| Comparison {
            place: sides.part.text(program),
            first: sides.first,
            second: sides.second,
        });
        let text = program.sources().text(span).to_owned();
        FailedCondition {
            span,
            text,
            progress: progress as usize,
            values,
            operands,
            compared,
            culprit: self.culprit.map(|found| found.into_culprit(program)),
            bound: self.bound,
            other_candidates,
        }
    }
}

impl<'r> Machine<'r> {
    /// Records a false conjunct. It explains why the action is disabled, unless another one was
    /// reached after more true conjuncts.
    #[cold]
    pub(super) fn explain_conjunct(&mut self, conjunct: &'r Action) {
        if let Some(guards) = self
            .explanation
            .as_ref()
            .and_then(|found| found.guards.as_ref())
        {
            let is_wanted =
                |guard: &Expr| guards.contains(&self.program.sites[guard.site.0 as usize].span);
            if !matches!(conjunct, Action::Guard(guard) if is_wanted(guard)) {
                return;
            }
        }

        let depth = self.depth;
        // The evaluations below must not add to the explanation, so take it out of the machine.
        let Some(mut explanation) = self.explanation.take() else {
            return;
        };

        // `more` counts the true conjuncts inside a guard that come before the false one.
        let (site, expr, more) = match conjunct {
            Action::Guard(guard) => {
                let (expr, more) = self.find_false_conjunct(guard);
                (expr.site, Some(expr), more)
            }
            Action::Assign(_, value) => (value.site, Some(value), 0),
            Action::Unchanged(_, site) => (*site, None, 0),
            // The parts of other actions have recorded their own conditions.
            _ => {
                self.explanation = Some(explanation);
                return;
            }
        };

        let passed = self.passed.saturating_add(more);
        let guard = expr.filter(|_| matches!(conjunct, Action::Guard(_)));
        if explanation.is_improved_by(passed) {
            explanation.bound.clone_from(&explanation.scope);
            explanation.values.clear();
            explanation.condition = Some((site, passed));
            explanation.sides = self.compare(conjunct, expr, explanation.arguments);
            self.record_values(conjunct, expr, &mut explanation);

            explanation.culprit = guard.and_then(|guard| {
                self.find_culprit(guard)
                    .filter(|found| found.refines(guard))
            });
        }
        if let Some(guard) = guard {
            self.record_candidate(guard, passed, &mut explanation);
        }

        self.depth = depth;
        self.explanation = Some(explanation);
    }

    /// Records a false condition if its scope is one of the best.
    fn record_candidate(&mut self, guard: &'r Expr, passed: u32, explanation: &mut Explanation) {
        let Explanation {
            scope, candidates, ..
        } = explanation;
        if scope.is_empty() {
            return;
        }

        let rank = candidates.partition_point(|known| known.passed >= passed);
        if rank == MAX_CANDIDATES || candidates[..rank].iter().any(|known| known.bound == *scope) {
            return;
        }
        let Some(culprit) = self.find_culprit(guard) else {
            return;
        };

        candidates.retain(|known| known.bound != *scope);
        let bound = scope.clone();
        candidates.insert(
            rank,
            Candidate {
                bound,
                passed,
                culprit,
            },
        );
        candidates.truncate(MAX_CANDIDATES);
    }

    /// Runs the body of `\E` for the current elements, and records them for the explanation.
    #[cold]
    pub(super) fn run_candidate(
        &mut self,
        binders: &'r [Binder],
        body: &'r Action,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let bound = self.bound_names(binders);
        let Some(explanation) = &mut self.explanation else {
            return self.run(body, next);
        };
        let outer = explanation.scope.len();
        explanation.scope.extend(bound);

        let more = self.run(body, next);
        if let Some(explanation) = &mut self.explanation {
            explanation.scope.truncate(outer);
        }
        more
    }

    /// Records an empty set that a name ranges over, unless a condition was reached after more true
    /// conjuncts.
    #[cold]
    pub(super) fn explain_empty_set(&mut self, set: &'r Expr) {
        let Some(mut explanation) = self.explanation.take() else {
            return;
        };
        let set = set.written_set();

        if explanation.guards.is_none() && explanation.is_improved_by(self.passed) {
            explanation.bound.clone_from(&explanation.scope);
            explanation.values.clear();
            explanation.sides = None;
            explanation.culprit = None;
            explanation.condition = Some((set.site, self.passed));
            self.record_value(set, set.site, &mut explanation);
            self.record_operands(set, MAX_DEPTH, &mut explanation);
        }

        self.explanation = Some(explanation);
    }

    /// Returns the innermost false conjunct of a guard, and the number of true conjuncts before it.
    fn find_false_conjunct(&mut self, guard: &'r Expr) -> (&'r Expr, u32) {
        let mut expr = guard;
        let mut passed = 0_u32;
        loop {
            expr = expr.only_disjunct();
            match &expr.kind {
                Kind::Let(slots, body) => {
                    self.clear_slots(slots);
                    expr = body;
                }
                Kind::And(parts) => {
                    let is_false = |part| matches!(self.eval_bool(part), Ok(false));
                    let Some(index) = parts.iter().position(is_false) else {
                        break;
                    };

                    passed = passed.saturating_add(index as u32);
                    expr = &parts[index];
                }
                _ => break,
            }
        }

        (expr, passed)
    }

    /// Returns the two sides of a false equation. If one side comes from the event, it is the
    /// second one.
    fn compare(
        &mut self,
        conjunct: &'r Action,
        expr: Option<&'r Expr>,
        arguments: usize,
    ) -> Option<Sides> {
        // A recursive operator has its own slots, which are not the action's arguments.
        let is_outermost = self.base == 0;
        let is_event = |expr: &Expr| is_outermost && is_from_arguments(expr, arguments);

        let (part, labels, first, second) = match (conjunct, &expr?.kind) {
            (Action::Assign(variable, value), _) => {
                let labels = if is_event(value) {
                    STATE_AND_EVENT
                } else {
                    FIRST_AND_SECOND
                };
                let assigned = self.assigned(*variable)?.clone();
                (
                    Part::Primed(*variable),
                    labels,
                    assigned,
                    self.eval(value).ok()?,
                )
            }
            (_, Kind::Equal(sides)) => {
                let [left, right] = &**sides;
                let (first, second, labels) = match (is_event(left), is_event(right)) {
                    (false, true) if depends_on_state(left) => (left, right, STATE_AND_EVENT),
                    (true, false) if depends_on_state(right) => (right, left, STATE_AND_EVENT),
                    _ => (left, right, LEFT_AND_RIGHT),
                };

                // An event's field makes a better name than a formula that computes its value.
                let is_named = matches!(first.kind, Kind::Var(_) | Kind::Primed(_) | Kind::Path(_));
                let place = if labels == STATE_AND_EVENT && !is_named {
                    second
                } else {
                    first
                };
                (
                    Part::of(place, expr?.site),
                    labels,
                    self.eval(first).ok()?,
                    self.eval(second).ok()?,
                )
            }
            _ => return None,
        };

        Some(Sides {
            part,
            first: (labels[0], first),
            second: (labels[1], second),
        })
    }

    /// Records the values that explain why a conjunct is false.
    fn record_values(
        &mut self,
        conjunct: &'r Action,
        expr: Option<&'r Expr>,
        explanation: &mut Explanation,
    ) {
        match conjunct {
            Action::Assign(variable, value) => {
                self.record_variable(*variable, explanation);
                self.record_value(value, value.site, explanation);
            }
            Action::Unchanged(variables, _) => {
                let has_changed = |variable: &&VarId| {
                    let assigned = self.assigned(**variable);
                    assigned.is_some() && assigned != self.state.get(**variable as usize)
                };
                if let Some(variable) = variables.iter().find(has_changed) {
                    self.record_variable(*variable, explanation);
                }
            }
            _ => {
                if let Some(expr) = expr {
                    self.record_operands(expr, MAX_DEPTH, explanation);
                }
            }
        }
    }

    /// Records the value that a primed variable already has.
    fn record_variable(&self, variable: VarId, explanation: &mut Explanation) {
        if let Some(value) = self.assigned(variable) {
            explanation
                .values
                .push((Part::Primed(variable), value.clone()));
        }
    }

    /// Records the values of operands. Direct operands come first, because the number of values is
    /// limited.
    fn record_operands(&mut self, expr: &'r Expr, depth: usize, explanation: &mut Explanation) {
        let mut operands = Vec::new();
        expr.operands(&mut |operand| operands.push(operand));
        for operand in &operands {
            self.record_value(operand, expr.site, explanation);
        }

        if depth > 0 {
            for operand in operands {
                self.record_operands(operand, depth - 1, explanation);
            }
        }
    }

    fn record_value(&mut self, expr: &'r Expr, parent: Site, explanation: &mut Explanation) {
        if explanation.values.len() >= MAX_VALUES {
            return;
        }
        // An operand can fail if the condition never evaluated it, as in a branch of an IF.
        if let Ok(value) = self.eval(expr)
            && (is_informative(expr, &value) || matches!(expr.kind, Kind::Lazy(..)))
        {
            explanation.values.push((Part::of(expr, parent), value));
        }
    }
}

/// Checks whether an expression depends on the state. `LET` names and calls are assumed to do so.
fn depends_on_state(expr: &Expr) -> bool {
    let may_depend = matches!(
        expr.kind,
        Kind::Var(_)
            | Kind::Primed(_)
            | Kind::Lazy(..)
            | Kind::Volatile(_)
            | Kind::Call(_)
            | Kind::Apply(..)
            | Kind::Recursive(_)
            | Kind::Memo(..)
    );
    if may_depend {
        return true;
    }

    let mut depends = false;
    expr.operands(&mut |operand| depends |= depends_on_state(operand));
    depends
}

/// Checks whether an expression depends on the arguments of the action, and on nothing else that
/// changes. The arguments are in the first slots.
fn is_from_arguments(expr: &Expr, arguments: usize) -> bool {
    /// Checks whether all slots that are read hold arguments. Sets `found` if an argument is read.
    fn are_slots_arguments(expr: &Expr, arguments: usize, found: &mut bool) -> bool {
        let mut valid = match expr.kind {
            Kind::Slot(slot) => (slot as usize) < arguments,
            Kind::Param(_) | Kind::Outer(..) => false,
            _ => true,
        };
        *found |= valid && matches!(expr.kind, Kind::Slot(_));
        expr.operands(&mut |operand| valid &= are_slots_arguments(operand, arguments, found));
        valid
    }

    let mut found = false;
    !depends_on_state(expr) && are_slots_arguments(expr, arguments, &mut found) && found
}
