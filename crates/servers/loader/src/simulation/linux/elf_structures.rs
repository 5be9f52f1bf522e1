//! ELF64 structures; see elf(5).

use crate::simulation::machine::plain::structure;

structure! {
    /// `Elf64_Ehdr`.
    struct ElfHeader {
        identification: [u8; 16],
        kind: u16,
        machine: u16,
        version: u32,
        entry: u64,
        segments_offset: u64,
        sections_offset: u64,
        flags: u32,
        header_size: u16,
        segment_size: u16,
        segment_count: u16,
        section_size: u16,
        section_count: u16,
        names_section: u16,
    }

    /// `Elf64_Phdr`: a program header.
    struct Segment {
        kind: u32,
        flags: u32,
        offset: u64,
        address: u64,
        physical_address: u64,
        file_size: u64,
        memory_size: u64,
        alignment: u64,
    }

    /// `Elf64_Shdr`.
    struct Section {
        name: u32,
        kind: u32,
        flags: u64,
        address: u64,
        offset: u64,
        size: u64,
        /// For a symbol table, the section index of its string table.
        link: u32,
        info: u32,
        alignment: u64,
        entry_size: u64,
    }

    /// `Elf64_Sym`.
    struct Symbol {
        name: u32,
        binding_and_kind: u8,
        visibility: u8,
        /// The section index, or 0 if the symbol is undefined.
        section: u16,
        value: u64,
        size: u64,
    }

    /// `Elf64_Dyn`.
    struct DynamicEntry {
        tag: u64,
        value: u64,
    }

    /// `Elf64_Verdef`.
    struct VersionDefinition {
        revision: u16,
        flags: u16,
        index: u16,
        name_count: u16,
        hash: u32,
        names_offset: u32,
        next_offset: u32,
    }
}
