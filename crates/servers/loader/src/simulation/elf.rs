//! Reads the parts of ELF files that the loader needs.

use alloc::vec::Vec;

use super::Node;
use super::linux::*;
use super::machine::plain::Plain;
use super::paths::Place;

/// The size of a program header, in bytes.
pub(super) const SEGMENT_SIZE: u64 = size_of::<Segment>() as u64;

/// The significant bits of an address or size. Sums of masked values cannot overflow.
const ADDRESS_BITS: u64 = (1 << 48) - 1;

/// The headers of an x86_64 executable or shared object.
#[derive(Debug)]
pub(super) struct Elf {
    /// Whether the file can be loaded at any address.
    pub is_relocatable: bool,
    pub entry: u64,
    /// The file offset of the program headers.
    pub segments_offset: u64,
    pub segments: Vec<Segment>,
}

impl Elf {
    /// Parses the start of a file, which must contain the program headers.
    pub(super) fn parse(bytes: &[u8]) -> Option<Elf> {
        let header = ElfHeader::read_from(bytes)?;
        let kind = u32::from(header.kind);
        if !header.identification.starts_with(b"\x7fELF\x02")
            || u32::from(header.machine) != EM_X86_64
            || ![ET_EXEC, ET_DYN].contains(&kind)
        {
            return None;
        }

        let mut segments = Vec::new();
        for index in 0..header.segment_count {
            let segment: Segment = entry(bytes, header.segments_offset, index.into())?;
            segments.push(Segment {
                offset: segment.offset & ADDRESS_BITS,
                address: segment.address & ADDRESS_BITS,
                file_size: segment.file_size & ADDRESS_BITS,
                memory_size: segment.memory_size & ADDRESS_BITS,
                ..segment
            });
        }

        Some(Elf {
            is_relocatable: kind == ET_DYN,
            entry: header.entry & ADDRESS_BITS,
            segments_offset: header.segments_offset,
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

impl Node {
    /// Returns an exported symbol and the file offset of its symbol table entry.
    pub(super) fn find_symbol(&mut self, library: &Place, name: &[u8]) -> Option<(u64, Symbol)> {
        let mut read = |offset, length| self.read_place(library, offset, length).ok();

        let header = ElfHeader::read_from(&read(0, size_of::<ElfHeader>() as u64)?)?;
        let count = usize::from(header.section_count);
        let sections = read(
            header.sections_offset,
            (count * size_of::<Section>()) as u64,
        )?;
        let section = |index: usize| entry::<Section>(&sections, 0, index);

        let table = (0..count)
            .filter_map(section)
            .find(|section| section.kind == SHT_DYNSYM)?;
        let names = section(table.link as usize)?;
        let names = read(names.offset, names.size)?;
        let symbols = read(table.offset, table.size)?;

        for offset in (0..table.size).step_by(size_of::<Symbol>()) {
            let mut symbol: Symbol = entry(&symbols, offset, 0)?;
            let is_defined = symbol.section != 0;
            if is_defined && until_nul(names.get(symbol.name as usize..)?) == name {
                symbol.value &= ADDRESS_BITS;
                return Some((table.offset + offset, symbol));
            }
        }
        None
    }
}

/// Reads an entry from the table at the given file offset.
fn entry<T: Plain>(file: &[u8], table: u64, index: usize) -> Option<T> {
    let table = file.get(table as usize..)?;
    T::read_from(table.get(index * size_of::<T>()..)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loader_code_shares_no_page_with_other_segments() {
        let elf = Elf::parse(crate::PROGRAM).unwrap();
        let segments: Vec<&Segment> = elf.segments(PT_LOAD).collect();
        let [code, next, ..] = segments[..] else {
            panic!("{segments:?}");
        };

        assert_eq!(code.protection(), PROT_READ | PROT_EXEC);
        assert!((code.address + code.memory_size).next_multiple_of(4096) <= next.address);
    }
}
