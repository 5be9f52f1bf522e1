//! The heap: the sets, sequences, records and functions to which words refer.
//!
//! A value in the heap has three parts: its fingerprint, a word that depends on the kind (the number of the record's
//! shape, or the domain of the function), and its items. Values never change, and the heap only grows until it is
//! [reset](Heap::reset).

use std::cmp::Ordering;
use std::rc::Rc;

use super::word::{Word, tag};
use crate::hash::Map;
use crate::value::{Record, Seq, Set, Shape, Symbol, Value, fingerprint};

/// The number of words before the items of a value.
const HEADER: usize = 2;

/// The maximum number of elements of a set such as `SUBSET S` that is stored by its elements.
const ENUMERATED: usize = 4_096;

/// A string or the name of a model value.
struct Name {
    symbol: Symbol,
    /// The fingerprints of the string and of the model value.
    string: u64,
    model: u64,
    /// The type of the model value with this name, which is the first letter of a name such as `S_1`.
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
    shapes: Vec<Fields>,
    foreign: Vec<Value>,
    /// The constant sets of the spec by their fingerprints. Functions with an equal domain share the set.
    domains: Map<u64, Word>,
    /// Memory for importing values.
    imported: Vec<Word>,
    /// The numbers of words and foreign values that survive [`Heap::reset`].
    kept: (usize, usize),
}

/// Storage.
impl Heap {
    /// Keeps all values that exist now when the heap is reset.
    pub fn keep(&mut self) {
        self.kept = (self.words.len(), self.foreign.len());
        let mut order: Vec<&mut Name> = self.names.iter_mut().collect();
        order.sort_by(|a, b| a.symbol.cmp(&b.symbol));
        order
            .into_iter()
            .zip(0..)
            .for_each(|(name, rank)| name.rank = rank);
    }

    /// Forgets all values that were added since the last call of [`Heap::keep`].
    pub fn reset(&mut self) {
        self.words.truncate(self.kept.0);
        self.foreign.truncate(self.kept.1);
    }

    /// Lets all functions that are imported later share a set.
    pub fn share_domain(&mut self, set: Word) {
        if set.tag() == tag::SET {
            self.domains.entry(self.fingerprint(set)).or_insert(set);
        }
    }

    /// Returns whether a value in the heap survives [`Heap::reset`].
    #[inline]
    pub fn is_kept(&self, value: Word) -> bool {
        value.place() < self.kept.0
    }

    /// Returns the numbers of words and foreign values that survive [`Heap::reset`].
    #[inline]
    pub fn kept(&self) -> (usize, usize) {
        self.kept
    }

    /// Returns the number of words in the heap.
    pub fn len(&self) -> usize {
        self.words.len()
    }

    /// Forgets all values after the first `len` words. No word may refer to them any more.
    #[inline]
    pub fn truncate(&mut self, len: usize) {
        self.words.truncate(len);
    }

    /// Adds words without a header, such as the variables of a state. Returns their place.
    pub fn add_words(&mut self, words: &[Word]) -> usize {
        self.words.extend_from_slice(words);
        self.words.len() - words.len()
    }

    /// Returns words that [`Heap::add_words`] added.
    #[inline]
    pub fn words(&self, place: usize, len: usize) -> &[Word] {
        self.words.get(place..place + len).unwrap_or_default()
    }

    #[inline]
    pub fn word(&self, place: usize) -> Option<Word> {
        self.words.get(place).copied()
    }

    /// Returns the items of a value in the heap: elements, or values of fields or arguments.
    #[inline]
    pub fn items(&self, value: Word) -> &[Word] {
        let first = value.place() + HEADER;
        self.words
            .get(first..first + value.len())
            .unwrap_or_default()
    }

    /// Returns the fingerprint, the domain or shape, and the items of a value in the heap.
    #[inline]
    pub fn with_header(&self, value: Word) -> &[Word] {
        self.words(value.place(), HEADER + value.len())
    }

    #[inline]
    pub fn item(&self, value: Word, at: usize) -> Option<Word> {
        if at < value.len() {
            self.word(value.place() + HEADER + at)
        } else {
            None
        }
    }

    /// Returns the domain of a function, or the number of a record's shape.
    #[inline]
    pub fn head(&self, value: Word) -> Word {
        self.word(value.place() + 1).unwrap_or_default()
    }

    /// Adds a value with known fingerprint. Returns `None` if it is too large.
    #[inline]
    pub fn add(&mut self, tag: u64, hash: u64, head: Word, items: &[Word]) -> Option<Word> {
        let above = if tag == tag::FUNCTION {
            head.depth()
        } else {
            0
        };
        let depth = items
            .iter()
            .fold(above, |depth, item| depth.max(item.depth()))
            + 1;
        let word = Word::placed(tag, depth, items.len(), self.words.len())?;
        self.words.reserve(HEADER + items.len());
        self.words.push(Word(hash));
        self.words.push(head);
        self.words.extend_from_slice(items);
        Some(word)
    }

