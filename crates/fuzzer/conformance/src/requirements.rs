//! Checks a spec's fairness conditions and liveness properties against one execution.
//!
//! The model records the path of states, and evaluates formulas on the infinite behaviour in which
//! a suffix of that path repeats forever. Most formulas need only the last few states, so liveness
//! adds no evaluation cost to a schedule's steps.
//!
//! If several states match the events, conditions are resolved in the system's favour.

use modelfuzz_bridge::node_value;
use modelfuzz_core::node::NodeId;
use modelfuzz_spec::{Condition, Fairness, Formula, Requirement};
use modelfuzz_tla::fast::StateRef;
use modelfuzz_tla::{EvalError, Evaluator, ExprId};

use super::failure::Failure;
use super::stepper::Stepper;
use super::{Model, failures, summary};

impl Model {
    /// Returns the number of steps so far. Without requirements, the result is always 0.
    pub fn position(&self) -> usize {
        self.stepper.path.len()
    }

    /// Lists the requirements that have none of these nodes as an argument.
    pub fn requirements_without(&self, nodes: &[NodeId]) -> Vec<usize> {
        // A spec that does not define a node has no such argument.
        let values = nodes
            .iter()
            .map(|node| node_value(node.index(), &self.stepper.spec));
        let values = Vec::from_iter(values.flatten());

        let mut indices = Vec::new();
        for (index, requirement) in self.requirements.iter().enumerate() {
            let mut arguments = requirement.arguments.iter();
            if !arguments.any(|(_, value)| values.contains(value)) {
                indices.push(index);
            }
        }
        indices
    }

    /// Returns how often the requirements of a property were evaluated, or `None` if it has none.
    pub(super) fn liveness_evaluations(&self, name: &str) -> Option<u64> {
        let mut total = None;
        for (index, requirement) in self.requirements.iter().enumerate() {
            if *requirement.name == *name {
                *total.get_or_insert(0) += self.stepper.path.evaluations.get(&index).unwrap_or(&0);
            }
        }
        total
    }

    /// Returns whether a requirement is a fairness condition.
    pub fn is_fairness(&self, index: usize) -> bool {
        self.requirements[index].fair_action.is_some()
    }

    /// Returns whether a requirement must keep holding, like `<>[]P`.
    pub fn must_last(&self, index: usize) -> bool {
        must_last(&self.requirements[index].formula, true, false)
    }

    /// Returns whether the action of a fairness condition contains this name.
    pub fn mentions(&self, index: usize, name: &str) -> bool {
        let action = self.requirements[index].fair_action;
        let text = action.map_or("", |span| self.spec().sources().text(span));

        let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
        words.any(|word| word == name)
    }

    /// Returns whether the execution satisfies a requirement, if its steps since position `start`
    /// repeat forever.
    ///
    /// # Errors
    ///
    /// Fails if a condition cannot be evaluated, or if an internal step fails.
    pub fn fulfils(&mut self, index: usize, start: usize) -> Result<bool, Failure> {
        *self.stepper.path.evaluations.entry(index).or_default() += 1;
        self.evaluate(index, start, |behaviour, formula| {
            behaviour.can_be(formula, 0, true)
        })
    }

    /// Returns whether the action of a fairness condition has occurred since position `start`.
    pub fn has_occurred(&mut self, index: usize, start: usize) -> Result<bool, Failure> {
        self.evaluate(index, start, |behaviour, formula| match formula {
            Formula::Fairness(fairness) => {
                behaviour.somewhere(&fairness.occurs, behaviour.start, true)
            }
            _ => Ok(false),
        })
    }

