//! Warnings from systems, which do not know whether anybody reads their standard error.

use std::io::{self, Write};
use std::sync::OnceLock;

static RECEIVER: OnceLock<fn(&str)> = OnceLock::new();

/// Passes all later warnings to a function. Only the first call has an effect.
pub fn redirect(receiver: fn(&str)) {
    RECEIVER.get_or_init(|| receiver);
}

/// Shows a warning to the user.
pub fn warn(text: &str) {
    match RECEIVER.get() {
        Some(receiver) => receiver(text),
        // `eprintln!` would panic if the pipe is closed.
        None => drop(writeln!(io::stderr(), "modelfuzz: warning: {text}")),
    }
}