    /// Returns a copy of a value with another item and another fingerprint.
    #[inline]
    pub fn replaced(&mut self, value: Word, hash: u64, at: usize, item: Word) -> Option<Word> {
        let place = self.words.len();
        let word = Word::placed(
            value.tag(),
            value.depth().max(item.depth() + 1),
            value.len(),
            place,
        )?;
        let first = value.place();
        self.words
            .extend_from_within(first..first + HEADER + value.len());
        *self.words.get_mut(place)? = Word(hash);
        *self.words.get_mut(place + HEADER + at)? = item;
        Some(word)
    }

    /// Returns a copy of a set or sequence with one more item and another fingerprint.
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
    #[inline]
    pub fn fingerprint(&self, value: Word) -> u64 {
        match value.tag() {
            tag::INT => fingerprint::of_int(value.0 as i64 >> 4),
            tag::BOOL => fingerprint::of_bool(value == Word::TRUE),
            tag::STRING => self.names.get(value.number()).map_or(0, |name| name.string),
            tag::MODEL => self.names.get(value.number()).map_or(0, |name| name.model),
            tag::FOREIGN => self
                .foreign
                .get(value.number())
                .map_or(0, Value::fingerprint),
            _ => self.word(value.place()).unwrap_or_default().0,
        }
    }

    /// Returns the text of a string or of a model value.
    #[inline]
    pub fn symbol(&self, value: Word) -> Option<&Symbol> {
        self.names.get(value.number()).map(|name| &name.symbol)
    }

    /// Compares the names of two strings or of two model values.
    #[inline]
    pub fn compare_names(&self, a: Word, b: Word) -> Ordering {
        match (self.names.get(a.number()), self.names.get(b.number())) {
            (Some(a), Some(b)) if a.rank != UNRANKED && b.rank != UNRANKED => a.rank.cmp(&b.rank),
            (a, b) => a.map(|name| &name.symbol).cmp(&b.map(|name| &name.symbol)),
        }
    }

    /// Returns the type of a model value, if it has one.
    pub fn model_type(&self, value: Word) -> Option<u8> {
        self.names
            .get(value.number())
            .and_then(|name| name.model_type)
    }

    pub fn set_term(&self, element: Word) -> u64 {
        fingerprint::element(self.fingerprint(element))
    }

    pub fn seq_term(&self, at: usize, element: Word) -> u64 {
        fingerprint::at(at as u64 + 1, self.fingerprint(element))
    }

    pub fn entry_term(&self, key: Word, value: Word) -> u64 {
        fingerprint::entry(self.fingerprint(key), self.fingerprint(value))
    }
}

/// New values. The functions return `None` if a value is too large.
impl Heap {
    /// Adds a set with elements in strictly ascending order.
    pub fn add_set(&mut self, elements: &[Word]) -> Option<Word> {
        let hash = elements.iter().fold(fingerprint::SET, |sum, item| {
            sum.wrapping_add(self.set_term(*item))
        });
        self.add(tag::SET, hash, Word::NONE, elements)
    }

    pub fn add_seq(&mut self, elements: &[Word]) -> Option<Word> {
        let terms = elements
            .iter()
            .enumerate()
            .map(|(at, item)| self.seq_term(at, *item));
        let hash = terms.fold(fingerprint::SEQ, u64::wrapping_add);
        self.add(tag::SEQ, hash, Word::NONE, elements)
    }

    /// Adds a record with the values of its fields, in the order of the shape.
    #[inline(never)]
    pub fn add_record(&mut self, shape: u32, values: &[Word]) -> Option<Word> {
        let hashes = self.shapes.get(shape as usize)?.shape.hashes();
        let terms = hashes
            .iter()
            .zip(values)
            .map(|(key, value)| fingerprint::entry(*key, self.fingerprint(*value)));
        let hash = terms.fold(fingerprint::RECORD, u64::wrapping_add);
        self.add(tag::RECORD, hash, Word(u64::from(shape)), values)
    }

    /// Adds a function. The result is a sequence if the domain is `1..n`, and a record if it contains strings.
    pub fn add_function(&mut self, domain: Word, values: &[Word]) -> Option<Word> {
        let keys = self.items(domain);
        match (keys.first(), keys.last()) {
            (None, _) => return self.add_seq(&[]),
            (Some(first), Some(last))
                if first.to_int() == Some(1) && last.to_int() == Some(keys.len() as i64) =>
            {
                return self.add_seq(values);
            }
            (Some(first), Some(last))
                if first.tag() == tag::STRING && last.tag() == tag::STRING =>
            {
                let names = keys
                    .iter()
                    .filter_map(|key| self.symbol(*key).cloned())
                    .collect();
                let shape = self.shape(&Shape::new(names));
                return self.add_record(shape, values);
            }
            _ => {}
        }
        let terms = keys
            .iter()
            .zip(values)
            .map(|(key, value)| self.entry_term(*key, *value));
        let hash = terms.fold(fingerprint::FUNCTION, u64::wrapping_add);
        self.add(tag::FUNCTION, hash, domain, values)
    }

