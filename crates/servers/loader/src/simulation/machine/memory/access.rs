//! Reads and writes server memory. An invalid pointer yields `EFAULT` instead of a crash.

use alloc::vec::Vec;
use core::{ptr, slice};

use super::spaces::Users;
use super::{Memory, Region, intersection, pointer, protect};
use crate::disk::PAGE;
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;

impl Memory {
    /// Checks that one of `users` has the bytes mapped and, unless `rights` is empty, with one of
    /// those permissions. Returns whether any of the bytes are guarded.
    pub(super) fn check(
        &self,
        users: Users,
        mut address: u64,
        length: u64,
        rights: u32,
    ) -> Result<bool, Errno> {
        let end = address.checked_add(length).ok_or(EFAULT)?;

        let mut is_guarded = false;
        while address < end {
            let region = self.any_region(address).ok_or(EFAULT)?;
            let has_right = rights == PROT_NONE || region.protection & rights != 0;
            if !has_right || region.users & users == 0 {
                return Err(EFAULT);
            }

            is_guarded |= region.is_guarded;
            address = region.range.end;
        }
        Ok(is_guarded)
    }

    /// Borrows bytes from the current address space.
    pub(crate) fn bytes(&self, address: u64, length: u64) -> Result<&[u8], Errno> {
        self.bytes_of(self.current.bit(), address, length)
    }

    /// Returns the bytes at a real address, whichever process they belong to.
    pub(crate) fn any_bytes(&self, address: u64, length: u64) -> Result<&[u8], Errno> {
        self.bytes_of(Users::MAX, address, length)
    }

    fn bytes_of(&self, users: Users, address: u64, length: u64) -> Result<&[u8], Errno> {
        if length == 0 {
            return Ok(&[]);
        }

        self.check(users, address, length, PROT_READ | PROT_WRITE)?;
        // SAFETY: the bytes are readable. They neither change nor move during the borrow, because
        // both need `&mut self`, and the callers of `cpu::run` hold no such borrow.
        Ok(unsafe { slice::from_raw_parts(pointer(address), length as usize) })
    }

    pub(crate) fn write(&mut self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        self.bytes_mut(address, bytes.len() as u64)?
            .copy_from_slice(bytes);
        Ok(())
    }

    /// Mutably borrows bytes from the current address space.
    pub(crate) fn bytes_mut(&mut self, address: u64, length: u64) -> Result<&mut [u8], Errno> {
        if length == 0 {
            return Ok(&mut []);
        }

        if self.check(self.current.bit(), address, length, PROT_WRITE)? {
            self.prepare_change(address..address + length);
        }
        // SAFETY: the bytes are writable, and the borrow prevents any other access.
        Ok(unsafe { slice::from_raw_parts_mut(pointer(address), length as usize) })
    }

    /// Writes bytes even if their pages are read-only.
    pub(crate) fn overwrite(&mut self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        let length = bytes.len() as u64;
        self.check(self.current.bit(), address, length, PROT_NONE)?;

        self.prepare_change(address..address + length);
        self.overwrite_for_all(address, bytes)
    }

    /// Writes bytes to a real address, even if their pages are read-only. All users of the pages see
    /// the change.
    pub(crate) fn overwrite_for_all(&mut self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        let length = bytes.len() as u64;
        if self.check(Users::MAX, address, length, PROT_WRITE) == Ok(false) {
            // SAFETY: the memory is writable, and `bytes` cannot be borrowed from it.
            unsafe { ptr::copy_nonoverlapping(bytes.as_ptr(), pointer(address), bytes.len()) };
            return Ok(());
        }

        self.check(Users::MAX, address, length, PROT_NONE)?;
        let pages = address / PAGE * PAGE..(address + length).next_multiple_of(PAGE);
        // SAFETY: the check has found regions for all pages, and the last loop restores them.
        unsafe { protect(&pages, PROT_READ | PROT_WRITE) }?;

        if self.all_regions(pages.clone()).all(Region::is_host_file) {
            // SAFETY: the memory is readable now.
            let old = unsafe { slice::from_raw_parts(pointer(address), bytes.len()) };
            self.changes.add_patch(address, old);
        } else {
            self.changes.add(&pages);
        }

        // SAFETY: the memory is writable now, and `bytes` cannot be borrowed from it.
        unsafe { ptr::copy_nonoverlapping(bytes.as_ptr(), pointer(address), bytes.len()) };

        for region in self.all_regions(pages.clone()) {
            // SAFETY: this restores the region's protection.
            unsafe {
                protect(
                    &intersection(&region.range, &pages),
                    region.real_protection(),
                )
            }
            .expect("the pages had this protection before");
        }
        Ok(())
    }

