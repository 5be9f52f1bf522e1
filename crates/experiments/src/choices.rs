//! Chooses the actions of one kind of event, and repairs earlier choices that fail later.

use std::rc::Rc;

use crate::search::{CandidateResult, Choice, Evidence, Hypothesis, Search};

/// The number of waiting executions that a candidate is tried with. It is dropped if it explains none of the first.
const MAX_WAITING: usize = 16;
const FIRST: usize = 4;

/// The number of explained events at which candidates are compared.
const MAX_EXPLAINED: usize = 48;

/// The number of changed values that are tried for each field.
const CHANGES_PER_FIELD: usize = 10;

/// The number of candidates that are tried alone.
const MAX_SINGLE: usize = 8;

/// The number of new hypotheses that are kept.
const MAX_CHILDREN: usize = 6;

/// The number of candidates with the same next states that are kept, each for another action.
const MAX_EQUAL: usize = 2;

/// The number of candidates that get alternatives, and the maximum number of alternatives.
const MAX_CHAINS: usize = 4;
pub const MAX_ALTERNATIVES: usize = 3;

/// A candidate must explain at least this share of the events.
const MIN_SHARE: f64 = 0.2;

/// The cost of an additional alternative, and of an action that another kind already has, in bits.
const ALTERNATIVE_COST: f64 = 4.0;
const REPEATED_ACTION_COST: f64 = 8.0;

/// An event with the states before it.
pub type Place = (usize, Rc<[usize]>);

