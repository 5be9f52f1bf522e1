//! Translates conditions into jumps.

use super::Translator;
use modelfuzz_tla::fast::code::{Form, Label, Op, Reg};
use modelfuzz_tla::fast::standard::EQUAL_SUBSEQUENCES;
use modelfuzz_tla::ir::{Bind, Expr, Kind, Members, Target, Test};
use modelfuzz_tla::standard::Unary;

impl<'a> Translator<'a> {
    /// Returns whether [`Translator::jump_if`] translates an expression without materialising its
    /// value.
    pub fn is_condition(&self, expr: &'a Expr) -> bool {
        matches!(
            expr.kind,
            Kind::Not(_)
                | Kind::And(_)
                | Kind::Or(_)
                | Kind::Implies(_)
                | Kind::Equivalent(_)
                | Kind::Equal(_)
                | Kind::Compare(..)
                | Kind::In(_)
                | Kind::InEnum(..)
                | Kind::InDomain(_)
                | Kind::InInterval(_)
                | Kind::InFilter(_)
                | Kind::Member(_)
                | Kind::SubsetEq(_)
                | Kind::All(_)
                | Kind::Exists(_)
                | Kind::Assert(_)
        )
    }

    /// Translates a condition and stores its value in a register.
    pub fn truth_to(&mut self, expr: &'a Expr, to: Reg) {
        let (is_false, end) = (self.label(), self.label());
        self.jump_if(expr, false, is_false);

        let from = self.truth(true);
        self.emit(Op::Move { to, from });
        self.emit(Op::Jump(end));

        self.set_label(is_false);
        let from = self.truth(false);
        self.emit(Op::Move { to, from });
        self.set_label(end);
    }

    /// Translates a condition. The code jumps to `then` if the condition's value equals `is`, and
    /// falls through otherwise.
    pub fn jump_if(&mut self, expr: &'a Expr, is: bool, then: Label) {
        self.scoped(|translator| translator.condition(expr, is, then));
    }

    fn condition(&mut self, expr: &'a Expr, is: bool, then: Label) {
        match &expr.kind {
            Kind::Not(operand) => self.condition(operand, !is, then),
            Kind::And(parts) => self.decide(false, is, then, |translator, decided| {
                for part in parts {
                    translator.jump_if(part, false, decided);
                }
            }),
            Kind::Or(parts) => self.decide(true, is, then, |translator, decided| {
                for part in parts {
                    translator.jump_if(part, true, decided);
                }
            }),
            Kind::Implies(pair) => self.decide(true, is, then, |translator, decided| {
                translator.jump_if(&pair[0], false, decided);
                translator.jump_if(&pair[1], true, decided);
            }),
            Kind::Equivalent(pair) => {
                // Unlike `=`, `<=>` must fail for operands that are not booleans.
                let [a, b] = [self.temporary(1), self.temporary(1)];
                self.truth_to(&pair[0], a);
                self.truth_to(&pair[1], b);
                self.emit(Op::IfEqual { is, a, b, then });
            }
            Kind::Equal(pair) => {
                let (a, b) = self.sides(pair);
                self.emit(Op::IfEqual { is, a, b, then });
            }
            Kind::Compare(operator, pair) => {
                let (a, b) = self.pair(pair);
                self.emit(Op::IfCompare {
                    operator: *operator,
                    is,
                    a,
                    b,
                    then,
                });
            }
            Kind::If(parts) => {
                let [condition, yes, no] = &**parts;
                let (other, end) = (self.label(), self.label());
                self.jump_if(condition, false, other);

                self.jump_if(yes, is, then);
                self.emit(Op::Jump(end));

                self.set_label(other);
                self.jump_if(no, is, then);
                self.set_label(end);
            }
            Kind::Let(slots, body) => {
                self.clear(slots);
                self.condition(body, is, then);
            }
            Kind::Assert(pair) => {
                // The complete evaluator reports a failed assertion.
                let holds = self.label();
                self.jump_if(&pair[0], true, holds);
                self.emit(Op::Fail);
                self.set_label(holds);

                // An assertion that holds has the value TRUE.
                if is {
                    self.emit(Op::Jump(then));
                }
            }
            Kind::All(bind) | Kind::Exists(bind) => {
                let value = self.temporary(1);
                if self.cached_loop_to(expr, value) {
                    self.emit(Op::If { is, value, then });
                } else {
                    self.quantifier(matches!(expr.kind, Kind::Exists(_)), bind, is, then);
                }
            }
            _ => self.membership(expr, is, then),
        }
    }

    /// Returns two registers that are equal if the sides of an equation are.
    fn sides(&mut self, pair: &'a [Expr; 2]) -> (Reg, Reg) {
        let (Kind::Strict("SubSeq", _, one), Kind::Strict("SubSeq", _, other)) =
            (&pair[0].kind, &pair[1].kind)
        else {
            return self.pair(pair);
        };

        let first = self.temporary(7);
        for (argument, to) in one.iter().chain(other).zip(first..) {
            self.value_to(argument, to);
        }
        self.apply_standard(EQUAL_SUBSEQUENCES, (first, 6), first + 6);
        (first + 6, self.truth(true))
    }

    /// Translates a condition that a single part can decide. For example, `decided` is false for a
    /// conjunction, because one false part makes the conjunction false. `translate` adds code that
    /// jumps to its label if a part decides the condition, and falls through otherwise.
    fn decide(
        &mut self,
        decided: bool,
        is: bool,
        then: Label,
        translate: impl FnOnce(&mut Self, Label),
    ) {
        if is == decided {
            return translate(self, then);
        }

        // The code must jump if no part decides the condition.
        let other = self.label();
        translate(self, other);
        self.emit(Op::Jump(then));
        self.set_label(other);
    }

