//! Frees the states that a search has rejected, by moving those that it keeps.

use super::heap::Heap;
use super::word::tag;
use super::{FastEvaluator, StateRef, Word};
use crate::hash::Map;

impl FastEvaluator {
    /// Like [`FastEvaluator::truncate`], but keeps these states and updates their references.
    pub fn compact(&mut self, size: usize, states: &mut [&mut StateRef]) {
        let size = size.max(self.machine.heap.kept().0);
        let mut survivors = Survivors {
            heap: &self.machine.heap,
            variables: self.variables,
            start: size,
            words: Vec::new(),
            places: Map::default(),
        };

        // The recorded steps must stay in the order of their states.
        states.sort_by_key(|state| state.0);

        let mut intermediate = Vec::new();
        let mut steps = Vec::new();
        for state in states.iter_mut().filter(|state| state.0 as usize >= size) {
            let old = **state;
            **state = survivors.state(old);

            if let Some(path) = self.intermediate.get(&old.0) {
                let path = path.iter().map(|between| survivors.state(*between));
                intermediate.push((state.0, path.collect()));
            }
            if let Some(step) = self.step_to(old) {
                let args = Vec::from_iter(step.args.iter().map(|arg| survivors.value(*arg)));
                steps.push((survivors.state(step.before), step.action, args, **state));
            }
        }

        let words = survivors.words;
        self.truncate(size);
        self.machine.heap.add_words(&words);
        self.intermediate.extend(intermediate);
        for (before, action, args, after) in steps {
            self.record(before, action, &args, &[after]);
        }
    }
}

/// The words that will follow the first `start` words of the heap.
struct Survivors<'h> {
    heap: &'h Heap,
    variables: usize,
    start: usize,
    words: Vec<Word>,
    /// The new offset of each value and state, by its old one.
    places: Map<usize, usize>,
}

impl Survivors<'_> {
    fn state(&mut self, state: StateRef) -> StateRef {
        let place = state.0 as usize;
        StateRef(self.block(place, self.heap.words(place, self.variables), 0) as u32)
    }

    fn value(&mut self, value: Word) -> Word {
        if !value.is_placed() || value.tag() == tag::FOREIGN {
            return value;
        }

        // The second word of the header is a value only if it is a function's domain.
        let plain = if value.tag() == tag::FUNCTION { 1 } else { 2 };
        let place = self.block(value.place(), self.heap.with_header(value), plain);
        value.moved(place).expect("the heap does not grow")
    }

    /// Copies the words at an offset once, and returns their new offset. All but the first `plain`
    /// words are values.
    fn block(&mut self, place: usize, words: &[Word], plain: usize) -> usize {
        if place < self.start {
            return place;
        }
        if let Some(new) = self.places.get(&place) {
            return *new;
        }

        let first = self.words.len();
        self.places.insert(place, self.start + first);
        self.words.extend_from_slice(words);
        for (at, word) in words.iter().enumerate().skip(plain) {
            self.words[first + at] = self.value(*word);
        }
        self.start + first
    }
}
