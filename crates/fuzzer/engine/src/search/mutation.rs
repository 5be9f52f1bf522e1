//! Mutations of the schedules that libFuzzer selects.
//!
//! ModelFuzz only swaps choices (Gulcan, Kulahcioglu Ozkan, Majumdar and Nagendra, OOPSLA 2025).
//! The other mutations are libFuzzer's, applied to choices instead of bytes.

use modelfuzz_core::schedule::codec::{CHOICE_BYTES, encode};
use modelfuzz_core::schedule::{Choice, Rng, Schedule};

use crate::scheduler::Factory;

/// The maximum number of mutations for one schedule.
const MAX_MUTATIONS: usize = 4;

/// The maximum number of neighbouring choices that one mutation inserts, deletes or passes to
/// libFuzzer.
const MAX_LENGTH: usize = 4;

/// The length of the random schedules that provide new choices. Their last choices may repair the
/// cluster, and are not used.
const RANDOM_LENGTH: usize = 4 * MAX_LENGTH;

/// A function like `LLVMFuzzerMutate`, which mutates the first `size` bytes of a buffer and returns
/// the new size.
pub type MutateBytes = fn(buffer: &mut [u8], size: usize) -> usize;

/// A way to change a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// Exchanges two choices.
    Swap,
    /// Inserts random choices.
    Insert,
    /// Deletes neighbouring choices.
    Delete,
    /// Changes a choice's node, link or count, or replaces it entirely.
    Change,
    /// Replaces the end of the schedule with the end of another input.
    CrossOver,
    /// Lets libFuzzer change the bytes of neighbouring choices.
    Bytes,
    /// Inserts a dictionary entry.
    Dictionary,
}

impl Mutation {
    /// All mutations.
    pub const ALL: [Mutation; 7] = [
        Mutation::Swap,
        Mutation::Insert,
        Mutation::Delete,
        Mutation::Change,
        Mutation::CrossOver,
        Mutation::Bytes,
        Mutation::Dictionary,
    ];
}

/// Applies mutations to schedules.
#[derive(Debug)]
pub struct Mutator {
    pub(super) factory: Factory,
    /// The entries for [`Mutation::Dictionary`].
    pub dictionary: Vec<Schedule>,
    /// The other input for [`Mutation::CrossOver`].
    pub other_input: Schedule,
    /// The function for [`Mutation::Bytes`].
    pub mutate_bytes: Option<MutateBytes>,
}

impl Mutator {
    /// Creates a mutator that draws new choices from the schedulers of a factory.
    pub fn new(factory: Factory) -> Mutator {
        Mutator {
            factory,
            dictionary: Vec::new(),
            other_input: Schedule::default(),
            mutate_bytes: None,
        }
    }

    pub(super) fn has_dictionary(&self) -> bool {
        !self.dictionary.is_empty()
    }

    /// Applies one to four random mutations.
    pub fn mutate(&self, choices: &mut Vec<Choice>, rng: &mut Rng) {
        for _ in 0..rng.within(1, MAX_MUTATIONS) {
            let weights =
                Mutation::ALL.map(|mutation| u32::from(self.is_possible(mutation, choices)));
            let index = rng.weighted(weights).expect("`Insert` is always possible");
            self.apply(Mutation::ALL[index], choices, rng);
        }
    }

    fn is_possible(&self, mutation: Mutation, choices: &[Choice]) -> bool {
        match mutation {
            Mutation::Insert => true,
            Mutation::Swap | Mutation::Delete => choices.len() > 1,
            Mutation::Change => !choices.is_empty(),
            Mutation::CrossOver => !self.other_input.0.is_empty(),
            Mutation::Bytes => self.mutate_bytes.is_some() && !choices.is_empty(),
            Mutation::Dictionary => self.has_dictionary(),
        }
    }

