//! Output lines that convey a failure signature to ClusterFuzz and libFuzzer.
//!
//! ```text
//! ==4711== ERROR: libFuzzer: failure of invariant ReadsAreFresh
//! SUMMARY: libFuzzer: failure
//! DEDUP_TOKEN: invariant: ReadsAreFresh
//! ASSERTION FAILED: FuzzerHash=edidcoefachc invariant ReadsAreFresh
//! ```
//!
//! Both tools normally distinguish bugs by stack trace, but all spec violations share the same one.

use modelfuzz_engine::failure::{CRASH, Signature};
use modelfuzz_report::printable;
use modelfuzz_tla::hash::stable64;

/// The prefix of the line that libFuzzer's minimiser compares.
const TOKEN: &str = "DEDUP_TOKEN: ";

/// Returns the first two lines, which libFuzzer prints only for a crash. ClusterFuzz requires both while it prunes a
/// corpus, and `-fork` shows only the first.
pub(crate) fn markers(signature: &Signature) -> String {
    let (process, text) = (std::process::id(), token(signature).replace(':', ""));
    format!("=={process}== ERROR: libFuzzer: failure of {text}\nSUMMARY: libFuzzer: failure\n")
}

/// Returns the other two lines.
pub(crate) fn lines(signature: &Signature) -> String {
    let (token, state) = (token_line(signature), crash_state(signature));
    format!("{token}ASSERTION FAILED: {state}\n")
}

/// Returns only the line for libFuzzer's minimiser.
pub(crate) fn token_line(signature: &Signature) -> String {
    format!("{TOKEN}{}\n", token(signature))
}

fn token(signature: &Signature) -> String {
    printable(&signature.to_string().replace('\n', " ")).to_string()
}

/// Returns the crash state by which ClusterFuzz identifies a bug.
///
/// ClusterFuzz truncates it to 80 characters and merges similar states unless they contain
/// `FuzzerHash=`. It also masks long numbers, so the hash uses only letters.
fn crash_state(signature: &Signature) -> String {
    let mut text = token(signature);

    // A panic's line number changes whenever its file is edited.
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
