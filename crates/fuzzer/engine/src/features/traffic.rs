//! Splits messages and events into scalars.
//!
//! Message fields take their units from the spec fields of the same name. If no spec describes a
//! field, its latest value stands in for the sender's state.

use std::ops::Range;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::system::{Moved, Movement};
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_spec::types::Part;
use modelfuzz_tla::hash::stable64;

use super::mix;
use super::scalar::{Content, Groups, MAX_SET_SIZE, Place, Scalar, Unit, Units};

/// The limit on scalars per message and on remembered fields per node.
const MAX_SCALARS: usize = 32;

/// A message of the current execution.
#[derive(Clone, Debug)]
pub struct Message {
    number: u64,
    /// The label of the message's first string, such as `"AppendRequest"`.
    pub kind: u64,
    /// The positions of its scalars in [`Traffic::scalars`].
    scalars: Range<usize>,
}

/// The messages from one node to another, oldest first.
#[derive(Clone, Debug, Default)]
pub struct Link {
    in_flight: Vec<Message>,
    /// The messages that were delivered or lost.
    past: Vec<Message>,
}

impl Link {
    /// Returns the message with this number, wherever it is.
    pub fn find(&self, number: u64) -> Option<&Message> {
        let mut messages = self.in_flight.iter().chain(self.past.iter().rev());
        messages.find(|message| message.number == number)
    }

    /// Returns the message that [`Choice::Redeliver`] would copy.
    pub fn at_age(&self, age: u8) -> Option<&Message> {
        let remembered = self.past.len().min(Choice::MAX_AGE.into());
        let back = usize::from(age - 1).checked_rem(remembered)?;
        Some(&self.past[self.past.len() - 1 - back])
    }
}

/// The messages of an execution, and the last values that each node reported.
#[derive(Clone, Debug)]
pub struct Traffic {
    /// The links by receiver and then by sender.
    links: Vec<Vec<Link>>,
    /// The scalars of all messages.
    scalars: Vec<Scalar>,
    /// Whether the current choice delivers a copy, which does not become a past message itself.
    is_redelivering: bool,
    /// The last value of each field, for each node.
    pub(super) remembered: Vec<Vec<Scalar>>,
    /// The nodes for which these have changed since the last reading.
    pub(super) changed: Groups,
    buffer: Vec<Scalar>,
}

impl Traffic {
    pub fn new(nodes: u8) -> Traffic {
        let nodes = usize::from(nodes);
        Traffic {
            links: vec![vec![Link::default(); nodes]; nodes],
            scalars: Vec::new(),
            is_redelivering: false,
            remembered: vec![Vec::new(); nodes],
            changed: Groups::default(),
            buffer: Vec::new(),
        }
    }

    pub fn clear(&mut self) {
        for link in self.links.iter_mut().flatten() {
            link.in_flight.clear();
            link.past.clear();
        }
        self.scalars.clear();
        self.remembered.iter_mut().for_each(Vec::clear);
    }

    pub fn link(&self, from: NodeId, to: NodeId) -> &Link {
        &self.links[to.index()][from.index()]
    }

    pub(super) fn scalars(&self, message: &Message) -> &[Scalar] {
        &self.scalars[message.scalars.clone()]
    }

    /// Follows a message, and returns it if it has arrived.
    pub(super) fn movement(&mut self, movement: &Movement, units: &mut Units) -> Option<Message> {
        // A node can address a message to one that does not exist.
        let (from, to) = (movement.from.index(), movement.to.index());
        if from.max(to) >= self.links.len() {
            return None;
        }

        let (link, number) = (&mut self.links[to][from], movement.message);
        match &movement.what {
            Moved::Sent { content, .. } => {
                let root = Place::root("", None);
                self.buffer.clear();
                read(content, root, units, &mut self.buffer);

                link.in_flight.push(Message {
                    number,
                    kind: self.buffer.iter().find_map(Scalar::name).unwrap_or(0),
                    scalars: self.scalars.len()..self.scalars.len() + self.buffer.len(),
                });
                self.scalars.extend(&self.buffer);

                for index in 0..self.buffer.len() {
                    if let Content::Number(_, Unit::Name(_)) = self.buffer[index].content {
                        self.remember(movement.from, self.buffer[index]);
                    }
                }
            }
            Moved::Copied { of } => {
                if let Some(original) = link.find(*of).cloned() {
                    link.in_flight.push(Message { number, ..original });
                }
            }
            Moved::Delivered | Moved::Lost | Moved::Unsent => {
                let position = link.in_flight.iter().position(|it| it.number == number)?;
                let message = link.in_flight.remove(position);
                if !self.is_redelivering && movement.what != Moved::Unsent {
                    link.past.push(message.clone());
                }
                return (movement.what == Moved::Delivered).then_some(message);
            }
        }
        None
    }

