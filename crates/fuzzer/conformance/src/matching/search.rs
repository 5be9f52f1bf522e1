//! A best-first search for the spec steps that explain one state report.
//!
//! A step that gets closer to the report is free, so a batch may take any number of steps. Any other
//! step is a *detour*, such as a message that a node sends to itself. Detours cost 1, or 2 if they
//! lead away from the report, and cheaper paths are tried first.

use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::rc::Rc;

use modelfuzz_core::state::FaultAction;
use modelfuzz_tla::fast::{StateRef, Word};
use modelfuzz_tla::hash::{Map, Set, mix};
use modelfuzz_tla::source::Span;
use modelfuzz_tla::{EvalError, cold_sort};
use smallvec::SmallVec;

use super::Context;
use super::candidate::Candidate;
use super::fate::Fate;
use super::focus::Effort;
use super::goal::Goal;
use super::history::{Entry, HandledKinds, Hypothesis, Path};

/// The number of candidates at which a search gives up.
const MAX_CANDIDATES: usize = 50_000;

/// A search with fewer candidates than this continues beyond the bound on detours. Specs with a long
/// chain of internal steps, such as PlusCal labels, then need no tuning.
const SMALL_SEARCH: usize = 300;

/// A stage to run. The fields are in order of priority.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Task {
    cost: usize,
    is_last_resort: bool,
    hints_left: usize,
    distance: u64,
    candidate: Reverse<usize>,
    stage: Stage,
}

pub struct Search<'a, 'm> {
    pub context: &'a mut Context<'m>,
    pub goal: &'a Goal<'a>,
    pub history: &'a [Rc<Entry>],
    pub effort: Effort,
    /// The starting states come first, in their original order.
    pub candidates: Vec<Candidate<'a>>,
    /// The lowest cost at which each state was reached.
    seen: Map<u64, usize>,
    tasks: BinaryHeap<Reverse<Task>>,
    matches: Vec<usize>,
    /// The cost up to which every path is tried.
    bound: usize,
    /// The number of candidates below which the bound does not apply.
    small: usize,
    /// Whether the search gave up before it had tried everything within the bound.
    pub gave_up: bool,
    /// Whether the bound has cut off a series of steps that no report would show.
    pub cut_hidden_steps: bool,
    /// A guard that counts as true in every action, to see whether it alone causes a mismatch.
    pub ignored_guard: Option<Span>,
    /// A kind of message that the node does not hold, to see whether the report depends on it.
    pub withheld_kind: Option<String>,
    /// Whether the search looks only for paths whose first step uses an input.
    pub is_at_once: bool,
    /// Caches [`Search::fewest_lost`] by the key of the candidate.
    pub fewest_lost: Map<u64, u32>,
    /// Caches each action's subsets of its open sets.
    pub subsets: Map<usize, Vec<Word>>,
    /// Caches whether earlier reports have sent all inputs.
    pub has_sent_inputs: OnceCell<bool>,
    /// Caches [`Search::fate`].
    pub fates: Map<u64, Fate>,
    /// Caches the pattern of each of the report's messages.
    pub patterns: Vec<Word>,
    /// Caches [`Search::detour_patterns`].
    pub detour_patterns: Vec<Word>,
}

impl<'a, 'm> Search<'a, 'm> {
    pub fn new(
        context: &'a mut Context<'m>,
        goal: &'a Goal<'a>,
        history: &'a [Rc<Entry>],
        effort: Effort,
    ) -> Search<'a, 'm> {
        Search {
            bound: context.matcher.max_detours,
            small: SMALL_SEARCH,
            context,
            goal,
            history,
            effort,
            candidates: Vec::with_capacity(2),
            seen: Map::default(),
            tasks: BinaryHeap::new(),
            matches: Vec::new(),
            gave_up: false,
            ignored_guard: None,
            withheld_kind: None,
            cut_hidden_steps: false,
            is_at_once: false,
            fewest_lost: Map::default(),
            subsets: Map::default(),
            has_sent_inputs: OnceCell::new(),
            fates: Map::default(),
            patterns: Vec::new(),
            detour_patterns: Vec::new(),
        }
    }

