//! The passes that change two choices at once.

use modelfuzz_core::schedule::{Call, Choice};

use super::candidates::Stop;
use super::scheduler::Pass;
use super::shrinker::{Attempt, Shrinker};

/// In a longer schedule, a sweep over all pairs would outlast any budget. It gets two executions for each choice.
pub(super) const MAX_CHOICES: usize = 60;

/// A pass that calls a function for each pair of positions, with the earlier one first. Neighbours come first, since
/// they are the likeliest to depend on each other.
#[derive(Clone)]
pub(super) struct Pairs {
    edit: fn(&mut Shrinker<'_, '_, '_, '_>, usize, usize) -> Attempt,
    first: usize,
    distance: usize,
    /// The executions in this sweep.
    executions: u64,
}

impl Pairs {
    pub fn new(edit: fn(&mut Shrinker<'_, '_, '_, '_>, usize, usize) -> Attempt) -> Pairs {
        Pairs {
            edit,
            first: 0,
            distance: 1,
            executions: 0,
        }
    }
}

impl Pass for Pairs {
    fn copy(&self) -> Option<Box<dyn Pass>> {
        Some(Box::new(self.clone()))
    }

    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let length = shrinker.best.len();
        if self.first + self.distance >= length {
            (self.first, self.distance) = (0, self.distance + 1);
        }

        let is_cut_short = length > MAX_CHOICES && self.executions > 2 * length as u64;
        if self.distance >= length || is_cut_short {
            *self = Pairs::new(self.edit);
            return Ok(false);
        }

        // After a success, other choices are at these positions.
        let before = shrinker.candidates.spent.executions;
        if !(self.edit)(shrinker, self.first, self.first + self.distance)? {
            self.first += 1;
        }
        self.executions += shrinker.candidates.spent.executions - before;
        Ok(true)
    }
}

/// Deletes two choices that depend on each other, such as a crash and its restart.
pub(super) fn delete(
    shrinker: &mut Shrinker<'_, '_, '_, '_>,
    first: usize,
    second: usize,
) -> Attempt {
    let mut candidate = shrinker.best.clone();
    // The later choice goes first, so that the earlier index stays valid.
    candidate.remove(second);
    candidate.remove(first);
    shrinker.attempt(candidate)
}

/// Merges two deliveries or calls that are alike into one with their total count, in the place of either.
pub(super) fn merge(
    shrinker: &mut Shrinker<'_, '_, '_, '_>,
    first: usize,
    second: usize,
) -> Attempt {
    let (one, other) = (shrinker.best[first], shrinker.best[second]);
    let Some((count, more)) = count(one).zip(count(other)).filter(|_| alike(one, other)) else {
        return Ok(false);
    };
    Ok(absorb(shrinker, second, first, count + more)?
        || absorb(shrinker, first, second, count + more)?)
}

/// Checks whether raising the count of either choice to the maximum makes the other redundant.
pub(super) fn raise_count(
    shrinker: &mut Shrinker<'_, '_, '_, '_>,
    first: usize,
    second: usize,
) -> Attempt {
    let count = Choice::MAX_COUNT;
    Ok(absorb(shrinker, second, first, count)? || absorb(shrinker, first, second, count)?)
}

/// Deletes the choice at `gone`, and gives the one at `kept` another count.
fn absorb(shrinker: &mut Shrinker<'_, '_, '_, '_>, kept: usize, gone: usize, new: u8) -> Attempt {
    if count(shrinker.best[kept]).is_none() {
        return Ok(false);
    }

    let mut candidate = shrinker.best.clone();
    candidate[kept] = with_count(candidate[kept], new);
    candidate.remove(gone);
    shrinker.attempt(candidate)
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
