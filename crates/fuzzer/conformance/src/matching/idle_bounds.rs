//! Recognises the counters that only bound a model checker's search, while their limits are far away.
//!
//! ```text
//! Timeout(i) == timeouts < MaxTimeouts /\ timeouts' = timeouts + 1 /\ ...
//! ```
//!
//! Explanations often differ in such a counter. As long as its guards hold, no other value could allow more
//! steps, so a thorough search need not keep the alternatives.

use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, bit};
use modelfuzz_tla::hash::Set;

use super::actions::Action;
use super::search::Search;

impl Search<'_, '_> {
    /// Returns those of some variables that have had no effect on the execution.
    pub(super) fn idle_bounds(&mut self, variables: u64) -> u64 {
        let count = self.context.spec.variables().len().min(63);
        let mut idle = 0;
        for variable in (0..count).map(bit).filter(|it| variables & it != 0) {
            if self.is_bound(variable) && self.has_always_allowed(variable).unwrap_or(false) {
                idle |= variable;
            }
        }
        idle
    }

    /// Returns whether a variable affects nothing but itself, and guards that read nothing else.
    fn is_bound(&self, variable: u64) -> bool {
        self.goal.reported.observed & variable == 0
            && self.context.matcher.actions.iter().all(|action| {
                let footprint = &action.disjunct.footprint;
                let mut guards = footprint.guards.iter().map(|(_, reads)| *reads);
                let other_uses =
                    footprint.bounds | footprint.branches | footprint.sources(!variable);

                let is_guarded = guards.clone().any(|reads| reads == variable);
                other_uses & variable == 0
                    && guards.all(|reads| reads == variable || reads & variable == 0)
                    && (is_guarded || footprint.tested & variable == 0)
            })
    }

    /// Returns whether a variable's guards have held in all earlier states, and in those of this search.
    fn has_always_allowed(&mut self, variable: u64) -> Result<bool, EvalError> {
        let earlier = self.history.iter().flat_map(|entry| &entry.before.states);
        let mut states = Vec::from_iter(earlier.map(|it| it.checked.state));
        states.extend(self.candidates.iter().map(|it| it.state));

        for (number, action) in self.context.matcher.relaxed.iter().enumerate() {
            let footprint = &action.disjunct.footprint;
            if footprint.tested & variable == 0 {
                continue;
            }

            // Whether a step reaches the guards at all depends on its branches and quantifiers.
            let reads = variable | footprint.branches | footprint.bounds;
            let mut seen = Set::default();
            for state in &states {
                if seen.insert(self.context.hash_variables(*state, reads, 0))
                    && !self.guards_hold(number, action, variable, *state)?
                {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Returns true only if an action's guards on a variable hold, whatever it chooses.
    fn guards_hold(
        &mut self,
        number: usize,
        action: &Action,
        variable: u64,
        state: StateRef,
    ) -> Result<bool, EvalError> {
        let guards = &action.disjunct.footprint.guards;
        let others = (0..guards.len()).filter(|at| guards[*at].1 != variable);
        let size = self.context.evaluator.size();

        let mut arguments = self.arguments(number, self.context.matcher.words.empty_set)?;
        arguments.skip_guards(self.context, others);
        let allowed = self
            .context
            .step(action.disjunct.id, state, &arguments.0)?
            .len();

        arguments.skip_guards(self.context, 0..guards.len());
        let all = self
            .context
            .step(action.disjunct.id, state, &arguments.0)?
            .len();

        // The subsets of open sets are cached.
        if action.disjunct.footprint.open_sets.is_empty() {
            self.context.evaluator.truncate(size);
        }
        Ok(all > 0 && allowed == all)
    }
}
