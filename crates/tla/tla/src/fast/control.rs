//! The machine's control flow: calls, choices and attempts.

use super::code::{BACKTRACK, Label, Reg, Unit};
use super::registers::Registers;
use super::word::Word;

/// The maximum number of active calls to recursive operators. Deeper recursion is left to the
/// complete evaluator, which explains it.
const MAX_DEPTH: usize = 1_000;

/// A choice point to which an action backtracks.
#[derive(Clone, Copy)]
struct Choice {
    /// The next operation. For [`BACKTRACK`], the saved registers are restored before the next
    /// choice is tried.
    pc: Label,
    /// The number of assigned variables.
    trail: u32,
    /// The number of saved values.
    saved: u32,
    /// The value of [`Control::name`] at the choice.
    name: u32,
}

/// An active call to a recursive operator.
#[derive(Clone, Copy)]
struct Frame {
    pc: Label,
    /// The register for the result.
    to: Reg,
    unit: u16,
}

/// A label at which the machine continues after a failure, and the lengths to which the stacks are
/// truncated.
struct Attempt {
    handler: Label,
    items: usize,
    calls: usize,
    frames: usize,
}

/// All machine state other than values.
#[derive(Default)]
pub struct Control {
    /// The primed variables that have been assigned, in assignment order.
    pub trail: Vec<Reg>,
    choices: Vec<Choice>,
    /// The return addresses for delayed expressions.
    calls: Vec<Label>,
    frames: Vec<Frame>,
    attempts: Vec<Attempt>,
    /// Registers that were saved for frames and choices.
    saved: Vec<Word>,
    /// The number of the innermost named part of the next-state relation that is running, plus 1.
    pub name: u32,
    /// The registers that the current action may change.
    pub window: (Reg, u16),
}

/// Calls.
impl Control {
    #[inline]
    pub fn call(&mut self, pc: Label) {
        self.calls.push(pc);
    }

    #[inline]
    pub fn return_from_call(&mut self) -> Label {
        self.calls.pop().expect("each return has a call")
    }

    /// Enters a recursive operator. The operator may already be active, so its registers are saved.
    #[inline(never)]
    pub fn enter(
        &mut self,
        registers: &mut Registers,
        pc: Label,
        to: Reg,
        number: u16,
        unit: Unit,
    ) -> Option<()> {
        if self.frames.len() >= MAX_DEPTH {
            return None;
        }

        self.frames.push(Frame {
            pc,
            to,
            unit: number,
        });
        self.saved
            .extend_from_slice(registers.block(unit.first, unit.count));
        Some(())
    }

    /// Leaves a recursive operator. Returns the return address.
    #[inline(never)]
    pub fn leave(&mut self, registers: &mut Registers, units: &[Unit], value: Word) -> Label {
        let frame = self.frames.pop().expect("an operator was entered");
        let unit = units[usize::from(frame.unit)];

        let first = self.saved.len() - usize::from(unit.count);
        registers.set_block(unit.first, &self.saved[first..]);
        self.saved.truncate(first);

        registers[frame.to] = value;
        frame.pc
    }

    /// Prepares for a failure. `items` is the number of collected values.
    #[inline(never)]
    pub fn attempt(&mut self, handler: Label, items: usize) {
        self.attempts.push(Attempt {
            handler,
            items,
            calls: self.calls.len(),
            frames: self.frames.len(),
        });
    }

    #[inline(never)]
    pub fn end_attempt(&mut self) {
        self.attempts.pop().expect("an attempt was started");
    }

    /// Unwinds to the last attempt. Returns the position of its handler and the number of collected
    /// values.
    #[inline(never)]
    pub fn recover(&mut self, registers: &mut Registers, units: &[Unit]) -> Option<(Label, usize)> {
        let attempt = self.attempts.pop()?;

        // Leaving the unfinished operators restores the registers of their callers.
        while self.frames.len() > attempt.frames {
            self.leave(registers, units, Word::NONE);
        }
        self.calls.truncate(attempt.calls);

        Some((attempt.handler, attempt.items))
    }
}

/// Choices.
impl Control {
    /// Resets all control state.
    pub fn clear(&mut self, registers: &mut Registers) {
        self.undo(registers, 0);
        self.choices.clear();
        self.calls.clear();
        self.frames.clear();
        self.attempts.clear();
        self.saved.clear();
        self.name = 0;
    }

    /// Returns the number of choices.
    #[inline]
    pub fn height(&self) -> usize {
        self.choices.len()
    }

    #[inline(never)]
    pub fn choose(&mut self, pc: Label) {
        self.choices.push(Choice {
            pc,
            trail: self.trail.len() as u32,
            saved: self.saved.len() as u32,
            name: self.name,
        });
    }

    /// Discards all choices after the first `height`.
    #[inline(never)]
    pub fn cut(&mut self, height: usize) {
        self.choices.truncate(height);
    }

    /// Saves the registers of the current action, so that they are restored for the choices above
    /// `height`. Does nothing if no such choice was added since the registers were last saved.
    pub fn keep(&mut self, registers: &Registers, height: usize) {
        let is_saved = self.choices.last().is_some_and(|last| last.pc == BACKTRACK);
        if self.choices.len() <= height || is_saved {
            return;
        }

        self.choose(BACKTRACK);
        let (first, count) = self.window;
        self.saved.extend_from_slice(registers.block(first, count));
    }

    /// Undoes everything since the last choice and returns the position of the next alternative.
    /// Returns `None` if there is none.
    #[inline(never)]
    pub fn backtrack(&mut self, registers: &mut Registers) -> Option<Label> {
        loop {
            let Some(choice) = self.choices.pop() else {
                self.undo(registers, 0);
                return None;
            };

            self.undo(registers, choice.trail as usize);
            self.name = choice.name;

            let saved = choice.saved as usize;
            if choice.pc != BACKTRACK {
                self.saved.truncate(saved);
                return Some(choice.pc);
            }

            // This entry has no alternative. It holds the registers for the choices before it.
            let (first, count) = self.window;
            registers.set_block(first, &self.saved[saved..saved + usize::from(count)]);
            self.saved.truncate(saved);
        }
    }

    /// Undoes all but the first `len` assignments to primed variables.
    #[inline]
    fn undo(&mut self, registers: &mut Registers, len: usize) {
        while self.trail.len() > len
            && let Some(variable) = self.trail.pop()
        {
            registers[variable] = Word::NONE;
        }
    }
}
