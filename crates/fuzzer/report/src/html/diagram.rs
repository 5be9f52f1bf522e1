//! The diagram of an execution: a lane for each node, with time from top to bottom.
//!
//! A message runs down a track beside its sender's lane, and turns towards its receiver in the row
//! where it is delivered. All coordinates are in pixels, and heights are relative to a row's top.

use std::collections::BTreeMap;

use modelfuzz_core::node::{NodeId, NodeSet};
use modelfuzz_core::schedule::Choice;

use super::arrows::{Arrow, Label, grouped, route};
use super::lanes::{CLIENT, FUZZER, Lanes};
use super::rows::{FIRST_ARROW, Row, Rows, arrow_y, emphasis};
use super::tracks::Tracks;
use crate::escape;
use crate::explanation::{Explanation, active_nodes};
use crate::recording::{End, Message};

/// The width of a character in a label, rounded up.
const CHARACTER_WIDTH: i32 = 7;

/// The distance between a label and the lane that its arrow points at.
const LABEL_MARGIN: i32 = 18;

/// The maximum width of a label in columns.
const MAX_LABEL_COLUMNS: i32 = 32;

/// The radius of the bend from a track to an arrow.
const BEND: i32 = 8;

/// The maximum number of messages in a tooltip. The records have all of them.
const MAX_TOOLTIP_MESSAGES: usize = 8;

/// Adds the diagram to the report.
pub(super) fn draw(explanation: &Explanation, rows: &Rows<'_>, lanes: Lanes, page: &mut String) {
    let mut diagram = Diagram {
        explanation,
        rows,
        lanes,
        tracks: Tracks::new(rows, lanes),
        page,
    };
    diagram.lanes();
    diagram.bands();
    diagram.pending_messages();

    for (index, row) in rows.list.iter().enumerate() {
        diagram.messages(index, row);
    }

    // The labels come last, so that no line covers them.
    for (index, row) in rows.list.iter().enumerate() {
        diagram.row(index, row);
    }
}

struct Diagram<'a> {
    explanation: &'a Explanation,
    rows: &'a Rows<'a>,
    lanes: Lanes,
    tracks: Tracks,
    page: &'a mut String,
}

