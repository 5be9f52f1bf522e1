//! Searches for the actions that kinds of events represent.
//!
//! This is a beam search that follows recorded executions with the spec. If an execution reaches a
//! kind of event without an action, the hypothesis splits: each new hypothesis has another action
//! that explains the event.
//!
//! The score counts how rarely the spec would allow a mutated event in place of the recorded event.
//! An action that allows every event therefore gains almost nothing. A wrong action loses later,
//! when the spec no longer allows the events, or when the states do not match the fields of events.

mod hypothesis;
mod repair;
mod steps;
mod trials;

use std::cmp::Reverse;
use std::rc::Rc;

use modelfuzz_adapter::trace::Event;
use modelfuzz_tla::hash::Set;

use crate::actions::Actions;
use crate::candidates::{Candidate, candidates};
use crate::correlations::{Correlations, Step};
use crate::forms::{FormId, STUTTERING};
use crate::recording::{EventId, KindId, Recording};
use crate::session::StateId;
use hypothesis::{Alternatives, Assignment, CandidateId, Hypothesis, Progress, keep_best};

/// The number of executions that the search follows. Rare kinds of events add more executions.
const MIN_RUNS: usize = 40;

/// The number of executions in which each kind of event should occur.
const MIN_RUNS_PER_KIND: usize = 6;

/// The width of the beam.
const MAX_HYPOTHESES: usize = 16;

/// The maximum number of hypotheses into which one hypothesis splits at a new kind of event.
const MAX_CHILDREN: usize = 6;

/// The maximum number of alternatives for one kind of event.
const MAX_ALTERNATIVES: usize = 3;

/// A kind gets another alternative if at least this number of executions are stuck there.
const MIN_STUCK: usize = 2;

/// The maximum number of candidates that are tried as this additional alternative.
const MAX_ADDED: usize = 3;

/// The cost of an additional alternative, in bits.
const ALTERNATIVE_COST: f64 = 4.0;

/// The cost of an action that the hypothesis already uses, in bits.
const REPEATED_ACTION_COST: f64 = 8.0;

/// The result of the search for one kind of event.
pub(crate) struct Mapping {
    /// The actions. An event represents the first action that allows a step.
    pub alternatives: Vec<Candidate>,
    /// Other actions that explain the events as well.
    pub equivalents: Vec<Candidate>,
}

/// The state of the search.
pub(crate) struct Search<'a> {
    pub actions: Actions,
    pub correlations: Option<Correlations<'a>>,
    recording: &'a Recording,
    /// The executions that the search follows.
    runs: Vec<&'a [EventId]>,
    /// The recorded events, followed by the mutated events.
    events: Vec<(KindId, Rc<Event>)>,
    /// The candidates for each kind of event.
    candidates: Vec<Vec<Candidate>>,
    /// The number of spec steps that the search may still evaluate.
    steps_left: u64,
    cache: steps::Cache,
}

/// An event that a hypothesis explains, with the possible states before and after the event.
struct Explained {
    event: EventId,
    before: Rc<[StateId]>,
    after: Rc<[StateId]>,
}

impl<'a> Search<'a> {
    pub(crate) fn new(
        actions: Actions,
        correlations: Option<Correlations<'a>>,
        recording: &'a Recording,
        max_steps: u64,
    ) -> Search<'a> {
        let candidates = recording
            .kinds
            .iter()
            .map(|kind| candidates(&actions, recording, kind))
            .collect();

