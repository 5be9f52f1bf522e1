//! Where the code of each translated expression and action starts, and the constants that it reads.

use super::code::{Label, Reg};
use super::registers::{COUNT, Registers};
use super::word::Word;
use crate::hash::Map;
use crate::ir::{ActionId, ExprId, Site};
use crate::value::Value;

/// What has been translated so far.
#[derive(Default)]
pub struct Entries {
    pub actions: Map<ActionId, Entry>,
    pub expressions: Map<ExprId, Entry>,
    pub constants: Constants,
    /// The locations of expressions and actions that are left to the complete evaluator.
    pub unsupported: Vec<Site>,
}

/// The maximum number of registers for expressions and actions. The others are for constants.
pub const MAX_REGISTERS: usize = COUNT / 2;

/// The register for the value of a delayed expression that is not cached.
pub const RESULT: Reg = Reg::MAX;

/// A translated expression or action.
pub struct Entry {
    pub start: Label,
    /// The result register, or `None` for an action. The result of `ENABLED A` is whether `A` has a successor.
    pub result: Option<Reg>,
    /// The argument registers.
    pub params: Box<[Reg]>,
    /// The first register and the number of registers that the code changes.
    pub window: (Reg, u16),
}

/// The constant registers, which come last.
#[derive(Default)]
pub struct Constants {
    known: Map<u64, Reg>,
    /// Compound values, keyed by fingerprint, so that each one is imported once.
    pub imported: Map<u64, (Value, Reg)>,
    /// The values of the registers before [`RESULT`], the last register first.
    pub values: Vec<Word>,
}

impl Constants {
    /// Writes all constants into their registers.
    pub fn load(&self, registers: &mut Registers) {
        for (value, register) in self.values.iter().zip((0..RESULT).rev()) {
            registers[register] = *value;
        }
    }

    /// Returns the value of a constant from its register.
    pub fn word(&self, register: Reg) -> Word {
        self.values[usize::from(RESULT - register) - 1]
    }

    /// Returns the register of a constant.
    pub fn register(&mut self, value: Word) -> Reg {
        if let Some(register) = self.known.get(&value.0) {
            return *register;
        }

        // With more constants than registers, the code is not used.
        let register = RESULT - 1 - self.values.len().min(MAX_REGISTERS) as Reg;
        self.known.insert(value.0, register);
        self.values.push(value);
        register
    }
}
