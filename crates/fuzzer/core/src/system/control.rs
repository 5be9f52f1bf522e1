//! Negative controls: defects that modelfuzz plants to see whether a setup notices them.

use std::fmt;

use crate::node::NodeId;

/// A defect that no check is told about, and that `heal` does not repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Control {
    /// When all nodes are down, their disks lose everything since the bootstrap.
    Wipe,
    /// The power failure of the restart check also loses the writes of the last moment, even if they were synced.
    LateSync,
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
            Control::LateSync => "control/late-sync",
            Control::Freeze(_) => "control/freeze",
            Control::Mute(_) => "control/mute",
            Control::FailTest => "control/fail-test",
        }
    }

    /// Says how to change a setup that does not notice the defect.
    pub fn help(self) -> &'static str {
        match self {
            Control::Wipe => "check a read that shows the written data",
            Control::LateSync => {
                "list a write in `check.stable_calls`, so that the power fails right after it"
            }
            Control::Freeze(_) => "check a read that goes to each node, and shows its own data",
            Control::Mute(_) => "compare a read, or list an operation in `check.stable_calls`",
            Control::FailTest => {
                "make sure that the drivers finish, so that the final commands run"
            }
        }
    }
}

impl fmt::Display for Control {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Control::Wipe => f.write_str("all disks lose their writes"),
            Control::LateSync => f.write_str("a power failure loses the latest write"),
            Control::Freeze(node) => write!(f, "{node} is cut off for ever"),
            Control::Mute(node) => write!(f, "{node} never replies"),
            Control::FailTest => f.write_str("a test command fails"),
        }
    }
}
