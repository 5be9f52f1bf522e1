//! Each client's calls as lines from left to right.
//!
//! Only the order of timestamps matters, so they are spaced to fit the labels rather than to scale.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::trace::Value;
use modelfuzz_history::{CallPart, Explanation, Outcome};
use unicode_width::UnicodeWidthStr;

use super::importance::{by_importance, times};
use super::{cut, label, step_text};
use crate::escape;

/// The maximum width of an on-screen timeline, in label characters.
const SCREEN_WIDTH: usize = 148;

/// The number of rows that fit on the screen.
const SCREEN_ROWS: usize = 10;

/// The maximum number of steps that are considered for the screen.
const MAX_CANDIDATES: usize = 100;

/// The maximum label length in characters, unless the timeline has room for more.
const MAX_LABEL: usize = 56;

/// The minimum distance between two times, in characters.
const GAP: usize = 2;

/// A call or an item on the timeline.
struct Mark {
    step: CallPart,
    start: u64,
    /// The time of the outcome, or `None` if the call may take effect at any later time.
    end: Option<u64>,
    /// The position in the longest order, starting at 1.
    position: Option<usize>,
    label: String,
}

impl Mark {
    fn new(explanation: &Explanation, step: CallPart, max_label: usize) -> Mark {
        let (start, end) = times(explanation, step);
        let position = explanation.order.iter().position(|one| one.step == step);
        Mark {
            step,
            start,
            end,
            position: position.map(|position| position + 1),
            label: cut(&label(explanation, step), max_label),
        }
    }

    /// Returns the width of the label with its number, in characters.
    fn label_width(&self) -> usize {
        let number = self
            .position
            .map_or(0, |number| number.to_string().len() + 2);
        number + self.label.width() + GAP
    }

    fn ends_before(&self, other: &Mark) -> bool {
        self.end.is_some_and(|end| end < other.start)
    }
}

/// Marks of one client that do not overlap, from left to right.
type Row = Vec<Mark>;

/// The layout of some calls of a history.
pub(super) struct TimeLine<'e> {
    explanation: &'e Explanation,
    clients: BTreeMap<Option<&'e Value>, Vec<Row>>,
    /// The horizontal position of each time, in characters.
    positions: BTreeMap<u64, usize>,
    /// The width in characters.
    width: usize,
    /// Whether the timeline stretches to the full screen width.
    fills_screen: bool,
}