    /// Returns the indices of the candidates that explain the report, the most likely one first.
    pub fn run(&mut self, sources: &[Hypothesis]) -> Result<Vec<usize>, EvalError> {
        let mut starts = SmallVec::<Candidate<'a>, 1>::new();
        let mut alternatives = Vec::new();
        for source in sources.iter().enumerate() {
            let mut start = self.goal.start(self.context, source, self.effort)?;
            if self.goal.fault == Some(FaultAction::Loss) {
                let mut lossy = start.clone();
                self.spare_shared_messages(&mut start);

                // In a queue, the spec's copy may stand in the way of the messages behind it.
                let is_queued = lossy
                    .inputs
                    .iter()
                    .any(|(_, matching)| matching[0].is_queued);
                if self.effort == Effort::Thorough && is_queued && start.unhandled < lossy.unhandled
                {
                    lossy.variant = mix(lossy.variant, self.history.len() as u64);
                    alternatives.push(lossy);
                }
            }
            starts.push(start);
        }
        starts.extend(alternatives);

        // Most inputs are handled at once, and one explanation is all that a greedy search needs.
        if self.effort == Effort::Greedy {
            let matches = self.handle_at_once(&starts)?;
            if !matches.is_empty() || self.gave_up {
                return Ok(matches);
            }
        }

        for mut start in starts {
            start.may_lose = match self.effort {
                Effort::Greedy => start.lost(),
                Effort::Thorough => self.fewest_lost(&start)?,
            };
            self.add_start(start);
        }

        // A spec may have thousands of initial states. Rather than searching from each, the first
        // reports only select among them, if they can.
        if !self.matches.is_empty() && self.is_start_up() {
            self.tasks.clear();
        }

        let mut first = 0;
        loop {
            self.run_tasks()?;
            let Some(nearest) = self.unfinished_batch(first) else {
                return Ok(self.distinct_matches());
            };

            first = self.candidates.len();
            self.bound = nearest.cost + self.context.matcher.max_detours;
            self.seen.clear();
            self.add(nearest);
        }
    }

    /// Searches from these candidates, and tries no path beyond the bound on detours.
    pub fn run_bounded(
        &mut self,
        starts: impl Iterator<Item = Candidate<'a>>,
    ) -> Result<Vec<usize>, EvalError> {
        for start in starts {
            self.add_start(start);
        }

        let small = std::mem::take(&mut self.small);
        self.run_tasks()?;
        self.small = small;

        self.seen.clear();
        self.tasks.clear();
        Ok(self.distinct_matches())
    }

    /// Returns whether the report is at most one detour away from a candidate of this search.
    pub fn leads_to_match(
        &mut self,
        candidate: Candidate<'a>,
        ignored_guard: Option<Span>,
    ) -> bool {
        let mut rest = Search::new(self.context, self.goal, self.history, Effort::Greedy);
        (rest.bound, rest.small) = (candidate.cost + 1, 0);
        rest.ignored_guard = ignored_guard;
        rest.add(Candidate {
            step: None,
            ..candidate
        });
        rest.run_tasks().is_ok() && !rest.matches.is_empty()
    }

    /// Returns the nearest candidate since `first`, if the bound stopped a failed search while its
    /// detours were still paying off. A batch may need one for every item.
    fn unfinished_batch(&self, first: usize) -> Option<Candidate<'a>> {
        if self.effort == Effort::Greedy || self.gave_up || !self.matches.is_empty() {
            return None;
        }

        let round = self.candidates.iter().enumerate().skip(first);
        let (index, nearest) =
            round.min_by_key(|(_, next)| (next.hints_left, next.distance(), next.cost))?;

        // One expensive improvement is no sign of a batch.
        let mut record = u64::MAX;
        let mut costs = Set::default();
        for next in self.path(index).into_iter().map(|at| &self.candidates[at]) {
            if next.distance() < record && next.cost > 0 {
                costs.insert(next.cost);
            }
            record = record.min(next.distance());
        }

