//! Evaluates the [definitions](super::definitions) that control the stable phase.

use modelfuzz_bridge::node_value;
use modelfuzz_core::node::NodeId;
use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{FastEvaluator, StateRef};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{EvalError, ExprId};

use super::definitions::{AFTER_HEALING, SERVING_NODES, TOLERATED};
use super::failure::Failure;
use super::{Model, failures};

/// The maximum length of a variable's value in a report, in characters.
const MAX_VALUE_CHARS: usize = 200;

impl Model {
    /// Returns whether the spec defines [`AFTER_HEALING`].
    pub fn has_after_healing(&self) -> bool {
        self.definitions.after_healing.is_some()
    }

    /// Returns whether the spec has anything that must become true.
    pub fn has_liveness(&self) -> bool {
        self.has_after_healing() || !self.requirements.is_empty()
    }

    /// Returns the value of `StableRounds`, if the spec defines it.
    pub fn stable_rounds(&self) -> Option<usize> {
        self.definitions.rounds
    }

    /// Returns whether `Tolerated` contains a set of nodes in all states that match the events, or
    /// `None` if the spec has no such definition.
    ///
    /// # Errors
    ///
    /// Fails if the definition cannot be evaluated, or if its value is not a set.
    pub fn tolerates(&mut self, nodes: &[NodeId]) -> Result<Option<bool>, Failure> {
        let Some(expr) = self.definitions.tolerated else {
            return Ok(None);
        };

        let mut values = Vec::new();
        for node in nodes {
            let Ok(value) = node_value(node.index(), &self.stepper.spec) else {
                return Ok(Some(false));
            };
            values.push(value);
        }
        let has_these_nodes = |set: &Value| {
            set.as_set().is_ok_and(|set| {
                set.len() == values.len() && set.iter().all(|node| values.contains(node))
            })
        };

        let sets = self.evaluate_sets(TOLERATED, expr)?;
        Ok(Some(sets.iter().all(|set| set.iter().any(has_these_nodes))))
    }

    /// Removes nodes that are missing from `ServingNodes` in some matching state.
    ///
    /// # Errors
    ///
    /// Fails if the definition cannot be evaluated, or if its value is not a set.
    pub fn retain_serving(&mut self, nodes: &mut Vec<NodeId>) -> Result<(), Failure> {
        let Some(expr) = self.definitions.serving_nodes else {
            return Ok(());
        };

        for set in self.evaluate_sets(SERVING_NODES, expr)? {
            nodes.retain(|node| {
                node_value(node.index(), &self.stepper.spec).is_ok_and(|value| set.contains(&value))
            });
        }
        Ok(())
    }

    /// Returns the elements of a set, for each state that matches the events.
    fn evaluate_sets(&mut self, name: &str, expr: ExprId) -> Result<Vec<Vec<Value>>, Failure> {
        let mut sets = Vec::new();
        for checked in self.stepper.frontier.states() {
            let (spec, evaluator) = (&self.stepper.spec, &mut self.stepper.evaluator);
            let value = evaluator
                .eval(spec, expr, checked.state, FastEvaluator::value)
                .map_err(|error| faulty(name, &error, spec))?;

            let Ok(set) = value.as_set() else {
                let message = format!("invalid value {value} of `{name}`: expected a set");
                return Err(Failure::from_setup_error(message));
            };
            sets.push(set.iter().cloned().collect());
        }
        Ok(sets)
    }

    /// Returns whether [`AFTER_HEALING`] holds in any state in which the system can be now.
    ///
    /// # Errors
    ///
    /// Fails if the predicate cannot be evaluated, or if an internal step fails.
    pub fn is_healed(&mut self) -> Result<bool, Failure> {
        Ok(self.holds_in_any_state()? || self.with_internal_steps(Model::holds_in_any_state)?)
    }

    fn holds_in_any_state(&mut self) -> Result<bool, Failure> {
        let Some((expr, _)) = self.definitions.after_healing else {
            return Ok(true);
        };

        for checked in self.stepper.frontier.states() {
            let holds = self
                .stepper
                .evaluator
                .holds(&self.stepper.spec, expr, checked.state);
            if holds.map_err(|error| faulty(AFTER_HEALING, &error, &self.stepper.spec))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reports the false conjunct after [`Model::is_healed`] has returned false. `wait` describes
    /// how the cluster ran.
    pub fn explain_unhealed(&mut self, wait: &str) -> Failure {
        let predicate = self.definitions.after_healing;
        let (expr, action) = predicate.expect("the predicate is false");

        let mut conditions = Vec::new();
        for checked in self.stepper.frontier.states() {
            let state = self.stepper.evaluator.export(checked.state);
            let evaluator = self.stepper.evaluator.complete();
            match evaluator.explain(&self.stepper.spec, action, &state, &[]) {
                Ok(condition) => conditions.extend(condition.map(|found| (found, checked.state))),
                Err(error) => return faulty(AFTER_HEALING, &error, &self.stepper.spec),
            }
        }

        let (closest, state) = conditions
            .iter()
            .max_by_key(|(condition, _)| condition.progress)
            .expect("a false predicate has a false conjunct");
        let heading = match conditions.len() {
            1 => "in this state".to_owned(),
            count => format!("in the closest of {count} possible model states"),
        };
        let state = match &closest.culprit {
            Some(culprit) if !culprit.is_partial && conditions.len() == 1 => String::new(),
            _ => format!("{heading}\n{}", self.describe_reads(&[expr], *state)),
        };
        let failure = failures::unhealed(closest, wait, &state, self.stepper.spec.sources());
        self.confirm_liveness_failure(failure)
    }

    /// Returns the variables that some expressions read, with their values, one per line.
    pub(super) fn describe_reads(&self, expressions: &[ExprId], state: StateRef) -> String {
        let state = self.stepper.evaluator.export(state);
        let mut text = String::new();

        for (index, name) in self.stepper.spec.variables().iter().enumerate() {
            let mut reads = expressions
                .iter()
                .map(|expr| self.stepper.spec.reads(*expr));
            if !reads.any(|variables| variables.contains(&index)) {
                continue;
            }

            let mut value = state.values()[index].to_string();
            if let Some((end, _)) = value.char_indices().nth(MAX_VALUE_CHARS) {
                value.replace_range(end.., "...");
            }
            text += &format!("    {name} = {value}\n");
        }
        text
    }
}

fn faulty(name: &str, error: &EvalError, spec: &Spec) -> Failure {
    let event = format!("none: the check of {name}");
    failures::faulty(&event, error, spec.sources())
}
