//! Takes the code along a route, greedily: any attempt that passes a waypoint is shortened, and becomes the next prefix.

use std::rc::Rc;

use modelfuzz_conformance::planning::{Progress, Route, Strictness};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Rng};

use super::attempt::{Attempt, Outcome, Tail};
use crate::scheduler::one_of;

/// The number of attempts at a waypoint, and of further ones in which it counts more easily.
const EXACT_ATTEMPTS: usize = 100;
const LOOSE_ATTEMPTS: usize = 80;

/// The percentage of attempts for the node whose waypoint comes first.
const IN_ORDER_PERCENT: u8 = 75;

/// A schedule that has passed some waypoints.
#[derive(Clone, Debug)]
pub struct Stop {
    pub choices: Vec<Choice>,
    /// `None` until the nodes have started.
    pub progress: Option<Progress>,
}

/// A successful attempt, whose moves are being removed one by one. A needless input changes what the spec does not see,
/// such as the votes that a node holds.
#[derive(Debug)]
struct Shortening {
    best: Outcome,
    strictness: Strictness,
    /// The moves from here on are needed.
    needed: usize,
}

#[derive(Debug)]
pub struct Follower {
    pub route: Rc<Route>,
    /// What replaces [`Strictness::Exact`] when that fails.
    fallback: Option<Strictness>,
    path: Vec<Stop>,
    /// The stop whose first open waypoint was the latest.
    pub furthest: Stop,
    /// The number of attempts since the first open waypoint has changed.
    attempts: usize,
    /// Whether the current stop has had no attempt yet.
    is_new: bool,
    shortening: Option<Shortening>,
    returns_left: usize,
}

impl Follower {
    /// Prepares to follow a route, and to go back to an earlier stop this many times.
    pub fn new(
        route: Rc<Route>,
        start: Stop,
        fallback: Option<Strictness>,
        returns: usize,
    ) -> Follower {
        Follower {
            route,
            fallback,
            path: vec![start.clone()],
            furthest: start,
            attempts: 0,
            is_new: true,
            shortening: None,
            returns_left: returns,
        }
    }

    fn stop(&self) -> &Stop {
        self.path.last().expect("the first stop stays")
    }

    /// Returns the index of the first state of the behaviour that a stop has not reached.
    pub fn first_open_step(&self, stop: &Stop) -> usize {
        let progress = stop.progress.as_ref();
        progress.map_or(0, |it| self.route.first_open_step(it))
    }

    pub fn has_arrived(&self) -> bool {
        self.first_open_step(&self.furthest) == usize::MAX
    }

    /// Returns the next attempt, unless the follower has arrived or given up.
    pub fn next(&mut self, nodes: u8, rng: &mut Rng) -> Option<Attempt> {
        if let Some(Shortening {
            best,
            strictness,
            needed,
        }) = &mut self.shortening
        {
            if *needed > 0 {
                *needed -= 1;
                let (mut moves, strictness) = (best.moves.clone(), *strictness);
                moves.remove(*needed);
                return Some(self.attempt(Tail::Script(moves), strictness));
            }
            self.advance();
        }
        if self.has_arrived() {
            return None;
        }

        if self.attempts == EXACT_ATTEMPTS + self.fallback.map_or(0, |_| LOOSE_ATTEMPTS) {
            self.returns_left = self.returns_left.checked_sub(1)?;
            // The cause is usually an input that the node has received shortly before.
            let furthest = one_of([4, 8, usize::MAX], rng).min(self.path.len() - 1);
            self.path
                .truncate(self.path.len() - rng.within(furthest.min(1), furthest));
            (self.attempts, self.is_new) = (0, true);
        }
        self.attempts += 1;

        let progress = self.stop().progress.clone();
        let open = self
            .route
            .open_nodes(&progress.unwrap_or_else(|| self.route.start()));
        let turn = if rng.percent(IN_ORDER_PERCENT) {
            0
        } else {
            rng.below(open.len())
        };
        let node = open[turn].unwrap_or_else(|| NodeId(rng.below(nodes.into()) as u8));

        let fallback = self.fallback.filter(|_| self.attempts > EXACT_ATTEMPTS);
        Some(self.attempt(
            Tail::random(node, rng),
            fallback.unwrap_or(Strictness::Exact),
        ))
    }

    fn attempt(&mut self, tail: Tail, strictness: Strictness) -> Attempt {
        let Stop { choices, progress } = self.stop().clone();
        let is_near_end = progress
            .as_ref()
            .is_some_and(|it| self.route.open_nodes(it).len() == 1);
        Attempt {
            prefix: choices,
            tail,
            route: self.route.clone(),
            progress,
            strictness,
            is_first: std::mem::take(&mut self.is_new),
            keeps_states: is_near_end,
        }
    }

    /// Takes note of an attempt.
    pub fn passed(&mut self, attempt: &Attempt, outcome: Outcome) {
        let score = outcome.progress.score();
        let last = outcome.moves.len().saturating_sub(1);

        if let Some(shortening) = &mut self.shortening {
            if score >= shortening.best.progress.score() {
                shortening.needed = shortening.needed.min(last);
                shortening.best = outcome;
            }
        } else if score > attempt.progress.as_ref().map_or(0, Progress::score) {
            self.shortening = Some(Shortening {
                best: outcome,
                strictness: attempt.strictness,
                needed: last,
            });
        }
    }

    fn advance(&mut self) {
        let best = self
            .shortening
            .take()
            .expect("an attempt has succeeded")
            .best;
        let stop = Stop {
            choices: best.choices,
            progress: Some(best.progress),
        };
        if self.first_open_step(&stop) >= self.first_open_step(&self.furthest) {
            self.furthest = stop.clone();
        }
        if self.first_open_step(&stop) > self.first_open_step(self.stop()) {
            self.attempts = 0;
        }
        self.path.push(stop);
        self.is_new = true;
    }
}
