//! Scalars: the numbers and words that states, messages and events consist of.

use modelfuzz_conformance::LiteralCache;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Text;
use modelfuzz_spec::types::{Part, Type, Types};
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::hash::{Map, mix, stable64};

use super::Vocabulary;

/// The cap on set sizes. Larger sets are treated as this size.
pub const MAX_SET_SIZE: usize = 4;

/// Values nested deeper than this are ignored.
const MAX_DEPTH: u8 = 6;

/// The size at which the tables of field names and labels are cleared.
const MAX_CACHED_NAMES: usize = 1 << 12;

/// The number of strings per field that always get a label of their own.
const LABEL_ALLOWANCE: usize = 64;

/// A single value, such as `log[i][Len(log[i])].term`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scalar {
    /// The hash of the variable and the fields that lead to the value. It is equal for all nodes.
    pub path: u64,
    /// The node `i` in `matchIndex[i][j]`.
    pub node: Option<NodeId>,
    /// The node `j` in `matchIndex[i][j]`.
    pub peer: Option<NodeId>,
    pub content: Content,
}

impl Scalar {
    /// Returns the hash of a string or a model value, unless it is an identifier.
    pub fn name(&self) -> Option<u64> {
        match self.content {
            Content::Name(hash) if hash != 0 => Some(hash),
            _ => None,
        }
    }
}

/// Some nodes, and perhaps the global group of the scalars that belong to none. It may contain more than was added.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Groups(u64);

impl Groups {
    pub const ALL: Groups = Groups(u64::MAX);

    /// Returns the group of a node's scalars. All nodes are compared with the global group, so it counts as all.
    pub fn one(node: Option<NodeId>) -> Groups {
        node.map_or(Groups::ALL, |node| Groups(1 << (node.0 % 63)))
    }

    pub fn of(scalars: &[Scalar]) -> Groups {
        let groups = scalars.iter().map(|scalar| Groups::one(scalar.node).0);
        Groups(groups.fold(0, |all, one| all | one))
    }

    pub fn extend(&mut self, other: Groups) {
        self.0 |= other.0;
    }

    pub fn meets(self, other: Groups) -> bool {
        self.0 & other.0 != 0
    }

    pub fn contains(self, node: Option<NodeId>) -> bool {
        self.0 | Groups::one(node).0 == self.0
    }
}

/// The value of a scalar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// An integer or the length of a sequence.
    Number(i64, Unit),
    /// The hash of a string or a model value, such as `"Leader"`.
    Name(u64),
    /// Another of a few values, such as a truth value or the size of a small set.
    Label(u64),
    /// A sequence that is not empty, with the type of its items.
    Sequence(Word, Type),
}

/// The meaning of a number. Only numbers with the same unit are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// The type that the spec gives to the number.
    Type(Type),
    /// The hashed name of a field that no spec describes.
    Name(u64),
}

/// A position in a value that is being read.
#[derive(Clone, Copy, Debug)]
pub struct Place {
    pub path: u64,
    pub unit: Unit,
    pub node: Option<NodeId>,
    pub peer: Option<NodeId>,
    depth: u8,
}

impl Place {
    /// Returns the position of a whole variable, message or event.
    pub fn root(name: &str, known: Option<Type>) -> Place {
        let path = stable64(name.as_bytes());
        Place {
            path,
            unit: known.map_or(Unit::Name(path), Unit::Type),
            node: None,
            peer: None,
            depth: 0,
        }
    }

    pub fn is_too_deep(self) -> bool {
        self.depth > MAX_DEPTH
    }

    pub fn number(self, value: i64) -> Scalar {
        self.scalar(Content::Number(value, self.unit))
    }

    pub fn label(self, value: u64) -> Scalar {
        self.scalar(Content::Label(value))
    }

    pub fn name(self, hash: u64) -> Scalar {
        self.scalar(Content::Name(hash))
    }

    pub fn scalar(self, content: Content) -> Scalar {
        Scalar {
            path: self.path,
            node: self.node,
            peer: self.peer,
            content,
        }
    }

    fn child(self, key: u64, unit: Unit) -> Place {
        Place {
            path: mix(self.path, key),
            unit,
            depth: self.depth + 1,
            ..self
        }
    }
}