    fn evaluate(
        &mut self,
        index: usize,
        start: usize,
        question: impl FnOnce(&mut Behaviour<'_>, &Formula) -> Result<bool, EvalError>,
    ) -> Result<bool, Failure> {
        // A revised explanation may have fewer steps.
        let start = start.min(self.stepper.path.len());
        let requirements = self.requirements.clone();
        let requirement = &requirements[index];

        self.with_internal_steps(|Model { stepper, .. }| {
            // The current states are not appended to the path until the next step.
            let last = stepper.path.len();
            stepper.path.push(stepper.frontier.states());
            let answer = question(
                &mut Behaviour {
                    stepper,
                    start,
                    last,
                },
                &requirement.formula,
            );
            stepper.path.truncate(last);

            answer.map_err(|error| {
                let event = format!("none: the check of {}", requirement.name);
                failures::faulty(&event, &error, stepper.spec.sources())
            })
        })
    }

    /// Reports a requirement that is not satisfied. `wait` describes how the cluster ran.
    pub fn explain_requirement(&mut self, index: usize, wait: &str) -> Failure {
        let failure = self.describe_requirement(index, wait);
        self.confirm_liveness_failure(failure)
    }

    fn describe_requirement(&self, index: usize, wait: &str) -> Failure {
        let requirement = &self.requirements[index];
        if requirement.fair_action.is_some() {
            let sees_losses = self.stepper.mapping.action_of("DropMessage").is_some();
            return failures::unfair(requirement, wait, sees_losses, self.spec().sources());
        }

        let state = self.stepper.frontier.states()[0].state;
        let variables = self.describe_reads(&conditions(requirement), state);
        let summary = self.summarise(requirement, state).unwrap_or_default();
        failures::unfulfilled(requirement, wait, &variables, self.spec().sources())
            .with_summary(&summary)
    }

    /// Says why the condition that a property waits for is false in a state.
    fn summarise(&self, requirement: &Requirement, state: StateRef) -> Option<String> {
        let (spec, state) = (self.spec(), self.stepper.evaluator.export(state));
        let awaited = awaited_condition(&requirement.formula)?;

        let culprit = Evaluator::new(spec).culprit(spec, awaited, &state)?;
        Some(summary::of_culprit(
            &requirement.arguments,
            &culprit,
            spec.sources(),
        ))
    }
}

/// Returns `Q` in formulas such as `<>Q`, `<>[]Q` and `P ~> Q`.
fn awaited_condition(formula: &Formula) -> Option<ExprId> {
    match formula {
        Formula::Condition(condition) if !condition.is_step => Some(condition.code),
        Formula::Always(inner) | Formula::Eventually(inner) => awaited_condition(inner),
        Formula::Or(parts) => awaited_condition(parts.last()?),
        _ => None,
    }
}

/// A path whose positions from `start` to `last` repeat forever.
struct Behaviour<'m> {
    stepper: &'m mut Stepper,
    start: usize,
    last: usize,
}

