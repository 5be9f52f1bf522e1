//! The custom mutator for libFuzzer. It edits whole choices instead of bytes.
//!
//! Three of four mutations replace the input by a new schedule. Most others keep the beginning of
//! an input and draw a new tail. Small edits alone found bugs later than random schedules did.
//!
//! New choices are best made by the [`NoveltyScheduler`](crate::scheduler::NoveltyScheduler), which
//! needs the running system. So the mutator only fills in random choices and reports where they
//! begin ([`Mutator::undecided`]). The execution then replaces them.

use crate::scheduler::{Random, random_choice};
use modelfuzz_adapter::schedule::codec::{self, CHOICE_BYTES};
use modelfuzz_adapter::schedule::{Choice, Rng};

/// Edits a draft. Returns false, and leaves the draft as it is, if the edit is not possible.
type Edit = fn(&mut Draft<'_>) -> bool;

/// The weight of new schedules.
const NEW_SCHEDULE_WEIGHT: u32 = 75;

/// The edits with their weights.
///
/// An earlier version had 17 operators and learned their weights. With these edits, 2,000
/// executions of micro_raft reach 7 % more model states. An injected bug needs as many executions
/// as before (median of 20 runs).
const EDITS: [(Edit, u32); 5] = [
    (regrow, 15),
    (insert, 2),
    (replace, 2),
    (delete, 3),
    (splice, 3),
];

/// The percentage of draws that are macros in new choices. With 10, random schedules found an
/// injected bug of a small consensus protocol in 0.21 million executions, with 5 in 0.76 million.
/// More macros reach fewer states.
const MACRO_PERCENT: u8 = 10;

/// The percentage of new tails that have the full length. The others have 5 to 45 choices.
const FULL_TAIL_PERCENT: u8 = 75;

/// The lengths of runs of choices that edits delete: mostly short.
const RUN_LENGTHS: [usize; 8] = [1, 1, 1, 2, 2, 3, 5, 8];

/// Mutates encoded schedules.
#[derive(Clone, Debug)]
pub struct Mutator {
    /// The maximum number of choices in a schedule.
    choices: usize,
    recent: Recent,
    /// Whether the next input was made by [`Mutator::mutate`] and has not been executed.
    made_next: bool,
    undecided: Option<usize>,
}

impl Mutator {
    /// Creates a mutator for schedules of at most `choices` choices.
    pub fn new(choices: usize) -> Mutator {
        Mutator {
            choices,
            recent: Recent::default(),
            made_next: false,
            undecided: None,
        }
    }

    /// Returns whether the next input to execute is a new mutation. Other inputs come from a
    /// corpus, or from libFuzzer while it minimises.
    pub fn made_next(&self) -> bool {
        self.made_next
    }

    /// Returns the index of the first choice in the next input that the execution should replace,
    /// if there is one.
    pub fn undecided(&self) -> Option<usize> {
        if self.made_next { self.undecided } else { None }
    }

    /// Reports that the last mutation was executed.
    pub fn executed(&mut self) {
        self.made_next = false;
    }

    /// Mutates the first `size` bytes in place and returns the new size, at most `max_size`.
    ///
    /// If `max_size` is smaller than `size`, libFuzzer minimises an input, and the mutator only
    /// deletes choices. The result depends only on the arguments of this call and of the calls
    /// before it.
    pub fn mutate(&mut self, bytes: &mut [u8], size: usize, max_size: usize, seed: u32) -> usize {
        self.made_next = false;
        self.undecided = None;

        let size = size.min(bytes.len());
        let max_size = max_size.min(bytes.len());
        let limit = self.choices.min(max_size / CHOICE_BYTES);

        // Not even one choice fits, so there is nothing to mutate.
        if limit == 0 {
            return size.min(max_size);
        }

        let mut rng = Rng::new(u64::from(seed));
        let choices = codec::decode(&bytes[..size], usize::MAX);
        self.recent.offer(&choices, self.choices, &mut rng);
        if max_size < size {
            return store(&shortened(choices, limit, rng), bytes);
        }

        let edit = draw_edit(&mut rng);
        let mut draft = Draft::new(choices, limit, rng, &self.recent);

        if let Some(edit) = edit
            && !draft.choices.is_empty()
        {
            // A new tail is always possible, so it replaces an edit that changed nothing.
            if !edit(&mut draft) {
                regrow(&mut draft);
            }
        } else {
            // A new schedule was drawn, or the input has no choices to edit.
            draft.draw_tail(0, limit);
        }

        self.made_next = true;
        self.undecided = draft.undecided;
        store(&draft.choices, bytes)
    }
}

/// Draws an edit, or none for a new schedule.
fn draw_edit(rng: &mut Rng) -> Option<Edit> {
    let weights = EDITS.iter().map(|(_, weight)| *weight);
    let drawn = rng
        .weighted(weights.chain([NEW_SCHEDULE_WEIGHT]))
        .expect("the weights are positive");

    // The index after the last edit means a new schedule.
    EDITS.get(drawn).map(|(edit, _)| *edit)
}

/// Deletes runs of choices, at least one, until at most `limit` choices are left.
fn shortened(choices: Vec<Choice>, limit: usize, rng: Rng) -> Vec<Choice> {
    let none = Recent::default();
    // With a limit, the draft would cut off the tail instead of deleting random runs.
    let mut draft = Draft::new(choices, usize::MAX, rng, &none);
    while delete(&mut draft) && draft.choices.len() > limit {}

    draft.choices.truncate(limit);
    draft.choices
}

/// Writes the choices to the start of the bytes and returns their length in bytes.
fn store(choices: &[Choice], bytes: &mut [u8]) -> usize {
    let encoded = codec::encode(choices);
    bytes[..encoded.len()].copy_from_slice(&encoded);
    encoded.len()
}

/// A schedule during an edit.
struct Draft<'a> {
    choices: Vec<Choice>,
    /// The maximum number of choices, at least 1.
    limit: usize,
    rng: Rng,
    recent: &'a Recent,
    /// The index of the first choice that the execution should replace.
    undecided: Option<usize>,
}

