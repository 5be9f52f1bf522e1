//! Keeps the large read-only parts of programs in huge pages that all nodes share.
//!
//! The kernel usually maps files with small pages. A large server's code then spans more pages than
//! the TLB can hold, and every fork has to map them again. Private huge-page copies would occupy
//! the CPU caches once per node. Instead, one process reads these parts before loading a server,
//! and all nodes are forked from it.

use alloc::vec::Vec;
use core::ops::Range;

use super::PRELOADED;
use super::kernel::{Descriptor, call, try_call};
use crate::protocol::FilePart;
use crate::simulation::linux::*;

/// The size of a huge page, in bytes.
const HUGE_PAGE: u64 = 2 << 20;

/// The address space reserved for one part, in bytes.
const SLOT: u64 = 64 * HUGE_PAGE;

/// The file parts that this process or its original has read.
#[derive(Debug, Default)]
pub(crate) struct Preloaded {
    /// Each part owns its pages until a mapping takes them.
    parts: Vec<(FilePart, Option<Pages>)>,
}

/// The bytes of a part, at addresses that the server cannot map.
#[derive(Debug)]
pub(crate) struct Pages(Range<u64>);

impl Preloaded {
    /// Returns the part to preload for a mapping, if huge pages are worthwhile. Both ends of a part
    /// use small pages, so it must be large.
    pub(crate) fn part_for(
        path: &[u8],
        offset: u64,
        range: &Range<u64>,
        protection: u32,
    ) -> Option<FilePart> {
        let length = range.end - range.start;
        let pays = (4 * HUGE_PAGE..=32 * HUGE_PAGE).contains(&length)
            && protection & (PROT_READ | PROT_WRITE) == PROT_READ;

        pays.then(|| FilePart {
            path: path.to_vec(),
            offset,
            length,
            start_in_huge_page: range.start % HUGE_PAGE,
        })
    }

    /// Returns whether a part is new, and there is room for it.
    pub(crate) fn can_add(&self, part: &FilePart) -> bool {
        PRELOADED.start + self.parts.len() as u64 * SLOT < PRELOADED.end
            && self.parts.iter().all(|(known, _)| known != part)
    }

    /// Reads a part. If this fails, servers map the file instead.
    pub(crate) fn add(&mut self, part: FilePart) {
        assert!(self.can_add(&part), "a copy has asked for the part");
        let slot = PRELOADED.start + self.parts.len() as u64 * SLOT;
        let start = slot + part.start_in_huge_page;

        let pages = Descriptor::open(&part.path).and_then(|file| {
            let pages = Pages::read(start..start + part.length, file, part.offset);
            file.close();
            pages
        });
        self.parts.push((part, pages.ok()));
    }

    /// Takes ownership of a part's pages.
    pub(crate) fn take(&mut self, part: &FilePart) -> Option<Pages> {
        let (_, pages) = self.parts.iter_mut().find(|(known, _)| known == part)?;
        pages.take()
    }
}

impl Pages {
    fn read(range: Range<u64>, file: Descriptor, offset: u64) -> Result<Pages, Errno> {
        let (start, length) = (range.start, range.end - range.start);
        let protection = (PROT_READ | PROT_WRITE).into();
        let flags = (MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE).into();

        // SAFETY: the first call replaces no memory, and the others change only the new memory.
        unsafe {
            try_call(SYS_MMAP, [start, length, protection, flags, u64::MAX, 0])?;
            // The advice fails if the kernel has no huge pages.
            let _ = call(SYS_MADVISE, [start, length, MADV_HUGEPAGE.into()]);
            call(SYS_PREAD64, [file.0, start, length, offset])?;
            call(SYS_MPROTECT, [start, length, PROT_NONE.into()])?;
        }
        Ok(Pages(range))
    }

    /// Moves the pages to a range of the same length. They are inaccessible.
    ///
    /// # Safety
    ///
    /// The range must not contain loader memory.
    pub(super) unsafe fn move_to(self, range: &Range<u64>) -> Result<(), Errno> {
        let length = self.0.end - self.0.start;
        assert!(length == range.end - range.start, "the part fits the range");

        let flags = (MREMAP_MAYMOVE | MREMAP_FIXED).into();
        let arguments = [self.0.start, length, length, flags, range.start];
        // SAFETY: nothing refers to the pages. The caller is responsible for the range.
        unsafe { call(SYS_MREMAP, arguments) }.map(drop)
    }
}
