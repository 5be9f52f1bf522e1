//! Splits messages and events into scalars.
//!
//! Message fields take their units from the spec fields of the same name. If no spec describes a
//! field, its latest value stands in for the sender's state.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::system::{Moved, Movement};
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::types::Part;

use super::scalar::{Content, MAX_SET_SIZE, Place, Scalar, Unit, Units, mix};

/// The limit on scalars per message and on remembered fields per node.
const MAX_SCALARS: usize = 32;

/// A message in flight.
#[derive(Clone, Debug)]
pub struct Message {
    number: u64,
    /// The label of the message's first string, such as `"AppendRequest"`.
    pub kind: u64,
    pub scalars: Rc<[Scalar]>,
    /// Whether the message's features were computed for its receiver's current state.
    pub is_covered: bool,
}

/// The messages in flight, and the last values that each node reported.
#[derive(Clone, Debug)]
pub struct Traffic {
    /// The messages by receiver and then by sender, oldest first.
    pub inboxes: Vec<Vec<Vec<Message>>>,
    /// The last value of each field, for each node.
    pub remembered: Vec<Vec<Scalar>>,
    buffer: Vec<Scalar>,
}

impl Traffic {
    pub fn new(nodes: usize) -> Traffic {
        Traffic {
            inboxes: vec![vec![Vec::new(); nodes]; nodes],
            remembered: vec![Vec::new(); nodes],
            buffer: Vec::new(),
        }
    }

    pub fn clear(&mut self) {
        self.inboxes.iter_mut().flatten().for_each(Vec::clear);
        self.remembered.iter_mut().for_each(Vec::clear);
    }

    pub fn movement(&mut self, movement: &Movement, units: &mut Units) {
        let (from, to) = (movement.from.index(), movement.to.index());
        if from.max(to) >= self.inboxes.len() {
            return;
        }

        let link = &mut self.inboxes[to][from];
        match &movement.what {
            Moved::Sent { content, .. } => {
                let root = Place::root("", None);
                self.buffer.clear();
                read(content, root, units, &mut self.buffer);
                link.push(Message {
                    number: movement.message,
                    kind: kind_of(content, root, units),
                    scalars: self.buffer[..].into(),
                    is_covered: false,
                });

                for scalar in &self.buffer {
                    if let Content::Number(_, Unit::Name(_)) = scalar.content {
                        remember(&mut self.remembered[from], *scalar);
                    }
                }
            }
            Moved::Copied { of } => {
                if let Some(original) = link.iter().find(|message| message.number == *of) {
                    link.push(Message {
                        number: movement.message,
                        ..original.clone()
                    });
                }
            }
            Moved::Delivered | Moved::Lost | Moved::Unsent => {
                let mut numbers = link.iter().map(|message| message.number);
                if let Some(position) = numbers.position(|number| number == movement.message) {
                    link.remove(position);
                }
            }
        }
    }

    /// Remembers faults and calls, because specs and messages do not show them.
    pub fn choice(&mut self, choice: Choice, faults: FaultTable) {
        let (node, label) = match choice {
            Choice::Fault(fault) => match faults.row_of(fault) {
                Some(row) => (fault.node, (row.feature)(fault)),
                None => return,
            },
            Choice::Call { node, call } => (node, u64::from(call.operation)),
            _ => return,
        };

        if let Some(remembered) = self.remembered.get_mut(usize::from(node.0)) {
            remember(
                remembered,
                Place::root(faults.word(choice.kind()), None).label(label),
            );
        }
    }

    /// Records the name and simple fields of a node's event or state report.
    pub fn event(&mut self, event: &Event, node: NodeId, units: &mut Units) {
        let Some(remembered) = self.remembered.get_mut(node.index()) else {
            return;
        };

        let root = Place::root("event", None);
        self.buffer.clear();

        // A report follows every step, so its name would replace that of every other event.
        if event.name != STATE_EVENT {
            self.buffer
                .push(root.label(stable64(event.name.as_bytes())));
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
                read(value, units.field(root, name), units, &mut self.buffer);
            }
        }

        for scalar in &self.buffer {
            remember(remembered, *scalar);
        }
    }
}

fn remember(remembered: &mut Vec<Scalar>, mut scalar: Scalar) {
    // The remembered value must differ from the same field of a message in flight.
    scalar.path = mix(scalar.path, 0);

    if let Some(known) = remembered
        .iter_mut()
        .find(|known| known.path == scalar.path)
    {
        *known = scalar;
    } else if remembered.len() < MAX_SCALARS {
        let position = remembered.partition_point(|known| known.path < scalar.path);
        remembered.insert(position, scalar);
    }
}

/// Returns the label of a message's first string, or 0.
pub fn kind_of(message: &Value, root: Place, units: &mut Units) -> u64 {
    match message {
        Value::Str(text) | Value::Constant(text) => units.label(root, text),
        Value::Record(fields) => {
            let mut kinds = fields.iter().map(|(_, value)| kind_of(value, root, units));
            kinds.find(|kind| *kind != 0).unwrap_or(0)
        }
        _ => 0,
    }
}

/// Appends the scalars of a message or of one of its parts.
pub fn read(value: &Value, place: Place, units: &mut Units, scalars: &mut Vec<Scalar>) {
    if place.is_too_deep() || scalars.len() >= MAX_SCALARS {
        return;
    }

    match value {
        Value::Bool(truth) => scalars.push(place.label(u64::from(*truth))),
        Value::Int(number) => scalars.push(place.number(*number)),
        Value::Str(text) | Value::Constant(text) => {
            scalars.push(place.label(units.label(place, text)))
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
                read(value, units.field(place, name), units, scalars);
            }
        }
        other => unreachable!("unknown type of value: {other:?}"),
    }
}
