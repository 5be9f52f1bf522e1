//! Converts single lines of a log to events, for systems that log while they run.

use std::rc::Rc;

use modelfuzz_core::trace::Event;
use modelfuzz_spec::Spec;

use crate::entry::Interpreter;
use crate::format::LogFormat;
use crate::lines::{Line, LineError};

/// Converts lines of a log to events, as [`Validator`](crate::Validator) does.
///
/// ```
/// use modelfuzz_spec::Spec;
/// use modelfuzz_tla::loader::Memory;
/// use modelfuzz_validate::{EventReader, LogFormat};
///
/// let module = "---- MODULE Vote ----
/// VARIABLE epoch
/// Init == epoch = 0
/// Vote(i, e) == epoch' = e
/// ====";
/// let files = [("Vote.tla", module), ("Vote.cfg", "INIT Init NEXT Init")];
/// let files = files.map(|(name, text)| (name.to_owned(), text.to_owned()));
/// let spec = Spec::load(&Memory::new(files.to_vec()), "Vote.tla", "Vote.cfg")?;
///
/// let format = LogFormat::parse("patterns.Vote = 'votes in (?<e>[0-9]+)'")?;
/// let reader = EventReader::new(&spec, format);
/// let event = reader.event("12:00 votes in 7", "n1")?.ok_or("no event")?;
/// assert_eq!(event.to_string(), "Vote(i = \"n1\", e = 7)");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct EventReader(Interpreter);

impl EventReader {
    /// Creates a reader for a spec's events.
    pub fn new(spec: &Spec, format: LogFormat) -> EventReader {
        EventReader(Interpreter::for_servers(spec, Rc::new(format)))
    }

    /// Returns whether the spec defines an action with this name.
    pub fn has_action(&self, name: &str) -> bool {
        self.0.has_action(name)
    }

    /// Converts a line from a node's log. Returns `None` if it is not an event.
    ///
    /// # Errors
    ///
    /// Fails if the spec has no action for the event or an argument is missing. The help text is
    /// worded for cluster file users.
    pub fn event(&self, line: &str, node: &str) -> Result<Option<Event>, LineError> {
        self.read(line, node).map_err(|error| LineError {
            help: error
                .help
                .replace("--log-format=FILE", "the cluster file's `log_format` key"),
            ..error
        })
    }

    fn read(&self, line: &str, node: &str) -> Result<Option<Event>, LineError> {
        let line = Line {
            text: line,
            is_complete: true,
        };
        let Some(fields) = self.0.split(line)? else {
            return Ok(None);
        };

        self.0.entry(&fields, Some(node))
    }
}
