//! Relations: simple facts about scalars, such as `commitIndex[i] < Len(committed)`.
//!
//! A relation is a hash of the paths of its scalars and of the result of their comparison. It names
//! no node and no number, so a spec has a finite number of relations.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_tla::fast::{FastEvaluator, Word};
use modelfuzz_tla::types::Type;

use super::scalar::{Content, Scalar, Unit, mix};

/// The maximum number of scalars of each kind in a group. The number of features grows with the
/// fourth power of the number of scalars.
const MAX_SCALARS: usize = 48;

/// The forms of relations. Each form has its own hashes.
#[derive(Clone, Copy)]
enum Form {
    Sign = 1,
    Order,
    Conflict,
    Rank,
    OrderWithPeer,
    ConflictWithPeers,
    Decrease,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Number {
    path: u64,
    unit: Unit,
    value: i64,
}

/// The scalars of one node, or the scalars that belong to no node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// The relations about single scalars.
    simple: Vec<u64>,
    /// The numbers other than 0, which usually means "none".
    numbers: Vec<Number>,
    sequences: Vec<(u64, Word, Type)>,
    /// The scalars about other nodes, such as `matchIndex[i][j]`.
    about_peers: Vec<Scalar>,
    former: Vec<Number>,
}

impl Group {
    pub fn clear(&mut self) {
        self.simple.clear();
        self.former.clear();
        self.numbers.clear();
        self.sequences.clear();
        self.about_peers.clear();
    }

    #[inline]
    pub fn add(&mut self, scalar: &Scalar) {
        if scalar.peer.is_some() {
            self.about_peers.push(*scalar);
        } else if self.simple.len() < MAX_SCALARS {
            self.simple.extend(simple(scalar));
            self.numbers.extend(number(scalar));
            if let Content::Sequence(word, item) = scalar.content {
                self.sequences.push((scalar.path, word, item));
            }
        }
    }

    /// Adds the relations among the scalars of this group.
    pub fn own_relations(&self, relations: &mut Vec<u64>) {
        relations.extend(&self.simple);
        for one in &self.former {
            for other in &self.numbers {
                if one.unit == other.unit && one.value > other.value {
                    relations.push(relation(Form::Decrease, one.path, other.path, 1));
                }
            }
        }
        for (index, one) in self.numbers.iter().enumerate() {
            compare(Form::Order, one, &self.numbers[..index], relations);
        }
    }

    /// Adds the relations between this node and the scalars that belong to no node.
    pub fn global_relations(
        &self,
        global: &Group,
        evaluator: Option<&FastEvaluator>,
        relations: &mut Vec<u64>,
    ) {
        for one in &self.numbers {
            compare(Form::Order, one, &global.numbers, relations);
        }

        let Some(evaluator) = evaluator else { return };
        for (path, one, item) in &self.sequences {
            for (other_path, other, other_item) in &global.sequences {
                if item == other_item {
                    let differ = conflict(evaluator, *one, *other);
                    relations.push(relation(Form::Conflict, *path, *other_path, differ));
                }
            }
        }
    }

    /// Adds the relations between this node and all nodes.
    pub fn cluster_relations(
        &self,
        nodes: &[Group],
        evaluator: Option<&FastEvaluator>,
        relations: &mut Vec<u64>,
    ) {
        // Protocols with quorums depend on whether no node, a minority or a majority is ahead.
        let share = |count: usize| i64::from(count > 0) + i64::from(2 * count > nodes.len());

        for one in &self.numbers {
            if t!("rank", 1) == 0 && matches!(one.unit, Unit::Type(_)) {
                continue;
            }
            let is_ahead = |node: &&Group| node.value(one.path) > one.value;
            let ahead = nodes.iter().filter(is_ahead).count();
            relations.push(relation(Form::Rank, one.path, 0, share(ahead)));
        }

        if t!("peers", 0) > 0 {
            for scalar in &self.about_peers {
                if let Some(one) = number(scalar) {
                    if t!("peers", 0) & 1 > 0 {
                        compare(Form::Order, &one, &self.numbers, relations);
                    }
                    if t!("peers", 0) & 2 > 0
                        && let Some(peer) = scalar.peer.and_then(|peer| nodes.get(peer.index()))
                    {
                        compare(Form::OrderWithPeer, &one, &peer.numbers, relations);
                    }
                }
            }
        }

        let Some(evaluator) = evaluator else { return };
        if t!("forks", 1) == 0 {
            return;
        }
        for (path, one, _) in &self.sequences {
            let mut count = 0;
            for (other_path, other, _) in nodes.iter().flat_map(|node| &node.sequences) {
                if path == other_path && conflict(evaluator, *one, *other) > 0 {
                    count += 1;
                }
            }
            if count > 0 {
                relations.push(relation(Form::ConflictWithPeers, *path, 0, share(count)));
            }
        }
    }

