//! Faults that are specific to one kind of system, and the table that declares them.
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
//! The schedulers, the minimiser, reports and both schedule formats are all driven by this table.

use super::{Choice, ChoiceKind, NodeRef, Rng, Unsynced};
use crate::node::NodeId;

/// The operands of [`Choice::Fault`]. A fault has no effect unless it is valid for the target's
/// [`FaultTable`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Fault {
    /// The kind's index in the table.
    pub kind: u8,
    /// The node.
    pub node: NodeRef,
    /// The number that [`FaultKind::number`] describes.
    pub number: i16,
    /// The index into [`FaultKind::variants`], or 0 if the kind has no variants.
    pub variant: u8,
    /// The data for a kind that [has some](FaultKind::has_bytes). Other kinds ignore it.
    pub bytes: [u8; 10],
}

impl Fault {
    /// The size of [`Fault::bytes`].
    pub const BYTES: usize = 10;

    /// Creates a fault of the first variant, without data.
    pub const fn new(kind: u8, node: NodeRef, number: i16) -> Fault {
        Fault {
            kind,
            node,
            number,
            variant: 0,
            bytes: [0; Fault::BYTES],
        }
    }
}

/// The meaning of the number that follows a fault's node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Number {
    /// The fault takes no number, and [`Fault::number`] is 0.
    None,
    /// A number from 1 to 8. The minimiser tries lower numbers.
    Count,
    /// A signed count, such as `+2` or `-2`. The minimiser preserves the sign.
    SignedCount,
    /// Any positive number. A lower number is not simpler.
    Position,
    /// A second node. The two nodes are printed as a link, such as `n1->n2`.
    Receiver,
}

/// How a fault relates to ordinary crashes, restarts and ticks.
///
/// Restarts dominate execution time, so a fault that crashes or restarts a node replaces some of
/// the ordinary crashes or restarts instead of adding to them. The minimiser tries to turn it back
/// into the ordinary choice.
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
        /// The ordinary crash that each variant counts as; disabling that crash also disables the
        /// variant. A kind without variants has one entry.
        counts_as: &'static [Unsynced],
    },
    /// The fault restarts its node.
    Restart {
        /// The frequency, relative to [`Role::ORDINARY_WEIGHT`].
        weight: u32,
    },
    /// A tick that stops early when its node prints a line with a new log template, so that a fault
    /// can strike right after that line. The number is the tick's count.
    WaitForLine,
    /// A step of the whole cluster that is no fault. It is written without a node, and only the target's own
    /// schedulers make it.
    Harmless,
}

impl Role {
    /// The weight for leaving an ordinary crash or restart unchanged.
    pub const ORDINARY_WEIGHT: u32 = 10;
}

/// One row of a [`FaultTable`]. A fault is written as its keyword, node, number, variant and bytes, in
/// that order.
#[derive(Clone, Copy, Debug)]
pub struct FaultKind {
    /// The keyword in the text format.
    pub word: &'static str,
    /// The meaning of [`Fault::number`].
    pub number: Number,
    /// The variant names, simplest first.
    pub variants: &'static [&'static str],
    /// Whether the fault uses [`Fault::bytes`].
    pub has_bytes: bool,
    /// How the fault relates to ordinary crashes, restarts and ticks.
    pub role: Role,
    /// Expands a fault with random operands into the choices that a scheduler should make. For
    /// example, a slow disk is only interesting with a write. The result must include a fault of
    /// this kind.
    pub draw: fn(Fault, &mut Rng) -> Vec<Choice>,
    /// Returns the part of the operands that coverage distinguishes.
    pub feature: fn(Fault) -> u64,
}

