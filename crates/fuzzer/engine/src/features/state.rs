//! Splits a spec state into scalars.
//!
//! | Value | Scalars |
//! | --- | --- |
//! | function of nodes | the scalars of each value, which belong to this node |
//! | record or tuple | the scalars of each field |
//! | sequence | its length, and the scalars of its last item |
//! | other function | its last argument, and the scalars of its last value |
//! | set | its size, the nodes in it, and the largest numbers in it |

use modelfuzz_core::node::NodeId;
use modelfuzz_spec::Spec;
use modelfuzz_spec::types::{Part, Types};
use modelfuzz_tla::fast::{FastEvaluator, Kind, Word};

use super::Magnitude;
use super::scalar::{Content, Groups, MAX_SET_SIZE, Place, Scalar, Unit, Units};
use crate::observer::ModelState;

/// How many set elements or map entries are read.
const MAX_ELEMENTS: usize = 16;

/// Set elements with at least this many fields are skipped. They are usually messages, and the
/// simulated network is a better source for what is in flight.
const MESSAGE_FIELDS: usize = 4;

/// The maximum number of scalars in a [`Piece`].
const MAX_SCALARS: usize = 512;

/// Labels for values that refer to a node.
const SAME_NODE: u64 = 2;
const OTHER_NODE: u64 = 3;

/// The scalars of the current state.
#[derive(Debug)]
pub struct StateReader {
    pieces: Vec<Piece>,
    /// The values of the variables at the last reading, like [`Piece::value`].
    values: Vec<Option<(Word, u64)>>,
    /// The scalars of a piece before it changed.
    old: Vec<Scalar>,
    /// The fingerprints of the constants `n1`, `n2` and so on.
    names: Vec<u64>,
    nodes: usize,
}

/// A variable, or one node's entry in it. Most steps change only a few pieces.
#[derive(Debug)]
struct Piece {
    variable: usize,
    /// The position of the entry, if the variable has one for each node in the initial state.
    entry: Option<usize>,
    place: Place,
    /// The value that `scalars` describes, with its fingerprint, since the model may clear its
    /// memory and reuse the word.
    value: Option<(Word, u64)>,
    scalars: Vec<Scalar>,
    /// The groups that they belong to.
    groups: Groups,
    /// The magnitudes that are not among the scalars.
    sizes: Vec<Magnitude>,
    /// Whether the value has changed since [`StateReader::take_magnitudes`].
    is_new: bool,
}

impl StateReader {
    pub fn new(spec: &Spec, types: &Types, initial: ModelState<'_>, nodes: u8) -> StateReader {
        let evaluator = initial.evaluator();
        let mut pieces = Vec::new();
        for (index, (name, value)) in spec.variables().iter().zip(initial.values()).enumerate() {
            // A function over `1..N` is stored as a sequence, and one over strings as a record.
            // Only a true record has fields known to type inference.
            let is_function = types.part(types.variable(index), Part::Item).is_some();

            let mut entries = vec![None];
            if is_function && has_entries(evaluator, *value, nodes.into()) {
                entries = (0..nodes.into()).map(Some).collect();
            }

            pieces.extend(entries.into_iter().map(|entry| Piece {
                variable: index,
                entry,
                place: Place::root(name.as_str(), Some(types.variable(index))),
                value: None,
                scalars: Vec::new(),
                groups: Groups::default(),
                sizes: Vec::new(),
                is_new: false,
            }));
        }

        let names = (0..nodes).map_while(|node| spec.constant(&NodeId(node).to_string()));
        StateReader {
            pieces,
            values: vec![None; spec.variables().len()],
            old: Vec::new(),
            names: names.map(|name| name.fingerprint()).collect(),
            nodes: usize::from(nodes),
        }
    }

    /// Starts an execution. The words of earlier executions are no longer valid.
    pub fn begin(&mut self) {
        self.values.fill(None);
        for piece in &mut self.pieces {
            piece.value = None;
            piece.scalars.clear();
            piece.groups = Groups::default();
            piece.is_new = false;
        }
    }

    /// Reads the pieces that have changed since the last call. Returns the groups whose scalars differ.
    pub fn read(&mut self, state: ModelState<'_>, units: &mut Units) -> Groups {
        let (evaluator, values) = (state.evaluator(), state.values());
        let mut changed = Groups::default();
        let (mut variable, mut is_same) = (usize::MAX, false);
        for piece in &mut self.pieces {
            let whole = values[piece.variable];
            if piece.variable != variable {
                variable = piece.variable;
                let current = Some((whole, evaluator.fingerprint(whole)));
                is_same = std::mem::replace(&mut self.values[variable], current) == current;
            }
            if is_same {
                continue;
            }

            let entry = piece
                .entry
                .filter(|_| has_entries(evaluator, whole, self.nodes));
            let value = entry.map_or(whole, |entry| evaluator.parts(whole)[entry]);

            let current = Some((value, evaluator.fingerprint(value)));
            if piece.value == current {
                continue;
            }

            piece.value = current;
            piece.is_new = true;
            std::mem::swap(&mut piece.scalars, &mut self.old);
            piece.scalars.clear();
            piece.sizes.clear();

            let mut walk = Walk {
                evaluator,
                units,
                names: &self.names,
                scalars: &mut piece.scalars,
                magnitudes: &mut piece.sizes,
            };
            match (entry, piece.entry) {
                (Some(entry), _) => walk.entry_of_node(whole, entry, piece.place),
                // If the variable has changed its shape, its first piece reads all of it.
                (None, None | Some(0)) => walk.value(whole, piece.place),
                (None, Some(_)) => {}
            }

            if piece.scalars != self.old {
                changed.extend(piece.groups);
                piece.groups = Groups::of(&piece.scalars);
                changed.extend(piece.groups);
            }
        }
        changed
    }

