//! Relations: simple facts about scalars, such as `commitIndex[i] < Len(committed)`.
//!
//! A relation is a hash of its scalars' paths and the comparison result. It mentions no specific
//! node or number, so a spec has finitely many relations.

use modelfuzz_core::node::NodeId;
use modelfuzz_spec::types::Type;
use modelfuzz_tla::fast::{FastEvaluator, Word};

use super::mix;
use super::scalar::{Content, Scalar, Unit};

/// The maximum number of scalars in a group. The number of relations grows with its square.
const MAX_SCALARS: usize = 48;

/// The forms of relations. Each form has its own hashes.
#[derive(Clone, Copy)]
enum Form {
    Sign = 1,
    Order,
    Conflict,
    Rank,
    ConflictWithPeers,
}

#[derive(Clone, Copy, Debug)]
struct Number {
    path: u64,
    unit: Unit,
    value: i64,
}

#[derive(Clone, Copy, Debug)]
struct Sequence {
    length: Number,
    items: Word,
    item_type: Type,
}

/// The scalars of one node, or the scalars that belong to no node.
#[derive(Clone, Debug, Default)]
pub struct Group {
    role: Option<u64>,
    /// The relations about single scalars.
    simple: Vec<u64>,
    /// The numbers other than 0, which usually means "none".
    numbers: Vec<Number>,
    sequences: Vec<Sequence>,
    /// The numbers about other nodes, such as `matchIndex[i][j]`.
    about_peers: Vec<(Number, NodeId)>,
}

impl Group {
    pub fn clear(&mut self) {
        self.role = None;
        self.simple.clear();
        self.numbers.clear();
        self.sequences.clear();
        self.about_peers.clear();
    }

    /// Returns a hash of the group's first string or model value, such as `state[i] = "Leader"`, or 0.
    pub fn role(&self) -> u64 {
        self.role.unwrap_or(0)
    }

    #[inline]
    pub fn add(&mut self, scalar: &Scalar) {
        if scalar.peer.is_some() {
            self.about_peers.extend(number(scalar).zip(scalar.peer));
        } else if self.simple.len() < MAX_SCALARS {
            self.role = self.role.or(scalar.name());
            self.simple.extend(simple(scalar));
            self.numbers.extend(number(scalar));

            if let Content::Sequence(items, item_type) = scalar.content {
                let length = *self.numbers.last().expect("a sequence follows its length");
                self.sequences.push(Sequence {
                    length,
                    items,
                    item_type,
                });
            }
        }
    }

    /// Compares the sequences of this node with the sequences that belong to no node.
    ///
    /// For example, a log may contradict the committed entries. The index of the first difference
    /// then becomes another number of the node.
    pub fn add_conflicts(&mut self, global: &Group, evaluator: &FastEvaluator) {
        let mut first_conflict = None;
        for one in &self.sequences {
            for other in global
                .sequences
                .iter()
                .filter(|other| other.item_type == one.item_type)
            {
                let count = conflicts(evaluator, one, other);
                self.simple.push(relation(
                    Form::Conflict,
                    one.length.path,
                    other.length.path,
                    count,
                ));
                if count > 0 {
                    first_conflict.get_or_insert((one, other));
                }
            }
        }

        if let Some((one, other)) = first_conflict {
            let equal = agreement(evaluator, one, other).take_while(|is_equal| *is_equal);
            self.numbers.push(Number {
                path: mix(one.length.path, other.length.path),
                unit: one.length.unit,
                value: equal.count() as i64 + 1,
            });
        }
    }

    /// Adds the relations among the scalars of this group.
    pub fn own_relations(&self, relations: &mut Vec<u64>) {
        relations.extend(&self.simple);
        for (index, one) in self.numbers.iter().enumerate() {
            compare(one, self.numbers[..index].iter().copied(), relations);
        }
    }

