//! Translates expressions that visit the elements of sets and sequences.

use super::Translator;
use crate::compile::ir::{Bind, Binder, Expr, HigherExpr, Kind, Target};
use crate::fast::code::{Collection, Form, Label, Op, Reg};
use crate::standard::{Binary, Higher, Unary};

/// Translates the body of a loop. Gets the register of the element, and the label of the next element.
pub type Body<'b, 'a> = &'b mut dyn FnMut(&mut Translator<'a>, Reg, Label);

impl<'a> Translator<'a> {
    /// Translates a loop whose value belongs into a register.
    pub fn loop_to(&mut self, expr: &'a Expr, to: Reg) {
        match &expr.kind {
            Kind::Choose(bind) => {
                let found = self.label();
                self.visit(bind, &mut |translator, element, next| {
                    translator.jump_if(&bind.body, false, next);
                    translator.add(Op::Move { to, from: element });
                    translator.add(Op::Jump(found));
                });
                self.add(Op::Fail);
                self.set(found);
            }
            Kind::Filter(bind) => self.collect(
                Collection::Subset,
                to,
                bind,
                &mut |translator, element, next| {
                    translator.jump_if(&bind.body, false, next);
                    translator.add(Op::Push(element));
                },
            ),
            Kind::Map(bind) | Kind::Function(bind)
                if bind.binders.len() == 1
                    && self.unrolled(bind, matches!(expr.kind, Kind::Map(_)), to) => {}
            Kind::Map(bind) => self.collect(Collection::Set, to, bind, &mut |translator, _, _| {
                let value = translator.value(&bind.body);
                translator.add(Op::Push(value));
            }),
            Kind::Function(bind) if bind.binders.len() == 1 => {
                self.collect(Collection::Function, to, bind, &mut |translator, _, _| {
                    let value = translator.value(&bind.body);
                    translator.add(Op::Push(value));
                });
            }
            Kind::Function(bind) => self.function_of_tuples(bind, to),
            Kind::Restrict(pair) => {
                let [set, function] = &**pair;
                let (mark, iter, end) = (self.temporary(1), self.iterate(set), self.label());
                self.add(Op::Mark(mark));
                self.add(Op::IfEmpty { iter, then: end });
                let (function, key, domain) =
                    (self.value(function), self.temporary(1), self.domain());
                self.repeat(iter, key, |translator, _| {
                    translator.add(Op::Apply {
                        to: key,
                        function,
                        key,
                        domain,
                    });
                    translator.add(Op::Push(key));
                });
                self.set(end);
                self.add(Op::Collect {
                    kind: Collection::Function,
                    to,
                    mark,
                    iter,
                });
            }
            Kind::Select(select) => {
                let (seq, element, test) = &**select;
                let (of, mark, iter) = (self.value(seq), self.temporary(1), self.temporary(3));
                self.add(Op::Mark(mark));
                self.add(Op::StartItems {
                    iter,
                    kind: Form::Seq,
                    of,
                });
                let name = self.place(*element);
                self.repeat(iter, name, |translator, next| {
                    translator.jump_if(test, false, next);
                    translator.add(Op::Push(name));
                });
                self.add(Op::Collect {
                    kind: Collection::Seq,
                    to,
                    mark,
                    iter,
                });
            }
            Kind::Higher(fold) => self.fold(fold, expr, to),
            _ => self.leave(expr.site),
        }
    }

    /// Translates a loop that creates a collection from the values that the body pushes.
    fn collect(&mut self, kind: Collection, to: Reg, bind: &'a Bind, body: Body<'_, 'a>) {
        let mark = self.temporary(1);
        self.add(Op::Mark(mark));
        let iter = self.each_binding(&bind.binders, body);
        self.add(Op::Collect {
            kind,
            to,
            mark,
            iter,
        });
    }

