//! The heap: the sets, sequences, records and functions to which words refer.
//!
//! A value in the heap has three parts: its fingerprint, a word that depends on the kind (the
//! record's shape number or the function's domain), and its items. Values never change, and the
//! heap only grows until it is [reset](Heap::reset).

use std::cell::Cell;
use std::cmp::Ordering;
use std::rc::Rc;

use super::word::{Word, tag};
use crate::cold_sort;
use crate::hash::Map;
use crate::value::{Record, Seq, Set, Shape, Symbol, Value, fingerprint};

/// The number of words before the items of a value.
const HEADER: usize = 2;

/// The size limit for storing a set such as `SUBSET S` in enumerated form.
pub const MAX_ENUMERATED: usize = 4_096;

/// The maximum nesting depth of an imported value. Deeper values become foreign.
const MAX_IMPORTED_DEPTH: usize = 59;

/// The approximate number of bytes that a name needs in addition to its text.
const NAME_OVERHEAD: usize = 128;

/// A string or the name of a model value.
struct Name {
    symbol: Symbol,
    /// The fingerprints as a string and as a model value.
    string: u64,
    model: u64,
    /// The type of the model value with this name: the first letter in a name such as `S_1`.
    model_type: Option<u8>,
    /// The position in the order of all names, or [`UNRANKED`] if the name was added later.
    rank: u32,
}

const UNRANKED: u32 = u32::MAX;

/// The field names of a record.
struct Fields {
    shape: Rc<Shape>,
    names: Box<[Word]>,
}

/// The memory for values.
#[derive(Default)]
pub struct Heap {
    words: Vec<Word>,
    names: Vec<Name>,
    numbers: Map<Symbol, u32>,
    /// The memory for names and shapes, in bytes.
    name_bytes: usize,
    shapes: Vec<Fields>,
    foreign: Vec<Value>,
    /// The spec's constant sets, keyed by fingerprint. Functions with an equal domain share the
    /// set.
    domains: Map<u64, Word>,
    /// Memory for importing values.
    imported: Vec<Word>,
    /// The numbers of words and foreign values that survive [`Heap::reset`].
    kept: (usize, usize),
    /// Where [`Heap::position`] last found an element of a large set.
    pub(super) last_position: Cell<usize>,
    /// The number of words that have been discarded.
    discarded: usize,
}

/// Storage.
impl Heap {
    /// Preserves all existing values across heap resets.
    pub fn keep(&mut self) {
        self.kept = (self.words.len(), self.foreign.len());

        // Ranks are faster to compare than strings.
        let mut order: Vec<&mut Name> = self.names.iter_mut().collect();
        cold_sort::sort_by(&mut order, |a, b| a.symbol.cmp(&b.symbol));
        for (name, rank) in order.into_iter().zip(0..) {
            name.rank = rank;
        }
    }

    /// Discards all values that were added since the last call to [`Heap::keep`].
    pub fn reset(&mut self) {
        self.truncate(self.kept.0);
        self.foreign.truncate(self.kept.1);
    }

    /// Registers a set for subsequently imported functions to share as their domain.
    pub fn share_domain(&mut self, set: Word) {
        if set.tag() == tag::SET {
            self.domains.entry(self.fingerprint(set)).or_insert(set);
        }
    }

    /// Returns the numbers of words and foreign values that survive [`Heap::reset`].
    #[inline]
    pub fn kept(&self) -> (usize, usize) {
        self.kept
    }

