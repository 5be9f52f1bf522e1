//! Translates the complete evaluator's code into operations.

mod actions;
mod cached;
mod conditions;
mod expressions;
mod facts;
mod functions;
mod loops;
mod shortcuts;
#[cfg(test)]
mod tests;
mod unrolled;

use facts::Facts;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::code::{Code, Field, Label, Op, Reg, Unit};
use modelfuzz_tla::fast::entries::{Constants, Entry, MAX_REGISTERS, RESULT};
use modelfuzz_tla::fast::heap::Heap;
use modelfuzz_tla::fast::word::Word;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::ir::{self, Action, Expr, Kind, Program, Site, UnitId};
use modelfuzz_tla::value::Value;

/// The maximum nesting depth of translated code. The complete evaluator limits the stack usage of
/// deeper code.
pub const MAX_HEIGHT: u32 = 1_000;

/// The number of registers per expression or action that keep results for later operations.
const KEPT_REGISTERS: usize = 512;

/// The number of registers per expression or action for definitions whose uses share a value.
const SHARED_REGISTERS: usize = 64;

/// A label that has no position yet.
const UNPLACED: Label = Label::MAX;

/// The identity of a delayed expression. All uses with the same key call the same code.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum DelayedKey {
    /// This register caches the value.
    Kept(Reg),
    /// The expression with this number is evaluated again for each use.
    Volatile(u32),
}

/// A delayed expression awaiting translation.
struct Delayed<'a> {
    label: Label,
    expr: &'a Expr,
    /// The register for the value.
    to: Reg,
    frames: Vec<Reg>,
}

/// A recursive operator awaiting translation.
struct Recursive {
    number: u16,
    id: UnitId,
    /// The first registers of the frames that enclose it.
    outside: Vec<Reg>,
    /// The recursive functions that its body can apply. Other expressions use the same registers
    /// for other functions.
    functions: Map<Reg, u16>,
}

/// Translates the code of several expressions and actions.
pub struct Translator<'a> {
    program: &'a Program,
    heap: &'a mut Heap,
    code: &'a mut Code,
    constants: &'a mut Constants,
    variables: Reg,
    /// The number of operations that were translated before.
    first: usize,
    facts: Facts,
    /// The positions of the labels. The first label is [`BACKTRACK`](modelfuzz_tla::fast::code::BACKTRACK).
    labels: Vec<Label>,
    /// The first registers of the current frame and of those that enclose it, the current one last.
    frames: Vec<Reg>,
    /// The definitions whose uses share a value, in the order of their registers, and the first of
    /// these registers.
    shared: Vec<u32>,
    first_shared: Reg,
    /// The next register that keeps a result, and the first temporary one.
    next_kept: usize,
    first_temporary: usize,
    /// The next free register.
    next: usize,
    /// The number of registers that the current expression or action uses.
    highest: usize,
    /// The number of registers that any expression or action uses.
    most: usize,
    /// Whether the current expression or action needs too many registers.
    is_full: bool,
    is_in_cached_loop: bool,
    /// Whether the whole expression is a function, as the views and the state functions that nodes report are.
    is_state_function: bool,
    known: Map<DelayedKey, Label>,
    delayed: Vec<Delayed<'a>>,
    units: Map<u32, u16>,
    recursive: Vec<Recursive>,
    /// Recursive function numbers, keyed by the register of their memo table.
    functions: Map<Reg, u16>,
    unsupported: Vec<Site>,
}

impl<'a> Translator<'a> {
    pub fn new(
        program: &'a Program,
        heap: &'a mut Heap,
        code: &'a mut Code,
        constants: &'a mut Constants,
    ) -> Self {
        let variables = program.variables.len();
        Translator {
            program,
            heap,
            first: code.ops.len(),
            code,
            constants,
            variables: variables as Reg,
            facts: Facts::new(),
            labels: vec![0],
            // The first frame follows the variables and the primed variables.
            frames: vec![2 * variables as Reg],
            shared: Vec::new(),
            first_shared: 0,
            next_kept: 0,
            first_temporary: 0,
            next: 0,
            highest: 0,
            most: 0,
            is_full: false,
            is_in_cached_loop: false,
            is_state_function: false,
            known: Map::default(),
            delayed: Vec::new(),
            units: Map::default(),
            recursive: Vec::new(),
            functions: Map::default(),
            unsupported: Vec::new(),
        }
    }

