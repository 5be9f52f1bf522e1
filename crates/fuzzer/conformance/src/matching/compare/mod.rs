//! Compares reported values with spec values.
//!
//! Rust and JSON do not have the types of TLA+, so the spec value decides how to read a reported
//! one: a list may be a sequence or a set, and a string may be a model value. The result is a
//! distance rather than a yes or no, so that the search can tell whether a step gets closer.

mod align;
mod names;
mod sieve;
#[cfg(test)]
mod tests;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Text, Value};
use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{FastEvaluator, Kind, Word};
use modelfuzz_tla::value::Value as Tla;
use smallvec::SmallVec;

use align::MAX_UNINDEXED;
use names::MAX_CACHED_NAMES;

pub(super) use names::Names;
pub(super) use sieve::Sieve;

/// The distance between a collection and a value of another kind.
const WRONG_KIND: u64 = 1 << 20;

/// The penalty for a part that differs. It exceeds the distance of a missing part, so removing a
/// wrong log entry counts as progress.
const WRONG_PART: u64 = 2;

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
pub struct Difference<'v> {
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
pub struct Comparer<'a> {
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
        let is_pair =
            |item, element| self.has_numbers_of(item, element) && self.matches(item, element);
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

/// Returns whether a reported value has parts.
pub fn is_collection(value: &Value) -> bool {
    matches!(value, Value::Seq(_) | Value::Set(_) | Value::Record(_))
}
