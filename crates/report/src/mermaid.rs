//! An execution as a Mermaid sequence diagram
//! (<https://mermaid.js.org/syntax/sequenceDiagram.html>).
//!
//! Mermaid draws every arrow horizontally. So an arrow shows where a message was delivered or lost,
//! and its text says when the message was sent.

use modelfuzz_adapter::cluster::{Moved, Movement};
use modelfuzz_adapter::schedule::Choice;

use super::explanation::{Explanation, choice_node};
use super::recording::{Message, Step};

/// The maximum number of columns for an event or a message.
const MAX_COLUMNS: usize = 80;

/// Returns the diagram.
pub fn mermaid(explanation: &Explanation) -> String {
    let mut out = "sequenceDiagram\n    participant client\n    participant fuzzer\n".to_owned();
    for node in explanation.nodes() {
        push_line!(out, "    participant {node}");
    }

    for (position, step) in explanation.steps.iter().enumerate() {
        if step.done {
            draw(explanation, step, &mut out);
        }

        if let Some(failure) = explanation.failure_at(position) {
            let reason: Vec<String> = failure.reason.lines().map(escape).collect();
            let over = all_participants(explanation);
            let class = escape(&failure.class.to_string());
            push_line!(out, "    rect rgba(200, 0, 0, 0.15)");
            push_line!(
                out,
                "    Note over {over}: failure at {}<br/>{class}<br/>{}",
                step.number,
                reason.join("<br/>")
            );
            push_line!(out, "    end");
        }
    }
    out
}

fn draw(explanation: &Explanation, step: &Step, out: &mut String) {
    let title = format!("{}. {}", step.number, step.title());
    match step.choice {
        Some(choice @ (Choice::Write { .. } | Choice::Read { .. } | Choice::Call { .. })) => {
            arrow(out, "client", choice, &title)
        }
        Some(choice @ (Choice::Crash { .. } | Choice::Restart { .. } | Choice::Fault(_))) => {
            arrow(out, "fuzzer", choice, &title)
        }
        Some(
            Choice::Partition { .. }
            | Choice::Heal
            | Choice::Duplicate { .. }
            | Choice::Reorder { .. },
        ) => {
            push_line!(
                out,
                "    Note over {}: {}",
                all_participants(explanation),
                escape(&title)
            );
        }
        Some(choice) => match choice_node(choice) {
            Some(node) => {
                push_line!(out, "    Note over {node}: {}", escape(&title));
            }
            None => {
                // Only deliveries and drops remain.
                for movement in &step.movements {
                    message(explanation, step, movement, out);
                }
            }
        },
        None => {}
    }

    let last = rightmost(explanation);
    if let Some(summary) = step.folded_messages() {
        push_line!(out, "    Note right of {last}: {}", shown(&summary));
    }

    for recorded in explanation.shown_events(step) {
        let text = shown(&explanation.event_text(&recorded.event));
        let call = explanation.calls.describe(&recorded.event);
        match call.and_then(|call| call.replier) {
            Some(node) => push_line!(out, "    {node}-->>client: {text}"),
            None => push_line!(out, "    Note right of {last}: {text}"),
        }
    }
}

fn arrow(out: &mut String, from: &str, choice: Choice, title: &str) {
    let node = choice_node(choice).expect("the choice concerns one node");
    push_line!(out, "    {from}->>{node}: {}", escape(title));
}

fn message(explanation: &Explanation, step: &Step, movement: &Movement, out: &mut String) {
    let arrow = match movement.what {
        Moved::Delivered => "->>",
        Moved::Lost => "--x",
        Moved::Sent { .. } | Moved::Copied { .. } | Moved::Unsent => return,
    };

    // A system with its own network may not have reported that it sent the message.
    let Some(message) = explanation.message(movement.message) else {
        return;
    };

    let Message {
        number, from, to, ..
    } = message;
    let sent = explanation.steps[message.sent].number;
    push_line!(
        out,
        "    {from}{arrow}{to}: {}. m{number}, sent at {sent}: {}",
        step.number,
        shown(&message.content)
    );
}

/// Returns the range of participants for a note that spans the diagram.
fn all_participants(explanation: &Explanation) -> String {
    format!("client,{}", rightmost(explanation))
}

fn rightmost(explanation: &Explanation) -> String {
    explanation
        .nodes()
        .last()
        .map_or_else(|| "fuzzer".to_owned(), |node| node.to_string())
}

/// Cuts and escapes a text.
fn shown(text: &str) -> String {
    let cut: String = text.chars().take(MAX_COLUMNS).collect();
    let more = if cut.len() < text.len() { "..." } else { "" };
    escape(&format!("{cut}{more}"))
}

/// Escapes the special characters of Mermaid and HTML. Replaces control characters by spaces.
fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for c in text.chars() {
        match c {
            '#' | ';' | '<' | '>' | '&' | '"' | '%' | '{' | '}' => {
                escaped.push_str(&format!("#{};", u32::from(c)));
            }
            c if c.is_control() => escaped.push(' '),
            c => escaped.push(c),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_are_escaped() {
        assert_eq!(
            escape("a;b # <x>\n{1}"),
            "a#59;b #35; #60;x#62; #123;1#125;"
        );
        assert_eq!(shown(&"x".repeat(100)), format!("{}...", "x".repeat(80)));
    }
}
