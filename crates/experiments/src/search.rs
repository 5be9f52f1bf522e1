//! Searches for the actions that kinds of events represent.
//!
//! The search follows recorded executions with the spec. If an execution reaches a kind of event without an action, the
//! hypothesis splits: each new one has another action that explains the event. The score of a hypothesis counts how
//! rarely the spec would allow a changed event in place of the recorded one. An action that allows every event
//! therefore gains almost nothing. A wrong action loses later, when the spec no longer allows the events, or when its
//! states do not match the fields of events (see `correlations`).

use std::rc::Rc;

use modelfuzz_adapter::trace::Event;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value;

use crate::candidates::{Candidate, candidates, values};
use crate::correlations::{FieldCorrelations, Step};
use crate::recording::Recording;
use crate::session::SpecSession;

/// The bits for an explained event, in addition to those of its fields.
const EXPLAINED_BITS: f64 = 0.25;

/// The bits of a field that are not counted, because they may be noise.
const NOISE_BITS: f64 = 0.5;

/// The actions that a kind of event represents.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Choice {
    /// The indices of the candidates. An event represents the first of them that explains it.
    pub alternatives: Vec<usize>,
}

/// The results of a candidate in a hypothesis.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    /// The number of events that it explains.
    pub explained: usize,
    /// For each field, the number of changed values that were tried, and how many of them were allowed.
    pub fields: Vec<[usize; 2]>,
}

/// The progress in one execution.
#[derive(Clone, Debug)]
pub struct Run {
    /// The number of events that are explained.
    pub at: usize,
    /// The states that agree with these events.
    pub current_states: Rc<[usize]>,
    /// Whether the next event has an action that does not explain it.
    pub stuck: bool,
}

/// An assignment of actions to kinds of events.
#[derive(Clone, Debug)]
pub struct Hypothesis {
    /// The actions of each kind. `None` means that the search has not reached the kind yet.
    pub choices: Vec<Option<Choice>>,
    /// The progress in each execution.
    pub runs: Vec<Run>,
    /// The results of each candidate of each kind.
    pub counts: Vec<Vec<Evidence>>,
    /// For each kind, the number of events that are not explained.
    pub failed: Vec<usize>,
    /// The kinds that get no more alternatives, although executions are stuck there.
    pub given_up: Vec<bool>,
    /// How well the names match, in bits.
    pub prior: f64,
    /// How well the fields of events match the states, in bits, or 0 before this is computed.
    pub correlation_bits: f64,
}

impl Evidence {
    /// Returns the bits for one explained event: how rarely changed events would be allowed.
    pub fn bits(&self) -> f64 {
        let field = |[tries, allowed]: &[usize; 2]| {
            (((*tries as f64 + 1.0) / (*allowed as f64 + 1.0)).log2() - NOISE_BITS).max(0.0)
        };
        self.fields.iter().map(field).sum::<f64>() + EXPLAINED_BITS
    }

    /// Counts a changed value of a field.
    pub fn add(&mut self, field: usize, allowed: bool) {
        self.fields.resize(self.fields.len().max(field + 1), [0, 0]);
        if let Some([tries, would]) = self.fields.get_mut(field) {
            *tries += 1;
            *would += usize::from(allowed);
        }
    }
}

impl Hypothesis {
    /// Returns the score of the hypothesis, in bits.
    pub fn score(&self) -> f64 {
        self.counts
            .iter()
            .map(|of_kind| kind_score(of_kind))
            .sum::<f64>()
            + self.prior
            + self.correlation_bits
    }

    /// Returns the number of explained events of a kind.
    pub fn explained(&self, kind: usize) -> usize {
        self.counts.get(kind).map_or(0, |of_kind| {
            of_kind.iter().map(|counts| counts.explained).sum()
        })
    }

    /// Returns the results of a candidate by its position among the alternatives.
    pub fn evidence_mut(&mut self, kind: usize, member: usize) -> Option<&mut Evidence> {
        let of_kind = self.counts.get_mut(kind)?;
        of_kind.resize(of_kind.len().max(member + 1), Evidence::default());
        of_kind.get_mut(member)
    }
}

