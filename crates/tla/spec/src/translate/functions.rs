//! Translates functions of several arguments and recursive functions.

use super::Translator;
use modelfuzz_tla::fast::code::{Collection, Op, Reg};
use modelfuzz_tla::ir::{Bind, Expr, RecursiveExpr, SlotId, Target};

impl<'a> Translator<'a> {
    /// Translates `[x \in S, y \in T |-> e]`.
    pub fn function_of_tuples(&mut self, bind: &'a Bind, to: Reg) {
        let mark = self.temporary(1);
        self.emit(Op::Mark(mark));

        let iter = self.each_binding(&bind.binders, &mut |translator, _, _| {
            let items = translator.temporary(bind.binders.len());
            for (binder, item) in bind.binders.iter().zip(items..) {
                translator.bound_element(&binder.target, item);
            }

            let key = translator.temporary(1);
            translator.emit(Op::Tuple {
                to: key,
                items,
                count: bind.binders.len() as u16,
            });

            let value = translator.value(&bind.body);
            translator.emit(Op::Push(key));
            translator.emit(Op::Push(value));
        });

        self.emit(Op::Collect {
            kind: Collection::Pairs,
            to,
            mark,
            iter,
        });
    }

    /// Puts the element to which names are bound into a register.
    fn bound_element(&mut self, target: &Target, to: Reg) {
        match target {
            Target::Slot(slot) => {
                let from = self.slot_register(*slot);
                self.emit(Op::Move { to, from });
            }
            Target::Tuple(slots) => {
                let items = self.temporary(slots.len());
                for (slot, item) in slots.iter().zip(items..) {
                    let from = self.slot_register(*slot);
                    self.emit(Op::Move { to: item, from });
                }

                let count = slots.len() as u16;
                self.emit(Op::Tuple { to, items, count });
            }
        }
    }

    /// Translates a recursive function. Returns `None` if its body is not supported.
    pub fn recursive_function(&mut self, function: &'a RecursiveExpr, to: Reg) -> Option<()> {
        let unit = self.unit(function.unit, self.frames.len())?;
        let memo = self.overwrite(function.memo);
        // Only the body applies the function through `memo`, and the body is translated later.
        if let Some(body) = self.recursive.iter_mut().find(|body| body.number == unit) {
            body.functions.insert(memo, unit);
        }

        let domain = self.elements(&function.domain);
        self.emit(Op::NewMemo { to: memo, domain });

        if let Some(argument) = &function.argument {
            let key = self.value(argument);
            self.apply_recursive(memo, unit, key, to);
            return Some(());
        }

        // The whole function is needed, so apply it to each element of its domain.
        let mark = self.temporary(1);
        let key = self.temporary(1);
        let value = self.temporary(1);
        let iter = self.temporary(3);

        self.emit(Op::Mark(mark));
        self.emit(Op::Start { iter, set: domain });
        self.repeat(iter, key, |translator, _| {
            translator.apply_recursive(memo, unit, key, value);
            translator.emit(Op::Push(value));
        });
        self.emit(Op::Collect {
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
        // The memoised values are in the frame of the definition, which is `hops` frames further
        // out.
        let frame = self.frames.len() - 1 - hops as usize;
        let memo = self.frames[frame] + slot as Reg;
        let unit = *self.functions.get(&memo)?;

        let key = self.value(argument);
        self.apply_recursive(memo, unit, key, to);
        Some(())
    }

    /// Translates `f[key]` for a recursive function. The body runs only once for each key.
    fn apply_recursive(&mut self, memo: Reg, unit: u16, key: Reg, to: Reg) {
        let end = self.label();
        // The body is translated separately and may read any bound name.
        self.facts.reads_all = true;

        self.emit(Op::Recall {
            to,
            memo,
            key,
            then: end,
        });
        self.emit(Op::Enter {
            to,
            args: key,
            unit,
            count: 1,
        });
        self.emit(Op::Remember {
            memo,
            key,
            value: to,
        });
        self.set_label(end);
    }

    /// Binds the names of a recursive function to the argument in a register.
    pub fn bind_argument(&mut self, targets: &'a [Target], argument: Reg) {
        // A single name uses the argument's register.
        if let [Target::Slot(_)] = targets {
            return;
        }

        // The first name overwrites the argument, so the parts are read from a copy.
        let tuple = self.temporary(1);
        self.emit(Op::Move {
            to: tuple,
            from: argument,
        });
        if let [target] = targets {
            return self.bind(target, tuple);
        }

        self.emit(Op::CheckTuple {
            value: tuple,
            count: targets.len() as u16,
        });
        for (at, target) in targets.iter().enumerate() {
            let part = self.temporary(1);
            self.emit(Op::Item {
                to: part,
                seq: tuple,
                at: at as u16,
            });
            self.bind(target, part);
        }
    }
}
