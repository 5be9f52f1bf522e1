//! Tries all candidates of a kind on a few events, to select the candidates for new hypotheses.

use std::rc::Rc;

use super::hypothesis::{Alternatives, CandidateId, Evidence, Hypothesis};
use super::{ALTERNATIVE_COST, MAX_ALTERNATIVES, Search};
use crate::correlations::sample_evenly;
use crate::forms::STUTTERING;
use crate::recording::{EventId, KindId};
use crate::session::StateId;

/// The maximum number of samples from the events at which executions have stopped.
const MAX_PENDING_SAMPLES: usize = 16;

/// The maximum number of samples from the events that are already explained.
const MAX_EXPLAINED_SAMPLES: usize = 48;

/// A candidate is dropped if it starts with this number of samples that it does not explain.
const MAX_INITIAL_MISSES: usize = 4;

/// A candidate must explain at least this share of the samples.
const MIN_SHARE: f64 = 0.2;

/// The number of mutated events that are tried for each field.
const MUTATIONS_PER_FIELD: usize = 10;

/// The extra bits for each sample that a candidate explains.
const SAMPLE_BITS: f64 = 0.5;

/// The maximum number of candidates with the same next states. Each must have another action.
const MAX_EQUAL: usize = 2;

/// The maximum number of candidates that become the only alternative of a hypothesis.
const MAX_SINGLE: usize = 8;

/// The maximum number of candidates that are combined with further alternatives.
const MAX_COMBINED: usize = 4;

/// An event with the possible states before the event.
#[derive(Clone)]
pub(super) struct Sample {
    event: EventId,
    states: Rc<[StateId]>,
}

/// The results of a candidate on samples.
pub(super) struct Trial {
    pub candidate: CandidateId,
    /// The next states for each sample. A sample that is not explained has no next states.
    successors: Vec<Vec<StateId>>,
    /// The number of explained samples, which is at least one.
    explained: usize,
    bits_per_event: f64,
}

impl Trial {
    pub(super) fn explains_all(&self) -> bool {
        self.explained == self.successors.len()
    }

    /// Measures how few events the candidate allows, in bits.
    pub(super) fn strictness(&self) -> f64 {
        self.bits_per_event + (self.successors.len() as f64 / self.explained as f64).log2()
    }

    fn bits_for(&self, sample: usize) -> f64 {
        if self.successors[sample].is_empty() {
            0.0
        } else {
            self.bits_per_event + SAMPLE_BITS
        }
    }

    /// Returns the bits that this candidate gains on the samples where it beats all `others`.
    fn gain_over(&self, others: &[&Trial]) -> f64 {
        let mut gain = 0.0;
        for sample in 0..self.successors.len() {
            let best = others
                .iter()
                .map(|other| other.bits_for(sample))
                .fold(0.0, f64::max);
            gain += (self.bits_for(sample) - best).max(0.0);
        }
        gain
    }
}

