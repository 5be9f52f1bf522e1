//! The dependencies of compiled code, and its depth.

use super::{SlotId, VarId};

/// A small set of numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ids(Vec<u32>);

impl Ids {
    /// Adds a number.
    pub fn insert(&mut self, id: u32) {
        if let Err(at) = self.0.binary_search(&id) {
            self.0.insert(at, id);
        }
    }

    /// Removes a number.
    pub fn remove(&mut self, id: u32) {
        if let Ok(at) = self.0.binary_search(&id) {
            self.0.remove(at);
        }
    }

    /// Adds all numbers of another set.
    pub fn extend(&mut self, other: &Ids) {
        for id in &other.0 {
            self.insert(*id);
        }
    }

    /// Checks whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the numbers in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = u32> {
        self.0.iter().copied()
    }
}

/// The dependencies of a piece of code.
#[derive(Clone, Debug, Default)]
pub struct Info {
    /// The slots of the current frame that the code reads but does not fill.
    pub free: Ids,
    /// The variables that the code reads, with or without a prime.
    pub reads: Ids,
    /// Whether the code reads primed variables.
    pub primed: bool,
    /// Whether the code reads enclosing frames.
    pub outer: bool,
    /// Whether the code must not be evaluated in advance, because it has an effect such as
    /// printing, or because it failed.
    pub opaque: bool,
    /// Whether the value can change although the code reads no variables, because of `TLCGet` or
    /// `ENABLED`.
    pub varies: bool,
    /// Whether the code contains a lazily evaluated constant.
    pub late: bool,
    /// Whether the code may read primed variables, because it calls a unit that is still being
    /// compiled.
    pub maybe_primed: bool,
    /// Whether the code returns random values. A constant definition is evaluated only once even
    /// then.
    pub random: bool,
    /// The maximum depth of the code.
    pub height: u32,
}

impl Info {
    /// Returns the dependencies of code without operands that reads nothing.
    pub fn leaf() -> Info {
        Self {
            height: 1,
            ..Self::default()
        }
    }

    /// Checks whether the value can change while an action runs.
    pub fn is_volatile(&self) -> bool {
        self.primed || self.maybe_primed
    }

    /// Checks whether the value never changes.
    pub fn is_constant(&self) -> bool {
        self.free.is_empty()
            && self.reads.is_empty()
            && !self.primed
            && !self.outer
            && !self.opaque
            && !self.late
    }

    /// Adds the dependencies of an operand.
    pub fn add(&mut self, part: &Info) {
        self.free.extend(&part.free);
        self.reads.extend(&part.reads);
        self.primed |= part.primed;
        self.outer |= part.outer;
        self.opaque |= part.opaque;
        self.varies |= part.varies;
        self.late |= part.late;
        self.maybe_primed |= part.maybe_primed;
        self.random |= part.random;
        self.height = self.height.max(part.height.saturating_add(1));
    }

    /// Returns the dependencies of code with these operands.
    pub fn from_parts<'a>(parts: impl IntoIterator<Item = &'a Info>) -> Info {
        let mut info = Info::leaf();
        for part in parts {
            info.add(part);
        }
        info
    }

    /// Returns the dependencies of code that reads a slot.
    pub fn slot(slot: SlotId) -> Info {
        let mut info = Info::leaf();
        info.free.insert(slot);
        info
    }

    /// Returns the dependencies of code that reads a variable.
    pub fn variable(var: VarId, primed: bool) -> Info {
        let mut info = Info {
            primed,
            ..Info::leaf()
        };
        info.reads.insert(var);
        info
    }

    /// Removes slots that the code fills itself.
    pub fn remove_bound(&mut self, slots: impl IntoIterator<Item = SlotId>) {
        for slot in slots {
            self.free.remove(slot);
        }
    }
}