/// Returns the bits for all events of a kind, minus those that say which alternative explains each event.
fn kind_score(of_kind: &[Evidence]) -> f64 {
    let all: usize = of_kind.iter().map(|counts| counts.explained).sum();
    let each = of_kind
        .iter()
        .filter(|counts| counts.explained > 0)
        .map(|counts| {
            let explained = counts.explained as f64;
            explained * (counts.bits() - (all as f64 / explained).log2())
        });
    each.sum()
}

/// The number of hypotheses that the search keeps.
const MAX_HYPOTHESES: usize = 16;

/// The maximum number of states that may agree with an execution. Others are dropped.
const MAX_STATES: usize = 12;

/// The results of a candidate for a kind that has no action yet.
#[derive(Clone, Debug)]
pub struct CandidateResult {
    /// The index of the candidate.
    pub candidate: usize,
    /// For each event that was tried, whether the candidate explains it.
    pub explains: Vec<bool>,
    /// The bits for one event.
    pub bits: f64,
    /// The next states after each event. Candidates with the same next states cannot be distinguished here.
    pub successors: Vec<Rc<[usize]>>,
}

/// The next states of a step, if it is allowed.
type Successors = Option<Rc<[usize]>>;

/// The state of the search.
pub struct Search<'s> {
    pub session: &'s mut SpecSession,
    /// The recorded events.
    pub recording: &'s Recording,
    /// The executions that the search follows.
    pub chosen: Vec<usize>,
    /// The candidates for each kind of event.
    pub candidates: Vec<Vec<Candidate>>,
    /// Compares fields with states.
    pub correlations: Option<FieldCorrelations>,
    /// The number of spec steps that the search may still evaluate.
    pub steps_left: u64,
    mixed: Vec<(usize, Rc<Event>)>,
    mixtures: Map<(usize, usize, usize), Option<usize>>,
    failing: Vec<Map<usize, (usize, usize)>>,
    values: Map<(usize, usize), Option<Rc<[Value]>>>,
    steps: Map<(usize, usize, usize), Successors>,
}