    /// Translates an expression. Returns `None` if it needs too many registers.
    pub fn expression(&mut self, entry: &'a ir::Entry<Expr>) -> Option<Entry> {
        if let Kind::Enabled(action, 0) = &entry.code.kind {
            let start = self.action_code(entry.frame, action)?;
            return Some(self.entry(start, None, &[]));
        }

        let mut result = 0;
        self.is_state_function =
            matches!(self.program.resolve(&entry.code).kind, Kind::Function(_));
        let start = self.region(entry.frame, KEPT_REGISTERS, |translator| {
            result = translator.value(&entry.code);
            translator.emit(Op::Halt);
        });
        self.is_state_function = false;
        Some(self.entry(start?, Some(result), &[]))
    }

    /// Translates an action. Returns `None` if it needs too many registers.
    pub fn action(&mut self, entry: &'a ir::Entry<Action>) -> Option<Entry> {
        let start = self.action_code(entry.frame, &entry.code)?;
        Some(self.entry(start, None, &entry.params))
    }

    fn action_code(&mut self, slots: usize, action: &'a Action) -> Option<Label> {
        self.region(slots, KEPT_REGISTERS, |translator| {
            translator.step(action);
            translator.emit(Op::Found);
        })
    }

    fn entry(&self, start: Label, result: Option<Reg>, params: &[u32]) -> Entry {
        let first = self.slot_register(0);
        let window = (first, (self.highest - usize::from(first)) as u16);
        Entry {
            start,
            result,
            params: params
                .iter()
                .map(|slot| self.slot_register(*slot))
                .collect(),
            window,
        }
    }

    /// Translates the recursive operators, and resolves the labels. Returns the origins of
    /// expressions and actions that are left to the complete evaluator.
    pub fn finish(mut self) -> Vec<Site> {
        while let Some(unit) = self.recursive.pop() {
            self.recursive(unit);
        }

        // Replace the number of each label by the index of its operation.
        for op in &mut self.code.ops[self.first..] {
            if let Some(label) = op.label() {
                *label = self.labels[*label as usize];
                assert_ne!(*label, UNPLACED, "each label has a position");
            }
        }

        shortcuts::add_shortcuts(&mut self.code.ops, self.first);
        self.unsupported
    }

    /// Translates code with its own registers: the slots of the current frame, those that keep
    /// results, and temporary ones. Returns `None` if there are too few registers.
    fn region(
        &mut self,
        slots: usize,
        kept: usize,
        mut translate: impl FnMut(&mut Self),
    ) -> Option<Label> {
        let (start, cached) = (self.code.ops.len(), self.code.cached.len());
        self.shared.clear();

        // The first pass only counts the uses of names. The second pass replaces its code.
        for is_counted in [false, true] {
            self.code.ops.truncate(start);
            self.code.cached.truncate(cached);
            self.facts.start_pass(is_counted);
            self.known.clear();

            self.is_full = false;
            self.next = usize::from(self.slot_register(0));
            self.highest = self.next;
            self.temporary(slots);
            self.first_shared = self.temporary(if kept > 0 { SHARED_REGISTERS } else { 0 });
            // Shared values belong to one state, so the code begins by clearing them. The first
            // pass has counted them.
            self.clear_names((self.first_shared..).take(self.shared.len()).collect());
            self.next_kept = self.next;
            self.temporary(kept);
            self.first_temporary = self.next;

            translate(self);
            while let Some(delayed) = self.delayed.pop() {
                // The caller of this code uses the other registers.
                self.next = self.highest;
                self.delayed(delayed);
            }
        }

        self.most = self.most.max(self.highest);
        if self.is_full || self.constants.values.len() >= MAX_REGISTERS {
            return None;
        }
        Some(start as Label)
    }

    /// Translates the code that the uses of a delayed expression call.
    fn delayed(&mut self, delayed: Delayed<'a>) {
        self.facts.start();
        self.set_label(delayed.label);

        let frames = std::mem::replace(&mut self.frames, delayed.frames);
        self.value_to(delayed.expr, delayed.to);
        self.emit(Op::Return);
        self.frames = frames;
    }

    /// Translates the body of a recursive operator.
    fn recursive(&mut self, unit: Recursive) {
        let source = &self.program.units[unit.id.0 as usize];
        let body = source.body.as_ref().expect("a called operator has a body");

        // Any code can call the operator, so its registers follow all others.
        let first = self.most as Reg;
        let frames = std::mem::replace(&mut self.frames, unit.outside);
        self.frames.push(first);
        self.functions = unit.functions;
        // The frame includes slot 0, and a slot for the argument of a recursive function.
        let start = self.region(source.frame.max(source.params.len() + 2), 0, |translator| {
            if let Some(targets) = &source.targets {
                translator.bind_argument(targets, first + 1);
            }
            let value = translator.value(body);
            translator.emit(Op::Leave(value));
        });
        self.frames = frames;

        // If the body needs too many registers, each call gives up.
        let start = start.unwrap_or_else(|| {
            self.emit(Op::Fail);
            self.code.ops.len() as Label - 1
        });
        self.code.units[usize::from(unit.number)] = Unit {
            start,
            first,
            count: (self.highest - usize::from(first)) as u16,
        };
    }
}

