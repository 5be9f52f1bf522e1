//! Lines that tell ClusterFuzz and libFuzzer the signature of a failure.
//!
//! ```text
//! DEDUP_TOKEN: invariant: ReadsAreFresh
//! ASSERTION FAILED: FuzzerHash=edidcoefachc invariant ReadsAreFresh
//! ```
//!
//! Both tools usually tell bugs apart by their stacks. But all violations of a spec have the same
//! stack.

use std::ffi::OsString;
use std::process::{Command, Stdio};

use modelfuzz_engine::failure::{CRASH, Signature};
use modelfuzz_report::printable;
use modelfuzz_tla::hash::stable64;

/// The start of the line that libFuzzer's minimiser compares.
const TOKEN: &str = "DEDUP_TOKEN: ";

/// The flag of the child processes in which libFuzzer tries smaller inputs.
const MINIMIZING: &str = "-minimize_crash_internal_step=1";

/// Returns both lines for a signature.
pub(crate) fn lines(signature: &Signature) -> String {
    format!(
        "{TOKEN}{}\nASSERTION FAILED: {}\n",
        token(signature),
        crash_state(signature)
    )
}

fn token(signature: &Signature) -> String {
    printable(&signature.to_string().replace('\n', " ")).to_string()
}

/// Returns the text by which ClusterFuzz knows a bug.
///
/// ClusterFuzz cuts the text after 80 characters, and merges similar texts unless they contain
/// `FuzzerHash=`. It also replaces long numbers, so the hash has only letters.
fn crash_state(signature: &Signature) -> String {
    let mut text = token(signature);

    // The line of a panic changes with each edit of its file.
    if signature.oracle == CRASH {
        text.retain(|character| !character.is_ascii_digit());
    }

    let hash = stable64(text.as_bytes());
    let letters = (0..12).map(|index| char::from(b'a' + (hash >> (4 * index) & 15) as u8));
    let hash: String = letters.collect();

    // With a colon, the text could look like another assertion.
    text.retain(|character| character != ':');
    format!("FuzzerHash={hash} {text}")
}

/// The signature that must remain while libFuzzer minimises an input.
#[derive(Debug)]
pub(crate) struct OriginalSignature(Option<String>);

impl OriginalSignature {
    /// Runs the original input in a child process, because the input may crash. Returns `None` if
    /// libFuzzer does not minimise.
    pub(crate) fn find() -> Option<OriginalSignature> {
        let mut arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
        let position = arguments.iter().position(|word| word == MINIMIZING)?;

        arguments.remove(position);
        arguments.retain(|word| !word.to_string_lossy().starts_with("-exact_artifact_path="));

        let program = std::env::current_exe().expect("libFuzzer has started this program");
        let output = Command::new(program)
            .args(arguments)
            .arg("-verbosity=1")
            .stdin(Stdio::null())
            .output()
            .expect("libFuzzer has started this program");

        let output = String::from_utf8_lossy(&output.stderr);
        let token = output.lines().find_map(|line| line.strip_prefix(TOKEN));
        Some(OriginalSignature(token.map(str::to_owned)))
    }

    /// Returns whether a failure has this signature. No check reports a signature that ends the process.
    pub(crate) fn is(&self, signature: &Signature) -> bool {
        self.0.as_ref() == Some(&token(signature))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state(oracle: &'static str, detail: &str) -> String {
        let detail = detail.to_owned();
        crash_state(&Signature { oracle, detail })
    }

    #[test]
    fn a_panic_keeps_its_state_if_its_line_changes() {
        let before = state(CRASH, "panic at log.rs:98: no entry #");
        assert_eq!(state(CRASH, "panic at log.rs:103: no entry #"), before);
        assert_ne!(state(CRASH, "panic at log.rs:98: no term #"), before);
    }

    #[test]
    fn long_signatures_differ_in_the_first_characters_of_their_states() {
        let long = |last| state("conformance", &format!("{} = {last}", "x".repeat(100)));
        assert_ne!(long(1)[..80], long(2)[..80]);
    }

    #[test]
    fn all_builds_have_the_same_state() {
        assert_eq!(
            state("invariant", "ReadsAreFresh"),
            "FuzzerHash=edidcoefachc invariant ReadsAreFresh"
        );
    }
}