impl<'s> Search<'s> {
    /// Creates a search over some of the recorded executions.
    pub fn new(
        session: &'s mut SpecSession,
        recording: &'s Recording,
        chosen: Vec<usize>,
        steps_left: u64,
    ) -> Search<'s> {
        let candidates: Vec<_> = recording
            .kinds
            .iter()
            .map(|kind| candidates(&mut *session, recording, kind))
            .collect();
        let failing = vec![Map::default(); candidates.len()];
        Search {
            session,
            recording,
            chosen,
            candidates,
            correlations: None,
            steps_left,
            mixed: Vec::new(),
            mixtures: Map::default(),
            failing,
            values: Map::default(),
            steps: Map::default(),
        }
    }

    /// Returns the next states if an event represents a candidate.
    pub fn step(&mut self, candidate: usize, event: usize, from: usize) -> Option<Rc<[usize]>> {
        // Cached steps count, too, because reading them takes most of the time.
        self.steps_left = self.steps_left.checked_sub(1)?;
        let key = (candidate, event, from);
        if let Some(known) = self.steps.get(&key) {
            return known.clone();
        }
        let found = self.evaluate(candidate, event, from);
        self.steps.insert(key, found.clone());
        found
    }

    fn evaluate(&mut self, candidate: usize, event: usize, from: usize) -> Option<Rc<[usize]>> {
        let (kind, _) = self.event(event)?;
        let args = self.args(kind, candidate, event)?;
        let form = self.candidates.get(kind)?.get(candidate)?.form;
        let next_states = self.session.try_form(form, &args, from);
        let (failed, succeeded) = self.failing.get_mut(kind)?.entry(candidate).or_default();
        *(if next_states.is_some() {
            succeeded
        } else {
            failed
        }) += 1;
        next_states
            .filter(|states| !states.is_empty())
            .map(Rc::from)
    }

    /// Returns whether the step limit is reached. Results after that have no meaning.
    pub fn is_over(&self) -> bool {
        self.steps_left == 0
    }

    /// Returns whether every evaluation of a candidate has failed.
    pub fn always_fails(&self, kind: usize, candidate: usize) -> bool {
        self.failing
            .get(kind)
            .and_then(|known| known.get(&candidate))
            .is_some_and(|(failed, succeeded)| *failed >= 3 && *succeeded == 0)
    }

    fn args(&mut self, kind: usize, candidate: usize, event: usize) -> Option<Rc<[Value]>> {
        if let Some(known) = self.values.get(&(candidate, event)) {
            return known.clone();
        }
        let (_, seen) = self.event(event)?;
        let found = self.candidates.get(kind)?.get(candidate)?;
        let args =
            values(self.session, &seen, self.recording.kinds.get(kind)?, found).map(Rc::from);
        self.values.insert((candidate, event), args.clone());
        args
    }

    /// Returns the next states from any of the current states.
    pub fn follow(
        &mut self,
        candidate: usize,
        event: usize,
        current_states: &[usize],
    ) -> Vec<usize> {
        let mut next_states = Vec::new();
        for from in current_states {
            for state in self
                .step(candidate, event, *from)
                .iter()
                .flat_map(|states| states.iter())
            {
                if !next_states.contains(state) && next_states.len() < MAX_STATES {
                    next_states.push(*state);
                }
            }
        }
        next_states
    }

    /// Returns the hypothesis without any actions.
    pub fn start(&self) -> Hypothesis {
        let current_states: Rc<[usize]> = Rc::from(self.session.initial.as_slice());
        let run = Run {
            at: 0,
            current_states,
            stuck: false,
        };
        let kinds = self.recording.kinds.len();
        Hypothesis {
            choices: vec![None; kinds],
            runs: vec![run; self.chosen.len()],
            counts: vec![Vec::new(); kinds],
            failed: vec![0; kinds],
            given_up: vec![false; kinds],
            prior: 0.0,
            correlation_bits: 0.0,
        }
    }

    /// Returns the next event of an execution.
    pub fn next_event(&self, hypothesis: &Hypothesis, run: usize) -> Option<usize> {
        let at = hypothesis.runs.get(run)?.at;
        self.recording
            .runs
            .get(*self.chosen.get(run)?)?
            .get(at)
            .copied()
    }

    /// Follows each execution as far as the hypothesis explains it.
    pub fn advance(&mut self, hypothesis: &mut Hypothesis) {
        for run in 0..hypothesis.runs.len() {
            while let Some(event) = self.next_event(hypothesis, run) {
                if !self.advance_by_event(hypothesis, run, event) {
                    break;
                }
            }
        }
    }

    /// Follows an execution by one event. Returns whether the hypothesis explains the event.
    pub fn advance_by_event(
        &mut self,
        hypothesis: &mut Hypothesis,
        run: usize,
        event: usize,
    ) -> bool {
        let kind = self.recording.kind_of(event);
        let Some(Some(choice)) = hypothesis.choices.get(kind) else {
            return false;
        };
        let Some(run_of) = hypothesis.runs.get(run).filter(|run| !run.stuck) else {
            return false;
        };
        let (choice, current_states, at) =
            (choice.clone(), run_of.current_states.clone(), run_of.at);
        let (next_states, member) = self.first_explaining(&choice, event, &current_states);
        if let Some(run) = hypothesis.runs.get_mut(run) {
            run.stuck = next_states.is_empty();
            if !next_states.is_empty() {
                (run.at, run.current_states) = (at + 1, Rc::from(next_states.as_slice()));
            }
        }
        let Some(candidate) = choice
            .alternatives
            .get(member)
            .filter(|_| !next_states.is_empty())
        else {
            if let Some(failed) = hypothesis.failed.get_mut(kind) {
                *failed += 1;
            }
            return false;
        };
        let other = self.change_field(kind, event, run + at);
        let allowed = other.map(|(field, other)| {
            (
                field,
                !self.follow(*candidate, other, &current_states).is_empty(),
            )
        });
        if let Some(counts) = hypothesis.evidence_mut(kind, member) {
            counts.explained += 1;
            allowed
                .into_iter()
                .for_each(|(field, allowed)| counts.add(field, allowed));
        }
        true
    }

    /// Returns the next states. From each current state, the event represents the first alternative that explains it.
    /// Also returns the position of this alternative for the first state.
    pub fn first_explaining(
        &mut self,
        choice: &Choice,
        event: usize,
        current_states: &[usize],
    ) -> (Vec<usize>, usize) {
        let (mut next_states, mut by): (Vec<usize>, Option<usize>) = (Vec::new(), None);
        for from in current_states {
            let mut all = choice.alternatives.iter().enumerate();
            let first = all.find_map(|(member, candidate)| {
                Some((member, self.step(*candidate, event, *from)?))
            });
            let Some((member, states)) = first else {
                continue;
            };
            by.get_or_insert(member);
            let new: Vec<usize> = states
                .iter()
                .copied()
                .filter(|state| !next_states.contains(state))
                .collect();
            next_states.extend(
                new.into_iter()
                    .take(MAX_STATES.saturating_sub(next_states.len())),
            );
        }
        (next_states, by.unwrap_or_default())
    }

    /// Replaces a field of an event by the value of another event. Returns the field and the changed event. `number`
    /// selects both.
    pub fn change_field(
        &mut self,
        kind: usize,
        event: usize,
        number: usize,
    ) -> Option<(usize, usize)> {
        let known = self.recording.kinds.get(kind)?;
        let field = number % known.fields.len().max(1);
        let other = *known
            .events
            .get((number * 7919 + 13) % known.events.len().max(1))?;
        if let Some(mixed) = self.mixtures.get(&(event, other, field)) {
            return mixed.map(|mixed| (field, mixed));
        }
        let mixed = self.mix(kind, (event, other, field));
        self.mixtures.insert((event, other, field), mixed);
        mixed.map(|mixed| (field, mixed))
    }

    fn mix(&mut self, kind: usize, (event, other, field): (usize, usize, usize)) -> Option<usize> {
        let name = self.recording.kinds.get(kind)?.fields.get(field)?;
        let value = self.recording.events.get(other)?.1.field(name)?.clone();
        let mut mixed = Event::clone(&self.recording.events.get(event)?.1);
        let (_, place) = mixed.fields.iter_mut().find(|(known, _)| known == name)?;
        // A value that most events have is no evidence, even if few other values would be allowed.
        if *place == value {
            return Some(event);
        }
        *place = value;
        self.mixed.push((kind, Rc::new(mixed)));
        Some(self.recording.events.len() + self.mixed.len() - 1)
    }

    /// Returns a recorded or changed event.
    fn event(&self, number: usize) -> Option<(usize, Rc<Event>)> {
        let mixed = || {
            self.mixed
                .get(number.checked_sub(self.recording.events.len())?)
        };
        self.recording.events.get(number).or_else(mixed).cloned()
    }

    /// Returns the hypothesis with the best score, or the best one so far if the step limit is reached.
    pub fn best(&mut self) -> Hypothesis {
        let mut kept = vec![self.start()];
        let mut done: Option<Hypothesis> = None;
        while !kept.is_empty() {
            let mut next = Vec::new();
            for hypothesis in &kept {
                if let Some(kind) = self.blocked_kind(hypothesis) {
                    next.extend(self.add_alternative(hypothesis, kind));
                    continue;
                }
                match self.next_open_kind(hypothesis) {
                    Some(kind) => next.extend(self.choose_action(hypothesis, kind)),
                    None => {
                        let whole = self.add_correlations(hypothesis.clone());
                        if !self.is_over()
                            && done
                                .as_ref()
                                .is_none_or(|done| done.score() < whole.score())
                        {
                            done = Some(whole);
                        }
                    }
                }
            }
            if self.is_over() {
                break;
            }
            next.sort_by(|a, b| b.score().total_cmp(&a.score()));
            next.truncate(MAX_HYPOTHESES);
            kept = next;
        }
        done.or_else(|| kept.into_iter().next())
            .unwrap_or_else(|| self.start())
    }

    /// Returns the kind without an action that most executions wait for.
    pub fn next_open_kind(&self, hypothesis: &Hypothesis) -> Option<usize> {
        let mut waiting = vec![0_usize; self.recording.kinds.len()];
        for run in 0..hypothesis.runs.len() {
            let Some(event) = self.next_event(hypothesis, run) else {
                continue;
            };
            let kind = self.recording.kind_of(event);
            if hypothesis.choices.get(kind).is_some_and(Option::is_none)
                && let Some(waiting) = waiting.get_mut(kind)
            {
                *waiting += 1;
            }
        }
        let most = waiting.iter().enumerate().filter(|(_, count)| **count > 0);
        most.max_by_key(|(kind, count)| (**count, std::cmp::Reverse(*kind)))
            .map(|(kind, _)| kind)
    }
}

