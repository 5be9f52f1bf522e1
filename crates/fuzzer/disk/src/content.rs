//! File contents.

use alloc::rc::Rc;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use super::shared_map::SharedMap;
use crate::encoding::encode_struct;

/// The size of a memory page and of a disk block, in bytes.
pub const PAGE: u64 = 4096;

static ZEROS: [u8; PAGE as usize] = [0; PAGE as usize];

/// At most [`PAGE`] bytes. Storing the reference count in the same allocation would make each page
/// take 8 KiB of the loader's heap.
pub(super) type Page = Rc<Vec<u8>>;

/// File contents, stored sparsely because servers preallocate many megabytes for their logs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    pub(super) size: u64,
    /// Pages keyed by index. Missing pages, and missing bytes at the end of a page, read as zero.
    pub(super) pages: SharedMap<Page>,
}

/// The part of a write that lies within one page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    pub(super) offset: u64,
    pub(super) length: u64,
    /// At least `length` bytes, or `None` for zeros.
    pub(super) bytes: Option<Page>,
}

encode_struct!(Content { size, pages });
encode_struct!(Piece {
    offset,
    length,
    bytes
});

impl Content {
    /// Returns the size in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Reads `length` bytes at `offset`, or fewer at end of file.
    pub fn read(&self, offset: u64, length: u64) -> Vec<u8> {
        let end = offset.saturating_add(length).min(self.size).max(offset);

        let mut bytes = vec![0; (end - offset) as usize];
        for (start, part) in self.parts(offset..end) {
            bytes[(start - offset) as usize..][..part.len()].copy_from_slice(part);
        }
        bytes
    }

    /// Returns whether page `index` starts with `bytes`.
    pub fn page_starts_with(&self, index: u64, bytes: &[u8]) -> bool {
        let page = self.pages.get(index).map_or(&[][..], |page| page);
        let (stored, rest) = bytes.split_at(page.len().min(bytes.len()));
        page.starts_with(stored) && are_zeros(rest)
    }

    /// Lists the parts of a range that are not holes, each with its offset.
    pub fn parts(&self, range: Range<u64>) -> impl Iterator<Item = (u64, &[u8])> {
        let pages = self.pages.iter_from(range.start / PAGE);
        let pages = pages.take_while(move |(index, _)| index * PAGE < range.end);
        pages.filter_map(move |(index, bytes)| {
            let page = index * PAGE;
            let start = range.start.max(page);
            let end = range.end.min(page + bytes.len() as u64);
            Some((
                start,
                bytes.get((start - page) as usize..(end - page) as usize)?,
            ))
        })
    }

    pub(super) fn write(&mut self, piece: &Piece) {
        let index = piece.offset / PAGE;
        self.size = self.size.max(piece.offset + piece.length);

        // The write, the current file and the durable file share a whole page.
        if piece.length == PAGE {
            match &piece.bytes {
                Some(page) => self.pages.insert(index, page.clone()),
                None => drop(self.pages.remove(index)),
            }
            return;
        }

        if piece.bytes.is_some() && self.pages.get(index).is_none() {
            self.pages.insert(index, Page::default());
        }
        let Some(page) = self.pages.get_mut(index).map(Rc::make_mut) else {
            return;
        };

        let first = (piece.offset % PAGE) as usize;
        let end = first + piece.length as usize;
        if page.len() < end {
            // A vector's default growth could exceed the page size.
            page.reserve_exact(end.next_power_of_two() - page.len());
            page.resize(end, 0);
        }
        let bytes = piece.bytes.as_deref().map_or(&ZEROS[..], Vec::as_slice);
        page[first..end].copy_from_slice(&bytes[..end - first]);
    }

    pub(super) fn resize(&mut self, size: u64) {
        self.pages.remove_from(size.div_ceil(PAGE), |_| true);
        if let Some(page) = self.pages.get_mut(size / PAGE) {
            Rc::make_mut(page).truncate((size % PAGE) as usize);
        }
        self.size = size;
    }
}

impl Piece {
    /// Splits a write at page boundaries.
    pub(super) fn split(mut offset: u64, mut rest: &[u8]) -> Vec<Piece> {
        let mut pieces = Vec::with_capacity(rest.len().div_ceil(PAGE as usize));
        while !rest.is_empty() {
            let length = (rest.len() as u64).min(PAGE - offset % PAGE);
            let (bytes, later) = rest.split_at(length as usize);
            let bytes = (!are_zeros(bytes)).then(|| Rc::new(bytes.to_vec()));

            pieces.push(Piece {
                offset,
                length,
                bytes,
            });
            offset += length;
            rest = later;
        }
        pieces
    }
}

/// Tests 64 bytes at a time, because servers map many megabytes of holes.
fn are_zeros(bytes: &[u8]) -> bool {
    let (words, _) = bytes.as_chunks::<16>();
    let (blocks, _) = words.as_chunks::<4>();
    let rest = &bytes[size_of_val(blocks)..];

    let word = |bytes: &[u8; 16]| u128::from_ne_bytes(*bytes);
    let is_empty = |[a, b, c, d]: &[_; 4]| word(a) | word(b) | word(c) | word(d) == 0;
    blocks.iter().all(is_empty) && rest.iter().all(|byte| *byte == 0)
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_file_behaves_like_a_vector(
            steps in vec((any::<bool>(), 0..13_000_usize, 1..9000_usize, 0..3_u8), 0..10),
        ) {
            let mut content = Content::default();
            let mut expected = Vec::new();

            for (resizes, offset, length, byte) in steps {
                let start = offset.min(expected.len());
                let end = (offset + length).min(expected.len());
                prop_assert!(content.read(offset as u64, length as u64) == expected[start..end]);

                if resizes {
                    content.resize(offset as u64);
                    expected.resize(offset, 0);
                } else {
                    for piece in Piece::split(offset as u64, &vec![byte; length]) { content.write(&piece); }
                    expected.resize(expected.len().max(offset + length), 0);
                    expected[offset..offset + length].fill(byte);
                }
                prop_assert!(content.read(0, u64::MAX) == expected);

                for (index, page) in (0..).zip(expected.chunks(PAGE as usize)) {
                    prop_assert!(content.page_starts_with(index, page));

                    let mut changed = page.to_vec();
                    changed[length % page.len()] ^= 1;
                    prop_assert!(!content.page_starts_with(index, &changed));
                }
            }
        }
    }
}
