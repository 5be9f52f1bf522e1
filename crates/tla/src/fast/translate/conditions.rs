//! Translates conditions into jumps.

use super::Translator;
use crate::compile::ir::{Bind, Expr, Kind, Members, Target, Test};
use crate::fast::code::{Form, Label, Op, Reg};
use crate::standard::Unary;

impl<'a> Translator<'a> {
    /// Returns whether [`Translator::jump_if`] translates an expression without its value.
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

    /// Translates a condition whose value belongs into a register.
    pub fn truth_to(&mut self, expr: &'a Expr, to: Reg) {
        let (is_false, end) = (self.label(), self.label());
        self.jump_if(expr, false, is_false);
        let from = self.truth(true);
        self.add(Op::Move { to, from });
        self.add(Op::Jump(end));
        self.set(is_false);
        let from = self.truth(false);
        self.add(Op::Move { to, from });
        self.set(end);
    }

    /// Translates a condition. The code jumps to `then` if the condition is `is`, and goes on otherwise.
    pub fn jump_if(&mut self, expr: &'a Expr, is: bool, then: Label) {
        self.scoped(|translator| translator.condition(expr, is, then));
    }

    fn condition(&mut self, expr: &'a Expr, is: bool, then: Label) {
        match &expr.kind {
            Kind::Not(operand) => self.condition(operand, !is, then),
            Kind::And(parts) => self.decide(false, is, then, |translator, decided| {
                parts
                    .iter()
                    .for_each(|part| translator.jump_if(part, false, decided));
            }),
            Kind::Or(parts) => self.decide(true, is, then, |translator, decided| {
                parts
                    .iter()
                    .for_each(|part| translator.jump_if(part, true, decided));
            }),
            Kind::Implies(pair) => self.decide(true, is, then, |translator, decided| {
                translator.jump_if(&pair[0], false, decided);
                translator.jump_if(&pair[1], true, decided);
            }),
            Kind::Equivalent(pair) => {
                let [a, b] = [self.temporary(1), self.temporary(1)];
                self.truth_to(&pair[0], a);
                self.truth_to(&pair[1], b);
                self.add(Op::IfEqual { is, a, b, then });
            }
            Kind::Equal(pair) => {
                let (a, b) = self.pair(pair);
                self.add(Op::IfEqual { is, a, b, then });
            }
            Kind::Compare(operator, pair) => {
                let (a, b) = self.pair(pair);
                self.add(Op::IfCompare {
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
                self.add(Op::Jump(end));
                self.set(other);
                self.jump_if(no, is, then);
                self.set(end);
            }
            Kind::Let(slots, body) => {
                self.clear(slots);
                self.condition(body, is, then);
            }
            Kind::Assert(pair) => {
                // The complete evaluator reports a failed assertion.
                let holds = self.label();
                self.jump_if(&pair[0], true, holds);
                self.add(Op::Fail);
                self.set(holds);
                if is {
                    self.add(Op::Jump(then));
                }
            }
            Kind::All(bind) => self.quantifier(false, bind, is, then),
            Kind::Exists(bind) => self.quantifier(true, bind, is, then),
            _ => self.membership(expr, is, then),
        }
    }

    /// Translates a condition that is decided as soon as one of its parts is. `translate` adds code that jumps to its
    /// label if the condition is `decided`, and goes on otherwise.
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
        let other = self.label();
        translate(self, other);
        self.add(Op::Jump(then));
        self.set(other);
    }

    /// Translates a quantifier that is `decided` as soon as its body is.
    fn quantifier(&mut self, decided: bool, bind: &'a Bind, is: bool, then: Label) {
        self.decide(decided, is, then, |translator, label| {
            translator.visit(bind, &mut |translator, _, _| {
                translator.jump_if(&bind.body, decided, label);
            });
        });
    }

    fn membership(&mut self, expr: &'a Expr, is: bool, then: Label) {
        match &expr.kind {
            Kind::In(pair) => {
                let (element, set) = self.pair(pair);
                self.add(Op::IfIn {
                    is,
                    element,
                    set,
                    then,
                });
            }
            Kind::InDomain(pair) => {
                let (element, function) = self.pair(pair);
                self.add(Op::IfInDomain {
                    is,
                    element,
                    function,
                    then,
                });
            }
            Kind::SubsetEq(pair) => {
                let (a, b) = self.pair(pair);
                self.add(Op::IfSubset { is, a, b, then });
            }
            Kind::InInterval(parts) => {
                let [element, bounds @ ..] = &**parts;
                let element = self.value(element);
                let (bounds, _) = self.all(bounds);
                self.add(Op::IfInInterval {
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
                        translator.add(Op::IfEqual {
                            is: true,
                            a,
                            b,
                            then: decided,
                        });
                    }
                });
            }
            Kind::InFilter(both) => {
                let (element, bind) = &**both;
                let Some(binder) = bind.binders.first() else {
                    return self.add(Op::Fail);
                };
                let (element, set) = (self.value(element), self.value(&binder.set));
                self.decide(false, is, then, |translator, decided| {
                    translator.add(Op::IfIn {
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
                self.add(Op::If { is, value, then });
            }
        }
    }

    /// Binds names to an element.
    pub fn bind(&mut self, target: &'a Target, element: Reg) {
        match target {
            Target::Slot(slot) => self.add(Op::Move {
                to: self.place(*slot),
                from: element,
            }),
            Target::Tuple(slots) => {
                self.add(Op::CheckTuple {
                    value: element,
                    count: slots.len() as u16,
                });
                for (at, slot) in slots.iter().enumerate() {
                    self.add(Op::Item {
                        to: self.place(*slot),
                        seq: element,
                        at: at as u16,
                    });
                }
            }
        }
    }

    /// Translates the conditions on the parts of a value. The code jumps to `no` if one of them is false.
    fn members(&mut self, value: Reg, members: &'a Members, no: Label) {
        let unless = |kind, count| Op::Unless {
            kind,
            value,
            count,
            then: no,
        };
        match members {
            Members::Functions(domain, test) => {
                self.add(unless(Form::Function, 0));
                let [a, b] = [self.temporary(1), self.value(domain)];
                self.add(Op::Unary {
                    operator: Unary::Domain,
                    to: a,
                    of: value,
                });
                self.add(Op::IfEqual {
                    is: false,
                    a,
                    b,
                    then: no,
                });
                self.all_items(Form::Function, value, test, no);
            }
            Members::Records(shape, tests) => {
                let Ok(shape) = u16::try_from(self.heap.shape(shape)) else {
                    return self.add(Op::Fail);
                };
                self.add(unless(Form::Record, shape));
                self.each_item(value, tests, no);
            }
            Members::Tuples(tests) => {
                self.add(unless(Form::Tuple, tests.len() as u16));
                self.each_item(value, tests, no);
            }
            Members::Subsets(test) => {
                self.add(unless(Form::Set, 0));
                self.all_items(Form::Set, value, test, no);
            }
            Members::Sequences(test) => {
                self.add(unless(Form::Seq, 0));
                self.all_items(Form::Seq, value, test, no);
            }
        }
    }

    /// Translates one condition on all items of a value.
    fn all_items(&mut self, kind: Form, value: Reg, (slot, test): &'a Test, no: Label) {
        let iter = self.temporary(3);
        self.add(Op::StartItems {
            iter,
            kind,
            of: value,
        });
        let name = self.place(*slot);
        self.repeat(iter, name, |translator, _| {
            translator.jump_if(test, false, no)
        });
    }

    /// Translates a condition for each item of a value.
    fn each_item(&mut self, value: Reg, tests: &'a [Test], no: Label) {
        for (at, (slot, test)) in tests.iter().enumerate() {
            self.add(Op::Item {
                to: self.place(*slot),
                seq: value,
                at: at as u16,
            });
            self.jump_if(test, false, no);
        }
    }
}
