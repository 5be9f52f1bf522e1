//! Compares reported values with spec values.
//!
//! Rust and JSON do not have the types of TLA+, so the spec value decides how to read a reported
//! one: a list may be a sequence or a set, and a string may be a model value. The result is a
//! distance rather than a yes or no, so that the search can tell whether a step gets closer.

use std::cell::RefCell;

use modelfuzz_bridge::{NULLS, node_value};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Text, Value};
use modelfuzz_tla::Spec;
use modelfuzz_tla::fast::{FastEvaluator, Kind, Word};
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::value::Value as Tla;
use smallvec::SmallVec;

use crate::literal_cache::LiteralCache;

/// The distance between a collection and a value of another kind.
const WRONG_KIND: u64 = 1 << 20;

/// The penalty for a part that differs. It exceeds the distance of a missing part, so removing a
/// wrong log entry counts as progress.
const WRONG_PART: u64 = 2;

/// Larger sets are compared through an index.
const MAX_UNINDEXED: usize = 12;

/// A system may report any number of different strings.
const MAX_CACHED_NAMES: usize = 10_000;

/// The length of the longest string that counts as a name, in bytes.
const MAX_NAME_LENGTH: usize = 64;

/// The names that a spec gives to values. Values are stored as fingerprints.
pub(super) struct Names {
    nodes: Vec<Option<u64>>,
    /// The constants that `None` may stand for.
    nulls: Vec<u64>,
    /// Caches the constants that reports have named.
    constants: RefCell<Map<String, Option<u64>>>,
    /// Caches [`Names::meanings`].
    meanings: RefCell<Map<String, Tla>>,
    /// Caches [`Comparer::field_position`] for the last shape in which each name was looked up.
    positions: RefCell<LiteralCache<(u32, Option<usize>)>>,
    /// The field names of the spec's records.
    pub fields: Set<String>,
    /// Whether the values come from a log, whose syntax may not distinguish `7` from `"7"`.
    pub is_log: bool,
}

impl Names {
    pub fn new(spec: &Spec, nodes: u8, is_log: bool) -> Names {
        let node = |index| Some(node_value(index, spec).ok()?.fingerprint());
        let nulls = NULLS.iter().filter_map(|name| spec.constant(name));

        Names {
            nodes: (0..usize::from(nodes)).map(node).collect(),
            nulls: nulls.map(|null| null.fingerprint()).collect(),
            constants: RefCell::default(),
            meanings: RefCell::default(),
            positions: RefCell::default(),
            fields: spec.field_names().map(ToString::to_string).collect(),
            is_log,
        }
    }

    /// Returns a sequence of the values that a reported name may stand for. Returns `None` for a long
    /// text, which is likely a payload that the evaluator should not keep forever.
    pub fn meanings(&self, spec: &Spec, name: &str) -> Option<Tla> {
        let mut known = self.meanings.borrow_mut();
        if let Some(meanings) = known.get(name) {
            return Some(meanings.clone());
        }
        if !name.starts_with(char::is_alphabetic) || name.len() > MAX_NAME_LENGTH {
            return None;
        }

        let symbol = spec.symbol(name);
        let mut meanings = vec![Tla::Str(symbol.clone()), Tla::Model(symbol)];
        meanings.extend(spec.constant(name));

        let meanings = Tla::seq(meanings);
        if known.len() < MAX_CACHED_NAMES {
            known.insert(name.to_owned(), meanings.clone());
        }
        Some(meanings)
    }

    /// Empties the cache that belongs to one evaluator.
    pub fn forget_shapes(&mut self) {
        self.positions = RefCell::default();
    }

    pub fn node_count(&self) -> usize {
        self.nodes.len()
    }

    pub fn has_null(&self) -> bool {
        !self.nulls.is_empty()
    }
}

/// How a part is selected from the value that contains it.
#[derive(Clone, Copy)]
enum Key<'v> {
    Spec(Word),
    Reported(&'v Value),
    Field(&'v str),
    Element,
}

/// A reported part and the corresponding spec part. One of them may be missing.
type Visitor<'f, 'v> = dyn FnMut(Key<'v>, Option<&'v Value>, Option<Word>) + 'f;

/// The innermost parts in which two values differ.
pub(super) struct Difference<'v> {
    /// The path to the parts, such as `[3].term`.
    pub path: String,
    /// The field name at the end of the path, if any.
    pub field: Option<&'v str>,
    /// The map key at the end of the path, if the spec value lacks it.
    pub key: Option<&'v Value>,
    pub reported: Option<&'v Value>,
    pub spec: Option<Word>,
}

