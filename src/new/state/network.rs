//! Guesses which variables hold a spec's messages, and how it treats them.

use modelfuzz_spec::Spec;
use modelfuzz_tla::State;
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::value::{Set, Value};

use super::types::{SpecialValues, Type, items, keys};
use super::walks::Step;
use crate::new::names::snake;

/// Words that suggest a message variable, in the singular and in order of preference.
const WORDS: [&str; 13] = [
    "message", "msg", "network", "net", "packet", "channel", "chan", "inbox", "mailbox", "flight",
    "transit", "sent", "buffer",
];

/// A spec's message variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// Their indices.
    pub variables: Vec<usize>,
    pub message: Type,
    pub is_queue: bool,
    pub consumer: Option<Consumer>,
}

/// An action that removes the message that it handles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consumer {
    pub action: String,
    /// Where the message was.
    pub variable: String,
}

impl Consumer {
    pub fn new(step: &Step, variable: &str) -> Consumer {
        Consumer {
            action: step.action.name.to_string(),
            variable: variable.to_owned(),
        }
    }
}

impl Network {
    pub fn find(
        spec: &Spec,
        initial: &State,
        steps: &[Step],
        special: &SpecialValues,
    ) -> Option<Network> {
        let mut network = Network {
            variables: Vec::new(),
            message: Type::Unknown,
            is_queue: false,
            consumer: None,
        };
        let has_containers = |index: usize| container_depth(&initial.values()[index]).is_some();

        let (mut sent, mut has_only_sets) = (Set::new(Vec::new()), true);
        for variable in named_variables(spec, has_containers) {
            let traffic = Traffic::of(spec, variable, initial, steps);
            has_only_sets &= traffic.has_sets;

            // Only sets can be combined, and a variable that repeats another's messages is a history.
            let is_new = traffic.sent.difference(&sent) == traffic.sent;
            if network.variables.is_empty() || (has_only_sets && is_new) {
                network.variables.push(variable);
                network.is_queue |= traffic.is_queue;
                network.consumer = network.consumer.or(traffic.consumer);
                sent = Set::new([sent.as_slice(), traffic.sent.as_slice()].concat());
            }
        }

        network.message = special.type_of(sent.iter().cloned());
        (!network.variables.is_empty()).then_some(network)
    }

    /// Returns the bit set of the variables.
    pub fn bits(&self) -> u64 {
        (self.variables.iter()).fold(0, |all, variable| all | bit(*variable))
    }
}

/// What the sampled steps do to one variable.
struct Traffic {
    sent: Set,
    has_sets: bool,
    is_queue: bool,
    consumer: Option<Consumer>,
}

impl Traffic {
    fn of(spec: &Spec, variable: usize, initial: &State, steps: &[Step]) -> Traffic {
        let first = &initial.values()[variable];
        let depth = container_depth(first).expect("the variable has containers");

        let mut sent = Vec::new();
        let (mut is_queue, mut consumer) = (false, None);
        for step in steps {
            let (before, after) = step.values(variable);
            let (sent_before, mut removes) = (sent.len(), false);
            for (old, new) in containers(before, depth)
                .iter()
                .zip(containers(after, depth))
            {
                if *old == new {
                    continue;
                }

                // An empty bag is also an empty sequence.
                is_queue |= matches!(&new, Value::Seq(queue) if !queue.is_empty());

                let (old, new) = (messages(old), messages(&new));
                removes |= !old.difference(&new).is_empty();
                sent.extend_from_slice(new.difference(&old).as_slice());
            }

            // A step that does nothing else only loses the message, whatever its name.
            let mut others = (0..spec.variables().len()).filter(|other| *other != variable);
            let changes = |other| step.before.values()[other] != step.after.values()[other];
            if removes && (sent.len() > sent_before || others.any(changes)) {
                consumer.get_or_insert_with(|| {
                    Consumer::new(step, spec.variables()[variable].as_str())
                });
            }
        }

        Traffic {
            sent: Set::new(sent),
            has_sets: matches!(containers(first, depth)[0], Value::Set(_)),
            is_queue,
            consumer,
        }
    }
}

/// Returns the indices of the accepted variables whose names have the likeliest word.
pub fn named_variables(spec: &Spec, accepts: impl Fn(usize) -> bool) -> Vec<usize> {
    let with_word =
        |word| {
            let all = 0..spec.variables().len();
            Vec::from_iter(all.filter(|index| {
                has_word(spec.variables()[*index].as_str(), word) && accepts(*index)
            }))
        };
    let mut groups = WORDS.into_iter().map(with_word);
    groups.find(|group| !group.is_empty()).unwrap_or_default()
}

/// Returns whether a field's name and its value suggest messages.
pub fn holds_messages(field: &str, value: &Value) -> bool {
    WORDS.iter().any(|word| has_word(field, word)) && container_depth(value).is_some()
}

fn has_word(name: &str, word: &str) -> bool {
    let name = snake(name);
    let mut endings = name.split('_').filter_map(|part| part.strip_prefix(word));
    endings.any(|ending| ["", "s", "es"].contains(&ending))
}

/// Counts the function applications that lead to a set, or to an empty bag or queue.
fn container_depth(value: &Value) -> Option<usize> {
    if let Value::Set(_) = value {
        return Some(0);
    }

    match value.range()?.first() {
        Some(first) => Some(1 + container_depth(first)?),
        None => Some(0),
    }
}

fn containers(value: &Value, depth: usize) -> Vec<Value> {
    let mut level = vec![value.clone()];
    for _ in 0..depth {
        level = level.iter().flat_map(items).collect();
    }
    level
}

/// Returns the distinct messages in a set, queue or bag.
pub fn messages(container: &Value) -> Set {
    if let Value::Set(_) | Value::Seq(_) = container {
        return Set::new(items(container));
    }

    // Some bags keep a message whose count has dropped to zero.
    let entries = keys(container).into_iter().zip(items(container));
    let present = entries.filter(|(_, count)| *count != Value::Int(0));
    Set::new(present.map(|(message, _)| message).collect())
}
