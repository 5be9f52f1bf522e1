//! The directed search: the spec plans a way to a goal, and the code follows it.
//!
//! It works in *turns*, between which the ordinary search goes on. A turn has up to three phases:
//!
//! 1. A `survey` repeats a schedule that has passed. The [`Planner`] simulates the spec from its states until a goal holds.
//! 2. The `follower` takes the code along that witness, or along the user's trace. If it gets stuck, another survey starts
//!    from there.
//! 3. At the goal, further attempts *explore* what the code does with random inputs.
//!
//! Each attempt is a plan like any other, so the spec checks it, and a crash or a hang has the right input.

mod agenda;
mod attempt;
mod coverage;
mod direction;
mod follower;
mod moves;
mod survey;
mod trace;

use std::collections::VecDeque;

use modelfuzz_conformance::Model;
use modelfuzz_conformance::planning::{Goal, Planner, Strictness};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::schedule::{Choice, Configuration, Rng};
use modelfuzz_tla::hash::{Set, mix, stable64};

use crate::execution::Execution;
use crate::failure::Failure;
use crate::features::Feature;
use crate::scheduler::Factory;
use crate::verdict::obligations;
use agenda::Agenda;
use attempt::{Attempt, MAX_TAIL, Seen, Tail};
pub(crate) use attempt::{Stage, States};
pub(crate) use coverage::setup_error;
pub use coverage::{GoalCoverage, GoalStatus};
pub use direction::Direction;
use follower::{Follower, Stop};
use moves::Moves;
use trace::Trace;

/// The number of evaluations of the spec that take as long as a choice.
const EVALUATIONS_PER_WORK: u64 = 20;

/// The number of further witnesses in a turn.
const REPLANS: usize = 4;

/// The least number of attempts at a goal, and the number for each choice that it has taken to get there.
const MIN_EXPLORATIONS: usize = 150;
const EXPLORATIONS_PER_CHOICE: usize = 5;

/// The number of schedules with which a turn may begin.
const MAX_STARTS: usize = 16;

/// What a turn tries to reach.
#[derive(Clone, Copy, Debug)]
struct Aim {
    /// The index of the goal. Only a trace can do without.
    goal: Option<usize>,
    node: Option<NodeId>,
    replans_left: usize,
    /// Whether an attempt has reached the goal.
    is_reached: bool,
}

impl Aim {
    fn new(goal: Option<usize>) -> Aim {
        Aim {
            goal,
            node: None,
            replans_left: REPLANS,
            is_reached: false,
        }
    }
}

enum Phase {
    Idle,
    Survey(Vec<Choice>, Option<Aim>),
    Follow(Box<Follower>, Aim),
    /// Repeats an attempt this many more times.
    Explore(Box<Attempt>, Aim, usize),
}

/// Draws the values of the target's varying options, if it has any.
type Configure<'a> = &'a dyn Fn(&mut Rng) -> Option<Configuration>;

/// The next schedule of a turn.
pub(crate) enum Directed {
    /// These choices, and room for more. [`Director::run`] runs them.
    Attempt(Vec<Choice>),
    /// A schedule that has reached a goal, and should run with features.
    Arrival(Vec<Choice>),
}

pub(crate) struct Director {
    planner: Planner,
    agenda: Agenda,
    trace: Option<Trace>,
    moves: Moves,
    nodes: u8,
    phase: Phase,
    /// The attempt that runs next, unless a survey does.
    attempt: Option<Attempt>,
    /// Recent schedules that have passed.
    starts: VecDeque<Vec<Choice>>,
    arrivals: Vec<Vec<Choice>>,
    /// The features of all arrivals.
    features: Set<Feature>,
    /// The obligation to reach what the user has asked for, with the reason why that has not happened yet.
    pub obligation: Option<Obligation>,
}

impl Director {
    /// Returns `None` if there is nothing to aim at.
    pub fn new(
        direction: &Direction,
        is_guided: bool,
        factory: &Factory,
        execution: &mut Execution,
    ) -> Result<Option<Director>, Failure> {
        let Some(planner) = direction.planner(is_guided, execution)? else {
            return Ok(None);
        };
        Ok(Some(Director {
            agenda: Agenda::new(planner.goals(), direction),
            planner,
            trace: direction.trace.clone().map(Trace::new),
            moves: Moves::new(factory, execution),
            nodes: execution.nodes(),
            phase: Phase::Idle,
            attempt: None,
            starts: VecDeque::new(),
            arrivals: Vec::new(),
            features: Set::default(),
            obligation: obligations::of_goal(direction.goal.as_deref(), direction.trace.is_some()),
        }))
    }

