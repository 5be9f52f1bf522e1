//! Checks liveness properties, such as `<>P` and `P ~> Q`, under the fairness conditions of the
//! specification.
//!
//! A counterexample is a behaviour that satisfies the fairness conditions and the negation of a
//! property. In a finite state graph, there is such a behaviour only if there is one that ends in a
//! loop. After the search for violations of other conditions, this check builds the graph with all
//! edges, and looks for such a loop.
//!
//! The graph is built without `SYMMETRY`, because a loop of symmetric states need not be a loop of
//! the spec.

mod automaton;
mod graph;
mod normal;
mod product;
#[cfg(test)]
mod tests;

use std::rc::Rc;

use modelfuzz_spec::{Formula, Spec};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::{EvalError, Evaluator, State};

use super::invariants::InvariantChecker;
use super::successors::{Successor, visit_successors};
use super::{CheckLimits, Verdict, Watch, Workers};

use automaton::Automaton;
use graph::{Explorer, Failure, Graph};
use normal::{Case, Conditions, Normal, cases};
use product::Lasso;

/// A property, and the cases in which a behaviour violates it.
struct Negation {
    name: Rc<str>,
    cases: Vec<(Case, Automaton)>,
}

/// Checks all liveness properties. Returns a verdict and the actions of its path if one of them is
/// violated, or if the check fails.
///
/// `evaluator` holds the registers set by the assumptions.
pub(super) fn check(
    spec: &Spec,
    limits: CheckLimits,
    workers: &Workers<'_>,
    watch: Watch<'_>,
    evaluator: Evaluator,
) -> Option<(Verdict, Vec<String>)> {
    let mut conditions = Conditions::default();
    let negations = match negations(spec, &mut conditions) {
        Ok(negations) => negations,
        Err(error) => return Some((to_verdict(error), Vec::new())),
    };

    let mut replay = Replay {
        spec,
        evaluator: workers.evaluator(spec, limits.evaluation),
        invariants: InvariantChecker::new(spec, None, workers.evaluator(spec, limits.evaluation))
            .with_registers(evaluator.registers()),
    };
    replay.evaluator.share_registers(evaluator.registers());

    let graph = match Explorer::new(spec, &conditions, limits, workers, evaluator).build(watch) {
        Ok(graph) => graph,
        Err(Failure::Limit(limit)) => return Some((Verdict::LimitReached(limit), Vec::new())),
        Err(Failure::Error(error, path, fingerprints)) => {
            let (path, actions) = replay.path(&path, &fingerprints);
            return Some((Verdict::Error { error, path }, actions));
        }
    };

    for Negation { name, cases } in &negations {
        for (case, automaton) in cases {
            let found = product::find(&graph, case, automaton);
            // The result is unreliable if it depends on a condition that cannot be evaluated.
            if let Some((error, state)) = graph.error() {
                let (path, actions) = replay.path(&graph.path_to(state), &graph.fingerprints);
                return Some((Verdict::Error { error, path }, actions));
            }
            if let Some(lasso) = found {
                return Some(replay.violation(name, &lasso, &graph));
            }
        }
    }

    None
}

/// Returns the first reason why the liveness properties of a spec cannot be checked.
pub(super) fn unsupported(spec: &Spec) -> Option<Diagnostic> {
    negations(spec, &mut Conditions::default()).err()
}

/// Converts each property into the cases in which a fair behaviour violates it.
fn negations(spec: &Spec, conditions: &mut Conditions) -> Result<Vec<Negation>, Diagnostic> {
    let fairness = match spec.fairness() {
        Some(fairness) => fairness.clone()?,
        None => Formula::Bool(true),
    };

    let mut negations = Vec::new();
    for part in &spec.properties().liveness {
        let violated = Formula::And(vec![
            fairness.clone(),
            Formula::Not(Box::new(part.formula.clone()?)),
        ]);
        let too_large = || {
            Diagnostic::new(
                part.span,
                "this temporal formula is too large to be checked",
            )
        };

        let found = cases(Normal::new(&violated, true, conditions)).ok_or_else(too_large)?;
        let mut cases = Vec::new();
        for case in found {
            let automaton = Automaton::new(&case.rest).ok_or_else(too_large)?;
            cases.push((case, automaton));
        }

        let name = part.name.name.clone();
        negations.push(Negation { name, cases });
    }

    Ok(negations)
}

fn to_verdict(error: Diagnostic) -> Verdict {
    let error = EvalError {
        message: error.message,
        span: error.span.unwrap_or_default(),
        chain: Vec::new(),
    };
    Verdict::Error {
        error,
        path: Vec::new(),
    }
}

/// Finds the values of the states on a path.
struct Replay<'s> {
    spec: &'s Spec,
    evaluator: Evaluator,
    invariants: InvariantChecker<'s>,
}

impl Replay<'_> {
    fn violation(
        &mut self,
        name: &Rc<str>,
        lasso: &Lasso,
        graph: &Graph,
    ) -> (Verdict, Vec<String>) {
        let Lasso { path, repeats_from } = lasso;
        let (states, mut actions) = self.path(path, &graph.fingerprints);

        // Add the action that closes the loop, unless the behaviour stutters.
        let first = path[*repeats_from];
        let fingerprint = graph.fingerprints[first as usize];
        if path.last() != Some(&first)
            && let Some(last) = states.last()
            && let Some((action, _)) = self.successor(Some(last), states.len(), fingerprint)
        {
            actions.push(action);
        }

        let verdict = Verdict::Liveness {
            name: name.clone(),
            path: states,
            repeats_from: *repeats_from,
        };
        (verdict, actions)
    }

    /// Returns the states with the numbers in `path`, and the action that leads to each state.
    fn path(&mut self, path: &[u32], fingerprints: &[u64]) -> (Vec<State>, Vec<String>) {
        let mut states = Vec::new();
        let mut actions = Vec::new();

        for number in path {
            let fingerprint = fingerprints[*number as usize];
            let Some((action, state)) = self.successor(states.last(), states.len(), fingerprint)
            else {
                // A limit has interrupted the evaluation, or the successors depend on `TLCGet`.
                break;
            };
            states.push(state);
            actions.push(action);
        }

        (states, actions)
    }

    /// Returns the successor of a state, or the initial state, with the given fingerprint. `level`
    /// is the level of `before`.
    fn successor(
        &mut self,
        before: Option<&State>,
        level: usize,
        fingerprint: u64,
    ) -> Option<(String, State)> {
        let mut found = None;
        self.evaluator.registers().set_level(level as u64);

        // An error leaves the successor missing, which truncates the path but does not affect the
        // verdict.
        let _ = visit_successors(
            &mut self.evaluator,
            self.spec,
            before,
            &mut |action, state| {
                let successor = &mut Successor::Complete {
                    before,
                    state: state.clone(),
                };
                self.invariants.set_level(level + 1);
                if self.invariants.fingerprint(successor) == Ok(fingerprint) {
                    found = Some((action.to_owned(), state));
                }
                self.invariants.set_level(level);
                found.is_none()
            },
        );
        found
    }
}
