//! The diagram of an execution: a lane for each node, with time from top to bottom.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::node::{NodeId, NodeSet};
use modelfuzz_core::schedule::Choice;

use super::Row;
use crate::escape;
use crate::explanation::{Explanation, active_nodes, choice_node};
use crate::recording::{End, Message};

/// The distance between two lanes in pixels. The names of the lanes must fit.
const DISTANCE: usize = 64;

/// The diagram's left margin in pixels, which holds the step numbers.
const LEFT: usize = 56;

/// The horizontal positions of the lanes: the client, the fuzzer, the nodes. All positions are in
/// pixels.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lanes {
    nodes: u8,
}

impl Lanes {
    pub(super) fn new(nodes: u8) -> Lanes {
        Lanes { nodes }
    }

    fn client(self) -> usize {
        DISTANCE / 2
    }

    /// Returns the lane for crashes, restarts, losses and partitions.
    fn fuzzer(self) -> usize {
        self.client() + DISTANCE
    }

    fn node(self, node: NodeId) -> usize {
        self.fuzzer() + DISTANCE * (node.index() + 1)
    }

    fn width(self) -> usize {
        DISTANCE * (usize::from(self.nodes) + 2)
    }

    /// Returns the text's offset from the left edge of the page.
    pub(super) fn text(self) -> usize {
        LEFT + self.width() + DISTANCE / 4
    }

    /// Adds the lane headings, which stay visible while scrolling.
    pub(super) fn add_names(self, explanation: &Explanation, page: &mut String) {
        page.push_str("<div class=\"lanes\"><span style=\"left:0px\">choice</span>");

        let others = [
            ("client".to_owned(), self.client()),
            ("fuzzer".to_owned(), self.fuzzer()),
        ];
        let nodes =
            explanation
                .nodes()
                .map(|node| match explanation.machine_name(node).map(escape) {
                    Some(name) => (
                        format!("{node}<small title=\"{name}\">{name}</small>"),
                        self.node(node),
                    ),
                    None => (node.to_string(), self.node(node)),
                });
        for (name, x) in others.into_iter().chain(nodes) {
            page.push_str(&format!(
                "<span style=\"left:{}px\">{name}</span>",
                LEFT + x - DISTANCE / 2
            ));
        }
        push_line!(page, "</div>");
    }
}

/// Adds the diagram to the report.
pub(super) fn draw(explanation: &Explanation, rows: &[Row], lanes: &Lanes, page: &mut String) {
    let width = lanes.width();
    let height = rows.last().expect("the start has a row").bottom();
    push_line!(
        page,
        "<svg style=\"left:{LEFT}px\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 \
         {width} {height}\" role=\"img\" aria-label=\"messages between the nodes, with time from \
         top to bottom\">\n\
         <defs><marker id=\"head\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" markerWidth=\"8\" \
         markerHeight=\"8\" orient=\"auto\"><path class=\"head\" d=\"M0 0L8 4L0 \
         8z\"/></marker></defs>"
    );

    let mut diagram = Diagram {
        explanation,
        rows,
        lanes,
        page,
    };
    diagram.background(height);
    diagram.bands(height);

    // A server tick has many messages whose arrows would cover each other.
    let is_folded: Vec<bool> = (explanation.steps.iter())
        .map(|step| step.folded_messages().is_some())
        .collect();
    let mut drawn = BTreeSet::new();
    let omitted = explanation.omitted();
    for message in explanation.messages() {
        let end = match message.end {
            End::Delivered(position) | End::Lost(position) | End::Unsent(position) => position,
            End::Pending => message.sent,
        };
        if omitted.contains(&message.sent) && omitted.contains(&end) {
            continue;
        }

        let is_in_fold = is_folded[message.sent] && message.end == End::Delivered(message.sent);
        if !is_in_fold || drawn.insert((message.sent, message.from, message.to)) {
            diagram.message(message);
        }
    }

    for position in (0..omitted.start).chain(omitted.end..rows.len()) {
        diagram.step(position);
        diagram.replies(position);
    }

    push_line!(page, "</svg>");
}

struct Diagram<'a> {
    explanation: &'a Explanation,
    rows: &'a [Row],
    lanes: &'a Lanes,
    page: &'a mut String,
}