    /// Returns the number of words in the heap.
    #[inline]
    #[expect(
        clippy::len_without_is_empty,
        reason = "the length is only used as an offset"
    )]
    pub fn len(&self) -> usize {
        self.words.len()
    }

    /// Estimates the heap's memory usage, in bytes.
    pub fn bytes(&self) -> usize {
        self.words.len() * size_of::<Word>() + self.name_bytes
    }

    /// Discards all values after the first `len` words. No word may refer to them any more.
    #[inline]
    pub fn truncate(&mut self, len: usize) {
        self.discarded += self.words.len().saturating_sub(len);
        self.words.truncate(len);
    }

    /// Returns the number of words that have ever held a value.
    pub fn allocated(&self) -> usize {
        self.discarded + self.words.len()
    }

    /// Returns whether a word still refers to a value with this fingerprint, whatever was discarded since.
    #[inline]
    pub fn still_has(&self, value: Word, fingerprint: u64) -> bool {
        !value.is_placed() || self.words.get(value.place()) == Some(&Word(fingerprint))
    }

    /// Adds words without a header, such as the variables of a state. Returns their offset.
    pub fn add_words(&mut self, words: &[Word]) -> usize {
        self.words.extend_from_slice(words);
        self.words.len() - words.len()
    }

    /// Returns words that [`Heap::add_words`] added.
    #[inline]
    pub fn words(&self, place: usize, len: usize) -> &[Word] {
        &self.words[place..place + len]
    }

    /// Returns the items of a value in the heap: elements, or values of fields or arguments.
    #[inline]
    pub fn items(&self, value: Word) -> &[Word] {
        self.words(value.place() + HEADER, value.len())
    }

    /// Returns the fingerprint, the domain or shape, and the items of a value in the heap.
    #[inline]
    pub fn with_header(&self, value: Word) -> &[Word] {
        self.words(value.place(), HEADER + value.len())
    }

    /// Returns one item of a value in the heap, or `None` if the value has too few items.
    #[inline]
    pub fn item(&self, value: Word, at: usize) -> Option<Word> {
        if at < value.len() {
            Some(self.words[value.place() + HEADER + at])
        } else {
            None
        }
    }

    /// Returns the domain of a function, or a record's shape number.
    #[inline]
    pub fn head(&self, value: Word) -> Word {
        self.words[value.place() + 1]
    }

    /// Adds a value with known fingerprint. Returns `None` if it is too large.
    #[inline]
    pub fn add(&mut self, tag: u64, hash: u64, head: Word, items: &[Word]) -> Option<Word> {
        let mut deepest = items.iter().fold(0, |depth, item| item.depth().max(depth));
        if tag == tag::FUNCTION {
            deepest = deepest.max(head.depth());
        }
        let word = Word::placed(tag, deepest + 1, items.len(), self.words.len())?;

        self.words.reserve(HEADER + items.len());
        self.words.push(Word(hash));
        self.words.push(head);
        self.words.extend_from_slice(items);
        Some(word)
    }

    /// Returns a copy of a value with one item replaced and a new fingerprint.
    #[inline]
    pub fn replaced(&mut self, value: Word, hash: u64, at: usize, item: Word) -> Option<Word> {
        let place = self.words.len();
        // The depth never shrinks, because the exact depth would need a pass over all items.
        let depth = value.depth().max(item.depth() + 1);
        let word = Word::placed(value.tag(), depth, value.len(), place)?;

        let first = value.place();
        self.words
            .extend_from_within(first..first + HEADER + value.len());
        self.words[place] = Word(hash);
        self.words[place + HEADER + at] = item;
        Some(word)
    }

    /// Returns a copy of a set or sequence with one more item and a new fingerprint.
    #[inline]
    pub fn inserted(&mut self, value: Word, hash: u64, at: usize, item: Word) -> Option<Word> {
        let place = self.words.len();
        let depth = value.depth().max(item.depth() + 1);
        let word = Word::placed(value.tag(), depth, value.len() + 1, place)?;

        let first = value.place() + HEADER;
        self.words.reserve(HEADER + value.len() + 1);
        self.words.push(Word(hash));
        self.words.push(Word::NONE);
        self.words.extend_from_within(first..first + at);
        self.words.push(item);
        self.words
            .extend_from_within(first + at..first + value.len());
        Some(word)
    }
}

/// Fingerprints, which are equal to those of [`Value`].
impl Heap {
    /// Returns the fingerprint of a value.
    #[inline(always)]
    pub fn fingerprint(&self, value: Word) -> u64 {
        match value.tag() {
            // The signed shift removes the tag and keeps the sign.
            tag::INT => fingerprint::of_int(value.0 as i64 >> 4),
            tag::BOOL => fingerprint::of_bool(value == Word::TRUE),
            tag::STRING => self.names[value.number()].string,
            tag::MODEL => self.names[value.number()].model,
            tag::FOREIGN => self.foreign_fingerprint(value),
            _ => self.words[value.place()].0,
        }
    }

    #[cold]
    #[inline(never)]
    fn foreign_fingerprint(&self, value: Word) -> u64 {
        self.foreign[value.number()].fingerprint()
    }

    /// Returns the text of a string or model value.
    #[inline]
    pub fn symbol(&self, value: Word) -> &Symbol {
        &self.names[value.number()].symbol
    }

    /// Compares two strings or two model values by name.
    #[inline]
    pub fn compare_names(&self, a: Word, b: Word) -> Ordering {
        let (a, b) = (&self.names[a.number()], &self.names[b.number()]);
        if a.rank == UNRANKED || b.rank == UNRANKED {
            a.symbol.cmp(&b.symbol)
        } else {
            a.rank.cmp(&b.rank)
        }
    }

    /// Returns the type of a value if it is a model value with a type.
    #[inline]
    pub fn model_type(&self, value: Word) -> Option<u8> {
        if value.tag() != tag::MODEL {
            return None;
        }
        self.names[value.number()].model_type
    }

