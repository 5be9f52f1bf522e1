//! Hypotheses: candidates for each kind of event, and the states that they lead to.

use std::rc::Rc;

use modelfuzz_tla::State;

use crate::candidate::{Candidate, Evidence};
use crate::events::bits;
use crate::forms::Form;

/// The cost of a further alternative for a kind of event, in bits.
const ALTERNATIVE_BITS: f64 = 24.0;

/// The cost of each line of an action that another kind of event already has, in bits. Such an
/// action also gains nothing itself, so it wins only if other lines need its steps.
const REPEATED_ACTION_BITS: f64 = 0.5;

/// The cost of a line that a hypothesis cannot explain, in bits. The hypothesis also misses the
/// bits of the later lines of the run.
const UNEXPLAINED_BITS: f64 = 32.0;

/// One disjunct of the operator for a kind of event.
///
/// All of its candidates have led to the same states so far. So the search can postpone the choice
/// between them, and needs only one hypothesis for all of them.
#[derive(Clone, Default)]
pub(crate) struct Alternative {
    /// The candidates, the best one first.
    pub candidates: Vec<Candidate>,
    pub evidence: Evidence,
}

/// A mapping for the lines so far.
#[derive(Clone)]
pub(crate) struct Hypothesis {
    /// The alternatives for each kind of event.
    pub kinds: Vec<Vec<Rc<Alternative>>>,
    /// For each run, the states that match its lines so far, ordered by their fingerprints. There
    /// are none after a line that the hypothesis cannot explain.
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
    /// Selects a candidate for each alternative. Different events are usually different actions,
    /// so the alternatives with the most bits select first, and the others avoid their actions.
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

    /// Computes the score again.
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

            // Each line pays for the information which alternative explains the line.
            let counts = alternatives.iter().map(|one| one.evidence.lines);
            let total = counts.clone().sum();
            score -= counts.map(|n| n as f64 * bits(total, n)).sum::<f64>();
        }

        self.score = score;
    }
}
