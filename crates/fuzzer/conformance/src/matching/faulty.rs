//! Byzantine nodes. They report nothing and take no steps. Their messages enter the message variables when a correct
//! node receives them.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{Message, StateReport, Trigger};
use modelfuzz_core::trace::Value as Reported;
use modelfuzz_spec::SentRecord;
use modelfuzz_tla::fast::{FastEvaluator, Kind, StateRef, Word};
use modelfuzz_tla::hash::mix;
use modelfuzz_tla::value::{Symbol, Value};

use super::actions::Action;
use super::follower::StateFollower;
use super::history::Belief;
use super::network::{Layout, Network, Packet};
use super::{Context, Matcher};
use crate::failure::Failure;

/// The name of the step that adds a faulty node's message.
const FORGERY: &str = "a faulty node's message";

/// A field of a [`SentRecord`].
type Field = (Symbol, Option<Value>);

/// The number of different messages from faulty nodes that are remembered.
const MAX_FORGERIES: usize = 500;

/// A message that a faulty node has sent, with its place in the spec's state.
pub(crate) struct Forgery<V> {
    pub variable: usize,
    pub keys: Vec<V>,
    pub content: V,
    /// The message as the adapter has described it.
    reported: Reported,
}

impl Matcher {
    /// Adds the messages that faulty nodes have sent in any execution to an evaluator.
    pub(crate) fn forgeries(&self, evaluator: &mut FastEvaluator) -> Vec<Forgery<Word>> {
        let import = |forgery: &Forgery<Value>| Forgery {
            variable: forgery.variable,
            keys: forgery.keys.iter().map(|key| evaluator.add(key)).collect(),
            content: evaluator.add(&forgery.content),
            reported: forgery.reported.clone(),
        };
        self.forgeries.borrow().values().map(import).collect()
    }

    /// Lists those of them whose content has one of these fingerprints, as the adapter describes them.
    pub(crate) fn forgeries_among(&self, messages: &[u64]) -> Vec<Reported> {
        let known = self.forgeries.borrow();
        let found = known
            .values()
            .filter(|it| messages.contains(&it.content.fingerprint()));
        found.map(|it| it.reported.clone()).collect()
    }

    pub(super) fn is_faulty(&self, node: NodeId) -> bool {
        self.settings.faulty.contains(&node)
    }
}

impl StateFollower<'_> {
    /// Adds what a report's node has received from a faulty one to each state.
    pub(super) fn admit_forgeries(
        &mut self,
        belief: &mut Belief,
        report: &StateReport,
    ) -> Result<(), Failure> {
        let (Some(network), Trigger::Received(inputs)) = (self.matcher.network, &report.trigger)
        else {
            return Ok(());
        };

        for message in inputs.iter().filter(|it| self.matcher.is_faulty(it.from)) {
            let refuse = |problem: String| {
                let Message { from, content, .. } = message;
                Failure::from_setup_error(format!(
                    "the faulty {from} sent {content}, but {problem}"
                ))
            };

            for position in 0..belief.states.len() {
                let before = belief.states[position].checked.state;
                let context = self.matcher.context(self.stepper);
                let known = network.packets(context.comparer(), before);
                if known
                    .iter()
                    .any(|it| it.matches(context.comparer(), message))
                {
                    continue;
                }

                let stepper = &mut *self.stepper;
                let content = (stepper.converter)
                    .convert(&message.content, &stepper.spec, &mut stepper.evaluator)
                    .map_err(|error| refuse(error.to_string()))?;

                let mut context = self.matcher.context(stepper);
                let is_outbox = belief.reported.locality.has_sender_containers;
                let owner = if is_outbox { message.from } else { message.to };
                let after = (context.insert(network, before, (content, &message.content), owner))
                    .map_err(refuse)?;
                stepper.evaluator.record_edit(before, after);

                // This is no step of the spec, so action properties do not apply.
                let checked = &mut belief.states[position].checked;
                checked.view = stepper.check_state(after, None, FORGERY)?.view;
                checked.state = after;
            }
        }
        Ok(())
    }
}

impl<'m> Context<'m> {
    /// Returns whether an action models what a faulty node may do: it sends, it chooses among faulty nodes or their
    /// messages, and no correct node takes it.
    pub fn is_faulty_action(&self, action: &Action) -> bool {
        let Matcher {
            words, settings, ..
        } = self.matcher;
        let (mut faulty, mut correct) = (Vec::new(), Vec::new());
        for (id, word) in (0..).map(NodeId).zip(&words.nodes) {
            if settings.faulty.contains(&id) {
                faulty.push(self.evaluator.value(*word));
            } else if action.actors & 1 << id.0 != 0 {
                return false;
            } else {
                correct.push(self.evaluator.value(*word));
            }
        }

        let footprint = &action.disjunct.footprint;
        let closed = footprint.closed_sets.iter().map(|(_, set)| set);
        let names = |set: &Value, nodes: &[Value]| set.has_part(&|part| nodes.contains(part));
        action.writes & self.matcher.message_bit() != 0
            && (closed.chain(&footprint.open_sets))
                .any(|set| names(set, &faulty) && !names(set, &correct))
    }

    /// Returns whether a message has a faulty node in a field or in its route.
    pub fn names_faulty_node(&self, packet: &Packet) -> bool {
        let fields = self.evaluator.parts(packet.content).iter();
        let named = fields.map(|field| self.comparer().node(*field));
        !self.matcher.settings.faulty.is_empty()
            && (named.chain(packet.route).flatten()).any(|node| self.matcher.is_faulty(node))
    }

