//! The choice kinds that schedulers draw for a target, including those in its fault table.
//!
//! Some faults [replace](Role) crashes or restarts and have no weight of their own. A scheduler
//! draws an ordinary crash, and [`Kinds::push`] may substitute such a fault. This keeps the overall
//! crash rate roughly unchanged.

use modelfuzz_core::schedule::fault::{Fault, FaultTable, Role};
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef, Rng};

/// The choice kinds that schedulers draw.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kinds {
    all: Vec<ChoiceKind>,
    faults: FaultTable,
    /// The positions of the faults that schedulers draw directly.
    additional: Vec<u8>,
    /// The positions and weights of the faults that replace crashes.
    crashes: Vec<(u8, u32)>,
    /// The same for restarts.
    restarts: Vec<(u8, u32)>,
    /// The position of the choice that waits for a line.
    wait: Option<u8>,
}

impl Default for Kinds {
    /// Returns the choice kinds for a target with no custom faults.
    fn default() -> Kinds {
        Kinds::new(FaultTable::default(), &[])
    }
}

impl Kinds {
    /// Selects the kinds that are not `unused`. `heal` always stays, so the result is not empty.
    pub fn new(faults: FaultTable, unused: &[ChoiceKind]) -> Kinds {
        let all = faults
            .all_kinds()
            .filter(|kind| *kind == ChoiceKind::Heal || !unused.contains(kind));

        let mut kinds = Kinds {
            all: all.collect(),
            faults,
            additional: Vec::new(),
            crashes: Vec::new(),
            restarts: Vec::new(),
            wait: None,
        };
        for (position, row) in faults.rows() {
            match row.role {
                _ if unused.contains(&ChoiceKind::Fault(position)) => {}
                Role::Additional => kinds.additional.push(position),
                Role::Crash { weight, .. } => kinds.crashes.push((position, weight)),
                Role::Restart { weight } => kinds.restarts.push((position, weight)),
                Role::WaitForLine => kinds.wait = Some(position),
                Role::Harmless => {}
            }
        }
        kinds
    }

    /// Lists the faults that replace no other choice.
    pub fn additional_faults(&self) -> &[u8] {
        &self.additional
    }

    /// Lists each variant of the faults that replace no other choice, with a count of 1 on the first node.
    pub(crate) fn additional_variants(&self) -> impl Iterator<Item = Fault> {
        self.additional.iter().flat_map(|kind| {
            let variants = self.faults.0[usize::from(*kind)].variants.len().max(1);
            (0..variants as u8).map(|variant| Fault {
                kind: *kind,
                node: NodeRef(0),
                number: 1,
                variant,
                bytes: [0; Fault::BYTES],
            })
        })
    }

    /// Lists the faults that replace restarts, with their weights.
    pub fn restart_faults(&self) -> &[(u8, u32)] {
        &self.restarts
    }

    /// Returns the choice that waits at most `count` ticks for a line, if the target has this choice.
    pub fn wait_for_line(&self, node: NodeRef, count: u8) -> Option<Choice> {
        Some(Choice::Fault(Fault {
            kind: self.wait?,
            node,
            number: count.into(),
            variant: 0,
            bytes: [0; Fault::BYTES],
        }))
    }

    /// Returns whether the target has a fault, but schedulers do not draw it.
    pub(super) fn is_turned_off(&self, fault: Fault) -> bool {
        usize::from(fault.kind) < self.faults.0.len()
            && !self.contains(&ChoiceKind::Fault(fault.kind))
    }

    /// Returns whether a kind is never drawn by itself, because it replaces a crash or a restart or is no fault.
    pub fn is_replacement(&self, kind: ChoiceKind) -> bool {
        matches!(kind, ChoiceKind::Fault(position) if !self.additional.contains(&position))
    }

    /// Appends a choice that a scheduler has drawn, or the choices that replace it. A fault gets
    /// its operands here, and may come with other choices.
    ///
    /// Consumes no randomness if the target has no faults of its own.
    pub fn push(&self, choices: &mut Vec<Choice>, choice: Choice, rng: &mut Rng) {
        let fault = match choice {
            Choice::Crash { node, .. } => replacement(&self.crashes, rng).zip(Some(node)),
            Choice::Restart { node } => replacement(&self.restarts, rng).zip(Some(node)),
            Choice::Fault(fault) => Some((fault.kind, fault.node)),
            _ => None,
        };
        let Some((kind, node)) = fault else {
            return choices.push(choice);
        };

        for drawn in self.faults.draw(kind, node, rng) {
            match drawn {
                Choice::Restart { .. } => self.push(choices, drawn, rng),
                _ => choices.push(drawn),
            }
        }
    }

    /// Like [`Kinds::push`], for a list whose last choice runs first.
    pub fn push_reversed(&self, rest: &mut Vec<Choice>, choice: Choice, rng: &mut Rng) {
        let start = rest.len();
        self.push(rest, choice, rng);
        rest[start..].reverse();
    }
}

impl std::ops::Deref for Kinds {
    type Target = [ChoiceKind];

    fn deref(&self) -> &[ChoiceKind] {
        &self.all
    }
}

/// Draws a fault by weight. Returns `None` to keep the ordinary choice.
fn replacement(faults: &[(u8, u32)], rng: &mut Rng) -> Option<u8> {
    if faults.is_empty() {
        return None;
    }

    let weights = faults.iter().map(|(_, weight)| *weight);
    let index = rng.weighted(weights.chain([Role::ORDINARY_WEIGHT]))?;
    faults.get(index).map(|(kind, _)| *kind)
}
