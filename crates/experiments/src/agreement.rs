//! Compares suggested operators with the operators that a spec already has. Tests use the
//! comparison to measure the search.

use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::trace::{Event, Text};
use modelfuzz_tla::LoadError;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::level::Level;

use crate::proposal::Proposal;
use crate::proposal::checker::{MAX_STATES, ProposalChecker};
use crate::recording::{EventId, EventKind, Recording};
use crate::session::StateId;

/// The agreement of a suggested operator with the existing one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Agreement {
    /// The number of steps that were compared.
    pub steps: usize,
    /// The number of steps with the same next states.
    pub same: usize,
    /// The number of other events that the existing operator forbids.
    pub forbidden: usize,
    /// The number of these events that the suggested operator forbids, too.
    pub also_forbidden: usize,
}

/// Compares a proposal with the operators of a spec on each step of `recording`.
///
/// `searched` must be the recording that the proposal was made for, with the original names. The
/// result has one entry for each of its kinds of events.
///
/// # Errors
///
/// Returns the errors of the spec.
pub fn agreement(
    files: &SpecFiles,
    proposal: &Proposal,
    searched: &Recording,
    recording: &Recording,
) -> Result<Vec<(Text, Agreement)>, LoadError> {
    let mut comparison = Comparison {
        checker: ProposalChecker::new(files, proposal)?,
        proposal,
        kinds: &searched.kinds,
        agreements: Map::default(),
    };
    for run in &recording.runs {
        comparison.compare_run(recording, run);
    }

    let mut agreements = Vec::new();
    for kind in &searched.kinds {
        let agreement = comparison.agreement_mut(&kind.name).clone();
        agreements.push((kind.name.clone(), agreement));
    }
    Ok(agreements)
}

struct Comparison<'a> {
    checker: ProposalChecker,
    proposal: &'a Proposal,
    /// The kind of event for each operator of the proposal.
    kinds: &'a [EventKind],
    agreements: Map<Text, Agreement>,
}

impl Comparison<'_> {
    /// Follows an execution with the existing operators, and compares each step.
    fn compare_run(&mut self, recording: &Recording, run: &[EventId]) {
        let mut states = self.checker.session.initial.clone();

        for (position, &event) in run.iter().enumerate() {
            let mut next_states = Vec::new();
            for &state in states.iter().take(MAX_STATES) {
                next_states.extend(self.compare_step(recording.event(event), state));
            }

            // The recorded event cannot show that an operator allows too much.
            if let Some(&state) = states.first() {
                let other = recording.kinds[recording.kind_of(event)].pick_event(position);
                self.compare_if_forbidden(recording.event(other), state);
            }

            next_states.sort_unstable();
            next_states.dedup();
            states = next_states;
        }
    }

    /// Compares the next states of both operators. Returns the states of the existing operator.
    fn compare_step(&mut self, event: &Event, state: StateId) -> Vec<StateId> {
        let mut expected = self.existing_successors(event, state);
        let mut proposed = self.proposed_successors(event, state);
        expected.sort_unstable();
        proposed.sort_unstable();

        // If several states agree with the execution, only some of them allow the step.
        if !expected.is_empty() {
            let agreement = self.agreement_mut(&event.name);
            agreement.steps += 1;
            agreement.same += usize::from(expected == proposed);
        }

        expected
    }

    /// Counts whether the suggested operator forbids an event, if the existing operator does.
    fn compare_if_forbidden(&mut self, event: &Event, state: StateId) {
        if !self.existing_successors(event, state).is_empty() {
            return;
        }

        let also_forbidden = self.proposed_successors(event, state).is_empty();
        let agreement = self.agreement_mut(&event.name);
        agreement.forbidden += 1;
        agreement.also_forbidden += usize::from(also_forbidden);
    }

    fn existing_successors(&mut self, event: &Event, state: StateId) -> Vec<StateId> {
        let session = &mut self.checker.session;

        if let Some(definition) = session.spec.definition(&event.name)
            && definition.level == Level::Action
            && let Some(args) = session.field_values(event, &definition.params)
            && let Some(successors) = session.successors(&event.name, &args, state)
        {
            return successors;
        }
        Vec::new()
    }

    fn proposed_successors(&mut self, event: &Event, state: StateId) -> Vec<StateId> {
        // The search may not have seen a rare kind of event.
        let Some(kind) = self.kinds.iter().position(|kind| kind.name == event.name) else {
            return Vec::new();
        };

        // The proposal may have anonymous fields, so their names come from the original kind.
        let names = &self.kinds[kind].fields;
        let params = &self.proposal.operators[kind].params;
        let fields = params.iter().map(|&field| &names[field]);

        match self.checker.session.field_values(event, fields) {
            Some(args) => self.checker.successors(kind, &args, state),
            None => Vec::new(),
        }
    }

    fn agreement_mut(&mut self, name: &Text) -> &mut Agreement {
        self.agreements.entry(name.clone()).or_default()
    }
}
