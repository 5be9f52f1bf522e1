//! Where a command prints its results and errors.

use std::fmt::Display;
use std::io::{self, Write};

use clap::builder::StyledStr;

use crate::error::{CommandError, Exit, Outcome, sanitize};
use crate::{Stream, json};

/// A command's output streams, which tests replace with buffers.
#[expect(missing_debug_implementations, reason = "streams have nothing to show")]
pub struct Console<'a> {
    /// Receives results.
    pub out: &'a mut dyn Write,
    /// Receives progress and messages.
    pub err: &'a mut dyn Write,
}

impl Console<'_> {
    /// Prints a command's error, if any, and returns its exit code.
    pub fn conclude(&mut self, outcome: Outcome) -> Exit {
        let exit = self.print_error(outcome);
        json::finish(exit as u8).err().unwrap_or(exit)
    }

    /// Prints the reason for a verdict, which is also part of the result in JSON.
    pub(crate) fn explain(&mut self, text: impl Display) -> io::Result<()> {
        json::explain(&text);
        writeln!(self.err, "{}", text.to_string().trim_end())
    }

    fn print_error(&mut self, outcome: Outcome) -> Exit {
        let error = match outcome {
            Ok(exit) => match self.out.flush().map_err(CommandError::from) {
                // The result is known, even if nobody reads the last lines.
                Ok(()) | Err(CommandError::Unread) => return exit,
                Err(error) => error,
            },
            Err(error) => error,
        };

        #[cfg(target_os = "linux")]
        if crate::child::send_error(error.exit(), format_args!("{error}")) {
            return error.exit();
        }

        match &error {
            CommandError::Arguments(error) => {
                let text = sanitize(&error.to_string());
                json::explain(text.trim_start_matches("error: "));
            }
            other => json::explain(other),
        }

        let text = match &error {
            CommandError::Unread => return error.exit(),
            // clap adds the label, suggestions and the usage line.
            CommandError::Arguments(error) => sanitize(&error.to_string()),
            CommandError::Spec(error) => {
                format!(
                    "error: {}",
                    error.describe_styled(Stream::Stderr.has_colour())
                )
            }
            CommandError::Usage(_) | CommandError::Internal(_) => format!("error: {error}"),
        };

        // The exit code reports the error even if the message cannot be printed.
        let _ = writeln!(self.err, "{}", text.trim_end());
        error.exit()
    }

    /// Prints help that clap has rendered.
    ///
    /// # Errors
    ///
    /// Fails if the output cannot be written.
    pub fn print_help(&mut self, help: &StyledStr) -> Outcome {
        if Stream::Stdout.has_colour() {
            write!(self.out, "{}", help.ansi())?;
        } else {
            write!(self.out, "{help}")?;
        }
        Ok(Exit::Success)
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
