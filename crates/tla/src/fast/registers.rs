//! Registers: variables, primed variables, arguments, bound names, temporary values and constants.

use std::ops::{Index, IndexMut};

use super::code::Reg;
use super::word::Word;

/// The number of registers. Every [`Reg`] is valid, so that no access needs a check.
pub const COUNT: usize = 1 << 16;

/// The registers of a machine.
pub struct Registers(Box<[Word; COUNT]>);

impl Registers {
    pub fn new() -> Registers {
        let words = vec![Word::NONE; COUNT].into_boxed_slice();
        Registers(
            words
                .try_into()
                .unwrap_or_else(|_| unreachable!("the number of registers is constant")),
        )
    }

    /// Returns neighbouring registers.
    #[inline]
    pub fn block(&self, first: Reg, count: u16) -> Option<&[Word]> {
        let first = usize::from(first);
        self.0.get(first..first + usize::from(count))
    }

    /// Forgets the values of neighbouring registers.
    #[inline(never)]
    pub fn clear(&mut self, first: Reg, count: u16) {
        self.0
            .iter_mut()
            .skip(usize::from(first))
            .take(usize::from(count))
            .for_each(|register| *register = Word::NONE);
    }

    /// Sets neighbouring registers.
    pub fn set_block(&mut self, first: Reg, values: &[Word]) {
        self.0
            .iter_mut()
            .skip(usize::from(first))
            .zip(values)
            .for_each(|(register, value)| *register = *value);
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
