//! The faults that only one kind of system has, and the table that declares them.
//!
//! ```
//! use modelfuzz_core::schedule::fault::{FaultKind, FaultTable, Number};
//! use modelfuzz_core::schedule::text::TextFormat;
//!
//! const FAULTS: FaultTable = FaultTable(&[FaultKind {
//!     number: Number::Count,
//!     variants: &["reads", "writes"],
//!     ..FaultKind::new("stall")
//! }]);
//!
//! let format = TextFormat::from(FAULTS);
//! let schedule = format.parse("stall n2 writes")?;
//! assert_eq!(format.show(schedule.0[0]), "stall n2 1 writes");
//! # Ok::<(), modelfuzz_core::schedule::text::TextError>(())
//! ```
//!
//! Schedulers, the minimiser, reports and both formats know these faults only through the table.

use super::{Choice, ChoiceKind, NodeRef, Rng, Unsynced};

/// The operands of [`Choice::Fault`]. A fault has no effect unless it fits the [`FaultTable`] of
/// the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Fault {
    /// The position of the kind in the table.
    pub kind: u8,
    /// The node.
    pub node: NodeRef,
    /// The number that [`FaultKind::number`] describes.
    pub number: i16,
    /// The position in [`FaultKind::variants`], or 0 if the kind has no variants.
    pub variant: u8,
}

/// The number that follows the node of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Number {
    /// The text has no number, and [`Fault::number`] is 0.
    None,
    /// A number from 1 to 8. The minimiser tries lower numbers.
    Count,
    /// A count with a sign, such as `+2` or `-2`. The minimiser keeps the sign.
    SignedCount,
    /// Any positive number. A lower number is not simpler.
    Position,
    /// The operand of a second node. The text shows both nodes as a link, such as `n1->n2`.
    Receiver,
}

/// The relation of a fault to ordinary crashes, restarts and ticks.
///
/// Restarts take most of the time of an execution. So a fault that crashes or restarts a node
/// replaces some ordinary crashes or restarts. The minimiser tries the ordinary choice again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Schedulers draw the fault in addition to the ordinary choices.
    Additional,
    /// The fault crashes its node.
    Crash {
        /// The frequency, relative to [`Role::ORDINARY_WEIGHT`].
        weight: u32,
        /// Whether the node crashes during a later choice.
        is_delayed: bool,
        /// The ordinary crash that each variant counts as. A target that leaves out this crash also
        /// leaves out the variant. A kind without variants has one entry.
        counts_as: &'static [Unsynced],
    },
    /// The fault restarts its node.
    Restart {
        /// The frequency, relative to [`Role::ORDINARY_WEIGHT`].
        weight: u32,
    },
    /// The choice is a tick that ends early, when its node prints a new kind of line. A fault can
    /// then follow this line directly. The number is the count of the tick.
    WaitForLine,
}

impl Role {
    /// The frequency with which an ordinary crash or restart stays as it is.
    pub const ORDINARY_WEIGHT: u32 = 10;
}

/// One row of a [`FaultTable`]. The text of a fault has the word, the node, the number and the
/// variant, in this order.
#[derive(Clone, Copy, Debug)]
pub struct FaultKind {
    /// The first word in the text format.
    pub word: &'static str,
    /// The meaning of [`Fault::number`].
    pub number: Number,
    /// The words of the variants, the simplest first.
    pub variants: &'static [&'static str],
    /// The relation to ordinary crashes, restarts and ticks.
    pub role: Role,
    /// Receives a fault with random operands, and returns the choices that a scheduler makes for
    /// it. For example, a slow disk needs a write. The result must have a fault of this kind.
    pub draw: fn(Fault, &mut Rng) -> Vec<Choice>,
    /// Returns the part of the operands that coverage distinguishes.
    pub feature: fn(Fault) -> u64,
}

impl FaultKind {
    /// Creates a kind that has only a node, and needs no other choices.
    pub const fn new(word: &'static str) -> FaultKind {
        FaultKind {
            word,
            number: Number::None,
            variants: &[],
            role: Role::Additional,
            draw: |fault, _| vec![Choice::Fault(fault)],
            feature: |_| 0,
        }
    }

