//! Runs actions: finds all assignments of the primed variables for which an action is true.
//!
//! Conjuncts run from left to right. If a conjunct can be true in several ways, the rest runs once
//! for each of them, as a continuation. The assignments are undone afterwards.

use crate::ir::{Action, Binder, CallExpr, Expr, Site, VarId};
use crate::value::Value;

use super::frames::{Elements, Next, combinations};
use super::{Eval, Machine};

/// Runs after an action has become true. Returns false if no other assignments are needed.
pub(crate) type Continuation<'k, 'r> = &'k mut dyn FnMut(&mut Machine<'r>) -> Eval<bool>;

/// The height of one action inside another.
pub(super) const HEIGHT: u32 = 4;

/// Actions in general.
impl<'r> Machine<'r> {
    /// Runs an action. Returns false if the continuation did.
    pub fn run(&mut self, action: &'r Action, next: Continuation<'_, 'r>) -> Eval<bool> {
        match action {
            Action::Guard(_) | Action::Assign(..) | Action::Unchanged(..) => {
                self.conjuncts(std::slice::from_ref(action), next)
            }
            Action::And(parts) => self.conjuncts(parts, next),
            Action::Or(parts) => {
                for part in parts {
                    if !self.run(part, next)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            Action::Exists(binders, body) => self.exists_action(binders, body, next),
            Action::If(parts) => {
                let (condition, then, otherwise) = &**parts;
                let chosen = if self.eval_bool(condition)? {
                    then
                } else {
                    otherwise
                };
                self.run(chosen, next)
            }
            Action::Let(slots, body) => {
                self.clear_slots(slots);
                self.run(body, next)
            }
            _ => self.run_other(action, next),
        }
    }

    #[inline(never)]
    fn run_other(&mut self, action: &'r Action, next: Continuation<'_, 'r>) -> Eval<bool> {
        match action {
            Action::AssignIn(var, set) => self.assign_in(*var, set, next),
            Action::All(binders, body) => self.all_action(binders, body, next),
            Action::Case(arms, other, site) => {
                for (guard, body) in arms {
                    if self.eval_bool(guard)? {
                        return self.run(body, next);
                    }
                }
                match other {
                    Some(other) => self.run(other, next),
                    None => Err(self.error(
                        *site,
                        "no condition of the CASE is true, and there is no OTHER",
                    )),
                }
            }
            Action::Compose(composition, site) => self.compose(composition, *site, next),
            Action::Call(call, site) => self.run_unit(call, *site, next),
            Action::Marked(branch, body) => self.run_marked(*branch, body, next),
            Action::Named(piece) => {
                let (name, span, body) = &**piece;
                let outer = self.name.replace((name, *span));
                let more = self.run(body, next);
                self.name = outer;
                more
            }
            _ => self.conjuncts(std::slice::from_ref(action), next),
        }
    }

    /// Runs conjuncts from left to right, and then the continuation.
    fn conjuncts(&mut self, parts: &'r [Action], next: Continuation<'_, 'r>) -> Eval<bool> {
        self.conjuncts_after(parts, false, next)
    }

    /// Runs conjuncts, and undoes their assignments. `later` indicates whether other conjuncts came
    /// before them.
    fn conjuncts_after(
        &mut self,
        parts: &'r [Action],
        later: bool,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let mark = self.trail.len();
        let passed = self.passed;
        let taken = self.taken.len();
        let intermediate = self.intermediate.len();

        let more = self.conjuncts_from(parts, later, next);

        self.undo(mark);
        self.passed = passed;
        self.taken.truncate(taken);
        self.intermediate.truncate(intermediate);
        more
    }

    /// Runs conjuncts like [`Machine::conjuncts_after`], but does not undo their assignments.
    fn conjuncts_from(
        &mut self,
        parts: &'r [Action],
        mut later: bool,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let is_explained = self.explanation.is_some();
        let mut rest = parts;
        while let [part, after @ ..] = rest {
            let holds = match part {
                Action::Guard(guard) => self.eval_bool(guard)?,
                Action::Assign(var, value) => self.assign_variable(*var, value)?,
                Action::Unchanged(vars, site) => self.unchanged(vars, *site)?,
                // All variables are assigned. Like TLC, treat the conjunct as a condition that only
                // needs to be true in one way.
                _ if later && self.trail.len() == self.next.len() => self.is_possible(part)?,
                _ => return self.alternatives(part, after, next),
            };
            later = true;

            if !holds {
                if is_explained {
                    self.explain_conjunct(part);
                }
                // This branch has no successor. `true` lets the caller try the other branches.
                return Ok(true);
            }

            self.passed += 1;
            rest = after;
        }

        next(self)
    }

    /// Runs a conjunct that can be true in several ways, and the remaining conjuncts for each of
    /// them.
    fn alternatives(
        &mut self,
        part: &'r Action,
        after: &'r [Action],
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let depth = self.depth;
        self.add_depth(HEIGHT, Site::default())?;

        let more = if after.is_empty() {
            self.run(part, next)
        } else {
            self.run(part, &mut |machine| {
                machine.passed += 1;
                machine.conjuncts_after(after, true, next)
            })
        };

        self.depth = depth;
        more
    }

    /// Checks whether an action can be true. If so, its intermediate states and branches remain
    /// recorded until the caller removes them.
    pub(super) fn is_possible(&mut self, action: &'r Action) -> Eval<bool> {
        let depth = self.depth;
        self.add_depth(HEIGHT, Site::default())?;

        // The continuation stops the action at its first solution.
        let mut intermediate = Vec::new();
        let taken = self.taken.len();
        let mut branches = Box::default();
        let more = self.run(action, &mut |machine| {
            intermediate.clone_from(&machine.intermediate);
            branches = machine.taken.since(taken);
            Ok(false)
        });
        self.taken.extend(&branches);
        if self.intermediate.is_empty() {
            self.intermediate = intermediate;
        }

        self.depth = depth;
        Ok(!more?)
    }

    /// Undoes all but the first `mark` assignments.
    pub(super) fn undo(&mut self, mark: usize) {
        while self.trail.len() > mark
            && let Some(var) = self.trail.pop()
        {
            self.next[var as usize] = Next::Unknown;
            self.next_version += 1;
        }
    }

    /// Runs `x' = e`: assigns the variable, or compares the value if the variable is already
    /// assigned.
    #[inline]
    fn assign_variable(&mut self, var: VarId, expr: &'r Expr) -> Eval<bool> {
        let value = self.eval(expr)?;
        self.assign_value(var, value, expr.site)
    }

    #[inline]
    pub(super) fn assign_value(&mut self, var: VarId, value: Value, site: Site) -> Eval<bool> {
        match &mut self.next[var as usize] {
            place @ Next::Unknown => {
                *place = Next::Value(value);
                self.trail.push(var);
                Ok(true)
            }
            _ => self.is_assigned(var, &value, site),
        }
    }

    /// Checks whether an assigned variable has this value.
    fn is_assigned(&self, var: VarId, value: &Value, site: Site) -> Eval<bool> {
        let known = self.assigned(var).expect("the variable is assigned");
        self.equal(known, value, site)
    }

    #[inline]
    fn unchanged(&mut self, vars: &'r [VarId], site: Site) -> Eval<bool> {
        for var in vars {
            // A replacement can put UNCHANGED into the initial predicate, which has no state.
            let value = self.variable(*var, site)?;
            match &mut self.next[*var as usize] {
                place @ Next::Unknown => {
                    *place = Next::Same;
                    self.trail.push(*var);
                }
                Next::Same => {}
                _ => {
                    if !self.is_assigned(*var, value, site)? {
                        return Ok(false);
                    }
                }
            }
        }
        Ok(true)
    }

    /// Runs `x' \in S`: assigns each element in turn, or tests the value if the variable is already
    /// assigned.
    fn assign_in(&mut self, var: VarId, set: &'r Expr, next: Continuation<'_, 'r>) -> Eval<bool> {
        if let Some(known) = self.assigned(var).cloned() {
            let found = self
                .eval_ref(set)?
                .contains(&known)
                .map_err(|error| self.set_error(&error, set.site))?;
            if !found {
                // Skip the continuation, but let the caller try the other branches.
                return Ok(true);
            }
            return next(self);
        }

        let elements = self.elements(set)?;
        for element in elements.iter() {
            self.count_step(set.site)?;
            let mark = self.trail.len();
            self.assign_value(var, element, set.site)?;
            let more = next(self);
            self.undo(mark);
            if !more? {
                return Ok(false);
            }
        }

        Ok(true)
    }

    /// Runs a recursive operator. The continuation runs in the caller's frame.
    fn run_unit(
        &mut self,
        call: &'r CallExpr,
        site: Site,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let unit = self.unit(call.unit);
        let body = unit
            .action
            .as_ref()
            .expect("the unit is compiled as an action");
        let (_, height) = self.unit_body(unit, site)?;

        let depth = self.depth;
        self.add_depth(height.saturating_add(HEIGHT), site)?;
        let link = self.outer_frame(call.hops);
        let frame = self.push_frame(unit, link, &call.args, site)?;

        let caller = std::mem::replace(&mut self.base, frame);
        let more = self.run(body, &mut |machine| {
            let callee = std::mem::replace(&mut machine.base, caller);
            let more = next(machine);
            machine.base = callee;
            more
        });

        self.base = caller;
        self.depth = depth;
        self.slots.truncate(frame);
        more.map_err(|error| self.add_caller(error, &unit.name, site))
    }

    /// Evaluates `ENABLED`. The action has this number of variables in addition to those of the
    /// state.
    #[inline(never)]
    pub fn enabled(&mut self, action: &'r Action, substituted: usize) -> Eval<bool> {
        let depth = self.depth;
        self.add_depth(HEIGHT, Site::default())?;

        let variables = self.program.variables.len() + substituted;
        let explanation = self.explanation.take();
        // The continuation stops at the first solution, so a stopped action is enabled.
        let more = self.run_separately(action, variables, &mut |_| Ok(false));
        self.explanation = explanation;
        self.depth = depth;
        Ok(!more?)
    }

    /// Runs an action with this many variables, all still unassigned.
    pub(super) fn run_separately(
        &mut self,
        action: &'r Action,
        variables: usize,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let unassigned = vec![Next::Unknown; variables];
        let assigned = std::mem::replace(self.next, unassigned);
        let trail = std::mem::take(self.trail);
        let intermediate = std::mem::take(&mut self.intermediate);
        let has_read_next = self.has_read_next.get();
        self.next_version += 1;

        let more = self.run(action, next);

        // The action has only read its own primed variables.
        self.has_read_next.set(has_read_next);
        self.next_version += 1;
        *self.next = assigned;
        *self.trail = trail;
        self.intermediate = intermediate;
        more
    }
}

/// Quantified actions.
impl<'r> Machine<'r> {
    /// Runs `\E`: the body for each element.
    pub(super) fn exists_action(
        &mut self,
        binders: &'r [Binder],
        body: &'r Action,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        // An empty set disables this action. In other expressions, it does not count as a false
        // condition.
        if self.explanation.is_some() {
            for binder in binders.iter().rev() {
                if self.elements(&binder.set)?.len() == 0 {
                    self.explain_empty_set(&binder.set);
                }
            }
            return self.for_each_binding(binders, &mut |machine| {
                machine.run_candidate(binders, body, next)
            });
        }

        self.for_each_binding(binders, &mut |machine| {
            let taken = machine.taken.len();
            let more = machine.run(body, next);
            machine.taken.truncate(taken);
            more
        })
    }

    /// Runs `\A`: the conjunction of the body for all elements.
    pub(super) fn all_action(
        &mut self,
        binders: &'r [Binder],
        body: &'r Action,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let sets = self.binder_sets(binders)?;
        let count = combinations(&sets);

        let intermediate = self.intermediate.len();
        let more = self.all_from(binders, &sets, (0, count), body, next);
        self.intermediate.truncate(intermediate);
        more
    }

    /// Runs the conjunction for the combinations of elements starting at `index`. The first name
    /// varies fastest, as in TLC.
    fn all_from(
        &mut self,
        binders: &'r [Binder],
        sets: &[Elements<'r>],
        (mut index, count): (usize, usize),
        body: &'r Action,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let site = binders[0].set.site;

        // After all variables are assigned, the remaining elements are only conditions, as in TLC.
        while index > 0 && index < count && self.trail.len() == self.next.len() {
            self.count_step(site)?;
            self.bind_at(binders, sets, index)?;
            if !self.is_possible(body)? {
                return Ok(true);
            }
            index += 1;
        }
        if index >= count {
            return next(self);
        }

        let depth = self.depth;
        self.count_step(site)?;
        self.add_depth(HEIGHT, site)?;
        self.bind_at(binders, sets, index)?;

        let more = self.run(body, &mut |machine| {
            // The other elements run the same code, which overwrites the slots.
            let slots = machine.slots.clone();
            let more = machine.all_from(binders, sets, (index + 1, count), body, next);
            *machine.slots = slots;
            more
        });
        self.depth = depth;
        more
    }

    /// Binds the names to the combination of elements with this number.
    fn bind_at(&mut self, binders: &'r [Binder], sets: &[Elements<'r>], index: usize) -> Eval<()> {
        // `index` has one digit for each name. Each digit's base is the size of its set.
        let mut rest = index;
        for (binder, set) in binders.iter().zip(sets) {
            self.bind(&binder.target, set.get(rest % set.len()), binder.set.site)?;
            rest /= set.len();
        }
        Ok(())
    }
}
