//! Server output, which supplies events and explains why a server terminated.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::system::log_template;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::{Ending, HANG_SECONDS};
use modelfuzz_validate::EventReader;

use crate::cluster::setup_errors::Limit;
use crate::config::RoleKind;
use crate::config::known_failures::{Suppressions, Symptom};
use crate::config::roles::Machine;
use crate::debug::{Stack, crash_report, exit_signature, warnings};

/// The number of lines a report shows before the signature line.
const LINES_BEFORE_CAUSE: usize = 4;

/// The number of lines a report shows if there is no signature line.
const LAST_LINES: usize = 20;

/// The number of lines a report shows when tracing system calls.
const LAST_CALLS: usize = 100;

/// The maximum number of lines shown around the signature line. Go prints two per stack frame.
const MAX_SHOWN_LINES: usize = 32;

/// The maximum length of a line in bytes. Longer lines are split.
const MAX_LINE_LENGTH: usize = 1 << 16;

/// How many bytes of each node's output are kept for reports.
const KEPT_BYTES: usize = 1 << 20;

/// How many bytes of a redirected standard error are kept, in case a crash report has begun in them.
const REDIRECTED_BYTES: usize = 2048;

/// The output of all nodes.
#[derive(Clone, Debug)]
pub(crate) struct Output {
    machines: Rc<[Machine]>,
    /// Finds the events in lines, if the cluster has a spec.
    reader: Option<Rc<EventReader>>,
    /// Whether the cluster file says which lines are events.
    pub has_log_format: bool,
    pub suppressions: Rc<Suppressions>,
    /// The indices of the known failures that this execution has tolerated.
    pub tolerated: BTreeSet<usize>,
    texts: BTreeMap<NodeId, Text>,
    /// Complete lines that have not been collected yet, if recording is enabled.
    pub recorded: Option<Vec<(NodeId, Vec<u8>)>>,
    /// The error from the first line that failed to convert to a spec event.
    pub error: Option<String>,
}

/// The tail of a node's output.
#[derive(Clone, Debug, Default)]
struct Text {
    bytes: Vec<u8>,
    /// The start of the line that the server has not finished yet.
    line_start: usize,
    /// Where the current process's output starts.
    process_start: usize,
    /// The signature of the crash that the current process has begun to report.
    crash: Option<String>,
    /// The end of the current process's standard error, if that does not go to its output.
    redirected: Vec<u8>,
    /// Whether the client program has reported a dead thread since the last check.
    has_dead_thread: bool,
    /// The log templates that the current process has printed in this execution.
    kinds: BTreeSet<u64>,
}

impl Text {
    /// Removes bytes of complete lines from the start.
    fn remove(&mut self, count: usize) {
        self.bytes.drain(..count);
        self.line_start -= count;
        self.process_start = self.process_start.saturating_sub(count);
    }

    /// Scans the last `length` bytes of complete lines for a crash report.
    fn look_for_crash(&mut self, length: usize, is_expected: &mut dyn FnMut(&str) -> bool) {
        // The report may have begun in earlier lines. Every second line may be empty.
        let earlier = &self.bytes[self.process_start..self.line_start - length];
        let earlier = earlier.rsplit(|&byte| byte == b'\n');
        let earlier = earlier.take(2 * crash_report::RECOGNISED_LINES);
        let earlier_length = earlier.map(|line| line.len() + 1).sum::<usize>() - 1;

        let start = self.line_start - length - earlier_length;
        let text = String::from_utf8_lossy(&self.bytes[start..self.line_start]);
        if crash_report::is_possible(&text) {
            self.crash = crash_report::find(&filled_lines(&text), is_expected)
                .map(|signature| signature.text);
        }
    }
}

impl Output {
    /// Creates an empty output.
    pub(crate) fn new(machines: Rc<[Machine]>, reader: Option<EventReader>) -> Output {
        Output {
            machines,
            reader: reader.map(Rc::new),
            has_log_format: false,
            suppressions: Rc::default(),
            tolerated: BTreeSet::new(),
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
            text.remove(text.line_start);
            text.kinds.clear();
        }
    }

    /// Adds bytes that a node has printed, and appends the events of the complete lines.
    pub(crate) fn print(&mut self, id: NodeId, bytes: &[u8], trace: &mut Trace) {
        let lines = self.append(id, bytes);
        self.observe(id, &lines, trace);
    }