    /// Takes the magnitudes in the pieces that have changed since the last call.
    pub fn take_magnitudes(&mut self, mut take: impl FnMut(Magnitude)) {
        for piece in &mut self.pieces {
            if !std::mem::take(&mut piece.is_new) {
                continue;
            }

            for size in &piece.sizes {
                take(*size);
            }
            for scalar in &piece.scalars {
                if let Content::Number(value, _) = scalar.content {
                    take(Magnitude {
                        quantity: scalar.path,
                        node: scalar.node,
                        value,
                    });
                }
            }
        }
    }

    /// Returns the scalars of all variables but the one with this index.
    pub fn scalars_except(&self, variable: usize) -> impl Iterator<Item = &Scalar> {
        let pieces = self.pieces.iter().filter(move |it| it.variable != variable);
        pieces.flat_map(|piece| &piece.scalars)
    }

    /// Returns the scalars of some groups, and perhaps of others.
    pub fn scalars_of(&self, groups: Groups) -> impl Iterator<Item = &[Scalar]> {
        let pieces = self.pieces.iter().filter(move |it| it.groups.meets(groups));
        pieces.map(|piece| &piece.scalars[..])
    }
}

/// Returns whether a value is a function with this many entries, and at least one.
fn has_entries(evaluator: &FastEvaluator, value: Word, count: usize) -> bool {
    let is_function = matches!(
        evaluator.kind(value),
        Kind::Function | Kind::Seq | Kind::Record
    );
    is_function && count > 0 && evaluator.parts(value).len() == count
}

/// A walk over the value of one piece.
struct Walk<'a> {
    evaluator: &'a FastEvaluator,
    units: &'a mut Units,
    names: &'a [u64],
    scalars: &'a mut Vec<Scalar>,
    magnitudes: &'a mut Vec<Magnitude>,
}

