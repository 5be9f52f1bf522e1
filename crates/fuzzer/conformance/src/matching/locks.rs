//! Keeps the spec from acting for a node that has not run.

use std::rc::Rc;

use modelfuzz_core::state::FaultAction;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, Word};
use smallvec::SmallVec;

use super::Context;
use super::goal::Goal;
use super::history::Entry;
use super::rating::StepKind;
use super::reported::{Observable, Part};
use super::search::Search;

impl Search<'_, '_> {
    /// Returns whether a step changes reported state that it must leave alone.
    pub fn is_locked(
        &mut self,
        kind: StepKind,
        before: StateRef,
        after: StateRef,
    ) -> Result<bool, EvalError> {
        // A crash reports no state, but the node cannot have done anything visible before it.
        if self.goal.fault == Some(FaultAction::Crash) && !kind.is_fault && !kind.is_hinted {
            for part in &self.goal.reported.parts {
                let wholes = [
                    self.context.whole_of(part, before)?,
                    self.context.whole_of(part, after)?,
                ];
                if has_changed(self.context, self.history, part, wholes) {
                    return Ok(true);
                }
            }
            return Ok(false);
        }

        let lock = self
            .goal
            .changed_lock(self.context, self.history, before, after)?;
        Ok(lock.is_some())
    }
}

impl<'a> Goal<'a> {
    /// Returns whether a part belongs to another node, so that no step may change it.
    pub fn is_locked(&self, part: &Part) -> bool {
        let has_acted = (self.report.nodes.iter()).any(|state| part.belongs_to(&state.node));
        let is_shared = || {
            !part.is_entry
                && self
                    .fields
                    .iter()
                    .any(|(own, _)| own.observable == part.observable)
        };
        !self.report.nodes.is_empty() && !has_acted && !is_shared()
    }

    /// Returns a part of another node that a step has changed.
    pub fn changed_lock(
        &self,
        context: &mut Context<'_>,
        history: &[Rc<Entry>],
        before: StateRef,
        after: StateRef,
    ) -> Result<Option<&'a Part>, EvalError> {
        let changed = context.evaluator.changed_variables(before, after);

        // Each node has a part of the same few observables, and finding their values takes most of the time.
        let mut wholes = SmallVec::<(Observable, [Word; 2]), 8>::new();
        for part in &self.reported.parts {
            if part.reads & changed == 0 || !self.is_locked(part) {
                continue;
            }

            let known = wholes
                .iter()
                .find(|(observable, _)| *observable == part.observable);
            let values = match known {
                Some((_, values)) => *values,
                None => {
                    let values = [
                        context.whole_of(part, before)?,
                        context.whole_of(part, after)?,
                    ];
                    wholes.push((part.observable, values));
                    values
                }
            };
            if has_changed(context, history, part, values) {
                return Ok(Some(part));
            }
        }
        Ok(None)
    }
}

/// Returns whether a step has changed a part in a way that its node's report would show.
fn has_changed(
    context: &Context<'_>,
    history: &[Rc<Entry>],
    part: &Part,
    wholes: [Word; 2],
) -> bool {
    if wholes[0] == wholes[1] {
        return false;
    }

    let [old, new] = wholes.map(|whole| context.entry_of(part, whole));
    if old == new || context.evaluator.fingerprint(old) == context.evaluator.fingerprint(new) {
        return false;
    }

    let mut last = None;
    if part.omits_fields {
        last = history.iter().rev().find_map(|entry| entry.value(part));
    }

    // All values that match the last report look the same.
    let comparer = context.comparer();
    !last.is_some_and(|last| comparer.matches(last, old) && comparer.matches(last, new))
}
