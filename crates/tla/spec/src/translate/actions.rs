//! Translates actions.
//!
//! Iterator registers stay in use until the end of the action, because the machine may backtrack to
//! them.

use super::Translator;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::code::{BACKTRACK, Op, Reg};
use modelfuzz_tla::ir::{Action, Binder, Expr, Target};

impl<'a> Translator<'a> {
    /// Translates an action. The following code runs once for each way in which the action can be
    /// true.
    pub fn step(&mut self, action: &'a Action) {
        match action {
            Action::Guard(guard) => self.jump_if(guard, false, BACKTRACK),
            Action::Assign(variable, value) => self.scoped(|translator| {
                let value = translator.value(value);
                translator.emit(Op::Assign {
                    variable: translator.variables + *variable as Reg,
                    value,
                });
            }),
            Action::AssignIn(variable, set) => {
                self.assign_in(self.variables + *variable as Reg, set)
            }
            Action::Unchanged(variables, _) => self.unchanged(variables),
            Action::And(parts) => {
                let is_later = self.truth(true);
                for (at, part) in parts.iter().enumerate() {
                    // Earlier conjuncts may have assigned all variables, in which case this
                    // conjunct is only a condition.
                    if at > 0 && has_choices(part) {
                        self.once(is_later, part)
                    } else {
                        self.step(part)
                    }
                }
            }
            Action::Or(parts) => self.alternatives(parts),
            Action::Exists(binders, body) => self.exists(binders, body),
            Action::All(binders, body) => self.for_all(binders, body),
            Action::If(parts) => {
                let (condition, then, otherwise) = &**parts;
                let (other, end) = (self.label(), self.label());
                self.jump_if(condition, false, other);

                self.step(then);
                self.emit(Op::Jump(end));

                self.set_label(other);
                self.step(otherwise);
                self.set_label(end);
            }
            Action::Case(arms, other, _) => {
                let end = self.label();
                for (guard, body) in arms {
                    let next = self.label();
                    self.jump_if(guard, false, next);
                    self.step(body);
                    self.emit(Op::Jump(end));
                    self.set_label(next);
                }

                match other {
                    Some(other) => self.step(other),
                    None => self.emit(Op::Fail),
                }
                self.set_label(end);
            }
            Action::Let(slots, body) => {
                self.clear(slots);
                self.step(body);
            }
            Action::Named(piece) => {
                let (name, _, body) = &**piece;
                self.code.names.push(name.clone());
                self.emit(Op::Name(self.code.names.len() as u32 - 1));
                self.step(body);
            }
            Action::Marked(..) => unreachable!("only the complete evaluator runs marked code"),
            Action::Compose(_, site) | Action::Call(_, site) => self.give_up(*site),
        }
    }

    /// Translates `\E x \in S : A` for an action.
    fn exists(&mut self, binders: &'a [Binder], body: &'a Action) {
        let iters: Vec<Reg> = binders
            .iter()
            .map(|binder| self.iterate(&binder.set))
            .collect();

        // The first name varies fastest, as in TLC, so its choice comes last.
        for (at, (binder, &iter)) in binders.iter().zip(&iters).enumerate().rev() {
            // An inner iterator restarts for each element of the outer iterators.
            if at + 1 < iters.len() {
                self.rewind(iter);
            }

            let name = self.element(binder);
            self.emit(Op::Try { iter, name });
            // The rest of the action runs once for each element.
            self.facts.enter_loop();
            if let Target::Tuple(_) = binder.target {
                self.bind(&binder.target, name);
            }
        }

        self.step(body);
    }

    /// Translates an action that needs to be true in only one way if all variables are assigned and
    /// the register `is_later` is TRUE.
    fn once(&mut self, is_later: Reg, action: &'a Action) {
        let height = self.temporary(1);
        self.emit(Op::Once { height, is_later });
        self.step(action);
        self.emit(Op::Cut(height));
    }

    /// Translates a disjunction of actions.
    fn alternatives(&mut self, parts: &'a [Action]) {
        let [parts @ .., last] = parts else {
            // An empty disjunction is false.
            return self.emit(Op::Backtrack);
        };

        let end = self.label();
        let first = self.next;
        let mut highest = first;
        for part in parts {
            let other = self.label();
            self.emit(Op::Choice(other));
            self.step(part);
            self.emit(Op::Jump(end));
            self.set_label(other);

            // Only one alternative uses its registers at a time.
            highest = highest.max(self.next);
            self.next = first;
        }

        // The last alternative needs no choice, because nothing is left to try after it.
        self.step(last);

        // The rest of the action can run once for each alternative.
        self.facts.enter_loop();
        self.next = self.next.max(highest);
        self.set_label(end);
    }

    /// Translates `\A x \in S : A` for an action. The machine may backtrack to a choice for an
    /// earlier element, so it saves the registers after each element.
    fn for_all(&mut self, binders: &'a [Binder], body: &'a Action) {
        // Each element is a conjunct. `is_later` becomes TRUE after the first element.
        let (height, is_later) = (self.temporary(1), self.temporary(1));
        self.emit(Op::Height(height));
        let from = self.truth(false);
        self.emit(Op::Move { to: is_later, from });

        self.each_binding(binders, &mut |translator, _, _| {
            translator.once(is_later, body);
            translator.emit(Op::Keep(height));

            let from = translator.truth(true);
            translator.emit(Op::Move { to: is_later, from });
        });

        // The body can leave choices, so the rest of the action can run several times.
        self.facts.enter_loop();
    }

    /// Translates `x' \in S`.
    fn assign_in(&mut self, variable: Reg, set: &'a Expr) {
        let (known, end) = (self.label(), self.label());
        self.emit(Op::IfAssigned {
            variable,
            then: known,
        });

        // An unassigned variable takes each element in turn.
        let iter = self.iterate(set);
        let name = self.temporary(1);
        self.emit(Op::Try { iter, name });
        self.facts.enter_loop();
        self.emit(Op::Assign {
            variable,
            value: name,
        });
        self.emit(Op::Jump(end));

        // For an assigned variable, the formula is a condition.
        self.set_label(known);
        self.scoped(|translator| {
            let set = translator.value(set);
            translator.emit(Op::IfIn {
                is: false,
                element: variable,
                set,
                then: BACKTRACK,
            });
        });
        self.set_label(end);
    }

    fn unchanged(&mut self, variables: &[u32]) {
        let mut variables = variables.to_vec();
        cold_sort::sort(&mut variables);

        // One operation handles consecutive variables.
        for run in variables.chunk_by(|one, next| one + 1 == *next) {
            let first = run[0] as Reg;
            self.emit(Op::Unchanged {
                variable: self.variables + first,
                count: run.len() as u16,
            });
        }
    }
}

/// Returns whether an action can be true in several ways after all variables have been assigned.
fn has_choices(action: &Action) -> bool {
    match action {
        Action::Or(_) | Action::Exists(..) => true,
        Action::And(parts) => parts.iter().any(has_choices),
        Action::If(parts) => has_choices(&parts.1) || has_choices(&parts.2),
        Action::Case(arms, other, _) => {
            arms.iter().any(|(_, body)| has_choices(body))
                || other.as_deref().is_some_and(has_choices)
        }
        Action::All(_, body) | Action::Let(_, body) => has_choices(body),
        Action::Named(piece) => has_choices(&piece.2),
        _ => false,
    }
}
