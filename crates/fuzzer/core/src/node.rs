//! Node IDs and sets of nodes.

use std::cell::Cell;
use std::fmt;
use std::str::FromStr;

/// The maximum cluster size. A `partition` choice has seven operand bytes, with one bit per node.
pub const MAX_NODES: u8 = 56;

thread_local! {
    /// The name of [`NodeId`] in `Debug` output. Whoever parses that output needs another, since many systems have a
    /// `NodeId` of their own.
    pub static DEBUG_NAME: Cell<&'static str> = const { Cell::new("NodeId") };
}

/// A node's ID. It is zero-based, but displayed and parsed as `n1`, `n2` and so on: `NodeId(0)` is
/// `n1`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u8);

impl NodeId {
    /// Returns the index of this node in a list of all nodes.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple(DEBUG_NAME.get()).field(&self.0).finish()
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", u16::from(self.0) + 1)
    }
}

impl FromStr for NodeId {
    type Err = ParseNodeError;

    fn from_str(text: &str) -> Result<Self, ParseNodeError> {
        let number = text
            .strip_prefix('n')
            .and_then(|digits| digits.parse::<u16>().ok());
        match number {
            Some(number @ 1..=256) => Ok(NodeId((number - 1) as u8)),
            _ => Err(ParseNodeError(text.to_owned())),
        }
    }
}

/// The error returned when a string is not a node name such as `n1`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseNodeError(String);

impl fmt::Display for ParseNodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invalid node `{}`: expected n1 to n256", self.0)
    }
}

impl std::error::Error for ParseNodeError {}

/// A set of nodes, such as one side of a partition. Bit `i mod 8` of byte `i / 8` stands for node `i`.
///
/// ```
/// use modelfuzz_core::node::{NodeId, NodeSet};
///
/// let side = NodeSet::from_iter([NodeId(0), NodeId(19)]);
/// assert_eq!(side.to_string(), "{n1, n20}");
/// assert!(side.separates(NodeId(0), NodeId(8)));
/// assert_eq!(side.resolve(3), Some(NodeSet::from_iter([NodeId(0)])));
/// assert_eq!(side.resolve(1), None);
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct NodeSet(pub [u8; MAX_NODES as usize / 8]);

impl NodeSet {
    /// Returns whether the node is a member. Always false for nodes beyond [`MAX_NODES`].
    pub fn contains(self, node: NodeId) -> bool {
        node.0 < MAX_NODES && self.0[node.index() / 8] >> (node.0 % 8) & 1 == 1
    }

    /// Returns whether exactly one of the two nodes is a member.
    pub fn separates(self, one: NodeId, other: NodeId) -> bool {
        self.contains(one) != self.contains(other)
    }

    /// Lists the members in ascending order.
    pub fn iter(self) -> impl Iterator<Item = NodeId> {
        (0..MAX_NODES)
            .map(NodeId)
            .filter(move |node| self.contains(*node))
    }

    /// Restricts one side of a partition to a cluster of `nodes` nodes. Returns `None` if that leaves
    /// either side empty.
    pub fn resolve(self, nodes: u8) -> Option<NodeSet> {
        let members = || (0..nodes).map(NodeId).filter(|node| self.contains(*node));

        let splits_cluster = (1..usize::from(nodes)).contains(&members().count());
        splits_cluster.then(|| members().collect())
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> NodeSet {
        let mut set = NodeSet::default();
        for node in nodes {
            assert!(node.0 < MAX_NODES, "no cluster is large enough for {node}");
            set.0[node.index() / 8] |= 1 << (node.0 % 8);
        }
        set
    }
}

impl fmt::Display for NodeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = Vec::from_iter(self.iter().map(|node| node.to_string()));
        write!(f, "{{{}}}", names.join(", "))
    }
}