        let spent = nearest.cost - self.candidates[first].cost;
        (costs.len() > 1 && 2 * spent > self.context.matcher.max_detours).then(|| nearest.clone())
    }

    fn run_tasks(&mut self) -> Result<(), EvalError> {
        while let Some(Reverse(task)) = self.tasks.pop() {
            if !self.is_worth_running(&task) {
                let Candidate {
                    cost, hidden_cost, ..
                } = self.candidates[task.candidate.0];
                let is_hidden =
                    hidden_cost == cost && cost >= self.context.matcher.max_detours.max(1);
                self.cut_hidden_steps |= is_hidden && self.goal.has_hidden_steps();
                continue;
            }

            self.run_stage(task.candidate.0, task.stage)?;
            if self.gave_up || self.is_exhausted() {
                self.gave_up = true;
                break;
            }
        }
        Ok(())
    }

    pub fn is_exhausted(&self) -> bool {
        self.candidates.len() >= MAX_CANDIDATES || self.context.is_spent()
    }

    /// Returns whether this is a simulated node's first report.
    pub fn is_start_up(&self) -> bool {
        let mut earlier = self.history.iter().flat_map(|entry| &entry.report.nodes);
        self.goal.report.trigger.is_local()
            && !earlier.any(|state| state.node.to_node() == self.goal.actor)
    }

    fn is_worth_running(&self, task: &Task) -> bool {
        let is_bounded = task.cost <= self.bound;
        let Some(first) = self.matches.first() else {
            return is_bounded || self.candidates.len() < self.small;
        };

        let cheapest = self.candidates[*first].cost;
        if self.effort == Effort::Greedy {
            let is_done = self
                .matches
                .iter()
                .any(|index| self.is_complete(&self.candidates[*index]));
            return !is_done && task.cost <= cheapest;
        }

        let Some(cheapest) = self.cheapest_match() else {
            return is_bounded;
        };
        let may_differ = self.may_differ(&self.candidates[task.candidate.0]);
        task.cost <= cheapest || (is_bounded && self.goal.has_hidden_steps() && may_differ)
    }

    /// Returns the cost of the first match. For a thorough search, that must send all that the code has sent.
    pub(super) fn cheapest_match(&self) -> Option<usize> {
        let mut matches = self.matches.iter().map(|index| &self.candidates[*index]);
        let first = matches.find(|it| self.effort == Effort::Greedy || it.extra_copies() == 0);
        first.map(|candidate| candidate.cost)
    }

    /// Returns whether a match has handled its input, and has not made the code owe another message.
    fn is_complete(&self, candidate: &Candidate<'_>) -> bool {
        candidate.loose_ends() == 0 && candidate.debts() <= self.candidates[0].debts()
    }

    /// Once there is a match, a costlier path matters only if it changes hidden variables, or in the last attempt.
    pub fn may_differ(&self, candidate: &Candidate<'_>) -> bool {
        self.goal.tracks_held_messages()
            || self
                .cheapest_match()
                .is_none_or(|cheapest| candidate.cost - candidate.hidden_cost <= cheapest)
    }

    /// Adds a candidate unless an equal one has cost no more, and returns whether it did.
    pub fn add_if_new(&mut self, candidate: Candidate<'a>) -> bool {
        let key = self.key(&candidate);
        if self
            .seen
            .get(&key)
            .is_some_and(|known| *known <= candidate.cost)
        {
            return false;
        }

        self.seen.insert(key, candidate.cost);
        self.add(candidate);
        true
    }

    fn add_start(&mut self, start: Candidate<'a>) {
        self.seen.insert(self.key(&start), 0);
        self.add(start);
    }

    fn add(&mut self, candidate: Candidate<'a>) {
        let index = self.candidates.len();
        if candidate.is_match() && !(candidate.is_overrun && self.effort == Effort::Thorough) {
            self.matches.push(index);
        }

        // Steps after a match are left to the report that needs them.
        let is_done = candidate.is_match()
            && candidate.loose_ends() == 0
            && !self.has_perishable_steps(&candidate);
        let has_hint = candidate.hints_left > 0;
        self.candidates.push(candidate);

        if has_hint {
            self.schedule(index, Stage::Hint);
        }
        if !is_done {
            self.schedule(index, Stage::Progress(0));
        }
    }

    pub fn schedule(&mut self, index: usize, stage: Stage) {
        let candidate = &self.candidates[index];
        self.tasks.push(Reverse(Task {
            cost: candidate.cost + usize::from(stage >= Stage::Detours),
            is_last_resort: stage == Stage::EarlierMessages,
            hints_left: candidate.hints_left,
            distance: candidate.distance(),
            candidate: Reverse(index),
            stage,
        }));
    }

    /// Hashes everything that determines how the search continues from a candidate.
    pub fn key(&self, candidate: &Candidate<'_>) -> u64 {
        let progress = [
            candidate.unsent as u64,
            (candidate.unsent >> 64) as u64,
            candidate.unhandled as u64,
            candidate.handled as u64 ^ (candidate.handled >> 64) as u64,
            candidate.may_lose.min(candidate.lost()).into(),
            (candidate.is_quiet && candidate.may_lose < candidate.lost()).into(),
            candidate.hints_left as u64,
            (candidate.debts() as u64) << 1 | u64::from(candidate.has_request),
        ];
        let relevant = self.goal.reported.relevant;
        let state = self
            .context
            .hash_variables(candidate.state, relevant, candidate.variant);
        progress.into_iter().fold(state, mix)
    }

    /// Ranks the matches, and drops those that differ from a better one only in ways that do not matter.
    fn distinct_matches(&mut self) -> Vec<usize> {
        let mut matches = std::mem::take(&mut self.matches);
        if matches.len() < 2 {
            return matches;
        }

        let rank = |index: &usize| {
            let candidate = &self.candidates[*index];
            (
                (candidate.extra_copies().count_ones(), candidate.cost),
                candidate.debts(),
                candidate.unhandled,
                candidate.loose_ends(),
            )
        };
        cold_sort::sort_by_key(&mut matches, rank);
        let best = rank(&matches[0]);

        if self.effort == Effort::Greedy {
            matches.retain(|index| rank(index) == best);
        } else if self.goal.fault.is_some() {
            // Code can ignore a message, but not a fault.
            matches.retain(|index| self.candidates[*index].unhandled <= best.2);
        }

        for index in &matches {
            // A further copy in a queue may stand in the way of the messages behind it.
            let candidate = &self.candidates[*index];
            if candidate.extra_copies().count_ones() > best.0.0
                && self.has_queue(self.candidates[matches[0]].state)
            {
                self.candidates[*index].variant = mix(candidate.variant, self.history.len() as u64);
            }
        }

        let mut identities = Set::default();
        matches.retain(|index| identities.insert(self.identity(&self.candidates[*index])));
        matches
    }

    /// Returns the candidates from a starting state to this one.
    pub fn path(&self, mut index: usize) -> SmallVec<usize, 8> {
        let mut path = SmallVec::from([index]);
        while let Some((parent, _)) = self.candidates[index].step {
            index = parent;
            path.push(index);
        }

        path.reverse();
        path
    }
}

