//! A best-first search for the spec steps that explain one state report.
//!
//! A step that gets closer to the report is free, so a batch may take any number of steps. Any other
//! step is a *detour*, such as a message that a node sends to itself. Detours cost 1, or 2 if they
//! lead away from the report, and cheaper paths are tried first.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::rc::Rc;

use modelfuzz_core::state::Trigger;
use modelfuzz_tla::fast::{Word, bit};
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::{ActionId, EvalError};

use super::actions::{Action, FaultAction};
use super::choices::Fate;
use super::goal::{Candidate, Goal, StepKind, mix};
use super::hints::{Hint, HintedSteps};
use super::history::Entry;
use super::{Context, MAX_MEMORY};
use crate::model::frontier::CheckedState;

/// The number of candidates at which a search gives up.
const MAX_CANDIDATES: usize = 50_000;

/// The memory, in 8-byte words, that one search may allocate. States can grow with every step.
const MAX_GROWTH: usize = MAX_MEMORY / 4;

/// A search with fewer candidates than this continues beyond the bound on detours. Specs with a long
/// chain of internal steps, such as PlusCal labels, then need no tuning.
const SMALL_SEARCH: usize = 300;

/// How many explanations to look for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Effort {
    /// Stop at the first one.
    #[default]
    Greedy,
    /// Find all that differ in a way that could matter later.
    Thorough,
}

/// The successors of a candidate are generated in stages, because the first few usually suffice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// The next hinted step.
    Hint,
    /// Free steps, from this position in two passes over the actions.
    Progress(usize),
    Detours,
    /// Steps that handle a message from an earlier report. They count as detours.
    EarlierMessages,
}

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

/// What evaluating an action has added to the search.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Added {
    Nothing,
    Steps,
    /// A step that only sends expected messages. Taking it first rules out no explanation.
    Send,
}

