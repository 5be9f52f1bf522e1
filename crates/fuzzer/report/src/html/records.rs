//! The full records of a step, which its row shows when it is expanded: messages, events, changes of
//! the spec state, and output.

use modelfuzz_core::system::Moved;
use modelfuzz_tla::state_changes;

use super::escape_lines;
use crate::explanation::Explanation;
use crate::recording::{End, RecordedEvent, ReplayStep};
use crate::text::lines_of_output;

/// Returns the records of the step at this position as HTML, which is empty if there are none.
pub(super) fn records(explanation: &Explanation, position: usize) -> String {
    let step = &explanation.steps[position];
    let mut html = String::new();

    let messages = message_lines(explanation, step);
    if let Some(summary) = step.folded_messages() {
        add_fold(&mut html, "", &summary, &messages);
    } else {
        for line in &messages {
            add_line(&mut html, "message", line);
        }
    }
    for line in &step.client_messages {
        add_line(&mut html, "message", line);
    }

    for event in explanation.shown_events(step) {
        add_event(explanation, event, &mut html);
    }

    if let Some(failure) = explanation.failure_at(position) {
        let summary = format!("failure: {}", failure.signature);
        add_line(&mut html, "failure", &summary);

        // A rejected history is already explained in more detail at the top of the report.
        if explanation.history.is_none() {
            for line in failure.details().lines() {
                add_line(&mut html, "failure", &format!("  {line}"));
            }
        }
    }

    if !step.output.is_empty() {
        let mut lines = Vec::new();
        for (node, line) in &step.output {
            lines.push(explanation.output_line(*node, line));
        }
        add_fold(&mut html, " open", &lines_of_output(lines.len()), &lines);
    }
    html
}

fn add_line(html: &mut String, class: &str, text: &str) {
    let text = escape_lines(&Vec::from_iter(text.lines()));
    push_line!(html, "<div class=\"{class}\">{text}</div>");
}

/// Adds lines that can be collapsed, because there may be hundreds of them.
fn add_fold(html: &mut String, attribute: &str, summary: &str, lines: &[String]) {
    push_line!(
        html,
        "<details{attribute}><summary>{}</summary><pre>{}</pre></details>",
        escape_lines(&[summary]),
        escape_lines(lines)
    );
}

fn message_lines(explanation: &Explanation, step: &ReplayStep) -> Vec<String> {
    let mut lines = Vec::new();
    let mut sent = Vec::new();
    let mut pending = Vec::new();

    for movement in &step.movements {
        // A system with its own network may not have reported that it sent the message.
        let number = movement.message;
        let message = explanation.message(number);

        let text = match movement.what {
            Moved::Sent { .. } => {
                sent.push(format!("m{number}->{}", movement.to));
                pending.extend(message.filter(|message| message.end == End::Pending));
                continue;
            }
            Moved::Copied { of } => format!("m{number} is a copy of m{of}"),
            Moved::Delivered => format!("{} receives m{number}", movement.to),
            Moved::Lost => format!("m{number} is lost"),
            Moved::Unsent => format!("m{number} is lost in the crash"),
        };
        lines.push(match message {
            Some(message) => {
                let sent = explanation.steps[message.sent].number;
                format!("{text}, sent at {sent}: {}", message.content)
            }
            None => text,
        });
    }

    if !sent.is_empty() {
        lines.push(format!("sends {}", sent.join(", ")));
    }

    // No later step shows the content of these messages.
    for message in pending {
        let number = message.number;
        lines.push(format!("m{number} stays in flight: {}", message.content));
    }
    lines
}

fn add_event(explanation: &Explanation, recorded: &RecordedEvent, html: &mut String) {
    if let Some(call) = explanation.calls.describe(&recorded.event) {
        add_line(html, "call", &call.text);
    } else if let Some(line) = explanation.event_text(recorded) {
        add_line(html, "event", &line);
    }

    for (index, step) in recorded.steps.iter().enumerate() {
        if let Some(heading) = recorded.heading(index) {
            add_line(html, "event", &heading);
        }
        for change in state_changes(&explanation.subject.variables, &step.before, &step.after) {
            add_line(html, "change", &format!("  {change}"));
        }
    }
}
