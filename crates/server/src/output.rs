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

/// Texts that mark the line with the cause, the most specific one first.
const CAUSES: [&str; 6] = [
    "==> ",
    "panicked at",
    "Assertion",
    "assert",
    "panic",
    "Segmentation fault",
];

/// The numbers of lines that a report shows before and after the cause.
const SHOWN: (usize, usize) = (4, 16);

/// The output of all nodes, as far as it was read.
#[derive(Clone, Debug)]
pub struct Output {
    reader: Rc<EventReader>,
    files: Vec<(Rc<File>, u64)>,
    /// Finds the messages between the nodes, if they are events, too.
    splitter: Option<Splitter>,
    /// The last text of the probes in each node.
    observed: BTreeMap<NodeId, String>,
    /// The first line that is not an event of the spec although it should be one.
    pub error: Option<String>,
}

impl Output {
    /// Opens the files with the output of all nodes.
    ///
    /// If `messages` is a protocol, messages between nodes are lines, too.
    pub fn open(
        folder: &Path,
        nodes: usize,
        reader: EventReader,
        messages: Option<Protocol>,
    ) -> io::Result<Output> {
        let files = (0..nodes).map(|node| Ok((Rc::new(File::open(path(folder, node))?), 0)));
        Ok(Output {
            reader: Rc::new(reader),
            files: files.collect::<io::Result<_>>()?,
            splitter: messages.map(Splitter::new),
            observed: BTreeMap::new(),
            error: None,
        })
    }

    /// Starts again, after the files were emptied.
    pub fn reset(&mut self) {
        self.files
            .iter_mut()
            .for_each(|(_, position)| *position = 0);
        self.error = None;
    }

    /// Appends the events of the lines that a node has written since the last call.
    pub fn read(&mut self, id: NodeId, trace: &mut Trace) {
        let Some((file, mut position)) = self.files.get(id.index()).cloned() else {
            return;
        };
        let mut bytes = vec![0; 1 << 16];
        while let Ok(length @ 1..) = file.read_at(&mut bytes, position) {
            let end = bytes
                .iter()
                .take(length)
                .rposition(|byte| *byte == b'\n')
                .map_or(0, |end| end + 1);
            // A line without an end is read later, unless it is too long for that.
            let end = if end == 0 && length == bytes.len() {
                length
            } else {
                end
            };
            if end == 0 {
                break;
            }
            position += end as u64;
            for line in String::from_utf8_lossy(bytes.get(..end).unwrap_or_default()).lines() {
                self.add_line(id, line, trace);
            }
        }
        self.files
            .get_mut(id.index())
            .into_iter()
            .for_each(|(_, last)| *last = position);
    }

    /// Appends the event of a line of a node, if the line is an event.
    fn add_line(&mut self, id: NodeId, line: &str, trace: &mut Trace) {
        match self.reader.event(line, &id.to_string()) {
            Ok(event) => trace.extend(event),
            Err(error) => drop(
                self.error
                    .get_or_insert_with(|| format!("{id}: {line}\n{error}")),
            ),
        }
    }

    /// Appends the events of the text that the probes in a node returned. Each text counts once until it changes.
    pub fn observe(&mut self, id: NodeId, text: &str, trace: &mut Trace) {
        if self.observed.get(&id).is_some_and(|last| last == text) {
            return;
        }
        self.observed.insert(id, text.to_owned());
        text.lines().for_each(|line| self.add_line(id, line, trace));
    }

    /// Forgets the text of the probes in a node that starts again.
    pub fn restart(&mut self, id: NodeId) {
        self.observed.remove(&id);
    }

    /// Appends the events of messages from one node to another, such as `send n1->n2 APPENDENTRIES 3 4`.
    pub fn add_messages(
        &mut self,
        step: Step,
        from: End,
        to: Host,
        bytes: &[u8],
        trace: &mut Trace,
    ) {
        let (Some(splitter), Host::Node(sender), Host::Node(receiver)) =
            (&mut self.splitter, from.host, to)
        else {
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
pub fn path(folder: &Path, node: usize) -> PathBuf {
    folder.join(format!("n{}.out", node + 1))
}

/// Describes a server that ended by itself. The first line is the same for equal causes.
pub fn describe_ending(folder: &Path, node: NodeId, ending: &str) -> String {
    let text = fs::read(path(folder, node.index())).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text
        .lines()
        .filter(|line| !line.trim().is_empty())
        .collect();
    let mut message = format!("a server {ending}");
    let Some((place, cause)) = find_cause(&lines) else {
        return message;
    };
    message.push_str(&format!(": {cause}\nthe output of {node}:"));
    for line in lines
        .iter()
        .skip(place.saturating_sub(SHOWN.0))
        .take(SHOWN.0 + SHOWN.1)
    {
        message.push_str("\n  ");
        message.push_str(line);
    }
    message
}

/// Returns the index of the line with the cause, and the cause without the time and process id before it.
fn find_cause(lines: &[&str]) -> Option<(usize, String)> {
    let marked = |mark: &&str| {
        lines
            .iter()
            .enumerate()
            .rev()
            .find_map(|(index, line)| Some((index, line.get(line.find(*mark)?..)?.to_owned())))
    };
    // Other errors can contain ports or counts, which must not make equal causes different.
    let is_error = |line: &&str| {
        ["error", "fatal"]
            .iter()
            .any(|word| line.to_lowercase().contains(word))
    };
    let index = || {
        lines
            .iter()
            .rposition(is_error)
            .or(lines.len().checked_sub(1))
    };
    CAUSES.iter().find_map(marked).or_else(|| {
        let index = index()?;
        let line = lines
            .get(index)?
            .trim_start_matches(|c: char| !c.is_alphabetic());
        Some((index, line.replace(|c: char| c.is_ascii_digit(), "#")))
    })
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