    /// Scans a server's redirected standard error. It only becomes part of the output if it has a crash report.
    pub(crate) fn watch_redirected(&mut self, id: NodeId, bytes: &[u8]) {
        if !self.machines[id.index()].is_server() {
            return;
        }

        let text = self.texts.entry(id).or_default();
        text.redirected.extend(bytes);

        let written = String::from_utf8_lossy(&text.redirected);
        let is_expected =
            &mut |line: &str| self.suppressions.find(Symptom::Exception, line).is_some();
        let has_report = text.crash.is_some()
            || crash_report::is_possible(&written)
                && crash_report::find(&filled_lines(&written), is_expected).is_some();

        if has_report {
            let report = std::mem::take(&mut text.redirected);
            self.append(id, &report);
        } else {
            let surplus = text.redirected.len().saturating_sub(REDIRECTED_BYTES);
            text.redirected.drain(..surplus);
        }
    }

    /// Adds bytes to a node's output, and returns the lines that they complete.
    fn append(&mut self, id: NodeId, bytes: &[u8]) -> String {
        let text = self.texts.entry(id).or_default();
        if text.line_start > 2 * KEPT_BYTES {
            text.remove(text.line_start - KEPT_BYTES);
        }
        text.bytes.extend(bytes);

        let rest = &text.bytes[text.line_start..];
        let length = match rest.iter().rposition(|&byte| byte == b'\n') {
            Some(newline) => newline + 1,
            None if rest.len() >= MAX_LINE_LENGTH => rest.len(),
            None => return String::new(),
        };
        let lines = rest[..length].to_vec();
        let printed = String::from_utf8_lossy(&lines).into_owned();
        text.line_start += length;
        text.kinds.extend(printed.lines().map(log_template));

        if self.machines[id.index()].is_server() && text.crash.is_none() {
            text.look_for_crash(length, &mut |line| {
                let entry = self.suppressions.find(Symptom::Exception, line);
                self.tolerated.extend(entry);
                entry.is_some()
            });
        }

        if self.machines[id.index()].role.kind == RoleKind::Client {
            text.has_dead_thread |= printed.lines().any(crash_report::is_thread_death);
        }

        if let Some(recorded) = &mut self.recorded {
            recorded.push((id, lines));
        }
        printed
    }

    /// Counts the distinct log templates printed by a node's current process.
    pub(crate) fn kinds_of_lines(&self, id: NodeId) -> usize {
        self.texts.get(&id).map_or(0, |text| text.kinds.len())
    }

    /// Returns the recorded lines since the last call.
    pub(crate) fn take_lines(&mut self) -> Vec<(NodeId, String)> {
        let recorded = self.recorded.as_mut().map(std::mem::take);

        let mut lines = Vec::new();
        for (id, bytes) in recorded.into_iter().flatten() {
            lines.extend(
                String::from_utf8_lossy(&bytes)
                    .lines()
                    .map(|line| (id, line.to_owned())),
            );
        }
        lines
    }

    /// Flushes the last line of a terminated process.
    pub(crate) fn finish_line(&mut self, id: NodeId) {
        // A crash may have truncated the line, so do not treat it as an event.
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

    /// Appends the events in a node's log lines.
    fn observe(&mut self, id: NodeId, printed: &str, trace: &mut Trace) {
        let Some(reader) = &self.reader else {
            return;
        };
        let node = match self.machines[id.index()].role.kind {
            RoleKind::Server => id.to_string(),
            RoleKind::Client => "client".to_owned(),
            RoleKind::Job => return,
        };

        for line in printed.lines() {
            match reader.event(line, &node) {
                Ok(Some(mut event)) => {
                    event.node = self.machines[id.index()].is_server().then_some(id);
                    trace.push(event);
                }
                Ok(None) => {}
                // Libraries log errors to the client program's standard error.
                Err(_) if !self.machines[id.index()].is_server() && !self.has_log_format => {}
                Err(error) => {
                    self.error.get_or_insert(format!("{node}: {line}\n{error}"));
                }
            }
        }
    }

    /// Returns the output of a node's current process.
    pub(super) fn text_of_process(&self, id: NodeId) -> Cow<'_, str> {
        let text = self.texts.get(&id);
        String::from_utf8_lossy(text.map_or(&[], |text| &text.bytes[text.process_start..]))
    }

