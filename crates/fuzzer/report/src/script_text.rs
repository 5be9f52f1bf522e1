//! The comments in a stored failure that record what each choice acted on:
//!
//! ```text
//! # choices 1:7c1d09e2b4a6f358     a hash of the choice lines
//! deliver n7->n2 3
//! #@ as deliver n1->n2 1           the choice as applied, if that differs
//! #@ message Vote { term: 1 }      a message that the choice selected
//! exchange n1->n2 2
//! #@ message "GET /"
//! #@ reply "HTTP 200 OK"           a message in the opposite direction
//! tick n1 2
//! #@ traffic n1->n2 n2->n1         the links on which it delivered messages
//! restart n3
//! #@ no effect
//! heal
//! #@ not reached                   the failure came before this choice
//! ```
//!
//! Someone who edits the choices expects them to run as written, so the comments apply only while
//! the hash matches.

use crate::regression::{Message, Script, Step};
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_tla::hash::{STABLE_VERSION, stable64};

/// Returns a line without its comment, unless nothing remains.
pub(crate) fn choice_in(line: &str) -> Option<&str> {
    let choice = line.split('#').next()?.trim();
    (!choice.is_empty()).then_some(choice)
}

/// Returns the header line for the choices in a text schedule.
pub(crate) fn header(text: &str) -> String {
    let choices = Vec::from_iter(text.lines().filter_map(choice_in)).join("\n");
    let hash = stable64(choices.as_bytes());
    format!("# choices {STABLE_VERSION}:{hash:016x}")
}

/// Returns the lines that follow the choice at `index`.
pub(crate) fn comments(
    script: &Script,
    index: usize,
    choice: Choice,
    format: &TextFormat,
) -> String {
    let mut text = String::new();
    if index == script.0.len() {
        push_line!(text, "#@ not reached");
    }
    let Some(step) = script.0.get(index) else {
        return text;
    };

    match step.choice {
        None => push_line!(text, "#@ no effect"),
        Some(done) if done != choice => push_line!(text, "#@ as {}", format.show(done)),
        Some(_) => {}
    }
    for message in &step.messages {
        let word = if message.is_reply { "reply" } else { "message" };
        push_line!(text, "#@ {word} {}", message.description);
    }
    if !step.traffic.is_empty() {
        let links = step
            .traffic
            .iter()
            .map(|(from, to)| format!("{from}->{to}"));
        push_line!(text, "#@ traffic {}", Vec::from_iter(links).join(" "));
    }
    text
}

/// Reads a file's script. Returns `None` if it has none, or if an edit has invalidated it.
pub(crate) fn parse(text: &str, format: &TextFormat) -> Option<Script> {
    let header = header(text);
    if !text.lines().any(|line| line == header) {
        return None;
    }
    let parse_choice = |line| format.parse(line).ok()?.0.pop();

    let mut steps = Vec::new();
    for line in text.lines() {
        if choice_in(line).is_some() {
            steps.push(Step {
                choice: Some(parse_choice(line)?),
                ..Step::default()
            });
        }
        let Some(comment) = line.strip_prefix("#@ ") else {
            continue;
        };

        let step = steps.last_mut()?;
        match comment.split_once(' ')? {
            ("as", choice) => step.choice = Some(parse_choice(choice)?),
            (word @ ("message" | "reply"), description) => step.messages.push(Message {
                description: description.to_owned(),
                is_reply: word == "reply",
            }),
            ("traffic", links) => {
                for link in links.split_whitespace() {
                    let (from, to) = link.split_once("->")?;
                    step.traffic.insert((from.parse().ok()?, to.parse().ok()?));
                }
            }
            ("no", "effect") => step.choice = None,
            ("not", "reached") => {
                steps.pop();
                break;
            }
            _ => return None,
        }
    }
    Some(Script(steps))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ReproFile;

    const BODY: &str = "deliver n7->n2 3\n#@ as deliver n1->n2 1\n#@ message Vote #1\n\
                        exchange n1->n2 2\n#@ message Ask\n#@ reply Answer\n\
                        tick n1 2\n#@ traffic n1->n2 n2->n1\n\
                        restart n3\n#@ no effect\n\
                        heal\n#@ not reached\nheal\n";

    fn text() -> String {
        format!("# modelfuzz schedule, format 1\n{}\n{BODY}", header(BODY))
    }

    #[test]
    fn scripts_survive_a_round_trip() {
        let file = ReproFile::parse(&text(), &TextFormat::default()).unwrap();
        assert_eq!(file.text(), text());
    }

    #[test]
    fn only_edited_choices_invalidate_a_script() {
        let edit = |from, to| parse(&text().replace(from, to), &TextFormat::default());

        assert!(edit("tick n1 2", "tick n1 3").is_none());
        assert!(edit("tick n1 2", "\ntick n1 2 # elects n1").is_some());
        assert!(edit("\n", "\r\n").is_some());
    }
}
