//! A loss of power that keeps a part of the unsynced changes.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::{Change, Content, Disk, InodeId, PAGE, Piece};
use crate::random::Random;

impl Disk {
    /// Loses a part of the changes that are not durable. `variant` selects the part.
    ///
    /// The journal survives up to some moment. Each file keeps some of its first writes before this
    /// moment, and the first pages of the next write. Later writes may have replaced single pages.
    pub fn tear(&mut self, variant: u8) {
        let count = self.unsynced.entries.values().count();
        let mut random = Random::new((count as u64) << 8 | u64::from(variant));
        let first_lost = self.unsynced.entries.iter_from(0).nth(random.up_to(count));
        let end = first_lost.map_or(self.unsynced.next_number, |(number, _)| number);
        self.commit(end, None);

        // A write after a lost change of the size is lost, too.
        let mut files: BTreeMap<InodeId, Vec<Write<'_>>> = BTreeMap::new();
        let mut resized = BTreeSet::new();
        for (number, entry) in self.unsynced.entries.iter_from(0) {
            match &entry.change {
                Change::Resize { inode, .. } => {
                    resized.insert(*inode);
                }
                Change::Write { inode, pieces } if !resized.contains(inode) => {
                    files.entry(*inode).or_default().push(Write {
                        pieces,
                        can_grow: number < end,
                    });
                }
                _ => {}
            }
        }

        for (inode, writes) in files {
            if self.durable.get(inode).is_some() {
                let content = self.durable.change_content(inode, self.wall_clock);
                tear_file(content, &writes, &mut random);
            }
        }
        self.lose_power();
    }
}

/// A write that may survive a loss of power.
struct Write<'a> {
    pieces: &'a [Piece],
    /// Whether the journal has survived up to the write, so that the file can have a new size.
    can_grow: bool,
}

/// Applies a part of the writes to a file.
fn tear_file(content: &mut Content, writes: &[Write<'_>], random: &mut Random) {
    let mut first_pages: Vec<&Piece> = Vec::new();
    let mut other_pages = Vec::new();
    for write in writes {
        let pages = if write.can_grow {
            &mut first_pages
        } else {
            &mut other_pages
        };
        pages.extend(write.pieces);
    }

    // The journal has already cut the writes. If each file always cut them again, the few variants
    // of a schedule would rarely keep any write.
    let keeps_all = random.up_to(1) == 0;
    let count = if keeps_all {
        first_pages.len()
    } else {
        random.up_to(first_pages.len())
    };

    let (kept, rest) = first_pages.split_at(count);
    for piece in kept {
        content.write(piece);
    }

    // Each page within the file has either none or all of the remaining writes.
    let seed = random.next();
    for &piece in rest.iter().chain(&other_pages) {
        let length = content
            .size()
            .saturating_sub(piece.offset)
            .min(piece.length);
        if length > 0 && Random::new(seed ^ (piece.offset / PAGE)).up_to(2) == 0 {
            content.write(&Piece {
                length,
                ..piece.clone()
            });
        }
    }
}
