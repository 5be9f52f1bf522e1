//! Random walks through a spec, which end where a goal holds.

use modelfuzz_core::schedule::Rng;
use modelfuzz_spec::Spec;
use modelfuzz_tla::ActionId;
use modelfuzz_tla::fast::{StateRef, Word};
use modelfuzz_tla::hash::Set;
use smallvec::SmallVec;

use super::{Planner, failed_goal};
use crate::Model;
use crate::failure::Failure;

/// The most steps in a walk.
const MAX_STEPS: usize = 80;

/// A walk ends after this many disabled actions in a row, for each action of the spec.
const MISSES_PER_ACTION: usize = 12;

/// The memory for the successors of one step, in words. The others are left out.
const STEP_MEMORY: usize = 1 << 14;

/// An evaluation counts as further ones if it has long loops, or needs the complete evaluator.
const ITERATIONS_PER_WORK: u64 = 100;
const FALLBACK_WORK: u64 = 200;

/// Most deliveries take one of this many latest messages.
const RECENT: usize = 8;

/// Each walk that has an outline takes one of these percentages of its steps from there.
const FAITHFUL_PERCENTS: [u8; 2] = [85, 97];

/// The actions of a witness, each with its actor. Values, messages and order may have to differ for the code, but
/// the same actions often still lead to the goal.
pub(super) type Outline = Vec<(usize, Option<usize>)>;

/// An action with its arguments.
#[derive(Clone)]
pub(super) struct Step {
    pub action: usize,
    arguments: SmallVec<Word, 8>,
    /// The index of the first parameter's value among the action's actors.
    pub actor: Option<usize>,
    /// Selects one of the successors.
    outcome: usize,
}

/// A goal that holds, with a successor that it decides.
type Hit = (usize, Option<StateRef>);

pub(super) type Wanted<'a> = &'a dyn Fn(usize) -> bool;

pub(super) struct Walker<'a> {
    pub planner: &'a mut Planner,
    pub model: &'a Model,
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

    /// Takes random steps. A derived goal is only tested with the arguments that the walk tries anyway.
    pub fn walk(
        &mut self,
        mut state: StateRef,
        weights: &[u32],
        outline: &[(usize, Option<usize>)],
        wanted: Wanted<'_>,
        rng: &mut Rng,
    ) -> Result<Option<(usize, Vec<Step>)>, Failure> {
        let (mut steps, mut messages, mut seen) = (Vec::new(), Vec::new(), Set::default());

        let faithful = FAITHFUL_PERCENTS[rng.below(FAITHFUL_PERCENTS.len())];
        let mut outline = outline.iter().copied();

        while steps.len() < MAX_STEPS {
            if wanted(0) && self.is_predicate_true(state)? {
                return Ok(Some((0, steps)));
            }
            let all = self.messages(state);
            let fingerprint = |it: &Word| self.planner.evaluator.fingerprint(*it);
            messages.extend(all.iter().filter(|it| seen.insert(fingerprint(it))));

            let mut taken = None;
            for _ in 0..MISSES_PER_ACTION * weights.len() {
                let planned = rng.percent(faithful).then(|| outline.next()).flatten();
                let Some((action, actor)) = planned.or_else(|| self.draw_action(weights, rng))
                else {
                    break;
                };
                let step = self.draw_step((action, actor), &messages, &all, rng);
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

    fn draw_action(&self, weights: &[u32], rng: &mut Rng) -> Option<(usize, Option<usize>)> {
        let action = rng.weighted(weights.iter().copied())?;
        let actors = self.planner.actions[action].actors.len();
        Some((action, (actors > 0).then(|| rng.below(actors))))
    }

    fn draw_step(
        &mut self,
        (index, actor): (usize, Option<usize>),
        history: &[Word],
        all: &[Word],
        rng: &mut Rng,
    ) -> Step {
        let action = &self.planner.actions[index];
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

    fn step(&mut self, index: usize, actor: Option<usize>, inbox: &[Word]) -> Step {
        let Planner {
            evaluator,
            actions,
            any,
            any_message,
            ..
        } = &mut *self.planner;
        let action = &actions[index];
        let inbox = evaluator.add_set(inbox).unwrap_or(*any);

        let mut arguments = SmallVec::from([inbox, case(None), *any_message, Word::bool(true)]);
        let parameters = action.disjunct.parameters.len();
        arguments.extend(
            actor
                .map(|at| action.actors[at])
                .into_iter()
                .chain(std::iter::repeat(*any))
                .take(parameters),
        );
        arguments.extend(&action.subsets);
        Step {
            action: index,
            arguments,
            actor,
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
    pub fn successors(&mut self, state: StateRef, step: &Step) -> Vec<StateRef> {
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
        *work += 1 + found.len() as u64 + evaluator.last_iterations() / ITERATIONS_PER_WORK;
        *work += FALLBACK_WORK * (evaluator.fallbacks() - fallbacks);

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
        *work += 2 + found.len() as u64 + evaluator.last_iterations() / ITERATIONS_PER_WORK;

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
    pub fn all_hits(&mut self, state: StateRef, wanted: Wanted<'_>) -> Result<Vec<Hit>, Failure> {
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
            let inboxes = if action.disjunct.footprint.chooses_message {
                Vec::from_iter(messages.chunks(1).chain([&messages[..]]))
            } else {
                vec![&[][..]]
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
}

pub(super) fn select(successors: &[StateRef], step: &Step) -> Option<StateRef> {
    Some(successors[step.outcome.checked_rem(successors.len())?])
}

/// Returns the argument that overrules a case, or none.
fn case(index: Option<usize>) -> Word {
    Word::int(index.map_or(-1, |index| index as i64)).expect("the index is small")
}