impl Diagram<'_> {
    /// Adds a drawing that starts at the top of the row `first`. Its height of 100% reaches the top
    /// of the row `end`.
    fn layer(&mut self, first: usize, end: usize, content: &str) {
        // CSS counts from 1.
        let (first, end) = (first + 1, end.max(first + 1) + 1);
        push_line!(
            self.page,
            "<svg style=\"grid-row:{first}/{end}\">{content}</svg>"
        );
    }

    fn lanes(&mut self) {
        let nodes = self.explanation.nodes().map(|node| self.lanes.node(node));

        let mut lines = String::new();
        for x in [CLIENT, FUZZER].into_iter().chain(nodes) {
            lines += &format!("<line class=\"life\" x1=\"{x}\" x2=\"{x}\" y2=\"100%\"/>");
        }
        self.layer(0, self.rows.list.len(), &lines);
    }

    /// Draws the bands for crashed nodes and partitions.
    fn bands(&mut self) {
        // The first row of each band that has not ended.
        let mut down = BTreeMap::new();
        let mut partition = None;

        for (position, step) in self.explanation.steps.iter().enumerate() {
            if !step.done {
                continue;
            }

            let row = self.rows.index(position);
            if let Some(node) = step.restarted_node()
                && let Some(first) = down.remove(&node)
            {
                self.down(node, first, row);
            }

            match step.choice {
                Some(Choice::Partition { side }) => {
                    // A new partition ends the band of the previous partition.
                    self.partition(partition.replace((row, side)), row)
                }
                Some(Choice::Heal) => self.partition(partition.take(), row),
                _ => {}
            }

            // A node can crash again during its restart.
            for node in step.crashed_nodes() {
                down.entry(node).or_insert(row);
            }
        }

        let end = self.rows.list.len();
        self.partition(partition, end);
        for (node, first) in down {
            self.down(node, first, end);
        }
    }

    fn down(&mut self, node: NodeId, first: usize, end: usize) {
        let title = format!("{node} is down");
        self.bands_between(first, end, &band("down", self.lanes.node(node), 12, &title));
    }

    /// Draws a partition that ends in the row `end`. `partition` has its first row and one side.
    fn partition(&mut self, partition: Option<(usize, NodeSet)>, end: usize) {
        let Some((first, side)) = partition else {
            return;
        };

        let mut bands = band("split", FUZZER, 10, "the network is partitioned");
        for node in self.explanation.nodes() {
            let class = if side.contains(node) {
                "side-a"
            } else {
                "side-b"
            };
            bands += &band(class, self.lanes.node(node), 22, "one side of a partition");
        }
        self.bands_between(first, end, &bands);
    }

    fn bands_between(&mut self, first: usize, end: usize, bands: &str) {
        if first < end {
            self.layer(first, end, bands);
        }
    }

    /// Draws the messages that are still in flight: a short line with a ring at its end.
    fn pending_messages(&mut self) {
        // A message that never arrived cannot have led to the failure.
        let class = emphasis(self.explanation.failure.is_none());

        let mut stubs: BTreeMap<_, Vec<&Message>> = BTreeMap::new();
        for message in self.explanation.messages() {
            let row = self.rows.index(message.sent);
            if message.end == End::Pending && !self.rows.list[row].is_omitted {
                let key = (row, message.from, self.lanes.direction(message));
                stubs.entry(key).or_default().push(message);
            }
        }

        for ((row, from, direction), messages) in stubs {
            let (x, y) = (self.lanes.node(from), self.rows.list[row].last_y());
            let (ring_x, ring_y) = (x + 22 * direction, y + 8);
            let stub = format!(
                "<g class=\"message pending {class}\"><title>{}</title><path d=\"M{x} \
                 {y}L{ring_x} {ring_y}\"/><circle cx=\"{ring_x}\" cy=\"{ring_y}\" r=\"3\"/></g>",
                self.tooltip(&messages)
            );
            self.layer(row, row, &stub);
        }
    }

    /// Draws the messages that end in a row.
    fn messages(&mut self, index: usize, row: &Row<'_>) {
        for (number, arrow) in row.arrows.iter().enumerate() {
            if let Arrow::Messages(messages, _) = arrow {
                for (_, group) in grouped(messages.iter().copied(), |one| route(one)) {
                    self.message(&group, index, arrow_y(number));
                }
            }
        }
    }

    /// Draws one line for messages with the same route, which ends at the height `y` of row `end`.
    fn message(&mut self, messages: &[&Message], end: usize, y: i32) {
        let message = messages[0];
        let first = self.rows.index(message.sent);
        let (from, to) = (self.lanes.node(message.from), self.lanes.node(message.to));
        let track = self.tracks.x(message, first);
        let direction = (to - track).signum();

        // The line of a lost message ends with a cross before the receiver's lane.
        let (fate, tip, mark) = match message.end {
            End::Delivered(_) => ("delivered", to - 8 * direction, head(to, y, direction)),
            _ => ("lost", to - 14 * direction, cross(to - 14 * direction, y)),
        };

        let shapes = if first == end {
            // A message to the sender itself would have no length.
            let start = if from == to {
                to - 24 * direction
            } else {
                from
            };
            format!("<path d=\"M{start} {y}H{tip}\"/>{mark}")
        } else {
            let start = self.rows.list[first].last_y();
            let (joined, turn, out) = (start + 14, y - BEND, track + BEND * direction);
            format!(
                "<path d=\"M{from} {start}C{from} {} {track} {} {track} {joined}\"/><line \
                 x1=\"{track}\" y1=\"{joined}\" x2=\"{track}\" y2=\"100%\"/><svg y=\"100%\"><path \
                 d=\"M{track} 0V{turn}Q{track} {y} {out} {y}H{tip}\"/>{mark}</svg>",
                start + 10,
                start + 2
            )
        };

        let copy = if message.copied.is_some() {
            " copy"
        } else {
            ""
        };
        let group = format!(
            "<g class=\"message {fate}{copy} {}\"><title>{}</title>{shapes}</g>",
            emphasis(self.matters(message)),
            self.tooltip(messages)
        );
        self.layer(first, end, &group);
    }

    fn matters(&self, message: &Message) -> bool {
        match message.end {
            End::Delivered(end) | End::Lost(end) | End::Unsent(end) => {
                self.explanation.matters(end) && self.explanation.matters(message.sent)
            }
            End::Pending => false,
        }
    }

    fn tooltip(&self, messages: &[&Message]) -> String {
        let mut lines = Vec::new();
        for message in messages.iter().take(MAX_TOOLTIP_MESSAGES) {
            lines.push(self.message_title(message));
        }
        if messages.len() > MAX_TOOLTIP_MESSAGES {
            lines.push(format!("and {} more", messages.len() - lines.len()));
        }
        lines.join("\n")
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

    /// Draws what lies within a row: the arrows of the client and the fuzzer, the labels, and a dot
    /// for each node that acts.
    fn row(&mut self, index: usize, row: &Row<'_>) {
        let mut shapes = String::new();
        for (number, arrow) in row.arrows.iter().enumerate() {
            shapes += &self.arrow(arrow, arrow_y(number));
        }

        let step = &self.explanation.steps[row.position];
        if step.done && !row.is_omitted {
            shapes += &step.choice.map(diamond).unwrap_or_default();

            // The dot becomes a bar if the row has several arrows.
            let (top, height) = (FIRST_ARROW - 4, row.last_y() - FIRST_ARROW + 8);
            for node in active_nodes(step) {
                shapes += &format!(
                    "<rect class=\"dot\" x=\"{}\" y=\"{top}\" width=\"8\" height=\"{height}\" \
                     rx=\"4\"/>",
                    self.lanes.node(node) - 4
                );
            }
        }

        if !shapes.is_empty() {
            let mut class = emphasis(self.explanation.matters(row.position)).to_owned();
            if self.explanation.violation == Some(row.position) {
                class += " failed";
            }
            self.layer(index, index, &format!("<g class=\"{class}\">{shapes}</g>"));
        }
    }

    /// Returns the label of an arrow, and its line unless it stands for messages.
    fn arrow(&self, arrow: &Arrow<'_>, y: i32) -> String {
        let (class, from, to, text) = match arrow {
            Arrow::Request(node, text) => ("client", CLIENT, self.lanes.node(*node), text),
            Arrow::Reply(node, text) => ("client reply", self.lanes.node(*node), CLIENT, text),
            Arrow::Fault(node, text) => ("fuzzer", FUZZER, self.lanes.node(*node), text),
            Arrow::Messages(messages, text) => {
                let ends = messages.iter().map(|message| {
                    let to = self.lanes.node(message.to);
                    if message.from == message.to {
                        return (FUZZER.max(to - self.lanes.distance), to);
                    }
                    (self.lanes.node(message.from), to)
                });

                // The longest line has the most room.
                let longest = ends.max_by_key(|(from, to)| (from - to).abs());
                let (from, to) = longest.expect("an arrow has a message");
                return label(text, from, to, y);
            }
        };

        let direction = (to - from).signum();
        format!(
            "<g class=\"{class}\"><path d=\"M{from} {y}H{}\"/>{}{}</g>",
            to - 8 * direction,
            head(to, y, direction),
            label(text, from, to, y)
        )
    }
}

