//! Reads function names and unwind tables from an executable or library.

use std::collections::BTreeMap;
use std::ops::Range;

use object::elf::{FileHeader64, PT_LOAD, SHF_COMPRESSED, SHT_DYNSYM, SHT_SYMTAB, STT_FUNC, Sym64};
use object::read::elf::{FileHeader, ProgramHeader, SectionHeader, Sym};
use object::{LittleEndian as LE, ReadRef, StringTable};

/// The parts of an ELF file needed for stack traces, without the bulky debug information.
#[derive(Debug, Default)]
pub(crate) struct Elf {
    /// Each segment's file offsets and start address.
    segments: Vec<(Range<u64>, u64)>,
    symbols: Vec<Sym64<LE>>,
    names: Vec<u8>,
    pub eh_frame: Section,
    pub eh_frame_hdr: Section,
    /// The address and the file offsets of each uncompressed section, by name.
    pub sections: BTreeMap<Vec<u8>, (u64, Range<u64>)>,
}

/// The address and the content of a section. A missing section is empty.
#[derive(Debug, Default)]
pub(crate) struct Section {
    pub address: u64,
    pub bytes: Vec<u8>,
}

impl Elf {
    /// Returns `None` if the file is in an unsupported format.
    pub(crate) fn read<'a>(file: impl ReadRef<'a>) -> Option<Elf> {
        let header = FileHeader64::<LE>::parse(file).ok()?;

        let mut elf = Elf::default();
        for segment in header.program_headers(LE, file).ok()? {
            if segment.p_type(LE) == PT_LOAD {
                let (start, size) = segment.file_range(LE);
                let offsets = start..start.checked_add(size)?;
                elf.segments.push((offsets, segment.p_vaddr(LE)));
            }
        }

        // An executable runs even if its sections are missing or damaged.
        _ = elf.read_sections(header, file);
        Some(elf)
    }

    fn read_sections<'a>(
        &mut self,
        header: &FileHeader64<LE>,
        file: impl ReadRef<'a>,
    ) -> object::Result<()> {
        let sections = header.sections(LE, file)?;
        for section in sections.iter() {
            let (name, address) = (sections.section_name(LE, section)?, section.sh_addr(LE));
            if let Some((start, size)) = section.file_range(LE)
                && !section.sh_flags(LE).contains(SHF_COMPRESSED)
            {
                let offsets = start..start.saturating_add(size);
                self.sections.insert(name.to_vec(), (address, offsets));
            }

            let kept = match name {
                b".eh_frame" => &mut self.eh_frame,
                b".eh_frame_hdr" => &mut self.eh_frame_hdr,
                _ => continue,
            };
            let bytes = section.data(LE, file)?.to_vec();
            *kept = Section { address, bytes };
        }

        // A stripped file has only the symbols that it exports.
        let mut table = sections.symbols(LE, file, SHT_SYMTAB)?;
        if table.is_empty() {
            table = sections.symbols(LE, file, SHT_DYNSYM)?;
        }

        let names = sections.section(table.string_section())?;
        self.names = names.data(LE, file)?.to_vec();
        self.symbols = table.symbols().to_vec();
        Ok(())
    }

    /// Converts a position in the file to the address that symbols and `addr2line` use.
    pub(crate) fn address(&self, offset: u64) -> Option<u64> {
        let (offsets, address) = self
            .segments
            .iter()
            .find(|(offsets, _)| offsets.contains(&offset))?;
        address.checked_add(offset - offsets.start)
    }

    /// The inverse of [`Elf::address`].
    pub(crate) fn offset(&self, address: u64) -> Option<u64> {
        self.segments.iter().find_map(|(offsets, start)| {
            let offset = offsets.start.checked_add(address.checked_sub(*start)?)?;
            offsets.contains(&offset).then_some(offset)
        })
    }

    /// Lists the addresses and mangled names of the functions that have symbols.
    pub(crate) fn functions(&self) -> impl Iterator<Item = (Range<u64>, &[u8])> {
        self.symbols()
            .filter(|(addresses, _)| !addresses.is_empty())
    }

    /// Like [`Elf::functions`], but includes imports and markers, whose size is 0.
    pub(crate) fn symbols(&self) -> impl Iterator<Item = (Range<u64>, &[u8])> {
        let names: StringTable<'_> = StringTable::new(&self.names);
        let functions = self.symbols.iter().filter(|it| it.st_type() == STT_FUNC);
        functions.filter_map(move |symbol| {
            let start = symbol.st_value(LE);
            let end = start.checked_add(symbol.st_size(LE))?;
            Some((start..end, symbol.name(LE, names).ok()?))
        })
    }

    /// Returns the start and the name of the function that contains an address.
    pub(crate) fn function(&self, address: u64) -> Option<(u64, String)> {
        let found = self
            .functions()
            .filter(|(addresses, _)| addresses.contains(&address));

        // The shortest of several names is usually the public one, such as `raise` for `gsignal`.
        let (addresses, name) = found.min_by_key(|(_, name)| name.len())?;
        Some((addresses.start, demangled(name)))
    }
}

/// Returns a readable name for a Rust symbol, and any other symbol as it is.
pub(crate) fn demangled(name: &[u8]) -> String {
    format!(
        "{:#}",
        rustc_demangle::demangle(&String::from_utf8_lossy(name))
    )
}
