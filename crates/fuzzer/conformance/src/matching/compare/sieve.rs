//! Rules out most of the spec's messages by their numbers, before they are compared with one of the code's.

use modelfuzz_core::trace::Value;
use modelfuzz_tla::fast::Word;
use smallvec::SmallVec;

use super::Comparer;

/// The number of fields that are tested. The others rarely rule out any more messages.
const TESTS: usize = 4;

pub struct Sieve<'a> {
    comparer: Comparer<'a>,
    reported: &'a Value,
    /// The shape of the last record. In a sorted set, records with the same fields are neighbours.
    shape: Option<u32>,
    /// The positions of the reported numbers' fields in that shape, with the numbers. It is `None` if one is missing.
    tests: Option<SmallVec<(usize, Word), TESTS>>,
}

impl<'a> Sieve<'a> {
    pub fn new(comparer: Comparer<'a>, reported: &'a Value) -> Sieve<'a> {
        Sieve {
            comparer,
            reported,
            shape: None,
            tests: None,
        }
    }

    /// Returns false only if a value does not match the reported one.
    #[inline(always)]
    pub fn admits(&mut self, word: Word) -> bool {
        let Some(shape) = self.comparer.evaluator.shape_of(word) else {
            return true;
        };
        if self.shape != Some(shape) {
            self.prepare(shape);
        }

        self.tests.as_ref().is_some_and(|tests| {
            let parts = self.comparer.evaluator.parts(word);
            tests.iter().all(|(at, number)| parts[*at] == *number)
        })
    }

    #[inline(never)]
    fn prepare(&mut self, shape: u32) {
        let numbers = self.comparer.numbers_by_name(self.reported).take(TESTS);
        let tests = numbers
            .map(|(name, number)| Some((self.comparer.field_position(shape, name)?, number)));
        (self.shape, self.tests) = (Some(shape), tests.collect());
    }
}
