//! Negative controls: defects that modelfuzz plants to see whether a setup notices them.

use std::fmt;

use crate::node::NodeId;
use crate::operation::Operations;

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
    /// No message reaches a library's code.
    NoDeliveries,
    /// Forged messages are lost. If `forge` uses up its bytes, it gets only zeros instead.
    NoForgeries,
    /// The messages in which twins contradict each other are lost.
    NoEquivocation,
    /// The checks see wrong results for the operation at this position.
    WrongResult(usize, WrongResult),
    /// The spec does not see a node take an urgent step.
    WithheldStep,
}

/// A way to get a result wrong. Each one suits some specs: an invented ID is still unique, but a repeated one is not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WrongResult {
    /// Each result gets another value of its type.
    Invented,
    /// All calls get the first result.
    Repeated,
}

/// A [`System`](super::System) that can plant controls.
pub trait Controllable {
    /// Lists the controls that the setup should notice. Those with the same name are adjacent, and noticing one of
    /// them is enough.
    fn controls(&mut self, has_stable_calls: bool) -> Vec<Control>;

    /// Plants one of these controls in all executions after the next reset, or removes it together with
    /// any setup error that it has caused.
    fn set_control(&mut self, control: Option<Control>);

    /// Notes whether a library's conditions after healing can be false, by evaluating them before the nodes have recovered.
    fn probe_goals(&mut self) {}

    /// Counts the writes and the directories of a library's nodes since the last reset.
    fn stored(&mut self) -> u64 {
        0
    }
}

impl Control {
    /// Returns the name of the obligation that holds once the control is noticed.
    pub fn name(self, operations: &Operations) -> String {
        match self {
            Control::WrongResult(at, _) => format!("api/{}/result", operations[at].name),
            _ => self.family().to_owned(),
        }
    }

    /// Returns the start of that name, which is all of it unless the control is about an operation.
    pub fn family(self) -> &'static str {
        match self {
            Control::Wipe => "control/wipe",
            Control::LateSync => "control/late-sync",
            Control::Freeze(_) => "control/freeze",
            Control::Mute(_) => "control/mute",
            Control::FailTest => "control/fail-test",
            Control::NoDeliveries => "activity",
            Control::NoForgeries => "fault/forge",
            Control::NoEquivocation => "fault/twin",
            Control::WrongResult(..) => "api",
            Control::WithheldStep => "control/urgent",
        }
    }

    /// Returns whether only a control can meet the obligation with this name.
    pub fn is_name(name: &str) -> bool {
        matches!(
            Vec::from_iter(name.split('/'))[..],
            ["control" | "activity", ..] | ["fault", "forge" | "twin"] | ["api", _, "result"]
        )
    }

    /// Says how to change a setup that does not notice the defect.
    pub fn help(self, is_library: bool) -> &'static str {
        match self {
            Control::Wipe if is_library => {
                "keep a node's data only on its simulated disk or in its directory, and read it back when the node starts"
            }
            Control::Wipe => "check a read that shows the written data",
            Control::LateSync => {
                "list a write in `check.stable_calls`, so that the power fails right after it"
            }
            Control::Freeze(_) => "check a read that goes to each node, and shows its own data",
            Control::Mute(_) => "compare a read, or list an operation in `check.stable_calls`",
            Control::FailTest => {
                "make sure that the drivers finish, so that the final commands run"
            }
            Control::NoDeliveries => {
                "check that the nodes send to each other (not to `localhost` or a closed port), that your code gets and \
                 accepts their messages, and that its replies go out; if the nodes are independent, use `.nodes(1)`"
            }
            Control::NoForgeries => {
                "check that correct nodes accept what `forge` returns: sign last, and make the message depend on the ten \
                 bytes that `forge` gets"
            }
            Control::NoEquivocation => {
                "give the twins different inputs with `cx.is_twin()`, or add `.forge(...)`"
            }
            Control::WrongResult(..) => {
                "let the operation's action in the API spec compare its `result` with the state, or return `()`"
            }
            Control::WithheldStep => {
                "make sure that an urgent action occurs, that the variables it reads are reported, and that its messages \
                 are in `.buffered_messages(...)`"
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
            Control::NoDeliveries => f.write_str("no message arrives"),
            Control::NoForgeries => f.write_str("the schedule cannot choose what is forged"),
            Control::NoEquivocation => f.write_str("twins cannot contradict each other"),
            Control::WrongResult(..) => f.write_str("a call returns a wrong result"),
            Control::WithheldStep => f.write_str("a node omits an urgent step"),
        }
    }
}
