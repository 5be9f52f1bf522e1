//! Runs `minimize` or `replay` in a child process, where a crash or hang cannot harm the fuzz run.

use std::io::{self, Read, Seek};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::Exit;
use crate::fuzz::jobs::PARENT_VARIABLE;
use crate::fuzz::shutdown;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How many polls a stopped child gets for finishing its execution and writing its result.
const GRACE_POLLS: u32 = 500;

/// A subcommand that has exited or was killed.
pub(crate) struct Finished {
    code: Option<i32>,
    /// Standard output and standard error, interleaved.
    pub output: String,
}

impl Finished {
    pub(crate) fn exited_with(&self, exit: Exit) -> bool {
        self.code == Some(exit as i32)
    }
}

/// Runs this binary on a schedule file, and stops it as soon as `must_stop` returns true.
pub(crate) fn run(
    arguments: &[&str],
    options: &[String],
    schedule: &str,
    must_stop: &dyn Fn() -> bool,
) -> io::Result<Finished> {
    // A pipe could fill up, because the system may print to the same output.
    let mut output = tempfile::tempfile()?;
    let mut child = Command::new(crate::this_program()?)
        .args(arguments)
        .args(options)
        .args(["--", schedule])
        .env(PARENT_VARIABLE, std::process::id().to_string())
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output.try_clone()?)
        .spawn()?;

    let mut polls_since_stop = 0;
    let code = loop {
        if let Some(status) = child.try_wait()? {
            break status.code();
        }
        if must_stop() {
            match polls_since_stop {
                0 => shutdown::stop_job(child.id()),
                GRACE_POLLS => child.kill()?,
                _ => {}
            }
            polls_since_stop += 1;
        }
        std::thread::sleep(POLL_INTERVAL);
    };

    let mut bytes = Vec::new();
    output.rewind()?;
    output.read_to_end(&mut bytes)?;
    Ok(Finished {
        code,
        output: String::from_utf8_lossy(&bytes).into_owned(),
    })
}
