//! The systematic passes, each of which tries all candidates of one kind.

use modelfuzz_core::node::{MAX_NODES, NodeId};
use modelfuzz_core::schedule::fault::{Fault, FaultTable, Role};
use modelfuzz_core::schedule::{Call, Choice};

use super::candidates::Stop;
use super::shrinker::{Attempt, Shrinker};
use super::simpler::{plain_crashes, simpler, simpler_requests};

impl Shrinker<'_, '_, '_, '_> {
    /// Deletes runs of choices, starting with half of the schedule and ending with single choices.
    /// This is delta debugging (Zeller and Hildebrandt, 2002). Later choices go first, because fewer others depend on them.
    pub fn remove_runs(&mut self) -> Result<(), Stop> {
        let mut length = (self.best.len() / 2).max(1);
        loop {
            self.remove_runs_of(length)?;
            if length == 1 {
                return Ok(());
            }

            // The schedule may have become shorter than the next length.
            length = length.div_ceil(2).min(self.best.len().max(1));
        }
    }

    fn remove_runs_of(&mut self, length: usize) -> Result<(), Stop> {
        let mut end = self.best.len();
        while end > 0 {
            let start = end.saturating_sub(length);
            let mut candidate = self.best.clone();
            let removed = Vec::from_iter(candidate.drain(start..end));

            // The removed choices come either before or after the original of a later copy.
            if !self.attempt(candidate.clone())? {
                lower_ages(&mut candidate[start..], &removed);
                self.attempt(candidate)?;
            }

            // A successful attempt can remove further choices.
            end = start.min(self.best.len());
        }
        Ok(())
    }

    /// Deletes pairs of choices that depend on each other, such as a crash and its restart.
    pub fn remove_pairs(&mut self) -> Result<(), Stop> {
        let mut first = 0;
        while first < self.best.len() && self.best.len() <= self.max_choices_for_pairs {
            let mut second = first + 1;
            while second < self.best.len() {
                let mut candidate = self.best.clone();
                // The later choice goes first, so that the earlier index stays valid.
                candidate.remove(second);
                candidate.remove(first);

                if self.attempt(candidate)? {
                    // Another choice is now at `first`, so all of its pairs are new.
                    second = first + 1;
                } else {
                    second += 1;
                }
            }
            first += 1;
        }
        Ok(())
    }

    /// Merges pairs of deliveries or calls into one choice with a higher count, then checks whether
    /// raising a count to the maximum makes any other choice redundant.
    pub fn merge_counts(&mut self) -> Result<(), Stop> {
        let mut first = 0;
        while first < self.best.len() && self.best.len() <= self.max_choices_for_pairs {
            let mut second = 0;
            while second < self.best.len() {
                if self.merge(first, second)? {
                    // The indices have shifted, so the search for a partner starts again.
                    second = 0;
                } else {
                    second += 1;
                }
            }
            first += 1;
        }
        Ok(())
    }

