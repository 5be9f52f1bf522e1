//! Known bugs: the stored failures in the `findings` directory.
//!
//! The file `findings/lost_write.txt` describes the bug `lost_write`:
//!
//! ```text
//! # modelfuzz schedule, format 1
//! # target server
//! # finding conformance: Confirm needs synced
//! # note The server confirms a write before its sync.
//! call 1 n1 put key=key1
//! crash n1 lose
//! ```
//!
//! A known bug only adds a note to a failure. It changes no exit code, because a new bug can have
//! the same signature.

use std::path::Path;

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::{Options, Profile, Target};
use modelfuzz_report::printable;
use modelfuzz_tla::shorten;

use crate::Needs;
use crate::schedule_files::read_repro_file;

/// The name of the directory with the stored failures.
const DIRECTORY: &str = "findings";

/// The known bugs of a target.
#[derive(Clone, Debug, Default)]
pub struct KnownBugs {
    bugs: Vec<KnownBug>,
}

#[derive(Clone, Debug)]
struct KnownBug {
    name: String,
    signature: String,
    note: Option<String>,
    needs: Needs,
}

impl KnownBugs {
    /// Reads a target's stored failures.
    ///
    /// The directory may also contain scripts, or schedules for another cluster file's operations.
    /// Such files are skipped silently, so their bugs count as new.
    pub(crate) fn read(target: &dyn Target, profile: &Profile) -> KnownBugs {
        let text_format = TextFormat::new(target, profile);

        let mut bugs = Vec::new();
        if let Ok(entries) = profile.directory.join(DIRECTORY).read_dir() {
            for entry in entries.flatten() {
                bugs.extend(KnownBug::read(&entry.path(), target, &text_format));
            }
        }

        bugs.sort_by(|one, other| one.name.cmp(&other.name));
        KnownBugs { bugs }
    }

    /// Asks a target for its profile, and reads its stored failures.
    pub fn of(target: &dyn Target, options: &Options) -> KnownBugs {
        match target.profile(options) {
            Ok(profile) => KnownBugs::read(target, &profile),
            // The error is reported when the system starts.
            Err(_) => KnownBugs::default(),
        }
    }

    /// Returns the name of a known bug that explains a minimised schedule.
    pub fn explanation(&self, signature: &str, needs: &Needs) -> Option<&str> {
        let mut bugs = self.with_signature(signature);
        let bug = bugs.find(|bug| needs.is_explained_by(&bug.needs))?;
        Some(&bug.name)
    }

    /// Returns notes comparing a failure with the target's known bugs, if it has any.
    pub fn notes(&self, signature: &str, needs: &Needs) -> Vec<String> {
        let (mut equal, mut similar) = (Vec::new(), Vec::new());
        for bug in self.with_signature(signature) {
            let missing = bug.needs.beyond(needs).join(", ");
            let additional = needs.faults_beyond(&bug.needs).join(", ");

            let mut line = format!("the known bug {} has the same signature", bug.name);
            if !missing.is_empty() {
                line += &format!(", but its schedule also has {missing}");
            } else if !additional.is_empty() {
                line += &format!(", but does not need {additional}");
            }
            if let Some(note) = &bug.note {
                line += &format!(": {note}");
            }

            let line = format!("note: {}", printable(&shorten(&line)));
            if needs.is_explained_by(&bug.needs) {
                equal.push(line);
            } else {
                similar.push(line);
            }
        }

        if !equal.is_empty() {
            equal
        } else if similar.is_empty() && !self.bugs.is_empty() {
            vec!["note: no known bug has this signature".to_owned()]
        } else {
            similar
        }
    }

    fn with_signature(&self, signature: &str) -> impl Iterator<Item = &KnownBug> {
        // Signatures read from files have no trailing whitespace.
        self.bugs
            .iter()
            .filter(|bug| bug.signature == signature.trim())
    }
}

