//! Renders an execution as a self-contained HTML report, with rows of text beside a sequence
//! diagram.
//!
//! Text is wrapped here and all lines are equally tall. Row heights are therefore known in advance,
//! and the diagram (an SVG with no text) lines up with them in any font.

mod diagram;

use diagram::{Lanes, draw};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::system::Moved;
use modelfuzz_tla::state_changes;
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::explanation::Explanation;
use super::history::history_html;
use super::recording::{RecordedEvent, ReplayStep};
use super::text::{lines_of_output, more_choices};
use crate::{escape, quoted};

/// Renders the HTML report.
pub fn html(explanation: &Explanation) -> String {
    let rows = rows(explanation);
    let lanes = Lanes::new(explanation.subject.nodes);
    let title = escape(&format!(
        "{}: {}",
        explanation.subject.target,
        verdict(explanation)
    ));

    let mut page = String::new();
    page.push_str(&format!(
        "<!DOCTYPE html>\n\
         <html lang=\"en\">\n\
         <head>\n\
         <meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src \
         'unsafe-inline'; script-src 'unsafe-inline'\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <title>{title}</title>\n\
         <style>\n\
         {}</style>\n\
         </head>\n\
         <body>\n",
        include_str!("style.css")
    ));
    add_header(explanation, &mut page);

    push_line!(page, "<main>");
    lanes.add_names(explanation, &mut page);
    push_line!(page, "<div class=\"chart\">");
    for row in rows.iter().filter(|row| row.height > 0) {
        row.add(&lanes, &mut page);
    }
    draw(explanation, &rows, &lanes, &mut page);

    page.push_str(&format!(
        "</div>\n</main>\n<script>\n{}</script>\n</body>\n</html>\n",
        include_str!("script.js")
    ));
    page
}

fn verdict(explanation: &Explanation) -> String {
    match &explanation.failure {
        Some(failure) => failure.signature.to_string(),
        None if explanation.doubt.is_some() => "unknown: the search reached its limit".to_owned(),
        None => "no failure".to_owned(),
    }
}

fn add_header(explanation: &Explanation, page: &mut String) {
    let subject = &explanation.subject;
    let mut command = subject.target.clone();
    for option in &subject.options {
        command += &format!(" {}", quoted(option));
    }
    push_line!(page, "<header>\n<h1>{}</h1>", escape(&command));

    let class = if explanation.failure.is_some() {
        "verdict bad"
    } else {
        "verdict"
    };
    page.push_str(&format!(
        "<p class=\"{class}\">{}",
        escape(&verdict(explanation))
    ));
    if let (Some(position), Some(failure)) = (explanation.violation, &explanation.failure) {
        let step = &explanation.steps[position];
        page.push_str(&format!(
            " <a id=\"violation\" href=\"#step-{}\">{}</a>",
            step.number,
            failure.moment()
        ));
    }

    push_line!(page, "</p>");
    add_failure(explanation, page);

    page.push_str(
        "<p class=\"keys\">Keys: <kbd>j</kbd> next step, <kbd>k</kbd> previous step, <kbd>n</kbd> \
         and <kbd>p</kbd> next and previous step that may have led to the failure, <kbd>v</kbd> \
         jump to the failure, <kbd>a</kbd> highlight all steps.<br>\n\
         Dot: the node acts. Diamond: a client request, or a crash, restart, loss or partition. \
         Arrow: a reply or a message (dashed: duplicate, cross: lost, ring: still in flight). \
         Grey band: the node is down. Coloured bands: the two sides of a partition.</p>\n\
         </header>\n\
         <input type=\"checkbox\" id=\"all\"><label for=\"all\">highlight all steps, not only \
         those that may have led to the failure</label>\n",
    );
}

/// Adds the reason for the failure, so that the reader need not search for the failing step.
fn add_failure(explanation: &Explanation, page: &mut String) {
    if let Some(history) = &explanation.history {
        page.push_str(&history_html(history));
    } else if let Some(failure) = &explanation.failure {
        let details = failure.details();
        let mut lines: Vec<&str> = details.lines().collect();

        // The diff matters more than the message that led to it, which can be long.
        if explanation.has_state_reports() && failure.has_event() {
            lines.rotate_left(1);
        }
        push_line!(page, "<pre class=\"reason\">{}</pre>", escape_lines(&lines));
    }
}

/// Returns the content of a `pre` element.
fn escape_lines(lines: &[impl AsRef<str>]) -> String {
    // `escape` would replace tabs and line breaks.
    let lines: Vec<String> = lines
        .iter()
        .map(|line| escape(&line.as_ref().replace('\t', "    ")))
        .collect();
    lines.join("\n")
}

/// The height of a line in pixels, as in `style.css`.
const LINE_HEIGHT: usize = 18;

/// The space above and below the lines of a row in pixels, as in `style.css`.
const PADDING: usize = 6;

/// The maximum width of a line in columns.
const MAX_COLUMNS: usize = 110;

/// The maximum number of lines for an event or a change. A tooltip shows the whole text.
const MAX_LINES: usize = 3;

