//! Finds the action that the code seems to have taken, and the guard that forbids it.
//!
//! The action is the one that would get closest to the report if one of its guards were true.

use modelfuzz_tla::fast::{StateRef, Word};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Disjunct, EvalError, State};

use super::actions::{Action, Arguments};
use super::goal::StepKind;
use super::mismatch::MAX_STEPS;
use super::search::Search;
use crate::failure::{Failure, place};
use crate::model::describe::describe;
use crate::model::failures;

/// The maximum number of values that are tried for one parameter.
const MAX_DOMAIN: usize = 256;

/// Why the spec does not get from the nearest state to the report.
pub(super) struct Obstacle {
    /// The action and its false guard, if there is one.
    pub signature: Option<String>,
    pub text: String,
}

/// Ranks a forbidden step: the cost of the path to it, and the mismatches and distance after it.
type Score = (usize, usize, u64);

/// A step that is possible only if a guard is skipped.
struct Forbidden {
    candidate: usize,
    action: usize,
    guard: i64,
    arguments: Arguments,
    score: Score,
}

impl Search<'_, '_> {
    pub fn find_obstacle(&mut self, nearest: usize) -> Result<Option<Obstacle>, EvalError> {
        let relaxed = self.context.matcher.relaxed.get();
        let relaxed = relaxed.expect("the actions are compiled");

        let mut forbidden = Vec::new();
        for candidate in self.path(nearest).into_iter().rev().take(MAX_STEPS) {
            let inbox = self.inbox(candidate, false);
            for (number, action) in relaxed.iter().enumerate() {
                let mut arguments = self.arguments(number, inbox)?;
                self.pin_actor(action, &mut arguments);
                let allowed = self.score(nearest, candidate, action, &arguments);

                let guards = action.disjunct.footprint.guards.len() as i64;
                for guard in (0..guards).chain([Disjunct::ALL_GUARDS]) {
                    arguments.skip_guard(guard);
                    if let Some(score) = self.score(nearest, candidate, action, &arguments)
                        && allowed.is_none_or(|allowed| score < allowed)
                    {
                        let arguments = arguments.clone();
                        forbidden.push(Forbidden {
                            candidate,
                            action: number,
                            guard,
                            arguments,
                            score,
                        });
                    }
                }
            }
        }

        // One false guard is a better explanation than several.
        forbidden.sort_by_key(|step| (step.score, step.guard == Disjunct::ALL_GUARDS));
        for step in forbidden {
            if let Some(obstacle) = self.explain_guard(nearest, &relaxed[step.action], step)? {
                return Ok(Some(obstacle));
            }
        }
        self.explain_enabled(nearest)
    }

    /// Returns how close an action gets, if it explains something that the nearest state does not.
    fn score(
        &mut self,
        nearest: usize,
        index: usize,
        action: &Action,
        arguments: &Arguments,
    ) -> Option<Score> {
        if !self.allows(index, action) {
            return None;
        }

        // Without its guards, an action may fail to evaluate.
        let parent = &self.candidates[index];
        let states = self
            .context
            .step(action.disjunct.id, parent.state, &arguments.0)
            .ok()?;

        let mut scores = Vec::new();
        for state in states {
            if let Ok(Some(step)) = self
                .goal
                .rate(self.context, parent, state, StepKind::default())
                && step.candidate.mismatches() < parent.mismatches()
                && step.candidate.explains_more_than(&self.candidates[nearest])
                && let Ok(None) =
                    self.goal
                        .changed_lock(self.context, self.history, parent.state, state)
            {
                scores.push((
                    parent.cost,
                    step.candidate.mismatches(),
                    step.candidate.distance(),
                ));
            }
        }
        scores.into_iter().min()
    }

    fn explain_guard(
        &mut self,
        nearest: usize,
        relaxed: &Action,
        mut step: Forbidden,
    ) -> Result<Option<Obstacle>, EvalError> {
        // Bind the parameters, so that the explanation is about the step that the code took.
        let mut bound = Vec::new();
        for (parameter, (name, domain)) in relaxed.disjunct.parameters.iter().enumerate() {
            for value in self.parameter_values(step.action, domain.as_ref()) {
                let mut arguments = step.arguments.clone();
                arguments.pin(parameter, value);
                if self.score(nearest, step.candidate, relaxed, &arguments) == Some(step.score) {
                    step.arguments = arguments;
                    bound.push(format!("{name} = {}", self.context.evaluator.value(value)));
                    break;
                }
            }
        }

        let disjunct = &self.context.matcher.actions[step.action].disjunct;
        let guards = &relaxed.disjunct.footprint.guards[..];
        let guards = usize::try_from(step.guard).map_or(guards, |guard| &guards[guard..=guard]);
        let (state, arguments) = self.export(step.candidate, &step.arguments.0);
        let evaluator = self.context.evaluator.complete();
        let Some(condition) =
            evaluator.explain_guards(self.context.spec, disjunct.id, &state, &arguments, guards)?
        else {
            return Ok(None);
        };

        let name = &disjunct.name;
        let bound = if bound.is_empty() {
            String::new()
        } else {
            format!("({})", bound.join(", "))
        };
        Ok(Some(Obstacle {
            signature: Some(format!("{name} needs {}", condition.text)),
            text: format!(
                "the nearest action is {name}{bound}, but this is false\n{}",
                describe(&condition, self.context.spec.sources())
            ),
        }))
    }

