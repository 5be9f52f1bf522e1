//! Torn writes: a power failure that preserves some of the unsynced changes.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::{Change, Content, Disk, InodeId, PAGE, Piece};
use crate::random::Random;

impl Disk {
    /// Discards some of the unsynced changes. `variant` selects which.
    ///
    /// The journal survives up to a cut-off. Each file keeps a prefix of its writes before the
    /// cut-off, plus the first pages of the next write. Later writes may have overwritten
    /// individual pages.
    pub fn tear(&mut self, variant: u8) {
        let count = self.unsynced.entries.values().count();
        let mut random = Random::new((count as u64) << 8 | u64::from(variant));
        let first_lost = self.unsynced.entries.iter_from(0).nth(random.up_to(count));
        let end = first_lost.map_or(self.unsynced.next_number, |(number, _)| number);
        self.commit(end, None);

        // A write that follows a lost size change is also lost.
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

/// A write that may survive a power failure.
struct Write<'a> {
    pieces: &'a [Piece],
    /// Whether the journal survived up to this write, which allows the file to grow.
    can_grow: bool,
}

/// Applies some of the writes to a file.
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

    // The journal cut-off has already dropped some writes. If every file always dropped more, the
    // few variants available to a schedule would rarely keep any.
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

    // Each page within the file receives either all of the remaining writes or none.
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