impl Search<'_> {
    /// Returns a hypothesis for each good choice of actions for a kind. If no action explains the kind, it gets none.
    pub fn choose_action(&mut self, hypothesis: &Hypothesis, kind: usize) -> Vec<Hypothesis> {
        let places = self.waiting_places(hypothesis, kind, false);
        let tried = self.evaluate_candidates(kind, &places);
        let mut choices = self.choices(kind, &tried);
        if choices.is_empty() {
            choices.push(Choice::default());
        }
        let mut next: Vec<Hypothesis> = choices
            .into_iter()
            .map(|choice| self.with_choice(hypothesis, kind, choice))
            .collect();
        next.sort_by(|a, b| b.score().total_cmp(&a.score()));
        next.truncate(MAX_CHILDREN);
        next
    }

    pub fn with_choice(
        &mut self,
        hypothesis: &Hypothesis,
        kind: usize,
        choice: Choice,
    ) -> Hypothesis {
        let mut next = hypothesis.clone();
        if let Some(place) = next.choices.get_mut(kind) {
            *place = Some(choice);
        }
        next.prior = self.prior_of(&next);
        self.advance(&mut next);
        next
    }

    /// Returns events of a kind at which executions wait, or are stuck.
    pub fn waiting_places(&self, hypothesis: &Hypothesis, kind: usize, stuck: bool) -> Vec<Place> {
        let mut places = Vec::new();
        for (number, run) in hypothesis
            .runs
            .iter()
            .enumerate()
            .filter(|(_, run)| run.stuck == stuck)
        {
            if let Some(event) = self
                .next_event(hypothesis, number)
                .filter(|event| self.recording.kind_of(*event) == kind)
            {
                places.push((event, run.current_states.clone()));
            }
        }
        let stride = places.len().div_ceil(MAX_WAITING).max(1);
        places.into_iter().step_by(stride).collect()
    }

    /// Returns explained events of a kind, from all parts of the executions.
    pub fn explained_places(&mut self, hypothesis: &Hypothesis, kind: usize) -> Vec<Place> {
        let mut places: Vec<Place> = Vec::new();
        let recording = self.recording;
        self.replay(hypothesis, &mut |_, explained| {
            if recording.kind_of(explained.event) == kind {
                places.push((explained.event, explained.before.clone()));
            }
        });
        let stride = places.len().div_ceil(MAX_EXPLAINED).max(1);
        places.into_iter().step_by(stride).collect()
    }

    /// Returns the candidates that explain events at these places, best first.
    pub fn evaluate_candidates(&mut self, kind: usize, places: &[Place]) -> Vec<CandidateResult> {
        let count = self.candidates.get(kind).map_or(0, Vec::len);
        let mut all: Vec<CandidateResult> = Vec::new();
        for candidate in 0..count {
            if self.is_over() {
                break;
            }
            if let Some(tried) = self.evaluate_at(kind, candidate, places) {
                all.push(tried);
            }
        }
        all.sort_by(|a, b| self.rank(kind, b).total_cmp(&self.rank(kind, a)));
        let mut different: Vec<CandidateResult> = Vec::new();
        for tried in all {
            let same: Vec<&CandidateResult> = different
                .iter()
                .filter(|other| other.successors == tried.successors)
                .collect();
            let action = self.action(kind, tried.candidate);
            if same.len() < MAX_EQUAL
                && same
                    .iter()
                    .all(|other| self.action(kind, other.candidate) != action)
            {
                different.push(tried);
            }
        }
        different
    }

    fn rank(&self, kind: usize, tried: &CandidateResult) -> f64 {
        let prior = self.prior(kind, tried.candidate);
        let explained = tried.explains.iter().filter(|explains| **explains).count() as f64;
        explained * (tried.bits + 0.5) + prior
    }

    /// Returns the action of a candidate. It is empty for a step that changes nothing.
    pub fn action(&self, kind: usize, candidate: usize) -> &str {
        self.session
            .forms
            .get(self.form(kind, candidate))
            .map_or("", |form| &form.action)
    }

    /// Returns how plausible a hypothesis is by its names. It is less plausible that several kinds are the same action.
    pub fn prior_of(&self, hypothesis: &Hypothesis) -> f64 {
        let mut used: Vec<&str> = Vec::new();
        let mut prior = 0.0;
        for (kind, choice) in hypothesis.choices.iter().enumerate() {
            let Some(Choice { alternatives }) = choice else {
                continue;
            };
            let least = alternatives
                .iter()
                .map(|candidate| self.prior(kind, *candidate))
                .fold(f64::INFINITY, f64::min);
            prior += if alternatives.is_empty() {
                0.0
            } else {
                least - ALTERNATIVE_COST * (alternatives.len() - 1) as f64
            };
            for action in alternatives
                .iter()
                .map(|candidate| self.action(kind, *candidate))
                .filter(|action| !action.is_empty())
            {
                prior -= if used.contains(&action) {
                    REPEATED_ACTION_COST
                } else {
                    0.0
                };
                used.push(action);
            }
        }
        prior
    }

    pub fn prior(&self, kind: usize, candidate: usize) -> f64 {
        self.candidates
            .get(kind)
            .and_then(|all| all.get(candidate))
            .map_or(0.0, |candidate| candidate.prior)
    }

    fn evaluate_at(
        &mut self,
        kind: usize,
        candidate: usize,
        places: &[Place],
    ) -> Option<CandidateResult> {
        let mut explains = Vec::new();
        let mut successors: Vec<Rc<[usize]>> = Vec::new();
        for (number, (event, current_states)) in places.iter().enumerate() {
            if self.always_fails(kind, candidate) || (number == FIRST && !explains.contains(&true))
            {
                return None;
            }
            let next_states = self.follow(candidate, *event, current_states);
            explains.push(!next_states.is_empty());
            successors.push(Rc::from(next_states));
        }
        let explained = explains.iter().filter(|explains| **explains).count();
        if explained == 0 || (explained as f64) < MIN_SHARE * places.len() as f64 {
            return None;
        }
        let places: Vec<&Place> = places
            .iter()
            .zip(&explains)
            .filter(|(_, explains)| **explains)
            .map(|(place, _)| place)
            .collect();
        let bits = self.bits(kind, candidate, &places);
        Some(CandidateResult {
            candidate,
            explains,
            bits,
            successors,
        })
    }

    /// Returns the bits for one event at these places.
    fn bits(&mut self, kind: usize, candidate: usize, places: &[&Place]) -> f64 {
        let fields = self
            .recording
            .kinds
            .get(kind)
            .map_or(0, |kind| kind.fields.len());
        let mut counts = Evidence::default();
        for number in 0..CHANGES_PER_FIELD * fields {
            // Each field is changed at other places.
            let place = places.get((number + number / fields.max(1)) % places.len().max(1));
            let Some((here, current_states)) = place else {
                break;
            };
            if let Some((field, other)) = self.change_field(kind, *here, number) {
                counts.add(
                    field,
                    !self.follow(candidate, other, current_states).is_empty(),
                );
            }
        }
        counts.bits()
    }

    /// Returns single candidates, and sets of alternatives that explain more events together.
    pub fn choices(&self, kind: usize, tried: &[CandidateResult]) -> Vec<Choice> {
        let mut found: Vec<Choice> = Vec::new();
        for (rank, one) in tried.iter().enumerate() {
            if rank < MAX_SINGLE || self.is_nothing(kind, one.candidate) {
                found.push(Choice {
                    alternatives: vec![one.candidate],
                });
            }
            if rank < MAX_CHAINS {
                let chain = self.chain(kind, one, tried);
                if !found.contains(&chain) {
                    found.push(chain);
                }
            }
        }
        found
    }

    fn is_nothing(&self, kind: usize, candidate: usize) -> bool {
        self.form(kind, candidate) == 0
    }

    pub fn form(&self, kind: usize, candidate: usize) -> usize {
        self.candidates
            .get(kind)
            .and_then(|all| all.get(candidate))
            .map_or(0, |candidate| candidate.form)
    }

    /// Adds alternatives as long as they gain more than they cost. The strictest comes first. All have different forms.
    pub fn chain(&self, kind: usize, first: &CandidateResult, tried: &[CandidateResult]) -> Choice {
        let mut members = vec![first];
        let mut event_bits: Vec<f64> = first.event_bits().collect();
        let form = |tried: &CandidateResult| self.form(kind, tried.candidate);
        while members.len() < MAX_ALTERNATIVES {
            let gain = |other: &CandidateResult| {
                other
                    .event_bits()
                    .zip(&event_bits)
                    .map(|(more, event_bits)| (more - event_bits).max(0.0))
                    .sum::<f64>()
            };
            let new = tried
                .iter()
                .filter(|other| members.iter().all(|known| form(known) != form(other)));
            // The first of equal candidates has the best name.
            let best = new
                .map(|other| (other, gain(other)))
                .min_by(|a, b| b.1.total_cmp(&a.1));
            let Some((best, _)) = best.filter(|(_, gain)| *gain > ALTERNATIVE_COST) else {
                break;
            };
            event_bits = best
                .event_bits()
                .zip(&event_bits)
                .map(|(more, event_bits)| more.max(*event_bits))
                .collect();
            members.push(best);
        }
        members.sort_by(|a, b| b.strictness().total_cmp(&a.strictness()));
        Choice {
            alternatives: members.into_iter().map(|member| member.candidate).collect(),
        }
    }
}