impl<'a> Draft<'a> {
    /// Creates a draft of the first `limit` choices.
    fn new(mut choices: Vec<Choice>, limit: usize, rng: Rng, recent: &'a Recent) -> Draft<'a> {
        choices.truncate(limit);
        Draft {
            choices,
            limit,
            rng,
            recent,
            undecided: None,
        }
    }

    /// Draws a position for an insertion, so that at least one new choice stays within the limit.
    fn gap(&mut self) -> usize {
        let last = self.choices.len().min(self.limit - 1);
        self.rng.within(0, last)
    }

    /// Inserts choices. Choices beyond the limit are lost.
    fn insert(&mut self, gap: usize, new: impl IntoIterator<Item = Choice>) {
        self.choices.splice(gap..gap, new);
        self.choices.truncate(self.limit);
    }

    /// Replaces all choices from `start` on by random ones, up to a length of `end`.
    fn draw_tail(&mut self, start: usize, end: usize) {
        self.choices.truncate(start);
        self.undecided = Some(start);
        Random::with_macros(MACRO_PERCENT).extend(&mut self.choices, &mut self.rng, end);
    }
}

/// Keeps a random prefix and draws a new tail (Ecoffet et al.: "Go-Explore", 2019).
fn regrow(draft: &mut Draft<'_>) -> bool {
    let start = draft.gap();
    let short = (start + draft.rng.within(5, 45)).min(draft.limit);
    let end = if draft.rng.percent(FULL_TAIL_PERCENT) {
        draft.limit
    } else {
        short
    };

    draft.draw_tail(start, end);
    true
}

/// Inserts one to three random choices.
fn insert(draft: &mut Draft<'_>) -> bool {
    let gap = draft.gap();
    let new: Vec<_> = (0..draft.rng.within(1, 3))
        .map(|_| random_choice(&mut draft.rng))
        .collect();
    draft.insert(gap, new);
    true
}

/// Replaces one choice by a random one.
fn replace(draft: &mut Draft<'_>) -> bool {
    let index = draft.rng.below(draft.choices.len());
    let new = random_choice(&mut draft.rng);

    let old = std::mem::replace(&mut draft.choices[index], new);
    old != new
}

/// Deletes one to eight choices in a row, but never all choices.
fn delete(draft: &mut Draft<'_>) -> bool {
    let max_length = draft.choices.len().saturating_sub(1);
    let length = *draft.rng.pick(&RUN_LENGTHS).expect("the list is not empty");
    let length = length.min(max_length);

    let start = draft.rng.within(0, draft.choices.len() - length);
    draft.choices.drain(start..start + length);
    length > 0
}

/// Copies a part of a recent schedule into this one. In half of all cases, the copy replaces the
/// tail.
fn splice(draft: &mut Draft<'_>) -> bool {
    let recent = draft.recent;
    let Some(other) = recent.pick(&mut draft.rng) else {
        return false;
    };

    let start = draft.rng.below(other.len());
    let gap = draft.gap();
    let end = if draft.rng.percent(50) {
        draft.choices.truncate(gap);
        other.len()
    } else {
        start + draft.rng.within(1, other.len() - start)
    };

    draft.insert(gap, other[start..end].iter().copied());
    true
}

/// The number of schedules in [`Recent`].
const MAX_RECENT: usize = 16;

/// The percentage of schedules that [`Recent`] keeps. libFuzzer applies several mutations to one
/// input in a row, so consecutive schedules are much alike.
const KEEP_PERCENT: u8 = 12;

/// A ring buffer of recent schedules, for [`splice`].
#[derive(Clone, Debug, Default)]
struct Recent {
    schedules: Vec<Vec<Choice>>,
    /// The index of the schedule that is overwritten next.
    next: usize,
}

impl Recent {
    /// Keeps the first `limit` choices of a schedule, with a probability of [`KEEP_PERCENT`] per
    /// cent.
    fn offer(&mut self, choices: &[Choice], limit: usize, rng: &mut Rng) {
        let choices = &choices[..choices.len().min(limit)];
        if !rng.percent(KEEP_PERCENT) || choices.is_empty() {
            return;
        }

        match self.schedules.get_mut(self.next) {
            Some(place) => choices.clone_into(place),
            None => self.schedules.push(choices.to_vec()),
        }
        self.next = (self.next + 1) % MAX_RECENT;
    }

