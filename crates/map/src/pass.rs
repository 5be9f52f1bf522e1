//! One pass of the search: a beam search that follows the logs line by line.
//!
//! At a kind's first line, a hypothesis splits into one per group of candidates that lead to the
//! same states. An incorrect hypothesis falls behind later, when the spec no longer allows the
//! lines or its states contradict the logged values.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use modelfuzz_tla::State;

use crate::candidate::{Candidate, Evidence};
use crate::events::{Events, Kind, Line};
use crate::forms::Form;
use crate::hypothesis::{Alternative, Hypothesis};
use crate::stepper::Stepper;

/// The maximum number of hypotheses.
const MAX_HYPOTHESES: usize = 128;

/// The number of hypotheses that follow a line even if its budget is exhausted.
const MIN_HYPOTHESES: usize = 4;

/// Divisors that derive one line's budget from the remaining work.
const SHARES: u64 = 512;
const SHARES_FOR_NEW_KINDS: u64 = 64;

/// The maximum number of hypotheses that only combine the forms of better hypotheses.
const MAX_COMBINATIONS: usize = 32;

/// The maximum number of states per hypothesis.
const MAX_STATES: usize = 128;

/// The number of states per hypothesis in which the search looks for new candidates.
const SAMPLED_STATES: usize = 4;

/// The maximum number of candidates per alternative.
const MAX_CANDIDATES: usize = 4000;

/// How many of those may have open parameters, which are much slower to evaluate.
const MAX_OPEN_CANDIDATES: usize = 30;

/// The maximum number of alternatives per event kind.
const MAX_ALTERNATIVES: usize = 4;

/// How many hypotheses may gain another alternative on one line, which is expensive.
const MAX_EXTENDED: usize = 3;

/// How far a hypothesis or candidate may trail the best one, in bits.
const MAX_LAG: f64 = 100.0;

/// The number of lines after which a logged argument is trusted, and the slow candidates that leave
/// its parameter open are dropped.
const TRUSTED_LINES: usize = 16;

/// The operators that a search pass considers. Each stage includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) enum Stage {
    /// One action, with all arguments from the line.
    Given,
    /// One action that may have open parameters.
    Open,
    /// Several alternatives.
    Alternatives,
}

/// One pass over the lines.
pub(crate) struct Pass<'a> {
    pub stepper: &'a mut Stepper,
    pub events: &'a Events,
    pub stage: Stage,
    /// For each kind, the only candidates to consider. An empty list allows all candidates.
    pub allowed: Vec<Vec<Candidate>>,
    /// The maximum number of unlogged steps before each line.
    pub unlogged: usize,
    pub max_work: u64,
}

