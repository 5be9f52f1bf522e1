//! Negative controls: defects that `check-target` plants to see whether a setup notices them.

use std::fmt;

use crate::node::NodeId;

/// A defect that no check is told about, and that `heal` does not repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Control {
    /// When all nodes are down, their disks lose everything since the bootstrap.
    Wipe,
    /// The node exchanges no packets with the other nodes.
    Freeze(NodeId),
    /// The node's replies to calls and reads are lost.
    Mute(NodeId),
    /// The final test commands exit with 1, or all test commands if there are no final ones.
    FailTest,
}

impl Control {
    /// Returns the name in reports and waivers.
    pub fn name(self) -> &'static str {
        match self {
            Control::Wipe => "control/wipe",
            Control::Freeze(_) => "control/freeze",
            Control::Mute(_) => "control/mute",
            Control::FailTest => "control/fail-test",
        }
    }
}

impl fmt::Display for Control {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Control::Wipe => f.write_str("all disks lose their writes"),
            Control::Freeze(node) => write!(f, "{node} is cut off for ever"),
            Control::Mute(node) => write!(f, "{node} never replies"),
            Control::FailTest => f.write_str("a test command fails"),
        }
    }
}