/// Labels, registers and constants.
impl<'a> Translator<'a> {
    fn emit(&mut self, mut op: Op) {
        if let Some(label) = op.label() {
            self.facts.jump(*label);
        }
        self.code.ops.push(op);
    }

    fn label(&mut self) -> Label {
        self.labels.push(UNPLACED);
        self.facts.add_label();
        self.labels.len() as Label - 1
    }

    /// Places a label before the next operation.
    fn set_label(&mut self, label: Label) {
        self.facts.set_label(label);
        self.labels[label as usize] = self.code.ops.len() as Label;
    }

    /// Allocates a block of unused registers and returns the first.
    fn temporary(&mut self, count: usize) -> Reg {
        if self.next + count > MAX_REGISTERS {
            // `Translator::region` rejects this code, so any register will do.
            self.is_full = true;
            return 0;
        }

        let first = self.next;
        self.next += count;
        self.highest = self.highest.max(self.next);
        first as Reg
    }

    /// Returns a register that keeps its value, or a temporary register if none is left.
    fn keep(&mut self) -> Reg {
        if self.next_kept == self.first_temporary {
            return self.temporary(1);
        }
        self.next_kept += 1;
        self.next_kept as Reg - 1
    }

    /// Translates something whose temporary registers are freed afterwards.
    fn scoped(&mut self, translate: impl FnOnce(&mut Self)) {
        let next = self.next;
        translate(self);
        self.next = next;
    }

    /// Returns the register of a slot in the current frame.
    fn slot_register(&self, slot: u32) -> Reg {
        let frame = self.frames.last().expect("code runs in a frame");
        // Only rejected code has more slots than there are registers.
        frame.wrapping_add(slot as Reg)
    }

    /// Returns the register of a slot that is being overwritten, and invalidates the facts about
    /// its old value. All copies of an unrolled loop use the same slots.
    fn overwrite(&mut self, slot: u32) -> Reg {
        let register = self.slot_register(slot);
        self.facts.forget(register);
        register
    }

    /// Returns the register of a constant. Each import of a compound value yields a different word,
    /// so these values are looked up by fingerprint.
    fn constant(&mut self, value: &Value) -> Reg {
        let has_parts = matches!(
            value,
            Value::Set(_) | Value::Seq(_) | Value::Record(_) | Value::Function(_)
        );
        if !has_parts {
            let word = self.heap.import(value);
            return self.constants.register(word);
        }

        let fingerprint = value.fingerprint();
        if let Some((known, register)) = self.constants.imported.get(&fingerprint)
            && known == value
        {
            return *register;
        }

        let word = self.heap.import(value);
        let register = self.constants.register(word);
        self.constants
            .imported
            .insert(fingerprint, (value.clone(), register));
        register
    }

    fn truth(&mut self, value: bool) -> Reg {
        self.constants.register(Word::bool(value))
    }

    /// Returns the index of a field in [`Code::fields`].
    fn field(&mut self, name: Word) -> u32 {
        let fields = &mut self.code.fields;
        if let Some(index) = fields.iter().position(|field| field.name == name) {
            return index as u32;
        }

        let positions = Vec::new();
        fields.push(Field { name, positions });
        fields.len() as u32 - 1
    }

    /// Leaves an expression or action to the complete evaluator.
    fn give_up(&mut self, site: Site) {
        self.unsupported.push(site);
        self.emit(Op::Fail);
    }

    /// Clears the values of delayed expressions.
    fn clear(&mut self, slots: &[u32]) {
        self.clear_names(slots.iter().map(|slot| self.slot_register(*slot)).collect());
    }

    fn clear_names(&mut self, mut names: Vec<Reg>) {
        names.retain(|name| self.facts.clear(*name));
        cold_sort::sort(&mut names);

        // One operation handles consecutive registers.
        for run in names.chunk_by(|one, next| one + 1 == *next) {
            self.emit(Op::Clear {
                first: run[0],
                count: run.len() as u16,
            });
        }
    }
}
