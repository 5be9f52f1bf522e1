//! Enumerates the pairs of relations that hold together.
//!
//! A node with 60 relations has 1,800 pairs, nearly all of which are common or already reported.
//! Each relation therefore keeps a bit set of partners to skip, which handles 64 pairs at a time.

use modelfuzz_tla::hash::Map;

use super::scalar::mix;
use super::{Feature, Sink};

/// A bit set over the relations in one [`Table`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RelationSet(Vec<u64>);

impl RelationSet {
    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn copy_from(&mut self, other: &RelationSet) {
        self.0.clone_from(&other.0);
    }

    fn insert(&mut self, number: usize) {
        if self.0.len() <= number / 64 {
            self.0.resize(number / 64 + 1, 0);
        }
        self.0[number / 64] |= 1 << (number % 64);
    }

    fn iter(&self) -> impl Iterator<Item = usize> {
        let words = self.0.iter().enumerate();
        words.flat_map(|(index, word)| bits(*word).map(move |bit| index * 64 + bit))
    }
}

/// The execution in which pairs occur.
#[derive(Clone, Copy, Debug, Default)]
pub struct Round {
    /// A unique, non-zero execution number.
    pub number: u64,
    /// Whether the sink also needs the features it has marked as common.
    pub is_complete: bool,
}

/// The relations of nodes, or the relations of one message type.
///
/// Relations are numbered in discovery order, but features depend only on their hashes.
#[derive(Debug, Default)]
pub struct Table {
    numbers: Map<u64, usize>,
    /// The hash of each relation, combined with the kind of the table.
    hashes: Vec<u64>,
    /// The partners of each relation.
    partners: Vec<Partners>,
}

/// The partners to skip for one relation.
#[derive(Debug, Default)]
struct Partners {
    /// The number of the round for which `reported` is valid.
    round: u64,
    words: Vec<Skipped>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Skipped {
    common: u64,
    reported: u64,
}

impl Table {
    pub fn len(&self) -> usize {
        self.hashes.len()
    }

    /// Replaces the content of `set` with these relations.
    pub fn collect(&mut self, kind: u64, relations: &[u64], set: &mut RelationSet) {
        set.clear();
        self.extend(kind, relations, set);
    }

    /// Adds relations to `set`.
    pub fn extend(&mut self, kind: u64, relations: &[u64], set: &mut RelationSet) {
        for relation in relations {
            let number = match self.numbers.get(relation) {
                Some(number) => *number,
                None => self.add(kind, *relation),
            };
            set.insert(number);
        }
    }

    #[cold]
    fn add(&mut self, kind: u64, relation: u64) -> usize {
        let number = self.len();
        self.numbers.insert(relation, number);
        self.hashes.push(mix(kind, relation));
        self.partners.push(Partners::default());
        number
    }

    /// Reports each relation of a set, and each pair of them.
    pub fn report_pairs(&mut self, set: &RelationSet, round: Round, sink: &mut dyn Sink) {
        for number in set.iter() {
            // The relation with the larger number reports the pair.
            let earlier = &set.0[..=number / 64];
            let last_mask = u64::MAX >> (63 - number % 64);

            let hash = self.hashes[number];
            self.partners[number].report(earlier, last_mask, round, |partner| {
                sink.add(feature(hash, self.hashes[partner]))
            });
        }
    }
}

impl Partners {
    /// Calls `report` for each partner that is not skipped. `last_mask` selects partners from the
    /// last word. `report` returns whether the pair is common.
    #[inline]
    fn report(
        &mut self,
        partners: &[u64],
        last_mask: u64,
        round: Round,
        mut report: impl FnMut(usize) -> bool,
    ) {
        if self.round != round.number {
            self.round = round.number;
            for word in &mut self.words {
                word.reported = if round.is_complete { 0 } else { word.common };
            }
        }
        if self.words.len() < partners.len() {
            self.words.resize(partners.len(), Skipped::default());
        }

        for (index, (skipped, word)) in self.words.iter_mut().zip(partners).enumerate() {
            let mut new = word & !skipped.reported;
            if index + 1 == partners.len() {
                new &= last_mask;
            }
            skipped.reported |= new;

            for bit in bits(new) {
                if report(index * 64 + bit) {
                    skipped.common |= 1 << bit;
                }
            }
        }
    }
}

/// Returns the feature of two relations, in any order.
fn feature(one: u64, other: u64) -> Feature {
    Feature::from_hash(mix(one.min(other), one.max(other)))
}

/// Returns the positions of a word's set bits.
#[inline]
fn bits(mut word: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = word.trailing_zeros() as usize;
        word &= word.checked_sub(1)?;
        Some(lowest)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A sink that marks every feature as common.
    struct AllCommon(Vec<Feature>);

    impl Sink for AllCommon {
        fn add(&mut self, feature: Feature) -> bool {
            self.0.push(feature);
            true
        }
    }

    fn pairs(table: &mut Table, relations: &[u64], number: u64, is_complete: bool) -> Vec<Feature> {
        let mut set = RelationSet::default();
        table.collect(0, relations, &mut set);

        let mut sink = AllCommon(Vec::new());
        table.report_pairs(
            &set,
            Round {
                number,
                is_complete,
            },
            &mut sink,
        );
        sink.0.sort();
        sink.0
    }

    #[test]
    fn each_pair_is_reported_once_in_any_order_of_discovery() {
        for count in [1, 63, 64, 65, 130] {
            let mut relations: Vec<u64> = (0..count).collect();
            let forwards = pairs(&mut Table::default(), &relations, 1, false);
            assert_eq!(forwards.len() as u64, count * (count + 1) / 2);

            relations.reverse();
            assert_eq!(pairs(&mut Table::default(), &relations, 1, false), forwards);
        }
    }

    #[test]
    fn only_a_complete_round_repeats_common_pairs() {
        let table = &mut Table::default();
        let first = pairs(table, &[1, 2], 1, false);

        assert_eq!(pairs(table, &[1, 2], 2, false), []);
        assert_eq!(pairs(table, &[1, 2], 3, true), first);
        assert_eq!(pairs(table, &[1, 2], 3, true), []);
    }
}
