//! Attempts: a prefix, and then a few moves that may bring a node to its next waypoint.

use std::rc::Rc;

use modelfuzz_conformance::planning::{Progress, Route, Strictness};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Configuration, Rng};
use modelfuzz_core::system::Applied;
use modelfuzz_tla::State;

use super::moves::{Move, Moves};
use crate::execution::{Execution, Observer, Visit};
use crate::failure::Failure;
use crate::scheduler::one_of;

/// The most moves in an attempt, and the most choices that they may take.
const MAX_MOVES: usize = 16;
pub const MAX_TAIL: usize = 32;

/// An attempt ends once this many choices have changed a node without reaching a waypoint.
const MAX_DETOURS: usize = 3;

/// A replayed choice takes about a third of the time of a checked one.
const REPLAYS_PER_WORK: u64 = 3;

#[derive(Clone, Debug)]
pub struct Attempt {
    pub prefix: Vec<Choice>,
    pub tail: Tail,
    pub route: Rc<Route>,
    /// The progress after the prefix, or `None` if the route begins before the nodes start.
    pub progress: Option<Progress>,
    pub strictness: Strictness,
    /// Whether it is the first with this prefix and route.
    pub is_first: bool,
    /// Whether the outcome needs the spec states.
    pub keeps_states: bool,
}

#[derive(Clone, Debug)]
pub enum Tail {
    /// Random moves for a node. This percentage goes to the others, whose messages it may need.
    Random(NodeId, u8),
    Script(Vec<Move>),
}

impl Tail {
    pub fn random(node: NodeId, rng: &mut Rng) -> Tail {
        Tail::Random(node, one_of([0, 0, 0, 60], rng))
    }
}

/// An attempt that has passed all checks.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The prefix, and the choices that had an effect.
    pub choices: Vec<Choice>,
    pub moves: Vec<Move>,
    pub progress: Progress,
    pub states: Vec<Seen>,
}

/// A spec state in an execution.
#[derive(Clone, Debug)]
pub struct Seen {
    /// The number of choices that include the step from this state, if there is one.
    pub length: usize,
    pub state: State,
    /// The name of that step, or nothing.
    pub action: String,
}

/// An observer that collects the states from which some choices take steps.
#[derive(Debug, Default)]
pub struct States {
    indices: std::ops::Range<usize>,
    current: Option<usize>,
    seen: Vec<Seen>,
    last: Option<State>,
}

impl States {
    pub fn of(indices: std::ops::Range<usize>) -> States {
        States {
            indices,
            ..States::default()
        }
    }

    /// Returns these states, and the one after their last step.
    pub fn finish(mut self) -> Vec<Seen> {
        let last = self.seen.last().zip(self.last);
        let last = last.map(|(before, state)| Seen {
            length: before.length,
            state,
            action: String::new(),
        });
        self.seen.extend(last);
        self.seen
    }
}

impl Observer for States {
    fn choice(&mut self, index: usize, _: Choice, _: &Applied) {
        self.current = Some(index).filter(|index| self.indices.contains(index));
    }

    fn visit(&mut self, visit: Visit<'_>) {
        if let (Some(index), Some(before)) = (self.current, visit.before) {
            let (state, action) = (before.to_state(), visit.action.to_owned());
            self.seen.push(Seen {
                length: index + 1,
                state,
                action,
            });
            self.last = Some(visit.after.to_state());
        }
    }
}

/// An observer that compares steps with a route.
struct Tracker<'a> {
    attempt: &'a Attempt,
    progress: Progress,
    has_changed: bool,
}

impl Observer for Tracker<'_> {
    fn choice(&mut self, _: usize, _: Choice, _: &Applied) {
        self.attempt.route.begin_choice(&mut self.progress);
    }

    fn visit(&mut self, visit: Visit<'_>) {
        let Attempt {
            route, strictness, ..
        } = self.attempt;
        if let Some(before) = visit.before {
            self.has_changed |= route.visit(&mut self.progress, [before, visit.after], *strictness);
        }
    }
}

