//! The output of servers. Its lines are events, and they explain why a server ended.

use std::collections::BTreeMap;
use std::rc::Rc;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::Trace;
use modelfuzz_loader::protocol::{Ending, HANG_SECONDS};
use modelfuzz_validate::EventReader;

use crate::client::Protocol;
use crate::message::{Splitter, Step};
use crate::network::{End, Host};

/// Texts that mark the line with the cause, the most specific one first.
const CAUSES: [&str; 6] = [
    "==> ",
    "panicked at",
    "Assertion",
    "assert",
    "panic",
    "Segmentation fault",
];

/// The number of lines that a report shows before the cause.
const LINES_BEFORE_CAUSE: usize = 4;

/// The maximum number of lines in a report.
const MAX_SHOWN_LINES: usize = 20;

/// The maximum length of a line in bytes. Longer lines are split.
const MAX_LINE_LENGTH: usize = 1 << 16;

/// The number of bytes of each node that reports can show.
const KEPT_BYTES: usize = 1 << 20;

/// The output of all nodes.
#[derive(Clone, Debug)]
pub(crate) struct Output {
    /// The number of servers. The client program comes after them.
    servers: u8,
    /// Finds the events in lines, if the cluster has a spec.
    reader: Option<Rc<EventReader>>,
    /// Finds the messages between the nodes, if they are events, too.
    splitter: Option<Splitter>,
    texts: BTreeMap<NodeId, Text>,
    /// The complete lines that nobody has taken yet, if they are recorded.
    pub recorded: Option<Vec<(NodeId, Vec<u8>)>>,
    /// The error for the first line that should be an event of the spec, but is not valid.
    pub error: Option<String>,
}

/// The end of the output of a node.
#[derive(Clone, Debug, Default)]
struct Text {
    bytes: Vec<u8>,
    /// The start of the line that the server has not finished yet.
    line_start: usize,
}

impl Output {
    /// Creates an empty output. If `messages` is a protocol, messages between nodes are lines, too.
    pub(crate) fn new(
        servers: u8,
        reader: Option<EventReader>,
        messages: Option<Protocol>,
    ) -> Output {
        Output {
            servers,
            reader: reader.map(Rc::new),
            splitter: messages.map(Splitter::new),
            texts: BTreeMap::new(),
            recorded: None,
            error: None,
        }
    }

    /// Returns whether lines are events.
    pub(crate) fn has_events(&self) -> bool {
        self.reader.is_some()
    }

    /// Removes all complete lines, so that reports show only later lines.
    pub(crate) fn forget(&mut self) {
        for text in self.texts.values_mut() {
            text.bytes.drain(..std::mem::take(&mut text.line_start));
        }
    }

    /// Adds bytes that a node has printed, and appends the events of the complete lines.
    pub(crate) fn print(&mut self, id: NodeId, bytes: &[u8], trace: &mut Trace) {
        let text = self.texts.entry(id).or_default();
        if text.line_start > 2 * KEPT_BYTES {
            text.bytes.drain(..text.line_start - KEPT_BYTES);
            text.line_start = KEPT_BYTES;
        }
        text.bytes.extend(bytes);

        let rest = &text.bytes[text.line_start..];
        let length = match rest.iter().rposition(|&byte| byte == b'\n') {
            Some(newline) => newline + 1,
            None if rest.len() >= MAX_LINE_LENGTH => rest.len(),
            None => return,
        };
        let lines = rest[..length].to_vec();
        text.line_start += length;

        self.observe(id, &lines, trace);
        if let Some(recorded) = &mut self.recorded {
            recorded.push((id, lines));
        }
    }

    /// Ends the last line of a process that has ended.
    pub(crate) fn finish_line(&mut self, id: NodeId) {
        // A crash may have cut the line, so it is no event.
        if let Some(text) = self.texts.get_mut(&id)
            && text.line_start < text.bytes.len()
        {
            text.bytes.push(b'\n');
            if let Some(recorded) = &mut self.recorded {
                recorded.push((id, text.bytes[text.line_start..].to_vec()));
            }
            text.line_start = text.bytes.len();
        }
    }

    /// Appends the events of lines of a node, such as the text of its probe.
    pub(crate) fn observe(&mut self, id: NodeId, lines: &[u8], trace: &mut Trace) {
        let Some(reader) = &self.reader else {
            return;
        };
        let node = if id.0 < self.servers {
            id.to_string()
        } else {
            "client".to_owned()
        };

        for line in String::from_utf8_lossy(lines).lines() {
            match reader.event(line, &node) {
                Ok(event) => trace.extend(event),
                Err(error) => {
                    self.error.get_or_insert(format!("{node}: {line}\n{error}"));
                }
            }
        }
    }

