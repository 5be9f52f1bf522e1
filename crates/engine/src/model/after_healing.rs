//! The condition of a spec that must become true after the cluster has healed.
//!
//! The root module defines the state predicate [`AFTER_HEALING`]. It may also define the number
//! [`HEALING_CHOICES`], which limits the wait for the predicate.

use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, EvalError, ExprId, Spec};

use super::Model;
use super::failures;
use super::invariant_checker::describe;
use crate::failure::Failure;

/// The name of the predicate.
pub const AFTER_HEALING: &str = "AfterHealing";

/// The name of the constant operator with the maximum number of choices after the repair.
pub const HEALING_CHOICES: &str = "HealingChoices";

/// The compiled predicate.
#[derive(Clone, Copy, Debug)]
pub(super) struct AfterHealing {
    pub expr: ExprId,
    /// The same predicate as an action. The evaluator finds false conjuncts only in actions.
    action: ActionId,
    choices: Option<usize>,
}

impl AfterHealing {
    /// Compiles the predicate, if the spec defines it.
    ///
    /// # Errors
    ///
    /// Fails if the definition is no state predicate, or if the limit is no positive number.
    pub fn new(spec: &mut Spec) -> Result<Option<AfterHealing>, Diagnostic> {
        if spec.definition(AFTER_HEALING).is_none() {
            return Ok(None);
        }

        let expr = spec.expression(AFTER_HEALING)?;
        let action = spec.action(AFTER_HEALING)?;

        let choices = match spec.constant(HEALING_CHOICES) {
            Some(Value::Int(choices)) if choices > 0 => usize::try_from(choices).ok(),
            None if !spec.has_name(HEALING_CHOICES) => None,
            _ => {
                let message = format!(
                    "`{HEALING_CHOICES}` must be a constant number above 0, because it limits the \
                     wait for `{AFTER_HEALING}`"
                );
                return Err(Diagnostic::new(spec.expression_place(expr).0, message));
            }
        };

        Ok(Some(AfterHealing {
            expr,
            action,
            choices,
        }))
    }
}

impl Model {
    /// Returns whether the spec defines [`AFTER_HEALING`].
    pub fn has_after_healing(&self) -> bool {
        self.after_healing.is_some()
    }

    /// Returns the value of [`HEALING_CHOICES`], if the spec defines it.
    pub(crate) fn healing_choices(&self) -> Option<usize> {
        self.after_healing?.choices
    }

    /// Returns whether [`AFTER_HEALING`] holds in any state in which the system can be now.
    ///
    /// # Errors
    ///
    /// Fails if the predicate cannot be evaluated, or if an internal step fails.
    pub(crate) fn is_healed(&mut self) -> Result<bool, Failure> {
        if self.holds_in_any_state()? {
            return Ok(true);
        }

        // The system may have taken internal steps since its last event. Their states must not
        // stay in the frontier, or the next event would get more internal steps than the spec
        // allows.
        let mark = self.mark();
        self.add_internal_steps(&mut ())?;
        let holds = self.holds_in_any_state();
        assert!(self.rewind(&mark), "internal steps keep the memory");
        holds
    }

    fn holds_in_any_state(&mut self) -> Result<bool, Failure> {
        let Some(AfterHealing { expr, .. }) = self.after_healing else {
            return Ok(true);
        };

        for checked in self.frontier.states() {
            let holds = self.evaluator.holds(&self.spec, expr, checked.state);
            if holds.map_err(|error| faulty(&error, &self.spec))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reports the false conjunct after [`Model::is_healed`] has returned false. `how_long` says
    /// how long the cluster has run.
    pub(crate) fn explain_unhealed(&mut self, how_long: &str) -> Failure {
        let AfterHealing { action, .. } = self.after_healing.expect("the predicate is false");

        let mut conditions = Vec::new();
        for checked in self.frontier.states() {
            let state = self.evaluator.export(checked.state);
            let evaluator = self.evaluator.complete();
            match evaluator.explain(&self.spec, action, &state, &[]) {
                Ok(condition) => conditions.extend(condition.map(|found| (found, checked.state))),
                Err(error) => return faulty(&error, &self.spec),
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
        let state = format!(
            "{heading}\n{}",
            describe(&self.spec, &self.evaluator, *state)
        );
        failures::unhealed(closest, how_long, &state, self.spec.sources())
    }
}

fn faulty(error: &EvalError, spec: &Spec) -> Failure {
    let event = format!("none: the check of {AFTER_HEALING}");
    failures::faulty(&event, error, spec.sources())
}
