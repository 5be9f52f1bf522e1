//! The simulated cluster's optional faults: slow disks and adapter decisions.
//!
//! ```text
//! slow-disk n1 3        n1 handles its next 3 inputs without waiting for its disk
//! decide n1 2 batch     the next 2 calls of `cx.decide("batch")` on n1 return true
//! ```
//!
//! Both are cleared by a `heal` choice or when their node crashes.

use std::sync::{LazyLock, Mutex};

use super::byzantine::{self, Attack};
use super::cluster::Cluster;
use super::directories;
use super::node::{Context, Node};
use modelfuzz_core::schedule::fault::{Fault, FaultKind, FaultTable, Number};
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef};
use modelfuzz_core::trace::Trace;

/// Indices into the fault table.
const SLOW_DISK: u8 = 0;
const DECIDE: u8 = 1;
const TWIN: u8 = 2;
const RELAY: u8 = 3;
const FORGE: u8 = 4;

/// The faults that an adapter has enabled.
#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// Whether a node can handle an input while it has unsynced writes.
    pub has_slow_disks: bool,
    /// The names that nodes may pass to [`Context::decide`].
    pub decisions: &'static [&'static str],
    /// Whether some nodes may be Byzantine.
    pub has_faulty_nodes: bool,
    /// Whether the adapter makes messages for them.
    pub can_forge: bool,
    /// Whether nodes may have directories.
    pub has_directories: bool,
    /// How many correct nodes may be down or recovering at once, if that is limited.
    pub budget: Option<u8>,
    /// A decision that this build of the nodes would ignore, so that a schedule cannot make it.
    pub impossible_decision: Option<&'static str>,
}

impl Faults {
    /// Returns whether schedules have any fault beyond those of the network and crashes.
    pub fn is_any_enabled(self) -> bool {
        self.has_slow_disks
            || !self.decisions.is_empty()
            || self.has_faulty_nodes
            || self.has_directories
    }

    /// Builds the fault table, which is empty if no fault is enabled.
    ///
    /// The table is leaked, so call this only when declaring a target.
    pub fn table(self) -> FaultTable {
        if !self.is_any_enabled() {
            return FaultTable::default();
        }

        let with_count = |word, variants| FaultKind {
            number: Number::Count,
            variants,
            feature: |fault| fault.variant.into(),
            ..FaultKind::new(word)
        };
        let mut rows = vec![
            with_count("slow-disk", &[]),
            with_count("decide", self.decisions),
        ];
        rows.extend(self.byzantine_rows());
        if self.has_directories {
            rows.extend(directories::ROWS);
        }
        let rows: &'static [FaultKind] = rows.leak();

        // Keep every table reachable, or LeakSanitizer would report the superseded ones.
        static TABLES: Mutex<Vec<&[FaultKind]>> = Mutex::new(Vec::new());
        let mut tables = TABLES.lock().expect("no code panics with this lock");
        tables.push(rows);

        FaultTable(rows)
    }

    fn byzantine_rows(self) -> &'static [FaultKind] {
        if self.has_faulty_nodes {
            &byzantine::ROWS[..2 + usize::from(self.can_forge)]
        } else {
            &[]
        }
    }

    /// Returns the table for C and Go nodes, which declare their faults only once they are loaded.
    pub fn foreign_table() -> FaultTable {
        static TABLE: LazyLock<FaultTable> = LazyLock::new(|| Faults::foreign(true).table());
        *TABLE
    }

    /// Returns the faults of C or Go nodes.
    pub fn foreign(has_slow_disks: bool) -> Faults {
        Faults {
            has_slow_disks,
            ..Faults::default()
        }
    }

    /// Lists the rows of a table that the adapter has not enabled.
    pub fn unused(self) -> Vec<ChoiceKind> {
        let mut unused = Vec::new();
        if !self.has_slow_disks {
            unused.push(ChoiceKind::Fault(SLOW_DISK));
        }
        if self.decisions.is_empty() {
            unused.push(ChoiceKind::Fault(DECIDE));
        }
        unused
    }
}

/// The ongoing faults on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LastingFaults {
    /// The number of inputs that the node handles before its disk is synced.
    early_inputs: u8,
    /// The pending decisions, with one entry for each time that a decision will return true.
    decisions: Vec<&'static str>,
}

impl LastingFaults {
    /// Returns whether the next input comes before the sync, and counts this input.
    pub fn delays_sync(&mut self) -> bool {
        let delays = self.early_inputs > 0;
        self.early_inputs -= u8::from(delays);
        delays
    }

