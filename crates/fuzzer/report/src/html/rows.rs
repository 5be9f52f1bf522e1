//! The rows of the report: one for each step, except in the middle of a long stable phase.

use std::ops::Range;

use unicode_width::UnicodeWidthStr;

use super::arrows::{Arrow, arrows, ended_messages, single_arrow};
use super::records::records;
use super::summary::summary;
use crate::escape;
use crate::explanation::Explanation;
use crate::text::more_choices;

/// The distance from the top of a row to its first arrow and to the middle of its line of text, in
/// pixels, as in `style.css`.
pub(super) const FIRST_ARROW: i32 = 22;

/// The distance between two arrows of a row in pixels, which leaves room for a label.
const ARROW_DISTANCE: i32 = 20;

/// The space below the last arrow of a row in pixels.
const BOTTOM_MARGIN: i32 = 16;

/// The maximum width of the column of choices. A longer choice pushes its summary to the right.
const MAX_TITLE_COLUMNS: usize = 32;

/// All rows, from top to bottom.
#[derive(Debug)]
pub(super) struct Rows<'a> {
    pub list: Vec<Row<'a>>,
    /// The positions of the steps that share one row.
    omitted: Range<usize>,
}

/// The row of a step, or of all omitted steps.
#[derive(Debug)]
pub(super) struct Row<'a> {
    /// The position of the row's first step.
    pub position: usize,
    pub is_omitted: bool,
    pub arrows: Vec<Arrow<'a>>,
    title: String,
}

impl<'a> Rows<'a> {
    pub(super) fn new(explanation: &'a Explanation) -> Rows<'a> {
        let omitted = explanation.omitted();
        let mut list = Vec::new();

        for (position, step) in explanation.steps.iter().enumerate() {
            if !omitted.contains(&position) {
                let mut title = step.title();
                if position >= explanation.stable_start() {
                    title.insert_str(0, "stable phase: ");
                }
                list.push(Row {
                    position,
                    is_omitted: false,
                    arrows: arrows(explanation, step),
                    title,
                });
            } else if position == omitted.start {
                list.push(omitted_row(explanation, &omitted));
            }
        }
        Rows { list, omitted }
    }

    /// Returns the index of the row that has the step at this position.
    pub(super) fn index(&self, position: usize) -> usize {
        if position < self.omitted.start || self.omitted.is_empty() {
            return position;
        }
        self.omitted.start + (position + 1).saturating_sub(self.omitted.end)
    }

    /// Returns the width of the column of choices.
    pub(super) fn title_columns(&self) -> usize {
        let widths = self.list.iter().map(|row| row.title.width());
        let fitting = widths.filter(|width| *width <= MAX_TITLE_COLUMNS);
        fitting.fold("choice".len(), usize::max)
    }

    /// Adds the text of the rows to the report.
    pub(super) fn add(&self, explanation: &Explanation, page: &mut String) {
        let followed = explanation.followed_steps();

        for row in &self.list {
            let position = row.position;
            let step = &explanation.steps[position];
            row.add_start(explanation, page);

            let is_shown = step.done && !row.is_omitted;
            let class = if is_shown { "choice" } else { "skipped" };
            let mut line = format!("<span class=\"{class}\">{}</span>", escape(&row.title));
            let mut details = String::new();
            if !row.is_omitted {
                let start = followed.partition_point(|one| one.position < position);
                let end = followed.partition_point(|one| one.position <= position);
                line += &summary(explanation, position, &followed[start..end]);
                details = records(explanation, position);
            }

            if details.is_empty() {
                push_line!(
                    page,
                    "<div class=\"text\"><p class=\"line\">{line}</p></div>"
                );
            } else {
                push_line!(
                    page,
                    "<details class=\"text\"><summary class=\"line\">{line}</summary>\n\
                     <div class=\"records\">\n{details}</div></details>"
                );
            }
            push_line!(page, "</section>");
        }
    }
}

/// Returns the row for the omitted steps. It shows only messages that were sent before them.
fn omitted_row<'a>(explanation: &'a Explanation, omitted: &Range<usize>) -> Row<'a> {
    let mut messages = Vec::new();
    for step in &explanation.steps[omitted.clone()] {
        messages.extend(ended_messages(explanation, step));
    }
    messages.retain(|message| message.sent < omitted.start);

    Row {
        position: omitted.start,
        is_omitted: true,
        arrows: Vec::from_iter(single_arrow(messages)),
        title: more_choices(explanation),
    }
}

/// Returns the distance from the top of a row to the arrow with this index, in pixels.
pub(super) fn arrow_y(index: usize) -> i32 {
    FIRST_ARROW + ARROW_DISTANCE * index as i32
}

impl Row<'_> {
    /// Returns the distance from the top of the row to its last arrow, where new messages start.
    pub(super) fn last_y(&self) -> i32 {
        arrow_y(self.arrows.len().saturating_sub(1))
    }

    fn add_start(&self, explanation: &Explanation, page: &mut String) {
        let number = explanation.steps[self.position].number;
        let height = self.last_y() + BOTTOM_MARGIN;

        let mut class = format!("row {}", emphasis(explanation.matters(self.position)));
        if explanation.violation == Some(self.position) {
            class += " violation";
        }
        push_line!(
            page,
            "<section id=\"step-{number}\" class=\"{class}\" style=\"min-height:{height}px\">\n\
             <a class=\"number\" href=\"#step-{number}\">{number}</a>"
        );
    }
}

/// Returns the class that greys out something unless it may have led to the failure.
pub(super) fn emphasis(matters: bool) -> &'static str {
    if matters { "in" } else { "out" }
}
