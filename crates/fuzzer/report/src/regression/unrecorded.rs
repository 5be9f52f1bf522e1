//! Failures whose files do not say what each choice acted on.
//!
//! A crash, a hang or a sanitizer ends the process before it can write a [`Script`](super::Script). If
//! such a schedule passes later, the bug may just have moved, or this process may lack the sanitizer or
//! the limit that found it.

/// The reason why a passing schedule is known to have failed before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unrecorded {
    /// Its text file has a `# finding` line.
    Finding,
    /// It is named like a libFuzzer artifact.
    Artifact,
}

impl Unrecorded {
    /// Explains the verdict "unknown", in whole lines.
    pub fn explanation(self) -> String {
        let remedy = match self {
            Unrecorded::Finding => "remove the `# finding` line from the text file",
            Unrecorded::Artifact => "give it a name without `crash-` or the like",
        };

        format!(
            "unknown: the schedule passes, but its failure has no recording that could show a fix\n  \
             the bug may have moved, or need a sanitizer, a memory limit or a shorter timeout\n  \
             help: repeat the search that found it, and delete the file if that passes\n  \
             help: to keep it as a plain schedule, {remedy}\n"
        )
    }
}
