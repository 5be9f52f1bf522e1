//! Compares suggested operators with the operators that a spec already has. Tests use it to measure the search.

use std::rc::Rc;

use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::trace::{Event, Text};
use modelfuzz_tla::LoadError;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::level::Level;
use modelfuzz_tla::value::Value;

use crate::proposal::{Proposal, ProposalChecker};
use crate::recording::{EventKind, Recording};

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

/// The maximum number of states that may agree with an execution.
const MAX_STATES: usize = 16;

/// Compares a proposal with the operators of a spec on each step of these executions.
///
/// `proposed_of` is the recording that the proposal was made for. It has the kinds of events in the same order, with
/// the original names.
///
/// # Errors
///
/// Returns the errors of the spec.
pub fn agreement(
    files: &SpecFiles,
    proposal: &Proposal,
    proposed_of: &Recording,
    recording: &Recording,
) -> Result<Vec<(Text, Agreement)>, LoadError> {
    let checker = ProposalChecker::new(files, proposal)?;
    let mut comparison = OperatorComparison {
        checker,
        proposal,
        kinds: &proposed_of.kinds,
        recording,
        found: Map::default(),
    };
    for run in &recording.runs {
        comparison.run(run);
    }
    let found = comparison.found;
    let of = |kind: &EventKind| {
        (
            kind.name.clone(),
            found.get(&kind.name).cloned().unwrap_or_default(),
        )
    };
    Ok(proposed_of.kinds.iter().map(of).collect())
}

struct OperatorComparison<'j> {
    checker: ProposalChecker,
    proposal: &'j Proposal,
    kinds: &'j [EventKind],
    recording: &'j Recording,
    found: Map<Text, Agreement>,
}

impl OperatorComparison<'_> {
    fn run(&mut self, run: &[usize]) {
        let mut current_states = self.checker.session.initial.clone();
        for (place, number) in run.iter().enumerate() {
            let Some((kind, event)) = self.recording.events.get(*number) else {
                return;
            };
            let mut next: Vec<usize> = Vec::new();
            for from in current_states.iter().take(MAX_STATES) {
                let mut expected = self.expected(event, *from);
                let mut proposed = self.proposed(event, *from);
                expected.sort_unstable();
                proposed.sort_unstable();
                let agreement = self.found.entry(event.name.clone()).or_default();
                // If several states agree with the execution, only some of them allow the step.
                if !expected.is_empty() {
                    agreement.steps += 1;
                    agreement.same += usize::from(expected == proposed);
                }
                next.extend(expected);
            }
            if let Some(from) = current_states.first() {
                self.compare_other_event(*kind, place, *from);
            }
            next.sort_unstable();
            next.dedup();
            current_states = next;
        }
    }

    /// Compares both operators on another event of the kind.
    fn compare_other_event(&mut self, kind: usize, place: usize, from: usize) {
        let events = self
            .recording
            .kinds
            .get(kind)
            .map_or(&[][..], |kind| &kind.events);
        let other = events.get((place * 7919 + 13) % events.len().max(1));
        let Some((_, event)) = other.and_then(|other| self.recording.events.get(*other)) else {
            return;
        };
        if self.expected(event, from).is_empty() {
            let allowed = !self.proposed(event, from).is_empty();
            let agreement = self.found.entry(event.name.clone()).or_default();
            agreement.forbidden += 1;
            agreement.also_forbidden += usize::from(!allowed);
        }
    }

    /// Returns the next states of the existing operator.
    fn expected(&mut self, event: &Event, from: usize) -> Vec<usize> {
        let session = &mut self.checker.session;
        let definition = session
            .spec
            .definition(&event.name)
            .filter(|definition| definition.level == Level::Action);
        let Some(definition) = definition else {
            return Vec::new();
        };
        let args = definition
            .params
            .iter()
            .map(|param| event.field(param).and_then(|value| session.convert(value)));
        let args: Option<Vec<Value>> = args.collect();
        let name: Rc<str> = Rc::from(&*event.name);
        args.and_then(|args| session.try_operator(&name, &args, from))
            .unwrap_or_default()
    }

    /// Returns the next states of the suggested operator.
    fn proposed(&mut self, event: &Event, from: usize) -> Vec<usize> {
        let Some(kind) = self.kinds.iter().position(|kind| kind.name == event.name) else {
            return Vec::new();
        };
        let (Some(proposed), Some(names)) = (
            self.proposal.kinds.get(kind),
            self.kinds.get(kind).map(|kind| &kind.fields),
        ) else {
            return Vec::new();
        };
        let session = &mut self.checker.session;
        let value = |place: &usize| names.get(*place).and_then(|name| event.field(name));
        let args = proposed
            .params
            .iter()
            .map(|place| value(place).and_then(|value| session.convert(value)));
        let args: Option<Vec<Value>> = args.collect();
        args.map(|args| self.checker.follow(kind, &args, from))
            .unwrap_or_default()
    }
}
