//! Divides the work between passes over the lines, and keeps the result of the best pass.

use modelfuzz_tla::State;

use crate::Settings;
use crate::candidate::Candidate;
use crate::events::Events;
use crate::forms::STUTTERING;
use crate::hypothesis::Hypothesis;
use crate::pass::{Pass, Stage, normalize};
use crate::stepper::Stepper;

/// The margin, in bits, by which a later pass must win. A smaller gain is noise.
const MIN_GAIN: f64 = 4.0;

/// Divisors that derive one pass's budget from the remaining work.
const SHARES: u64 = 2;
const SHARES_FOR_REPAIRS: u64 = 8;

/// The search state.
pub(crate) struct Search<'a> {
    stepper: &'a mut Stepper,
    events: &'a Events,
    settings: Settings,
    /// The hypothesis before the first line.
    start: Hypothesis,
    /// The hypotheses from the best pass, best first.
    pub beam: Vec<Hypothesis>,
    /// That pass's best score after each line.
    scores: Vec<f64>,
    /// Whether any pass exhausted its budget.
    pub reached_limit: bool,
}

impl<'a> Search<'a> {
    pub fn new(
        stepper: &'a mut Stepper,
        events: &'a Events,
        initial: Vec<State>,
        settings: Settings,
    ) -> Search<'a> {
        let start = Hypothesis {
            kinds: vec![Vec::new(); events.kinds.len()],
            states: vec![normalize(initial).into(); events.runs],
            unexplained: 0,
            score: f64::NEG_INFINITY,
            forms: Vec::new(),
        };

        Search {
            stepper,
            events,
            settings,
            beam: vec![start.clone()],
            start,
            scores: Vec::new(),
            reached_limit: false,
        }
    }

    /// Runs passes until every line has an action or no pass finds a better hypothesis.
    ///
    /// Complex operators explain many lines by chance and can push a simple, correct hypothesis out
    /// of the beam, so each stage runs its own passes.
    pub fn run(&mut self) {
        for stage in [Stage::Given, Stage::Open, Stage::Alternatives] {
            let all_candidates = vec![Vec::new(); self.events.kinds.len()];
            self.pass(stage, all_candidates, SHARES);
            while self.repair(stage) {}

            if (0..self.events.kinds.len()).all(|kind| self.is_solved(kind)) {
                break;
            }
        }
    }

    /// Searches again for one kind at a time, while the other kinds keep their candidates. Returns
    /// whether this found a better hypothesis.
    ///
    /// A log's first lines introduce many kinds but carry little information. The beam cannot hold
    /// every combination of their candidates, but it can hold all the candidates for one kind.
    fn repair(&mut self, stage: Stage) -> bool {
        let mut is_better = false;
        for kind in 0..self.events.kinds.len() {
            if !self.is_solved(kind) {
                let mut allowed = self.best_candidates();
                allowed[kind].clear();
                is_better |= self.pass(stage, allowed, SHARES_FOR_REPAIRS);
            }
        }
        is_better
    }

    /// Returns whether the best hypothesis explains all lines, and has an action for a kind.
    fn is_solved(&self, kind: usize) -> bool {
        let best = &self.beam[0];
        let is_skipped = |&(other, form): &(usize, usize)| other == kind && form == STUTTERING;

        self.scores.len() == self.events.lines.len()
            && best.unexplained == 0
            && !best.forms.iter().any(is_skipped)
    }

    /// Returns the best hypothesis's candidates for each kind, without their results.
    fn best_candidates(&self) -> Vec<Vec<Candidate>> {
        let mut all = Vec::new();
        for (kind, alternatives) in self.events.kinds.iter().zip(&self.beam[0].kinds) {
            let old = alternatives.iter().flat_map(|one| &one.candidates);
            let mut calls: Vec<_> = old.map(|one| (one.form, one.sources.to_vec())).collect();

            // An incorrect action for one kind must not rule out the correct action for another.
            if !calls.is_empty() {
                calls.push((STUTTERING, Vec::new()));
            }
            calls.sort();
            calls.dedup();

            let new = |(form, sources)| Candidate::new(&self.stepper.forms, form, sources, kind);
            all.push(calls.into_iter().map(new).collect());
        }
        all
    }

    /// Runs a pass with a share of the remaining budget. Returns whether it is the best pass so
    /// far.
    fn pass(&mut self, stage: Stage, allowed: Vec<Vec<Candidate>>, shares: u64) -> bool {
        let work = self.stepper.work();
        let mut pass = Pass {
            stepper: self.stepper,
            events: self.events,
            stage,
            allowed,
            unlogged: self.settings.unlogged,
            max_work: work + self.settings.max_work.saturating_sub(work) / shares,
        };

        let outcome = pass.run(self.start.clone(), &self.scores);
        self.reached_limit |= pass.is_over();

        let Some((beam, scores)) = outcome else {
            return false;
        };

        // A higher score does not make up for failing on a log that the best pass so far explains.
        let is_complete = self.scores.len() == self.events.lines.len();
        let explains_less = is_complete && beam[0].unexplained > self.beam[0].unexplained;

        let is_better = !explains_less && beam[0].score > self.beam[0].score + MIN_GAIN;
        if is_better {
            (self.beam, self.scores) = (beam, scores);
        }
        is_better
    }
}
