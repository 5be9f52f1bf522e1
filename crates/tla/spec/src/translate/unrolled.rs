//! Loops over small constant sets, such as `\A i \in Server : P(i)`, are unrolled into one copy of
//! the body for each element.
//!
//! The machine then needs no iterator, and loop-invariant results are computed only once.

use super::Translator;
use super::loops::Body;
use modelfuzz_tla::fast::code::{Op, Reg};
use modelfuzz_tla::fast::word::{Word, tag};
use modelfuzz_tla::ir::{Bind, Binder, Expr, Kind, Target};
use modelfuzz_tla::standard::Binary;

/// The maximum number of elements.
const MAX_ELEMENTS: usize = 7;

/// The maximum number of operands and operators in all copies.
const MAX_SIZE: usize = 400;

/// A small constant set.
pub struct Constants {
    pub elements: Vec<Reg>,
    /// The register of an element that does not belong to the set.
    pub except: Option<Reg>,
}

impl<'a> Translator<'a> {
    /// Returns the elements of every set a quantifier ranges over, if the loop can be unrolled.
    pub fn constants(&mut self, bind: &'a Bind) -> Option<Vec<Constants>> {
        let constants = bind
            .binders
            .iter()
            .map(|binder| self.constant_set(binder))
            .collect::<Option<Vec<Constants>>>()?;

        let copies: usize = constants.iter().map(|set| set.elements.len()).product();
        // Each copy gets an equal share of the size budget. A loop over an empty set is not
        // unrolled.
        let mut left = MAX_SIZE.checked_div(copies)?;
        self.measure(&bind.body, &mut left);
        (left > 0).then_some(constants)
    }

    /// Translates `{e : x \in S}` or `[x \in S |-> e]` for a small constant set `S`. Returns false
    /// for other sets.
    pub fn unrolled(&mut self, bind: &'a Bind, is_set: bool, to: Reg) -> bool {
        let Some(constants) = self.constants(bind) else {
            return false;
        };
        let Constants { elements, except } = &constants[0];
        // With `S \ {e}`, the number of items is only known at run time.
        if except.is_some() {
            return false;
        }

        let count = elements.len() as u16;
        let items = self.temporary(elements.len());
        let mut item = items;
        self.copies(&bind.binders, &constants, &mut |translator, _, _| {
            translator.entry_to(&bind.body, item);
            item += 1;
        });

        if is_set {
            self.emit(Op::SetEnum { to, items, count });
        } else {
            let domain = self.value(&bind.binders[0].set);
            self.emit(Op::Function {
                to,
                items,
                count,
                domain,
            });
        }
        true
    }

    /// Returns the elements for `x \in S` or `x \in S \ {e}` if `S` is small and constant.
    fn constant_set(&mut self, binder: &'a Binder) -> Option<Constants> {
        let Target::Slot(_) = binder.target else {
            return None;
        };

        let (set, except) = match &binder.set.kind {
            Kind::Binary(Binary::Difference, pair) => match &pair[1].kind {
                Kind::SetEnum(items) if items.len() == 1 => (&pair[0], items.first()),
                _ => return None,
            },
            _ => (&binder.set, None),
        };
        let Kind::Const(value) = &set.kind else {
            return None;
        };

        let set = self.constant(value);
        let set = self.constants.word(set);
        if set.tag() != tag::SET || set.len() > MAX_ELEMENTS {
            return None;
        }

        let elements: Vec<Word> = self.heap.items(set).to_vec();
        let elements = elements
            .into_iter()
            .map(|element| self.constants.register(element))
            .collect();
        Some(Constants {
            elements,
            except: except.map(|except| self.value(except)),
        })
    }

    /// Subtracts the size of an expression from `left`. Inner loops count several times.
    fn measure(&self, expr: &'a Expr, left: &mut usize) {
        *left = left.saturating_sub(1);
        if *left == 0 {
            return;
        }

        match &expr.kind {
            Kind::Lazy(_, lazy) | Kind::Volatile(lazy) => {
                self.measure(&self.program.lazies[lazy.0 as usize].expr, left);
            }
            Kind::Outer(_, inner) => self.measure(inner, left),
            // `Expr::operands` skips most parts of these, so their size is an estimate.
            Kind::Case(_) | Kind::Except(_) | Kind::Call(_) => *left = left.saturating_sub(20),
            Kind::All(bind)
            | Kind::Exists(bind)
            | Kind::Choose(bind)
            | Kind::Filter(bind)
            | Kind::Map(bind)
            | Kind::Function(bind) => {
                let before = *left;
                self.measure(&bind.body, left);
                // The body counts two more times for each bound name.
                *left = left.saturating_sub((before - *left) * 2 * bind.binders.len());
            }
            _ => {}
        }

        expr.operands(&mut |operand| self.measure(operand, left));
    }

    /// Translates a copy of a body for each combination of elements. The first name varies fastest,
    /// as in TLC.
    pub fn copies(&mut self, binders: &'a [Binder], constants: &[Constants], body: Body<'_, 'a>) {
        let ([binders @ .., binder], [others @ .., constants]) = (binders, constants) else {
            unreachable!("a loop binds at least one name");
        };
        let Target::Slot(slot) = binder.target else {
            unreachable!("loops over tuples of names are not unrolled");
        };

        let name = self.overwrite(slot);
        for element in &constants.elements {
            let next = self.label();
            if let Some(except) = constants.except {
                self.emit(Op::IfEqual {
                    is: true,
                    a: *element,
                    b: except,
                    then: next,
                });
            }

            // The body reads the constant directly. Only other code needs the name's register.
            if self.facts.rename(name, Some(*element)) {
                self.emit(Op::Move {
                    to: name,
                    from: *element,
                });
            }

            self.scoped(|translator| match others {
                [] => body(translator, *element, next),
                _ => translator.copies(binders, others, body),
            });
            self.set_label(next);
        }

        self.facts.rename(name, None);
    }
}
