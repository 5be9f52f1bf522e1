//! Files that `modelfuzz new` derives from a spec and regenerates when the spec changes.
//!
//! Each file ends with a checksum of its text. The checksum shows whether the user has edited the
//! file, and an edited file is never replaced.

use std::path::Path;

use modelfuzz_tla::hash::stable64;

const MARK: &str = "`modelfuzz new` replaces this file unless you edit it. Checksum:";

/// The result of comparing an existing file with its regenerated version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Update {
    /// The generated contents are unchanged, though the user may have edited the file.
    NotNeeded,
    /// The file is outdated and unedited.
    Replace,
    /// The file is outdated, but the user has edited or written it.
    Conflict,
}

/// Appends a checksum comment to a file's contents.
pub fn with_checksum(path: &Path, text: &str) -> String {
    let comment = if is_tla(path) { r"\*" } else { "//" };
    let text = text.trim_end();
    format!("{text}\n\n{comment} {MARK} {}\n", checksum(path, text))
}

/// Compares an existing file with its regenerated version. Both come from [`with_checksum`].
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
    // git may change line endings, and formatters may change the layout. In TLA+, however, layout
    // is significant.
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
    fn reformatting_does_not_count_as_an_edit() {
        let path = Path::new("a.rs");
        let formatted = with_checksum(path, "f(a, b)").replace("a, b", "\n\ta,\n\tb,\n");
        let new = with_checksum(path, "g()");
        assert_eq!(update(path, &formatted, &new), Update::Replace);
    }
}
