//! Draws the transactions of an anomaly as boxes, and their dependencies as arrows.

use modelfuzz_history::{Anomaly, Fact, Transaction};

use super::cut;
use crate::escape;

// All sizes are in pixels.
const BOX_WIDTH: usize = 340;
const GAP: usize = 24;
const LINE_HEIGHT: usize = 18;
const PADDING: usize = 8;
/// The space above and below the boxes, in which the arrows run.
const MARGIN: usize = 64;

/// The number of characters that fit in a box.
const MAX_CHARACTERS: usize = 44;

/// The maximum number of statements in a box.
const MAX_STATEMENTS: usize = 20;

/// Adds the drawing, the reasons for its arrows, and the verdicts of the levels.
pub(super) fn add_anomaly(anomaly: &Anomaly, html: &mut String) {
    if !anomaly.transactions.is_empty() {
        push_line!(html, "<h2>Transactions</h2>");
        draw(anomaly, html);
    }

    if !anomaly.facts.is_empty() {
        push_line!(
            html,
            "<p>{}:</p>\n<ul>",
            capitalised(anomaly.introduction())
        );
        for fact in &anomaly.facts {
            push_line!(html, "<li>{}.</li>", escape(&cut(&fact.text, 400)));
        }
        push_line!(html, "</ul>");
    }

    for verdict in anomaly.verdicts() {
        push_line!(html, "<p>{}.</p>", capitalised(&verdict));
    }
}

fn draw(anomaly: &Anomaly, html: &mut String) {
    let boxes = Vec::from_iter(anomaly.transactions.iter().map(lines));
    let most = boxes.iter().map(Vec::len).max().unwrap_or(0);
    let box_height = most * LINE_HEIGHT + 2 * PADDING;

    let (width, height) = (left(boxes.len()), box_height + 2 * MARGIN);
    push_line!(
        html,
        "<div class=\"scroll\"><svg class=\"anomaly\" viewBox=\"0 0 {width} {height}\" \
         style=\"max-width: {width}px; min-width: {}px\">\n\
         <marker id=\"before\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" markerWidth=\"6\" \
         markerHeight=\"6\" orient=\"auto\"><path d=\"M0 0L8 4L0 8z\"/></marker>",
        width * 3 / 4
    );

    for (position, lines) in boxes.iter().enumerate() {
        let x = left(position);
        push_line!(
            html,
            "<rect x=\"{x}\" y=\"{MARGIN}\" width=\"{BOX_WIDTH}\" height=\"{box_height}\" rx=\"4\"/>"
        );

        for (row, line) in (1..).zip(lines) {
            push_line!(
                html,
                "<text x=\"{}\" y=\"{}\"{}><title>{}</title>{}</text>",
                x + PADDING,
                MARGIN + PADDING / 2 + row * LINE_HEIGHT,
                if row == 1 { " class=\"title\"" } else { "" },
                escape(&cut(line, 2000)),
                escape(&cut(line, MAX_CHARACTERS))
            );
        }
    }

    for fact in anomaly.facts.iter().filter(|fact| !fact.label.is_empty()) {
        draw_arrow(fact, box_height, html);
    }
    push_line!(html, "</svg></div>");
}

/// Draws an arrow to the right above the boxes, and an arrow to the left below them.
fn draw_arrow(fact: &Fact, box_height: usize, html: &mut String) {
    // An arrow leaves and enters a box at different places, so no two arrows meet.
    let start = left(fact.from) + BOX_WIDTH * 3 / 5;
    let end = left(fact.to) + BOX_WIDTH * 2 / 5;
    let bend = (20 * fact.from.abs_diff(fact.to) + 10).min(MARGIN - LINE_HEIGHT / 2);

    let (edge, peak, label) = if fact.from < fact.to {
        (MARGIN, MARGIN - bend, MARGIN - bend + 2)
    } else {
        let edge = MARGIN + box_height;
        (edge, edge + bend, edge + bend + 6)
    };
    push_line!(
        html,
        "<g class=\"arrow\"><title>{}</title>\
         <path d=\"M{start} {edge}C{start} {peak} {end} {peak} {end} {edge}\" \
         marker-end=\"url(#before)\"/><text x=\"{}\" y=\"{label}\">{}</text></g>",
        escape(&cut(&fact.text, 400)),
        start.midpoint(end),
        fact.label
    );
}

/// Returns the left edge of the box at a position.
fn left(position: usize) -> usize {
    1 + position * (BOX_WIDTH + GAP)
}

fn lines(transaction: &Transaction) -> Vec<String> {
    let mut lines = vec![transaction.title()];
    let shown = transaction.steps.iter().take(MAX_STATEMENTS);
    lines.extend(shown.map(ToString::to_string));

    if transaction.steps.len() > MAX_STATEMENTS {
        lines.push(format!(
            "... ({} more)",
            transaction.steps.len() - MAX_STATEMENTS
        ));
    }
    lines
}

/// Capitalises the first letter of an ASCII string.
fn capitalised(text: &str) -> String {
    text[..1].to_uppercase() + &text[1..]
}