impl Search<'_> {
    /// Returns events of a kind at which executions have stopped.
    pub(super) fn pending_samples(&self, hypothesis: &Hypothesis, kind: KindId) -> Vec<Sample> {
        let mut samples = Vec::new();
        for (run, progress) in hypothesis.runs.iter().enumerate() {
            if let Some(event) = self.next_event(hypothesis, run)
                && self.recording.kind_of(event) == kind
            {
                let states = progress.states.clone();
                samples.push(Sample { event, states });
            }
        }

        sample_evenly(&samples, MAX_PENDING_SAMPLES)
            .cloned()
            .collect()
    }

    /// Returns explained events of a kind, from all parts of the executions.
    pub(super) fn explained_samples(
        &mut self,
        hypothesis: &Hypothesis,
        kind: KindId,
    ) -> Vec<Sample> {
        let mut samples = Vec::new();
        for explained in self.replay(hypothesis) {
            if self.recording.kind_of(explained.event) == kind {
                samples.push(Sample {
                    event: explained.event,
                    states: explained.before,
                });
            }
        }

        sample_evenly(&samples, MAX_EXPLAINED_SAMPLES)
            .cloned()
            .collect()
    }

    /// Returns the candidates that explain enough samples, best first.
    pub(super) fn try_candidates(&mut self, kind: KindId, samples: &[Sample]) -> Vec<Trial> {
        let mut trials = Vec::new();
        for candidate in 0..self.candidates[kind].len() {
            if self.is_over() {
                break;
            }
            trials.extend(self.try_candidate(kind, candidate, samples));
        }
        trials.sort_by(|a, b| self.rating(kind, b).total_cmp(&self.rating(kind, a)));

        // Many candidates have the same next states. They must not fill the whole beam.
        let mut kept: Vec<Trial> = Vec::new();
        for trial in trials {
            let equal: Vec<CandidateId> = kept
                .iter()
                .filter(|other| other.successors == trial.successors)
                .map(|other| other.candidate)
                .collect();

            if equal.len() < MAX_EQUAL && self.has_new_action(kind, trial.candidate, &equal) {
                kept.push(trial);
            }
        }
        kept
    }

    fn rating(&self, kind: KindId, trial: &Trial) -> f64 {
        let prior = self.candidates[kind][trial.candidate].prior;
        trial.explained as f64 * (trial.bits_per_event + SAMPLE_BITS) + prior
    }

    /// Tries a candidate. Returns `None` if the candidate explains too few samples.
    fn try_candidate(
        &mut self,
        kind: KindId,
        candidate: CandidateId,
        samples: &[Sample],
    ) -> Option<Trial> {
        let mut successors = Vec::new();
        let mut explained = Vec::new();

        for (index, sample) in samples.iter().enumerate() {
            // Most candidates are wrong, so they must be dropped after few steps.
            let only_misses = index == MAX_INITIAL_MISSES && explained.is_empty();
            if only_misses || self.always_fails(kind, candidate) {
                return None;
            }

            let next_states = self.successors(&[candidate], sample.event, &sample.states);
            if !next_states.is_empty() {
                explained.push(sample);
            }
            successors.push(next_states);
        }

        if explained.is_empty() || (explained.len() as f64) < MIN_SHARE * samples.len() as f64 {
            return None;
        }

        Some(Trial {
            candidate,
            successors,
            explained: explained.len(),
            bits_per_event: self.bits_per_event(kind, candidate, &explained),
        })
    }

    /// Measures how rarely a candidate allows mutations of the samples.
    fn bits_per_event(&mut self, kind: KindId, candidate: CandidateId, samples: &[&Sample]) -> f64 {
        let fields = self.recording.kinds[kind].fields.len();
        let mut evidence = Evidence::default();

        for seed in 0..MUTATIONS_PER_FIELD * fields {
            // The seed cycles through the fields. Each round shifts the samples by one more.
            let round = seed / fields;
            let sample = samples[(seed + round) % samples.len()];
            self.try_mutation(candidate, sample.event, &sample.states, seed, &mut evidence);
        }

        evidence.bits_per_event()
    }

    /// Returns the best candidates alone, and combinations that explain more events together.
    pub(super) fn combine(&self, kind: KindId, trials: &[Trial]) -> Vec<Alternatives> {
        let mut options = Vec::new();

        for (rank, trial) in trials.iter().enumerate() {
            // A stuttering step allows every event, so its rank is low even if it is correct.
            if rank < MAX_SINGLE || self.form(kind, trial.candidate) == STUTTERING {
                options.push(vec![trial.candidate]);
            }

            if rank < MAX_COMBINED {
                let combination = self.extend_greedily(kind, trial, trials);
                if !options.contains(&combination) {
                    options.push(combination);
                }
            }
        }

        options
    }

    /// Adds alternatives with other forms to `first`, as long as they gain more than they cost.
    fn extend_greedily(&self, kind: KindId, first: &Trial, trials: &[Trial]) -> Alternatives {
        let mut chosen = vec![first];

        while chosen.len() < MAX_ALTERNATIVES {
            let current: Alternatives = chosen.iter().map(|trial| trial.candidate).collect();

            let mut best = None;
            let mut best_gain = ALTERNATIVE_COST;
            for trial in trials {
                // The first of equal candidates wins, because it has the best name.
                let gain = trial.gain_over(&chosen);
                if gain > best_gain && self.has_new_form(kind, trial.candidate, &current) {
                    best = Some(trial);
                    best_gain = gain;
                }
            }

            let Some(best) = best else { break };
            chosen.push(best);
        }

        // An alternative that allows many events would hide the alternatives after it.
        chosen.sort_by(|a, b| b.strictness().total_cmp(&a.strictness()));
        chosen.iter().map(|trial| trial.candidate).collect()
    }
}
