//! The names of a corpus's files, which say who wrote each one and when to replay it.
//!
//! | Name | Written by |
//! | --- | --- |
//! | `HASH` | libFuzzer or a campaign |
//! | `0001-HASH` | `merge`, for its best schedule |
//! | any other | the user, whose files come first and are never pruned |

use std::path::Path;

use modelfuzz_report::file_name;

/// The lengths of our hashes and of libFuzzer's, in hexadecimal digits.
const HASH_DIGITS: [usize; 2] = [32, 40];

/// A file's place in its corpus. Files are replayed in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// The user has named the file, or put it in a subdirectory.
    Own,
    /// `merge` has selected it at this position, which starts at 1.
    Selected(u64),
    /// A search has found it.
    Found,
}

impl Rank {
    /// Reads a file's name.
    pub fn of(path: impl AsRef<Path>) -> Rank {
        let name = path.as_ref().file_name().unwrap_or_default();
        let name = name.to_string_lossy();
        let is_hash = |text: &str| {
            HASH_DIGITS.contains(&text.len()) && text.bytes().all(|it| it.is_ascii_hexdigit())
        };

        match name.split_once('-') {
            Some((rank, hash)) if is_hash(hash) => rank.parse().map_or(Rank::Own, Rank::Selected),
            None if is_hash(&name) => Rank::Found,
            _ => Rank::Own,
        }
    }
}

/// Returns the name of a file that `merge` has selected at a position.
pub fn selected_name(position: u64, bytes: &[u8]) -> String {
    format!("{position:04}-{}", file_name(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_files_come_first_and_selected_ones_in_their_order() {
        let sha1 = "0".repeat(40);
        let names = [
            format!("crash-{sha1}"),
            selected_name(9_999, b"a"),
            selected_name(10_000, b"b"),
            sha1,
        ];

        let ranks = names.map(|name| Rank::of(format!("corpus/{name}")));
        assert!(ranks.is_sorted_by(|one, next| one < next), "{ranks:?}");
        assert_eq!(Rank::of(file_name(b"a")), Rank::Found);
        assert_eq!(Rank::of("1-election.txt"), Rank::Own);
    }
}