    /// Takes note of an ordinary schedule that has passed.
    pub fn offer(&mut self, choices: &[Choice]) {
        if self.starts.len() == MAX_STARTS {
            self.starts.pop_front();
        }
        self.starts.push_back(choices.to_vec());
    }

    /// Returns whether the user has named a trace, and there is nothing left to try.
    pub fn has_finished(&self, is_reached: bool) -> bool {
        let is_idle = matches!(self.phase, Phase::Idle) && self.arrivals.is_empty();
        (self.trace.as_ref())
            .is_some_and(|trace| is_idle && (is_reached || !trace.has_turns_left()))
    }

    /// Plans a schedule of at most `limit` choices, unless the turn is over and no other `may_begin`.
    pub fn plan(
        &mut self,
        may_begin: bool,
        limit: usize,
        configure: Configure<'_>,
        rng: &mut Rng,
    ) -> Option<Directed> {
        self.attempt = None;
        if let Some(choices) = self.arrivals.pop().filter(|it| it.len() <= limit) {
            return Some(Directed::Arrival(choices));
        }

        let attempt = match &mut self.phase {
            Phase::Idle if !may_begin => return None,
            Phase::Idle if self.trace.is_some() => {
                let choices = Vec::from_iter(configure(rng).map(Choice::Configure));
                return Some(self.plan_survey(choices, None, limit));
            }
            Phase::Idle => {
                let choices = rng.pick(self.starts.make_contiguous())?.clone();
                return Some(self.plan_survey(choices, None, limit));
            }
            Phase::Follow(follower, _) => match follower.next(self.nodes, rng) {
                Some(attempt) => attempt,
                None => return self.stop_following(limit, rng),
            },
            Phase::Explore(attempt, aim, left @ 1..) => {
                *left -= 1;
                let any = NodeId(rng.below(self.nodes.into()) as u8);
                let tail = Tail::random(aim.node.unwrap_or(any), rng);
                let is_first = std::mem::take(&mut attempt.is_first);
                Attempt {
                    tail,
                    is_first,
                    ..*attempt.clone()
                }
            }
            // A survey is still here only if its plan has not run.
            Phase::Explore(..) | Phase::Survey(..) => return self.end_turn(),
        };

        // libFuzzer may lower its limit at any time.
        let mut choices = attempt.prefix.clone();
        if choices.len() > limit {
            return self.end_turn();
        }
        choices.resize(limit.min(choices.len() + MAX_TAIL), Choice::Heal);
        self.attempt = Some(attempt);
        Some(Directed::Attempt(choices))
    }

    fn end_turn(&mut self) -> Option<Directed> {
        self.phase = Phase::Idle;
        None
    }

    fn plan_survey(
        &mut self,
        mut choices: Vec<Choice>,
        aim: Option<Aim>,
        limit: usize,
    ) -> Directed {
        choices.truncate(limit);
        self.phase = Phase::Survey(choices.clone(), aim);

        // libFuzzer runs no empty input.
        choices.resize(choices.len().max(1), Choice::Heal);
        Directed::Attempt(choices)
    }

    /// Explores the end of a route, or looks for another one.
    fn stop_following(&mut self, limit: usize, rng: &mut Rng) -> Option<Directed> {
        let Phase::Follow(follower, mut aim) = std::mem::replace(&mut self.phase, Phase::Idle)
        else {
            unreachable!("the follower has stopped");
        };
        self.note_obstacle(&follower, aim, limit);

        let Stop { choices, progress } = follower.furthest.clone();
        if !follower.has_arrived() {
            // The code may well reach the goal in another way.
            aim.replans_left = aim.goal.and(aim.replans_left.checked_sub(1))?;
            return Some(self.plan_survey(choices, Some(aim), limit));
        }

        if let (
            Some(Trace {
                arrival: arrival @ None,
                ..
            }),
            None,
        ) = (&mut self.trace, aim.goal)
        {
            // libFuzzer runs no empty input, and the nodes may have done everything at startup.
            let mut choices = choices.clone();
            choices.resize(choices.len().max(1), Choice::Heal);
            self.arrivals.push(arrival.insert(choices).clone());
        }

        let count = MIN_EXPLORATIONS.max(EXPLORATIONS_PER_CHOICE * choices.len());
        let attempt = Attempt {
            prefix: choices,
            tail: Tail::Script(Vec::new()),
            route: follower.route,
            progress,
            strictness: Strictness::Exact,
            is_first: true,
            keeps_states: aim.goal.is_some(),
        };
        self.phase = Phase::Explore(Box::new(attempt), aim, count);
        self.plan(false, limit, &|_| None, rng)
    }

