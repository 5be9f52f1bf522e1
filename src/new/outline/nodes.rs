//! Maps a spec's nodes to the names `n1`, `n2`, ... that events use.
//!
//! The configuration renames nodes that are model values. Numbers and strings stay as they are,
//! because the spec may contain them. For these nodes, the mapping module defines `n1 == 1`.

use std::rc::Rc;

use modelfuzz_bridge::NODE_SEQUENCE;
use modelfuzz_spec::Spec;
use modelfuzz_tla::cfg::{Config, Constant};
use modelfuzz_tla::value::Value;

use super::draft::Draft;
use super::node_set::NodeSet;
use crate::new::constants::{model_value, model_values, rename, set_of};

/// The maximum number of nodes in a library target.
pub const MAX_NODES: usize = 16;

/// Smaller node sets are grown to this size if the spec allows it.
///
/// Configurations for model checking often have only two nodes, because each node multiplies the
/// number of states. Some bugs need three nodes, and fuzzing with three is hardly slower.
pub const DEFAULT_NODES: usize = 3;

/// The other size that a target tries if the spec allows it. Some bugs are a hundred times rarer with three nodes.
const MORE_NODES: usize = 5;

/// The nodes of a spec.
#[derive(Clone, Debug, Default)]
pub struct Nodes {
    /// The name or the expression of the set of nodes, if any.
    pub name: Option<String>,
    /// The other sets that might hold the nodes.
    pub others: Vec<String>,
    /// The value of each node in the fuzzing configuration.
    pub values: Vec<Value>,
    /// Whether `name` contains every node, which is not so in `Server = n1 Client = {n2, n3}`.
    has_all: bool,
    /// Whether `name` is a constant that the `--nodes` option can change.
    pub is_resizable: bool,
    /// Whether the spec allows both three and five nodes.
    pub has_two_sizes: bool,
    /// A note for the user if the spec has other names for the nodes.
    pub note: Option<String>,
}

impl Nodes {
    /// Renames the nodes in a spec's configuration.
    pub fn adopt(draft: &mut Draft, set: NodeSet) -> Nodes {
        let members = set.members;

        // If the configuration already uses `n1`, `n2` and so on, keep its author's assignment.
        let mut numbered = numbered_nodes(&draft.config);
        let is_numbered = !numbered.is_empty() && members.iter().all(|one| numbered.contains(one));

        // A configuration may declare spare nodes, which have no state.
        if is_numbered && set.indexes_everything {
            while numbered.last().is_some_and(|last| !members.contains(last)) {
                numbered.pop();
            }
        }

        let mut nodes = Nodes {
            name: set.name,
            others: set.others,
            ..Nodes::default()
        };
        if is_numbered {
            nodes.has_all = members.len() == numbered.len();
            nodes.values = numbered;
        } else {
            nodes.has_all = true;
            nodes.values = rename_nodes(&mut draft.config, &members);
            nodes.note = nodes.name.as_ref().map(|name| note(name, &members));
        }

        nodes.is_resizable = nodes.has_all && nodes.is_only_use(&draft.config);
        if nodes.is_resizable && !is_numbered && nodes.values.len() < DEFAULT_NODES {
            nodes.grow(draft);
        }
        nodes.has_two_sizes = nodes.is_resizable
            && nodes.values.len() == DEFAULT_NODES
            && nodes.resized(draft, MORE_NODES).is_some();
        nodes
    }

    /// Returns whether the configuration lists the nodes in their constant and nowhere else.
    ///
    /// For example, `Quorum = {{n1, n2}, {n1, n3}, {n2, n3}}` is wrong for five nodes.
    fn is_only_use(&self, config: &Config) -> bool {
        let (own, others): (Vec<_>, Vec<_>) = config.assignments.iter().partition(|assignment| {
            assignment.module.is_none() && Some(&*assignment.name.name) == self.name.as_deref()
        });

        let elsewhere = model_values(others);
        !own.is_empty()
            && model_values(own).len() == self.values.len()
            && (0..MAX_NODES).all(|index| !elsewhere.contains(&node_name(index)))
    }

