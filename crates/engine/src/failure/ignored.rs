//! Known failures that a target ignores.

use modelfuzz_core::Profile;

use super::{SETUP, SPEC, Signature};

/// The entries of [`Profile::ignored_failures`].
#[derive(Clone, Debug, Default)]
pub struct IgnoredFailures {
    entries: Vec<String>,
}

impl IgnoredFailures {
    /// Returns the failures that a target ignores.
    pub fn of(profile: &Profile) -> IgnoredFailures {
        IgnoredFailures {
            entries: profile.ignored_failures.clone(),
        }
    }

    /// Returns all entries.
    pub fn entries(&self) -> &[String] {
        &self.entries
    }

    /// Returns the first entry that ignores a failure.
    pub fn entry(&self, signature: &Signature) -> Option<&str> {
        Some(&self.entries[self.position(signature)?])
    }

    /// Returns the position of [`IgnoredFailures::entry`].
    pub(crate) fn position(&self, signature: &Signature) -> Option<usize> {
        // After these errors, modelfuzz has no verdict about the system.
        if [SETUP, SPEC].contains(&signature.oracle) {
            return None;
        }

        // Every cause contains the empty text, so an empty entry would hide all failures.
        let cause = signature.to_string();
        self.entries
            .iter()
            .position(|entry| !entry.trim().is_empty() && cause.contains(entry))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_a_part_of_the_cause_but_never_hides_an_error() {
        let ignored = IgnoredFailures {
            entries: ["", " ", "check: lost", "stale"].map(String::from).into(),
        };
        let entry = |oracle, detail: &str| {
            let detail = detail.to_owned();
            ignored.entry(&Signature { oracle, detail })
        };

        assert_eq!(entry("check", "lost write"), Some("check: lost"));
        assert_eq!(entry("liveness", "a stale read"), Some("stale"));
        assert_eq!(entry("liveness", "lost write"), None);
        assert_eq!(entry(SETUP, "a stale file"), None);
        assert_eq!(entry(SPEC, "no field stale"), None);
    }
}
