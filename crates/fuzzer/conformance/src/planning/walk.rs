//! Random walks through a spec, which end where a goal holds.

use modelfuzz_core::schedule::Rng;
use modelfuzz_tla::fast::{StateRef, Word};
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::{ActionId, Spec};
use smallvec::SmallVec;

use super::{Planner, failed_goal};
use crate::Model;
use crate::failure::Failure;
use crate::matching::with_message;

/// The most steps in a walk.
const MAX_STEPS: usize = 80;

/// A walk ends after this many disabled actions in a row, for each action of the spec.
const MISSES_PER_ACTION: usize = 12;

/// The memory for the successors of one step, in words. The others are left out.
const STEP_MEMORY: usize = 1 << 14;

/// Each walk gives each action one of these weights. A scenario often needs one action many times, and another never.
const WEIGHTS: [u32; 5] = [1, 8, 32, 32, 64];

/// Each walk begins with one of these percentages of the messages that faulty nodes are known to send.
const FORGED_PERCENTS: [u8; 4] = [10, 30, 100, 100];

/// Most deliveries take one of this many latest messages.
const RECENT: usize = 8;

/// An action with its arguments.
#[derive(Clone)]
struct Step {
    action: usize,
    arguments: SmallVec<[Word; 8]>,
    /// Selects one of the successors.
    outcome: usize,
}

/// A walk that has reached a goal.
pub(super) struct Found {
    pub start: usize,
    pub goal: usize,
    pub states: Vec<StateRef>,
    /// A successor that shows what the goal decides.
    pub next: Option<StateRef>,
}

/// A goal that holds, with a successor that it decides.
type Hit = (usize, Option<StateRef>);

type Wanted<'a> = &'a dyn Fn(usize) -> bool;

pub(super) struct Walker<'a> {
    planner: &'a mut Planner,
    model: &'a Model,
    spec: &'a Spec,
}