impl Diagram<'_> {
    /// Draws the lanes and the row of the failure.
    fn background(&mut self, bottom: usize) {
        if let Some(Row { top, height, .. }) = self.rows.iter().find(|row| row.violation) {
            let width = self.lanes.width();
            push_line!(
                self.page,
                "<rect class=\"violation\" x=\"0\" y=\"{top}\" width=\"{width}\" \
                 height=\"{height}\"/>"
            );
        }

        let nodes = self.explanation.nodes().map(|node| self.lanes.node(node));
        for x in [self.lanes.client(), self.lanes.fuzzer()]
            .into_iter()
            .chain(nodes)
        {
            push_line!(
                self.page,
                "<line class=\"life\" x1=\"{x}\" y1=\"0\" x2=\"{x}\" y2=\"{bottom}\"/>"
            );
        }
    }

    /// Draws the bands for crashed nodes and partitions.
    fn bands(&mut self, bottom: usize) {
        // The start of each band that has not ended.
        let mut down = BTreeMap::new();
        let mut partition = None;

        for (step, row) in self.explanation.steps.iter().zip(self.rows) {
            if !step.done {
                continue;
            }

            let y = row.middle();
            if let Some(node) = step.restarted_node()
                && let Some(from) = down.remove(&node)
            {
                self.down(node, from, y);
            }

            match step.choice {
                Some(Choice::Partition { side }) => {
                    // A new partition ends the band of the previous partition.
                    self.partition(partition.replace((y, side)), y)
                }
                Some(Choice::Heal) => self.partition(partition.take(), y),
                _ => {}
            }

            // A node can crash again during its restart.
            for node in step.crashed_nodes() {
                down.entry(node).or_insert(y);
            }
        }

        self.partition(partition, bottom);
        for (node, from) in down {
            self.down(node, from, bottom);
        }
    }

    fn down(&mut self, node: NodeId, from: usize, to: usize) {
        self.band(
            "down",
            self.lanes.node(node),
            14,
            (from, to),
            &format!("{node} is down"),
        );
    }

    /// Draws a partition that ends at the height `to`. `partition` has its start and one side.
    fn partition(&mut self, partition: Option<(usize, NodeSet)>, to: usize) {
        let Some((from, side)) = partition else {
            return;
        };

        self.band(
            "split",
            self.lanes.fuzzer(),
            10,
            (from, to),
            "the network is partitioned",
        );

        for node in self.explanation.nodes() {
            let class = if side.contains(node) {
                "side-a"
            } else {
                "side-b"
            };
            self.band(
                class,
                self.lanes.node(node),
                26,
                (from, to),
                "one side of a partition",
            );
        }
    }

    fn band(
        &mut self,
        class: &str,
        middle: usize,
        width: usize,
        (from, to): (usize, usize),
        title: &str,
    ) {
        let x = middle - width / 2;
        let height = to - from;
        push_line!(
            self.page,
            "<rect class=\"{class}\" x=\"{x}\" y=\"{from}\" width=\"{width}\" \
             height=\"{height}\"><title>{title}</title></rect>"
        );
    }

    fn message(&mut self, message: &Message) {
        let from = self.lanes.node(message.from);
        let to = self.lanes.node(message.to);
        let sent = self.rows[message.sent].middle();
        let title = self.message_title(message);

        let (position, end) = match message.end {
            End::Delivered(position) => (position, "delivered"),
            End::Lost(position) => (position, "lost"),
            End::Unsent(position) => (position, "unsent"),
            End::Pending => return self.pending_message(from, to, sent, &title),
        };
        let y = self.rows[position].middle();

        let matters = self.explanation.matters(position) && self.explanation.matters(message.sent);
        let class = if matters { "in" } else { "out" };
        let copy = if message.copied.is_some() {
            " copy"
        } else {
            ""
        };

        // The line of a lost message ends with a cross before the receiver's lane.
        let before = if to > from { to - 14 } else { to + 14 };
        let (x, head) = if end == "delivered" {
            (to, " marker-end=\"url(#head)\"")
        } else {
            (before, "")
        };

        self.page.push_str(&format!(
            "<g class=\"message {end}{copy} {class}\"><title>{title}</title><line x1=\"{from}\" \
             y1=\"{sent}\" x2=\"{x}\" y2=\"{y}\"{head}/>"
        ));
        if end != "delivered" {
            let (left, right, top, bottom) = (x - 5, x + 5, y - 5, y + 5);
            self.page.push_str(&format!(
                "<path class=\"cross\" d=\"M{left} {top}L{right} {bottom}M{right} {top}L{left} \
                 {bottom}\"/>"
            ));
        }
        push_line!(self.page, "</g>");
    }

    /// Draws a message that is still in flight: a short line with a ring at its end.
    fn pending_message(&mut self, from: usize, to: usize, sent: usize, title: &str) {
        // A message that never arrived cannot have led to the failure.
        let class = if self.explanation.failure.is_none() {
            "in"
        } else {
            "out"
        };
        let x = if to > from { from + 20 } else { from - 20 };
        let y = sent + 8;

        push_line!(
            self.page,
            "<g class=\"message pending {class}\"><title>{title}</title><line x1=\"{from}\" \
             y1=\"{sent}\" x2=\"{x}\" y2=\"{y}\"/><circle class=\"ring\" cx=\"{x}\" cy=\"{y}\" \
             r=\"3\"/></g>"
        );
    }

    fn message_title(&self, message: &Message) -> String {
        let number = |position: usize| self.explanation.steps[position].number;
        let Message {
            from, to, content, ..
        } = message;

        let copy = match message.copied {
            Some((original, at)) => format!(" (a copy of m{original}, made at {})", number(at)),
            None => String::new(),
        };
        let end = match message.end {
            End::Pending => "still in flight".to_owned(),
            End::Delivered(at) => format!("delivered at {}", number(at)),
            End::Lost(at) => format!("lost at {}", number(at)),
            End::Unsent(at) => format!(
                "lost when {from} crashed at {}, before a disk sync",
                number(at)
            ),
        };

        escape(&format!(
            "m{}{copy} {from}->{to}, sent at {}, {end}: {content}",
            message.number,
            number(message.sent)
        ))
    }

    /// Draws an arrow to the client from each node that replied in a step.
    fn replies(&mut self, position: usize) {
        let row = &self.rows[position];
        let class = if row.matters { "in" } else { "out" };
        let client = self.lanes.client();

        for (y, node) in row.replies() {
            let x = self.lanes.node(node);
            push_line!(
                self.page,
                "<line class=\"client {class}\" x1=\"{x}\" y1=\"{y}\" x2=\"{client}\" y2=\"{y}\" \
                 marker-end=\"url(#head)\"/>"
            );
        }
    }

    /// Draws a dot for each node that acts, and an arrow from the client or the fuzzer.
    fn step(&mut self, position: usize) {
        let step = &self.explanation.steps[position];
        if !step.done {
            return;
        }

        let row = &self.rows[position];
        let y = row.middle();
        let class = if row.matters { "in" } else { "out" };
        let title = escape(&format!("{}. {}", step.number, step.title()));
        push_line!(self.page, "<g class=\"{class}\"><title>{title}</title>");

        let source = step.choice.and_then(|choice| match choice {
            Choice::Call { .. } => Some((self.lanes.client(), "client")),
            Choice::Deliver { .. } | Choice::Timeout { .. } | Choice::Tick { .. } => None,
            Choice::Reorder { .. }
            | Choice::Drop { .. }
            | Choice::Duplicate { .. }
            | Choice::Crash { .. }
            | Choice::Restart { .. }
            | Choice::Partition { .. }
            | Choice::Heal
            | Choice::Configure(_)
            | Choice::Fault(_) => Some((self.lanes.fuzzer(), "fuzzer")),
        });
        if let Some((x, class)) = source {
            if let Some(node) = step.choice.and_then(choice_node) {
                let to = self.lanes.node(node);
                push_line!(
                    self.page,
                    "<line class=\"{class}\" x1=\"{x}\" y1=\"{y}\" x2=\"{to}\" y2=\"{y}\" \
                     marker-end=\"url(#head)\"/>"
                );
            }

            // A diamond marks the source of the choice.
            let (left, right, top, bottom) = (x - 6, x + 6, y - 6, y + 6);
            push_line!(
                self.page,
                "<path class=\"{class}\" d=\"M{left} {y}L{x} {top}L{right} {y}L{x} {bottom}z\"/>"
            );
        }

        for node in active_nodes(step) {
            push_line!(
                self.page,
                "<circle class=\"dot\" cx=\"{}\" cy=\"{y}\" r=\"4\"/>",
                self.lanes.node(node)
            );
        }
        push_line!(self.page, "</g>");
    }
}