    /// Applies one mutation. Does nothing if the mutation lacks something, such as a dictionary.
    pub fn apply(&self, mutation: Mutation, choices: &mut Vec<Choice>, rng: &mut Rng) {
        if !self.is_possible(mutation, choices) {
            return;
        }
        let count = choices.len();

        match mutation {
            Mutation::Swap => choices.swap(rng.below(count), rng.below(count)),
            Mutation::Insert => {
                let random = self.factory.random_schedule(rng, RANDOM_LENGTH).0;
                insert(choices, &random[..rng.within(1, MAX_LENGTH)], rng);
            }
            Mutation::Delete => {
                let length = rng.within(1, MAX_LENGTH.min(count - 1));
                let start = rng.within(0, count - length);
                choices.drain(start..start + length);
            }
            Mutation::Change => self.change(&mut choices[rng.below(count)], rng),
            Mutation::CrossOver => {
                let other = &self.other_input.0;
                choices.truncate(rng.within(0, count));
                choices.extend(&other[rng.below(other.len())..]);
            }
            Mutation::Bytes => self.change_bytes(choices, rng),
            Mutation::Dictionary => {
                let entry = rng
                    .pick(&self.dictionary)
                    .expect("the mutation is possible");
                insert(choices, &entry.0, rng);
            }
        }
    }

    fn change(&self, choice: &mut Choice, rng: &mut Rng) {
        let part = rng.below(3);

        if part == 0
            && let Some(count) = choice.count_mut()
        {
            *count = rng.within(1, usize::from(Choice::MAX_COUNT)) as u8;
        } else if part <= 1 && choice.redraw_operand(rng) {
            *choice = choice.clamped();
        } else {
            *choice = self.factory.random_schedule(rng, RANDOM_LENGTH).0[0];
        }
    }

    /// Passes only some choices to libFuzzer, because an inserted byte changes all later choices.
    fn change_bytes(&self, choices: &mut Vec<Choice>, rng: &mut Rng) {
        let length = rng.within(1, MAX_LENGTH.min(choices.len()));
        let start = rng.within(0, choices.len() - length);

        let mut buffer = encode(&choices[start..start + length]);
        let size = buffer.len();
        buffer.resize(size + CHOICE_BYTES, 0);

        let mutate = self.mutate_bytes.expect("the mutation is possible");
        let size = mutate(&mut buffer, size);

        let changed = Schedule::from_bytes(&buffer, size.div_ceil(CHOICE_BYTES)).0;
        if !changed.iter().any(|new| self.factory.is_turned_off(*new)) {
            choices.splice(start..start + length, changed);
        }
    }
}

