//! Surveys: the first phase of a turn, which finds a route.

use modelfuzz_conformance::planning::Strictness;
use modelfuzz_core::schedule::{Choice, Configuration, Rng};
use modelfuzz_tla::{State, cold_sort};

use super::attempt::{MAX_TAIL, Stage};
use super::follower::{Follower, Stop};
use super::{Aim, Director, Phase, model};
use crate::failure::Failure;

/// The number of a schedule's states that a survey looks at.
const STATES: usize = 8;

/// The evaluations that a survey may spend on a first witness.
const SIMULATION_WORK: u64 = 100_000;

/// The choices that ten steps of a witness usually take.
const CHOICES_PER_TEN_STEPS: usize = 25;

/// How often the follower may go back on a witness. Another witness is often cheaper.
const RETURNS: usize = 1;

/// The percentage of witnesses that are followed loosely if the code emits events. The spec then has variables, such as
/// a leader's next index, that the code sets in its own way. A state report has only what the code must get right.
const LOOSE_PERCENT: u8 = 75;

impl Director {
    pub(super) fn run_survey(&mut self, stage: &mut Stage<'_>) -> Result<(), Failure> {
        let Phase::Survey(choices, aim) = std::mem::replace(&mut self.phase, Phase::Idle) else {
            unreachable!("a plan without an attempt is a survey");
        };

        let lengths = draw_lengths(&choices, aim.is_some(), stage.rng);
        let mut states = run_to(stage, &choices, &lengths)?;
        let room = stage.execution.max_choices.saturating_sub(MAX_TAIL / 2);
        let model = model(stage.execution);

        if let (None, Some(trace)) = (aim, &mut self.trace) {
            let has_goal = self
                .planner
                .goals()
                .first()
                .is_some_and(|it| !it.is_derived);
            let follower = trace.follower(&mut self.planner, model, choices, has_goal)?;
            self.phase = Phase::Follow(Box::new(follower), Aim::new(has_goal.then_some(0)));
            return Ok(());
        }

        if aim.is_none() {
            for (_, state) in &states {
                for goal in self
                    .planner
                    .goals_in(model, state, &|goal| self.agenda.is_rare(goal))?
                {
                    self.agenda.count_sighting(goal);
                }
            }
            if !self.agenda.begin_turn(stage.rng) {
                return Ok(());
            }
            states.retain(|(length, _)| *length <= lengths[0].max(room / 3));
        }

        let steps = |length| room.saturating_sub(length) * 10 / CHOICES_PER_TEN_STEPS;
        let starts = Vec::from_iter(
            states
                .into_iter()
                .map(|(length, state)| (state, steps(length))),
        );
        let wanted =
            &|goal| aim.map_or_else(|| self.agenda.is_open(goal), |aim| aim.goal == Some(goal));
        let found =
            self.planner
                .find_witness(model, &starts, wanted, (SIMULATION_WORK, stage.rng))?;
        let Some(witness) = found else {
            self.agenda.count_miss();
            return Ok(());
        };
        self.agenda.count_witness(witness.goal);

        let start = Stop {
            choices: choices[..lengths[witness.start]].to_vec(),
            progress: Some(witness.route.start()),
        };
        let is_loose = model.matcher().is_none() && stage.rng.percent(LOOSE_PERCENT);
        let fallback = is_loose.then_some(Strictness::Loose);
        let aim = Aim {
            node: witness.node,
            ..aim.unwrap_or(Aim::new(Some(witness.goal)))
        };
        self.phase = Phase::Follow(
            Box::new(Follower::new(witness.route, start, fallback, RETURNS)),
            aim,
        );
        Ok(())
    }
}

/// Draws the prefixes after which a witness may begin, shortest first. They include the empty one or, if the follower got
/// stuck, mostly long ones.
fn draw_lengths(choices: &[Choice], is_dead_end: bool, rng: &mut Rng) -> Vec<usize> {
    let least = usize::from(matches!(choices.first(), Some(Choice::Configure(_))));
    let range = choices.len() - least;

    let mut lengths = Vec::from_iter((0..STATES).map(|at| match at {
        _ if is_dead_end => choices.len() - rng.within(0, range * at / STATES),
        0 => least,
        _ => least + rng.within(0, range),
    }));
    cold_sort::sort_by_key(&mut lengths, |length| *length);
    lengths
}

/// Runs the choices, and returns the spec state after each of these prefixes.
fn run_to(
    stage: &mut Stage<'_>,
    choices: &[Choice],
    lengths: &[usize],
) -> Result<Vec<(usize, State)>, Failure> {
    stage.execution.begin(Configuration::of(choices), &mut ())?;

    let (mut states, mut done) = (Vec::new(), 0);
    for length in lengths {
        for (index, choice) in choices.iter().enumerate().take(*length).skip(done) {
            (stage.record)(index, *choice);
            stage.execution.step(index, *choice, &mut ())?;
        }
        done = *length;

        let state = stage
            .execution
            .model_state()
            .expect("an execution has a state");
        states.push((*length, state.to_state()));
    }
    Ok(states)
}
