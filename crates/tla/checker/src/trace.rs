//! Checks a trace spec: searches for a behaviour that explains a whole log.
//!
//! A trace spec reads a log and lets a protocol take only the steps that the log shows. Its
//! configuration defines when the whole log is explained: with a property such as
//! `<>(l > Len(Log))`, or with a postcondition. One behaviour that gets there is enough, because a
//! log seldom determines all variables. For other specs, these properties are about all behaviours.

use std::collections::BTreeMap;
use std::rc::Rc;

use modelfuzz_spec::Spec;
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{EvalError, Evaluator, FailedCondition, Limits, SearchStats, State};

use super::counterexample::{StopReason, check_postconditions, violation};
use super::invariants::InvariantChecker;
use super::successors::{Successor, visit_successors};
use super::{Verdict, check_assumptions};

/// The maximum number of states in [`TraceVerdict::Incomplete`].
const MAX_FURTHEST: usize = 16;

/// The maximum number of states in [`LastState::path`].
const MAX_PATH: usize = 11;

/// The result of checking a trace spec.
#[derive(Clone, Debug)]
pub struct TraceResult {
    /// The number of initial states and successors, including duplicates.
    pub generated: u64,
    /// The number of distinct states.
    pub distinct: u64,
    /// The greatest number of states on a shortest path from an initial state to any other state.
    pub depth: usize,
    /// The step count for each action.
    pub actions: BTreeMap<String, u64>,
    /// Whether the log is explained.
    pub verdict: TraceVerdict,
}

/// Whether a log is explained.
#[derive(Clone, Debug)]
pub enum TraceVerdict {
    /// A behaviour explains the whole log.
    Accepted,
    /// No behaviour explains the whole log.
    Incomplete {
        /// The property or postcondition that is not satisfied.
        name: Rc<str>,
        /// The states that explain the longest part of the log, at most 16.
        furthest: Vec<LastState>,
    },
    /// The configuration does not say when the whole log is explained, and there is no counter.
    NoGoal,
    /// The search stopped because a condition is violated, or because the spec cannot be evaluated.
    Stopped(Verdict),
}

/// A state that explains a part of the log, but has no successor that explains more.
#[derive(Clone, Debug)]
pub struct LastState {
    /// The last states on the path to it, at most 11. The state itself is the last one.
    pub path: Vec<State>,
    /// The number of states on the whole path.
    pub level: usize,
    /// The condition of the next-state relation that is false. `None` if another condition excludes
    /// the next step.
    pub condition: Option<FailedCondition>,
}

/// The trace spec variable that tracks the current log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LineCounter {
    /// The index of the variable. Its value is the number of the next line, starting at 1.
    pub variable: usize,
    /// The number of lines.
    pub lines: usize,
}

impl LineCounter {
    /// Returns the number of the next line in a state.
    pub fn next_line(&self, state: &State) -> Option<i64> {
        match state.get(self.variable) {
            Some(Value::Int(line)) => Some(*line),
            _ => None,
        }
    }
}

/// Checks a trace spec on the caller's thread.
///
/// The counter determines which states explain the longest part of the log. Without one, these are
/// the states with the longest path. If the configuration does not define when the log is
/// explained, it is considered explained once the counter exceeds the number of lines. `print`
/// receives each line that the spec prints.
pub fn check_trace(spec: &Spec, counter: Option<LineCounter>, print: &dyn Fn(&str)) -> TraceResult {
    let mut search = Search::new(spec, counter, print);
    let verdict = match search.run() {
        Ok(()) => search.judge(),
        Err(verdict) => TraceVerdict::Stopped(*verdict),
    };
    search.print_output();

    TraceResult {
        generated: search.generated,
        distinct: search.nodes.len() as u64,
        depth: search.depth,
        actions: search.actions,
        verdict,
    }
}

/// A distinct state and the path to it.
struct Node {
    state: State,
    /// The previous state, as an index. `None` for an initial state.
    parent: Option<usize>,
    /// The number of states on the path to it.
    level: usize,
}

