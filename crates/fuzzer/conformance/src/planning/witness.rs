//! Repeats walks until one reaches a goal, and makes it easy to follow.

use modelfuzz_core::schedule::Rng;
use modelfuzz_tla::fast::{StateRef, Word};

use super::tracks::add_messages;
use super::walk::{Outline, Step, Walker, Wanted, select};
use crate::failure::Failure;
use crate::matching::{Forgery, with_message};

/// Each walk gives each action one of these weights. A scenario often needs one action many times, and another never.
const WEIGHTS: [u32; 5] = [1, 8, 32, 32, 64];

/// Each walk begins with one of these percentages of the messages that faulty nodes are known to send.
const FORGED_PERCENTS: [u8; 4] = [10, 30, 100, 100];

/// The number of outlines that are remembered, and the percentage of walks that use one.
const MAX_OUTLINES: usize = 8;
const REPEATED_PERCENT: u8 = 50;

/// The evaluations that may go into finding a better witness, for each step of the best one. A step takes much longer to
/// follow than to find.
const WORK_PER_STEP: u64 = 2000;

/// The number of messages that are remembered from executions, and how many steps a witness may take to avoid another.
const MAX_REAL_MESSAGES: usize = 100_000;
const STEPS_PER_UNREAL_MESSAGE: usize = 4;

/// What it takes to repeat a walk.
#[derive(Clone)]
struct Recipe<'f> {
    start: StateRef,
    forgeries: Vec<&'f Forgery<Word>>,
    steps: Vec<Step>,
    goal: usize,
}

/// A walk that has reached a goal.
pub(super) struct Found {
    pub goal: usize,
    pub states: Vec<StateRef>,
    /// A successor that shows what the goal decides.
    pub next: Option<StateRef>,
}

