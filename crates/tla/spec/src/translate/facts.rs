//! Values that are known at a point in the code, so that nothing is computed twice.
//!
//! Code runs from top to bottom except for jumps. At a label, a fact is known only if it was known
//! at every jump to that label.

use super::{DelayedKey, MAX_REGISTERS, RESULT, Translator};
use modelfuzz_tla::fast::code::{Label, Op, Reg};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::ir::Expr;
use modelfuzz_tla::standard::Arith;

/// A computation without side effects. The operands are registers that keep their values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Computation {
    /// A delayed expression has been evaluated.
    Forced,
    /// `record.name`, with the register of the name.
    Field(Reg, Reg),
    /// `function[key]`
    Apply(Reg, Reg),
    /// `Len(s)`
    Length(Reg),
    Arith(Arith, Reg, Reg),
}

/// The use of a delayed expression or a bound name.
#[derive(Clone, Copy, Default)]
struct Use {
    /// The loop that clears its value.
    cleared: u32,
    /// The number of sites that need the value since it was last cleared, and the maximum such
    /// count.
    recent: u32,
    count: u32,
    /// Whether the only use runs once each time the value is cleared.
    is_direct: bool,
}

/// The facts at the current point.
#[derive(Default)]
pub struct Facts {
    /// The register of each result. Invalidated facts are `None`.
    known: Vec<Option<(Computation, Reg)>>,
    /// For each label, the number of facts that are known at all jumps to the label so far.
    before: Vec<usize>,
    /// The labels that have no position yet.
    open: Vec<Label>,
    /// The registers that replace bound names.
    names: Vec<(Reg, Reg)>,
    /// Whether other code may read any bound name.
    pub reads_all: bool,
    uses: Map<Reg, Use>,
    /// The IDs of the code outside any loop, the current loop and the last loop.
    first: u32,
    current: u32,
    loops: u32,
    /// Whether the uses of delayed expressions have been counted.
    is_counted: bool,
    /// The number of delayed expressions that are being evaluated inline.
    depth: u32,
}

/// The maximum nesting depth of delayed expressions that are evaluated inline.
const MAX_DEPTH: u32 = 20;

impl Facts {
    pub fn new() -> Facts {
        // The first label is the target for failed actions.
        Facts {
            before: vec![0],
            ..Facts::default()
        }
    }

    /// Starts translating a new piece of code.
    pub fn start(&mut self) {
        self.forget_after(0);
        self.names.clear();
        self.enter_loop();
    }

    /// Starts translating an expression or action. Translation takes two passes, the first of which
    /// counts the uses of delayed expressions.
    pub fn start_pass(&mut self, is_counted: bool) {
        self.start();
        self.first = self.current;
        self.is_counted = is_counted;

        if is_counted {
            // Only the complete first pass shows whether a use is the only one. The uses in
            // recursive operators are not counted, so any name may have more uses there.
            for usage in self.uses.values_mut() {
                usage.is_direct &= usage.count == 1 && !self.reads_all;
            }
        } else {
            self.uses.clear();
            self.reads_all = false;
        }
    }

    /// Records that the following code can run more often than the code before. Returns the number
    /// of the loop that contains the new one.
    pub fn enter_loop(&mut self) -> u32 {
        self.loops += 1;
        std::mem::replace(&mut self.current, self.loops)
    }

    pub fn leave_loop(&mut self, outer: u32) {
        self.current = outer;
    }

    pub fn add_label(&mut self) {
        self.open.push(self.before.len() as Label);
        // No jump limits the facts of the label yet.
        self.before.push(usize::MAX);
    }

    /// Records a jump to a label.
    pub fn jump(&mut self, label: Label) {
        let before = &mut self.before[label as usize];
        *before = self.known.len().min(*before);
    }

    /// Discards the facts that are not known at all jumps to a label.
    pub fn set_label(&mut self, label: Label) {
        self.open.retain(|open| *open != label);
        self.forget_after(self.before[label as usize]);
    }

    /// Discards all facts after the first `count`.
    fn forget_after(&mut self, count: usize) {
        if count >= self.known.len() {
            return;
        }

        self.known.truncate(count);

        // New facts will reuse these indices, but they were not known at the earlier jumps.
        for label in &self.open {
            let before = &mut self.before[*label as usize];
            *before = count.min(*before);
        }
    }

    /// Replaces a bound name by a register with the same value, or removes that alias. Returns
    /// whether other code may read the name.
    pub fn rename(&mut self, name: Reg, register: Option<Reg>) -> bool {
        self.names.retain(|(known, _)| *known != name);
        if let Some(register) = register {
            self.names.push((name, register));
        }

        // The first pass does not know the readers yet.
        !self.is_counted
            || self.reads_all
            || self.uses.get(&name).is_some_and(|found| found.count > 0)
    }

