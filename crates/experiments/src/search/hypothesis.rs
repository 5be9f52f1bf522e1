//! Hypotheses and their scores.

use std::rc::Rc;

use crate::recording::KindId;
use crate::session::StateId;

/// The bits for an explained event, in addition to the bits of its fields.
const EXPLAINED_BITS: f64 = 0.25;

/// The bits of a field that are not counted, because they may be noise.
const NOISE_BITS: f64 = 0.5;

/// An index into the candidates of one kind of event.
pub(crate) type CandidateId = usize;

/// The candidates that a kind of event represents. Each event represents the first candidate that
/// explains the event.
pub(crate) type Alternatives = Vec<CandidateId>;

/// An assignment of actions to kinds of events.
#[derive(Clone, Debug)]
pub(crate) struct Hypothesis {
    pub kinds: Vec<Assignment>,
    /// The progress in each execution.
    pub runs: Vec<Progress>,
    /// The plausibility of the actions before any event is tried, in bits.
    pub prior: f64,
    /// The bits of the fields that match the states. Only finished hypotheses have these bits.
    pub correlation_bits: f64,
}

impl Hypothesis {
    /// Returns the score in bits. A higher score is better.
    pub(crate) fn score(&self) -> f64 {
        let evidence: f64 = self.kinds.iter().map(Assignment::bits).sum();
        evidence + self.prior + self.correlation_bits
    }

    pub(crate) fn score_without_prior(&self) -> f64 {
        self.score() - self.prior
    }

    /// Returns the alternatives of a kind. A kind that was not reached has no alternatives.
    pub(crate) fn alternatives(&self, kind: KindId) -> &[CandidateId] {
        self.kinds[kind].alternatives.as_deref().unwrap_or(&[])
    }

    pub(crate) fn stuck_runs(&self) -> usize {
        self.runs.iter().filter(|run| run.stuck).count()
    }
}

/// Sorts hypotheses by their score and keeps the best `count`.
pub(crate) fn keep_best(hypotheses: &mut Vec<Hypothesis>, count: usize) {
    hypotheses.sort_by(|a, b| b.score().total_cmp(&a.score()));
    hypotheses.truncate(count);
}

/// The progress of a hypothesis in one execution.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// The number of events that are explained.
    pub explained: usize,
    /// The states that agree with these events.
    pub states: Rc<[StateId]>,
    /// Whether the alternatives for the next event were tried and do not explain the event.
    pub stuck: bool,
}

/// The part of a hypothesis that is about one kind of event.
#[derive(Clone, Debug, Default)]
pub(crate) struct Assignment {
    /// The alternatives, or `None` if the search has not reached the kind yet.
    pub alternatives: Option<Alternatives>,
    /// Whether the kind gets no more alternatives, although executions are stuck there.
    pub given_up: bool,
    /// The evidence for each alternative.
    pub evidence: Vec<Evidence>,
}

impl Assignment {
    /// Sets the alternatives. They must start with the current alternatives, whose evidence stays.
    pub(crate) fn set(&mut self, alternatives: Alternatives) {
        self.evidence
            .resize(alternatives.len(), Evidence::default());
        self.alternatives = Some(alternatives);
    }

    pub(crate) fn explained(&self) -> usize {
        self.evidence
            .iter()
            .map(|evidence| evidence.explained)
            .sum()
    }

    /// Returns the bits for all explained events.
    fn bits(&self) -> f64 {
        let total = self.explained() as f64;

        let mut bits = 0.0;
        for evidence in &self.evidence {
            if evidence.explained > 0 {
                // Each event pays for the information which alternative explains the event.
                let explained = evidence.explained as f64;
                let selection_cost = (total / explained).log2();
                bits += explained * (evidence.bits_per_event() - selection_cost);
            }
        }
        bits
    }
}

/// The results of a candidate on recorded events and on mutated events.
#[derive(Clone, Debug, Default)]
pub(crate) struct Evidence {
    /// The number of recorded events that the candidate explains.
    pub explained: usize,
    fields: Vec<Mutations>,
}

/// The numbers of events in which one field was mutated.
#[derive(Clone, Copy, Debug, Default)]
struct Mutations {
    tried: usize,
    allowed: usize,
}

impl Evidence {
    /// Measures how rarely the candidate allows mutated events.
    pub(crate) fn bits_per_event(&self) -> f64 {
        let mut bits = 0.0;
        for field in &self.fields {
            let rarity = (field.tried as f64 + 1.0) / (field.allowed as f64 + 1.0);
            bits += (rarity.log2() - NOISE_BITS).max(0.0);
        }
        bits + EXPLAINED_BITS
    }

    pub(crate) fn count_mutation(&mut self, field: usize, allowed: bool) {
        if self.fields.len() <= field {
            self.fields.resize(field + 1, Mutations::default());
        }

        self.fields[field].tried += 1;
        self.fields[field].allowed += usize::from(allowed);
    }
}
