//! Finds the action that the code seems to have taken, and the guard that forbids it.
//!
//! An action is named only if it would lead all the way to the report once its guards were true.

use std::ops::Range;

use modelfuzz_conformance::describe::describe;
use modelfuzz_conformance::failure::{Failure, Guard};
use modelfuzz_conformance::matching::arguments::Arguments;
use modelfuzz_conformance::matching::candidate::Candidate;
use modelfuzz_conformance::matching::hints::MAX_DOMAIN;
use modelfuzz_conformance::matching::history::HintedSteps;
use modelfuzz_conformance::matching::rating::StepKind;
use modelfuzz_conformance::matching::search::Inbox;
use modelfuzz_conformance::{failures, summary};
use modelfuzz_core::state::Trigger;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{EvalError, State};

use crate::FailedSearch;
use crate::bounds::bound_in_guard;
use crate::nearest::MAX_STEPS;

/// Why the spec does not get from the nearest state to the report.
pub struct Obstacle {
    pub cause: Option<Cause>,
    pub text: String,
}

/// An action that would explain the report, and its false guard.
pub struct Cause {
    pub action: String,
    pub guard: Guard,
    pub signature: String,
    /// The values for which the guard is false.
    pub summary: String,
}

/// Ranks a forbidden step: the cost of the path to it, and the mismatches and distance after it.
type Score = (usize, usize, u64);

/// A step that is possible only if a guard is skipped.
struct Forbidden {
    candidate: usize,
    action: usize,
    guards: Range<usize>,
    arguments: Arguments,
    score: Score,
}

impl<'a> FailedSearch<'_, 'a, '_> {
    pub fn find_obstacle(&mut self, nearest: usize) -> Result<Option<Obstacle>, EvalError> {
        self.search.context.matcher.budget.reserve_for_explanation();

        let mut forbidden = Vec::new();
        let path = self.search.path(nearest);
        for (depth, &candidate) in path.iter().enumerate().rev().take(MAX_STEPS) {
            // If a step has spoilt a field, that step is the cause, and not another that could repair it.
            let mut distances = self.search.candidates[candidate].distances.iter();
            if distances.any(|(distance, smallest)| distance > smallest) {
                continue;
            }

            for action in 0..self.search.context.matcher.actions.len() {
                // If the path takes the action once further steps have enabled it, only its result is wrong.
                let name = &self.search.context.matcher.actions[action].name;
                let mut later = path[depth + 1..]
                    .iter()
                    .map(|at| &self.search.candidates[*at].step);
                let position = later.position(|step| step.as_ref().is_some_and(|it| it.1 == *name));

                // But the code cannot have taken further steps whose message it has not sent.
                let is_due = |depth: usize| self.search.candidates[path[depth]].due().is_some();
                let is_open =
                    |position| position == 0 || is_due(depth + position) && !is_due(depth);

                if self.may_be_meant(action) && position.is_none_or(is_open) {
                    if let Some(obstacle) = self.undelivered_messages(nearest, candidate, action)? {
                        return Ok(Some(obstacle));
                    }
                    forbidden.extend(self.forbidden_steps(nearest, candidate, action)?);
                }
            }
        }

        // One false guard is a better explanation than several.
        cold_sort::sort_by_key(&mut forbidden, |step| (step.guards.len(), step.score));
        for step in forbidden {
            // A batch may pass the same guard several times.
            let guards = &self.search.context.matcher.relaxed[step.action]
                .disjunct
                .footprint
                .guards;
            let guard = (step.guards.len() == 1).then(|| guards[step.guards.start].0);

            if let Some((_, next)) =
                self.best_step(nearest, step.candidate, step.action, &step.arguments)
                && self.search.leads_to_match(next, guard)
                && let Some(obstacle) = self.explain_guard(nearest, step)?
            {
                return Ok(Some(obstacle));
            }
        }
        self.explain_enabled(nearest)
    }