    /// Translates an operator that folds a set, a sequence or a function. The order of the elements is that of TLC.
    fn fold(&mut self, fold: &'a HigherExpr, expr: &'a Expr, to: Reg) {
        let [first, second] = fold.slots.map(|slot| self.place(slot));
        let (args, _) = self.all(&fold.args);
        let (kind, [base, mut of], [result, element]) = match fold.operator {
            Higher::FoldSet => (Form::Set, [args, args + 1], [second, first]),
            Higher::FoldFunction => (Form::Function, [args, args + 1], [second, first]),
            Higher::FoldLeft => (Form::Seq, [args, args + 1], [first, second]),
            Higher::FoldRight => (Form::Seq, [args + 1, args], [second, first]),
            _ => return self.leave(expr.site),
        };
        if fold.operator == Higher::FoldRight {
            let reversed = self.temporary(1);
            self.add(Op::Reverse {
                to: reversed,
                seq: of,
            });
            of = reversed;
        }
        let iter = self.temporary(3);
        self.add(Op::StartItems { iter, kind, of });
        self.add(Op::Move {
            to: result,
            from: base,
        });
        self.repeat(iter, element, |translator, _| {
            let from = translator.value(&fold.body);
            translator.add(Op::Move { to: result, from });
        });
        self.add(Op::Move { to, from: result });
    }
}

/// Loops.
impl<'a> Translator<'a> {
    /// Translates a quantifier or `CHOOSE`. The loop ends early, so the order of the elements is that of TLC.
    pub fn visit(&mut self, bind: &'a Bind, body: Body<'_, 'a>) {
        if let Some(constants) = self.constants(bind) {
            return self.copies(&bind.binders, &constants, body);
        }
        self.each_binding(&bind.binders, body);
    }

    /// Translates a loop over all combinations of elements. The first name changes fastest, as in TLC. Returns the
    /// iterator of the first name.
    pub fn each_binding(&mut self, binders: &'a [Binder], body: Body<'_, 'a>) -> Reg {
        let iters: Vec<Reg> = binders
            .iter()
            .map(|binder| self.iterate(&binder.set))
            .collect();
        self.nested(binders, &iters, body);
        iters.first().copied().unwrap_or_default()
    }

    fn nested(&mut self, binders: &'a [Binder], iters: &[Reg], body: Body<'_, 'a>) {
        let ([outer @ .., binder], [others @ .., iter]) = (binders, iters) else {
            return;
        };
        let element = self.element(binder);
        // The iterators of the inner loops start again for each element.
        self.repeat(*iter, element, |translator, next| {
            if let Target::Tuple(_) = binder.target {
                translator.bind(&binder.target, element);
            }
            match others.last() {
                None => body(translator, element, next),
                Some(inner) => {
                    translator.add(Op::Move {
                        to: inner + 1,
                        from: inner + 2,
                    });
                    translator.nested(outer, others, body);
                }
            }
        });
    }

    /// Returns the register to which an iterator writes its elements.
    pub fn element(&mut self, binder: &'a Binder) -> Reg {
        match &binder.target {
            Target::Slot(slot) => self.place(*slot),
            Target::Tuple(_) => self.temporary(1),
        }
    }

    /// Translates a loop over the other elements of an iterator. `body` gets the label of the next element.
    pub fn repeat(&mut self, iter: Reg, name: Reg, body: impl FnOnce(&mut Self, Label)) {
        let (again, next) = (self.label(), self.label());
        self.add(Op::Jump(next));
        self.set(again);
        let outer = self.facts.enter_loop();
        self.scoped(|translator| body(translator, next));
        self.facts.leave_loop(outer);
        self.set(next);
        self.add(Op::Next { iter, name, again });
    }

    /// Translates the start of a loop over a set. Returns its iterator.
    pub fn iterate(&mut self, set: &'a Expr) -> Reg {
        let iter = self.temporary(3);
        self.scoped(|translator| translator.start(set, iter));
        iter
    }

    fn start(&mut self, set: &'a Expr, iter: Reg) {
        match &set.kind {
            // An error in the condition counts as true, because the condition is evaluated too early.
            Kind::When(pair) => {
                let [condition, set] = &**pair;
                let (no, failed, end) = (self.label(), self.label(), self.label());
                self.add(Op::Attempt(failed));
                self.jump_if(condition, false, no);
                self.add(Op::EndAttempt);
                self.set(failed);
                self.start(set, iter);
                self.add(Op::Jump(end));
                self.set(no);
                self.add(Op::EndAttempt);
                self.add(Op::StartEmpty { iter });
                self.set(end);
            }
            Kind::Binary(Binary::Interval, pair) => {
                let (low, high) = self.pair(pair);
                self.add(Op::StartInterval { iter, low, high });
            }
            Kind::Unary(Unary::Domain, function) => {
                let function = self.value(function);
                self.add(Op::StartDomain { iter, function });
            }
            _ => {
                let set = self.elements(set);
                self.add(Op::Start { iter, set });
            }
        }
    }
}