fn band(class: &str, middle: i32, width: i32, title: &str) -> String {
    let x = middle - width / 2;
    format!(
        "<rect class=\"{class}\" x=\"{x}\" y=\"{FIRST_ARROW}\" width=\"{width}\" \
         height=\"100%\"><title>{title}</title></rect>"
    )
}

/// Returns a label above the head of an arrow between two lanes.
fn label(label: &Label, from: i32, to: i32, y: i32) -> String {
    let room = ((to - from).abs() - LABEL_MARGIN) / CHARACTER_WIDTH;
    let text = label.text(room.clamp(1, MAX_LABEL_COLUMNS) as usize);

    let (x, anchor) = if from < to {
        (to - LABEL_MARGIN, "end")
    } else {
        (to + LABEL_MARGIN, "start")
    };
    format!(
        "<text x=\"{x}\" y=\"{}\" text-anchor=\"{anchor}\">{}</text>",
        y - 5,
        escape(&text)
    )
}

/// Returns an arrowhead that touches the dot in a lane. `direction` is 1 if it points to the right,
/// and otherwise -1.
fn head(lane: i32, y: i32, direction: i32) -> String {
    let (tip, back) = (lane - 4 * direction, -8 * direction);
    format!("<path class=\"head\" d=\"M{tip} {y}l{back} -4v8z\"/>")
}

fn cross(x: i32, y: i32) -> String {
    format!("<path class=\"cross\" d=\"M{x} {y}m-4 -4l8 8m0 -8l-8 8\"/>")
}

/// Returns a diamond in the lane of the client or the fuzzer, if a choice comes from one of them.
fn diamond(choice: Choice) -> String {
    let (class, x) = match choice {
        Choice::Deliver { .. }
        | Choice::Exchange { .. }
        | Choice::Timeout { .. }
        | Choice::Tick { .. } => {
            return String::new();
        }
        Choice::Call { .. } => ("client", CLIENT),
        Choice::Reorder { .. }
        | Choice::Drop { .. }
        | Choice::Duplicate { .. }
        | Choice::Redeliver { .. }
        | Choice::Crash { .. }
        | Choice::Restart { .. }
        | Choice::Partition { .. }
        | Choice::Heal
        | Choice::Configure(_)
        | Choice::Fault(_) => ("fuzzer", FUZZER),
    };
    format!("<path class=\"diamond {class}\" d=\"M{x} {FIRST_ARROW}m-6 0l6 -6l6 6l-6 6z\"/>")
}