impl CandidateResult {
    /// Returns how few events the candidate allows, in bits.
    pub fn strictness(&self) -> f64 {
        let explained = self
            .explains
            .iter()
            .filter(|explains| **explains)
            .count()
            .max(1);
        self.bits + (self.explains.len() as f64 / explained as f64).log2()
    }

    /// Returns the bits for each event that was tried.
    fn event_bits(&self) -> impl Iterator<Item = f64> {
        self.explains
            .iter()
            .map(|explains| if *explains { self.bits + 0.5 } else { 0.0 })
    }
}

/// The number of stuck executions that lead to another alternative, and the number of alternatives that are tried.
const MIN_STUCK: usize = 2;
const MAX_ADDED: usize = 3;

impl Search<'_> {
    /// Returns the kind at which most executions are stuck, if it may have more alternatives.
    pub fn blocked_kind(&self, hypothesis: &Hypothesis) -> Option<usize> {
        let mut stuck = vec![0_usize; hypothesis.choices.len()];
        for (number, _) in hypothesis
            .runs
            .iter()
            .enumerate()
            .filter(|(_, run)| run.stuck)
        {
            let kind = self
                .next_event(hypothesis, number)
                .map(|event| self.recording.kind_of(event));
            if let Some(count) = kind.and_then(|kind| stuck.get_mut(kind)) {
                *count += 1;
            }
        }
        let open = |kind: usize| {
            hypothesis.given_up.get(kind) == Some(&false)
                && hypothesis
                    .choices
                    .get(kind)
                    .and_then(Option::as_ref)
                    .is_some_and(|choice| choice.alternatives.len() < MAX_ALTERNATIVES)
        };
        let all = stuck
            .into_iter()
            .enumerate()
            .filter(|(kind, count)| *count >= MIN_STUCK && open(*kind));
        all.max_by_key(|(kind, count)| (*count, std::cmp::Reverse(*kind)))
            .map(|(kind, _)| kind)
    }

    /// Returns the hypotheses with another alternative for a kind, and the one that gives up on the stuck executions.
    pub fn add_alternative(&mut self, hypothesis: &Hypothesis, kind: usize) -> Vec<Hypothesis> {
        let mut without = hypothesis.clone();
        if let Some(given_up) = without.given_up.get_mut(kind) {
            *given_up = true;
        }
        let mut all = vec![without];
        let Some(Some(choice)) = hypothesis.choices.get(kind).cloned() else {
            return all;
        };
        let places = self.waiting_places(hypothesis, kind, true);
        let tried = self.evaluate_candidates(kind, &places);
        let form = |candidate: &usize| self.form(kind, *candidate);
        let new = tried.iter().filter(|tried| {
            choice
                .alternatives
                .iter()
                .all(|known| form(known) != form(&tried.candidate))
        });
        let choices: Vec<Choice> = new
            .take(MAX_ADDED)
            .map(|tried| Choice {
                alternatives: choice
                    .alternatives
                    .iter()
                    .copied()
                    .chain([tried.candidate])
                    .collect(),
            })
            .collect();
        for choice in choices {
            let mut next = hypothesis.clone();
            for number in 0..next.runs.len() {
                let here = self
                    .next_event(&next, number)
                    .is_some_and(|event| self.recording.kind_of(event) == kind);
                if let Some(run) = next.runs.get_mut(number).filter(|run| run.stuck && here) {
                    run.stuck = false;
                    if let Some(failed) = next.failed.get_mut(kind) {
                        *failed = failed.saturating_sub(1);
                    }
                }
            }
            all.push(self.with_choice(&next, kind, choice));
        }
        all
    }
}