    /// Returns whether a machine's output has a line for each system call.
    fn has_calls(&self, id: NodeId) -> bool {
        self.machines[id.index()].role.server.trace_syscalls
    }

    /// Describes an unsupported call that a node has just made.
    pub(crate) fn describe_limit(&self, id: NodeId, what: String, stack: &[String]) -> Limit {
        Limit {
            machine: self.machines[id.index()].clone(),
            what,
            details: self.last_lines(id) + &self.quote("stack trace", id, stack),
        }
    }

    /// Adds a line to the output that names the process selected by `kill`.
    pub(crate) fn note_kill(&mut self, id: NodeId, pid: u32, title: &[u8]) {
        if let Some(recorded) = &mut self.recorded {
            let title = String::from_utf8_lossy(title).replace('\0', " ");
            let line = format!(
                "modelfuzz: the schedule kills process {pid}: {}",
                title.trim_end()
            );
            recorded.push((id, line.into_bytes()));
        }
    }

    /// Returns a paragraph for the end of a message, or nothing if there are no lines.
    fn quote(&self, title: &str, id: NodeId, lines: &[impl AsRef<str>]) -> String {
        let mut text = String::new();
        if !lines.is_empty() {
            text = format!("\n{title} from {}:", self.machines[id.index()]);
        }

        for line in lines {
            text.push_str("\n  ");
            text.push_str(line.as_ref());
        }
        text
    }

    /// Marks the boundary between the output of a node's old and new process.
    pub(crate) fn end_process(&mut self, id: NodeId) {
        let text = self.texts.entry(id).or_default();
        text.process_start = text.bytes.len();
        text.crash = None;
        text.redirected.clear();
        text.kinds.clear();
    }

    /// Returns whether the current process of a server has begun to report a crash.
    pub(crate) fn has_crash_report(&self, id: NodeId) -> bool {
        self.texts.get(&id).is_some_and(|text| text.crash.is_some())
    }

    /// Quotes the first uncaught error in a client thread that no known failure allows.
    pub(crate) fn dead_thread(&mut self, id: NodeId) -> Option<String> {
        if !std::mem::take(&mut self.texts.get_mut(&id)?.has_dead_thread) {
            return None;
        }

        let printed = self.text_of_process(id).into_owned();
        let lines = filled_lines(&printed);
        let start = lines
            .iter()
            .position(|line| crash_report::is_thread_death(line))?;

        for report in lines[start..].chunk_by(|_, next| !crash_report::is_thread_death(next)) {
            let find = |line| self.suppressions.find(Symptom::Exception, line);
            let error = crash_report::thread_error(report);
            let Some(entry) = find(report[0]).or(error.and_then(find)) else {
                return Some(self.quote_around(id, report, 0));
            };
            self.tolerated.insert(entry);
        }
        None
    }

    /// Returns whether a known failure allows a server to terminate like this, and counts it if so.
    pub(crate) fn tolerate(&mut self, id: NodeId, ending: Ending) -> bool {
        let symptom = match ending {
            _ if !self.machines[id.index()].is_server() => return false,
            Ending::Exit { .. } => Symptom::Exit,
            Ending::Signal { signal } if signal.cast_signed() == libc::SIGABRT => Symptom::Abort,
            _ => return false,
        };

        let printed = self.text_of_process(id);
        let entry = printed
            .lines()
            .find_map(|line| self.suppressions.find(symptom, line));
        self.tolerated.extend(entry);
        entry.is_some()
    }

    fn find_crash_report(&self, lines: &[&str]) -> Option<exit_signature::ExitSignature> {
        crash_report::find(lines, &mut |line| {
            self.suppressions.find(Symptom::Exception, line).is_some()
        })
    }

    /// Returns the last lines of a node, as a paragraph for the end of a message.
    pub(crate) fn last_lines(&self, id: NodeId) -> String {
        let bytes = self.texts.get(&id).map_or(&[][..], |text| &text.bytes);
        let text = String::from_utf8_lossy(bytes);
        let lines = filled_lines(&text);
        let count = if self.has_calls(id) {
            LAST_CALLS
        } else {
            LAST_LINES
        };
        self.quote("output", id, &lines[lines.len().saturating_sub(count)..])
    }

    /// Quotes a node's most recent warnings, if any.
    pub(crate) fn last_warnings(&self, id: NodeId) -> Option<String> {
        let text = String::from_utf8_lossy(&self.texts.get(&id)?.bytes);
        let quote = self.quote("last warnings", id, &warnings::last(&text));
        quote.strip_prefix('\n').map(str::to_owned)
    }

