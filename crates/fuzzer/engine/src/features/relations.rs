//! Relations: simple facts about scalars, such as `commitIndex[i] < Len(committed)`.
//!
//! A relation is a hash of its scalars' paths and the comparison result. It mentions no specific
//! node or number, so a spec has finitely many relations.

use modelfuzz_core::node::NodeId;
use modelfuzz_tla::fast::{FastEvaluator, Word};
use modelfuzz_tla::types::Type;

use super::scalar::{Content, Scalar, Unit, mix};

/// The maximum number of scalars in a group. The number of features grows with the
/// fourth power of the number of scalars.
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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Number {
    path: u64,
    unit: Unit,
    value: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Sequence {
    length: Number,
    items: Word,
    item_type: Type,
}

/// Memory that [`Group::message_relations`] reuses.
#[derive(Debug, Default)]
pub struct NumberBuffer(Vec<Number>);

/// The scalars of one node, or the scalars that belong to no node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// The relations about single scalars.
    simple: Vec<u64>,
    /// The numbers other than 0, which usually means "none".
    numbers: Vec<Number>,
    sequences: Vec<Sequence>,
    /// The scalars about other nodes, such as `matchIndex[i][j]`.
    about_peers: Vec<Scalar>,
}

impl Group {
    pub fn clear(&mut self) {
        self.simple.clear();
        self.numbers.clear();
        self.sequences.clear();
        self.about_peers.clear();
    }

    /// Adds a state's scalars to the groups of their nodes. The last group gets those that belong to no node.
    pub fn fill<'a>(
        groups: &mut [Group],
        scalars: impl Iterator<Item = &'a Scalar>,
        evaluator: &FastEvaluator,
    ) {
        let (global, nodes) = groups.split_last_mut().expect("the global group exists");
        for scalar in scalars {
            match scalar.node.and_then(|node| nodes.get_mut(node.index())) {
                Some(node) => node.add(scalar),
                None => global.add(scalar),
            }
        }

        for node in nodes {
            node.add_conflicts(global, evaluator);
        }
    }

    #[inline]
    pub fn add(&mut self, scalar: &Scalar) {
        if scalar.peer.is_some() {
            self.about_peers.push(*scalar);
        } else if self.simple.len() < MAX_SCALARS {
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
    fn add_conflicts(&mut self, global: &Group, evaluator: &FastEvaluator) {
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
            compare(one, &self.numbers[..index], relations);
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
            compare(one, &global.numbers, relations);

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

    /// Adds the relations of a message that is in flight to this node.
    pub fn message_relations(
        &self,
        message: &[Scalar],
        sender: NodeId,
        global: &Group,
        buffer: &mut NumberBuffer,
        relations: &mut Vec<u64>,
    ) {
        // Collect the numbers about the sender first, then those in the message.
        let earlier = &mut buffer.0;
        earlier.clear();

        let about_peers = self.about_peers.iter();
        let about_sender = about_peers.filter(|scalar| scalar.peer == Some(sender));
        for scalar in about_sender.take(MAX_SCALARS) {
            relations.extend(simple(scalar));
            earlier.extend(number(scalar));
        }

        for scalar in message {
            relations.extend(simple(scalar));
            let Some(one) = number(scalar) else { continue };

            compare(&one, &self.numbers, relations);
            compare(&one, &global.numbers, relations);
            compare(&one, earlier, relations);
            earlier.push(one);
        }
    }

    /// Hashes how a message's number compares with this node's first number of the same unit, and with its
    /// numbers about the sender. Comparing it with all numbers would make nearly every message look unique.
    pub fn position_of(&self, scalar: &Scalar, sender: NodeId) -> u64 {
        let Some(one) = number(scalar) else { return 0 };

        let own = self.numbers.iter().find(|other| other.unit == one.unit);
        let about_sender = self
            .about_peers
            .iter()
            .filter(|other| other.peer == Some(sender));

        let mut hash = 1;
        for other in own
            .copied()
            .into_iter()
            .chain(about_sender.filter_map(number))
        {
            if other.unit == one.unit {
                hash = relation(
                    Form::Order,
                    hash,
                    other.path,
                    one.value.cmp(&other.value) as i64,
                );
            }
        }
        hash
    }

    fn value(&self, path: u64) -> i64 {
        let found = self.numbers.iter().find(|number| number.path == path);
        found.map_or(0, |number| number.value)
    }
}

#[inline]
fn simple(scalar: &Scalar) -> Option<u64> {
    match scalar.content {
        Content::Label(label) => Some(mix(scalar.path, label)),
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
fn compare(one: &Number, others: &[Number], relations: &mut Vec<u64>) {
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
