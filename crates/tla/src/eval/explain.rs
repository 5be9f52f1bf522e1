//! Finds the condition that disables an action, and the values that explain it.

use std::collections::BTreeMap;

use crate::compile::ir::{Action, ActionId, Expr, Kind, Site, VarId};
use crate::difference::Comparison;
use crate::source::Span;
use crate::spec::Spec;
use crate::value::Value;

use super::Machine;
use super::culprit::{Culprit, CulpritSites};

/// The maximum number of values in an explanation.
const MAX_VALUES: usize = 16;

/// The maximum depth of the subexpressions whose values are recorded.
const MAX_DEPTH: usize = 6;

/// The labels for an equation's two sides, where one depends on the state and the other only on the
/// action's arguments. The arguments are the fields of an event.
const STATE_AND_EVENT: [&str; 2] = ["the spec has", "the event has"];

/// The labels for the sides of other equations.
const LEFT_AND_RIGHT: [&str; 2] = ["the left side has", "the right side has"];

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
    /// The two values that should be equal, if the condition is an equation.
    pub compared: Option<Comparison>,
    /// The false case, if the condition has a false `\A`. It explains more than `values`.
    pub culprit: Option<Culprit>,
}

/// The search for the condition that disables an action.
#[derive(Default)]
pub(crate) struct Explanation {
    /// The action's argument count.
    arguments: usize,
    /// The conditions that were evaluated, by the number of their [`Site`], and whether each was
    /// ever false.
    evaluated: BTreeMap<u32, bool>,
    /// The best condition so far, and the number of conjuncts that were true before it.
    condition: Option<(Site, u32)>,
    values: Vec<(Part, Value)>,
    /// The two sides, if the condition is an equation.
    sides: Option<Sides>,
    culprit: Option<CulpritSites>,
}

/// A part of a condition: its location, and the variable if the part is a primed variable.
type Part = (Site, Option<VarId>);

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

    /// Returns the location of each condition that was evaluated, and whether it was ever false.
    pub(super) fn into_evaluated(self, spec: &Spec) -> Vec<(Span, bool)> {
        self.evaluated
            .into_iter()
            .map(|(site, was_false)| (spec.span_of(Site(site)), was_false))
            .collect()
    }

    /// Records that all conjuncts of a condition were true.
    fn add_true(&mut self, condition: &Expr) {
        let condition = condition.only_disjunct();
        match &condition.kind {
            Kind::Let(_, body) => self.add_true(body),
            Kind::And(parts) => {
                for part in parts {
                    self.add_true(part);
                }
            }
            // Keep an existing entry, because the condition may have been false before.
            _ => _ = self.evaluated.entry(condition.site.0).or_default(),
        }
    }

    /// Looks up the source text.
    pub(super) fn into_condition(self, spec: &Spec, action: ActionId) -> FailedCondition {
        let Some((site, progress)) = self.condition else {
            let (span, name) = spec.action_place(action);
            let text = format!("{name} (no assignment of the variables makes it true)");
            return FailedCondition {
                span,
                text,
                progress: 0,
                values: Vec::new(),
                compared: None,
                culprit: None,
            };
        };

        let span = spec.span_of(site);
        let mut values: Vec<(String, Value)> = Vec::new();
        for (part, value) in self.values {
            // An argument can share the whole condition's location, in which case its value would
            // be mistaken for the condition's.
            if part.0 != site && part.1.is_none() && spec.span_of(part.0) == span {
                continue;
            }
            let text = part_text(spec, part);
            if !text.is_empty() && !values.iter().any(|(known, _)| *known == text) {
                values.push((text, value));
            }
        }

        let compared = self.sides.map(|sides| Comparison {
            place: part_text(spec, sides.part),
            first: sides.first,
            second: sides.second,
        });
        let text = spec.sources().text(span).to_owned();
        FailedCondition {
            span,
            text,
            progress: progress as usize,
            values,
            compared,
            culprit: self.culprit.map(|found| found.into_culprit(spec)),
        }
    }
}

fn part_text(spec: &Spec, (site, variable): Part) -> String {
    match variable {
        Some(variable) => format!("{}'", spec.variables()[variable as usize]),
        None => spec.sources().text(spec.span_of(site)).to_owned(),
    }
}

