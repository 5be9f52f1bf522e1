//! The output of servers. Its lines are events, and they explain why a server ended.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::Trace;
use modelfuzz_validate::EventReader;

use crate::client::Protocol;
use crate::message::{Splitter, Step};
use crate::network::{End, Host};
use crate::process::Ending;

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

/// The output of all nodes, as far as it was read.
#[derive(Clone, Debug)]
pub(crate) struct Output {
    reader: Rc<EventReader>,
    /// The file of each node, and the number of bytes that were read.
    files: Vec<(Rc<File>, u64)>,
    /// Finds the messages between the nodes, if they are events, too.
    splitter: Option<Splitter>,
    /// The last text of the probes in each node.
    observed: BTreeMap<NodeId, String>,
    /// The error for the first line that should be an event of the spec, but is not valid.
    pub error: Option<String>,
}

impl Output {
    /// Opens the files with the output of all nodes.
    ///
    /// If `messages` is a protocol, messages between nodes are lines, too.
    pub(crate) fn open(
        folder: &Path,
        nodes: u8,
        reader: EventReader,
        messages: Option<Protocol>,
    ) -> io::Result<Output> {
        let mut files = Vec::new();
        for id in (0..nodes).map(NodeId) {
            files.push((Rc::new(File::open(path(folder, id))?), 0));
        }

        Ok(Output {
            reader: Rc::new(reader),
            files,
            splitter: messages.map(Splitter::new),
            observed: BTreeMap::new(),
            error: None,
        })
    }

    /// Starts again, after the files were emptied.
    pub(crate) fn reset(&mut self) {
        for (_, position) in &mut self.files {
            *position = 0;
        }
    }

    /// Appends the events of the lines that a node has written since the last call.
    pub(crate) fn read(&mut self, id: NodeId, trace: &mut Trace) {
        let mut buffer = vec![0; MAX_LINE_LENGTH];
        loop {
            let (file, position) = &mut self.files[id.index()];
            let length = file
                .read_at(&mut buffer, *position)
                .expect("our own open file is readable");

            let end = match buffer[..length].iter().rposition(|&byte| byte == b'\n') {
                Some(newline) => newline + 1,
                // The line is longer than the buffer, so it is split.
                None if length == buffer.len() => length,
                // The server has not finished the line yet.
                None => return,
            };
            *position += end as u64;

            for line in String::from_utf8_lossy(&buffer[..end]).lines() {
                self.add_line(id, line, trace);
            }
        }
    }

    /// Appends the event of a line of a node, if the line is an event.
    fn add_line(&mut self, id: NodeId, line: &str, trace: &mut Trace) {
        match self.reader.event(line, &id.to_string()) {
            Ok(event) => trace.extend(event),
            Err(error) => {
                self.error.get_or_insert(format!("{id}: {line}\n{error}"));
            }
        }
    }

    /// Appends the events of the text that the probes in a node returned. Each text counts once
    /// until it changes.
    pub(crate) fn observe(&mut self, id: NodeId, text: &str, trace: &mut Trace) {
        if self.observed.get(&id).is_some_and(|last| last == text) {
            return;
        }

        self.observed.insert(id, text.to_owned());
        for line in text.lines() {
            self.add_line(id, line, trace);
        }
    }

    /// Forgets the text of the probes in a node that starts again.
    pub(crate) fn restart(&mut self, id: NodeId) {
        self.observed.remove(&id);
    }

    /// Appends the events of messages from one node to another, such as `send n1->n2 APPENDENTRIES
    /// 3 4`.
    pub(crate) fn add_messages(
        &mut self,
        step: Step,
        from: End,
        to: Host,
        bytes: &[u8],
        trace: &mut Trace,
    ) {
        let Some(splitter) = &mut self.splitter else {
            return;
        };
        let (Host::Node(sender), Host::Node(receiver)) = (from.host, to) else {
            return;
        };

        let (word, id) = match step {
            Step::Send => ("send", sender),
            Step::Deliver => ("deliver", receiver),
        };
        for message in splitter.split(step, from, bytes) {
            self.add_line(id, &format!("{word} {sender}->{receiver} {message}"), trace);
        }
    }
}

/// Returns the file with the output of a node.
pub(crate) fn path(folder: &Path, node: NodeId) -> PathBuf {
    folder.join(format!("{node}.out"))
}

/// Describes a server that ended by itself. The first line is the same for equal causes.
pub(crate) fn describe_ending(folder: &Path, node: NodeId, ending: Ending) -> String {
    let bytes = match fs::read(path(folder, node)) {
        Ok(bytes) => bytes,
        Err(error) => return format!("a server {ending}\ncould not read its output: {error}"),
    };
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text
        .lines()
        .filter(|line| !line.trim().is_empty())
        .collect();

    let Some((index, cause)) = find_cause(&lines) else {
        return format!("a server {ending}");
    };

    let mut message = format!("a server {ending}: {cause}\nthe output of {node}:");
    let first = index.saturating_sub(LINES_BEFORE_CAUSE);
    for line in lines[first..].iter().take(MAX_SHOWN_LINES) {
        message.push_str("\n  ");
        message.push_str(line);
    }
    message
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
