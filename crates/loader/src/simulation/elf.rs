//! Reads the parts of ELF files that the loader needs.

use alloc::vec::Vec;

use super::linux::*;

/// The size of a program header, in bytes.
pub(super) const SEGMENT_SIZE: u64 = 56;

/// The headers of a program or library for x86_64.
#[derive(Debug)]
pub(super) struct Elf {
    /// Whether the file can be loaded at any address.
    pub is_relocatable: bool,
    pub entry: u64,
    /// The position of the program headers in the file.
    pub segments_offset: u64,
    pub segments: Vec<Segment>,
}

/// A program header.
#[derive(Clone, Copy, Debug)]
pub(super) struct Segment {
    pub kind: u32,
    pub flags: u32,
    pub offset: u64,
    pub address: u64,
    pub file_size: u64,
    pub memory_size: u64,
}

impl Elf {
    /// Parses the start of a file, which must contain the program headers.
    pub(super) fn parse(bytes: &[u8]) -> Option<Elf> {
        let kind = number(bytes, 16, 2)? as u32;
        if !bytes.starts_with(b"\x7fELF\x02")
            || number(bytes, 18, 2)? != u64::from(EM_X86_64)
            || ![ET_EXEC, ET_DYN].contains(&kind)
        {
            return None;
        }

        let segments_offset = number(bytes, 32, 6)?;
        let mut segments = Vec::new();
        for index in 0..number(bytes, 56, 2)? {
            // Addresses have at most 48 bits, so sums of these fields cannot overflow.
            let field =
                |offset, size| number(bytes, segments_offset + index * SEGMENT_SIZE + offset, size);
            segments.push(Segment {
                kind: field(0, 4)? as u32,
                flags: field(4, 4)? as u32,
                offset: field(8, 6)?,
                address: field(16, 6)?,
                file_size: field(32, 6)?,
                memory_size: field(40, 6)?,
            });
        }

        Some(Elf {
            is_relocatable: kind == ET_DYN,
            entry: number(bytes, 24, 6)?,
            segments_offset,
            segments,
        })
    }

    pub(super) fn segments(&self, kind: u32) -> impl Iterator<Item = &Segment> {
        self.segments
            .iter()
            .filter(move |segment| segment.kind == kind)
    }
}

impl Segment {
    pub(super) fn protection(&self) -> u32 {
        let mut protection = PROT_NONE;
        for (flag, right) in [(PF_R, PROT_READ), (PF_W, PROT_WRITE), (PF_X, PROT_EXEC)] {
            if self.flags & flag != 0 {
                protection |= right;
            }
        }
        protection
    }
}

/// Returns the offset of a symbol that a library exports.
pub(super) fn find_symbol(library: &[u8], name: &[u8]) -> Option<u64> {
    let sections = number(library, 40, 6)?;
    let field =
        |section: u64, offset, size| number(library, sections + 64 * section + offset, size);

    let is_table = |&section: &u64| field(section, 4, 4) == Some(SHT_DYNSYM.into());
    let table = (0..number(library, 60, 2)?).find(is_table)?;
    let names = field(field(table, 40, 4)?, 24, 6)?;

    let start = field(table, 24, 6)?;
    for symbol in (start..start + field(table, 32, 6)?).step_by(24) {
        let text = library.get((names + number(library, symbol, 4)?) as usize..)?;
        let is_defined = number(library, symbol + 6, 2)? != 0;
        if is_defined && until_zero(text) == name {
            return number(library, symbol + 8, 6);
        }
    }
    None
}

/// Reads a little-endian number of `size` bytes.
fn number(bytes: &[u8], offset: u64, size: usize) -> Option<u64> {
    let mut word = [0; 8];
    word[..size].copy_from_slice(bytes.get(offset as usize..)?.get(..size)?);
    Some(u64::from_le_bytes(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_code_of_the_loader_shares_no_page_with_other_segments() {
        let elf = Elf::parse(crate::PROGRAM).unwrap();
        let segments: Vec<&Segment> = elf.segments(PT_LOAD).collect();
        let [code, next, ..] = segments[..] else {
            panic!("{segments:?}");
        };

        assert_eq!(code.protection(), PROT_READ | PROT_EXEC);
        assert!((code.address + code.memory_size).next_multiple_of(4096) <= next.address);
    }
}
