//! A beam search that follows the logs line by line.
//!
//! At the first line of a kind, a hypothesis splits: each new hypothesis has the candidates that
//! lead to the same states. A wrong hypothesis falls behind later, when the spec no longer allows
//! the lines, or when its states do not match the values in the lines.

use std::collections::BTreeMap;
use std::rc::Rc;

use modelfuzz_tla::State;

use crate::candidate::{Candidate, Evidence};
use crate::events::{Events, Kind, Line};
use crate::forms::Form;
use crate::hypothesis::{Alternative, Hypothesis};
use crate::stepper::Stepper;

/// The maximum number of hypotheses.
const MAX_HYPOTHESES: usize = 64;

/// The maximum number of hypotheses with the same states.
const MAX_WITH_SAME_STATES: usize = 8;

/// The maximum number of states of one hypothesis.
const MAX_STATES: usize = 128;

/// The number of states of a hypothesis in which the search looks for new candidates.
const SAMPLED_STATES: usize = 4;

/// The maximum number of candidates of an alternative.
const MAX_CANDIDATES: usize = 200;

/// The maximum number of alternatives for a kind of event.
const MAX_ALTERNATIVES: usize = 4;

/// The number of hypotheses that may get another alternative at a line. This takes long.
const MAX_EXTENDED: usize = 3;

/// The number of bits by which a hypothesis or a candidate may be worse than the best one.
const MAX_LAG: f64 = 100.0;

/// The number of lines after which an argument from the lines is trusted. The candidates that
/// leave the parameter open are slow, and are dropped then.
const TRUSTED_LINES: usize = 16;

/// The state of the search.
pub(crate) struct Search<'a> {
    pub stepper: &'a mut Stepper,
    pub events: &'a Events,
    pub initial: Vec<State>,
    /// The maximum number of steps without a line before each line.
    pub unlogged: usize,
    pub max_work: u64,
}