impl Pass<'_> {
    /// Follows the lines until the budget is exhausted. Returns the beam and the best score after
    /// each line, or `None` if the scores fall far behind `rival`.
    pub fn run(&mut self, start: Hypothesis, rival: &[f64]) -> Option<(Vec<Hypothesis>, Vec<f64>)> {
        let mut beam = vec![start];
        let mut scores = Vec::new();

        for (index, line) in self.events.lines.iter().enumerate() {
            let children = self.follow_all(&beam, line);
            if self.is_over() {
                // The results for this line are incomplete.
                break;
            }

            beam = keep_best(children);
            scores.push(beam[0].score);
            if rival
                .get(index)
                .is_some_and(|score| beam[0].score < score - MAX_LAG)
            {
                return None;
            }
        }
        Some((beam, scores))
    }

    pub fn is_over(&self) -> bool {
        self.stepper.work() >= self.max_work
    }

    /// Advances the beam by one line.
    ///
    /// Each line is allotted a share of the remaining budget. Once that is spent, the weaker
    /// hypotheses are dropped so that the search can reach later lines.
    fn follow_all(&mut self, beam: &[Hypothesis], line: &Line) -> Vec<Hypothesis> {
        let start = self.stepper.work();
        let alternatives = beam[0].kinds[line.kind].iter();
        let lines: usize = alternatives.map(|one| one.evidence.lines).sum();
        let shares = if lines < TRUSTED_LINES {
            SHARES_FOR_NEW_KINDS
        } else {
            SHARES
        };
        let limit = start + self.max_work.saturating_sub(start) / shares;

        self.stepper.begin_line();
        let mut children = Vec::new();
        let mut skipped_kinds = BTreeSet::new();

        for (rank, hypothesis) in beam.iter().enumerate() {
            // An action may happen to explain the first lines of an event that is not a spec step,
            // so always keep the best hypothesis that skips the event.
            let mut is_needed = rank < MIN_HYPOTHESES;
            for &(kind, form) in &hypothesis.forms {
                is_needed |= self.stepper.forms[form].is_stuttering && skipped_kinds.insert(kind);
            }
            if !is_needed && self.stepper.work() > limit {
                continue;
            }

            children.extend(self.follow(hypothesis, line, rank < MAX_EXTENDED));
        }
        children
    }

    /// Advances a hypothesis by one line. Returns at least one successor.
    fn follow(&mut self, parent: &Hypothesis, line: &Line, may_extend: bool) -> Vec<Hypothesis> {
        if parent.states[line.run].is_empty() {
            return vec![parent.clone()];
        }
        let states = self.add_unlogged_steps(&parent.states[line.run]);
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
                child.states[line.run] = states.into();
                children.push(child);
            }
        }

        let may_extend = may_extend
            && self.stage == Stage::Alternatives
            && alternatives.len() < MAX_ALTERNATIVES;
        if alternatives.is_empty() || (!is_explained && may_extend) {
            children.extend(self.add_alternative(parent, line, &states));
        }

        if !is_explained {
            let mut child = parent.clone();
            child.states[line.run] = Rc::from([]);
            child.unexplained += 1;
            children.push(child);
        }

        for child in &mut children {
            child.rate(&self.stepper.forms);
        }
        self.stepper
            .add_work(children.len() * (parent.kinds.len() + parent.states.len()) * 10);
        children
    }

    fn add_unlogged_steps(&mut self, states: &[State]) -> Vec<State> {
        let mut states = states.to_vec();
        for _ in 0..self.unlogged {
            let mut successors = Vec::new();
            for state in &states {
                successors.extend(self.stepper.successors(state));
            }

            // If there are too many states, keep those reached in the fewest steps.
            successors.retain(|successor| !states.contains(successor));
            states.extend(normalize(successors));
            states.truncate(MAX_STATES);
        }
        states
    }

    /// Returns the hypotheses that explain a line with a new alternative.
    fn add_alternative(
        &mut self,
        parent: &Hypothesis,
        line: &Line,
        states: &[State],
    ) -> Vec<Hypothesis> {
        // An operator such as `Release(c) \/ UNCHANGED vars` would accept every bug, so the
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
        new.candidates.clone_from(&self.allowed[line.kind]);
        if new.candidates.is_empty() {
            new.candidates = self.find_candidates(line, states);
        }
        new.candidates
            .retain(|candidate| is_first || !self.stepper.forms[candidate.form].is_stuttering);

        let mut children = Vec::new();
        for (alternative, states) in self.split(&new, line, states) {
            let mut child = parent.clone();
            child.kinds[line.kind].push(Rc::new(alternative));
            child.states[line.run] = states.into();
            children.push(child);
        }
        children
    }

    /// Returns the candidates that allow a step for a line.
    fn find_candidates(&mut self, line: &Line, states: &[State]) -> Vec<Candidate> {
        let mut candidates = Vec::new();
        for form in 0..self.stepper.forms.len() {
            let is_open = !self.stepper.forms[form].open.is_empty();
            if (is_open && self.stage == Stage::Given) || self.is_over() {
                continue;
            }

            let mut found = Vec::new();
            for state in states.iter().take(SAMPLED_STATES) {
                found.extend(self.stepper.arguments(form, line, state));
            }
            found.sort();
            found.dedup();
            if is_open {
                found.truncate(MAX_OPEN_CANDIDATES);
            }

            let kind = &self.events.kinds[line.kind];
            for sources in found {
                candidates.push(Candidate::new(&self.stepper.forms, form, sources, kind));
            }
        }
        candidates
    }

    /// Follows a line with every candidate, and groups them by their resulting states.
    fn split(
        &mut self,
        alternative: &Alternative,
        line: &Line,
        states: &[State],
    ) -> Vec<(Alternative, Vec<State>)> {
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
                groups
                    .entry(key)
                    .or_insert((Vec::new(), after))
                    .0
                    .push(next);
            }
        }

        let mut results = Vec::new();
        for (candidates, after) in groups.into_values() {
            results.push((self.prune(kind, candidates, evidence.clone()), after));
        }
        results
    }

    /// Returns an alternative with the best candidates.
    fn prune(
        &self,
        kind: &Kind,
        mut candidates: Vec<Candidate>,
        evidence: Evidence,
    ) -> Alternative {
        let forms = &self.stepper.forms;
        candidates.sort_by(|a, b| b.score().total_cmp(&a.score()));

        // Keep the stuttering step in case no action explains all lines. Also keep any candidate as
        // precise as the best one, because the report lists it as a tie.
        let best = candidates[0].clone();
        let (mut all, mut open) = (0, 0);
        candidates.retain(|candidate| {
            let form = &forms[candidate.form];
            all += 1;
            open += usize::from(!form.open.is_empty());

            let has_room =
                all <= MAX_CANDIDATES && (form.open.is_empty() || open <= MAX_OPEN_CANDIDATES);
            let is_good = candidate.score() >= best.score() - MAX_LAG
                || candidate.is_as_precise(&best, forms, kind, &evidence);
            form.is_stuttering || (is_good && has_room)
        });

        if evidence.lines == TRUSTED_LINES {
            prefer_given(&mut candidates, forms);
        }
        Alternative {
            candidates,
            evidence,
        }
    }
}

/// Returns the next beam, the most promising hypothesis first.
///
/// A few undecided choices have enough combinations to fill the beam, so a hypothesis is
/// prioritised if no better one has all of its forms.
fn keep_best(mut children: Vec<Hypothesis>) -> Vec<Hypothesis> {
    children.sort_by(|a, b| b.score.total_cmp(&a.score));
    let limit = children[0].score - MAX_LAG;
    children.retain(|child| child.score >= limit);

    let mut known = BTreeSet::new();
    let mut beam = Vec::new();
    let mut others = Vec::new();
    for child in children {
        let count = known.len();
        known.extend(child.forms.iter().copied());

        if known.len() > count || beam.len() < MIN_HYPOTHESES {
            beam.push(child);
        } else {
            others.push(child);
        }
    }

    others.truncate(MAX_COMBINATIONS);
    beam.extend(others);
    beam.truncate(MAX_HYPOTHESES);
    beam
}

/// Removes candidates that leave a parameter open when another candidate supplies it.
pub(crate) fn prefer_given(candidates: &mut Vec<Candidate>, forms: &[Form]) {
    let all = candidates.clone();
    candidates.retain(|candidate| {
        let mut longer = all
            .iter()
            .filter(|c| c.sources.len() > candidate.sources.len());
        !longer.any(|other| other.includes(candidate, forms))
    });
}

/// Sorts and deduplicates states, and truncates the list to the limit.
pub(crate) fn normalize(mut states: Vec<State>) -> Vec<State> {
    states.sort_by_key(State::fingerprint);
    states.dedup();
    states.truncate(MAX_STATES);
    states
}
