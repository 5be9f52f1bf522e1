//! The bytes of a file.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use crate::encoding::encode_struct;

/// The size of a page of memory and of a block of the disk, in bytes.
pub const PAGE: u64 = 4096;

/// The bytes of a file. Holes need no memory, because servers reserve many megabytes for logs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    size: u64,
    /// The pages that were written, by their offset. Missing bytes at the end of a page are zero.
    pages: BTreeMap<u64, Vec<u8>>,
}

encode_struct!(Content { size, pages });

impl Content {
    /// Returns the size in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns the bytes from `offset` on. The result is shorter at the end of the file.
    pub fn read(&self, offset: u64, length: u64) -> Vec<u8> {
        let end = offset.saturating_add(length).min(self.size).max(offset);

        let mut bytes = vec![0; (end - offset) as usize];
        for (start, part) in self.parts(offset..end) {
            bytes[(start - offset) as usize..][..part.len()].copy_from_slice(part);
        }
        bytes
    }

    /// Lists the parts of a range that are not holes, each with its offset.
    pub fn parts(&self, range: Range<u64>) -> impl Iterator<Item = (u64, &[u8])> {
        let pages = self.pages.range(range.start / PAGE * PAGE..range.end);
        pages.filter_map(move |(&page, bytes)| {
            let start = range.start.max(page);
            let end = range.end.min(page + bytes.len() as u64);
            Some((
                start,
                bytes.get((start - page) as usize..(end - page) as usize)?,
            ))
        })
    }

    pub(super) fn write(&mut self, offset: u64, bytes: &[u8]) {
        for (start, part) in split_pages(offset, bytes) {
            let page = self.pages.entry(start / PAGE * PAGE).or_default();
            let first = (start % PAGE) as usize;
            let end = first + part.len();

            if page.len() < end {
                page.resize(end, 0);
            }
            page[first..end].copy_from_slice(part);
            self.size = self.size.max(start + part.len() as u64);
        }
    }

    pub(super) fn resize(&mut self, size: u64) {
        self.pages.retain(|&page, _| page < size);
        if let Some(page) = self.pages.get_mut(&(size / PAGE * PAGE)) {
            page.truncate((size % PAGE) as usize);
        }
        self.size = size;
    }
}

/// Splits a write at the borders of pages. Lists the parts with their offsets.
pub(super) fn split_pages(mut offset: u64, mut bytes: &[u8]) -> impl Iterator<Item = (u64, &[u8])> {
    core::iter::from_fn(move || {
        if bytes.is_empty() {
            return None;
        }

        let length = bytes.len().min((PAGE - offset % PAGE) as usize);
        let part = (offset, &bytes[..length]);
        offset += length as u64;
        bytes = &bytes[length..];
        Some(part)
    })
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_file_behaves_like_a_vector(
            steps in vec((any::<bool>(), 0..13_000_usize, 1..5000_usize, 1..=255_u8), 0..10),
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
                    content.write(offset as u64, &vec![byte; length]);
                    expected.resize(expected.len().max(offset + length), 0);
                    expected[offset..offset + length].fill(byte);
                }
                prop_assert!(content.read(0, u64::MAX) == expected);
            }
        }
    }
}