    /// Adds the relations between this node and the rest of the cluster.
    pub fn cluster_relations(
        &self,
        nodes: &[Group],
        global: &Group,
        evaluator: Option<&FastEvaluator>,
        relations: &mut Vec<u64>,
    ) {
        // Quorum protocols distinguish between no nodes, a minority and a majority.
        let share = |count: usize| i64::from(count > 0) + i64::from(2 * count > nodes.len());

        for one in &self.numbers {
            compare(one, global.numbers.iter().copied(), relations);

            let ahead = nodes.iter().filter(|node| node.value(one.path) > one.value);
            relations.push(relation(Form::Rank, one.path, 0, share(ahead.count())));
        }

        let Some(evaluator) = evaluator else { return };
        for one in &self.sequences {
            let path = one.length.path;
            let count = nodes
                .iter()
                .flat_map(|node| &node.sequences)
                .filter(|other| other.length.path == path && conflicts(evaluator, one, other) > 0)
                .count();
            if count > 0 {
                relations.push(relation(Form::ConflictWithPeers, path, 0, share(count)));
            }
        }
    }

    /// Returns the signature of a message to this node.
    ///
    /// Each number is compared with the node's first number of the same unit, and with its numbers about the sender.
    /// Comparing it with all numbers would make nearly every message look unique.
    pub fn signature(&self, message: &[Scalar], sender: NodeId) -> u64 {
        let mut signature = 0;
        for scalar in message {
            signature = match scalar.content {
                Content::Name(label) | Content::Label(label) => mix(signature, label),
                _ => mix(
                    signature,
                    number(scalar).map_or(0, |one| self.position(one, sender)),
                ),
            };
        }
        signature
    }

    /// Encodes the results of these comparisons as the digits of a number.
    fn position(&self, one: Number, sender: NodeId) -> u64 {
        let digit = |other: &Number| (2 + one.value.cmp(&other.value) as i64) as u64;

        let own = self.numbers.iter().find(|other| other.unit == one.unit);
        let mut position = 4 + own.map_or(0, digit);
        for (other, peer) in &self.about_peers {
            if *peer == sender && other.unit == one.unit {
                position = position.rotate_left(2) | digit(other);
            }
        }
        position
    }

    fn value(&self, path: u64) -> i64 {
        let found = self.numbers.iter().find(|number| number.path == path);
        found.map_or(0, |number| number.value)
    }
}

#[inline]
fn simple(scalar: &Scalar) -> Option<u64> {
    match scalar.content {
        Content::Name(label) | Content::Label(label) => Some(mix(scalar.path, label)),
        Content::Number(value, _) => Some(relation(Form::Sign, scalar.path, 0, value.signum())),
        Content::Sequence(..) => None,
    }
}

#[inline]
fn number(scalar: &Scalar) -> Option<Number> {
    match scalar.content {
        Content::Number(value, unit) if value != 0 => Some(Number {
            path: scalar.path,
            unit,
            value,
        }),
        _ => None,
    }
}

/// Adds whether a number is less than, equal to or greater than each number of the same unit.
#[inline]
fn compare(one: &Number, others: impl Iterator<Item = Number>, relations: &mut Vec<u64>) {
    for other in others {
        if one.unit == other.unit {
            let order = one.value.cmp(&other.value) as i64;
            relations.push(relation(Form::Order, one.path, other.path, order));
        }
    }
}

/// Returns how many of the last two common positions of two sequences have different items.
fn conflicts(evaluator: &FastEvaluator, one: &Sequence, other: &Sequence) -> i64 {
    let last = agreement(evaluator, one, other).rev().take(2);
    last.filter(|is_equal| !is_equal).count() as i64
}

/// Returns whether two sequences agree at each position they share.
fn agreement(
    evaluator: &FastEvaluator,
    one: &Sequence,
    other: &Sequence,
) -> impl DoubleEndedIterator<Item = bool> {
    let pairs = evaluator
        .parts(one.items)
        .iter()
        .zip(evaluator.parts(other.items));
    pairs.map(|(one, other)| evaluator.fingerprint(*one) == evaluator.fingerprint(*other))
}

#[inline]
fn relation(form: Form, path: u64, other_path: u64, result: i64) -> u64 {
    mix(
        path,
        other_path.wrapping_add_signed(form as i64 * 16 + result),
    )
}
