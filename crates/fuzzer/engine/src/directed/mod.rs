//! The directed search: the spec plans a way to a goal, and the code follows it.
//!
//! It works in *turns*, between which the ordinary search goes on. A turn has up to three phases:
//!
//! 1. A *survey* repeats a schedule that has passed. The [`Planner`] simulates the spec from its states until a goal holds.
//! 2. The `follower` takes the code along that witness, or along the user's trace. If it gets stuck, another survey starts
//!    from there.
//! 3. At the goal, further attempts *explore* what the code does with random inputs.
//!
//! Each attempt is a plan like any other, so the spec checks it, and a crash or a hang has the right input.

mod agenda;
mod attempt;
mod coverage;
mod follower;
mod moves;

use std::collections::VecDeque;
use std::rc::Rc;

use modelfuzz_conformance::Model;
use modelfuzz_conformance::planning::{Planner, Route, Strictness};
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
use follower::{Follower, Stop};
use moves::Moves;

/// The number of a schedule's states in which a survey looks for goals.
const SURVEYED_STATES: usize = 8;

/// The evaluations that a survey may spend on a witness, and how many of them take as long as a choice.
const SIMULATION_WORK: u64 = 100_000;
const EVALUATIONS_PER_WORK: u64 = 40;

/// The number of further witnesses in a turn.
const REPLANS: usize = 2;

/// How often the follower may go back on a witness, and on the user's trace.
const WITNESS_RETURNS: usize = 0;
const TRACE_RETURNS: usize = 4;

/// The number of turns after which the code cannot follow the user's trace.
const TRACE_TURNS: usize = 40;

/// The number of attempts at a goal.
const EXPLORATIONS: usize = 150;

/// The number of schedules with which a turn may begin.
const MAX_STARTS: usize = 16;

/// What the user wants a search to reach.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Direction {
    /// The name of a state predicate.
    pub goal: Option<String>,
    /// The path and the text of an ITF trace or a TLC counterexample.
    pub trace: Option<(String, String)>,
    /// Whether to aim at the cases of the spec's conditions. A target with faulty nodes does so by default.
    pub derives_goals: bool,
}

impl Direction {
    /// Describes what a search must reach in order to pass, if anything.
    pub fn destination(&self) -> Option<String> {
        let goal = self.goal.as_ref().map(|name| format!("the goal `{name}`"));
        goal.or_else(|| Some(format!("the end of {}", self.trace.as_ref()?.0)))
    }

    /// Returns `None` if there is nothing to aim at. Only a search that the model guides has goals by default.
    fn planner(
        &self,
        is_guided: bool,
        execution: &mut Execution,
    ) -> Result<Option<Planner>, Failure> {
        let is_asked = *self != Direction::default();
        let (profile, nodes) = (execution.profile(), execution.nodes());
        let is_default = is_guided && !profile.matching.faulty.is_empty();

        let has_spec = !profile.has_generic_spec;
        match execution.model_mut().filter(|_| has_spec) {
            Some(model) if is_asked || is_default => {
                let derives_goals = self.derives_goals || !is_asked;
                Planner::new(model, nodes, self.goal.as_deref(), derives_goals).map(Some)
            }
            None if is_asked => Err(Failure::from_setup_error(
                "goals and traces need a spec, but this run has none".to_owned(),
            )),
            _ => Ok(None),
        }
    }
}

/// What a turn tries to reach.
#[derive(Clone, Copy, Debug)]
struct Aim {
    /// The index of the goal. Only a trace can do without.
    goal: Option<usize>,
    node: Option<NodeId>,
    replans_left: usize,
}

enum Phase {
    Idle,
    Survey(Vec<Choice>, Option<Aim>),
    Follow(Box<Follower>, Aim),
    /// Repeats an attempt this many more times.
    Explore(Box<Attempt>, Aim, usize),
}

/// The next schedule of a turn.
pub(crate) enum Directed {
    /// These choices, and room for more. [`Director::run`] runs them.
    Attempt(Vec<Choice>),
    /// A schedule that has reached a goal, and should run with features.
    Arrival(Vec<Choice>),
}

/// The user's trace.
struct Trace {
    name: String,
    text: String,
    route: Option<Rc<Route>>,
    /// The first state that no turn has reached.
    furthest: usize,
    /// A schedule that follows all of it.
    arrival: Option<Vec<Choice>>,
    turns: usize,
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
        let trace = direction.trace.clone().map(|(name, text)| Trace {
            name,
            text,
            route: None,
            furthest: 0,
            arrival: None,
            turns: 0,
        });

