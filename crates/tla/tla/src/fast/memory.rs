//! Access to the states and values in the fast evaluator's memory.

use std::rc::Rc;

use super::heap::Heap;
use super::machine::Machine;
use super::word::tag;
use super::{FastEvaluator, Kind, StateRef, Word};
use crate::hash::{Map, stable64};
use crate::state::State;
use crate::value::{Shape, Symbol, Value, fingerprint};

/// Copies states out of one evaluator. Like the originals, the copies share their common parts.
#[derive(Debug, Default)]
pub struct SharedValues {
    /// The fingerprint tells apart the values that have occupied one offset at different times.
    known: Map<(u64, u64), Value>,
}

impl SharedValues {
    /// Returns the state whose variables have these values.
    pub fn export(&mut self, evaluator: &FastEvaluator, values: &[Word]) -> State {
        let heap = &evaluator.machine.heap;
        State::from_values(values.iter().map(|word| self.value(heap, *word)))
    }

    fn value(&mut self, heap: &Heap, word: Word) -> Value {
        if !word.is_placed() {
            return heap.export(word);
        }

        let key = (word.0, heap.fingerprint(word));
        if let Some(value) = self.known.get(&key) {
            return value.clone();
        }

        let value = heap.export_with(word, |part| self.value(heap, part));
        self.known.insert(key, value.clone());
        value
    }
}

/// Memory and values.
impl FastEvaluator {
    /// Discards all states and values that were added after [`FastEvaluator::prepare`].
    pub fn reset(&mut self) {
        self.machine.heap.reset();
        self.exported = None;
        self.intermediate.clear();
        if let Some(steps) = &mut self.steps {
            steps.clear();
        }
    }

    /// Discards the states and values that were added since the memory had this
    /// [size](FastEvaluator::size), except those that [`FastEvaluator::prepare`] has kept.
    pub fn truncate(&mut self, size: usize) {
        let size = size.max(self.machine.heap.kept().0);
        self.machine.heap.truncate(size);
        self.exported.take_if(|(state, _)| state.0 as usize >= size);
        if !self.intermediate.is_empty() {
            self.intermediate
                .retain(|state, _| (*state as usize) < size);
        }
    }

    /// Returns the memory size in 8-byte words.
    #[inline]
    pub fn size(&self) -> usize {
        self.machine.heap.len()
    }

    /// Estimates the size of the memory in bytes, including the strings, which survive a reset.
    pub fn bytes(&self) -> usize {
        self.machine.heap.bytes()
    }

    /// Adds a state.
    pub fn import(&mut self, state: &State) -> StateRef {
        let words: Vec<Word> = state
            .values()
            .iter()
            .map(|value| self.machine.heap.import(value))
            .collect();
        self.add_state(&words)
    }

    /// Adds a copy of a state in which one variable has another value.
    pub fn with_value(&mut self, state: StateRef, variable: usize, value: Word) -> StateRef {
        let mut words = self.values(state).to_vec();
        words[variable] = value;
        self.add_state(&words)
    }

    /// Adds a copy of a function with another value at this position. Returns `None` if it is too large.
    pub fn with_part(&mut self, function: Word, at: usize, value: Word) -> Option<Word> {
        self.machine.heap.with_value(function, at, value)
    }

    /// Adds words that begin with the variables of a state.
    pub fn add_state(&mut self, words: &[Word]) -> StateRef {
        let place = self.machine.heap.add_words(words);
        StateRef(u32::try_from(place).expect("the heap has fewer than 2^32 words"))
    }

    /// Returns a copy of a state that is independent of this evaluator.
    pub fn export(&self, state: StateRef) -> State {
        State::from_values(
            self.values(state)
                .iter()
                .map(|value| self.machine.heap.export(*value)),
        )
    }

    /// Returns the values of the variables in a state.
    #[inline]
    pub fn values(&self, state: StateRef) -> &[Word] {
        self.machine.heap.words(state.0 as usize, self.variables)
    }

    /// Returns whether two values are the same.
    #[inline]
    pub fn same(&self, one: Word, other: Word) -> bool {
        self.machine.heap.same(one, other)
    }

    /// Returns the [fingerprint](Value::fingerprint) of a value.
    #[inline]
    pub fn fingerprint(&self, value: Word) -> u64 {
        self.machine.heap.fingerprint(value)
    }

