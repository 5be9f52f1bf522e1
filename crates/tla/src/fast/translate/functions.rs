//! Translates functions of several arguments and recursive functions.

use super::Translator;
use crate::compile::ir::{Bind, Expr, RecursiveExpr, SlotId, Target};
use crate::fast::code::{Collection, Op, Reg};

impl<'a> Translator<'a> {
    /// Translates `[x \in S, y \in T |-> e]`.
    pub fn function_of_tuples(&mut self, bind: &'a Bind, to: Reg) {
        let mark = self.temporary(1);
        self.add(Op::Mark(mark));
        let iter = self.each_binding(&bind.binders, &mut |translator, _, _| {
            let items = translator.temporary(bind.binders.len());
            for (binder, item) in bind.binders.iter().zip(items..) {
                match &binder.target {
                    Target::Slot(slot) => translator.add(Op::Move {
                        to: item,
                        from: translator.place(*slot),
                    }),
                    Target::Tuple(slots) => {
                        let parts = translator.temporary(slots.len());
                        for (slot, part) in slots.iter().zip(parts..) {
                            translator.add(Op::Move {
                                to: part,
                                from: translator.place(*slot),
                            });
                        }
                        translator.add(Op::Tuple {
                            to: item,
                            items: parts,
                            count: slots.len() as u16,
                        });
                    }
                }
            }
            let key = translator.temporary(1);
            translator.add(Op::Tuple {
                to: key,
                items,
                count: bind.binders.len() as u16,
            });
            let value = translator.value(&bind.body);
            translator.add(Op::Push(key));
            translator.add(Op::Push(value));
        });
        self.add(Op::Collect {
            kind: Collection::Pairs,
            to,
            mark,
            iter,
        });
    }

    /// Translates a recursive function. Returns `None` if its body is not supported.
    pub fn recursive_function(&mut self, function: &'a RecursiveExpr, to: Reg) -> Option<()> {
        let unit = self.unit(function.unit, self.frames.len())?;
        let memo = self.place(function.memo);
        self.functions.insert(memo, unit);
        let domain = self.elements(&function.domain);
        self.add(Op::NewMemo { to: memo, domain });
        if let Some(argument) = &function.argument {
            let key = self.value(argument);
            self.apply_recursive(memo, unit, key, to);
            return Some(());
        }
        let [mark, key, value, iter] = [1, 1, 1, 3].map(|count| self.temporary(count));
        self.add(Op::Mark(mark));
        self.add(Op::Start { iter, set: domain });
        self.repeat(iter, key, |translator, _| {
            translator.apply_recursive(memo, unit, key, value);
            translator.add(Op::Push(value));
        });
        self.add(Op::Collect {
            kind: Collection::Function,
            to,
            mark,
            iter,
        });
        Some(())
    }

    /// Translates the application of a recursive function in its own body.
    pub fn recursive_call(
        &mut self,
        slot: SlotId,
        hops: u32,
        argument: &'a Expr,
        to: Reg,
    ) -> Option<()> {
        let frame = self.frames.len().checked_sub(hops as usize + 1)?;
        let memo = self.frames.get(frame)? + slot as Reg;
        let unit = *self.functions.get(&memo)?;
        let key = self.value(argument);
        self.apply_recursive(memo, unit, key, to);
        Some(())
    }

    fn apply_recursive(&mut self, memo: Reg, unit: u16, key: Reg, to: Reg) {
        let end = self.label();
        self.facts.reads_all = true;
        self.add(Op::Recall {
            to,
            memo,
            key,
            then: end,
        });
        self.add(Op::Enter {
            to,
            args: key,
            unit,
            count: 1,
        });
        self.add(Op::Remember {
            memo,
            key,
            value: to,
        });
        self.set(end);
    }

    /// Binds the names of a recursive function to the argument in a register.
    pub fn bind_argument(&mut self, targets: &'a [Target], argument: Reg) {
        if let [Target::Slot(_)] = targets {
            return;
        }
        let tuple = self.temporary(1);
        self.add(Op::Move {
            to: tuple,
            from: argument,
        });
        if let [target] = targets {
            return self.bind(target, tuple);
        }
        self.add(Op::CheckTuple {
            value: tuple,
            count: targets.len() as u16,
        });
        for (at, target) in targets.iter().enumerate() {
            let part = self.temporary(1);
            self.add(Op::Item {
                to: part,
                seq: tuple,
                at: at as u16,
            });
            self.bind(target, part);
        }
    }
}
