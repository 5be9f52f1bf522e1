//! Translates expressions that visit the elements of sets and sequences.

use super::Translator;
use modelfuzz_tla::fast::code::{Collection, Form, Label, Op, Reg};
use modelfuzz_tla::fast::standard::COPIES;
use modelfuzz_tla::ir::{Bind, Binder, Expr, HigherExpr, Kind, Target};
use modelfuzz_tla::standard::{Binary, Higher, Unary};

/// Translates a loop body, given the element's register and the label for the next iteration.
pub type Body<'b, 'a> = &'b mut dyn FnMut(&mut Translator<'a>, Reg, Label);

impl<'a> Translator<'a> {
    /// Translates a loop and stores its value in a register.
    pub fn loop_to(&mut self, expr: &'a Expr, to: Reg) {
        match &expr.kind {
            Kind::Choose(bind) => {
                let found = self.label();
                self.visit(bind, &mut |translator, element, next| {
                    translator.jump_if(&bind.body, false, next);
                    translator.emit(Op::Move { to, from: element });
                    translator.emit(Op::Jump(found));
                });

                // No element satisfies the condition.
                self.emit(Op::Fail);
                self.set_label(found);
            }
            Kind::Filter(bind) => self.collect(
                Collection::Subset,
                to,
                bind,
                &mut |translator, element, next| {
                    translator.jump_if(&bind.body, false, next);
                    translator.emit(Op::Push(element));
                },
            ),
            Kind::Map(bind) => self.map(Collection::Set, bind, to),
            Kind::Function(bind) if bind.binders.len() == 1 => {
                self.map(Collection::Function, bind, to)
            }
            Kind::Function(bind) => self.function_of_tuples(bind, to),
            Kind::Restrict(pair) => self.restrict(&pair[0], &pair[1], to),
            Kind::Select(select) => {
                let (seq, element, test) = &**select;
                let name = self.overwrite(*element);
                self.select_seq(seq, name, test, to);
            }
            Kind::Higher(fold) => self.fold(fold, expr, to),
            _ => self.give_up(expr.site),
        }
    }

    /// Translates `{e : x \in S}` or `[x \in S |-> e]`.
    fn map(&mut self, kind: Collection, bind: &'a Bind, to: Reg) {
        if bind.binders.len() == 1 && self.unrolled(bind, kind == Collection::Set, to) {
            return;
        }

        self.collect(kind, to, bind, &mut |translator, _, _| {
            let value = translator.value(&bind.body);
            translator.emit(Op::Push(value));
        });
    }

    /// Translates `[x \in set |-> function[x]]`.
    fn restrict(&mut self, set: &'a Expr, function: &'a Expr, to: Reg) {
        let mark = self.temporary(1);
        let iter = self.iterate(set);
        let end = self.label();
        self.emit(Op::Mark(mark));

        // For an empty set, an error in the function is ignored.
        self.emit(Op::IfEmpty { iter, then: end });
        let function = self.value(function);
        let key = self.temporary(1);
        self.repeat(iter, key, |translator, _| {
            translator.emit(Op::Apply {
                to: key,
                function,
                key,
            });
            translator.emit(Op::Push(key));
        });

        self.set_label(end);
        self.emit(Op::Collect {
            kind: Collection::Function,
            to,
            mark,
            iter,
        });
    }

    /// Translates `SelectSeq(seq, Test)`. The test reads the item from the register `name`.
    fn select_seq(&mut self, seq: &'a Expr, name: Reg, test: &'a Expr, to: Reg) {
        let of = self.value(seq);
        let mark = self.temporary(1);
        let iter = self.temporary(3);

        self.emit(Op::Mark(mark));
        self.emit(Op::StartItems {
            iter,
            kind: Form::Seq,
            of,
        });
        self.repeat(iter, name, |translator, next| {
            translator.jump_if(test, false, next);
            translator.emit(Op::Push(name));
        });

        self.emit(Op::Collect {
            kind: Collection::Seq,
            to,
            mark,
            iter,
        });
    }

    /// Translates a loop that creates a collection from the values that the body pushes.
    fn collect(&mut self, kind: Collection, to: Reg, bind: &'a Bind, body: Body<'_, 'a>) {
        let mark = self.temporary(1);
        self.emit(Op::Mark(mark));
        let iter = self.each_binding(&bind.binders, body);
        self.emit(Op::Collect {
            kind,
            to,
            mark,
            iter,
        });
    }