fn insert(choices: &mut Vec<Choice>, new: &[Choice], rng: &mut Rng) {
    let position = rng.within(0, choices.len());
    choices.splice(position..position, new.iter().copied());
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::Profile;
    use modelfuzz_core::operation::{Operation, Operations};
    use modelfuzz_core::schedule::ChoiceKind;
    use modelfuzz_core::schedule::fault::{FaultKind, FaultTable};

    use super::*;

    /// Applies a mutation to the schedule `tick n1` to `tick n6` 100 times, and returns the results
    /// as text.
    fn results(mutation: Mutation) -> Vec<Vec<String>> {
        let mut mutator = Mutator::new(Factory::with_policy(
            None,
            FaultTable::default(),
            &Profile::default(),
        ));
        mutator.dictionary = vec!["timeout n1\ntimeout n2".parse().unwrap()];
        mutator.other_input = "restart n1\nrestart n2".parse().unwrap();
        mutator.mutate_bytes = Some(|buffer, size| {
            buffer[1] = 8;
            size
        });

        let mutated = |seed| {
            let mut schedule: Schedule = original().join("\n").parse().unwrap();
            mutator.apply(mutation, &mut schedule.0, &mut Rng::new(seed));
            schedule.0.iter().map(ToString::to_string).collect()
        };
        (0..100).map(mutated).collect()
    }

    fn original() -> Vec<String> {
        (1..=6).map(|node| format!("tick n{node} 1")).collect()
    }

    fn is_subsequence(short: &[String], long: &[String]) -> bool {
        let mut rest = long.iter();
        short.iter().all(|one| rest.any(|other| one == other))
    }

    fn changes(result: &[String]) -> usize {
        let pairs = result.iter().zip(original());
        pairs.filter(|(one, other)| *one != other).count()
    }

    #[test]
    fn each_mutation_has_several_results() {
        for mutation in Mutation::ALL {
            let mut results = results(mutation);
            results.sort();
            results.dedup();
            assert!(results.len() >= 6, "{mutation:?}");
        }
    }

    #[test]
    fn a_swap_keeps_all_choices() {
        for mut result in results(Mutation::Swap) {
            assert!(changes(&result) <= 2);
            result.sort();
            assert_eq!(result, original());
        }
    }

    #[test]
    fn insertions_and_deletions_keep_the_order() {
        for result in results(Mutation::Insert) {
            assert!(result.len() > 6 && is_subsequence(&original(), &result));
        }
        for result in results(Mutation::Delete) {
            assert!(result.len() < 6 && is_subsequence(&result, &original()));
        }
    }

    #[test]
    fn changes_affect_one_choice() {
        for result in results(Mutation::Change) {
            assert!(result.len() == 6 && changes(&result) <= 1);
        }
        for result in results(Mutation::Bytes) {
            assert!(changes(&result) == 1 && result.contains(&"tick n9 1".to_owned()));
        }
    }

    #[test]
    fn mutated_bytes_do_not_become_a_disabled_choice() {
        let mut profile = Profile::default();
        profile.disabled.kinds.push(ChoiceKind::Timeout);

        let mut mutator = Mutator::new(Factory::with_policy(None, FaultTable::default(), &profile));
        mutator.mutate_bytes = Some(|buffer, size| {
            buffer[..size].copy_from_slice(&Choice::from_parts(ChoiceKind::Timeout, 0, 0).encode());
            size
        });

        let mut choices = vec![Choice::Heal];
        mutator.apply(Mutation::Bytes, &mut choices, &mut Rng::new(1));
        assert_eq!(choices, [Choice::Heal]);
    }

    #[test]
    fn no_mutation_adds_a_fault_or_an_operation_that_is_turned_off() {
        const FAULTS: FaultTable = FaultTable(&[FaultKind::new("on"), FaultKind::new("off")]);
        let operations = [Operation::new("on"), Operation::new("off").with_weight(0)];
        let profile = Profile {
            operations: Operations::new(operations).unwrap(),
            unused: vec![ChoiceKind::Fault(1)],
            ..Profile::default()
        };

        // These bytes select the fault and the operation.
        let mut mutator = Mutator::new(Factory::with_policy(None, FAULTS, &profile));
        mutator.mutate_bytes = Some(|buffer, size| {
            buffer[2..4].fill(1);
            size
        });

        for seed in 0..500 {
            let mut choices = Vec::from(
                [ChoiceKind::Fault(0), ChoiceKind::Call].map(|kind| Choice::from_parts(kind, 0, 0)),
            );
            mutator.mutate(&mut choices, &mut Rng::new(seed));

            for choice in choices {
                match choice {
                    Choice::Fault(fault) => assert_eq!(fault.kind, 0),
                    Choice::Call { call, .. } => assert_eq!(call.operation, 0),
                    _ => {}
                }
            }
        }
    }

    #[test]
    fn crossover_joins_a_prefix_and_a_suffix() {
        for result in results(Mutation::CrossOver) {
            let length = result.iter().take_while(|text| text.starts_with("tick"));
            assert!(original().starts_with(&result[..length.count()]));
            assert_eq!(result.last().unwrap(), "restart n2");
        }
    }

    #[test]
    fn dictionary_entries_are_inserted_whole() {
        for result in results(Mutation::Dictionary) {
            assert!(result.join(", ").contains("timeout n1, timeout n2"));
            assert!(is_subsequence(&original(), &result));
        }
    }
}
