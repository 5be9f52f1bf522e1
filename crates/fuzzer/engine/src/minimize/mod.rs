//! Minimises a failing schedule while preserving its failure signature.
//!
//! The minimiser starts from the effective choices leading up to the failure, and repeats these
//! passes until none makes progress:
//!
//! 1. Delete runs of choices: first halves, then ever shorter runs (delta debugging, Zeller and
//!    Hildebrandt, 2002).
//! 2. Merge two choices, such as two deliveries on the same link.
//! 3. Delete pairs of choices.
//! 4. Replace a delayed crash with a later `crash`.
//! 5. Reduce counts, shrink requests, replace faults with ordinary choices, and rename nodes.
//!
//! A candidate is kept if it is smaller and fails with the same signature. Minimisation is
//! deterministic.

mod applied_choices;
mod causality;
mod checkpoints;
mod normal_form;
mod simpler;

pub use applied_choices::AppliedChoices;
pub use checkpoints::Checkpoints;
pub use normal_form::{NormalForm, normalize};

use crate::failure::Signature;
use modelfuzz_core::Runtime;
use modelfuzz_core::node::{MAX_NODES, NodeId};
use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::fault::{Fault, FaultTable, Number, Role};
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Call, Choice, Schedule, codec};
use modelfuzz_tla::hash::{Set, stable128};
use simpler::{plain_crashes, request_length, simpler, simpler_requests, weight};

/// A failure and the schedule that led to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedRun {
    /// The failure signature.
    pub signature: Signature,
    /// The choices that had an effect, up to the failure, with the operands that the system used.
    /// They can include stable-phase choices.
    pub done: Vec<Choice>,
}

impl FailedRun {
    /// Returns whether the failure depended on stable-phase choices after this schedule. Comparing
    /// lengths is not enough, because some of the schedule's choices may have had no effect.
    fn needs_stable_phase(&self, schedule: &[Choice]) -> bool {
        let mut own = schedule.iter().map(|choice| choice.kind());
        !self
            .done
            .iter()
            .all(|done| own.any(|kind| kind == done.kind()))
    }
}

/// Runs schedules for [`minimize`].
pub trait Runner {
    /// An error that stops the minimiser.
    type Error;

    /// Runs a schedule. Returns `None` if it does not fail.
    ///
    /// # Errors
    ///
    /// Fails if the schedule cannot be run. The minimiser then stops.
    fn run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, Self::Error>;

    /// Runs a schedule like [`Runner::run`], but may skip the stable phase to save time.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    fn run_choices(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, Self::Error> {
        self.run(schedule)
    }

    /// Returns the number of choices after which the runner cuts a schedule off.
    fn max_choices(&self) -> usize;
}

/// The result of [`minimize`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Minimized {
    /// The failure signature.
    pub signature: Signature,
    /// The smallest schedule that reproduces the failure.
    pub schedule: Schedule,
    /// The number of executions.
    pub executions: u64,
    /// Whether the minimiser finished before reaching its limit.
    pub complete: bool,
}

/// Returns the default execution limit for [`minimize`]. A time limit would make the result
/// machine-dependent.
pub fn default_limit(runtime: Runtime) -> u64 {
    match runtime {
        Runtime::Native => 20_000,
        Runtime::WebAssembly => 2_000,
        Runtime::Processes => 500,
    }
}

/// Minimises a schedule using at most `executions` executions. Returns `None` if the schedule does
/// not fail. `format` has the target's faults and operations.
///
/// # Errors
///
/// Fails if the runner fails.
pub fn minimize<R: Runner>(
    runner: &mut R,
    schedule: &Schedule,
    format: &TextFormat,
    executions: u64,
) -> Result<Option<Minimized>, R::Error> {
    let Some(failed) = runner.run(schedule)? else {
        return Ok(None);
    };

    // Start with the whole schedule. A nondeterministic system may also need the choices that had
    // no effect.
    let mut best = schedule.0.clone();
    let mut used = 1;

    // If the failure needs the stable phase, start with those choices as well, provided they fit.
    let has_room = failed.done.len() <= runner.max_choices();
    if failed.needs_stable_phase(&best) && has_room && used < executions {
        used += 1;
        let longer = runner.run(&Schedule(failed.done.clone()))?;
        if longer.is_some_and(|longer| longer.signature == failed.signature) {
            best.clone_from(&failed.done);
        }
    }

    let omits_stable_choices = failed.needs_stable_phase(&best);
    let mut minimizer = Minimizer {
        runner,
        uses_stable_phase: failed.signature.needs_stable_phase() || omits_stable_choices,
        omits_stable_choices,
        faults: format.faults,
        operations: format.operations.clone(),
        signature: failed.signature,
        best,
        tried: Set::default(),
        executions: used,
        max_executions: executions,
    };
    let complete = match minimizer.run(failed.done) {
        Ok(()) => true,
        Err(Stop::Bound) => false,
        Err(Stop::Error(error)) => return Err(error),
    };

    Ok(Some(Minimized {
        signature: minimizer.signature,
        schedule: Schedule(minimizer.best),
        executions: minimizer.executions,
        complete,
    }))
}

