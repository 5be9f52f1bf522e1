//! Hypotheses: candidates for each event kind, and the states that they lead to.

use std::rc::Rc;

use modelfuzz_tla::State;

use crate::candidate::{Candidate, Evidence};
use crate::events::bits;
use crate::forms::Form;

/// The cost of an additional alternative for an event kind, in bits.
const ALTERNATIVE_BITS: f64 = 24.0;

/// The per-line cost, in bits, of an action that another event kind already uses. Such an action
/// also earns nothing itself, so it wins only if other lines need its steps.
const REPEATED_ACTION_BITS: f64 = 0.5;

/// The cost, in bits, of a line that a hypothesis cannot explain. The hypothesis also forfeits the
/// score for the rest of that run.
const UNEXPLAINED_BITS: f64 = 32.0;

/// One disjunct of an event kind's operator.
///
/// All its candidates have led to the same states so far, so one hypothesis covers them all and the
/// search can defer choosing between them.
#[derive(Clone, Default)]
pub(crate) struct Alternative {
    /// The candidates, best first.
    pub candidates: Vec<Candidate>,
    pub evidence: Evidence,
}

/// A mapping for the lines so far.
#[derive(Clone)]
pub(crate) struct Hypothesis {
    /// The alternatives for each event kind.
    pub kinds: Vec<Vec<Rc<Alternative>>>,
    /// For each run, the states that match its lines so far, sorted by fingerprint. Empty after a
    /// line that the hypothesis cannot explain.
    pub states: Vec<Rc<[State]>>,
    /// The number of runs with such a line.
    pub unexplained: usize,
    pub score: f64,
    /// The kind and the form of each selected candidate.
    pub forms: Vec<(usize, usize)>,
}

/// The candidate that a hypothesis prefers for an alternative.
pub(crate) struct Selected<'h> {
    pub kind: usize,
    pub alternative: &'h Alternative,
    pub candidate: &'h Candidate,
    score: f64,
}

impl Hypothesis {
    /// Selects a candidate for each alternative. Different events usually map to different actions,
    /// so the highest-scoring alternatives choose first and the rest avoid their actions.
    pub fn select(&self, forms: &[Form]) -> Vec<Selected<'_>> {
        let mut selected = Vec::new();
        for (kind, alternatives) in self.kinds.iter().enumerate() {
            for alternative in alternatives {
                let candidate = &alternative.candidates[0];
                selected.push(Selected {
                    kind,
                    alternative,
                    candidate,
                    score: candidate.score(),
                });
            }
        }
        selected.sort_by(|a, b| b.score.total_cmp(&a.score));

        let mut used: Vec<&str> = Vec::new();
        for best in &mut selected {
            best.score = f64::NEG_INFINITY;
            for candidate in &best.alternative.candidates {
                let mut score = candidate.score();
                if score <= best.score {
                    break;
                }

                if used.contains(&&*forms[candidate.form].call.action) {
                    let lines = best.alternative.evidence.lines as f64;
                    score = score.min(0.0) - REPEATED_ACTION_BITS * lines;
                }
                if score > best.score {
                    (best.candidate, best.score) = (candidate, score);
                }
            }

            let form = &forms[best.candidate.form];
            if !form.is_stuttering {
                used.push(&form.call.action);
            }
        }
        selected
    }

    /// Recomputes the score.
    pub fn rate(&mut self, forms: &[Form]) {
        let selected = self.select(forms);
        let mut score: f64 = selected.iter().map(|best| best.score).sum();
        self.forms = selected
            .iter()
            .map(|best| (best.kind, best.candidate.form))
            .collect();

        score -= UNEXPLAINED_BITS * self.unexplained as f64;

        for alternatives in self.kinds.iter().filter(|all| all.len() > 1) {
            score -= ALTERNATIVE_BITS * (alternatives.len() - 1) as f64;

            // Each line is charged for the information needed to identify its alternative.
            let counts = alternatives.iter().map(|one| one.evidence.lines);
            let total = counts.clone().sum();
            score -= counts.map(|n| n as f64 * bits(total, n)).sum::<f64>();
        }

        self.score = score;
    }
}