    /// Returns a draft with another number of nodes, unless this breaks an assumption or the initial predicate.
    fn resized<'a>(&self, draft: &Draft<'a>, count: usize) -> Option<Draft<'a>> {
        let mut resized = draft.clone();
        for assignment in &mut resized.config.assignments {
            if Some(&*assignment.name.name) == self.name.as_deref() {
                assignment.value = node_constant(0..count);
            }
        }
        resized.first_obstacle().is_none().then_some(resized)
    }

    /// Adds nodes, if the spec allows that.
    fn grow(&mut self, draft: &mut Draft) {
        if let Some(larger) = self.resized(draft, DEFAULT_NODES) {
            *draft = larger;
            self.values = (0..DEFAULT_NODES).map(node_model).collect();
        } else {
            self.is_resizable = false;
        }
    }

    /// Returns whether a value is a set of nodes.
    pub fn contain_all(&self, set: &Value) -> bool {
        let elements = set.enumerate(MAX_NODES);
        elements.is_ok_and(|elements| elements.iter().all(|one| self.values.contains(one)))
    }

    /// Returns whether a constant set contains every node, at every permitted cluster size.
    pub fn are_all_in(&self, set: &str, value: &Value) -> bool {
        if self.is_resizable {
            return self.name.as_deref() == Some(set);
        }

        let mut nodes = self.values.iter();
        !self.values.is_empty() && nodes.all(|node| value.contains(node) == Ok(true))
    }

    /// Returns whether an expression is the power set of the nodes.
    pub fn is_powerset(&self, set: &str) -> bool {
        self.has_all && self.name.is_some() && set.strip_prefix("SUBSET ") == self.name.as_deref()
    }

    /// Returns the mapping module's definitions of the node names that events use.
    pub fn definitions(&self, spec: &Spec) -> String {
        let mut unnamed = Vec::new();
        for (index, value) in self.values.iter().enumerate() {
            if !matches!(value, Value::Model(_)) {
                unnamed.push((node_name(index), value));
            }
        }
        if unnamed.is_empty() {
            return String::new();
        }

        let mut text = String::from("\n\\* The spec values of the nodes n1, n2 and so on.\n");

        let is_taken = unnamed.iter().any(|(name, _)| spec.has_name(name));
        if is_taken && unnamed.len() == self.values.len() {
            let sequence = Value::seq(self.values.clone());
            return text + &format!("{NODE_SEQUENCE} == {sequence}\n");
        }

        for (name, value) in unnamed {
            if !spec.has_name(&name) {
                text += &format!("{name} == {value}\n");
            }
        }
        text
    }
}

/// Returns the model values `n1`, `n2` and so on of a configuration, up to the first gap.
pub fn numbered_nodes(config: &Config) -> Vec<Value> {
    let names = model_values(&config.assignments);
    let indices = (0..MAX_NODES).take_while(|index| names.contains(&node_name(*index)));
    indices.map(node_model).collect()
}

/// Renames the nodes that are model values, and returns the new values of all nodes.
fn rename_nodes(config: &mut Config, nodes: &[Value]) -> Vec<Value> {
    let mut values = nodes.to_vec();
    let mut names: Vec<(Rc<str>, Rc<str>)> = Vec::new();
    for (index, value) in values.iter_mut().enumerate() {
        if let Value::Model(old) = value {
            names.push((old.as_str().into(), node_name(index)));
            *value = node_model(index);
        }
    }

    // Renaming must not make a node collide with another model value.
    let existing = model_values(&config.assignments);
    for index in 0..MAX_NODES {
        let mut other = node_name(index).to_string();
        while existing.contains(other.as_str()) {
            other.push('_');
        }
        names.push((node_name(index), other.into()));
    }

    for assignment in &mut config.assignments {
        rename(&mut assignment.value, &names);
    }
    values
}

fn note(set: &str, nodes: &[Value]) -> String {
    let pairs: Vec<String> = (0..)
        .zip(nodes)
        .map(|(index, node)| format!("{} is {node}", node_name(index)))
        .collect();
    format!(
        "the nodes are the elements of `{set}`: {}",
        pairs.join(", ")
    )
}

/// Returns the name that events use for the node with this zero-based index.
pub fn node_name(index: usize) -> Rc<str> {
    format!("n{}", index + 1).into()
}

fn node_model(index: usize) -> Value {
    Value::model(&node_name(index))
}

/// Returns the set of the nodes with these indices, for a configuration.
pub fn node_constant(indices: impl IntoIterator<Item = usize>) -> Constant {
    let names = indices.into_iter().map(node_name);
    set_of(names.map(|name| model_value(&name)))
}