    /// Remembers faults and calls, because specs and messages do not show them.
    pub fn choice(&mut self, choice: Choice, faults: FaultTable) {
        self.is_redelivering = matches!(choice, Choice::Redeliver { .. });

        let (node, label) = match choice {
            Choice::Fault(fault) => match faults.row_of(fault) {
                Some(row) => (fault.node, (row.feature)(fault)),
                None => return,
            },
            Choice::Call { node, call } => (node, u64::from(call.operation)),
            _ => return,
        };

        if usize::from(node.0) < self.remembered.len() {
            let place = Place::root(faults.word(choice.kind()), None);
            self.remember(NodeId(node.0), place.label(label));
        }
    }

    /// Records the name and simple fields of a node's event or state report.
    pub(super) fn event(&mut self, event: &Event, node: NodeId, units: &mut Units) {
        let root = Place::root("event", None);
        self.buffer.clear();

        // A report follows every step, so its name would replace that of every other event.
        if event.name != STATE_EVENT {
            self.buffer.push(root.name(stable64(event.name.as_bytes())));
        }

        let states = event.report.iter().flat_map(|report| &report.nodes);
        let own = states.filter(|state| state.node == Value::Node(node));
        for (name, value) in event
            .fields
            .iter()
            .chain(own.flat_map(|state| &state.fields))
        {
            // Records are usually messages, which the network reports.
            if !matches!(value, Value::Record(_) | Value::Seq(_) | Value::Set(_)) {
                read(
                    value,
                    units.reported_field(root, name),
                    units,
                    &mut self.buffer,
                );
            }
        }

        for index in 0..self.buffer.len() {
            self.remember(node, self.buffer[index]);
        }
    }

    fn remember(&mut self, node: NodeId, mut scalar: Scalar) {
        // The remembered value must differ from the same field of a message in flight.
        scalar.path = mix(scalar.path, 0);

        let remembered = &mut self.remembered[node.index()];
        match remembered.binary_search_by_key(&scalar.path, |known| known.path) {
            Ok(position) if remembered[position] != scalar => remembered[position] = scalar,
            Err(position) if remembered.len() < MAX_SCALARS => remembered.insert(position, scalar),
            _ => return,
        }
        self.changed.extend(Groups::one(Some(node)));
    }
}

/// Appends the scalars of a message or of one of its parts.
pub(super) fn read(value: &Value, place: Place, units: &mut Units, scalars: &mut Vec<Scalar>) {
    if place.is_too_deep() || scalars.len() >= MAX_SCALARS {
        return;
    }

    match value {
        Value::Bool(truth) => scalars.push(place.label(u64::from(*truth))),
        Value::Int(number) => scalars.push(place.number(*number)),
        Value::Str(text) | Value::Constant(text) => {
            scalars.push(place.name(units.label(place, text)))
        }
        Value::Node(_) => {}
        Value::Set(items) => scalars.push(place.label(items.len().min(MAX_SET_SIZE) as u64)),
        Value::Seq(items) if units.is_tuple(place) => {
            for (position, item) in items.iter().enumerate() {
                read(
                    item,
                    units.part(place, Part::Component(position)),
                    units,
                    scalars,
                );
            }
        }
        Value::Seq(items) => {
            // A message carries only part of a log, so its length is not an index.
            scalars.push(place.label(items.len().min(2) as u64));
            if let Some(last) = items.last() {
                read(last, units.part(place, Part::Item), units, scalars);
            }
        }
        Value::Record(fields) => {
            for (name, value) in fields {
                read(value, units.reported_field(place, name), units, scalars);
            }
        }
        other => unreachable!("unknown type of value: {other:?}"),
    }
}