impl Behaviour<'_> {
    /// Returns whether a formula can have a value at a position.
    fn can_be(
        &mut self,
        formula: &Formula,
        position: usize,
        value: bool,
    ) -> Result<bool, EvalError> {
        // Looping also revisits the loop positions before `position`.
        let future = position.min(self.start);

        match formula {
            Formula::Bool(constant) => Ok(*constant == value),
            Formula::Condition(condition) => self.condition_can_be(*condition, position, value),
            Formula::Not(inner) => self.can_be(inner, position, !value),
            Formula::And(parts) | Formula::Or(parts) => {
                let needs_all = matches!(formula, Formula::And(_)) == value;

                // The last part of `P ~> Q` is `<>Q`, which usually holds because of the last state.
                for part in parts.iter().rev() {
                    if self.can_be(part, position, value)? != needs_all {
                        return Ok(!needs_all);
                    }
                }
                Ok(needs_all)
            }
            Formula::Always(inner) | Formula::Eventually(inner) => {
                // `[]<>P` and `<>[]P` depend only on the loop.
                let is_about_loop = matches!(
                    (formula, &**inner),
                    (Formula::Always(_), Formula::Eventually(_))
                        | (Formula::Eventually(_), Formula::Always(_))
                );

                if is_about_loop {
                    self.can_be(inner, self.start, value)
                } else if matches!(formula, Formula::Always(_)) == value {
                    self.everywhere(inner, future, value)
                } else {
                    self.somewhere(inner, future, value)
                }
            }
            Formula::Fairness(fairness) => Ok(self.is_fair(fairness)? == value),
        }
    }

    fn is_fair(&mut self, fairness: &Fairness) -> Result<bool, EvalError> {
        let is_disabled = if fairness.is_strong {
            self.everywhere(&fairness.enabled, self.start, false)?
        } else {
            self.somewhere(&fairness.enabled, self.start, false)?
        };
        Ok(is_disabled || self.somewhere(&fairness.occurs, self.start, true)?)
    }

    fn everywhere(
        &mut self,
        formula: &Formula,
        from: usize,
        value: bool,
    ) -> Result<bool, EvalError> {
        for position in (from..=self.last).rev() {
            if !self.can_be(formula, position, value)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn somewhere(
        &mut self,
        formula: &Formula,
        from: usize,
        value: bool,
    ) -> Result<bool, EvalError> {
        for position in (from..=self.last).rev() {
            if self.can_be(formula, position, value)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn condition_can_be(
        &mut self,
        condition: Condition,
        position: usize,
        value: bool,
    ) -> Result<bool, EvalError> {
        let key = (condition.code, position, value);
        if let Some(known) = self.stepper.path.known.get(&key) {
            return Ok(*known);
        }

        let answer = if condition.is_step {
            self.step_can_be(condition.code, position, value)?
        } else {
            self.state_can_be(condition.code, position, value)?
        };

        // The real step from the last position is not known yet.
        if !condition.is_step || position < self.last {
            self.stepper.path.known.insert(key, answer);
        }
        Ok(answer)
    }

    fn state_can_be(
        &mut self,
        code: ExprId,
        position: usize,
        value: bool,
    ) -> Result<bool, EvalError> {
        let stepper = &mut *self.stepper;
        for state in stepper.path.at(position) {
            if stepper.evaluator.holds(&stepper.spec, code, *state)? == value {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Evaluates a condition for the step from a position. The step from the last position stutters.
    fn step_can_be(
        &mut self,
        code: ExprId,
        position: usize,
        value: bool,
    ) -> Result<bool, EvalError> {
        let stepper = &mut *self.stepper;
        for from in stepper.path.at(position) {
            let before = stepper.evaluator.export(*from);
            let successors = if position == self.last {
                std::slice::from_ref(from)
            } else {
                stepper.path.at(position + 1)
            };

            for to in successors {
                let after = stepper.evaluator.export(*to);
                let evaluator = stepper.evaluator.complete();
                if evaluator.eval_step(&stepper.spec, code, &before, &after)? == value {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}

/// Returns whether a formula has `[]` within `<>`, if the formula should have `value`.
fn must_last(formula: &Formula, value: bool, is_in_eventually: bool) -> bool {
    match formula {
        Formula::Bool(_) | Formula::Condition(_) => false,
        Formula::Not(inner) => must_last(inner, !value, is_in_eventually),
        Formula::And(parts) | Formula::Or(parts) => parts
            .iter()
            .any(|part| must_last(part, value, is_in_eventually)),
        Formula::Always(inner) | Formula::Eventually(inner) => {
            if matches!(formula, Formula::Always(_)) == value {
                is_in_eventually || must_last(inner, value, false)
            } else {
                must_last(inner, value, true)
            }
        }
        // `SF_v(A)` is `<>[]~ENABLED <<A>>_v \/ []<><<A>>_v`.
        Formula::Fairness(fairness) => fairness.is_strong,
    }
}

/// Lists the conditions on states in a requirement.
pub(super) fn conditions(requirement: &Requirement) -> Vec<ExprId> {
    let mut found = Vec::new();
    let mut formulas = vec![&requirement.formula];

    while let Some(formula) = formulas.pop() {
        match formula {
            Formula::Condition(condition) if !condition.is_step => found.push(condition.code),
            Formula::Bool(_) | Formula::Condition(_) => {}
            Formula::Fairness(fairness) => formulas.push(&fairness.enabled),
            Formula::Not(inner) | Formula::Always(inner) | Formula::Eventually(inner) => {
                formulas.push(inner);
            }
            Formula::And(parts) | Formula::Or(parts) => formulas.extend(parts),
        }
    }
    found
}