    /// Clears all faults, and returns whether there were any.
    pub fn end(&mut self) -> bool {
        std::mem::take(self) != LastingFaults::default()
    }
}

impl<N: Node> Context<'_, N> {
    /// Returns whether the node's next input will come before its disk is synced.
    #[doc(hidden)]
    pub fn is_disk_slow(&self) -> bool {
        self.faults.early_inputs > 0
    }

    /// Lets the schedule make a decision that would depend on chance or timing in production.
    ///
    /// The result is usually `false`, so use `true` for the unusual case:
    ///
    /// ```ignore
    /// if cx.decide("batch") {
    ///     return; // Take another input before the messages are sent.
    /// }
    /// ```
    ///
    /// It is always `false` in the stable phase. Declare the name with `Simulation::decisions`, or
    /// the run will stop without a verdict.
    pub fn decide(&mut self, name: &str) -> bool {
        let mut declared = self.declared_faults.decisions.iter();
        if let Some(position) = declared.position(|known| *known == name) {
            *self.asked |= 1_u64.unbounded_shl(position as u32);
        } else {
            self.mistake.get_or_insert_with(|| {
                format!(
                    "the adapter asks for the decision `{name}`, which is not declared\n\
                     help: add the name to `Simulation::decisions`"
                )
            });
        }

        let decisions = &mut self.faults.decisions;
        let position = decisions.iter().position(|known| *known == name);
        position
            .map(|position| decisions.remove(position))
            .is_some()
    }

    /// Asks for all decisions at once, and returns whether [`decide`](Context::decide) would grant any.
    #[doc(hidden)]
    pub fn has_decisions(&mut self) -> bool {
        *self.asked = u64::MAX;
        !self.faults.decisions.is_empty()
    }
}

impl<N: Node> Cluster<N> {
    /// Allows schedules to inject these faults.
    #[must_use]
    #[doc(hidden)]
    pub fn with_faults(mut self, faults: Faults) -> Cluster<N> {
        self.faults = faults;
        self
    }

    pub(crate) fn preview_fault(
        &self,
        choice: Choice,
    ) -> Option<Vec<modelfuzz_core::trace::Value>> {
        match choice {
            Choice::Fault(fault) if fault.kind == RELAY => {
                self.preview_attack(Attack::Relay, fault)
            }
            Choice::Fault(fault) if fault.kind == FORGE => {
                self.preview_attack(Attack::Forge, fault)
            }
            _ => None,
        }
    }

    pub(crate) fn cause(&mut self, fault: Fault, trace: &mut Trace) -> Option<Choice> {
        let after_byzantine = TWIN + self.faults.byzantine_rows().len() as u8;
        if let Some(row) = fault
            .kind
            .checked_sub(after_byzantine)
            .filter(|_| self.faults.has_directories)
        {
            return self.crash_directory(row, fault, trace);
        }

        match (fault.kind, fault.variant) {
            (TWIN, 0) => self.attack(Attack::Twin, fault, trace),
            (RELAY, 0) => self.attack(Attack::Relay, fault, trace),
            (FORGE, 0) => self.attack(Attack::Forge, fault, trace),
            _ => self.begin_lasting_fault(fault),
        }
    }

    fn begin_lasting_fault(&mut self, fault: Fault) -> Option<Choice> {
        let count = u8::try_from(fault.number).ok();
        let count = count.filter(|count| (1..=Choice::MAX_COUNT).contains(count))?;
        let id = self.pick_node(fault.node, |_| true)?;
        let lasting = &mut self.hosts[id.index()].faults;

        match (fault.kind, fault.variant) {
            (SLOW_DISK, 0) if self.faults.has_slow_disks => lasting.early_inputs = count,
            (DECIDE, variant) => {
                let name = *self.faults.decisions.get(usize::from(variant))?;
                if self.faults.impossible_decision == Some(name) {
                    return None;
                }
                lasting.decisions.retain(|known| *known != name);
                lasting.decisions.extend((0..count).map(|_| name));
            }
            _ => return None,
        }

        let node = NodeRef::to(id);
        Some(Choice::Fault(Fault {
            node,
            bytes: Default::default(),
            ..fault
        }))
    }

    /// Heals the partition and clears all ongoing faults.
    pub(crate) fn heal(&mut self) -> Option<Choice> {
        let mut has_effect = self.network.heal() | self.cancel_planned_crashes();
        for host in &mut self.hosts {
            has_effect |= host.faults.end();
        }
        has_effect.then_some(Choice::Heal)
    }
}