/// An event that a hypothesis explains.
pub struct Explained {
    /// The index of the event.
    pub event: usize,
    /// The states before the event.
    pub before: Rc<[usize]>,
    /// The states after the event.
    pub after: Rc<[usize]>,
}

impl Search<'_> {
    /// Calls `visit` with each event that a hypothesis explains, in the order of the executions.
    pub fn replay(
        &mut self,
        hypothesis: &Hypothesis,
        visit: &mut dyn FnMut(&SpecSession, &Explained),
    ) {
        for (run, followed) in hypothesis.runs.iter().enumerate() {
            let mut before: Rc<[usize]> = Rc::from(self.session.initial.as_slice());
            let recording = self.recording;
            let events = self
                .chosen
                .get(run)
                .and_then(|run| recording.runs.get(*run));
            for event in events.into_iter().flatten().take(followed.at) {
                let choice = hypothesis
                    .choices
                    .get(recording.kind_of(*event))
                    .and_then(Option::as_ref);
                let next_states = choice
                    .map(|choice| self.first_explaining(choice, *event, &before).0)
                    .unwrap_or_default();
                let after = Rc::from(next_states);
                let explained = Explained {
                    event: *event,
                    before,
                    after,
                };
                visit(self.session, &explained);
                before = explained.after;
            }
        }
    }

    /// Adds the bits of fields that match the states.
    pub fn add_correlations(&mut self, mut hypothesis: Hypothesis) -> Hypothesis {
        let Some(mut correlations) = self.correlations.take() else {
            return hypothesis;
        };
        let mut steps: Vec<Vec<Step>> = vec![Vec::new(); self.recording.kinds.len()];
        let recording = self.recording;
        self.replay(&hypothesis, &mut |session, explained| {
            // If several states agree with the execution, use the first. Otherwise an ambiguous hypothesis could look
            // better than a precise one.
            let first = |states: &Rc<[usize]>| session.state(*states.first()?);
            let states = first(&explained.before).zip(first(&explained.after));
            let step = states.map(|(before, after)| Step {
                event: explained.event,
                states: [before, after],
            });
            if let Some(of_kind) = steps.get_mut(recording.kind_of(explained.event)) {
                of_kind.extend(step);
            }
        });
        let bits = steps.iter().enumerate().map(|(kind, steps)| {
            let open = self.open_fields(&hypothesis, kind);
            correlations.bits(recording, kind, steps, &open)
        });
        hypothesis.correlation_bits = bits.sum();
        self.correlations = Some(correlations);
        hypothesis
    }

    /// Returns the fields of a kind that give no parameter.
    fn open_fields(&self, hypothesis: &Hypothesis, kind: usize) -> Vec<usize> {
        let choice = hypothesis.choices.get(kind).and_then(Option::as_ref);
        let candidates = choice.iter().flat_map(|choice| &choice.alternatives);
        let sources = candidates.filter_map(|candidate| self.candidates.get(kind)?.get(*candidate));
        let given: Vec<usize> = sources
            .flat_map(|candidate| &candidate.sources)
            .map(|source| source.field)
            .collect();
        let fields = self
            .recording
            .kinds
            .get(kind)
            .map_or(0, |kind| kind.fields.len());
        (0..fields).filter(|field| !given.contains(field)).collect()
    }
}