        Ok(Some(Director {
            agenda: Agenda::new(planner.goals(), direction),
            planner,
            trace,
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
    pub fn offer(&mut self, choices: &[Choice], work: u64, novelty: Option<bool>) {
        self.agenda.count_search(work, novelty);
        if self.starts.len() == MAX_STARTS {
            self.starts.pop_front();
        }
        self.starts.push_back(choices.to_vec());
    }

    /// Returns whether the user has named a trace, and there is nothing left to try.
    pub fn has_finished(&self, is_reached: bool) -> bool {
        let is_idle = matches!(self.phase, Phase::Idle) && self.arrivals.is_empty();
        (self.trace.as_ref())
            .is_some_and(|trace| is_idle && (is_reached || trace.turns >= TRACE_TURNS))
    }

    /// Plans a schedule of at most `limit` choices, unless it is the ordinary search's turn.
    pub fn plan(&mut self, limit: usize, rng: &mut Rng) -> Option<Directed> {
        self.attempt = None;
        if let Some(choices) = self.arrivals.pop().filter(|it| it.len() <= limit) {
            return Some(Directed::Arrival(choices));
        }

        let (mut choices, room) = match &mut self.phase {
            // A survey that is planned twice has ended with a failure.
            Phase::Survey(..) => return self.end_turn(),
            Phase::Idle if !self.agenda.is_due() => return None,
            Phase::Idle => return self.plan_survey(self.draw_start(rng)?, None, limit),
            Phase::Follow(follower, _) => match follower.next(self.nodes, rng) {
                Some(attempt) => (self.attempt.insert(attempt).prefix.clone(), MAX_TAIL),
                None => return self.stop_following(limit, rng),
            },
            Phase::Explore(.., 0) => return self.end_turn(),
            Phase::Explore(attempt, aim, left) => {
                *left -= 1;
                let any = NodeId(rng.below(self.nodes.into()) as u8);
                attempt.tail = Tail::Random(
                    aim.node.unwrap_or(any),
                    if rng.percent(75) { 0 } else { 60 },
                );
                (
                    self.attempt.insert(*attempt.clone()).prefix.clone(),
                    MAX_TAIL,
                )
            }
        };

        // libFuzzer may lower its limit at any time.
        if choices.len() >= limit {
            return self.end_turn();
        }
        choices.resize(limit.min(choices.len() + room), Choice::Heal);
        Some(Directed::Attempt(choices))
    }

    fn end_turn(&mut self) -> Option<Directed> {
        (self.phase, self.attempt) = (Phase::Idle, None);
        None
    }

    /// Draws a recent schedule. For a trace, only its configuration is of use.
    fn draw_start(&self, rng: &mut Rng) -> Option<Vec<Choice>> {
        let mut choices = self
            .starts
            .get(rng.below(self.starts.len().max(1)))?
            .clone();
        if self.trace.is_some() {
            choices.truncate(usize::from(
                Configuration::of(&choices) != Configuration::default(),
            ));
        }
        Some(choices)
    }

    fn plan_survey(
        &mut self,
        mut choices: Vec<Choice>,
        aim: Option<Aim>,
        limit: usize,
    ) -> Option<Directed> {
        choices.truncate(limit);
        self.phase = Phase::Survey(choices.clone(), aim);

        // libFuzzer runs no empty input.
        choices.resize(choices.len().max(1), Choice::Heal);
        Some(Directed::Attempt(choices))
    }

    /// Explores the end of a route, or looks for another one.
    fn stop_following(&mut self, limit: usize, rng: &mut Rng) -> Option<Directed> {
        let Phase::Follow(follower, mut aim) = std::mem::replace(&mut self.phase, Phase::Idle)
        else {
            unreachable!("the follower has stopped");
        };
        let Stop { choices, progress } = follower.furthest.clone();
        let has_arrived = follower.has_arrived();

        self.note_obstacle(&follower, aim);
        if let Some(trace) = &mut self.trace
            && has_arrived
            && aim.goal.is_none()
            && trace.arrival.is_none()
        {
            self.arrivals
                .push(trace.arrival.insert(choices.clone()).clone());
        }

        if std::env::var_os("DBG").is_some() {
            eprintln!(
                "   followed: {} choices={}",
                follower.first_open_step(&follower.furthest) as i64,
                choices.len()
            );
        }
        if has_arrived {
            let attempt = Attempt {
                prefix: choices,
                tail: Tail::Script(Vec::new()),
                route: follower.route,
                progress,
                strictness: Strictness::Exact,
                keeps_states: aim.goal.is_some(),
            };
            self.phase = Phase::Explore(Box::new(attempt), aim, EXPLORATIONS);
            return self.plan(limit, rng);
        }

        // The code may well reach the goal in another way.
        aim.replans_left = aim
            .replans_left
            .checked_sub(1)
            .filter(|_| aim.goal.is_some())?;
        self.plan_survey(choices, Some(aim), limit)
    }

    /// Says how far the code has got, in case the search ends without reaching what the user has asked for.
    fn note_obstacle(&mut self, follower: &Follower, aim: Aim) {
        let step = follower.first_open_step(&follower.furthest);
        let obstacle = match &mut self.trace {
            None if aim.goal == Some(0) => {
                "the spec has witnesses, but the code followed none of them".to_owned()
            }
            Some(trace) if aim.replans_left == REPLANS && step >= trace.furthest => {
                trace.furthest = step;
                let start = follower.route.start();
                let progress = follower.furthest.progress.as_ref().unwrap_or(&start);
                match follower.route.describe_obstacle(progress) {
                    Some(waypoint) => {
                        format!("the code did not follow {} to {waypoint}", trace.name)
                    }
                    None => format!(
                        "the code followed {}, but the goal was false at its end",
                        trace.name
                    ),
                }
            }
            _ => return,
        };

        if let Some(obligation) = &mut self.obligation {
            obligation.obstacle = Some(obstacle);
        }
    }

    /// Runs the last [`Directed::Attempt`].
    pub fn run(&mut self, stage: &mut Stage<'_>) -> Result<(), Failure> {
        let (evaluations, steps) = (self.planner.work, stage.execution.steps);
        let result = match self.attempt.take() {
            Some(attempt) => self.run_attempt(&attempt, stage),
            None => self.run_survey(stage),
        };

        stage.execution.steps += (self.planner.work - evaluations) / EVALUATIONS_PER_WORK;
        self.agenda
            .count_direction(stage.execution.steps - steps + 1);
        result
    }

    fn run_attempt(&mut self, attempt: &Attempt, stage: &mut Stage<'_>) -> Result<(), Failure> {
        let outcome = attempt.run(stage, &mut self.moves)?;
        match &mut self.phase {
            Phase::Follow(follower, _) => follower.passed(attempt, outcome),
            Phase::Explore(
                _,
                Aim {
                    goal: Some(goal), ..
                },
                _,
            ) => {
                let goal = *goal;
                self.find_arrivals(
                    model(stage.execution),
                    &outcome.choices,
                    &outcome.states,
                    goal,
                )?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Queues the prefixes of a schedule that reach a goal in a new way.
    fn find_arrivals(
        &mut self,
        model: &Model,
        choices: &[Choice],
        states: &[Seen],
        goal: usize,
    ) -> Result<(), Failure> {
        for seen in states {
            let feature = self.feature(goal, seen);
            if !self.features.contains(&feature)
                && !self
                    .planner
                    .goals_in(model, &seen.state, &|it| it == goal)?
                    .is_empty()
            {
                self.features.insert(feature);
                self.arrivals.push(choices[..seen.length].to_vec());
            }
        }
        Ok(())
    }

    /// Hashes a goal, and the next step if the goal is about it. Only that step makes a schedule a regression test.
    fn feature(&self, goal: usize, seen: &Seen) -> Feature {
        let goal = &self.planner.goals()[goal];
        let is_relevant = !goal.is_derived || *goal.action == *seen.action;
        let action = if is_relevant { &*seen.action } else { "" };
        Feature::from_hash(mix(goal.hash, stable64(action.as_bytes())))
    }

    fn run_survey(&mut self, stage: &mut Stage<'_>) -> Result<(), Failure> {
        let Phase::Survey(choices, aim) = std::mem::replace(&mut self.phase, Phase::Idle) else {
            unreachable!("a plan without an attempt is a survey");
        };

        // A witness needs room in the schedule. After a dead end, it starts near there.
        let count = choices.len();
        let configured = usize::from(matches!(choices.first(), Some(Choice::Configure(_))));
        let mut lengths = Vec::from_iter((0..SURVEYED_STATES).map(|at| match aim {
            Some(_) => count - stage.rng.below(count / 4 + 1).min(at),
            None if at == 0 => configured,
            None => stage.rng.within(configured, count),
        }));
        modelfuzz_tla::cold_sort::sort_by_key(&mut lengths, |length| *length);

        let mut states = Vec::new();
        stage
            .execution
            .begin(Configuration::of(&choices), &mut ())?;
        let mut done = 0;
        for length in &lengths {
            for index in done..*length {
                (stage.record)(index, choices[index]);
                stage.execution.step(index, choices[index], &mut ())?;
            }
            done = *length;
            let state = stage
                .execution
                .model_state()
                .expect("an execution has a state");
            states.push(Seen {
                length: *length,
                state: state.to_state(),
                action: String::new(),
            });
        }

        let (room, model) = (stage.execution.max_choices, model(stage.execution));
        if aim.is_none() && self.trace.is_some() {
            return self.follow_trace(model, choices);
        }
        if aim.is_none() {
            for seen in &states {
                let wanted = &|goal| self.agenda.is_rare(goal);
                for goal in self.planner.goals_in(model, &seen.state, wanted)? {
                    self.agenda.count_sighting(goal);
                }
            }
            states.retain(|seen| seen.length <= configured.max(room / 3));
            if !self.agenda.begin_turn(stage.rng) {
                return Ok(());
            }
        }

        let starts = Vec::from_iter(states.iter().map(|seen| seen.state.clone()));
        let wanted =
            &|goal| aim.map_or_else(|| self.agenda.is_open(goal), |aim| aim.goal == Some(goal));
        let Some(witness) =
            self.planner
                .find_witness(model, &starts, wanted, (SIMULATION_WORK, stage.rng))?
        else {
            self.agenda.count_miss();
            return Ok(());
        };

        if std::env::var_os("DBG").is_some() {
            let g = &self.planner.goals()[witness.goal];
            eprintln!(
                "witness {:?} work={} start={} steps={} {} {}",
                aim.map(|a| a.replans_left),
                self.planner.work,
                states[witness.start].length,
                witness.route.len(),
                g.action,
                g.text
            );
        }
        self.agenda.count_witness(witness.goal);
        let start = Stop {
            choices: choices[..states[witness.start].length].to_vec(),
            progress: Some(witness.route.start()),
        };
        let aim = Aim {
            goal: Some(witness.goal),
            node: witness.node,
            replans_left: aim.map_or(REPLANS, |aim| aim.replans_left),
        };
        let follower = Follower::new(witness.route, start, Strictness::Loose, WITNESS_RETURNS);
        self.phase = Phase::Follow(Box::new(follower), aim);
        Ok(())
    }

    fn follow_trace(&mut self, model: &Model, choices: Vec<Choice>) -> Result<(), Failure> {
        let trace = self.trace.as_mut().expect("the user has named a trace");
        trace.turns += 1;
        if trace.route.is_none() {
            let route = self
                .planner
                .read_route(model, &trace.text)
                .map_err(|error| {
                    Failure::from_setup_error(format!("cannot follow {}: {error}", trace.name))
                })?;
            trace.route = Some(Rc::new(route));
        }

        // With a goal, the trace is only a means.
        let has_goal = self
            .planner
            .goals()
            .first()
            .is_some_and(|it| !it.is_derived);
        let fallback = if has_goal {
            Strictness::Loose
        } else {
            Strictness::LooseUntilLast
        };
        let aim = Aim {
            goal: has_goal.then_some(0),
            node: None,
            replans_left: REPLANS,
        };

        let (route, start) = (
            trace.route.clone().expect("it was just read"),
            Stop {
                choices,
                progress: None,
            },
        );
        self.phase = Phase::Follow(
            Box::new(Follower::new(route, start, fallback, TRACE_RETURNS)),
            aim,
        );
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
                features.push(self.feature(goal, &seen));
                is_reached |= !self.planner.goals()[goal].is_derived;
                self.agenda.count_sighting(goal);
            }
        }
        self.features.extend(&features);
        Ok((features, is_reached))
    }
}

fn model(execution: &Execution) -> &Model {
    execution.model().expect("a director has a model")
}
