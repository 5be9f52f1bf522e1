//! The pass that replaces choices with simpler ones.

use modelfuzz_core::node::{MAX_NODES, NodeId};
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::fault::{Fault, FaultTable, Role};

use super::candidates::Stop;
use super::pairs::MAX_CHOICES;
use super::runs::lower_ages;
use super::scheduler::Pass;
use super::shrinker::{Attempt, Shrinker};
use super::simpler::{plain_crashes, simpler, simpler_requests};

/// Replaces each choice with the simplest one that still reproduces the failure. Then renames
/// nodes, so that low numbers are used first.
#[derive(Clone, Default)]
pub(super) struct Simplify {
    index: usize,
}

impl Pass for Simplify {
    fn copy(&self) -> Option<Box<dyn Pass>> {
        Some(Box::new(self.clone()))
    }

    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let Some(choice) = shrinker.best.get(self.index).copied() else {
            self.index = 0;
            rename_nodes(shrinker)?;
            return Ok(false);
        };

        // A request loses one part at a time, and the crash that replaces a delayed one is further back.
        let requests = simpler_requests(choice, &shrinker.format.operations);
        if replace(shrinker, self.index, requests)? || replace_delayed_crash(shrinker, self.index)?
        {
            return Ok(true);
        }

        let choices = simpler(choice, shrinker.format.faults, &shrinker.format.operations);
        replace(shrinker, self.index, choices)?;
        self.index += 1;
        Ok(true)
    }
}

/// Replaces a choice with the first of some others that reproduces the failure.
fn replace(shrinker: &mut Shrinker<'_, '_, '_, '_>, index: usize, others: Vec<Choice>) -> Attempt {
    for other in others {
        let mut candidate = shrinker.best.clone();
        let old = std::mem::replace(&mut candidate[index], other);
        if shrinker.attempt(candidate.clone())? {
            return Ok(true);
        }

        // The messages that are no longer delivered may have come after the original of a later copy.
        if let (Choice::Deliver { link, count }, Choice::Deliver { count: fewer, .. }) =
            (old, other)
        {
            let count = count - fewer;
            if lower_ages(&mut candidate[index..], &[Choice::Deliver { link, count }])
                && shrinker.attempt(candidate)?
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Tries to replace a delayed crash with a `crash` after one of the later choices.
fn replace_delayed_crash(shrinker: &mut Shrinker<'_, '_, '_, '_>, index: usize) -> Attempt {
    let choice = shrinker.best[index];
    let (
        Choice::Fault(Fault { node, .. }),
        Some(Role::Crash {
            is_delayed: true, ..
        }),
    ) = (choice, shrinker.format.faults.role_of(choice))
    else {
        return Ok(false);
    };

    for position in (index..shrinker.best.len()).take(MAX_CHOICES) {
        for crash in plain_crashes(node) {
            let mut candidate = shrinker.best.clone();
            candidate.remove(index);
            candidate.insert(position, crash);
            if shrinker.attempt(candidate)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Schedules are ordered by their bytes last, so only the swaps that lower the numbers are run.
fn rename_nodes(shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<(), Stop> {
    let faults = shrinker.format.faults;
    for low in 0..MAX_NODES {
        for high in low + 1..MAX_NODES {
            if uses_node(&shrinker.best, high, faults) {
                let choices = shrinker.best.iter();
                let renamed = choices.map(|choice| faults.swap_nodes(*choice, [low, high]));
                shrinker.attempt(renamed.collect())?;
            }
        }
    }
    Ok(())
}

/// Returns whether a choice names the node.
pub(super) fn uses_node(choices: &[Choice], node: u8, faults: FaultTable) -> bool {
    choices.iter().any(|choice| match choice {
        Choice::Partition { side } => side.contains(NodeId(node)),
        // Node `MAX_NODES` never exists, so the swap affects only choices that refer to `node`.
        _ => faults.swap_nodes(*choice, [node, MAX_NODES]) != *choice,
    })
}
