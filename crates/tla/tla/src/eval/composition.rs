//! Runs composed actions, `A \cdot B`.

use crate::ir::{Action, BranchId, Composition, Site, VarId};
use crate::state::State;
use crate::value::Value;

use super::action::{Continuation, HEIGHT};
use super::branches::Taken;
use super::frames::Next;
use super::{Eval, Machine};

/// One way in which a side of `\cdot` is true.
struct Outcome {
    /// The assigned values, by variable.
    values: Vec<Option<Value>>,
    /// The intermediate states, if the side is itself composed.
    intermediate: Vec<State>,
    /// The number of conjuncts that were true.
    passed: u32,
    branches: Box<[BranchId]>,
}

impl<'r> Machine<'r> {
    /// Runs `A \cdot B`: each step of `B` from each state that `A` leads to.
    #[inline(never)]
    pub(super) fn compose(
        &mut self,
        composition: &'r Composition,
        site: Site,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let Composition {
            first,
            second,
            read,
            is_single_step,
        } = composition;
        let depth = self.depth;
        self.add_depth(HEIGHT, site)?;

        let known = self.intermediate.len();
        for between in self.outcomes(first, site)? {
            let state = self.intermediate_state(between.values, read, site)?;
            for outcome in self.second_outcomes(&state, between.passed, second, site)? {
                self.count_step(site)?;

                // In a conjunction of compositions, the first one determines the path.
                if known == 0 && !is_single_step {
                    self.intermediate.extend_from_slice(&between.intermediate);
                    self.intermediate.push(state.clone());
                    self.intermediate.extend(outcome.intermediate);
                }

                let taken = self.taken.len();
                self.taken.extend(&between.branches);
                self.taken.extend(&outcome.branches);

                let mark = self.trail.len();
                let passed = std::mem::replace(&mut self.passed, outcome.passed);
                let more = match self.assign_all(outcome.values, site) {
                    Ok(true) => next(self),
                    // The outcome contradicts an earlier assignment, so try the next outcome.
                    Ok(false) => Ok(true),
                    Err(error) => Err(error),
                };
                self.undo(mark);
                self.passed = passed;
                self.taken.truncate(taken);
                self.intermediate.truncate(known);
                if !more? {
                    return Ok(false);
                }
            }
        }

        self.depth = depth;
        Ok(true)
    }

    /// Checks whether a composed action leads to the given next state.
    #[inline(never)]
    pub fn composed(&mut self, action: &'r Action, site: Site) -> Eval<bool> {
        if self.next.iter().any(|next| matches!(next, Next::Unknown)) {
            return Err(self.error(
                site,
                "`\\cdot` cannot be a condition before all primed variables have a value",
            ));
        }

        // All variables are assigned, so the action only compares values. It stops if they match.
        let explanation = self.explanation.take();
        let more = self.run(action, &mut |_| Ok(false));
        self.explanation = explanation;
        Ok(!more?)
    }

    /// Returns the state after the first action. Variables that it leaves unassigned keep their
    /// values, unless the second action reads them.
    fn intermediate_state(
        &self,
        values: Vec<Option<Value>>,
        read: &[VarId],
        site: Site,
    ) -> Eval<State> {
        let mut state = Vec::with_capacity(values.len());
        for (var, value) in (0..).zip(values) {
            match value {
                Some(value) => state.push(value),
                None if read.contains(&var) => {
                    let name = self.variable_name(var);
                    let message = format!(
                        "the first action of `\\cdot` does not assign variable `{name}`, \
                         which the second action reads"
                    );
                    return Err(self.error(site, message));
                }
                None => state.push(self.variable(var, site)?.clone()),
            }
        }

        Ok(State::new(state))
    }

    /// Assigns the given values. Returns false if a variable already has a different value.
    fn assign_all(&mut self, values: Vec<Option<Value>>, site: Site) -> Eval<bool> {
        for (var, value) in values.into_iter().enumerate() {
            if let Some(value) = value
                && !self.assign_value(var as u32, value, site)?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the values that each step of an action assigns to the variables.
    fn outcomes(&mut self, action: &'r Action, site: Site) -> Eval<Vec<Outcome>> {
        let mut found = Vec::new();
        self.run_separately(action, self.next.len(), &mut |machine| {
            machine.count_step(site)?;
            let variables = 0..machine.next.len() as u32;
            let values = variables.map(|var| machine.assigned(var).cloned());
            found.push(Outcome {
                values: values.collect(),
                intermediate: machine.intermediate.clone(),
                passed: machine.passed,
                branches: machine.taken.since(0),
            });
            Ok(true)
        })?;

        Ok(found)
    }

    /// Returns the values that each step of the second action assigns, starting from the
    /// intermediate state.
    fn second_outcomes(
        &mut self,
        state: &State,
        passed: u32,
        action: &Action,
        site: Site,
    ) -> Eval<Vec<Outcome>> {
        // A machine borrows its state, so the intermediate state needs another machine.
        let (mut next, mut trail) = (vec![Next::Unknown; self.next.len()], Vec::new());
        let mut machine = Machine {
            program: self.program,
            state: state.values(),
            slots: &mut *self.slots,
            next: &mut next,
            trail: &mut trail,
            output: &mut *self.output,
            registers: &mut *self.registers,
            true_disjuncts: &mut *self.true_disjuncts,
            next_version: self.next_version,
            has_read_next: false.into(),
            base: self.base,
            steps: self.steps,
            reserve: self.reserve,
            interrupt: self.interrupt,
            depth: self.depth,
            limits: self.limits,
            name: None,
            explanation: self.explanation.take(),
            passed,
            intermediate: Vec::new(),
            seeks_witness: false,
            taken: Taken::default(),
        };

        let found = machine.outcomes(action, site);
        self.next_version = machine.next_version;
        self.explanation = machine.explanation;
        self.steps = machine.steps;
        self.reserve = machine.reserve;
        found
    }
}