/// The maximum number of columns for a message's content. The tooltips of arrows show the whole
/// content.
const MAX_CONTENT_COLUMNS: usize = 80;

/// The row of a step.
#[derive(Debug)]
struct Row {
    number: usize,
    lines: Vec<Line>,
    folds: Vec<Fold>,
    /// The distance from the top of the diagram in pixels.
    top: usize,
    /// The height in pixels, or 0 if the row is omitted.
    height: usize,
    /// Whether the step may have led to the failure.
    matters: bool,
    /// Whether the failure happened in this step.
    violation: bool,
}

/// An expandable line holding a tick's messages or the nodes' output.
#[derive(Debug)]
struct Fold {
    summary: String,
    lines: Vec<String>,
}

/// A line of text.
#[derive(Debug)]
struct Line {
    /// The class in `style.css`.
    class: &'static str,
    text: String,
    /// The full text, if `text` is truncated.
    tooltip: Option<String>,
    /// The node whose reply to a client starts in this line.
    replier: Option<NodeId>,
}

impl Row {
    /// Returns the step's vertical position in the diagram, centred on its first line.
    fn middle(&self) -> usize {
        // The row above summarises all omitted rows.
        if self.height == 0 {
            return self.top - PADDING - LINE_HEIGHT / 2;
        }
        self.top + PADDING + LINE_HEIGHT / 2
    }

    /// Returns the vertical position and the node of each reply to a client.
    fn replies(&self) -> impl Iterator<Item = (usize, NodeId)> {
        let lines = self.lines.iter().enumerate();
        lines.filter_map(|(index, line)| Some((self.middle() + index * LINE_HEIGHT, line.replier?)))
    }

    fn bottom(&self) -> usize {
        self.top + self.height
    }

    fn add(&self, lanes: &Lanes, page: &mut String) {
        let Row {
            number,
            lines,
            height,
            matters,
            violation,
            ..
        } = self;
        let class = if *matters { "row in" } else { "row out" };
        let violation = if *violation { " violation" } else { "" };
        push_line!(
            page,
            "<section id=\"step-{number}\" class=\"{class}{violation}\" \
             style=\"height:{height}px\">"
        );
        push_line!(
            page,
            "<a class=\"number\" href=\"#step-{number}\">{number}</a>"
        );

        push_line!(
            page,
            "<div class=\"text\" style=\"left:{}px\">",
            lanes.text()
        );
        for line in lines {
            let tooltip = match &line.tooltip {
                Some(text) => format!(" title=\"{}\"", escape(text)),
                None => String::new(),
            };
            push_line!(
                page,
                "<div class=\"{}\"{tooltip}>{}</div>",
                line.class,
                escape(&line.text)
            );
        }

        // An open fold covers the rows below, because the diagram needs rows of a fixed height.
        for fold in &self.folds {
            push_line!(
                page,
                "<details name=\"output\"><summary>{}</summary><pre>{}</pre></details>",
                escape(&fold.summary),
                escape_lines(&fold.lines)
            );
        }
        push_line!(page, "</div>\n</section>");
    }
}

fn rows(explanation: &Explanation) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut top = 0;
    let omitted = explanation.omitted();

    for (position, step) in explanation.steps.iter().enumerate() {
        let (mut lines, folds) = if omitted.contains(&position) {
            (Vec::new(), Vec::new())
        } else {
            (lines(explanation, position, step), folds(explanation, step))
        };
        if !omitted.is_empty() && position == omitted.start {
            add_text(&mut lines, "skipped", &more_choices(explanation));
        }

        let height = match lines.len() + folds.len() {
            0 => 0,
            count => count * LINE_HEIGHT + 2 * PADDING,
        };
        rows.push(Row {
            number: step.number,
            lines,
            folds,
            top,
            height,
            matters: explanation.matters(position),
            violation: explanation.violation == Some(position),
        });
        top += height;
    }
    rows
}

fn folds(explanation: &Explanation, step: &ReplayStep) -> Vec<Fold> {
    let mut folds = Vec::new();
    if let Some(summary) = step.folded_messages() {
        let mut messages = Vec::new();
        add_messages(explanation, step, &mut messages);
        let lines = messages.into_iter().map(|line| line.text).collect();
        folds.push(Fold { summary, lines });
    }

    if !step.output.is_empty() {
        let mut lines = Vec::new();
        for (node, line) in &step.output {
            lines.push(explanation.output_line(*node, line));
        }
        let summary = lines_of_output(lines.len());
        folds.push(Fold { summary, lines });
    }
    folds
}

fn lines(explanation: &Explanation, position: usize, step: &ReplayStep) -> Vec<Line> {
    let mut lines = Vec::new();
    let class = if step.done { "choice" } else { "skipped" };
    let mut title = step.title();
    if position >= explanation.stable_start() {
        title.insert_str(0, "stable phase: ");
    }
    add_text(&mut lines, class, &title);

    if step.folded_messages().is_none() {
        add_messages(explanation, step, &mut lines);
    }
    for line in &step.client_messages {
        add_start(&mut lines, "message", line);
    }
    for event in explanation.shown_events(step) {
        add_event(explanation, event, &mut lines);
    }

    if let Some(failure) = explanation.failure_at(position) {
        let summary = format!("failure: {}", failure.signature);
        add_text(&mut lines, "failure", &summary);

        // A rejected history is already explained in more detail at the top of the report.
        if explanation.history.is_none() {
            for line in failure.details().lines() {
                add_text(&mut lines, "failure", &format!("  {line}"));
            }
        }
    }
    lines
}