    /// Maps a region with a copy of a file's parts, which are sorted by their file offsets.
    pub(crate) fn map_copy(
        &mut self,
        region: &Region,
        parts: &[(u64, &[u8])],
    ) -> Result<(), Errno> {
        self.map(region.clone(), None)?;
        let Some((last_offset, last_bytes)) = parts.last() else {
            return Ok(());
        };

        // LMDB and bbolt map far more than their files contain, and more than may be writable.
        let length = (last_offset - region.offset + last_bytes.len() as u64).next_multiple_of(PAGE);
        assert!(length <= region.length(), "the parts are in the region");
        let pages = region.range.start..region.range.start + length;

        // SAFETY: the pages belong to the new region, and the last statement restores them.
        unsafe { protect(&pages, PROT_READ | PROT_WRITE) }?;
        // SAFETY: the pages are writable now, and `parts` cannot be borrowed from them.
        let target = unsafe { slice::from_raw_parts_mut(pointer(pages.start), length as usize) };
        for (offset, bytes) in parts {
            target[(offset - region.offset) as usize..][..bytes.len()].copy_from_slice(bytes);
        }

        // SAFETY: this restores the region's protection, and the borrow has ended.
        unsafe { protect(&pages, region.protection) }
    }

    /// Calls a function with whole pages of one region, even if the server cannot read them.
    pub(crate) fn with_pages<T>(
        &self,
        address: u64,
        length: u64,
        function: impl FnOnce(&[u8]) -> T,
    ) -> Result<T, Errno> {
        if let Ok(bytes) = self.bytes(address, length) {
            return Ok(function(bytes));
        }

        let region = self.region(address).ok_or(EFAULT)?;
        let pages = address..address + length;
        assert!(pages.end <= region.range.end, "the pages are in one region");

        // SAFETY: the pages belong to a region, and inaccessible pages cannot be borrowed.
        unsafe { protect(&pages, PROT_READ) }?;
        // SAFETY: the pages are readable now.
        let result = function(unsafe { slice::from_raw_parts(pointer(address), length as usize) });
        // SAFETY: this restores the region's protection, and the borrow has ended.
        unsafe { protect(&pages, region.protection) }
            .expect("the pages had this protection before");
        Ok(result)
    }

    pub(crate) fn get<T: Plain>(&self, address: u64) -> Result<T, Errno> {
        let bytes = self.bytes(address, size_of::<T>() as u64)?;
        Ok(T::read_from(bytes).expect("the slice has the size of the type"))
    }

    pub(crate) fn put<T: Plain>(&mut self, address: u64, value: T) -> Result<(), Errno> {
        self.write(address, value.as_bytes())
    }

    /// Reads a value, unless the pointer is null.
    pub(crate) fn get_optional<T: Plain>(&self, address: u64) -> Result<Option<T>, Errno> {
        if address == 0 {
            Ok(None)
        } else {
            self.get(address).map(Some)
        }
    }

    /// Reads a C string, excluding the terminating null byte.
    pub(crate) fn string(&self, mut address: u64) -> Result<Vec<u8>, Errno> {
        let mut text = Vec::new();
        loop {
            let page = self.bytes(address, PAGE - address % PAGE)?;
            let part = until_nul(page);
            text.extend_from_slice(part);
            if part.len() < page.len() {
                return Ok(text);
            }
            address += page.len() as u64;
        }
    }
}