    /// Adds a relation for each number that is smaller than in the previous state.
    pub fn decreases(&self, previous: &Group, relations: &mut Vec<u64>) {
        for old in &previous.numbers {
            if self.value(old.path) < old.value {
                relations.push(relation(Form::Decrease, old.path, 0, 0));
            }
        }
    }

    /// Adds the relations of a message that is on its way to this node.
    pub fn message_relations(
        &self,
        message: &[Scalar],
        sender: NodeId,
        global: &Group,
        relations: &mut Vec<u64>,
    ) {
        let about_sender = || {
            let scalars = self.about_peers.iter();
            scalars.filter(move |scalar| scalar.peer == Some(sender))
        };
        if t!("sender", 1) > 0 {
            relations.extend(about_sender().filter_map(simple));
        }

        for (index, scalar) in message.iter().enumerate() {
            relations.extend(simple(scalar));
            let Some(one) = number(scalar) else { continue };

            compare(Form::Order, &one, &self.numbers, relations);
            if t!("mglobal", 1) > 0 {
                compare(Form::Order, &one, &global.numbers, relations);
            }
            for other in about_sender().chain(&message[..index]) {
                compare(Form::Order, &one, number(other).as_slice(), relations);
            }
        }
    }

    pub fn update_former(&mut self, previous: &Group, former: &mut Vec<Number>) {
        let mut add = |old: Number| {
            if let Some(known) = former.iter_mut().find(|known| known.path == old.path) {
                known.value = known.value.max(old.value)
            } else {
                former.push(old)
            }
        };
        if self.numbers != previous.numbers {
            for old in &previous.numbers {
                let now = self.value(old.path);
                if now < old.value && (now > 0 || t!("former", 0) > 1) {
                    add(*old)
                }
            }
        }
        for (old, new) in previous.about_peers.iter().zip(&self.about_peers) {
            if old.path == new.path
                && let Some(old) = number(old)
                && number(new).map_or(0, |n| n.value) < old.value
            {
                add(old)
            }
        }
        self.former.clone_from(former);
    }

    pub fn add_forks(&mut self, global: &Group, e: &FastEvaluator) {
        for (path, one, item) in &self.sequences {
            for (other_path, other, other_item) in &global.sequences {
                if item == other_item && conflict(e, *one, *other) > 0 {
                    let at = e
                        .parts(*one)
                        .iter()
                        .zip(e.parts(*other))
                        .take_while(|(a, b)| e.fingerprint(**a) == e.fingerprint(**b))
                        .count();
                    if let Some(length) = self.numbers.iter().find(|n| n.path == mix(*path, 2)) {
                        self.numbers.push(Number {
                            path: mix(*path, *other_path),
                            unit: length.unit,
                            value: at as i64 + 1,
                        });
                    }
                    return;
                }
            }
        }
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
        Content::Number(value, _) => Some(relation(
            Form::Sign,
            scalar.path,
            0,
            value.clamp(-1, t!("sign", 1) as i64),
        )),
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
fn compare(form: Form, one: &Number, others: &[Number], relations: &mut Vec<u64>) {
    for other in others {
        if one.unit == other.unit {
            let order = one.value.cmp(&other.value) as i64;
            relations.push(relation(form, one.path, other.path, order));
        }
    }
}

/// Returns how many of the last two common positions of two sequences have different items.
fn conflict(evaluator: &FastEvaluator, one: Word, other: Word) -> i64 {
    let common = evaluator.parts(one).iter().zip(evaluator.parts(other));
    let mut different = 0;
    for (one, other) in common.rev().take(2) {
        different += i64::from(evaluator.fingerprint(*one) != evaluator.fingerprint(*other));
    }
    different
}

#[inline]
fn relation(form: Form, path: u64, other_path: u64, result: i64) -> u64 {
    mix(
        path,
        other_path.wrapping_add_signed(form as i64 * 16 + result),
    )
}