    /// Translates an operator that folds a collection. Elements are visited in
    /// the same order as in TLC.
    fn fold(&mut self, fold: &'a HigherExpr, expr: &'a Expr, to: Reg) {
        let [first, second] = fold.slots.map(|slot| self.overwrite(slot));
        let (args, _) = self.operands(&fold.args);

        let kind = match fold.operator {
            Higher::FoldSet => Form::Set,
            Higher::FoldFunction => Form::Function,
            Higher::FoldLeft | Higher::FoldRight | Higher::FoldBag => Form::Seq,
            _ => return self.give_up(expr.site),
        };

        // The operators differ in the order of their arguments.
        let (result, element) = match fold.operator {
            Higher::FoldLeft | Higher::FoldBag => (first, second),
            _ => (second, first),
        };
        let (base, mut of) = match fold.operator {
            Higher::FoldRight => (args + 1, args),
            _ => (args, args + 1),
        };

        if fold.operator == Higher::FoldRight {
            let reversed = self.temporary(1);
            self.emit(Op::Reverse {
                to: reversed,
                seq: of,
            });
            of = reversed;
        } else if fold.operator == Higher::FoldBag {
            let copies = self.temporary(1);
            self.apply_standard(COPIES, (of, 1), copies);
            of = copies;
        }

        let iter = self.temporary(3);
        self.emit(Op::StartItems { iter, kind, of });
        self.emit(Op::Move {
            to: result,
            from: base,
        });

        self.repeat(iter, element, |translator, _| {
            let from = translator.value(&fold.body);
            translator.emit(Op::Move { to: result, from });
        });
        self.emit(Op::Move { to, from: result });
    }
}

/// Loops.
impl<'a> Translator<'a> {
    /// Translates a quantifier or `CHOOSE`. The loop exits early, so elements are visited in the
    /// same order as in TLC.
    pub fn visit(&mut self, bind: &'a Bind, body: Body<'_, 'a>) {
        if let Some(constants) = self.constants(bind) {
            return self.copies(&bind.binders, &constants, body);
        }
        self.each_binding(&bind.binders, body);
    }

    /// Translates a loop over all combinations of elements. The first name varies fastest, as in
    /// TLC. Returns the iterator of the first name.
    pub fn each_binding(&mut self, binders: &'a [Binder], body: Body<'_, 'a>) -> Reg {
        let iters: Vec<Reg> = binders
            .iter()
            .map(|binder| self.iterate(&binder.set))
            .collect();
        self.nested(binders, &iters, body);
        iters[0]
    }

    /// Translates one loop for each binder. The last binder forms the outermost loop.
    fn nested(&mut self, binders: &'a [Binder], iters: &[Reg], body: Body<'_, 'a>) {
        let ([outer @ .., binder], [others @ .., iter]) = (binders, iters) else {
            unreachable!("a loop binds at least one name");
        };
        let element = self.element(binder);

        self.repeat(*iter, element, |translator, next| {
            if let Target::Tuple(_) = binder.target {
                translator.bind(&binder.target, element);
            }

            match others.last() {
                None => body(translator, element, next),
                Some(inner) => {
                    translator.rewind(*inner);
                    translator.nested(outer, others, body);
                }
            }
        });
    }

    /// Rewinds an inner loop's iterator to its first position.
    pub fn rewind(&mut self, iter: Reg) {
        self.emit(Op::Move {
            to: iter + 1,
            from: iter + 2,
        });
    }

    /// Returns the register to which an iterator writes its elements.
    pub fn element(&mut self, binder: &'a Binder) -> Reg {
        match &binder.target {
            Target::Slot(slot) => self.overwrite(*slot),
            Target::Tuple(_) => self.temporary(1),
        }
    }

    /// Translates a loop over the remaining elements of an iterator. `body` receives the label for
    /// the next iteration.
    pub fn repeat(&mut self, iter: Reg, name: Reg, body: impl FnOnce(&mut Self, Label)) {
        // The test is at the end of the loop, so each element needs only one jump.
        let (again, next) = (self.label(), self.label());
        self.emit(Op::Jump(next));

        self.set_label(again);
        let outer = self.facts.enter_loop();
        self.scoped(|translator| body(translator, next));
        self.facts.leave_loop(outer);

        self.set_label(next);
        self.emit(Op::Next { iter, name, again });
    }

    /// Translates the start of a loop over a set. Returns its iterator.
    pub fn iterate(&mut self, set: &'a Expr) -> Reg {
        let iter = self.temporary(3);
        self.scoped(|translator| translator.start(set, iter));
        iter
    }

    /// Translates the start of the iterator `iter`. Loops over `a..b` and over the domain of a
    /// sequence create no set.
    fn start(&mut self, set: &'a Expr, iter: Reg) {
        match &set.kind {
            // An error in the condition counts as true, because the condition is evaluated
            // speculatively.
            Kind::When(pair) => {
                let [condition, set] = &**pair;
                let (no, failed, end) = (self.label(), self.label(), self.label());
                self.emit(Op::Attempt(failed));
                self.jump_if(condition, false, no);
                self.emit(Op::EndAttempt);

                // A failure ends the attempt, so the handler comes after `Op::EndAttempt`.
                self.set_label(failed);
                self.start(set, iter);
                self.emit(Op::Jump(end));

                self.set_label(no);
                self.emit(Op::EndAttempt);
                self.emit(Op::StartEmpty { iter });
                self.set_label(end);
            }
            Kind::Binary(Binary::Interval, pair) => {
                let (low, high) = self.pair(pair);
                self.emit(Op::StartInterval { iter, low, high });
            }
            Kind::Unary(Unary::Domain, function) => {
                let function = self.value(function);
                self.emit(Op::StartDomain { iter, function });
            }
            _ => {
                let set = self.enumerated(set);
                self.emit(Op::Start { iter, set });
            }
        }
    }
}