#[derive(Clone, Copy)]
pub(super) struct Comparer<'a> {
    pub names: &'a Names,
    pub spec: &'a Spec,
    pub evaluator: &'a FastEvaluator,
}

impl Comparer<'_> {
    /// Returns whether the [distance](Comparer::distance) is zero.
    #[inline(always)]
    pub fn matches(self, reported: &Value, word: Word) -> bool {
        match reported {
            Value::Int(number) if let Some(other) = word.to_int() => *number == other,
            Value::Node(node) => self.is_node(word, *node),
            Value::Str(text) if self.evaluator.name(word) == Some(text) => true,
            _ => self.matches_other(reported, word),
        }
    }

    fn matches_other(self, reported: &Value, word: Word) -> bool {
        let parts = self.evaluator.parts(word);
        match (reported, self.evaluator.kind(word)) {
            (Value::Record(fields), _) if let Some(shape) = self.evaluator.shape_of(word) => {
                self.matches_record(fields, word, shape)
            }
            (Value::Seq(items), Kind::Seq) => {
                let mut pairs = items.iter().zip(parts);
                items.len() == parts.len() && pairs.all(|(item, part)| self.matches(item, *part))
            }
            (Value::Seq(items) | Value::Set(items), Kind::Set) => self.matches_set(items, word),
            (Value::Seq(_) | Value::Set(_) | Value::Record(_), _) => {
                let mut is_match = true;
                let has_parts = self.align(reported, word, &mut |_, reported, word| {
                    is_match = is_match
                        && reported
                            .zip(word)
                            .is_some_and(|it| self.matches(it.0, it.1));
                });
                has_parts && is_match
            }
            _ => self.measure(reported, word) == 0,
        }
    }

    fn matches_record(self, fields: &[(Text, Value)], record: Word, shape: u32) -> bool {
        let parts = self.evaluator.parts(record);
        for (name, value) in fields {
            let at = self.field_position(shape, name);
            if !at.is_some_and(|at| self.matches(value, parts[at])) {
                return false;
            }
        }
        fields.len() == parts.len()
            || self
                .lost_keys(fields, fields.len(), record)
                .next()
                .is_none()
    }

    /// Returns false if a value lacks a number that it would need to match. That rules out most of many messages.
    #[inline]
    pub fn has_numbers_of(self, reported: &Value, word: Word) -> bool {
        let parts = self.evaluator.parts(word);
        (self.required_numbers(reported)).all(|number| parts.contains(&number))
    }

    /// Returns where the records with a shape have a field.
    #[inline]
    pub fn field_position(self, shape: u32, name: &Text) -> Option<usize> {
        let mut positions = self.names.positions.borrow_mut();
        if let Some((known, at)) = positions.get(name)
            && known == shape
        {
            return at;
        }

        let at = self.evaluator.field_position(shape, name);
        positions.insert(name, (shape, at));
        at
    }

    fn matches_set(self, items: &[Value], set: Word) -> bool {
        let elements = self.evaluator.parts(set);
        if items.is_empty() || elements.is_empty() {
            return items.len() == elements.len();
        }

        // Both lists are often sorted.
        let mut pairs = items.iter().zip(elements);
        if items.len() == elements.len()
            && pairs.all(|(item, element)| self.matches(item, *element))
        {
            return true;
        }

        if let Some(count) = count_unshared_numbers(items, elements) {
            return count == 0;
        }

        // Sets tend to grow at their ends, so that is where two versions of one differ.
        let is_pair = |item, element| self.has_numbers_of(item, element) && self.matches(item, element);
        let has_element = |item| elements.iter().rev().any(|element| is_pair(item, *element));
        let has_item = |element: &Word| items.iter().rev().any(|item| is_pair(item, *element));
        if elements.len() <= MAX_UNINDEXED {
            return elements.iter().rev().all(has_item) && items.iter().rev().all(has_element);
        }
        if !elements.last().is_some_and(has_item) || !items.last().is_some_and(has_element) {
            return false;
        }

        let mut is_match = true;
        self.align_sets(items, set, &mut |_, _, _| is_match = false);
        is_match
    }

    /// Measures how much two values differ. Zero means that they match.
    pub fn distance(self, reported: &Value, word: Word) -> u64 {
        // Most fields of a report are unchanged.
        if self.matches(reported, word) {
            return 0;
        }
        self.measure(reported, word)
    }

    fn measure(self, reported: &Value, word: Word) -> u64 {
        let is_equal = match reported {
            Value::Int(number) if self.names.is_log && self.evaluator.text(word).is_some() => {
                self.evaluator.text(word) == Some(&number.to_string())
            }
            Value::Str(text)
                if self.names.is_log
                    && text.parse::<i64>().is_ok()
                    && self.evaluator.text(word).is_none() =>
            {
                let number = text.parse().expect("the guard has parsed it");
                return self.measure(&Value::Int(number), word);
            }
            Value::Int(number) => match word.to_int() {
                Some(other) => return number.abs_diff(other),
                // `Context::read` turns large numbers into model values.
                None if Word::int(*number).is_none()
                    && self.evaluator.kind(word) == Kind::Model =>
                {
                    self.evaluator.name(word) == Some(&number.to_string())
                }
                None => {
                    let number = Tla::Int(*number);
                    number.fingerprint() == self.evaluator.fingerprint(word)
                }
            },
            Value::Bool(truth) => word == Word::bool(*truth),
            Value::Node(node) => self.is_node(word, *node),
            Value::Constant(_) if *reported == Value::NIL => {
                self.names.nulls.contains(&self.evaluator.fingerprint(word))
            }
            Value::Str(name) | Value::Constant(name) => {
                self.has_name(word, name) || self.is_unit_variant(word, name)
            }
            Value::Seq(_) | Value::Set(_) | Value::Record(_) => {
                return self.distance_of_parts(reported, word);
            }
            other => unreachable!("unknown type of value: {other:?}"),
        };
        u64::from(!is_equal)
    }

    fn distance_of_parts(self, reported: &Value, word: Word) -> u64 {
        if let (Value::Seq(items) | Value::Set(items), Kind::Set) =
            (reported, self.evaluator.kind(word))
            && let Some(count) = count_unshared_numbers(items, self.evaluator.parts(word))
        {
            return count as u64;
        }

        let mut sum = 0_u64;
        let has_parts = self.align(reported, word, &mut |_, reported, word| {
            let distance = match reported
                .zip(word)
                .map(|(one, other)| self.distance(one, other))
            {
                Some(0) => 0,
                Some(distance) => distance.saturating_add(WRONG_PART),
                None => 1,
            };
            sum = sum.saturating_add(distance);
        });

        if has_parts { sum } else { WRONG_KIND }
    }

    /// Returns whether a reported value omits a record field of the spec value, at any depth.
    pub fn omits_fields(self, reported: &Value, word: Word) -> bool {
        let len = self.evaluator.parts(word).len();
        let mut omits = matches!(reported, Value::Record(fields) if fields.len() < len);

        self.align(reported, word, &mut |_, reported, word| {
            if let Some((reported, word)) = reported.zip(word) {
                omits |= self.omits_fields(reported, word);
            }
        });
        omits
    }

    /// Lists the innermost parts that do not match.
    pub fn differences(self, reported: &Value, word: Word) -> Vec<Difference<'_>> {
        let mut found = Vec::new();
        self.add_differences(
            Some(""),
            Key::Element,
            Some(reported),
            Some(word),
            &mut found,
        );
        found
    }

    /// Like [`Comparer::differences`], but leaves the paths empty, which is much faster.
    pub fn unlabelled_differences(self, reported: &Value, word: Word) -> Vec<Difference<'_>> {
        let mut found = Vec::new();
        self.add_differences(None, Key::Element, Some(reported), Some(word), &mut found);
        found
    }

    fn add_differences<'v>(
        self,
        outer: Option<&str>,
        key: Key<'v>,
        reported: Option<&'v Value>,
        spec: Option<Word>,
        found: &mut Vec<Difference<'v>>,
    ) {
        let both = reported.zip(spec);
        if both.is_some_and(|(reported, spec)| self.matches(reported, spec)) {
            return;
        }

        let path = outer.map(|outer| match key {
            Key::Spec(key) => format!("{outer}[{}]", self.evaluator.value(key)),
            Key::Reported(key) => format!("{outer}[{key}]"),
            Key::Field(name) => format!("{outer}.{name}"),
            Key::Element => outer.to_owned(),
        });
        let (field, key) = match key {
            Key::Reported(key) => (None, Some(key)),
            Key::Field(name) => (Some(name), None),
            Key::Spec(_) | Key::Element => (None, None),
        };

        let mut descend =
            |key, reported, spec| self.add_differences(path.as_deref(), key, reported, spec, found);
        if !both.is_some_and(|(reported, spec)| self.align(reported, spec, &mut descend)) {
            found.push(Difference {
                path: path.unwrap_or_default(),
                field,
                key,
                reported,
                spec,
            });
        }
    }

    /// Returns the node that a spec value stands for.
    pub fn node(self, word: Word) -> Option<NodeId> {
        let fingerprint = Some(self.evaluator.fingerprint(word));
        let index = self
            .names
            .nodes
            .iter()
            .position(|node| *node == fingerprint)?;
        Some(NodeId(index as u8))
    }

    #[inline]
    fn is_node(self, word: Word, node: NodeId) -> bool {
        self.names.nodes.get(node.index()) == Some(&Some(self.evaluator.fingerprint(word)))
    }

    /// Applies a function to a reported key.
    pub fn entry(self, function: Word, key: &Value) -> Option<Word> {
        // The nodes are usually in order.
        if let Value::Node(node) = key
            && let Some(own) = self.evaluator.keys(function).get(node.index())
            && self.is_node(*own, *node)
        {
            return Some(self.evaluator.parts(function)[node.index()]);
        }

        let at = self.position(function, |other| self.matches(key, other))?;
        Some(self.evaluator.parts(function)[at])
    }

    pub fn field(self, record: Word, name: &str) -> Option<Word> {
        let at = match self.evaluator.shape_of(record) {
            Some(shape) => self.evaluator.field_position(shape, name)?,
            None => self.position(record, |key| self.evaluator.text(key) == Some(name))?,
        };
        Some(self.evaluator.parts(record)[at])
    }

    fn position(self, function: Word, is_key: impl Fn(Word) -> bool) -> Option<usize> {
        if self.evaluator.kind(function) == Kind::Set {
            return None;
        }

        let len = self.evaluator.parts(function).len();
        (0..len).find(|at| is_key(self.evaluator.key(function, *at)))
    }

    /// Returns whether a value is a string, a model value or a constant with this name.
    fn has_name(self, word: Word, name: &str) -> bool {
        if self.evaluator.name(word) == Some(name) {
            return true;
        }

        let mut constants = self.names.constants.borrow_mut();
        let constant = constants.get(name).copied().unwrap_or_else(|| {
            let constant = self.spec.constant(name).map(|value| value.fingerprint());
            if constants.len() < MAX_CACHED_NAMES {
                constants.insert(name.to_owned(), constant);
            }
            constant
        });
        constant == Some(self.evaluator.fingerprint(word))
    }

    /// Returns whether a value is a record such as `[type |-> "Commit"]`. serde turns an enum
    /// variant without data into a plain string.
    fn is_unit_variant(self, word: Word, name: &str) -> bool {
        self.field(word, "type")
            .is_some_and(|tag| self.has_name(tag, name))
    }
}