struct Search<'s> {
    spec: &'s Spec,
    counter: Option<LineCounter>,
    print: &'s dyn Fn(&str),
    evaluator: Evaluator,
    conditions: InvariantChecker<'s>,
    nodes: Vec<Node>,
    seen: Set<u64>,
    /// Whether a state satisfies each goal.
    reached: Vec<bool>,
    generated: u64,
    depth: usize,
    actions: BTreeMap<String, u64>,
}

impl<'s> Search<'s> {
    fn new(spec: &'s Spec, counter: Option<LineCounter>, print: &'s dyn Fn(&str)) -> Search<'s> {
        let evaluator = Evaluator::with_limits(spec, Limits::default());
        let conditions =
            InvariantChecker::new(spec, None, Evaluator::with_limits(spec, Limits::default()));
        evaluator.registers().allow_exit();
        let conditions = conditions.with_registers(evaluator.registers());

        Search {
            spec,
            counter,
            print,
            evaluator,
            conditions,
            nodes: Vec::new(),
            seen: Set::default(),
            reached: vec![false; spec.properties().eventually.len()],
            generated: 0,
            depth: 0,
            actions: BTreeMap::new(),
        }
    }

    /// Visits all states, level by level.
    fn run(&mut self) -> Result<(), Box<Verdict>> {
        self.set_progress(0, 0);
        if let Some(verdict) = check_assumptions(self.spec, &mut self.evaluator) {
            return Err(Box::new(verdict));
        }

        self.visit(None)?;
        // The nodes from index `at` on are the queue. The spec can end the search with `TLCSet`.
        let mut at = 0;
        while at < self.nodes.len() && !self.evaluator.registers().is_over() {
            self.set_progress(self.nodes[at].level, self.nodes.len() - at);
            self.visit(Some(at))?;
            at += 1;
        }

        self.set_progress(self.depth, self.nodes.len() - at);
        Ok(())
    }

    fn set_progress(&mut self, level: usize, queue: usize) {
        self.evaluator.set_progress(SearchStats {
            level: level as u64,
            diameter: self.depth as u64,
            generated: self.generated,
            distinct: self.nodes.len() as u64,
            queue: queue as u64,
            workers: 1,
            ..SearchStats::default()
        });
    }

    /// Generates the successors of a state, or the initial states.
    fn visit(&mut self, from: Option<usize>) -> Result<(), Box<Verdict>> {
        let before = from.map(|from| self.nodes[from].state.clone());
        let mut successors = Vec::new();
        let found = visit_successors(
            &mut self.evaluator,
            self.spec,
            before.as_ref(),
            &mut |action, state| {
                successors.push((action.to_owned(), state));
                true
            },
        );
        if let Err(error) = found {
            let path = self.path(from, usize::MAX);
            return Err(Box::new(Verdict::Error { error, path }));
        }
        self.print_output();

        for (action, state) in successors {
            self.generated += 1;
            *self.actions.entry(action).or_default() += 1;
            let Some(failure) = self.add(before.as_ref(), &state, from).transpose() else {
                continue;
            };

            let mut path = self.path(from, usize::MAX);
            path.push(state);
            return Err(Box::new(match failure {
                Ok(reason) => violation(self.spec, reason, path),
                Err(error) => Verdict::Error { error, path },
            }));
        }

        Ok(())
    }

    /// Adds a state, unless it is known or a constraint excludes it. Returns the first condition
    /// that is violated.
    fn add(
        &mut self,
        before: Option<&State>,
        state: &State,
        parent: Option<usize>,
    ) -> Result<Option<StopReason>, EvalError> {
        let successor = &mut Successor::Complete {
            before,
            state: state.clone(),
        };
        let is_allowed = self.conditions.satisfies_constraints(successor)?;
        // As in TLC, a state that a constraint excludes must still satisfy the invariants.
        let is_new = !is_allowed || self.seen.insert(self.conditions.fingerprint(successor)?);

        if is_new && let Some(violated) = self.conditions.check_state(successor)? {
            return Ok(Some(violated));
        }
        if let Some(violated) = self.conditions.check_step(successor)? {
            return Ok(Some(violated));
        }

        if is_allowed && is_new {
            let goals = &self.spec.properties().eventually;
            for ((_, goal), reached) in goals.iter().zip(&mut self.reached) {
                *reached = *reached || self.evaluator.holds(self.spec, *goal, state)?;
            }

            let level = parent.map_or(1, |parent| self.nodes[parent].level + 1);
            self.depth = self.depth.max(level);
            self.nodes.push(Node {
                state: state.clone(),
                parent,
                level,
            });
        }
        Ok(None)
    }

    /// Returns the last states on the path from an initial state to a node, at most `max`.
    fn path(&self, to: Option<usize>, max: usize) -> Vec<State> {
        let mut path = Vec::new();
        let mut next = to;
        while let Some(at) = next
            && path.len() < max
        {
            path.push(self.nodes[at].state.clone());
            next = self.nodes[at].parent;
        }

        path.reverse();
        path
    }

    /// Decides, once all states have been visited, whether the log is explained.
    fn judge(&mut self) -> TraceVerdict {
        let goals = &self.spec.properties().eventually;
        // A spec that stops the search itself thereby signals that the log is explained.
        let is_over = self.evaluator.registers().is_over();
        if !is_over && let Some(missed) = self.reached.iter().position(|reached| !reached) {
            return TraceVerdict::Incomplete {
                name: goals[missed].0.clone(),
                furthest: self.furthest(),
            };
        }

        match check_postconditions(self.spec, &mut self.evaluator) {
            Verdict::Postcondition { name } => TraceVerdict::Incomplete {
                name,
                furthest: self.furthest(),
            },
            Verdict::Ok
                if goals.is_empty() && self.spec.postconditions().is_empty() && !is_over =>
            {
                self.judge_counter()
            }
            Verdict::Ok => TraceVerdict::Accepted,
            other => TraceVerdict::Stopped(other),
        }
    }

    /// Uses the line counter to decide whether the log is explained.
    fn judge_counter(&mut self) -> TraceVerdict {
        let Some(counter) = self.counter else {
            return TraceVerdict::NoGoal;
        };

        for node in &self.nodes {
            if let Some(line) = counter.next_line(&node.state)
                && usize::try_from(line).is_ok_and(|line| line > counter.lines)
            {
                return TraceVerdict::Accepted;
            }
        }

        TraceVerdict::Incomplete {
            name: Rc::from("the whole log"),
            furthest: self.furthest(),
        }
    }

    /// Returns the states that explain the longest part of the log, the last ones first.
    fn furthest(&mut self) -> Vec<LastState> {
        let most = self.nodes.iter().map(|node| self.progress(node)).max();

        let mut furthest = Vec::new();
        for at in (0..self.nodes.len()).rev() {
            if furthest.len() < MAX_FURTHEST && Some(self.progress(&self.nodes[at])) == most {
                furthest.push(self.last_state(at));
            }
        }
        furthest
    }

    /// Returns the number of the next line, or the level if no variable counts the lines.
    fn progress(&self, node: &Node) -> i64 {
        let line = self
            .counter
            .and_then(|counter| counter.next_line(&node.state));
        line.unwrap_or(node.level as i64)
    }

    /// Explains why the node with this index has no successor.
    fn last_state(&mut self, at: usize) -> LastState {
        let level = self.nodes[at].level;
        self.set_progress(level, 0);

        // The log is rejected either way, so an error only means that the explanation is missing.
        let state = &self.nodes[at].state;
        let mut condition = None;
        if let Some(next) = self.spec.next()
            && let Ok(failed) = self.evaluator.explain(self.spec, next, state, &[])
        {
            condition = failed;
        }

        LastState {
            path: self.path(Some(at), MAX_PATH),
            level,
            condition,
        }
    }

    fn print_output(&mut self) {
        let mut output = self.evaluator.take_output();
        output.extend(self.conditions.take_output());
        for line in output {
            (self.print)(&line);
        }
    }
}
