//! Finds the state that one node's step changes for another node. Its owner cannot report it, because
//! code learns of such a step only later, if at all.

use modelfuzz_tla::fast::bit;
use modelfuzz_tla::value::Value;

use super::network::{Consumer, messages};
use super::types::Type;
use super::walks::Step;
use super::{Role, Variable};

/// What the sampled steps do to other nodes' entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sharing {
    /// Each variable or field that `State` omits for this reason, with an action that changes it.
    pub omitted: Vec<(String, String)>,
    /// An action that changes other nodes' state although `State` has it, since nothing else is left.
    pub global_action: Option<String>,
    /// An action that takes messages from a channel, such as a count of messages in transit.
    pub consumer: Option<Consumer>,
}

/// A change to one node's entry.
struct Change<'a> {
    step: &'a Step<'a>,
    before: &'a Value,
    after: &'a Value,
}

impl Sharing {
    /// Removes the shared variables and fields from the reported ones.
    pub fn remove_from(variables: &mut Vec<Variable>, steps: &[Step], nodes: &[Value]) -> Sharing {
        let mut sharing = Sharing::default();
        let mut private = variables.clone();

        for (index, own, foreign) in changes(variables, steps, nodes) {
            let variable = &mut private[index];
            let name = variable.part.expression.clone();

            if let Some(receipt) = receipt(variable, &own, &foreign) {
                sharing
                    .consumer
                    .get_or_insert(Consumer::new(receipt.step, &name));
                if variable.role.is_per_node() {
                    variable.role = Role::Channel;
                    variables[index].role = Role::Channel;
                }
            }

            for change in &foreign {
                if !variable.role.is_per_node() {
                    break;
                }

                let mut paths = Vec::new();
                let path = format!("{name}[i]");
                if !retain_equal(
                    &mut variable.values,
                    change.before,
                    change.after,
                    path,
                    &mut paths,
                ) {
                    variable.role = Role::Shared;
                    paths = vec![name.clone()];
                }
                let action = &change.step.action.name;
                sharing
                    .omitted
                    .extend(paths.into_iter().map(|path| (path, action.to_string())));
            }
        }

        if private.iter().any(|variable| variable.role.is_per_node()) {
            *variables = private;
        } else {
            sharing.global_action = sharing.omitted.drain(..).next().map(|(_, action)| action);
        }
        sharing
    }
}

/// Returns the index of each variable with an entry per node, the changes that the owners make, and
/// those that others make.
fn changes<'a>(
    variables: &[Variable],
    steps: &'a [Step],
    nodes: &[Value],
) -> Vec<(usize, Vec<Change<'a>>, Vec<Change<'a>>)> {
    let indexed = (0..variables.len()).filter(|index| variables[*index].is_indexed);
    let mut all = Vec::from_iter(indexed.map(|index| (index, Vec::new(), Vec::new())));

    for step in steps {
        let change = |index: usize, node: &Value| {
            let part = &variables[index].part;
            let before = part.value(&step.before).apply(node)?;
            let after = part.value(&step.after).apply(node)?;
            (before != after).then_some(Change {
                step,
                before,
                after,
            })
        };

        // A parameter is the node that acts only if that node's state changes.
        let mut actor = step.actor.as_ref();
        actor = actor.filter(|node| all.iter().any(|(index, ..)| change(*index, node).is_some()));

        for (index, own, foreign) in &mut all {
            let changed = nodes
                .iter()
                .filter_map(|node| Some((node, change(*index, node)?)));
            let changed = Vec::from_iter(changed);
            let is_single = changed.len() == 1;

            for (node, change) in changed {
                if actor.map_or(is_single, |actor| actor == node) {
                    own.push(change);
                } else {
                    foreign.push(change);
                }
            }
        }
    }
    all
}

/// If other nodes only add to an entry, returns a step in which its owner waits for what they have
/// added, and removes it.
fn receipt<'c, 'a>(
    variable: &Variable,
    own: &'c [Change<'a>],
    foreign: &[Change],
) -> Option<&'c Change<'a>> {
    if foreign.is_empty() || !foreign.iter().all(|it| adds(it.before, it.after)) {
        return None;
    }

    own.iter().find(|it| {
        let is_awaited = it.step.action.footprint.tested & bit(variable.part.variable) != 0;
        is_awaited && adds(it.after, it.before)
    })
}

/// Returns whether the second value is the first with more messages, or a count that is one higher.
fn adds(less: &Value, more: &Value) -> bool {
    match (less, more) {
        (Value::Int(less), Value::Int(more)) => less.checked_add(1) == Some(*more),
        (Value::Seq(less), Value::Seq(more)) => less.len() < more.len(),
        (Value::Set(_), Value::Set(_)) => messages(less).difference(&messages(more)).is_empty(),
        _ => false,
    }
}

/// Removes the fields in which two values differ from their type, and adds their paths to `removed`.
/// Returns whether anything is left.
fn retain_equal(
    values: &mut Type,
    before: &Value,
    after: &Value,
    path: String,
    removed: &mut Vec<String>,
) -> bool {
    if before == after {
        return true;
    }

    let is_struct = values.fields().is_some();
    match values {
        Type::Records(kinds) if is_struct => {
            kinds[0].retain_mut(|(name, values)| {
                let key = Value::string(name);
                let pair = before.apply(&key).zip(after.apply(&key));
                let (before, after) = pair.expect("the type describes all samples");
                retain_equal(values, before, after, format!("{path}.{name}"), removed)
            });
            !kinds[0].is_empty()
        }
        _ => {
            removed.push(path);
            false
        }
    }
}
