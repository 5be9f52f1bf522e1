//! What the user asks of the directed search.

use modelfuzz_conformance::planning::Planner;

use crate::execution::Execution;
use crate::failure::Failure;

/// What the user wants a search to reach.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Direction {
    /// The name of a state predicate.
    pub goal: Option<String>,
    /// The path and the text of an ITF trace or a TLC counterexample.
    pub trace: Option<(String, String)>,
    /// Whether to aim at the cases of the spec's conditions. A target with faulty nodes and message variables does so by
    /// default.
    pub derives_goals: bool,
}

impl Direction {
    /// Describes what a search must reach in order to pass, if anything.
    pub fn destination(&self) -> Option<String> {
        let goal = self.goal.as_ref().map(|name| format!("the goal `{name}`"));
        goal.or_else(|| Some(format!("the end of {}", self.trace.as_ref()?.0)))
    }

    /// Returns `None` if there is nothing to aim at. Only a search that the model guides has goals by default.
    pub(super) fn planner(
        &self,
        is_guided: bool,
        execution: &mut Execution,
    ) -> Result<Option<Planner>, Failure> {
        let is_asked = *self != Direction::default();
        let (profile, nodes) = (execution.profile(), execution.nodes());

        // Elsewhere, a step of the spec takes about one choice, so that planning saves nothing.
        let matching = &profile.matching;
        let is_default =
            is_guided && !matching.faulty.is_empty() && !matching.message_variables.is_empty();

        let has_spec = !profile.has_generic_spec;
        match execution.model_mut().filter(|_| has_spec) {
            Some(model) if is_asked || is_default => {
                let derives_goals = self.derives_goals || !is_asked;
                Planner::new(model, nodes, self.goal.as_deref(), derives_goals).map(Some)
            }
            None if is_asked => Err(Failure::from_setup_error(
                "goals and traces need a spec, but this run has none".to_owned(),
            )),
            _ => Ok(None),
        }
    }
}