        Search {
            actions,
            correlations,
            recording,
            runs: recording.sample(MIN_RUNS, MIN_RUNS_PER_KIND),
            events: recording.events.clone(),
            candidates,
            steps_left: max_steps,
            cache: steps::Cache::default(),
        }
    }

    /// Returns the best mapping for each kind of event.
    pub(crate) fn run(&mut self) -> Vec<Mapping> {
        let best = self.beam_search();
        let best = self.repair(best);
        let best = self.simplify(best);

        let mut mappings = Vec::new();
        for kind in 0..best.kinds.len() {
            let equivalents = self.equivalents(&best, kind);
            let look_up = |&id: &CandidateId| self.candidates[kind][id].clone();
            mappings.push(Mapping {
                alternatives: best.alternatives(kind).iter().map(look_up).collect(),
                equivalents: equivalents.iter().map(look_up).collect(),
            });
        }
        mappings
    }

    /// Returns whether the step limit is reached. All later steps count as forbidden, so later
    /// scores have no meaning.
    pub(crate) fn is_over(&self) -> bool {
        self.steps_left == 0
    }

    /// Returns the hypothesis with the best score.
    fn beam_search(&mut self) -> Hypothesis {
        let mut beam = vec![self.empty_hypothesis()];
        let mut finished = Vec::new();

        while !beam.is_empty() {
            let mut children = Vec::new();
            for hypothesis in &beam {
                if let Some(kind) = self.blocked_kind(hypothesis) {
                    children.extend(self.add_alternative(hypothesis, kind));
                } else if let Some(kind) = self.next_open_kind(hypothesis) {
                    children.extend(self.split(hypothesis, kind));
                } else {
                    let hypothesis = self.finish(hypothesis.clone());
                    if !self.is_over() {
                        finished.push(hypothesis);
                    }
                }
            }
            if self.is_over() {
                break;
            }

            keep_best(&mut children, MAX_HYPOTHESES);
            beam = children;
        }

        // If no hypothesis has finished, the step limit has left the best hypotheses in the beam.
        keep_best(&mut finished, 1);
        finished.pop().unwrap_or_else(|| beam.remove(0))
    }

    fn empty_hypothesis(&self) -> Hypothesis {
        let start = Progress {
            explained: 0,
            states: self.initial_states(),
            stuck: false,
        };

        Hypothesis {
            kinds: vec![Assignment::default(); self.recording.kinds.len()],
            runs: vec![start; self.runs.len()],
            prior: 0.0,
            correlation_bits: 0.0,
        }
    }

    /// Returns the kind without an action for which most executions wait.
    fn next_open_kind(&self, hypothesis: &Hypothesis) -> Option<KindId> {
        self.most_frequent_next_kind(hypothesis, 1, |assignment| {
            assignment.alternatives.is_none()
        })
    }

    /// Returns the kind at which most executions are stuck, if it may get another alternative.
    fn blocked_kind(&self, hypothesis: &Hypothesis) -> Option<KindId> {
        self.most_frequent_next_kind(hypothesis, MIN_STUCK, |assignment| {
            match &assignment.alternatives {
                Some(alternatives) => !assignment.given_up && alternatives.len() < MAX_ALTERNATIVES,
                None => false,
            }
        })
    }

    /// Returns the eligible kind at which most executions have stopped, and at least `min_runs`.
    fn most_frequent_next_kind(
        &self,
        hypothesis: &Hypothesis,
        min_runs: usize,
        is_eligible: impl Fn(&Assignment) -> bool,
    ) -> Option<KindId> {
        let mut counts = vec![0; hypothesis.kinds.len()];
        for run in 0..self.runs.len() {
            if let Some(event) = self.next_event(hypothesis, run) {
                counts[self.recording.kind_of(event)] += 1;
            }
        }

        (0..counts.len())
            .filter(|&kind| counts[kind] >= min_runs && is_eligible(&hypothesis.kinds[kind]))
            .max_by_key(|&kind| (counts[kind], Reverse(kind)))
    }

    /// Returns a hypothesis for each good way to explain a new kind of event, and at least one.
    fn split(&mut self, hypothesis: &Hypothesis, kind: KindId) -> Vec<Hypothesis> {
        let samples = self.pending_samples(hypothesis, kind);
        let trials = self.try_candidates(kind, &samples);

        let mut options = self.combine(kind, &trials);
        if options.is_empty() {
            // No action explains the kind, so its executions will be stuck.
            options.push(Alternatives::new());
        }

        let mut children = Vec::new();
        for alternatives in options {
            children.push(self.assign(hypothesis.clone(), kind, alternatives));
        }

        keep_best(&mut children, MAX_CHILDREN);
        children
    }

    /// Returns a hypothesis that gives up the executions that are stuck at a kind, and hypotheses
    /// that continue these executions with another alternative.
    fn add_alternative(&mut self, hypothesis: &Hypothesis, kind: KindId) -> Vec<Hypothesis> {
        let mut given_up = hypothesis.clone();
        given_up.kinds[kind].given_up = true;
        let mut children = vec![given_up];

        let current = hypothesis.alternatives(kind);
        let samples = self.pending_samples(hypothesis, kind);
        let mut trials = self.try_candidates(kind, &samples);
        trials.retain(|trial| self.has_new_form(kind, trial.candidate, current));

        for trial in trials.iter().take(MAX_ADDED) {
            let mut alternatives = current.to_vec();
            alternatives.push(trial.candidate);
            children.push(self.assign(hypothesis.clone(), kind, alternatives));
        }
        children
    }

    /// Sets the alternatives of a kind, and follows each execution as far as possible.
    fn assign(
        &mut self,
        mut hypothesis: Hypothesis,
        kind: KindId,
        alternatives: Alternatives,
    ) -> Hypothesis {
        hypothesis.kinds[kind].set(alternatives);
        hypothesis.prior = self.prior(&hypothesis);

        for run in 0..self.runs.len() {
            // The new alternatives may explain the event at which the execution is stuck.
            if let Some(event) = self.next_event(&hypothesis, run)
                && self.recording.kind_of(event) == kind
            {
                hypothesis.runs[run].stuck = false;
            }
            self.advance(&mut hypothesis, run);
        }

        hypothesis
    }

    /// Follows an execution until it ends, is stuck, or reaches a new kind of event.
    fn advance(&mut self, hypothesis: &mut Hypothesis, run: usize) {
        let progress = &mut hypothesis.runs[run];
        if progress.stuck {
            return;
        }

        while let Some(&event) = self.runs[run].get(progress.explained) {
            let assignment = &mut hypothesis.kinds[self.recording.kind_of(event)];
            let Some(alternatives) = &assignment.alternatives else {
                return;
            };

            let states = &progress.states;
            let Some((position, next_states)) = self.explain(alternatives, event, states) else {
                progress.stuck = true;
                return;
            };

            let evidence = &mut assignment.evidence[position];
            evidence.explained += 1;
            let seed = run + progress.explained;
            self.try_mutation(alternatives[position], event, states, seed, evidence);

            progress.explained += 1;
            progress.states = Rc::from(next_states);
        }
    }

    /// Rates a hypothesis by its names and by its simplicity, in bits.
    fn prior(&self, hypothesis: &Hypothesis) -> f64 {
        let mut used_actions = Set::default();
        let mut bits = 0.0;

        for (kind, candidates) in self.candidates.iter().enumerate() {
            let alternatives = hypothesis.alternatives(kind);

            let priors = alternatives.iter().map(|&id| candidates[id].prior);
            if let Some(lowest) = priors.reduce(f64::min) {
                bits += lowest - ALTERNATIVE_COST * (alternatives.len() - 1) as f64;
            }

            for &id in alternatives {
                let is_repeated = !used_actions.insert(self.action(kind, id));
                if is_repeated && candidates[id].form != STUTTERING {
                    bits -= REPEATED_ACTION_COST;
                }
            }
        }

        bits
    }

    /// Completes the score with the bits of the fields that match the states.
    fn finish(&mut self, mut hypothesis: Hypothesis) -> Hypothesis {
        let steps = self.steps_by_kind(&hypothesis);

        for (kind, steps) in steps.iter().enumerate() {
            let fields = self.unused_fields(&hypothesis, kind);
            if let Some(correlations) = &mut self.correlations {
                hypothesis.correlation_bits += correlations.bits(kind, steps, &fields);
            }
        }

        hypothesis
    }

    /// Returns a step of the spec for each event that a hypothesis explains.
    fn steps_by_kind(&mut self, hypothesis: &Hypothesis) -> Vec<Vec<Step>> {
        let mut steps = vec![Vec::new(); hypothesis.kinds.len()];

        for explained in self.replay(hypothesis) {
            // If several states agree with the execution, use the first. Otherwise an ambiguous
            // hypothesis could look better than a precise hypothesis.
            steps[self.recording.kind_of(explained.event)].push(Step {
                event: explained.event,
                before: self.actions.session.state(explained.before[0]),
                after: self.actions.session.state(explained.after[0]),
            });
        }

        steps
    }

    /// Returns the events that a hypothesis explains, in the order of the executions.
    fn replay(&mut self, hypothesis: &Hypothesis) -> Vec<Explained> {
        let mut explained = Vec::new();

        for (run, progress) in hypothesis.runs.iter().enumerate() {
            let mut before = self.initial_states();
            for &event in &self.runs[run][..progress.explained] {
                // The step may fail this time: the step limit may be reached, or an alternative
                // that was added later may have pushed the necessary state over the limit.
                let alternatives = hypothesis.alternatives(self.recording.kind_of(event));
                let Some((_, after)) = self.explain(alternatives, event, &before) else {
                    break;
                };

                let after: Rc<[StateId]> = Rc::from(after);
                explained.push(Explained {
                    event,
                    before,
                    after: after.clone(),
                });
                before = after;
            }
        }

        explained
    }

    /// Returns the fields of a kind that give no parameter.
    fn unused_fields(&self, hypothesis: &Hypothesis, kind: KindId) -> Vec<usize> {
        let mut fields: Vec<usize> = (0..self.recording.kinds[kind].fields.len()).collect();
        for &candidate in hypothesis.alternatives(kind) {
            for source in &self.candidates[kind][candidate].sources {
                fields.retain(|&field| field != source.field);
            }
        }
        fields
    }

    /// Returns the first event of an execution that is not explained.
    fn next_event(&self, hypothesis: &Hypothesis, run: usize) -> Option<EventId> {
        self.runs[run].get(hypothesis.runs[run].explained).copied()
    }

    fn initial_states(&self) -> Rc<[StateId]> {
        Rc::from(self.actions.session.initial.as_slice())
    }

    fn form(&self, kind: KindId, candidate: CandidateId) -> FormId {
        self.candidates[kind][candidate].form
    }

    fn action(&self, kind: KindId, candidate: CandidateId) -> &str {
        &self.actions.forms[self.form(kind, candidate)].action
    }

    /// Returns whether none of the `others` has the form of a candidate.
    fn has_new_form(&self, kind: KindId, candidate: CandidateId, others: &[CandidateId]) -> bool {
        let form = self.form(kind, candidate);
        others.iter().all(|&other| self.form(kind, other) != form)
    }

    /// Returns whether none of the `others` has the action of a candidate.
    fn has_new_action(&self, kind: KindId, candidate: CandidateId, others: &[CandidateId]) -> bool {
        let action = self.action(kind, candidate);
        others
            .iter()
            .all(|&other| self.action(kind, other) != action)
    }
}