    /// Deletes the choice at `gone` and raises the count of the choice at `kept`. Returns whether
    /// that worked.
    fn merge(&mut self, kept: usize, gone: usize) -> Attempt {
        // An earlier merge may have shortened the schedule.
        if kept == gone || kept >= self.best.len() {
            return Ok(false);
        }
        let choice = self.best[kept];
        let Some(own_count) = count(choice) else {
            return Ok(false);
        };

        // The sum keeps the total count, so it is tried before the maximum.
        let mut counts = Vec::new();
        let other = self.best[gone];
        if let Some(other_count) = count(other)
            && alike(choice, other)
        {
            counts.push(own_count + other_count);
        }
        counts.push(Choice::MAX_COUNT);

        for count in counts {
            let mut candidate = self.best.clone();
            candidate[kept] = with_count(choice, count);
            candidate.remove(gone);
            if self.attempt(candidate)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Subtracts the messages that the removed choices took from a link from the age of each `redeliver` choice.
fn lower_ages(later: &mut [Choice], removed: &[Choice]) {
    for choice in later {
        let Choice::Redeliver { link: own, age } = choice else {
            continue;
        };

        for gone in removed {
            if let Choice::Deliver { link, count } | Choice::Drop { link, count } = gone
                && link == own
                && count < age
            {
                *age -= count;
            }
        }
    }
}

/// Returns the count of a delivery or a call.
fn count(choice: Choice) -> Option<u8> {
    match choice {
        Choice::Deliver { count, .. } => Some(count),
        // Merging numbered calls would change their values.
        Choice::Call { call, .. } if call.number == 0 => Some(call.count),
        _ => None,
    }
}

fn with_count(choice: Choice, count: u8) -> Choice {
    match choice {
        Choice::Deliver { link, .. } => Choice::Deliver { link, count }.clamped(),
        Choice::Call { node, call } => {
            let call = Call { count, ..call };
            Choice::Call { node, call }.clamped()
        }
        other => other,
    }
}

/// Returns whether two choices differ at most in their counts.
fn alike(one: Choice, other: Choice) -> bool {
    with_count(one, 1) == with_count(other, 1)
}

impl Shrinker<'_, '_, '_, '_> {
    /// Tries to replace each delayed crash with a `crash` after one of the later choices.
    pub fn replace_delayed_crashes(&mut self) -> Result<(), Stop> {
        let mut index = 0;
        while index < self.best.len() && self.best.len() <= self.max_choices_for_pairs {
            if !self.replace_delayed_crash(index)? {
                index += 1;
            }
        }
        Ok(())
    }

    fn replace_delayed_crash(&mut self, index: usize) -> Attempt {
        let choice = self.best[index];
        let (
            Choice::Fault(Fault { node, .. }),
            Some(Role::Crash {
                is_delayed: true, ..
            }),
        ) = (choice, self.format.faults.role_of(choice))
        else {
            return Ok(false);
        };

        for position in index..self.best.len() {
            for crash in plain_crashes(node) {
                let mut candidate = self.best.clone();
                candidate.remove(index);
                candidate.insert(position, crash);
                if self.attempt(candidate)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Replaces each choice with the simplest one that still reproduces the failure. Then renames
    /// nodes, so that low numbers are used first.
    pub fn simplify(&mut self) -> Result<(), Stop> {
        for index in 0..self.best.len() {
            while self.shrink_request(index)? {}
            self.simplify_at(index)?;
        }

        // Schedules are ordered by their bytes last, so `attempt` runs only the swaps that lower
        // the numbers.
        for low in 0..MAX_NODES {
            for high in low + 1..MAX_NODES {
                if uses_node(&self.best, high, self.format.faults) {
                    let renamed = self
                        .best
                        .iter()
                        .map(|choice| self.format.faults.swap_nodes(*choice, [low, high]));
                    self.attempt(renamed.collect())?;
                }
            }
        }
        Ok(())
    }

    /// Omits or simplifies one part of a request. Returns whether that worked.
    fn shrink_request(&mut self, index: usize) -> Attempt {
        let Some(choice) = self.best.get(index).copied() else {
            return Ok(false);
        };

        for simpler in simpler_requests(choice, &self.format.operations) {
            let mut candidate = self.best.clone();
            candidate[index] = simpler;
            if self.attempt(candidate)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn simplify_at(&mut self, index: usize) -> Result<(), Stop> {
        // An earlier attempt may have shortened the schedule.
        let Some(choice) = self.best.get(index).copied() else {
            return Ok(());
        };

        for simpler in simpler(choice, self.format.faults, &self.format.operations) {
            let mut candidate = self.best.clone();
            candidate[index] = simpler;
            if self.attempt(candidate)? {
                break;
            }
        }
        Ok(())
    }
}

/// Returns whether a choice names the node.
pub(super) fn uses_node(choices: &[Choice], node: u8, faults: FaultTable) -> bool {
    choices.iter().any(|choice| match choice {
        Choice::Partition { side } => side.contains(NodeId(node)),
        // Node `MAX_NODES` never exists, so the swap affects only choices that refer to `node`.
        _ => faults.swap_nodes(*choice, [node, MAX_NODES]) != *choice,
    })
}
