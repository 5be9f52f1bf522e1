//! The keys `tolerates_damage` and `new_nodes` of a cluster file.

use modelfuzz_core::node::NodeId;

use super::ClusterFile;

impl ClusterFile {
    /// Fails if `choices` has a choice that has no effect without one of these keys.
    pub(super) fn check_machines(&self) -> Result<(), String> {
        for word in &self.choices {
            let example = match word.as_str() {
                "damage" | "replace" if self.tolerates_damage == 0 => "tolerates_damage = 1",
                "join" if self.new_nodes.is_empty() => "new_nodes = [\"n4\"]",
                _ => continue,
            };
            return Err(format!(
                "`choices` contains `{word}`, but no node can get this choice: add a key such as `{example}`"
            ));
        }
        Ok(())
    }

    /// Lists the nodes that start later. Fails if the key does not fit a cluster of this size.
    pub(crate) fn new_nodes(&self, size: u8) -> Result<Vec<NodeId>, String> {
        let mut nodes = Vec::new();
        for name in &self.new_nodes {
            let Some(id) = name.parse().ok().filter(|id: &NodeId| id.0 < size) else {
                return Err(format!(
                    "invalid value `{name}` in `new_nodes`: expected n1 to n{size}\n\
                     help: the key `nodes` also counts the new nodes"
                ));
            };
            if !nodes.contains(&id) {
                nodes.push(id);
            }
        }

        if nodes.len() == usize::from(size) {
            return Err("`new_nodes` has all nodes: let one node run from the start".to_owned());
        }
        Ok(nodes)
    }
}