    /// Returns the register of a bound name.
    pub fn renamed(&mut self, name: Reg) -> Reg {
        if let Some((_, register)) = self.names.iter().find(|(known, _)| *known == name) {
            return *register;
        }

        // Count the reads of the name's own register, so that `Facts::rename` knows about them.
        if !self.is_counted {
            self.uses.entry(name).or_default().count += 1;
        }
        name
    }

    fn find(&self, computation: Computation) -> Option<Reg> {
        self.known
            .iter()
            .flatten()
            .rev()
            .find(|(known, _)| *known == computation)
            .map(|(_, result)| *result)
    }

    fn is_forced(&self, name: Reg) -> bool {
        self.known
            .iter()
            .flatten()
            .any(|fact| *fact == (Computation::Forced, name))
    }

    /// Invalidates all facts about a register.
    pub fn forget(&mut self, register: Reg) {
        for fact in &mut self.known {
            if fact.is_some_and(|(known, result)| result == register || known.reads(register)) {
                // Labels count facts, so the other facts must keep their indices.
                *fact = None;
            }
        }
    }

    /// Records that the value of a delayed expression is cleared before all other code.
    pub fn clear_first(&mut self, name: Reg) {
        self.uses.entry(name).or_default().cleared = self.first;
    }

    /// Records that the value of a delayed expression is cleared. Returns false if no operation is
    /// needed for this.
    pub fn clear(&mut self, name: Reg) -> bool {
        self.forget(name);

        let found = self.uses.entry(name).or_default();
        found.cleared = self.current;
        found.recent = 0;
        !(self.is_counted && found.is_direct)
    }
}

impl Computation {
    fn reads(self, register: Reg) -> bool {
        self.operands().contains(&register)
    }

    /// Returns the registers that the computation reads. A single operand is repeated, and
    /// `Reg::MAX` stands for no operand.
    fn operands(self) -> [Reg; 2] {
        match self {
            Computation::Forced => [Reg::MAX; 2],
            Computation::Length(a) => [a; 2],
            Computation::Field(a, b) | Computation::Apply(a, b) | Computation::Arith(_, a, b) => {
                [a, b]
            }
        }
    }
}

impl<'a> Translator<'a> {
    /// Returns the register of a result. Adds the operation unless the result is known. `to` is the
    /// register in which the result is needed, if there is one.
    pub fn share(
        &mut self,
        computation: Computation,
        to: Option<Reg>,
        op: impl FnOnce(Reg) -> Op,
    ) -> Reg {
        if let Some(known) = self.facts.find(computation) {
            return known;
        }

        // In an unrolled loop, `to` can belong to a `LET`. The next copy may overwrite this
        // register while an operation has yet to read the known result from it.
        let is_overwritten = to.is_some() && !self.facts.names.is_empty();
        let to = to.unwrap_or_else(|| self.keep());
        self.emit(op(to));

        // Temporary registers are overwritten later.
        let first = self.first_temporary;
        let is_kept = |register: Reg| {
            !(first..MAX_REGISTERS).contains(&usize::from(register)) && register != RESULT
        };
        if !is_overwritten && is_kept(to) && computation.operands().into_iter().all(is_kept) {
            self.facts.known.push(Some((computation, to)));
        }
        to
    }

    /// Translates the use of a delayed expression whose value is cached.
    pub fn force(&mut self, expr: &'a Expr, name: Reg) {
        if self.facts.is_forced(name) {
            return;
        }

        let facts = &mut self.facts;
        let usage = facts.uses.entry(name).or_default();
        // No loop begins between the point that clears the value and this use.
        let runs_once = usage.cleared == facts.current;
        let is_direct = facts.is_counted && usage.is_direct;

        if !facts.is_counted {
            usage.recent += 1;
            usage.is_direct = runs_once && (usage.count == 0 || usage.is_direct);
            usage.count = usage.count.max(usage.recent);
        }

        if is_direct && runs_once && facts.depth < MAX_DEPTH {
            // This is the only use, so the expression needs neither a test nor a call.
            facts.depth += 1;
            self.value_to(expr, name);
            self.facts.depth -= 1;
        } else {
            // No operation has cleared the register of an expression with a direct use.
            if is_direct {
                self.emit(Op::Clear {
                    first: name,
                    count: 1,
                });
            }
            let code = self.delay(expr, DelayedKey::Kept(name));
            self.emit(Op::Force { name, code });
        }

        self.facts.known.push(Some((Computation::Forced, name)));
    }
}