impl<'a> Walker<'a> {
    pub fn new(planner: &'a mut Planner, model: &'a Model) -> Walker<'a> {
        let spec = model.spec();
        Walker {
            planner,
            model,
            spec,
        }
    }

    pub fn search(
        &mut self,
        starts: &[StateRef],
        wanted: Wanted<'_>,
        work: u64,
        rng: &mut Rng,
    ) -> Result<Option<Found>, Failure> {
        let matcher = self.model.matcher();
        let evaluator = &mut self.planner.evaluator;
        let forgeries = matcher.map_or_else(Vec::new, |it| it.forgeries(evaluator));

        // The spec's own faulty actions are none of the code's.
        let is_allowed = |name: &str| matcher.is_none_or(|it| it.has_action(name));
        let actions = self.planner.actions.iter();
        let allowed = Vec::from_iter(actions.map(|it| u32::from(is_allowed(&it.disjunct.name))));

        let (size, end) = (self.planner.evaluator.size(), self.planner.work + work);
        while self.planner.work < end {
            let evaluator = &mut self.planner.evaluator;
            evaluator.truncate(size);
            self.planner.work += 1 + forgeries.len() as u64 / 4;

            let start = rng.below(starts.len());
            let mut state = starts[start];
            let percent = FORGED_PERCENTS[rng.below(FORGED_PERCENTS.len())];
            for forgery in forgeries.iter().filter(|_| rng.percent(percent)) {
                let whole = evaluator.values(state)[forgery.variable];
                if let Some(value) = with_message(evaluator, whole, &forgery.keys, forgery.content)
                {
                    state = evaluator.with_value(state, forgery.variable, value);
                }
            }

            let weights = allowed
                .iter()
                .map(|it| it * WEIGHTS[rng.below(WEIGHTS.len())]);
            if let Some((goal, steps)) = self.walk(state, &Vec::from_iter(weights), wanted, rng)?
                && let Some((states, next)) = self.shorten(state, steps, goal)?
            {
                return Ok(Some(Found {
                    start,
                    goal,
                    states,
                    next,
                }));
            }
        }
        Ok(None)
    }

    /// Takes random steps. A derived goal is only tested with the arguments that the walk tries anyway.
    fn walk(
        &mut self,
        mut state: StateRef,
        weights: &[u32],
        wanted: Wanted<'_>,
        rng: &mut Rng,
    ) -> Result<Option<(usize, Vec<Step>)>, Failure> {
        let (mut steps, mut messages, mut seen) = (Vec::new(), Vec::new(), Set::default());

        while steps.len() < MAX_STEPS {
            if wanted(0) && self.is_predicate_true(state)? {
                return Ok(Some((0, steps)));
            }
            let all = self.messages(state);
            let fingerprint = |it: &Word| self.planner.evaluator.fingerprint(*it);
            messages.extend(all.iter().filter(|it| seen.insert(fingerprint(it))));

            let mut taken = None;
            for _ in 0..MISSES_PER_ACTION * weights.len() {
                let Some(action) = rng.weighted(weights.iter().copied()) else {
                    break;
                };
                let step = self.draw(action, &messages, &all, rng);
                let successors = self.successors(state, &step);
                if let Some((goal, _)) = self.hits(state, &step, &successors, wanted).first() {
                    return Ok(Some((*goal, steps)));
                }
                if let Some(next) = select(&successors, &step) {
                    taken = Some((step, next));
                    break;
                }
            }

            let Some((step, next)) = taken else {
                break;
            };
            steps.push(step);
            state = next;
        }
        Ok(None)
    }

    fn draw(&mut self, index: usize, history: &[Word], all: &[Word], rng: &mut Rng) -> Step {
        let action = &self.planner.actions[index];
        let actor = rng.pick(&action.actors).copied();

        let recent = &history[history.len().saturating_sub(RECENT)..];
        let inbox = match rng.below(10) {
            _ if !action.disjunct.footprint.chooses_message => &[],
            0 => all,
            1 | 2 => rng.pick(all).map_or(&[][..], std::slice::from_ref),
            _ => rng.pick(recent).map_or(&[][..], std::slice::from_ref),
        };
        Step {
            outcome: rng.bits() as usize,
            ..self.step(index, actor, inbox)
        }
    }

    fn step(&mut self, index: usize, actor: Option<Word>, inbox: &[Word]) -> Step {
        let Planner {
            evaluator,
            actions,
            any,
            any_message,
            ..
        } = &mut *self.planner;
        let action = &actions[index];
        let inbox = evaluator.add_set(inbox).unwrap_or(*any);

        let mut arguments =
            SmallVec::from_slice(&[inbox, case(None), *any_message, Word::bool(true)]);
        let parameters = action.disjunct.parameters.len();
        arguments.extend(
            actor
                .into_iter()
                .chain(std::iter::repeat(*any))
                .take(parameters),
        );
        arguments.extend_from_slice(&action.subsets);
        Step {
            action: index,
            arguments,
            outcome: 0,
        }
    }

    fn messages(&self, state: StateRef) -> Vec<Word> {
        let evaluator = &self.planner.evaluator;
        let sets = self
            .planner
            .inbox
            .iter()
            .map(|it| evaluator.values(state)[*it]);
        Vec::from_iter(sets.flat_map(|set| evaluator.parts(set)).copied())
    }

    /// Lists the successors that differ from the state. An error in the spec only ends this path, since the code may
    /// never get there.
    fn successors(&mut self, state: StateRef, step: &Step) -> Vec<StateRef> {
        let Planner {
            evaluator,
            actions,
            work,
            ..
        } = &mut *self.planner;
        let (id, size) = (actions[step.action].disjunct.id, evaluator.size());
        let fallbacks = evaluator.fallbacks();

        let mut found = Vec::new();
        let result = evaluator.step_within(
            self.spec,
            (id, state, &step.arguments),
            size + STEP_MEMORY,
            &mut found,
        );
        *work += 1 + found.len() as u64 + 50 * (evaluator.fallbacks() - fallbacks);

        found.retain(|it| result.is_ok() && !evaluator.is_same_state(*it, state));
        found
    }

    /// Lists the successors while a case is overruled. That often makes the action fail, and then the case does not count.
    fn overruled(
        &mut self,
        copy: ActionId,
        index: usize,
        state: StateRef,
        step: &Step,
    ) -> Option<Vec<StateRef>> {
        let Planner {
            evaluator, work, ..
        } = &mut *self.planner;
        let mut arguments = step.arguments.clone();
        arguments[1] = case(Some(index));

        let (mut found, limit) = (Vec::new(), evaluator.size() + STEP_MEMORY);
        let is_done = evaluator.step_or_give_up((copy, state, &arguments), limit, &mut found);
        *work += 2 + found.len() as u64;

        found.retain(|it| !evaluator.is_same_state(*it, state));
        (is_done && evaluator.size() <= limit).then_some(found)
    }

    /// Lists the wanted goals of a step's action that hold with its arguments.
    fn hits(
        &mut self,
        state: StateRef,
        step: &Step,
        successors: &[StateRef],
        wanted: Wanted<'_>,
    ) -> Vec<Hit> {
        let action = &self.planner.actions[step.action];
        let enabled = action
            .goal
            .filter(|goal| !successors.is_empty() && wanted(*goal));
        let mut hits = Vec::from_iter(enabled.map(|goal| (goal, Some(successors[0]))));

        let Some((copy, goals)) = &action.cases else {
            return hits;
        };
        let open = goals
            .iter()
            .copied()
            .enumerate()
            .filter(|(_, goal)| wanted(*goal));
        let (copy, open) = (copy.id, Vec::from_iter(open));

        for (index, goal) in open {
            let Some(others) = self.overruled(copy, index, state, step) else {
                continue;
            };
            let evaluator = &self.planner.evaluator;
            let only_in = |one: &[StateRef], other: &[StateRef]| {
                let is_missing = |it: &StateRef| {
                    !other
                        .iter()
                        .any(|known| evaluator.is_same_state(*it, *known))
                };
                one.iter().copied().find(is_missing)
            };
            if let Some(next) =
                only_in(&others, successors).or_else(|| only_in(successors, &others))
            {
                hits.push((goal, Some(next)));
            }
        }
        hits
    }

    fn is_predicate_true(&mut self, state: StateRef) -> Result<bool, Failure> {
        let Some(predicate) = self.planner.predicate else {
            return Ok(false);
        };
        self.planner.work += 2;
        let holds = self.planner.evaluator.holds(self.spec, predicate, state);
        holds.map_err(|error| failed_goal(self.spec, &self.planner.goals[0], &error))
    }

    /// Lists the wanted goals that hold with any arguments.
    fn all_hits(&mut self, state: StateRef, wanted: Wanted<'_>) -> Result<Vec<Hit>, Failure> {
        let mut hits = Vec::new();
        if wanted(0) && self.is_predicate_true(state)? {
            hits.push((0, None));
        }

        let messages = self.messages(state);
        for index in 0..self.planner.actions.len() {
            let action = &self.planner.actions[index];
            let cases = action.cases.iter().flat_map(|(_, goals)| goals);
            if !action.goal.iter().chain(cases).any(|goal| wanted(*goal)) {
                continue;
            }

            // Another message with the same effect would hide that a case decides for this one.
            let inboxes = match action.disjunct.footprint.chooses_message {
                true => Vec::from_iter(messages.chunks(1).chain([&messages[..]])),
                false => vec![&[][..]],
            };
            for inbox in inboxes {
                let step = self.step(index, None, inbox);
                let successors = self.successors(state, &step);
                let is_new = |goal| wanted(goal) && hits.iter().all(|(known, _)| *known != goal);
                let more = self.hits(state, &step, &successors, &is_new);
                hits.extend(more);
            }
        }
        Ok(hits)
    }

    pub fn goals_in(&mut self, state: StateRef, wanted: Wanted<'_>) -> Result<Vec<usize>, Failure> {
        let hits = self.all_hits(state, wanted)?.into_iter();
        Ok(hits.map(|(goal, _)| goal).collect())
    }

    /// Removes the steps that the goal does not need, since the code may be unable to take any of them. Returns the
    /// states of the rest.
    fn shorten(
        &mut self,
        start: StateRef,
        mut steps: Vec<Step>,
        goal: usize,
    ) -> Result<Option<(Vec<StateRef>, Option<StateRef>)>, Failure> {
        let mut best = None;
        for removed in (0..=steps.len()).rev() {
            let size = self.planner.evaluator.size();
            let (mut states, mut kept) = (vec![start], Vec::new());
            for (_, step) in steps.iter().enumerate().filter(|(at, _)| *at != removed) {
                let successors = self.successors(states[kept.len()], step);
                if let Some(next) = select(&successors, step) {
                    states.push(next);
                    kept.push(step.clone());
                }
            }

            match self.all_hits(states[kept.len()], &|it| it == goal)?.first() {
                Some((_, next)) => (steps, best) = (kept, Some((states, *next))),
                None => self.planner.evaluator.truncate(size),
            }
        }
        Ok(best)
    }
}

fn select(successors: &[StateRef], step: &Step) -> Option<StateRef> {
    Some(successors[step.outcome.checked_rem(successors.len())?])
}

/// Returns the argument that overrules a case, or none.
fn case(index: Option<usize>) -> Word {
    Word::int(index.map_or(-1, |index| index as i64)).expect("the index is small")
}