    /// Returns an element's contribution to its set's fingerprint.
    #[inline]
    pub fn set_term(&self, element: Word) -> u64 {
        fingerprint::element(self.fingerprint(element))
    }

    /// Returns an item's contribution to its sequence's fingerprint. `at` is zero-based.
    #[inline]
    pub fn seq_term(&self, at: usize, element: Word) -> u64 {
        fingerprint::at(at as u64 + 1, self.fingerprint(element))
    }

    /// Returns an entry's contribution to its function's or record's fingerprint.
    #[inline]
    pub fn entry_term(&self, key: Word, value: Word) -> u64 {
        fingerprint::entry(self.fingerprint(key), self.fingerprint(value))
    }
}

/// New values. The functions return `None` if a value is too large.
impl Heap {
    /// Adds a set with elements in strictly ascending order.
    pub fn add_set(&mut self, elements: &[Word]) -> Option<Word> {
        let mut hash = fingerprint::SET;
        for element in elements {
            hash = hash.wrapping_add(self.set_term(*element));
        }

        self.add(tag::SET, hash, Word::NONE, elements)
    }

    pub fn add_seq(&mut self, elements: &[Word]) -> Option<Word> {
        let mut hash = fingerprint::SEQ;
        for (at, element) in elements.iter().enumerate() {
            hash = hash.wrapping_add(self.seq_term(at, *element));
        }

        self.add(tag::SEQ, hash, Word::NONE, elements)
    }

    /// Adds a record with the values of its fields, in shape order.
    #[inline(never)]
    pub fn add_record(&mut self, shape: u32, values: &[Word]) -> Option<Word> {
        let keys = self.shapes[shape as usize].shape.hashes();
        let mut hash = fingerprint::RECORD;
        for (key, value) in keys.iter().zip(values) {
            hash = hash.wrapping_add(fingerprint::entry(*key, self.fingerprint(*value)));
        }

        self.add(tag::RECORD, hash, Word(u64::from(shape)), values)
    }

    /// Adds a function. The result is a sequence if the domain is `1..n` or empty, and a record if
    /// the domain contains only strings.
    pub fn add_function(&mut self, domain: Word, values: &[Word]) -> Option<Word> {
        let keys = self.items(domain);
        let (Some(first), Some(last)) = (keys.first(), keys.last()) else {
            return self.add_seq(&[]);
        };

        // The keys are sorted, so the first and the last key decide the kind.
        if first.to_int() == Some(1) && last.to_int() == Some(keys.len() as i64) {
            return self.add_seq(values);
        }
        if first.tag() == tag::STRING && last.tag() == tag::STRING {
            let names = keys.iter().map(|key| self.symbol(*key).clone()).collect();
            let shape = self.shape(&Shape::new(names));
            return self.add_record(shape, values);
        }

        let mut hash = fingerprint::FUNCTION;
        for (key, value) in keys.iter().zip(values) {
            hash = hash.wrapping_add(self.entry_term(*key, *value));
        }
        self.add(tag::FUNCTION, hash, domain, values)
    }

    /// Returns the word for a string or model value.
    pub fn name(&mut self, tag: u64, symbol: &Symbol) -> Word {
        if let Some(number) = self.numbers.get(symbol) {
            return Word::name(tag, *number);
        }

        let number = self.names.len() as u32;
        let model_type = match symbol.as_str().as_bytes() {
            [letter, b'_', _, ..] => Some(*letter),
            _ => None,
        };

        self.names.push(Name {
            symbol: symbol.clone(),
            string: fingerprint::of_string(symbol.hash()),
            model: fingerprint::of_model(symbol.hash()),
            model_type,
            rank: UNRANKED,
        });
        self.name_bytes += NAME_OVERHEAD + symbol.as_str().len();
        self.numbers.insert(symbol.clone(), number);
        Word::name(tag, number)
    }

    /// Returns the number of a shape.
    pub fn shape(&mut self, shape: &Rc<Shape>) -> u32 {
        // Most records share a shape with the spec, and pointers are faster to compare than names.
        let known = self
            .shapes
            .iter()
            .position(|known| Rc::ptr_eq(&known.shape, shape));
        if let Some(at) =
            known.or_else(|| self.shapes.iter().position(|known| *known.shape == **shape))
        {
            return at as u32;
        }

        let names = shape
            .names()
            .iter()
            .map(|name| self.name(tag::STRING, name))
            .collect();
        self.name_bytes += NAME_OVERHEAD + 3 * size_of::<Word>() * shape.len();
        self.shapes.push(Fields {
            shape: shape.clone(),
            names,
        });
        self.shapes.len() as u32 - 1
    }

