//! Matches failure signatures against the known failures of a target.

use modelfuzz_core::{KnownFailure, Profile};

use super::{SETUP, SPEC, Signature};

/// The entries of [`Profile::known_failures`].
#[derive(Clone, Debug, Default)]
pub struct KnownFailures {
    entries: Vec<KnownFailure>,
}

impl KnownFailures {
    /// Returns a target's known failures.
    pub fn of(profile: &Profile) -> KnownFailures {
        KnownFailures {
            entries: profile.known_failures.clone(),
        }
    }

    /// Returns all entries.
    pub fn entries(&self) -> &[KnownFailure] {
        &self.entries
    }

    /// Returns the first entry that matches a signature.
    pub fn entry(&self, signature: &Signature) -> Option<&KnownFailure> {
        Some(&self.entries[self.position(signature)?])
    }

    /// Returns the position of [`KnownFailures::entry`].
    pub fn position(&self, signature: &Signature) -> Option<usize> {
        // These errors say nothing about the system, so they must not be suppressed.
        if [SETUP, SPEC].contains(&signature.oracle) {
            return None;
        }

        // Every signature contains the empty string, so an empty entry would hide all failures.
        let signature = signature.to_string();
        self.entries.iter().position(|entry| {
            !entry.is_tolerated
                && !entry.pattern.trim().is_empty()
                && signature.contains(&entry.pattern)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_match_signature_substrings_but_never_hide_errors() {
        let mut known = KnownFailures {
            entries: ["", " ", "check: lost", "stale", "write"]
                .map(|text| KnownFailure::signature(text, "a test"))
                .into(),
        };
        known.entries[4].is_tolerated = true;

        let entry = |oracle, detail: &str| {
            let detail = detail.to_owned();
            let entry = known.entry(&Signature { oracle, detail })?;
            Some(entry.pattern.as_str())
        };

        assert_eq!(entry("check", "lost write"), Some("check: lost"));
        assert_eq!(entry("liveness", "a stale read"), Some("stale"));
        assert_eq!(entry("liveness", "lost write"), None);
        assert_eq!(entry(SETUP, "a stale file"), None);
        assert_eq!(entry(SPEC, "no field stale"), None);
    }
}