    /// Without its guard, an ordinary action can often imitate the loss of a write, but the code did not take it.
    fn may_be_meant(&self, action: usize) -> bool {
        let is_restart = matches!(self.search.goal.report.trigger, Trigger::Restart { .. });
        !is_restart || self.search.context.matcher.actions[action].fault.is_some()
    }

    /// Blames the deliveries if an action would explain the report with all of the spec's messages.
    fn undelivered_messages(
        &mut self,
        nearest: usize,
        candidate: usize,
        number: usize,
    ) -> Result<Option<Obstacle>, EvalError> {
        let action = &self.search.context.matcher.actions[number];
        if !self.search.kind(action).inspects_messages {
            return Ok(None);
        }

        let inbox = self.search.inbox(candidate, Inbox::Current);
        let mut arguments = self.search.arguments(number, inbox)?;
        self.search.pin_actor(number, &mut arguments);

        let step = self.best_step(nearest, candidate, number, &arguments);
        let explains = step.is_some_and(|(_, next)| self.search.leads_to_match(next, None));
        Ok(explains.then(|| Obstacle {
            cause: None,
            text: format!(
                "the action {} is enabled, but only with messages that the node has not received\n  at {}\n",
                action.name,
                action.place(self.search.context.spec)
            ),
        }))
    }

    /// Lists the guards without which an action gets closer: each one alone, and all of them.
    fn forbidden_steps(
        &mut self,
        nearest: usize,
        candidate: usize,
        action: usize,
    ) -> Result<Vec<Forbidden>, EvalError> {
        let relaxed = &self.search.context.matcher.relaxed[action];
        let inbox = self.search.inbox(candidate, Inbox::Current);
        let mut arguments = self.search.arguments(action, inbox)?;
        self.search.pin_actor(action, &mut arguments);

        if self.search.takes_pattern(relaxed) {
            match self.search.wanted_patterns(nearest).first() {
                Some(pattern) => arguments.set_pattern(*pattern),
                None => return Ok(Vec::new()),
            }
        }

        let allowed = self.score(nearest, candidate, action, &arguments);
        let all = 0..relaxed.disjunct.footprint.guards.len();

        // Without any guards, an action can imitate most steps. That explains nothing if the spec has a
        // step of its own which differs only in its result.
        let unguarded = (candidate == nearest).then(|| all.clone());

        let mut forbidden = Vec::new();
        for guards in all.map(|guard| guard..guard + 1).chain(unguarded) {
            arguments.skip_guards(self.search.context, guards.clone());
            if let Some(score) = self.score(nearest, candidate, action, &arguments)
                && allowed.is_none_or(|allowed| score < allowed)
            {
                let arguments = arguments.clone();
                forbidden.push(Forbidden {
                    candidate,
                    action,
                    guards,
                    arguments,
                    score,
                });
            }
        }
        Ok(forbidden)
    }

    fn score(
        &mut self,
        nearest: usize,
        index: usize,
        action: usize,
        arguments: &Arguments,
    ) -> Option<Score> {
        let size = self.search.context.evaluator.size();
        let best = self.best_step(nearest, index, action, arguments);
        self.search.context.evaluator.truncate(size);
        best.map(|(score, _)| score)
    }

    /// Returns how close an action gets, if it explains something that the nearest state does not.
    fn best_step(
        &mut self,
        nearest: usize,
        index: usize,
        number: usize,
        arguments: &Arguments,
    ) -> Option<(Score, Candidate<'a>)> {
        if !self.search.allows(index, number) || self.search.context.is_spent() {
            return None;
        }
        let action = &self.search.context.matcher.relaxed[number];
        let mut kind = self.search.kind(action);
        let has_input = !self.search.candidates[index].inputs.is_empty();
        kind.input = (kind.chooses_message && has_input).then_some(0);

        // Without its guards, an action may fail to evaluate.
        let parent = &self.search.candidates[index];
        let states = self
            .search
            .context
            .step(action.disjunct.id, parent.state, &arguments.0);

        let mut steps = Vec::new();
        for state in states.ok()? {
            if let Ok(Some(step)) =
                self.search
                    .goal
                    .rate(self.search.context, parent, (&action.name, state), kind)
                && step.candidate.explains_more_than(parent)
                && self.improves_on(nearest, &step.candidate, &action.name)
                && let Ok(None) = self.search.goal.changed_lock(
                    self.search.context,
                    self.search.history,
                    parent.state,
                    state,
                )
            {
                let next = step.candidate;
                steps.push(((parent.cost, next.mismatches(), next.distance()), next));
            }
        }
        steps.into_iter().min_by_key(|(score, _)| *score)
    }