impl<'e> TimeLine<'e> {
    /// Lays out the most important steps, as many as fit on the screen.
    pub fn around_failure(explanation: &'e Explanation) -> TimeLine<'e> {
        let mut steps = Vec::new();
        for step in by_importance(explanation).into_iter().take(MAX_CANDIDATES) {
            steps.push(step);
            let line = TimeLine::new(explanation, &steps, MAX_LABEL);
            let rows: usize = line.clients.values().map(Vec::len).sum();

            // The cause always fits, because labels are short.
            if line.width > SCREEN_WIDTH || rows > SCREEN_ROWS {
                steps.pop();
            }
        }

        // A short history has room for longer labels, and for lines that are easier to compare.
        let mut line = TimeLine::new(explanation, &steps, MAX_LABEL);
        let wide = TimeLine::new(explanation, &steps, 3 * MAX_LABEL / 2);
        if wide.width <= SCREEN_WIDTH {
            line = wide;
        }

        let mut gap = GAP;
        while line.width <= SCREEN_WIDTH && gap < SCREEN_WIDTH {
            gap += 1;
            line.place_times(gap);
        }
        line.place_times(GAP.max(gap - 1));

        line.fills_screen = true;
        line
    }

    /// Lays out the `limit` most important steps, with any width.
    pub fn long(explanation: &'e Explanation, limit: usize) -> TimeLine<'e> {
        let mut steps = by_importance(explanation);
        steps.truncate(limit);
        TimeLine::new(explanation, &steps, MAX_LABEL)
    }

    fn new(explanation: &'e Explanation, steps: &[CallPart], max_label: usize) -> TimeLine<'e> {
        let mut marks: Vec<Mark> = steps
            .iter()
            .map(|step| Mark::new(explanation, *step, max_label))
            .collect();
        marks.sort_by_key(|mark| (mark.start, mark.step.item));

        // Each mark goes to the first row of its client that is free.
        let mut clients: BTreeMap<_, Vec<Row>> = BTreeMap::new();
        for mark in marks {
            let client = explanation.calls[mark.step.call].client.as_ref();
            let rows = clients.entry(client).or_default();
            let is_free = |row: &&mut Row| row[row.len() - 1].ends_before(&mark);
            match rows.iter_mut().find(is_free) {
                Some(row) => row.push(mark),
                None => rows.push(vec![mark]),
            }
        }

        let mut line = TimeLine {
            explanation,
            clients,
            positions: BTreeMap::new(),
            width: 0,
            fills_screen: false,
        };
        line.place_times(GAP);
        line
    }

    /// Gives each time the smallest position at which no labels overlap. Two times are at least
    /// `gap` characters apart.
    fn place_times(&mut self, gap: usize) {
        // For each time: the marks whose labels must end before it.
        let mut before: BTreeMap<u64, Vec<&Mark>> = BTreeMap::new();
        for row in self.clients.values().flatten() {
            for mark in row {
                before.entry(mark.start).or_default();
                before.entry(mark.end.unwrap_or(mark.start)).or_default();
            }
            for pair in row.windows(2) {
                before.entry(pair[1].start).or_default().push(&pair[0]);
            }
        }

        let mut next = 0;
        for (time, marks) in before {
            for mark in marks {
                next = next.max(self.positions[&mark.start] + mark.label_width());
            }
            self.positions.insert(time, next);
            next += gap;
        }

        self.width = next;
        for mark in self.clients.values().flatten().flatten() {
            self.width = self
                .width
                .max(self.positions[&mark.start] + mark.label_width());
        }
    }

    fn marks(&self) -> impl Iterator<Item = &Mark> {
        self.clients.values().flatten().flatten()
    }

    /// Returns the number of calls that have a mark.
    pub fn calls(&self) -> usize {
        let calls: BTreeSet<usize> = self.marks().map(|mark| mark.step.call).collect();
        calls.len()
    }

    /// Returns whether each call and each item has a mark.
    pub fn is_complete(&self) -> bool {
        let calls = self.explanation.calls.iter();
        let steps: usize = calls.map(|call| 1 + call.items.len()).sum();
        self.marks().count() == steps
    }

    /// Adds the timeline to the report.
    pub fn add(&self, html: &mut String) {
        let width = if self.fills_screen {
            "100%".to_owned()
        } else {
            format!("{}ch", self.width + 16)
        };
        push_line!(
            html,
            "<div class=\"scroll\"><div class=\"time-line\" style=\"width:{width}\">"
        );

        // A band behind all rows shows which calls overlap the cause.
        let (start, end) = times(self.explanation, self.explanation.blocked[0].step);
        let left = self.percent(Some(start));
        let length = self.percent(end) - left;
        push_line!(
            html,
            "<div class=\"band\"><i style=\"left:{left:.3}%;width:{length:.3}%\"></i></div>"
        );

        for (client, rows) in &self.clients {
            let name = match client {
                None => "no client".to_owned(),
                Some(Value::Node(node)) => node.to_string(),
                Some(Value::Str(name)) => name.to_string(),
                Some(other) => format!("client {other}"),
            };
            let name = escape(&cut(&name, 100));
            push_line!(
                html,
                "<div class=\"caller\"><span title=\"{name}\">{name}</span><div>"
            );

            for row in rows {
                push_line!(html, "<div class=\"track\">");
                for (index, mark) in row.iter().enumerate() {
                    self.add_mark(mark, row.get(index + 1), html);
                }
                push_line!(html, "</div>");
            }
            push_line!(html, "</div></div>");
        }
        push_line!(html, "</div></div>");
    }

    /// Returns a timestamp's position as a percentage of the width. `None` is the right edge.
    fn percent(&self, time: Option<u64>) -> f64 {
        let position = time.map_or(self.width, |time| self.positions[&time]);
        100.0 * position as f64 / self.width as f64
    }

    /// Adds a line, and a label that reaches at most to the `next` mark of the row.
    fn add_mark(&self, mark: &Mark, next: Option<&Mark>, html: &mut String) {
        let left = self.percent(Some(mark.start));
        let length = self.percent(mark.end) - left;
        let room = self.percent(next.map(|next| next.start)) - left;

        let call = &self.explanation.calls[mark.step.call];
        let text = match mark.step.item {
            Some(_) => step_text(call, mark.step.item, None),
            None => call.to_string(),
        };
        let title = escape(&format!("call {}: {}", call.number, cut(&text, 2000)));
        let number = mark.position.map(|number| format!("<b>{number}</b>"));

        push_line!(
            html,
            "<div class=\"{}\" title=\"{title}\"><i style=\"left:{left:.3}%;width:{length:.3}%\">\
             </i><span style=\"left:{left:.3}%;max-width:{room:.3}%\">{}{}</span></div>",
            self.classes(mark),
            number.unwrap_or_default(),
            escape(&mark.label)
        );
    }

    /// Returns a mark's CSS classes.
    fn classes(&self, mark: &Mark) -> String {
        let blocked = &self.explanation.blocked;
        let outcome = &self.explanation.calls[mark.step.call].outcome;

        let colour = match blocked.iter().position(|one| one.step == mark.step) {
            Some(0) => "blocked cause",
            Some(_) => "blocked",
            None if mark.position.is_some() => "placed",
            None if matches!(outcome, Outcome::Failed(_)) => "failed",
            None => "unplaced",
        };
        let shape = match (mark.step.item, mark.end) {
            (Some(_), _) => "item",
            (None, Some(_)) => "closed",
            (None, None) => "open",
        };
        format!("{colour} {shape}")
    }
}
