//! The user's trace, and how far the code has followed it.

use std::rc::Rc;

use modelfuzz_conformance::Model;
use modelfuzz_conformance::planning::{Planner, Route, Strictness};
use modelfuzz_core::schedule::Choice;

use super::follower::{Follower, Stop};
use crate::failure::Failure;

/// How often the follower may go back in a turn, and the number of turns. Each may have another configuration.
const RETURNS: usize = 4;
const MAX_TURNS: usize = 100;

pub struct Trace {
    name: String,
    pub text: String,
    /// Which variables count is only known after an execution.
    route: Option<Rc<Route>>,
    /// The index of the first state that no turn has reached.
    furthest: usize,
    turns: usize,
    /// A schedule that follows all of it.
    pub arrival: Option<Vec<Choice>>,
}

impl Trace {
    pub fn new((name, text): (String, String)) -> Trace {
        Trace {
            name,
            text,
            route: None,
            furthest: 0,
            turns: 0,
            arrival: None,
        }
    }

    pub fn has_turns_left(&self) -> bool {
        self.turns < MAX_TURNS
    }

    /// Begins a turn after the choices that configure the nodes.
    pub fn follower(
        &mut self,
        planner: &mut Planner,
        model: &Model,
        choices: Vec<Choice>,
        has_goal: bool,
    ) -> Result<Follower, Failure> {
        let route = match &self.route {
            Some(route) => route.clone(),
            None => {
                let invalid = |error| {
                    Failure::from_setup_error(format!("cannot follow {}: {error}", self.name))
                };
                let route = planner.read_route(model, &self.text).map_err(invalid)?;
                self.route.insert(Rc::new(route)).clone()
            }
        };
        self.turns += 1;

        // With a goal, the trace is only a means.
        let fallback = if has_goal {
            Strictness::Loose
        } else {
            Strictness::LooseUntilLast
        };
        let start = Stop {
            choices,
            progress: None,
        };
        Ok(Follower::new(route, start, Some(fallback), RETURNS))
    }

    /// Describes how far a follower has got in a schedule of at most `limit` choices, unless an earlier one got further.
    pub fn obstacle(
        &mut self,
        follower: &Follower,
        limit: usize,
        has_goal: bool,
    ) -> Option<String> {
        let step = follower.first_open_step(&follower.furthest);
        if step < self.furthest {
            return None;
        }
        self.furthest = step;

        let (name, Stop { choices, progress }) = (&self.name, &follower.furthest);
        let progress = progress.clone().unwrap_or_else(|| follower.route.start());
        Some(match follower.route.describe_obstacle(&progress) {
            Some(waypoint) if choices.len() + 2 > limit => {
                format!("the limit of {limit} choices was too low to follow {name} to {waypoint}")
            }
            Some(waypoint) => format!("the code did not follow {name} to {waypoint}"),
            None if has_goal => {
                format!("the code followed {name}, but the goal was false at its end")
            }
            None => format!(
                "the code followed {name}, but a known failure or a limit ended that execution"
            ),
        })
    }
}