    /// Returns a random schedule, which is not empty.
    fn pick(&self, rng: &mut Rng) -> Option<&[Choice]> {
        rng.pick(&self.schedules).map(Vec::as_slice)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_adapter::schedule::{Rng, Schedule};
    use proptest::collection::vec;
    use proptest::prelude::*;

    fn mutated(mutator: &mut Mutator, input: &[u8], max_size: usize, seed: u32) -> Vec<u8> {
        let mut bytes = input.to_vec();
        bytes.resize(input.len().max(max_size), 0xee);
        let size = mutator.mutate(&mut bytes, input.len(), max_size, seed);
        assert!(size <= max_size);
        bytes.truncate(size);
        bytes
    }

    fn input() -> impl Strategy<Value = Vec<u8>> {
        vec(any::<u8>(), 0..160)
    }

    /// Returns different choices.
    fn partitions(sides: std::ops::Range<u8>) -> Vec<Choice> {
        sides.map(|sides| Choice::Partition { sides }).collect()
    }

    proptest! {
        #[test]
        fn results_keep_their_bounds_and_depend_on_nothing_else(
            inputs in vec((input(), 0usize..200, any::<u32>()), 1..40),
            choices in 1usize..80,
        ) {
            let (mut first, mut second) = (Mutator::new(choices), Mutator::new(choices));
            for (input, max_size, seed) in inputs {
                let result = mutated(&mut first, &input, max_size, seed);
                prop_assert_eq!(&result, &mutated(&mut second, &input, max_size, seed));
                if max_size < input.len() {
                    prop_assert!(result.len() < input.len(), "it gets shorter");
                }
            }
        }

        #[test]
        fn minimising_deletes_choices_and_changes_none(
            input in input(),
            cut in 1usize..80,
            seed in any::<u32>(),
        ) {
            let max_size = input.len().saturating_sub(cut);
            let result = mutated(&mut Mutator::new(1000), &input, max_size, seed);

            let mut before = Schedule::from_bytes(&input, usize::MAX).0.into_iter();
            let after = Schedule::from_bytes(&result, usize::MAX).0;
            prop_assert!(after.iter().all(|choice| before.any(|old| old == *choice)));
        }

        #[test]
        fn every_edit_keeps_the_bounds_of_drafts_and_returns_whether_it_changed_them(
            input in vec(any::<u8>(), 2..160),
            other in vec(any::<u8>(), 2..160),
            spare in 0usize..40,
            seed in any::<u64>(),
        ) {
            let choices = codec::decode(&input, usize::MAX);
            let recent = Recent { schedules: vec![codec::decode(&other, usize::MAX)], next: 0 };
            let limit = choices.len() + spare;

            for (index, (edit, _)) in EDITS.into_iter().enumerate() {
                let mut draft = Draft::new(choices.clone(), limit, Rng::new(seed), &recent);
                let changed = edit(&mut draft);
                prop_assert!((1..=limit).contains(&draft.choices.len()), "edit {}", index);
                prop_assert!(changed || draft.choices == choices, "edit {}", index);
                let again = codec::decode(&codec::encode(&draft.choices), usize::MAX);
                prop_assert_eq!(again, draft.choices, "edit {}", index);
            }
        }
    }

    #[test]
    fn empty_inputs_grow_and_tiny_ones_shrink() {
        let mut mutator = Mutator::new(60);
        assert!((0..100).all(|seed| !mutated(&mut mutator, &[], 120, seed).is_empty()));
        assert!((0..100).all(|seed| mutated(&mut mutator, &[0, 0, 0, 0], 3, seed).len() == 2));
        assert!((0..100).all(|seed| mutated(&mut mutator, &[0, 0], 1, seed).len() == 1));
        assert!((0..100).all(|seed| mutated(&mut mutator, &[0], 0, seed).is_empty()));
    }

    #[test]
    fn three_of_four_mutations_are_new_schedules() {
        let mut mutator = Mutator::new(60);
        let input = codec::encode(&partitions(0..40));

        let mut undecided = Vec::new();
        for seed in 0..1000 {
            mutated(&mut mutator, &input, 120, seed);
            undecided.push(mutator.undecided());
        }

        let new = undecided.iter().filter(|start| **start == Some(0)).count();
        assert!(
            (700..820).contains(&new) && undecided.contains(&None),
            "{new} of 1000 are new schedules"
        );
    }

    #[test]
    fn a_prefix_stays_when_a_schedule_regrows() {
        let recent = Recent::default();
        let before = vec![Choice::Partition { sides: 0 }; 40];

        let mut kept = Vec::new();
        for seed in 0..500 {
            let mut draft = Draft::new(before.clone(), 60, Rng::new(seed), &recent);
            assert!(regrow(&mut draft));

            let prefix = draft.choices.iter().take_while(|kept| **kept == before[0]);
            kept.push(prefix.count());
            assert!((5..=60).contains(&draft.choices.len()));
        }

        assert!(
            kept.contains(&0) && kept.contains(&40),
            "the cut may be at either end"
        );
    }

    #[test]
    fn insertions_and_deletions_keep_the_order_of_the_rest() {
        let recent = Recent::default();
        let before = partitions(0..20);
        let is_part = |part: &[Choice], whole: &[Choice]| {
            let mut whole = whole.iter();
            part.iter().all(|choice| whole.any(|other| other == choice))
        };

        for seed in 0..100 {
            let mut draft = Draft::new(before.clone(), 60, Rng::new(seed), &recent);
            assert!(insert(&mut draft) && is_part(&before, &draft.choices));
            let longer = draft.choices.clone();
            assert!((21..=23).contains(&longer.len()));

            assert!(delete(&mut draft) && is_part(&draft.choices, &longer));
            assert!((1..=8).contains(&(longer.len() - draft.choices.len())));
        }

        let mut draft = Draft::new(before, 60, Rng::new(1), &recent);
        while delete(&mut draft) {}
        assert_eq!(draft.choices.len(), 1, "the last choice stays");
    }

    #[test]
    fn splicing_copies_a_part_of_a_recent_schedule() {
        let recent = Recent {
            schedules: vec![partitions(100..120)],
            next: 0,
        };
        let mut tails = 0;
        for seed in 0..200 {
            let mut draft = Draft::new(vec![Choice::Heal; 20], 60, Rng::new(seed), &recent);
            assert!(splice(&mut draft));

            let mut copied = draft.choices.clone();
            copied.retain(|choice| *choice != Choice::Heal);
            assert!(!copied.is_empty());
            assert!(
                copied
                    .windows(2)
                    .all(|pair| pair[0].encode()[1] + 1 == pair[1].encode()[1])
            );

            if draft.choices.ends_with(&copied) && copied.ends_with(&partitions(119..120)) {
                tails += 1;
            }
        }
        assert!((80..150).contains(&tails), "{tails} of 200");

        let none = Recent::default();
        let mut draft = Draft::new(vec![Choice::Heal; 3], 60, Rng::new(1), &none);
        assert!(!splice(&mut draft) && draft.choices.len() == 3);
    }

    #[test]
    fn the_ring_buffer_keeps_the_latest_schedules() {
        let mut recent = Recent::default();
        let mut rng = Rng::new(1);
        for sides in 0..=255 {
            recent.offer(&[Choice::Partition { sides }, Choice::Heal], 1, &mut rng);
            recent.offer(&[], 1, &mut rng);
        }

        assert_eq!(recent.schedules.len(), MAX_RECENT);
        assert!(
            recent
                .schedules
                .iter()
                .all(|schedule| matches!(schedule[..], [Choice::Partition { sides: 64.. }]))
        );
    }
}
