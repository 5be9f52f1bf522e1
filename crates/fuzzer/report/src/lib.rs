//! Prints executions for people and for other tools.
//!
//! A [`Recording`] observes an execution and, combined with its failure, becomes an [`Explanation`]
//! that can be rendered in several formats. A [`ReproFile`] stores a failing schedule, and [`regression`]
//! decides later whether its bug is fixed.

/// Appends a formatted line to a `String`. Unlike `writeln!`, the macro returns no `Result`.
macro_rules! push_line {
    ($text:expr, $($format:tt)+) => {{
        let line = format!($($format)+);
        $text.push_str(&line);
        $text.push('\n');
    }};
}

mod calls;
mod document;
mod execution_log;
mod explanation;
mod history;
mod html;
mod message_name;
mod output;
mod quote;
mod readable;
mod recording;
pub mod regression;
mod repro_file;
mod schedule_text;
mod script_text;
mod settings_text;
mod text;
mod trace_spec;

pub use document::{Block, Document, TextRow, escape};
pub use execution_log::{ExecutionLog, LoggedStep};
pub use explanation::{Explanation, SeeAlso, Subject};
pub use history::history_html;
pub use html::html;
pub use output::{create, create_with, file_name, print_message, replace};
pub use quote::{join_options, printable, quoted, quoted_or, split_options};
pub use readable::{event_text, message_text};
pub use recording::{End, Message, RecordedEvent, Recording, ReplayStep, SpecStep};
pub use repro_file::{RecordedStep, ReproFile, ReproFileError};
pub use text::{counted, itf, text, text_with_output};
pub use trace_spec::{MODULE as TRACE_MODULE, TraceSpecError, trace_spec};