/// Why the minimiser stops early.
enum Stop<E> {
    /// The execution limit was reached.
    Bound,
    Error(E),
}

/// Whether a candidate became the best schedule.
type Attempt<E> = Result<bool, Stop<E>>;

struct Minimizer<'a, R: Runner> {
    runner: &'a mut R,
    /// Whether the failure happens only in the stable phase.
    uses_stable_phase: bool,
    /// Whether the failure needs stable-phase choices that could not be added to the schedule.
    omits_stable_choices: bool,
    faults: FaultTable,
    operations: Operations,
    signature: Signature,
    best: Vec<Choice>,
    /// Hashes of all candidates so far.
    tried: Set<u128>,
    executions: u64,
    max_executions: u64,
}

impl<R: Runner> Minimizer<'_, R> {
    /// Repeats all passes until none makes progress. `done` holds the choices that had an effect.
    fn run(&mut self, done: Vec<Choice>) -> Result<(), Stop<R::Error>> {
        self.attempt(done)?;
        self.attempt(causality::cone(&self.best))?;

        loop {
            let before = size(&self.best, self.faults, &self.operations);
            self.remove_runs()?;
            self.merge_deliveries()?;
            self.remove_pairs()?;
            self.replace_delayed_crashes()?;
            self.simplify()?;

            if size(&self.best, self.faults, &self.operations) == before {
                return Ok(());
            }
        }
    }

    /// Runs a candidate if it is smaller than the best schedule. If it reproduces the failure, it
    /// becomes the best schedule.
    fn attempt(&mut self, candidate: Vec<Choice>) -> Attempt<R::Error> {
        let schedule = Schedule(candidate);
        if size(&schedule.0, self.faults, &self.operations)
            >= size(&self.best, self.faults, &self.operations)
        {
            return Ok(false);
        }
        let is_new = self.tried.insert(stable128(&schedule.to_bytes()));
        if !is_new {
            return Ok(false);
        }

        if self.executions >= self.max_executions {
            return Err(Stop::Bound);
        }

        self.executions += 1;
        let failed = if self.uses_stable_phase {
            self.runner.run(&schedule)
        } else {
            self.runner.run_choices(&schedule)
        };
        let failed = failed.map_err(Stop::Error)?;
        let Some(failed) = failed.filter(|failed| failed.signature == self.signature) else {
            return Ok(false);
        };

        // The candidate is only shorter because the stable phase makes the missing choices.
        if failed.needs_stable_phase(&schedule.0) && !self.omits_stable_choices {
            return self.attempt(failed.done);
        }
        self.best = schedule.0;

        // The resolved choices name the nodes that the system really used. Try them too: that costs
        // one execution.
        self.attempt(failed.done)?;
        Ok(true)
    }
}

/// Orders schedules by length, then weight, then the length of their requests, then bytes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Size {
    choices: usize,
    weight: usize,
    requests: usize,
    bytes: Vec<u8>,
}

fn size(choices: &[Choice], faults: FaultTable, operations: &Operations) -> Size {
    let weights = choices
        .iter()
        .map(|choice| usize::from(weight(*choice, faults)));
    Size {
        choices: choices.len(),
        weight: weights.sum(),
        requests: choices
            .iter()
            .map(|choice| request_length(*choice, operations))
            .sum(),
        bytes: codec::encode(choices),
    }
}

/// The maximum number of choices for steps that try all pairs.
const MAX_CHOICES_FOR_PAIRS: usize = 60;