/// Pairs up the parts of two values.
impl Comparer<'_> {
    /// Visits corresponding parts. Returns false if the values are not the same kind of collection.
    fn align<'v>(self, reported: &'v Value, word: Word, visit: &mut Visitor<'_, 'v>) -> bool {
        match (reported, self.evaluator.kind(word)) {
            (_, Kind::Model | Kind::Other) => return false,
            (Value::Seq(items) | Value::Set(items), Kind::Set) => {
                self.align_sets(items, word, visit)
            }
            (Value::Record(fields), Kind::Set) if fields.is_empty() => {
                self.align_sets(&[], word, visit)
            }
            (Value::Record(_), Kind::Set) => return false,
            (Value::Record(fields), _) => self.align_fields(fields, word, visit),
            (Value::Set(entries), _) => return self.align_entries(entries, word, visit),
            (Value::Seq(items), _) => return self.align_items(items, word, visit),
            _ => return false,
        }
        true
    }

    /// Visits only the elements that the other set lacks.
    fn align_sets<'v>(self, items: &'v [Value], set: Word, visit: &mut Visitor<'_, 'v>) {
        let elements = self.evaluator.parts(set);
        let has_number = |item| self.required_numbers(item).next().is_some();
        if elements.len() > MAX_UNINDEXED && items.iter().all(has_number) {
            return self.align_indexed(items, elements, visit);
        }

        // Both lists are often sorted, so each search starts where the last one ended.
        let mut is_matched = vec![false; elements.len()];
        let mut start = 0;
        for item in items {
            let mut positions = (start..elements.len()).chain(0..start);
            match positions.find(|at| self.matches(item, elements[*at])) {
                Some(at) => (is_matched[at], start) = (true, at + 1),
                None => visit(Key::Element, Some(item), None),
            }
        }

        for (element, is_matched) in elements.iter().zip(is_matched) {
            if !is_matched && !items.iter().any(|item| self.matches(item, *element)) {
                visit(Key::Element, None, Some(*element));
            }
        }
    }

    /// Like [`Comparer::align_sets`], but compares an item only with the elements that contain its rarest number.
    fn align_indexed<'v>(self, items: &'v [Value], elements: &[Word], visit: &mut Visitor<'_, 'v>) {
        let mut index = Vec::new();
        for (at, element) in elements.iter().enumerate() {
            let numbers = self
                .evaluator
                .parts(*element)
                .iter()
                .filter_map(|part| part.to_int());
            index.extend(numbers.map(|number| (number, at)));
        }
        index.sort_unstable();

        let containing = |number: Word| {
            let start = index.partition_point(|it| Some(it.0) < number.to_int());
            let rest = index[start..]
                .iter()
                .take_while(|it| Some(it.0) == number.to_int());
            &index[start..start + rest.count()]
        };

        let mut is_matched = vec![false; elements.len()];
        for item in items {
            let candidates = self
                .required_numbers(item)
                .map(containing)
                .min_by_key(|it| it.len());
            let mut is_found = false;
            for (_, at) in candidates.expect("each item has a number") {
                if self.matches(item, elements[*at]) {
                    (is_matched[*at], is_found) = (true, true);
                }
            }
            if !is_found {
                visit(Key::Element, Some(item), None);
            }
        }

        for (element, _) in elements.iter().zip(is_matched).filter(|it| !it.1) {
            visit(Key::Element, None, Some(*element));
        }
    }

    /// Lists the numbers among a reported record's fields, which any matching value has among its parts.
    fn required_numbers(self, reported: &Value) -> impl Iterator<Item = Word> {
        self.numbers_by_name(reported).map(|(_, number)| number)
    }

    pub fn numbers_by_name(self, reported: &Value) -> impl Iterator<Item = (&Text, Word)> {
        let fields = match reported {
            Value::Record(fields) if !self.names.is_log => &fields[..],
            _ => &[],
        };
        fields.iter().filter_map(|(name, value)| match value {
            Value::Int(number) => Some((name, Word::int(*number)?)),
            _ => None,
        })
    }

    /// Reads a list as a sequence, or as a function with one item per node or number.
    fn align_items<'v>(self, items: &'v [Value], word: Word, visit: &mut Visitor<'_, 'v>) -> bool {
        let parts = self.evaluator.parts(word);
        let key = |at| self.evaluator.key(word, at);

        let is_interval = || {
            let last = parts.len() - 1;
            let ends = key(0).to_int().zip(key(last).to_int());
            ends.is_some_and(|(low, high)| low.abs_diff(high) == last as u64)
        };

        if self.evaluator.kind(word) == Kind::Seq || is_interval() {
            for at in 0..items.len().max(parts.len()) {
                let index = key(0)
                    .to_int()
                    .and_then(|first| Word::int(first + at as i64));
                let index = index.map_or(Key::Element, Key::Spec);
                visit(index, items.get(at), parts.get(at).copied());
            }
            return true;
        }

        // The spec sorts nodes by name, which puts `n10` before `n2`.
        let mut nodes = Vec::from_iter((0..parts.len()).map(|at| (self.node(key(at)), at)));
        nodes.sort_unstable();
        if nodes[0].0.is_none() || items.len() != parts.len() {
            return false;
        }

        for (item, (_, at)) in items.iter().zip(nodes) {
            visit(Key::Spec(key(at)), Some(item), Some(parts[at]));
        }
        true
    }

    /// Reads a struct, or a map with string keys, as a record or another function.
    fn align_fields<'v>(
        self,
        fields: &'v [(Text, Value)],
        word: Word,
        visit: &mut Visitor<'_, 'v>,
    ) {
        let parts = self.evaluator.parts(word);

        let mut found = 0;
        for (name, value) in fields {
            let at = match self.evaluator.shape_of(word) {
                Some(shape) => self.field_position(shape, name),
                None => self.position(word, |key| self.is_key(name, key)),
            };
            found += usize::from(at.is_some());
            visit(Key::Field(name), Some(value), at.map(|at| parts[at]));
        }

        for (key, part) in self.lost_keys(fields, found, word) {
            visit(Key::Spec(key), None, Some(part));
        }
    }

    /// Lists the entries that are missing from `fields`, of which a function has `found`. A struct may omit record
    /// fields, but a map that lacks a key has lost an entry.
    fn lost_keys(
        self,
        fields: &[(Text, Value)],
        found: usize,
        function: Word,
    ) -> impl Iterator<Item = (Word, Word)> {
        let parts = self.evaluator.parts(function);
        let unchecked = if found == parts.len() { 0 } else { parts.len() };

        let entries = (0..unchecked).map(move |at| (self.evaluator.key(function, at), parts[at]));
        entries.filter(move |(key, _)| {
            let name = self.evaluator.text(*key);
            let is_free = found > 0 && name.is_some_and(|name| self.names.fields.contains(name));
            !is_free && !fields.iter().any(|(name, _)| self.is_key(name, *key))
        })
    }

    fn is_key(self, name: &str, key: Word) -> bool {
        match self.evaluator.name(key) {
            Some(text) => text == name,
            // JSON has only strings as keys.
            None => {
                key.to_int().is_some_and(|key| name.parse() == Ok(key)) || self.has_name(key, name)
            }
        }
    }

    /// Reads a set of pairs, which is how a map is serialised, as a function.
    fn align_entries<'v>(
        self,
        entries: &'v [Value],
        word: Word,
        visit: &mut Visitor<'_, 'v>,
    ) -> bool {
        if !entries.iter().all(|entry| as_pair(entry).is_some()) {
            return false;
        }

        let entries = entries.iter().filter_map(as_pair);
        for (key, value) in entries.clone() {
            visit(Key::Reported(key), Some(value), self.entry(word, key));
        }

        for (at, part) in self.evaluator.parts(word).iter().enumerate() {
            let other = self.evaluator.key(word, at);
            if !entries.clone().any(|(key, _)| self.matches(key, other)) {
                visit(Key::Spec(other), None, Some(*part));
            }
        }
        true
    }
}

/// Counts the items and the elements that the other list lacks, if all of them are numbers. Comparing all pairs would
/// take quadratic time.
fn count_unshared_numbers(items: &[Value], elements: &[Word]) -> Option<usize> {
    // A set is sorted by kind, so its ends show whether it has only numbers.
    elements.first()?.to_int().and(elements.last()?.to_int())?;

    let mut is_shared = SmallVec::<bool, 128>::from_iter(elements.iter().map(|_| false));
    let mut unshared = 0;
    for item in items {
        let Value::Int(number) = item else {
            return None;
        };
        match elements.binary_search_by_key(&Some(*number), |it| it.to_int()) {
            Ok(at) => is_shared[at] = true,
            Err(_) => unshared += 1,
        }
    }
    Some(unshared + is_shared.iter().filter(|it| !**it).count())
}

fn as_pair(value: &Value) -> Option<(&Value, &Value)> {
    match value {
        Value::Seq(items) if items.len() == 2 => Some((&items[0], &items[1])),
        _ => None,
    }
}

/// Returns whether a reported value has parts.
pub(super) fn is_collection(value: &Value) -> bool {
    matches!(value, Value::Seq(_) | Value::Set(_) | Value::Record(_))
}