impl FaultKind {
    /// Creates a kind that takes only a node and needs no accompanying choices.
    pub const fn new(word: &'static str) -> FaultKind {
        FaultKind {
            word,
            number: Number::None,
            variants: &[],
            has_bytes: false,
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

/// The faults that a kind of system supports.
///
/// libFuzzer inputs refer to faults by index, so add new ones at the end to keep the corpus
/// meaningful.
#[derive(Clone, Copy, Debug, Default)]
pub struct FaultTable(pub &'static [FaultKind]);

/// Compares keywords, because functions cannot be compared.
impl PartialEq for FaultTable {
    fn eq(&self, other: &FaultTable) -> bool {
        let words = |table: &FaultTable| table.0.iter().map(|row| row.word);
        words(self).eq(words(other))
    }
}

impl Eq for FaultTable {}

impl FaultTable {
    /// Returns a choice in which two nodes have changed places.
    pub fn swap_nodes(self, mut choice: Choice, [one, other]: [u8; 2]) -> Choice {
        let swap = |node: u8| match node {
            _ if node == one => other,
            _ if node == other => one,
            _ => node,
        };

        if let Some(node) = choice.node_mut() {
            node.0 = swap(node.0);
        }
        if let Some(link) = choice.link_mut() {
            (link.from.0, link.to.0) = (swap(link.from.0), swap(link.to.0));
        }
        if let Choice::Partition { side } = &mut choice {
            *side = side.iter().map(|node| NodeId(swap(node.0))).collect();
        }
        if let Choice::Fault(fault) = &mut choice
            && (self.row_of(*fault)).is_some_and(|row| row.number == Number::Receiver)
        {
            fault.number = swap(fault.number as u8).into();
        }
        choice
    }

    /// Lists the rows with their indices.
    pub fn rows(self) -> impl Iterator<Item = (u8, &'static FaultKind)> + Clone {
        (0..=u8::MAX).zip(self.0)
    }

    /// Returns a fault's row, or `None` if the fault is invalid for this table.
    pub fn row_of(self, fault: Fault) -> Option<&'static FaultKind> {
        let row = self.0.get(usize::from(fault.kind))?;
        row.fits(fault).then_some(row)
    }

    /// Returns a choice's role, if it is a valid fault for this table.
    pub fn role_of(self, choice: Choice) -> Option<Role> {
        let Choice::Fault(fault) = choice else {
            return None;
        };
        Some(self.row_of(fault)?.role)
    }

    /// Lists the kinds common to all targets, followed by the faults.
    pub fn all_kinds(self) -> impl Iterator<Item = ChoiceKind> {
        let faults = self.rows().map(|(position, _)| ChoiceKind::Fault(position));
        ChoiceKind::COMMON.into_iter().chain(faults)
    }

    /// Returns a kind's keyword in the text format.
    pub fn word(self, kind: ChoiceKind) -> &'static str {
        if let ChoiceKind::Fault(position) = kind
            && let Some(row) = self.0.get(usize::from(position))
        {
            return row.word;
        }
        kind.word()
    }

    /// Looks up a kind by its keyword.
    pub fn kind(self, word: &str) -> Option<ChoiceKind> {
        self.all_kinds().find(|kind| self.word(*kind) == word)
    }

    /// Draws a fault's operands and any accompanying choices.
    ///
    /// # Panics
    ///
    /// Panics if `kind` is out of bounds.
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
        let mut fault = Fault::new(kind, node, number);
        fault.variant = rng.below(row.variants.len()) as u8;
        if row.has_bytes {
            fault.bytes.fill_with(|| rng.byte());
        }
        (row.draw)(fault, rng)
    }
}

/// A test table that covers every number type and role.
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::Schedule;
    use crate::schedule::text::TextFormat;

    #[test]
    fn nodes_are_swapped_in_every_kind_of_choice() {
        let format = TextFormat::from(EXAMPLES);
        let text = "timeout n3\ndeliver n3->n2 4\npartition {n1, n2}\ncrash n1 keep\nhold n1->n3";
        let choices = format.parse(text).unwrap().0.into_iter();
        let swapped = Schedule(choices.map(|it| EXAMPLES.swap_nodes(it, [0, 2])).collect());

        assert_eq!(
            format.show_schedule(&swapped),
            "timeout n1\ndeliver n1->n2 4\npartition {n2, n3}\ncrash n3 keep\nhold n3->n1"
        );
    }
}