impl<R: Runner> Minimizer<'_, R> {
    /// Deletes runs of choices, starting with half of the schedule and ending with single choices.
    /// Later choices go first, because fewer others depend on them.
    fn remove_runs(&mut self) -> Result<(), Stop<R::Error>> {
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

    fn remove_runs_of(&mut self, length: usize) -> Result<(), Stop<R::Error>> {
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
    fn remove_pairs(&mut self) -> Result<(), Stop<R::Error>> {
        let mut first = 0;
        while first < self.best.len() && self.best.len() <= MAX_CHOICES_FOR_PAIRS {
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
    fn merge_deliveries(&mut self) -> Result<(), Stop<R::Error>> {
        let mut first = 0;
        while first < self.best.len() && self.best.len() <= MAX_CHOICES_FOR_PAIRS {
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
    fn merge(&mut self, kept: usize, gone: usize) -> Result<bool, Stop<R::Error>> {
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

impl<R: Runner> Minimizer<'_, R> {
    /// Tries to replace each delayed crash with a `crash` after one of the later choices.
    fn replace_delayed_crashes(&mut self) -> Result<(), Stop<R::Error>> {
        let mut index = 0;
        while index < self.best.len() && self.best.len() <= MAX_CHOICES_FOR_PAIRS {
            if !self.replace_delayed_crash(index)? {
                index += 1;
            }
        }
        Ok(())
    }

    fn replace_delayed_crash(&mut self, index: usize) -> Attempt<R::Error> {
        let choice = self.best[index];
        let (
            Choice::Fault(Fault { node, .. }),
            Some(Role::Crash {
                is_delayed: true, ..
            }),
        ) = (choice, self.faults.role_of(choice))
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
    fn simplify(&mut self) -> Result<(), Stop<R::Error>> {
        for index in 0..self.best.len() {
            while self.shrink_request(index)? {}
            self.simplify_at(index)?;
        }

        // Schedules are ordered by their bytes last, so `attempt` runs only the swaps that lower
        // the numbers.
        for low in 0..MAX_NODES {
            for high in low + 1..MAX_NODES {
                if uses_node(&self.best, high, self.faults) {
                    let renamed = self
                        .best
                        .iter()
                        .map(|choice| swapped(*choice, low, high, self.faults));
                    self.attempt(renamed.collect())?;
                }
            }
        }
        Ok(())
    }

    /// Omits or simplifies one part of a request. Returns whether that worked.
    fn shrink_request(&mut self, index: usize) -> Attempt<R::Error> {
        let Some(choice) = self.best.get(index).copied() else {
            return Ok(false);
        };

        for simpler in simpler_requests(choice, &self.operations) {
            let mut candidate = self.best.clone();
            candidate[index] = simpler;
            if self.attempt(candidate)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn simplify_at(&mut self, index: usize) -> Result<(), Stop<R::Error>> {
        // An earlier attempt may have shortened the schedule.
        let Some(choice) = self.best.get(index).copied() else {
            return Ok(());
        };

        for simpler in simpler(choice, self.faults, &self.operations) {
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
fn uses_node(choices: &[Choice], node: u8, faults: FaultTable) -> bool {
    choices.iter().any(|choice| match choice {
        Choice::Partition { side } => side.contains(NodeId(node)),
        // Node `MAX_NODES` never exists, so the swap affects only choices that refer to `node`.
        _ => swapped(*choice, node, MAX_NODES, faults) != *choice,
    })
}

/// Returns the choice with two nodes swapped.
fn swapped(mut choice: Choice, one: u8, other: u8, faults: FaultTable) -> Choice {
    let rename = |node: u8| {
        if node == one {
            other
        } else if node == other {
            one
        } else {
            node
        }
    };

    match &mut choice {
        Choice::Deliver { link, .. }
        | Choice::Reorder { link, .. }
        | Choice::Drop { link, .. }
        | Choice::Redeliver { link, .. }
        | Choice::Duplicate { link } => {
            link.from.0 = rename(link.from.0);
            link.to.0 = rename(link.to.0);
        }
        Choice::Timeout { node }
        | Choice::Tick { node, .. }
        | Choice::Crash { node, .. }
        | Choice::Restart { node }
        | Choice::Call { node, .. } => node.0 = rename(node.0),
        Choice::Fault(fault) => {
            fault.node.0 = rename(fault.node.0);
            if faults
                .row_of(*fault)
                .is_some_and(|row| row.number == Number::Receiver)
            {
                fault.number = rename(fault.number as u8).into();
            }
        }
        Choice::Partition { side } => {
            *side = side.iter().map(|node| NodeId(rename(node.0))).collect();
        }
        Choice::Heal | Choice::Configure(_) => {}
    }
    choice
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::fault::FaultKind;

    use super::*;

    const FAULTS: FaultTable = FaultTable(&[FaultKind {
        number: Number::Receiver,
        ..FaultKind::new("hold")
    }]);

    /// A system that fails after three writes at n2, if n2 had a timeout before. Heals have no
    /// effect.
    struct Sum;

    impl Runner for Sum {
        type Error = String;

        fn run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, String> {
            let mut writes = 0;
            let mut ready = false;
            let mut done = Vec::new();
            for choice in &schedule.0 {
                match choice {
                    Choice::Timeout { node } if node.0 == 1 => ready = true,
                    Choice::Call { node, call } if node.0 == 1 && ready => {
                        writes += u64::from(call.count)
                    }
                    Choice::Heal => continue,
                    _ => {}
                }

                done.push(*choice);
                if writes >= 3 {
                    let signature = Signature {
                        oracle: "toy",
                        detail: "too much".to_owned(),
                    };
                    return Ok(Some(FailedRun { signature, done }));
                }
            }
            Ok(None)
        }

        fn max_choices(&self) -> usize {
            usize::MAX
        }
    }

    fn schedule() -> Schedule {
        let noise = "heal\ntimeout n1\ndeliver n1->n2 8\ncrash n3 keep\nrestart n3\n".repeat(8);
        format!(
            "{noise}timeout n2\n{noise}call n2 0\n{noise}call n2 0\n{noise}call n2 0 x5\n{noise}"
        )
        .parse()
        .unwrap()
    }

    fn minimized(executions: u64) -> Option<Minimized> {
        minimize(&mut Sum, &schedule(), &FAULTS.into(), executions).unwrap()
    }

    #[test]
    fn only_the_necessary_choices_remain() {
        let minimized = minimized(u64::MAX).unwrap();
        assert_eq!(minimized.schedule.to_string(), "timeout n2\ncall n2 0 x3");
        assert!(
            minimized.complete && minimized.executions < 200,
            "{} executions",
            minimized.executions
        );
        assert_eq!(minimized.signature.to_string(), "toy: too much");
    }

    #[test]
    fn it_stops_at_the_bound_with_the_best_so_far() {
        let minimized = minimized(10).unwrap();
        assert!(!minimized.complete && minimized.executions == 10);

        let again = Sum.run(&minimized.schedule).unwrap();
        assert!(again.is_some() && minimized.schedule.0.len() < schedule().0.len());
    }

    #[test]
    fn a_copy_keeps_its_original_when_later_messages_are_removed() {
        /// Fails if the first message on a link is delivered again.
        struct FirstAgain;

        impl Runner for FirstAgain {
            type Error = String;

            fn run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, String> {
                let mut delivered = 0;
                for choice in &schedule.0 {
                    match choice {
                        Choice::Deliver { count, .. } => delivered += count,
                        Choice::Redeliver { age, .. } if *age == delivered => {
                            let signature = Signature {
                                oracle: "toy",
                                detail: "a late copy".to_owned(),
                            };
                            let done = schedule.0.clone();
                            return Ok(Some(FailedRun { signature, done }));
                        }
                        _ => {}
                    }
                }
                Ok(None)
            }

            fn max_choices(&self) -> usize {
                usize::MAX
            }
        }

        let text = "deliver n1->n2 1\n".repeat(30) + "redeliver n1->n2 30";
        let minimized = minimize(&mut FirstAgain, &text.parse().unwrap(), &FAULTS.into(), 500);
        let schedule = minimized.unwrap().unwrap().schedule;
        assert_eq!(schedule.to_string(), "deliver n1->n2 1\nredeliver n1->n2 1");
    }

    #[test]
    fn minimisation_is_deterministic() {
        assert_eq!(minimized(300), minimized(300));
    }

    #[test]
    fn a_schedule_without_a_failure_has_no_result() {
        let none: Schedule = "timeout n2\ncall n2 0 x2".parse().unwrap();
        assert_eq!(minimize(&mut Sum, &none, &FAULTS.into(), 9), Ok(None));
    }

    #[test]
    fn nodes_are_renamed_consistently() {
        let format = TextFormat::from(FAULTS);
        let text =
            "timeout n3\ndeliver n3->n2 4\npartition {n1, n2}\ncrash n1 keep\nheal\nhold n1->n3";
        let schedule = format.parse(text).unwrap().0;
        let swapped = schedule.iter().map(|choice| swapped(*choice, 0, 2, FAULTS));

        let expected =
            "timeout n1\ndeliver n1->n2 4\npartition {n2, n3}\ncrash n3 keep\nheal\nhold n3->n1";
        assert_eq!(format.show_schedule(&Schedule(swapped.collect())), expected);
        assert!(uses_node(&schedule, 2, FAULTS) && !uses_node(&schedule, 4, FAULTS));
    }
}
