//! Registers: variables, primed variables, arguments, bound names, temporary values and constants.

use std::ops::{Index, IndexMut};

use super::code::Reg;
use super::word::Word;

/// The number of registers. Every [`Reg`] is valid, so accesses need no bounds check.
pub const COUNT: usize = 1 << 16;

/// The registers of a machine.
pub struct Registers(Box<[Word; COUNT]>);

impl Registers {
    pub fn new() -> Registers {
        let words = vec![Word::NONE; COUNT].into_boxed_slice();
        Registers(words.try_into().expect("there are `COUNT` words"))
    }

    /// Returns consecutive registers.
    #[inline]
    pub fn block(&self, first: Reg, count: u16) -> &[Word] {
        let first = usize::from(first);
        &self.0[first..first + usize::from(count)]
    }

    /// Clears the values of consecutive registers.
    #[inline]
    pub fn clear(&mut self, first: Reg, count: u16) {
        // This is the most common case, and `fill` would call the C library.
        if count == 1 {
            self[first] = Word::NONE;
            return;
        }

        let first = usize::from(first);
        self.0[first..first + usize::from(count)].fill(Word::NONE);
    }

    /// Sets consecutive registers.
    pub fn set_block(&mut self, first: Reg, values: &[Word]) {
        let first = usize::from(first);
        self.0[first..first + values.len()].copy_from_slice(values);
    }
}

impl Index<Reg> for Registers {
    type Output = Word;

    #[inline(always)]
    fn index(&self, reg: Reg) -> &Word {
        &self.0[usize::from(reg)]
    }
}

impl IndexMut<Reg> for Registers {
    #[inline(always)]
    fn index_mut(&mut self, reg: Reg) -> &mut Word {
        &mut self.0[usize::from(reg)]
    }
}