impl KnownBug {
    /// Returns `None` unless the file is a stored failure of this target.
    fn read(path: &Path, target: &dyn Target, text_format: &TextFormat) -> Option<KnownBug> {
        let file = read_repro_file(path, text_format)?;
        if file.target.is_some_and(|name| name != target.name()) {
            return None;
        }

        Some(KnownBug {
            name: path.file_stem()?.to_string_lossy().into_owned(),
            signature: file.failure?,
            note: file.note,
            needs: Needs::of(&file.schedule.0, text_format),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use modelfuzz_core::operation::{Operation, Operations};

    use super::*;

    fn operations() -> Operations {
        Operations::new([Operation::write(), Operation::read()]).unwrap()
    }

    /// Reads known bugs from files given as a name and the contents after the first line.
    fn read(files: &[(&str, &str)]) -> KnownBugs {
        let directory = tempfile::tempdir().unwrap();
        let findings = directory.path().join(DIRECTORY);
        fs::create_dir(&findings).unwrap();
        for (name, lines) in files {
            let text = format!("# modelfuzz schedule, format 1\n{lines}");
            fs::write(findings.join(name), text).unwrap();
        }

        let profile = Profile {
            directory: directory.path().to_owned(),
            operations: operations(),
            ..Profile::default()
        };
        KnownBugs::read(&canary_target::simulation(), &profile)
    }

    fn notes(known: &KnownBugs, signature: &str, schedule: &str) -> String {
        let format = TextFormat::from(operations());
        let schedule = format.parse(schedule).unwrap();
        let needs = Needs::of(&schedule.0, &format);
        known.notes(signature, &needs).join("\n")
    }

    #[test]
    fn faults_and_operations_tell_bugs_with_one_signature_apart() {
        let known = read(&[
            (
                "unsynced.txt",
                "# finding check: lost\n# note No sync.\ncall n1 write\ncrash n1 lose\nrestart n1",
            ),
            ("split.txt", "# finding check: lost\npartition {n1}"),
        ]);

        assert_eq!(
            notes(
                &known,
                "check: lost",
                "crash n2 keep\ncall n1 read\ncall n3 write x2"
            ),
            "note: the known bug unsynced has the same signature: No sync."
        );
        assert_eq!(
            notes(&known, "check: lost", "call n1 write\nrestart n1"),
            "note: the known bug split has the same signature, but its schedule also has partition\n\
             note: the known bug unsynced has the same signature, but its schedule also has crash: \
             No sync."
        );
    }

    #[test]
    fn a_bug_without_faults_does_not_explain_a_failure_that_needs_one() {
        let known = read(&[("stale.txt", "# finding check: lost\ncall n1 write")]);

        assert_eq!(
            notes(&known, "check: lost", "call n1 write\ncrash n1 lose"),
            "note: the known bug stale has the same signature, but does not need crash"
        );
    }

    #[test]
    fn only_the_whole_signature_is_known() {
        let known = read(&[("lost.txt", "# finding check: lost")]);

        for signature in ["check: lost write", "check: los"] {
            assert_eq!(
                notes(&known, signature, ""),
                "note: no known bug has this signature"
            );
            assert_eq!(known.explanation(signature, &Needs::default()), None);
        }
        assert_eq!(
            known.explanation("check: lost", &Needs::default()),
            Some("lost")
        );
    }

    #[test]
    fn unrelated_files_are_not_known_bugs() {
        let known = read(&[
            ("other.txt", "# target other\n# finding check: lost"),
            ("invalid.txt", "# finding check: lost\nfly n1"),
            ("passes.txt", "call n1 write"),
        ]);
        assert_eq!(notes(&known, "check: lost", "call n1 write"), "");
    }

    #[test]
    fn a_note_has_no_control_characters() {
        let known = read(&[("lost.txt", "# finding check: lost\n# note \x1b[2J")]);
        assert!(notes(&known, "check: lost", "").ends_with(": \u{fffd}[2J"));
    }
}