    /// Returns whether a step explains more than the nearest state, or the same without a message that only the
    /// steps before this action have sent.
    fn improves_on(&self, nearest: usize, next: &Candidate<'_>, action: &str) -> bool {
        let candidates = &self.search.candidates;
        let mut steps = self
            .search
            .path(nearest)
            .into_iter()
            .filter_map(|at| candidates[at].step.as_ref());
        let was_spurious =
            steps.any(|(parent, name)| **name == *action && candidates[*parent].due().is_some());

        next.explains_more_than(&candidates[nearest]) || (was_spurious && next.mismatches() == 0)
    }

    fn explain_guard(
        &mut self,
        nearest: usize,
        mut step: Forbidden,
    ) -> Result<Option<Obstacle>, EvalError> {
        let relaxed = &self.search.context.matcher.relaxed[step.action];

        // Bind the parameters, so that the explanation is about the step that the code took.
        let mut bound = Vec::new();
        for (parameter, (name, domain)) in relaxed.disjunct.parameters.iter().enumerate() {
            for value in self.parameter_values(step.action, domain.as_ref()) {
                let mut arguments = step.arguments.clone();
                arguments.pin(parameter, value);
                if self.score(nearest, step.candidate, step.action, &arguments) == Some(step.score)
                {
                    step.arguments = arguments;
                    bound.push(format!(
                        "{name} = {}",
                        self.search.context.evaluator.value(value)
                    ));
                    break;
                }
            }
        }

        let disjunct = &self.search.context.matcher.actions[step.action].disjunct;
        let guards = relaxed.disjunct.footprint.guards[step.guards].iter();
        let guards = &Vec::from_iter(guards.map(|(span, _)| *span));
        step.arguments
            .set_pattern(self.search.context.matcher.words.any);
        let (state, arguments) = self.export(step.candidate, &step.arguments.0);
        let evaluator = self.search.context.evaluator.complete();
        let Some(condition) = evaluator.explain_guards(
            self.search.context.spec,
            disjunct.id,
            &state,
            &arguments,
            guards,
        )?
        else {
            return Ok(None);
        };

        let name = &relaxed.name;
        let bound = if bound.is_empty() {
            String::new()
        } else {
            format!("({})", bound.join(", "))
        };
        Ok(Some(Obstacle {
            cause: Some(Cause {
                action: disjunct.name.to_string(),
                guard: Guard::new(&condition, self.search.context.spec.sources()),
                signature: format!("{} needs {}", disjunct.name, condition.cause()),
                summary: summary::of_condition(&condition, self.search.context.spec.sources()),
            }),
            text: format!(
                "the nearest action is {name}{bound}, but this is false\n{}{}",
                describe(&condition, self.search.context.spec.sources()),
                bound_in_guard(self.search.context, relaxed, condition.span)
            ),
        }))
    }

    fn parameter_values(&mut self, action: usize, domain: Option<&Value>) -> Vec<Word> {
        let evaluator = &mut *self.search.context.evaluator;
        match domain.map(|domain| domain.enumerate(MAX_DOMAIN)) {
            None => Vec::new(),
            Some(Ok(set)) => set.iter().map(|value| evaluator.add(value)).collect(),
            Some(Err(_)) => {
                let subsets = self.search.subsets.get(&action).into_iter().flatten();
                subsets
                    .flat_map(|subset| evaluator.parts(*subset))
                    .copied()
                    .collect()
            }
        }
    }

