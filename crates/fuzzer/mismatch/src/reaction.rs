//! Compares what the code and the spec do with one input.

use modelfuzz_conformance::action_of;
use modelfuzz_conformance::failure::ComparedField;
use modelfuzz_conformance::matching::actions::Action;
use modelfuzz_conformance::matching::effects::{MAX_MESSAGES, MAX_VALUE};
use modelfuzz_core::state::{StateReport, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::bit;

use crate::FailedSearch;
use crate::diff::message_kind;
use crate::nearest::MAX_STEPS;

/// The maximum length of a spec value in a failure's facts, in bytes.
const MAX_FACT: usize = 64 << 10;

/// The maximum number of unreported values that are shown.
const MAX_UNREPORTED: usize = 6;

impl FailedSearch<'_, '_, '_> {
    /// Returns the candidate that handles the input most like the code.
    pub fn reaction(&self, nearest: usize) -> Option<usize> {
        let (candidates, source) = (&self.search.candidates, self.search.path(nearest)[0]);
        let handlers = (0..candidates.len()).filter(|index| {
            let next = &candidates[*index];
            (next.unhandled < candidates[source].unhandled || next.has_request)
                && self.search.path(*index)[0] == source
        });

        handlers.min_by_key(|index| {
            let (next, steps) = (&candidates[*index], self.search.path(*index).len());
            (
                next.unhandled,
                *index != nearest,
                next.cost,
                next.distance(),
                steps,
            )
        })
    }

    /// Returns the name of the action that handles the report's input, if any does.
    pub fn handler(&self, nearest: usize) -> Option<&str> {
        let candidates = &self.search.candidates;
        let mut path = self.search.path(self.reaction(nearest)?).into_iter();

        path.find_map(|index| {
            let (next, (parent, name)) = (&candidates[index], candidates[index].step.as_ref()?);
            let is_handler = next.unhandled < candidates[*parent].unhandled || next.has_request;
            is_handler.then(|| action_of(name))
        })
    }

    /// Returns the first action on the way to a candidate that sends a wrong message, or else the last that gives a
    /// field a wrong value.
    fn culprit(&self, index: usize) -> Option<&str> {
        let candidates = &self.search.candidates;
        let mut culprit = None;

        for next in self
            .search
            .path(index)
            .into_iter()
            .map(|at| &candidates[at])
        {
            let Some((parent, name)) = &next.step else {
                continue;
            };
            if next.due().is_some() {
                return Some(action_of(name));
            }

            let changes = next.distances.iter().zip(&candidates[*parent].distances);
            let mut fields = changes.zip(&candidates[index].distances);
            if fields.any(|((new, old), last)| new.0 != old.0 && last.0 > 0) {
                culprit = Some(action_of(name));
            }
        }
        culprit
    }

    /// Returns the end of a signature, such as `, which Vote and Elect handle`.
    pub fn name_handlers(&self, nearest: usize) -> String {
        let culprit = self
            .culprit(nearest)
            .filter(|_| self.reaction(nearest) == Some(nearest));
        match (self.handler(nearest), culprit) {
            (None, _) => String::new(),
            (Some(first), Some(last)) if first != last => {
                format!(", which {first} and {last} handle")
            }
            (Some(first), _) => format!(", which {first} handles"),
        }
    }

    /// Shows what the code and the spec do with the same input, if the spec can handle it.
    pub fn reactions(&mut self, nearest: usize) -> Result<String, EvalError> {
        let source = self.search.path(nearest)[0];
        let Some(reaction) = self.reaction(nearest) else {
            return Ok(String::new());
        };

        let [before, after] = [source, reaction].map(|index| self.search.candidates[index].state);
        let (mut code, mut spec) = (Vec::new(), Vec::new());
        for ((part, value), (distance, _)) in self
            .search
            .goal
            .fields
            .iter()
            .zip(&self.search.candidates[source].distances)
        {
            let mut read = |state| {
                self.search
                    .context
                    .read(part, state, |it, word| it.evaluator.value(word))
            };
            let (old, new) = (read(before)?, read(after)?);
            if *distance > 0 {
                code.push(format!("sets {} to {value}", part.label()));
            }
            if old != new {
                spec.push(format!("sets {} to {}", part.label(), new.brief(MAX_VALUE)));
            }
        }

        for message in self.search.goal.sent.iter().take(MAX_MESSAGES) {
            code.push(format!("sends {}", message.content));
        }
        for packet in self
            .search
            .sent_between(before, after)?
            .iter()
            .take(MAX_MESSAGES)
        {
            spec.push(format!("sends {}", self.search.show(packet.content)));
        }

        Ok(format!(
            "with this input, the code\n{}and the spec\n{}{}",
            list(&code),
            list(&self.located_steps(reaction)),
            list(&spec)
        ))
    }

    /// Describes the steps that lead to a candidate, each with its place in the spec.
    fn located_steps(&self, index: usize) -> Vec<String> {
        let actions = &self.search.context.matcher.actions;

        let mut steps = Vec::new();
        for (name, _) in self.search.steps(index).steps.iter().take(MAX_STEPS) {
            steps.push(match actions.iter().find(|it| it.name == *name) {
                Some(action) => {
                    format!("takes {name} at {}", action.place(self.search.context.spec))
                }
                None => format!("takes {name}"),
            });
        }

        steps.dedup();
        steps
    }

    /// Shows the unreported values that the steps to a candidate have read, and those that decide what the
    /// next step would do to a field that still differs.
    pub fn unreported_values(&mut self, index: usize) -> Result<String, EvalError> {
        let (matcher, goal) = (self.search.context.matcher, self.search.goal);
        let fields = goal
            .fields
            .iter()
            .zip(&self.search.candidates[index].distances);
        let wrong = fields.filter(|(_, (distance, _))| *distance > 0);
        let wrong = wrong.fold(0, |all, ((part, _), _)| all | part.reads);

        let read = |action: &Action| {
            let footprint = &action.disjunct.footprint;
            footprint.tested | footprint.sources(wrong | goal.reported.transport)
        };

        // Each entry has a candidate, and the variables that matter in its state.
        let mut uses = Vec::new();
        for (number, _) in self.search.successors(index, wrong)? {
            uses.push((index, read(&matcher.actions[number])));
        }

        let mut written_on_the_way = 0;
        for at in self.search.path(index).into_iter().rev() {
            if let Some((parent, name)) = &self.search.candidates[at].step {
                for action in matcher.actions.iter().filter(|it| it.name == *name) {
                    uses.push((*parent, read(action)));
                    written_on_the_way |= action.writes;
                }
            }
        }

        // What the input has left in hidden state may be what keeps the next step from happening.
        let writers = matcher.protocol().filter(|it| it.writes & wrong != 0);
        let awaited = writers.fold(0, |all, it| all | it.disjunct.footprint.tested);
        uses.push((index, awaited & written_on_the_way));

        // A variable that nothing changes is really a constant.
        let written = matcher.actions.iter().fold(0, |all, it| all | it.writes);
        let shown = goal.reported.observed | goal.reported.transport | matcher.program_counter;
        let mut left = goal.reported.hidden & written & !shown;

        let start = self.search.candidates[self.search.path(index)[0]].state;
        let mut lines = Vec::new();
        for (before, variables) in uses {
            let read = left & variables;
            left &= !read;

            let comparer = self.search.context.comparer();
            let values = comparer
                .evaluator
                .values(self.search.candidates[before].state);
            for (variable, whole) in values.iter().enumerate().filter(|it| read & bit(it.0) != 0) {
                let mut name = comparer.spec.variables()[variable].to_string();
                let owner = goal
                    .actor
                    .filter(|_| goal.reported.locality.per_node & bit(variable) != 0);
                let entry = owner.and_then(|node| comparer.entry(*whole, &Value::Node(node)));
                if let Some((node, _)) = owner.zip(entry) {
                    name += &format!("[{node}]");
                }

                let value = comparer.evaluator.value(entry.unwrap_or(*whole));
                let old = comparer.evaluator.values(start)[variable];
                let old = owner
                    .and_then(|node| comparer.entry(old, &Value::Node(node)))
                    .unwrap_or(old);
                let when = if comparer.evaluator.value(old) == value {
                    ""
                } else {
                    "after a step, "
                };
                lines.push(format!("{when}{name} = {}", value.brief(4 * MAX_VALUE)));
            }
        }

        lines.truncate(MAX_UNREPORTED);
        if lines.is_empty() {
            return Ok(String::new());
        }
        Ok(format!(
            "the spec's steps depend on these values, which no node reports\n{}",
            list(&lines)
        ))
    }

    /// Lists the reported fields with their values in a candidate's state.
    pub fn compared_fields(&mut self, index: usize) -> Result<Vec<ComparedField>, EvalError> {
        let candidate = &self.search.candidates[index];

        let mut fields = Vec::new();
        for ((part, value), (distance, _)) in
            self.search.goal.fields.iter().zip(&candidate.distances)
        {
            let spec = (self.search.context)
                .read(part, candidate.state, |it, word| it.evaluator.value(word))?;
            fields.push(ComparedField {
                name: part.label(),
                code: value.to_string(),
                spec: spec.brief(MAX_FACT).to_string(),
                differs: *distance > 0,
            });
        }
        Ok(fields)
    }
}

fn list(effects: &[String]) -> String {
    if effects.is_empty() {
        return "    changes nothing that is reported\n".to_owned();
    }
    format!("    {}\n", effects.join("\n    "))
}

/// Returns the part of a signature that names the input, such as ` after Vote`.
pub fn occasion(report: &StateReport) -> String {
    match &report.trigger {
        Trigger::Received(messages) => {
            let kind = messages
                .first()
                .and_then(|message| message_kind(&message.content));
            format!(" after {}", kind.as_deref().unwrap_or("a message"))
        }
        Trigger::Restart { .. } => " after a restart".to_owned(),
        Trigger::Timeout => " after a timeout".to_owned(),
        Trigger::Tick => " after a tick".to_owned(),
        Trigger::Called(call) => format!(" after a call of {}", call.name()),
        _ => String::new(),
    }
}