    /// Appends the events of messages from one node to another, such as `send n1->n2 APPENDENTRIES
    /// 3 4`.
    pub(crate) fn add_messages(
        &mut self,
        step: Step,
        from: End,
        receiver: NodeId,
        bytes: &[u8],
        trace: &mut Trace,
    ) {
        let (Some(splitter), Host::Node(sender)) = (&mut self.splitter, from.host) else {
            return;
        };

        let (word, id) = match step {
            Step::Send => ("send", sender),
            Step::Deliver => ("deliver", receiver),
        };
        for message in splitter.split(step, from, bytes) {
            self.observe(
                id,
                format!("{word} {sender}->{receiver} {message}").as_bytes(),
                trace,
            );
        }
    }

    /// Returns the lines of a node that are not empty.
    fn lines(&self, id: NodeId) -> Vec<String> {
        let bytes = self.texts.get(&id).map_or(&[][..], |text| &text.bytes);
        let text = String::from_utf8_lossy(bytes);
        text.lines()
            .filter(|line| !line.trim().is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// Returns a paragraph for the end of a message, or nothing if there are no lines.
    fn quote(&self, id: NodeId, lines: &[String]) -> String {
        let mut text = String::new();
        if !lines.is_empty() {
            let name = if id.0 < self.servers {
                id.to_string()
            } else {
                "the client program".to_owned()
            };
            text = format!("\nthe output of {name}:");
        }

        for line in lines.iter().take(MAX_SHOWN_LINES) {
            text.push_str("\n  ");
            text.push_str(line);
        }
        text
    }

    /// Returns the last lines of a node, as a paragraph for the end of a message.
    pub(crate) fn last_lines(&self, id: NodeId) -> String {
        let lines = self.lines(id);
        self.quote(id, &lines[lines.len().saturating_sub(MAX_SHOWN_LINES)..])
    }

    /// Describes a program that ended by itself. The first line is the same for equal causes.
    pub(crate) fn describe_ending(&self, subject: &str, id: NodeId, ending: Ending) -> String {
        let ending = match ending {
            Ending::Exit { code } => format!("exited with code {code}"),
            Ending::Signal { signal } => {
                format!("was killed by signal {signal}{}", signal_name(signal))
            }
            Ending::Hang => format!("did not wait for anything within {HANG_SECONDS} seconds"),
            Ending::Crash => "crashed".to_owned(),
        };

        let lines = self.lines(id);
        let Some((index, cause)) =
            find_cause(&lines.iter().map(String::as_str).collect::<Vec<_>>())
        else {
            return format!("{subject} {ending}");
        };
        let shown = self.quote(id, &lines[index.saturating_sub(LINES_BEFORE_CAUSE)..]);
        format!("{subject} {ending}: {cause}{shown}")
    }
}

fn signal_name(signal: u32) -> &'static str {
    match signal.cast_signed() {
        libc::SIGILL => " (SIGILL)",
        libc::SIGTRAP => " (SIGTRAP)",
        libc::SIGABRT => " (SIGABRT)",
        libc::SIGBUS => " (SIGBUS)",
        libc::SIGFPE => " (SIGFPE)",
        libc::SIGKILL => " (SIGKILL)",
        libc::SIGSEGV => " (SIGSEGV)",
        libc::SIGPIPE => " (SIGPIPE)",
        libc::SIGTERM => " (SIGTERM)",
        _ => "",
    }
}

/// Returns the index of the line with the cause, and the cause without the time and process id
/// before it.
fn find_cause(lines: &[&str]) -> Option<(usize, String)> {
    for mark in CAUSES {
        for (index, line) in lines.iter().enumerate().rev() {
            if let Some(start) = line.find(mark) {
                return Some((index, line[start..].to_owned()));
            }
        }
    }

    // No line has a known mark. The best guess is the last error, or else the last line.
    let last_line = lines.len().checked_sub(1)?;
    let last_error = lines.iter().rposition(|line| {
        let line = line.to_lowercase();
        line.contains("error") || line.contains("fatal")
    });
    let index = last_error.unwrap_or(last_line);

    // The line can contain ports or counts, which must not make equal causes different.
    let line = lines[index].trim_start_matches(|c: char| !c.is_alphabetic());
    Some((index, line.replace(|c: char| c.is_ascii_digit(), "#")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cause_is_the_line_with_the_assertion() {
        let lines = [
            "12:M 01 Jan # === ASSERTION FAILED ===",
            "12:M 01 Jan # ==> log.c:7 'x' is not true",
            "12:M bye",
        ];
        assert_eq!(
            find_cause(&lines),
            Some((1, "==> log.c:7 'x' is not true".to_owned()))
        );
        assert_eq!(
            find_cause(&["12: An Error: port 71", "13: bye"]),
            Some((0, "An Error: port ##".to_owned()))
        );
        assert_eq!(find_cause(&["12: done"]), Some((0, "done".to_owned())));
        assert_eq!(find_cause(&[]), None);
    }
}