fn add_text(lines: &mut Vec<Line>, class: &'static str, text: &str) {
    lines.extend(wrap(text, MAX_COLUMNS).into_iter().map(|text| Line {
        class,
        text,
        tooltip: None,
        replier: None,
    }));
}

/// Adds the first lines of a string that may be long.
fn add_start(lines: &mut Vec<Line>, class: &'static str, text: &str) {
    // Reserve four columns for ` ...`.
    let mut start = wrap(text, MAX_COLUMNS - 4);
    let mut tooltip = None;
    if start.len() > MAX_LINES {
        start.truncate(MAX_LINES);
        start[MAX_LINES - 1].push_str(" ...");
        tooltip = Some(text.to_owned());
    }

    for text in start {
        lines.push(Line {
            class,
            text,
            tooltip: tooltip.clone(),
            replier: None,
        });
    }
}

fn add_messages(explanation: &Explanation, step: &ReplayStep, lines: &mut Vec<Line>) {
    let mut sent = Vec::new();
    for movement in &step.movements {
        let number = movement.message;
        let text = match movement.what {
            Moved::Sent { .. } => {
                sent.push(format!("m{number}->{}", movement.to));
                continue;
            }
            Moved::Copied { of } => format!("m{number} is a copy of m{of}"),
            Moved::Delivered => format!("{} receives m{number}", movement.to),
            Moved::Lost => format!("m{number} is lost"),
            Moved::Unsent => format!("m{number} is lost in the crash"),
        };

        // A system with its own network may not have reported that it sent the message.
        let Some(message) = explanation.message(number) else {
            add_text(lines, "message", &text);
            continue;
        };

        let sent = explanation.steps[message.sent].number;
        let content = &message.content;
        let cut: String = content.chars().take(MAX_CONTENT_COLUMNS).collect();
        let more = if cut.len() < content.len() { "..." } else { "" };
        add_text(
            lines,
            "message",
            &format!("{text}, sent at {sent}: {cut}{more}"),
        );
    }

    if !sent.is_empty() {
        add_text(lines, "message", &format!("sends {}", sent.join(", ")));
    }
}

fn add_event(explanation: &Explanation, recorded: &RecordedEvent, lines: &mut Vec<Line>) {
    if let Some(call) = explanation.calls.describe(&recorded.event) {
        let first = lines.len();
        add_start(lines, "call", &call.text);
        lines[first].replier = call.replier;
    } else if let Some(line) = explanation.event_text(recorded) {
        add_start(lines, "event", &line);
    }

    for (index, step) in recorded.steps.iter().enumerate() {
        if let Some(heading) = recorded.heading(index) {
            add_text(lines, "event", &heading);
        }
        for change in state_changes(&explanation.subject.variables, &step.before, &step.after) {
            add_start(lines, "change", &format!("  {change}"));
        }
    }
}

/// The indentation of wrapped lines.
const CONTINUED: &str = "    ";

/// Wraps text into lines of at most `columns` columns, if possible at spaces.
fn wrap(text: &str, columns: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for line in text.lines() {
        let mut rest = line.to_owned();
        while rest.width() > columns {
            let tail = rest.split_off(break_position(&rest, columns));
            lines.push(rest.trim_end().to_owned());
            rest = format!("{CONTINUED}{}", tail.trim_start());
        }
        lines.push(rest);
    }
    lines
}

/// Returns the index where a line that is too wide is broken: after the last space in the second
/// half, or at the limit.
fn break_position(line: &str, columns: usize) -> usize {
    let mut width = 0;
    let mut full = line.len();
    let mut space = None;
    for (at, c) in line.char_indices() {
        width += c.width().unwrap_or(1);
        if width > columns {
            full = at;
            break;
        }
        if c == ' ' && width > columns / 2 {
            space = Some(at + 1);
        }
    }

    // A line must contain more than its indentation, or `wrap` would never terminate.
    let least = line
        .char_indices()
        .nth(CONTINUED.len() + 1)
        .map_or(line.len(), |(at, _)| at);
    space.unwrap_or(full).max(least)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_are_wrapped() {
        assert_eq!(
            wrap("one two three four", 10),
            ["one two", "    three", "    four"]
        );
        assert_eq!(
            wrap("aaaaaaaaaaaaaaaaaaaa", 10),
            ["aaaaaaaaaa", "    aaaaaa", "    aaaa"]
        );
        assert_eq!(wrap("a\n\n b", 10), ["a", "", " b"]);
        let wide = wrap(&"漢".repeat(40), 10);
        assert!(wide.iter().all(|line| line.width() <= 10), "{wide:?}");
        assert_eq!(wide.concat().matches('漢').count(), 40);
        assert!(wrap("", 10).is_empty());
    }
}
