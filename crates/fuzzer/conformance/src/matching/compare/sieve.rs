//! Rules out most of the spec's messages by their numbers, before they are compared with one of the code's.

use modelfuzz_core::trace::Value;
use modelfuzz_tla::fast::Word;

use super::Comparer;

/// The number of fields that are tested. The others rarely rule out any more messages.
const TESTS: usize = 4;

pub struct Sieve<'a> {
    comparer: Comparer<'a>,
    reported: &'a Value,
    /// The shape of the last record. In a sorted set, records with the same fields are neighbours.
    shape: Option<u32>,
    /// Whether that shape has all of the reported numbers' fields.
    has_fields: bool,
    /// The positions of these fields, with their numbers.
    tests: [Option<(usize, Word)>; TESTS],
}

impl<'a> Sieve<'a> {
    pub fn new(comparer: Comparer<'a>, reported: &'a Value) -> Sieve<'a> {
        Sieve {
            comparer,
            reported,
            shape: None,
            has_fields: false,
            tests: [None; TESTS],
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

        let parts = self.comparer.evaluator.parts(word);
        let mut tests = self.tests.iter().flatten();
        self.has_fields && tests.all(|(at, number)| parts[*at] == *number)
    }

    #[inline(never)]
    fn prepare(&mut self, shape: u32) {
        (self.shape, self.has_fields, self.tests) = (Some(shape), true, [None; TESTS]);

        let numbers = self.comparer.numbers_by_name(self.reported);
        for (test, (name, number)) in self.tests.iter_mut().zip(numbers) {
            let at = self.comparer.field_position(shape, name);
            self.has_fields &= at.is_some();
            *test = at.map(|at| (at, number));
        }
    }
}