    fn parameter_values(&mut self, action: usize, domain: Option<&Value>) -> Vec<Word> {
        let evaluator = &mut *self.context.evaluator;
        match domain.map(|domain| domain.enumerate(MAX_DOMAIN)) {
            None => Vec::new(),
            Some(Ok(set)) => set.iter().map(|value| evaluator.add(value)).collect(),
            Some(Err(_)) => {
                let subsets = self.subsets.get(&action).into_iter().flatten();
                subsets
                    .flat_map(|subset| evaluator.parts(*subset))
                    .copied()
                    .collect()
            }
        }
    }

    /// Names the enabled actions that assign a differing variable, but not the reported value.
    fn explain_enabled(&mut self, nearest: usize) -> Result<Option<Obstacle>, EvalError> {
        let parent = self.candidates[nearest].clone();
        let wanted = self.goal.wanted_variables(self.context, &parent);
        let wanted = wanted & !self.context.matcher.message_bit();

        let mut lines = Vec::new();
        for (number, state) in self.successors(nearest)? {
            let action = &self.context.matcher.actions[number];
            let step = self
                .goal
                .rate(self.context, &parent, state, StepKind::default())?;
            let mismatches = step.map_or(parent.mismatches(), |step| step.candidate.mismatches());

            let objection =
                match self
                    .goal
                    .changed_lock(self.context, self.history, parent.state, state)?
                {
                    Some(part) if mismatches < parent.mismatches() => {
                        format!(
                            "also changes {}, which belongs to {}",
                            part.label(),
                            part.node
                        )
                    }
                    None if action.writes & wanted != 0 && mismatches <= parent.mismatches() => {
                        "computes a different value".to_owned()
                    }
                    _ => continue,
                };

            let (span, name) = self.context.spec.action_place(action.disjunct.id);
            let location = place(span, self.context.spec.sources());
            let mut line =
                format!("the action {name} is enabled, but {objection}\n  at {location}\n");

            // A bound that was meant for model checking is a common cause.
            for (name, domain) in action
                .disjunct
                .parameters
                .iter()
                .skip(usize::from(action.actors != 0))
            {
                if let Some(domain) = domain {
                    line += &format!("    {name} \\in {}\n", domain.brief(80));
                }
            }
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        Ok((!lines.is_empty()).then(|| Obstacle {
            signature: None,
            text: lines.concat(),
        }))
    }

    /// Returns the states that the acting node can reach in one step, each with the index of its action.
    pub fn successors(&mut self, index: usize) -> Result<Vec<(usize, StateRef)>, EvalError> {
        let inbox = self.inbox(index, false);
        let before = self.candidates[index].state;

        let mut successors = Vec::new();
        for (number, action) in self.context.matcher.actions.iter().enumerate() {
            if self.allows(index, action) {
                let mut arguments = self.arguments(number, inbox)?;
                self.pin_actor(action, &mut arguments);
                let states = self
                    .context
                    .step(action.disjunct.id, before, &arguments.0)?;
                successors.extend(states.into_iter().map(|state| (number, state)));
            }
        }
        Ok(successors)
    }

    /// Explains why a candidate cannot take its next hinted step.
    pub fn explain_hint(&mut self, index: usize) -> Result<Failure, EvalError> {
        let hint = &self.goal.hints[self.goal.hints.len() - self.candidates[index].hints_left];

        let mut conditions = Vec::new();
        for (action, arguments, _) in self.hinted_steps(index, hint, false)? {
            let (state, arguments) = self.export(index, &arguments);
            let evaluator = self.context.evaluator.complete();
            conditions.extend(evaluator.explain(self.context.spec, action, &state, &arguments)?);
        }

        let closest = conditions
            .into_iter()
            .max_by_key(|condition| condition.progress);
        let sources = self.context.spec.sources();
        let failure = failures::forbidden(&hint.event, closest.as_slice(), sources);
        Ok(failures::with_location(failure, &hint.event))
    }

    /// Copies a candidate's state and an action's arguments for the complete evaluator.
    fn export(&self, index: usize, arguments: &[Word]) -> (State, Vec<Value>) {
        let evaluator = &*self.context.evaluator;
        let arguments = arguments.iter().map(|word| evaluator.value(*word));
        (
            evaluator.export(self.candidates[index].state),
            arguments.collect(),
        )
    }
}