pub(super) struct Search<'a, 'm> {
    pub context: &'a mut Context<'m>,
    pub goal: &'a Goal<'a>,
    pub history: &'a [Rc<Entry>],
    effort: Effort,
    /// The starting states come first, in their original order.
    pub candidates: Vec<Candidate<'a>>,
    /// The lowest cost at which each state was reached.
    seen: Map<u64, usize>,
    tasks: BinaryHeap<Reverse<Task>>,
    matches: Vec<usize>,
    /// The cost up to which every path is tried.
    bound: usize,
    /// The memory size at which the search gives up.
    max_size: usize,
    /// Whether the search gave up before it had tried everything within the bound.
    pub gave_up: bool,
    /// Whether the bound has cut off a series of steps that no report would show.
    pub cut_hidden_steps: bool,
    /// Caches each action's subsets of its open sets.
    pub subsets: Map<usize, Vec<Word>>,
    /// Caches the fates of messages by fingerprint.
    pub fates: Map<u64, Fate>,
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
            max_size: MAX_MEMORY.min(context.evaluator.size() + MAX_GROWTH),
            context,
            goal,
            history,
            effort,
            candidates: Vec::new(),
            seen: Map::default(),
            tasks: BinaryHeap::new(),
            matches: Vec::new(),
            gave_up: false,
            cut_hidden_steps: false,
            subsets: Map::default(),
            fates: Map::default(),
        }
    }

    /// Returns the indices of the candidates that explain the report, the most likely one first.
    pub fn run(&mut self, sources: &[CheckedState]) -> Result<Vec<usize>, EvalError> {
        for source in sources {
            let mut candidate = self.goal.start(self.context, source)?;
            if self.goal.fault == Some(FaultAction::Loss) {
                self.spare_shared_messages(&mut candidate);
            }
            self.seen.insert(self.key(&candidate), 0);
            self.add(candidate);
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
                self.cut_hidden_steps |= is_hidden;
                continue;
            }
            if self.candidates.len() >= MAX_CANDIDATES
                || self.context.evaluator.size() > self.max_size
            {
                self.gave_up = true;
                break;
            }

            let Reverse(index) = task.candidate;
            match task.stage {
                Stage::Hint => self.take_hint(index, Stage::Hint)?,
                Stage::Progress(first) => self.make_progress(index, first)?,
                stage => self.take_detours(index, stage)?,
            }
        }
        Ok(())
    }

    /// Returns whether this is a simulated node's first report.
    pub fn is_start_up(&self) -> bool {
        let mut earlier = self.history.iter().flat_map(|entry| &entry.report.nodes);
        self.goal.report.trigger == Trigger::Local
            && !earlier.any(|state| state.node.to_node() == self.goal.actor)
    }

    fn is_worth_running(&self, task: &Task) -> bool {
        let is_bounded = task.cost <= self.bound;
        let Some(first) = self.matches.first() else {
            return is_bounded || self.candidates.len() < SMALL_SEARCH;
        };

        let cheapest = self.candidates[*first].cost;
        if self.effort == Effort::Greedy {
            let is_done = self
                .matches
                .iter()
                .any(|index| self.candidates[*index].unhandled == 0);
            return !is_done && task.cost <= cheapest;
        }

        let may_differ =
            !task.is_last_resort && self.may_differ(&self.candidates[task.candidate.0]);
        task.cost <= cheapest || (is_bounded && self.goal.reported.hidden != 0 && may_differ)
    }

    /// Once there is a match, a costlier path matters only if it changes hidden variables.
    fn may_differ(&self, candidate: &Candidate<'_>) -> bool {
        let cheapest = self
            .matches
            .first()
            .map(|first| self.candidates[*first].cost);
        cheapest.is_none_or(|cheapest| candidate.cost - candidate.hidden_cost <= cheapest)
    }

    fn add(&mut self, candidate: Candidate<'a>) {
        let index = self.candidates.len();
        if candidate.is_match() {
            self.matches.push(index);
        }

        // Steps after a match are left to the report that needs them.
        let is_done = candidate.is_match() && candidate.unhandled == 0;
        let has_hint = candidate.hints_left > 0;
        self.candidates.push(candidate);

        if has_hint {
            self.schedule(index, Stage::Hint);
        }
        if !is_done {
            self.schedule(index, Stage::Progress(0));
        }
    }

    fn schedule(&mut self, index: usize, stage: Stage) {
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

    fn take_hint(&mut self, index: usize, stage: Stage) -> Result<(), EvalError> {
        let hints = self.goal.hints;
        let Some(hint) = hints.get(hints.len() - self.candidates[index].hints_left) else {
            return Ok(());
        };

        let name = Rc::from(&*hint.event.name);
        for (action, arguments, kind) in
            self.hinted_steps(index, hint, stage == Stage::EarlierMessages)?
        {
            self.expand(
                index,
                stage,
                (action, &name),
                &arguments,
                StepKind {
                    is_hinted: true,
                    ..kind
                },
            )?;
        }
        Ok(())
    }

    /// Returns the actions that a hint allows, with their arguments.
    pub fn hinted_steps(
        &mut self,
        index: usize,
        hint: &Hint,
        with_earlier: bool,
    ) -> Result<Vec<(ActionId, Vec<Word>, StepKind)>, EvalError> {
        let actions = match &hint.steps {
            HintedSteps::Actions(actions) => actions,
            HintedSteps::Operator(id, arguments) => {
                return Ok(vec![(*id, arguments.clone(), StepKind::default())]);
            }
        };

        let inbox = self.inbox(index, with_earlier);
        let mut steps = Vec::new();
        for (number, pins) in actions {
            let mut arguments = self.arguments(*number, inbox)?;
            for (parameter, value) in pins {
                arguments.pin(*parameter, *value);
            }

            let action = &self.context.matcher.actions[*number];
            steps.push((
                action.disjunct.id,
                arguments.0,
                self.kind(action, with_earlier),
            ));
        }
        Ok(steps)
    }

    /// Evaluates actions until one gets closer, and leaves the others for later.
    fn make_progress(&mut self, index: usize, first: usize) -> Result<(), EvalError> {
        let matcher = self.context.matcher;
        let candidate = &self.candidates[index];
        let wanted = self.goal.wanted_variables(self.context, candidate);
        let has_input = candidate.unhandled > 0;
        let inbox = self.inbox(index, false);

        // A node usually handles its input and updates its variables before it sends anything, and
        // state functions are slow to compare. The second pass has all other actions.
        let direct = wanted & !self.goal.reported.hidden & !matcher.message_bit();
        let count = matcher.actions.len();
        for position in first..2 * count {
            let number = position % count;
            let action = &matcher.actions[number];

            let may_handle = has_input && (action.fault.is_some() || self.tests_messages(action));
            let is_likely = may_handle || action.writes & direct != 0;
            if is_likely != (position < count) || (!is_likely && action.writes & wanted == 0) {
                continue;
            }

            match self.take_action(index, Stage::Progress(first), number, inbox)? {
                Added::Nothing => {}
                // Otherwise the search would try every order of a broadcast's messages.
                Added::Send => return Ok(()),
                Added::Steps => {
                    self.schedule(index, Stage::Progress(position + 1));
                    return Ok(());
                }
            }
        }

        let candidate = &self.candidates[index];
        if !candidate.is_match() || self.awaits_node_fault(candidate) {
            if matcher.network.is_some() && !candidate.must_receive {
                self.schedule(index, Stage::EarlierMessages);
            }
            self.schedule(index, Stage::Detours);
        }
        Ok(())
    }

    /// Returns whether a crash or restart is still to come. Hidden steps that were postponed, such as
    /// flushing a buffer, must be tried before it.
    fn awaits_node_fault(&self, candidate: &Candidate<'_>) -> bool {
        self.effort == Effort::Thorough
            && candidate.unhandled > 0
            && self
                .goal
                .fault
                .is_some_and(|fault| !fault.affects_network())
    }

    fn take_detours(&mut self, index: usize, stage: Stage) -> Result<(), EvalError> {
        let with_earlier = stage == Stage::EarlierMessages;
        if with_earlier {
            self.take_hint(index, stage)?;
        }

        let inbox = self.inbox(index, with_earlier);
        for (number, action) in self.context.matcher.actions.iter().enumerate() {
            if !with_earlier || action.disjunct.footprint.chooses_message {
                self.take_action(index, stage, number, inbox)?;
            }
        }
        Ok(())
    }

    fn take_action(
        &mut self,
        index: usize,
        stage: Stage,
        number: usize,
        inbox: Word,
    ) -> Result<Added, EvalError> {
        let action = &self.context.matcher.actions[number];
        if !self.allows(index, action) {
            return Ok(Added::Nothing);
        }

        // The first parameter is usually the acting node. If not, the detour stage finds the step.
        let mut arguments = self.arguments(number, inbox)?;
        let kind = self.kind(action, stage == Stage::EarlierMessages);
        if kind.is_fault || stage < Stage::Detours {
            self.pin_actor(action, &mut arguments);
        }

        let disjunct = &action.disjunct;
        self.expand(
            index,
            stage,
            (disjunct.id, &disjunct.name),
            &arguments.0,
            kind,
        )
    }

    /// Returns whether an action may follow a candidate. The spec must not explain a bug with a
    /// fault that did not happen.
    pub fn allows(&self, index: usize, action: &Action) -> bool {
        let candidate = &self.candidates[index];
        if candidate.must_receive && !self.tests_messages(action) {
            return false;
        }

        match action.fault {
            _ if self.goal.report.trigger == Trigger::Unknown => true,
            None if self.awaits_node_fault(candidate) => true,
            None => matches!(self.goal.fault, None | Some(FaultAction::Restart)),
            fault => fault == self.goal.fault && candidate.unhandled > 0,
        }
    }

    fn tests_messages(&self, action: &Action) -> bool {
        action.disjunct.footprint.tested & self.context.matcher.message_bit() != 0
    }

    fn kind(&self, action: &Action, with_earlier: bool) -> StepKind {
        StepKind {
            is_hinted: false,
            is_fault: action.fault.is_some() && action.fault == self.goal.fault,
            reads_input: action.disjunct.footprint.chooses_message
                && !with_earlier
                && self.goal.fault.is_none(),
        }
    }

    /// Evaluates an action, and adds the successors that belong to this stage.
    fn expand(
        &mut self,
        index: usize,
        stage: Stage,
        (action, name): (ActionId, &Rc<str>),
        arguments: &[Word],
        kind: StepKind,
    ) -> Result<Added, EvalError> {
        let Candidate {
            state: before,
            cost,
            ..
        } = self.candidates[index];
        let size = self.context.evaluator.size();
        let successors = self.context.step(action, before, arguments)?;

        let mut added = Added::Nothing;
        let mut readings: Vec<(u128, usize, u64)> = Vec::new();
        for state in successors {
            let Some(step) = self
                .goal
                .rate(self.context, &self.candidates[index], state, kind)?
            else {
                continue;
            };

            let mut next = step.candidate;
            if stage == Stage::EarlierMessages {
                next.cost = next.cost.max(cost + 1);
            }

            // Of several messages, send one now and the others in the following steps.
            let is_postponed =
                added == Added::Send && readings.iter().all(|(unsent, ..)| *unsent != next.unsent);
            if stage < Stage::Detours && (next.cost > cost || is_postponed)
                || !self.may_differ(&next)
                || self.is_locked(kind, before, state)?
            {
                continue;
            }

            // If the code's message fits several in the spec, only later reports can tell which.
            let mut rivals = readings.iter().filter(|(unsent, unhandled, _)| {
                (*unsent, *unhandled) == (next.unsent, next.unhandled)
            });
            if rivals
                .next()
                .is_some_and(|(.., reading)| *reading != step.reading)
            {
                next.variant = mix(next.variant, step.reading);
            }
            readings.push((next.unsent, next.unhandled, step.reading));

            let key = self.key(&next);
            if self.seen.get(&key).is_some_and(|known| *known <= next.cost) {
                continue;
            }
            self.seen.insert(key, next.cost);

            let is_send = step.only_sends && self.candidates[index].hints_left == 0;
            added = added.max(if is_send { Added::Send } else { Added::Steps });
            next.step = Some((index, name.clone()));
            self.add(next);
        }

        if added == Added::Nothing {
            self.context.evaluator.truncate(size);
        }
        Ok(added)
    }

    /// Hashes everything that determines how the search continues from a candidate.
    fn key(&self, candidate: &Candidate<'_>) -> u64 {
        let progress = [
            candidate.unsent as u64,
            (candidate.unsent >> 64) as u64,
            candidate.unhandled as u64,
            candidate.hints_left as u64,
        ];
        let state = self.hash_variables(candidate, self.goal.reported.relevant);
        progress.into_iter().fold(state, mix)
    }

    fn hash_variables(&self, candidate: &Candidate<'_>, variables: u64) -> u64 {
        let evaluator = &*self.context.evaluator;
        let mut hash = candidate.variant;
        for (index, value) in evaluator.values(candidate.state).iter().enumerate() {
            if variables & bit(index) != 0 {
                hash = mix(hash, evaluator.fingerprint(*value));
            }
        }
        hash
    }

    /// Ranks the matches, and drops those that differ from a better one only in history variables,
    /// or in messages that the code will never deliver.
    fn distinct_matches(&mut self) -> Vec<usize> {
        let mut matches = std::mem::take(&mut self.matches);
        if matches.len() < 2 {
            return matches;
        }

        let rank = |index: &usize| {
            (
                self.candidates[*index].cost,
                self.candidates[*index].unhandled,
            )
        };
        matches.sort_by_key(rank);
        let best = rank(&matches[0]);

        if self.effort == Effort::Greedy {
            matches.retain(|index| rank(index) == best);
        } else if self.goal.fault.is_some() {
            // Code can ignore a message, but not a fault.
            matches.retain(|index| self.candidates[*index].unhandled <= best.1);
        }

        let variables = self.goal.reported.relevant & !self.context.matcher.message_bit();
        let mut seen = Set::default();
        matches
            .retain(|index| seen.insert(self.hash_variables(&self.candidates[*index], variables)));
        matches
    }

    /// Returns the candidates from a starting state to this one.
    pub fn path(&self, mut index: usize) -> Vec<usize> {
        let mut path = vec![index];
        while let Some((parent, _)) = self.candidates[index].step {
            index = parent;
            path.push(index);
        }

        path.reverse();
        path
    }
}
