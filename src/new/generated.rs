//! Files that `modelfuzz new` derives from a spec, and writes again when the spec changes.
//!
//! Each file ends with a checksum of its text. The checksum shows whether the user has edited the
//! file, and an edited file is never replaced.

use std::path::Path;

use modelfuzz_tla::hash::stable64;

const MARK: &str = "`modelfuzz new` replaces this file unless you edit it. Checksum:";

/// The result of comparing an existing file with a new text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Update {
    /// The file was made from the same text. The user may have edited it since.
    NotNeeded,
    /// The file is outdated, and nothing in it belongs to the user.
    Replace,
    /// The file is outdated, but the user has edited or written it.
    Conflict,
}

/// Appends the checksum to the text of a file, as a comment.
pub fn with_checksum(path: &Path, text: &str) -> String {
    let comment = if is_tla(path) { r"\*" } else { "//" };
    let text = text.trim_end();
    format!("{text}\n\n{comment} {MARK} {}\n", checksum(path, text))
}

/// Compares the text of an existing file with a new text. Both come from [`with_checksum`].
pub fn update(path: &Path, existing: &str, new: &str) -> Update {
    let (text, recorded) = split(existing);
    if recorded == split(new).1 {
        Update::NotNeeded
    } else if recorded == Some(&checksum(path, &text)) {
        Update::Replace
    } else {
        Update::Conflict
    }
}

/// Separates the recorded checksum from all other lines.
fn split(file: &str) -> (String, Option<&str>) {
    let mut lines: Vec<&str> = file.lines().collect();
    let mut recorded = None;
    if let Some(position) = lines.iter().rposition(|line| line.contains(MARK)) {
        let line = lines.remove(position);
        recorded = line.split_once(MARK).map(|(_, checksum)| checksum.trim());
    }
    (lines.join("\n"), recorded)
}

fn is_tla(path: &Path) -> bool {
    path.extension()
        .is_some_and(|end| end == "tla" || end == "cfg")
}

fn checksum(path: &Path, text: &str) -> String {
    // git may change the ends of lines. Formatters change the layout of code, but in TLA+, the
    // layout has a meaning.
    let text = if is_tla(path) {
        text.trim_end().replace('\r', "")
    } else {
        text.replace(|c: char| c.is_whitespace() || c == ',', "")
    };
    format!("{:016x}", stable64(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_without_edits_is_replaced() {
        let path = Path::new("a.cfg");
        let update = |existing: &str, new: &str| update(path, existing, new);
        let old = with_checksum(path, "INIT Init\n");
        let new = with_checksum(path, "INIT Start\n");

        assert_eq!(update(&old, &old), Update::NotNeeded);
        assert_eq!(update(&old, &new), Update::Replace);
        assert_eq!(update(&old.replace('\n', "\r\n"), &new), Update::Replace);

        for edited in [
            old.replace("INIT", " INIT"),
            format!("{old}INVARIANT Safe\n"),
        ] {
            assert_eq!(update(&edited, &old), Update::NotNeeded);
            assert_eq!(update(&edited, &new), Update::Conflict);
        }
        assert_eq!(update("INIT Init\n", &new), Update::Conflict);
    }

    #[test]
    fn formatting_is_no_edit_of_code() {
        let path = Path::new("a.rs");
        let formatted = with_checksum(path, "f(a, b)").replace("a, b", "\n\ta,\n\tb,\n");
        let new = with_checksum(path, "g()");
        assert_eq!(update(path, &formatted, &new), Update::Replace);
    }
}