    /// Describes a reported crash. The first line is the failure signature, which does not depend
    /// on whether the process has terminated.
    pub(crate) fn describe_crash_report(&self, id: NodeId, stack: &Stack) -> String {
        let printed = self.text_of_process(id);
        let lines = filled_lines(&printed);

        // The rest of the report refines the signature, unless a flood of later output has evicted
        // it.
        let (signature, quote) = match self.find_crash_report(&lines) {
            Some(signature) => (
                signature.text,
                self.quote_around(id, &lines, signature.line),
            ),
            None => {
                let signature = self.texts[&id].crash.clone();
                (
                    signature.expect("the server has a report"),
                    self.last_lines(id),
                )
            }
        };
        format!("a server reported {signature}{quote}")
            + &self.quote("stack trace", id, &stack.lines)
    }

    fn quote_around(&self, id: NodeId, lines: &[&str], signature: usize) -> String {
        if self.has_calls(id) {
            return self.last_lines(id);
        }

        let lines = &lines[signature.saturating_sub(LINES_BEFORE_CAUSE)..];
        self.quote("output", id, &lines[..lines.len().min(MAX_SHOWN_LINES)])
    }

    /// Describes an unexpected exit. The first line is the failure signature.
    pub(crate) fn describe_ending(
        &self,
        subject: &str,
        id: NodeId,
        ending: Ending,
        stack: &Stack,
    ) -> String {
        let is_hang = matches!(ending, Ending::Hang);
        let ending = match ending {
            Ending::Exit { code } => format!("exited with code {code}"),
            Ending::Signal { signal } => {
                let signal = stack.first_signal.unwrap_or(signal);
                format!("was killed by signal {signal}{}", signal_name(signal))
            }
            Ending::Hang => format!("did not wait for anything within {HANG_SECONDS} seconds"),
            Ending::Crash => "crashed".to_owned(),
        };

        // An earlier process may have exited for another reason.
        let printed = self.text_of_process(id);
        let lines = filled_lines(&printed);
        let signature = self
            .find_crash_report(&lines)
            .or_else(|| exit_signature::find(&lines));

        // The last lines before a hang or a faulting instruction rarely have anything to do with
        // it.
        let summary = match (&signature, &stack.failed_function) {
            (Some(signature), None) if signature.is_guess && is_hang => String::new(),
            (Some(signature), None) => format!(": {}", signature.text),
            // If the crash handler has aborted, the output has the handler's own assertion.
            (Some(signature), Some(_)) if !signature.is_guess && stack.first_signal.is_none() => {
                format!(": {}", signature.text)
            }
            (_, Some(function)) => format!(" in {function}"),
            (None, None) => String::new(),
        };
        let mut text = format!("{subject} {ending}{summary}");

        if let Some(signature) = signature {
            text += &self.quote_around(id, &lines, signature.line);
        } else if self.machines[id.index()].name.is_some() {
            text += &format!("\nnote: {} printed nothing", self.machines[id.index()]);
        }
        text + &self.quote("stack trace", id, &stack.lines)
    }
}

/// Returns the non-empty lines.
fn filled_lines(text: &str) -> Vec<&str> {
    text.lines()
        .filter(|line| !line.trim().is_empty())
        .collect()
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
        libc::SIGALRM => " (SIGALRM)",
        libc::SIGTERM => " (SIGTERM)",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the failure signature for the given server output.
    fn first_line(printed: &str, ending: Ending) -> String {
        let machines = crate::config::ClusterFile::default().machines(1);
        let mut output = Output::new(machines.into(), None);
        output.print(NodeId(0), printed.as_bytes(), &mut Trace::new());

        let text = output.describe_ending("n1", NodeId(0), ending, &Stack::default());
        text.lines().next().unwrap().to_owned()
    }

    #[test]
    fn an_ordinary_last_line_is_the_signature_of_an_exit_but_not_of_a_hang() {
        let exit = Ending::Exit { code: 1 };
        assert!(first_line("no peers\n", exit).ends_with("code 1: no peers"));

        assert!(first_line("no peers\n", Ending::Hang).ends_with("seconds"));
        assert!(first_line("panic: no peers\n", Ending::Hang).ends_with(": panic: no peers"));
    }
}