impl Context<'_> {
    /// Adds the values of some variables to a hash.
    pub fn hash_variables(&self, state: StateRef, variables: u64, mut hash: u64) -> u64 {
        // The last bit stands for all further variables.
        let values = self.evaluator.values(state);
        let mut left = variables;
        while left != 0
            && let index = left.trailing_zeros() as usize
            && index < values.len()
        {
            let end = if index == 63 { values.len() } else { index + 1 };
            for value in &values[index..end] {
                hash = mix(hash, self.evaluator.fingerprint(*value));
            }
            left &= left - 1;
        }
        hash
    }
}

impl Search<'_, '_> {
    /// Returns the steps that lead to a candidate.
    pub fn steps(&self, index: usize) -> Path {
        let path = self.path(index);
        let candidates = path.iter().map(|index| &self.candidates[*index]);
        let steps = candidates.filter_map(|next| Some((next.step.clone()?.1, next.state)));
        Path {
            source: self.candidates[index].source,
            steps: steps.collect(),
            variant: self.candidates[index].variant,
            held: self.candidates[index].held,
            omitted: self.candidates[index].omitted.clone(),
            extra_copies: self.candidates[index].extra_copies(),
            handled: HandledKinds::new(),
        }
    }
}

/// The successors of a candidate are generated in stages, because the first few usually suffice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// The next hinted step.
    Hint,
    /// Free steps, from this position in three passes over the actions.
    Progress(usize),
    Detours,
    /// Steps that handle a message from an earlier report. They count as detours.
    EarlierMessages,
}

impl Stage {
    pub fn inbox(self) -> Inbox {
        match self {
            Stage::EarlierMessages => Inbox::WithEarlier,
            _ => Inbox::Current,
        }
    }
}

/// The messages that a step may choose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Inbox {
    /// The next input, and what the node has just sent to itself.
    Current,
    /// Also the other inputs, and all messages that the node holds.
    WithEarlier,
}
