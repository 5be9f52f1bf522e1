//! How thoroughly a search looks for explanations, and which of their differences count.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::Message;

/// How many explanations to look for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Effort {
    /// Stop at the first one.
    #[default]
    Greedy,
    /// Find all that differ in a way that could matter later.
    Thorough,
}

/// The differences between spec states that a thorough search preserves.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Focus {
    /// The hidden variables that matter as a whole.
    pub variables: u64,
    /// The hidden variables that matter only for some nodes, by node.
    pub entries: Vec<(NodeId, u64)>,
    /// The variables that any report has shown. None of them is a history variable.
    pub observed: u64,
    /// Messages that a node may have staged before the report that sends them.
    pub foreseen: Vec<Message>,
    /// The node for which it matters which messages it holds, such as those that it has sent to itself.
    pub holder: Option<NodeId>,
    /// The position of the last report whose messages these include.
    pub foreseen_until: Option<usize>,
}

impl Focus {
    pub fn on_everything() -> Focus {
        Focus {
            variables: u64::MAX,
            ..Focus::default()
        }
    }

    pub fn all_variables(&self) -> u64 {
        self.entries
            .iter()
            .fold(self.variables, |all, (_, own)| all | own)
    }

    pub fn variables_of(&self, node: Option<NodeId>) -> u64 {
        let own = self
            .entries
            .iter()
            .filter(|(owner, _)| Some(*owner) == node);
        own.fold(self.variables, |all, (_, own)| all | own)
    }
}
