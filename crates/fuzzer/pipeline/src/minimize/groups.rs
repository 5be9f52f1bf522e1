//! The passes that delete choices which have something in common, wherever they are. Traffic between other nodes
//! lies between them, so no run of choices would do.

use std::collections::BTreeSet;

use modelfuzz_core::schedule::{Choice, ChoiceKind};

use super::candidates::Stop;
use super::scheduler::Pass;
use super::shrinker::Shrinker;
use super::simplify::uses_node;

/// Shorter parts are left to the passes that delete single choices and pairs.
const MIN_PART: usize = 8;

/// What some choices have in common.
#[derive(Clone, Copy)]
pub(super) enum Group {
    Kind(ChoiceKind),
    Node(u8),
    /// The messages between two nodes, in both directions.
    Link(u8, u8),
}

/// Deletes each group from the whole schedule, then from each half, and so on.
#[derive(Clone)]
pub(super) struct DeleteGroups {
    /// Lists the groups, in the opposite order of their turns.
    list: fn(&Shrinker<'_, '_, '_, '_>) -> Vec<Group>,
    /// The number of parts into which the schedule is now divided.
    parts: usize,
    /// The groups and parts that remain at this level, with the next one last.
    waiting: Vec<(Group, usize)>,
}

impl DeleteGroups {
    pub fn new(list: fn(&Shrinker<'_, '_, '_, '_>) -> Vec<Group>) -> DeleteGroups {
        DeleteGroups {
            list,
            parts: 0,
            waiting: Vec::new(),
        }
    }

    /// Halves the parts, or returns false if they would be too short.
    fn divide(&mut self, shrinker: &Shrinker<'_, '_, '_, '_>) -> bool {
        self.parts = (2 * self.parts).max(1);
        if self.parts > 1 && shrinker.best.len() / self.parts < MIN_PART {
            self.parts = 0;
            return false;
        }

        let groups = (self.list)(shrinker);
        for part in 0..self.parts {
            self.waiting.extend(groups.iter().map(|it| (*it, part)));
        }
        true
    }
}

impl Pass for DeleteGroups {
    fn copy(&self) -> Option<Box<dyn Pass>> {
        Some(Box::new(self.clone()))
    }

    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let Some((group, part)) = self.waiting.pop() else {
            return Ok(self.divide(shrinker));
        };

        let faults = shrinker.format.faults;
        let is_member = |choice: &mut Choice| match group {
            Group::Kind(kind) => choice.kind() == kind,
            Group::Node(node) => uses_node(&[*choice], node, faults),
            Group::Link(one, other) => choice.link_mut().is_some_and(|link| {
                [(one, other), (other, one)].contains(&(link.from.0, link.to.0))
            }),
        };

        let (mut candidate, length) = (shrinker.best.clone(), shrinker.best.len());
        let range = part * length / self.parts..(part + 1) * length / self.parts;
        candidate.extract_if(range, is_member).for_each(drop);
        shrinker.attempt(candidate)?;
        Ok(true)
    }
}

pub(super) fn kinds(shrinker: &Shrinker<'_, '_, '_, '_>) -> Vec<Group> {
    let kinds = BTreeSet::from_iter(shrinker.best.iter().map(|choice| choice.kind()));
    kinds.into_iter().map(Group::Kind).collect()
}

pub(super) fn nodes(shrinker: &Shrinker<'_, '_, '_, '_>) -> Vec<Group> {
    (0..shrinker.nodes()).map(Group::Node).collect()
}

pub(super) fn links(shrinker: &Shrinker<'_, '_, '_, '_>) -> Vec<Group> {
    let with_lower = |high| (0..high).map(move |low| Group::Link(low, high));
    (0..shrinker.nodes()).flat_map(with_lower).collect()
}