impl Search<'_> {
    /// Returns the hypotheses, the best one first, and the number of lines that they have seen.
    pub fn run(&mut self) -> (Vec<Hypothesis>, usize) {
        let initial = normalize(self.initial.clone());
        let mut beam = vec![Hypothesis {
            kinds: vec![Vec::new(); self.events.kinds.len()],
            states: Vec::new(),
            unexplained: 0,
            score: 0.0,
        }];

        let mut seen = 0;
        for run in &self.events.runs {
            for hypothesis in &mut beam {
                hypothesis.states.clone_from(&initial);
            }

            for line in run {
                self.stepper.begin_line();
                let mut children = Vec::new();
                for (rank, hypothesis) in beam.iter().enumerate() {
                    children.extend(self.follow(hypothesis, line, rank < MAX_EXTENDED));
                }

                // The results for this line are incomplete.
                if self.is_over() {
                    return (beam, seen);
                }
                beam = self.keep_best(children);
                seen += 1;
            }
        }
        (beam, seen)
    }

    fn is_over(&self) -> bool {
        self.stepper.work() >= self.max_work
    }

    /// Returns the hypotheses that continue a hypothesis with a line. There is at least one.
    fn follow(&mut self, parent: &Hypothesis, line: &Line, may_extend: bool) -> Vec<Hypothesis> {
        if parent.states.is_empty() {
            return vec![parent.clone()];
        }
        let states = self.add_unlogged_steps(&parent.states);
        let alternatives = &parent.kinds[line.kind];

        let mut children = Vec::new();
        let mut is_explained = false;
        for (index, alternative) in alternatives.iter().enumerate() {
            let best = &alternative.candidates[0];

            for (next, states) in self.split(alternative, line, &states) {
                let is_best = |other: &Candidate| other.includes(best, &self.stepper.forms);
                is_explained |= next.candidates.iter().any(is_best);

                let mut child = parent.clone();
                child.kinds[line.kind][index] = Rc::new(next);
                child.states = states;
                children.push(child);
            }
        }

        let may_extend = may_extend && alternatives.len() < MAX_ALTERNATIVES;
        if alternatives.is_empty() || (!is_explained && may_extend) {
            children.extend(self.add_alternative(parent, line, &states));
        }

        if !is_explained {
            let mut child = parent.clone();
            child.states.clear();
            child.unexplained += 1;
            children.push(child);
        }

        for child in &mut children {
            child.rate(&self.stepper.forms);
        }
        self.stepper.add_work(children.len() * parent.kinds.len() * 10);
        children
    }

    fn add_unlogged_steps(&mut self, states: &[State]) -> Vec<State> {
        let mut states = states.to_vec();
        for _ in 0..self.unlogged {
            let mut successors = Vec::new();
            for state in &states {
                successors.extend(self.stepper.successors(state));
            }

            // If there are too many states, the states after the fewest steps stay.
            successors.retain(|successor| !states.contains(successor));
            states.extend(normalize(successors));
            states.truncate(MAX_STATES);
        }
        states
    }

    /// Returns the hypotheses that explain a line with a new alternative.
    fn add_alternative(&mut self, parent: &Hypothesis, line: &Line, states: &[State]) -> Vec<Hypothesis> {
        // An operator such as `Release(c) \/ UNCHANGED vars` would accept every bug. So the
        // stuttering step is never one of several alternatives.
        let mut parent = parent.clone();
        let is_first = parent.kinds[line.kind].is_empty();
        for alternative in &mut parent.kinds[line.kind] {
            let candidates = &mut Rc::make_mut(alternative).candidates;
            candidates.retain(|candidate| !self.stepper.forms[candidate.form].is_stuttering);
            if candidates.is_empty() {
                return Vec::new();
            }
        }

        let mut new = Alternative::default();
        for form in 0..self.stepper.forms.len() {
            if self.is_over() || (self.stepper.forms[form].is_stuttering && !is_first) {
                continue;
            }

            let mut found = Vec::new();
            for state in states.iter().take(SAMPLED_STATES) {
                found.extend(self.stepper.arguments(form, &line.values, state));
            }
            found.sort();
            found.dedup();

            let kind = &self.events.kinds[line.kind];
            for sources in found {
                let candidate = Candidate::new(&self.stepper.forms, form, sources, kind);
                new.candidates.push(candidate);
            }
        }

        let mut children = Vec::new();
        for (alternative, states) in self.split(&new, line, states) {
            let mut child = parent.clone();
            child.kinds[line.kind].push(Rc::new(alternative));
            child.states = states;
            children.push(child);
        }
        children
    }

    /// Follows a line with all candidates, and groups them by the states after the line.
    fn split(&mut self, alternative: &Alternative, line: &Line, states: &[State]) -> Vec<(Alternative, Vec<State>)> {
        let kind = &self.events.kinds[line.kind];
        let evidence = alternative.evidence.with(line);

        let mut groups: BTreeMap<Vec<u64>, (Vec<Candidate>, Vec<State>)> = BTreeMap::new();
        for candidate in &alternative.candidates {
            if self.is_over() {
                break;
            }

            for (next, after) in candidate.follow(self.stepper, kind, line, &evidence, states) {
                let after = normalize(after);
                let key = after.iter().map(State::fingerprint).collect();
                groups.entry(key).or_insert((Vec::new(), after)).0.push(next);
            }
        }

        let mut results = Vec::new();
        for (candidates, after) in groups.into_values() {
            results.push((self.prune(kind, candidates, evidence.clone()), after));
        }
        results
    }

    /// Returns an alternative with the best candidates.
    fn prune(&self, kind: &Kind, mut candidates: Vec<Candidate>, evidence: Evidence) -> Alternative {
        let forms = &self.stepper.forms;
        candidates.sort_by(|a, b| b.score().total_cmp(&a.score()));

        // The stuttering step stays, in case no action explains all lines. A candidate that is as
        // precise as the best one stays, because the report names it as a tie.
        let best = candidates[0].clone();
        let mut rank = 0;
        candidates.retain(|candidate| {
            rank += 1;
            let is_good = candidate.score() >= best.score() - MAX_LAG || candidate.is_as_precise(&best, forms, kind, &evidence);
            forms[candidate.form].is_stuttering || (is_good && rank <= MAX_CANDIDATES)
        });

        if evidence.lines == TRUSTED_LINES {
            prefer_given(&mut candidates, forms);
        }
        Alternative {
            candidates,
            evidence,
        }
    }

    fn keep_best(&self, mut children: Vec<Hypothesis>) -> Vec<Hypothesis> {
        children.sort_by(|a, b| b.score.total_cmp(&a.score));
        let limit = children[0].score - MAX_LAG;

        // The beam becomes narrower as the budget shrinks, so that the search reaches more lines.
        let left = 1.0 - self.stepper.work() as f64 / self.max_work as f64;
        let width = 2 + (MAX_HYPOTHESES as f64 * left * left) as usize;

        let mut beam: Vec<Hypothesis> = Vec::new();
        let mut states = 0;
        for child in children {
            if child.score < limit || beam.len() >= width || states > 4 * MAX_STATES {
                break;
            }

            let same = beam.iter().filter(|other| other.states == child.states);
            if same.count() < MAX_WITH_SAME_STATES {
                states += child.states.len();
                beam.push(child);
            }
        }
        beam
    }
}

/// Removes each candidate that leaves a parameter open, if another candidate gives the parameter.
pub(crate) fn prefer_given(candidates: &mut Vec<Candidate>, forms: &[Form]) {
    let all = candidates.clone();
    candidates.retain(|candidate| {
        let mut longer = all.iter().filter(|c| c.sources.len() > candidate.sources.len());
        !longer.any(|other| other.includes(candidate, forms))
    });
}

/// Sorts states, and removes the duplicates and the states above the limit.
fn normalize(mut states: Vec<State>) -> Vec<State> {
    states.sort_by_key(State::fingerprint);
    states.dedup();
    states.truncate(MAX_STATES);
    states
}