/// The units and labels assigned to value components. Without a spec, all units are names.
#[derive(Debug, Default)]
pub struct Units {
    types: Types,
    /// Field units, by hashed field name.
    fields: Map<u64, Unit>,
    /// Caches [`Units::key_and_unit`].
    literals: LiteralCache<(u64, Unit)>,
    /// The labels of the strings that each path has held.
    labels: Map<u64, Vocabulary>,
    /// The number of the current execution.
    execution: u64,
}

impl Units {
    pub fn new(types: Types) -> Units {
        Units {
            types,
            ..Units::default()
        }
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.execution += 1;
        if self.labels.len() >= MAX_CACHED_NAMES {
            self.labels.clear();
        }
    }

    /// Returns a string's label, or 0 if its position keeps holding new strings, such as random IDs.
    pub fn label(&mut self, place: Place, text: &str) -> u64 {
        let label = label_of_text(text);
        let vocabulary = self.labels.entry(place.path);
        let vocabulary = vocabulary.or_insert_with(|| Vocabulary::new(LABEL_ALLOWANCE));

        if vocabulary.admits(label, self.execution) {
            label
        } else {
            0
        }
    }

    /// Returns a record field's position.
    pub fn field(&mut self, record: Place, name: &str) -> Place {
        let (key, unit) = self.key_and_unit(name);
        record.child(key, unit)
    }

    /// Like [`Units::field`], but faster for the names in messages and events.
    #[inline]
    pub fn reported_field(&mut self, record: Place, name: &Text) -> Place {
        let (key, unit) = self.literals.get(name).unwrap_or_else(|| {
            let found = self.key_and_unit(name);
            self.literals.insert(name, found);
            found
        });
        record.child(key, unit)
    }

    fn key_and_unit(&mut self, name: &str) -> (u64, Unit) {
        let key = stable64(name.as_bytes());
        if let Some(unit) = self.fields.get(&key) {
            return (key, *unit);
        }

        if self.fields.len() >= MAX_CACHED_NAMES {
            self.fields.clear();
        }
        let unit = self.types.field(name).map_or(Unit::Name(key), Unit::Type);
        self.fields.insert(key, unit);
        (key, unit)
    }

    /// Returns a component's position in a set, sequence, tuple or function.
    pub fn part(&self, whole: Place, part: Part) -> Place {
        let key = match part {
            Part::Item => 1,
            Part::Key => 2,
            Part::Component(position) => 3 + position as u64,
        };

        let unit = match whole.unit {
            Unit::Type(known) => match self.types.part(known, part) {
                Some(known) => Unit::Type(known),
                None => Unit::Name(mix(whole.path, key)),
            },
            Unit::Name(name) => Unit::Name(mix(name, key)),
        };
        whole.child(key, unit)
    }

    pub fn is_tuple(&self, place: Place) -> bool {
        matches!(place.unit, Unit::Type(known) if self.types.is_tuple(known))
    }
}

/// Returns a string's label: the hash of its first word, or 0 if that word contains a digit.
///
/// This gives roles and message types distinct labels, but not addresses or identifiers.
fn label_of_text(text: &str) -> u64 {
    let bytes = text.as_bytes();
    let is_in_word = |byte: &u8| byte.is_ascii_alphabetic() || b"_-+".contains(byte);
    let length = bytes.iter().take_while(|byte| is_in_word(byte)).count();

    // Short names such as `1a` and `phase2b` are common in Paxos specs.
    let digits = bytes.iter().filter(|byte| byte.is_ascii_digit()).count();
    if digits == 1 && length + 2 == bytes.len() {
        return stable64(bytes);
    }

    if bytes.get(length).is_some_and(u8::is_ascii_digit) {
        return 0;
    }
    stable64(&bytes[..length])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn roles_and_phases_have_labels_but_identifiers_do_not() {
        for (one, other) in [("Leader", "Follower"), ("1a", "2a"), ("phase2a", "phase2b")] {
            assert_ne!(label_of_text(one), label_of_text(other));
        }
        for (one, other) in [
            ("key17", "key18"),
            ("10.0.0.1", "10.0.0.2"),
            ("SET a", "SET b"),
        ] {
            assert_eq!(label_of_text(one), label_of_text(other));
        }
    }
}
