//! The horizontal layout of the diagram, in pixels: lanes for the client, the fuzzer and each node.

use modelfuzz_core::node::NodeId;

use crate::escape;
use crate::explanation::Explanation;
use crate::recording::Message;

/// The client's lane. The choice numbers are to its left.
pub(super) const CLIENT: i32 = 72;

/// The lane for crashes, restarts, losses and partitions.
pub(super) const FUZZER: i32 = 128;

const FIRST_NODE: i32 = 212;

/// The width that the nodes share, unless their lanes would be too close for a label.
const NODES_WIDTH: i32 = 420;

/// The width of a lane's heading, as in `style.css`.
const HEADING_WIDTH: i32 = 56;

/// The positions of the nodes' lanes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lanes {
    nodes: u8,
    /// The distance between the lanes of two nodes.
    pub distance: i32,
}

impl Lanes {
    pub(super) fn new(nodes: u8) -> Lanes {
        let gaps = (i32::from(nodes) - 1).max(1);
        let distance = (NODES_WIDTH / gaps).clamp(96, 156);
        Lanes { nodes, distance }
    }

    pub(super) fn node(self, node: NodeId) -> i32 {
        // A client program has a node ID after those of the servers.
        if node.0 >= self.nodes {
            return CLIENT;
        }
        FIRST_NODE + self.distance * i32::from(node.0)
    }

    /// Returns 1 if a message leaves its sender's lane to the right, and otherwise -1.
    pub(super) fn direction(self, message: &Message) -> i32 {
        if self.node(message.to) > self.node(message.from) {
            1
        } else {
            -1
        }
    }

    /// Returns the width of the diagram.
    pub(super) fn width(self) -> i32 {
        self.node(NodeId(self.nodes.saturating_sub(1))) + HEADING_WIDTH / 2
    }

    /// Adds the lane headings, which stay visible while scrolling.
    pub(super) fn add_names(self, explanation: &Explanation, page: &mut String) {
        let mut names = vec![("client".to_owned(), CLIENT), ("fuzzer".to_owned(), FUZZER)];
        for node in explanation.nodes() {
            let name = match explanation.machine_name(node).map(escape) {
                Some(name) => format!("{node}<small title=\"{name}\">{name}</small>"),
                None => node.to_string(),
            };
            names.push((name, self.node(node)));
        }

        page.push_str("<div class=\"lanes\">");
        for (name, x) in names {
            let left = x - HEADING_WIDTH / 2;
            page.push_str(&format!("<span style=\"left:{left}px\">{name}</span>"));
        }
        push_line!(
            page,
            "<p><b>choice</b><b>actions and new values</b></p></div>"
        );
    }
}