impl<'r> Machine<'r> {
    /// Records a true conjunct.
    #[cold]
    pub(super) fn record_true_conjunct(&mut self, conjunct: &'r Action) {
        if let (Action::Guard(guard), Some(explanation)) = (conjunct, &mut self.explanation) {
            explanation.add_true(guard);
        }
    }

    /// Records a false conjunct. It explains why the action is disabled, unless another one was
    /// reached after more true conjuncts.
    #[cold]
    pub(super) fn explain_conjunct(&mut self, conjunct: &'r Action) {
        let depth = self.depth;
        // The evaluations below must not add to the explanation, so take it out of the machine.
        let Some(mut explanation) = self.explanation.take() else {
            return;
        };

        // `more` counts the true conjuncts inside a guard that come before the false one.
        let (site, expr, more) = match conjunct {
            Action::Guard(guard) => {
                let (expr, more) = self.find_false_conjunct(guard, &mut explanation);
                explanation.evaluated.insert(expr.site.0, true);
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
        if explanation.condition.is_none_or(|(_, best)| passed > best) {
            explanation.values.clear();
            explanation.condition = Some((site, passed));
            explanation.sides = self.compare(conjunct, expr, explanation.arguments);
            self.record_values(conjunct, expr, &mut explanation);

            let guard = expr.filter(|_| matches!(conjunct, Action::Guard(_)));
            let culprit = guard.and_then(|guard| self.find_culprit(guard));
            explanation.culprit = culprit.filter(|found| !found.bound.is_empty());
        }

        self.depth = depth;
        self.explanation = Some(explanation);
    }

    /// Records an empty set that a name ranges over, unless a condition was reached after more true
    /// conjuncts.
    #[cold]
    pub(super) fn explain_empty_set(&mut self, set: &'r Expr) {
        let Some(mut explanation) = self.explanation.take() else {
            return;
        };
        // Show the set as written in the spec, without the early conditions that the compiler
        // added.
        let set = if let Kind::When(pair) = &set.kind {
            &pair[1]
        } else {
            set
        };

        if explanation
            .condition
            .is_none_or(|(_, best)| self.passed > best)
        {
            explanation.values.clear();
            explanation.sides = None;
            explanation.culprit = None;
            explanation.condition = Some((set.site, self.passed));
            self.record_value(set, &mut explanation);
            self.record_operands(set, MAX_DEPTH, &mut explanation);
        }

        self.explanation = Some(explanation);
    }

    /// Returns the innermost false conjunct of a guard, and the number of true conjuncts before it.
    fn find_false_conjunct(
        &mut self,
        guard: &'r Expr,
        explanation: &mut Explanation,
    ) -> (&'r Expr, u32) {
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

                    for part in &parts[..index] {
                        explanation.add_true(part);
                    }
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
                    (value.site, Some(*variable)),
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
                (
                    (first.site, None),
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
                self.record_variable(*variable, value.site, explanation);
                self.record_value(value, explanation);
            }
            Action::Unchanged(variables, site) => {
                let has_changed = |variable: &&VarId| {
                    let assigned = self.assigned(**variable);
                    assigned.is_some() && assigned != self.state.get(**variable as usize)
                };
                if let Some(variable) = variables.iter().find(has_changed) {
                    self.record_variable(*variable, *site, explanation);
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
    fn record_variable(&self, variable: VarId, site: Site, explanation: &mut Explanation) {
        if let Some(value) = self.assigned(variable) {
            explanation
                .values
                .push(((site, Some(variable)), value.clone()));
        }
    }

    /// Records the values of operands. Direct operands come first, because the number of values is
    /// limited.
    fn record_operands(&mut self, expr: &'r Expr, depth: usize, explanation: &mut Explanation) {
        let mut operands = Vec::new();
        expr.operands(&mut |operand| operands.push(operand));
        for operand in &operands {
            self.record_value(operand, explanation);
        }

        if depth > 0 {
            for operand in operands {
                self.record_operands(operand, depth - 1, explanation);
            }
        }
    }

    fn record_value(&mut self, expr: &'r Expr, explanation: &mut Explanation) {
        if matches!(expr.kind, Kind::Const(_)) || explanation.values.len() >= MAX_VALUES {
            return;
        }
        // An operand can fail if the condition never evaluated it, as in a branch of an IF.
        if let Ok(value) = self.eval(expr) {
            explanation.values.push(((expr.site, None), value));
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