/// What an attempt runs in.
pub struct Stage<'a> {
    pub execution: &'a mut Execution,
    /// The planned schedule, which limits the length.
    pub choices: &'a mut [Choice],
    pub record: &'a mut dyn FnMut(usize, Choice),
    pub rng: &'a mut Rng,
}

impl Stage<'_> {
    /// Runs the first choices, and sets a checkpoint.
    pub fn run_prefix(
        &mut self,
        length: usize,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        let prefix = &self.choices[..length];
        self.execution
            .begin_prefix(Configuration::of(prefix), observer)?;
        for (index, choice) in prefix.iter().enumerate() {
            (self.record)(index, *choice);
            self.execution.step(index, *choice, observer)?;
        }
        self.execution.end_prefix(prefix);
        Ok(())
    }

    /// Applies and checks a move. Returns whether it had an effect.
    fn play(
        &mut self,
        step: Move,
        moves: &mut Moves,
        length: &mut usize,
        observer: &mut dyn Observer,
    ) -> Result<bool, Failure> {
        while *length < self.choices.len()
            && let Some((choice, is_last)) = moves.next_choice(self.execution.system(), step)
        {
            self.choices[*length] = choice;
            (self.record)(*length, choice);
            let applied = self.execution.apply_unchecked(choice);
            self.execution.check(*length, choice, &applied, observer)?;
            let Applied::Done(resolved) = applied else {
                break;
            };

            self.choices[*length] = resolved;
            *length += 1;
            if is_last {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Attempt {
    pub fn run(&self, stage: &mut Stage<'_>, moves: &mut Moves) -> Result<Outcome, Failure> {
        let mut length = self.prefix.len();
        let progress = self.progress.clone().unwrap_or_else(|| self.route.start());
        let score = progress.score();
        let mut tracker = Tracker {
            attempt: self,
            progress,
            has_changed: false,
        };

        if self.is_first {
            let wanted = self.route.forgeries(super::model(stage.execution));
            if !wanted.is_empty() {
                stage.run_prefix(length, &mut ())?;
            }
            moves.find_forgeries(stage.execution.system_mut(), wanted, stage.rng);
        }

        if self.progress.is_none() {
            stage.run_prefix(length, &mut tracker)?;
        } else if stage.execution.resume(&self.prefix, false)? {
            stage.execution.steps += length as u64 / REPLAYS_PER_WORK;
        } else {
            stage.run_prefix(length, &mut ())?;
        }

        moves.begin(MAX_MOVES, stage.rng);
        let mut states = States::of(length..if self.keeps_states { usize::MAX } else { 0 });
        let (mut played, mut detours) = (Vec::new(), 0);

        // Many moves are impossible, so there are more draws than moves.
        for draw in 0..3 * MAX_MOVES {
            if played.len() == MAX_MOVES
                || detours == MAX_DETOURS
                || tracker.progress.score() > score
            {
                break;
            }
            let Some(step) = self.next_move(draw, stage, moves) else {
                continue;
            };

            tracker.has_changed = false;
            if stage.play(step, moves, &mut length, &mut (&mut tracker, &mut states))? {
                played.push(step);
            }
            detours += usize::from(tracker.has_changed);
        }

        Ok(Outcome {
            choices: stage.choices[..length].to_vec(),
            moves: played,
            progress: tracker.progress,
            states: states.finish(),
        })
    }

    fn next_move(&self, draw: usize, stage: &mut Stage<'_>, moves: &mut Moves) -> Option<Move> {
        let system = stage.execution.system();
        match &self.tail {
            Tail::Script(script) => script.get(draw).copied(),
            Tail::Random(node, percent) => {
                let any = NodeId(stage.rng.below(system.nodes().into()) as u8);
                let node = if stage.rng.percent(*percent) {
                    any
                } else {
                    *node
                };
                moves.draw(system, node, stage.rng)
            }
        }
    }
}