    /// Says how far the code has got, in case the search ends without reaching what the user has asked for.
    fn note_obstacle(&mut self, follower: &Follower, aim: Aim, limit: usize) {
        let obstacle = match &mut self.trace {
            Some(trace) if aim.replans_left == REPLANS => {
                trace.obstacle(follower, limit, aim.goal.is_some())
            }
            None if aim.goal == Some(0) => {
                Some("the spec has witnesses, but the code followed none of them".to_owned())
            }
            _ => None,
        };
        if let (Some(obligation), Some(obstacle)) = (&mut self.obligation, obstacle) {
            obligation.obstacle = Some(obstacle);
        }
    }

    /// Runs the last [`Directed::Attempt`].
    pub fn run(&mut self, stage: &mut Stage<'_>) -> Result<(), Failure> {
        let evaluations = self.planner.work;
        let result = match self.attempt.take() {
            Some(attempt) => self.run_attempt(&attempt, stage),
            None => self.run_survey(stage),
        };

        stage.execution.steps += (self.planner.work - evaluations) / EVALUATIONS_PER_WORK;
        result
    }

    fn run_attempt(&mut self, attempt: &Attempt, stage: &mut Stage<'_>) -> Result<(), Failure> {
        let outcome = attempt.run(stage, &mut self.moves)?;
        let (Phase::Follow(_, aim) | Phase::Explore(_, aim, _)) = &mut self.phase else {
            unreachable!("only these phases plan attempts");
        };

        if let Some(goal) = aim.goal {
            for seen in &outcome.states {
                let feature = feature(&self.planner.goals()[goal], seen);
                let is_known = aim.is_reached && self.features.contains(&feature);
                if is_known
                    || self
                        .planner
                        .goals_in(model(stage.execution), &seen.state, &|it| it == goal)?
                        .is_empty()
                {
                    continue;
                }

                if !std::mem::replace(&mut aim.is_reached, true) {
                    self.agenda.count_arrival(goal, seen.length);
                }
                if self.features.insert(feature) {
                    self.arrivals.push(outcome.choices[..seen.length].to_vec());
                }
            }
        }

        if let Phase::Follow(follower, _) = &mut self.phase {
            follower.passed(attempt, outcome);
        }
        Ok(())
    }

    /// Returns an observer for [`Director::features`].
    pub fn watch_last_choice(choices: &[Choice]) -> States {
        let last = choices.iter().rposition(|it| *it != Choice::Heal);
        States::of(last.map_or(0..0, |last| last..last + 1))
    }

    /// Lists the features of the goals that a schedule reaches with its last choice. Also returns whether it reaches
    /// what the user has asked for.
    ///
    /// Looking for goals after every choice would take longer than the execution, so arrivals end there.
    pub fn features(
        &mut self,
        execution: &Execution,
        choices: &[Choice],
        states: States,
    ) -> Result<(Vec<Feature>, bool), Failure> {
        let trace = self
            .trace
            .as_ref()
            .filter(|it| it.arrival.as_deref() == Some(choices));
        let mut features =
            Vec::from_iter(trace.map(|it| Feature::from_hash(stable64(it.text.as_bytes()))));
        let mut is_reached = trace.is_some();

        for seen in states.finish() {
            for goal in self
                .planner
                .goals_in(model(execution), &seen.state, &|_| true)?
            {
                features.push(feature(&self.planner.goals()[goal], &seen));
                is_reached |= !self.planner.goals()[goal].is_derived;
                self.agenda.count_arrival(goal, choices.len());
            }
        }
        self.features.extend(&features);
        Ok((features, is_reached))
    }
}

fn model(execution: &Execution) -> &Model {
    execution.model().expect("a director has a model")
}

/// Hashes a goal, and the next step if the goal is about it. Only that step makes a schedule a regression test.
fn feature(goal: &Goal, seen: &Seen) -> Feature {
    let is_relevant = !goal.is_derived || *goal.action == *seen.action;
    let action = if is_relevant { &*seen.action } else { "" };
    Feature::from_hash(mix(goal.hash, stable64(action.as_bytes())))
}
