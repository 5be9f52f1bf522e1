//! The numbers of nodes.

use std::fmt;
use std::str::FromStr;

/// The number of a node. It starts at 0, but users read and write `n1`, `n2` and so on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u8);

impl NodeId {
    /// Returns the index of this node in a list of all nodes.
    pub fn index(self) -> usize {
        usize::from(self.0)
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

/// A text that is not the name of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseNodeError(String);

impl fmt::Display for ParseNodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invalid node `{}`: expected n1 to n256", self.0)
    }
}

impl std::error::Error for ParseNodeError {}
