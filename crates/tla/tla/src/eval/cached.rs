//! Caches the values of arguments, `LET` definitions and recursive functions.
//!
//! In `F(c) == x' \in 1..3 /\ c`, the argument `x' = 2` has a value for each value of `x'`. The
//! compiler sees this if it inlines `F`, but all calls to a recursive operator share one body. The
//! machine therefore records which values have read a primed variable. These values expire when an
//! action undoes an assignment, and at the start and the end of `ENABLED`.

use std::rc::Rc;

use crate::ir::{BranchId, LazyId, Site, SlotId};
use crate::value::Value;

use super::frames::Slot;
use super::{Eval, Machine};

/// A value that may expire.
pub(crate) struct Cached {
    pub value: Value,
    /// The [`Machine::next_version`] for which the value is valid. `None` if the value does not
    /// depend on primed variables.
    version: Option<u64>,
    /// The branches that computing the value took. Every use takes them again.
    branches: Box<[BranchId]>,
}

/// The value of a delayed expression that has read a primed variable or taken a marked branch.
pub(crate) struct Expiring {
    pub cached: Cached,
    pub lazy: LazyId,
    /// The frame in which the expression is evaluated again.
    pub base: u32,
}

impl Cached {
    /// Returns the slot that caches this value of a delayed expression.
    #[inline]
    pub fn into_slot(self, lazy: LazyId, base: u32) -> Slot {
        if self.version.is_none() && self.branches.is_empty() {
            return Slot::Value(self.value);
        }
        Slot::Expiring(Rc::new(Expiring {
            cached: self,
            lazy,
            base,
        }))
    }
}

impl Machine<'_> {
    /// Computes a value, and records whether the value depends on primed variables.
    #[inline]
    pub(super) fn track(&mut self, compute: impl FnOnce(&mut Self) -> Eval<Value>) -> Eval<Cached> {
        let had_read = self.has_read_next.replace(false);
        let taken = self.taken.len();
        let value = compute(self);
        let has_read = self.has_read_next.get();
        self.has_read_next.set(had_read || has_read);

        Ok(Cached {
            value: value?,
            version: has_read.then_some(self.next_version),
            branches: self.taken.since(taken),
        })
    }

    /// Returns a cached value, unless the value has expired.
    pub(super) fn reuse(&self, cached: &Cached) -> Option<Value> {
        if let Some(version) = cached.version {
            if version != self.next_version {
                return None;
            }
            // Anything computed from this value must also expire.
            self.has_read_next.set(true);
        }
        self.taken.extend(&cached.branches);
        Some(cached.value.clone())
    }

    /// Returns the value of a delayed expression, and caches the value in a slot.
    #[inline(never)]
    pub(super) fn force(
        &mut self,
        slot: SlotId,
        lazy: LazyId,
        base: u32,
        site: Site,
    ) -> Eval<Value> {
        if let Slot::Expiring(known) = self.slot(slot)
            && let Some(value) = self.reuse(&known.cached)
        {
            return Ok(value);
        }

        let cached = self.track(|machine| machine.eval_delayed(lazy, base, site))?;
        let value = cached.value.clone();
        self.set_slot(slot, cached.into_slot(lazy, base));
        Ok(value)
    }
}