/// The maximum number of rounds of repairs.
const MAX_ROUNDS: usize = 5;

/// The number of simpler candidates that are tried, and the share of the score that counts as noise.
const MAX_SIMPLER: usize = 3;
const NOISE: f64 = 0.005;

/// The number of additional alternatives that are tried in a repair.
const MAX_OTHERS: usize = 8;

impl Search<'_> {
    /// Tries other choices for each kind, one at a time, as long as the score improves.
    pub fn repair(&mut self, hypothesis: Hypothesis) -> Hypothesis {
        let mut best = hypothesis;
        for _ in 0..MAX_ROUNDS {
            let before = best.score();
            for kind in 0..best.choices.len() {
                for choice in self.others(&best, kind) {
                    let tried = self.with(&best, kind, choice);
                    if self.is_over() {
                        return best;
                    }
                    if tried.score() > best.score() + 1.0 {
                        best = tried;
                    }
                }
            }
            if best.score() <= before {
                break;
            }
        }
        best
    }

    /// Returns the hypothesis with another choice for a kind, evaluated from the start. Kinds that were never reached
    /// are searched again.
    pub fn with(&mut self, hypothesis: &Hypothesis, kind: usize, choice: Choice) -> Hypothesis {
        let mut other = self.start();
        other.choices.clone_from(&hypothesis.choices);
        for (kind, choice) in other.choices.iter_mut().enumerate() {
            let explained_places = hypothesis.explained(kind) > 0;
            choice.take_if(|_| !explained_places);
        }
        if let Some(place) = other.choices.get_mut(kind) {
            *place = Some(choice);
        }
        other.prior = self.prior_of(&other);
        self.advance(&mut other);
        while let Some(kind) = self.next_open_kind(&other) {
            let split = self.choose_action(&other, kind);
            let Some(next) = split
                .into_iter()
                .max_by(|a, b| a.score().total_cmp(&b.score()))
            else {
                break;
            };
            other = next;
        }
        self.add_correlations(other)
    }

    /// Returns other choices for a kind: single candidates, sets of alternatives, and the current choice with one more
    /// alternative.
    fn others(&mut self, hypothesis: &Hypothesis, kind: usize) -> Vec<Choice> {
        let Some(Some(choice)) = hypothesis.choices.get(kind).cloned() else {
            return Vec::new();
        };
        if self.candidates.get(kind).is_none_or(|all| all.len() < 2) {
            return Vec::new();
        }
        let mut places = self.waiting_places(hypothesis, kind, true);
        places.extend(self.explained_places(hypothesis, kind));
        let tried = self.evaluate_candidates(kind, &places);
        let mut others = self.choices(kind, &tried);
        others.extend(
            tried
                .iter()
                .take(MAX_OTHERS)
                .filter_map(|one| self.insert(kind, &choice, one, &tried)),
        );
        others.retain(|other| *other != choice);
        others
    }

    /// Returns a choice with one more alternative, before those that are less strict.
    fn insert(
        &self,
        kind: usize,
        choice: &Choice,
        one: &CandidateResult,
        tried: &[CandidateResult],
    ) -> Option<Choice> {
        let form = |candidate: usize| self.form(kind, candidate);
        if choice.alternatives.len() >= MAX_ALTERNATIVES
            || choice
                .alternatives
                .iter()
                .any(|known| form(*known) == form(one.candidate))
        {
            return None;
        }
        let of = |candidate: &usize| tried.iter().find(|tried| tried.candidate == *candidate);
        let less =
            |known: &usize| of(known).is_some_and(|known| known.strictness() < one.strictness());
        let place = choice
            .alternatives
            .iter()
            .position(less)
            .unwrap_or(choice.alternatives.len());
        let mut more = choice.clone();
        more.alternatives.insert(place, one.candidate);
        Some(more)
    }

    /// Replaces choices by simpler ones with the same score: steps that change nothing, or actions that no other kind
    /// has.
    pub fn simplify(&mut self, hypothesis: Hypothesis) -> Hypothesis {
        let mut best = hypothesis;
        for kind in 0..best.choices.len() {
            if self.candidates.get(kind).is_none_or(|all| all.len() < 2) {
                continue;
            }
            let explained_places = self.explained_places(&best, kind);
            let tried = self.evaluate_candidates(kind, &explained_places);
            let all = tried
                .iter()
                .filter(|tried| !tried.explains.contains(&false))
                .take(MAX_SIMPLER);
            let candidates: Vec<usize> = all.map(|tried| tried.candidate).collect();
            for candidate in candidates.into_iter().chain(self.no_change(kind)) {
                let other = self.with(
                    &best,
                    kind,
                    Choice {
                        alternatives: vec![candidate],
                    },
                );
                let stuck = |hypothesis: &Hypothesis| {
                    hypothesis.runs.iter().filter(|run| run.stuck).count()
                };
                let as_good =
                    other.score() - other.prior >= (best.score() - best.prior) * (1.0 - NOISE);
                if !self.is_over()
                    && as_good
                    && stuck(&other) <= stuck(&best)
                    && other.prior > best.prior
                {
                    best = other;
                }
            }
        }
        best
    }

    fn no_change(&self, kind: usize) -> Option<usize> {
        self.candidates
            .get(kind)?
            .iter()
            .position(|candidate| candidate.form == 0)
    }

    /// Returns, for each kind, other candidates that explain as much.
    pub fn equivalents(&mut self, hypothesis: &Hypothesis) -> Vec<Vec<usize>> {
        let mut found = Vec::new();
        for kind in 0..hypothesis.choices.len() {
            let mut fitting = Vec::new();
            if self.candidates.get(kind).is_some_and(|all| all.len() > 1) {
                let explained_places = self.explained_places(hypothesis, kind);
                let tried = self.evaluate_candidates(kind, &explained_places);
                let chosen = hypothesis
                    .choices
                    .get(kind)
                    .cloned()
                    .flatten()
                    .unwrap_or_default();
                let all = tried
                    .iter()
                    .filter(|tried| !tried.explains.contains(&false))
                    .take(MAX_SIMPLER);
                let new = |other: &usize| {
                    chosen
                        .alternatives
                        .iter()
                        .all(|chosen| self.action(kind, *chosen) != self.action(kind, *other))
                };
                let others = all.map(|tried| tried.candidate).filter(new);
                for candidate in others.collect::<Vec<_>>() {
                    let other = self.with(
                        hypothesis,
                        kind,
                        Choice {
                            alternatives: vec![candidate],
                        },
                    );
                    let as_good = other.score() >= hypothesis.score() * (1.0 - NOISE);
                    if !self.is_over()
                        && as_good
                        && other.failed.iter().sum::<usize>() <= hypothesis.failed.iter().sum()
                    {
                        fitting.push(candidate);
                    }
                }
            }
            found.push(fitting);
        }
        found
    }
}