    /// Returns the word of a string or model value.
    pub fn name(&mut self, tag: u64, symbol: &Symbol) -> Word {
        if let Some(number) = self.numbers.get(symbol) {
            return Word::name(tag, *number);
        }
        let number = self.names.len() as u32;
        let model_type = match symbol.as_str().as_bytes() {
            [letter, b'_', _, ..] => Some(*letter),
            _ => None,
        };
        let (string, model) = (
            fingerprint::of_string(symbol.hash()),
            fingerprint::of_model(symbol.hash()),
        );
        self.names.push(Name {
            symbol: symbol.clone(),
            string,
            model,
            model_type,
            rank: UNRANKED,
        });
        self.numbers.insert(symbol.clone(), number);
        Word::name(tag, number)
    }

    /// Returns the number of a shape.
    pub fn shape(&mut self, shape: &Rc<Shape>) -> u32 {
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
        self.shapes.push(Fields {
            shape: shape.clone(),
            names,
        });
        self.shapes.len() as u32 - 1
    }

    /// Returns the names of the fields of a shape, in the order of the values.
    #[inline]
    pub fn field_names(&self, shape: u32) -> &[Word] {
        self.shapes
            .get(shape as usize)
            .map_or(&[], |fields| &fields.names)
    }
}

/// Conversion.
impl Heap {
    /// Returns the word of a value. Values that do not fit become foreign.
    pub fn import(&mut self, value: &Value) -> Word {
        let len = self.words.len();
        let mut items = std::mem::take(&mut self.imported);
        let word = if value.depth() < 60 {
            self.import_part(value, &mut items)
        } else {
            None
        };
        items.clear();
        self.imported = items;
        word.unwrap_or_else(|| {
            self.words.truncate(len);
            self.foreign.push(value.clone());
            Word::name(tag::FOREIGN, self.foreign.len() as u32 - 1)
        })
    }

    /// Imports a value. `items` holds the parts of the values around it.
    fn import_part(&mut self, value: &Value, items: &mut Vec<Word>) -> Option<Word> {
        let (tag, head, parts) = match value {
            Value::Bool(value) => return Some(Word::bool(*value)),
            Value::Int(value) => return Word::int(*value),
            Value::Str(symbol) => return Some(self.name(tag::STRING, symbol)),
            Value::Model(symbol) => return Some(self.name(tag::MODEL, symbol)),
            Value::Set(set) => return self.import_set(set, items),
            Value::Lazy(_) => return self.import_set(&value.enumerate(ENUMERATED).ok()?, items),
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
        let word = self.add(tag, value.fingerprint(), head, items.get(first..)?);
        items.truncate(first);
        word
    }

    fn import_domain(&mut self, set: &Set, items: &mut Vec<Word>) -> Option<Word> {
        let len = self.words.len();
        let domain = self.import_set(set, items)?;
        match self.domains.get(&self.fingerprint(domain)) {
            Some(shared) if self.same(*shared, domain) => {
                let shared = *shared;
                self.words.truncate(len);
                Some(shared)
            }
            _ => Some(domain),
        }
    }

    fn import_set(&mut self, set: &Set, items: &mut Vec<Word>) -> Option<Word> {
        let first = self.import_all(set.as_slice(), items)?;
        let word = self.add_set(items.get(first..)?);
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

    /// Returns the value of a word.
    pub fn export(&self, word: Word) -> Value {
        let symbol = || {
            self.symbol(word)
                .cloned()
                .unwrap_or_else(|| Symbol::new(""))
        };
        let items = || {
            self.items(word)
                .iter()
                .map(|item| self.export(*item))
                .collect::<Vec<Value>>()
        };
        match word.tag() {
            tag::INT => Value::Int(word.0 as i64 >> 4),
            tag::STRING => Value::Str(symbol()),
            tag::MODEL => Value::Model(symbol()),
            tag::SET => Value::Set(Set::from_sorted(items())),
            tag::SEQ => Value::Seq(Seq::new(items())),
            tag::RECORD => match self.shapes.get(self.head(word).0 as usize) {
                Some(fields) => Value::Record(Record::with_shape(&fields.shape, items())),
                None => Value::Bool(false),
            },
            tag::FUNCTION => match self.export(self.head(word)) {
                Value::Set(domain) => Value::function(domain, items()),
                other => other,
            },
            tag::FOREIGN => self
                .foreign
                .get(word.number())
                .cloned()
                .unwrap_or(Value::Bool(false)),
            _ => Value::Bool(word == Word::TRUE),
        }
    }
}