    /// Returns the [fingerprint](State::fingerprint) of a state.
    pub fn state_fingerprint(&self, state: StateRef) -> u64 {
        State::fingerprint_of(
            self.values(state)
                .iter()
                .map(|value| self.fingerprint(*value)),
        )
    }

    /// Returns whether two states have the same values.
    pub fn is_same_state(&self, one: StateRef, other: StateRef) -> bool {
        self.values(one)
            .iter()
            .zip(self.values(other))
            .all(|(one, other)| self.same(*one, *other))
    }

    /// Returns a copy of a value that is independent of this evaluator.
    pub fn value(&self, word: Word) -> Value {
        self.machine.heap.export(word)
    }

    /// Returns the kind of a value.
    #[inline]
    pub fn kind(&self, value: Word) -> Kind {
        match value.tag() {
            tag::MODEL => Kind::Model,
            tag::SET => Kind::Set,
            tag::SEQ => Kind::Seq,
            tag::RECORD => Kind::Record,
            tag::FUNCTION => Kind::Function,
            _ => Kind::Other,
        }
    }

    /// Returns the function argument, sequence index or field name for a position in
    /// [`FastEvaluator::parts`].
    #[inline]
    pub fn key(&self, function: Word, at: usize) -> Word {
        self.machine.heap.key(function, at)
    }

    /// Returns a number that two records share if they have the same fields, or `None` for other values.
    #[inline]
    pub fn shape_of(&self, record: Word) -> Option<u32> {
        (record.tag() == tag::RECORD).then(|| self.machine.heap.head(record).0 as u32)
    }

    /// Returns the position of a field in the [parts](FastEvaluator::parts) of the records with a shape.
    #[inline]
    pub fn field_position(&self, shape: u32, name: &str) -> Option<usize> {
        let wanted = fingerprint::of_string(stable64(name.as_bytes()));
        let names = self.machine.heap.field_fingerprints(shape);
        names.iter().position(|name| *name == wanted)
    }

    /// Returns the domain of a [`Kind::Function`] in ascending order, or nothing for other values.
    #[inline]
    pub fn keys(&self, function: Word) -> &[Word] {
        if function.tag() == tag::FUNCTION {
            self.parts(self.machine.heap.head(function))
        } else {
            &[]
        }
    }

    /// Returns the parts of a sequence, set, record or function.
    #[inline]
    pub fn parts(&self, value: Word) -> &[Word] {
        if value.is_placed() && value.tag() != tag::FOREIGN {
            self.machine.heap.items(value)
        } else {
            &[]
        }
    }

    /// Returns the text of a string, or `None` for other values.
    #[inline]
    pub fn text(&self, value: Word) -> Option<&str> {
        (value.tag() == tag::STRING).then(|| self.machine.heap.symbol(value).as_str())
    }

    /// Returns the text of a string or the name of a model value, or `None` for other values.
    #[inline]
    pub fn name(&self, value: Word) -> Option<&str> {
        matches!(value.tag(), tag::STRING | tag::MODEL)
            .then(|| self.machine.heap.symbol(value).as_str())
    }

    /// Compares two [parts](FastEvaluator::parts) or keys in the order used for set elements.
    pub fn order(&self, one: Word, other: Word) -> std::cmp::Ordering {
        self.machine.heap.compare(one, other)
    }

    /// Adds a value.
    pub fn add(&mut self, value: &Value) -> Word {
        self.machine.heap.import(value)
    }

    /// Returns a string.
    pub fn string(&mut self, text: &Symbol) -> Word {
        self.machine.heap.name(tag::STRING, text)
    }

    /// Adds a sequence. Returns `None` if it is too large.
    pub fn add_seq(&mut self, items: &[Word]) -> Option<Word> {
        self.machine.heap.add_seq(items)
    }

    /// Adds a set. Returns `None` if it is too large, or if its elements cannot be compared.
    pub fn add_set(&mut self, items: &[Word]) -> Option<Word> {
        let Machine { heap, scratch, .. } = &mut self.machine;
        scratch.set_values(items);
        heap.set_of(&mut scratch.values)
    }

    /// Returns a record's shape number.
    pub fn shape(&mut self, shape: &Rc<Shape>) -> u32 {
        self.machine.heap.shape(shape)
    }

    /// Adds a record with the values of its fields, in shape order. Returns `None` if it is too
    /// large.
    pub fn add_record(&mut self, shape: u32, values: &[Word]) -> Option<Word> {
        self.machine.heap.add_record(shape, values)
    }
}
