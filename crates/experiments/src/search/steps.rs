//! Evaluates candidates on recorded and mutated events, and caches the results.

use std::rc::Rc;

use modelfuzz_adapter::trace::Event;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value;

use super::Search;
use super::hypothesis::{CandidateId, Evidence};
use crate::recording::{EventId, KindId};
use crate::session::StateId;

/// The maximum number of states that may agree with an execution. Further states are dropped.
const MAX_STATES: usize = 12;

/// A candidate is dropped after this number of errors, unless an evaluation has succeeded.
const MAX_ERRORS: usize = 3;

/// The next states of a step, or `None` if the step is not allowed.
type Successors = Option<Rc<[StateId]>>;

/// The results that all hypotheses share.
#[derive(Default)]
pub(super) struct Cache {
    /// The mutated events, by the original event, the event with the new value, and the field.
    mutants: Map<(EventId, EventId, usize), Option<EventId>>,
    args: Map<(CandidateId, EventId), Option<Rc<[Value]>>>,
    steps: Map<(CandidateId, EventId, StateId), Successors>,
    evaluations: Map<(KindId, CandidateId), Evaluations>,
}

#[derive(Default)]
struct Evaluations {
    errors: usize,
    successes: usize,
}

impl Search<'_> {
    /// Returns the next states if an event represents these alternatives.
    pub(super) fn successors(
        &mut self,
        alternatives: &[CandidateId],
        event: EventId,
        states: &[StateId],
    ) -> Vec<StateId> {
        match self.explain(alternatives, event, states) {
            Some((_, next_states)) => next_states,
            None => Vec::new(),
        }
    }

    /// Applies the first alternative that explains an event to each state.
    ///
    /// Returns the position of the alternative that was applied first, and the next states.
    pub(super) fn explain(
        &mut self,
        alternatives: &[CandidateId],
        event: EventId,
        states: &[StateId],
    ) -> Option<(usize, Vec<StateId>)> {
        let mut first_applied = None;
        let mut next_states = Vec::new();

        for &state in states {
            for (position, &candidate) in alternatives.iter().enumerate() {
                if let Some(successors) = self.step(candidate, event, state) {
                    first_applied.get_or_insert(position);
                    add_states(&mut next_states, &successors);
                    break;
                }
            }
        }

        Some((first_applied?, next_states))
    }

    fn step(&mut self, candidate: CandidateId, event: EventId, state: StateId) -> Successors {
        // Cached steps count, too, because reading them takes most of the time.
        if self.is_over() {
            return None;
        }
        self.steps_left -= 1;

        let key = (candidate, event, state);
        if let Some(successors) = self.cache.steps.get(&key) {
            return successors.clone();
        }

        let successors = self.evaluate(candidate, event, state);
        self.cache.steps.insert(key, successors.clone());
        successors
    }

    fn evaluate(&mut self, candidate: CandidateId, event: EventId, state: StateId) -> Successors {
        let (kind, _) = self.events[event];
        let form = self.form(kind, candidate);
        let args = self.args(candidate, event)?;

        let evaluations = self.cache.evaluations.entry((kind, candidate)).or_default();
        let Some(successors) = self.actions.successors(form, &args, state) else {
            evaluations.errors += 1;
            return None;
        };
        evaluations.successes += 1;

        if successors.is_empty() {
            return None;
        }
        Some(Rc::from(successors))
    }

    fn args(&mut self, candidate: CandidateId, id: EventId) -> Option<Rc<[Value]>> {
        if let Some(args) = self.cache.args.get(&(candidate, id)) {
            return args.clone();
        }

        let (kind, event) = &self.events[id];
        let args = self.candidates[*kind][candidate]
            .args(&self.actions.session, event, &self.recording.kinds[*kind])
            .map(Rc::from);

        self.cache.args.insert((candidate, id), args.clone());
        args
    }

    /// Returns whether a candidate has only caused errors. Its arguments probably have wrong types.
    pub(super) fn always_fails(&self, kind: KindId, candidate: CandidateId) -> bool {
        self.cache
            .evaluations
            .get(&(kind, candidate))
            .is_some_and(|counts| counts.errors >= MAX_ERRORS && counts.successes == 0)
    }

    /// Mutates a field of an event, and adds to `evidence` whether the candidate still allows the
    /// event. The seed selects the field and its new value.
    pub(super) fn try_mutation(
        &mut self,
        candidate: CandidateId,
        event: EventId,
        states: &[StateId],
        seed: usize,
        evidence: &mut Evidence,
    ) {
        let kind = &self.recording.kinds[self.recording.kind_of(event)];
        if kind.fields.is_empty() {
            return;
        }
        let field = seed % kind.fields.len();
        let other = kind.pick_event(seed);

        let mutant = *self
            .cache
            .mutants
            .entry((event, other, field))
            .or_insert_with(|| add_mutant(&mut self.events, event, other, &kind.fields[field]));

        if let Some(mutant) = mutant {
            let allowed = self.explain(&[candidate], mutant, states).is_some();
            evidence.count_mutation(field, allowed);
        }
    }
}

/// Adds a copy of an event in which a field has the value from the `other` event. Returns `None` if
/// one of the two events lacks the field.
fn add_mutant(
    events: &mut Vec<(KindId, Rc<Event>)>,
    id: EventId,
    other: EventId,
    field: &str,
) -> Option<EventId> {
    let (kind, event) = &events[id];
    let (_, other) = &events[other];
    let new_value = other.field(field)?;

    // The unchanged event counts as an allowed mutation. A value that most events have is no
    // evidence, even if few other values would be allowed.
    if event.field(field)? == new_value {
        return Some(id);
    }

    let mut mutant = Event::clone(event);
    for (name, value) in &mut mutant.fields {
        if name == field {
            *value = new_value.clone();
        }
    }

    events.push((*kind, Rc::new(mutant)));
    Some(events.len() - 1)
}

fn add_states(states: &mut Vec<StateId>, new_states: &[StateId]) {
    for state in new_states {
        if states.len() < MAX_STATES && !states.contains(state) {
            states.push(*state);
        }
    }
}
