//! Checks suggested operators on recorded executions.

use modelfuzz_adapter::SpecFiles;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{LoadError, State};

use super::Proposal;
use crate::correlations::Step;
use crate::recording::{EventId, KindId, Recording};
use crate::session::{SpecSession, StateId};

/// The maximum number of states that may agree with an execution. Further states are dropped.
pub(crate) const MAX_STATES: usize = 16;

/// The results of the operator for one kind of event.
#[derive(Clone, Debug, Default)]
pub(crate) struct KindResults {
    /// The number of events that the operator allows.
    pub allowed: usize,
    /// The steps with exactly one state before and one state after the event.
    pub steps: Vec<Step>,
    /// The events that the operator forbids, with the possible states before them.
    pub forbidden: Vec<(EventId, Vec<State>)>,
}

/// A spec that is extended by the suggested operators.
pub(crate) struct ProposalChecker {
    pub session: SpecSession,
    /// The name of the operator for each kind of event that has an action.
    operators: Vec<Option<String>>,
}

impl ProposalChecker {
    pub(crate) fn new(
        files: &SpecFiles,
        proposal: &Proposal,
    ) -> Result<ProposalChecker, LoadError> {
        let mut module = String::new();
        let mut operators = vec![None; proposal.operators.len()];

        for (kind, operator) in proposal.operators.iter().enumerate() {
            if !operator.alternatives.is_empty() {
                // The spec may already define the name of the event.
                let name = format!("MapKind{kind}");
                module += &operator.definition(&name);
                operators[kind] = Some(name);
            }
        }

        let session = SpecSession::load(files, "MapProposal", &module)?;
        Ok(ProposalChecker { session, operators })
    }

    /// Returns the next states that the operator of a kind allows. An operator that is missing or
    /// cannot be evaluated allows no step.
    pub(crate) fn successors(
        &mut self,
        kind: KindId,
        args: &[Value],
        state: StateId,
    ) -> Vec<StateId> {
        if let Some(operator) = &self.operators[kind]
            && let Some(successors) = self.session.successors(operator, args, state)
        {
            return successors;
        }
        Vec::new()
    }

    /// Follows each execution up to its first forbidden event. Returns the results for each kind.
    pub(crate) fn check(&mut self, proposal: &Proposal, recording: &Recording) -> Vec<KindResults> {
        let mut results = vec![KindResults::default(); recording.kinds.len()];

        for run in &recording.runs {
            let mut states = self.session.initial.clone();

            for &event in run {
                let results = &mut results[recording.kind_of(event)];

                let next_states = self.follow(proposal, recording, event, &states);
                if next_states.is_empty() {
                    let states = states.iter().map(|&id| self.session.state(id)).collect();
                    results.forbidden.push((event, states));
                    break;
                }

                results.allowed += 1;
                if states.len() == 1 && next_states.len() == 1 {
                    results.steps.push(Step {
                        event,
                        before: self.session.state(states[0]),
                        after: self.session.state(next_states[0]),
                    });
                }
                states = next_states;
            }
        }

        results
    }

    /// Returns the distinct states after an event.
    fn follow(
        &mut self,
        proposal: &Proposal,
        recording: &Recording,
        event: EventId,
        states: &[StateId],
    ) -> Vec<StateId> {
        let kind = recording.kind_of(event);
        let fields = &proposal.operators[kind].fields;
        let Some(args) = self.session.field_values(recording.event(event), fields) else {
            return Vec::new();
        };

        let mut next_states = Vec::new();
        for &state in states.iter().take(MAX_STATES) {
            next_states.extend(self.successors(kind, &args, state));
        }

        next_states.sort_unstable();
        next_states.dedup();
        next_states
    }
}
