//! Improves a finished hypothesis, one kind of event at a time.
//!
//! The beam search chooses an action at the first events of a kind. Later events may show that
//! another action is better.

use super::hypothesis::{Alternatives, CandidateId, Hypothesis};
use super::trials::Trial;
use super::{MAX_ALTERNATIVES, Search};
use crate::forms::STUTTERING;
use crate::recording::KindId;

/// The maximum number of rounds of repairs.
const MAX_ROUNDS: usize = 5;

/// A repair must gain more than this number of bits.
const MIN_GAIN: f64 = 1.0;

/// The maximum number of candidates that a repair tries as an additional alternative.
const MAX_INSERTED: usize = 8;

/// The maximum number of candidates that are tried in place of all alternatives of a kind.
const MAX_REPLACEMENTS: usize = 3;

/// Scores that differ by this share count as equal.
const NOISE: f64 = 0.005;

impl Search<'_> {
    /// Tries other alternatives for each kind, as long as the score improves.
    pub(super) fn repair(&mut self, mut best: Hypothesis) -> Hypothesis {
        for _ in 0..MAX_ROUNDS {
            let mut improved = false;

            for kind in 0..best.kinds.len() {
                for alternatives in self.repair_options(&best, kind) {
                    let changed = self.reassign(&best, kind, alternatives);
                    if self.is_over() {
                        return best;
                    }

                    if changed.score() > best.score() + MIN_GAIN {
                        best = changed;
                        improved = true;
                    }
                }
            }

            if !improved {
                break;
            }
        }

        best
    }

    /// Returns the lists of alternatives that may be better than the current list of a kind.
    fn repair_options(&mut self, hypothesis: &Hypothesis, kind: KindId) -> Vec<Alternatives> {
        let Some(current) = &hypothesis.kinds[kind].alternatives else {
            return Vec::new();
        };
        if self.candidates[kind].len() < 2 {
            return Vec::new();
        }

        let mut samples = self.pending_samples(hypothesis, kind);
        samples.extend(self.explained_samples(hypothesis, kind));
        let trials = self.try_candidates(kind, &samples);

        let mut options = self.combine(kind, &trials);
        if current.len() < MAX_ALTERNATIVES {
            for trial in trials.iter().take(MAX_INSERTED) {
                if self.has_new_form(kind, trial.candidate, current) {
                    options.push(insert_by_strictness(current, trial, &trials));
                }
            }
        }

        options.retain(|option| option != current);
        options
    }

    /// Replaces alternatives by a candidate that explains as much and has a better prior.
    pub(super) fn simplify(&mut self, mut best: Hypothesis) -> Hypothesis {
        for kind in 0..best.kinds.len() {
            if self.candidates[kind].len() < 2 {
                continue;
            }

            let mut replacements = self.replacements(&best, kind);
            let stuttering = self.candidates[kind]
                .iter()
                .position(|candidate| candidate.form == STUTTERING);
            replacements.extend(stuttering);

            for candidate in replacements {
                let changed = self.reassign(&best, kind, vec![candidate]);
                if self.is_over() {
                    return best;
                }

                if is_as_good(changed.score_without_prior(), best.score_without_prior())
                    && changed.stuck_runs() <= best.stuck_runs()
                    && changed.prior > best.prior
                {
                    best = changed;
                }
            }
        }

        best
    }

    /// Returns candidates with other actions that explain the events of a kind as well.
    pub(super) fn equivalents(&mut self, best: &Hypothesis, kind: KindId) -> Vec<CandidateId> {
        if self.candidates[kind].len() < 2 {
            return Vec::new();
        }

        let mut equivalents = Vec::new();
        for candidate in self.replacements(best, kind) {
            if !self.has_new_action(kind, candidate, best.alternatives(kind)) {
                continue;
            }

            let changed = self.reassign(best, kind, vec![candidate]);
            if !self.is_over()
                && is_as_good(changed.score(), best.score())
                && changed.stuck_runs() <= best.stuck_runs()
            {
                equivalents.push(candidate);
            }
        }
        equivalents
    }

    /// Returns the best candidates that explain all samples of a kind alone.
    fn replacements(&mut self, hypothesis: &Hypothesis, kind: KindId) -> Vec<CandidateId> {
        let samples = self.explained_samples(hypothesis, kind);

        self.try_candidates(kind, &samples)
            .into_iter()
            .filter(Trial::explains_all)
            .take(MAX_REPLACEMENTS)
            .map(|trial| trial.candidate)
            .collect()
    }

    /// Replaces the alternatives of a kind, and follows all executions again from their start.
    fn reassign(
        &mut self,
        old: &Hypothesis,
        kind: KindId,
        alternatives: Alternatives,
    ) -> Hypothesis {
        // Alternatives that have explained nothing are searched again.
        let mut hypothesis = self.empty_hypothesis();
        for (other, assignment) in hypothesis.kinds.iter_mut().enumerate() {
            if other != kind && old.kinds[other].explained() > 0 {
                assignment.set(old.alternatives(other).to_vec());
            }
        }
        hypothesis = self.assign(hypothesis, kind, alternatives);

        while let Some(open) = self.next_open_kind(&hypothesis) {
            hypothesis = self
                .split(&hypothesis, open)
                .into_iter()
                .max_by(|a, b| a.score().total_cmp(&b.score()))
                .expect("a split has at least one result");
        }

        self.finish(hypothesis)
    }
}

fn is_as_good(score: f64, best: f64) -> bool {
    score >= best * (1.0 - NOISE)
}

/// Inserts a candidate before the first alternative that the trials show to be less strict.
fn insert_by_strictness(current: &[CandidateId], new: &Trial, trials: &[Trial]) -> Alternatives {
    let is_less_strict = |&candidate: &CandidateId| {
        trials
            .iter()
            .any(|trial| trial.candidate == candidate && trial.strictness() < new.strictness())
    };

    let mut alternatives = current.to_vec();
    match current.iter().position(is_less_strict) {
        Some(position) => alternatives.insert(position, new.candidate),
        None => alternatives.push(new.candidate),
    }
    alternatives
}