    /// Translates a quantifier that is `decided` as soon as its body is.
    fn quantifier(&mut self, decided: bool, bind: &'a Bind, is: bool, then: Label) {
        self.decide(decided, is, then, |translator, label| {
            translator.visit(bind, &mut |translator, _, _| {
                translator.jump_if(&bind.body, decided, label);
            });
        });
    }

    /// Translates the forms of `\in` and `\subseteq`. Other conditions are evaluated as values.
    fn membership(&mut self, expr: &'a Expr, is: bool, then: Label) {
        match &expr.kind {
            Kind::In(pair) => {
                let (element, set) = self.pair(pair);
                self.emit(Op::IfIn {
                    is,
                    element,
                    set,
                    then,
                });
            }
            Kind::InDomain(pair) => {
                let (element, function) = self.pair(pair);
                self.emit(Op::IfInDomain {
                    is,
                    element,
                    function,
                    then,
                });
            }
            Kind::SubsetEq(pair) => {
                let (a, b) = self.pair(pair);
                self.emit(Op::IfSubset { is, a, b, then });
            }
            Kind::InInterval(parts) => {
                let [element, bounds @ ..] = &**parts;
                let element = self.value(element);
                let (bounds, _) = self.operands(bounds);
                self.emit(Op::IfInInterval {
                    is,
                    element,
                    bounds,
                    then,
                });
            }
            Kind::InEnum(element, items) => {
                let a = self.value(element);
                self.decide(true, is, then, |translator, decided| {
                    for item in items {
                        let b = translator.value(item);
                        translator.emit(Op::IfEqual {
                            is: true,
                            a,
                            b,
                            then: decided,
                        });
                    }
                });
            }
            Kind::InFilter(both) => {
                // `e \in {x \in S : P(x)}` is `e \in S /\ P(e)`, so no set is created.
                let (element, bind) = &**both;
                let binder = &bind.binders[0];
                let element = self.value(element);
                let set = self.value(&binder.set);

                self.decide(false, is, then, |translator, decided| {
                    translator.emit(Op::IfIn {
                        is: false,
                        element,
                        set,
                        then: decided,
                    });
                    translator.bind(&binder.target, element);
                    translator.jump_if(&bind.body, false, decided);
                });
            }
            Kind::Member(both) => {
                let element = self.value(&both.0);
                self.decide(false, is, then, |translator, decided| {
                    translator.members(element, &both.1, decided)
                });
            }
            _ => {
                let value = self.value(expr);
                self.emit(Op::If { is, value, then });
            }
        }
    }

    /// Binds names to an element.
    pub fn bind(&mut self, target: &'a Target, element: Reg) {
        match target {
            Target::Slot(slot) => {
                let to = self.overwrite(*slot);
                self.emit(Op::Move { to, from: element });
            }
            Target::Tuple(slots) => {
                self.emit(Op::CheckTuple {
                    value: element,
                    count: slots.len() as u16,
                });
                for (at, slot) in slots.iter().enumerate() {
                    let to = self.overwrite(*slot);
                    self.emit(Op::Item {
                        to,
                        seq: element,
                        at: at as u16,
                    });
                }
            }
        }
    }

    /// Translates the conditions on the parts of a value. The code jumps to `no` if one of them is
    /// false.
    fn members(&mut self, value: Reg, members: &'a Members, no: Label) {
        let unless = |kind, count| Op::Unless {
            kind,
            value,
            count,
            then: no,
        };

        match members {
            Members::Functions(domain, test) => {
                self.emit(unless(Form::Function, 0));

                let a = self.temporary(1);
                let b = self.value(domain);
                self.emit(Op::Unary {
                    operator: Unary::Domain,
                    to: a,
                    of: value,
                });
                self.emit(Op::IfEqual {
                    is: false,
                    a,
                    b,
                    then: no,
                });

                self.all_items(Form::Function, value, test, no);
            }
            Members::Records(shape, tests) => {
                // `Op::Unless` has only 16 bits for the shape number.
                let Ok(shape) = u16::try_from(self.heap.shape(shape)) else {
                    return self.emit(Op::Fail);
                };

                self.emit(unless(Form::Record, shape));
                self.each_item(value, tests, no);
            }
            Members::Tuples(tests) => {
                self.emit(unless(Form::Tuple, tests.len() as u16));
                self.each_item(value, tests, no);
            }
            Members::Subsets(test) => {
                self.emit(unless(Form::Set, 0));
                self.all_items(Form::Set, value, test, no);
            }
            Members::Sequences(test) => {
                self.emit(unless(Form::Seq, 0));
                self.all_items(Form::Seq, value, test, no);
            }
        }
    }

    /// Translates one condition on all items of a value.
    fn all_items(&mut self, kind: Form, value: Reg, (slot, test): &'a Test, no: Label) {
        let iter = self.temporary(3);
        self.emit(Op::StartItems {
            iter,
            kind,
            of: value,
        });

        let name = self.overwrite(*slot);
        self.repeat(iter, name, |translator, _| {
            translator.jump_if(test, false, no)
        });
    }

    /// Translates the conditions on a tuple or record, which has its own condition for each item.
    fn each_item(&mut self, value: Reg, tests: &'a [Test], no: Label) {
        for (at, (slot, test)) in tests.iter().enumerate() {
            let to = self.overwrite(*slot);
            self.emit(Op::Item {
                to,
                seq: value,
                at: at as u16,
            });
            self.jump_if(test, false, no);
        }
    }
}