    /// Returns the fingerprints of a shape's field names.
    #[inline]
    pub fn field_fingerprints(&self, shape: u32) -> &[u64] {
        self.shapes[shape as usize].shape.hashes()
    }

    /// Returns a shape's field names, in the same order as the values.
    #[inline]
    pub fn field_names(&self, shape: u32) -> &[Word] {
        &self.shapes[shape as usize].names
    }
}

/// Conversion.
impl Heap {
    /// Returns the word for a value. Values that do not fit become foreign.
    pub fn import(&mut self, value: &Value) -> Word {
        let len = self.words.len();
        let mut items = std::mem::take(&mut self.imported);
        let word = if value.depth() as usize <= MAX_IMPORTED_DEPTH {
            self.import_part(value, &mut items)
        } else {
            None
        };
        items.clear();
        self.imported = items;

        if let Some(word) = word {
            return word;
        }

        // Drop the parts that did fit.
        self.words.truncate(len);
        self.foreign.push(value.clone());
        Word::name(tag::FOREIGN, self.foreign.len() as u32 - 1)
    }

    /// Imports a value. `items` holds the parts of the values around it.
    fn import_part(&mut self, value: &Value, items: &mut Vec<Word>) -> Option<Word> {
        let (tag, head, parts) = match value {
            Value::Bool(value) => return Some(Word::bool(*value)),
            Value::Int(value) => return Word::int(*value),
            Value::Str(symbol) => return Some(self.name(tag::STRING, symbol)),
            Value::Model(symbol) => return Some(self.name(tag::MODEL, symbol)),
            Value::Set(set) => return self.import_set(set, items),
            Value::Lazy(_) => {
                return self.import_set(&value.enumerate(MAX_ENUMERATED).ok()?, items);
            }
            Value::Seq(seq) => (tag::SEQ, Word::NONE, seq.as_slice()),
            Value::Record(record) => (
                tag::RECORD,
                Word(u64::from(self.shape(record.shape()))),
                record.values(),
            ),
            Value::Function(function) => (
                tag::FUNCTION,
                self.import_domain(function.domain(), items)?,
                function.values(),
            ),
        };

        let first = self.import_all(parts, items)?;
        let word = self.add(tag, value.fingerprint(), head, &items[first..]);
        items.truncate(first);
        word
    }

    /// Imports the domain of a function. If an equal constant set exists, the function shares that
    /// set, because equal words are faster to compare.
    fn import_domain(&mut self, set: &Set, items: &mut Vec<Word>) -> Option<Word> {
        let len = self.words.len();
        let domain = self.import_set(set, items)?;

        if let Some(&shared) = self.domains.get(&self.fingerprint(domain))
            && self.same(shared, domain)
        {
            self.words.truncate(len);
            return Some(shared);
        }
        Some(domain)
    }

    fn import_set(&mut self, set: &Set, items: &mut Vec<Word>) -> Option<Word> {
        let first = self.import_all(set.as_slice(), items)?;
        let word = self.add_set(&items[first..]);
        items.truncate(first);
        word
    }

    /// Appends the words of values to `items`. Returns the number of items before them.
    fn import_all(&mut self, values: &[Value], items: &mut Vec<Word>) -> Option<usize> {
        let first = items.len();
        for value in values {
            let word = self.import_part(value, items)?;
            items.push(word);
        }
        Some(first)
    }

    /// Converts a word to a value.
    pub fn export(&self, word: Word) -> Value {
        self.export_with(word, |part| self.export(part))
    }

    /// Converts a word to a value, given a conversion for its parts.
    #[inline]
    pub fn export_with(&self, word: Word, mut export: impl FnMut(Word) -> Value) -> Value {
        let mut items = |word| Vec::from_iter(self.items(word).iter().map(|item| export(*item)));

        match word.tag() {
            tag::BOOL => Value::Bool(word == Word::TRUE),
            tag::INT => Value::Int(word.0 as i64 >> 4),
            tag::STRING => Value::Str(self.symbol(word).clone()),
            tag::MODEL => Value::Model(self.symbol(word).clone()),
            tag::SET => Value::Set(Set::from_sorted(items(word))),
            tag::SEQ => Value::Seq(Seq::new(items(word))),
            tag::RECORD => {
                let shape = &self.shapes[self.head(word).0 as usize].shape;
                Value::Record(Record::with_shape(shape, items(word)))
            }
            tag::FUNCTION => {
                let domain = Set::from_sorted(items(self.head(word)));
                Value::function(domain, items(word))
            }
            tag::FOREIGN => self.foreign[word.number()].clone(),
            _ => unreachable!("{word:?} is not a value"),
        }
    }
}
