//! The steps between reachable states, for visualising small specs.

use std::collections::VecDeque;

use modelfuzz_spec::Spec;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::{EvalError, SearchStats, State};

use super::invariants::InvariantChecker;
use super::successors::{Successor, visit_successors};
use super::symmetry::Symmetry;
use super::{CheckLimits, Workers, check_assumptions};

/// A step between two states. States are numbered from 0 in discovery order.
#[derive(Clone, Copy, Debug)]
pub struct VisitedStep<'s> {
    /// The number of the source state. `None` if the target state is an initial one.
    pub from: Option<usize>,
    /// The number of the target state.
    pub to: usize,
    /// The action, or `Init`.
    pub action: &'s str,
    /// The target state.
    pub state: &'s State,
    /// Whether no earlier step leads to the target state.
    pub is_new: bool,
}

/// Calls `visit` with all steps between states whose depth is at most `limits.depth`. Steps that a
/// constraint excludes are omitted.
///
/// # Errors
///
/// Fails if the spec cannot be evaluated.
pub fn visit_steps(
    spec: &Spec,
    limits: CheckLimits,
    workers: &Workers<'_>,
    visit: &mut dyn FnMut(&VisitedStep<'_>),
) -> Result<(), EvalError> {
    let mut evaluator = workers.evaluator(spec, limits.evaluation);
    evaluator.set_progress(SearchStats {
        workers: 1,
        deadlock: limits.deadlock,
        ..SearchStats::default()
    });

    // The assumptions may set registers. Only a check reports their verdict.
    check_assumptions(spec, &mut evaluator);

    let symmetry = Symmetry::from_spec(spec, &mut evaluator)?;
    let conditions = InvariantChecker::new(
        spec,
        symmetry.as_ref(),
        workers.evaluator(spec, limits.evaluation),
    );
    let mut conditions = conditions.with_registers(evaluator.registers());

    let mut known: Map<u64, usize> = Map::default();
    // An entry has the number, the depth and the values of a state. The first entry has no state,
    // and its successors are the initial states.
    let mut open = VecDeque::from([(None, 0, None::<State>)]);
    while let Some((from, depth, before)) = open.pop_front() {
        evaluator.registers().set_level(depth as u64);

        let mut handle = |action: &str, state: State| -> Result<(), EvalError> {
            let successor = &mut Successor::Complete {
                before: before.as_ref(),
                state: state.clone(),
            };

            // For the conditions, `TLCGet("level")` is the level of the new state.
            conditions.set_level(depth + 1);
            if !conditions.satisfies_constraints(successor)? {
                conditions.set_level(depth);
                return Ok(());
            }
            let fingerprint = conditions.fingerprint(successor)?;
            conditions.set_level(depth);

            let next = known.len();
            let to = *known.entry(fingerprint).or_insert(next);
            visit(&VisitedStep {
                from,
                to,
                action,
                state: &state,
                is_new: to == next,
            });

            if to == next && depth + 1 < limits.depth {
                open.push_back((Some(to), depth + 1, Some(state)));
            }
            Ok(())
        };

        let mut result = Ok(());
        visit_successors(
            &mut evaluator,
            spec,
            before.as_ref(),
            &mut |action, state| {
                result = handle(action, state);
                result.is_ok()
            },
        )?;
        result?;
    }

    Ok(())
}