    /// Adds a message where the spec's own actions would. If no field of it selects a container, `owner` does.
    fn insert(
        &mut self,
        network: Network,
        state: StateRef,
        (content, reported): (Word, &Reported),
        owner: NodeId,
    ) -> Result<StateRef, String> {
        let (layout, like) = self.destination(network, content)?;

        let mut keys = Vec::new();
        for level in 0..usize::from(layout.depth) {
            let field = like.and_then(|like| like.indices.get(level)?.as_ref());
            keys.push(match field {
                Some(name) => self.comparer().field(content, name.as_str()),
                None if layout.depth == 1 => Some(self.matcher.words.nodes[owner.index()]),
                None => None,
            });
        }

        let variable = layout.variable();
        let name = self.spec.variables()[variable].clone();
        let whole = self.evaluator.values(state)[variable];
        let keys = keys.into_iter().collect::<Option<Vec<Word>>>();
        let added = keys
            .and_then(|keys| Some((with_message(self.evaluator, whole, &keys, content)?, keys)));
        let (value, keys) = added.ok_or_else(|| {
            format!(
                "`{name}` has no set for it\n\
                 help: forge only what the spec can hold, such as rounds up to its bound, and give each index a field"
            )
        })?;

        let (known, evaluator) = (&mut self.matcher.forgeries.borrow_mut(), &*self.evaluator);
        if known.len() < MAX_FORGERIES {
            let parts = keys.iter().map(|key| evaluator.fingerprint(*key));
            known
                .entry(parts.fold(evaluator.fingerprint(content), mix))
                .or_insert_with(|| Forgery {
                    variable,
                    keys: keys.iter().map(|key| evaluator.value(*key)).collect(),
                    content: evaluator.value(content),
                    reported: reported.clone(),
                });
        }
        Ok(self.evaluator.with_value(state, variable, value))
    }

    /// Returns the variable for a message, and a record of the spec that shows how it is indexed.
    fn destination(
        &self,
        network: Network,
        content: Word,
    ) -> Result<(Layout, Option<&'m SentRecord>), String> {
        let sent = &self.matcher.sent_records;
        let has_fields = |record: &&SentRecord| {
            record.fields.len() == self.evaluator.parts(content).len()
                && (record.fields.iter())
                    .all(|(name, _)| self.comparer().field(content, name.as_str()).is_some())
        };
        let alike = |layout: &Layout| {
            Vec::from_iter(
                sent.iter()
                    .filter(has_fields)
                    .filter(|it| it.variable == layout.variable()),
            )
        };

        let mut fitting = network.layouts().to_vec();
        if fitting.len() > 1 {
            fitting.retain(|layout| self.could_send(&alike(layout), content));
        }

        // No correct node sends such a message. It has the tag of a variable, or has a variable to itself.
        if fitting.is_empty() {
            let tags = |layout: &Layout| self.equal_constants(&alike(layout), content);
            let most = network
                .layouts()
                .iter()
                .map(tags)
                .max()
                .filter(|most| *most > 0);
            fitting.extend(network.layouts().iter().filter(|layout| {
                Some(tags(layout)) == most || sent.iter().all(|it| it.variable != layout.variable())
            }));
        }
        let [layout] = fitting[..] else {
            return Err(
                "its fields do not show which message variable it belongs to\n\
                        help: let `Node::spec_messages` return all fields of the spec's message"
                    .to_owned(),
            );
        };

        let indexed = sent
            .iter()
            .filter(has_fields)
            .filter(|it| it.indices.len() == usize::from(layout.depth));
        let rank = |it: &&SentRecord| {
            (
                it.variable == layout.variable(),
                it.indices.iter().flatten().count(),
            )
        };
        Ok((layout, indexed.max_by_key(rank)))
    }

    /// Returns whether each field of a message has a value that one of these records can have.
    fn could_send(&self, records: &[&SentRecord], content: Word) -> bool {
        let fits = |field: &Field| field.1.is_none() || self.is_constant_of(field, content);
        records.first().is_some_and(|first| {
            (0..first.fields.len()).all(|at| records.iter().any(|it| fits(&it.fields[at])))
        })
    }

    /// Returns the most constants that a message shares with one of these records.
    fn equal_constants(&self, records: &[&SentRecord], content: Word) -> usize {
        let count = |it: &&SentRecord| {
            it.fields
                .iter()
                .filter(|field| self.is_constant_of(field, content))
                .count()
        };
        records.iter().map(count).max().unwrap_or(0)
    }

    fn is_constant_of(&self, (name, constant): &Field, content: Word) -> bool {
        let actual = self.comparer().field(content, name.as_str());
        (constant.as_ref().zip(actual)).is_some_and(|(constant, actual)| {
            constant.fingerprint() == self.evaluator.fingerprint(actual)
        })
    }
}

/// Adds a message to the set that the keys select in a value.
pub(crate) fn with_message(
    evaluator: &mut FastEvaluator,
    whole: Word,
    keys: &[Word],
    content: Word,
) -> Option<Word> {
    let parts = evaluator.parts(whole);
    let Some((key, inner)) = keys.split_first() else {
        let is_set = evaluator.kind(whole) == Kind::Set;
        return evaluator
            .add_set(&[parts, &[content]].concat())
            .filter(|_| is_set);
    };

    let at = (0..parts.len()).find(|at| evaluator.same(evaluator.key(whole, *at), *key))?;
    let part = parts[at];
    let part = with_message(evaluator, part, inner, content)?;
    evaluator.with_part(whole, at, part)
}
