//! Pairs up the parts of a reported value and a spec value.

use modelfuzz_core::trace::{Text, Value};
use modelfuzz_tla::fast::{Kind, Word};

use super::{Comparer, Key, Visitor};

/// Larger sets are compared through an index.
pub(super) const MAX_UNINDEXED: usize = 12;

impl Comparer<'_> {
    /// Visits corresponding parts. Returns false if the values are not the same kind of collection.
    pub(super) fn align<'v>(
        self,
        reported: &'v Value,
        word: Word,
        visit: &mut Visitor<'_, 'v>,
    ) -> bool {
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
    pub(super) fn align_sets<'v>(self, items: &'v [Value], set: Word, visit: &mut Visitor<'_, 'v>) {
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
    pub(super) fn required_numbers(self, reported: &Value) -> impl Iterator<Item = Word> {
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
    pub(super) fn lost_keys(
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

fn as_pair(value: &Value) -> Option<(&Value, &Value)> {
    match value {
        Value::Seq(items) if items.len() == 2 => Some((&items[0], &items[1])),
        _ => None,
    }
}
