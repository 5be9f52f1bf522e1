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
    let is_tla = path
        .extension()
        .is_some_and(|end| end == "tla" || end == "cfg");
    let comment = if is_tla { r"\*" } else { "//" };
    let text = text.trim_end();
    format!("{text}\n\n{comment} {MARK} {}\n", checksum(text))
}

/// Compares the text of an existing file with a new text. Both come from [`with_checksum`].
pub fn update(existing: &str, new: &str) -> Update {
    let (text, recorded) = split(existing);
    if recorded == split(new).1 {
        Update::NotNeeded
    } else if recorded == Some(&checksum(&text)) {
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

fn checksum(text: &str) -> String {
    // git may change the ends of lines.
    let text = text.trim_end().replace('\r', "");
    format!("{:016x}", stable64(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_without_edits_is_replaced() {
        let old = with_checksum("a.cfg".as_ref(), "INIT Init\n");
        let new = with_checksum("a.cfg".as_ref(), "INIT Start\n");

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
}
