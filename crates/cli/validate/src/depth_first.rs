//! Follows the rest of a log depth-first, when too many states match its lines.
//!
//! One behaviour that explains the log is enough, so the search carries a single state forward and
//! backtracks only when stuck. Before each line, it tries the states with the fewest unlogged steps
//! first.

use std::collections::VecDeque;

use modelfuzz_conformance::failure::Failure;
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_tla::State;
use modelfuzz_tla::hash::Map;

use crate::lines::InputError;
use crate::report::{LogReport, Verdict};
use crate::source::{Record, Source};
use crate::validator::{Follower, LineTransition, MAX_CONTEXT, Refusal, read_next, spec_error};

/// The maximum number of states from which a report explains a rejected line.
const MAX_EXPLAINED: usize = 1000;

/// A line that the search has reached.
struct Line {
    record: Record,
    /// The fingerprints of the states before the line, each with the fewest unlogged steps that led
    /// to the state.
    visited: Map<u64, usize>,
}

/// A state before a line.
#[derive(Clone)]
struct Candidate {
    state: State,
    /// The number of unlogged steps since the previous line.
    unlogged: usize,
}

/// The states before one line that follow from the earlier frames.
struct Frame {
    untried: VecDeque<Candidate>,
    /// The state from which the search has tried the line last.
    current: Option<Candidate>,
    /// The first state after the previous line.
    first: State,
}

struct Search<'s, 'v> {
    follower: &'s mut Follower<'v>,
    lines: Vec<Line>,
    /// One frame for each line, up to the line that the search tries now.
    stack: Vec<Frame>,
    /// The number of states that the search has visited.
    visits: u64,
    /// States before the last of `lines`.
    furthest: Vec<State>,
}

/// Checks the line `first` and the rest of its log. `states` match the earlier lines.
pub(crate) fn check(
    follower: &mut Follower<'_>,
    states: Vec<State>,
    first: Record,
    source: &mut dyn Source,
    report: &mut LogReport,
    progress: &mut dyn FnMut(u64),
) -> Result<Verdict, InputError> {
    let mut search = Search {
        follower,
        lines: Vec::new(),
        stack: Vec::new(),
        visits: 0,
        furthest: Vec::new(),
    };
    search.add_line(first);
    search.push(states);

    while !search.stack.is_empty() {
        if search.visits > search.follower.settings.search_limit {
            return Ok(search.unknown());
        }

        let index = search.stack.len() - 1;
        let states = search.try_next_state().map_err(|failure| {
            let record = &search.lines[index].record;
            spec_error(&record.log, Some(record.line), &failure)
        })?;
        if states.is_empty() {
            continue;
        }

        // No earlier attempt got past this line.
        if index + 1 == search.lines.len() {
            report.count(&search.lines[index].record.event);
            progress(report.events);

            let Some(record) = read_next(source, report)? else {
                return Ok(Verdict::Accepted);
            };
            search.remember_context(&states[0]);
            search.add_line(record);
        }
        search.push(states);
    }

    search.reject()
}

impl Search<'_, '_> {
    fn add_line(&mut self, record: Record) {
        self.furthest.clear();
        self.lines.push(Line {
            record,
            visited: Map::default(),
        });
    }

    /// Goes to the next line with the states after the current line.
    fn push(&mut self, states: Vec<State>) {
        self.stack.push(Frame {
            untried: VecDeque::new(),
            current: None,
            first: states[0].clone(),
        });
        self.add_candidates(states, 0);
    }

    /// Adds states to the top frame, skipping those already visited at this line.
    fn add_candidates(&mut self, states: Vec<State>, unlogged: usize) {
        let index = self.stack.len() - 1;
        for state in states {
            // A known state counts again if it may now take more unlogged steps.
            let visited = &mut self.lines[index].visited;
            let fewest = visited.entry(state.fingerprint()).or_insert(usize::MAX);
            if unlogged >= *fewest {
                continue;
            }
            *fewest = unlogged;

            self.visits += 1;
            let candidate = Candidate { state, unlogged };
            self.stack[index].untried.push_back(candidate);
        }
    }

    /// Tries the line of the top frame from its next state, and returns the states after the line.
    /// Removes the frame if it has no further state.
    fn try_next_state(&mut self) -> Result<Vec<State>, Failure> {
        let index = self.stack.len() - 1;

        // The last state did not lead to the end of the log, but an unlogged step from it may.
        if let Some(last) = self.stack[index].current.take()
            && last.unlogged < self.follower.model.max_internal_steps()
        {
            let model = &mut self.follower.model;
            let states = model.states_after_internal_step(&last.state)?;
            self.add_candidates(states, last.unlogged + 1);
        }

        let Some(candidate) = self.stack[index].untried.pop_front() else {
            self.stack.pop();
            return Ok(Vec::new());
        };
        if index + 1 == self.lines.len() && self.furthest.len() < MAX_EXPLAINED {
            self.furthest.push(candidate.state.clone());
        }

        let record = &self.lines[index].record;
        let states = self
            .follower
            .model
            .states_after(&candidate.state, &record.event);
        self.stack[index].current = Some(candidate);
        states
    }

    /// Stores the last steps on the stack as context for a rejection. `last` is the state after the
    /// line of the top frame.
    fn remember_context(&mut self, last: &State) {
        let start = self.stack.len().saturating_sub(MAX_CONTEXT);

        // The context may still have lines from before the search.
        let recent = &mut self.follower.recent;
        let replaced = (self.stack.len() - 1).min(recent.len());
        recent.truncate(recent.len() - replaced);

        for index in start..self.stack.len() {
            let current = self.stack[index].current.as_ref();
            let after = self.stack.get(index + 1).map_or(last, |next| &next.first);
            self.follower.remember(LineTransition {
                record: self.lines[index].record.clone(),
                before: current.expect("the line was tried").state.clone(),
                after: after.clone(),
            });
        }
    }

    fn furthest_line(&self) -> &Record {
        &self.lines.last().expect("the search has a line").record
    }

    /// Describes the first line that no state allows.
    fn reject(mut self) -> Result<Verdict, InputError> {
        let record = self.furthest_line().clone();

        // Inferring steps from several states at once could take paths that this search did not.
        if record.event.name == STATE_EVENT {
            self.furthest.truncate(1);
        }

        let refusal = Refusal::new(self.follower.model.refusal(&self.furthest, &record.event));
        self.follower.reject(&record, refusal, &self.furthest[0])
    }

    /// Reports that the search reached its limit.
    fn unknown(&self) -> Verdict {
        let limit = self.follower.settings.search_limit;
        let record = self.furthest_line();
        Verdict::Unknown(InputError {
            log: record.log.to_string(),
            line: Some(record.line),
            message: format!("the search visited {limit} states and did not get past this line"),
            help: "raise --max-steps, log more state variables, or lower --unlogged".to_owned(),
        })
    }
}