    fn fits(&self, fault: Fault) -> bool {
        let counts = 1..=u16::from(Choice::MAX_COUNT);
        let number_fits = match self.number {
            Number::None => fault.number == 0,
            Number::Count => fault.number > 0 && counts.contains(&fault.number.unsigned_abs()),
            Number::SignedCount => counts.contains(&fault.number.unsigned_abs()),
            Number::Position => fault.number > 0,
            Number::Receiver => u8::try_from(fault.number).is_ok(),
        };
        number_fits && usize::from(fault.variant) < self.variants.len().max(1)
    }
}

/// The faults of a kind of system.
///
/// The inputs of libFuzzer name a fault by its position. So append new faults at the end, and the
/// corpus keeps its meaning.
#[derive(Clone, Copy, Debug, Default)]
pub struct FaultTable(pub &'static [FaultKind]);

/// Compares the words, because functions cannot be compared.
impl PartialEq for FaultTable {
    fn eq(&self, other: &FaultTable) -> bool {
        let words = |table: &FaultTable| table.0.iter().map(|row| row.word);
        words(self).eq(words(other))
    }
}

impl Eq for FaultTable {}

impl FaultTable {
    /// Lists the rows with their positions.
    pub fn rows(self) -> impl Iterator<Item = (u8, &'static FaultKind)> + Clone {
        (0..=u8::MAX).zip(self.0)
    }

    /// Returns the row of a fault, or `None` if the fault does not fit the table.
    pub fn row_of(self, fault: Fault) -> Option<&'static FaultKind> {
        let row = self.0.get(usize::from(fault.kind))?;
        row.fits(fault).then_some(row)
    }

    /// Returns the role of a choice, if the choice is a fault that fits the table.
    pub fn role_of(self, choice: Choice) -> Option<Role> {
        let Choice::Fault(fault) = choice else {
            return None;
        };
        Some(self.row_of(fault)?.role)
    }

    /// Lists the kinds that all targets have, and then the faults.
    pub fn all_kinds(self) -> impl Iterator<Item = ChoiceKind> {
        let faults = self.rows().map(|(position, _)| ChoiceKind::Fault(position));
        ChoiceKind::COMMON.into_iter().chain(faults)
    }

    /// Returns the word for a kind in the text format.
    pub fn word(self, kind: ChoiceKind) -> &'static str {
        if let ChoiceKind::Fault(position) = kind
            && let Some(row) = self.0.get(usize::from(position))
        {
            return row.word;
        }
        kind.word()
    }

    /// Returns the kind that has this word.
    pub fn kind(self, word: &str) -> Option<ChoiceKind> {
        self.all_kinds().find(|kind| self.word(*kind) == word)
    }

    /// Draws the operands of a fault, and the choices that come with the fault.
    ///
    /// # Panics
    ///
    /// Panics if the table has no row at the position `kind`.
    pub fn draw(self, kind: u8, node: NodeRef, rng: &mut Rng) -> Vec<Choice> {
        let row = &self.0[usize::from(kind)];
        let max_count = usize::from(Choice::MAX_COUNT);

        let number = match row.number {
            Number::None => 0,
            Number::SignedCount if rng.percent(50) => -(rng.within(1, max_count) as i16),
            Number::Count | Number::SignedCount => rng.within(1, max_count) as i16,
            Number::Position => rng.within(1, i16::MAX as usize) as i16,
            Number::Receiver => rng.byte().into(),
        };
        let fault = Fault {
            kind,
            node,
            number,
            variant: rng.below(row.variants.len()) as u8,
        };
        (row.draw)(fault, rng)
    }
}

/// A table for tests, with each kind of number and each role.
#[cfg(test)]
pub(crate) const EXAMPLES: FaultTable = FaultTable(&[
    FaultKind {
        variants: &["reads", "writes"],
        ..FaultKind::new("block")
    },
    FaultKind {
        number: Number::Count,
        variants: &["process", "machine"],
        role: Role::Crash {
            weight: 10,
            is_delayed: true,
            counts_as: &[Unsynced::Kept, Unsynced::Lost],
        },
        ..FaultKind::new("stop-at")
    },
    FaultKind {
        number: Number::SignedCount,
        ..FaultKind::new("shift")
    },
    FaultKind {
        number: Number::Position,
        ..FaultKind::new("flip")
    },
    FaultKind {
        number: Number::Receiver,
        ..FaultKind::new("hold")
    },
    FaultKind {
        role: Role::Restart { weight: 10 },
        ..FaultKind::new("reinstall")
    },
]);