    /// Names the enabled actions that change exactly the differing fields, but not to the reported values.
    fn explain_enabled(&mut self, nearest: usize) -> Result<Option<Obstacle>, EvalError> {
        let parent = self.search.candidates[nearest].clone();
        if parent.distances.iter().all(|(distance, _)| *distance == 0) {
            return Ok(None);
        }

        let mut lines = Vec::new();
        for (number, state) in self
            .search
            .successors(nearest, !self.search.goal.reported.transport)?
        {
            let action = &self.search.context.matcher.actions[number];
            let step = (&*action.name, state);
            let step =
                self.search
                    .goal
                    .rate(self.search.context, &parent, step, StepKind::default())?;
            let next = step.as_ref().map_or(&parent, |step| &step.candidate);
            let (mismatches, leads_away) = (next.mismatches(), next.distance() > parent.distance());

            let changed = self
                .search
                .context
                .evaluator
                .changed_variables(parent.state, state);
            let mut fields = self.search.goal.fields.iter().zip(&parent.distances);
            let changes_the_gap =
                fields.all(|((part, _), (gap, _))| *gap == 0 || part.reads & changed != 0);

            // After a message, a spontaneous action is rarely what the code meant to do.
            let is_received = matches!(self.search.goal.report.trigger, Trigger::Received(_));
            let is_unrelated =
                is_received && (leads_away || self.search.context.matcher.network.is_some());

            let lock = self.search.goal.changed_lock(
                self.search.context,
                self.search.history,
                parent.state,
                state,
            )?;
            let objection = match lock {
                Some(part) if mismatches < parent.mismatches() => {
                    format!(
                        "also changes {}, which belongs to {}",
                        part.label(),
                        part.node
                    )
                }
                None if !self.may_be_meant(number) => continue,
                None if mismatches == 0 && self.search.kind(action).inspects_messages => {
                    "only with messages that the node has not received".to_owned()
                }
                None if changes_the_gap && !is_unrelated && mismatches <= parent.mismatches() => {
                    "computes a different value".to_owned()
                }
                _ => continue,
            };

            let (name, location) = (&action.name, action.place(self.search.context.spec));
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
            cause: None,
            text: lines.concat(),
        }))
    }

    /// Explains why a candidate cannot take its next hinted step.
    pub fn explain_hint(&mut self, index: usize) -> Result<Failure, EvalError> {
        let hint = &self.search.goal.hints
            [self.search.goal.hints.len() - self.search.candidates[index].hints_left];

        let mut conditions = Vec::new();
        for (action, mut arguments, _) in self.search.hinted_steps(index, hint, Inbox::Current)? {
            if let HintedSteps::Actions(_) = hint.steps {
                arguments.set_pattern(self.search.context.matcher.words.any);
            }

            let (state, arguments) = self.export(index, &arguments.0);
            let evaluator = self.search.context.evaluator.complete();
            conditions.extend(evaluator.explain(
                self.search.context.spec,
                action,
                &state,
                &arguments,
            )?);
        }

        let closest = conditions
            .into_iter()
            .max_by_key(|condition| condition.progress);
        let sources = self.search.context.spec.sources();
        let failure = failures::forbidden(&hint.event, closest.as_slice(), sources);
        Ok(failures::with_location(failure, &hint.event))
    }

    /// Copies a candidate's state and an action's arguments for the complete evaluator.
    fn export(&self, index: usize, arguments: &[Word]) -> (State, Vec<Value>) {
        let evaluator = &*self.search.context.evaluator;
        let arguments = arguments.iter().map(|word| evaluator.value(*word));
        (
            evaluator.export(self.search.candidates[index].state),
            arguments.collect(),
        )
    }
}
