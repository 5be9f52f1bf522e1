//! Per-node values: the port, the name, and anything the bootstrap saved from replies.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;

use crate::config::{HOME, here};
use crate::workload::values;

/// The default port of the first node. The other nodes have the following ports.
const FIRST_PORT: u16 = 7001;

/// The names of the values that each node has from the start.
pub(crate) const BUILT_IN: [&str; 5] = ["port", "node", "number", "data_dir", "here"];

/// The values of placeholders that do not depend on a call.
#[derive(Clone, Debug, Default)]
pub(crate) struct Saved {
    /// The values of all nodes, by name.
    replies: BTreeMap<String, BTreeMap<NodeId, Value>>,
    /// The cluster file's variables.
    pub variables: BTreeMap<String, String>,
    /// The ports of the nodes that do not have their default one. `None` stands for no port at all.
    pub ports: BTreeMap<NodeId, Option<NonZeroU16>>,
}

impl Saved {
    /// Returns the port on which a node accepts clients. Without one, it is 0, on which no socket
    /// can listen.
    pub(crate) fn port(&self, node: NodeId) -> u16 {
        match self.ports.get(&node) {
            Some(port) => port.map_or(0, NonZeroU16::get),
            None => FIRST_PORT + u16::from(node.0),
        }
    }

    /// Returns whether a node is meant to serve clients, and not only other nodes.
    pub(crate) fn has_port(&self, node: NodeId) -> bool {
        self.port(node) != 0
    }

    /// Fails with a message for the user if a node has no port.
    pub(crate) fn check_port(&self, node: NodeId) -> Result<(), String> {
        if self.has_port(node) {
            return Ok(());
        }
        Err(format!(
            "{node} has no port for clients, because only other roles set `port`\n\
             help: set `port` in its role as well"
        ))
    }

    pub(crate) fn insert(&mut self, name: &str, node: NodeId, value: Value) {
        self.replies
            .entry(name.to_owned())
            .or_default()
            .insert(node, value);
    }

    /// Returns a value of a node, or a message for the user.
    pub(crate) fn get(&self, name: &str, node: NodeId) -> Result<Value, String> {
        Ok(match name {
            "port" => {
                self.check_port(node)?;
                self.port(node).into()
            }
            "node" => node.into(),
            "number" => (node.index() + 1).into(),
            "data_dir" => HOME.into(),
            "here" => here(0).into(),
            _ => {
                let value = self.replies.get(name).and_then(|values| values.get(&node));
                value.cloned().ok_or_else(|| {
                    format!(
                        "the bootstrap has not saved `{name}` for {node}\n\
                         help: send the request that saves `{name}` to this node as well"
                    )
                })?
            }
        })
    }

    /// Returns a node's value. A value that only one node returned applies to all nodes.
    pub(crate) fn get_or_only(&self, name: &str, node: NodeId) -> Result<Value, String> {
        match self
            .replies
            .get(name)
            .map(|values| Vec::from_iter(values.keys()))
        {
            Some(owners) if owners.len() == 1 => self.get(name, *owners[0]),
            _ => self.get(name, node),
        }
    }

    /// Replaces every leaf that equals a node's named value with that node. Returns `None` if the
    /// name is unknown.
    pub(crate) fn with_nodes(&self, name: &str, mut value: Value, nodes: u8) -> Option<Value> {
        if !BUILT_IN.contains(&name) && !self.replies.contains_key(name) {
            return None;
        }

        values::change_leaves(&mut value, &mut |leaf| {
            if let Some(node) = self.find_node(name, leaf, nodes) {
                *leaf = Value::Node(node);
            }
        });
        Some(value)
    }

    /// Searches `nodes` nodes for the one whose named value equals `value` when compared as text.
    pub(crate) fn find_node(&self, name: &str, value: &Value, nodes: u8) -> Option<NodeId> {
        let text = values::text(value);
        (0..nodes).map(NodeId).find(|node| {
            self.get(name, *node)
                .is_ok_and(|own| values::text(&own) == text)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saved_ids_become_nodes_inside_other_values() {
        let mut saved = Saved::default();
        saved.insert("id", NodeId(1), "b".into());
        let reply = values::parse_json(r#"{"ids": ["a", "b"]}"#).unwrap();

        let replaced = saved.with_nodes("id", reply.clone(), 2).unwrap();
        assert_eq!(replaced.to_string(), r#"[ids |-> <<"a", n2>>]"#);
        assert_eq!(saved.with_nodes("di", reply, 2), None);
    }
}
