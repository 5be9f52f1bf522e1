//! Keeps the spec from acting for a node that has not run.

use std::rc::Rc;

use modelfuzz_core::state::FaultAction;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::StateRef;

use super::Context;
use super::goal::Goal;
use super::history::Entry;
use super::rating::StepKind;
use super::reported::Part;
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
                if has_changed(self.context, self.history, part, before, after)? {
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
    /// Returns a part of another node that a step has changed.
    pub fn changed_lock(
        &self,
        context: &mut Context<'_>,
        history: &[Rc<Entry>],
        before: StateRef,
        after: StateRef,
    ) -> Result<Option<&'a Part>, EvalError> {
        let changed = context.evaluator.changed_variables(before, after);
        for part in self.locked.iter().filter(|part| part.reads & changed != 0) {
            if has_changed(context, history, part, before, after)? {
                return Ok(Some(part));
            }
        }
        Ok(None)
    }
}

/// Returns whether a step has changed a part in a way that its node's report would show.
fn has_changed(
    context: &mut Context<'_>,
    history: &[Rc<Entry>],
    part: &Part,
    before: StateRef,
    after: StateRef,
) -> Result<bool, EvalError> {
    let (old, new) = (
        context.value_of(part, before)?,
        context.value_of(part, after)?,
    );
    if old == new || context.evaluator.fingerprint(old) == context.evaluator.fingerprint(new) {
        return Ok(false);
    }

    let mut last = None;
    if part.omits_fields {
        last = history.iter().rev().find_map(|entry| entry.value(part));
    }

    // All values that match the last report look the same.
    let comparer = context.comparer();
    Ok(!last.is_some_and(|last| comparer.matches(last, old) && comparer.matches(last, new)))
}
