//! Guesses which variable holds a spec's messages, and how it treats them.

use modelfuzz_tla::value::{Set, Value};
use modelfuzz_tla::{Spec, State};

use super::types::{SpecialValues, Type, items, keys};
use super::walks::Step;
use crate::new::names::snake;

/// Words that suggest a message variable, in the singular and in order of preference.
const WORDS: [&str; 12] = [
    "message", "msg", "network", "net", "packet", "channel", "chan", "inbox", "mailbox", "flight",
    "transit", "sent",
];

/// A spec's message variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// The variable's index.
    pub variable: usize,
    pub message: Type,
    pub is_queue: bool,
    /// Whether an action other than a fault removes messages.
    pub consumes: bool,
}

impl Network {
    pub fn find(
        spec: &Spec,
        initial: &State,
        steps: &[Step],
        special: &SpecialValues,
    ) -> Option<Network> {
        let (variable, depth) = find_variable(spec, initial)?;

        let mut sent = Vec::new();
        let (mut is_queue, mut consumes) = (false, false);
        for step in steps {
            let (before, after) = step.values(variable);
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
                consumes |= !old.difference(&new).is_empty();
                sent.extend_from_slice(new.difference(&old).as_slice());
            }
        }

        Some(Network {
            variable,
            message: special.type_of(sent),
            is_queue,
            consumes,
        })
    }
}

/// Returns the index of the likeliest variable, and the depth of its containers.
fn find_variable(spec: &Spec, initial: &State) -> Option<(usize, usize)> {
    for word in WORDS {
        for (index, name) in spec.variables().iter().enumerate() {
            let name = snake(name.as_str());
            let mut endings = name.split('_').filter_map(|part| part.strip_prefix(word));
            if endings.any(|ending| ["", "s", "es"].contains(&ending))
                && let Some(depth) = container_depth(&initial.values()[index])
            {
                return Some((index, depth));
            }
        }
    }
    None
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
fn messages(container: &Value) -> Set {
    if let Value::Set(_) | Value::Seq(_) = container {
        return Set::new(items(container));
    }

    // Some bags keep a message whose count has dropped to zero.
    let entries = keys(container).into_iter().zip(items(container));
    let present = entries.filter(|(_, count)| *count != Value::Int(0));
    Set::new(present.map(|(message, _)| message).collect())
}