impl Walk<'_> {
    fn value(&mut self, value: Word, place: Place) {
        if place.is_too_deep() || self.scalars.len() >= MAX_SCALARS {
            return;
        }

        match self.evaluator.kind(value) {
            Kind::Other | Kind::Model => self.simple(value, place),
            Kind::Set => self.set(value, place),
            Kind::Seq if self.units.is_tuple(place) => self.tuple(value, place),
            Kind::Seq => self.sequence(value, place),
            _ if self.node(self.evaluator.key(value, 0)).is_some() => {
                for position in 0..self.evaluator.parts(value).len() {
                    self.entry_of_node(value, position, place);
                }
            }
            Kind::Record if !self.is_indexed(place) => self.record(value, place),
            Kind::Record | Kind::Function => self.function(value, place),
        }
    }

    fn simple(&mut self, value: Word, place: Place) {
        let scalar = if let Some(number) = value.to_int() {
            place.number(number)
        } else if let Some(truth) = value.to_bool() {
            place.label(u64::from(truth))
        } else if let Some(node) = self.node(value) {
            let is_owner = place.node == Some(node);
            place.label(if is_owner { SAME_NODE } else { OTHER_NODE })
        } else if let Some(text) = self.evaluator.text(value) {
            place.name(self.units.label(place, text))
        } else if self.evaluator.kind(value) == Kind::Model {
            place.name(self.evaluator.fingerprint(value))
        } else {
            return;
        };
        self.scalars.push(scalar);
    }

    fn set(&mut self, set: Word, place: Place) {
        let elements = self.evaluator.parts(set);
        self.size(elements.len(), place);

        let size = elements.len().min(MAX_SET_SIZE);
        let Some(last) = elements.last() else {
            self.scalars.push(place.label(0));
            return;
        };

        if self.evaluator.parts(*last).len() >= MESSAGE_FIELDS {
            self.scalars.push(place.label(1));
            return;
        }
        self.scalars.push(place.label(size as u64));

        let inside = self.units.part(place, Part::Item);
        if self.node(*last).is_some() {
            self.members(elements, inside);
        } else {
            self.largest_numbers(elements, inside);
        }
    }

    /// Records the exact size of a set or a domain, whose scalar stops at [`MAX_SET_SIZE`].
    fn size(&mut self, size: usize, place: Place) {
        self.magnitudes.push(Magnitude {
            quantity: place.path,
            node: place.node,
            value: size as i64,
        });
    }

    /// Records which nodes a set contains.
    fn members(&mut self, elements: &[Word], place: Place) {
        for node in (0..self.names.len() as u8).map(NodeId) {
            let is_member = elements.iter().any(|one| self.node(*one) == Some(node));
            if place.node == Some(node) {
                self.scalars
                    .push(place.label(SAME_NODE + u64::from(is_member)));
            } else if let Some(place) = enter_node(place, node) {
                self.scalars.push(place.label(u64::from(is_member)));
            }
        }
    }

    /// Adds each number's maximum over a set's last elements.
    fn largest_numbers(&mut self, elements: &[Word], place: Place) {
        let start = self.scalars.len();
        for element in elements.iter().rev().take(MAX_ELEMENTS) {
            self.value(*element, place);

            // Sets are sorted, so the last integer is the largest.
            if element.to_int().is_some() {
                return;
            }
        }

        for scalar in self.scalars.split_off(start) {
            let Content::Number(value, _) = scalar.content else {
                continue;
            };
            let mut kept = self.scalars[start..].iter_mut();
            match kept.find(|kept| kept.path == scalar.path) {
                Some(Scalar {
                    content: Content::Number(largest, _),
                    ..
                }) => *largest = value.max(*largest),
                _ => self.scalars.push(scalar),
            }
        }
    }

    fn tuple(&mut self, tuple: Word, place: Place) {
        for (position, component) in self.evaluator.parts(tuple).iter().enumerate() {
            self.value(
                *component,
                self.units.part(place, Part::Component(position)),
            );
        }
    }

    fn sequence(&mut self, sequence: Word, place: Place) {
        let items = self.evaluator.parts(sequence);
        let length = self.units.part(place, Part::Key);
        self.scalars.push(length.number(items.len() as i64));

        if let Some(last) = items.last() {
            let inside = self.units.part(place, Part::Item);
            if let Unit::Type(item) = inside.unit {
                self.scalars
                    .push(place.scalar(Content::Sequence(sequence, item)));
            }
            self.value(*last, inside);
        }
    }

    fn record(&mut self, record: Word, place: Place) {
        for (position, value) in self.evaluator.parts(record).iter().enumerate() {
            let field = self.field(record, position, place);
            self.value(*value, field);
        }
    }

    fn field(&mut self, record: Word, position: usize, place: Place) -> Place {
        let name = self.evaluator.text(self.evaluator.key(record, position));
        self.units.field(place, name.expect("fields have names"))
    }

    fn function(&mut self, function: Word, place: Place) {
        let values = self.evaluator.parts(function);
        let last = values.len() - 1;
        let key = self.evaluator.key(function, last);

        self.size(values.len(), place);
        self.scalars
            .push(place.label(values.len().min(MAX_SET_SIZE) as u64));
        if let Some(number) = key.to_int() {
            self.scalars
                .push(self.units.part(place, Part::Key).number(number));
        }

        let inside = self.units.part(place, Part::Item);
        self.value(values[last], inside);
        for value in values[..last].iter().rev().take(MAX_ELEMENTS - 1) {
            self.only_magnitudes(*value, inside);
        }
    }

    /// Reads a map entry that has no scalars. Any key's counter or queue may be the one that grows.
    fn only_magnitudes(&mut self, value: Word, place: Place) {
        if let Some(number) = value.to_int() {
            self.magnitudes.push(Magnitude {
                quantity: place.path,
                node: place.node,
                value: number,
            });
            return;
        }

        let parts = self.evaluator.parts(value);
        match self.evaluator.kind(value) {
            Kind::Set => self.size(parts.len(), place),
            Kind::Seq => self.size(parts.len(), self.units.part(place, Part::Key)),
            Kind::Record if !self.is_indexed(place) && !place.is_too_deep() => {
                for (position, part) in parts.iter().enumerate() {
                    let field = self.field(value, position, place);
                    self.only_magnitudes(*part, field);
                }
            }
            _ => {}
        }
    }

    fn entry_of_node(&mut self, function: Word, position: usize, place: Place) {
        // If the spec names its nodes differently, identify them by position.
        let named = self.node(self.evaluator.key(function, position));
        let node = named.unwrap_or(NodeId(position as u8));

        if let Some(inside) = enter_node(self.units.part(place, Part::Item), node) {
            self.value(self.evaluator.parts(function)[position], inside);
        }
    }

    /// Returns whether a record's field names are computed, like the keys of a store.
    fn is_indexed(&self, place: Place) -> bool {
        matches!(self.units.part(place, Part::Item).unit, Unit::Type(_))
    }

    fn node(&self, value: Word) -> Option<NodeId> {
        let fingerprint = self.evaluator.fingerprint(value);
        let position = self.names.iter().position(|name| *name == fingerprint)?;
        Some(NodeId(position as u8))
    }
}

/// Returns the position of `value[node]`. The first node on a path owns the value, and the second
/// node is its peer. Other values, such as `matchIndex[i][i]`, are omitted.
fn enter_node(mut place: Place, node: NodeId) -> Option<Place> {
    match (place.node, place.peer) {
        (None, _) => place.node = Some(node),
        (Some(owner), None) if owner != node => place.peer = Some(node),
        _ => return None,
    }
    Some(place)
}