impl Walker<'_> {
    /// Returns the best witness for the first goal that a walk reaches, with the index of its start. Each start has room
    /// for some steps.
    pub fn search(
        &mut self,
        starts: &[(StateRef, usize)],
        wanted: Wanted<'_>,
        work: u64,
        rng: &mut Rng,
    ) -> Result<Option<(usize, Found)>, Failure> {
        let matcher = self.model.matcher();
        let known = matcher.map_or_else(Vec::new, |it| it.forgeries(&mut self.planner.evaluator));

        // The spec's own faulty actions are none of the code's.
        let is_allowed = |name: &str| matcher.is_none_or(|it| it.has_action(name));
        let actions = self.planner.actions.iter();
        let allowed = Vec::from_iter(actions.map(|it| u32::from(is_allowed(&it.disjunct.name))));

        for (start, _) in starts {
            let sent = self.sent(*start);
            if self.planner.real_messages.len() < MAX_REAL_MESSAGES {
                self.planner.real_messages.extend(sent);
            }
        }

        let (mut size, mut end) = (self.planner.evaluator.size(), self.planner.work + work);
        let mut best: Option<(usize, Found, isize)> = None;
        while self.planner.work < end {
            self.planner.evaluator.truncate(size);
            let (goal, score) = best
                .as_ref()
                .map(|(_, it, score)| (it.goal, *score))
                .unzip();
            let wanted = &|other| goal.map_or_else(|| wanted(other), |goal| goal == other);

            let index = rng.below(starts.len());
            let (start, room) = starts[index];
            let percent = FORGED_PERCENTS[rng.below(FORGED_PERCENTS.len())];
            let forgeries = Vec::from_iter(known.iter().filter(|_| rng.percent(percent)));
            let weights = Vec::from_iter(
                allowed
                    .iter()
                    .map(|it| it * WEIGHTS[rng.below(WEIGHTS.len())]),
            );

            let (first, outline) = (
                self.forge(start, &forgeries),
                self.draw_outline(wanted, rng),
            );
            if let Some((goal, steps)) = self.walk(first, &weights, &outline, wanted, rng)?
                && let Some(found) = self.shorten(Recipe {
                    start,
                    forgeries,
                    steps,
                    goal,
                })?
                && let Some(own) = self.score(start, &found, room)
                && Some(own) > score
            {
                end = self.planner.work + WORK_PER_STEP * (found.states.len() - 1) as u64;
                (size, best) = (self.planner.evaluator.size(), Some((index, found, own)));
            }
        }
        Ok(best.map(|(index, found, _)| (index, found)))
    }

    fn forge(&mut self, mut state: StateRef, forgeries: &[&Forgery<Word>]) -> StateRef {
        self.planner.work += 1 + forgeries.len() as u64 / 8;
        let evaluator = &mut self.planner.evaluator;
        for forgery in forgeries {
            let whole = evaluator.values(state)[forgery.variable];
            if let Some(value) = with_message(evaluator, whole, &forgery.keys, forgery.content) {
                state = evaluator.with_value(state, forgery.variable, value);
            }
        }
        state
    }

    /// Sometimes returns the outline of a witness, or its end.
    fn draw_outline(&self, wanted: Wanted<'_>, rng: &mut Rng) -> Outline {
        let known = self
            .planner
            .outlines
            .iter()
            .filter(|(goal, _)| wanted(*goal));
        match rng.pick(&Vec::from_iter(known)) {
            Some((_, outline)) if rng.percent(REPEATED_PERCENT) => {
                let done = [0, rng.below(outline.len() + 1)];
                outline[done[rng.below(2)]..].to_vec()
            }
            _ => Outline::new(),
        }
    }

    /// Removes the steps and the forgeries that the goal does not need, since the code may be unable to take any of them.
    fn shorten(&mut self, mut recipe: Recipe<'_>) -> Result<Option<Found>, Failure> {
        let Some(mut best) = self.repeat(&mut recipe)? else {
            return Ok(None);
        };
        let mut try_instead = |walker: &mut Self, recipe: &mut _, mut shorter| {
            if let Some(found) = walker.repeat(&mut shorter)? {
                (*recipe, best) = (shorter, found);
            }
            Ok::<_, Failure>(())
        };

        for at in (0..recipe.steps.len()).rev() {
            let mut shorter = recipe.clone();
            shorter.steps.remove(at);
            try_instead(self, &mut recipe, shorter)?;
        }
        for count in [16, 4, 1] {
            for at in (0..recipe.forgeries.len()).step_by(count).rev() {
                let mut shorter = recipe.clone();
                shorter
                    .forgeries
                    .drain(at..shorter.forgeries.len().min(at + count));
                try_instead(self, &mut recipe, shorter)?;
            }
        }

        let outlines = &mut self.planner.outlines;
        if outlines.len() == MAX_OUTLINES {
            outlines.pop_front();
        }
        let outline = recipe.steps.iter().map(|it| (it.action, it.actor));
        outlines.push_back((recipe.goal, outline.collect()));
        Ok(Some(best))
    }

    /// Takes a recipe's steps, and removes those that are disabled. Returns the walk if it reaches the goal.
    fn repeat(&mut self, recipe: &mut Recipe<'_>) -> Result<Option<Found>, Failure> {
        let (size, goal) = (self.planner.evaluator.size(), recipe.goal);
        let mut states = vec![self.forge(recipe.start, &recipe.forgeries)];
        recipe.steps.retain(|step| {
            let next = select(&self.successors(states[states.len() - 1], step), step);
            states.extend(next);
            next.is_some()
        });

        let hits = self.all_hits(states[states.len() - 1], &|it| it == goal)?;
        if hits.is_empty() {
            self.planner.evaluator.truncate(size);
        }
        Ok(hits.first().map(|&(_, next)| Found { goal, states, next }))
    }

    /// Rates a witness by the room that it leaves, unless it does not fit. The code may be unable to send a message that
    /// it has never sent, such as a proposal with another value than its own.
    fn score(&self, start: StateRef, found: &Found, room: usize) -> Option<isize> {
        let steps = found.states.len() - 1;
        let [real, first, last] =
            [start, found.states[0], found.states[steps]].map(|it| self.sent(it));
        let is_unreal = |it: &&u64| !self.planner.real_messages.contains(it) && !first.contains(it);

        let effort = first.len() - real.len()
            + STEPS_PER_UNREAL_MESSAGE * last.iter().filter(is_unreal).count();
        Some(room.checked_sub(steps)? as isize - effort as isize)
    }

    /// Lists the fingerprints of a state's messages.
    fn sent(&self, state: StateRef) -> Vec<u64> {
        let (evaluator, mut found) = (&self.planner.evaluator, Vec::new());
        for variable in &self.planner.message_variables {
            add_messages(evaluator, evaluator.values(state)[*variable], &mut found);
        }
        found
    }
}
