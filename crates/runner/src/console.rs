//! Output of commands: results, messages and progress.

use std::io::{self, IsTerminal, Write};
use std::time::{Duration, Instant};

use modelfuzz_report::print_message;

use crate::error::{CommandError, Exit, Outcome};

/// The two output streams of a command. Tests replace them by buffers.
#[expect(missing_debug_implementations, reason = "streams have nothing to show")]
pub struct Console<'a> {
    /// Receives results.
    pub out: &'a mut dyn Write,
    /// Receives progress and messages.
    pub err: &'a mut dyn Write,
}

impl Console<'_> {
    /// Ends a command: prints the message of an error and returns the exit code.
    pub fn conclude(&mut self, outcome: Outcome) -> Exit {
        let error = match outcome {
            Ok(exit) => match self.out.flush().map_err(CommandError::from) {
                // The result is known, even if nobody reads the last lines.
                Ok(()) | Err(CommandError::Unread) => return exit,
                Err(error) => error,
            },
            Err(error) => error,
        };

        if !matches!(error, CommandError::Unread) {
            // Errors of specs and of clap already have the prefix.
            let message = error.to_string();
            let message = message.strip_prefix("error: ").unwrap_or(&message);

            // The exit code reports the error even if the message cannot be printed.
            let _ = writeln!(self.err, "error: {message}");
        }
        error.exit()
    }
}

/// A status line on standard error: one line that updates itself in a terminal, and one line for
/// each update elsewhere.
#[derive(Debug)]
pub struct Progress {
    is_terminal: bool,
    is_shown: bool,
    /// The time of the last update by [`Progress::count`].
    counted: Instant,
}

/// The time between two updates by [`Progress::count`] in a terminal.
const INTERVAL: Duration = Duration::from_millis(250);

/// The escape sequence that erases the current line of a terminal.
const CLEAR_LINE: &str = "\r\x1b[K";

/// The escape sequences that turn the wrapping of long lines off and on. [`CLEAR_LINE`] would erase
/// only the last part of a wrapped line.
const WRAP_OFF: &str = "\x1b[?7l";
const WRAP_ON: &str = "\x1b[?7h";

impl Progress {
    /// Creates a status line that is not shown yet.
    #[expect(clippy::disallowed_methods, reason = "progress is shown at intervals")]
    pub fn new() -> Progress {
        Progress {
            is_terminal: io::stderr().is_terminal(),
            is_shown: false,
            counted: Instant::now(),
        }
    }

    /// Returns whether the line updates itself, so that frequent updates do no harm.
    pub fn is_terminal(&self) -> bool {
        self.is_terminal
    }

    /// Replaces the status line.
    pub fn update(&mut self, text: &str) {
        if self.is_terminal {
            self.is_shown = true;
            // The text is written at once, so that an interruption cannot leave the wrapping off.
            print_message(format!("{CLEAR_LINE}{WRAP_OFF}{text}{WRAP_ON}"));
        } else {
            print_message(format_args!("{text}\n"));
        }
    }

    /// Reports that `done` parts of the work are done. Call this after each part.
    ///
    /// The line changes a few times a second in a terminal. Elsewhere it is printed after 1024,
    /// 2048, 4096 parts and so on.
    #[expect(clippy::disallowed_methods, reason = "progress is shown at intervals")]
    pub fn count(&mut self, done: u64, text: impl FnOnce() -> String) {
        let is_due = if self.is_terminal {
            self.counted.elapsed() >= INTERVAL
        } else {
            done >= 1024 && done.is_power_of_two()
        };

        if is_due {
            self.update(&text());
            self.counted = Instant::now();
        }
    }

    /// Removes the status line, so that results can follow.
    pub fn clear(&mut self) {
        if std::mem::take(&mut self.is_shown) {
            print_message(CLEAR_LINE);
        }
    }
}

impl Default for Progress {
    fn default() -> Progress {
        Progress::new()
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_gives_a_message_and_an_exit_code() {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console {
            out: &mut out,
            err: &mut err,
        };

        assert_eq!(console.conclude(Ok(Exit::Failure)), Exit::Failure);
        assert_eq!(
            console.conclude(Err(CommandError::usage("no such file\n"))),
            Exit::Usage
        );
        assert_eq!(
            console.conclude(Err(CommandError::Internal("broken".to_owned()))),
            Exit::Internal
        );
        assert_eq!(
            console.conclude(Err(CommandError::Unread)),
            Exit::OutputClosed
        );

        assert_eq!(
            String::from_utf8(err).unwrap(),
            "error: no such file\nerror: broken\n"
        );
    }
}
